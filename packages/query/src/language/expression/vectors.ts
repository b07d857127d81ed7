/**
 * Vectors: arrays of numbers, or bytes of subtype 9.
 *
 *   type of the elements (1)   unused bits at the end (1)   elements
 *
 * Source: MongoDB's specification "BSON Binary Subtype 9 - Vector".
 */
import { Binary, type DocumentValue, isDocument } from "@kvs/codec/internal";
import { asDouble, exactInt, isNumber, numberType, toDouble } from "./arithmetic.ts";
import { binaryFrom } from "./conversions.ts";
import { DECIMAL_STEPS, type Evaluation, type Value, isArray, isNullish } from "./evaluation.ts";
import { type Call, type Operator, type Operators } from "./operator.ts";

export const VECTOR_OPERATORS: Operators = {
  $similarityDotProduct: similarity(dotProduct, scoreOfProduct),
  $similarityCosine: similarity((left, right) => {
    const lengths = Math.sqrt(dotProduct(left, left)) * Math.sqrt(dotProduct(right, right));
    return lengths === 0 ? 0 : dotProduct(left, right) / lengths;
  }, scoreOfProduct),
  $similarityEuclidean: similarity(
    (left, right) => Math.sqrt(left.reduce((sum, each, at) => sum + (each - right[at]!) ** 2, 0)),
    scoreOfDistance,
  ),
};

type Vector = readonly number[];

function dotProduct(left: Vector, right: Vector): number {
  return left.reduce((sum, each, at) => sum + each * right[at]!, 0);
}

/** The score of a cosine or a dot product. */
export function scoreOfProduct(product: number): number {
  return (1 + product) / 2;
}

/** The score of a Euclidean distance. */
export function scoreOfDistance(distance: number): number {
  return 1 / (1 + distance);
}

function similarity(
  measure: (left: Vector, right: Vector) => number,
  scoreOf: (measure: number) => number,
): Operator {
  return (call) => {
    const members = isDocument(call.operand) ? call.members([], ["vectors", "score"]) : undefined;
    const [vectors, isScore] = [
      members?.get("vectors") ?? call.operand,
      members?.get("score") ?? false,
    ];
    if (!isArray(vectors) || vectors.length !== 2)
      throw call.malformed(
        "expected an array of two vectors",
        members !== undefined || isArray(vectors) ? 10_413_209 : 10_413_208,
      );
    if (typeof isScore !== "boolean")
      throw call.malformed('"score" must be true or false', 10_413_206);
    const both = vectors.map((vector) => call.compile(vector, "vectors"));
    return (run) => {
      const values = both.map((evaluate) => evaluate(run));
      if (values.some(isNullish)) return null;
      const [left, right] = values.map((value, at) => doublesOf(value, 10_413_203 + at, call, run));
      if (left!.length !== right!.length)
        throw call.failed("the two vectors must have the same length", 10_413_202);
      const result = measure(left!, right!);
      return asDouble(isScore ? scoreOf(result) : result);
    };
  };
}

function doublesOf(value: Value, mongoCode: number, call: Call, run: Evaluation): Vector {
  const binary = binaryFrom(value);
  run.spend(8 * (binary?.bytes.length ?? 0));
  const elements = binary === undefined ? value : vectorToArray(binary);
  if (!isArray(elements)) throw call.needs("an array or a binary vector", value, 10_413_200);
  run.spend(elements.length);
  return elements.map((element) => {
    if (binary !== undefined && typeof element === "boolean") return Number(element);
    if (!isNumber(element))
      throw call.needs("vector elements that are numbers", element, mongoCode);
    if (numberType(element) === "decimal") run.spend(DECIMAL_STEPS);
    return toDouble(element);
  });
}

export const VECTOR_SUBTYPE = 9;
/** The first byte of a vector. */
export const VectorType = { INT8: 0x03, BIT: 0x10, FLOAT32: 0x27 } as const;
const { INT8, BIT, FLOAT32 } = VectorType;

/** `undefined` if the bytes are no vector. */
export function vectorToArray(
  { bytes, subtype }: Binary,
  isBigEndian = false,
): DocumentValue[] | undefined {
  if (subtype !== VECTOR_SUBTYPE || bytes.length === 1) return undefined;
  if (bytes.length === 0) return [];
  const [type, unused = 0] = bytes;
  const view = new DataView(bytes.buffer, bytes.byteOffset + 2, bytes.length - 2);
  const size = view.byteLength;
  if (type === BIT && unused <= Math.min(7, 8 * size))
    return Array.from(
      { length: 8 * size - unused },
      (_, at) => (view.getUint8(at >> 3) & (0x80 >> (at % 8))) !== 0,
    );
  if (unused !== 0) return undefined;
  if (type === INT8) return Array.from({ length: size }, (_, at) => view.getInt8(at));
  if (type !== FLOAT32 || size % 4 !== 0) return undefined;
  return Array.from({ length: size / 4 }, (_, at) =>
    asDouble(view.getFloat32(4 * at, !isBigEndian)),
  );
}

/** In the narrowest type that holds all elements; `undefined` if none does. */
export function arrayToVector(
  array: readonly DocumentValue[],
  isBigEndian = false,
): Binary | undefined {
  const types = array.map(elementType);
  if (types.includes(undefined)) return undefined;
  const type = [FLOAT32, INT8].find((each) => types.includes(each)) ?? BIT;
  const numbers = array.map((element) => (isNumber(element) ? toDouble(element) : Number(element)));
  const bits = numbers.length * { [BIT]: 1, [INT8]: 8, [FLOAT32]: 32 }[type];
  const bytes = new Uint8Array(2 + Math.ceil(bits / 8));
  bytes.set([type, -bits & 7]);
  const view = new DataView(bytes.buffer, 2);
  for (const [at, number] of numbers.entries()) {
    if (type === FLOAT32) view.setFloat32(4 * at, number, !isBigEndian);
    else if (type === INT8) view.setInt8(at, number);
    else bytes[2 + (at >> 3)]! |= number << (7 - (at % 8));
  }
  return new Binary(bytes, VECTOR_SUBTYPE);
}

function elementType(element: DocumentValue): number | undefined {
  if (typeof element === "boolean") return BIT;
  if (!isNumber(element) || numberType(element) === "decimal") return undefined;
  if (numberType(element) === "double") return FLOAT32;
  const int = exactInt(element) ?? Infinity;
  if (int === 0 || int === 1) return BIT;
  return int >= -128 && int <= 127 ? INT8 : undefined;
}
