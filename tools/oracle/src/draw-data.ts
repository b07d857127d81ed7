import {
  Binary,
  Decimal128,
  type DocumentValue,
  Double,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  Timestamp,
  UUID,
  documentOf,
  entriesOf,
  isDocument,
} from "@kvs/codec/internal";
import { type Random, pick, shuffle } from "@kvs/env/internal";

const decimals = (texts: string): Decimal128[] =>
  texts.split(" ").map((text) => Decimal128.fromString(text));
const objectId = (end: string): ObjectId => new ObjectId(end.padStart(24, "0"));
/** Longer than any key of an index, which is cut then. */
const LONG = "x".repeat(2100);
/** Near the limit of 1,024 bytes that KVS has. */
const LONG_ID = "x".repeat(1000);

export const SMALL_NUMBERS: readonly DocumentValue[] = [
  0,
  1,
  2,
  3,
  5,
  -1,
  1n,
  2n,
  new Double(1),
  new Double(2),
  1.5,
  ...decimals("1 2.0 1.50"),
];
const EDGE_NUMBERS: readonly DocumentValue[] = [
  -0,
  0n,
  0.1,
  -2.5,
  54,
  2 ** 31 - 1,
  -(2 ** 31),
  2 ** 31,
  2 ** 53,
  2n ** 53n,
  2n ** 53n + 1n,
  2n ** 63n - 1n,
  -(2n ** 63n),
  2 ** 63,
  1e300,
  5e-324,
  NaN,
  Infinity,
  -Infinity,
  ...decimals("0.1 -0.00 9007199254740993 1E+400 1E-400 NaN Infinity -Infinity"),
];
const TEXTS: readonly string[] = [
  "",
  "a",
  "A",
  "b",
  "B",
  "ab",
  "aB",
  "abc",
  "á",
  "ä",
  "a b",
  "a\nb",
  "a\u0000",
  "a-b",
  "z",
  "2",
  "10",
  "é",
  "e\u0301",
  "ß",
  "ss",
  "\uFFFD",
  "😀",
];
const OTHERS: readonly DocumentValue[] = [
  true,
  false,
  new Date(0),
  new Date(-1),
  new Date(1_700_000_000_123),
  new Date(-2_208_988_800_000),
  objectId("1"),
  objectId("ff"),
  new Uint8Array(),
  Uint8Array.of(54),
  Uint8Array.of(0, 255),
  new Binary(Uint8Array.of(54), 128),
  new UUID("01234567-89ab-cdef-0123-456789abcdef"),
  new Timestamp(1, 2),
  new Timestamp(2 ** 32 - 1, 1),
  new MinKey(),
  new MaxKey(),
  new RegularExpression("^a", ""),
  new RegularExpression("b", "i"),
];

/** No two are equal, also under a collation, and every collation leaves them in the same order. */
const IDS: readonly DocumentValue[] = [
  0,
  1,
  2n,
  new Double(3),
  4,
  5,
  -1,
  1.5,
  2n ** 53n,
  2n ** 53n + 1n,
  -Infinity,
  ...decimals("6.0"),
  "",
  "k",
  "ka",
  "m",
  "n",
  "o",
  "p",
  `${LONG_ID}a`,
  `${LONG_ID}b`,
  null,
  true,
  false,
  {},
  { a: 1 },
  { a: 1, b: "k" },
  { b: [1] },
  new Date(-1),
  new Date(5),
  objectId("1"),
  objectId("2"),
  Uint8Array.of(1),
  new UUID("01234567-89ab-cdef-0123-456789abcdef"),
  new Timestamp(1, 2),
  new MinKey(),
  new MaxKey(),
];

const FIELDS = ["a", "b", "c", "d"];
const INNER_NAMES = ["a", "b", "a", "b", "a", "b", "0", "1"];

/** How the values of a field look. An index on scalars takes other paths than one on arrays. */
type Shape = "scalar" | "object" | "scalars" | "objects" | "any";
const SHAPES: readonly Shape[] = [
  "scalar",
  "scalar",
  "scalar",
  "object",
  "scalars",
  "objects",
  "any",
  "any",
];

/** Draws the documents of one scenario, and paths and values that they are likely to have. */
export class DataDrawer {
  readonly random: Random;
  readonly #scalars: readonly DocumentValue[];
  readonly #ids: readonly DocumentValue[];
  readonly #shapes: ReadonlyMap<string, Shape>;
  /** The arrays and objects drawn so far. */
  readonly #compounds: DocumentValue[] = [[], {}];

  /** The values drawn so far for each path, elements of arrays among them. */
  readonly #valuesAt = new Map<string, DocumentValue[]>();

  constructor(random: Random) {
    this.random = random;
    const kinds = [
      SMALL_NUMBERS,
      pick(random, [SMALL_NUMBERS, EDGE_NUMBERS]),
      TEXTS,
      pick(random, [TEXTS, EDGE_NUMBERS, OTHERS, OTHERS]),
    ];
    const long = random.chance(0.1) ? [LONG, `${LONG}a`, `${LONG}B`] : [];
    this.#scalars = [
      null,
      ...long,
      ...kinds.flatMap((kind) => this.list(1, 4, () => pick(random, kind))),
    ];
    this.#ids = shuffle(random, [...IDS]).slice(0, 20);
    this.#shapes = new Map(FIELDS.map((field) => [field, pick(random, SHAPES)]));
  }

  list<T>(min: number, max: number, draw: () => T): T[] {
    return Array.from({ length: min + this.random.below(max - min + 1) }, draw);
  }

  /** Up to 20 documents with different ids. */
  documents(count: number): DocumentValue[] {
    return this.#ids.slice(0, count).map((id) => documentOf([["_id", id], ...this.members()]));
  }

  /** The members of a document but `_id`. */
  members(): [string, DocumentValue][] {
    const fields = FIELDS.filter(() => this.random.chance(0.85));
    if (this.random.chance(0.1)) shuffle(this.random, fields);
    return fields.map((field) => [field, this.#noted(field, this.valueOf(field))]);
  }

  #noted(path: string, value: DocumentValue): DocumentValue {
    if (!this.#valuesAt.has(path)) this.#valuesAt.set(path, []);
    this.#valuesAt.get(path)!.push(value);
    if (isDocument(value))
      for (const [name, member] of entriesOf(value)) this.#noted(`${path}.${name}`, member);
    if (Array.isArray(value)) for (const element of value) this.#noted(path, element);
    return value;
  }

  id(): DocumentValue {
    return pick(this.random, this.#ids);
  }

  scalar(): DocumentValue {
    return pick(this.random, this.#scalars);
  }

  /** A value to compare with: mostly one that documents have. */
  operand(path = ""): DocumentValue {
    const there = this.#valuesAt.get(path);
    if (there !== undefined && this.random.chance(0.7)) return pick(this.random, there);
    if (this.random.chance(0.15)) return pick(this.random, this.#compounds);
    return this.random.chance(0.1)
      ? pick(this.random, pick(this.random, [SMALL_NUMBERS, EDGE_NUMBERS, TEXTS, OTHERS]))
      : this.scalar();
  }

  field(): string {
    return pick(this.random, FIELDS);
  }

  innerName(): string {
    return pick(this.random, INNER_NAMES);
  }

  path(): string {
    const field = this.field();
    const depths = {
      scalar: [0, 0, 0, 0, 0, 0, 0, 1],
      scalars: [0, 0, 0, 1],
      object: [0, 1, 1, 1],
      objects: [0, 1, 1, 1, 2],
      any: [0, 0, 1, 1, 2, 3],
    };
    const depth = pick(this.random, depths[this.#shapes.get(field)!]);
    return [field, ...this.list(depth, depth, () => this.innerName())].join(".");
  }

  valueOf(field: string): DocumentValue {
    const shape = this.#shapes.get(field) ?? "any";
    if (shape === "scalar" || this.random.chance(0.1)) return this.scalar();
    if (shape === "any") return this.#any(3);
    if (shape === "object") return this.#object(() => this.scalar());
    return this.#kept(
      this.list(0, 3, () =>
        shape === "scalars" ? this.scalar() : this.#object(() => this.scalar()),
      ),
    );
  }

  #any(depth: number): DocumentValue {
    if (depth === 0 || this.random.chance(depth === 3 ? 0.15 : 0.45)) return this.scalar();
    const inner = (): DocumentValue => this.#any(depth - 1);
    return this.random.chance(0.5) ? this.#object(inner) : this.#kept(this.list(0, 3, inner));
  }

  #object(draw: () => DocumentValue): DocumentValue {
    return this.#kept(documentOf(this.list(0, 3, () => [this.innerName(), draw()])));
  }

  #kept(value: DocumentValue): DocumentValue {
    this.#compounds.push(value);
    return value;
  }
}
