// The form of a manifest or a Compose file: for a new lease or service, or in place of a lease's manifest.
import { useState } from "preact/hooks";
import { account } from "../../api";
import { base64 } from "../../base64";
import { type Attachments, draftOf, type Manifest, manifestOf, templateDraft } from "../../deployments";
import { TextField } from "../../fields";
import { FormJobs, isFormJobRunning } from "../../job-card";
import { start } from "../../jobs";
import { useLoaded } from "../../load";
import type { Diagnostic, Info, Market } from "../../types";
import { ActionButton, Problem } from "../../ui";
import { UpdateCost } from "./cost";
import { Editor } from "./editor-field";
import { OrderPanel } from "./order-panel";
import { mistakesIn, type Priced, useQuote } from "./quote";
import { firstTerms, orNull, priceOf } from "./terms";

/** A manifest whose text this browser keeps under `place`. */
function useDraft(place: string, firstText: string): [Manifest, (change: Partial<Manifest>) => void] {
  const [manifest, setManifest] = useState<Manifest>(() => ({
    text: localStorage.getItem(place) ?? firstText,
    attachments: {},
  }));
  const change = (changed: Partial<Manifest>) => {
    setManifest((last) => ({ ...last, ...changed }));
    if (changed.text !== undefined) localStorage.setItem(place, changed.text);
  };
  return [manifest, change];
}

/** With a template, the draft is the one that its form has written. */
export function ManifestPage({ info, template }: { info: Info; template?: string }) {
  const form = template ? templateDraft(template) : null;
  const market = useLoaded<Market>("market").data;
  const [manifest, change] = useDraft(draftOf(template), info.examples[0]?.text ?? "");
  const [terms, setTerms] = useState(firstTerms(info, form?.price ?? {}));
  const price = priceOf(terms, null);
  const priced = useQuote(manifest, price, true);
  // The secret may have been changed in the text.
  const login = form && manifest.text.includes(form.login.secret ?? "") ? form.login : null;
  return (
    <>
      <h1>Compose file or manifest</h1>
      <p>
        Paste or open a Compose file, an Akash SDL or a manifest. It reads no file or variable of this
        machine. <a href="#/deploy">All templates</a>
      </p>
      <div class="columns">
        <ManifestFields info={info} manifest={manifest} priced={priced.value} onChange={change} />
        <OrderPanel
          {...{ info, market, terms, setTerms, manifest, price, priced, login }}
          isManifestCurrent
          isFile
          usualName={priced.value?.check.name ?? "app"}
        />
      </div>
    </>
  );
}

export function UpdatePage({ info, lease }: { info: Info; lease: number }) {
  const [manifest, change] = useDraft(manifestOf(lease), "");
  const [maxRate, setMaxRate] = useState("");
  const max_rate = orNull(maxRate);
  const priced = useQuote(
    manifest.text ? manifest : null,
    { token: info.token, max_rate, duration: null },
    true,
  );
  const quote = priced.value?.quote;
  const update = () =>
    start(info, { action: "update", lease, manifest, max_rate }, () => {
      location.hash = `#/leases/${lease}`;
    });
  const isReady = priced.isCurrent && quote && mistakesIn(priced.value).length === 0;
  return (
    <>
      <h1>Update lease {lease}</h1>
      {!manifest.text && <p>This browser does not have the lease's manifest. Open its file.</p>}
      <div class="columns">
        <ManifestFields info={info} manifest={manifest} priced={priced.value} onChange={change} />
        <section aria-label="Price">
          <h2>Price</h2>
          <div class="fields">
            <TextField
              label="Highest price"
              help="an hour"
              placeholder="as in the file"
              value={maxRate}
              onChange={setMaxRate}
            />
          </div>
          <Problem failure={priced.failure ?? priced.value?.failure ?? null} />
          {quote && <UpdateCost quote={quote} lease={lease} />}
          <ActionButton
            label="Update"
            primary
            run={update}
            disabled={!account.value || !isReady || isFormJobRunning()}
          />
          <FormJobs info={info} />
        </section>
      </div>
    </>
  );
}

/** Editors on Windows also write UTF-16, which then begins with a byte order mark. */
async function readText(file: File): Promise<string> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  const encodings: Record<string, string> = { "255,254": "utf-16le", "254,255": "utf-16be" };
  return new TextDecoder(encodings[bytes.slice(0, 2).join()] ?? "utf-8").decode(bytes);
}

function ManifestFields(properties: {
  info: Info;
  manifest: Manifest;
  priced: Priced | null;
  onChange: (change: Partial<Manifest>) => void;
}) {
  const { info, manifest, priced, onChange } = properties;
  const write = (text: string) => onChange({ text });
  const openFile = async (file: File | undefined) => file && write(await readText(file));
  const mistakes = mistakesIn(priced);
  const hints = priced?.check.warnings ?? [];
  return (
    <section aria-label="Manifest">
      <div class="row">
        <label>
          Start from{" "}
          <select
            class="select"
            onChange={(event) =>
              write(info.examples[event.currentTarget.selectedIndex - 1]?.text ?? manifest.text)
            }
          >
            <option>an example</option>
            {info.examples.map((example) => (
              <option key={example.name}>{example.name}</option>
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
      <Editor text={manifest.text} findings={[...mistakes, ...hints]} onChange={write} />
      <Findings title="To be changed" found={mistakes} />
      <Findings title="Hints" found={hints} />
      <Attach attachments={manifest.attachments} onChange={(attachments) => onChange({ attachments })} />
    </section>
  );
}

function Findings({ title, found }: { title: string; found: Diagnostic[] }) {
  if (found.length === 0) return null;
  return (
    <>
      <h2>{title}</h2>
      <ul class="wraps">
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
    for (const file of files ?? []) next[`./secrets/${file.name}`] = await base64(file);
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
