// The fields of forms, each with its label above it. They stand in a `div` of the class `fields`.
import type { ComponentChildren } from "preact";

type Common = {
  label: string;
  value: string;
  onChange: (value: string) => void;
  /** What the label does not say. */
  help?: string;
  /** Whether it takes a row of its own. */
  isWide?: boolean;
};

function Labelled({ field, children }: { field: Common; children: ComponentChildren }) {
  return (
    // biome-ignore lint/a11y/noLabelWithoutControl: the children are the control.
    <label class={field.isWide ? "whole" : ""}>
      <span>
        {field.label} {field.help && <span class="quiet">({field.help})</span>}
      </span>
      {children}
    </label>
  );
}

export function TextField(
  field: Common & { placeholder?: string; inputMode?: "numeric" | "decimal" | "text" },
) {
  return (
    <Labelled field={field}>
      <input
        class="input"
        value={field.value}
        placeholder={field.placeholder}
        inputMode={field.inputMode}
        spellcheck={false}
        autocapitalize="off"
        onInput={(event) => field.onChange(event.currentTarget.value)}
      />
    </Labelled>
  );
}

export function LinesField(field: Common & { placeholder: string }) {
  return (
    <Labelled field={{ ...field, isWide: true }}>
      <textarea
        class="lines"
        rows={2}
        value={field.value}
        placeholder={field.placeholder}
        spellcheck={false}
        autocapitalize="off"
        onInput={(event) => field.onChange(event.currentTarget.value)}
      />
    </Labelled>
  );
}

export type Option = [value: string, text: string];

export function SelectField(field: Common & { options: Option[] }) {
  return (
    <Labelled field={field}>
      <select
        class="select"
        value={field.value}
        onChange={(event) => field.onChange(event.currentTarget.value)}
      >
        {field.options.map(([value, text]) => (
          <option key={value} value={value}>
            {text}
          </option>
        ))}
      </select>
    </Labelled>
  );
}

/** Gives a field the value and the handler for one property of a form's state. */
export function binder<T extends object>(state: T, setState: (change: (last: T) => T) => void) {
  return (name: { [Name in keyof T]: T[Name] extends string ? Name : never }[keyof T]) => ({
    value: state[name] as string,
    onChange: (value: string) => setState((last) => ({ ...last, [name]: value })),
  });
}
