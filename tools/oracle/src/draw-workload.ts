/** A shop's collections, large enough to tell a seek from a scan, and the kinds of reads that applications make of them. */
import { type Random, pick } from "@kvs/env/internal";

const ORDERS = 3000;
const CUSTOMERS = 300;
const IGNORING_CASE = { locale: "en", strength: 2 };

export interface Workload {
  readonly collections: readonly {
    readonly name: string;
    readonly documents: readonly object[];
    readonly indexes: readonly (readonly [fields: Record<string, 1 | -1>, options?: object])[];
  }[];
  readonly reads: readonly Read[];
  /** Whether the keys of indexes count beside documents, because a read can waste its time on either. */
  readonly countsKeys?: boolean;
}

/** A `find` or a pipeline on one of the collections. */
export interface Read {
  readonly kind: string;
  readonly collection: string;
  readonly query: { readonly collation?: object } & (
    | { readonly pipeline: readonly object[] }
    | {
        readonly filter: object;
        readonly sort?: object;
        readonly limit?: number;
        readonly projection?: object;
      }
  );
}

const INDEXES: Workload["collections"][number]["indexes"] = [
  [{ customer: 1, at: -1 }],
  [{ customer: 1 }],
  [{ shop: 1, state: 1, at: 1 }],
  [{ shop: 1, total: -1 }],
  [{ at: 1 }, { unique: true }],
  [{ total: 1 }],
  [{ code: 1 }],
  [{ code: -1 }, { collation: IGNORING_CASE }],
  [{ tags: 1, at: -1 }],
  [{ coupon: 1 }, { sparse: true }],
  [{ "address.city": 1 }],
  [{ state: 1, at: -1 }, { partialFilterExpression: { total: { $gt: 500 } } }],
];

export function drawWorkload(random: Random, reads: number): Workload {
  const orders = Array.from({ length: ORDERS }, (_, at) => ({
    _id: at,
    at: (at * 7) % ORDERS,
    customer: random.below(CUSTOMERS),
    shop: random.below(12),
    state: pick(random, ["new", "paid", "sent", "sent", "sent"]),
    total: random.below(1000),
    code: at === 0 ? "c".repeat(1000) : `c${at}`,
    tags: [random.below(100), 100 + random.below(100)],
    address: { city: random.below(150), street: random.below(50) },
    ...(random.chance(0.03) && { coupon: random.below(20) }),
  }));
  const customers = Array.from({ length: CUSTOMERS }, (_, at) => ({
    _id: at,
    shop: at % 12,
    name: `n${at}`,
  }));
  const drawer = new ReadDrawer(random);
  return {
    collections: [
      { name: "orders", documents: orders, indexes: INDEXES.filter(() => random.chance(0.7)) },
      { name: "customers", documents: customers, indexes: [[{ name: 1 }]] },
    ],
    reads: Array.from({ length: reads }, (_, at) => drawer.read(at)),
  };
}

class ReadDrawer {
  readonly #random: Random;
  readonly #pipelines: Readonly<Record<string, () => readonly object[]>> = {
    "filter behind a stage": () => [this.#between(), this.#match(), ...this.#maybe(this.#page())],
    "page behind a stage": () => [
      ...this.#maybe([this.#match()]),
      this.#between(),
      ...this.#page(),
    ],
    projection: () => [this.#match(), { $project: this.#projection() }],
    count: () => [this.#match(), { $count: "n" }],
    group: () => this.#group(),
    "filter behind a group": () => [
      { $group: { _id: "$customer", total: { $sum: "$total" } } },
      { $match: { _id: this.#pick([7, { $in: [1, 2] }, { $lt: 4 }]) } },
    ],
    sample: () => [...this.#maybe([this.#between()]), { $sample: { size: 5 } }],
  };

  constructor(random: Random) {
    this.#random = random;
  }

  /** The kinds take turns. */
  read(number: number): Read {
    const kinds = ["find", "find", "find", "join", "join", ...Object.keys(this.#pipelines)];
    const kind = kinds[number % kinds.length]!;
    const query = {
      ...this.#query(kind),
      ...(this.#random.chance(0.1) && { collation: IGNORING_CASE }),
    };
    return { kind, collection: kind === "join" ? "customers" : "orders", query };
  }

  #query(kind: string): Read["query"] {
    if (kind !== "find")
      return { pipeline: kind === "join" ? this.#join() : this.#pipelines[kind]!() };
    return {
      filter: this.#filter(),
      ...(this.#random.chance(0.5) && { sort: this.#sort(), limit: 10 }),
      ...(this.#random.chance(0.2) && { projection: this.#projection() }),
    };
  }

  #filter(): object {
    const condition = (): object => this.#condition();
    const pairs = (): object => ({ shop: this.#random.below(12), total: this.#random.below(1000) });
    return this.#pick([
      condition(),
      condition(),
      { ...condition(), ...condition() },
      { ...condition(), ...condition() },
      { $or: [condition(), condition()] },
      { ...condition(), $or: [condition(), condition()] },
      { $or: Array.from({ length: 80 }, pairs) },
    ]);
  }

  #condition(): object {
    const below = (end: number): number => this.#random.below(end);
    return this.#pick([
      { customer: this.#pick([below(CUSTOMERS), { $in: [below(CUSTOMERS), below(CUSTOMERS)] }]) },
      { shop: this.#pick([below(12), { $in: [1, 2, 3] }]) },
      { shop: below(12), state: this.#pick(["new", { $ne: "sent" }]) },
      { state: "paid", total: { $gt: 900 } },
      { at: this.#pick([{ $gt: ORDERS - 30 }, { $gte: 100, $lt: 140 }]) },
      { total: this.#pick([below(1000), { $lt: 10 }, { $not: { $gte: 5 } }]) },
      {
        code: this.#pick([
          `c${below(ORDERS)}`,
          { $regex: "^c12" },
          { $regex: "777" },
          { $regex: "^C77", $options: "i" },
        ]),
      },
      {
        tags: this.#pick([
          below(200),
          { $all: [below(100), 150] },
          { $elemMatch: { $gt: 3, $lt: 6 } },
        ]),
      },
      { coupon: this.#pick([below(20), { $exists: true }, { $ne: null }]) },
      { "address.city": below(150) },
      { _id: this.#pick([{ $in: [1, 5, 9] }, { $gt: ORDERS - 20 }]) },
      { $expr: this.#pick([{ $eq: ["$customer", below(CUSTOMERS)] }, { $gt: ["$total", 990] }]) },
    ]);
  }

  #match(): object {
    return { $match: this.#filter() };
  }

  #sort(): object {
    return this.#pick([
      { at: -1 },
      { at: 1 },
      { total: -1 },
      { code: 1 },
      { _id: -1 },
      { shop: 1, total: -1 },
      { total: 1, _id: 1 },
    ]);
  }

  #page(): object[] {
    return [{ $sort: this.#sort() }, ...this.#maybe([{ $skip: 10 }]), { $limit: 10 }];
  }

  #projection(): object {
    return this.#pick([
      { _id: 0, at: 1 },
      { _id: 0, customer: 1, at: 1 },
      { _id: 0, total: 1 },
    ]);
  }

  /** What a view or a query builder puts before a filter. */
  #between(): object {
    return this.#pick([
      { $unset: "address.street" },
      { $project: { note: 0 } },
      { $set: { gross: { $multiply: ["$total", 2] } } },
      { $lookup: { from: "customers", localField: "customer", foreignField: "_id", as: "by" } },
      { $unwind: { path: "$lines", preserveNullAndEmptyArrays: true } },
      { $unionWith: "orders" },
    ]);
  }

  #group(): object[] {
    const [field, sortBy] = this.#pick([
      ["customer", { at: -1 }],
      ["shop", { total: -1 }],
    ] as const);
    const sort = { $sort: { [field]: 1, ...sortBy } };
    const by = (accumulator: object): object => ({
      $group: { _id: `$${field}`, one: accumulator },
    });
    return this.#pick([
      [sort, by({ $first: "$code" })],
      [sort, by({ $last: "$code" })],
      [by({ $first: "$code" })],
      [by({ [this.#pick(["$top", "$bottom"])]: { sortBy: sort.$sort, output: "$code" } })],
      [{ $group: { _id: `$${field}` } }],
      [this.#match(), by({ $sum: 1 })],
    ]);
  }

  #join(): object[] {
    const [ofCustomer, ofShop] = [{ $eq: ["$customer", "$$id"] }, { $eq: ["$shop", "$$shop"] }];
    const $expr = this.#pick([
      ofCustomer,
      { $and: [ofShop, ofCustomer] },
      { $and: [ofShop, { $gt: ["$total", 990] }] },
    ]);
    const rest = this.#pick([
      [],
      [this.#match()],
      [{ $sort: this.#sort() }, { $limit: 1 }],
      [{ $count: "n" }],
    ]);
    const [localField, foreignField] = this.#pick([
      ["_id", "customer"],
      ["shop", "shop"],
      ["_id", "tags"],
    ]);
    const join = this.#pick([
      { localField, foreignField, ...(rest.length > 0 && { pipeline: rest }) },
      { let: { id: "$_id", shop: "$shop" }, pipeline: [{ $match: { $expr } }, ...rest] },
    ]);
    const after = this.#pick([
      [],
      [],
      [{ $unwind: "$of" }, { $match: { "of.total": { $gt: 990 } } }],
    ]);
    return [
      { $match: { _id: { $lt: 10 } } },
      { $lookup: { from: "orders", as: "of", ...join } },
      ...after,
    ];
  }

  #pick<T>(choices: readonly T[]): T {
    return pick(this.#random, choices);
  }

  #maybe(stages: readonly object[]): readonly object[] {
    return this.#random.chance(0.5) ? stages : [];
  }
}
