import { type Random, type ValueSource, createRandom } from "@kvs/env";

const FIRST_MS = Date.UTC(2025, 0, 1);

interface Counts {
  readonly updates: number;
  readonly ids: number;
  /** Forks between the first server and this one. Each has a stream of its own, so none repeats its fixtures' numbers. */
  readonly forks: number;
}

/**
 * Values that follow from a seed and from the order of commands. Only updates advance the time, by a millisecond each, so a
 * test that polls gets the same times however often it asks. Ids ascend, as those of one MongoDB server do.
 */
export class SeededValues implements ValueSource {
  random!: Random;
  readonly #seed: number;
  readonly #first: Counts;
  readonly #id: DataView;
  #updates = 0;
  #ids = 0;

  constructor(seed: number, first: Counts = { updates: 0, ids: 0, forks: 0 }) {
    this.#seed = seed;
    this.#first = first;
    this.#id = new DataView(createRandom(seed).fill(new Uint8Array(12)).buffer);
    this.reset();
  }

  nowMs(): number {
    return FIRST_MS + this.#updates;
  }

  nextMs(): number {
    return FIRST_MS + ++this.#updates;
  }

  /** Four bytes each of seconds, of the seed and of a counter. */
  nextObjectId(): Uint8Array {
    this.#id.setUint32(0, this.nowMs() / 1000);
    this.#id.setUint32(8, ++this.#ids);
    return new Uint8Array(this.#id.buffer.slice(0));
  }

  /** Another source, which continues from here. */
  fork(): SeededValues {
    const counts = { updates: this.#updates, ids: this.#ids, forks: this.#first.forks + 1 };
    return new SeededValues(this.#seed, counts);
  }

  /** Goes back to where it began. */
  reset(): void {
    ({ updates: this.#updates, ids: this.#ids } = this.#first);
    this.random = createRandom(this.#seed).split(`fork ${this.#first.forks}`);
  }
}
