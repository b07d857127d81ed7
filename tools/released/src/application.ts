/**
 * The definition and the collections of an application that uses formats 17 to 22. A release stores
 * them and the current code reopens them, so they must stay unchanged, like a user's program.
 */
import {
  type DatabaseDefinition,
  type Migration,
  encodeCatalogOptions,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { z } from "zod";
import { type Form } from "./later-forms.ts";

export const ORDER: z.ZodObject = z.object({
  owner: z.string().min(1).max(40),
  number: z.int().positive(),
  prices: z.array(z.number().nonnegative()),
  total: z.number(),
  state: z.enum(["open", "paid"]).default("open"),
  paidAt: z.date().optional(),
  address: z.strictObject({ zip: z.string().regex(/^\d{5}$/) }).nullish(),
});

const ADD_TOTALS: Migration = {
  name: "add totals",
  async run(step) {
    // With `$inc`, a second run would show in the totals.
    await step.walk<{ prices: number[] }>("orders", ({ prices }) => ({
      $inc: { total: prices.reduce((sum, price) => sum + price, 0) },
    }));
  },
};
const ORDERS = { schema: ORDER, indexes: [{ key: { number: 1 }, unique: true }] } as const;
const OWNED = { owner: "$$user.sub" };

/** Declares a collection, which needs format 21. */
export const FIRST_REVISION: DatabaseDefinition = {
  collections: { orders: ORDERS },
  migrations: [ADD_TOTALS],
};

/** Adds rules, which need format 22. */
export const SECOND_REVISION: DatabaseDefinition = {
  collections: { orders: { ...ORDERS, rules: { read: OWNED, write: OWNED, fixed: ["number"] } } },
  migrations: [ADD_TOTALS, { name: "add rules" }],
};

export const LISTED_COLLECTION_OPTIONS = {
  changeStreamPreAndPostImages: { enabled: true },
  storageEngine: { wiredTiger: { configString: "block_compressor=zstd" } },
  indexOptionDefaults: { storageEngine: { wiredTiger: {} } },
} as const;

const BY_NUMBER = { $sort: { n: 1 } };

/** Formats 17 to 20, in order. The documents of 17 to 19 have values that earlier forms treat differently. */
export const APPLICATION_FORMS: readonly Form[] = [
  {
    format: 17,
    name: "native analyzer",
    create: (database, name) => database.collection(name).createIndex({ title: "search" }),
    fields: (n) => ({ title: n % 5 === 0 ? `Café ${n}` : `Bakery ${n}` }),
    pipeline: [{ $search: { text: { path: "title", query: "cafe" } } }, BY_NUMBER],
    count: 300,
  },
  {
    format: 18,
    name: "series directory",
    create: (database, name) =>
      database.createCollection(name, { timeseries: { timeField: "at", metaField: "sensor" } }),
    fields: (n) => ({
      at: new Date(Date.UTC(2026, 0, 1) + n * 1000),
      sensor: n % 3 === 0 ? { id: n % 2, site: "a" } : { site: "a", id: n % 2 },
    }),
    pipeline: [{ $match: { "sensor.id": 0 } }, BY_NUMBER],
    count: 300,
  },
  {
    format: 19,
    name: "GeoJSON first",
    create: (database, name) => database.collection(name).createIndex({ at: "2dsphere" }),
    fields: (n) => ({ at: { accuracy: 5, speed: 12, type: "Point", coordinates: [n % 5, 50] } }),
    pipeline: [{ $match: { at: { $geoWithin: { $centerSphere: [[0, 50], 0.001] } } } }, BY_NUMBER],
    hint: "at_2dsphere",
  },
  {
    format: 20,
    name: "listed options",
    create(database, collection) {
      const options = encodeCatalogOptions(LISTED_COLLECTION_OPTIONS);
      const request = { type: "createCollection", collection, options } as const;
      return Promise.resolve(hostedExecutor(database).execute(request, {}));
    },
    fields: () => ({}),
    pipeline: [BY_NUMBER],
  },
];
