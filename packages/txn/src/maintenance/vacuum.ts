import {
  type Environment,
  type Timer,
  assert,
  isKvsError,
  scheduleUpkeep,
} from "@kvs/env/internal";
import {
  Descent,
  NEWEST_VERSION,
  Probe,
  type TreeWriter,
  UpcomingPages,
} from "@kvs/btree/internal";
import { compareBytes } from "@kvs/codec";
import { type PageId, type Pager } from "@kvs/pager";
import { type Wal } from "@kvs/wal";
import { type MiniRunner, type MiniTransaction, attemptMini } from "../log/mini-transaction.ts";
import { BatchReader, MUTATION_DELETE } from "../base/batch-format.ts";
import { type BatchQueue } from "../apply/batch-queue.ts";
import { ensureUrgentLog } from "../log/space-reservation.ts";
import { type Forest } from "../trees/forest.ts";
import { type MutationGuard } from "../log/mutation-guard.ts";
import { type History } from "../trees/history.ts";
import { type Publisher } from "../log/publisher.ts";
import { type KeySpan } from "../trees/scan.ts";
import { type Timestamp } from "../base/timestamp.ts";

/** Places remembered; beyond it the oldest are forgotten. */
const PLACES_MAX = 8192;
/** Sweeps remembered; beyond it none is added, and a later scan asks again. */
const SWEEPS_MAX = 64;
/** Places that are done with are cut off so many at a time: one at a time would move all others. */
const DONE_PLACES_MAX = 1024;
/** Values from this length on may have pages of their own, which only a vacuum gives back. */
const LONG_VALUE_BYTES = 512;
/** Leaves of places, and of sweeps, looked at in one turn among the batches: each about a millisecond. */
const LEAVES_PER_TURN = 16;
/** Log that one leaf may take: it, its parent, a sibling and a bitmap page, on two levels. */
const LOG_BYTES_PER_LEAF: number = 32 << 10;
/** Pause before what nobody can need is looked for: readers and more deletes may be under way. */
const DELAY_MS = 20;
/** Pause between the turns of a sweep: readers pay for its rows until they are gone. */
const SWEEP_DELAY_MS = 2;
/** Pause while all that is noted lies within the window of history, which may last for days. */
const HISTORY_DELAY_MS = 1000;
/** Pause after a full disk. */
const RETRY_MS = 1000;

interface Place {
  readonly tree: number;
  readonly key: Uint8Array;
  readonly timestamp: Timestamp;
  readonly isDelete: boolean;
}

/** Keys whose leaves are all to be vacuumed, from left to right. */
interface Sweep extends KeySpan {
  readonly tree: number;
  /** What the scan passed is not newer, so the sweep waits until the horizon is here. */
  readonly timestamp: Timestamp;
  /** The way to the next leaf. */
  readonly descent: Descent;
}

export interface VacuumDependencies {
  readonly environment: Environment;
  readonly forest: Forest;
  readonly pager: Pager;
  readonly wal: Wal;
  readonly mini: MiniTransaction;
  readonly guard: MutationGuard;
  readonly horizon: () => Timestamp;
  readonly publisher: Publisher;
  readonly history: History;
}

/**
 * Gives back the space of deleted keys and replaced long values, soon after no reader can need them.
 * (Short replaced values go when their leaf is written again; that costs nothing extra.)
 *
 * It learns of them in two ways. A batch names its keys; those places are forgotten when there are too many, and when
 * the store closes. Later writes to their leaves prune what is left, but nobody writes to the head of a queue again.
 * So a scan that passes mostly dead rows names the keys that it passed, and the vacuum sweeps their leaves. A sweep
 * visits no more leaves than that scan did.
 */
export class Vacuum {
  /** How many deletes were forgotten because there were too many, and the newest of them. `SpaceReclaimer` takes over. */
  forgottenDeletes = 0;
  forgottenTs: Timestamp = 0;
  /** The length of all batches that were noted. */
  notedBytes = 0;
  readonly #deps: VacuumDependencies;
  readonly #probe = new Probe();
  readonly #reader = new BatchReader();
  #places: Place[] = [];
  /** Where the places begin that are not done with. */
  #head = 0;
  /** Where those begin that were not looked at while an old reader held on to them. */
  #looked = 0;
  /** In the order of their timestamps. */
  readonly #sweeps: Sweep[] = [];
  /** In whose turns it works; `undefined` before `start`. */
  #queue: BatchQueue | undefined;
  #timer: Timer | undefined;
  #isStopped = false;
  #running: Promise<void> | undefined;

  constructor(deps: VacuumDependencies) {
    this.#deps = deps;
  }

  /** Whether it remembers a place or a sweep. */
  get hasNotes(): boolean {
    return this.#places.length > this.#head || this.#sweeps.length > 0;
  }

  /** From now on it works, in turns among the batches of this queue. */
  start(queue: BatchQueue): void {
    this.#queue = queue;
    this.#schedule();
  }

  /** Notes what a published batch may have left behind. */
  note(batch: Uint8Array, timestamp: Timestamp): void {
    this.notedBytes += batch.length;
    const reader = this.#reader.reset(batch);
    while (reader.next()) {
      const isLong = reader.valueTo - reader.valueFrom >= LONG_VALUE_BYTES;
      const isDelete = reader.type === MUTATION_DELETE;
      if (!isDelete && !isLong) continue;
      const key = batch.slice(reader.keyFrom, reader.keyTo);
      this.#places.push({ tree: reader.tree, key, timestamp, isDelete });
    }
    reader.release();
    const surplus = this.#places.length - this.#head - PLACES_MAX;
    if (surplus > 0) this.#forget(surplus);
    this.#schedule();
  }

  /** Notes the leaves of a batch that was taken back: they may be left empty. */
  noteUndone(tree: number, key: Uint8Array): void {
    const count = this.#places.length - this.#head;
    if (count < PLACES_MAX) this.#places.push({ tree, key, timestamp: 0, isDelete: false });
    this.#schedule();
  }

  /** Notes the keys of a scan that passed mostly rows that gave no entry. */
  noteWaste(tree: number, span: KeySpan): void {
    const { forest, pager, publisher } = this.#deps;
    const sweeps = this.#sweeps;
    if (sweeps.length === SWEEPS_MAX) return;
    if (sweeps.some((sweep) => sweep.tree === tree && overlaps(sweep, span))) return;
    const descent = new Descent(forest.tree(tree).state, pager);
    descent.probe.set(span.first, span.first.length, NEWEST_VERSION);
    sweeps.push({ ...span, tree, timestamp: publisher.publishedTs, descent });
    this.#schedule();
  }

  /** Begins no more work, and waits for what is under way. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.#running;
  }

  #schedule(delayMs: number = DELAY_MS): void {
    const queue = this.#queue;
    if (queue === undefined || this.#timer !== undefined || this.#isStopped) return;
    if (!this.hasNotes) return;
    const { clock, trace } = this.#deps.environment;
    this.#timer = scheduleUpkeep(clock, delayMs, () => {
      this.#timer = undefined;
      if (this.#deps.guard.isPoisoned) return;
      this.#running = queue
        .exclusive(async () => {
          await this.#visitPlaces();
          await this.#sweep();
        })
        .then(() => this.#schedule(this.#nextDelayMs()))
        .catch((error: unknown) => {
          const fields = { error: String(error) };
          trace.event("warn", "txn.vacuum", "could not reclaim disk space", fields);
          // A damaged place is forgotten; its readers are told what is wrong.
          this.#schedule(isKvsError(error) && error.retryable ? RETRY_MS : DELAY_MS);
        });
    });
  }

  #nextDelayMs(): number {
    if (this.#dueSweep() !== undefined) return SWEEP_DELAY_MS;
    const { history, horizon } = this.#deps;
    return history.isOn && !this.#hasWork(horizon()) ? HISTORY_DELAY_MS : DELAY_MS;
  }

  async #visitPlaces(): Promise<void> {
    const { forest, pager, wal, horizon } = this.#deps;
    for (let leaves = 0; leaves < LEAVES_PER_TURN && !this.#isStopped; leaves++) {
      const limit = horizon();
      if (!this.#hasWork(limit)) return;
      await ensureUrgentLog(wal, LOG_BYTES_PER_LEAF);
      const place = this.#take(limit);
      const { writer } = forest.tree(place.tree);
      writer.begin(this.#probe.set(place.key, place.key.length, place.timestamp));
      await vacuumLeaf(this.#deps, writer, () => limit);
      pager.readAhead((pagesMax) => this.#forecastPlaces(pagesMax, limit));
    }
  }

  /** Lists the pages of the next places that are due. A deleted value's tail has to be removed. */
  #forecastPlaces(pagesMax: number, limit: Timestamp): readonly PageId[] {
    const { forest, pager } = this.#deps;
    const upcoming = new UpcomingPages(pager, pagesMax);
    for (const place of this.#places.slice(this.#head, this.#head + pagesMax)) {
      if (place.timestamp > limit) break;
      const probe = this.#probe.set(place.key, place.key.length, place.timestamp);
      upcoming.addKey(forest.tree(place.tree).state, probe, place.isDelete ? "tails" : "none");
    }
    return upcoming.pages;
  }

  async #sweep(): Promise<void> {
    for (let leaves = 0; leaves < LEAVES_PER_TURN && !this.#isStopped; leaves++) {
      const sweep = this.#dueSweep();
      if (sweep === undefined) return;
      await ensureUrgentLog(this.#deps.wal, LOG_BYTES_PER_LEAF);
      let hasMore = false;
      try {
        hasMore = await this.#sweepLeaf(sweep);
      } finally {
        if (!hasMore) this.#sweeps.shift();
      }
    }
  }

  #dueSweep(): Sweep | undefined {
    const [first] = this.#sweeps;
    return first !== undefined && first.timestamp <= this.#deps.horizon() ? first : undefined;
  }

  /** Vacuums the next leaf of a sweep. Returns whether another follows. */
  async #sweepLeaf({ tree, last, descent }: Sweep): Promise<boolean> {
    const { forest, pager, horizon } = this.#deps;
    // The fence is taken first: a leaf that becomes empty takes over the rows of the next, which are still to do.
    descent.restart();
    const { probe, high } = descent;
    const forecast = (pagesMax: number): readonly PageId[] => {
      const upcoming = new UpcomingPages(pager, pagesMax);
      const end = this.#probe.set(last, last.length, 0);
      upcoming.addRange(descent.tree, { low: probe, high: end, values: "none" });
      return upcoming.pages;
    };
    await pager.attemptReadingAhead(() => descent.reachWithFences(0), forecast);
    const { writer } = forest.tree(tree);
    writer.begin(probe);
    await vacuumLeaf(this.#deps, writer, horizon);
    probe.set(high.bytes, high.length, high.version);
    return high.isFinite && compareBytes(high.bytes.subarray(0, high.length), last) <= 0;
  }

  #hasWork(limit: Timestamp): boolean {
    const first = this.#places[this.#head];
    if (first !== undefined && first.timestamp <= limit) return true;
    const next = this.#places[Math.max(this.#head, this.#looked)];
    return next !== undefined && next.timestamp <= this.#deps.history.floor;
  }

  /**
   * The next place to look at. While an old reader holds on to what is there, each place is looked at
   * once, for versions between that reader and the present, and stays for when the reader is gone.
   */
  #take(limit: Timestamp): Place {
    const first = this.#places[this.#head];
    assert(first !== undefined, "there is work");
    if (first.timestamp > limit) {
      const next = Math.max(this.#head, this.#looked);
      this.#looked = next + 1;
      return this.#places[next]!;
    }
    this.#drop(1);
    return first;
  }

  /** Gives up the oldest places without a visit. */
  #forget(count: number): void {
    for (let at = this.#head; at < this.#head + count; at++) {
      const { isDelete, timestamp } = this.#places[at]!;
      if (!isDelete) continue;
      this.forgottenDeletes++;
      this.forgottenTs = timestamp;
    }
    this.#drop(count);
  }

  /** Removes the oldest places. */
  #drop(count: number): void {
    this.#head += count;
    if (this.#head < DONE_PLACES_MAX && this.#head < this.#places.length) return;
    this.#places.splice(0, this.#head);
    this.#looked = Math.max(0, this.#looked - this.#head);
    this.#head = 0;
  }
}

/**
 * Vacuums the leaf at which `writer` was begun. The caller has asked for the log of one step. Each further step asks for its
 * own, because every row of the leaf may have a piece in another shared page, which is then logged as an image.
 */
async function vacuumLeaf(
  deps: MiniRunner & { readonly wal: Wal },
  writer: TreeWriter,
  horizon: () => Timestamp,
): Promise<void> {
  while (!(await attemptMini(deps, () => writer.vacuum(horizon())))) {
    await ensureUrgentLog(deps.wal, LOG_BYTES_PER_LEAF);
  }
}

function overlaps(one: KeySpan, other: KeySpan): boolean {
  return compareBytes(one.first, other.last) <= 0 && compareBytes(other.first, one.last) <= 0;
}
