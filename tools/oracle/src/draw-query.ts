import { type DocumentValue, RegularExpression, documentOf } from "@kvs/codec/internal";
import { type Random, pick } from "@kvs/env/internal";
import { type DataDrawer, SMALL_NUMBERS } from "./draw-data.ts";
import { type Call, type Options } from "./scenario.ts";

type Member = readonly [string, DocumentValue];

const TYPES =
  "double string object array binData objectId bool date null regex int timestamp long decimal minKey maxKey number".split(
    " ",
  );
const PATTERNS = [
  "^a",
  "^ab",
  "^a.*",
  "^A",
  "b$",
  "a|b",
  "^a|b",
  "^a?",
  "^$",
  "",
  ".",
  "^.$",
  "\\s",
  "^\\w+$",
  "\\d",
  "[^a]",
  "a.b",
  "^b",
  "^x+a",
  "\\p{Lu}",
  "a b",
];
const COLLATIONS: readonly DocumentValue[] = [
  { locale: "en", strength: 2 },
  { locale: "en", strength: 2 },
  { locale: "en", strength: 1 },
  { locale: "en" },
  { locale: "simple" },
  { locale: "en", numericOrdering: true },
  { locale: "en", caseFirst: "upper" },
  { locale: "en", strength: 1, caseLevel: true },
  { locale: "de", strength: 2 },
];
const RANGES = ["$gt", "$gte", "$lt", "$lte"];

/** Draws indexes, and reads that are likely to use them. */
export class QueryDrawer {
  readonly #data: DataDrawer;
  readonly #random: Random;
  readonly #collation: DocumentValue;
  readonly #indexes: Member[][] = [];
  /** Conditions of partial indexes. A query must imply one to use its index. */
  readonly #partials: Member[] = [];
  /** The path whose condition is being drawn. */
  #at = "";

  constructor(data: DataDrawer) {
    this.#data = data;
    this.#random = data.random;
    this.#collation = pick(data.random, COLLATIONS);
  }

  index(uniqueShare: number): Call {
    const random = this.#random;
    const count = pick(random, [1, 1, 2, 2, 3]);
    const fields = this.#data.list(count, count, (): Member => [
      this.#data.path(),
      pick(random, [1, 1, -1]),
    ]);
    if (random.chance(0.1)) fields.splice(random.below(2), 0, ["_id", pick(random, [1, -1])]);
    if (random.chance(0.12)) fields[0] = [fields[0]![0], "hashed"];
    const isPartial = random.chance(0.2);
    const options = {
      ...(random.chance(uniqueShare) && { unique: true }),
      ...(random.chance(isPartial ? 0.02 : 0.2) && { sparse: true }),
      ...(isPartial && {
        partialFilterExpression: documentOf(this.#data.list(1, 2, () => this.#partial())),
      }),
      ...(random.chance(0.2) && { collation: this.#collation }),
    };
    this.#indexes.push(fields);
    return { method: "createIndex", operand: documentOf(fields), options };
  }

  /** On all paths, on those of a projection, or on those within one field; perhaps beside an ordinary field. */
  wildcardIndex(): Call {
    const [data, random] = [this.#data, this.#random];
    const isOfAll = random.chance(0.6);
    const fields: Member[] = [[isOfAll ? "$**" : `${data.field()}.$**`, pick(random, [1, -1])]];
    if (random.chance(0.3)) fields.splice(random.below(2), 0, [data.field(), 1]);
    const flag = random.below(2);
    const paths = data.list(1, 2, (): Member => [data.path(), flag]);
    const options = {
      ...(isOfAll && random.chance(0.4) && { wildcardProjection: documentOf(paths) }),
      ...(random.chance(0.1) && { partialFilterExpression: documentOf([this.#partial()]) }),
      ...(random.chance(0.1) && { collation: this.#collation }),
    };
    return { method: "createIndex", operand: documentOf(fields), options };
  }

  #partial(): Member {
    const operator = pick(this.#random, ["$exists", "$type", "$eq", "$in", ...RANGES]);
    this.#at = this.#path();
    const member: Member = [
      this.#at,
      { [operator]: operator === "$exists" || this.#operand(operator, 0) },
    ];
    this.#partials.push(member);
    return member;
  }

  read(): Call {
    const random = this.#random;
    const filter = this.filter();
    const collation = this.collation();
    const window = {
      ...(random.chance(0.12) && { skip: random.below(4) }),
      ...(random.chance(0.2) && { limit: 1 + random.below(5) }),
    };
    if (random.chance(0.1))
      return { method: "countDocuments", filter, options: { ...collation, ...window } };
    if (random.chance(0.08))
      return {
        method: "distinct",
        filter: random.chance(0.4) ? {} : filter,
        operand: this.#path(),
        options: collation,
      };
    const options = {
      ...collation,
      ...(random.chance(0.02) && { limit: 0 }),
      ...window,
      ...(random.chance(0.35) && { sort: this.order() }),
      ...(random.chance(0.35) && { projection: this.projection() }),
    };
    return { method: "find", filter, options };
  }

  collation(): Options {
    return this.#random.chance(0.15) ? { collation: this.#collation } : {};
  }

  /** A path, often one of an index. */
  #path(): string {
    if (this.#random.chance(0.05)) return "_id";
    const isIndexed = this.#indexes.length > 0 && this.#random.chance(0.6);
    return isIndexed ? pick(this.#random, pick(this.#random, this.#indexes))[0] : this.#data.path();
  }

  filter(depth = 2): DocumentValue {
    const random = this.#random;
    const count = pick(random, [0, 1, 1, 1, 1, 1, 1, 1, 1, 2, 2, 3]);
    const members =
      this.#indexes.length > 0 && random.chance(0.3)
        ? this.#alongIndex()
        : this.#data.list(count, count, () => this.#member(depth));
    if (this.#partials.length > 0 && random.chance(0.3)) members.push(pick(random, this.#partials));
    return documentOf(members);
  }

  /** Equalities on the first fields of an index, and any condition on the next. */
  #alongIndex(): Member[] {
    const fields = pick(this.#random, this.#indexes);
    const last = this.#random.below(fields.length);
    return fields.slice(0, last + 1).map(([path], at) => {
      this.#at = path;
      const operator = pick(
        this.#random,
        at < last ? ["$eq", "$in"] : ["$eq", "$in", "$ne", ...RANGES],
      );
      return [path, { [operator]: this.#operand(operator, 0) }];
    });
  }

  #member(depth: number): Member {
    const random = this.#random;
    if (depth > 0 && random.chance(0.15)) {
      return [
        pick(random, ["$or", "$or", "$or", "$and", "$and", "$nor"]),
        this.#data.list(1, 3, () => this.filter(depth - 1)),
      ];
    }
    if (random.chance(0.03)) {
      const other = random.chance(0.5) ? this.#fieldPath() : { $literal: this.#data.operand() };
      return ["$expr", { [pick(random, ["$eq", "$ne", ...RANGES])]: [this.#fieldPath(), other] }];
    }
    const path = this.#path();
    if (path === "_id" && random.chance(0.8)) {
      return [
        path,
        random.chance(0.3)
          ? { $in: this.#data.list(0, 4, () => this.#data.id()) }
          : { [pick(random, ["$eq", "$eq", "$ne", ...RANGES])]: this.#data.id() },
      ];
    }
    return [path, this.condition(path, depth)];
  }

  #fieldPath(): string {
    return `$${this.#path()}`;
  }

  /** What stands beside a path: a value, or operators. */
  condition(path: string, depth: number): DocumentValue {
    this.#at = path;
    if (this.#random.chance(0.2)) return this.#data.operand(path);
    return this.#random.chance(0.06) ? this.#pattern() : this.#operators(depth);
  }

  #operators(depth: number): DocumentValue {
    const plain = [
      ...RANGES,
      ...RANGES,
      "$eq",
      "$ne",
      "$ne",
      "$in",
      "$in",
      "$in",
      "$nin",
      "$exists",
      "$exists",
      "$type",
      "$type",
      "$size",
      "$all",
      "$mod",
      "$regex",
    ];
    const operators = [
      ...plain,
      pick(this.#random, ["$bitsAllSet", "$bitsAnySet", "$bitsAllClear", "$bitsAnyClear"]),
      ...(depth > 0 ? ["$not", "$not", "$elemMatch", "$elemMatch", "$elemMatch"] : []),
    ];
    const count = pick(this.#random, [1, 1, 1, 1, 1, 2]);
    return documentOf(
      this.#data.list(count, count, () => {
        const operator = pick(this.#random, operators);
        return [
          operator,
          this.#random.chance(0.01) ? this.#data.operand() : this.#operand(operator, depth),
        ];
      }),
    );
  }

  #operand(operator: string, depth: number): DocumentValue {
    const random = this.#random;
    const data = this.#data;
    const element = (): DocumentValue =>
      random.chance(0.06) ? this.#pattern() : data.operand(this.#at);
    const values = (): DocumentValue => data.list(random.chance(0.1) ? 0 : 1, 4, element);
    const draws: Readonly<Record<string, () => DocumentValue>> = {
      $in: values,
      $nin: values,
      $all: () =>
        depth > 0 && random.chance(0.2)
          ? data.list(1, 2, () => ({ $elemMatch: this.#ofElement(0) }))
          : data.list(0, 2, element),
      $exists: () => pick(random, [true, true, false, false, 1, 0]),
      $type: () =>
        random.chance(0.2)
          ? data.list(1, 3, () => pick(random, TYPES))
          : pick(random, [...TYPES, 1, 2, 4, 10, 16, -1, 127]),
      $size: () => pick(random, [0, 1, 2, 3, 2n]),
      $mod: () => [pick(random, [2, 2, 3, -2, 2.5, 2n ** 32n]), pick(random, [0, 1, -1, 1.5])],
      $regex: () => (random.chance(0.5) ? this.#pattern() : pick(random, PATTERNS)),
      $not: () => (random.chance(0.15) ? this.#pattern() : this.#operators(depth - 1)),
      $elemMatch: () => this.#ofElement(depth - 1),
    };
    if (operator.startsWith("$bits"))
      return pick(random, [
        0,
        1,
        3,
        6,
        2n ** 40n,
        [],
        [0],
        [1, 2],
        [63],
        [200],
        Uint8Array.of(2),
        Uint8Array.of(0, 1),
      ]);
    return (draws[operator] ?? (() => data.operand(this.#at)))();
  }

  #ofElement(depth: number): DocumentValue {
    if (this.#random.chance(0.5)) return this.#operators(depth);
    const array = this.#at;
    const member = (): Member => {
      const name = this.#data.innerName();
      return [name, this.condition(`${array}.${name}`, depth)];
    };
    return this.#random.chance(0.1)
      ? { $or: this.#data.list(1, 2, () => documentOf([member()])) }
      : documentOf(this.#data.list(1, 2, member));
  }

  #pattern(): RegularExpression {
    return new RegularExpression(
      pick(this.#random, PATTERNS),
      pick(this.#random, ["", "", "", "i", "m", "s", "x"]),
    );
  }

  order(): DocumentValue {
    const random = this.#random;
    const sign = pick(random, [1, -1]);
    const fields =
      this.#indexes.length > 0 && random.chance(0.6)
        ? pick(random, this.#indexes)
            .slice(random.below(2))
            .map(([path, order]): Member => [path, order === -1 ? -sign : sign])
        : this.#data.list(1, 2, (): Member => [this.#path(), pick(random, [1, -1])]);
    return documentOf(
      fields.length === 0 || random.chance(0.5)
        ? [...fields, ["_id", pick(random, [1, -1])]]
        : fields,
    );
  }

  projection(): DocumentValue {
    const random = this.#random;
    const id: Member[] = random.chance(0.35) ? [["_id", pick(random, [0, 0, 0, 1])]] : [];
    if (this.#indexes.length > 0 && random.chance(0.35)) {
      return documentOf([...pick(random, this.#indexes).map(([path]): Member => [path, 1]), ...id]);
    }
    const flag = pick(random, [1, 1, true, 0, false]);
    const count = pick(random, [1, 1, 2, 2, 3]);
    return documentOf([
      ...this.#data.list(count, count, (): Member =>
        random.chance(0.25) ? this.#projectedBy() : [this.#data.path(), flag],
      ),
      ...id,
    ]);
  }

  #projectedBy(): Member {
    const random = this.#random;
    return pick<() => Member>(random, [
      () => [this.#data.path(), { $slice: random.below(7) - 3 }],
      () => [this.#data.path(), { $slice: [random.below(7) - 3, 1 + random.below(2)] }],
      () => [this.#data.field(), { $elemMatch: this.#ofElement(0) }],
      () => [pick(random, ["e", this.#data.path()]), this.#fieldPath()],
      () => [this.#data.field(), { [this.#data.innerName()]: pick(random, SMALL_NUMBERS) }],
    ])();
  }

  /** A read with the positional `$`. Its filter has one condition, on a path without positions: else MongoDB leaves the position open. */
  positionalRead(): Call {
    const path = this.#data.path().replace(/\.\d.*/, "");
    const filter = {
      [path]: this.#random.chance(0.3)
        ? { $elemMatch: this.#ofElement(0) }
        : { [pick(this.#random, ["$eq", ...RANGES])]: this.#data.operand(path) },
    };
    return {
      method: "find",
      filter,
      options: { projection: { [`${this.#random.chance(0.7) ? path.split(".")[0] : path}.$`]: 1 } },
    };
  }
}
