/** Operators of arithmetic, trigonometry and bits. */
import { Decimal128, compareValues, isDate } from "@kvs/codec/internal";
import {
  type NumberValue,
  asDouble,
  checkedLong,
  intOrLong,
  isInt,
  isNumber,
  minus,
  multiplyNumbers,
  numberType,
  plus,
  quotient,
  roundDouble,
  roundedLong,
  toBigInt,
  toDecimal,
  toDouble,
  widerType,
} from "./arithmetic.ts";
import { checkedDate } from "./calendar.ts";
import {
  DECIMAL_FUNCTION_STEPS,
  type DecimalFunction,
  decimalAtan2,
  decimalFunction,
  decimalPower,
} from "./decimal-functions.ts";
import {
  type Rounding,
  decimalNaN,
  decimalRemainder,
  decimalSquareRoot,
  divideDecimals,
  doubleToDecimal,
  multiplyDecimals,
  quantize,
  withAllDigits,
  withSign,
} from "./decimal.ts";
import {
  DECIMAL_STEPS,
  type Evaluation,
  type Evaluator,
  type Value,
  isNullish,
  isTruthy,
} from "./evaluation.ts";
import {
  type Call,
  type Operator,
  type Operators,
  binary,
  unaryOrNull,
  variadic,
} from "./operator.ts";

/** The arguments that a function is defined for. NaN always is one, and gives NaN. */
interface Domain {
  readonly words: string;
  readonly mongoCode: number;
  has(value: NumberValue): boolean;
}

const POSITIVE: Domain = {
  words: "a positive number",
  mongoCode: 28_766,
  has: (x) => compareValues(x, 0) > 0,
};
const FINITE: Domain = {
  words: "a finite number",
  mongoCode: 50_989,
  has: (x) => compareValues(x, -Infinity) > 0 && compareValues(x, Infinity) < 0,
};
const UNIT: Domain = {
  words: "a number from -1 to 1",
  mongoCode: 50_989,
  has: (x) => compareValues(x, -1) >= 0 && compareValues(x, 1) <= 0,
};
const FROM_ONE: Domain = {
  words: "a number of at least 1",
  mongoCode: 50_989,
  has: (x) => compareValues(x, 1) >= 0,
};

export const NUMBER_OPERATORS: Operators = {
  $add: add,
  $subtract: binary(subtract),
  $multiply: multiply,
  $divide: ofTwoNumbers(divide, [14, 14]),
  $mod: ofTwoNumbers(remainder, [16_611, 16_611]),
  $pow: ofTwoNumbers(power, [28_762, 28_763]),
  $log: ofTwoNumbers(logarithm, [28_756, 28_757]),
  $atan2: ofTwoNumbers(atan2, [51_044, 51_045]),
  $abs: ofNumber(absolute),
  $ceil: ofNumber((value) => toWhole(value, "ceiling")),
  $floor: ofNumber((value) => toWhole(value, "floor")),
  $round: toPlace("even"),
  $trunc: toPlace("zero"),
  $sqrt: ofNumber(squareRoot),
  $exp: real("exp", Math.exp),
  $ln: real("ln", Math.log, POSITIVE),
  $log10: real("log10", Math.log10, { ...POSITIVE, mongoCode: 28_761 }),
  $sin: real("sin", Math.sin, FINITE),
  $cos: real("cos", Math.cos, FINITE),
  $tan: real("tan", Math.tan, FINITE),
  $asin: real("asin", Math.asin, UNIT),
  $acos: real("acos", Math.acos, UNIT),
  $atan: real("atan", Math.atan),
  $sinh: real("sinh", Math.sinh),
  $cosh: real("cosh", Math.cosh),
  $tanh: real("tanh", Math.tanh),
  $asinh: real("asinh", Math.asinh),
  $acosh: real("acosh", Math.acosh, FROM_ONE),
  $atanh: real("atanh", Math.atanh, UNIT),
  $degreesToRadians: scaled(Math.PI / 180, "0.01745329251994329576923690768488613"),
  $radiansToDegrees: scaled(180 / Math.PI, "57.29577951308232087679815481410517"),
  $bitAnd: bitwise(-1n, (left, right) => left & right),
  $bitOr: bitwise(0n, (left, right) => left | right),
  $bitXor: bitwise(0n, (left, right) => left ^ right),
  $bitNot: ofNumber((value, call) => ~integer(value, call)),
  $rand: random,
  $sigmoid: sigmoid,
};

/** The value, which must be a number; a decimal is paid for. */
export function numberOf(value: Value, call: Call, run: Evaluation, mongoCode = 14): NumberValue {
  if (typeof value === "number") return value;
  if (!isNumber(value)) throw call.needs("a number", value, mongoCode);
  if (value instanceof Decimal128) run.spend(DECIMAL_STEPS);
  return value;
}

function ofNumber(apply: (value: NumberValue, call: Call, run: Evaluation) => Value): Operator {
  return unaryOrNull((value, call, run) => {
    return apply(numberOf(value, call, run, 28_765), call, run);
  });
}

function ofTwoNumbers(
  apply: (left: NumberValue, right: NumberValue, call: Call, run: Evaluation) => Value,
  [leftCode, rightCode]: readonly [number, number],
): Operator {
  return binary((left, right, call, run) =>
    isNullish(left) || isNullish(right)
      ? null
      : apply(
          numberOf(left, call, run, leftCode),
          numberOf(right, call, run, rightCode),
          call,
          run,
        ),
  );
}

function add(call: Call): Evaluator {
  const terms = call.list();
  return (run) => {
    let sum: NumberValue = 0;
    let dateMs: bigint | undefined;
    for (const term of terms) {
      const value = term(run);
      if (isNullish(value)) return null;
      if (isDate(value)) {
        if (dateMs !== undefined)
          throw call.failed(
            "cannot add two dates; add a number of milliseconds to a date instead",
            16_612,
          );
        dateMs = wholeMs(sum, call) + BigInt(value.getTime());
      } else if (dateMs === undefined) {
        const number = numberOf(value, call, run);
        if (sum instanceof Decimal128) run.spend(DECIMAL_STEPS);
        sum = plus(sum, number);
      } else {
        dateMs += wholeMs(numberOf(value, call, run), call);
      }
    }
    return dateMs === undefined ? sum : checkedDate(Number(dateMs), call);
  };
}

function wholeMs(value: NumberValue, call: Call): bigint {
  const ms = roundedLong(value, value instanceof Decimal128 ? "even" : "away");
  if (ms === undefined)
    throw call.needs("a number of milliseconds within the range of dates", value, 15);
  return ms;
}

function subtract(left: Value, right: Value, call: Call, run: Evaluation): Value {
  if (isNullish(left) || isNullish(right)) return null;
  if (isDate(left) && isDate(right)) return BigInt(left.getTime()) - BigInt(right.getTime());
  const subtracted = numberOf(right, call, run);
  if (isDate(left))
    return checkedDate(Number(BigInt(left.getTime()) - wholeMs(subtracted, call)), call);
  return minus(numberOf(left, call, run), subtracted);
}

function multiply(call: Call): Evaluator {
  const factors = call.list();
  return (run) => {
    let product: NumberValue = 1;
    // Integers have no -0, which MongoDB gives for -1 × 0 × 0.5.
    let double = 1;
    for (const factor of factors) {
      const value = factor(run);
      if (isNullish(value)) return null;
      const number = numberOf(value, call, run);
      if (product instanceof Decimal128) run.spend(DECIMAL_STEPS);
      double *= toDouble(number);
      const isDouble: boolean = widerType(product, number) === "double";
      product = (isDouble ? undefined : multiplyNumbers(product, number)) ?? asDouble(double);
    }
    return product;
  };
}

function divide(left: NumberValue, right: NumberValue, call: Call): Value {
  if (!isTruthy(right))
    throw call.failed("division by zero; check the divisor with $cond first", 2);
  return quotient(left, right);
}

function remainder(left: NumberValue, right: NumberValue, call: Call): Value {
  const type = widerType(left, right);
  if (!isTruthy(right))
    throw call.failed(
      "division by zero; check the divisor with $cond first",
      type === "decimal" ? 5_733_415 : 16_610,
    );
  if (type === "decimal") return decimalRemainder(toDecimal(left), toDecimal(right));
  if (type === "long") return toBigInt(left) % toBigInt(right);
  const rest = toDouble(left) % toDouble(right);
  return type === "int" ? rest | 0 : asDouble(rest);
}

function power(base: NumberValue, exponent: NumberValue, call: Call, run: Evaluation): Value {
  if (!isTruthy(base) && toDouble(exponent) < 0) {
    throw call.failed(
      "cannot raise zero to a negative power; check the base with $cond first",
      28_764,
    );
  }
  const type = widerType(base, exponent);
  if (type === "decimal") {
    run.spend(DECIMAL_FUNCTION_STEPS);
    return decimalPower(toDecimal(base), toDecimal(exponent));
  }
  const exact = type === "double" ? undefined : integerPower(toBigInt(base), toBigInt(exponent));
  if (exact !== undefined) return type === "int" ? intOrLong(exact) : exact;
  const [x, y] = [toDouble(base), toDouble(exponent)];
  // C, unlike JavaScript, gives 1 for these.
  return asDouble(x === 1 || (x === -1 && Math.abs(y) === Infinity) ? 1 : x ** y);
}

function integerPower(base: bigint, exponent: bigint): bigint | undefined {
  if (exponent === 0n) return 1n;
  if (base >= -1n && base <= 1n) return exponent % 2n === 0n ? base * base : base;
  return exponent < 0n || exponent > 63n ? undefined : checkedLong(base ** exponent);
}

function logarithm(value: NumberValue, base: NumberValue, call: Call, run: Evaluation): Value {
  if (!isNotANumber(value) && !POSITIVE.has(value)) throw call.needs(POSITIVE.words, value, 28_758);
  if (!isNotANumber(base) && (!POSITIVE.has(base) || compareValues(base, 1) === 0)) {
    throw call.needs("a positive base other than 1", base, 28_759);
  }
  if (widerType(value, base) !== "decimal" || isNotANumber(value) || isNotANumber(base)) {
    return asDouble(Math.log(toDouble(value)) / Math.log(toDouble(base)));
  }
  run.spend(2 * DECIMAL_FUNCTION_STEPS);
  return divideDecimals(
    decimalFunction("ln", toDecimal(value))!,
    decimalFunction("ln", toDecimal(base))!,
  );
}

function atan2(y: NumberValue, x: NumberValue, _call: Call, run: Evaluation): Value {
  if (widerType(y, x) !== "decimal") return asDouble(Math.atan2(toDouble(y), toDouble(x)));
  run.spend(DECIMAL_FUNCTION_STEPS);
  return decimalAtan2(toDecimal(y), toDecimal(x));
}

function absolute(value: NumberValue, call: Call): Value {
  if (value instanceof Decimal128) return withSign(value, false);
  if (isInt(value)) return intOrLong(Math.abs(value));
  if (typeof value !== "bigint") return asDouble(Math.abs(toDouble(value)));
  const magnitude = checkedLong(value < 0n ? -value : value);
  if (magnitude === undefined)
    throw call.needs("a number whose absolute value fits in a long", value, 28_680);
  return magnitude;
}

function toWhole(value: NumberValue, rounding: Rounding): Value {
  if (value instanceof Decimal128) {
    // As MongoDB, which gives NaN for what has more than 34 digits before the point.
    const isFinite = value.toParts().kind === "finite";
    return (isFinite ? quantize(value, 0, rounding) : undefined) ?? decimalNaN();
  }
  return numberType(value) === "double" ? asDouble(roundDouble(toDouble(value), rounding)) : value;
}

/** `$round` and `$trunc`. */
function toPlace(rounding: Rounding): Operator {
  return variadic(1, 2, (values, call, run) => {
    if (isNullish(values[0])) return null;
    const value = numberOf(values[0], call, run, 51_081);
    const given = values.length === 1 ? 0 : values[1];
    if (isNullish(given)) return null;
    const place = placeOf(given, call);
    if (value instanceof Decimal128)
      return quantize(value, 0 - place, rounding) ?? withAllDigits(value);
    if (place === 0) return toWhole(value, rounding);
    run.spend(DECIMAL_STEPS);
    if (numberType(value) !== "double")
      return place > 0 ? value : roundInteger(value, place, rounding, call);
    // In binary, 2.675 × 100 is 267.5, though the double is below 2.675.
    const rounded = quantize(doubleToDecimal(toDouble(value), 34), -place, rounding);
    return rounded === undefined ? value : asDouble(toDouble(rounded));
  });
}

function placeOf(given: Value, call: Call): number {
  const isLong = isNumber(given) && roundedLong(given, "zero") !== undefined;
  const place = call.int(given, [16_004, isLong ? 51_082 : 31_109]);
  if (place < -20 || place > 100)
    throw call.needs("a number of decimal places from -20 to 100", given, 51_083);
  return place;
}

function roundInteger(value: NumberValue, place: number, rounding: Rounding, call: Call): Value {
  const rounded = roundedLong(quantize(toDecimal(value), -place, rounding)!, "zero");
  if (rounded === undefined)
    throw call.needs("a number that fits in a long after rounding", value, 51_080);
  return isInt(value) ? intOrLong(rounded) : rounded;
}

function squareRoot(value: NumberValue, call: Call, run: Evaluation): Value {
  if (!isNotANumber(value) && compareValues(value, 0) < 0) {
    throw call.needs("a non-negative number", value, 28_714);
  }
  if (!(value instanceof Decimal128)) return asDouble(Math.sqrt(toDouble(value)));
  run.spend(2 * DECIMAL_STEPS);
  return decimalSquareRoot(value);
}

/** A function whose result is a decimal for a decimal, and a double for all other numbers. */
function real(name: DecimalFunction, ofDouble: (x: number) => number, domain?: Domain): Operator {
  return ofNumber((value, call, run) => {
    if (isNotANumber(value)) return name === "ln" || name === "log10" ? NaN : value;
    if (domain?.has(value) === false) throw call.needs(domain.words, value, domain.mongoCode);
    if (!(value instanceof Decimal128)) return asDouble(ofDouble(toDouble(value)));
    run.spend(DECIMAL_FUNCTION_STEPS);
    const result = decimalFunction(name, value);
    if (result === undefined) throw call.needs("an angle below 1E+101", value);
    return result;
  });
}

function sigmoid(call: Call): Evaluator {
  const argument = call.compiler.compile(call.operand, call.at);
  return (run) => {
    const value = argument(run);
    if (isNullish(value)) return null;
    const number = numberOf(value, call, run);
    if (!(number instanceof Decimal128)) return asDouble(1 / (1 + Math.exp(-toDouble(number))));
    if (isNotANumber(number)) return number;
    run.spend(DECIMAL_FUNCTION_STEPS);
    return quotient(
      1,
      plus(1, decimalFunction("exp", withSign(number, !number.toParts().isNegative))!),
    );
  };
}

function scaled(factor: number, decimalFactor: string): Operator {
  return ofNumber((value) =>
    value instanceof Decimal128
      ? multiplyDecimals(value, Decimal128.fromString(decimalFactor))
      : asDouble(toDouble(value) * factor),
  );
}

function bitwise(identity: bigint, combine: (left: bigint, right: bigint) => bigint): Operator {
  return (call) => {
    const list = call.list();
    return (run) => {
      let [bits, isLong] = [identity, false];
      for (const argument of list) {
        const value = argument(run);
        if (isNullish(value)) return null;
        bits = combine(bits, BigInt(integer(value, call)));
        isLong ||= typeof value === "bigint";
      }
      return isLong ? bits : Number(bits);
    };
  };
}

function integer(value: Value, call: Call): number | bigint {
  if (typeof value !== "bigint" && !isInt(value)) throw call.needs("an int or a long", value, 14);
  return value;
}

function random(call: Call): Evaluator {
  call.nothing();
  return (run) => asDouble(call.random(run).nextFloat());
}

function isNotANumber(value: NumberValue): boolean {
  return value instanceof Decimal128 ? value.toParts().kind === "nan" : Number.isNaN(value);
}
