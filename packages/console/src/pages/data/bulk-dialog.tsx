/** Updates or deletes the selected documents, or all that match the filter, in one commit. The user sees their count and some of them first. */
import { type AnyDocument, type DocumentValue, memberOf } from "@kvs/codec/internal";
import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { type Api, path } from "../../api/api.ts";
import {
  type CollectionName,
  collectionPath,
  countMatches,
  exactAnswer,
  exactBody,
  findPage,
} from "../../api/documents.ts";
import { useAction, useClosing } from "../../api/use-action.ts";
import { useFields } from "../../api/use-fields.ts";
import { useLoad } from "../../api/use-load.ts";
import { Button } from "../../ui/button.tsx";
import { DraftDialog, FormDialog } from "../../ui/dialog.tsx";
import { TextField } from "../../ui/field.tsx";
import { formatCount, formatDocuments } from "../../ui/format.ts";
import { Loaded } from "../../ui/loaded.tsx";
import { ErrorNotice } from "../../ui/notice.tsx";
import { ValueEditor } from "../../ui/value-editor.tsx";
import { Value } from "../../ui/value-tree.tsx";
import { type Change, changesOf } from "../../values/changes.ts";
import { preview } from "../../values/print-value.ts";
import { readObject, readValue } from "../../values/read-value.ts";
import { Difference } from "./difference.tsx";
import { filterOfDocuments } from "./row-identity.ts";
import { type Writer } from "./stored.ts";

const EXAMPLES = 3;
const UPDATE_OPERATORS =
  "$set $unset $inc $mul $min $max $rename $currentDate $push $addToSet $each $pop $pull".split(
    " ",
  );

interface BulkProps {
  readonly name: CollectionName;
  readonly writer: Writer;
  readonly identity: readonly string[];
  /** It includes the selection. Absent for all documents of the collection. */
  readonly filter: AnyDocument | undefined;
  readonly selectedCount: number;
  readonly onDone: (outcome: string) => void;
  readonly onClose: () => void;
}

export function DeleteDialog(props: BulkProps): VNode {
  const { name, filter, onDone, onClose } = props;
  const { load, count, write } = useMatches(props);
  const examples = useLoad((api, signal) => findExamples(api, props, signal), []);
  const [typed, setTyped] = useState("");
  const submit = async (): Promise<void> => {
    const { deletedCount } = await write<{ deletedCount: number }>("deleteMany");
    onDone(`Deleted ${formatDocuments(deletedCount)}.`);
  };
  return (
    <FormDialog
      isWide
      isDanger
      isDirty={false}
      title="Delete documents"
      action={count > 0 ? `Delete ${formatDocuments(count)}` : "Delete"}
      canSubmit={count > 0 && (filter !== undefined || typed === name.collection)}
      onSubmit={submit}
      onClose={onClose}
    >
      <Loaded load={load}>{() => <Scope {...props} count={count} />}</Loaded>
      {count > 0 && examples.value !== undefined && (
        <ul class="example-documents" aria-label="Examples">
          {examples.value.map((document, at) => (
            <li key={at}>
              <Value value={document} />
            </li>
          ))}
          {count > examples.value.length && (
            <li class="muted">and {formatCount(count - examples.value.length)} more</li>
          )}
        </ul>
      )}
      {filter === undefined && (
        <TextField label={`Type ${name.collection} to confirm`} value={typed} onValue={setTyped} />
      )}
    </FormDialog>
  );
}

export function UpdateDialog(props: BulkProps): VNode {
  const { name, onDone, onClose } = props;
  const { load, count, write } = useMatches(props);
  const [text, setText] = useState("");
  const [tried, setTried] = useState<{ text: string; examples: readonly Example[] }>();
  const examples = tried?.text === text ? tried.examples : undefined;
  const step = useAction(async (api, typed: string, isConfirmed: boolean) => {
    const update = typed.trimStart().startsWith("[") ? readValue(typed) : readObject(typed);
    if (!isConfirmed)
      return setTried({ text: typed, examples: await tryUpdate(api, props, update) });
    const done = await write<{ matchedCount: number; modifiedCount: number }>("updateMany", update);
    const sameCount = done.matchedCount - done.modifiedCount;
    const rest = sameCount > 0 ? ` ${formatCount(sameCount)} needed no change.` : "";
    onDone(`Updated ${formatDocuments(done.modifiedCount)}.${rest}`);
    return onClose();
  });
  return (
    <DraftDialog isWide title="Update documents" isDirty={text.trim() !== ""} onClose={onClose}>
      <Loaded load={load}>{() => <Scope {...props} count={count} />}</Loaded>
      <ValueEditor
        autofocus
        label="Update"
        placeholder='such as {$set: {state: "closed"}}'
        fields={useFields(name)}
        operators={UPDATE_OPERATORS}
        value={text}
        onValue={setText}
        onSubmit={(typed) => step.run(typed, false)}
      />
      {examples !== undefined && (
        <small>Nothing is saved yet. The first documents would change like this:</small>
      )}
      {examples?.map(({ id, changes }, at) => (
        <Difference key={at} label={`Document ${preview(id, 60)}`} changes={changes} />
      ))}
      <ErrorNotice error={step.error} />
      <div class="dialog-buttons">
        <Button onClick={onClose}>Cancel</Button>
        <Button
          kind="primary"
          disabled={count === 0 || text.trim() === ""}
          isBusy={step.isBusy}
          // The second half of a double click must not confirm the preview that the first half has asked for.
          onClick={({ detail: clicks }) => clicks < 2 && step.run(text, examples !== undefined)}
        >
          {examples === undefined ? "Preview" : `Update ${formatDocuments(count)}`}
        </Button>
      </div>
    </DraftDialog>
  );
}

function Scope({ filter, selectedCount, count }: BulkProps & { count: number }): VNode {
  return (
    <p role="status">
      This applies to <strong>{formatDocuments(count)}</strong>
      {selectedCount > 0 ? (
        ` that you have selected.${count < selectedCount ? " The others were deleted or no longer match." : ""}`
      ) : filter === undefined ? (
        ": the whole collection."
      ) : (
        <>
          {" "}
          matching <code class="unbroken">{preview(filter, 300)}</code>
        </>
      )}
    </p>
  );
}

/**
 * Counts the matches, and counts them again before the write, because the dialog may have been open for long. If they have become
 * more, the write is refused, but only once: in a collection that grows all the time, it could otherwise never happen.
 */
function useMatches({ name, writer, filter = {} }: BulkProps) {
  const load = useLoad((api, signal) => countMatches(api, name, { filter }, signal), []);
  const closing = useClosing();
  const [grownCount, setGrownCount] = useState<number>();
  const count = grownCount ?? load.value ?? 0;
  const write = async <T,>(route: string, update?: DocumentValue): Promise<T> => {
    // A write whose answer was lost may have been applied, so its repetition must not be told that nothing has changed.
    if (grownCount === undefined && !writer.isInDoubt) {
      const now = await countMatches(writer.api, name, { filter }, closing);
      if (now > count) {
        setGrownCount(now);
        throw new Error(
          `nothing was changed, because the number of matching documents has grown ` +
            `from ${formatCount(count)} to ${formatCount(now)}; confirm again to continue`,
        );
      }
    }
    const body = exactBody({ filter, update });
    return (await writer.send<T>("POST", `${collectionPath(name)}/${route}`, { body })).value;
  };
  return { load, count, write };
}

async function findExamples(
  api: Api,
  { name, filter }: BulkProps,
  signal: AbortSignal,
  transaction?: string,
): Promise<readonly AnyDocument[]> {
  const query = { filter, transaction, limit: EXAMPLES };
  return (await findPage(api, name, query, signal)).documents;
}

interface Example {
  readonly id: DocumentValue;
  readonly changes: readonly Change[];
}

/** Updates the first matches in a transaction that never commits. The transaction is optimistic, so no other writer waits for it. */
async function tryUpdate(api: Api, props: BulkProps, update: DocumentValue): Promise<Example[]> {
  const { name, identity, filter } = props;
  const transactions = path`/databases/${name.database}/transactions`;
  const { transaction } = await api.post<{ transaction: string }>(transactions, {
    body: { mode: "optimistic", isolation: "snapshot" },
  });
  try {
    const exact = exactAnswer<{ document: AnyDocument | null }>();
    const examples: Example[] = [];
    for (const old of await findExamples(api, props, new AbortController().signal, transaction)) {
      const own = filterOfDocuments([old], identity, filter);
      const { document } = await api.post(`${collectionPath(name)}/findOneAndUpdate`, {
        ...exact,
        query: { ...exact.query, transaction },
        body: exactBody({ filter: own, update, returnDocument: "after" }),
      });
      if (document !== null)
        examples.push({ id: memberOf(old, "_id")!, changes: changesOf(old, document) });
    }
    return examples;
  } finally {
    // If this fails, the transaction expires.
    await api.post(transactions + path`/${transaction}/rollback`).catch(() => undefined);
  }
}
