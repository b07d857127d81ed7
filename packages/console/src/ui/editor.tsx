import type { Extension } from "@codemirror/state";
import { type VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { CodeEditor, EditorOptions } from "./code-editor.ts";
import { Notice } from "./notice.tsx";

export interface EditorProps extends EditorOptions {
  /** Loads further extensions, such as completion. Import their file with `import()`, so that CodeMirror stays out of the page's code. */
  readonly extensions?: () => Promise<Extension>;
}

/** An editor for values as mongosh writes them. CodeMirror is loaded at the first use. Tab leaves the editor. */
export function Editor(props: EditorProps): VNode {
  const parent = useRef<HTMLDivElement>(null);
  const editor = useRef<CodeEditor | undefined>(undefined);
  const latest = useRef(props);
  latest.current = props;
  const [hasFailed, setFailed] = useState(false);
  useEffect(() => {
    let isWanted = true;
    Promise.all([import("./code-editor.ts"), props.extensions?.() ?? []]).then(
      ([{ createEditor }, more]) => {
        if (isWanted) editor.current = createEditor(parent.current!, () => latest.current, more);
        return undefined;
      },
      () => setFailed(true),
    );
    return () => {
      isWanted = false;
      editor.current?.destroy();
    };
  }, []);
  useLayoutEffect(() => editor.current?.show(props.value), [props.value]);
  if (hasFailed)
    return <Notice kind="danger">The editor cannot be loaded. Reload the console.</Notice>;
  return <div ref={parent} class={props.isSingleLine === true ? "editor single" : "editor"} />;
}
