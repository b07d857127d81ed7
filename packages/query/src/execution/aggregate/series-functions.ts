/** The window functions that take a partition as a series of measurements. */
import { Decimal128, type DocumentValue, compareValues, isDate } from "@kvs/codec/internal";
import {
  type NumberValue,
  asDouble,
  exactLong,
  isNumber,
  minus,
  plus,
  quotient,
  times,
  toDecimal,
  toDouble,
} from "../../language/expression/arithmetic.ts";
import { UNITS } from "../../language/expression/calendar.ts";
import {
  type Evaluator,
  type Value,
  isArray,
  isNullish,
  isTruthy,
} from "../../language/expression/evaluation.ts";
import { type Call } from "../../language/expression/operator.ts";
import { Sum } from "../../language/expression/sum.ts";
import { type Fold, folding } from "./sliding-fold.ts";
import {
  type Context,
  type Partition,
  type WindowFunction,
  type WindowFunctions,
  boundsOf,
  checkPositional,
} from "./window-function.ts";

export const SERIES_FUNCTIONS: WindowFunctions = {
  $covariancePop: (call, context) => covariance(call, context, 0),
  $covarianceSamp: (call, context) => covariance(call, context, 1),
  $derivative: derivative,
  $integral: integral,
  $expMovingAvg: movingAverage,
  $linearFill: linearFill,
  $minMaxScaler: scaler,
};

function weighed(evaluate: Evaluator): Evaluator {
  return (run) => run.weigh(evaluate(run));
}

function covariance(call: Call, context: Context, lostDegrees: 0 | 1): WindowFunction {
  const bounds = boundsOf(context);
  return {
    input: weighed(call.compiler.compile(call.operand, call.at)),
    over: (partition) =>
      folding(partition, bounds, context.stage, () => new Covariance(partition, lostDegrees)),
  };
}

/**
 * The covariance of those inputs that are pairs of numbers. Other inputs are ignored.
 *
 * Source: Pébay, "Formulas for Robust, One-Pass Parallel Computation of Covariances" (2008).
 */
class Covariance implements Fold<DocumentValue> {
  readonly #partition: Partition;
  readonly #lostDegrees: 0 | 1;
  readonly #xs = new Sum();
  readonly #ys = new Sum();
  readonly #products = new Sum();
  #count = 0;
  /** The sum of the numbers that are infinite or NaN, which would spoil the means. */
  #special: NumberValue | undefined;

  constructor(partition: Partition, lostDegrees: 0 | 1) {
    this.#partition = partition;
    this.#lostDegrees = lostDegrees;
  }

  add(position: number): void {
    const pair = this.#partition.inputAt(position);
    const [x, y] = isArray(pair) && pair.length === 2 ? pair : [];
    if (!isNumber(x) || !isNumber(y)) return;
    if (!isFiniteNumber(x) || !isFiniteNumber(y)) {
      for (const each of [x, y])
        if (!isFiniteNumber(each)) this.#special = plus(this.#special ?? 0, each);
      return;
    }
    const fromOldMean = minus(x, (this.#xs.average() ?? 0) as NumberValue);
    this.#xs.add(x);
    this.#ys.add(y);
    this.#products.add(times(fromOldMean, minus(y, this.#ys.average() as NumberValue)));
    this.#count++;
  }

  append(later: Covariance): void {
    const [own, other] = [this.#count, later.#count];
    if (later.#special !== undefined) this.#special = plus(this.#special ?? 0, later.#special);
    if (own > 0 && other > 0) {
      const product = times(meanShift(this.#xs, later.#xs), meanShift(this.#ys, later.#ys));
      this.#products.add(quotient(times(times(product, own), other), own + other));
    }
    this.#xs.load(later.#xs.save());
    this.#ys.load(later.#ys.save());
    this.#products.load(later.#products.save());
    this.#count += other;
  }

  result(): DocumentValue {
    if (this.#count <= 1) return this.#count > this.#lostDegrees ? asDouble(0) : null;
    return this.#special ?? quotient(this.#products.total(), this.#count - this.#lostDegrees);
  }
}

function meanShift(from: Sum, to: Sum): NumberValue {
  return minus(to.average() as NumberValue, from.average() as NumberValue);
}

function isFiniteNumber(value: NumberValue): boolean {
  return value instanceof Decimal128
    ? value.toParts().kind === "finite"
    : Number.isFinite(toDouble(value));
}

/**
 * Reads the arguments of `$derivative` and `$integral`, which treat their input as a function of the `sortBy` field.
 */
function curveOf(
  call: Call,
  { sortBy }: Context,
): { input: Evaluator; unitMs: number | undefined } {
  const members = call.members(["input"], ["unit"]);
  if (sortBy.length !== 1)
    throw call.malformed(`${call.name} requires "sortBy" with exactly one field`, 9);
  const input = weighed(call.compile(members.get("input")!, "input"));
  if (!members.has("unit")) return { input, unitMs: undefined };
  const unit = UNITS.get(members.get("unit") as string);
  if (unit !== undefined && unit.months === 0) return { input, unitMs: unit.ms };
  throw call.malformed(
    '"unit" must be millisecond, second, minute, hour, day or week',
    unit === undefined ? 9 : 5_490_710,
  );
}

function numeric(value: Value): NumberValue | undefined {
  if (isDate(value)) return BigInt(value.getTime());
  return isNumber(value) ? value : undefined;
}

/**
 * Returns the `sortBy` value as a number. It must be a date if the function has a unit, and a number if it has none.
 *
 * @param codes MongoDB's error codes for three cases: a unit without a date, a date without a unit, and a value that is
 *   neither a date nor a number.
 */
function timeOf(
  call: Call,
  value: Value,
  unitMs: number | undefined,
  codes: readonly number[],
): NumberValue {
  if (unitMs === undefined ? isNumber(value) : isDate(value)) return numeric(value)!;
  if (unitMs !== undefined)
    throw call.needs('the "sortBy" value to be a date when "unit" is set', value, codes[0]);
  throw call.needs(
    'the "sortBy" value to be a number when "unit" is not set',
    value,
    codes[isDate(value) ? 1 : 2],
  );
}

function derivative(call: Call, context: Context): WindowFunction {
  const { input, unitMs } = curveOf(call, context);
  if (context.window === undefined) throw call.malformed('$derivative requires a "window"', 9);
  const bounds = boundsOf(context);
  const over =
    (partition: Partition) =>
    (position: number): Value => {
      const [from, to] = bounds(partition.rows, position);
      if (from >= to) return null;
      const [start, end] = [from, to - 1].map((at) =>
        timeOf(call, partition.rows[at]!.key[1], unitMs, [5_624_900, 5_624_901, 5_624_902]),
      );
      const [first, last] = [from, to - 1].map((at) => {
        const value = partition.inputAt(at);
        const number = numeric(value);
        if (number !== undefined) return number;
        throw call.needs("a number or a date", value, isNullish(value) ? 5_624_903 : 14);
      });
      const run = minus(end!, start!);
      if (!isTruthy(run)) return null;
      return quotient(minus(last!, first!), unitMs === undefined ? run : quotient(run, unitMs));
    };
  return { input, over };
}

/** Computes `$integral` by the trapezoidal rule. */
function integral(call: Call, context: Context): WindowFunction {
  const { input, unitMs } = curveOf(call, context);
  const bounds = boundsOf(context);
  const over = (partition: Partition): ((position: number) => Promise<Value>) => {
    const pointAt = (position: number): Point => {
      const [time, y] = [partition.rows[position]!.key[1], partition.inputAt(position)];
      if (!isNumber(y)) throw call.needs("a number", y, 5_423_900);
      const codes = [numeric(time) === undefined ? 5_423_900 : 5_423_901, 5_423_902, 5_423_900];
      return [timeOf(call, time, unitMs, codes), y];
    };
    return folding(partition, bounds, context.stage, () => new Area(pointAt, unitMs));
  };
  return { input, over };
}

type Point = readonly [x: NumberValue, y: NumberValue];

class Area implements Fold<DocumentValue> {
  readonly #pointAt: (position: number) => Point;
  readonly #unitMs: number | undefined;
  readonly #sum = new Sum();
  #first: Point | undefined;
  #last: Point | undefined;

  constructor(pointAt: (position: number) => Point, unitMs: number | undefined) {
    this.#pointAt = pointAt;
    this.#unitMs = unitMs;
  }

  add(position: number): void {
    this.#lineTo(this.#pointAt(position));
  }

  append(later: Area): void {
    if (later.#first === undefined) return;
    this.#lineTo(later.#first);
    this.#sum.load(later.#sum.save());
    this.#last = later.#last;
  }

  result(): DocumentValue {
    if (this.#last === undefined) return null;
    const total = this.#sum.total();
    return this.#unitMs === undefined ? total : quotient(total, this.#unitMs);
  }

  #lineTo(point: Point): void {
    const [[x, y], before] = [point, this.#last];
    if (before !== undefined)
      this.#sum.add(quotient(times(plus(before[1], y), minus(x, before[0])), 2));
    this.#first ??= point;
    this.#last = point;
  }
}

/** Computes `$expMovingAvg` in decimal arithmetic, as MongoDB does. */
function movingAverage(call: Call, context: Context): WindowFunction {
  checkPositional(call, context);
  const members = call.members(["input"], ["N", "alpha"]);
  const weight = weightOf(call, members);
  const rest = minus(1, weight);
  const over = (partition: Partition): ((position: number) => Value) => {
    let average: NumberValue | undefined;
    let isDecimal = false;
    return (position) => {
      const value = partition.inputAt(position);
      if (isNumber(value)) {
        isDecimal ||= value instanceof Decimal128;
        average =
          average === undefined
            ? toDecimal(value)
            : plus(times(value, weight), times(average, rest));
      }
      return average === undefined || isDecimal ? average : asDouble(toDouble(average));
    };
  };
  return { input: weighed(call.compile(members.get("input")!, "input")), over };
}

function weightOf(call: Call, members: ReadonlyMap<string, DocumentValue>): NumberValue {
  const [count = 0n, alpha] = [exactLong(members.get("N")), members.get("alpha")];
  if (members.size === 2 && count > 0n) return quotient(toDecimal(2), count + 1n);
  if (members.size === 2 && isNumber(alpha) && toDouble(alpha) > 0 && toDouble(alpha) < 1)
    return toDecimal(alpha);
  throw call.malformed(
    'specify either "N" (a positive integer) or "alpha" (a number between 0 and 1)',
    9,
  );
}

function linearFill(call: Call, context: Context): WindowFunction {
  checkPositional(call, context, false);
  if (context.sortBy.length !== 1)
    throw call.malformed('$linearFill requires "sortBy" with exactly one field', 605_001);
  const over = (partition: Partition): ((position: number) => Promise<Value>) => {
    const { rows } = partition;
    const xAt = (position: number): NumberValue => {
      const x = numeric(rows[position]!.key[1]);
      if (x === undefined)
        throw call.needs('a number or a date for "sortBy"', rows[position]!.key[1], 14);
      return x;
    };
    const yAt = (position: number): NumberValue | undefined => {
      const y = partition.inputAt(position);
      if (isNullish(y) || isNumber(y)) return y ?? undefined;
      throw call.needs("a number or null", y, 14);
    };
    let [before, after] = [-1, 0];
    return async (position) => {
      const [x, y] = [xAt(position), yAt(position)];
      if (position > 0 && compareValues(x, xAt(position - 1)) === 0)
        throw call.failed(
          'two documents in a partition have the same "sortBy" value; group them first',
          6_050_106,
        );
      if (y !== undefined) [before, after] = [position, position + 1];
      if (y !== undefined || before < 0) return y;
      for (; after < rows.length && yAt(after) === undefined; after++)
        if (after % 1024 === 0) await context.stage.run.wait();
      if (after === rows.length) return null;
      const slope = quotient(minus(yAt(after)!, yAt(before)!), minus(xAt(after), xAt(before)));
      return plus(times(slope, minus(x, xAt(before))), yAt(before)!);
    };
  };
  return { input: weighed(call.compiler.compile(call.operand, call.at)), over };
}

/** Maps the least input of the window to `min`, and the greatest to `max`. */
function scaler(call: Call, context: Context): WindowFunction {
  const { stage } = context;
  const members = call.members(["input"], ["min", "max"]);
  const [min, max] = [
    stage.constant(members.get("min") ?? 0, "min", 9),
    stage.constant(members.get("max") ?? 1, "max", 9),
  ];
  if (members.size === 2 || !isNumber(min) || !isNumber(max) || compareValues(min, max) >= 0)
    throw call.malformed(
      '"min" and "max" must be specified together, and must be numbers with "min" less than "max"',
      9,
    );
  const bounds = boundsOf(context, true);
  const over = (partition: Partition): ((position: number) => Promise<Value>) => {
    const numberAt = (position: number): NumberValue => {
      const value = partition.inputAt(position);
      if (!isNumber(value)) throw call.needs("a number", value, 10_487_001);
      return value;
    };
    const extremesAt = folding(partition, bounds, stage, () => new Extremes(numberAt));
    return async (position) => {
      const [least, greatest] = await extremesAt(position);
      if (compareValues(least, greatest) === 0) return min;
      const share = quotient(minus(numberAt(position), least), minus(greatest, least));
      return plus(times(share, minus(max, min)), min);
    };
  };
  return { input: weighed(call.compile(members.get("input")!, "input")), over };
}

class Extremes implements Fold<readonly [NumberValue, NumberValue]> {
  readonly #numberAt: (position: number) => NumberValue;
  #least: NumberValue | undefined;
  #greatest: NumberValue | undefined;

  constructor(numberAt: (position: number) => NumberValue) {
    this.#numberAt = numberAt;
  }

  add(position: number): void {
    this.#offer(this.#numberAt(position));
  }

  append(later: Extremes): void {
    for (const value of [later.#least, later.#greatest])
      if (value !== undefined) this.#offer(value);
  }

  result(): readonly [NumberValue, NumberValue] {
    return [this.#least ?? 0, this.#greatest ?? 0];
  }

  #offer(value: NumberValue): void {
    if (this.#least === undefined || compareValues(value, this.#least) < 0) this.#least = value;
    if (this.#greatest === undefined || compareValues(value, this.#greatest) > 0)
      this.#greatest = value;
  }
}
