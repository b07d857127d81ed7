import { type AnyDocument, type DocumentValue, entriesIn, entriesOf } from "@kvs/codec/internal";
import { formatSize } from "@kvs/env/internal";
import { type VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { messageOf } from "../../api/api-error.ts";
import { type Api, path } from "../../api/api.ts";
import { type CollectionName, collectionPath, exactAnswer } from "../../api/documents.ts";
import { useLoad } from "../../api/use-load.ts";
import { useReadOnly } from "../../api/use-read-only.ts";
import { Badge } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { Confirmation } from "../../ui/dialog.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { formatCount, formatTime } from "../../ui/format.ts";
import { Loaded } from "../../ui/loaded.tsx";
import { Notice } from "../../ui/notice.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { preview } from "../../values/print-value.ts";
import { SearchIndexDialog } from "../search/search-index-dialog.tsx";
import { searchKindOf } from "../search/search.ts";
import { counted } from "./explanation.ts";
import { PROGRESS_MS, askUsage, goneMessage } from "./index-builds.ts";
import { IndexDialog } from "./index-dialog.tsx";
import { askNodes, itemsOf } from "./nodes.ts";
import { MissingNodes, Progress } from "./parts.tsx";

const TEXT_CHARACTERS = 200;

interface IndexRow {
  readonly name: string;
  readonly key: DocumentValue;
  readonly searchKind: "search" | "vector" | undefined;
  readonly isBuilding: boolean;
  readonly options: readonly (readonly [string, DocumentValue])[];
  readonly bytes: number | undefined;
  readonly progress: number;
  /** Summed over the nodes. */
  readonly readCount: number;
}

export function IndexesTab(name: CollectionName): VNode {
  const [creating, setCreating] = useState<"ordinary" | "search">();
  const [dropped, setDropped] = useState<IndexRow>();
  /** An index whose build has outlasted its dialog. */
  const [awaited, setAwaited] = useState<string>();
  const [isBuilding, setBuilding] = useState(false);
  const list = useLoad(
    async (api, signal) => ({ ...(await loadIndexes(api, name, signal)), awaited }),
    [name.database, name.collection],
    { everyMs: isBuilding ? PROGRESS_MS : undefined },
  );
  useEffect(
    () => setBuilding(list.value?.rows.some((row) => row.isBuilding) === true),
    [list.value],
  );
  const close = (): void => {
    if (dropped) setAwaited(undefined);
    setCreating(undefined);
    setDropped(undefined);
    list.reload();
  };
  const isReadOnly = useReadOnly(name);
  const columns = columnsOf(setDropped).filter(({ kind }) => !isReadOnly || kind !== "actions");
  const Creation = creating === "search" ? SearchIndexDialog : IndexDialog;
  return (
    <>
      <div class="row">
        <p class="muted grow">
          An index lets a query find documents without scanning the collection. The Explain tab
          suggests indexes.
        </p>
        <Button icon="refresh" label="Refresh" onClick={list.reload} />
        <Button icon="search" disabled={isReadOnly} onClick={() => setCreating("search")}>
          Create search index
        </Button>
        <Button
          kind="primary"
          icon="plus"
          disabled={isReadOnly}
          onClick={() => setCreating("ordinary")}
        >
          Create index
        </Button>
      </div>
      <Loaded load={list}>
        {({ rows, failures, sinceMs, awaited: expected }) => (
          <>
            <MissingNodes failures={failures} />
            {expected !== undefined && rows.every((row) => row.name !== expected) && (
              <Notice kind="danger">{messageOf(goneMessage(expected))}</Notice>
            )}
            <Table
              label="Indexes"
              rows={rows}
              keyOf={(row) => `${row.name} ${row.isBuilding}`}
              columns={columns}
              empty={<EmptyState icon="list" title="This collection has no indexes" />}
            />
            <small>
              Query counts cover all nodes since {formatTime(sinceMs)} or earlier, and exclude
              look-ups of a single _id.
            </small>
          </>
        )}
      </Loaded>
      {creating && <Creation name={name} onBuilding={setAwaited} onClose={close} />}
      {dropped && <DropDialog name={name} index={dropped} onClose={close} />}
    </>
  );
}

async function loadIndexes(api: Api, name: CollectionName, signal: AbortSignal) {
  const options = { ...exactAnswer<AnyDocument[]>(), signal };
  const described = await api.get(`${collectionPath(name)}/indexes`, options);
  const nodes = await askNodes(api, signal, (to) => askUsage(api, name, to));
  const usages = itemsOf(nodes, ({ indexes }) => indexes);
  const rows = described.map((description): IndexRow => {
    const {
      name: index,
      key,
      state,
      definition,
      analyzerVersion: _version,
      ...rest
    } = Object.fromEntries(entriesOf(description));
    const own = usages.filter((usage) => usage.name === index);
    return {
      name: index as string,
      key: key!,
      searchKind: searchKindOf(entriesIn(key).map(([, order]) => order)),
      isBuilding: state === "building",
      options: [...optionsIn(definition), ...Object.entries(rest)].filter(
        ([, value]) => value !== false,
      ),
      bytes: own[0]?.bytes,
      progress: own.find(({ progress }) => progress !== undefined)?.progress ?? 1,
      readCount: own.reduce((sum, { count }) => sum + count, 0),
    };
  });
  const sinceMs = Math.max(...nodes.answers.map(({ value }) => value.sinceMs));
  return { rows, failures: nodes.failures, sinceMs };
}

/** What the definition of a search or vector index says beyond its key, under the names of the short form. */
function optionsIn(definition: DocumentValue | undefined): [string, DocumentValue][] {
  const { fields, ...rest } = Object.fromEntries(entriesIn(definition));
  const vector = [fields]
    .flat()
    .map((field) => new Map(entriesIn(field)))
    .find((field) => field.has("numDimensions"));
  if (vector === undefined) return Object.entries(rest);
  return [
    ["dimensions", vector.get("numDimensions")!],
    ["similarity", vector.get("similarity")!],
  ];
}

function columnsOf(drop: (row: IndexRow) => void): Column<IndexRow>[] {
  return [
    { title: "Name", kind: "name", cell: ({ name }) => <strong>{name}</strong> },
    {
      title: "Fields",
      kind: "wide",
      cell: ({ key, searchKind, options }) => (
        <div class="row">
          {searchKind && <Badge kind="accent">{searchKind}</Badge>}
          <code>{preview(key, TEXT_CHARACTERS)}</code>
          {options.map(([option, value]) => (
            <Badge key={option}>
              {value === true ? option : `${option}: ${preview(value, TEXT_CHARACTERS / 4)}`}
            </Badge>
          ))}
        </div>
      ),
    },
    {
      title: "State",
      cell: ({ name, isBuilding, progress }) =>
        isBuilding ? (
          <Progress label={`Build of ${name}`} share={progress} />
        ) : (
          <Badge kind="success">ready</Badge>
        ),
    },
    {
      title: "Size",
      kind: "number",
      cell: ({ bytes }) => (bytes === undefined ? "" : formatSize(bytes)),
    },
    { title: "Queries", kind: "number", cell: ({ readCount }) => formatCount(readCount) },
    {
      title: "Actions",
      kind: "actions",
      cell: (row) =>
        row.name !== "_id_" && (
          <Button
            isSmall
            kind="quiet"
            icon="trash"
            label={`Drop ${row.name}`}
            onClick={() => drop(row)}
          />
        ),
    },
  ];
}

function DropDialog(props: {
  readonly name: CollectionName;
  readonly index: IndexRow;
  readonly onClose: () => void;
}): VNode {
  const { name, index, onClose } = props;
  const isUnique = index.options.some(([option]) => option === "unique");
  return (
    <Confirmation
      title={`Drop the index ${index.name}?`}
      action="Drop index"
      onClose={onClose}
      onSubmit={(api) => api.delete(collectionPath(name) + path`/indexes/${index.name}`)}
    >
      {index.isBuilding
        ? "The build will be stopped."
        : `The index was used ${counted(index.readCount, "time")}.`}{" "}
      {index.searchKind ? "Searches" : "Queries"} on {name.database}.{name.collection} that need it{" "}
      {index.searchKind ? "will fail" : "will be slower"}.
      {isUnique && " Duplicates will no longer be rejected."}
    </Confirmation>
  );
}
