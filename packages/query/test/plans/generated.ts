import {
  Decimal128,
  type DocumentObject,
  type DocumentValue,
  MaxKey,
  MinKey,
  ObjectId,
} from "@kvs/codec";
import { type Random, pick } from "@kvs/env/internal";
import { type FindQuery, type IndexOptions, type IndexOrder } from "@kvs/protocol";

const IGNORING_CASE = { locale: "en", strength: 2 };

const COMMON: readonly DocumentValue[] = [null, 0, 1, 2, 3, -1, "a", "A", "ab", "b"];
const RARE: readonly DocumentValue[] = [
  [
    2.5,
    2n,
    -300,
    2 ** 40,
    2n ** 53n + 1n,
    Number.NaN,
    Infinity,
    -Infinity,
    Decimal128.fromString("1.0"),
  ],
  ["", "a\0", "aé", "a.b", true, false, new Date(1000), new Date(1500), new Date(-5), /^a/],
  [
    new ObjectId("0".repeat(24)),
    new ObjectId("f".repeat(24)),
    Uint8Array.of(1),
    new MinKey(),
    new MaxKey(),
  ],
].flat();
/** They differ only behind the place where keys are cut. */
const LONG = ["1", "2", "3"].flatMap((end) =>
  [400, 766, 800].map((length) => "a".repeat(length) + end),
);
const PATHS = ["a", "b", "c", "a", "b", "a.x", "a.y", "a.x.y", "a.0", "_id"];
/** What a wildcard index has to tell apart: a name that may be a position, and one that looks like a path. */
const ODD_NAMES = ["x", "y", "0", "x.y"];
const ODD_PATHS = [
  "a",
  "b",
  "c",
  "a.x",
  "a.y",
  "a.x.y",
  "b.x",
  "a.0",
  "a.1",
  "a.0.x",
  "a.0.0",
  "a.x.0",
  "_id.n",
];
const WILDCARDS: readonly [fields: string[], projection?: Record<string, number>][] = [
  [["$**"]],
  [["$**"]],
  [["a.$**"]],
  [["a.x.$**"]],
  [["a.0.$**"]],
  [["$**"], { _id: 1, "a.x": 0 }],
  [["$**"], { "_id.n": 1, "a.x": 1, b: 1 }],
  [["c", "a.$**"]],
  [["c", "$**"], { c: 0 }],
  [["a.$**", "c"]],
  [["c", "a.$**", "_id"]],
];
const PATTERNS = [
  /^a/,
  /^ab?/,
  /^a.*/,
  /^a\./,
  /^A/i,
  /b/,
  /^a|b/,
  /^aé/,
  new RegExp(`^${LONG[2]}`),
];
const TYPES = ["string", "number", "int", "null", "array", "object", "bool", "date"];

/** Documents, indexes and queries from few names and values, so that they meet. */
export class Generated {
  readonly #random: Random;
  /** Without arrays and long keys, indexes serve more. */
  readonly #arrayPaths: readonly string[];
  readonly #hasLong: boolean;
  readonly #names: readonly string[];
  #paths: readonly string[] = PATHS;

  constructor(random: Random, hasOddNames = false) {
    this.#random = random;
    this.#names = hasOddNames ? ODD_NAMES : ["x", "y"];
    this.#arrayPaths = pick(random, [[], [], ["a"], ["a"], ["b"], ["a", "b"]]);
    this.#hasLong = random.chance(0.2);
  }

  document(number: number): DocumentObject {
    const long = this.#hasLong ? [`${"i".repeat(250)}${number}`] : [];
    const _id = pick(this.#random, [`d${number}`, `D${number}`, number, { n: number }, ...long]);
    const names = ["a", "b", "c"].filter(() => this.#random.chance(0.85));
    return {
      _id,
      ...Object.fromEntries(
        names.map((name) => [name, this.#value(this.#arrayPaths.includes(name), 2)]),
      ),
    };
  }

  index(): { fields: [string, IndexOrder][]; options: IndexOptions } {
    const random = this.#random;
    const paths = [...new Set(this.#some(3, () => pick(random, PATHS)))];
    const fields = paths.map((path): [string, IndexOrder] => [
      path,
      pick(random, [1, 1, 1, -1, -1, "hashed"] as const),
    ]);
    const partialFilter = {
      [pick(random, paths)]: pick(random, [
        1,
        "a",
        { $gte: 1 },
        { $exists: true },
        { $type: "string" },
        { $in: [null, 1, 2] },
      ]),
    };
    const options = pick(random, [
      {},
      {},
      {},
      { sparse: true },
      { partialFilter },
      { collation: IGNORING_CASE },
    ]);
    const isUnique = paths.includes("_id") && random.chance(0.5);
    return { fields, options: isUnique ? { ...options, unique: true } : options };
  }

  /** With its ordinary fields and some of the paths that it may have. */
  wildcardIndex(): ReturnType<Generated["index"]> & { paths: string[] } {
    const random = this.#random;
    const [key, wildcardProjection] = pick(random, WILDCARDS);
    const partialFilter = { [pick(random, ["a", "c"])]: { $gte: 1 } };
    const options = pick(random, [{}, {}, {}, { partialFilter }, { collation: IGNORING_CASE }]);
    return {
      fields: key.map((path) => [path, pick(random, [1, -1] as const)]),
      options: { ...options, ...(wildcardProjection && { wildcardProjection }) },
      paths: [
        ...key.filter((path) => !path.endsWith("$**")),
        ...this.#some(3, () => pick(random, ODD_PATHS)),
      ],
    };
  }

  /** @param paths Those that it mostly asks about. */
  query(paths: readonly string[]): FindQuery {
    const random = this.#random;
    this.#paths = [...paths, ...paths, ...paths, ...paths, pick(random, PATHS), "_id"];
    const sort = Object.fromEntries(
      this.#some(2, () => [this.#path(), pick(random, [1, -1] as const)] as const),
    );
    const kept = pick(random, paths);
    return {
      filter: random.chance(0.1) ? {} : this.#filter(2),
      ...(random.chance(0.5) && { sort }),
      ...(random.chance(0.25) && { limit: 1 + random.below(6), skip: random.below(3) }),
      ...(random.chance(0.25) &&
        !kept.startsWith("_id") && {
          projection: { [kept]: 1, _id: pick(random, [0, 1] as const) },
        }),
      ...(random.chance(0.15) && { collation: IGNORING_CASE }),
    };
  }

  /** A filter on these paths, which may be an `$expr`. @param constants Further operands of its comparisons. */
  filter(paths: readonly string[], constants: readonly unknown[] = []): object {
    this.#paths = paths;
    const $expr = this.#expression(2, constants);
    return pick(this.#random, [
      this.#filter(1),
      this.#filter(0),
      { $expr },
      { $expr, ...this.#filter(0) },
    ]);
  }

  #expression(depth: number, constants: readonly unknown[]): object {
    const random = this.#random;
    if (depth > 0 && random.chance(0.3))
      return {
        [pick(random, ["$and", "$and", "$or"])]: this.#some(3, () =>
          this.#expression(depth - 1, constants),
        ),
      };
    const literal = (): object => ({
      $literal: random.chance(0.8) ? this.#scalar() : this.#value(true, 1),
    });
    const field = `$${this.#path()}`;
    if (random.chance(0.15)) return { $in: [field, this.#some(3, literal)] };
    const others = [{ $ifNull: [literal(), 1] }, "$$REMOVE", `$${this.#path()}`];
    const constant = random.chance(0.15)
      ? pick(random, others)
      : pick(random, [literal(), ...constants]);
    const operator = pick(random, ["$eq", "$eq", "$eq", "$gt", "$gte", "$lt", "$lte", "$ne"]);
    return { [operator]: random.chance(0.7) ? [field, constant] : [constant, field] };
  }

  #path(): string {
    return pick(this.#random, this.#paths);
  }

  #some<T>(most: number, make: () => T): T[] {
    return Array.from({ length: 1 + this.#random.below(most) }, make);
  }

  #scalar(): DocumentValue {
    if (this.#hasLong && this.#random.chance(0.3)) return pick(this.#random, LONG);
    return pick(this.#random, this.#random.chance(0.8) ? COMMON : RARE);
  }

  #value(hasArrays: boolean, depth: number): DocumentValue {
    const random = this.#random;
    if (depth < 0 || random.chance(0.45)) return this.#scalar();
    const inner = (): DocumentValue => this.#value(hasArrays, depth - 1);
    if (hasArrays && random.chance(0.6)) return Array.from({ length: random.below(4) }, inner);
    return Object.fromEntries(
      this.#names.filter(() => random.chance(0.7)).map((name) => [name, inner()]),
    );
  }

  #filter(depth: number): object {
    const random = this.#random;
    if (depth > 0 && random.chance(0.3)) {
      return {
        [pick(random, ["$or", "$or", "$and", "$nor"])]: this.#some(3, () =>
          this.#filter(depth - 1),
        ),
      };
    }
    if (random.chance(0.1)) {
      const names = this.#some(2, () => pick(random, ["x", "y", "x.y"]));
      return {
        a: { $elemMatch: Object.fromEntries(names.map((name) => [name, this.#operators(0)])) },
      };
    }
    const condition = (): unknown => (random.chance(0.35) ? this.#scalar() : this.#operators(1));
    const members = Object.fromEntries(this.#some(2, () => [this.#path(), condition()] as const));
    return depth > 0 && random.chance(0.15) ? { ...members, ...this.#filter(depth - 1) } : members;
  }

  #operators(depth: number): object {
    return Object.fromEntries(this.#some(2, () => this.#operator(depth)));
  }

  #operator(depth: number): [string, unknown] {
    const random = this.#random;
    const operand = (): DocumentValue => {
      const value = random.chance(0.85) ? this.#scalar() : this.#value(true, 1);
      return value instanceof RegExp ? "a" : value;
    };
    const kind = random.below(depth > 0 ? 12 : 10);
    if (kind < 5) return [pick(random, ["$eq", "$gt", "$gte", "$lt", "$lte", "$ne"]), operand()];
    if (kind < 7) {
      const element = (): unknown => (random.chance(0.1) ? pick(random, PATTERNS) : operand());
      const filler = random.chance(0.02) ? Array.from({ length: 300 }, (_, at) => at + 3) : [];
      return [pick(random, ["$in", "$in", "$in", "$nin"]), [...this.#some(4, element), ...filler]];
    }
    if (kind === 7) return ["$exists", random.chance(0.6)];
    if (kind === 8) return ["$regex", pick(random, PATTERNS)];
    if (kind === 9) return ["$type", pick(random, TYPES)];
    return [kind === 10 ? "$not" : "$elemMatch", this.#operators(depth - 1)];
  }
}
