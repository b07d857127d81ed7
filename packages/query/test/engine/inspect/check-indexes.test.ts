import { ByteWriter } from "@kvs/codec";
import { CancelSource, KvsError } from "@kvs/env";
import {
  type CollectionDescription,
  type HostedDatabase,
  hostedExecutor,
  protocolError,
} from "@kvs/protocol/internal";
import { type Mutation, type Store, encodeBatch } from "@kvs/txn/internal";
import { expect, test, vi } from "vitest";
import { FIRST_SPACE, rowRange, keyOfRow, spaceOfRow } from "../../../src/rows/rows.ts";
import { FIRST_ENTRY } from "../../../src/indexes/index-rows.ts";
import {
  checkIndexes,
  checkSomeIndexes,
  indexAdvice,
} from "../../../src/engine/inspect/check-indexes.ts";
import { Catalog, catalogKey } from "../../../src/indexes/catalog.ts";
import { collect, newStorage } from "../../fixture.ts";
import { catalogOf, withThings } from "../../indexes/fixture.ts";

const value = Uint8Array.of(0, 1);
/** From the keys of the index: a flag, and two entries. */
const DAMAGE: [string, (keys: Uint8Array[]) => Mutation][] = [
  ["is missing an internal flag", (keys) => ({ type: "delete", key: keys[0]! })],
  ['is missing an entry for the document "a"', (keys) => ({ type: "delete", key: keys[1]! })],
  ['is missing an entry for the document "a"', (keys) => ({ type: "put", key: keys[2]!, value })],
  [
    "has 1 entries that do not belong to any document",
    (keys) => ({ type: "put", key: Uint8Array.of(...keys[2]!, 1), value }),
  ],
];

test.each(DAMAGE)("an index is reported that %s", (problem, damage) =>
  withThings(newStorage(), async ({ things, store }) => {
    await things.createIndex("n");
    await things.insert({ _id: "a", n: [1, 2, 1] });
    const { space } = (await catalogOf(store)).indexes[0]!;
    const rows = await collect(store.scan(rowRange(space, undefined, undefined)));
    expect(await checkIndexes(store)).toEqual([]);

    const batch = new ByteWriter();
    encodeBatch(batch, [damage(rows.map(({ key }) => key))]);
    await store.propose(batch.view());

    expect(await checkIndexes(store)).toEqual([`the index "n_1" ${problem}`]);
  }),
);

test("an index is reported whose entries have swapped their documents", () =>
  withThings(newStorage(), async ({ things, store }) => {
    await things.createIndex("n", { unique: true });
    await things.insertMany(["a", "b"].map((_id) => ({ _id, n: _id })));
    const { space } = (await catalogOf(store)).indexes[0]!;
    const rows = await collect(store.scan(rowRange(space, FIRST_ENTRY, undefined)));

    await store.batch(
      rows.map(({ key }, at) => ({ type: "put", key, value: rows[1 - at]!.value })),
    );

    expect(await checkIndexes(store)).toEqual([
      'the index "n_1" is missing an entry for the document "a"',
    ]);
  }));

test("a check of sound indexes scans the collection once, and looks up only flags", () =>
  withThings(newStorage(), async ({ database, things, store }) => {
    await database.createCollection("things", { insertionOrder: true });
    await things.createIndex("n", { unique: true });
    await things.createIndex("tags");
    await things.createIndex({ text: "text" }, { partialFilter: { n: { $gt: 10 } } });
    await things.insertMany(
      Array.from({ length: 50 }, (_, n) => ({ n, tags: [n, 1, n], text: "one word" })),
    );
    const reading = vi.spyOn(store, "read");
    const scanning = vi.spyOn(store, "scanBatches");

    expect(await checkIndexes(store)).toEqual([]);

    const scanned = scanning.mock.calls.map(([range]) => spaceOfRow(range!.gte!));
    expect(scanned.filter((space) => space === FIRST_SPACE)).toHaveLength(1);
    expect(reading.mock.calls.filter(([key]) => keyOfRow(key)[0] !== 0)).toEqual([]);
  }));

async function validate(database: HostedDatabase, context = {}): Promise<unknown> {
  return hostedExecutor(database).execute({ type: "validate", collection: "things" }, context);
}

async function lastKeyOf(store: Store, space: number): Promise<Uint8Array> {
  return (await collect(store.scan(rowRange(space, undefined, undefined)))).at(-1)!.key;
}

test("a wrong insertion order is reported beside the indexes, and not as one of them", () =>
  withThings(newStorage(), async ({ things, database, store }) => {
    await database.createCollection("things", { insertionOrder: true });
    await things.createIndex("n");
    await things.insertMany([{ _id: "a", n: [1, 2] }, { _id: "b" }]);
    const healthy = {
      documentCount: 2,
      damagedCount: 0,
      indexes: [{ name: "n_1", entryCount: 3 }],
    };
    expect(await validate(database)).toEqual(healthy);

    const [{ id }] = (await database.collections()) as [CollectionDescription];
    const { order } = new Catalog(id, await store.getEntry(catalogKey(id)));
    await store.batch([{ type: "delete", key: await lastKeyOf(store, order!.space) }]);

    const problem = 'is missing the document "b"';
    expect(await validate(database)).toEqual({
      ...healthy,
      indexes: [...healthy.indexes, { name: "$natural", entryCount: 2, problem }],
    });
    expect((await database.verify()).indexFindings).toEqual([
      {
        database: "default",
        collection: "things",
        problem: `the insertion order index ${problem}`,
      },
    ]);
  }));

test("validate counts damaged documents, then checks no index, and leaves no snapshot open", () =>
  withThings(newStorage(), async ({ things, database, store }) => {
    await things.createIndex("n");
    await things.insertMany([{ _id: "a" }, { _id: "b" }]);
    const key = await lastKeyOf(store, FIRST_SPACE);
    await store.batch([{ type: "put", key, value: Uint8Array.of(99) }]);
    const { openSnapshots } = store.stats();
    const stop = new CancelSource();
    stop.cancel(new Error("enough"));

    expect(await validate(database)).toEqual({ documentCount: 2, damagedCount: 1, indexes: [] });

    await expect(validate(database, { signal: stop.signal })).rejects.toThrow("enough");
    await expect(checkIndexes(store)).rejects.toThrow();
    expect((await database.verify()).indexFindings[0]!.problem).toContain("cannot be decoded");
    expect(store.stats().openSnapshots).toBe(openSnapshots);
  }));

test("validate does not find a dropped collection, also where the first format keeps its space", () =>
  withThings(newStorage(), async ({ things, database }) => {
    await things.insert({});

    await things.drop();

    await expect(validate(database)).rejects.toThrow("COLLECTION_NOT_FOUND");
  }));

test("validate counts the points of a time series", () =>
  withThings(newStorage(), async ({ things, database }) => {
    await database.createCollection("things", { timeseries: { timeField: "t" } });
    await things.insertMany([1, 2, 3].map((ms) => ({ t: new Date(ms) })));

    expect(await validate(database)).toEqual({ documentCount: 3, damagedCount: 0, indexes: [] });
  }));

test("a check reports all bytes that it reads, in pieces, and ends with what its pause throws", () =>
  withThings(newStorage(), async ({ things, store, environment }) => {
    await things.createIndex("n");
    await things.insertMany(Array.from({ length: 100 }, (_, n) => ({ n, text: "x".repeat(1000) })));
    const check = (pause: (bytes: number) => undefined) =>
      checkSomeIndexes(environment, store, { from: 0, bytesMax: Infinity, pause });
    const pieces: number[] = [];

    const { bytes, next } = await check((count) => void pieces.push(count));

    expect([pieces.length, pieces[0]! + pieces[1]!, next]).toEqual([2, bytes, undefined]);
    expect(bytes).toBeGreaterThan(100_000);
    const stopped = check(() => {
      throw protocolError("SHUTTING_DOWN", "enough");
    });
    await expect(stopped).rejects.toThrow("enough");
    // Damage of the store is no finding about an index, although its code is similar.
    const errors = [new KvsError("BTREE_DAMAGED_PAGE", "it is damaged", { outcome: "none" })];
    const damaged = check(() => {
      if (errors.length > 0) throw errors.pop()!;
    });
    await expect(damaged).rejects.toThrow("BTREE_DAMAGED_PAGE");
  }));

test("the advice is to rebuild a wrong index, and to restore a collection for any other finding", () => {
  const place = { database: "app", collection: "c", problem: "" };

  expect(indexAdvice({ ...place, index: "n_1" })).toMatch(
    /^Drop the index "n_1" of collection "c" of database "app"/u,
  );
  expect(indexAdvice(place)).toMatch(/^Restore collection "c"/u);
});
