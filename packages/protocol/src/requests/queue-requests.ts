/**
 * The requests of queues. A queue is one collection, so everything else that `Queue` does is an ordinary query or write.
 *
 *   addJobs ─▶ waiting ──claim──▶ running ──done──▶ (removed)
 *              has runAt ◀─retry─ has claim ──exhausted──▶ failed, has failedAt
 *
 * 1. A worker has a document in the collection exactly while it holds claims. That document lists them, and every `claimJobs`
 *    changes its heartbeat.
 * 2. Each claim has a number of its own. A result counts only while the job has that number, so a result may be sent twice, late,
 *    or by another worker on behalf of a dead one.
 * 3. No answer is stored. A worker that has lost one finds unknown claims in the next, and gives them back.
 *
 * `scheduleJobs` is `addJobs` with the further members of `AddedJob`.
 *
 * Format: docs/formats/queues.md.
 */
import { DATE_MAX_MS, type DocumentValue, utf8Length } from "@kvs/codec/internal";
import { badArgument, checkInteger, describeGiven } from "../base/arguments.ts";
import { TTL_MS_MAX } from "../base/limits.ts";
import { protocolError } from "../base/protocol-error.ts";
import type { Encoded, FoundDocument } from "../data/encoded.ts";
import type { FrameReader } from "../wire/frame-reader.ts";
import { FLAG } from "./answer-formats.ts";
import { readValue } from "./request-fields.ts";
import { REPEAT_AS_CHANGED, type RequestRows, unlessChanged } from "./request-row.ts";
import { SHOWS_DOCUMENTS } from "./targets.ts";

/** The name of a queue's collection is this, followed by the name of the queue. */
export const QUEUE_PREFIX = "_kvs.queue.";
/** The jobs of one request, and the claims of one worker. The leader locks them all within a turn. */
export const JOBS_MAX = 1000;
/** The data of a job are written again at each attempt, and its key at each heartbeat. */
const DATA_BYTES_MAX: number = 1 << 20;
const KEY_BYTES_MAX = 500;
/** The limit for the name of a schedule, its expression and its time zone. */
export const SCHEDULE_BYTES_MAX = 200;
/** The longest delay of a timer. */
export const TIMEOUT_MS_MAX: number = 2 ** 31 - 1;
export const ERROR_CHARACTERS_MAX = 2000;

export type QueueRequest =
  | { readonly type: "addJobs"; readonly collection: string; readonly jobs: readonly AddedJob[] }
  | {
      readonly type: "scheduleJobs";
      readonly collection: string;
      readonly jobs: readonly AddedJob[];
    }
  | {
      readonly type: "claimJobs";
      readonly collection: string;
      readonly worker: number;
      readonly ttlMs: number;
      readonly results: readonly JobResult[];
      /** The most jobs to claim. */
      readonly count: number;
    }
  | {
      readonly type: "awaitJobs";
      readonly collection: string;
      readonly worker: number;
      readonly waitMs: number;
    };

export interface AddedJob {
  readonly key: string | undefined;
  readonly delayMs: number;
  readonly data: Encoded;
  /** The job is not due before this time, in milliseconds since 1970. */
  readonly runAtMs?: number | undefined;
  readonly attempts?: number | undefined;
  readonly timeoutMs?: number | undefined;
  /** Makes this a schedule, whose name is `key`. It replaces a schedule of that name. */
  readonly cron?: string | undefined;
  readonly timeZone?: string | undefined;
}

/** `unstarted` takes the attempt back. */
const OUTCOMES = ["done", "retry", "exhausted", "unstarted"] as const;

/** How a claim ends. */
export interface JobResult {
  readonly claim: number;
  readonly outcome: (typeof OUTCOMES)[number];
  readonly error?: string | undefined;
  /** Without it, a job that waits again has its former place. */
  readonly delayMs?: number | undefined;
}

/** The document of a worker. Its `_id` is the worker's number, so it sorts before all jobs. */
export interface WorkerDocument {
  readonly _kvs: "worker";
  readonly ttlMs: number;
  readonly beat: number;
  readonly claims: readonly {
    readonly job: DocumentValue;
    readonly claim: number;
    readonly attempt: number;
    /** The job's own number of attempts, if it has one. */
    readonly attempts?: number;
  }[];
}

export interface ClaimAnswer {
  readonly hasWritten: boolean;
  /** All claims that the worker has now. One whose result was sent stays while a transaction has its job locked. */
  readonly held: readonly number[];
  /** The jobs that this request has claimed. */
  readonly jobs: readonly FoundDocument[];
}

/** `due`: a job can be claimed. `running`: none can, and workers hold claims. */
const STATES = ["idle", "due", "running"] as const;

export interface QueueAnswers {
  /** Whether any job was new. */
  readonly addJobs: boolean;
  /** Whether any job was new, or any schedule has changed. */
  readonly scheduleJobs: boolean;
  /** `undefined` if an earlier copy of the request took effect. */
  readonly claimJobs: ClaimAnswer | undefined;
  readonly awaitJobs: (typeof STATES)[number];
}

type Adding = { readonly jobs: readonly AddedJob[] };

/** What the rows of `addJobs` and `scheduleJobs` have in common. */
const ADDING = {
  forTenants: "belowQuota",
  isWrite: true,
  access: "write",
  scope: "data",
  audit: {
    facts: ({ jobs }: Adding) => ({ items: jobs.length }),
    keys: ({ jobs }: Adding) => ({ ids: jobs.flatMap(({ key }) => key ?? []) }),
    values: ({ jobs }: Adding) => ({ jobs }),
    result: unlessChanged,
  },
  onRepeat: REPEAT_AS_CHANGED,
  fields: 2,
  answer: FLAG,
} as const;

export const QUEUE_ROWS: RequestRows<{
  addJobs: 106;
  claimJobs: 107;
  awaitJobs: 108;
  scheduleJobs: 127;
}> = {
  addJobs: {
    ...ADDING,
    code: 106,
    targets: [{ scope: "collection", operation: "insert" }],
    write(frame, { collection, jobs }) {
      frame.text(collection);
      frame.array(jobs.length * 3);
      for (const { key = "", delayMs, data } of jobs) {
        frame.text(key);
        frame.uint(delayMs);
        frame.bytes(data.bytes);
      }
    },
    read: (reader) => ({
      type: "addJobs",
      collection: reader.text(),
      jobs: readGroups(reader, 3, () => checkedJob(readJob(reader))),
    }),
  },
  scheduleJobs: {
    ...ADDING,
    code: 127,
    targets: [
      { scope: "collection", operation: "insert" },
      {
        scope: "collection",
        operation: "modify",
        when: ({ jobs }) => jobs.some(({ cron }) => cron !== undefined),
        checkedBy: ["roles"],
      },
    ],
    write(frame, { collection, jobs }) {
      frame.text(collection);
      frame.array(jobs.length * 8);
      for (const { key = "", delayMs, data, cron = "", timeZone = "", ...job } of jobs) {
        frame.text(key);
        frame.uint(delayMs);
        frame.bytes(data.bytes);
        for (const each of [job.runAtMs, job.attempts, job.timeoutMs]) frame.uintIfAny(each);
        frame.text(cron);
        frame.text(timeZone);
      }
    },
    read: (reader) => ({
      type: "scheduleJobs",
      collection: reader.text(),
      jobs: readGroups(reader, 8, () =>
        checkedJob({
          ...readJob(reader),
          runAtMs: reader.uintIfAny(),
          attempts: reader.uintIfAny(),
          timeoutMs: reader.uintIfAny(),
          cron: reader.text() || undefined,
          timeZone: reader.text() || undefined,
        }),
      ),
    }),
  },
  claimJobs: {
    code: 107,
    forTenants: "always", // a tenant at its quota can still empty its queues
    isWrite: true,
    access: "write",
    scope: "database",
    targets: [{ scope: "collection", operation: "modify" }, SHOWS_DOCUMENTS],
    audit: {
      facts: ({ results }) => ({ items: results.length }),
      result: (answer) => ({ claimed: answer?.jobs.length }),
      isEmpty: (answer) => answer?.hasWritten === false,
    },
    onRepeat: { isProof: (answer) => answer?.hasWritten !== false, answer: { always: undefined } },
    fields: 5,
    write(frame, { collection, worker, ttlMs, count, results }) {
      frame.text(collection);
      for (const each of [worker, ttlMs, count]) frame.uint(each);
      frame.array(results.length * 4);
      for (const { claim, outcome, error = "", delayMs } of results) {
        frame.uint(claim);
        frame.uint(OUTCOMES.indexOf(outcome));
        frame.text(error);
        frame.uintIfAny(delayMs);
      }
    },
    read: (reader) => ({
      type: "claimJobs",
      collection: reader.text(),
      worker: reader.uint(),
      ttlMs: reader.uint(),
      count: reader.uint(),
      results: readGroups(reader, 4, () => readResult(reader)),
    }),
    answer: {
      type: "value",
      fields: 3,
      write(frame, answer) {
        const { held = [], jobs = [] } = answer ?? {};
        if (answer === undefined) frame.nil();
        else frame.bool(answer.hasWritten);
        frame.array(held.length);
        for (const claim of held) frame.uint(claim);
        frame.array(jobs.length);
        for (const job of jobs) frame.found(job);
      },
      read(reader) {
        const hasWritten = reader.boolIfAny();
        const held = readGroups(reader, 1, () => reader.uint());
        const jobs = readGroups(reader, 1, () => ({ data: reader.bytes() }));
        return hasWritten === undefined ? undefined : { hasWritten, held, jobs };
      },
    },
  },
  awaitJobs: {
    code: 108,
    forTenants: "always",
    access: "read",
    scope: "database",
    // A waiter takes the turn of another, so it needs the rights of a worker.
    targets: [
      { scope: "collection", operation: "find" },
      { scope: "collection", operation: "modify", checkedBy: ["roles"] },
    ],
    audit: { recorded: "ifDenied" },
    isLong: true,
    fields: 3,
    write(frame, { collection, worker, waitMs }) {
      frame.text(collection);
      frame.uint(worker);
      frame.uint(waitMs);
    },
    read: (reader) => ({
      type: "awaitJobs",
      collection: reader.text(),
      worker: reader.uint(),
      waitMs: reader.uint(),
    }),
    answer: {
      type: "value",
      fields: 1,
      write: (frame, state) => frame.uint(STATES.indexOf(state)),
      read: (reader) => STATES[reader.uint()] ?? "due",
    },
  },
};

/** @throws {KvsError} `BAD_OPTION`. */
export function checkedJob(job: AddedJob): AddedJob {
  const { key, delayMs, data } = job;
  checkJobKey(key);
  checkInteger("delayMs", delayMs, 0, TTL_MS_MAX);
  checkInteger("runAt", job.runAtMs, 0, DATE_MAX_MS - 1);
  checkInteger("attempts", job.attempts, 1);
  checkInteger("timeoutMs", job.timeoutMs, 1, TIMEOUT_MS_MAX);
  if (job.cron !== undefined) {
    checkScheduleText("name", key);
    checkScheduleText("cron", job.cron);
    if (job.timeZone !== undefined) checkScheduleText("timeZone", job.timeZone);
  }
  if (data.bytes.length <= DATA_BYTES_MAX) return job;
  const message =
    `the job data is too large (${data.bytes.length} bytes; the limit is ${DATA_BYTES_MAX}); ` +
    "store it in a document, and pass the document's id to the job";
  throw badArgument("data", message);
}

/** @throws {KvsError} `BAD_OPTION`. */
export function checkJobKey(key: string | undefined): void {
  if (key !== undefined && !isJobKey(key)) throw badJobKey(key);
}

export function badJobKey(key: unknown): Error {
  const message = `a job key must be a string of 1 to ${KEY_BYTES_MAX} bytes, but got ${describeGiven(key)}`;
  return badArgument("key", message);
}

/** @throws {KvsError} `BAD_OPTION`. */
export function checkScheduleText(option: string, text: unknown): void {
  if (isJobKey(text, SCHEDULE_BYTES_MAX)) return;
  const message = `a schedule's "${option}" must be a string of 1 to ${SCHEDULE_BYTES_MAX} bytes, but got ${describeGiven(text)}`;
  throw badArgument(option, message);
}

/** @throws {KvsError} `BATCH_TOO_LARGE`. */
export function checkJobCount(count: number): void {
  if (count <= JOBS_MAX) return;
  const message = `a batch can have at most ${JOBS_MAX} jobs, but got ${count}; split it into smaller batches`;
  throw protocolError("BATCH_TOO_LARGE", message, { details: { count } });
}

/** The well-formed claims in a worker's document, each once. Whoever may write the collection can put anything there. */
export function claimsOf({ claims }: Partial<WorkerDocument>): WorkerDocument["claims"] {
  const listed: WorkerDocument["claims"] = Array.isArray(claims) ? claims.slice(0, JOBS_MAX) : [];
  const valid = listed.filter(
    (each) =>
      isJobKey(each?.job) &&
      Number.isSafeInteger(each.claim) &&
      each.claim >= 0 &&
      typeof each.attempt === "number",
  );
  return [...new Map(valid.map((each) => [each.claim, each])).values()];
}

export function isJobKey(key: unknown, bytesMax: number = KEY_BYTES_MAX): key is string {
  return typeof key === "string" && key !== "" && utf8Length(key) <= bytesMax;
}

function readJob(reader: FrameReader): AddedJob {
  return { key: reader.text() || undefined, delayMs: reader.uint(), data: readValue(reader) };
}

function readResult(reader: FrameReader): JobResult {
  const [claim, outcome] = [reader.uint(), OUTCOMES[reader.uint()]];
  const [error, delayMs] = [reader.text(), reader.uintIfAny()];
  if (outcome === undefined) throw reader.badField("a job's outcome has an invalid value");
  if (error.length > ERROR_CHARACTERS_MAX)
    throw reader.badField("a job's error message is too long");
  checkInteger("delayMs", delayMs, 0, TTL_MS_MAX);
  return { claim, outcome, error: error || undefined, delayMs };
}

/** Reads a list in which each job takes so many elements. */
function readGroups<T>(reader: FrameReader, elements: number, read: () => T): T[] {
  const length = reader.array() / elements;
  if (!Number.isInteger(length)) throw reader.badField("a list of jobs is incomplete");
  checkJobCount(length);
  return Array.from({ length }, read);
}
