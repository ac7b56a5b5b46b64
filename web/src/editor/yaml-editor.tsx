// CodeMirror for YAML. Tab is not bound, so it moves the focus out of the editor.
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { yaml } from "@codemirror/lang-yaml";
import { HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { lintGutter, setDiagnostics } from "@codemirror/lint";
import { EditorView, keymap, lineNumbers } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import { type RefObject, useEffect, useRef } from "react";
import { withStyleSheets } from "../task/adopted-styles.ts";
import type { Problem } from "./definition-text.ts";

/** When Chromium replaces a selection itself, it adds inline styles, which the content security policy forbids. */
function replaceSelection({ inputType, data }: InputEvent, view: EditorView): boolean {
  if (inputType !== "insertText" || data === null || view.state.selection.main.empty) return false;
  view.dispatch(view.state.replaceSelection(data), { userEvent: "input.type", scrollIntoView: true });
  return true;
}

const EXTENSIONS = [
  EditorView.domEventHandlers({ beforeinput: replaceSelection }),
  lineNumbers(),
  lintGutter(),
  history(),
  keymap.of([...defaultKeymap, ...historyKeymap]),
  yaml(),
  syntaxHighlighting(
    HighlightStyle.define([
      { tag: tags.propertyName, color: "var(--accent)" },
      { tag: tags.string, color: "var(--warning)" },
      { tag: [tags.comment, tags.punctuation], color: "var(--text-muted)" },
    ]),
  ),
  EditorView.lineWrapping,
  EditorView.contentAttributes.of({ "aria-label": "Definition in YAML", tabindex: "0" }),
  EditorView.theme({
    ".cm-scroller": { font: '13px / 1.6 ui-monospace, "SF Mono", Menlo, monospace' },
    ".cm-content": { padding: "10px 0", minHeight: "320px", caretColor: "var(--text) !important" },
    ".cm-gutters": { color: "var(--text-muted)", background: "var(--sidebar)", border: "0" },
    ".cm-tooltip": { background: "var(--raised)", border: "1px solid var(--border)" },
  }),
];

interface YamlEditorProps {
  readonly text: string;
  readonly problems: readonly Problem[];
  readonly onChange: (text: string) => void;
  readonly view: RefObject<EditorView | null>;
}

export function YamlEditor({ text, problems, onChange, view }: YamlEditorProps) {
  const container = useRef<HTMLDivElement>(null);
  const initial = useRef({ text, onChange });
  useEffect(() => {
    const { text: doc, onChange: report } = initial.current;
    const listener = EditorView.updateListener.of(({ docChanged, state }) => {
      if (docChanged) report(state.doc.toString());
    });
    withStyleSheets(() => {
      view.current = new EditorView({ doc, extensions: [EXTENSIONS, listener] });
      container.current?.append(view.current.dom);
    });
    return () => view.current?.destroy();
  }, [view]);
  useEffect(() => {
    const editor = view.current;
    const end = editor?.state.doc.length ?? 0;
    const clamped = problems.map((each) => ({
      ...each,
      from: Math.min(each.from, end),
      to: Math.min(each.to, end),
    }));
    editor?.dispatch(setDiagnostics(editor.state, clamped));
  }, [problems, view]);
  return <div ref={container} className="yaml-editor" />;
}
