// The manifest's text: a plain field at first, with line numbers and marked errors once the editor is loaded.
import { useEffect, useRef, useState } from "preact/hooks";
import { loadModule } from "../../api";
import type { createEditor } from "../../editor";
import type { Diagnostic } from "../../types";

const EDITOR = "/editor.js";

type Properties = { text: string; findings: Diagnostic[]; onChange: (text: string) => void };

export function Editor({ text, findings, onChange }: Properties) {
  const parent = useRef<HTMLDivElement>(null);
  const changed = useRef(onChange);
  changed.current = onChange;
  const [editor, setEditor] = useState<ReturnType<typeof createEditor> | null>(null);
  useEffect(() => {
    let created: ReturnType<typeof createEditor> | undefined;
    let isGone = false;
    loadModule<{ createEditor: typeof createEditor }>(EDITOR)
      .then((module) => {
        if (isGone || !parent.current) return;
        created = module.createEditor(parent.current, text, (next) => changed.current(next));
        setEditor(created);
      })
      // The plain field stays.
      .catch(() => undefined);
    return () => {
      isGone = true;
      created?.destroy();
    };
  }, []);
  useEffect(() => editor?.update(text, findings), [editor, text, findings]);
  return (
    <>
      <div ref={parent} class="editor" />
      {!editor && (
        <textarea
          aria-label="Manifest"
          spellcheck={false}
          value={text}
          onInput={(event) => onChange(event.currentTarget.value)}
        />
      )}
    </>
  );
}
