import { newestFormat } from "@kvs/codec/internal";
import { type Environment } from "@kvs/env";

/** A stream reader asks its source once a second, and reconnects within a few. */
const REMEMBERED_MS = 10_000;

/**
 * Remembers whether a program with an older data format follows this node. A primary does not know the nodes of its
 * standby, and most of them follow another standby node. So each stream reader tells its source the newest format
 * that it and all its own readers know, and each member tells the leader.
 */
export class ReaderFormats {
  readonly #environment: Environment;
  readonly #storeFormat: () => number;
  #olderFormat = 0;
  #untilMs = -Infinity;

  constructor(environment: Environment, storeFormat: () => number) {
    this.#environment = environment;
    this.#storeFormat = storeFormat;
  }

  /** The newest format that this program and its recent readers all know. */
  get commonFormat(): number {
    const { clock, hooks } = this.#environment;
    const isRecent = clock.monotonicMs() < this.#untilMs;
    return isRecent && this.#holdsBack(this.#olderFormat) ? this.#olderFormat : newestFormat(hooks);
  }

  /** Records that a reader knows the formats up to this one. */
  note(format: number): void {
    if (!this.#holdsBack(format)) return;
    this.#olderFormat = Math.min(format, this.commonFormat);
    this.#untilMs = this.#environment.clock.monotonicMs() + REMEMBERED_MS;
  }

  /** Whether a reader holds back a raise. One below the store's format has already stopped. */
  #holdsBack(format: number): boolean {
    return format >= this.#storeFormat() && format < newestFormat(this.#environment.hooks);
  }
}
