import { type AnyDocument } from "@kvs/codec/internal";
import {
  BYTE_ORDER_MARK,
  CsvWriter,
  FEATURES_AFTER,
  FEATURES_BEFORE,
  columnsOf,
  exportedJson,
  featureOf,
} from "@kvs/transfer/internal";
import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { type Api, type Page } from "../../api/api.ts";
import {
  type CollectionName,
  collectionPath,
  exactAnswer,
  exactBody,
  stoppable,
} from "../../api/documents.ts";
import { useAction, useClosing } from "../../api/use-action.ts";
import { Button } from "../../ui/button.tsx";
import { DraftDialog } from "../../ui/dialog.tsx";
import { CheckField, SelectField } from "../../ui/field.tsx";
import { formatCount, formatDocuments } from "../../ui/format.ts";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { inWordsOfForm } from "./import-file.ts";
import { describeMoment } from "./past-bar.tsx";
import { type Query } from "./query-bar.tsx";

const FORMATS = [
  {
    value: "jsonl",
    title: "JSON Lines",
    hint: "Preserves all types. The console and kvsctl can import it.",
  },
  {
    value: "canonical",
    title: "JSON Lines in canonical Extended JSON",
    hint: "For MongoDB's tools.",
  },
  {
    value: "csv",
    title: "CSV",
    hint: "For programs. Strings that look like formulas are prefixed with an apostrophe.",
  },
  {
    value: "spreadsheet",
    title: "CSV for spreadsheets",
    hint: 'Preserves accents in Excel and similar programs. Strings such as 00123 are written as ="00123".',
  },
  { value: "geojson", title: "GeoJSON", hint: "For maps. Each document is a feature." },
] as const;

type Format = (typeof FORMATS)[number]["value"];

const EXTENSIONS: Readonly<Record<Format, string>> = {
  jsonl: "jsonl",
  canonical: "jsonl",
  csv: "csv",
  spreadsheet: "csv",
  geojson: "geojson",
};

/** So much text becomes one `Blob`, which a browser can keep on its disk. */
const PART_CHARACTERS = 1 << 20;

interface ExportProps {
  readonly name: CollectionName;
  readonly query: Query | { readonly pipeline: readonly AnyDocument[] };
  readonly at: string | undefined;
  readonly selectedCount: number;
  readonly onClose: () => void;
}

export function ExportDialog({ name, query, at, selectedCount, onClose }: ExportProps): VNode {
  const [format, setFormat] = useState<Format>("jsonl");
  const [hasMark, setHasMark] = useState(false);
  const [limits, setLimits] = useState<string>();
  const [progress, setProgress] = useState("");
  const [losses, setLosses] = useState({ count: 0, first: "" });
  const signal = useClosing();
  const route = "pipeline" in query ? "aggregate" : "find";
  const run = useAction(async (api) => {
    const lost = { count: 0, first: "" };
    const onLoss = (text: string): void => {
      if (lost.count++ === 0)
        lost.first = text
          .replace("--spreadsheet", "“CSV for spreadsheets”")
          .replace(/ \(--.*\)$/, "");
    };
    setLimits(undefined);
    let exported = 0;
    const blob = await stoppable(api, signal, (comment) => {
      const body = exactBody({ ...query, comment, pageSize: 1000 });
      const documents = (doing: string): AsyncIterable<AnyDocument> =>
        documentsOf(api, `${collectionPath(name)}/${route}`, { body, at, signal }, (count) =>
          setProgress(`${doing}: ${formatCount((exported = count))} documents`),
        );
      return blobOf(linesOf(format, hasMark, documents, { onLoss, onLimits: setLimits }));
    }).finally(() => setProgress(""));
    download(blob, `${name.collection}.${EXTENSIONS[format]}`);
    setProgress(`Exported ${formatDocuments(exported)}.`);
    setLosses(lost);
  });
  return (
    <DraftDialog
      title={`Export ${name.collection}`}
      isDirty={run.isBusy}
      running="The export is still running."
      onClose={onClose}
    >
      <p>
        {route === "find"
          ? describeContent(selectedCount, at)
          : "The file will contain the whole result of the pipeline."}
      </p>
      <FormatFields {...{ format, setFormat, hasMark, setHasMark }} disabled={run.isBusy} />
      {progress !== "" && <Notice kind={run.isBusy ? "info" : "success"}>{progress}</Notice>}
      {losses.count > 0 && (
        <Notice kind="warning">
          {losses.first}
          {losses.count > 1 && `; ${formatCount(losses.count)} such cases in total`}.
        </Notice>
      )}
      {limits !== undefined && <Notice kind="warning">{inWordsOfForm(limits)}.</Notice>}
      <ErrorNotice error={run.error} />
      <div class="dialog-buttons">
        <Button onClick={onClose}>{run.isBusy ? "Cancel" : "Done"}</Button>
        <Button kind="primary" icon="download" isBusy={run.isBusy} onClick={() => run.run()}>
          Export
        </Button>
      </div>
    </DraftDialog>
  );
}

interface FormatFieldsProps {
  readonly format: Format;
  readonly setFormat: (format: Format) => void;
  readonly hasMark: boolean;
  readonly setHasMark: (hasMark: boolean) => void;
  readonly disabled: boolean;
}

function FormatFields({
  format,
  setFormat,
  hasMark,
  setHasMark,
  disabled,
}: FormatFieldsProps): VNode {
  return (
    <>
      <SelectField
        label="Format"
        options={FORMATS}
        hint={FORMATS.find(({ value }) => value === format)!.hint}
        value={format}
        onValue={setFormat}
        disabled={disabled}
      />
      {format === "csv" && (
        <CheckField
          label="Byte order mark"
          hint="lets Excel detect UTF-8"
          value={hasMark}
          onValue={setHasMark}
          disabled={disabled}
        />
      )}
    </>
  );
}

function describeContent(selectedCount: number, at: string | undefined): string {
  const which = selectedCount > 0 ? "the selected documents" : "all documents that match the query";
  const when = at === undefined ? "" : ` as of ${describeMoment(at)}`;
  return `The file will contain ${which}${when}, with the query's sort and projection.`;
}

async function* documentsOf(
  api: Api,
  to: string,
  { at, ...options }: { body: string; at: string | undefined; signal: AbortSignal },
  onCount: (count: number) => void,
): AsyncGenerator<AnyDocument> {
  let count = 0;
  const exact = exactAnswer<Page<AnyDocument>>();
  for await (const { items } of api.pages("POST", to, {
    ...exact,
    query: { ...exact.query, at },
    ...options,
  })) {
    onCount((count += items.length));
    yield* items;
  }
}

/** CSV takes two runs of the query: its first line names the fields of all documents. */
async function* linesOf(
  format: Format,
  hasMark: boolean,
  documents: (doing: string) => AsyncIterable<AnyDocument>,
  { onLoss, onLimits }: Record<"onLoss" | "onLimits", (text: string) => void>,
): AsyncGenerator<string> {
  const isForSpreadsheet = format === "spreadsheet";
  if (format === "csv" || isForSpreadsheet) {
    const columns = await columnsOf(documents("Finding the columns"));
    const writer = new CsvWriter(columns, false, onLoss, isForSpreadsheet);
    if (hasMark || isForSpreadsheet) yield BYTE_ORDER_MARK;
    yield `${writer.header()}\r\n`;
    for await (const document of documents("Writing")) yield `${writer.record(document)}\r\n`;
    const limits = writer.limits();
    if (limits !== undefined) onLimits(limits);
    return;
  }
  if (format === "geojson") {
    let count = 0;
    yield FEATURES_BEFORE;
    for await (const document of documents("Writing"))
      yield `${count++ === 0 ? "" : ",\n"}${exportedJson(featureOf(document, onLoss))}`;
    yield FEATURES_AFTER;
    return;
  }
  const form = format === "canonical" ? format : undefined;
  yield* jsonLines(documents("Writing"), form, onLoss);
}

async function* jsonLines(
  documents: AsyncIterable<AnyDocument>,
  form: "canonical" | undefined,
  onLoss: (text: string) => void,
): AsyncGenerator<string> {
  for await (const document of documents) {
    const losses: string[] = [];
    yield `${exportedJson(document, form, { losses })}\n`;
    for (const loss of losses) onLoss(loss);
  }
}

async function blobOf(lines: AsyncIterable<string>): Promise<Blob> {
  const parts: Blob[] = [];
  let text = "";
  for await (const line of lines) {
    text += line;
    if (text.length < PART_CHARACTERS) continue;
    parts.push(new Blob([text]));
    text = "";
  }
  return new Blob([...parts, text], { type: "application/octet-stream" });
}

function download(blob: Blob, name: string): void {
  const link = Object.assign(document.createElement("a"), {
    href: URL.createObjectURL(blob),
    download: name,
  });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
