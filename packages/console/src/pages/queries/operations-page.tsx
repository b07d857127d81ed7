import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { isApiError } from "../../api/api-error.ts";
import { type Api, path } from "../../api/api.ts";
import { useLoad } from "../../api/use-load.ts";
import { changeQuery, useRoute } from "../../app/route.ts";
import { Badge } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { Confirmation } from "../../ui/dialog.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { CheckField } from "../../ui/field.tsx";
import { formatDuration } from "../../ui/format.ts";
import { Loaded } from "../../ui/loaded.tsx";
import { Notice } from "../../ui/notice.tsx";
import { Page, Section } from "../../ui/page.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { Tabs } from "../../ui/tabs.tsx";
import { counted } from "./explanation.ts";
import { askNodes, itemsOf } from "./nodes.ts";
import {
  type Blockage,
  type Operation,
  blockagesOf,
  effectOfStop,
  stateOf,
  titleOf,
} from "./operations.ts";
import { LeftOut, MissingNodes, ROWS_MAX } from "./parts.tsx";
import { CallerCell, Connections, Top } from "./usage-tables.tsx";
import type { OperationList } from "@kvs/protocol";

const REFRESH_MS = 2000;
const TABS = [
  { id: "running", title: "Running" },
  { id: "transactions", title: "Transactions" },
  { id: "locks", title: "Locks" },
  { id: "connections", title: "Connections" },
  { id: "top", title: "Top" },
] as const;
const BADGES = {
  stopping: "danger",
  waiting: "warning",
  running: "accent",
  idle: "plain",
} as const;

type Stop = (operation: Operation) => void;

export function OperationsPage(): VNode {
  const chosen = useRoute().query.get("tab");
  const tab = TABS.find(({ id }) => id === chosen)?.id ?? "running";
  return (
    <Page title="Operations" description="Current activity on all nodes, across all protocols.">
      <Tabs
        label="Views of the operations"
        tabs={TABS}
        selected={tab}
        onSelect={(id) => changeQuery({ tab: id })}
      >
        {tab === "connections" && <Connections />}
        {tab === "top" && <Top />}
        {tab !== "connections" && tab !== "top" && <Operations view={tab} />}
      </Tabs>
    </Page>
  );
}

function Operations({ view }: { readonly view: "running" | "transactions" | "locks" }): VNode {
  const [isLive, setLive] = useState(true);
  const [doomed, setDoomed] = useState<Operation>();
  const [said, say] = useState<string>();
  const list = useLoad(
    (api, signal) => askNodes(api, signal, (to) => api.get<OperationList>("/operations", to)),
    [],
    { everyMs: isLive ? REFRESH_MS : undefined },
  );
  const stop = async (api: Api): Promise<void> => {
    const { id, node } = doomed!;
    try {
      await api.delete(path`/operations/${id}`, { query: { node } });
      say(`Stopped ${titleOf(doomed!)}.`);
    } catch (error) {
      if (!isApiError(error) || error.status !== 404) throw error;
      say("That operation had already finished.");
    }
    list.reload();
  };
  return (
    <>
      <div class="row">
        <p class="muted grow">
          Oldest first. To see other accounts, you need the <code>operations</code> permission.
        </p>
        <CheckField label="Refresh every 2 seconds" value={isLive} onValue={setLive} />
      </div>
      {said !== undefined && <Notice kind="success">{said}</Notice>}
      <Loaded load={list}>
        {(nodes) => {
          const all = itemsOf(nodes, ({ operations }) => operations).toSorted(
            (a, b) => b.ageMs - a.ageMs,
          );
          const omitted = nodes.answers.reduce((sum, { value }) => sum + value.omittedCount, 0);
          return (
            <>
              <MissingNodes failures={nodes.failures} />
              {view === "locks" ? (
                <Locks blockages={blockagesOf(all)} stop={setDoomed} />
              ) : (
                <OperationTable
                  all={all}
                  omitted={omitted}
                  isOfTransactions={view === "transactions"}
                  stop={setDoomed}
                />
              )}
            </>
          );
        }}
      </Loaded>
      {doomed && (
        <Confirmation
          title={`Stop ${titleOf(doomed)}?`}
          action="Stop"
          onSubmit={stop}
          onClose={() => setDoomed(undefined)}
        >
          <div class="stack">
            {(doomed.query ?? doomed.shape) !== undefined && (
              <code class="index-key">{doomed.query ?? doomed.shape}</code>
            )}
            <p>{effectOfStop(doomed)}</p>
          </div>
        </Confirmation>
      )}
    </>
  );
}

function OperationTable(props: {
  readonly all: readonly Operation[];
  readonly omitted: number;
  readonly isOfTransactions: boolean;
  readonly stop: Stop;
}): VNode {
  const { all, omitted, isOfTransactions, stop } = props;
  const rows = all.filter(({ type }) => (type === "transaction") === isOfTransactions);
  const empty = isOfTransactions ? (
    <EmptyState icon="activity" title="No transaction is open" />
  ) : (
    <EmptyState icon="activity" title="Nothing is running">
      Requests appear here while they run. Gets and puts finish too quickly to appear.
    </EmptyState>
  );
  return (
    <>
      <Table
        label={isOfTransactions ? "Transactions" : "Running operations"}
        rows={rows.slice(0, ROWS_MAX)}
        keyOf={keyOf}
        columns={columnsOf(stop)}
        empty={empty}
      />
      <LeftOut count={Math.max(0, rows.length - ROWS_MAX) + omitted} />
    </>
  );
}

function Locks({
  blockages,
  stop,
}: {
  readonly blockages: readonly Blockage[];
  readonly stop: Stop;
}): VNode {
  if (blockages.length === 0)
    return <EmptyState icon="lock" title="No operation is waiting for a lock" />;
  return (
    <>
      {blockages.slice(0, ROWS_MAX / 10).map(({ node, name, holder, waiters }) => (
        <Section
          key={`${node} ${name}`}
          title={`${counted(waiters.length, "operation")} waiting for ${holder ? titleOf(holder) : name}`}
          description={
            holder
              ? `The lock holder is ${stateOf(holder)}. ${holder.account || "An anonymous caller"} ` +
                `at ${holder.address} started it ${formatDuration(holder.ageMs)} ago.`
              : "The lock is held by a prepared transaction (resolve it with kvsctl txn), " +
                "an internal task, or another account."
          }
          actions={
            holder && (
              <Button kind="danger" icon="stop" onClick={() => stop(holder)}>
                Stop the holder
              </Button>
            )
          }
        >
          <Table
            label={`Waiting for ${name}`}
            rows={waiters.slice(0, ROWS_MAX / 10)}
            keyOf={keyOf}
            columns={columnsOf(stop)}
          />
          <LeftOut count={waiters.length - ROWS_MAX / 10} />
        </Section>
      ))}
      <LeftOut count={blockages.length - ROWS_MAX / 10} />
    </>
  );
}

function keyOf({ node, id }: Operation): string {
  return `${node} ${id}`;
}

/** The button comes early, so that a narrow window shows it without scrolling. */
function columnsOf(stop: Stop): Column<Operation>[] {
  return [
    {
      title: "Actions",
      kind: "actions",
      cell: (operation) => (
        <Button
          isSmall
          icon="stop"
          label={`Stop ${titleOf(operation)}`}
          onClick={() => stop(operation)}
        >
          Stop
        </Button>
      ),
    },
    { title: "Operation", kind: "wide", cell: (operation) => <OperationCell {...operation} /> },
    { title: "State", cell: (each) => <Badge kind={BADGES[stateOf(each)]}>{stateOf(each)}</Badge> },
    { title: "Age", kind: "number", cell: ({ ageMs }) => formatDuration(ageMs) },
    { title: "Caller", cell: (operation) => <CallerCell {...operation} /> },
    { title: "Node", cell: ({ node }) => node },
  ];
}

function OperationCell(operation: Operation): VNode {
  const { type, transaction, query, shape, waitsFor } = operation;
  return (
    <div class="cell-lines">
      <strong>{titleOf(operation)}</strong>
      {(query ?? shape) !== undefined && <code>{query ?? shape}</code>}
      {type !== "transaction" && transaction !== undefined && (
        <small>In transaction {transaction}</small>
      )}
      {waitsFor && (
        <small>
          Has waited {formatDuration(waitsFor.waitedMs)} for {waitsFor.key ?? "a lock"}, held by{" "}
          {waitsFor.holder}
        </small>
      )}
    </div>
  );
}
