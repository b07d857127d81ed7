import { type VNode } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { path } from "../../api/api.ts";
import { collectionPath } from "../../api/documents.ts";
import { useApi } from "../../api/session.ts";
import { Badge, type BadgeProps } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { formatCount, formatTime } from "../../ui/format.ts";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { Value, ValueTree } from "../../ui/value-tree.tsx";
import { preview } from "../../values/print-value.ts";
import { ChangeFeed, ENTRIES_MAX, type FeedEntry } from "./change-feed.ts";
import { Difference } from "./difference.tsx";

/** However many commits come, the table is drawn at most so often. */
const DRAW_MS = 200;

type Kind = NonNullable<BadgeProps["kind"]>;

const STATES: Readonly<Record<ChangeFeed["state"] | "paused", readonly [string, Kind]>> = {
  connecting: ["Connecting", "plain"],
  live: ["Live", "success"],
  reconnecting: ["Reconnecting", "warning"],
  failed: ["Stopped", "danger"],
  paused: ["Paused", "plain"],
};
const KINDS: Readonly<Record<string, Kind>> = {
  insert: "success",
  delete: "danger",
  drop: "danger",
  dropDatabase: "danger",
};

export function ChangesTab({
  database,
  collection,
}: {
  readonly database: string;
  readonly collection?: string;
}): VNode {
  const [isPaused, setPaused] = useState(false);
  const feed = useFeed(
    `${collection === undefined ? path`/databases/${database}` : collectionPath({ database, collection })}/changes`,
    isPaused,
  );
  const [open, setOpen] = useState<FeedEntry>();
  const [state, kind] = STATES[isPaused ? "paused" : feed.state];
  return (
    <>
      <div class="row">
        <span role="status">
          <Badge kind={kind}>{state}</Badge>
        </span>
        <span class="grow muted">
          {feed.count === 1 ? "1 change" : `${formatCount(feed.count)} changes`}
          {feed.count > ENTRIES_MAX && `, of which the last ${ENTRIES_MAX} are shown`}
        </span>
        <Button icon={isPaused ? "play" : "stop"} onClick={() => setPaused(!isPaused)}>
          {isPaused ? "Resume" : "Pause"}
        </Button>
      </div>
      <ErrorNotice error={feed.error} />
      {feed.hasGap && (
        <Notice kind="warning">
          Some changes are missing: the server discarded them before the console reconnected.
        </Notice>
      )}
      <Table
        label="Changes"
        rows={feed.entries}
        keyOf={({ number }) => number}
        columns={columnsOf(collection, setOpen)}
        empty={
          <EmptyState icon="activity" title="No changes yet">
            Each write appears here as it is committed.
          </EmptyState>
        }
      />
      {open !== undefined && (
        <Dialog
          isWide
          title={`Change ${open.number}: ${open.type}`}
          onClose={() => setOpen(undefined)}
        >
          {open.changes && <Difference label="What has changed" changes={open.changes} />}
          <div class="value-box">
            <ValueTree label="Value" value={open.value!} openLevels={1} />
          </div>
        </Dialog>
      )}
    </>
  );
}

function columnsOf(
  collection: string | undefined,
  onOpen: (entry: FeedEntry) => void,
): Column<FeedEntry>[] {
  return [
    { title: "Received", cell: ({ receivedAtMs }) => formatTime(receivedAtMs).slice(11) },
    { title: "Type", cell: ({ type }) => <Badge kind={KINDS[type] ?? "accent"}>{type}</Badge> },
    ...(collection === undefined
      ? [{ title: "Collection", cell: (entry: FeedEntry) => entry.collection }]
      : []),
    {
      title: collection === undefined ? "Key or _id" : "_id",
      cell: ({ subject }) => subject !== undefined && <Value value={subject} charactersMax={40} />,
    },
    {
      title: "Change",
      kind: "wide",
      cell: (entry) => <span class="mono">{summaryOf(entry)}</span>,
    },
    {
      title: "Details",
      kind: "actions",
      cell: (entry) =>
        entry.value !== undefined && (
          <Button
            isSmall
            kind="quiet"
            icon="right"
            label={`Show change ${entry.number}`}
            onClick={() => onOpen(entry)}
          />
        ),
    },
  ];
}

/** A hidden tab gives its connection back, since a browser has only six for a host. */
function useFeed(to: string, isPaused: boolean): ChangeFeed {
  const api = useApi();
  const [, setRound] = useState(0);
  const redraw = (): void => setRound((round) => round + 1);
  const feed = useMemo(() => {
    let isDue = false;
    return new ChangeFeed(api, to, () => {
      if (isDue) return;
      isDue = true;
      setTimeout(() => {
        isDue = false;
        redraw();
      }, DRAW_MS);
    });
  }, [api, to]);
  useEffect(() => {
    const stop = new AbortController();
    document.addEventListener("visibilitychange", redraw, stop);
    if (!isPaused && !document.hidden) void feed.follow(stop.signal);
    return () => stop.abort();
  }, [feed, isPaused, document.hidden]);
  return feed;
}

function summaryOf({ changes, value, to }: FeedEntry): string {
  if (to !== undefined) return `to ${to}`;
  if (changes === undefined) return value === undefined ? "" : preview(value, 100);
  const parts = changes.slice(0, 3).map(({ path: names, before, after }) => {
    const [old, fresh] = [before, after].map((each) =>
      each === undefined ? "(none)" : preview(each, 30),
    );
    return `${names.length === 0 ? "" : `${names.join(".").slice(0, 60)}: `}${old} → ${fresh}`;
  });
  return parts.join(", ") + (changes.length > parts.length ? ", …" : "");
}
