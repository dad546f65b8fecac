// Writes a manifest, shows its cost while it is written, and deploys it.
import { useEffect, useRef, useState } from "preact/hooks";
import { account, call } from "../api";
import { amount, dollars, span } from "../format";
import { start, toFailure } from "../jobs";
import type { Diagnostic, Failure, Info, ManifestCheck, ManifestSummary, Quote } from "../types";
import { ActionButton, Problem } from "../ui";
import { Editor } from "./editor-field";

/** Only a valid manifest has a summary. */
type Check = ManifestCheck & Partial<ManifestSummary>;

const DRAFT = "ionosphere-draft";
/** What the manifest of a lease is stored as; a change that is not sent yet, too. */
const manifestOf = (lease: unknown) => `ionosphere-manifest-${lease}`;
const CHECK_DELAY = 600;
const DURATIONS: [string, number][] = [
  ["as in the manifest", 0],
  ["2 hours", 7_200],
  ["1 day", 86_400],
  ["7 days", 604_800],
  ["30 days", 2_592_000],
];

type Attachments = Record<string, string>;

/** With a lease, its manifest is replaced. */
export function Deploy({ info, lease }: { info: Info; lease?: number }) {
  const place = lease ? manifestOf(lease) : DRAFT;
  const first = lease ? "" : info.examples[0]?.text;
  const [text, setText] = useState(() => localStorage.getItem(place) ?? first ?? "");
  const [attachments, setAttachments] = useState<Attachments>({});
  const [duration, setDuration] = useState(0);
  const [maxRate, setMaxRate] = useState("");
  const [token, setToken] = useState(info.token ?? "");
  const manifest = { text, attachments };
  const price = { token: token || null, max_rate: maxRate || null, duration: duration || null };
  const { check, quote, failure, isCurrent } = useQuote(manifest, price);
  const write = (changed: string) => {
    setText(changed);
    localStorage.setItem(place, changed);
  };
  const openFile = async (file: File | undefined) => file && write(await file.text());
  const deploy = () =>
    start(info, { action: "deploy", manifest, ...price }, (result) => {
      localStorage.setItem(manifestOf(result.lease), text);
      location.hash = `#/leases/${result.lease}`;
    });
  const update = () =>
    start(info, { action: "update", lease, manifest, max_rate: price.max_rate }, () => {
      location.hash = `#/leases/${lease}`;
    });
  const findings = check ? [...check.errors, ...check.unavailable, ...(check.missing_secrets ?? [])] : [];
  return (
    <>
      <h1>{lease ? `Update lease ${lease}` : "Deploy"}</h1>
      {lease && !text && <p>This browser does not have the lease's manifest. Open its file.</p>}
      <div class="columns">
        <section aria-label="Manifest">
          <div class="row">
            <label>
              Start from{" "}
              <select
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
          <label>
            For{" "}
            <select value={duration} onChange={(event) => setDuration(Number(event.currentTarget.value))}>
              {DURATIONS.map(([name, seconds]) => (
                <option key={seconds} value={seconds}>
                  {name}
                </option>
              ))}
            </select>
          </label>
          <label>
            Pay with{" "}
            <select value={token} onChange={(event) => setToken(event.currentTarget.value)}>
              {info.tokens.map((symbol) => (
                <option key={symbol}>{symbol}</option>
              ))}
            </select>
          </label>
          <label>
            Most you pay an hour, in whole tokens{" "}
            <input
              inputMode="decimal"
              placeholder="as in the manifest"
              value={maxRate}
              onInput={(event) => setMaxRate(event.currentTarget.value.trim())}
            />
          </label>
          <Problem failure={failure} />
          {quote && <Cost quote={quote} />}
          <ActionButton
            label={lease ? "Update" : "Deploy"}
            primary
            run={lease ? update : deploy}
            disabled={!account.value || !isCurrent || !quote || findings.length > 0}
          />
          {!account.value && <p class="quiet">Connect a wallet to deploy.</p>}
        </section>
      </div>
    </>
  );
}

/** Checks the manifest and asks for its price after each pause in typing. Until the answer, the last one is shown. */
function useQuote(manifest: { text: string; attachments: Attachments }, price: object) {
  const [state, setState] = useState<{
    check?: Check;
    quote?: Quote;
    failure: Failure | null;
    /** What it is the answer to. */
    input?: string;
  }>({ failure: null });
  const last = useRef(0);
  const input = JSON.stringify({ manifest, ...price });
  useEffect(() => {
    last.current += 1;
    const number = last.current;
    const show = (next: typeof state) => number === last.current && setState({ ...next, input });
    const ask = async () => {
      const check = await call<Check>("manifest/check", JSON.parse(input).manifest);
      show({ check, failure: null });
      if (check.errors.length > 0) return;
      try {
        show({ check, quote: await call<Quote>("manifest/quote", JSON.parse(input)), failure: null });
      } catch (error) {
        show({ check, failure: toFailure(error) });
      }
    };
    const timer = setTimeout(() => ask().catch((error) => show({ failure: toFailure(error) })), CHECK_DELAY);
    return () => clearTimeout(timer);
  }, [input]);
  return { ...state, isCurrent: state.input === input };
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
        Attach <input type="file" multiple onChange={(event) => add(event.currentTarget.files)} />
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

function Cost({ quote }: { quote: Quote }) {
  const { token, providers } = quote;
  const prices = quote.recent_bids?.dollars_per_hour ?? quote.price_lists?.dollars_per_hour;
  const lacking = Object.entries(providers.lacking).map(
    ([what, count]) => `${count} lack ${what.replace("_", " ")}`,
  );
  return (
    <dl>
      <dt>At most</dt>
      <dd>
        {amount(quote.max_cost)} {token} for {span(quote.duration_seconds)}
      </dd>
      <dt>Fees</dt>
      <dd>
        {amount(quote.payer_fee)} and {amount(quote.match_fee)} {token}
      </dd>
      <dt>Usual price</dt>
      <dd>{prices ? `${dollars(prices.low)} to ${dollars(prices.high)} an hour` : "not known yet"}</dd>
      <dt>Held until the end</dt>
      <dd>
        {amount(quote.reserve)} {token}; what is not used stays yours
      </dd>
      <dt>Providers</dt>
      <dd>
        {providers.eligible} of {providers.registered} can take it
        {lacking.length > 0 && ` (${lacking.join(", ")})`}
      </dd>
    </dl>
  );
}
