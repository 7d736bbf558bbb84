// Asks the engine of `navarch why` about an object, and shows its answer.
import { request, withQuery } from "./api.js";
import { visible } from "./shared.js";
import { Command, Mark, html, useEffect, useRef, useShared, useState } from "./ui.js";

const AT_ONCE = 2; // questions under way
const SOONEST_MS = 3000; // an object that keeps changing is not asked about more often
const AGAIN_MS = 30000; // a cause may change although the object does not
const waiting = new Set();
let asking = 0;

function next() {
  for (const job of waiting) {
    if (asking >= AT_ONCE) return;
    waiting.delete(job);
    asking += 1;
    job().finally(() => {
      asking -= 1;
      next();
    });
  }
}

/** Returns `{result, cause, remedy, caution, findings}` or `{error}`, and null until there is an answer or without an object. */
export function useWhy(object) {
  const { namespace, name, resourceVersion } = object?.metadata ?? {};
  const path =
    object && withQuery("/navarch/explain", { apiVersion: object.apiVersion, kind: object.kind, namespace, name });
  const [known, setKnown] = useState({});
  const asked = useRef(0);
  const isSeen = useShared(visible);
  useEffect(() => {
    if (!path || !isSeen) return;
    let timer;
    const ask = async () => {
      asked.current = Date.now();
      setKnown({ path, answer: await request(path).catch((error) => ({ error })) });
    };
    const enqueue = () => {
      timer = setTimeout(enqueue, AGAIN_MS);
      waiting.add(ask);
      next();
    };
    timer = setTimeout(enqueue, Math.max(100, asked.current + SOONEST_MS - Date.now())); // rows that scroll past are not asked about
    return () => {
      clearTimeout(timer);
      waiting.delete(ask);
    };
  }, [path, resourceVersion, isSeen]);
  return path && known.path === path ? known.answer : null;
}

/** Shows a remedy: a command where it is one, else as a sentence; and what harm it can do. */
export const Remedy = ({ text, caution }) => html`
  ${/^(kubectl|navarch) /.test(text) ? html`<${Command} text=${text} />` : html`<p class="muted remedy">${text}</p>`}
  ${caution && html`<p class="remedy"><strong>Careful: </strong>${caution}</p>`}
`;

/** Returns a cause as it reads beside the object's name: without that name. */
export function afterName(cause, { kind, metadata }) {
  const name = metadata.name.replace(/\W/g, "\\$&");
  const shorter = cause.replace(
    new RegExp(`\\b(${kind}) ${name}(?![\\w-]|\\.\\w)`, "i"),
    (_, word) => `this ${word === "Pod" ? "pod" : word}`,
  );
  return shorter.replace(/^this /, "This ");
}

/** Says that there is no answer, and why; empty where there is one, or where the object is gone. */
export const failureOf = (answer) =>
  answer?.error && answer.error.code !== 404 ? `No explanation: ${answer.error.message}` : "";

const HEALTH = { ok: "well", failed: "failing" };

/** Says why an object is not well, and what helps; nothing where it is well. `brief`: only the cause, on one line. */
export function Why({ object, brief = false }) {
  const answer = useWhy(object);
  const failure = failureOf(answer);
  if (failure)
    return brief
      ? html`<span class="why-brief" title=${failure}>${failure}</span>`
      : html`<p class="muted">${failure}</p>`;
  if (!answer?.cause) return null;
  if (brief) return html`<span class="why-brief" title=${answer.cause}>${afterName(answer.cause, object)}</span>`;
  return html`<div class="why notice ${HEALTH[answer.result] ?? "waiting"}">
    <p><strong>Why: </strong>${answer.cause}</p>
    ${answer.remedy && html`<${Remedy} text=${answer.remedy} caution=${answer.caution} />`}
    <details>
      <summary>What was checked</summary>
      <ul class="findings">
        ${answer.findings.map(
          ({ result, check, reason, details }) => html`<li>
            <${Mark} health=${HEALTH[result] ?? "waiting"} /> <b>${check}</b>
            <span>${reason}${details?.map((line) => html`<small>${line}</small>`)}</span>
          </li>`,
        )}
      </ul>
    </details>
  </div>`;
}
