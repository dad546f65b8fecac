// A button that saves a file of the server.
import { useState } from "preact/hooks";
import { send } from "./api";
import { toFailure } from "./jobs";
import type { Failure } from "./types";
import { Problem } from "./ui";

/** How long the browser has to start a download. */
const SAVE_MS = 60_000;

/** A link cannot send the session, so the page reads the file and hands it to the browser. */
export function Download({ label, path, name }: { label: string; path: string; name: string }) {
  const [failure, setFailure] = useState<Failure | null>(null);
  const save = async () => {
    setFailure(null);
    const content = new Blob([await (await send(path)).blob()], { type: "application/octet-stream" });
    const href = URL.createObjectURL(content);
    Object.assign(document.createElement("a"), { href, download: name }).click();
    setTimeout(() => URL.revokeObjectURL(href), SAVE_MS);
  };
  return (
    <>
      <button
        type="button"
        class="link"
        onClick={() => save().catch((error) => setFailure(toFailure(error)))}
      >
        {label}
      </button>
      <Problem failure={failure} />
    </>
  );
}
