import { type DocumentValue, checkDocumentSoon, encodeValueKey, toDate } from "@kvs/codec/internal";
import {
  KvsError,
  type Random,
  type TimeZones,
  type Timer,
  ignoreFailure,
  orCanceled,
  randomId,
  scheduleUpkeep,
  throwIfCanceled,
} from "@kvs/env/internal";
import {
  type AddedJob,
  type Answers,
  type ClaimAnswer,
  JOBS_MAX,
  LIVE_WAIT_MS,
  type RequestContext,
  type RequestOf,
  protocolError,
} from "@kvs/protocol/internal";
import { BatchReader, type Evaluation, MAIN_TREE, MUTATION_DELETE } from "@kvs/txn/internal";
import type { DocumentRows } from "../../execution/document-rows.ts";
import { mutationsFor } from "../../execution/mutations-for.ts";
import { collectionMoved, whileMoved } from "../../indexes/named-writes.ts";
import { checkedIdKey } from "../../rows/document-id.ts";
import { pollEndMs } from "../../rows/long-poll.ts";
import type { RowSource } from "../../rows/row-store.ts";
import { rowKey, rowRange, spaceAt } from "../../rows/rows.ts";
import type { DocumentChange } from "../../rows/write-parts.ts";
import { ClaimRound, type RoundParts } from "./claim-round.ts";
import { DueJobs } from "./due-jobs.ts";
import { type StoredJob, encodeJob, putAt, readJob } from "./job-rows.ts";
import {
  type QueueCollection,
  type QueueDependencies,
  queueCollection,
} from "./queue-collection.ts";
import { type RedatedQueue, redateSchedules, redateWaiting } from "./redate-jobs.ts";
import { fireSchedule, isScheduleKey, scheduleEncoder } from "./schedules.ts";

/** A queue's head is forgotten when no worker has asked for one to two times this long. */
const KEPT_MS = 300_000;
/** The ids of workers are numbers, and sort before all texts. */
const FIRST_TEXT = encodeValueKey("");

/** A job or a schedule that is about to be stored. */
interface Addition {
  readonly id: DocumentValue;
  /** Returns the new document, or `undefined` to leave the stored one as it is. */
  readonly encode: (stored: StoredJob | undefined) => Uint8Array | undefined;
}

/** Answers the requests of all queues of a store, on the node that leads. queue-requests.ts of `@kvs/protocol` has the rules. */
export class Queues {
  readonly #deps: QueueDependencies;
  readonly #random: Random;
  readonly #source: RowSource;
  readonly #reader = new BatchReader();
  /** The queues that workers ask for, by database and collection; and those that exist, by the space of their index. */
  readonly #byName = new Map<string, DueJobs>();
  readonly #byIndex = new Map<number, DueJobs>();
  #stopListening: (() => void) | undefined;
  #sweep: Timer | undefined;
  #closedFor: KvsError | undefined;

  constructor(deps: QueueDependencies, random: Random, source: RowSource) {
    this.#deps = deps;
    this.#random = random;
    this.#source = source;
  }

  /** @param documents Those of a database, or of a transaction. */
  async add(
    documents: DocumentRows,
    { collection: name, jobs }: RequestOf<"addJobs" | "scheduleJobs">,
    context: RequestContext,
  ): Promise<boolean> {
    const { rows, database, resolver } = documents;
    // Time and ids are taken before the first wait, so that jobs run in the order of their calls.
    const nowMs = Math.floor(rows.calendarMs());
    const byId = new Map<string, Addition>();
    const named = jobs.map((job) => [job.key ?? rows.uuids.next(), job] as const);
    for (const [key, job] of named) {
      if (byId.has(key)) continue;
      const addition = additionOf(key, job, nowMs, rows.timeZones);
      byId.set(key, addition);
      const pause =
        checkDocumentSoon(addition.encode(undefined)!, rows.budget) ?? rows.budget.wait();
      // A request that times out among thousands must still respond before its caller gives up.
      await (pause && orCanceled(pause, context.kill));
    }
    const additions = [...byId.values()];
    return whileMoved(async () => {
      const queue = (await this.#find(database, name, true))!;
      if ((await resolver.space(name, true)) !== queue.space) throw collectionMoved(name);
      const keys = additions.map(({ id }) => rowKey(queue.space, checkedIdKey(id)));
      const evaluate = async (): Promise<Evaluation> => {
        const changes: DocumentChange[] = [];
        for (const [at, { id, encode }] of additions.entries()) {
          if (at > 0) await rows.budget.wait();
          const key = keys[at]!;
          const before = (await rows.readForWrite(key))?.value;
          const document = encode(before && readJob(key, before));
          if (document !== undefined) changes.push(putAt({ key, id, before }, document, documents));
        }
        return mutationsFor(documents.target(queue), changes);
      };
      return (await rows.write(keys, evaluate, context.write, undefined, context)) !== undefined;
    });
  }

  claim(
    documents: DocumentRows,
    request: RequestOf<"claimJobs">,
    context: RequestContext,
  ): Promise<ClaimAnswer> {
    const [{ rows }, random] = [this.#deps, this.#random];
    const count = Math.min(request.count, JOBS_MAX);
    return whileMoved(() =>
      this.#using(documents.database, request.collection, async (due, collection) => {
        let answer: ClaimAnswer = { hasWritten: false, held: [], jobs: [] };
        if (collection !== undefined) {
          this.#redate(due, { rows, documents, collection });
          const parts = { rows, documents, collection, beat: randomId(random) };
          const round = new ClaimRound(parts, request);
          answer = await due.pick(collection.space, count, async (keys) =>
            round.run(keys.some(isScheduleKey) ? await fired(parts, keys, context) : keys, context),
          );
        }
        if (answer.jobs.length > 0) due.alarm(request.ttlMs);
        if (answer.jobs.length === count) due.wake(request.worker, false); // it has no room for the next job
        return answer;
      }),
    );
  }

  await(
    documents: DocumentRows,
    { collection, worker, waitMs }: RequestOf<"awaitJobs">,
    context: RequestContext,
  ): Promise<Answers["awaitJobs"]> {
    const [{ rows }, { signal }] = [this.#deps, context];
    const endMs = pollEndMs(rows.clock.monotonicMs(), Math.min(waitMs, LIVE_WAIT_MS), context);
    const { database } = documents;
    return this.#using(database, collection, async (due, found) => {
      throwIfCanceled(signal);
      if (found !== undefined) this.#redate(due, { rows, documents, collection: found });
      if (await due.wait(worker, endMs - rows.clock.monotonicMs(), signal)) return "due";
      throwIfCanceled(signal);
      const queue = await this.#find(database, collection, false);
      if (queue === undefined) return "idle";
      for await (const some of rows.walk({
        ...rowRange(queue.space, undefined, FIRST_TEXT),
        limit: 1,
      }))
        if (some.length > 0) return "running";
      return "idle";
    });
  }

  /** The waits fail with the reason. */
  close(reason: KvsError | undefined): void {
    this.#closedFor =
      reason ?? new KvsError("TXN_CLOSED", "the store is closed", { outcome: "none" });
    for (const name of this.#byName.keys()) this.#forget(name);
    this.#sweep?.cancel();
  }

  /**
   * Corrects a queue's dates in the background, once after each step back of the calendar. Without
   * a step or a lead, only a schedule can have a wrong date from before this engine's time.
   */
  #redate(due: DueJobs, queue: RedatedQueue): void {
    const calendar = queue.rows.calendar!;
    calendar.nowMs(); // it notices a step
    const { stepsBack } = calendar;
    if (due.redatedStep === stepsBack) return;
    due.redatedStep = stepsBack;
    const redate = stepsBack > 0 || calendar.leadMs() > 0 ? redateWaiting : redateSchedules;
    redate(queue).catch((error: unknown) => {
      ignoreFailure(error);
      due.redatedStep = undefined;
    });
  }

  /** Finds the collection of a queue, and has its waiting workers follow it. */
  async #find(
    database: string,
    collection: string,
    creates: boolean,
  ): Promise<QueueCollection | undefined> {
    this.#requireOpen();
    const queue = await queueCollection(this.#deps, { database, collection }, creates);
    this.#requireOpen();
    const due = this.#byName.get(`${database}/${collection}`);
    if (due !== undefined && queue !== undefined) this.#bind(due, queue);
    return queue;
  }

  /** Runs a request of a worker. Nothing is kept afterwards of a queue that does not exist. */
  async #using<T>(
    database: string,
    collection: string,
    body: (due: DueJobs, queue: QueueCollection | undefined) => Promise<T>,
  ): Promise<T> {
    if (this.#source.onBatch === undefined || this.#source.isReadOnly === true)
      throw protocolError("BAD_OPTION", "a worker needs a database that was opened for writing");
    this.#requireOpen();
    const [{ rows }, name] = [this.#deps, `${database}/${collection}`];
    const due = this.#byName.get(name) ?? new DueJobs(rows);
    this.#byName.set(name, due);
    this.#sweep ??= scheduleUpkeep(rows.clock, KEPT_MS, () => this.#forgetUnused());
    due.requestCount++;
    try {
      const { indexSpace } = due;
      const queue = await this.#find(database, collection, false);
      // An `add` may have created the queue since it was found to be absent.
      if (queue === undefined && due.indexSpace === indexSpace) this.#bind(due, undefined);
      this.#requireOpen();
      return await body(due, queue);
    } finally {
      due.usedMs = rows.clock.monotonicMs();
      if (--due.requestCount === 0 && due.indexSpace === undefined) this.#forget(name);
    }
  }

  #bind(due: DueJobs, queue: QueueCollection | undefined): void {
    if (due.indexSpace === queue?.indexSpace) return;
    if (due.indexSpace !== undefined) this.#byIndex.delete(due.indexSpace);
    if (queue !== undefined) {
      this.#byIndex.get(queue.indexSpace)?.bind(undefined); // the collection had another name
      this.#byIndex.set(queue.indexSpace, due);
      this.#stopListening ??= this.#source.onBatch!(this.#hear);
    } else if (this.#byIndex.size === 0) {
      this.#stopListening!();
      this.#stopListening = undefined;
    }
    due.bind(queue);
  }

  readonly #hear = (batch: Uint8Array | undefined): void => {
    if (batch === undefined) {
      for (const due of this.#byIndex.values()) due.noteEntry(undefined);
      return;
    }
    const reader = this.#reader.reset(batch);
    while (reader.next()) {
      if (reader.tree !== MAIN_TREE || reader.type === MUTATION_DELETE) continue;
      const due = this.#byIndex.get(spaceAt(batch, reader.keyFrom));
      due?.noteEntry(batch.subarray(reader.keyFrom, reader.keyTo));
    }
    reader.release();
  };

  #forgetUnused(): void {
    const { clock } = this.#deps.rows;
    for (const [name, { requestCount, usedMs }] of this.#byName)
      if (requestCount === 0 && clock.monotonicMs() - usedMs >= KEPT_MS) this.#forget(name);
    this.#sweep =
      this.#byName.size === 0
        ? undefined
        : scheduleUpkeep(clock, KEPT_MS, () => this.#forgetUnused());
  }

  #forget(name: string): void {
    const due = this.#byName.get(name);
    if (due === undefined) return;
    due.endWaits(false);
    this.#bind(due, undefined);
    this.#byName.delete(name);
  }

  #requireOpen(): void {
    if (this.#closedFor !== undefined) throw this.#closedFor;
  }
}

/** @throws {KvsError} `BAD_OPTION`. */
function additionOf(key: string, job: AddedJob, nowMs: number, zones?: TimeZones): Addition {
  if (job.cron !== undefined)
    return { id: { schedule: key }, encode: scheduleEncoder(job, nowMs, zones) };
  const { delayMs, runAtMs = 0, attempts, timeoutMs, data } = job;
  // A time in the past does not move a job ahead of those that are ready.
  const runAt = toDate(Math.max(nowMs + delayMs, runAtMs));
  const members = {
    addedAt: toDate(nowMs),
    attempt: 0,
    runAt,
    delayMs: delayMs > 0 ? delayMs : undefined,
    attempts,
    timeoutMs,
  };
  const document = encodeJob(members, data.bytes);
  return { id: key, encode: (stored) => (stored === undefined ? document : undefined) };
}

/** Fires the schedules among some row keys, and puts the keys of their new jobs in their place. */
async function fired(
  parts: RoundParts,
  keys: readonly Uint8Array[],
  context: RequestContext,
): Promise<Uint8Array[]> {
  const jobs = await Promise.all(
    keys.map(async (key) => (isScheduleKey(key) ? fireSchedule(parts, key, context) : key)),
  );
  return jobs.filter((key) => key !== undefined);
}
