import type { IndexDescription } from "@kvs/protocol";
import { expect, test } from "vitest";
import { checkDefinition } from "../../../src/indexes/index-definition.ts";
import { newStorage } from "../../fixture.ts";
import { withThings } from "../fixture.ts";

const ALL = { "$**": "search" } as const;

function defined(definition: object): object {
  return { definition };
}

function withField(title: unknown): object {
  return defined({ mappings: { fields: { title } } });
}

function check(fields: object, options: object): object {
  return checkDefinition({ key: Object.entries(fields), ...options });
}

const MANY_FIELDS = Object.fromEntries(
  Array.from({ length: 1001 }, (_, at) => [`f${at}`, { type: "number" }]),
);

test.each<[string, object, object]>([
  ["cannot be unique", ALL, { unique: true }],
  ["does not support a collation", ALL, { collation: { locale: "de" } }],
  ['does not support "expireAfterSeconds"', { a: "search" }, { expireAfterSeconds: 1 }],
  ['must be "search" or 1, but got "hashed"', { a: "search", b: "hashed" }, {}],
  ['must be "search" or 1, but got "text"', { a: "search", b: "text" }, {}],
  ["must not begin with $", { "a.$**": "search" }, {}],
  ['"b" is not a text field', { a: "search", b: 1 }, { weights: { b: 2 } }],
  ["at weights.a: expected a number from 0", { a: "search" }, { weights: { a: -1 } }],
  ['"language" is only valid for a search index', { a: "text" }, { language: "german" }],
  ['"definition" is only valid for a vector index or a search index', { a: 1 }, defined({})],
  [
    'with "definition", the index fields must be',
    { a: "search" },
    defined({ mappings: { dynamic: true } }),
  ],
  ['unknown language "germn"; did you mean "german"?', ALL, { language: "germn" }],
  ['"default_language" is only valid for a text index', ALL, { default_language: "german" }],
  ['title.analyzer: unknown analyzer "x"', ALL, withField({ type: "string", analyzer: "x" })],
  ["at analyzerVersion", ALL, { analyzerVersion: 99 }],
  ['at definition: "mappings" is required', ALL, defined({})],
  ['unknown option "mapings"; did you mean "mappings"?', ALL, defined({ mapings: {} })],
  ["does not support synonyms", ALL, defined({ mappings: {}, synonyms: [{ name: "s" }] })],
  ["mappings.dynamic: expected true, false", ALL, defined({ mappings: { dynamic: "yes" } })],
  ['"t" is not defined in "typeSets"', ALL, defined({ mappings: { dynamic: { typeSet: "t" } } })],
  ['exactly one of "include" and "exclude"', ALL, defined({ mappings: {}, storedSource: {} })],
  ["must not contain a dot", ALL, defined({ mappings: { fields: { "a.b": { type: "string" } } } })],
  ["at most 1000 fields", ALL, defined({ mappings: { fields: MANY_FIELDS } })],
  ['fields.title: expected an object, but got "string"', ALL, withField("string")],
  ['title.type: unknown type "strng"; did you mean "string"?', ALL, withField({ type: "strng" })],
  ['does not support the type "geo"', ALL, withField({ type: "geo" })],
  ['the type "embeddedDocuments"', ALL, withField({ type: "embeddedDocuments" })],
  ["create a vector index", ALL, withField({ type: "knnVector", dimensions: 3 })],
  [
    'title[1].type: the type "date" is listed twice',
    ALL,
    withField([{ type: "date" }, { type: "date" }]),
  ],
  ['did you mean "analyzer"?', ALL, withField({ type: "string", analyser: "lucene.english" })],
  ["title.normalizer: expected", ALL, withField({ type: "token", normalizer: "upper" })],
  [
    '(16) must not be greater than "maxGrams"',
    ALL,
    withField({ type: "autocomplete", minGrams: 16 }),
  ],
])("a definition is refused with the words: %s", (words, fields, options) => {
  expect(() => check(fields, options)).toThrow(words);
  expect(() => check(fields, options)).toThrow(
    expect.objectContaining({ code: "INDEX_BAD_DEFINITION" }),
  );
});

test.each<[object, object]>([
  [ALL, {}],
  [ALL, { language: "german", weights: { "a.b": 2.5 } }],
  [{ title: "search", "about.text": "search", about: 1, 7: "search" }, {}],
  [{ ...ALL, "shop.city": 1 }, {}],
  [ALL, withField([{ type: "string", multi: { raw: { type: "string" } } }, { type: "token" }])],
  [ALL, withField([{ type: "stringFacet" }, { type: "numberFacet" }, { type: "number" }])],
  [ALL, defined({ mappings: { dynamic: true }, storedSource: { include: ["a"] }, synonyms: [] })],
])("the index %j with %j keeps its stored form when that is checked again", (fields, options) => {
  const stored = check(fields, options);

  expect(checkDefinition(stored as never)).toEqual(stored);
});

test("the short form is listed with its definition, and equal indexes may have two names", async () => {
  await withThings(newStorage(), async ({ things }) => {
    const fields = { title: "search", "about.text": "search" } as const;
    await things.createIndex(fields, { name: "one", language: "german" });
    await things.createIndex(fields, { name: "one", language: "german" });
    await things.createIndex(fields, { name: "two", language: "de" });

    const [, one, two] = await things.indexes();

    expect(two).toEqual({ ...one, name: "two", language: "de" });
    expect(one!.definition).toEqual({
      analyzer: "kvs.german",
      mappings: {
        dynamic: false,
        fields: {
          title: { type: "string" },
          about: { type: "document", dynamic: false, fields: { text: { type: "string" } } },
        },
      },
    });
    await expect(things.createIndex(fields, { name: "one" })).rejects.toMatchObject({
      code: "INDEX_CONFLICT",
    });
  });
});

function analyzersOf(indexes: readonly IndexDescription[]): unknown[] {
  return indexes.slice(1).map(({ definition }) => (definition as { analyzer: string }).analyzer);
}

test("an index with Lucene's analyzer keeps it when its short definition is asked for again", () =>
  withThings(newStorage(), async ({ things }) => {
    const titles = { dynamic: false, fields: { title: { type: "string" } } };
    const german = { analyzer: "lucene.german", mappings: titles };
    const standard = { analyzer: "lucene.standard", mappings: { dynamic: true } };
    await things.createIndex({ title: "search" }, { language: "german", definition: german });
    await things.createIndex(ALL, { definition: standard });

    await things.createIndex({ title: "search" }, { language: "german" });
    await things.createIndex(ALL);
    await things.createIndex(ALL, { name: "new" });

    expect(analyzersOf(await things.indexes())).toEqual([
      "lucene.german",
      "lucene.standard",
      "kvs.standard",
    ]);
  }));

test("the listing of a released index makes that index, and accepts a newer one of its name", () =>
  withThings(newStorage(), async ({ things }) => {
    const fields = { title: "search" } as const;
    const mappings = { dynamic: false, fields: { title: { type: "string" } } };
    const definition = { analyzer: "lucene.standard", mappings };

    await things.createIndex(fields, { name: "restored", definition });
    await things.createIndex(fields, { name: "new" });
    await things.createIndex(fields, { name: "new", definition });

    expect(analyzersOf(await things.indexes())).toEqual(["lucene.standard", "kvs.standard"]);
  }));

test("a custom analyzer keeps a name that one of KVS's own has since", () =>
  withThings(newStorage(), async ({ things }) => {
    const analyzers = [{ name: "kvs.english", tokenizer: { type: "whitespace" } }];
    const definition = { analyzer: "kvs.english", analyzers, mappings: { dynamic: true } };
    await things.insert({ _id: 1, title: "Whales" });

    await things.createIndex(ALL, { definition });

    expect((await things.search("whale")).hits).toEqual([]);
  }));
