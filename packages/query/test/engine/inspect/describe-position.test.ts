import { MAIN_TREE } from "@kvs/txn";
import { expect, test } from "vitest";
import { describePosition } from "../../../src/index.ts";
import { collect, newStorage } from "../../fixture.ts";
import { withThings } from "../../indexes/fixture.ts";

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
