import { returnNotice } from "@kvs/protocol/internal";
import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { Badge, type BadgeProps } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { FormDialog } from "../../ui/dialog.tsx";
import { SelectField } from "../../ui/field.tsx";
import { formatCount, formatDuration, formatTime } from "../../ui/format.ts";
import { Loading } from "../../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { Page, Section } from "../../ui/page.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { type ClusterView, type NodeRow, viewOf } from "./cluster-view.ts";
import { type Watched, useCluster } from "./cluster-watch.ts";
import { OtherConsoles, StaleNotice } from "./stale-notice.tsx";
import { type TimelineEntry, textOf, timelineOf } from "./timeline.ts";
import { Verification } from "./verification.tsx";

const EVENTS_SHOWN = 12;

export function NodesPage(): VNode {
  const watched = useCluster();
  const [isTransferring, setTransferring] = useState(false);
  const view = viewOf(watched);
  const isStale = watched.failure !== undefined;
  const canTransfer = !isStale && view !== undefined && successorsOf(view).length > 0;
  const transfer = view?.rows.some(({ isVoter, role }) => isVoter && role !== "leader") ===
    true && (
    <Button disabled={!canTransfer} onClick={() => setTransferring(true)}>
      Hand over leadership
    </Button>
  );
  return (
    <Page title="Nodes" actions={transfer}>
      <StaleNotice watched={watched} />
      {view === undefined ? (
        !isStale && <Loading />
      ) : (
        <>
          <Summary view={view} isStale={isStale} />
          <ErrorNotice error={watched.refusals.get("/health")} />
          <Table
            label="Nodes"
            columns={columnsOf(view, watched)}
            rows={view.rows}
            keyOf={({ name }) => name}
          />
          <Verification watched={watched} />
          <Events watched={watched} isSingle={view.isSingle} />
          {isTransferring && <TransferDialog view={view} onClose={() => setTransferring(false)} />}
        </>
      )}
    </Page>
  );
}

function Summary({ view, isStale }: { view: ClusterView; isStale: boolean }): VNode {
  const { level, headline, survival, warnings, status } = view;
  const isCutOff = status.leaderName === undefined && level === "danger" && !isStale;
  return (
    <section class={`card cluster-summary ${isStale ? "stale" : level}`} aria-label="Health">
      <div role="status">
        <h2>
          {isStale && "Last known: "}
          {headline}
        </h2>
        {survival !== undefined && <p class="muted">{survival}</p>}
      </div>
      {warnings.length > 0 && (
        <ul aria-label="Warnings">
          {warnings.map((warning) => (
            <li key={warning}>{warning}</li>
          ))}
        </ul>
      )}
      {isCutOff && <OtherConsoles status={status} />}
    </section>
  );
}

function columnsOf({ rows, isSingle }: ClusterView, watched: Watched): Column<NodeRow>[] {
  const isStale = watched.failure !== undefined;
  const place = (title: string, field: "region" | "zone"): Column<NodeRow>[] =>
    rows.some((row) => row[field] !== undefined) ? [{ title, cell: (row) => row[field] }] : [];
  const lag: Column<NodeRow> = { title: "Lag", kind: "number", cell: lagOf };
  return [
    { title: "Node", cell: ({ name }) => <strong>{name}</strong> },
    {
      title: "Role",
      cell: ({ role }) =>
        role === "leader" && !isStale ? <Badge kind="accent">leader</Badge> : role,
    },
    { title: "State", cell: (row) => <State row={row} isStale={isStale} /> },
    ...place("Region", "region"),
    ...place("Zone", "zone"),
    ...(isSingle ? [] : [lag]),
    { title: "Version", cell: ({ version = "–" }) => version },
    {
      title: "Address",
      cell: ({ name, address }) => (
        <>
          <code>{address}</code>{" "}
          {name === watched.servingName && !isSingle && <small>serves this page</small>}
        </>
      ),
    },
  ];
}

function lagOf({ role, lagMs, lagEntries }: NodeRow): string {
  if (lagMs !== undefined) return formatDuration(lagMs);
  if (lagEntries === undefined || role === "leader") return "–";
  return `${formatCount(lagEntries)} ${lagEntries === 1 ? "entry" : "entries"}`;
}

type StateBadge = readonly [kind: NonNullable<BadgeProps["kind"]>, text: string];

const HEALTH_BADGES = {
  healthy: ["success", "up"],
  degraded: ["warning", "degraded"],
  unhealthy: ["danger", "unhealthy"],
} as const;

function stateOf({ isUp, health }: NodeRow): StateBadge {
  if (isUp === undefined) return ["plain", "unknown"];
  if (health === undefined) return isUp ? ["success", "up"] : ["danger", "unreachable"];
  if (!isUp) return ["danger", "cut off from the leader"];
  if (health.verify?.quarantined === true) return ["danger", "quarantined"];
  const isLeaderless = health.status === "healthy" && health.replication_status === "broken";
  return isLeaderless ? ["warning", "no leader"] : HEALTH_BADGES[health.status];
}

function State({ row, isStale }: { row: NodeRow; isStale: boolean }): VNode {
  const { isUp, heardMs } = row;
  const [kind, text] = stateOf(isStale ? { ...row, isUp: undefined } : row);
  const isOld = (isStale || isUp === false) && heardMs !== undefined;
  return (
    <>
      <Badge kind={kind}>{text}</Badge>{" "}
      {isOld && <small class="cluster-heard">last seen {formatTime(heardMs).slice(-8)}</small>}
    </>
  );
}

const EVENT_LEVELS: Readonly<Partial<Record<TimelineEntry["type"], string>>> = {
  leaderElected: "accent",
  leaderLost: "danger",
  memberSilent: "danger",
  electionStarted: "warning",
  memberAnswers: "success",
};

function Events({ watched, isSingle }: { watched: Watched; isSingle: boolean }): VNode {
  const [isLong, setLong] = useState(false);
  // A single server elects itself at each start.
  const entries = timelineOf(watched.nodes).filter(
    ({ type }) => !isSingle || type !== "leaderElected",
  );
  const shown = isLong ? entries : entries.slice(0, EVENTS_SHOWN);
  const more = entries.length > EVENTS_SHOWN && (
    <Button isSmall onClick={() => setLong(!isLong)}>
      {isLong ? "Show fewer" : `Show all ${entries.length}`}
    </Button>
  );
  return (
    <Section
      title={isSingle ? "Events" : "Elections and events"}
      description="Events recorded by the nodes since they started, newest first."
      actions={more}
    >
      <ErrorNotice error={watched.refusals.get("/history")} />
      {shown.length > 0 && (
        <ol class="card cluster-timeline" aria-label="Events">
          {shown.map((entry) => (
            <li
              key={`${entry.atMs} ${entry.type} ${entry.member}`}
              class={EVENT_LEVELS[entry.type]}
            >
              <time dateTime={new Date(entry.atMs).toISOString()}>{formatTime(entry.atMs)}</time>
              <span>{textOf(entry)}</span>
            </li>
          ))}
        </ol>
      )}
    </Section>
  );
}

function successorsOf({ status, rows }: ClusterView): string[] {
  if (status.leaderName === undefined) return [];
  const able = rows.filter(
    ({ role, isUp, health }) =>
      role === "voter" && isUp === true && health?.verify?.quarantined !== true,
  );
  return able.map(({ name }) => name);
}

function TransferDialog({ view, onClose }: { view: ClusterView; onClose: () => void }): VNode {
  // The choices stay as they were, so that an election cannot change what the button does.
  const [names] = useState(successorsOf(view));
  const [to, setTo] = useState(names[0]!);
  const notice = returnNotice(view.status, to);
  return (
    <FormDialog
      title="Hand over leadership"
      action="Hand over"
      onClose={onClose}
      onSubmit={(api) => api.post("/cluster/transferLeadership", { body: { to } })}
    >
      <p>
        Writes will pause briefly, and open transactions will be rolled back. Clients find the new
        leader automatically.
      </p>
      <SelectField label="New leader" options={names} value={to} onValue={setTo} />
      {notice !== undefined && <Notice kind="warning">{notice}</Notice>}
    </FormDialog>
  );
}
