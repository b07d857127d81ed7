/**
 * The schedules of a queue. A schedule is a document with a `runAt`, so it becomes due like a job.
 * The leader then adds a job for it, before it claims jobs for the worker that has asked.
 *
 * 1. One commit adds the job and advances `runAt`, so each time fires at most once.
 * 2. `runAt` advances past the present, so all missed times together fire once.
 * 3. A time is skipped while the schedule's last job is waiting or running.
 * 4. Nothing that happens to a job changes its schedule.
 * 5. If the calendar goes back, `runAt` goes back to the next time that has not fired. If it
 *    returns before that, so does `runAt`.
 *
 * Format: docs/formats/queues.md.
 */
import { type NextTime, parseCron } from "@kvs/archive/cron/internal";
import { compareBytes, encodeValueKey, isDate, toDate } from "@kvs/codec/internal";
import { type TimeZones, describeValue } from "@kvs/env/internal";
import {
  type AddedJob,
  type RequestContext,
  SCHEDULE_BYTES_MAX,
  badArgument,
  isJobKey,
} from "@kvs/protocol/internal";
import { type Evaluation, UNORDERED } from "@kvs/txn/internal";
import { mutationsFor } from "../../execution/mutations-for.ts";
import { checkedIdKey } from "../../rows/document-id.ts";
import { SPACE_BYTES, rowKey } from "../../rows/rows.ts";
import type { RoundParts } from "./claim-round.ts";
import { firedSpansOf, nextUnfiredMs, withFired } from "./fired-times.ts";
import {
  type JobMembers,
  type StoredJob,
  encodeJob,
  postponedRunAt,
  putAt,
  readJob,
} from "./job-rows.ts";

/** The `_id` of a schedule is an object, so the first byte of its key tells it from a job. */
const OBJECT_TAG: number = encodeValueKey({})[0]!;

const NEVER: NextTime = () => Infinity;

/** The rows of all schedules in the collection of a queue. */
export function scheduleRange(space: number): { gte: Uint8Array; lt: Uint8Array } {
  const keyOf = (tag: number): Uint8Array => rowKey(space, Uint8Array.of(tag));
  return { gte: keyOf(OBJECT_TAG), lt: keyOf(OBJECT_TAG + 1) };
}

/** @param key A row key in the collection of a queue. */
export function isScheduleKey(key: Uint8Array): boolean {
  return key[SPACE_BYTES] === OBJECT_TAG;
}

/** Fires a schedule if it is due. @returns The row key of the job, if one was added. */
export async function fireSchedule(
  { rows, documents, collection }: RoundParts,
  key: Uint8Array,
  context: RequestContext,
): Promise<Uint8Array | undefined> {
  const row = (await rows.read(key))?.value;
  if (row === undefined) return undefined;
  const schedule = readJob(key, row);
  const { runAt, attempts, timeoutMs, lastKey } = schedule.members;
  const nowMs = Math.floor(rows.calendarMs());
  const dueAt = isDate(runAt) ? runAt : toDate(nowMs);
  if (runAt === undefined || dueAt.getTime() > nowMs) return undefined;
  const keyOf = (id: string): Uint8Array => rowKey(collection.space, checkedIdKey(id));
  const id = `${nameOf(schedule)}@${dueAt.toISOString()}`;
  const jobKey = keyOf(id);
  if (rows.transactions.isLocked(key) || rows.transactions.isLocked(jobKey)) return undefined;
  const later = postponedRunAt(schedule.members, rows);
  const times = later
    ? { runAt: later }
    : timesAfter(schedule.members, dueAt, nowMs, rows.timeZones);
  let isAdded = false;
  const isUnfinished = async (jobId: unknown): Promise<boolean> => {
    if (!isJobKey(jobId)) return false;
    const found = await rows.read(keyOf(jobId));
    return found !== undefined && readJob(keyOf(jobId), found.value).members.failedAt === undefined;
  };
  const evaluate = async (): Promise<Evaluation> => {
    const target = documents.target(collection, true);
    const current = (await rows.readForWrite(key))?.value;
    isAdded = false;
    if (current === undefined || compareBytes(current, row) !== 0) return mutationsFor(target, []);
    if (later === undefined && !(await isUnfinished(lastKey)))
      isAdded = (await rows.readForWrite(jobKey)) === undefined;
    const advanced = {
      ...schedule.members,
      ...times,
      commitRunAt: undefined,
      lastKey: isAdded ? id : lastKey,
    };
    const changes = [putAt(schedule, encodeJob(advanced, schedule.data, "schedule"), documents)];
    if (isAdded) {
      const members = { addedAt: toDate(nowMs), attempt: 0, runAt: dueAt, attempts, timeoutMs };
      const place = { key: jobKey, id, before: undefined };
      changes.push(putAt(place, encodeJob(members, schedule.data), documents));
    }
    return mutationsFor(target, changes);
  };
  await rows.write([key, jobKey], evaluate, undefined, UNORDERED, context);
  return isAdded ? jobKey : undefined;
}

/** Returns the members that change when a schedule fires for `dueAt`. */
function timesAfter(
  members: JobMembers,
  dueAt: Date,
  nowMs: number,
  zones: TimeZones | undefined,
): JobMembers {
  const next = timesOf(members, zones) ?? NEVER;
  const fired = withFired(firedSpansOf(members), dueAt, next);
  const nextMs = nextUnfiredMs(fired, nowMs, next);
  return { runAt: nextMs === Infinity ? undefined : toDate(nextMs), fired };
}

/** Rule 5. Returns `runAt` itself unless it lies beyond the schedule's next time. */
export function correctedRunAt(
  members: JobMembers,
  runAt: Date,
  nowMs: number,
  zones: TimeZones | undefined,
): Date {
  const next = timesOf(members, zones) ?? NEVER;
  const nextMs = nextUnfiredMs(firedSpansOf(members), Math.floor(nowMs), next);
  return nextMs < runAt.getTime() ? toDate(nextMs) : runAt;
}

/**
 * Checks a schedule, and returns a function that makes its document from the stored one. The
 * function returns `undefined` if nothing would change. A schedule keeps its next time unless its
 * expression or time zone changes, so a restart neither loses nor repeats a run.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export function scheduleEncoder(
  { cron, timeZone = "UTC", attempts, timeoutMs, data }: AddedJob,
  nowMs: number,
  zones: TimeZones | undefined,
): (stored: StoredJob | undefined) => Uint8Array | undefined {
  if (offsetsOf(timeZone, zones) === undefined) {
    const message = `"timeZone" must be a name such as "Europe/Berlin", but got ${describeValue(timeZone)}`;
    throw badArgument("timeZone", message);
  }
  const nextMs = timesOf({ cron, timeZone }, zones)?.(nowMs) ?? Infinity;
  if (nextMs === Infinity) {
    const message =
      '"cron" must be a cron expression that matches a future time, such as "30 2 * * *", ' +
      `but got ${describeValue(cron)}`;
    throw badArgument("cron", message);
  }
  return (stored) => {
    const old = stored?.members ?? {};
    const hasSameTimes = old.cron === cron && old.timeZone === timeZone;
    const runAt = hasSameTimes && isDate(old.runAt) ? old.runAt : toDate(nextMs);
    const hasSameLimits = old.attempts === attempts && old.timeoutMs === timeoutMs;
    if (runAt === old.runAt && hasSameLimits && compareBytes(stored!.data, data.bytes) === 0)
      return undefined;
    // The spans of another expression say nothing about the times of this one.
    const { fired, commitRunAt }: JobMembers = hasSameTimes ? old : { fired: stored && [] };
    const times = { cron, timeZone, runAt, commitRunAt };
    const members = { ...times, attempts, timeoutMs, lastKey: old.lastKey, fired };
    return encodeJob(members, data.bytes, "schedule");
  };
}

/** Whoever may write the collection can give a document any `_id`. */
function nameOf({ id }: StoredJob): string {
  const { schedule } = id as { readonly schedule?: unknown };
  return isJobKey(schedule, SCHEDULE_BYTES_MAX) ? schedule : "";
}

/** Returns `undefined` if the expression or the time zone is invalid. */
function timesOf(
  { cron, timeZone }: JobMembers,
  zones: TimeZones | undefined,
): NextTime | undefined {
  if (typeof cron !== "string" || cron.length > SCHEDULE_BYTES_MAX) return undefined;
  const offsetMs = typeof timeZone === "string" ? offsetsOf(timeZone, zones) : undefined;
  return offsetMs && parseCron(cron, offsetMs);
}

function offsetsOf(
  timeZone: string,
  zones: TimeZones | undefined,
): ((utcMs: number) => number) | undefined {
  if (timeZone === "UTC") return () => 0;
  if (zones?.offsetSeconds(timeZone, 0) === undefined) return undefined;
  return (utcMs) => 1000 * zones.offsetSeconds(timeZone, utcMs)!;
}
