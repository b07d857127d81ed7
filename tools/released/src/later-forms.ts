/**
 * The kinds of collections and indexes that formats 3 to 14 added. The program of a release runs this file to write them, and
 * today's program runs it to read them and to write more.
 */
import assert from "node:assert/strict";
import { type HostedDatabase, encodeCatalogOptions, hostedExecutor } from "@kvs/protocol/internal";
import { toPlain } from "./content.ts";

/** One stored form, in a collection of its own. */
export interface Form {
  readonly format: number;
  /** Of its collection. */
  readonly name: string;
  /** Default: `default`. */
  readonly database?: string;
  readonly create: (database: HostedDatabase, name: string) => Promise<unknown>;
  /** The fields of document `n`, besides `_id` and `n`. */
  readonly fields: (n: number) => object;
  /** A query that needs the form. It finds some of the released documents, and the one that `writeWithForms` adds. */
  readonly pipeline: readonly object[];
  readonly hint?: string;
  /** Default: `COUNT`. */
  readonly count?: number;
}

/** What each form holds and answers, as plain JSON, by its name. */
export type FormAnswers = Readonly<Record<string, unknown>>;

export type OpenDatabase = (name: string) => Promise<HostedDatabase>;

const COUNT = 40;
/** The number of the document that today's program adds. */
const ADDED = 1000;
const EVERY_FIFTH = { $match: { n: { $mod: [5, 0] } } };
const BY_NUMBER = { $sort: { n: 1 } };
const START_MS = Date.UTC(2026, 0, 1);

/** In the order of their formats, so that the format of a store rises with each. */
export const FORMS: readonly Form[] = [
  {
    format: 3,
    name: "in a wide name",
    database: "läden+2026",
    create: (database, name) => database.createCollection(name),
    fields: () => ({}),
    pipeline: [EVERY_FIFTH, BY_NUMBER],
  },
  {
    format: 4,
    name: "with a UUID",
    create(database, collection) {
      const options = encodeCatalogOptions({ uuid: "0123456789abcdef0123456789abcdef" });
      const request = { type: "createCollection", collection, options } as const;
      return Promise.resolve(hostedExecutor(database).execute(request, {}));
    },
    fields: () => ({}),
    pipeline: [EVERY_FIFTH, BY_NUMBER],
  },
  {
    format: 5,
    name: "wildcard",
    create: (database, name) => database.collection(name).createIndex("$**", { name: "all" }),
    fields: (n) => ({ sizes: { [`of${n % 2}`]: [n % 5, "any"] } }),
    pipeline: [{ $match: { "sizes.of0": 0 } }, BY_NUMBER],
    hint: "all",
  },
  {
    format: 9,
    name: "search",
    create: (database, name) =>
      database.collection(name).createIndex({ title: "search", n: 1 }, { language: "english" }),
    fields: (n) => ({ title: n % 5 === 0 ? `hunting white whales ${n}` : `white wolves ${n}` }),
    pipeline: [{ $search: { phrase: { path: "title", query: "white whale" } } }, BY_NUMBER],
    count: 300,
  },
  {
    format: 10,
    name: "languages",
    create: (database, name) =>
      database.collection(name).createIndex({ title: "text" }, { default_language: "german" }),
    fields: (n) => (n % 2 === 0 ? { title: "Häuser" } : { title: "chevaux", language: "french" }),
    pipeline: [{ $match: { $text: { $search: "Haus" } } }, BY_NUMBER],
  },
  {
    format: 11,
    name: "vectors",
    create: (database, name) =>
      database
        .collection(name)
        .createIndex({ at: "vector", n: 1 }, { dimensions: 3, similarity: "euclidean" }),
    fields: (n) => ({ at: [n % ADDED, n % 4, n % 5] }),
    pipeline: [{ $vectorSearch: { queryVector: [0, 0, 0], limit: 5 } }, BY_NUMBER],
    count: 600,
  },
  {
    format: 12,
    name: "sphere",
    create: (database, name) => database.collection(name).createIndex({ at: "2dsphere" }),
    fields: (n) => ({ at: { type: "Point", coordinates: [n % 50, n % 4] } }),
    pipeline: [{ $geoNear: { near: [0, 0], spherical: true } }, { $limit: 5 }, BY_NUMBER],
  },
  {
    format: 12,
    name: "plane",
    async create(database, name) {
      const validator = { at: { $geoWithin: { $center: [[0, 0], 100] } } };
      await database.createCollection(name, { validator });
      await database.collection(name).createIndex({ at: "2d" });
    },
    fields: (n) => ({ at: [n % 50, n % 4] }),
    pipeline: [{ $geoNear: { near: [0, 0] } }, { $limit: 5 }, BY_NUMBER],
  },
  {
    format: 13,
    name: "ordered",
    create: (database, name) => database.createCollection(name, { insertionOrder: true }),
    fields: () => ({}),
    pipeline: [EVERY_FIFTH],
  },
  {
    format: 13,
    name: "capped",
    create: (database, name) =>
      database.createCollection(name, { capped: true, size: 100_000, max: 10 }),
    fields: () => ({}),
    pipeline: [],
  },
  {
    format: 14,
    name: "series",
    create: (database, name) =>
      database.createCollection(name, { timeseries: { timeField: "at", metaField: "sensor" } }),
    fields: (n) => ({ at: new Date(START_MS + n * 1000), sensor: n % 2, degrees: n / 4 }),
    pipeline: [{ $match: { sensor: 0, at: { $gte: new Date(START_MS + 280_000) } } }, BY_NUMBER],
    count: 300,
  },
];

/** Creates a form, fills it, and deletes one of its documents. */
export async function writeForm(open: OpenDatabase, form: Form): Promise<void> {
  const database = await open(form.database ?? "default");
  await form.create(database, form.name);
  const collection = database.collection(form.name);
  const documents = Array.from({ length: form.count ?? COUNT }, (_, n) => documentOf(form, n));
  await collection.insertMany(documents.slice(0, -1));
  await collection.insertMany(documents.slice(-1));
  await collection.deleteMany({ n: 10 });
}

/** The definitions of the forms, their documents, and what their queries find. */
export async function readForms(open: OpenDatabase, forms: readonly Form[]): Promise<FormAnswers> {
  const answers: Record<string, unknown> = {};
  for (const form of forms) {
    const database = await open(form.database ?? "default");
    const collection = database.collection(form.name);
    const [description] = await database.collections(form.name);
    const indexes = (await collection.indexes()).map(({ name, key }) => ({ name, key }));
    const documents = JSON.stringify(toPlain(await collection.find({ sort: { n: 1 } }).toArray()));
    const found = await numbersFound(database, form);
    assert.notEqual(found.length, 0, form.name);
    answers[form.name] = toPlain({ options: description?.options, indexes, documents, found });
  }
  return JSON.parse(JSON.stringify(answers)) as FormAnswers;
}

/** @throws {AssertionError} unless the query of each form finds a new document, and loses a released one that is deleted. */
export async function writeWithForms(open: OpenDatabase, forms: readonly Form[]): Promise<void> {
  for (const form of forms) {
    const database = await open(form.database ?? "default");
    const collection = database.collection(form.name);
    const [deleted, ...kept] = await numbersFound(database, form);

    await collection.deleteMany({ n: deleted });
    await collection.insertMany([documentOf(form, ADDED)]);

    assert.deepEqual(await numbersFound(database, form), [...kept, ADDED], form.name);
  }
}

/** The order of the ids differs from the order of insertion. */
function documentOf(form: Form, n: number): Record<string, unknown> {
  return { _id: `${n % 7}-${n}`, n, ...form.fields(n) };
}

async function numbersFound(database: HostedDatabase, form: Form): Promise<unknown[]> {
  const { name, pipeline, hint } = form;
  const options = hint === undefined ? {} : { hint };
  const found = await database.collection(name).aggregate(pipeline, options).toArray();
  return found.map(({ n }) => n);
}
