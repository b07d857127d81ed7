/** The numbers of dropped indexes stay in the table. Beyond so many, counting begins anew. */
const INDEXES_MAX = 100_000;

/** How many queries have read each index in this process. */
export class IndexReads {
  /** When counting began, in milliseconds since 1970. */
  sinceMs: number;
  readonly #nowMs: () => number;
  /** By the space of the index, which is never used again. */
  readonly #counts = new Map<number, number>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
    this.sinceMs = nowMs();
  }

  add(space: number): void {
    if (this.#counts.size > INDEXES_MAX) {
      this.#counts.clear();
      this.sinceMs = this.#nowMs();
    }
    this.#counts.set(space, this.countOf(space) + 1);
  }

  countOf(space: number): number {
    return this.#counts.get(space) ?? 0;
  }
}
