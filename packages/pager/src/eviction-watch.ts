/** Reads are judged in windows of so many. */
const WINDOW_READS = 256;
/** The slow reads of a window: a few have only lost the processor, and many have waited for the disk. */
const SlowReads = { FEW: 4, MANY: 64 } as const;
/** A load that changes between cached and other pages looks like one eviction after another. */
const PAUSE_MS = 300_000;

/**
 * Notices from the speed of reads that the operating system has evicted a file which it had cached, as it may in an idle night
 * or while another program reads much. Reads that stay slow tell of no eviction: that file does not fit.
 */
export class EvictionWatch {
  #reads = 0;
  #slowReads = 0;
  #wasCached = false;
  #pausedUntilMs = -Infinity;

  /** Counts a read. @returns True once for each eviction. */
  note(isSlow: boolean, nowMs: number): boolean {
    if (isSlow) this.#slowReads++;
    const isCold = this.#slowReads === SlowReads.MANY;
    if (++this.#reads < WINDOW_READS && !isCold) return false;
    this.#wasCached ||= this.#slowReads <= SlowReads.FEW;
    this.#reads = this.#slowReads = 0;
    if (!isCold || !this.#wasCached || nowMs < this.#pausedUntilMs) return false;
    this.#wasCached = false;
    this.#pausedUntilMs = nowMs + PAUSE_MS;
    return true;
  }
}
