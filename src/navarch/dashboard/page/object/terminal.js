// Joins xterm.js to a command in a container. Each message of the WebSocket begins with the number of its channel.
import { socket } from "../api.js";
import { FitAddon } from "../packages/xterm-fit.js";
import { Terminal } from "../packages/xterm.js";
import { addStyle } from "../ui.js";

await addStyle(new URL("../packages/xterm.css", import.meta.url));

const [INPUT, ERROR, RESIZE] = [0, 3, 4];
const GOODBYE_MS = 300;
const MOST_UNSHOWN = 16 << 20; // bytes; a browser cannot tell a WebSocket to wait

function endingOf({ status, reason, message, details }) {
  if (status === "Success") return { message: "The shell has ended." };
  const code = reason === "NonZeroExitCode" && details?.causes?.[0]?.message;
  return code ? { message: `The shell has ended with exit code ${code}.` } : { message, failed: true };
}

function open(element, onLeave) {
  const { fontFamily, backgroundColor, color } = getComputedStyle(element.parentElement);
  const theme = { background: backgroundColor, foreground: color };
  const ignored = { activate() {} }; // a container does not get to open addresses
  const terminal = new Terminal({ fontFamily, fontSize: 13, lineHeight: 1.15, scrollback: 5000, minimumContrastRatio: 4.5, theme, linkHandler: ignored });
  const fitter = new FitAddon();
  terminal.loadAddon(fitter);
  terminal.open(element);
  terminal.attachCustomKeyEventHandler((event) => {
    if (event.key !== "Tab" || !event.shiftKey) return true;
    event.preventDefault();
    onLeave();
    return false;
  });
  const observer = new ResizeObserver(() => element.offsetWidth && fitter.fit());
  observer.observe(element);
  fitter.fit();
  return { terminal, observer };
}

/** Shows a terminal in `element`, for the exec at `path`. `onEnd` gets `{message, failed}`. Returns `{close, setReadable}`. */
export function connect(element, path, { onEnd, onLeave }) {
  const { terminal, observer } = open(element, onLeave);
  const channel = Object.assign(socket(path, ["v5.channel.k8s.io"]), { binaryType: "arraybuffer" });
  const send = (number, text) => channel.readyState === WebSocket.OPEN && channel.send(new TextEncoder().encode(String.fromCharCode(number) + text));
  const resize = () => send(RESIZE, JSON.stringify({ Width: terminal.cols, Height: terminal.rows }));
  let ending = { message: "The shell could not be opened. Its container may have ended, or its node does not answer.", failed: true };
  let unshown = 0;
  terminal.onData((text) => send(INPUT, text));
  terminal.onResize(resize);
  channel.onopen = () => {
    ending = { message: "The connection to the shell is lost.", failed: true };
    resize();
    terminal.focus();
  };
  channel.onmessage = ({ data }) => {
    const [number, bytes] = [new Uint8Array(data)[0], new Uint8Array(data).subarray(1)];
    if (!bytes.length) return;
    if (number === ERROR) ending = endingOf(JSON.parse(new TextDecoder().decode(bytes)));
    else if (unshown < MOST_UNSHOWN) {
      unshown += bytes.length;
      terminal.write(bytes, () => (unshown -= bytes.length));
    }
  };
  channel.onclose = () => onEnd(ending);
  return {
    setReadable: (on) => void (terminal.options.screenReaderMode = on),
    close() {
      // The runtime lets a shell live on when its client has gone, so it gets Ctrl-C and then Ctrl-D.
      Object.assign(channel, { onopen: null, onmessage: null, onclose: null });
      send(INPUT, "\x03");
      setTimeout(() => send(INPUT, "\x04"), GOODBYE_MS);
      setTimeout(() => channel.close(), 2 * GOODBYE_MS);
      observer.disconnect();
      terminal.dispose();
    },
  };
}
