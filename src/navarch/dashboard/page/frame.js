// What is around every view.
import { session } from "./api.js";
import { html } from "./ui.js";

export const Frame = ({ children }) => html`<header>${session.value.user.username}</header><main>${children}</main>`;
