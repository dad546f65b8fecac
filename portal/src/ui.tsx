// Parts that several pages use.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Failure } from "./types";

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
  const click = async () => {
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
