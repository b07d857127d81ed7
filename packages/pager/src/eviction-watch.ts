/** Reads are judged in windows of so many. */
const WINDOW_READS = 256;
/** With at most `FEW` slow reads in a window, the file counts as cached. With `MANY` it does not, and the window ends early. */
const SlowReads = { FEW: 4, MANY: 64 } as const;
/**
 * The least time between two reports grows from ten seconds to twelve hours. A load that changes between cached and other pages
 * of a large file looks like one eviction after another. The time is short again after twelve more hours without a report.
 */
const Pause = { FIRST_MS: 10_000, FACTOR: 4, LONGEST_MS: 43_200_000 } as const;

/**
 * Notices from the speed of reads that the operating system has evicted a file which it had cached, as it may in an idle night
 * or while another program reads much. Reads that stay slow tell of no eviction: that file does not fit.
 */
export class EvictionWatch {
  #reads = 0;
  #slowReads = 0;
  #wasCached = false;
  #pauseMs: number = Pause.FIRST_MS;
  #pausedUntilMs = -Infinity;

  /** Counts a read. @returns Whether reads that were fast have become slow, unless that was reported recently. */
  note(isSlow: boolean, nowMs: number): boolean {
    if (isSlow) this.#slowReads++;
    const isCold = this.#slowReads === SlowReads.MANY;
    if (++this.#reads < WINDOW_READS && !isCold) return false;
    this.#wasCached ||= this.#slowReads <= SlowReads.FEW;
    this.#reads = this.#slowReads = 0;
    if (!isCold || !this.#wasCached || nowMs < this.#pausedUntilMs) return false;
    this.#wasCached = false;
    if (nowMs - this.#pausedUntilMs > Pause.LONGEST_MS) this.#pauseMs = Pause.FIRST_MS;
    this.#pausedUntilMs = nowMs + this.#pauseMs;
    this.#pauseMs = Math.min(this.#pauseMs * Pause.FACTOR, Pause.LONGEST_MS);
    return true;
  }
}
