/**
 * Lets a stream reader pull its commits from a backup target.
 *
 * 1. A target knows the timelines that its newest full backup recorded. An embedded database has no timelines, so it is
 *    given one, whose id is that of the database's lineage in the target.
 * 2. A cluster that is promoted back begins a timeline in the middle of the target's log, which no full backup has
 *    recorded yet. A stream reader that has already passed that fork is accepted if the first commit after the fork
 *    holds the id of the reader's timeline.
 * 3. A target has no clock and no leader. An idle primary, a dead one and one that cannot upload all look the same here.
 */
import { BackupTail, type TailOptions, type TailView } from "@kvs/archive/core";
import { encodeUtf8 } from "@kvs/codec/internal";
import { type CancelSignal, CancelSource, type Environment } from "@kvs/env";
import {
  type History,
  type Position,
  isAncestor,
  reachedIn,
  startsWith,
} from "../timelines/history.ts";
import { TIMELINES } from "../timelines/timelines-schema.ts";
import { type CommitSource, type SourceAnswer, type SourceHead } from "./commit-source.ts";

/**
 * Makes a source that reads a backup target. It needs the rights to read and to list in the target. Closing the source
 * does not close the target.
 *
 * @example
 * ```ts
 * const source = archiveSource(environment, { target: openTarget("s3://backups/shop"), keyProvider });
 * ```
 */
export function archiveSource(environment: Environment, options: TailOptions): CommitSource {
  const tail = new BackupTail(environment, options);
  let closing = new CancelSource();
  return {
    name: options.target.url,
    head: async () => headOf(await tail.look(closing.signal)),
    commitsAfter: async (position, signal) => commitsAfter(await tail.look(signal), position),
    async copy(signal: CancelSignal) {
      const view = await tail.look(signal);
      return { history: headOf(view).history, chunks: view.copy() };
    },
    close() {
      closing.cancel();
      closing = new CancelSource();
      return Promise.resolve();
    },
  };
}

/** Returns the timelines of the database that wrote a timeline record or a full backup of the target (rule 1). */
export function timelinesIn(record: {
  readonly history?: unknown;
  readonly lineageId?: string | undefined;
}): History {
  const { history, lineageId } = record;
  const recorded = TIMELINES.safeParse(history).data ?? [];
  return recorded.length > 0 || lineageId === undefined ? recorded : [{ id: lineageId, forkTs: 0 }];
}

function headOf(view: TailView): SourceHead {
  return { history: timelinesIn(view), newestTs: view.newestTs };
}

async function commitsAfter(view: TailView, position: Position): Promise<SourceAnswer> {
  const head = headOf(view);
  if (isAncestor(position, head.history))
    return { ...head, ...(await view.after(position.timestamp)) };
  const history = reachedIn(position);
  if (!startsWith(history, head.history)) return { ...head, type: "diverged" };
  // The target may not have reached the fork yet, or may hold the old primary's side of it.
  if (head.newestTs <= history[head.history.length]!.forkTs) return { ...head, type: "behind" };
  if (!(await isBegunInLog(view, history))) return { ...head, type: "diverged" };
  return { ...head, history, ...(await view.after(position.timestamp)) };
}

/**
 * Whether the first commit after the last fork holds the id of the last timeline (rule 2). The id has 128 random bits,
 * so a batch that contains it can only be the one that recorded the timeline.
 */
async function isBegunInLog(view: TailView, history: History): Promise<boolean> {
  const { id, forkTs } = history.at(-1)!;
  const answer = await view.after(forkTs);
  if (answer.type !== "commits") return false;
  const wanted = encodeUtf8(id);
  for await (const { commits } of answer.pages) {
    const batch = commits[0]?.batch;
    return batch?.some((_, from) => wanted.every((byte, at) => batch[from + at] === byte)) ?? false;
  }
  return false;
}
