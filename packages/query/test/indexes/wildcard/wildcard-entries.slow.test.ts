import { type AnyDocument, encodeValueKey } from "@kvs/codec";
import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { checkIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { checkDefinition, compileIndex } from "../../../src/indexes/index-definition.ts";
import {
  type FoundFlags,
  IndexKeys,
  type KeyedEntry,
  PAUSE,
} from "../../../src/indexes/index-keys.ts";
import { EMPTY_ARRAY } from "../../../src/indexes/index-rows.ts";
import { rowRange } from "../../../src/rows/rows.ts";
import { collect, newStorage } from "../../fixture.ts";
import { catalogOf, withThings } from "../fixture.ts";

const ALL = { "$**": 1 } as const;

function entriesOf(
  document: AnyDocument,
  fields: object = ALL,
  options: object = {},
): { entries: KeyedEntry[]; flags: FoundFlags } {
  const definition = checkDefinition({ key: Object.entries(fields), ...options });
  const flags = { arrays: 0, isCut: false };
  const index = compileIndex(definition, 17, "ready");
  return {
    entries: [...new IndexKeys().entries(index, document, encodeValueKey(7), flags)],
    flags,
  };
}

/** The fields of each entry, and then the paths that are flagged as multikey. */
function shown(...given: Parameters<typeof entriesOf>): string {
  const { entries, flags } = entriesOf(...given);
  const texts = entries.map(({ values }) =>
    values.map((value) => (value === EMPTY_ARRAY ? "empty" : JSON.stringify(value))).join("="),
  );
  return [...texts, "|", ...(flags.others?.keys() ?? [])].join(" ").replaceAll('"', "");
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

test.each<[AnyDocument, string]>([
  [{ _id: 7, a: 1, b: null }, "a=1 b=null |"],
  [{ a: { b: { c: 1 }, d: {} } }, "a={:null} a.b={:null} a.b.c=1 a.d={} |"],
  [{ a: [1, { b: [2] }], c: [] }, "a=1 a={:null} a.b=2 c=empty | a a.b c"],
  [{ a: [[{ b: 1 }], []] }, "a=[null] a=[] | a"],
  [{ a: { 0: 1, _id: 2 } }, "a={:null} a.0=1 a._id=2 |"],
  [{ "a.b": 1, "": { c: 1 }, d: { "e.f": [1] } }, "d={:null} |"],
])("the entries of %j are %s", (document, expected) => {
  expect(shown(document)).toBe(expected);
});

test.each<[object, object | undefined, string]>([
  [{ "a.x.$**": 1 }, undefined, "a.x=1 | a"],
  [{ "_id.$**": 1 }, undefined, "_id=7 |"],
  [ALL, { "a.y": 1, _id: 1 }, "_id=7 a.y=2 | a"],
  [ALL, { "a.x": 0 }, "a={:null} a.y=2 t=3 | a"],
  [ALL, { a: 0, _id: 1 }, "_id=7 t=3 |"],
  [ALL, { _id: 1 }, "_id=7 |"],
  [{ t: 1, "a.x.$**": 1 }, undefined, "3=null=null 3=a.x=1 | a"],
  [{ "a.x.$**": 1, t: 1 }, undefined, "a.x=1=3 | a"],
])(
  "the index %j with the projection %j has the entries %s",
  (key, wildcardProjection, expected) => {
    const document = { _id: 7, a: [{ x: 1, y: 2 }], t: 3 };

    expect(shown(document, key, { wildcardProjection })).toBe(expected);
  },
);

test("the stored bytes of entries and flags stay as they are", () => {
  const { entries, flags } = entriesOf({ a: [{ b: "x" }], ["n".repeat(65)]: true });

  expect(entries.map(({ key, value }) => `${hex(key)} ${hex(value)}`)).toMatchInlineSnapshot(`
    [
      "00000011406100501000100033811c 0003",
      "0000001140612e620040780033811c 0003",
      "000000116010007d814cb9828945a31b606ba86689af797133811c 0103",
    ]
  `);
  expect(Array.from(flags.others!.values(), hex)).toMatchInlineSnapshot(`
    [
      "000000110004406100",
    ]
  `);
});

test("a document with too many values, or with an array in an ordinary field, is refused", () => {
  const values = Array.from({ length: 100_001 }, (_, at) => at);

  expect(() => entriesOf({ a: values })).toThrow(
    /INDEX_BAD_DOCUMENT.*more than 100000 index keys/u,
  );
  expect(() => entriesOf({ t: [] }, { t: 1, "a.$**": 1 })).toThrow(
    expect.objectContaining({ details: expect.objectContaining({ mongoCode: 7_246_301 }) }),
  );
});

test("the walk pauses among values that give no entry, and before a long text", () => {
  const pauses = (document: AnyDocument): number =>
    entriesOf(document, { "a.b.$**": 1 }).entries.filter((entry) => entry === PAUSE).length;

  expect(pauses({ a: Array.from({ length: 10_000 }, () => 1) })).toBeGreaterThan(30);
  expect(pauses({ a: { b: ["x".repeat(5000), "y".repeat(5000)] } })).toBe(2);
});

test("an update writes only the entries that change, and no flag that is there", () =>
  withThings(newStorage(), async ({ things, store }) => {
    await things.createIndex(ALL);
    await things.insert({ _id: 1, a: [1, 2], b: { c: 1, d: 2 } });
    const range = rowRange((await catalogOf(store)).indexes[0]!.space, undefined, undefined);
    const before = Math.max(...(await collect(store.scan(range))).map(({ version }) => version));

    await things.updateOne({ _id: 1 }, { $set: { "b.c": 5 }, $push: { a: 3 } });

    const rows = await collect(store.scan(range));
    expect(rows.filter(({ version }) => version > before)).toHaveLength(2);
    expect(await checkIndexes(store)).toEqual([]);
  }));

test("a long document with many members is indexed whole", () =>
  withThings(newStorage(), async ({ things, store }) => {
    const members = Array.from(
      { length: 3000 },
      (_, at) => [`${"n".repeat(40)}${at}`, at] as const,
    );
    await things.createIndex(ALL);

    await things.insert({ _id: 1, a: Object.fromEntries(members) });

    const filter = { [`a.${members[2999]![0]}`]: 2999 };
    expect(await things.find({ filter, hint: ALL }).count()).toBe(1);
    expect(await checkIndexes(store)).toEqual([]);
  }));

test("an index that is built beside sixteen writers is whole, and its drop frees all its rows", () =>
  withThings(
    newStorage(),
    async ({ things, database, store }) => {
      const random = createRandom(1);
      const state = { isBuilt: false, count: 0 };
      const write = (into: typeof things): Promise<unknown> => {
        const [_id, name] = [random.below(300), `m${random.below(40)}`];
        const value = [state.count, [1, { x: [state.count] }], {}][random.below(3)];
        if (random.chance(0.2)) return into.delete(_id);
        return into.updateOne({ _id }, { $set: { [name]: value } }, { upsert: true });
      };
      await things.insertMany(Array.from({ length: 300 }, (_, _id) => ({ _id, a: { n: _id } })));
      const writers = Array.from({ length: 16 }, async (_, writer) => {
        for (; !state.isBuilt; state.count++) {
          if (writer % 4 > 0) await write(things);
          else await database.transaction((tx) => write(tx.collection("things")));
        }
      });

      await things.createIndex(ALL);
      state.isBuilt = true;
      await Promise.all(writers);

      expect(state.count).toBeGreaterThan(100);
      expect(await checkIndexes(store)).toEqual([]);
      const { space } = (await catalogOf(store)).indexes[0]!;
      await things.dropIndex("$**_1");
      while ((await catalogOf(store)).indexes.length > 0) await things.insert({});
      expect(await collect(store.scan(rowRange(space, undefined, undefined)))).toEqual([]);
    },
    1,
    true,
  ));

test("$out, a rename and hiding keep the index and its projection", () =>
  withThings(newStorage(), async ({ things, database, store }) => {
    await things.createIndex(ALL, { wildcardProjection: { b: 0 } });
    await things.insert({ a: 1 });
    await database.collection("source").insertMany([{ a: [1, 9], b: 1 }, { a: 2 }]);
    const renamed = database.collection("renamed");
    const query = { filter: { a: { $gt: 5, $lt: 3 } }, hint: "$**_1" };

    await database
      .collection("source")
      .aggregate([{ $out: "things" }])
      .toArray();
    await database.renameCollection("things", "renamed");
    await database.changeCollection("renamed", { index: { keyPattern: ALL, hidden: true } });
    await expect(renamed.find(query).count()).rejects.toThrow("QUERY_BAD_HINT");
    await database.changeCollection("renamed", { index: { keyPattern: ALL, hidden: false } });

    expect(await renamed.find(query).count()).toBe(1);
    expect((await renamed.indexes())[1]).toMatchObject({ wildcardProjection: { b: 0 } });
    expect(await checkIndexes(store)).toEqual([]);
  }));
