import { type Clock } from "@kvs/env";

/** A sample covers at least this much work, so that the overhead of one short batch is not a pace. */
const SAMPLE_MS = 50;

/**
 * Measures how fast this node applies batches, in milliseconds per byte. The pace can change a
 * thousandfold from one moment to the next, as when a volume is throttled, so it is not averaged.
 */
export class ApplyPace {
  readonly #clock: Clock;
  /** When the running call of `StoreMachine.apply` began. */
  #beganMs: number | undefined;
  #sampleMs = 0;
  #sampleBytes = 0;
  #msPerByte = 0;
  #previousMsPerByte = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** How long the entries that are being applied have taken so far. */
  get runningMs(): number {
    return this.#beganMs === undefined ? 0 : this.#clock.monotonicMs() - this.#beganMs;
  }

  /** The time to apply batches of this length, at the latest pace. */
  expectedMs(bytes: number): number {
    return bytes * this.#msPerByte;
  }

  /** Like `expectedMs`, at the faster of the last two samples. It ignores a single pause. */
  sustainedMs(bytes: number): number {
    return bytes * Math.min(this.#msPerByte, this.#previousMsPerByte);
  }

  begin(): void {
    this.#beganMs = this.#clock.monotonicMs();
  }

  /** @param bytes The total length of the batches that were applied since `begin`. */
  end(bytes: number): void {
    const tookMs = this.runningMs;
    this.#beganMs = undefined;
    if (bytes === 0) return;
    this.#sampleMs += tookMs;
    this.#sampleBytes += bytes;
    // Expected time counts too. Otherwise a disk that is fast again would take long to fill a sample.
    if (Math.max(this.#sampleMs, this.expectedMs(this.#sampleBytes)) < SAMPLE_MS) return;
    this.#previousMsPerByte = this.#msPerByte;
    this.#msPerByte = this.#sampleMs / this.#sampleBytes;
    this.#sampleMs = 0;
    this.#sampleBytes = 0;
  }
}
