import { type VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { isApiError } from "../../api/api-error.ts";
import { path } from "../../api/api.ts";
import { useLoad } from "../../api/use-load.ts";
import { changeQuery } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { formatDuration, formatTime } from "../../ui/format.ts";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";

const SHORTCUTS = [
  { title: "1 min ago", agoMs: 60_000 },
  { title: "10 min ago", agoMs: 600_000 },
  { title: "1 h ago", agoMs: 3_600_000 },
  { title: "1 day ago", agoMs: 86_400_000 },
];

interface Stats {
  readonly history?: {
    readonly windowMs: number;
    readonly oldestMs: number;
    readonly isShortened?: boolean;
  };
}

interface PastBarProps {
  readonly database: string;
  /** The moment in the URL: a time in ISO 8601, or a version. */
  readonly at: string | undefined;
  readonly onClose: () => void;
}

/** The statistics of a database. `undefined` while they are loaded, and if the role may not read them. */
function useStats(database: string): Stats | undefined {
  return useLoad(
    (api, signal) => api.get<Stats>(path`/databases/${database}`, { signal }),
    [database],
    { everyMs: 10_000 },
  ).value;
}

/** Says whether the removal of documents can be undone. @param children How, if the server keeps history. */
export function UndoAdvice(props: { readonly database: string; readonly children: string }): VNode {
  const stats = useStats(props.database);
  if (stats === undefined) return <>Only history or a backup can undo this.</>;
  if (stats.history === undefined) return <>History is off, so only a backup can undo this.</>;
  return (
    <>
      The server keeps history for up to {formatDuration(stats.history.windowMs)}. {props.children}
    </>
  );
}

/** Chooses the moment whose documents are shown, and says how far back the server can go. */
export function PastBar({ database, at, onClose }: PastBarProps): VNode {
  // A role that may not read the statistics can still try a moment.
  const stats = useStats(database);
  const [typed, setTyped] = useState("");
  useLayoutEffect(() => setTyped(formatTime(timeOf(at) ?? Date.now()).replace(" ", "T")), [at]);
  const history = stats?.history;
  if (stats !== undefined && history === undefined && at === undefined) return <HistoryOff />;
  const submit = (event: Event): void => {
    event.preventDefault();
    showMoment(Date.parse(typed));
  };
  return (
    <form class="past-bar" aria-label="The past" data-past={at !== undefined} onSubmit={submit}>
      <div class="row">
        <label class="field">
          As of
          <input
            required
            type="datetime-local"
            step={1}
            max="9999-12-31T23:59"
            value={typed}
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
        </label>
        <Button isSmall type="submit" kind="primary">
          Show
        </Button>
        {SHORTCUTS.filter(({ agoMs }) => agoMs < (history?.windowMs ?? Infinity)).map((each) => (
          <Button key={each.title} isSmall onClick={() => showMoment(Date.now() - each.agoMs)}>
            {each.title}
          </Button>
        ))}
        {at !== undefined && (
          <Button isSmall onClick={onClose}>
            Back to the present
          </Button>
        )}
      </div>
      <small>
        {at !== undefined && `This is the data as of ${describeMoment(at)}. `}
        {history !== undefined && `The history begins at ${formatOldest(history.oldestMs)}. `}
        {history?.isShortened === true && "The history has reached its size limit. "}
        Times are local.
      </small>
    </form>
  );
}

/** The error of a query, with advice if the server lacks the moment that was asked for. */
export function ReadError({ error }: { readonly error: unknown }): VNode {
  if (isApiError(error, "HISTORY_OFF")) return <HistoryOff />;
  if (!isApiError(error, "MOMENT_TOO_OLD")) return <ErrorNotice error={error} />;
  const oldest = formatOldest(Number(error.details["oldestMs"]));
  return (
    <Notice kind="danger">
      The history does not go back that far. Choose {oldest} or later, or restore a backup to get
      older data.
    </Notice>
  );
}

/** It rounds up, because the field takes whole seconds, and the second before is not kept. */
function formatOldest(oldestMs: number): string {
  return formatTime(Math.ceil(oldestMs / 1000) * 1000);
}

function HistoryOff(): VNode {
  return (
    <Notice kind="warning">
      History is turned off, so past data is not available. Start the server with an option such as{" "}
      <code class="unbroken">--history 1h</code> to record history from then on.
    </Notice>
  );
}

export function describeMoment(at: string): string {
  const wallMs = timeOf(at);
  return wallMs === undefined ? at.replace(/^\d+$/, "version $&") : formatTime(wallMs);
}

/** Only a time with a zone means the same to the browser as to the server. */
function timeOf(at = ""): number | undefined {
  return (at.endsWith("Z") && Date.parse(at)) || undefined;
}

function showMoment(wallMs: number): void {
  changeQuery({ at: new Date(wallMs).toISOString() });
}
