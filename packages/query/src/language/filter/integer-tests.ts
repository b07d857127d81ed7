/** `$mod` and the operators on bits, which take numbers as signed integers of 64 bits. */
import { Binary, Decimal128, type DocumentValue, Double, Long } from "@kvs/codec";
import { type ValueQuestion } from "../document-path.ts";
import { isNumber } from "../expression/arithmetic.ts";
import { queryError } from "../query-error.ts";
import { type BitsOperator, type BitsTest, type ModTest } from "./filter-node.ts";
import { type QueryReader, badOperand } from "./query-reader.ts";
import { isArray } from "./value-kind.ts";

/** A number cut towards zero; `undefined` if the value is no number, or that does not fit 64 bits. */
export function truncated(
  value: DocumentValue | undefined,
): { readonly integer: bigint; readonly isWhole: boolean } | undefined {
  const number = value instanceof Double || value instanceof Long ? value.value : value;
  let [integer, isWhole] = [0n, true];
  if (typeof number === "bigint") {
    integer = number;
  } else if (typeof number === "number" && Number.isFinite(number)) {
    [integer, isWhole] = [BigInt(Math.trunc(number)), Number.isInteger(number)];
  } else if (number instanceof Decimal128) {
    const { kind, isNegative, coefficient, exponent } = number.toParts();
    if (kind !== "finite") return undefined;
    // A coefficient has at most 34 digits, so a larger power changes nothing.
    const power = 10n ** BigInt(Math.min(Math.abs(exponent), 40));
    integer = (exponent < 0 ? coefficient / power : coefficient * power) * (isNegative ? -1n : 1n);
    isWhole = exponent >= 0 || coefficient % power === 0n;
  } else {
    return undefined;
  }
  return BigInt.asIntN(64, integer) === integer ? { integer, isWhole } : undefined;
}

/** As `truncated`, for a number without a fraction. */
export function integerOf(value: DocumentValue | undefined): bigint | undefined {
  const number = truncated(value);
  return number?.isWhole === true ? number.integer : undefined;
}

export function parseMod(operand: DocumentValue, at: string): ModTest {
  const [divisor, remainder] =
    isArray(operand) && operand.length === 2 ? operand.map((each) => truncated(each)?.integer) : [];
  if (divisor === undefined || remainder === undefined) {
    throw badOperand(
      at,
      "$mod must be an array of two numbers that fit in 64 bits",
      "use [divisor, remainder]",
    );
  }
  if (divisor === 0n)
    throw badOperand(at, "the divisor is 0 when truncated to an integer", "use a nonzero integer");
  return { type: "mod", divisor, remainder };
}

/** The remainder has the sign of the value. */
export function compileMod({ divisor, remainder }: ModTest): ValueQuestion {
  const [smallDivisor, smallRemainder] = [Number(divisor), Number(remainder)];
  return (value) => {
    if (typeof value === "number" && (value | 0) === value)
      return value % smallDivisor === smallRemainder;
    const number = truncated(value);
    return number !== undefined && number.integer % divisor === remainder;
  };
}

/** @param operand A list of positions, or a mask: an integer, or bytes whose first has the lowest bits. */
export function parseBits(
  reader: QueryReader,
  operator: BitsOperator,
  operand: DocumentValue,
  at: string,
): BitsTest {
  const positions = new Set<number>();
  const add = (position: number): void => {
    reader.countValue();
    positions.add(position);
  };
  const bytes = bytesOf(operand);
  if (bytes !== undefined) {
    forEachBit(bytes, add);
  } else if (isArray(operand)) {
    for (const [place, element] of operand.entries()) {
      const position = integerOf(element) ?? -1n;
      if (position < 0n || position >= 2n ** 31n) {
        throw badOperand(
          `${at}[${place}]`,
          "invalid bit position",
          "it must be an integer from 0 to 2^31 - 1",
        );
      }
      positions.add(Number(position));
    }
  } else {
    const mask = integerOf(operand) ?? -1n;
    if (mask < 0n) {
      const problem =
        `the bitmask of ${operator} must be an integer from 0 to 2^63 - 1, ` +
        "binary data, or an array of bit positions";
      throw queryError("QUERY_BAD_OPERAND", `at ${at}: ${problem}`, {
        mongoCode: isNumber(operand) ? 9 : 2,
      });
    }
    for (let bit = 0; bit < 63; bit++) if (((mask >> BigInt(bit)) & 1n) === 1n) add(bit);
  }
  return {
    type: "bits",
    operator,
    positions: [...positions].toSorted((left, right) => left - right),
  };
}

/** An integer goes on with its sign, bytes go on with zeros. Other values, fractions too, satisfy none of the operators. */
export function compileBits({ operator, positions }: BitsTest): ValueQuestion {
  const mask = positions.reduce(
    (sum, position) => sum | (1n << BigInt(Math.min(position, 63))),
    0n,
  );
  // Each operator asks whether some of the bits is set, or some is clear, or the opposite.
  const seeksSet = operator === "$bitsAnySet" || operator === "$bitsAllClear";
  const isAny = operator.startsWith("$bitsAny");
  return (value) => {
    const bytes = bytesOf(value);
    if (bytes !== undefined) return hasBit(bytes, positions, seeksSet) === isAny;
    const integer = integerOf(value);
    return integer !== undefined && (((seeksSet ? integer : ~integer) & mask) !== 0n) === isAny;
  };
}

function forEachBit(bytes: Uint8Array, visit: (position: number) => void): void {
  for (let byte = 0; byte < bytes.length; byte++) {
    for (let bit = 0; bytes[byte]! >> bit !== 0; bit++) {
      if (isSetIn(bytes, byte * 8 + bit)) visit(byte * 8 + bit);
    }
  }
}

function hasBit(bytes: Uint8Array, positions: readonly number[], isSet: boolean): boolean {
  for (const position of positions) {
    if (position >>> 3 >= bytes.length) return !isSet;
    if (isSetIn(bytes, position) === isSet) return true;
  }
  return false;
}

function isSetIn(bytes: Uint8Array, position: number): boolean {
  return ((bytes[position >>> 3]! >> (position & 7)) & 1) === 1;
}

function bytesOf(value: DocumentValue | undefined): Uint8Array | undefined {
  if (value instanceof Binary) return value.bytes;
  return value instanceof Uint8Array ? value : undefined;
}
