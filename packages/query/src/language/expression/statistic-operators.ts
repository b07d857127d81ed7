/** Accumulators as expressions: they work on their arguments, or on the elements of their only one. */
import { Decimal128, type DocumentValue } from "@kvs/codec";
import {
  type NumberType,
  type NumberValue,
  asDouble,
  checkedLong,
  intOrLong,
  isInt,
  isNumber,
  numberType,
  toDecimal,
  toDouble,
} from "./arithmetic.ts";
import { addDecimals, divideDecimals, doubleToDecimal } from "./decimal.ts";
import {
  DECIMAL_STEPS,
  type Evaluation,
  type Evaluator,
  type Value,
  isArray,
  isNullish,
} from "./evaluation.ts";
import { type Call, type Operator, type Operators, variadic } from "./operator.ts";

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

/**
 * A sum that loses nothing of integers, and carries the rounding errors of doubles along.
 *
 * Source: Knuth, "The Art of Computer Programming", volume 2, §4.2.2, the exact error of a sum of two.
 */
export class Sum {
  #count = 0;
  #type: Exclude<NumberType, "decimal"> = "int";
  #high = 0;
  #low = 0;
  /** The sum of the terms that are infinite or NaN, which would spoil the error. */
  #special = 0;
  #decimals: Decimal128 | undefined;

  add(value: NumberValue): void {
    this.#count++;
    if (value instanceof Decimal128) {
      this.#decimals = addDecimals(this.#decimals ?? toDecimal(0), value);
    } else if (typeof value === "bigint") {
      if (this.#type === "int") this.#type = "long";
      const low = value % 0x1_0000_0000n;
      this.#addDouble(Number(low));
      this.#addDouble(Number(value - low));
    } else {
      if (numberType(value) === "double") this.#type = "double";
      this.#addDouble(toDouble(value));
    }
  }

  /** As `add`, for loops over columns. @param isDouble True if the value is a double although it may fit an int. */
  addNumber(value: number, isDouble: boolean): void {
    this.#count++;
    if (isDouble || !isInt(value)) this.#type = "double";
    this.#addDouble(value);
  }

  #addDouble(term: number): void {
    if (!Number.isFinite(term)) {
      this.#special += term;
      return;
    }
    // The error so far joins the term first, as in MongoDB: the last digit of the sum depends on it.
    const next = term + this.#low;
    const sum = this.#high + next;
    const taken = sum - this.#high;
    const left = this.#low - (next - term);
    if (Number.isFinite(sum)) this.#low = left + (this.#high - (sum - taken) + (next - taken));
    this.#high = sum;
  }

  save(): DocumentValue[] {
    return [this.#count, this.#type, this.#high, this.#low, this.#special, this.#decimals ?? null];
  }

  /** Adds the terms of the sum whose `save` gave this. */
  load(saved: readonly DocumentValue[]): void {
    const [count, type, high, low, special, decimals] = saved as [
      number,
      "int" | "long" | "double",
      number,
      number,
      number,
      Decimal128 | null,
    ];
    if (this.#count === 0) [this.#high, this.#low] = [high, low];
    else for (const term of [high, low]) this.#addDouble(term);
    this.#count += count;
    this.#special += special;
    if (this.#type === "int" || type === "double") this.#type = type;
    if (decimals !== null)
      this.#decimals =
        this.#decimals === undefined ? decimals : addDecimals(this.#decimals, decimals);
  }

  total(): NumberValue {
    if (this.#decimals !== undefined) return this.#asDecimal(this.#decimals);
    if (this.#type === "double") return asDouble(this.#asDouble());
    const exact = checkedLong(BigInt(this.#high) + BigInt(this.#low));
    if (exact === undefined) return this.#asDouble();
    return this.#type === "int" ? intOrLong(exact) : exact;
  }

  average(): DocumentValue {
    if (this.#count === 0) return null;
    if (this.#decimals === undefined) return asDouble(this.#asDouble() / this.#count);
    return divideDecimals(this.#asDecimal(this.#decimals), toDecimal(this.#count));
  }

  #asDouble(): number {
    return this.#special === 0 ? this.#high : this.#special;
  }

  #asDecimal(decimals: Decimal128): Decimal128 {
    const high = doubleToDecimal(this.#special === 0 ? this.#high : this.#special, 34);
    return addDecimals(decimals, addDecimals(high, doubleToDecimal(this.#low, 34)));
  }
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
