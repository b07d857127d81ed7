import { type DocumentValue } from "@kvs/codec";
import { type VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { isApiError } from "../../api/api-error.ts";
import { type Api, type Page, path } from "../../api/api.ts";
import { exactAnswer, exactBody } from "../../api/documents.ts";
import { useApi } from "../../api/session.ts";
import { useAction } from "../../api/use-action.ts";
import { useLoad } from "../../api/use-load.ts";
import { useReadOnly } from "../../api/use-read-only.ts";
import { changeQuery, useRoute } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { DraftDialog } from "../../ui/dialog.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { SelectField, TextField } from "../../ui/field.tsx";
import { Loaded } from "../../ui/loaded.tsx";
import { ErrorNotice } from "../../ui/notice.tsx";
import { Table } from "../../ui/table.tsx";
import { ValueEditor } from "../../ui/value-editor.tsx";
import { Value } from "../../ui/value-tree.tsx";
import { preview, printLine } from "../../values/print-value.ts";
import { readValue } from "../../values/read-value.ts";
import { type ExpiryDraft, describeExpiry, describeNewExpiry, readExpiry } from "./key-expiry.ts";
import { StoredDialog } from "./stored-dialog.tsx";
import { Writer, storedKey } from "./stored.ts";

const PAGE_KEYS = 50;
const KEY_HINT =
  'A string, or an array such as ["user", 7]. Quote a string that starts with [ or ".';

interface Entry {
  readonly key: DocumentValue;
  readonly value: DocumentValue;
  readonly version: number | bigint;
}

/** The URL has the prefix, and the key after which the page begins. */
export function KeysTab({ database }: { readonly database: string }): VNode {
  const { query } = useRoute();
  const [prefix = "", after = ""] = [query.get("prefix"), query.get("after")];
  const [typed, setTyped] = useState(prefix);
  useLayoutEffect(() => setTyped(prefix), [prefix]);
  const page = useLoad(
    (api, signal) => scan(api, database, { prefix, after }, signal),
    [database, prefix, after],
  );
  const [open, setOpen] = useState<Entry | "new">();
  const isReadOnly = useReadOnly({ database });
  const find = (event: Event): void => {
    event.preventDefault();
    if (typed === prefix && after === "") page.reload();
    else changeQuery({ prefix: typed, after: undefined });
  };
  return (
    <>
      <form class="row" role="search" onSubmit={find}>
        <div class="grow">
          <TextField
            isLabelHidden
            label="Prefix"
            placeholder='A prefix, such as user/ or ["user"]'
            value={typed}
            onValue={setTyped}
          />
        </div>
        <Button type="submit" icon="search">
          Find
        </Button>
        {!isReadOnly && (
          <Button kind="primary" icon="plus" onClick={() => setOpen("new")}>
            New key
          </Button>
        )}
      </form>
      <Loaded load={page}>
        {(keys) => <Keys {...keys} prefix={prefix} after={after} onOpen={setOpen} />}
      </Loaded>
      {open !== undefined && (
        <KeyDialog
          database={database}
          entry={open}
          isReadOnly={isReadOnly}
          onChange={page.reload}
          onClose={() => setOpen(undefined)}
        />
      )}
    </>
  );
}

interface KeysProps {
  readonly entries: readonly Entry[];
  readonly hasMore: boolean;
  readonly prefix: string;
  readonly after: string;
  readonly onOpen: (entry: Entry) => void;
}

function Keys({ entries, hasMore, prefix, after, onOpen }: KeysProps): VNode {
  const keyButton = (entry: Entry): VNode => (
    <button type="button" class="key-link mono" onClick={() => onOpen(entry)}>
      {textOfKey(entry.key)}
    </button>
  );
  return (
    <>
      <Table
        label="Keys"
        rows={entries}
        keyOf={(_entry, at) => at}
        empty={
          <EmptyState
            icon="key"
            title={prefix + after === "" ? "This database has no keys" : "No matching keys"}
          >
            Applications write keys with db.kv.put.
          </EmptyState>
        }
        columns={[
          { title: "Key", cell: keyButton },
          {
            title: "Value",
            kind: "wide",
            cell: ({ value }) => <Value value={value} charactersMax={100} />,
          },
          { title: "Version", kind: "number", cell: ({ version }) => String(version) },
        ]}
      />
      <div class="row">
        {after !== "" && (
          <Button icon="left" onClick={() => changeQuery({ after: undefined })}>
            First keys
          </Button>
        )}
        {hasMore && (
          <Button
            icon="right"
            onClick={() => changeQuery({ after: printLine(entries.at(-1)!.key) })}
          >
            Next keys
          </Button>
        )}
      </div>
    </>
  );
}

function readKey(text: string): DocumentValue {
  return /^["[]/.test(text) ? readValue(text) : text;
}

/** A text goes without quotes, unless it would then look like another key. */
function textOfKey(key: DocumentValue): string {
  const line = printLine(key);
  return line === `"${key as string}"` && /^[^\s\d[-].*\S$/.test(key as string)
    ? (key as string)
    : line;
}

async function scan(
  api: Api,
  database: string,
  { prefix, after }: { prefix: string; after: string },
  signal: AbortSignal,
): Promise<{ entries: readonly Entry[]; hasMore: boolean }> {
  const exact = exactAnswer<Page<Entry>>();
  const query = {
    ...exact.query,
    type: "json",
    prefix: prefix === "" ? undefined : exactBody(readKey(prefix)),
    gt: after === "" ? undefined : exactBody(readValue(after)),
    limit: PAGE_KEYS + 1,
  };
  for await (const { items, cursor } of api.pages("GET", path`/databases/${database}/keys`, {
    ...exact,
    query,
    signal,
  }))
    if (items.length > 0)
      return {
        entries: items.slice(0, PAGE_KEYS),
        hasMore: cursor !== null || items.length > PAGE_KEYS,
      };
  return { entries: [], hasMore: false };
}

interface KeyDialogProps {
  readonly database: string;
  readonly entry: Entry | "new";
  readonly isReadOnly: boolean;
  readonly onChange: () => void;
  readonly onClose: () => void;
}

function KeyDialog({ database, entry, isReadOnly, onChange, onClose }: KeyDialogProps): VNode {
  const api = useApi();
  const [writer] = useState(() => new Writer(api));
  const [key, setKey] = useState("");
  const [text, setText] = useState("");
  const [firstDraft] = useState<ExpiryDraft>({
    mode: entry === "new" ? "never" : "keep",
    text: "",
  });
  const [draft, setDraft] = useState(firstDraft);
  const expiry = <ExpiryFields isNew={entry === "new"} draft={draft} onDraft={setDraft} />;
  const put = useAction(async (_api, typed: string) => {
    if (key === "") throw new Error("enter a key");
    await storedKey(writer, database, readKey(key), () => readExpiry(draft))
      .write(readValue(typed), undefined)
      .catch((error: unknown) => {
        throw isApiError(error, "VERSION_MISMATCH")
          ? new Error("this key already exists; open it in the list to change its value")
          : error;
      });
    onChange();
    onClose();
  });
  if (entry !== "new") {
    const stored = storedKey(writer, database, entry.key, () => readExpiry(draft));
    return (
      <StoredDialog
        title={`Key ${preview(entry.key, 60)}`}
        noun="key"
        stored={stored}
        isReadOnly={isReadOnly}
        isDirty={draft !== firstDraft}
        describe={describeExpiry}
        describeSave={(base) => describeNewExpiry(draft, base)}
        onChange={onChange}
        onClose={onClose}
      >
        {expiry}
      </StoredDialog>
    );
  }
  return (
    <DraftDialog isWide title="New key" isDirty={text.trim() !== ""} onClose={onClose}>
      <TextField label="Key" hint={KEY_HINT} value={key} onValue={setKey} />
      <div class="field">
        <strong aria-hidden="true">Value</strong>
        <ValueEditor
          label="Value"
          placeholder='such as "hello", 42 or {dark: true}'
          value={text}
          onValue={setText}
          onSubmit={put.run}
        />
      </div>
      {expiry}
      <ErrorNotice error={put.error} />
      <div class="dialog-buttons">
        <Button onClick={onClose}>Cancel</Button>
        <Button kind="primary" isBusy={put.isBusy} onClick={() => put.run(text)}>
          Create
        </Button>
      </div>
    </DraftDialog>
  );
}

const EXPIRY_MODES = [
  { value: "keep", title: "As before" },
  { value: "never", title: "Never" },
  { value: "after", title: "After a time" },
] as const;

function ExpiryFields(props: {
  isNew: boolean;
  draft: ExpiryDraft;
  onDraft: (draft: ExpiryDraft) => void;
}): VNode {
  const { isNew, draft, onDraft } = props;
  return (
    <div class="row fields">
      <SelectField
        label="Expires"
        options={EXPIRY_MODES.slice(isNew ? 1 : 0)}
        value={draft.mode}
        onValue={(mode) => onDraft({ ...draft, mode })}
      />
      {draft.mode === "after" && (
        <TextField
          label="Time to live"
          placeholder="such as 90 s or 7 days"
          value={draft.text}
          onValue={(text) => onDraft({ ...draft, text })}
        />
      )}
    </div>
  );
}
