import { formatSize } from "@kvs/env/internal";
import {
  type IndexFinding,
  type VerifiedCopy,
  type VerifyProgress,
  type VerifyReport,
  type VerifyStatus,
  findingsOfCopy,
} from "@kvs/protocol/internal";
import { type VNode } from "preact";
import { useRef } from "preact/hooks";
import { type Api } from "../../api/api.ts";
import { useAction } from "../../api/use-action.ts";
import { useLoad } from "../../api/use-load.ts";
import { Badge } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { formatCount, formatDuration, formatTime } from "../../ui/format.ts";
import { ErrorNotice } from "../../ui/notice.tsx";
import { Section } from "../../ui/page.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { type Watched } from "./cluster-watch.ts";

const PATH = "/cluster/verify";
const POLL_MS = 2000;

const PHASES: Readonly<Record<VerifyProgress["phase"], string>> = {
  repair: "Copying the data for a repair",
  rows: "Reading rows",
  pages: "Reading pages",
  indexes: "Checking indexes",
};
const VERDICT_LEVELS = { ok: "success", incomplete: "warning", failed: "danger" } as const;
const STATE_LEVELS = {
  agrees: "success",
  "not-compared": "warning",
  differs: "danger",
  damaged: "danger",
  undecided: "danger",
} as const;

/** The last verdict on the copies of the data, the progress of a running verification, and the button that starts one. */
export function Verification({ watched }: { readonly watched: Watched }): VNode {
  const started = useRef<VerifyReport | undefined>(undefined);
  const load = async (api: Api, signal: AbortSignal): Promise<VerifyStatus> => {
    const kept = await api.get<VerifyStatus>(PATH, { signal });
    if ((kept.running ?? kept.last) !== undefined || started.current === undefined) return kept;
    // A folder without a server keeps no status, so the page asks for the run that it has started.
    const { id: runId, verdict } = started.current;
    if (verdict === undefined)
      started.current = await api.post<VerifyReport>(PATH, { body: { runId }, signal });
    return { [started.current.verdict === undefined ? "running" : "last"]: started.current };
  };
  const status = useLoad(load, [], { everyMs: POLL_MS });
  const start = useAction(async (api) => {
    started.current = await api.post<VerifyReport>(PATH);
    status.reload();
  });
  const { running, last } = status.value ?? {};
  // The page says at its top that its node does not answer.
  const isStale = watched.failure !== undefined;
  // An error from that time must not appear when the node is back, before the next poll.
  const outageError = useRef<unknown>(undefined);
  if (isStale) outageError.current = status.error;
  const pollError = status.error === outageError.current ? undefined : status.error;
  const isRunning = running !== undefined && status.error === undefined;
  return (
    <Section
      title="Verification"
      description="Compares the copies of the data, reads every page, and checks the indexes."
      actions={
        <Button disabled={isStale} isBusy={start.isBusy || isRunning} onClick={() => start.run()}>
          Verify now
        </Button>
      }
    >
      {!isStale && <ErrorNotice error={start.error ?? pollError} />}
      {isRunning && <Running progress={running.progress} />}
      {status.value !== undefined && last === undefined && (
        <p class="card muted">No verification has finished yet.</p>
      )}
      {last !== undefined && (
        <>
          <Verdict report={last} nowMs={Date.now() + watched.clockOffsetMs} />
          <Table label="Copies" columns={COLUMNS} rows={last.copies} keyOf={(_, at) => at} />
        </>
      )}
    </Section>
  );
}

function Running({ progress }: { progress: VerifyProgress }): VNode {
  const { phase, doneBytes, estimatedBytes } = progress;
  return (
    <div class="card row">
      {PHASES[phase]}: {formatSize(doneBytes)} of about {formatSize(estimatedBytes)}
      <progress class="grow" aria-label={PHASES[phase]} value={doneBytes / (estimatedBytes || 1)} />
    </div>
  );
}

function Verdict({ report, nowMs }: { report: VerifyReport; nowMs: number }): VNode {
  const { verdict = "incomplete", endedMs = nowMs, backup, copies, indexFindings } = report;
  const ago = (ms: number): string =>
    `${formatDuration(1000 * Math.max(1, Math.round((nowMs - ms) / 1000)))} ago`;
  const findings = [...copies.flatMap(findingsOfCopy), ...indexFindings.map(indexText)];
  const lists = { Findings: findings, Advice: report.advice };
  return (
    <div class={`card cluster-summary ${VERDICT_LEVELS[verdict]}`}>
      <div role="status">
        <h3>{headlineOf(report)}</h3>
      </div>
      <p class="muted">
        The {report.isScheduled && "scheduled "}run ended {ago(endedMs)}, at {formatTime(endedMs)}.
        {backup !== undefined &&
          (backup.lastProofMs === undefined
            ? " No test restore of the backup is on record."
            : ` The backup was last verified by a test restore ${ago(backup.lastProofMs)}.`)}
      </p>
      {Object.entries(lists)
        .filter(([, lines]) => lines.length > 0)
        .map(([label, lines]) => (
          <ul key={label} aria-label={label}>
            {lines.map((line) => (
              <li key={line}>{line}</li>
            ))}
          </ul>
        ))}
    </div>
  );
}

function headlineOf({ verdict, copies }: VerifyReport): string {
  if (verdict === "failed") return "The last run failed.";
  if (verdict !== "ok")
    return "Incomplete: no problems were found, but not everything was checked.";
  return copies.length === 1
    ? "No problems were found in the only copy."
    : `All ${copies.length} copies agree.`;
}

function indexText({ database = "?", collection = "?", index, problem }: IndexFinding): string {
  const subject = index === undefined ? "Collection" : `Index ${index} of`;
  return `${subject} ${database}.${collection}: ${problem}`;
}

const COLUMNS: readonly Column<VerifiedCopy>[] = [
  { title: "Copy", cell: ({ name }) => <strong>{name}</strong> },
  { title: "Role", cell: ({ kind, isLeader }) => (isLeader ? "leader" : kind.replace("-", " ")) },
  {
    title: "State",
    cell: ({ state, isQuarantined }) => (
      <>
        <Badge kind={STATE_LEVELS[state]}>{state.replace("-", " ")}</Badge>{" "}
        {isQuarantined && <Badge kind="danger">quarantined</Badge>}
      </>
    ),
  },
  { title: "Rows read", kind: "number", cell: ({ rowsRead }) => formatCount(rowsRead) },
  { title: "Pages read", kind: "number", cell: ({ pagesRead }) => formatCount(pagesRead) },
];
