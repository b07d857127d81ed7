/**
 * Bounds what ruled callers store. The rate limiter sees only the bytes that are sent, and an update
 * of 200 bytes can store megabytes.
 *
 * 1. A commit waits until the caller's earlier commits are paid for at its byte rate.
 * 2. A commit that may store more is refused if it would exceed the caller's limit for the UTC day.
 *    Deletes always pass, and do not count towards that limit.
 * 3. A commit is charged before it begins, so that concurrent commits cannot pass a limit together.
 *    It is refunded if it fails without effect.
 * 4. The counts are in memory. They outlast a caller's connections, but not the node's process.
 */
import { type CancelSignal, type Clock, type KvsError, isKvsError, sleep } from "@kvs/env";
import { formatSize } from "@kvs/env/internal";
import { type Principal, protocolError } from "@kvs/protocol/internal";
import { Bucket } from "../base/usage.ts";
import { type RuledLimits } from "./ruled-limits.ts";

const DAY_MS = 86_400_000;
/** The callers whose daily bytes are counted, in some 15 MB. Beyond it, the half that stored least is forgotten. */
const DAILY_WRITERS_MAX = 100_000;

export interface Writer {
  /** The same for all connections of one caller. */
  readonly key: string;
  readonly principal: Principal;
}

interface Write {
  readonly bytes: number;
  /** False if the commit only deletes. */
  readonly isGrowing: boolean;
  readonly kill: CancelSignal | undefined;
}

export class WriteBudgets {
  readonly #clock: Clock;
  readonly #limits: RuledLimits;
  readonly #accountRateOf: (principal: Principal) => number | undefined;
  /** The callers that have not yet paid for all their commits. */
  readonly #rates = new Map<string, Bucket>();
  /** What each caller has stored on `#day`, which counts the days since 1970. */
  #dailyBytes = new Map<string, number>();
  #day = 0;

  /** @param accountRateOf The byte rate that is set on a caller's account, if one is. */
  constructor(
    clock: Clock,
    limits: RuledLimits,
    accountRateOf: (principal: Principal) => number | undefined,
  ) {
    this.#clock = clock;
    this.#limits = limits;
    this.#accountRateOf = accountRateOf;
  }

  /** As `RequestContext.chargeCommit`. */
  async charge<T>(writer: Writer, write: Write, commit: () => Promise<T>): Promise<T> {
    const refundDay = write.isGrowing ? this.#chargeDay(writer.key, write.bytes) : undefined;
    const rate = this.#accountRateOf(writer.principal) ?? this.#limits.bytesPerSecond;
    const bucket = this.#rates.get(writer.key) ?? new Bucket();
    this.#rates.set(writer.key, bucket);
    const nowMs = this.#clock.monotonicMs();
    const waitMs = bucket.waitMs(rate, nowMs);
    bucket.take(write.bytes, rate, nowMs);
    try {
      if (waitMs > 0) await sleep(this.#clock, Math.ceil(waitMs), write.kill);
      return await commit();
    } catch (error) {
      if (isKvsError(error) && error.outcome === "none") {
        bucket.take(-write.bytes, rate, this.#clock.monotonicMs());
        refundDay?.();
      }
      throw error;
    }
  }

  /** Forgets the callers that have paid for all their commits. Called a few times a second. */
  sweep(nowMs: number): void {
    for (const [key, bucket] of this.#rates) if (bucket.isFull(nowMs)) this.#rates.delete(key);
  }

  /** Rule 2. @returns What takes the charge back. @throws {KvsError} `QUOTA_EXCEEDED`. */
  #chargeDay(key: string, bytes: number): (() => void) | undefined {
    const { writeBytesPerDay: max = 0 } = this.#limits;
    if (max === 0) return undefined;
    const day = Math.floor(this.#clock.wallMs() / DAY_MS);
    if (day !== this.#day) this.#dailyBytes = new Map();
    this.#day = day;
    const counts = this.#dailyBytes;
    const storedBytes = counts.get(key) ?? 0;
    if (storedBytes + bytes > max) throw dailyLimitError({ storedBytes, bytes, max }, day);
    if (counts.size >= DAILY_WRITERS_MAX) forgetSmallerHalf(counts);
    counts.set(key, storedBytes + bytes);
    return () => void counts.set(key, Math.max(0, (counts.get(key) ?? 0) - bytes));
  }
}

function forgetSmallerHalf(counts: Map<string, number>): void {
  const medianBytes = Float64Array.from(counts.values()).toSorted()[counts.size >> 1]!;
  for (const [key, bytes] of counts) if (bytes <= medianBytes) counts.delete(key);
}

function dailyLimitError(
  { storedBytes, bytes, max }: Readonly<Record<"storedBytes" | "bytes" | "max", number>>,
  day: number,
): KvsError {
  const message =
    `a caller subject to rules can write at most ${formatSize(max)} per day, but this caller ` +
    `has written ${formatSize(storedBytes)} and this write adds ${formatSize(bytes)}; ` +
    "try again after midnight UTC, or raise limits.ruled.write_per_day";
  const details = { storedBytes, max, resetAtMs: (day + 1) * DAY_MS };
  return protocolError("QUOTA_EXCEEDED", message, { outcome: "none", details });
}
