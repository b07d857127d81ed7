import { type Wal, type WalRetention } from "@kvs/wal";

/**
 * Keeps the log from being cut while a copy reads it. A hold must be a claim on the log itself, because the log finishes an
 * earlier truncation later if a full disk or the archive has delayed it.
 */
export class LogHolds {
  readonly #wal: Wal;
  readonly #retentions = new Set<WalRetention>();
  #count = 0;

  constructor(wal: Wal) {
    this.#wal = wal;
  }

  /** Whether anybody holds the log. */
  get isHeld(): boolean {
    return this.#retentions.size > 0;
  }

  /**
   * Keeps the log from `position` on.
   *
   * @returns What lets it go. A second call does nothing.
   */
  hold(position: number): () => void {
    const retention = this.#wal.retain(`copy ${++this.#count}`, position);
    this.#retentions.add(retention);
    return () => {
      retention.release();
      this.#retentions.delete(retention);
    };
  }
}
