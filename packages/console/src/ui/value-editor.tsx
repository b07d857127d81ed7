import { type VNode } from "preact";
import { useRef } from "preact/hooks";
import { type Vocabulary } from "../values/completions.ts";
import { Editor, type EditorProps } from "./editor.tsx";

/** An `Editor` that completes fields, operators and calls such as `ObjectId(`. `readValue` and `readObject` read its text. */
export function ValueEditor(props: Omit<EditorProps, "extensions"> & Vocabulary): VNode {
  const vocabulary = useRef<Vocabulary>(props);
  vocabulary.current = props;
  return (
    <Editor
      {...props}
      extensions={async () =>
        (await import("./value-completion.ts")).valueCompletion(() => vocabulary.current)
      }
    />
  );
}
