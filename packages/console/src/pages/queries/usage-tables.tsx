/** The tabs Connections and Top. Each request for them is audited, so they load only when the user asks. */
import { type VNode } from "preact";
import { useLoad } from "../../api/use-load.ts";
import { Button } from "../../ui/button.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { formatCount, formatDuration } from "../../ui/format.ts";
import { Loaded } from "../../ui/loaded.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { askNodes, itemsOf } from "./nodes.ts";
import { type Caller } from "./operations.ts";
import { CollectionLink, LeftOut, MissingNodes, ROWS_MAX } from "./parts.tsx";
import type { ConnectionDescription, UsageKind, CollectionUsage } from "@kvs/protocol";

type Connection = ConnectionDescription & Caller;

type Kind = "total" | Exclude<UsageKind, "other">;

interface Usage extends CollectionUsage {
  readonly node: string;
}

const CONNECTION_COLUMNS: readonly Column<Connection>[] = [
  { title: "Account", cell: ({ account }) => account || "anonymous" },
  { title: "Address", cell: ({ address }) => address },
  { title: "Client", kind: "wide", cell: ({ appName, client }) => appName ?? client },
  { title: "Protocol", cell: ({ protocol }) => protocol },
  { title: "Database", cell: ({ database }) => database },
  {
    title: "Operations",
    kind: "number",
    cell: ({ operationCount }) => formatCount(operationCount),
  },
  { title: "Age", kind: "number", cell: ({ ageMs }) => formatDuration(ageMs) },
  { title: "Node", cell: ({ node }) => node },
];

const USAGE_COLUMNS: readonly Column<Usage>[] = [
  {
    title: "Collection",
    kind: "wide",
    cell: ({ database, collection }) => (
      <CollectionLink database={database} collection={collection} />
    ),
  },
  { title: "Total time", kind: "number", cell: ({ total }) => formatDuration(total.timeMs) },
  ...columnsOfKinds("Read", ["queries", "steps"]),
  ...columnsOfKinds("Write", ["inserts", "updates", "deletes"]),
  { title: "Node", cell: ({ node }) => node },
];

export function Connections(): VNode {
  return (
    <NodeTable<Connection>
      label="Connections"
      description="Busiest first. HTTP requests from the same account and address count as one connection."
      at="/connections"
      member="connections"
      columns={CONNECTION_COLUMNS}
      weightOf={({ operationCount }) => operationCount}
    />
  );
}

export function Top(): VNode {
  return (
    <NodeTable<Usage>
      label="Requests by collection"
      description="Requests per collection since each node started, sorted by total time."
      at="/top"
      member="collections"
      columns={USAGE_COLUMNS}
      weightOf={({ total }) => total.timeMs}
    />
  );
}

interface NodeTableProps<Row> {
  readonly label: string;
  readonly description: string;
  /** The route, and the member of its answer that has the rows. */
  readonly at: string;
  readonly member: string;
  readonly columns: readonly Column<Row>[];
  readonly weightOf: (row: Row) => number;
}

function NodeTable<Row>({
  label,
  description,
  at,
  member,
  columns,
  weightOf,
}: NodeTableProps<Row>): VNode {
  const list = useLoad(
    (api, signal) => askNodes(api, signal, (to) => api.get<Record<string, Row[]>>(at, to)),
    [at],
  );
  return (
    <>
      <div class="row">
        <p class="muted grow">{description}</p>
        <Button icon="refresh" label="Refresh" onClick={list.reload} />
      </div>
      <Loaded load={list}>
        {(nodes) => {
          const rows = itemsOf(nodes, (answer) => answer[member]!).toSorted(
            (a, b) => weightOf(b) - weightOf(a),
          );
          return (
            <>
              <MissingNodes failures={nodes.failures} />
              <Table<Row>
                label={label}
                rows={rows.slice(0, ROWS_MAX)}
                keyOf={(_row, position) => position}
                columns={columns}
                empty={<EmptyState icon="activity" title="Nothing to show yet" />}
              />
              <LeftOut count={rows.length - ROWS_MAX} />
            </>
          );
        }}
      </Loaded>
    </>
  );
}

function columnsOfKinds(title: string, kinds: readonly Kind[]): Column<Usage>[] {
  const sum = (usage: Usage, figure: "count" | "timeMs"): number =>
    kinds.reduce((total, kind) => total + usage[kind][figure], 0);
  return [
    { title: `${title}s`, kind: "number", cell: (usage) => formatCount(sum(usage, "count")) },
    {
      title: `${title} time`,
      kind: "number",
      cell: (usage) => formatDuration(sum(usage, "timeMs")),
    },
  ];
}

export function CallerCell({ account, address, protocol, appName, client }: Caller): VNode {
  return (
    <div class="cell-lines caller">
      <span>
        {account || "anonymous"} at {address}
      </span>
      <small>
        {protocol}: {appName ?? client}
      </small>
    </div>
  );
}
