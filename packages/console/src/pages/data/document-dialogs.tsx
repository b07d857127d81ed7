import { type AnyDocument, isDocument, memberOf } from "@kvs/codec/internal";
import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { type CollectionOptions } from "../../api/collection-options.ts";
import { type CollectionName, collectionPath, exactBody } from "../../api/documents.ts";
import { useApi } from "../../api/session.ts";
import { useAction } from "../../api/use-action.ts";
import { useFields } from "../../api/use-fields.ts";
import { Button } from "../../ui/button.tsx";
import { CodeDialog } from "../../ui/code-dialog.tsx";
import { Dialog, DraftDialog } from "../../ui/dialog.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { ValueEditor } from "../../ui/value-editor.tsx";
import { ValueTree } from "../../ui/value-tree.tsx";
import { preview } from "../../values/print-value.ts";
import { readValue } from "../../values/read-value.ts";
import { DeleteDialog, UpdateDialog } from "./bulk-dialog.tsx";
import { type Row } from "./document-window.ts";
import { ExportDialog } from "./export-dialog.tsx";
import { PastDialog } from "./past-dialog.tsx";
import { type Query } from "./query-bar.tsx";
import { queryAsTypeScript } from "./query-code.ts";
import { filterOfDocuments, identityOf } from "./row-identity.ts";
import { StoredDialog } from "./stored-dialog.tsx";
import { Writer, storedRow } from "./stored.ts";

export type DocumentTask =
  | { readonly type: "open"; readonly row: Row }
  | { readonly type: "insert" | "export" | "code" | "update" | "delete" | "putBack" };

export interface DocumentDialogProps {
  readonly name: CollectionName;
  readonly query: Query;
  readonly options: CollectionOptions;
  readonly at: string | undefined;
  /** Absent if the rows do not lead to stored documents. */
  readonly identity: readonly string[] | undefined;
  readonly selected: readonly AnyDocument[];
  readonly isReadOnly: boolean;
  readonly task: DocumentTask;
  /** Called when an action on the selection or on the matches is complete. */
  readonly onDone: (outcome: string) => void;
  /** Called when a document has been written. */
  readonly onChange: () => void;
  readonly onClose: () => void;
}

export function DocumentDialog(props: DocumentDialogProps): VNode {
  const { name, options, at, task, onClose } = props;
  // If the selection were cleared under an open dialog, that dialog would turn to all matches.
  const [selected] = useState(props.selected);
  const api = useApi();
  const [writer] = useState(() => new Writer(api));
  const identity = identityOf(options);
  const query =
    selected.length === 0
      ? props.query
      : { ...props.query, filter: filterOfDocuments(selected, identity, props.query.filter) };
  const bulk = { ...props, writer, identity, filter: query.filter, selectedCount: selected.length };
  if (task.type === "open") return <RowDialog {...props} writer={writer} value={task.row.value} />;
  if (task.type === "insert") return <InsertDialog {...props} writer={writer} />;
  if (task.type === "update") return <UpdateDialog {...bulk} />;
  if (task.type === "delete") return <DeleteDialog {...bulk} />;
  if (task.type === "putBack") return <PastDialog {...bulk} at={at!} />;
  if (task.type === "export") return <ExportDialog {...bulk} query={query} />;
  const code = queryAsTypeScript(location, { ...name, at }, query);
  return <CodeDialog title="The query in TypeScript" code={code} onClose={onClose} />;
}

function RowDialog(props: DocumentDialogProps & { writer: Writer; value: AnyDocument }): VNode {
  const { name, options, at, writer, value, onClose } = props;
  if (props.identity !== undefined) {
    if (at !== undefined)
      return <PastDialog {...props} at={at} filter={filterOfDocuments([value], props.identity)} />;
    return (
      <StoredDialog
        {...props}
        title={`Document ${preview(memberOf(value, "_id")!, 60)}`}
        noun="document"
        stored={storedRow(writer, name, value, options)}
        listed={value}
      />
    );
  }
  return (
    <Dialog isWide title="Document" onClose={onClose}>
      <div class="value-box">
        <ValueTree label="Value" value={value} openLevels={1} />
      </div>
      <Notice>
        To edit a document, include its {identityOf(options).join(" and ")} in the projection.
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
      throw new Error('a document must be an object, such as {name: "Ada"}');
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
        A missing _id is generated. Enter an array to insert several documents atomically.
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
