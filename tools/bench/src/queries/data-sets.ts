/** The collections of the suite `queries`. They follow from fixed seeds, so both servers get the same documents. */
import { type Random, createRandom, pick } from "@kvs/env/internal";
import type { Document, IndexSpecification } from "mongodb";
import { type RunContext } from "../suite.ts";

export interface DataSet {
  /** The number of documents at scale 1. */
  readonly count: number;
  /** Whether the count is the same at every scale. */
  readonly isFixed?: boolean;
  readonly indexes?: readonly IndexSpecification[];
  /** Makes a document, whose `_id` is optional. `count` is the collection's size at the run's scale. */
  make(random: Random, position: number, count: number): Document;
}

export const DAY_MS: number = 24 * 60 * 60 * 1000;
export const YEAR_START_MS: number = Date.UTC(2025, 0, 1);
export const ORDERS_PER_CUSTOMER = 10;
/** The length of the array in each document of `reports`, which makes it about 100 KB long. */
export const REPORT_LINES = 1000;
/** The length of the indexed array in each document of `audiences`. */
export const AUDIENCE_MEMBERS = 10_000;
export const JOB_NAMES: readonly string[] = ["send-mail", "resize-image", "sync-account", "report"];

/** A quick run has this scale. */
const QUICK_SCALE = 0.003;
const PRODUCTS = 2000;
const CATEGORIES = ["books", "clothes", "food", "garden", "health", "music", "sports", "toys"];
const STATUSES = ["new", "paid", "packed", "shipped", "delivered"];
const COUNTRIES = ["DE", "FR", "US", "BR", "JP", "IN", "GB", "PL"];
const CITIES = ["Berlin", "Lyon", "Austin", "São Paulo", "Osaka", "Pune", "Leeds", "Kraków"];
const TAGS = ["gift", "express", "fragile", "bulk", "sale", "return", "member", "pickup"];
const WORDS = (
  "please leave the parcel at door with neighbor call before delivery ring twice after noon " +
  "second floor behind house garden gate office closed on friday thanks for quick shipping " +
  "wrap it as a present invoice to company address do not bend keep dry and upright"
).split(" ");
/** About one text in a hundred has this word, which the rows with patterns search for. */
const RARE_WORD = "Urgent";

export const DATA_SETS: Readonly<Record<DataSetName, DataSet>> = {
  orders: { count: 100_000, indexes: [{ customer: 1 }, { placedAt: 1 }], make: makeOrder },
  customers: {
    count: 100_000 / ORDERS_PER_CUSTOMER,
    indexes: [{ number: 1 }],
    make: (random, number) => ({
      number,
      name: `Customer ${number}`,
      email: `customer${number}@example.com`,
      level: random.below(4),
      country: pick(random, COUNTRIES),
      joinedAt: new Date(YEAR_START_MS - random.below(8 * 365 * 24) * (DAY_MS / 24)),
    }),
  },
  products: {
    count: PRODUCTS,
    isFixed: true,
    make: (random, number) => ({
      _id: `sku-${number}`,
      name: makeText(random, 30),
      category: pick(random, CATEGORIES),
      brand: `brand-${random.below(100)}`,
      cost: (4 + random.below(400)) / 4,
      isDiscontinued: random.chance(0.02),
    }),
  },
  articles: {
    count: 5000,
    make: (random, number) => ({
      number,
      title: makeText(random, 40),
      body: makeText(random, 8000),
      author: `author-${random.below(200)}`,
      views: random.below(10_000),
      isPublished: random.chance(0.8),
    }),
  },
  reports: {
    count: 200,
    indexes: [{ owner: 1 }],
    make: (random, number) => ({
      owner: `owner-${number % 20}`,
      lines: Array.from({ length: REPORT_LINES }, (_, line) => ({
        line,
        state: pick(random, STATUSES),
        amount: random.below(1000),
        text: makeText(random, 45),
      })),
      counters: { views: 0, edits: 0 },
    }),
  },
  audiences: {
    count: 10,
    indexes: [{ members: 1 }],
    make: (_random, number) => ({
      members: Array.from({ length: AUDIENCE_MEMBERS }, (_, member) => member * 7 + number),
    }),
  },
  /** The documents and the index of a job scheduler such as Agenda. */
  jobs: {
    count: 2000,
    indexes: [{ name: 1, nextRunAt: 1, priority: -1, lockedAt: 1, disabled: 1 }],
    make: (random, number) => ({
      name: JOB_NAMES[number % JOB_NAMES.length],
      type: "normal",
      data: { account: random.below(10_000), subject: makeText(random, 40) },
      priority: pick(random, [-10, 0, 10]),
      nextRunAt: new Date(YEAR_START_MS + number * 1000),
      lockedAt: null,
    }),
  },
};

export type DataSetName =
  | "orders"
  | "customers"
  | "products"
  | "articles"
  | "reports"
  | "audiences"
  | "jobs";

/** Returns the number of documents of a data set at the run's scale. */
export function countOf(name: DataSetName, { isQuick, scale }: RunContext): number {
  const { count, isFixed = false } = DATA_SETS[name];
  return isFixed ? count : Math.ceil(count * (isQuick ? QUICK_SCALE : scale));
}

/** Returns the first `count` documents of a data set. */
export function makeDocuments(name: DataSetName, count: number): Document[] {
  const random = createRandom(1).split(name);
  return Array.from({ length: count }, (_, position) =>
    DATA_SETS[name].make(random, position, count),
  );
}

/** Prices are multiples of a quarter, so that their sums are exact in any order. */
function makeOrder(random: Random, number: number, count: number): Document {
  const items = Array.from({ length: 1 + random.below(5) }, () => ({
    sku: `sku-${random.below(PRODUCTS)}`,
    quantity: 1 + random.below(9),
    price: (4 + random.below(800)) / 4,
  }));
  return {
    number,
    customer: random.below(Math.ceil(count / ORDERS_PER_CUSTOMER)),
    status: pick(random, STATUSES),
    placedAt: new Date(YEAR_START_MS + Math.floor((number / count) * 365 * DAY_MS)),
    address: {
      street: `${1 + random.below(200)} ${pick(random, WORDS)} street`,
      city: pick(random, CITIES),
      zip: String(10_000 + random.below(90_000)),
      country: pick(random, COUNTRIES),
    },
    items,
    total: items.reduce((sum, { quantity, price }) => sum + quantity * price, 0),
    paid: random.below(3000),
    tags: TAGS.filter(() => random.chance(0.25)),
    ...(random.chance(0.1) && { coupon: `coupon-${random.below(50)}` }),
    note: makeText(random, 80),
  };
}

function makeText(random: Random, length: number): string {
  const words: string[] = [];
  for (let written = 0; written < length; written += words.at(-1)!.length + 1) {
    words.push(pick(random, WORDS));
  }
  if (random.chance(0.01)) words[random.below(words.length)] = RARE_WORD;
  return words.join(" ");
}
