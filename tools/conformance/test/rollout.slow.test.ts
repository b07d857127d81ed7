/** Defaults, failures and dry runs of `migrate` with real schema libraries. The common cases are in migration-cases.ts. */
import {
  type Database,
  type DatabaseDefinition,
  type Migration,
  migrate,
  undeclare,
} from "@kvs/protocol";
import { open } from "@kvs/query";
import { toStandardJsonSchema } from "@valibot/to-json-schema";
import * as v from "valibot";
import { expect, onTestFinished, test } from "vitest";
import * as z from "zod";

type Things = DatabaseDefinition["collections"][string];

const Old = z.object({ n: z.int() });
const fail = (): Promise<never> => Promise.reject(new Error("broken"));

function appOf(things: Things, ...migrations: Partial<Migration>[]): DatabaseDefinition {
  return {
    collections: { things },
    migrations: migrations.map((each, at) => ({ name: `m${at}`, ...each })),
  };
}

/** A database at revision 0, with one document `a`. */
async function migrated(things: Things, document: object = { n: 1 }): Promise<Database> {
  const database = await open(":memory:");
  onTestFinished(() => database.close());
  await migrate(database, appOf(things));
  await database.collection("things").insert({ _id: "a", ...document });
  return database;
}

test.for<[string, z.ZodType, unknown]>([
  ["a string", z.string().default("EUR"), "EUR"],
  ["null", z.string().nullable().default(null), null],
  ["false", z.boolean().default(false).nullable(), false],
  ["a date", z.date().default(new Date(5)), new Date(5)],
  ["an array", z.array(z.int()).default([]), []],
  ["an object", z.object({ a: z.int().default(1) }).prefault({}), { a: 1 }],
  ["a value that fails the field's checks", z.url().default(""), ""],
])("the database fills in %s as a default", async ([, field, added]) => {
  const database = await migrated({ schema: Old });

  await migrate(database, appOf({ schema: Old.extend({ added: field }) }, {}));
  await database.collection("things").insert({ _id: "b", n: 1 });

  expect(await database.collection("things").find().toArray()).toEqual([
    { _id: "a", n: 1, added },
    { _id: "b", n: 1, added },
  ]);
});

test.for<[string, object]>([
  ["zod", Old.extend({ at: z.number().default(() => new Date().getFullYear()) })],
  ["zod, for an array", Old.extend({ at: z.array(z.int()).default(() => [Date.now()]) })],
  [
    "Valibot",
    toStandardJsonSchema(v.object({ n: v.number(), at: v.optional(v.number(), () => 1) })),
  ],
])("a function of %s is never stored as a default", async ([, schema]) => {
  const database = await migrated({ schema: Old });

  await migrate(database, appOf({ schema, validationLevel: "moderate" }, {}));

  expect(await database.collection("things").get("a")).toEqual({ _id: "a", n: 1 });
});

test.for<[string, object]>([
  ["Valibot", toStandardJsonSchema(v.object({ n: v.number(), k: v.optional(v.number(), 7) }))],
  ["a JSON Schema", { required: ["k"], properties: { k: { default: 7 } } }],
])("a constant default of %s is filled in only for a definition", async ([, schema]) => {
  const database = await migrated({ schema: Old });

  await migrate(database, appOf({ schema }, {}));

  expect(await database.collection("things").get("a")).toEqual({ _id: "a", n: 1, k: 7 });
  const plain = database.collection("plain", { schema, validationAction: "warn" });
  expect(await plain.get(await plain.insert({ n: 1 }))).not.toHaveProperty("k");
});

const Nested = z.object({
  currency: z.string().default("EUR"),
  lines: z.array(z.object({ sku: z.string(), rebate: z.int().default(0) })),
  byName: z.record(z.string(), z.object({ k: z.int().default(1) })).optional(),
});
const LINES = [
  { sku: "x", rebate: 5 },
  { sku: "y", rebate: 6 },
];

test("a write that lacks a field keeps its stored value, also in an element that has moved", async () => {
  const database = await migrated({ schema: Nested }, { currency: "USD", lines: LINES });
  const things = database.collection("things");

  await things.update("a", { lines: [{ sku: "z" }, { sku: "y" }], byName: { p: {} } });
  const returned = await things.findOneAndUpdate(
    {},
    { $set: { lines: [{ sku: "y" }, { sku: "y" }] } },
    { returnDocument: "after" },
  );

  const lines = [LINES[1], { sku: "y", rebate: 0 }];
  expect(returned).toEqual({ _id: "a", currency: "USD", lines, byName: { p: { k: 1 } } });
  expect(await things.get("a")).toEqual(returned);
});

test.for([
  { $unset: { currency: 1 } },
  { $unset: { "lines.0.rebate": 1 } },
  [{ $unset: "currency" }],
])("the update %j cannot remove a field that has a default", async (update) => {
  const database = await migrated({ schema: Nested }, { lines: LINES });

  await expect(database.collection("things").updateOne({}, update as object)).rejects.toThrow(
    "is missing",
  );
});

test("an upsert returns its defaults, indexes and rules see them, and bypassValidation skips them", async () => {
  const rules = { read: {}, write: { currency: { $ne: "EUR" } } };
  const database = await migrated(
    { schema: Nested, indexes: [{ key: "currency" }], rules },
    { lines: [] },
  );
  const things = database.collection<object, number>("things");
  const long = Array.from({ length: 20_000 }, () => ({ sku: "x" }));

  const options = { upsert: true, returnDocument: "after" } as const;
  const returned = await things.findOneAndUpdate({ _id: 1 }, { $set: { lines: [] } }, options);
  await things.insert({ _id: 2, lines: long });
  await things.insertOne({ lines: [] }, { bypassValidation: true });

  expect(returned).toEqual({ _id: 1, lines: [], currency: "EUR" });
  expect(await things.countDocuments({ currency: "EUR" }, { hint: "currency_1" })).toBe(3);
  await expect(database.as({}).collection("things").insert({ lines: [] })).rejects.toThrow(
    "FORBIDDEN",
  );
});

test("a value that a walk has computed outlasts a replacement by the running release", async () => {
  const database = await migrated({ schema: Old });
  const run: Migration["run"] = async (step) => {
    await step.walk("things", () => ({ $set: { currency: "USD" } }));
    await database.collection("things").update("a", { n: 2 });
  };

  await migrate(
    database,
    appOf({ schema: Old.extend({ currency: Nested.shape.currency }) }, { run }),
  );

  expect(await database.collection("things").get("a")).toEqual({ _id: "a", n: 2, currency: "USD" });
});

test("a breaking migration refuses the running release's writes, until it fails", async () => {
  const database = await migrated({ schema: Old });
  const insert = (): Promise<string> => database.collection("things").insert({ n: 1 });
  const run = (): Promise<void> => expect(insert()).rejects.toThrow("total is missing").then(fail);

  await expect(
    migrate(database, appOf({ schema: Old.extend({ total: z.int() }) }, { run, breaking: true })),
  ).rejects.toThrow("broken. Committed work is kept, and the previous schemas stay in force");

  await insert();
});

test("a document that arrives after the first check fails the migration, which takes back its schema and unique index", async () => {
  const database = await migrated({ schema: Old });
  const things = database.collection("things");
  const { executor } = database as never as { executor: { execute(...given: unknown[]): unknown } };
  const execute = executor.execute.bind(executor);
  executor.execute = async (request, context) => {
    if ((request as { type: string }).type === "createIndex") await things.insert({ n: -1 });
    return execute(request, context);
  };
  const next = { schema: z.object({ n: z.int().min(0) }), indexes: [{ key: "n", unique: true }] };

  await expect(migrate(database, appOf(next, {}))).rejects.toThrow("1 of 2 documents");

  await things.insert({ n: -1 });
});

test("a walk that resumes after a failure reaches the documents that were appended meanwhile", async () => {
  const database = await migrated({ schema: Old });
  const things = database.collection("things");
  await things.insert({ _id: "b", n: 2 });
  const appFailingAt = (bad: number): DatabaseDefinition => {
    const change = ({ n }: { n: number }): object => (n === bad ? fail() : { $set: { total: n } });
    const run: Migration["run"] = (step) => step.walk("things", change, { batchSize: 1 });
    return appOf({ schema: Old.extend({ total: z.int() }) }, { run });
  };
  await expect(migrate(database, appFailingAt(2))).rejects.toThrow("broken");
  await things.insert({ _id: "c", n: 3 });

  await migrate(database, appFailingAt(0));

  expect(await things.distinct("total")).toEqual([1, 2, 3]);
});

test("a failed migration leaves the validator and the rules that it would have removed", async () => {
  const database = await migrated({ validator: { n: 1 }, rules: { write: {} } });
  const things = database.as({}).collection("things");

  await expect(migrate(database, appOf({ validator: { n: 2 } }, { run: fail }))).rejects.toThrow(
    "broken",
  );

  await things.insertMany([{ n: 1 }, { n: 2 }]);
  await expect(things.insert({ n: 3 })).rejects.toThrow("SCHEMA_VIOLATION");
});

test("development takes edited rules and indexes, and a refused edit can be undone", async () => {
  const database = await migrated({ schema: Old, indexes: [{ key: "n" }], rules: { read: {} } });
  const edited = appOf({ schema: Old, indexes: [{ key: "n", unique: true }] });
  const things = database.collection("things");

  await migrate(database, edited, { development: true });
  await expect(
    migrate(database, appOf({ schema: Old.extend({ k: z.int() }) }), { development: true }),
  ).rejects.toThrow("k is missing");
  await migrate(database, edited, { development: true });

  expect(await things.rules()).toBeUndefined();
  await expect(things.insert({ n: 1 })).rejects.toThrow("DUPLICATE_KEY");
  await expect(things.insert({ n: 2, k: 1 })).rejects.toThrow("SCHEMA_VIOLATION");
});

test("a dry run writes nothing, and tells the breaking changes from the others", async () => {
  const before = z.object({
    gone: z.int().optional(),
    note: z.string(),
    state: z.enum(["a", "b"]),
    kind: z.enum(["a", "b"]),
    tags: z.array(z.string().max(5)),
    tier: z.int().optional(),
  });
  const after = z.object({
    note: z.string().nullable().optional(),
    state: z.enum(["a", "b", "c"]),
    kind: z.enum(["a"]),
    tags: z.array(z.string().max(9)),
    tier: z.int().default(1),
    total: z.int(),
  });
  const database = await migrated(
    { schema: before },
    { note: "", state: "a", kind: "a", tags: [] },
  );
  const next = appOf({ schema: after, indexes: [{ key: "note", unique: true }] }, { run: fail });
  const { version } = await database.stats();

  const { collections } = await migrate(database, next, { dryRun: true });

  const { changes, breaking, violations } = collections[0]!;
  expect(breaking).toEqual([
    'the field "gone" was removed',
    '"enum" of the field "kind" was ["a","b"], and is now ["a"]',
    'the field "total" is new and required',
    'the unique index "note_1" is new',
  ]);
  expect(changes.filter((each) => !breaking.includes(each))).toHaveLength(5);
  expect(violations).toMatchObject([{ id: "a", path: "total" }]);
  expect((await database.stats()).version).toBe(version);
  await expect(migrate(database, next, { dryRun: "true" as never })).rejects.toThrow("BAD_OPTION");
});

test("a dry run after undeclare does not list a newer release's unfinished migration as pending", async () => {
  const things = { schema: Old };
  const database = await migrated(things);
  const run: Migration["run"] = async (step) => {
    await step.transaction((tx) => tx.collection("things").insert({ n: 2 }));
    await fail();
  };
  await expect(migrate(database, appOf(things, {}, { run }))).rejects.toThrow("broken");
  await undeclare(database);

  const { pending } = await migrate(database, appOf(things, {}), { dryRun: true });

  expect(pending).toEqual([]);
});
