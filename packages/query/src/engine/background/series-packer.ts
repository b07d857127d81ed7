import type { Turns } from "@kvs/codec";
import type { TestHooks } from "@kvs/env";
import {
  type Entry,
  type Evaluation,
  type KeyInterval,
  type Mutation,
  UNORDERED,
  timestampToMs,
} from "@kvs/txn/internal";
import { AppendedRows } from "../../execution/append-points.ts";
import type { Catalog } from "../../indexes/catalog.ts";
import { Backlog } from "../../indexes/packed/backlog.ts";
import {
  type Amount,
  amountOf,
  pendingRange,
  stampOf,
  NOTHING,
  sum,
} from "../../indexes/packed/pending-rows.ts";
import { BUCKET_POINTS, BucketWriter } from "../../indexes/series/bucket-writer.ts";
import { DirectoryWriter } from "../../indexes/series/directory-writer.ts";
import type { RecentlyPacked } from "../../indexes/series/recently-packed.ts";
import {
  Kind,
  type Point,
  Records,
  type Series,
  bucketRange,
  groupOfKey,
  looseRange,
  readBucketKey,
  windowOf,
} from "../../indexes/series/series-rows.ts";
import { BackgroundTask } from "../../rows/background-task.ts";
import { KEYS_AT_ONCE_MAX, type RowView } from "../../rows/row-access.ts";
import { EXPIRY_MS } from "./expiry-schedule.ts";
import { type IndexPackerDependencies, turnsUntilStopped } from "./index-packer.ts";

interface Limits {
  /** Of one commit. Half of it is packed at once, and writers wait at twice as much. */
  readonly slice: Amount;
  readonly bucketPoints: number;
  /** A commit takes no further appended row once so many series are new or have lost points. Each may write many labels. */
  readonly changingSeries: number;
  /** How long fewer points wait for others. */
  readonly gatherMs: number;
  /** How long a loose group must have had no new point before it is merged. */
  readonly quietMs: number;
}

const LIMITS: Limits = {
  slice: { documents: 32_768, bytes: 4 << 20 },
  bucketPoints: BUCKET_POINTS,
  changingSeries: 4096,
  gatherMs: 2000,
  quietMs: 5000,
};
/** In simulations, so that few points reach every state. */
const TINY_LIMITS: Limits = {
  slice: { documents: 8, bytes: 4 << 20 },
  bucketPoints: 8,
  changingSeries: 3,
  gatherMs: 20,
  quietMs: 100,
};
/** The pause between two steps, and after rows were found that are locked or have changed. */
const STEP_MS = 1;
const BUSY_MS = 20;
/** The loose groups that one commit merges. */
const SWEPT_GROUPS_MAX = 1024;
/** A timer cannot wait for the end of a window of a year. */
const SWEEP_MS_MAX = 3_600_000;

const STEPS = ["pack", "sweep", "expire"] as const;

/** The appended rows that one commit packs, what they hold, and what the others hold. */
interface Slice {
  readonly rows: readonly Entry[];
  readonly taken: Amount;
  readonly rest: Amount;
  /** Locked rows count in neither: a writer must not wait for rows that its own transaction may hold. */
  readonly hasLocked: boolean;
  /** What these rows change in the directory, if there is one. */
  readonly directory: readonly Mutation[];
}

/**
 * The background work of one time series, on the engine that evaluates writes. Each step is one of three, and one commit:
 *
 *   pack     moves the points of the oldest appended rows into buckets, and brings the directory up to date
 *   sweep    merges the open buckets of loose groups whose window is over
 *   expire   deletes buckets whose whole window has expired
 *
 * A step reads at a snapshot. Its commit locks the rows that it deletes, and is dropped unless they still have the versions
 * that were read, so no update or delete is lost. What it keeps in memory only chooses the next step.
 */
export class SeriesPacker {
  readonly task: BackgroundTask;
  readonly #deps: IndexPackerDependencies;
  readonly #limits: Limits;
  readonly #backlog: Backlog;
  readonly #turns: Turns;
  /** When each kind of step is due, on the monotonic clock. */
  readonly #dueMs = { pack: 0, sweep: 0, expire: 0 };
  #expiredMs: number;
  /** That of the last step. Another one may have another `expireAfterSeconds`. */
  #catalog: Catalog | undefined;
  #isStopped = false;

  constructor(deps: IndexPackerDependencies) {
    const { rows, catalogs, hooks, space } = deps;
    this.#deps = deps;
    this.#limits = limitsOf(hooks);
    this.#expiredMs = rows.clock.monotonicMs();
    this.#turns = turnsUntilStopped(rows, () => this.#isStopped);
    this.task = new BackgroundTask(rows.clock, () =>
      this.#backlog.during(deps.memory.run(space, () => this.#step())),
    );
    this.#backlog = new Backlog(rows.clock, undefined, this.#limits.slice, () => this.#onGrowth());
    catalogs.backlogs.add(space, this.#backlog);
    this.task.wake(STEP_MS);
  }

  /** As `IndexPacker.stop`. */
  stop(): Promise<void> {
    this.#isStopped = true;
    this.#deps.catalogs.backlogs.remove(this.#deps.space);
    return this.task.stop();
  }

  get #nowMs(): number {
    return this.#deps.rows.clock.monotonicMs();
  }

  get #isUrgent(): boolean {
    return this.#backlog.fills(0.5);
  }

  #onGrowth(): void {
    const delayMs = this.#isUrgent ? 0 : this.#limits.gatherMs;
    this.#dueMs.pack = Math.min(this.#dueMs.pack, this.#nowMs + delayMs);
    // A failing packer keeps its pause, however many commits come.
    if (this.task.failure === undefined)
      this.task.wake(Math.max(STEP_MS, this.#dueMs.pack - this.#nowMs));
  }

  /** Takes the step that has been due for longest, so that none starves. */
  async #step(): Promise<number | undefined> {
    if (this.#isStopped) return undefined;
    const catalog = await this.#deps.catalogs.current(this.#deps.space);
    if (catalog.series === undefined) {
      void this.stop().then(this.#deps.onGone);
      return undefined;
    }
    const due = this.#dueMs;
    if (catalog.entry.options?.expireAfterSeconds === undefined) due.expire = Infinity;
    else if (catalog !== this.#catalog) due.expire = Math.min(due.expire, this.#nowMs + EXPIRY_MS);
    this.#catalog = catalog;
    const firstMs = Math.min(due.pack, due.sweep, due.expire);
    if (firstMs <= this.#nowMs)
      await this.#run(
        STEPS.find((kind) => due[kind] === firstMs)!,
        catalog,
      );
    const nextMs = Math.min(due.pack, due.sweep, due.expire);
    return nextMs === Infinity ? undefined : Math.max(STEP_MS, nextMs - this.#nowMs);
  }

  async #run(kind: (typeof STEPS)[number], catalog: Catalog): Promise<void> {
    // In the turn of the snapshot: each commit is in the snapshot, or is heard of after this.
    this.#dueMs[kind] = Infinity;
    const view = this.#deps.rows.view();
    let delayMs = 0; // after a failure, the task has its own pause
    try {
      if (kind === "pack") delayMs = await this.#pack(view, catalog.series!);
      else if (kind === "sweep") delayMs = await this.#sweep(view, catalog.series!);
      else delayMs = await this.#expire(view, catalog);
    } finally {
      view.close();
      this.#dueMs[kind] = Math.min(this.#dueMs[kind], this.#nowMs + delayMs);
    }
  }

  /** @returns When to do it again, as the other two do. */
  async #pack(view: RowView, series: Series): Promise<number> {
    const { gatherMs, quietMs } = this.#limits;
    const writer = this.#writer(view, series);
    this.#backlog.beginCount();
    const { rows, taken, rest, hasLocked, directory } = await this.#slice(view, series);
    const groups = new Map<number, Map<number, Point[]>>();
    const recent = this.#recentlyPacked();
    const shared = this.#deps.catalogs.sharedFor(series.space);
    for (const row of rows) {
      recent?.add(row.key, row.value, shared);
      addPoints(groups, series, row.value);
      writer.consume(row);
      const pause = this.#turns.wait();
      if (pause !== undefined) await pause;
    }
    for (const [window, bySeries] of groups)
      for (const [id, points] of bySeries) await writer.add({ window, series: id }, points);
    for (const mutation of directory) writer.mutations.push(mutation);
    this.#dueMs.sweep = Math.min(this.#dueMs.sweep, this.#nowMs + quietMs);
    if (!(await this.#commit(writer))) return BUSY_MS;
    // The backlog has also heard of the keys that this commit locked, and took them for new rows.
    this.#backlog.endCount({
      documents: rest.documents - taken.documents,
      bytes: rest.bytes - taken.bytes,
    });
    this.#dueMs.pack = Infinity;
    if (this.#isUrgent) return 0;
    return hasLocked || this.#backlog.amount.documents > 0 ? gatherMs : Infinity;
  }

  /** `undefined` if no transaction is open. One that begins later has the rows of this step in its snapshot. */
  #recentlyPacked(): RecentlyPacked | undefined {
    const { rows, catalogs } = this.#deps;
    if (rows.transactions.stats().open > 0) return catalogs.recentlyPacked;
    catalogs.recentlyPacked.clear();
    return undefined;
  }

  async #slice(view: RowView, series: Series): Promise<Slice> {
    const { slice, changingSeries } = this.#limits;
    const directory = new DirectoryWriter(view, series, this.#turns);
    const rows: Entry[] = [];
    let [taken, rest, hasLocked] = [NOTHING, NOTHING, false];
    for await (const row of this.#scan(view, pendingRange(series.space))) {
      const isFull = taken.documents >= slice.documents || taken.bytes >= slice.bytes;
      if (this.#isLocked(row.key)) hasLocked = true;
      else if (isFull || directory.changingCount >= changingSeries)
        rest = sum(rest, amountOf(row.key));
      else {
        taken = sum(taken, amountOf(row.key));
        rows.push(row);
        if (series.hasDirectory) await directory.add(row.value);
      }
    }
    return { rows, taken, rest, hasLocked, directory: await directory.mutations() };
  }

  async #sweep(view: RowView, series: Series): Promise<number> {
    const { quietMs } = this.#limits;
    const nowMs = this.#deps.rows.nowMs();
    const calendarMs = this.#deps.rows.calendarMs();
    const current = windowOf(series, calendarMs);
    this.#recentlyPacked(); // frees them once the writes have ended
    const writer = this.#writer(view, series);
    let [count, delayMs] = [0, Infinity];
    for await (const { key, version } of this.#scan(view, looseRange(series))) {
      const group = groupOfKey(key);
      if (group.window >= current) {
        delayMs = Math.min(delayMs, (current + 1) * series.windowMs - calendarMs, SWEEP_MS_MAX);
        break;
      }
      delayMs = quietMs;
      if (timestampToMs(version) > nowMs - quietMs) continue;
      await writer.add(group, []);
      if (++count < SWEPT_GROUPS_MAX && !writer.isSpent) continue;
      delayMs = 0;
      break;
    }
    return (await this.#commit(writer)) ? delayMs : BUSY_MS;
  }

  /** The buckets go into an appended row, as every removed point does, and the next packing drops that. */
  async #expire(view: RowView, catalog: Catalog): Promise<number> {
    const { rows, catalogs, hooks, expiry, space } = this.#deps;
    if (this.#nowMs - this.#expiredMs < (hooks.expiryPauseMs?.() ?? 0)) return EXPIRY_MS;
    const series = catalog.series!;
    const keptMs = 1000 * catalog.entry.options!.expireAfterSeconds!;
    const latestMs = expiry.nowMs() - keptMs;
    const range = bucketRange(series, windowOf(series, -Infinity), windowOf(series, latestMs) - 1);
    const [writer, appended] = [
      this.#writer(view, series),
      new AppendedRows({ space, rows, catalogs }),
    ];
    const { slice } = this.#limits;
    let [count, bytes] = [0, 0];
    for await (const row of this.#scan(view, range)) {
      if (this.#isLocked(row.key)) continue;
      writer.consume(row);
      const bucket = readBucketKey(series, row.key);
      const place = series.hasDirectory ? bucket : { earliestMs: 0, series: 0 };
      appended.add(Kind.EXPIRED, {
        timeMs: place.earliestMs,
        series: place.series,
        bytes: row.value,
      });
      count += bucket.count;
      bytes += row.value.length;
      if (2 * count >= slice.documents || 4 * bytes >= slice.bytes) break;
    }
    if (count === 0) {
      this.#expiredMs = this.#nowMs;
      await expiry.sleep(
        space,
        () => this.#wakeExpiry(),
        async () => (await this.#earliestEndMs(series)) + keptMs,
      );
      return Infinity;
    }
    writer.mutations.push(...appended.end());
    return (await this.#commit(writer, catalog)) ? 0 : BUSY_MS;
  }

  #wakeExpiry(): void {
    this.#dueMs.expire = Math.min(this.#dueMs.expire, this.#nowMs);
    if (this.task.failure === undefined) this.task.wake(STEP_MS);
  }

  /** The end of the earliest window that has a bucket; `Infinity` if none has. */
  async #earliestEndMs(series: Series): Promise<number> {
    const all = bucketRange(series, windowOf(series, -Infinity), windowOf(series, Infinity));
    for await (const [first] of this.#deps.rows.walk({ ...all, limit: 1 })) {
      if (first !== undefined) return (groupOfKey(first.key).window + 1) * series.windowMs;
    }
    return Infinity;
  }

  #writer(rows: RowView, series: Series): BucketWriter {
    const { backlogs } = this.#deps.catalogs;
    return new BucketWriter({
      rows,
      series,
      turns: this.#turns,
      bucketPoints: this.#limits.bucketPoints,
      isLocked: (key) => this.#isLocked(key),
      stamp: () => stampOf(backlogs.newKey(series.space, this.#limits.slice)),
    });
  }

  #isLocked(key: Uint8Array): boolean {
    return this.#deps.rows.transactions.isLocked(key);
  }

  async *#scan(view: RowView, range: KeyInterval): AsyncGenerator<Entry, void, undefined> {
    for await (const batch of view.scan(range)) {
      for (let at = 0; at < batch.count; at++) {
        yield { key: batch.key(at).slice(), value: batch.value(at), version: batch.version(at) };
        const pause = this.#turns.wait();
        if (pause !== undefined) await pause;
      }
    }
  }

  /**
   * @param basis The catalog that the mutations follow from, if its options matter.
   * @returns False if a row or that catalog has changed, or the time series is gone.
   */
  async #commit({ mutations, consumed }: BucketWriter, basis?: Catalog): Promise<boolean> {
    if (mutations.length === 0) return true;
    const { rows, catalogs, space } = this.#deps;
    const evaluate = async (): Promise<Evaluation> => {
      for (const { key, version } of consumed) {
        const reading = rows.readForWrite(key);
        if ((reading instanceof Promise ? await reading : reading)?.version !== version) return [];
        const pause = rows.budget.wait();
        if (pause !== undefined) await pause;
      }
      const catalog = await catalogs.current(space);
      const isValid = catalog.series !== undefined && catalog === (basis ?? catalog);
      return isValid ? { catalog, mutations } : [];
    };
    // New buckets need no locks. The row that `#expire` appends does, so that transactions and the backlog hear of it.
    const keys = (basis === undefined ? consumed : mutations).map(({ key }) => key);
    const call =
      keys.length > KEYS_AT_ONCE_MAX ? await rows.withLockKeys(UNORDERED, keys) : UNORDERED;
    return (await rows.write(keys, evaluate, undefined, call)) !== undefined;
  }
}

function limitsOf(hooks: TestHooks): Limits {
  return hooks.buggify("query.tiny-packs") ? TINY_LIMITS : LIMITS;
}

/** Adds the live points of an appended row to their groups, by window and series. */
function addPoints(groups: Map<number, Map<number, Point[]>>, of: Series, value: Uint8Array): void {
  for (const records = new Records(value); records.next();) {
    if (!records.isLive) continue;
    const window = windowOf(of, records.timeMs);
    let bySeries = groups.get(window);
    if (bySeries === undefined) groups.set(window, (bySeries = new Map()));
    const points = bySeries.get(records.series);
    if (points === undefined) bySeries.set(records.series, [records.point]);
    else points.push(records.point);
  }
}
