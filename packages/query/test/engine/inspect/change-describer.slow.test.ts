import { toJson } from "@kvs/codec/internal";
import { TurnBudget, sleep } from "@kvs/env";
import { type HostedDatabase } from "@kvs/protocol";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import {
  ChangeDescriber,
  type DescribedChange,
} from "../../../src/engine/inspect/change-describer.ts";
import { openEngine } from "../../../src/engine/open/open-database.ts";
import { SMALL, collect, newStorage } from "../../fixture.ts";

type Work = (db: HostedDatabase, wait: () => Promise<void>) => Promise<unknown>;

const SERIES = { timeseries: { timeField: "t" } };
const POINTS = [1, 2].map((_id) => ({ _id, t: new Date(_id) }));

/**
 * Describes what `after` has done, from its batches and from the rows that remain.
 *
 * @param hasEarlierBatches Whether the describer also gets the batches of `before`.
 */
function describe(before: Work, after: Work, hasEarlierBatches = false) {
  return new InstantWorld(newStorage()).run(async (environment) => {
    const options = { ...SMALL, path: "data", commitStream: { holdBytes: 1 << 30 } };
    const { store, engine } = await openEngine(environment, options);
    await store.commitStream!.start();
    const [db, firstTs] = [engine.database("app"), store.publishedTs];
    const wait = (): Promise<void> => sleep(environment.clock, 120_000); // for background work
    await before(db, wait);
    const forkTs = store.publishedTs;
    await after(db, wait);
    const found = await store.commitStream!.after(hasEarlierBatches ? firstTs : forkTs, Infinity);
    if (found.type !== "commits") throw new Error("the stream has a gap");

    const describer = await ChangeDescriber.load(store);
    const turns = TurnBudget.of(environment.clock);
    const rows = await collect(describer.rowsBetween(forkTs, store.publishedTs, turns));
    for (const { batch } of found.commits) describer.preview(batch);
    const changes = found.commits.flatMap(({ timestamp, batch }) => {
      if (timestamp > forkTs) return [...describer.describe(batch)];
      describer.skip(batch);
      return [];
    });
    return { changes, rows: rows.map(([, change]) => change) };
  });
}

function lines(changes: readonly DescribedChange[]): string[] {
  return changes.map(({ op, collection, oneOfCollections, to, index, id, key }) => {
    const subject = id ?? key;
    const words = [op, collection ?? oneOfCollections?.join("|"), to ?? index];
    return [...words, subject !== undefined && toJson(subject)].filter(Boolean).join(" ");
  });
}

test("the points of a time series are described once, although they are packed later", async () => {
  const { changes, rows } = await describe(
    (db) => db.createCollection("c", SERIES),
    async (db, wait) => {
      await db.collection("c").insertMany(POINTS);
      await wait();
      await db.collection("c").deleteMany({ t: new Date(1) });
      await wait();
    },
  );

  expect(lines(changes)).toEqual(["put c 1", "put c 2", "delete c 1"]);
  expect(toJson(changes[2]!.document!)).toBe(toJson(changes[0]!.document!));
  expect(lines(rows)).toEqual(["put c 2"]);
});

const INDEXED: Work = async (db) => {
  await db.collection("c").insert({ _id: 1, n: 1 });
  await db.collection("c").createIndex("n");
};

const CATALOG_CHANGES: [string, Work, string[]][] = [
  ["a new index", (db) => db.collection("c").createIndex("m"), ["createIndex c m_1"]],
  ["a dropped index", (db) => db.collection("c").dropIndex("n_1"), ["dropIndex c n_1"]],
  ["a schema", (db) => db.collection("c").setSchema({ required: ["n"] }), ["modify c"]],
  ["a validator", (db) => db.changeCollection("c", { validator: { n: 1 } }), ["modify c"]],
  [
    "a hidden index",
    (db) => db.changeCollection("c", { index: { name: "n_1", hidden: true } }),
    ["modify c"],
  ],
  [
    "a new collection with an index",
    (db) => db.collection("d").createIndex("m"),
    ["create d", "createIndex d m_1"],
  ],
  [
    "a new collection in insertion order",
    (db) => db.createCollection("d", { insertionOrder: true }),
    ["create d", "modify d"],
  ],
  ["a first key", (db) => db.kv.put("k", 1), ['put "k"']],
];

test.each(
  [false, true].flatMap((hasEarlier) =>
    CATALOG_CHANGES.map(([name, work, expected]) => ({ name, work, expected, hasEarlier })),
  ),
)(
  "$name is described once (earlier batches: $hasEarlier)",
  async ({ work, expected, hasEarlier }) => {
    const after: Work = (db, wait) => work(db, wait).then(wait);

    const { changes } = await describe(INDEXED, after, hasEarlier);

    expect(lines(changes)).toEqual(expected);
  },
);

test("a modification shows the options, the schema and the indexes that remain", async () => {
  const { changes } = await describe(INDEXED, async (db) => {
    await db.collection("c").createIndex("m");
    await db.collection("c").dropIndex("n_1");
    await db.changeCollection("c", { validator: { n: 1 } });
    await db.collection("c").setSchema({ required: ["n"] });
  });

  expect(JSON.parse(toJson(changes.at(-1) as never))).toMatchObject({
    op: "modify",
    indexes: [{ name: "m_1" }],
    options: { validator: { n: 1 } },
    schema: { schema: { required: ["n"] } },
  });
});

test("changes keep their names when a name is dropped, used again and swapped", async () => {
  const { changes } = await describe(
    async (db) => {
      for (const name of ["a", "b"]) await db.collection(name).insert({ _id: 0 });
    },
    async (db, wait) => {
      await db.collection("a").insert({ _id: 1 });
      await db.collection("a").drop();
      await db.collection("a").insert({ _id: 2 });
      await db.collection("b").insert({ _id: 3 });
      await db.renameCollection("b", "c");
      await db.renameCollection("a", "b");
      await db.collection("b").insert({ _id: 4 });
      await db.dropDatabase();
      await wait();
    },
  );

  expect(lines(changes).join(", ")).toBe(
    "put a 1, drop a, create a, put a 2, put b 3, rename b c, rename a b, put b 4, drop b, drop c",
  );
});

test("without batches, the rows of the time in question give names, catalogs, documents and keys", async () => {
  const { rows } = await describe(
    async (db) => {
      for (const name of ["old", "gone", "kept"]) await db.collection(name).insert({ _id: 0 });
      await db.kv.put("shared", 0);
    },
    async (db) => {
      await db.collection("kept").createIndex("n");
      await db.collection("kept").insert({ _id: 1, n: 1 });
      await db.kv.put("k", 1);
      await db.renameCollection("old", "new");
      await db.collection("gone").drop();
    },
  );

  expect(lines(rows)).toEqual([
    "drop gone",
    "create new",
    "drop old",
    "modify kept",
    "put kept 1",
    'put "k"',
  ]);
});

test("a collection's creation is described once, although several first writes store its name", async () => {
  const { changes } = await describe(
    async () => undefined,
    (db) => Promise.all([1, 2, 3].map((_id) => db.collection("c").insert({ _id }))),
  );

  expect(lines(changes)).toEqual(["create c", "put c 1", "put c 2", "put c 3"]);
});
