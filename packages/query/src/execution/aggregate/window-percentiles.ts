/** `$median` and `$percentile` over windows. A fold would sort the numbers of each window again. */
import { isNumber, toDouble } from "../../language/expression/arithmetic.ts";
import { type Value } from "../../language/expression/evaluation.ts";
import { type Call } from "../../language/expression/operator.ts";
import { percentileOptions, percentilesOf } from "../../language/expression/statistic-operators.ts";
import { firstIndex } from "./accumulators.ts";
import { type Context, type Partition, type WindowFunction, boundsOf } from "./window-function.ts";

export function windowPercentiles(call: Call, context: Context): WindowFunction {
  const isList = call.name === "$percentile";
  const { input, fractions } = percentileOptions(call, isList);
  const bounds = boundsOf(context);
  const over = (partition: Partition): ((position: number) => Promise<Value>) => {
    const numbers = Float64Array.from(partition.rows, (_, position) => {
      const value = partition.inputAt(position);
      return isNumber(value) ? toDouble(value) : Number.NaN;
    });
    const window = new RankedNumbers(numbers);
    const change = async (from: number, to: number, by: 1 | -1): Promise<void> => {
      for (let position = from; position < to; position++) {
        window.change(numbers[position]!, by);
        if (position % 256 === 255) await context.stage.run.wait();
      }
    };
    let [first, end] = [0, 0];
    return async (position) => {
      const [from, last] = bounds(partition.rows, position);
      const to = Math.max(from, last);
      await (to > end ? change(end, to, 1) : change(to, end, -1));
      await (from > first ? change(first, from, -1) : change(from, first, 1));
      [first, end] = [from, to];
      const results = percentilesOf(window, fractions);
      return isList ? results : results[0];
    };
  };
  return { input: (run) => run.weigh(input(run)), over };
}

/**
 * The numbers of the current window, which can be read by rank. Adding, removing and reading take logarithmic time.
 *
 * Source: Fenwick, "A New Data Structure for Cumulative Frequency Tables" (1994).
 */
class RankedNumbers {
  length = 0;
  /** All numbers of the partition. */
  readonly #sorted: Float64Array;
  /**
   * A Fenwick tree. Entry `n` covers the `n & -n` sorted numbers that end with the `n`th, and counts how many of them
   * are in the window. Equal numbers are all counted at the position of the first.
   */
  readonly #counts: Int32Array;

  constructor(all: Float64Array) {
    this.#sorted = all.filter((number) => !Number.isNaN(number)).toSorted();
    this.#counts = new Int32Array(this.#sorted.length + 1);
  }

  /** Adds or removes a number. NaN does not count. */
  change(number: number, by: 1 | -1): void {
    if (Number.isNaN(number)) return;
    const [sorted, counts] = [this.#sorted, this.#counts];
    // -0 is sorted before 0.
    const place = firstIndex(
      sorted.length,
      (at) => sorted[at]! > number || (sorted[at] === number && 1 / sorted[at] >= 1 / number),
    );
    for (let at = place + 1; at < counts.length; at += at & -at) counts[at]! += by;
    this.length += by;
  }

  at(rank: number): number {
    const counts = this.#counts;
    let [place, left] = [0, rank];
    for (let step = 1 << (31 - Math.clz32(counts.length)); step > 0; step >>>= 1) {
      if (place + step >= counts.length || counts[place + step]! > left) continue;
      place += step;
      left -= counts[place]!;
    }
    return this.#sorted[place]!;
  }
}
