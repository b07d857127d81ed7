/**
 * Pipelines whose results have one order. MongoDB leaves open the order of groups, of sets, of joined documents and of
 * equal keys, so each such stage is followed by stages that sort what it gives.
 */
import {
  type DocumentValue,
  Double,
  compareValues,
  documentOf,
  entriesOf,
  memberOf,
} from "@kvs/codec/internal";
import { type Random, pick } from "@kvs/env/internal";
import { DataDrawer, SMALL_NUMBERS } from "./draw-data.ts";
import { QueryDrawer } from "./draw-query.ts";
import { type Call, SELF, type Scenario, thenById } from "./scenario.ts";

type Stages = DocumentValue[];

const DAY_MS = 86_400_000;
const GRANULARITIES = "R5 R10 R20 R40 R80 1-2-5 E6 E12 E24 E48 E96 E192 POWERSOF2".split(" ");
const SAME_GROUP = { $eq: ["$$g", "$g"] };
const PLAIN = "$sum $avg $min $max $first $last $push $stdDevPop $stdDevSamp".split(" ");

/** Beside the usual fields, each document has a small group `g`, a number `n`, a date `t` and the number `k` of its own. */
export function drawPipelines(random: Random, calls: number): Scenario {
  const data = new DataDrawer(random);
  const queries = new QueryDrawer(data);
  const documents = data
    .documents(10)
    .toSorted((a, b) => compareValues(memberOf(a as never, "_id"), memberOf(b as never, "_id")))
    .map((document, k) =>
      documentOf([
        ...entriesOf(document as never),
        ["g", random.below(3)],
        [
          "n",
          pick(random, [
            random.below(8),
            random.below(900),
            random.below(40) / 4,
            new Double(2),
            3n,
          ]),
        ],
        ["t", new Date(random.below(90) * DAY_MS)],
        ["k", k],
      ]),
    );
  const indexes = random.chance(0.25) ? data.list(1, 2, () => queries.index(0)) : [];
  const drawer = new PipelineDrawer(data, queries, indexes.length > 0);
  const writes = indexes.length > 0 ? [] : data.list(1, 3, () => drawer.write());
  return {
    documents,
    calls: [...indexes, ...data.list(calls, calls, () => drawer.read()), ...writes],
  };
}

class PipelineDrawer {
  readonly #data: DataDrawer;
  readonly #queries: QueryDrawer;
  readonly #random: Random;
  readonly #hasIndexes: boolean;
  /** Whether the documents at the end of the pipeline so far are stored ones: with `g`, `n`, `t`, and a unique `k`. */
  #isStored = true;

  constructor(data: DataDrawer, queries: QueryDrawer, hasIndexes: boolean) {
    this.#data = data;
    this.#queries = queries;
    this.#random = data.random;
    this.#hasIndexes = hasIndexes;
  }

  read(): Call {
    const options = {
      ...this.#queries.collation(),
      let: { v: { $literal: this.#data.operand() } },
    };
    return { method: "aggregate", operand: this.#pipeline(1), options };
  }

  /** It reads and writes the same collection, behind a sort that has read all of it. */
  write(): Call {
    const random = this.#random;
    const id = random.chance(0.5) ? "$_id" : { $add: [{ $ifNull: ["$k", 0] }, 100] };
    const results = [
      { $match: this.#queries.filter(0) },
      { $sort: { k: 1, _id: 1 } },
      { $project: { _id: id, k: 1, [this.#data.field()]: this.#expression(false) } },
    ];
    const $merge = {
      into: SELF,
      whenMatched: pick(random, [
        "merge",
        "replace",
        "keepExisting",
        [{ $set: { d: ["$$new.k", "$g"] } }],
      ]),
      whenNotMatched: pick(random, ["insert", "insert", "discard"]),
    };
    return {
      method: "aggregate",
      operand: [...results, random.chance(0.25) ? { $out: SELF } : { $merge }],
    };
  }

  #pipeline(depth: number): Stages {
    const random = this.#random;
    this.#isStored = true;
    const start: Stages = random.chance(0.3) ? [{ $match: this.#queries.filter(1) }] : [];
    // An index gives its own order, and MongoDB may choose one for a later filter.
    if (this.#hasIndexes || random.chance(0.15)) start.push(...this.#sort());
    return [...start, ...this.#stages(depth)];
  }

  #stages(depth: number): Stages {
    const draws: (() => Stages)[] = [
      () => [{ $match: this.#queries.filter(1) }],
      () => [
        { $match: { $expr: { [pick(this.#random, ["$eq", "$lt"])]: [this.#field(), "$$v"] } } },
      ],
      () => this.#sort(),
      () => [{ [pick(this.#random, ["$skip", "$limit"])]: 1 + this.#random.below(6) }],
      () => [{ $set: { [this.#data.path()]: this.#expression() } }],
      () => this.#changed(this.#reshape()),
      () => this.#changed(this.#unwind()),
      () => this.#changed(this.#group()),
      () => this.#changed(this.#group()),
      () => this.#changed(this.#buckets()),
      () => (this.#isStored ? this.#windows() : []),
      () => (this.#isStored ? this.#series() : []),
      () => this.#lookup(),
      () => (this.#isStored ? this.#changed(this.#report()) : []),
      () => (this.#isStored ? this.#changed(this.#report()) : []),
      () => this.#graphLookup(),
      () => (depth > 0 ? this.#changed(this.#nested()) : []),
    ];
    return this.#data.list(1, 3, () => pick(this.#random, draws)()).flat();
  }

  #changed(stages: Stages): Stages {
    this.#isStored = false;
    return stages;
  }

  #field(): string {
    return `$${this.#random.chance(0.25) ? pick(this.#random, ["g", "n"]) : this.#data.path()}`;
  }

  /** It never fails: MongoDB does not evaluate what no later stage reads. */
  #expression(hasVariables = true): DocumentValue {
    const field = this.#field();
    if (this.#random.chance(0.75)) return field;
    return pick<DocumentValue>(this.#random, [
      { $literal: this.#data.operand() },
      { $type: field },
      { $ifNull: [field, hasVariables ? "$$v" : 0] },
      { x: field },
      { x: field, y: this.#field() },
      { $cond: [{ $gt: [field, 1] }, this.#field(), "$$REMOVE"] },
    ]);
  }

  #sort(order = this.#order()): Stages {
    if (this.#isStored) return [{ $sort: thenById(order) }];
    const $sort = documentOf([...entriesOf(order as never), ["whole", 1]]);
    return [{ $set: { whole: "$$ROOT" } }, { $sort }, { $unset: "whole" }];
  }

  #order(): DocumentValue {
    const path = this.#random.chance(0.3) ? pick(this.#random, ["g", "n"]) : this.#data.path();
    // MongoDB may refuse to sort by a position.
    return { [path.replaceAll(/\d/g, "a")]: pick(this.#random, [1, -1]) };
  }

  #reshape(): Stages {
    const [path, field] = [this.#data.path(), this.#field()];
    const verdict = (): string =>
      pick(this.#random, ["$$KEEP", "$$PRUNE", "$$DESCEND", "$$DESCEND"]);
    return [
      pick<DocumentValue>(this.#random, [
        { $project: { [path]: 1, e: this.#expression() } },
        { $unset: [path] },
        { $replaceWith: { a: field, b: this.#expression() } },
        {
          $redact: {
            $cond: [
              { $gt: [field, pick(this.#random, ["$$ROOT.g", "$$v"])] },
              verdict(),
              "$$DESCEND",
            ],
          },
        },
        { $count: "a" },
      ]),
    ];
  }

  #unwind(path = `$${this.#data.path()}`): Stages {
    const random = this.#random;
    const options = {
      ...(random.chance(0.5) && { preserveNullAndEmptyArrays: true }),
      ...(random.chance(0.3) && {
        includeArrayIndex: random.chance(0.5) ? "i" : this.#data.path(),
      }),
    };
    return [{ $unwind: random.chance(0.3) ? path : { path, ...options } }];
  }

  /** An accumulator, and whether its result is a set. */
  #accumulator(): readonly [DocumentValue, boolean] {
    const random = this.#random;
    const [input, n] = [this.#expression(), 1 + random.below(3)];
    const orEmpty = (type: string, empty: DocumentValue): DocumentValue => ({
      $cond: [{ $eq: [{ $type: input }, type] }, input, { $literal: empty }],
    });
    const sorting = { sortBy: thenById(this.#order()), output: input };
    const method = "approximate";
    const drawn = pick<DocumentValue>(random, [
      ...this.#data.list(5, 5, () => ({ [pick(random, PLAIN)]: input })),
      { $count: {} },
      { $sum: 1 },
      { $addToSet: input },
      { $setUnion: orEmpty("array", []) },
      { $concatArrays: orEmpty("array", []) },
      { $mergeObjects: orEmpty("object", null) },
      { [pick(random, ["$firstN", "$lastN", "$minN", "$maxN"])]: { input, n } },
      pick(random, [
        { $median: { input: "$n", method } },
        { $percentile: { input: "$n", p: [0, 0.3, 0.9], method } },
      ]),
      ...(this.#isStored
        ? [
            { [pick(random, ["$top", "$bottom"])]: sorting },
            { [pick(random, ["$topN", "$bottomN"])]: { ...sorting, n } },
          ]
        : []),
    ]);
    return [
      drawn,
      ["$addToSet", "$setUnion"].some((name) => memberOf(drawn as never, name) !== undefined),
    ];
  }

  /** Accumulated fields, and the stages that sort the sets among them. */
  #output(): readonly [Record<string, DocumentValue>, Stages] {
    const fields = ["a", "b"]
      .slice(this.#random.below(2))
      .map((name) => [name, ...this.#accumulator()] as const);
    const sets = fields.filter(([, , isSet]) => isSet).map(([name]) => sortedList(name, 1));
    return [Object.fromEntries(fields.map(([name, accumulator]) => [name, accumulator])), sets];
  }

  #group(): Stages {
    const byId = [{ $set: { key: { id: "$_id" } } }, { $sort: { key: 1 } }, { $unset: "key" }];
    if (this.#random.chance(0.1)) return [{ $sortByCount: this.#field() }, ...byId];
    const [output, sets] = this.#output();
    const id = pick(this.#random, [
      null,
      1,
      "$g",
      this.#expression(),
      this.#expression(),
      this.#expression(),
    ]);
    return [{ $group: { _id: id, ...output } }, ...sets, ...byId];
  }

  #buckets(): Stages {
    const random = this.#random;
    const [output, sets] = this.#output();
    if (random.chance(0.5)) {
      const boundaries = pick<DocumentValue>(random, [
        [0, 2, 5.5],
        [pick(random, SMALL_NUMBERS), 6, 100n],
        ["", "b", "z"],
      ]);
      const $bucket = {
        groupBy: this.#field(),
        boundaries,
        default: pick(random, [null, true, -5]),
        output,
      };
      return [{ $bucket }, ...sets];
    }
    const groupBy =
      this.#isStored && random.chance(0.6)
        ? { groupBy: "$n", granularity: pick(random, GRANULARITIES) }
        : { groupBy: this.#field() };
    // Equal values reach the accumulators in any order.
    const counts = random.chance(0.5) ? {} : { output: { a: { $max: "$k" }, b: { $sum: "$g" } } };
    return [{ $bucketAuto: { ...groupBy, buckets: 1 + random.below(5), ...counts } }];
  }

  #windows(): Stages {
    const random = this.#random;
    const [lower, upper] = [random.below(5) - 3, random.below(4)];
    const bounds = [
      pick(random, ["unbounded", lower, lower, "current"]),
      pick(random, ["unbounded", Math.max(lower, 0) + upper]),
    ];
    let [accumulator, isSet] = this.#accumulator();
    // MongoDB merges objects only in windows that begin with the partition.
    if (memberOf(accumulator as never, "$mergeObjects") !== undefined)
      [accumulator, isSet] = [{ $count: {} }, false];
    const anyOrder = { [pick(random, ["$sum", "$max", "$avg"])]: "$k" };
    const [sortBy, output, after = []] = pick<readonly [DocumentValue, object, Stages?]>(random, [
      [this.#order(), { [pick(random, ["$rank", "$denseRank"])]: {} }],
      [{ k: -1 }, { $documentNumber: {} }],
      [
        thenById(this.#order()),
        {
          $shift: { output: this.#expression(), by: lower, ...(upper > 1 && { default: "none" }) },
        },
      ],
      [{ k: 1 }, { $locf: this.#field() }],
      [
        thenById(this.#order()),
        { ...(accumulator as object), window: { documents: bounds } },
        isSet ? [sortedList("w", 1)] : [],
      ],
      [
        { k: 1 },
        { ...(accumulator as object), window: { documents: [lower, lower + upper] } },
        isSet ? [sortedList("w", 1)] : [],
      ],
      // Where "current" begins a range depends on the order of equal keys.
      [bounds[0] === "current" ? { k: 1 } : { n: 1 }, { ...anyOrder, window: { range: bounds } }],
      [
        { t: 1 },
        {
          ...anyOrder,
          window: { range: [lower, bounds[1]], unit: pick(random, ["day", "week", "month"]) },
        },
      ],
    ]);
    const partition = random.chance(0.6)
      ? { partitionBy: pick<DocumentValue>(random, ["$g", { x: this.#field() }]) }
      : {};
    return [
      { $setWindowFields: { ...partition, sortBy, output: { w: output as never } } },
      ...after,
      { $sort: { k: 1 } },
    ];
  }

  /** The functions and stages that take `k` as the time of a measurement. */
  #series(): Stages {
    const random = this.#random;
    const [input, sortBy] = [pick(random, ["$n", "$g"]), { k: pick(random, [1, 1, -1]) }];
    const window = {
      documents: [pick(random, ["unbounded", -2, 0]), pick(random, ["unbounded", 0, 1])],
    };
    // MongoDB takes documents out of a moving window again, which rounds otherwise.
    const growing = { documents: ["unbounded", pick(random, ["unbounded", -1, 1])] };
    const gappy = { $cond: [{ $eq: ["$g", random.below(3)] }, null, input] };
    const partition = random.chance(0.4) ? { partitionBy: "$g" } : {};
    const byK = { $sort: { k: 1 } };
    const w = pick<DocumentValue>(random, [
      { [pick(random, ["$covariancePop", "$covarianceSamp"])]: [gappy, "$k"], window: growing },
      { $derivative: { input }, window },
      { $integral: { input }, window: growing },
      { $expMovingAvg: { input: gappy, ...pick(random, [{ N: 3 }, { alpha: 0.3 }]) } },
      { $linearFill: gappy },
      { $minMaxScaler: { input, ...(random.chance(0.5) && { min: -1, max: 2.5 }) }, window },
    ]);
    if (random.chance(0.6))
      return [{ $setWindowFields: { ...partition, sortBy, output: { w } } }, byK];
    if (random.chance(0.5)) return this.#densify();
    const filler = pick<DocumentValue>(random, [
      { method: "locf" },
      { method: "linear" },
      { value: this.#expression() },
    ]);
    return [
      { $set: { w: gappy } },
      { $fill: { ...partition, sortBy, output: { w: filler } } },
      byK,
    ];
  }

  #densify(): Stages {
    const random = this.#random;
    const bounds = pick<DocumentValue>(random, [
      "full",
      "partition",
      [random.below(6) - 2, 4 + random.below(9)],
    ]);
    const $densify = {
      field: "k",
      ...((bounds === "partition" || random.chance(0.5)) && { partitionByFields: ["g"] }),
      range: { bounds, step: 1 + random.below(3) },
    };
    // With "full", MongoDB repeats the greatest value in a partition that begins with it.
    const once = bounds === "full" && "partitionByFields" in $densify;
    const distinct = [{ $group: { _id: { k: "$k", g: "$g" } } }, { $replaceWith: "$_id" }];
    return this.#changed([{ $densify }, ...(once ? distinct : []), { $sort: { k: 1, g: 1 } }]);
  }

  #lookup(): Stages {
    const random = this.#random;
    const path = (): string =>
      random.chance(0.2) ? pick(random, ["_id", "g", "k"]) : this.#data.path();
    const fields = { localField: path(), foreignField: path() };
    const as = this.#hasIndexes || random.chance(0.6) ? "j" : this.#data.path();
    const end = [{ $sort: { k: -1 } }, { $limit: 3 }, { $project: { _id: 0, k: 1, v: "$$v" } }];
    const $expr = { [pick(random, ["$eq", "$eq", "$gt"])]: [`$${path()}`, "$$x"] };
    const form = pick<object>(random, [
      fields,
      fields,
      { ...fields, pipeline: end },
      { let: { x: this.#field() }, pipeline: [{ $match: { $expr } }, ...end] },
      { pipeline: [{ $match: this.#queries.filter(0) }, ...end] },
      {
        ...fields,
        from: undefined,
        pipeline: [{ $documents: this.#data.documents(3).map(($literal) => ({ $literal })) }],
      },
    ]);
    const stages: Stages = [{ $lookup: documentOf(entriesOf({ from: SELF, ...form, as })) }];
    if (form === fields && this.#hasIndexes) stages.push(sortedList(as, { k: 1 }));
    return random.chance(0.3) ? this.#changed([...stages, ...this.#unwind(`$${as}`)]) : stages;
  }

  /** A join by equality, and stages that read only parts of its matches, in any order. */
  #report(): Stages {
    const random = this.#random;
    const path = (): string =>
      random.chance(0.4) ? pick(random, ["_id", "g", "k", "n"]) : this.#data.path();
    const rest = pick<Stages>(random, [
      [],
      [],
      [{ $match: this.#queries.filter(0) }],
      [{ $sort: { k: -1 } }, { $limit: 1 + random.below(2) }],
      [{ $project: { g: 1, k: { $add: ["$k", 1] } } }],
      [{ $group: { _id: "$g", k: { $sum: "$k" } } }],
      [{ $count: "k" }],
    ]);
    const $and = [{ $eq: [`$${path()}`, "$$x"] }, ...(random.chance(0.3) ? [SAME_GROUP] : [])];
    const form = random.chance(0.6)
      ? { localField: path(), foreignField: path(), pipeline: rest }
      : { let: { x: `$${path()}`, g: "$g" }, pipeline: [{ $match: { $expr: { $and } } }, ...rest] };
    const sums = { own: { $sum: "$k" }, joined: { $sum: "$j.k" } };
    const after = pick<Stages>(random, [
      [{ $match: { j: { $size: 0 } } }],
      [{ $match: { "j.0": { $exists: true } } }, { $unset: "j" }],
      [{ $project: { count: { $size: "$j" }, ...sums } }],
      [{ $unwind: "$j" }, { $group: { _id: "$j.g", ...sums } }, { $sort: { _id: 1 } }],
      [
        { $unwind: "$j" },
        { $match: { "j.k": random.below(10) } },
        { $group: { _id: "$g", ...sums } },
        { $sort: { _id: 1 } },
      ],
    ]);
    const before = random.chance(0.2) ? this.#unwind() : [];
    return [
      ...before,
      { $lookup: documentOf(entriesOf({ from: SELF, ...form, as: "j" })) },
      ...after,
    ];
  }

  #graphLookup(): Stages {
    const random = this.#random;
    const path = (): string =>
      random.chance(0.4) ? pick(random, ["g", "k", "n"]) : this.#data.path();
    const $graphLookup = {
      from: SELF,
      startWith: this.#field(),
      connectFromField: path(),
      connectToField: path(),
      as: "j",
      ...(random.chance(0.3) && { maxDepth: random.below(2) }),
      ...(random.chance(0.5) && { depthField: "depth" }),
      ...(random.chance(0.2) && { restrictSearchWithMatch: { g: { $ne: 1 } } }),
    };
    const brief = { $map: { input: "$j", in: { k: "$$this.k", depth: "$$this.depth" } } };
    return [{ $graphLookup }, { $set: { j: brief } }, sortedList("j", { k: 1 })];
  }

  #nested(): Stages {
    if (this.#random.chance(0.5))
      return [{ $unionWith: { coll: SELF, pipeline: this.#pipeline(0) } }];
    const isStored = this.#isStored;
    const facet = (): Stages => {
      this.#isStored = isStored;
      return [...this.#stages(0), { $skip: 0 }];
    };
    return [{ $facet: { a: facet(), b: facet() } }];
  }
}

function sortedList(field: string, sortBy: DocumentValue): DocumentValue {
  return { $set: { [field]: { $sortArray: { input: `$${field}`, sortBy } } } };
}
