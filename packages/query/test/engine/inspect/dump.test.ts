import { decodeDocument, decodeKey, encodeKey } from "@kvs/codec";
import { sleep } from "@kvs/env";
import {
  type DumpItem,
  type DumpRequest,
  type HostedDatabase,
  hostedExecutor,
  migrate,
} from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { newStorage } from "../../fixture.ts";
import { withThings } from "../../indexes/fixture.ts";

type Part = Omit<DumpRequest, "type">;

function open(database: HostedDatabase, part: Part) {
  return hostedExecutor(database).execute({ type: "dump", ...part }, {});
}

function decoded({ key, value, number }: DumpItem): unknown[] {
  return [key && decodeKey(key), value && decodeDocument(value), number];
}

/** The key, value and number of each item after the version. */
async function dump(database: HostedDatabase, part: Part): Promise<unknown[][]> {
  const { items, isEnd } = await (await open(database, part)).next(10_000, Infinity);
  expect(isEnd).toBe(true);
  return items.slice(1).map(decoded);
}

test("keys are dumped with the time that they have left, and an expired one counts as absent", () =>
  withThings(newStorage(), async ({ database, environment: { clock } }) => {
    const keys = ["absent", "b", "c"].map((key) => encodeKey(key));
    const absent = ["absent", "b", "c"].map((key) => [key, undefined, undefined]);
    expect(await dump(database, { part: "keys" })).toEqual([]);
    expect(await dump(database, { part: "keys", keys })).toEqual(absent);
    await database.kv.put("a", 1);
    await database.kv.put("b", 2, { ttlMs: 1000 });
    const { version } = await database.kv.put("c", 3, { ttlMs: 5000 });
    const dumps = [
      await open(database, { part: "keys" }),
      await open(database, { part: "keys", keys }),
    ];
    for (const each of dumps)
      expect((await each.next(1, 1000)).items).toEqual([{ number: version }]);

    await sleep(clock, 2000);

    const rests = await Promise.all(dumps.map((each) => each.next(10, 1000)));
    const living = ["c", 3, expect.closeTo(3000, -2)];
    expect(rests.map(({ items }) => items.map(decoded))).toEqual([
      [["a", 1, undefined], living],
      [...absent.slice(0, 2), living],
    ]);
  }));

test("a step of a dump ends at its number of items, or once keys and values fill its bytes", () =>
  withThings(newStorage(), async ({ database }) => {
    for (const key of "abcdef") await database.kv.put(key.repeat(100), "x".repeat(100));
    const batches = await open(database, { part: "keys" });

    const steps = [
      await batches.next(2, Infinity),
      await batches.next(10, 300),
      await batches.next(10, Infinity),
    ];

    expect(steps.map(({ items, isEnd }) => [items.length, isEnd])).toEqual([
      [2, false],
      [2, false],
      [3, true],
    ]);
  }));

test("the catalog has each collection's indexes, schema, rules and declaration", () =>
  withThings(newStorage(), async ({ database }) => {
    const schema = { type: "object" };
    await migrate(database, { collections: { a: { schema, rules: { read: {} } } } });
    await database.createCollection("b", { validator: { n: 1 } });
    await database.collection("b").createIndex("n");

    const collections = (await dump(database, { part: "catalog" })).map(([, value]) => value);

    const [id, bytes] = [expect.any(Number), expect.any(Uint8Array)];
    expect(collections.slice(-2)).toStrictEqual([
      {
        name: "a",
        id,
        options: {},
        indexes: [],
        isBuilding: false,
        schema: bytes,
        rules: bytes,
        declared: expect.objectContaining({ revision: 0, hasRules: true }),
      },
      {
        name: "b",
        id,
        options: { validator: { n: 1 } },
        indexes: [expect.objectContaining({ name: "n_1" })],
        isBuilding: false,
      },
    ]);
  }));

test("an index that is being built is not dumped, but announced", () =>
  withThings(
    newStorage(),
    async ({ things, database, environment: { clock } }) => {
      await things.insertMany(Array.from({ length: 40 }, (_, n) => ({ n })));
      const building = things.createIndex("n");
      while ((await things.indexes()).length < 2) await sleep(clock, 1);

      const items = await dump(database, { part: "catalog" });

      expect(items[0]![1]).toMatchObject({ indexes: [], isBuilding: true });
      await building;
    },
    1,
    true,
  ));

test.each<[object, string, boolean]>([
  [{}, "ab", false],
  [{ insertionOrder: true }, "ba", true],
  [{ capped: true, size: 4096 }, "ba", false],
])("a collection with %j is dumped in the order %s, with numbers: %s", (options, ids, isNumbered) =>
  withThings(newStorage(), async ({ things, database }) => {
    await database.createCollection("things", options);
    await things.insertMany([{ _id: "b" }, { _id: "a" }]);

    const items = await dump(database, { part: "documents", collection: "things" });

    const number = isNumbered ? expect.any(Number) : undefined;
    expect(items).toEqual(Array.from(ids, (_id) => [undefined, { _id }, number]));
    expect(await dump(database, { part: "documents", collection: "absent" })).toEqual([]);
  }),
);

test("a dump of many documents has them all, and one that is closed early holds nothing", () =>
  withThings(newStorage(), async ({ things, database, store }) => {
    await things.insertMany(Array.from({ length: 600 }, (_, _id) => ({ _id })));
    const part = { part: "documents", collection: "things" } as const;
    const { openSnapshots } = store.stats();

    const early = await open(database, part);
    await early.next(2, Infinity);
    await early.close();

    expect(store.stats().openSnapshots).toBe(openSnapshots);
    expect(await dump(database, part)).toHaveLength(600);
  }));
