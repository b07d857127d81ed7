/**
 * Corrects the `runAt` of a queue's documents after the calendar has gone back.
 *
 * Every `runAt` is in calendar time. A date that a user gave stays right whatever the clock did. The
 * end of a delay and the next time of a schedule were computed from the wrong clock, and lie too
 * far in the future. If it is the present clock that is wrong, the correction must be undone later.
 * So a document also gets `commitRunAt`, its `runAt` in commit time: see `postponedRunAt`.
 */
import { compareBytes, isDate, toDate } from "@kvs/codec/internal";
import { type Evaluation, UNORDERED, CLOCK_TOLERANCE_MS, timestampToMs } from "@kvs/txn/internal";
import type { DocumentRows } from "../../execution/document-rows.ts";
import { mutationsFor } from "../../execution/mutations-for.ts";
import { rowKeyOfEntry } from "../../indexes/index-rows.ts";
import type { RowStore } from "../../rows/row-store.ts";
import { waitingAfter } from "./due-jobs.ts";
import { type JobMembers, encodeJob, putAt, readJob } from "./job-rows.ts";
import type { QueueCollection } from "./queue-collection.ts";
import { correctedRunAt, isScheduleKey, scheduleRange } from "./schedules.ts";

export interface RedatedQueue {
  readonly rows: RowStore;
  readonly documents: DocumentRows;
  readonly collection: QueueCollection;
}

/** The documents that are corrected at once, so that their commits share a sync. */
const GROUP_MAX = 100;

/** Corrects the schedules, which are few. */
export async function redateSchedules(queue: RedatedQueue): Promise<void> {
  for await (const some of queue.rows.walk(scheduleRange(queue.collection.space)))
    await redateAll(
      queue,
      some.map(({ key }) => key),
    );
}

/** Corrects the schedules and the jobs. It reads every job that is not due. */
export async function redateWaiting(queue: RedatedQueue): Promise<void> {
  const { rows, collection } = queue;
  for await (const some of rows.walk(waitingAfter(collection.indexSpace, rows.calendarMs())))
    await redateAll(
      queue,
      some.map((entry) => rowKeyOfEntry(collection.space, entry)),
    );
}

async function redateAll(queue: RedatedQueue, keys: readonly Uint8Array[]): Promise<void> {
  for (let from = 0; from < keys.length; from += GROUP_MAX) {
    await queue.rows.budget.wait();
    await Promise.all(keys.slice(from, from + GROUP_MAX).map((key) => redate(queue, key)));
  }
}

async function redate(
  { rows, documents, collection }: RedatedQueue,
  key: Uint8Array,
): Promise<void> {
  const row = await rows.read(key);
  if (row === undefined) return;
  const job = readJob(key, row.value);
  const { runAt } = job.members;
  if (!isDate(runAt)) return;
  const isSchedule = isScheduleKey(key);
  const corrected = isSchedule
    ? { runAt: correctedRunAt(job.members, runAt, rows.calendarMs(), rows.timeZones) }
    : correctedDelay(job.members, runAt, timestampToMs(row.version), rows);
  if (corrected.runAt === runAt) return;
  const commitRunAt = isSchedule
    ? correctedRunAt(job.members, laterOf(runAt, job.members), rows.nowMs(), rows.timeZones)
    : toDate(corrected.runAt.getTime() + Math.floor(rows.leadMs()));
  const members = { ...job.members, ...corrected, commitRunAt };
  const document = encodeJob(members, job.data, isSchedule ? "schedule" : "job");
  const evaluate = async (): Promise<Evaluation> => {
    // Whoever has changed the document meanwhile has used the corrected calendar.
    const current = (await rows.readForWrite(key))?.value;
    const isSame = current !== undefined && compareBytes(current, row.value) === 0;
    const changes = isSame ? [putAt(job, document, documents)] : [];
    return mutationsFor(documents.target(collection, true), changes);
  };
  await rows.write([key], evaluate, undefined, UNORDERED);
}

/** The calendar may go back twice. */
function laterOf(runAt: Date, { commitRunAt }: JobMembers): Date {
  return isDate(commitRunAt) && commitRunAt > runAt ? commitRunAt : runAt;
}

/** @param writtenMs The commit time of the job's row, from which its `delayMs` counts. */
function correctedDelay(
  members: JobMembers,
  runAt: Date,
  writtenMs: number,
  rows: RowStore,
): { readonly runAt: Date; readonly delayMs?: number } {
  const { addedAt, delayMs, error } = members;
  const isImmediate = isDate(addedAt) && runAt <= addedAt;
  let dueMs: number;
  if (typeof delayMs === "number") dueMs = writtenMs + delayMs;
  else if (isImmediate) dueMs = writtenMs;
  // Release 0.3.0 stored no `delayMs`, and its `runAt` is in commit time. Only a retry is surely a delay.
  else if (error === undefined) return { runAt };
  else dueMs = runAt.getTime();
  const leftMs = Math.ceil(dueMs - rows.nowMs());
  const runAtMs = Math.floor(rows.calendarMs()) + leftMs;
  if (!(runAtMs >= 0 && runAtMs < runAt.getTime() - CLOCK_TOLERANCE_MS)) return { runAt };
  return { runAt: toDate(runAtMs), delayMs: Math.max(0, leftMs) };
}
