// A button that saves a file of the server.
import { useState } from "preact/hooks";
import { getFile } from "./api";
import { toFailure } from "./jobs";
import type { Failure } from "./types";
import { Problem } from "./ui";

/** How long the browser has to start a download. */
const SAVE_MS = 60_000;

/** Hands a file to the browser, which never shows it as a page. */
export function save(content: BlobPart, name: string): void {
  const href = URL.createObjectURL(new Blob([content], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), SAVE_MS);
}

/** A link cannot send the session, so the page reads the file and hands it to the browser. */
export function Download({ label, path, name }: { label: string; path: string; name: string }) {
  const [failure, setFailure] = useState<Failure | null>(null);
  const download = async () => {
    setFailure(null);
    save(await getFile(path), name);
  };
  return (
    <>
      <button
        type="button"
        class="link"
        onClick={() => download().catch((error) => setFailure(toFailure(error)))}
      >
        {label}
      </button>
      <Problem failure={failure} />
    </>
  );
}
