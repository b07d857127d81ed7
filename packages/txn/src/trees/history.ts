/**
 * Keeps the recent past readable. The trees hold versions anyway, so history is one number, the floor: nothing is pruned
 * that a reader at or above the floor would see.
 *
 *   floor = max(base, publishedTs − window)
 *
 * 1. The floor is durable before anything is pruned, without a record of its own. The header of the page file has base and
 *    window, and the log has each commit before the pruning that this commit allows. Recovery therefore computes a floor
 *    that is at least as high as any that was used. So does the store that is restored from a hot copy.
 * 2. Without commits only the base can raise the floor. A checkpoint writes it first. It is not used while a copy is under
 *    way, because that copy has an earlier header and would get the pruning through the log.
 * 3. A store that has or had history makes a checkpoint before its first write, so the header always describes the trees.
 *    Older releases that run without history prune before that checkpoint. So the header names the log's epoch, and in a
 *    format that they can open it counts only if no later process has written to the log.
 * 4. The floor never moves back. A longer window, and history that is switched on, fill with time.
 * 5. The limit in bytes (history-limit.ts) shortens the window by raising the base, so rule 2 holds for it too.
 * 6. The header stores the window and the limit. An open that omits one of them keeps the stored value.
 *
 * Writes prune only their own leaves, and `Vacuum` remembers few places. So once enough writes have left the window, all
 * leaves are swept.
 *
 * Format: docs/formats/page.md.
 */
import { FIRST_FORMAT, FORMAT_25 } from "@kvs/codec/internal";
import { type Clock } from "@kvs/env";
import { type HeaderHistory, type PageFileHeader } from "@kvs/pager";
import { type Publisher } from "../log/publisher.ts";
import {
  TICKS_PER_MS,
  type Timestamp,
  type TimestampSource,
  timestampFromMs,
  timestampToMs,
} from "../base/timestamp.ts";

/** The maximum time for which a store can keep past versions, in milliseconds: one year. */
export const HISTORY_MS_MAX: number = 366 * 86_400_000;
/** Writes are worth a sweep from this share of the data on, so a sweep reads at most eight bytes for each that was written, */
const SWEEP_SHARE = 1 / 8;
/** and from this many bytes on. */
const SWEEP_BYTES_MIN: number = 64 << 10;
/** Sweeps, and checkpoints that only raise the base, come at most so often in one window. */
const STEPS_PER_WINDOW = 4;

/** Describes how far into the past a store can read. */
export interface KeptHistory {
  readonly windowMs: number;
  /** The oldest timestamp that `Store.snapshotAt` accepts. It never decreases. */
  readonly oldestTs: Timestamp;
  /** Whether the history is shorter than `windowMs` because it has reached its size limit. */
  readonly isShortened?: boolean;
}

export interface HistoryDependencies {
  readonly clock: Clock;
  readonly time: TimestampSource;
  /** It has the newest commit that recovery has found. */
  readonly publisher: Publisher;
  /** As it was found. */
  readonly header: PageFileHeader;
  /** The epoch in which this process writes the log: one more than the last that the log has. */
  readonly logEpoch: number;
  /** 0 if history is off. */
  readonly windowMs: number;
  /** The size limit that this open was given, if any. */
  readonly maxBytes: HeaderHistory["maxBytes"];
}

/** A sweep that is due when the horizon has reached `timestamp`. Later writes join it for a part of the window after `firstTs`. */
interface PlannedSweep {
  readonly firstTs: Timestamp;
  timestamp: Timestamp;
}

export class History {
  /** 0 if history is off. */
  readonly windowMs: number;
  /** The size limit. `undefined` if an older release kept history without recording its limit. */
  maxBytes: HeaderHistory["maxBytes"];
  readonly #deps: HistoryDependencies;
  readonly #windowTicks: number;
  /** In the order of their timestamps. */
  readonly #sweeps: PlannedSweep[] = [];
  #base: Timestamp;
  /** The base that the header has. */
  #durableBase: Timestamp;
  /** The horizon at which the latest sweep began. */
  #sweptTs: Timestamp;
  /** The writes that the planned and finished sweeps cover, as `planSweep` counts them. */
  #plannedBytes = 0;
  #oldestTs: Timestamp = 0;
  /** Rule 5: the window begins here or later. */
  #cutTs: Timestamp = 0;
  /** What `#nowMs` adds to the monotonic clock. */
  #offsetMs: number;

  constructor(deps: HistoryDependencies) {
    const { clock, time, header, publisher, logEpoch } = deps;
    const [stored, committedTs] = [header.history, publisher.publishedTs];
    this.#deps = deps;
    this.windowMs = deps.windowMs;
    this.maxBytes = deps.maxBytes ?? storedLimitOf(stored);
    this.#windowTicks = this.windowMs * TICKS_PER_MS;
    this.#offsetMs = time.nowMs() - clock.monotonicMs();
    const isValid = stored !== undefined && describesTrees(header, logEpoch);
    this.#base = isValid
      ? Math.max(stored.base, committedTs - stored.windowMs * TICKS_PER_MS)
      : committedTs;
    this.#durableBase = this.#base;
    this.#sweptTs = stored?.sweptTs ?? committedTs;
    // How much was written since is not known. Two sweeps, so that a process that lives less than a window gets to one.
    for (const timestamp of [this.#sweptTs + this.#windowTicks, committedTs]) {
      const isNeeded = timestamp > this.#sweptTs && timestamp <= committedTs;
      if (isNeeded) this.#sweeps.push({ firstTs: 0, timestamp });
    }
  }

  get isOn(): boolean {
    return this.windowMs > 0;
  }

  /** Every timestamp from here on can be read. It is `publishedTs` if history is off. */
  get floor(): Timestamp {
    const { publishedTs } = this.#deps.publisher;
    if (this.windowMs === 0) return publishedTs;
    return Math.min(publishedTs, Math.max(this.#base, publishedTs - this.#windowTicks));
  }

  /** The window ends by the clock, and not when its versions happen to be pruned, so that a refusal is predictable. */
  get kept(): KeptHistory | undefined {
    if (!this.isOn) return undefined;
    const startTs = timestampFromMs(this.#nowMs() - this.windowMs);
    this.#oldestTs = Math.max(this.#oldestTs, this.floor, startTs, this.#cutTs);
    return {
      windowMs: this.windowMs,
      oldestTs: this.#oldestTs,
      isShortened: this.#cutTs > startTs,
    };
  }

  get newestTs(): Timestamp {
    return this.#deps.publisher.publishedTs;
  }

  /** Rule 5. Earlier moments are refused at once. Their versions go after the next checkpoint, when no snapshot needs them. */
  shorten(oldestTs: Timestamp): void {
    const timestamp = Math.min(oldestTs, this.newestTs);
    this.#cutTs = Math.max(this.#cutTs, timestamp);
    while (this.isSweepDue(timestamp)) this.#sweeps.shift(); // the new sweep does their work
    this.#sweeps.unshift({ firstTs: 0, timestamp });
  }

  /** For the header of a checkpoint. After history was switched off, it stays there until the last sweep. */
  toHeader(): HeaderHistory | undefined {
    if (!this.isOn && this.#sweeps.length === 0) return undefined;
    const { windowMs } = this;
    return {
      base: this.#nextBase(),
      windowMs,
      sweptTs: this.#sweptTs,
      maxBytes: this.maxBytes,
      logEpoch: this.#deps.logEpoch,
    };
  }

  /** Both copies of the header have this. */
  noteDurable({ base }: HeaderHistory): void {
    this.#durableBase = Math.max(this.#durableBase, base);
  }

  /** Rule 2. Call it only while no copy is under way. */
  useDurableBase(): void {
    this.#base = this.#durableBase;
  }

  /** Whether the floor lags so far behind the clock that a checkpoint should raise it, if there is anything to prune. */
  get isFloorLate(): boolean {
    const [next, floor] = [this.#nextBase(), Math.max(this.floor, this.#durableBase)];
    if (next <= floor) return false;
    const isLast = next === this.#deps.publisher.publishedTs;
    return isLast || floor < this.#cutTs || next - floor >= this.#windowTicks / STEPS_PER_WINDOW;
  }

  get hasSweeps(): boolean {
    return this.#sweeps.length > 0;
  }

  /** @param writtenBytes About how much all writes since the open may have left behind. */
  planSweep(writtenBytes: number, dataBytes: number): void {
    const worthBytes = Math.max(SWEEP_BYTES_MIN, dataBytes * SWEEP_SHARE);
    if (!this.isOn || writtenBytes - this.#plannedBytes < worthBytes) return;
    this.#plannedBytes = writtenBytes;
    const [timestamp, last] = [this.#deps.publisher.publishedTs, this.#sweeps.at(-1)];
    const joins = last && timestamp - last.firstTs < this.#windowTicks / STEPS_PER_WINDOW;
    if (joins === true) last.timestamp = timestamp;
    else this.#sweeps.push({ firstTs: timestamp, timestamp });
  }

  isSweepDue(horizon: Timestamp): boolean {
    return (this.#sweeps[0]?.timestamp ?? Infinity) <= horizon;
  }

  /** All leaves were pruned, at this horizon or a later one. */
  noteSwept(horizon: Timestamp): void {
    this.#sweptTs = horizon;
    while (this.isSweepDue(horizon)) this.#sweeps.shift();
  }

  #nextBase(): Timestamp {
    const oldestTs = Math.min(this.kept?.oldestTs ?? Infinity, this.#deps.publisher.publishedTs);
    return Math.max(oldestTs, this.#durableBase);
  }

  /** Between commits the monotonic clock counts, so a wall clock that is wrong for a while destroys no history. */
  #nowMs(): number {
    const { clock, publisher, time } = this.#deps;
    const [monotonicMs, commitMs] = [clock.monotonicMs(), timestampToMs(publisher.publishedTs)];
    this.#offsetMs = Math.max(this.#offsetMs, commitMs - monotonicMs);
    return Math.min(monotonicMs + this.#offsetMs, Math.max(clock.wallMs(), time.nowMs()));
  }
}

/** Rule 3. Every release replaces a header that says "clean" before it changes a page. */
function describesTrees(header: PageFileHeader, logEpoch: number): boolean {
  const { isClean, format = FIRST_FORMAT, history } = header;
  return isClean || format >= FORMAT_25 || history?.logEpoch === logEpoch - 1;
}

function storedLimitOf(stored: HeaderHistory | undefined): HeaderHistory["maxBytes"] {
  return stored === undefined || stored.windowMs === 0 ? "auto" : stored.maxBytes;
}
