// Shells in the services of a lease. They stay open while other pages are shown.
import { useEffect, useRef, useState } from "preact/hooks";
import { loadModule, openSocket } from "../api";
import type { openShell } from "../terminal";

const TERMINAL = "/terminal.js";

type OpenShell = ReturnType<typeof openShell>;
/** By lease. */
const opened = new Map<number, OpenShell>();

export function Shell({ lease, services }: { lease: number; services: string[] }) {
  const frame = useRef<HTMLDivElement>(null);
  const [shell, setShell] = useState(opened.get(lease));
  const [service, setService] = useState(services[0] ?? "");
  useEffect(() => {
    if (!shell || !frame.current) return;
    shell.show(frame.current);
    return () => shell.element.remove();
  }, [shell]);
  const open = async () => {
    const module = await loadModule<{ openShell: typeof openShell }>(TERMINAL);
    const created = module.openShell(lease, service, openSocket);
    opened.set(lease, created);
    setShell(created);
  };
  const close = () => {
    shell?.close();
    opened.delete(lease);
    setShell(undefined);
  };
  return (
    <section aria-label="Shell">
      <h2>Shell</h2>
      <div class="row">
        {!shell && services.length > 1 && (
          <label>
            In{" "}
            <select
              class="select"
              value={service}
              onChange={(event) => setService(event.currentTarget.value)}
            >
              {services.map((name) => (
                <option key={name}>{name}</option>
              ))}
            </select>
          </label>
        )}
        <button class="btn" type="button" onClick={shell ? close : open}>
          {shell ? "End the shell" : "Open a shell"}
        </button>
        {shell && <span class="quiet">Shift-Tab leaves it.</span>}
      </div>
      {shell && <div ref={frame} class="terminal-frame" />}
    </section>
  );
}
