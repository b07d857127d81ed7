import { encodeKey } from "@kvs/codec";
import { MAIN_TREE } from "@kvs/txn";
import { expect, test } from "vitest";
import { describePosition } from "../../../src/engine/inspect/describe-position.ts";
import { FIRST_SPACE, SPACE_CATALOG, rowKey, rowRange } from "../../../src/rows/rows.ts";
import { collect, newStorage } from "../../fixture.ts";
import { catalogOf, withThings } from "../../indexes/fixture.ts";

test("every position is described, also a malformed one, and no description has a value", () =>
  withThings(newStorage(), async ({ things, database, engine, store }) => {
    await things.insert({ _id: "a", n: "secret" });
    await things.createIndex("n");
    await things.createIndex({ n: "text" });
    await database.kv.put(["k", 1], "secret", { ttlMs: 1e6 });
    await engine.database("_cluster").kv.put(["tokens", "secret"], 1);
    await database.createCollection("points", { timeseries: { timeField: "t", metaField: "m" } });
    await database.collection("points").insert({ t: new Date(0), m: "secret" });
    const moment = { store, snapshot: store.snapshot(), turns: { wait: () => undefined } };
    const keys = (await collect(store.scan())).flatMap(({ key }) => [
      key,
      key.slice(0, -1),
      key.slice(0, 2),
    ]);

    const places = await Promise.all(
      keys.map((key) => describePosition(moment, { tree: MAIN_TREE, key })),
    );

    expect(JSON.stringify(places)).not.toContain("secre");
    expect(places.map(({ description }) => description)).toEqual(
      expect.arrayContaining([
        'document "a" of collection "things" of database "default"',
        'the entry of document "a" in index "n_1" of collection "things" of database "default"',
        'key ["k",1] of database "default"',
        'a row of collection "points" of database "default"',
        'a row of the catalog of collection "things" of database "default"',
        "a row of the server's own data (tokens)",
        "a row of the list of keys that expire",
      ]),
    );
  }));

test("a place has the names that are known, and an index entry names only a document that exists", () =>
  withThings(newStorage(), async ({ things, database, engine, store }) => {
    await things.createIndex("n");
    await things.insertMany([
      { _id: "a", n: [1] },
      { _id: "b", n: 2 },
    ]);
    await database.kv.put("k", 1);
    await engine.database("_cluster").kv.put("Not a table", 1);
    const { space } = (await catalogOf(store)).indexes[0]!;
    const keysOf = async (of: number): Promise<Uint8Array[]> =>
      (await collect(store.scan(rowRange(of, undefined, undefined)))).map(({ key }) => key);
    const [[a, b], [flag, ofA, ofB]] = [await keysOf(FIRST_SPACE), await keysOf(space)];
    await store.batch([{ type: "delete", key: b! }]);
    const moment = { store, snapshot: store.snapshot(), turns: { wait: () => undefined } };
    const at = (key: Uint8Array, tree = MAIN_TREE) => describePosition(moment, { tree, key });
    const names = { database: "default", collection: "things", description: expect.any(String) };
    const inIndex = { ...names, space: "index", index: "n_1" };
    const [treeName, tree] = [...store.trees()].find(([, number]) => number !== MAIN_TREE)!;

    expect(
      await Promise.all([a!, flag!, ofA!, ofB!, ofA!.slice(0, -1)].map((key) => at(key))),
    ).toEqual([
      { ...names, space: "documents", key: '"a"' },
      inIndex,
      { ...inIndex, key: '"a"' },
      inIndex,
      inIndex,
    ]);
    expect(await at(rowKey(space + 1, encodeKey("k")))).toMatchObject({
      space: "keys",
      key: '"k"',
    });
    const internal = [
      await at(a!, tree),
      await at(a!, 99),
      await at((await keysOf(space + 2))[0]!),
      await at(rowKey(space + 9, a!)),
      await at(rowKey(SPACE_CATALOG, rowKey(space + 9, new Uint8Array(0)))),
    ];
    expect(internal.map(({ description }) => description.replace("a row of ", ""))).toEqual([
      `the tree "${treeName}"`,
      "the tree 99",
      "the server's own data",
      `space ${space + 9}, which has no name`,
      "the collection catalogs",
    ]);
  }));
