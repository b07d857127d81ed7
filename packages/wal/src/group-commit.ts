/**
 * Makes what was appended durable: one group at a time, each with one durable write per segment it
 * touches, while the next group fills. No timers: whatever queued during a write goes with the next.
 *
 *              request                    oldest group written
 *     idle ───────────────▶ scheduled ──▶ writing ──────────────▶ idle, or scheduled again
 *                                            │ no space: waiters are told, the group stays ─▶ stalled
 *                                            └ any other failure ─▶ failed, for good
 *
 * 1. `durableLsn` moves only when every byte before it is durable.
 * 2. The parts of a group are written in order of their segments, each durable before the
 *    next begins: a segment's header is never durable before what it follows.
 * 3. All segments that a group needs exist before its first byte is written.
 * 4. A failed durable write is final. It is never repeated.
 * 5. A stall ends with the next `sync`; the group is then written anew from its start.
 */
import {
  type Clock,
  type Environment,
  type KvsError,
  ManyFields,
  TurnBudget,
  assert,
  isKvsError,
} from "@kvs/env/internal";
import { type AppendBuffer, type Group } from "./append-buffer.ts";
import { type Lsn } from "./geometry.ts";
import { type SegmentSet } from "./segment-set.ts";
import { discarded, diskFull, isNoSpace, syncFailed } from "./wal-error.ts";
import { BUFFERED_BYTES_MAX } from "./wal-options.ts";

interface Waiter {
  readonly lsn: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export class GroupCommit extends ManyFields {
  readonly #environment: Environment;
  readonly #segments: SegmentSet;
  readonly #buffer: AppendBuffer;
  readonly #pace: GroupPace;
  readonly #listeners: ((lsn: Lsn) => void)[] = [];
  readonly #failureListeners: (() => void)[] = [];
  /** In the order of their calls. */
  #waiters: Waiter[] = [];
  #heldWriters: Waiter[] = [];
  #durableLsn: Lsn;
  #durableStart: number;
  /** End of all that a write was ever attempted for: beyond it the disk holds nothing of ours. */
  #attemptedLsn: Lsn;
  /** Up to where someone waits. */
  #wantedLsn: number;
  #isScheduled = false;
  #isStalled = false;
  #isHeld = false;
  #writing: Promise<void> | undefined;
  #preparing: Promise<void> | undefined;
  #failure: KvsError | undefined;
  #groupCount = 0;
  #writtenBytes = 0;

  constructor(environment: Environment, segments: SegmentSet, buffer: AppendBuffer) {
    super();
    this.#environment = environment;
    this.#segments = segments;
    this.#buffer = buffer;
    this.#durableLsn = buffer.lsn;
    this.#durableStart = buffer.lastStart;
    this.#attemptedLsn = buffer.lsn;
    this.#wantedLsn = buffer.lsn;
    const isAlwaysEarly = environment.hooks.buggify("wal.early-groups");
    this.#pace = new GroupPace(environment.clock, isAlwaysEarly);
  }

  get durableLsn(): Lsn {
    return this.#durableLsn;
  }

  /** Where the last durable record begins. Equals `durableLsn` if no such record is known. */
  get durableStart(): number {
    return this.#durableStart;
  }

  get attemptedLsn(): Lsn {
    return this.#attemptedLsn;
  }

  get failure(): KvsError | undefined {
    return this.#failure;
  }

  get groupCount(): number {
    return this.#groupCount;
  }

  get writingMs(): number {
    return this.#pace.writingMs;
  }

  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  onDurable(listener: (lsn: Lsn) => void): void {
    this.#listeners.push(listener);
  }

  onFailure(listener: () => void): void {
    this.#failureListeners.push(listener);
  }

  /** Resolves once everything up to `lsn` is durable. */
  sync(lsn: number): Promise<void> {
    if (lsn <= this.#durableLsn) return Promise.resolve();
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => this.addWaiter({ lsn, resolve, reject }));
  }

  /** Starts writing for a waiter whose record is still buffered. The log must not have failed. */
  addWaiter(waiter: Waiter): void {
    this.#waiters.push(waiter);
    if (waiter.lsn > this.#wantedLsn) this.#wantedLsn = waiter.lsn;
    this.#isStalled = false;
    this.#schedule();
  }

  /** As `sync` of all, without a promise; the turn goes on, and may bring more. */
  willSync(mayBlock: boolean): void {
    if (this.#buffer.lsn < this.#pace.earlyLsn || this.#writing !== undefined) return;
    this.#wantedLsn = this.#buffer.lsn;
    if (this.#hasWork) this.#start(mayBlock);
  }

  /** Writes what someone waits for without waiting for the end of the turn. */
  turnOver(mayBlock: boolean): void {
    this.#pace.noteTurn(this.#buffer.lsn);
    if (this.#writing === undefined && this.#hasWork) this.#start(mayBlock);
  }

  /** Starts writing if a group is full. Cheap: called for every record. */
  poke(): void {
    if (this.#buffer.hasSealed && !this.#isScheduled) this.#schedule();
  }

  /** `undefined` if writers may go on; else a promise to wait for. */
  room(): Promise<void> | undefined {
    if (this.#buffer.bufferedBytes < BUFFERED_BYTES_MAX) return undefined;
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      this.#heldWriters.push({ lsn: 0, resolve, reject });
      this.#wantedLsn = this.#buffer.lsn;
      this.#isStalled = false;
      this.#schedule();
    });
  }

  /** Runs `body` while no group is written. */
  async paused<T>(body: () => Promise<T>): Promise<T> {
    assert(!this.#isHeld, "one cut at a time");
    this.#isHeld = true;
    try {
      while (this.#writing !== undefined) await this.#writing;
      return await body();
    } finally {
      this.#isHeld = false;
      this.#schedule();
    }
  }

  /** The log now ends at `lsn`; waiters for later positions are rejected. */
  cutAfter(lsn: Lsn): void {
    if (lsn <= this.#durableLsn) this.#durableStart = this.#buffer.lastStart;
    this.#attemptedLsn = Math.min(this.#attemptedLsn, lsn) as Lsn;
    this.#durableLsn = Math.min(this.#durableLsn, lsn) as Lsn;
    this.#wantedLsn = Math.min(this.#wantedLsn, lsn);
    const waiters = this.#waiters;
    this.#waiters = waiters.filter((waiter) => waiter.lsn <= lsn);
    for (const waiter of waiters) {
      if (waiter.lsn > lsn) waiter.reject(discarded(waiter.lsn, lsn));
    }
    this.#admitWriters();
  }

  /** Waits for what is under way, with whatever result. */
  async settled(): Promise<void> {
    while (this.#writing !== undefined) await this.#writing;
    await this.#preparing;
  }

  /** Ends the life of the log: `cause` is the first failure. */
  fail(cause: unknown): void {
    if (this.#failure !== undefined) return;
    const failure = syncFailed(cause, "unknown");
    this.#failure = failure;
    this.#buffer.refuse(() => syncFailed(cause, "none"));
    this.#environment.trace.event(
      "error",
      "wal",
      "the write-ahead log failed and no longer accepts writes",
      {
        durableLsn: this.#durableLsn,
        code: isKvsError(cause) ? cause.code : "unknown",
      },
    );
    this.#rejectAll(failure);
    for (const listener of this.#failureListeners) listener();
  }

  #rejectAll(error: KvsError): void {
    const waiters = [...this.#waiters, ...this.#heldWriters];
    this.#waiters = [];
    this.#heldWriters = [];
    for (const { reject } of waiters) reject(error);
  }

  get #hasWork(): boolean {
    if (this.#failure !== undefined || this.#isStalled || this.#isHeld) return false;
    return this.#wantedLsn > this.#durableLsn || this.#buffer.hasSealed;
  }

  /** Writes at the end of this turn, so that everything said in it goes together. */
  #schedule(): void {
    if (this.#isScheduled || this.#writing !== undefined || !this.#hasWork) return;
    this.#isScheduled = true;
    this.#environment.clock.defer(() => {
      this.#isScheduled = false;
      if (this.#writing === undefined && this.#hasWork) this.#start();
    });
  }

  #start(mayBlock = false): void {
    const group = this.#buffer.oldest();
    assert(group !== undefined, "what someone waits for is buffered");
    this.#writing = this.#writeGroup(group, mayBlock);
  }

  /** Never rejects. */
  async #writeGroup(group: Group, mayBlock: boolean): Promise<void> {
    try {
      if (group.unfilled !== undefined) await this.#fill(group.unfilled);
      // Without a need to wait the write begins in this very call.
      if (this.#segments.preparedEnd < group.lsn) await this.#segments.prepareTo(group.lsn);
      this.#pace.noteStart();
      if (this.#attemptedLsn < group.lsn) this.#attemptedLsn = group.lsn;
      await this.#segments.write(group.start, group.bytes.subarray(0, group.length), mayBlock);
      this.#acknowledge(group);
    } catch (error) {
      this.#handleFailure(error);
    } finally {
      this.#writing = undefined;
      // What is half a round goes before those who were just answered go on.
      const isDue = this.#buffer.lsn >= this.#pace.earlyLsn && this.#hasWork;
      if (isDue) this.#start();
      else this.#schedule();
    }
  }

  /** Every later record waits for these steps, so they go before other long work. */
  async #fill(steps: Iterator<void>): Promise<void> {
    const turns = TurnBudget.of(this.#environment.clock);
    do await turns.begin(this);
    while (steps.next().done !== true);
  }

  #acknowledge(group: Group): void {
    this.#buffer.releaseOldest();
    assert(group.lsn > this.#durableLsn, "the durable end of the log moves forward");
    this.#durableLsn = group.lsn;
    this.#durableStart = group.lastStart;
    this.#groupCount++;
    this.#writtenBytes += group.length;
    this.#pace.noteWritten(group.lsn, group.length, this.#buffer.bufferedBytes);
    for (const listener of this.#listeners) listener(group.lsn);
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const waiter of waiters) {
      if (waiter.lsn <= group.lsn) waiter.resolve();
      else this.#waiters.push(waiter);
    }
    this.#admitWriters();
    this.#prepareAhead(group.lsn);
  }

  #admitWriters(): void {
    if (this.#heldWriters.length === 0) return;
    if (this.#buffer.bufferedBytes >= BUFFERED_BYTES_MAX) return;
    const waiters = this.#heldWriters;
    this.#heldWriters = [];
    for (const { resolve } of waiters) resolve();
  }

  /**
   * Makes the next segment in the background, so that no group waits for its zeros: as soon as half
   * of this one is used, for a log that stays small needs no second one.
   */
  #prepareAhead(lsn: number): void {
    const { geometry, lastBase } = this.#segments;
    const next = geometry.endAfter(lsn);
    if (lastBase >= next || this.#preparing !== undefined) return;
    if (next - lsn > geometry.bytesAt(lsn - 1) / 2) return;
    const prepared = this.#segments.prepareTo(next + 1);
    this.#preparing = prepared
      .catch((error: unknown) => {
        // Without space the group that needs the segment will say so; here nobody asked.
        if (!isNoSpace(error)) this.fail(error);
      })
      .finally(() => {
        this.#preparing = undefined;
      });
  }

  #handleFailure(error: unknown): void {
    if (!isNoSpace(error)) {
      this.fail(error);
      // A bug, here or in a listener, is not for those who wait: it ends the process.
      if (!isKvsError(error)) this.#environment.clock.defer(() => rethrow(error));
      return;
    }
    this.#isStalled = true;
    this.#wantedLsn = this.#durableLsn;
    this.#environment.hooks.probe("wal.disk-full");
    this.#rejectAll(diskFull(error, "unknown"));
  }
}

function rethrow(error: unknown): never {
  throw error;
}

/** Weight of the newest measurement. */
const NEWEST_SHARE = 0.1;

/**
 * Decides when a group is written before the turn that fills it is over.
 *
 * Callers that all wait for one write wake up together, and their next records would all go with the
 * next write: while the disk works nobody computes, and the other way round. Where computing the
 * records of a round takes longer than the disk does for a write, two groups of half a round each keep
 * both busy: one is on the disk while the callers of the other go on. Where the disk takes longer, one
 * group a round is better: the disk's time is then what counts, and it hardly depends on the length.
 *
 * A round is what was acknowledged last and what had been appended behind it.
 */
export class GroupPace {
  readonly #clock: Clock;
  /** For simulations, in which computing takes no time. */
  readonly #alwaysPays: boolean;
  /** A write's time, as the event loop sees it. */
  #diskMs = 0;
  /** Time of a byte of records, from an acknowledgement to the end of its turn. */
  #msPerByte = 0;
  #writingMs = 0;
  #beganMs = 0;
  #answeredMs = 0;
  /** Where the log ended at the latest acknowledgement; -1 once the turn after it was measured. */
  #answeredEnd = -1;
  #earlyLsn = Infinity;

  constructor(clock: Clock, alwaysPays: boolean) {
    this.#clock = clock;
    this.#alwaysPays = alwaysPays;
  }

  /** Once the log ends here, what is buffered is written at once. */
  get earlyLsn(): number {
    return this.#earlyLsn;
  }

  /** The time that all writes took. */
  get writingMs(): number {
    return this.#writingMs;
  }

  /** A write begins. */
  noteStart(): void {
    this.#beganMs = this.#clock.monotonicMs();
  }

  /**
   * It is done: `written` bytes, up to `lsn`, behind which `buffered` bytes wait.
   *
   * Cost: this and `noteTurn` read the clock once a group.
   */
  noteWritten(lsn: number, written: number, buffered: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#writingMs += nowMs - this.#beganMs;
    this.#diskMs += (nowMs - this.#beganMs - this.#diskMs) * NEWEST_SHARE;
    this.#answeredMs = nowMs;
    this.#answeredEnd = lsn + buffered;
    const round = written + buffered;
    const pays = this.#alwaysPays || round * this.#msPerByte > this.#diskMs;
    this.#earlyLsn = pays ? lsn + round / 2 : Infinity;
  }

  /** The turn is over, and the log ends here. */
  noteTurn(lsn: number): void {
    if (this.#answeredEnd < 0) return;
    const bytes = lsn - this.#answeredEnd;
    this.#answeredEnd = -1;
    if (bytes <= 0) return;
    const sample = (this.#clock.monotonicMs() - this.#answeredMs) / bytes;
    this.#msPerByte += (sample - this.#msPerByte) * NEWEST_SHARE;
  }
}
