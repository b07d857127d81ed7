/** What it costs the event loop to hand a call to a thread, at least. */
const HANDING_MS = 0.02;
/** Copying from the system's memory is at least so fast. A long read that takes its time for that has not waited for the disk. */
const COPIED_BYTES_PER_MS: number = 2 << 20;
/** What fast calls may save up for slow ones. */
const CREDIT_MS_MAX = 5;
/** Once that is used up there is no call for so many times as long as the last one was too long. */
const PAUSE_FACTOR = 50;

/**
 * Decides whether a call may block the event loop: as long as this takes, in the mean, no longer than
 * handing the call to a thread would. That is so while the system has in its memory what is asked for.
 *
 * Each call earns what the thread would have cost, and pays what it took. With nothing left the calls pause, so
 * that a disk which is slow throughout is asked here for 2 % of the time.
 *
 * Node.js has no call that reads only what the kernel has cached (`RWF_NOWAIT`), so the time of the calls is the only
 * evidence. Pausing after each slow call does not work: on a busy machine most slow calls have only lost the processor, and up
 * to two thirds of all reads went to threads. A disk that hangs can stop the event loop in such a call.
 */
export class QuickCalls {
  #creditMs = CREDIT_MS_MAX;
  #pausedUntilMs = 0;

  /** @param nowMs Of `performance.now`. */
  mayBegin(nowMs: number): boolean {
    return nowMs >= this.#pausedUntilMs;
  }

  /** Notes how long a call took. */
  note(startMs: number, endMs: number, readBytes: number = 0): void {
    const creditMs =
      this.#creditMs + HANDING_MS + readBytes / COPIED_BYTES_PER_MS - (endMs - startMs);
    this.#creditMs = Math.min(Math.max(creditMs, 0), CREDIT_MS_MAX);
    if (creditMs < 0) this.#pausedUntilMs = endMs - creditMs * PAUSE_FACTOR;
  }
}
