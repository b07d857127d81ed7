/** How much is pending in the packed indexes of the engine that evaluates writes, and the wait of writers when that is too much. */
import { type Clock, KvsError, isKvsError, withoutCode } from "@kvs/env/internal";
import { showValue } from "../../language/show-value.ts";
import type { RowStore } from "../../rows/row-store.ts";
import { spaceOfRow } from "../../rows/rows.ts";
import {
  type Amount,
  NOTHING,
  PENDING_KEY_BYTES,
  amountOf,
  isPendingKey,
  pendingKey,
  sum,
} from "./pending-rows.ts";
import { SubjectBacklogs, type SubjectWriter } from "./subject-backlogs.ts";

/** Writers fill one slice while the packer packs another. More would only make queries slower. */
const SLICES_MAX = 2;
/** A subject waits while it has so much pending itself. The searches of all users analyze what is pending. */
const SUBJECT_SLICES_MAX = 1 / 8;
/** How often a waiting subject checks whether a transaction has ended. No step of the packer follows a rollback. */
const SUBJECT_POLL_MS = 100;
/** A writer gives up when the packer has failed for so long, or when it has itself waited for so long. */
const FAILING_MS_MAX = 3000;
const WAIT_MS_MAX = 60_000;

/** The backlogs of the indexes that have a packer, and the source of keys for pending rows. */
export class Backlogs {
  readonly #rows: RowStore;
  /** By the space of the index. */
  readonly #backlogs = new Map<number, Backlog>();
  #stopObserving: (() => void) | undefined;
  /** What tells this engine's keys from those of all others. */
  #origin: number | undefined;
  #timeMs = 0;
  #count = 0;

  constructor(rows: RowStore) {
    this.#rows = rows;
  }

  /** Of all indexes. A document counts once for each write that has listed it. */
  get documentCount(): number {
    let count = 0;
    for (const backlog of this.#backlogs.values()) count += backlog.amount.documents;
    return count;
  }

  of(space: number): Backlog | undefined {
    return this.#backlogs.get(space);
  }

  /** From now on the backlog hears of each commit of a pending row, whether a write, a transaction or a decision makes it. */
  add(space: number, backlog: Backlog): void {
    this.#backlogs.set(space, backlog);
    this.#stopObserving ??= this.#rows.transactions.observeWrites(PENDING_KEY_BYTES, (key) => {
      if (isPendingKey(key)) this.#backlogs.get(spaceOfRow(key))?.add(amountOf(key));
    });
  }

  remove(space: number): void {
    this.#backlogs.get(space)?.release();
    this.#backlogs.delete(space);
    if (this.#backlogs.size > 0) return;
    this.#stopObserving?.();
    this.#stopObserving = undefined;
  }

  /** The keys of one engine rise, also if its clock goes back. */
  newKey(space: number, amount: Amount): Uint8Array {
    const { clock, uuids } = this.#rows;
    // Not from `random`, which a test may have seeded alike in every process.
    const origin = (this.#origin ??= Number.parseInt(uuids.next().slice(-12), 16));
    const nowMs = Math.floor(clock.wallMs());
    if (nowMs > this.#timeMs || ++this.#count === 2 ** 32)
      [this.#timeMs, this.#count] = [Math.max(nowMs, this.#timeMs + 1), 0];
    return pendingKey(space, { timeMs: this.#timeMs, count: this.#count, origin }, amount);
  }
}

/** What is pending in one index. It is an estimate that each step of the packer corrects. */
export class Backlog {
  readonly #clock: Clock;
  /** `undefined` for the appended rows of a time series. */
  readonly #indexName: string | undefined;
  readonly #slice: Amount;
  readonly #onGrowth: () => void;
  /** What the packer's latest snapshot had and it has not packed, and what was committed since. */
  #counted: Amount = NOTHING;
  #added: Amount = NOTHING;
  /** All documents that `add` has counted. */
  #committedCount = 0;
  /** Made at the first write of a subject. */
  #subjects: SubjectBacklogs | undefined;
  #failure: { readonly error: KvsError; readonly sinceMs: number } | undefined;
  /** Settles when the packer has ended a step. */
  #step: PromiseWithResolvers<void> | undefined;
  #isReleased = false;

  constructor(clock: Clock, indexName: string | undefined, slice: Amount, onGrowth: () => void) {
    this.#clock = clock;
    this.#indexName = indexName;
    this.#slice = slice;
    this.#onGrowth = onGrowth;
  }

  get amount(): Amount {
    return sum(this.#counted, this.#added);
  }

  /** Whether so many slices are pending. */
  fills(slices: number): boolean {
    return this.#reaches(this.amount, slices);
  }

  #reaches({ documents, bytes }: Amount, slices: number): boolean {
    return documents >= slices * this.#slice.documents || bytes >= slices * this.#slice.bytes;
  }

  add(amount: Amount): void {
    this.#advanceSubjects();
    this.#added = sum(this.#added, amount);
    this.#committedCount += amount.documents;
    this.#onGrowth();
  }

  /** The packer takes a snapshot now. */
  beginCount(): void {
    [this.#counted, this.#added] = [this.amount, NOTHING];
  }

  /** So much of that snapshot is pending still. */
  endCount(amount: Amount): void {
    this.#counted = amount;
  }

  /** Tells the writers who wait how a step of the packer ends. */
  async during<T>(step: Promise<T>): Promise<T> {
    try {
      const result = await step;
      this.endStep();
      return result;
    } catch (error) {
      this.endStep(error);
      throw error;
    }
  }

  /** @param error Why the step has failed, if it has. */
  endStep(error?: unknown): void {
    const sinceMs = this.#failure?.sinceMs ?? this.#clock.monotonicMs();
    this.#failure = isKvsError(error) ? { error, sinceMs } : undefined;
    this.#advanceSubjects();
    this.#wakeWriters();
  }

  #wakeWriters(): void {
    this.#step?.resolve();
    this.#step = undefined;
  }

  /** Nobody packs any more, so nobody is to wait. */
  release(): void {
    this.#isReleased = true;
    this.endStep();
  }

  /**
   * Waits while too much is pending. The caller may hold locks of documents and its queue position: the packer needs neither.
   *
   * @param onlyDeletes Such a write goes on where another is refused, and as soon as the packer fails: it is the remedy for
   *   a full disk, and for a document that cannot be packed.
   * @throws {KvsError} `TXN_OVERLOADED` (retryable); `DISK_FULL`.
   */
  untilRoom(onlyDeletes: boolean): Promise<void> | undefined {
    return this.#isFull() ? this.#wait(onlyDeletes, () => this.#isFull()) : undefined;
  }

  /**
   * As `untilRoom`, for a subject, which also waits while it has much pending itself. The wait ends
   * with the writer's transaction.
   *
   * @param amount What the write adds.
   */
  async admitSubject(writer: SubjectWriter, amount: Amount, onlyDeletes: boolean): Promise<void> {
    const subjects = (this.#subjects ??= new SubjectBacklogs());
    const mustWait = (): boolean => {
      if (this.#isReleased || !writer.isOpen) return false;
      this.#advanceSubjects();
      return this.#reaches(subjects.pendingBeside(writer), SUBJECT_SLICES_MAX) || this.#isFull();
    };
    // Another transaction of the subject may have been admitted in the same turn.
    while (mustWait()) {
      await this.#wait(onlyDeletes, mustWait, SUBJECT_POLL_MS);
      if (onlyDeletes) break;
    }
    subjects.add(writer, amount);
  }

  #advanceSubjects(): void {
    this.#subjects?.advance(this.#committedCount, this.amount.documents);
  }

  /** One write of a subject may fill the backlog alone. That subject waits, so the others need not. */
  #isFull(): boolean {
    if (this.#isReleased || !this.fills(SLICES_MAX)) return false;
    if (this.#subjects === undefined) return true;
    this.#advanceSubjects();
    return this.#reaches(this.#subjects.withoutLargest(this.amount), SLICES_MAX);
  }

  /** @param pollMs Checks `mustWait` so often, and not only after each step of the packer. */
  async #wait(onlyDeletes: boolean, mustWait: () => boolean, pollMs?: number): Promise<void> {
    const late = Promise.withResolvers<"late">();
    const timer = this.#clock.schedule(WAIT_MS_MAX, () => late.resolve("late"));
    try {
      while (mustWait()) {
        const { error, sinceMs = Infinity } = this.#failure ?? {};
        if (onlyDeletes && error !== undefined) return;
        if (this.#clock.monotonicMs() - sinceMs >= FAILING_MS_MAX) throw this.#refusal(error);
        this.#step ??= Promise.withResolvers();
        const poll =
          pollMs === undefined
            ? undefined
            : this.#clock.schedule(pollMs, () => this.#wakeWriters());
        const outcome = await Promise.race([this.#step.promise, late.promise]);
        poll?.cancel();
        if (outcome !== "late") continue;
        if (onlyDeletes) return;
        throw this.#refusal(undefined);
      }
    } finally {
      timer.cancel();
    }
  }

  #refusal(cause: KvsError | undefined): KvsError {
    const why =
      cause === undefined
        ? `the backlog has been full for ${WAIT_MS_MAX / 1000} s; reduce the write rate`
        : `processing them failed: ${withoutCode(cause)}`;
    const index = this.#indexName;
    const subject = index === undefined ? "the time series" : `the index ${showValue(index)}`;
    const message = `${subject} has ${this.amount.documents} pending documents, and ${why}`;
    const details = index === undefined ? {} : { index };
    if (isKvsError(cause, "DISK_FULL", "WAL_DISK_FULL"))
      return new KvsError(cause.code, message, {
        outcome: "none",
        retryable: cause.retryable,
        details,
        cause,
      });
    return new KvsError("TXN_OVERLOADED", message, {
      outcome: "none",
      retryable: true,
      details,
      cause,
    });
  }
}
