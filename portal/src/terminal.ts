// A terminal that is connected to a shell; a file of its own, which is loaded when it is needed.
import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";

const RECONNECT_PAUSE_MS = 1_000;

export function openShell(
  lease: number,
  service: string,
  openSocket: (path: string, protocol: string) => WebSocket,
) {
  const element = document.createElement("div");
  element.style.height = "100%";
  const terminal = new Terminal({ fontSize: 14, screenReaderMode: true });
  const fit = new FitAddon();
  terminal.loadAddon(fit);
  // Tab completes commands, so Shift-Tab is the keyboard's way out of the terminal.
  terminal.attachCustomKeyEventHandler((event) => !(event.key === "Tab" && event.shiftKey));
  let socket: WebSocket | undefined;
  let isClosed = false;

  const connect = () => {
    if (isClosed) return;
    const { rows, cols: columns } = terminal;
    const place = new URLSearchParams({ service, rows: `${rows}`, columns: `${columns}` });
    socket = openSocket(`leases/${lease}/shell?${place}`, "ionosphere-shell");
    socket.binaryType = "arraybuffer";
    socket.onmessage = ({ data }) => {
      if (typeof data === "string") terminal.write(`\r\n${JSON.parse(data).end}\r\n`);
      else terminal.write(new Uint8Array(data));
    };
    // The server accepts each socket, and says in it why there is no shell. So one that never opens is tried again.
    socket.onclose = () => setTimeout(connect, RECONNECT_PAUSE_MS);
    socket.onopen = function () {
      this.onclose = () => terminal.write("\r\nThe connection is closed.\r\n");
    };
  };
  const send = (message: string | Uint8Array<ArrayBuffer>) =>
    socket?.readyState === WebSocket.OPEN && socket.send(message);
  terminal.onData((typed) => send(new TextEncoder().encode(typed)));
  terminal.onResize(({ rows, cols: columns }) => send(JSON.stringify({ rows, columns })));

  const resized = new ResizeObserver(() => element.isConnected && fit.fit());
  resized.observe(element);

  return {
    element,
    /** Shows the terminal in a frame, also after it was in another one. */
    show(frame: HTMLElement): void {
      frame.append(element);
      if (!terminal.element) terminal.open(element);
      fit.fit();
      if (!socket) connect();
      terminal.focus();
    },
    close(): void {
      isClosed = true;
      resized.disconnect();
      socket?.close();
      terminal.dispose();
    },
  };
}
