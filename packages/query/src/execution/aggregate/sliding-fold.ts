/** Computes a function for each window of a partition, in a time that does not grow with the width of the windows. */
import { type StageMemory } from "./pipeline-memory.ts";
import { type StageCall } from "./stage.ts";
import { type Bounds, type Partition } from "./window-function.ts";

/** A computation that takes the rows of a window in their order. */
export interface Fold<T> {
  add(position: number): unknown;
  /** Adds the rows of another fold, which directly follow the rows of this one. The other fold is not changed. */
  append(later: this): void;
  result(): T;
  /** How many values it holds, if that grows with its rows. */
  readonly size?: number;
}

/** A suffix is kept for every `STRIDE` rows. A window of up to twice as many rows is simply folded from scratch. */
const STRIDE = 32;
/**
 * The memory of a kept fold, and of each reference to a value in it. The values themselves are counted with the rows.
 */
const FOLD_BYTES = 512;
const VALUE_BYTES = 128;

/**
 * Returns a function that computes the result of the window at a position. It must be called with ascending positions.
 *
 * If a window has only grown at its end, the previous fold continues. Any other window would have to remove rows from
 * that fold. `$max` cannot do that, and a sum would keep the rounding error of a large number after the number has
 * left. So such a window is put together from parts:
 *
 *     from            middle                to
 *       | rest | suffix |        back        |
 *
 * `back` grows with the end of the windows. The suffixes are the folds of the last 32, 64, … rows before `middle`, each made
 * from the one before. Fewer than 32 rows are left to add. Once a window begins behind `middle`, its end becomes the new
 * `middle`. So each row enters one suffix and one `back`.
 *
 * Source: the two stacks in Tangwongsan, Hirzel and Schneider, "Low-Latency Sliding-Window Aggregation" (2017).
 */
export function folding<T>(
  { rows, memory }: Partition,
  bounds: Bounds,
  { run }: StageCall,
  start: () => Fold<T>,
): (position: number) => Promise<T> {
  const parts = new WindowParts(start, memory, () => run.wait());
  let [fold, first, next] = [start(), 0, 0];
  let result: T | undefined;
  return async (position) => {
    const [from, to] = bounds(rows, position);
    if (from !== first || to < next) {
      const joined = to - from > 2 * STRIDE ? await parts.foldOf(from, to) : undefined;
      [fold, first, next, result] = [joined ?? start(), from, joined ? to : from, undefined];
    }
    for (; next < to; next++) {
      fold.add(next);
      result = undefined;
      if (next % 64 === 63) await run.wait();
    }
    return (result ??= fold.result());
  };
}

class WindowParts<T> {
  readonly #start: () => Fold<T>;
  readonly #memory: StageMemory;
  readonly #wait: () => Promise<void> | undefined;
  /** The fold at index `n` covers the last `(n + 1) * STRIDE` rows before `#middle`. */
  #suffixes: Fold<T>[] = [];
  #suffixBytes = 0;
  #middle = -1;
  /** The fold of the rows from `#middle` to `#end`. */
  #back: Fold<T> | undefined;
  #end = -1;

  constructor(start: () => Fold<T>, memory: StageMemory, wait: () => Promise<void> | undefined) {
    this.#start = start;
    this.#memory = memory;
    this.#wait = wait;
  }

  /** A new fold of these rows. */
  async foldOf(from: number, to: number): Promise<Fold<T>> {
    if (from > this.#middle || to < this.#end) await this.#divide(from, to);
    await this.#addRows(this.#back!, this.#end, to);
    this.#end = to;
    const count = Math.min(Math.floor((this.#middle - from) / STRIDE), this.#suffixes.length);
    const fold = this.#start();
    await this.#addRows(fold, from, this.#middle - count * STRIDE);
    if (count > 0) fold.append(this.#suffixes[count - 1]!);
    fold.append(this.#back!);
    return fold;
  }

  /**
   * Moves `#middle` to the end of a window, and builds as many of its suffixes as fit in memory. Rows that no suffix
   * covers are added one by one for each window.
   */
  async #divide(from: number, to: number): Promise<void> {
    this.#memory.add(-this.#suffixBytes);
    [this.#suffixes, this.#suffixBytes] = [[], 0];
    [this.#middle, this.#end, this.#back] = [to, to, this.#start()];
    for (let first = to - STRIDE; first >= from; first -= STRIDE) {
      const [suffix, shorter] = [this.#start(), this.#suffixes.at(-1)];
      await this.#addRows(suffix, first, first + STRIDE);
      if (shorter !== undefined) suffix.append(shorter);
      const bytes = FOLD_BYTES + (suffix.size ?? 0) * VALUE_BYTES;
      if (!this.#memory.tryAdd(bytes)) return;
      this.#suffixBytes += bytes;
      this.#suffixes.push(suffix);
    }
  }

  async #addRows(fold: Fold<T>, from: number, to: number): Promise<void> {
    for (let position = from; position < to; position++) {
      fold.add(position);
      if (position % STRIDE === 0) await this.#wait();
    }
  }
}
