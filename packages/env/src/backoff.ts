export interface BackoffLimits {
  readonly firstMs: number;
  readonly maxMs: number;
}

/**
 * A retry delay that doubles up to a limit. The caller adds any jitter and sets the timer, so both
 * come from its `Environment`.
 */
export class Backoff {
  /** The delay that `next` will return. */
  delayMs: number;
  readonly #limits: BackoffLimits;

  constructor(limits: BackoffLimits) {
    this.#limits = limits;
    this.delayMs = limits.firstMs;
  }

  /** Returns the current delay, and doubles it up to `maxMs`. A longer delay stays as it is. */
  next(maxMs: number = this.#limits.maxMs): number {
    const { delayMs } = this;
    if (delayMs < maxMs) this.delayMs = Math.min(2 * delayMs, maxMs);
    return delayMs;
  }

  reset(): void {
    this.delayMs = this.#limits.firstMs;
  }
}

/** The delay after `failures` failures, counted from 1, for a caller that counts them anyway. */
export function backoffDelayMs({ firstMs, maxMs }: BackoffLimits, failures: number): number {
  return Math.min(firstMs * 2 ** Math.min(failures - 1, 32), maxMs);
}
