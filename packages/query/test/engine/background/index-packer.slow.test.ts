import { encodeDocument } from "@kvs/codec";
import { KvsError, sleep, subjectOwner } from "@kvs/env/internal";
import {
  type AggregateIntoRequest,
  Encoded,
  ExecutorCollection,
  aggregateRequest,
} from "@kvs/protocol/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { describe, expect, test } from "vitest";
import { type LocalDatabase } from "../../../src/index.ts";
import { checkIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { openEngine } from "../../../src/engine/open/open-database.ts";
import {
  amountOf,
  pendingRange,
  stateKey,
  stateRow,
} from "../../../src/indexes/packed/pending-rows.ts";
import { FIRST_SPACE, rowKey, rowRange } from "../../../src/rows/rows.ts";
import { collect, newStorage } from "../../fixture.ts";
import { type Opened, catalogOf, withThings } from "../../indexes/fixture.ts";
import { pendingRowCount, search, tagged, untilPacked } from "../../indexes/packed/fixture.ts";
import { SLICE, useTagKind } from "../../indexes/packed/tag-kind.ts";

const probe = useTagKind();

function withIndex(body: (opened: Opened) => Promise<void>): Promise<void> {
  return withThings(newStorage(), async (opened) => {
    await opened.things.createIndex({ tag: 1 });
    await body(opened);
  });
}

/** Holds the next packing up. `reached` settles when it has read its documents. */
function holdPacker(): { reached: Promise<void>; release: () => void } {
  const [reached, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  probe.beforePack = () => (reached.resolve(), released.promise);
  return { reached: reached.promise, release: released.resolve };
}

const WRITES: Record<string, (opened: Opened) => Promise<unknown>> = {
  insert: ({ things }) => things.insert({ _id: 9, tag: "red" }),
  insertMany: ({ things }) => things.insertMany(tagged(300, "red", 10)),
  update: ({ things }) => things.update(1, { tag: "blue" }),
  delete: ({ things }) => things.delete(1),
  updateOne: ({ things }) => things.updateOne({ _id: 1 }, { $unset: { tag: 1 } }),
  upsert: ({ things }) => things.updateOne({ _id: 9 }, { $set: { tag: "red" } }, { upsert: true }),
  updateMany: ({ things }) => things.updateMany({}, { $set: { tag: "blue" } }),
  deleteMany: ({ things }) => things.deleteMany({ _id: { $gt: 0 } }),
  bulkWrite: ({ things }) =>
    things.bulkWrite([
      { deleteOne: { filter: { _id: 1 } } },
      { insertOne: { document: { _id: 9, tag: "red" } } },
    ]),
  "a transaction with a savepoint": ({ database }) =>
    database.transaction(async (tx) => {
      await tx.collection("things").insert({ _id: 8, tag: "red" });
      const savepoint = await tx.savepoint();
      await tx.collection("things").deleteMany({});
      await tx.rollbackTo(savepoint);
    }),
  "a transaction that commits late": ({ database, environment }) =>
    database.transaction(async (tx) => {
      await tx.collection("things").insert({ _id: 8, tag: "red" });
      await sleep(environment.clock, 3000);
    }),
  "a prepared transaction": async ({ database, environment }) => {
    const tx = await database.begin();
    await tx.collection("things").insert({ _id: 8, tag: "red" });
    await tx.prepare("one");
    await sleep(environment.clock, 3000);
    await database.commitPrepared("one");
  },
  expiry: async ({ things, environment }) => {
    await things.createIndex({ at: 1 }, { expireAfterSeconds: 0 });
    await things.updateOne({ _id: 1 }, { $set: { at: new Date(0) } });
    while ((await things.get(1)) !== undefined) await sleep(environment.clock, 10);
  },
  $merge: ({ things }) =>
    things.aggregate([{ $set: { _id: { $add: ["$_id", 5] } } }, { $merge: "things" }]).toArray(),
  $out: ({ things }) => things.aggregate([{ $match: { _id: 2 } }, { $out: "things" }]).toArray(),
  "$out in parts": async ({ database }) => {
    await database.collection("source").insertMany(tagged(50, "red", 10));
    const request = aggregateRequest("source", {
      pipeline: [{ $out: "things" }],
    }) as AggregateIntoRequest;
    await (database as LocalDatabase).executor.execute({ ...request, atomicity: "document" }, {});
  },
  "a write between two renames": async ({ database }) => {
    await database.renameCollection("things", "others");
    await database.collection<object, number>("others").delete(1);
    await database.renameCollection("others", "things");
  },
};

describe("a write is found at once, and is packed without a further one", () => {
  test.each(Object.keys(WRITES))("%s", (name) =>
    withIndex(async (opened) => {
      const { things } = opened;
      await things.insertMany(tagged(3, "red"));
      await untilPacked(opened);

      await WRITES[name]!(opened);

      const scanned = (await things.find({ filter: { tag: "red" } }).toArray()).map(
        ({ _id }) => _id,
      );
      expect(scanned).not.toEqual([0, 1, 2]);
      expect(await search(things, "red")).toEqual(scanned);
      await untilPacked(opened);
      expect(await search(things, "red")).toEqual(scanned);
    }),
  );
});

test("an index that a transaction creates with its collection is searched by it, and packed afterwards", () =>
  withThings(newStorage(), async (opened) => {
    const tx = await (opened.database as LocalDatabase).begin();
    const definition = new Encoded(encodeDocument({ key: [["tag", 1]] }));
    await tx.executor.execute({ type: "createIndex", collection: "things", definition }, {});
    await tx.collection("things").insertMany(tagged(2, "red"));

    expect(await search(tx.collection("things"), "red")).toEqual([0, 1]);
    await tx.commit();

    await untilPacked(opened);
    expect(probe.packed).toEqual([2]);
  }));

test("a write that leaves the index's members as they are lists nothing", () =>
  withIndex(async (opened) => {
    await opened.things.insertMany(tagged(3, "red"));
    await untilPacked(opened);

    await opened.things.updateMany({}, { $set: { size: 1 } });

    expect(await pendingRowCount(opened.store)).toBe(0);
  }));

/** Documents of which three exceed the bytes of a slice. */
function long(count: number): { _id: number; tag: string; text: string }[] {
  return tagged(count, "red").map((document) => ({ ...document, text: "x".repeat(350_000) }));
}

test.each([
  ["256 ids", tagged(513, "red"), [256, 256, 1]],
  ["the bytes of a slice", long(4), [3, 1]],
])("a pending row ends at %s, and its key says how many ids it has", (_limit, documents, counts) =>
  withIndex(async ({ things, store }) => {
    holdPacker();
    const { space } = (await catalogOf(store)).packed[0]!;

    await things.insertMany(documents);

    const rows = await collect(store.scan(pendingRange(space)));
    expect(rows.map(({ key }) => amountOf(key).documents)).toEqual(counts);
  }),
);

test("a build and a packing both end their slice at its bytes", () =>
  withThings(newStorage(), async (opened) => {
    await opened.things.insertMany(long(4));

    await opened.things.createIndex({ tag: 1 });
    await opened.things.updateMany({}, { $set: { tag: "blue" } });
    await untilPacked(opened);

    expect(probe.packed).toEqual([3, 1, 3, 1]);
  }));

test("the rows of one document that is written again and again are packed a slice at a time", () =>
  withIndex(async (opened) => {
    const pendingCounts: number[] = [];
    probe.beforePack = async () => void pendingCounts.push(opened.engine.pendingDocuments());

    await opened.database.transaction(async (tx) => {
      for (let n = 0; n < 2 * SLICE + 1; n++)
        await tx.collection("things").updateOne({}, { $set: { tag: `t${n}` } }, { upsert: true });
    });
    await untilPacked(opened);

    expect(probe.packed).toEqual([1, 1, 1]);
    expect(pendingCounts).toEqual([2 * SLICE + 1, SLICE + 1, 1]);
  }));

test("a few writes are packed together, and an idle index does nothing while others are written", () =>
  withIndex(async (opened) => {
    const { things, database, environment, store } = opened;
    for (const document of tagged(3, "red")) await things.insert(document);
    await sleep(environment.clock, 5000);
    const [maintained, version] = [probe.maintained, store.publishedTs];

    await database.kv.put("key", 1);
    const written = store.publishedTs;
    await sleep(environment.clock, 60_000);

    expect(probe.packed).toEqual([3]);
    expect(probe.maintained).toBe(maintained);
    expect(store.publishedTs).toBe(written);
    expect(written).toBeGreaterThan(version);
  }));

test("a document that changes while it is packed stays pending, and its writer does not wait", () =>
  withIndex(async (opened) => {
    const { things } = opened;
    const packer = holdPacker();
    await things.insertMany(tagged(2, "red"));
    await packer.reached;

    await things.update(0, { tag: "blue" });
    packer.release();

    await untilPacked(opened);
    expect([await search(things, "red"), await search(things, "blue")]).toEqual([[1], [0]]);
    expect(probe.packed).toEqual([2, 1]);
  }));

test("a packing is not committed if another has come since its snapshot", () =>
  withIndex(async (opened) => {
    const { things, store, engine } = opened;
    const packer = holdPacker();
    await things.insertMany(tagged(2, "red"));
    await packer.reached;
    const { space } = (await catalogOf(store)).packed[0]!;

    await engine.transactions.write([{ key: stateKey(space) }], () => [stateRow(space, 77)]);
    packer.release();

    await untilPacked(opened);
    expect(probe.packed).toEqual([2, 2]);
  }));

test("an index that is dropped while it is packed leaves no row", () =>
  withIndex(async ({ things, store, environment }) => {
    const packer = holdPacker();
    await things.insertMany(tagged(2, "red"));
    await packer.reached;

    await things.dropIndex("tag_1");
    while ((await catalogOf(store)).indexes.length > 0) await sleep(environment.clock, 10);
    packer.release();
    await sleep(environment.clock, 1000);

    expect(
      await collect(store.scan({ gte: rowRange(FIRST_SPACE + 1, undefined, undefined).gte })),
    ).toEqual([]);
  }));

test("what was pending at a crash is found by a reader of the folder, and packed by the next writer", async () => {
  const storage = newStorage();
  await withThings(storage, async ({ things }) => {
    await things.createIndex({ tag: 1 });
    await things.insertMany(tagged(3, "red"));
  });
  const world = new InstantWorld(storage, { answers: "in-turn" });
  await world.run(async (environment) => {
    const reader = await openEngine(environment, { path: "data", isReplicated: true });
    await sleep(environment.clock, 5000);
    expect(await search(reader.engine.database("default").collection("things"), "red")).toEqual([
      0, 1, 2,
    ]);
    await reader.close();
  });
  expect(probe.packed).toEqual([]);

  await withThings(storage, untilPacked);

  expect(probe.packed).toEqual([3]);
});

test("packing does not show in the change log", () =>
  withIndex(async (opened) => {
    const changes = opened.database.watch()[Symbol.asyncIterator]();
    const first = changes.next();
    await sleep(opened.environment.clock, 100);

    await opened.things.insert({ _id: 1, tag: "red" });
    await untilPacked(opened);
    await opened.things.delete(1);

    const commits = [(await first).value, (await changes.next()).value];
    expect(commits).toMatchObject([
      { changes: [{ type: "insert" }] },
      { changes: [{ type: "delete" }] },
    ]);
  }));

test("closing ends a packing at its next pause, and lets a waiting writer go on", () =>
  withIndex(async ({ things, engine, environment }) => {
    const reached = Promise.withResolvers<void>();
    probe.beforePack = async ({ turns }) => {
      for (reached.resolve(); ; await sleep(environment.clock, 10)) await turns.wait();
    };
    await things.insertMany(tagged(2 * SLICE, "red"));
    await reached.promise;
    const waiting = things.insert({ _id: -1, tag: "red" });
    const beganMs = environment.clock.monotonicMs();

    await engine.close();

    expect(await waiting).toBe(-1);
    expect(environment.clock.monotonicMs() - beganMs).toBeLessThan(100); // of simulated time
  }));

describe("a build", () => {
  test("takes a slice at a time while writes go on", () =>
    withThings(newStorage(), async (opened) => {
      const { things } = opened;
      await things.insertMany(tagged(100, "red"));

      const building = things.createIndex({ tag: 1 });
      for (let id = 0; id < 100; id += 2) await things.update(id, { tag: "blue" });
      await building;

      expect(await checkIndexes(opened.store)).toEqual([]);
      expect(await search(things, "red")).toHaveLength(50);
      expect(Math.max(...probe.packed)).toBe(SLICE);
    }));

  test("fails with the id of a document that the kind refuses, and so does a write", () =>
    withThings(newStorage(), async ({ things }) => {
      await things.insertMany([...tagged(25, "red"), { _id: 77, tag: 5 }]);
      const refusal = {
        code: "INDEX_BAD_DOCUMENT",
        message: expect.stringContaining("document 77"),
      };

      await expect(things.createIndex({ tag: 1 })).rejects.toMatchObject(refusal);
      expect(await things.indexes()).toHaveLength(1);
      await things.delete(77);
      await things.createIndex({ tag: 1 });

      await expect(things.insert({ _id: 77, tag: 5 })).rejects.toMatchObject(refusal);
    }));

  test("leaves out what the partial filter does, and a change of the filter's member is listed", () =>
    withThings(newStorage(), async (opened) => {
      const { things } = opened;
      await things.insertMany([
        { _id: 1, tag: "red", isOn: true },
        { _id: 2, tag: "red" },
        { _id: 3, tag: 5 },
      ]);
      await things.createIndex({ tag: 1 }, { partialFilter: { isOn: true } });
      expect(await search(things, "red")).toEqual([1]);

      await things.updateOne({ _id: 1 }, { $set: { isOn: false } });
      await things.updateOne({ _id: 2 }, { $set: { isOn: true } });

      expect(await search(things, "red")).toEqual([2]);
      await untilPacked(opened);
    }));

  test("takes fewer documents at once if their rows do not fit a commit", () =>
    withThings(newStorage(), async (opened) => {
      await opened.things.insertMany(tagged(6, "red"));
      let tries = 0;
      probe.beforePack = async () => {
        if (tries++ === 0)
          throw new KvsError("TXN_BATCH_TOO_LARGE", "too large", { outcome: "none" });
      };

      await opened.things.createIndex({ tag: 1 });

      expect(probe.packed).toEqual([3, 3]);
    }));
});

describe("when two slices are pending", () => {
  test("writers wait for the packer, also those that delete", () =>
    withIndex(async (opened) => {
      const { things, environment } = opened;
      const packer = holdPacker();
      await things.insertMany(tagged(2 * SLICE, "red"));
      const deleting = things.delete(0);

      const writes = tagged(16, "red", 100).map((document) => things.insert(document));
      await sleep(environment.clock, 10_000);
      expect(await things.count()).toBe(2 * SLICE);
      expect(opened.engine.pendingDocuments()).toBe(2 * SLICE);
      packer.release();

      expect(await Promise.all(writes)).toHaveLength(16);
      expect(await deleting).toBe(true);
      await untilPacked(opened);
      expect(opened.engine.pendingDocuments()).toBe(0);
    }));

  test("a writer that holds its lock does not keep another index from being built", () =>
    withIndex(async (opened) => {
      const { things } = opened;
      await things.insertMany(tagged(30 * SLICE, "red"));

      await Promise.all([
        things.update(0, { tag: "blue" }),
        things.createIndex({ n: 1, _id: 1 }, { unique: true }),
      ]);

      await untilPacked(opened);
    }));

  test("a failing packer lets deletes pass, and other writers are told why they cannot", () =>
    withIndex(async (opened) => {
      const { things } = opened;
      probe.beforePack = () =>
        Promise.reject(
          new KvsError("PAGER_CORRUPT_PAGE", "page 7 is damaged", { outcome: "none" }),
        );
      await things.insertMany(tagged(2 * SLICE, "red"));

      await expect(things.insert({ _id: -1, tag: "red" })).rejects.toMatchObject({
        code: "TXN_OVERLOADED",
        message: expect.stringMatching(
          /"tag_1" has 20 pending documents, and processing them failed: page 7 is damaged/u,
        ),
      });
      expect(await things.delete(0)).toBe(true);
      probe.beforePack = undefined;
      await untilPacked(opened);

      expect(await things.insert({ _id: -1, tag: "red" })).toBe(-1);
    }));

  test("a writer does not wait for ever for a packer that hangs", () =>
    withIndex(async ({ things }) => {
      holdPacker();
      await things.insertMany(tagged(2 * SLICE, "red"));

      await expect(things.insert({ _id: -1, tag: "red" })).rejects.toThrow(
        /the backlog has been full for 60 s/u,
      );
    }));
});

test.each([
  ["documents", tagged(2, "red")],
  ["bytes", long(1)],
])("a subject whose %s fill an eighth of a slice waits, and others do not", (_unit, documents) =>
  withIndex(async ({ things, database, environment }) => {
    const insertAs = async (subject: string, own: readonly object[]): Promise<void> => {
      const options = { isolation: "snapshot", shareOwner: subjectOwner(subject, "app") } as const;
      const tx = await (database as LocalDatabase).executor.begin(options);
      await new ExecutorCollection<object, unknown>(tx, "things").insertMany(own);
      await tx.execute({ type: "commit" }, {});
    };
    const packer = holdPacker();
    await insertAs("bob", documents);

    const writes = ["bob", "ada"].map((_id) => insertAs(_id, [{ _id, tag: "blue" }]));
    await sleep(environment.clock, 1000);

    expect(await search(things, "blue")).toEqual(["ada"]);
    packer.release();
    await Promise.all(writes);
  }),
);

test("a search does not trust the pending documents that it found in an earlier generation", () =>
  withIndex(async ({ things, store }) => {
    const packer = holdPacker();
    await things.insert({ _id: 1, tag: "red" });
    expect(await search(things, "red")).toEqual([1]);
    await things.update(1, { tag: "blue" });
    const { space } = (await catalogOf(store)).indexes[0]!;

    // Rows are packed in the order of their keys, which can differ from that of their commits.
    const { key } = (await collect(store.scan(pendingRange(space)))).at(-1)!;
    await store.batch([{ type: "delete", key }, stateRow(space, 1000)]);

    expect(await search(things, "blue")).toEqual([1]);
    packer.release();
  }));

test("checkIndexes reports what the kind finds wrong", () =>
  withIndex(async (opened) => {
    const { things, store } = opened;
    await things.insertMany(tagged(2, "red"));
    await untilPacked(opened);
    const { space } = (await catalogOf(store)).packed[0]!;

    const key = rowKey(space, Uint8Array.of(2, 9));
    await opened.engine.transactions.write([], () => [
      { type: "put", key, value: Uint8Array.of(65) },
    ]);

    expect(await checkIndexes(store)).toEqual(['the index "tag_1" has other tags']);
  }));

test("a packed index serves no filter and no hint, and may have a twin", () =>
  withIndex(async ({ things }) => {
    await things.createIndex({ tag: 1 }, { name: "twin" });
    await things.insertMany(tagged(2, "red"));

    expect(await things.count({ tag: "red" })).toBe(2);
    await expect(
      things.find({ filter: { tag: "red" }, hint: "twin" }).toArray(),
    ).rejects.toMatchObject({ code: "QUERY_BAD_HINT" });
  }));
