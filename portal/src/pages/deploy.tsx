// Writes a manifest, shows its cost while it is written, and deploys it.
import { useState } from "preact/hooks";
import { account } from "../api";
import { type Attachments, deploy, draftOf, manifestOf, templateDraft } from "../deployments";
import { start } from "../jobs";
import type { Diagnostic, Info } from "../types";
import { ActionButton, Problem } from "../ui";
import { Editor } from "./editor-field";
import { Cost, PriceFields, useQuote } from "./price";

/** With a lease, its manifest is replaced. With a template, the draft is the one that its form has written. */
export function Deploy({
  info,
  lease,
  template,
}: {
  info: Info;
  lease?: number;
  template?: string | undefined;
}) {
  const place = lease ? manifestOf(lease) : draftOf(template);
  const form = template ? templateDraft(template) : null;
  const first = lease ? "" : info.examples[0]?.text;
  const [text, setText] = useState(() => localStorage.getItem(place) ?? first ?? "");
  const [attachments, setAttachments] = useState<Attachments>({});
  const [price, setPrice] = useState(form?.price ?? { token: info.token, max_rate: null, duration: null });
  const manifest = { text, attachments };
  const { check, quote, failure, isCurrent } = useQuote(manifest, price);
  const write = (changed: string) => {
    setText(changed);
    localStorage.setItem(place, changed);
  };
  const openFile = async (file: File | undefined) => file && write(await file.text());
  // The secret may have been changed in the text.
  const login = form && text.includes(form.login.secret ?? "") ? form.login : null;
  const update = () =>
    start(info, { action: "update", lease, manifest, max_rate: price.max_rate }, () => {
      location.hash = `#/leases/${lease}`;
    });
  const findings = check ? [...check.errors, ...check.unavailable, ...(check.missing_secrets ?? [])] : [];
  return (
    <>
      <h1>{lease ? `Update lease ${lease}` : "Deploy a manifest"}</h1>
      {!lease && (
        <p>
          <a href="#/deploy">All templates</a>
        </p>
      )}
      {lease && !text && <p>This browser does not have the lease's manifest. Open its file.</p>}
      <div class="columns">
        <section aria-label="Manifest">
          <div class="row">
            <label>
              Start from{" "}
              <select
                class="select"
                onChange={(event) => write(info.examples[Number(event.currentTarget.value)]?.text ?? text)}
              >
                <option value="">an example</option>
                {info.examples.map((example, index) => (
                  <option key={example.name} value={index}>
                    {example.name}
                  </option>
                ))}
              </select>
            </label>
            <label>
              or open a file{" "}
              <input
                class="file-input"
                type="file"
                accept=".yaml,.yml"
                onChange={(event) => openFile(event.currentTarget.files?.[0])}
              />
            </label>
          </div>
          <Editor text={text} findings={[...findings, ...(check?.warnings ?? [])]} onChange={write} />
          <Findings title="To be changed" found={findings} />
          <Findings title="Hints" found={check?.warnings ?? []} />
          <Attach attachments={attachments} onChange={setAttachments} />
        </section>
        <section aria-label="Price">
          <PriceFields
            info={info}
            price={price}
            usualRate="as in the manifest"
            isOptional
            onChange={setPrice}
          />
          <Problem failure={failure} />
          {quote && <Cost quote={quote} />}
          <ActionButton
            label={lease ? "Update" : "Deploy"}
            primary
            run={lease ? update : () => deploy(info, manifest, price, login)}
            disabled={!account.value || !isCurrent || !quote || findings.length > 0}
          />
          {!account.value && <p class="quiet">Connect a browser wallet to deploy.</p>}
        </section>
      </div>
    </>
  );
}

function Findings({ title, found }: { title: string; found: Diagnostic[] }) {
  if (found.length === 0) return null;
  return (
    <>
      <h2>{title}</h2>
      <ul>
        {found.map((finding) => (
          <li key={`${finding.line}:${finding.column}:${finding.message}`}>
            Line {finding.line}: {finding.message}
          </li>
        ))}
      </ul>
    </>
  );
}

function Attach({
  attachments,
  onChange,
}: {
  attachments: Attachments;
  onChange: (next: Attachments) => void;
}) {
  const add = async (files: FileList | null) => {
    const next = { ...attachments };
    for (const file of files ?? []) next[`./secrets/${file.name}`] = base64(await file.arrayBuffer());
    onChange(next);
  };
  return (
    <details open={Object.keys(attachments).length > 0}>
      <summary>Secret files</summary>
      <p class="quiet">
        A manifest names them as <code>./secrets/NAME</code>. Only what you attach here is read.
      </p>
      <label>
        Attach{" "}
        <input class="file-input" type="file" multiple onChange={(event) => add(event.currentTarget.files)} />
      </label>
      <ul>
        {Object.keys(attachments).map((name) => (
          <li key={name}>{name}</li>
        ))}
      </ul>
    </details>
  );
}

function base64(bytes: ArrayBuffer): string {
  return btoa(Array.from(new Uint8Array(bytes), (byte) => String.fromCharCode(byte)).join(""));
}
