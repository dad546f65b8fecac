// Parts that several pages use.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { hide, passOn } from "./jobs";
import type { Failure, Info, JobView } from "./types";

export function Problem({ failure }: { failure: Failure | null }) {
  if (!failure) return null;
  return (
    <p class="notice bad" role="alert">
      {failure.message} {failure.hint && <span class="quiet">{failure.hint}</span>}
    </p>
  );
}

/** A short text that the user writes. */
export function Field({
  label,
  value,
  onInput,
}: {
  label: string;
  value: string;
  onInput: (value: string) => void;
}) {
  return (
    <label>
      {label} <input value={value} onInput={(event) => onInput(event.currentTarget.value.trim())} />
    </label>
  );
}

/** A command or a secret, with a button that copies it. A secret is hidden until the user asks for it. */
export function Copyable({ label, text, isSecret }: { label: string; text: string; isSecret?: boolean }) {
  const [isHidden, setHidden] = useState(isSecret);
  const [copied, setCopied] = useState<string | null>(null);
  // Where the browser refuses, the text can be selected.
  const copy = () =>
    navigator.clipboard.writeText(text).then(
      () => setCopied(text),
      () => setHidden(false),
    );
  return (
    <span class="copyable">
      <code>{isHidden ? "••••••••••••" : text}</code>
      {isSecret && (
        <button
          type="button"
          aria-label={`${isHidden ? "Show" : "Hide"} ${label}`}
          onClick={() => setHidden(!isHidden)}
        >
          {isHidden ? "Show" : "Hide"}
        </button>
      )}
      <button type="button" aria-label={`${copied === text ? "Copied" : "Copy"} ${label}`} onClick={copy}>
        {copied === text ? "Copied" : "Copy"}
      </button>
    </span>
  );
}

/** A table that scrolls on narrow screens. */
export function Table({
  label,
  head,
  children,
}: {
  label: string;
  head: string[];
  children: ComponentChildren;
}) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls has to be reachable with the keyboard.
    <section class="scroll" aria-label={label} tabIndex={0}>
      <table>
        <thead>
          <tr>
            {head.map((name) => (
              <th key={name} scope="col">
                {name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </section>
  );
}

/** A button that starts a command, and says why it did not start. */
export function ActionButton(properties: {
  label: string;
  run: () => Promise<Failure | null>;
  confirm?: string;
  primary?: boolean;
  disabled?: boolean;
}) {
  const { label, run, confirm, primary, disabled } = properties;
  const [failure, setFailure] = useState<Failure | null>(null);
  const [isBusy, setBusy] = useState(false);
  const click = async () => {
    if (confirm && !window.confirm(confirm)) return;
    setBusy(true);
    setFailure(await run());
    setBusy(false);
  };
  return (
    <>
      <button type="button" class={primary ? "primary" : ""} disabled={disabled || isBusy} onClick={click}>
        {label}
      </button>
      <Problem failure={failure} />
    </>
  );
}

/** What a command has done, waits for and needs to be signed. */
export function JobCard({ job, info }: { job: JobView; info: Info }) {
  const name = job.action.replaceAll("_", " ");
  const url = (job.result?.urls as string[] | undefined)?.[0];
  return (
    <article class="job" aria-label={name}>
      <header>
        <strong>{name}</strong>
        <span class="quiet">{job.running ? "running" : job.error ? "failed" : "done"}</span>
        {!job.running && (
          <button type="button" class="plain" aria-label={`Hide ${name}`} onClick={() => hide(job.id)}>
            ✕
          </button>
        )}
      </header>
      <ul>
        {job.messages.map((message, index) => (
          <li key={index} class={message.kind}>
            {message.text}
          </li>
        ))}
      </ul>
      {job.prompt && (
        <p class="notice">
          Your browser wallet asks you to <strong>{job.prompt.purpose}</strong>.{" "}
          <button type="button" onClick={() => job.prompt && void passOn(info, job, true)}>
            The browser wallet shows nothing: ask again
          </button>
        </p>
      )}
      {job.running && !job.prompt && job.waiting && <p class="quiet">{job.waiting}…</p>}
      <Problem failure={job.error} />
      {url && (
        <p>
          Your service answers: <a href={url}>{url}</a>
        </p>
      )}
    </article>
  );
}
