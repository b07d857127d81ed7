/** Which edits of a definition need a migration, and what the error says about them. */
import { type Database, type DatabaseDefinition, migrate } from "@kvs/protocol";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../fixture.ts";

type Collection = DatabaseDefinition["collections"][string];

/** Migrates the first collection, and resolves to the error message of the second, if there is one. */
function mismatchOf(
  before: Collection,
  after: Collection,
  between?: (database: Database) => Promise<unknown>,
): Promise<string | undefined> {
  return withDatabase(newStorage(), async (database) => {
    await migrate(database, { collections: { cars: before } });
    await between?.(database);
    return migrate(database, { collections: { cars: after } }).then(
      () => undefined,
      (error: Error) => error.message,
    );
  });
}

function withFields(properties: object, keywords: object = {}): Collection {
  return { schema: { properties, ...keywords } };
}

const STRING = { type: "string" };
const listOf = (maximum: number): object => ({
  anyOf: [{ type: "null" }, { items: { properties: { year: { maximum } } } }],
});
const treeOf = (name: string, leaf: object): object => ({
  properties: { leaf, next: { $ref: `#/$defs/${name}` } },
});

// oxfmt-ignore
test.each<[string, Collection, Collection]>([
  ['"maximum" of the field "builtIn" was 2026, and is now 2027',
    withFields({ model: STRING, builtIn: { maximum: 2026 } }), withFields({ builtIn: { maximum: 2027 }, model: STRING })],
  ['"maximum" of the field "owners.year" was 1, and is now 2', withFields({ owners: listOf(1) }), withFields({ owners: listOf(2) })],
  ['"minLength" of the field "model" was absent, and is now 1', withFields({ model: STRING }), withFields({ model: { ...STRING, minLength: 1 } })],
  ['the field "color" is new', withFields({}), withFields({ color: STRING })],
  ['the field "color" was removed', withFields({ color: STRING }), withFields({})],
  ['the field "color" is now required', withFields({ color: STRING }), withFields({ color: STRING }, { required: ["color"] })],
  ['the field "b" is now optional', withFields({}, { required: ["a", "b"] }), withFields({}, { required: ["a"] })],
  ['"type" of the field "pair"', withFields({ pair: { prefixItems: [STRING, { type: "null" }] } }), withFields({ pair: { prefixItems: [{ type: "null" }, STRING] } })],
  ['"const" of the field "mode"', withFields({ mode: { const: [1, 2] } }), withFields({ mode: { const: [2, 1] } })],
  ['"validationLevel" was "strict", and is now "moderate"', withFields({}), { ...withFields({}), validationLevel: "moderate" }],
  ['"anyOf" was [{"type":"string"}], and is now [{"type":"null"},{"type":"string"}]', { schema: { anyOf: [STRING] } }, { schema: { anyOf: [STRING, { type: "null" }] } }],
  ['"minimum" was 1, and is now 3', { schema: { anyOf: [{ minimum: 1 }, { minimum: 2 }] } }, { schema: { anyOf: [{ minimum: 2 }, { minimum: 3 }] } }],
  ['"minimum" was 2, and is now 3', { schema: { prefixItems: [STRING, { minimum: 2 }] } }, { schema: { prefixItems: [STRING, { minimum: 3 }] } }],
  ['"enum" was [{"a":1}], and is now [{"a":2}]', { schema: { enum: [{ a: 1 }] } }, { schema: { enum: [{ a: 2 }] } }],
  [`"const" was "a", and is now "${"b".repeat(199)}….`, { schema: { const: "a" } }, { schema: { const: "b".repeat(300) } }],
  ['"properties" was {}, and is now {}', { schema: {} }, withFields({})],
  ['the field "color" was true, and is now {"type":"string"}', withFields({ color: true }), withFields({ color: STRING })],
  ['the field "color" is new', withFields({}, { additionalProperties: false }), withFields({ color: STRING })],
  ["its schema is new", {}, withFields({})],
  ["its schema was removed", withFields({}), {}],
  ["its rules differ", { rules: { read: {} } }, {}],
  ["its rules differ", { rules: { read: {} } }, { rules: { read: { public: true } } }],
  ["its options or indexes differ", { rules: { read: {} } }, { rules: { read: {} }, indexes: [{ key: "model" }] }],
])("MIGRATION_MISMATCH says that %s", async (difference, before, after) => {
  expect(await mismatchOf(before, after)).toContain(`"cars" has changed: ${difference}`);
});

// oxfmt-ignore
test.each<[string, Collection, Collection]>([
  ["fields", withFields({ a: STRING, b: {} }, { required: ["a", "b"] }), withFields({ b: {}, a: STRING }, { required: ["b", "a"] })],
  ["keywords", withFields({ a: { minimum: 1, maximum: 2 } }), withFields({ a: { maximum: 2, minimum: 1 } })],
  ["enum values", withFields({ a: { enum: ["x", 1, null] } }), withFields({ a: { enum: [null, "x", 1] } })],
  ["alternatives", withFields({ a: { anyOf: [STRING, { type: ["null", "array"] }] } }), withFields({ a: { anyOf: [{ type: ["array", "null"] }, STRING] } })],
  ["definitions, beside a reference to the root",
    withFields({ a: { $ref: "#" }, b: { $ref: "#/$defs/s0" } }, { $defs: { s0: STRING } }), withFields({ b: { $ref: "#/$defs/s1" }, a: { $ref: "#" } }, { $defs: { s1: STRING } })],
  ["recursive fields, whose definitions a library numbers",
    withFields({ a: { $ref: "#/$defs/s0" }, b: { $ref: "#/$defs/s1" } }, { $defs: { s0: treeOf("s0", STRING), s1: treeOf("s1", {}) } }),
    withFields({ b: { $ref: "#/$defs/s0" }, a: { $ref: "#/$defs/s1" } }, { $defs: { s0: treeOf("s0", {}), s1: treeOf("s1", STRING) } })],
])("migrate needs no migration for another order of %s", async (_name, before, after) => {
  expect(await mismatchOf(before, after)).toBeUndefined();
});

test("migrate notices a change within a recursive definition", async () => {
  const [before, after] = [STRING, { type: "null" }].map((leaf) =>
    withFields({ tree: { $ref: "#/$defs/tree" } }, { $defs: { tree: treeOf("tree", leaf) } }),
  );

  expect(await mismatchOf(before!, after!)).toContain('"type" of the field "leaf" was "string"');
});

test("migrate notices a change behind a reference into a definition", async () => {
  const [before, after] = [STRING, { type: "null" }].map((leaf) =>
    withFields(
      { a: { $ref: "#/$defs/tree/properties/leaf" } },
      { $defs: { tree: { properties: { leaf } } } },
    ),
  );

  expect(await mismatchOf(before!, after!)).toContain('"type" of the field "leaf" was "string"');
});

test("MIGRATION_MISMATCH names no difference for a collection that was dropped", async () => {
  const message = await mismatchOf({}, withFields({}), (db) => db.collection("cars").drop());

  expect(message).toContain("its schema, options, indexes or rules differ");
});

test("MIGRATION_MISMATCH says that a collection is new", () =>
  withDatabase(newStorage(), async (database) => {
    await migrate(database, { collections: { cars: {} } });

    await expect(migrate(database, { collections: { cars: {}, vans: {} } })).rejects.toThrow(
      'the collection "vans" is new',
    );
  }));

const OLD_FIELDS = {
  a: { anyOf: [{ default: 1 }] },
  default: STRING,
  b: { enum: [{ default: 1 }] },
};

// oxfmt-ignore
test.each<[string, Collection, string | undefined]>([
  ["another default", withFields({ ...OLD_FIELDS, a: { anyOf: [{ default: 2 }] } }), undefined],
  ["another order of fields", withFields(Object.fromEntries(Object.entries(OLD_FIELDS).toReversed())), undefined],
  ["a changed field named default", withFields({ ...OLD_FIELDS, default: {} }), '"type" of the field "default"'],
  ["a changed enum value", withFields({ ...OLD_FIELDS, b: { enum: [{ default: 2 }] } }), '"enum" of the field "b"'],
  ["a new index", { ...withFields(OLD_FIELDS), indexes: [{ key: "a" }] }, "its options or indexes differ"],
])("a record without canonical digests gives the same verdict on %s", async (_name, after, text) => {
  const message = await mismatchOf(withFields(OLD_FIELDS), after, (db) =>
    db.collection("_kvs.migrations").update("record", { $unset: { "collections.0.canonicalDigest": 1 } }),
  );

  expect(message).toEqual(text && expect.stringContaining(text));
});
