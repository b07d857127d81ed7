import { isDocument, memberOf } from "@kvs/codec";
import { type VNode } from "preact";
import { useContext, useState } from "preact/hooks";
import { ShownOptions } from "../../api/collection-options.ts";
import { type CollectionName, collectionPath, exactBody } from "../../api/documents.ts";
import { useApi } from "../../api/session.ts";
import { useAction } from "../../api/use-action.ts";
import { useFields } from "../../api/use-fields.ts";
import { Button } from "../../ui/button.tsx";
import { CodeDialog } from "../../ui/code-dialog.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { Loading } from "../../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { ValueEditor } from "../../ui/value-editor.tsx";
import { ValueTree } from "../../ui/value-tree.tsx";
import { preview } from "../../values/print-value.ts";
import { readValue } from "../../values/read-value.ts";
import { type Row } from "./document-window.ts";
import { ExportDialog } from "./export-dialog.tsx";
import { type Query } from "./query-bar.tsx";
import { queryAsTypeScript } from "./query-code.ts";
import { DraftDialog, StoredDialog } from "./stored-dialog.tsx";
import { Writer, storedDocument, storedPoint } from "./stored.ts";

export type DocumentTask =
  | { readonly type: "open"; readonly row: Row }
  | { readonly type: "insert" | "export" | "code" };

interface DocumentDialogProps {
  readonly name: CollectionName;
  readonly query: Query;
  readonly task: DocumentTask;
  /** Called when a document has been written. */
  readonly onChange: () => void;
  readonly onClose: () => void;
}

export function DocumentDialog(props: DocumentDialogProps): VNode {
  const { name, task, onChange, onClose } = props;
  const api = useApi();
  const [writer] = useState(() => new Writer(api));
  const options = useContext(ShownOptions);
  if (task.type === "insert") return <InsertDialog {...props} writer={writer} />;
  if (task.type === "export") return <ExportDialog {...props} />;
  if (task.type !== "open") {
    const code = queryAsTypeScript(location, props.name, props.query);
    return <CodeDialog title="The query in TypeScript" code={code} onClose={props.onClose} />;
  }
  const { value } = task.row;
  const id = memberOf(value, "_id");
  if (options === undefined) return <Loading />;
  const timeField = options.timeseries?.timeField;
  if (id !== undefined && memberOf(value, timeField ?? "_id") !== undefined) {
    const stored =
      options.timeseries === undefined
        ? storedDocument(writer, name, id)
        : storedPoint(writer, name, value, options.timeseries);
    return (
      <StoredDialog
        title={`Document ${preview(id, 60)}`}
        noun="document"
        stored={stored}
        listed={value}
        onChange={onChange}
        onClose={onClose}
      />
    );
  }
  return (
    <Dialog isWide title="Document" onClose={onClose}>
      <div class="value-box">
        <ValueTree label="Value" value={value} openLevels={1} />
      </div>
      <Notice>
        To edit a document, leave its _id{timeField !== undefined && " and its time"} in the
        projection.
      </Notice>
    </Dialog>
  );
}

function InsertDialog({
  name,
  writer,
  onChange,
  onClose,
}: DocumentDialogProps & { writer: Writer }): VNode {
  const [text, setText] = useState("");
  const fields = useFields(name);
  const insert = useAction(async (_api, typed: string) => {
    const value = readValue(typed);
    if (![value].flat().every(isDocument))
      throw new Error('a document is an object, such as {name: "Ada"}');
    await writer.send("POST", `${collectionPath(name)}/documents`, { body: exactBody(value) });
    onChange();
    onClose();
  });
  return (
    <DraftDialog isWide title="Insert a document" isDirty={text.trim() !== ""} onClose={onClose}>
      <ValueEditor
        autofocus
        label="Document"
        placeholder='such as {name: "Ada", born: ISODate("1815-12-10")}'
        fields={fields}
        value={text}
        onValue={setText}
        onSubmit={insert.run}
      />
      <small>
        A document without an _id gets one. A list inserts several documents, all or none.
      </small>
      <ErrorNotice error={insert.error} />
      <div class="dialog-buttons">
        <Button onClick={onClose}>Cancel</Button>
        <Button kind="primary" isBusy={insert.isBusy} onClick={() => insert.run(text)}>
          Insert
        </Button>
      </div>
    </DraftDialog>
  );
}
