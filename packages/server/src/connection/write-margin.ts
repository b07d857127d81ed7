/** Every write stops this share of its timeout early, but by at most `maxMs`. */
const MARGIN = { share: 0.1, maxMs: 1000 } as const;
/** The extra margin for a backlog: a quarter of a core fails this many writes in this time. */
const BACKLOG_MARGIN = { requests: 512, ms: 400, maxShare: 0.4 } as const;

/**
 * Decides how long before its client's timeout a write stops, so that the client learns the outcome
 * in time. Failing thousands of writes takes time too, so the end of a connection's backlog stops
 * first, unless the backlog moves fast enough for the write to finish.
 */
export class WriteMargin {
  /** The peak of the requests in flight since about when the latest one arrived, and its time. */
  #peakCount = 0;
  #peakMs = 0;
  /** When the backlog began, and how many writes have succeeded since. */
  #backlogSinceMs = 0;
  #successCount = 0;

  /** Call it when a request begins, unless the request is urgent. */
  noteBegin(inFlightCount: number, arrivedMs: number, nowMs: number): void {
    const hasShrunk = inFlightCount < this.#peakCount;
    // A queued write must not get more time just because the writes before it were stopped.
    if (hasShrunk && arrivedMs <= this.#peakMs) return;
    this.#peakCount = inFlightCount;
    this.#peakMs = nowMs;
    if (inFlightCount >= BACKLOG_MARGIN.requests) return;
    this.#backlogSinceMs = nowMs;
    this.#successCount = 0;
  }

  noteSuccess(): void {
    this.#successCount++;
  }

  marginMs(timeoutMs: number, arrivedMs: number, nowMs: number): number {
    const baseMs = Math.min(timeoutMs * MARGIN.share, MARGIN.maxMs);
    const leftMs = arrivedMs + timeoutMs - baseMs - nowMs;
    const successesPerMs = this.#successCount / Math.max(1, nowMs - this.#backlogSinceMs);
    if (successesPerMs * leftMs >= this.#peakCount) return baseMs;
    const backlogMs = Math.floor(this.#peakCount / BACKLOG_MARGIN.requests) * BACKLOG_MARGIN.ms;
    return baseMs + Math.min(timeoutMs * BACKLOG_MARGIN.maxShare, backlogMs);
  }
}
