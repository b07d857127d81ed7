/**
 * Bounds a queue of contending callers in time. Every such queue has one: the waits for a lock, the
 * retries that reserve a key, and a `ContentionQueue`.
 *
 *   unmeasured ──(two windows)──▶ measured ──(refusals go on)──▶ overloaded
 *                                     ▲──(fewer callers arrive than are served)──┘
 *
 * 1. A caller is refused when it arrives, or never. Those that were admitted keep their order.
 * 2. A caller is refused if the queue's recent rate would not serve it before its deadline. So a
 *    burst that fits its deadlines succeeds completely, and a caller without a deadline always waits.
 * 3. An estimate can be far too high, as when quick callers queue behind a few slow ones. It counts
 *    only once callers have really waited for long.
 * 4. An overloaded queue admits callers only for a short wait. It serves just as many, and has no
 *    backlog to work off when the load falls.
 *
 * Source: rule 4 is the idea of Nichols & Jacobson, "Controlling Queue Delay" (2012).
 */
import { KvsError } from "./kvs-error.ts";
import { type Trace } from "./trace.ts";

/** The rate is measured in windows that have at least this length and this many served callers. */
const WINDOW = { ms: 500, servedCount: 8 } as const;
/** The estimate of the rate falls only to this share in one window, so that a stall refuses nobody. */
const RATE_DECAY = 0.8;
/** The wait may take this share of a caller's time. The rest is for its work, and for a falling rate. */
const WAIT_SHARE = 0.8;
/** Rule 3 needs a wait of `SHORT_WAIT_MS`, or of this share of the arriving caller's time. */
const WAITED_SHARE = 0.25;
/** The longest wait in an overloaded queue. */
const SHORT_WAIT_MS = 750;
/** Each window adds one to a score, or subtracts one. So a single window changes nothing. */
const OVERLOAD_SCORE = { from: 2, max: 4 } as const;
/**
 * An overload also ends when the rate has grown by this factor. Its cause was a slowdown then, and
 * refused callers that return at once would otherwise prolong it forever.
 */
const RECOVERED_FACTOR = 3;
/** In a closed loop, about as many callers arrive as are served. An overload has this many times more. */
const EXCESS_FACTOR = 1.2;
const LOG_EVERY_MS = 10_000;

/** The pace of one queue. Create it when callers begin to wait, and drop it when the queue is empty. */
export class QueuePace {
  readonly #trace: Trace;
  #window: { readonly startMs: number; arrived: number; served: number; refused: number };
  /** In callers per millisecond. */
  #rate = Infinity;
  /** The rate of the first window, which is no estimate by itself: a stall may have caused the queue. */
  #firstRate: number | undefined;
  #lastWaitMs = 0;
  #overloadScore = 0;
  #rateBeforeOverload = Infinity;
  #loggedMs = -Infinity;

  constructor(trace: Trace, nowMs: number) {
    this.#trace = trace;
    this.#window = { startMs: nowMs, arrived: 0, served: 0, refused: 0 };
  }

  /** Decides about a new caller that arrives behind `waitingCount` others. */
  admits(waitingCount: number, nowMs: number, deadlineMs: number): boolean {
    this.#window.arrived++;
    if (waitingCount / this.#rate <= this.#waitMsMax(deadlineMs - nowMs)) return true;
    this.#window.refused++;
    if (nowMs - this.#loggedMs >= LOG_EVERY_MS) this.#log(waitingCount, nowMs);
    return false;
  }

  #waitMsMax(leftMs: number): number {
    if (leftMs === Infinity) return Infinity;
    const waitMs = Math.max(0, WAIT_SHARE * leftMs);
    if (this.#overloadScore >= OVERLOAD_SCORE.from) return Math.min(waitMs, SHORT_WAIT_MS);
    return this.#lastWaitMs >= Math.min(SHORT_WAIT_MS, WAITED_SHARE * leftMs) ? waitMs : Infinity;
  }

  /** Call it when a caller that has waited since `sinceMs` gets its turn. */
  noteServed(sinceMs: number, nowMs: number): void {
    this.#lastWaitMs = nowMs - sinceMs;
    const served = ++this.#window.served;
    const { startMs, arrived, refused } = this.#window;
    if (served < WINDOW.servedCount || nowMs - startMs < WINDOW.ms) return;
    const previousRate = this.#rate;
    const windowRate = served / (nowMs - startMs);
    if (this.#firstRate === undefined) this.#firstRate = windowRate;
    else if (previousRate === Infinity) this.#rate = Math.max(windowRate, this.#firstRate);
    else this.#rate = Math.max(windowRate, RATE_DECAY * previousRate);
    this.#window = { startMs: nowMs, arrived: 0, served: 0, refused: 0 };
    // Refusals take time too, so the rate of a window that has some would be too low here.
    if (this.#overloadScore === 0) this.#rateBeforeOverload = previousRate;
    if (this.#rate > RECOVERED_FACTOR * this.#rateBeforeOverload) this.#overloadScore = 0;
    const score = this.#overloadScore + (refused > 0 && arrived > EXCESS_FACTOR * served ? 1 : -1);
    this.#overloadScore = Math.max(0, Math.min(score, OVERLOAD_SCORE.max));
  }

  #log(waitingCount: number, nowMs: number): void {
    this.#loggedMs = nowMs;
    const message =
      "overload: more writers contend for one key or collection than can be served, so the excess is refused";
    const fields = { waiting: waitingCount, served_per_s: Math.round(1000 * this.#rate) };
    this.#trace.event("warn", "env.queue", message, fields);
  }
}

/**
 * The error of a caller that a queue cannot serve in time. It is not retryable, because retries
 * would multiply the load.
 *
 * @param subject Ends the sentence "callers are ahead in the queue for …".
 */
export function crowdError(waitingCount: number, subject: string): KvsError {
  const message =
    `overload: ${waitingCount} other callers are ahead in the queue for ${subject}, so this call could not be ` +
    "served in time, and nothing was changed; retry under less load";
  const details = { waiting: waitingCount };
  return new KvsError("DEADLINE_EXCEEDED", message, { outcome: "none", details });
}
