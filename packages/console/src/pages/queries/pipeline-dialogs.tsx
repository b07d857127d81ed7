import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { type Api } from "../../api/api.ts";
import { type CollectionName, collectionPath, exactBody } from "../../api/documents.ts";
import { CodeDialog } from "../../ui/code-dialog.tsx";
import { Confirmation, FormDialog } from "../../ui/dialog.tsx";
import { Editor } from "../../ui/editor.tsx";
import { printValue } from "../../values/print-value.ts";
import { ExportDialog } from "../data/export-dialog.tsx";
import { queryAsTypeScript } from "../data/query-code.ts";
import { type ReadPipeline, type Stage, stagesOfText } from "./stages.ts";

export type DialogKind = "paste" | "copy" | "code" | "export" | "write";

interface PipelineDialogProps {
  /** All kinds but `paste` need a pipeline, `write` one that writes, and `export` one that does not. */
  readonly kind: DialogKind;
  readonly name: CollectionName;
  readonly read: ReadPipeline;
  readonly onPaste: (stages: readonly Stage[]) => void;
  readonly onWritten: (target: string) => void;
  readonly onClose: () => void;
}

export function PipelineDialog(props: PipelineDialogProps): VNode {
  const { kind, name, read, onWritten, onClose } = props;
  const { pipeline = [], writer } = read;
  if (kind === "paste") return <PasteDialog {...props} />;
  if (kind === "copy")
    return <CodeDialog title="The pipeline" code={printValue([...pipeline])} onClose={onClose} />;
  if (kind === "export")
    return (
      <ExportDialog
        name={name}
        query={{ pipeline }}
        at={undefined}
        selectedCount={0}
        onClose={onClose}
      />
    );
  if (kind === "code" || writer === undefined) {
    const code = queryAsTypeScript(location, name, pipeline, "aggregate");
    return <CodeDialog title="The pipeline in TypeScript" code={code} onClose={onClose} />;
  }
  const write = async (api: Api): Promise<void> => {
    await api.post(`${collectionPath(name)}/aggregate`, { body: exactBody({ pipeline }) });
    onWritten(writer.target);
  };
  return (
    <Confirmation
      title={`Write to ${writer.target}?`}
      action="Run and write"
      onSubmit={write}
      onClose={onClose}
    >
      {writer.name === "$out"
        ? `$out replaces all documents of the collection ${writer.target} with the result.`
        : `$merge inserts documents into the collection ${writer.target}, and updates those that match.`}
    </Confirmation>
  );
}

function PasteDialog({ onPaste, onClose }: PipelineDialogProps): VNode {
  const [text, setText] = useState("");
  return (
    <FormDialog
      isWide
      title="Paste a pipeline"
      action="Replace the stages"
      canSubmit={text.trim() !== ""}
      isDirty={text.trim() !== ""}
      onSubmit={async () => onPaste(stagesOfText(text))}
      onClose={onClose}
    >
      <Editor
        autofocus
        label="Pipeline"
        placeholder='[{$match: {state: "paid"}}, {$count: "orders"}]'
        value={text}
        onValue={setText}
      />
    </FormDialog>
  );
}
