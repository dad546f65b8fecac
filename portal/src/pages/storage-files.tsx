// A vault's folders and files. Names are shown as text, and files are only saved.
import { useState } from "preact/hooks";
import { post, upload } from "../api";
import { Download } from "../download";
import { bytes, date, fileName } from "../format";
import { toFailure } from "../jobs";
import { useLoaded } from "../load";
import type { Failure, Folder, StoredFile } from "../types";
import { ActionButton, Field, Problem, Table } from "../ui";
import { ShareForm } from "./storage-sharing";

/** The page keeps a file in memory until it is saved. */
const MAX_DOWNLOAD_BYTES = 2 ** 30;
const MAX_UPLOAD_BYTES = 5 * 2 ** 30;

export function Files({
  path,
  onChange,
  onShare,
}: {
  path: string;
  onChange: () => void;
  onShare: () => void;
}) {
  const [place, setPlace] = useState({ prefix: "", after: "" });
  const [sharing, setSharing] = useState<string | null>(null);
  const { data, failure, reload } = useLoaded<Folder>(`${path}/files?${new URLSearchParams(place)}`, 15_000);
  const { prefix } = place;
  const parts = prefix.split("/").slice(0, -1);
  const changed = () => {
    reload();
    onChange();
  };
  const folder = (to: string, label: string) => (
    <button type="button" class="link" key={to} onClick={() => setPlace({ prefix: to, after: "" })}>
      {label}
    </button>
  );
  const row = ({ name, size, modified }: StoredFile) => {
    const short = fileName(name.slice(name.lastIndexOf("/") + 1)) || ".";
    const remove = () => post(`${path}/remove`, { name }).then(() => changed() ?? null, toFailure);
    return (
      <tr key={name}>
        <th scope="row" class="name">
          {size > MAX_DOWNLOAD_BYTES ? (
            <span title="Fetch it with iono storage get">{short}</span>
          ) : (
            <Download label={short} path={`${path}/file?${new URLSearchParams({ name })}`} name={short} />
          )}
        </th>
        <td>{bytes(size)}</td>
        <td>{date(modified)}</td>
        <td>
          <button class="btn" type="button" aria-label={`Share ${short}`} onClick={() => setSharing(name)}>
            Share
          </button>{" "}
          <ActionButton label="Delete" confirm={`Delete ${name}?`} run={remove} />
        </td>
      </tr>
    );
  };
  return (
    <>
      <h2>Files</h2>
      <nav class="row" aria-label="Folders">
        {folder("", "All buckets")}
        {parts.map((part, at) => folder(`${parts.slice(0, at + 1).join("/")}/`, `${part}/`))}
      </nav>
      <Problem failure={failure} />
      {data && data.folders.length + data.files.length === 0 && <p class="quiet">Nothing is here yet.</p>}
      {data && data.folders.length + data.files.length > 0 && (
        <Table label="Files" head={["Name", "Size", "Modified", "Actions"]}>
          {data.folders.map((name) => (
            <tr key={name}>
              <th scope="row">{folder(name, `${name.split("/").at(-2)}/`)}</th>
              <td colSpan={3} />
            </tr>
          ))}
          {data.files.map(row)}
        </Table>
      )}
      {data?.next && (
        <button class="btn" type="button" onClick={() => setPlace({ prefix, after: data.next ?? "" })}>
          Next page
        </button>
      )}
      {sharing && <ShareForm key={sharing} path={path} name={sharing} onShare={onShare} />}
      <Upload path={path} prefix={prefix} onChange={changed} />
    </>
  );
}

function Upload({ path, prefix, onChange }: { path: string; prefix: string; onChange: () => void }) {
  const [bucket, setBucket] = useState("files");
  const [sending, setSending] = useState<string | null>(null);
  const [failure, setFailure] = useState<Failure | null>(null);
  const uploadAll = async (files: File[]) => {
    setFailure(null);
    for (const [at, file] of files.entries()) {
      if (file.size > MAX_UPLOAD_BYTES) throw new Error(`${file.name} has more than 5 GiB.`);
      setSending(`Uploading ${file.name}, ${at + 1} of ${files.length}…`);
      await upload(
        `${path}/file?${new URLSearchParams({ name: (prefix || `${bucket}/`) + file.name })}`,
        file,
      );
      onChange();
    }
  };
  const start = (input: HTMLInputElement) =>
    uploadAll([...(input.files ?? [])])
      .catch((error) => setFailure(toFailure(error)))
      .finally(() => {
        input.value = "";
        setSending(null);
      });
  return (
    <>
      <div class="row">
        {!prefix && <Field label="Bucket" value={bucket} onInput={setBucket} />}
        <label>
          Upload files{" "}
          <input
            class="file-input"
            type="file"
            multiple
            disabled={sending !== null}
            onChange={(event) => start(event.currentTarget)}
          />
        </label>
      </div>
      <p class="quiet" role="status">
        {sending ?? "An upload replaces a file of the same name."}
      </p>
      <Problem failure={failure} />
    </>
  );
}
