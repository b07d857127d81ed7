/** What a typed handle does to the values of updates, with zod and Valibot. The calls are in definition-cases.ts. */
import { Double } from "@kvs/codec";
import type { Collection } from "@kvs/protocol";
import { open } from "@kvs/query";
import { toStandardJsonSchema } from "@valibot/to-json-schema";
import * as v from "valibot";
import { describe, expect, onTestFinished, test } from "vitest";
import * as z from "zod";

const zodTag = z.string().trim().min(1);
const zodCount = z
  .string()
  .transform(Number)
  .pipe(z.number())
  .refine((n) => n !== 13);
const valibotTag = v.pipe(v.string(), v.trim(), v.minLength(1));
const valibotCount = v.pipe(
  v.string(),
  v.transform(Number),
  v.number(),
  v.check((n) => n !== 13),
);

const SCHEMAS = {
  zod: z.object({
    name: z.string().trim().pipe(z.string().min(1)).nullish(),
    count: zodCount.optional(),
    tags: z
      .array(zodTag)
      .refine((tags) => tags.length < 4)
      .default([]),
    lines: z.array(z.object({ tag: zodTag, count: zodCount })).optional(),
    byName: z.record(z.string(), zodTag).optional(),
    home: z.object({ city: zodTag, land: z.string().default("DE") }).optional(),
    either: z.union([z.number(), zodTag]).optional(),
  }),
  Valibot: toStandardJsonSchema(
    v.object({
      name: v.nullish(valibotTag),
      count: v.optional(valibotCount),
      tags: v.optional(
        v.pipe(
          v.array(valibotTag),
          v.check((tags) => tags.length < 4),
        ),
        [],
      ),
      lines: v.optional(v.array(v.object({ tag: valibotTag, count: valibotCount }))),
      byName: v.optional(v.record(v.string(), valibotTag)),
      home: v.optional(v.object({ city: valibotTag, land: v.optional(v.string(), "DE") })),
      either: v.optional(v.union([v.number(), valibotTag])),
    }),
  ),
};

async function thingsOf(schema: object, options: object = {}): Promise<Collection<object>> {
  const handle = await open(":memory:");
  onTestFinished(() => handle.close());
  return handle
    .with({ collections: { things: { schema, ...options } } })
    .collection("things") as never;
}

describe.for(Object.entries(SCHEMAS))("with %s", ([, schema]) => {
  test.for<[object, object]>([
    [{ $set: { name: " a ", count: 5 } }, { name: "a", count: 5 }],
    [{ $set: { name: null, count: new Double(5) } }, { name: null, count: 5 }],
    [{ $set: { lines: [{ tag: " a", count: 2 }] } }, { lines: [{ tag: "a", count: 2 }] }],
    [{ $set: { "byName.x": " a", either: " b" } }, { byName: { x: "a" }, either: "b" }],
    [{ $set: { "home.city": " a" } }, { home: { city: "a", land: "DE" } }],
    [{ $setOnInsert: { tags: [" a"] } }, { tags: ["a"] }],
    [{ $push: { tags: " a" } }, { tags: ["a"] }],
    [{ $addToSet: { tags: { $each: [" a", "a "] } } }, { tags: ["a"] }],
  ])("the upsert %j stores %j", async ([update, stored]) => {
    const things = await thingsOf(schema);

    await things.update("a", update, { upsert: true });

    expect(await things.get("a")).toEqual({ _id: "a", tags: [], ...stored });
  });

  test.for<[object, string]>([
    [{ $set: { name: " " } }, "name"],
    [{ $set: { count: 13 } }, "count"],
    [{ $set: { tags: ["a", "b", "c", "d"] } }, "tags"],
    [{ $set: { "tags.$[]": " " } }, "tags.$[]"],
    [{ $set: { "lines.0.count": 13 } }, "lines.0.count"],
    [{ $set: { lines: [{ tag: "a", count: 13 }] } }, "lines.0.count"],
    [{ $set: { either: " " } }, "either"],
    [{ $push: { tags: { $each: ["a", " "] } } }, "tags.$"],
  ])("the update %j is refused at %s, unless it bypasses validation", async ([update, path]) => {
    const things = await thingsOf(schema);

    await expect(things.updateMany({}, update)).rejects.toMatchObject({
      code: "SCHEMA_VIOLATION",
      details: { path },
    });
    await things.updateMany({}, update, { bypassValidation: true });
  });

  test.for([{ count: "5" }, { home: { city: "a", land: "b", other: 1 } }, { other: 1 }])(
    "the database decides about the wrong type or unknown field in %j",
    async ($set) => {
      const things = await thingsOf(schema, { validationAction: "warn" });
      await things.insert({ _id: "a" });

      await things.update("a", { $set });

      expect(await things.get("a")).toMatchObject($set);
    },
  );
});

test("an upsert takes a field from its filter in place of the default, and matches both spellings", async () => {
  const schema = z.object({
    _id: z.string().toLowerCase(),
    state: z.string().default("new"),
    n: z.int(),
  });
  const things = await thingsOf(schema);
  const [count, upsert] = [{ $inc: { n: 1 } }, { upsert: true }];
  await things.insertOne({ _id: "OLD", state: "new", n: 0.5 }, { bypassValidation: true });

  await things.updateOne({ $and: [{ _id: "A" }, { state: { $eq: "paid" } }] }, count, upsert);
  await things.updateOne({ _id: "b", state: { $ne: "paid" } }, count, upsert);
  await things.update("B", count, upsert);
  await things.update("OLD", { $set: { n: 1 } }, upsert);

  expect(await things.find().toArray()).toEqual([
    { _id: "OLD", state: "new", n: 1 },
    { _id: "a", state: "paid", n: 1 },
    { _id: "b", state: "new", n: 2 },
  ]);
});

test("a value stays if it is an unchecked default, or if another option of a union would leave it", async () => {
  const site = z.url().default("");
  const things = await thingsOf(
    z.discriminatedUnion("kind", [
      z.object({ kind: z.literal("a"), site, code: z.string().toUpperCase(), only: zodTag }),
      z.object({ kind: z.literal("b"), site, code: z.string() }),
    ]),
  );
  await things.insert({ _id: "a", kind: "a", code: "", only: "x" });

  await things.update("a", { $set: { site: "", code: "x", only: " y" } });

  expect(await things.get("a")).toMatchObject({ site: "", code: "x", only: "y" });
});

test("a malformed update gets the error of a plain handle", async () => {
  const things = await thingsOf(SCHEMAS.zod);
  const upsert = { upsert: true };

  await expect(things.updateOne({}, { $set: { name: undefined } })).rejects.toThrow(
    "update.$set.name",
  );
  await expect(things.updateOne({}, { $setOnInsert: 5 }, upsert)).rejects.toThrow("$setOnInsert");
  await expect(things.updateOne(undefined as never, { $set: {} }, upsert)).rejects.toThrow(
    "filter",
  );
  await expect(things.updateOne({}, null as never)).rejects.toThrow("expects an update");
  await expect(things.update({ name: "a" } as never, { $set: {} }, upsert)).rejects.toThrow(
    "QUERY_BAD_ID",
  );
});
