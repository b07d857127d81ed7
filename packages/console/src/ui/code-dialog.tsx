import { type VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { Button } from "./button.tsx";
import { Dialog } from "./dialog.tsx";

interface CodeDialogProps {
  readonly title: string;
  readonly code: string;
  readonly onClose: () => void;
}

/** Shows some code, with a button that copies it. */
export function CodeDialog({ title, code, onClose }: CodeDialogProps): VNode {
  const element = useRef<HTMLPreElement>(null);
  const [said, say] = useState("");
  // A page that another machine serves over plain HTTP has no clipboard.
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(code);
      say("Copied.");
    } catch {
      getSelection()?.selectAllChildren(element.current!);
      say("Press Ctrl-C or Cmd-C to copy the selected code.");
    }
  };
  return (
    <Dialog isWide title={title} onClose={onClose}>
      <pre ref={element} class="card">
        {code}
      </pre>
      <div class="dialog-buttons">
        <small class="grow" role="status">
          {said}
        </small>
        <Button kind="primary" icon="copy" onClick={() => void copy()}>
          Copy
        </Button>
      </div>
    </Dialog>
  );
}
