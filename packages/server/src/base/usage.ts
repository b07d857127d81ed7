/** Callers without connections whose use is remembered, so that a new connection does not wipe out a debt. */
export const RESTING_MAX = 10_000;

/**
 * A token bucket that holds one second's worth and can go into debt. Whatever is asked for passes as soon as one token
 * is there, so a request of any size gets through, and those after it wait for as long as it has overdrawn.
 *
 * The rate comes with each call, because an account's limits may change at any time. A rate of 0 is no limit.
 */
export class Bucket {
  #used = 0;
  #atMs = 0;
  #perSecond = 0;

  /** The time until there is a token; 0 if there is one. */
  waitMs(perSecond: number, nowMs: number): number {
    if (perSecond === 0) return 0;
    this.#refill(perSecond, nowMs);
    return Math.max(0, ((this.#used + 1 - perSecond) * 1000) / perSecond);
  }

  /** @param tokens Negative to give some back. */
  take(tokens: number, perSecond: number, nowMs: number): void {
    if (perSecond === 0) return;
    this.#refill(perSecond, nowMs);
    this.#used = Math.max(0, this.#used + tokens);
  }

  isFull(nowMs: number): boolean {
    this.#refill(this.#perSecond, nowMs);
    return this.#used === 0;
  }

  #refill(perSecond: number, nowMs: number): void {
    const gained = (Math.max(0, nowMs - this.#atMs) * this.#perSecond) / 1000;
    this.#used = Math.max(0, this.#used - gained);
    // What was within a higher limit is no debt under a lower one.
    if (perSecond < this.#perSecond) this.#used *= perSecond / this.#perSecond;
    this.#atMs = Math.max(this.#atMs, nowMs);
    this.#perSecond = perSecond;
  }
}

/** What one caller or address has used of this node. */
export class Usage {
  readonly requests: Bucket = new Bucket();
  readonly bytes: Bucket = new Bucket();
  /** Those that hold it, from `enter` to `leave`. */
  holders = 0;
}

/**
 * Usage by name. Entries with holders are bounded by the server's connections. Of the others, the `RESTING_MAX` latest
 * are kept.
 */
export class UsageTable {
  readonly #held = new Map<string, Usage>();
  readonly #resting = new Map<string, Usage>();

  get size(): number {
    return this.#held.size + this.#resting.size;
  }

  enter(name: string): Usage {
    const usage = this.#held.get(name) ?? this.#resting.get(name) ?? new Usage();
    this.#resting.delete(name);
    this.#held.set(name, usage);
    usage.holders++;
    return usage;
  }

  leave(name: string, nowMs: number): void {
    const usage = this.#held.get(name)!;
    if (--usage.holders > 0) return;
    this.#held.delete(name);
    if (usage.requests.isFull(nowMs) && usage.bytes.isFull(nowMs)) return;
    this.#resting.set(name, usage);
    if (this.#resting.size > RESTING_MAX) this.#resting.delete(this.#resting.keys().next().value!);
  }
}
