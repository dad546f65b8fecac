// Parts that several pages use.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Failure } from "./types";
import { adviceForPage, asSentence, withFieldNames } from "./wording";

/** So many rows of a long table are shown at first, and added by each click. */
const ROWS_AT_ONCE = 25;

/** A message of the server, in which backticks mark commands and names. */
export function Message({ text }: { text: string }) {
  const parts = asSentence(withFieldNames(text)).split(/`([^`]*)`/);
  return <>{parts.map((part, index) => (index % 2 === 1 ? <code key={index}>{part}</code> : part))}</>;
}

export function Problem({ failure }: { failure: Failure | null }) {
  if (!failure) return null;
  const advice = adviceForPage(failure.hint ?? "");
  return (
    <p class="notice bad" role="alert">
      <Message text={failure.message} />{" "}
      {advice && (
        <span class="quiet">
          <Message text={advice} />
        </span>
      )}
    </p>
  );
}

/** A page's title, with its buttons at the side. */
export function Title({ name, children }: { name: ComponentChildren; children?: ComponentChildren }) {
  return (
    <div class="title">
      <h1>{name}</h1>
      {children}
    </div>
  );
}

/** An address that a provider has named. It is a link only if it leads to a web page. */
export function WebLink({ url, children }: { url: string; children?: ComponentChildren }) {
  if (!/^https?:\/\//.test(url)) return <>{url}</>;
  return (
    <a href={url} target="_blank" rel="noreferrer">
      {children ?? url}
    </a>
  );
}

/** One large number with its meaning. */
export function Figure(properties: { title: string; value: string; children?: ComponentChildren }) {
  const { title, value, children } = properties;
  return (
    <section class="stat" aria-label={title}>
      <div class="stat-title">{title}</div>
      <div class="stat-value">{value}</div>
      <div class="stat-desc">{children}</div>
    </section>
  );
}

/** A name and its value, within a `dl`. */
export function Fact({ name, children }: { name: string; children: ComponentChildren }) {
  return (
    <>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </>
  );
}

/** The first entries of a long list, and the button that shows more. */
export function useFirst<T>(all: T[]): { shown: T[]; more: ComponentChildren } {
  const [count, setCount] = useState(ROWS_AT_ONCE);
  const more = all.length > count && (
    <button type="button" class="btn" onClick={() => setCount(count + ROWS_AT_ONCE)}>
      Show more of the other {all.length - count}
    </button>
  );
  return { shown: all.slice(0, count), more };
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
      {label}{" "}
      <input class="input" value={value} onInput={(event) => onInput(event.currentTarget.value.trim())} />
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
          class="btn"
          type="button"
          aria-label={`${isHidden ? "Show" : "Hide"} ${label}`}
          onClick={() => setHidden(!isHidden)}
        >
          {isHidden ? "Show" : "Hide"}
        </button>
      )}
      <button
        class="btn"
        type="button"
        aria-label={`${copied === text ? "Copied" : "Copy"} ${label}`}
        onClick={copy}
      >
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
      <table class="table">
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
  const click = async (event: MouseEvent) => {
    // The first click of a double click may have paid already.
    if (event.detail > 1) return;
    if (confirm && !window.confirm(confirm)) return;
    setBusy(true);
    setFailure(await run());
    setBusy(false);
  };
  return (
    <>
      <button
        type="button"
        class={primary ? "btn btn-primary" : "btn"}
        disabled={disabled || isBusy}
        onClick={click}
      >
        {label}
      </button>
      <Problem failure={failure} />
    </>
  );
}
