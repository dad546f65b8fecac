// The editor of manifests; a file of its own, which is loaded when it is needed.
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { yaml } from "@codemirror/lang-yaml";
import { HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { setDiagnostics } from "@codemirror/lint";
import { EditorState } from "@codemirror/state";
import { EditorView, keymap, lineNumbers } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import type { Diagnostic } from "./types";

/** In the colours of the page, which differ by day and night. */
const COLOURS = HighlightStyle.define([
  { tag: [tags.propertyName, tags.definition(tags.propertyName)], color: "var(--color-primary)" },
  { tag: tags.comment, color: "var(--color-quiet)" },
  { tag: tags.string, color: "var(--color-string)" },
]);

export function createEditor(parent: HTMLElement, text: string, onChange: (text: string) => void) {
  const view = new EditorView({
    parent,
    state: EditorState.create({
      doc: text,
      extensions: [
        lineNumbers(),
        history(),
        yaml(),
        syntaxHighlighting(COLOURS),
        // Tab leaves the editor, so that the page can be used with the keyboard alone.
        keymap.of([...defaultKeymap, ...historyKeymap]),
        EditorView.contentAttributes.of({ "aria-label": "Manifest" }),
        EditorView.updateListener.of((update) => update.docChanged && onChange(update.state.doc.toString())),
      ],
    }),
  });
  // What scrolls has to be reachable with the keyboard.
  view.scrollDOM.tabIndex = 0;
  return {
    /** Shows another text, and marks what was found in it. */
    update(next: string, findings: Diagnostic[]): void {
      if (view.state.doc.toString() !== next) {
        view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: next } });
      }
      const marks = findings.map(({ line, column, message }) => {
        const found = view.state.doc.line(Math.min(Math.max(line, 1), view.state.doc.lines));
        const from = Math.min(found.from + column - 1, found.to);
        return { from, to: found.to, message, severity: "error" as const };
      });
      view.dispatch(setDiagnostics(view.state, marks));
    },
    destroy: () => view.destroy(),
  };
}
