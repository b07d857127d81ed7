/** Operators that compute hashes and make ids. */
import {
  type BsonType,
  type DocumentValue,
  ObjectId,
  type RegularExpression,
  type Timestamp,
  UUID,
  bsonTypeOf,
  compareValues,
  encodeUtf8,
  entriesOf,
  isDocument,
  toExact,
} from "@kvs/codec/internal";
import { type Random } from "@kvs/env";
import { md5 } from "@noble/hashes/legacy.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { type NumberValue, isNumber, roundedLong, toDouble } from "./arithmetic.ts";
import { bytesToText, textToBytes } from "./binary-text.ts";
import { binaryFrom } from "./conversions.ts";
import { type Evaluation, type Evaluator, type Value, isArray, isNullish } from "./evaluation.ts";
import { type Call, type Operator, type Operators } from "./operator.ts";
import { xxh64 } from "./xxh64.ts";

export const HASH_OPERATORS: Operators = {
  $hash: hashing((digest) => digest),
  $hexHash: hashing((digest) => bytesToText(binaryFrom(digest)!, "hex")),
  $toHashedIndexKey: hashedIndexKey,
  $createObjectId: making(objectIdOf),
  $createUUID: making((random) => {
    const bytes = random.fill(new Uint8Array(16));
    // Source: RFC 9562, §5.4: the version and the variant.
    bytes[6] = 0x40 | (bytes[6]! & 0x0f);
    bytes[8] = 0x80 | (bytes[8]! & 0x3f);
    return new UUID(bytes);
  }),
};

/** The seconds of the time, and eight random bytes. */
export function objectIdOf(random: Random, nowMs: number): ObjectId {
  const bytes = random.fill(new Uint8Array(12));
  new DataView(bytes.buffer).setUint32(0, nowMs / 1000);
  return new ObjectId(bytes);
}

function making(make: (random: Random, nowMs: number) => Value): Operator {
  return (call) => {
    call.nothing();
    call.compiler.addSteps(16);
    return (run) => make(call.random(run), run.scope.nowMs);
  };
}

const ALGORITHMS: ReadonlyMap<string, (bytes: Uint8Array) => Uint8Array> = new Map(
  Object.entries({ md5, sha256, xxh64 }),
);

/** What a hash costs beside a step for each byte: its last block. */
const HASH_STEPS = 128;

function hashing(show: (digest: Uint8Array) => Value): Operator {
  return (call) => {
    const { input, algorithm } = call.named(["input", "algorithm"]);
    return (run) => {
      const [value, name] = [input(run), call.text(algorithm(run), 10_754_001)];
      const hash = ALGORITHMS.get(name);
      if (hash === undefined)
        throw call.failed("unknown hash algorithm; use md5, sha256 or xxh64", 10_754_002);
      if (isNullish(value)) return null;
      const bytes = typeof value === "string" ? encodeUtf8(value) : binaryFrom(value)?.bytes;
      if (bytes === undefined) throw call.needs("a string or binary data", value, 10_754_000);
      run.spend(HASH_STEPS + bytes.length);
      return show(hash(bytes));
    };
  };
}

/** The key that MongoDB's hashed indexes have for a value, not KVS's: the first eight bytes of an MD5 of its BSON. */
function hashedIndexKey(call: Call): Evaluator {
  const argument = call.compiler.compile(call.operand, call.at);
  return (run) => {
    const parts = [little(0, 4)];
    addHashed(run.weigh(argument(run) ?? null), undefined, parts, run);
    const digest = md5(Uint8Array.from(parts.flatMap((part) => Array.from(part))));
    return new DataView(digest.buffer).getBigInt64(0, true);
  };
}

/** The numbers by which MongoDB orders the types. */
const RANKS: Partial<Record<BsonType, number>> = {
  minKey: -1,
  null: 5,
  string: 15,
  object: 20,
  array: 25,
  binData: 30,
  objectId: 35,
  bool: 40,
  date: 45,
  timestamp: 47,
  regex: 50,
  maxKey: 127,
};
const NUMBER_RANK = 10;

function addHashed(
  value: DocumentValue,
  name: string | undefined,
  parts: Uint8Array[],
  run: Evaluation,
): void {
  const own = [
    little(RANKS[bsonTypeOf(value)] ?? NUMBER_RANK, 4),
    ...(name === undefined ? [] : [encodeUtf8(`${name}\0`)]),
    ...leafBytes(value),
  ];
  run.spend(own.reduce((steps, part) => steps + 2 * part.length, HASH_STEPS / 4));
  parts.push(...own);
  if (!isArray(value) && !isDocument(value)) return;
  for (const [key, member] of isArray(value) ? value.entries() : entriesOf(value))
    addHashed(member, String(key), parts, run);
  parts.push(little(0, 4));
}

/** As BSON has them, but every number as a long. */
function leafBytes(value: DocumentValue): Uint8Array[] {
  if (isNumber(value)) return [little(longForHash(value), 8)];
  if (typeof value === "boolean") return [little(Number(value), 1)];
  if (typeof value === "string") {
    const text = encodeUtf8(`${value}\0`);
    return [little(text.length, 4), text];
  }
  if (value instanceof ObjectId) return [textToBytes(value.hex, "hex")!];
  const [binary, type] = [binaryFrom(value), bsonTypeOf(value)];
  if (binary !== undefined)
    return [little(binary.bytes.length, 4), little(binary.subtype, 1), binary.bytes];
  if (type === "date") return [little((value as Date).getTime(), 8)];
  if (type === "timestamp")
    return [little((value as Timestamp).i, 4), little((value as Timestamp).t, 4)];
  if (type !== "regex") return [];
  const { pattern, options } = toExact(value) as RegularExpression;
  return [encodeUtf8(`${pattern}\0${options}\0`)];
}

/** Beyond the longs it is the nearest one, but for the double 2^63, which wraps around. */
function longForHash(value: NumberValue): bigint {
  const long = roundedLong(value, bsonTypeOf(value) === "decimal" ? "even" : "zero");
  if (long !== undefined || Number.isNaN(toDouble(value))) return long ?? 0n;
  return compareValues(value, 0) < 0 || value === 2 ** 63 ? -(2n ** 63n) : 2n ** 63n - 1n;
}

function little(integer: number | bigint, length: number): Uint8Array {
  const view = new DataView(new ArrayBuffer(8));
  view.setBigInt64(0, BigInt(integer), true);
  return new Uint8Array(view.buffer, 0, length);
}
