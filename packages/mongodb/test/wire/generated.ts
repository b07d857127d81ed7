import { type Random, createRandom, pick } from "@kvs/env/internal";
import * as bson from "bson";

/** Documents of every type that KVS stores, in the classes of the package `bson`, with lengths around each header's bounds. */
export function generatedDocuments(seed: number, count: number): Map<string, unknown>[] {
  const random = createRandom(seed);
  return Array.from({ length: count }, () => documentOf(random, 0));
}

const LENGTHS = [0, 1, 2, 3, 5, 31, 32, 49, 70, 254, 255, 256];
const INTS = [0, 127, 128, 255, 256, 65_535, 65_536, 2 ** 31 - 1].flatMap((n) => [n, -n - 1]);
const DOUBLES = [0, -0, 1, 0.5, NaN, -Infinity, 2 ** 31, 2 ** 32 - 1, 2 ** 32, -(2 ** 31) - 1];
const DATES = [
  0,
  1,
  -1,
  1000,
  2 ** 32 * 1000,
  2 ** 34 * 1000 - 1,
  2 ** 34 * 1000,
  8.64e15,
  -8.64e15,
];
const NAMES = ["", "_id", "10", "2", "__proto__", "a.b", "$c", "é😀", "n".repeat(70)];

function documentOf(random: Random, depth: number): Map<string, unknown> {
  const names = Array.from({ length: countOf(random, depth) }, (_, index) =>
    random.chance(0.3) ? pick(random, NAMES) : `m${index}`,
  );
  return new Map(names.map((name) => [name, valueOf(random, depth + 1)]));
}

function countOf(random: Random, depth: number): number {
  return pick(random, depth < 2 ? [0, 1, 3, 5, 15, 16, 20] : [0, 1, 2]);
}

function valueOf(random: Random, depth: number): unknown {
  const bytes = (length = pick(random, LENGTHS)): Uint8Array =>
    Uint8Array.from({ length }, () => random.below(256));
  const text = (): string => pick(random, ["a", "ü", "😀", "\uFEFF"]).repeat(pick(random, LENGTHS));
  const word = (): number => bytes(4).reduce((sum, byte) => sum * 256 + byte);
  const makers: (() => unknown)[] = [
    () => pick(random, [null, true, false, new bson.MinKey(), new bson.MaxKey(), "a\0b"]),
    () => new bson.Int32(pick(random, [...INTS, -32, -33, word() | 0])),
    () => new bson.Double(pick(random, [...DOUBLES, word() / 7])),
    () => pick(random, [new bson.Long(1), bson.Long.MIN_VALUE, new bson.Long(word(), word())]),
    () => new Date(pick(random, [...DATES, word() * 999, -word()])),
    text,
    () => new bson.Binary(bytes(), pick(random, [0, 1, 2, 4, 0x80])),
    () => new bson.ObjectId(bytes(12)),
    () => new bson.Decimal128(bytes(16)),
    () => new bson.Timestamp({ t: word(), i: word() }),
    () => new bson.BSONRegExp(text(), pick(random, ["", "i", "ilmsux"])),
    () => documentOf(random, depth),
    () => Array.from({ length: countOf(random, depth) }, () => valueOf(random, depth + 1)),
  ];
  return pick(random, makers)();
}

export function bsonOf(document: object): Uint8Array {
  return new Uint8Array(bson.serialize(document));
}

export function hexOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

/** Each input with one bit changed. */
export function* flipped(bytes: Uint8Array): Generator<Uint8Array> {
  for (let bit = 0; bit < bytes.length * 8; bit++) {
    yield bytes.with(bit >> 3, bytes[bit >> 3]! ^ (1 << (bit & 7)));
  }
}

/** The bytes with the first occurrence of a text replaced by another of its length, both in Latin-1. */
export function patched(bytes: Uint8Array, find: string, replacement: string): Uint8Array {
  const text = Buffer.from(bytes).toString("latin1");
  return new Uint8Array(
    Buffer.from(
      text.replace(find, () => replacement),
      "latin1",
    ),
  );
}
