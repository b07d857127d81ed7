/** CodeMirror, as `Editor` uses it. Its colours are in components.css. */
import { closeBrackets, closeBracketsKeymap } from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { javascriptLanguage } from "@codemirror/lang-javascript";
import { bracketMatching, indentOnInput, syntaxHighlighting } from "@codemirror/language";
import { EditorState, type Extension } from "@codemirror/state";
import { EditorView, keymap, lineNumbers, placeholder } from "@codemirror/view";
import { classHighlighter } from "@lezer/highlight";

export interface CodeEditor {
  /** Replaces the text, unless it is the same. */
  show(text: string): void;
  destroy(): void;
}

export interface EditorOptions {
  /** Its name for screen readers. It has the role `textbox`. */
  readonly label: string;
  readonly value: string;
  readonly onValue?: (value: string) => void;
  /** Called for Ctrl-Enter or Cmd-Enter, and in a single line for Enter. It gets the present text. */
  readonly onSubmit?: (value: string) => void;
  /** The options below are read once. */
  readonly isSingleLine?: boolean;
  readonly isReadOnly?: boolean;
  readonly autofocus?: boolean;
  readonly placeholder?: string;
}

/** As a script, `{name: "Ada"}` would be a block with a label. */
const EXPRESSION = javascriptLanguage.configure({ top: "SingleExpression" });

export function createEditor(
  parent: HTMLElement,
  latest: () => EditorOptions,
  more: Extension,
): CodeEditor {
  const { label, value, isSingleLine = false, isReadOnly = false, ...options } = latest();
  const submit = ({ state }: EditorView): boolean => {
    latest().onSubmit?.(state.doc.toString());
    return true;
  };
  const submitKeys = (isSingleLine ? ["Mod-Enter", "Enter"] : ["Mod-Enter"]).map((key) => ({
    key,
    run: submit,
  }));
  let isShowing = false;
  const view = new EditorView({
    parent,
    doc: value,
    extensions: [
      more,
      // CodeMirror adds a style element, which the content security policy accepts only with the page's nonce.
      EditorView.cspNonce.of(document.querySelector<HTMLElement>("link[nonce]")?.nonce ?? ""),
      EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" }),
      EditorView.domEventHandlers({ beforeinput: typeOverSelection }),
      EditorState.readOnly.of(isReadOnly),
      EditorView.lineWrapping,
      isSingleLine ? [] : lineNumbers(),
      options.placeholder === undefined ? [] : placeholder(options.placeholder),
      [EXPRESSION, syntaxHighlighting(classHighlighter), bracketMatching()],
      [history(), closeBrackets(), indentOnInput()],
      keymap.of([...submitKeys, ...closeBracketsKeymap, ...defaultKeymap, ...historyKeymap]),
      EditorView.updateListener.of(({ docChanged, state }) => {
        if (docChanged && !isShowing) latest().onValue?.(state.doc.toString());
      }),
    ],
  });
  if (options.autofocus === true) view.focus();
  return {
    show(text) {
      if (text === view.state.doc.toString()) return;
      isShowing = true;
      view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: text } });
      isShowing = false;
    },
    destroy: () => view.destroy(),
  };
}

/** Chromium would carry the colour of the replaced text over in an inline style, which the content security policy refuses. */
function typeOverSelection({ inputType, data }: InputEvent, view: EditorView): boolean {
  const { state } = view;
  const { from, to } = state.selection.main;
  if (inputType !== "insertText" || data === null || from === to || state.readOnly) return false;
  const insert = () => state.update(state.replaceSelection(data), { userEvent: "input.type" });
  const handlers = state.facet(EditorView.inputHandler);
  if (!handlers.some((handler) => handler(view, from, to, data, insert))) view.dispatch(insert());
  return true;
}
