import { formatSize } from "@kvs/env/internal";
import type { BackupOverview, TakenBackup } from "@kvs/protocol";
import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { isApiError, messageOf } from "../../api/api-error.ts";
import { useAction } from "../../api/use-action.ts";
import { useLoad } from "../../api/use-load.ts";
import { changeQuery, useRoute } from "../../app/route.ts";
import { Badge } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { TextField } from "../../ui/field.tsx";
import { formatDuration, formatTime } from "../../ui/format.ts";
import { Loaded } from "../../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { Page, Section } from "../../ui/page.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { parseTime, restoreCommand } from "./restore-command.ts";

type RestoreWindow = NonNullable<BackupOverview["window"]>;

const STATES = {
  ok: ["success", "up to date"],
  starting: ["warning", "taking the first full backup"],
  failing: ["danger", "failing"],
  following: ["warning", "waiting for a leader"],
} as const;
/** From this lag on, the check of health warns, too. */
const LAG_WARN_MS = 10_000;

const FULL_BACKUPS: readonly Column<RestoreWindow["fullBackups"][number]>[] = [
  { title: "Completed", cell: ({ completedMs }) => formatTime(completedMs) },
  { title: "Timeline", kind: "number", cell: ({ timeline }) => timeline },
  { title: "Data", kind: "number", cell: ({ bytes }) => formatSize(bytes) },
  { title: "Stored", kind: "number", cell: ({ storedBytes }) => formatSize(storedBytes) },
];

export function BackupsPage(): VNode {
  const load = useLoad((api, signal) => api.get<BackupOverview>("/backups", { signal }), [], {
    everyMs: 3000,
  });
  const [taken, setTaken] = useState<TakenBackup>();
  const take = useAction(async (api) => {
    setTaken(undefined);
    setTaken(await api.post<TakenBackup>("/cluster/takeBackup"));
    load.reload();
  });
  const isStale = load.error !== undefined;
  const actions = load.value !== undefined && load.value.state !== "off" && (
    <Button icon="archive" disabled={isStale} isBusy={take.isBusy} onClick={() => take.run()}>
      Take a full backup
    </Button>
  );
  return (
    <Page title="Backups" actions={actions}>
      {take.isBusy && <Notice>Taking a full backup. It goes on if you leave this page.</Notice>}
      {taken && (
        <Notice kind="success">
          The full backup of {formatSize(taken.bytes)} was completed at{" "}
          {formatTime(taken.completedMs)}.
        </Notice>
      )}
      {isApiError(take.error, "DEADLINE_EXCEEDED") ? (
        <Notice>The full backup is taking long. It will appear below when it is complete.</Notice>
      ) : (
        <ErrorNotice error={take.error} />
      )}
      <Loaded load={load}>
        {(backup) =>
          backup.state === "off" ? <NoTarget /> : <Backup backup={backup} isStale={isStale} />
        }
      </Loaded>
    </Page>
  );
}

function NoTarget(): VNode {
  return (
    <EmptyState
      icon="archive"
      title="Continuous backup is not configured"
      action={<pre class="cluster-command">kvs-server --backup-to s3://bucket/prefix</pre>}
    >
      Start every node with the same target: a folder, S3 or Azure Blob Storage. You can then
      restore to any point in the last seven days. The setting is <code>backup.to</code>, or{" "}
      <code>KVS_BACKUP_TO</code>.
    </EmptyState>
  );
}

function Backup({ backup, isStale }: { backup: BackupOverview; isStale: boolean }): VNode {
  const { error, window, windowError } = backup;
  const failures = [
    error,
    error?.code === windowError?.code ? undefined : windowError,
    ...(window?.problems ?? []),
  ];
  return (
    <>
      {failures.map(
        (failure) =>
          failure && (
            <Notice key={failure.message} kind="danger">
              {messageOf(failure.message)} <code class="notice-code">{failure.code}</code>
            </Notice>
          ),
      )}
      <Facts backup={backup} isStale={isStale} />
      {window !== undefined && window.ranges.length > 0 ? (
        <>
          <Restore backup={backup} window={window} />
          <Section
            title="Full backups"
            description={`Read from the backup target at ${formatTime(window.listedMs)}.`}
          >
            <Table
              label="Full backups"
              columns={FULL_BACKUPS}
              rows={window.fullBackups.toReversed()}
              keyOf={(_, at) => at}
            />
          </Section>
        </>
      ) : (
        <NoWindow backup={backup} />
      )}
    </>
  );
}

function NoWindow({ backup: { window, state } }: { backup: BackupOverview }): VNode {
  if (window !== undefined) {
    return (
      <EmptyState icon="clock" title="Nothing can be restored yet">
        The restore window begins when the first full backup is complete.
      </EmptyState>
    );
  }
  return (
    <EmptyState icon="clock" title="The restore window is not known">
      {state === "following"
        ? "Only the leader can report it."
        : "The leader has not read the backup target yet."}{" "}
      <code>kvsctl backup list</code> shows the restore window without a running server.
    </EmptyState>
  );
}

function Facts({ backup, isStale }: { backup: BackupOverview; isStale: boolean }): VNode {
  const { state, target, lagMs, lastProofMs, isEncrypted, node } = backup;
  const isLagging = state === "ok" && (lagMs ?? 0) > LAG_WARN_MS;
  const [kind, text] = isLagging
    ? (["warning", "lagging"] as const)
    : STATES[state as keyof typeof STATES];
  const isKnown = state !== "following";
  const verified = lastProofMs === undefined ? "never" : formatTime(lastProofMs);
  const facts = {
    State: isStale ? <Badge>unknown</Badge> : <Badge kind={kind}>{text}</Badge>,
    Target: <code>{target}</code>,
    Lag: lagMs === undefined || isStale ? "–" : formatDuration(lagMs),
    "Last verified": isKnown ? verified : "–",
    Encrypted: isEncrypted === true ? "yes" : "no",
    "Written by": isKnown ? node : "–",
  };
  return (
    <dl class="card cluster-facts">
      {Object.entries(facts).map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

function chooseTime(at: string): void {
  changeQuery({ at }, { isReplacing: true });
}

function Restore({ backup, window }: { backup: BackupOverview; window: RestoreWindow }): VNode {
  const typed = useRoute().query.get("at") ?? "";
  const result = restoreCommand(backup, window.ranges, typed);
  const key =
    backup.isEncrypted === true
      ? " Replace KEY_FILE with the path of the master key file, or use --key-source."
      : "";
  // The server names its target without parameters.
  const parameters =
    backup.target?.startsWith("file:") === true
      ? ""
      : " Add any URL parameters that you use in --backup-to, such as an endpoint.";
  return (
    <Section
      title="Restore window"
      description="You can restore to any time in the coloured range. The markers show full backups."
    >
      <div class="card stack">
        <WindowBar window={window} atMs={parseTime(typed)} />
        <div class="cluster-time">
          <TextField
            label="Restore to"
            placeholder="the newest commit"
            hint="In this browser's time zone."
            value={typed}
            onValue={chooseTime}
          />
        </div>
        {"problem" in result ? (
          <Notice kind="warning">{result.problem}</Notice>
        ) : (
          <div>
            <pre class="cluster-command">{result.command}</pre>
            <small>
              This command creates a new data directory and does not affect this server.{parameters}
              {key}
            </small>
          </div>
        )}
      </div>
    </Section>
  );
}

function WindowBar({
  window: { ranges, fullBackups },
  atMs,
}: {
  window: RestoreWindow;
  atMs: number;
}): VNode {
  const startMs = Math.min(...ranges.map(({ fromMs }) => fromMs));
  const endMs = Math.max(...ranges.map(({ toMs }) => toMs));
  const share = (ms: number): string =>
    `${Math.min(100, (100 * ms) / Math.max(1, endMs - startMs))}%`;
  const [first, last] = [
    Math.ceil(startMs / 1000),
    Math.min(Math.ceil(endMs / 1000), Math.floor(Date.now() / 1000)),
  ];
  const second = Number.isNaN(atMs) ? last : Math.round(atMs / 1000);
  return (
    <div>
      <div class="cluster-window">
        {ranges.map(({ fromMs, toMs }) => (
          <span
            key={fromMs}
            class="range"
            style={{ left: share(fromMs - startMs), right: share(endMs - toMs) }}
          />
        ))}
        {fullBackups.map(({ completedMs }) => (
          <span key={completedMs} class="full" style={{ left: share(completedMs - startMs) }} />
        ))}
        <input
          type="range"
          aria-label="Time in the window"
          aria-valuetext={formatTime(1000 * second)}
          min={first}
          max={last}
          value={second}
          onInput={({ currentTarget }) =>
            chooseTime(formatTime(1000 * currentTarget.valueAsNumber))
          }
        />
      </div>
      <ul class="cluster-ranges" aria-label="Times that can be restored">
        {ranges.map(({ fromMs, toMs, isNewest }) => (
          <li key={fromMs}>
            <span>From {formatTime(1000 * Math.ceil(fromMs / 1000))}</span>{" "}
            <span>
              to {formatTime(toMs)}
              {isNewest && ", the newest commit"}
            </span>
          </li>
        ))}
      </ul>
    </div>
  );
}
