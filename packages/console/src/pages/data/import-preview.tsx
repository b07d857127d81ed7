/** What a file would become, and the options that change it. */
import {
  type AnyDocument,
  type DocumentValue,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { type Column, type ColumnType, type SourceFormat } from "@kvs/transfer";
import { type ComponentChildren, type VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { CheckField, SelectField, TextField } from "../../ui/field.tsx";
import { formatCount } from "../../ui/format.ts";
import { Table } from "../../ui/table.tsx";
import { Value } from "../../ui/value-tree.tsx";
import { type Preview, type Wishes, inWordsOfForm } from "./import-file.ts";

const COLUMNS_SHOWN = 200;
const MESSAGES_SHOWN = 100;

const TYPES: readonly { value: ColumnType; title: string }[] = [
  { value: "text", title: "text" },
  { value: "number", title: "number" },
  { value: "double", title: "double" },
  { value: "long", title: "long" },
  { value: "decimal", title: "decimal (exact)" },
  { value: "boolean", title: "boolean" },
  { value: "date", title: "date (2026-01-31)" },
  { value: "dmy", title: "dmy (31/01/2026)" },
  { value: "mdy", title: "mdy (01/31/2026)" },
  { value: "excel", title: "excel (a date as 46053)" },
  { value: "unix", title: "unix (seconds)" },
  { value: "unix-ms", title: "unix-ms" },
  { value: "unix-us", title: "unix-us" },
  { value: "unix-ns", title: "unix-ns" },
  { value: "objectId", title: "objectId" },
  { value: "json", title: "json (an array)" },
];
const AUTOMATIC = { value: "", title: "Automatic" } as const;
const ENCODINGS =
  "utf-8 utf-16le utf-16be windows-1252 windows-1250 windows-1251 macintosh shift_jis gbk big5 euc-kr".split(
    " ",
  );

type Path = Column["path"];

interface WishesProps {
  readonly wishes: Wishes;
  readonly onWishes: (wishes: Wishes) => void;
}

export function ImportPreview({
  preview,
  wishes,
  onWishes,
}: WishesProps & { readonly preview: Preview }): VNode {
  const { columns, documents, recordCount, isWhole } = preview;
  const { types = new Map<string, ColumnType>(), renames = new Map<string, string>() } = wishes;
  const names = columns?.map(({ name }) => name) ?? namesIn(documents, renames);
  const typeOf = (name: string): ColumnType | "" =>
    types.get(name) ?? columns?.find((each) => each.name === name)?.type ?? "";
  const pathOf = (name: string): Path =>
    columns?.find((each) => each.name === name)?.path ?? [renames.get(name) ?? name];
  const typeField = (name: string): VNode => (
    <SelectField
      isLabelHidden
      label={`Type of ${name}`}
      options={
        columns ? TYPES : [{ value: "" as const, title: "as in the file" }, ...TYPES.slice(1)]
      }
      value={typeOf(name)}
      onValue={(type) => onWishes({ ...wishes, types: changed(types, name, type || undefined) })}
    />
  );
  const nameField = (name: string): VNode => (
    <TextField
      isLabelHidden
      label={`Field name of ${name}`}
      placeholder={name}
      value={renames.get(name) ?? ""}
      onValue={(to) => onWishes({ ...wishes, renames: changed(renames, name, to || undefined) })}
    />
  );
  return (
    <>
      <h2>
        Preview{" "}
        <small>
          {formatCount(recordCount)} {recordCount === 1 ? "record" : "records"}
          {!isWhole &&
            " from the start of the file. Later values may still change a column's type to text"}
        </small>
      </h2>
      <div class="import-columns">
        <Table
          label="Columns"
          rows={names.slice(0, COLUMNS_SHOWN)}
          keyOf={(name) => name}
          empty={<p class="muted">No records found{!isWhole && " so far"}.</p>}
          columns={[
            { title: "Column", cell: (name) => <strong>{name.slice(0, 60)}</strong> },
            { title: "Type", cell: typeField },
            { title: "New field name", cell: nameField },
            {
              title: "First values",
              kind: "wide",
              cell: (name) => <div class="examples">{examples(documents, pathOf(name))}</div>,
            },
          ]}
        />
      </div>
      <Findings preview={preview} />
    </>
  );
}

function Findings({ preview }: { readonly preview: Preview }): VNode {
  const { problems, differences, hints } = preview;
  return (
    <>
      <Messages
        title="Records that cannot be read"
        messages={problems.slice(0, 5)}
        count={problems.length}
      />
      <Messages
        title="Differences from the collection"
        messages={differences}
        count={differences.length}
      />
      <Messages title="Hints" messages={hints} count={hints.length} />
    </>
  );
}

/** As the file has them. */
function namesIn(
  documents: readonly AnyDocument[],
  renames: ReadonlyMap<string, string>,
): string[] {
  const oldNames = new Map([...renames].map(([old, fresh]) => [fresh, old]));
  return [
    ...new Set(
      documents.flatMap((each) => entriesOf(each).map(([name]) => oldNames.get(name) ?? name)),
    ),
  ];
}

function examples(documents: readonly AnyDocument[], path: Path): VNode[] {
  return documents.flatMap((document, at) => {
    const value = valueAt(document, path);
    return value === undefined ? [] : <Value key={at} value={value} charactersMax={36} />;
  });
}

function changed<T>(
  map: ReadonlyMap<string, T>,
  name: string,
  value: T | undefined,
): Map<string, T> {
  const copy = new Map(map);
  if (value === undefined) copy.delete(name);
  else copy.set(name, value);
  return copy;
}

/** A column of CSV may be a nested field, or an element of a list. */
function valueAt(document: AnyDocument, path: Path): DocumentValue | undefined {
  return path.reduce<DocumentValue | undefined>((value, part) => {
    if (Array.isArray(value)) return value[Number(part)] as DocumentValue | undefined;
    return isDocument(value) ? memberOf(value, String(part)) : undefined;
  }, document);
}

/** @param count Of all messages, of which these may be the first. */
export function Messages(props: {
  title: string;
  messages: readonly string[];
  count: number;
}): VNode | null {
  const { title, count } = props;
  const shown = props.messages.slice(0, MESSAGES_SHOWN);
  if (count === 0) return null;
  return (
    <div class="messages">
      <h3>{title}</h3>
      <ul aria-label={title}>
        {shown.map((message, at) => (
          <li key={at}>{inWordsOfForm(message.slice(0, 1000))}</li>
        ))}
        {count > shown.length && <li>and {formatCount(count - shown.length)} more</li>}
      </ul>
    </div>
  );
}

/** They open by themselves when a failure asks for one of them. */
export function ReadingOptions(
  props: WishesProps & { isNeeded: boolean; children: ComponentChildren },
): VNode {
  const { wishes, isNeeded } = props;
  const element = useRef<HTMLDetailsElement>(null);
  useEffect(() => {
    if (isNeeded) element.current!.open = true;
  }, [isNeeded]);
  const wish = (more: Wishes): void => props.onWishes({ ...wishes, ...more });
  // These options can change the names of the columns, which the types and the new names refer to.
  const reread = (more: Wishes): void => wish({ ...more, types: new Map(), renames: new Map() });
  return (
    <details ref={element} class="options">
      <summary>Options</summary>
      <div class="form-grid">
        <SelectField<SourceFormat | "">
          label="Format"
          options={[AUTOMATIC, "csv", "json", "jsonl", "geojson"]}
          value={wishes.format ?? ""}
          onValue={(format) => reread({ format: format || undefined })}
        />
        <SelectField
          label="Encoding"
          options={[AUTOMATIC, ...ENCODINGS]}
          value={wishes.encoding ?? ""}
          onValue={(encoding) => reread({ encoding: encoding || undefined })}
        />
        <SelectField<"" | "." | ",">
          label="Decimal mark"
          options={[
            AUTOMATIC,
            { value: ".", title: "Point (1.5)" },
            { value: ",", title: "Comma (1,5)" },
          ]}
          value={wishes.decimal ?? ""}
          onValue={(decimal) => wish({ decimal: decimal || undefined })}
        />
        <ValueOptions wishes={wishes} wish={wish} />
        <TextField
          type="number"
          label="Header line"
          hint="Enter 0 if the file has no header."
          placeholder="Automatic"
          value={String(wishes.headerLine ?? "")}
          onValue={(text) => reread({ headerLine: lineOf(text) })}
        />
        <TextField
          type="number"
          label="Footer line"
          hint="The number of the first line after the records."
          value={String(wishes.footerLine ?? "")}
          onValue={(text) => wish({ footerLine: lineOf(text) })}
        />
        {props.children}
        <TextOptions wishes={wishes} wish={wish} reread={reread} />
      </div>
    </details>
  );
}

function ValueOptions({ wishes, wish }: { wishes: Wishes; wish: (more: Wishes) => void }): VNode {
  const [nullText, setNullText] = useState("");
  return (
    <>
      <TextField
        label="Text for missing values"
        hint="Separate several with commas."
        placeholder="such as N/A"
        value={nullText}
        onValue={(text) => {
          setNullText(text);
          wish({ nullText: text.split(",").flatMap((each) => each.trim() || []) });
        }}
      />
      <TextField
        label="Time zone"
        hint="For times without one, such as Europe/Berlin."
        placeholder="UTC"
        value={wishes.timeZone ?? ""}
        onValue={(text) => wish({ timeZone: text.trim() || undefined })}
      />
    </>
  );
}

function TextOptions({
  wishes,
  wish,
  reread,
}: { wishes: Wishes } & Record<"wish" | "reread", (more: Wishes) => void>): VNode {
  return (
    <>
      <CheckField
        label="Trim whitespace"
        hint="around each field"
        value={wishes.trims ?? false}
        onValue={(trims) => wish({ trims })}
      />
      <SelectField
        label="Quotes"
        options={[
          AUTOMATIC,
          { value: "true", title: "Enclose fields" },
          { value: "false", title: "Are ordinary characters" },
        ]}
        value={`${wishes.quotes ?? ""}`}
        onValue={(choice) => reread({ quotes: choice === "" ? undefined : choice === "true" })}
      />
      <SelectField
        label="Escapes for spreadsheets"
        options={[
          { value: "", title: "Remove from exports" },
          { value: "true", title: "Remove" },
          { value: "false", title: "Keep" },
        ]}
        value={`${wishes.unescapes ?? ""}`}
        onValue={(choice) => reread({ unescapes: choice === "" ? undefined : choice === "true" })}
      />
    </>
  );
}

function lineOf(text: string): number | undefined {
  return /^\d+$/.test(text) ? Number(text) : undefined;
}
