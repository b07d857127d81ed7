/** Accumulators as expressions: they work on their arguments, or on the elements of their only one. */
import { Decimal128, type DocumentValue } from "@kvs/codec";
import { type NumberValue, asDouble, isNumber, toDouble } from "./arithmetic.ts";
import {
  DECIMAL_STEPS,
  type Evaluation,
  type Evaluator,
  type Value,
  isArray,
  isNullish,
} from "./evaluation.ts";
import { type Call, type Operator, type Operators, variadic } from "./operator.ts";
import { Sum } from "./sum.ts";

export const STATISTIC_OPERATORS: Operators = {
  $sum: accumulator((values, _call, run) => sumOf(values, run).total()),
  $avg: accumulator((values, _call, run) => sumOf(values, run).average()),
  $min: extreme(-1),
  $max: extreme(1),
  $stdDevPop: deviation(0),
  $stdDevSamp: deviation(1),
  $median: (call) => percentiles(call, false),
  $percentile: (call) => percentiles(call, true),
};

function accumulator(
  apply: (values: readonly Value[], call: Call, run: Evaluation) => Value,
): Operator {
  return variadic(0, Infinity, (list, call, run) => {
    const values = list.length === 1 && isArray(list[0]) ? list[0] : list;
    run.spend(values.length);
    return apply(values, call, run);
  });
}

function sumOf(values: readonly Value[], run: Evaluation): Sum {
  const sum = new Sum();
  for (const value of values) {
    if (value instanceof Decimal128) run.spend(DECIMAL_STEPS);
    if (isNumber(value)) sum.add(value);
  }
  return sum;
}

function extreme(sign: 1 | -1): Operator {
  return accumulator((values, call, run) => {
    let best: Value = null;
    for (const value of values) {
      if (isNullish(value)) continue;
      if (best === null || sign * call.compiler.compare(value, best, run) > 0) best = value;
    }
    return best;
  });
}

function deviation(lostDegrees: 0 | 1): Operator {
  return accumulator((values, _call, run) => {
    const spread = new Deviation(lostDegrees);
    for (const value of doublesOf(values, run)) spread.add(value);
    return spread.result();
  });
}

/** Source: Welford, "Note on a Method for Calculating Corrected Sums of Squares and Products" (1962). */
export class Deviation {
  readonly #lostDegrees: 0 | 1;
  #count = 0;
  #mean = 0;
  #squares = 0;

  constructor(lostDegrees: 0 | 1) {
    this.#lostDegrees = lostDegrees;
  }

  add(value: number): void {
    const delta = value - this.#mean;
    this.#count++;
    if (delta === 0) return;
    this.#mean += delta / this.#count;
    this.#squares += delta * (value - this.#mean);
  }

  result(): DocumentValue {
    const degrees = this.#count - this.#lostDegrees;
    return degrees > 0 ? asDouble(Math.sqrt(this.#squares / degrees)) : null;
  }

  save(): number[] {
    return [this.#count, this.#mean, this.#squares];
  }

  /** Adds the values of the deviation whose `save` gave this. Source: Chan, Golub and LeVeque, "Updating Formulae and a Pairwise Algorithm for Computing Sample Variances" (1979). */
  load(saved: readonly DocumentValue[]): void {
    const [count, mean, squares] = saved as [number, number, number];
    if (this.#count === 0) [this.#count, this.#mean, this.#squares] = [count, mean, squares];
    else if (count > 0) {
      const [delta, share] = [mean - this.#mean, count / (this.#count + count)];
      this.#squares += squares + delta * delta * this.#count * share;
      this.#mean += delta * share;
      this.#count += count;
    }
  }
}

function doublesOf(values: readonly Value[], run: Evaluation): number[] {
  return values.filter(isNumber).map((value) => {
    if (value instanceof Decimal128) run.spend(DECIMAL_STEPS);
    return toDouble(value);
  });
}

/** The method is called approximate; on one array MongoDB gives the exact element of that rank, and so does this. */
function percentiles(call: Call, isList: boolean): Evaluator {
  const { input, fractions } = percentileOptions(call, isList);
  call.compiler.addSteps(fractions.length);
  return (run) => {
    const value = input(run);
    const values = isArray(value) ? value : [value];
    run.spend(values.length * 4);
    const doubles = Float64Array.from(doublesOf(values, run));
    const sorted = isArray(value)
      ? doubles.filter((each) => !Number.isNaN(each)).toSorted()
      : doubles;
    const results = percentilesOf(sorted, fractions);
    return isList ? results : results[0];
  };
}

/** The checked arguments of `$percentile`, or else of `$median`. */
export function percentileOptions(
  call: Call,
  isList: boolean,
): { input: Evaluator; fractions: number[] } {
  const { input, method, p } = call.named(isList ? ["input", "method", "p"] : ["input", "method"]);
  if (call.compiler.constantOf(method)?.value !== "approximate") {
    throw call.malformed('"method" must be "approximate"', 2);
  }
  return {
    input,
    fractions: isList ? fractionsOf(call.compiler.constantOf(p)?.value, call) : [0.5],
  };
}

function fractionsOf(written: Value, call: Call): number[] {
  const problem = '"p" must be a non-empty constant array of numbers from 0 to 1';
  if (!isArray(written) || written.length === 0) throw call.malformed(problem, 7_750_301);
  if (written.every(isFraction)) return written.map(toDouble);
  throw call.malformed(problem, written.every(isNumber) ? 7_750_303 : 7_750_302);
}

export function percentilesOf(
  sorted: Pick<Float64Array, "length" | "at">,
  fractions: readonly number[],
): DocumentValue[] {
  return fractions.map((fraction) =>
    sorted.length === 0
      ? null
      : asDouble(sorted.at(Math.max(0, Math.ceil(sorted.length * fraction) - 1))!),
  );
}

function isFraction(value: DocumentValue): value is NumberValue {
  return isNumber(value) && toDouble(value) >= 0 && toDouble(value) <= 1;
}
