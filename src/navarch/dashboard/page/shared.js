// State that several modules share. It needs no preact, so that start.js can run before that has come.

/** A value that components follow with `useShared`. */
export class Shared {
  listeners = new Set();

  constructor(value) {
    this.value = value;
  }

  set(value) {
    if (value === this.value) return;
    this.value = value;
    for (const listener of [...this.listeners]) listener();
  }
}

/** Whether somebody can see this tab. One that nobody sees asks the cluster nothing. */
export const visible = new Shared(!document.hidden);
document.addEventListener("visibilitychange", () => visible.set(!document.hidden));
