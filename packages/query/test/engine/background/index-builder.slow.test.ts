import { compareBytes, encodeValueKey } from "@kvs/codec";
import { KvsError, type Random, createRandom, isKvsError, sleep } from "@kvs/env";
import { BatchReader, MAIN_TREE, type Store } from "@kvs/txn/internal";
import { expect, test, vi } from "vitest";
import { fixtureSize } from "../../../../../tools/toolchain/seeds.ts";
import { FIRST_SPACE, keyOfRow, rowKey, rowRange, spaceOfRow } from "../../../src/rows/rows.ts";
import { progressKey } from "../../../src/indexes/index-rows.ts";
import { collect, newStorage } from "../../fixture.ts";
import {
  type Opened,
  type Things,
  catalogOf,
  expectIndexesWhole,
  withThings,
} from "../../indexes/fixture.ts";

function fill(things: Things, count: number): Promise<unknown> {
  return things.insertMany(
    Array.from({ length: count }, (_, _id) => ({ _id, u: _id, a: _id % 7 })),
  );
}

/** Runs have 10 documents, and batches 20 entries. The passes end after 10, 90 and 730 documents. */
function withShortSlices(body: (opened: Opened) => Promise<void>, seed = 1): Promise<void> {
  return withThings(newStorage(), body, seed, true);
}

/** One write of any kind, to few documents and keys, so that writers meet. */
async function writeSomething({ database, things }: Opened, random: Random): Promise<void> {
  const draw = (count: number): number => Math.floor(random.nextFloat() * count);
  const value = (): unknown =>
    [draw(7), [draw(7), draw(7)], [], "x".repeat(800), BigInt(draw(7)), null][draw(6)];
  const _id = draw(12) * 100;
  const writes = [
    (into: Things) => into.insert({ _id, u: -draw(9), a: value() }),
    (into: Things) => into.update(_id, { u: [-draw(9), -draw(9)], a: value() }, { upsert: true }),
    (into: Things) => into.updateOne({ _id }, { $set: { a: value(), u: -draw(9) } }),
    (into: Things) => into.updateOne({ _id }, { $unset: { a: 1 } }),
    (into: Things) => into.updateMany({ _id: { $in: [_id, _id + 100] } }, { $set: { a: value() } }),
    (into: Things) => into.delete(_id),
  ];
  const write = (into: Things): Promise<unknown> => writes[draw(writes.length)]!(into);
  const isolation = (["read-committed", "snapshot", "serializable"] as const)[draw(3)]!;
  const mode = draw(2) === 0 ? "optimistic" : "pessimistic";
  try {
    if (draw(3) > 0) await write(things);
    else {
      await database.transaction(
        async (tx) => {
          for (let count = 0; count < 2; count++) await write(tx.collection("things"));
        },
        { isolation, mode },
      );
    }
  } catch (error) {
    if (!isKvsError(error, "DUPLICATE_ID", "DUPLICATE_KEY")) throw error;
  }
}

test.each([1, 2, 3].slice(0, fixtureSize(1, 3)))(
  "indexes that are built while all kinds of writes go on hold what a scan gives, seed %i",
  (seed) =>
    withThings(
      newStorage(seed),
      async (opened) => {
        const { things, store } = opened;
        await fill(things, 1200);
        await things.createIndex("u", { unique: true });
        const random = createRandom(seed);
        const state = { isDone: false, count: 0 };
        const writers = Array.from({ length: 6 }, async () => {
          for (; !state.isDone || state.count < 150; state.count++)
            await writeSomething(opened, random);
        });

        await things.createIndex({ a: -1 });
        await things.createIndex(
          { _id: 1, u: 1 },
          { unique: true, partialFilter: { a: { $gt: 2 } } },
        );
        state.isDone = true;
        await Promise.all(writers);

        expect((await catalogOf(store)).indexes.map(({ state: each }) => each)).toEqual([
          "ready",
          "ready",
          "ready",
        ]);
        await expectIndexesWhole(store);
      },
      seed,
    ),
);

/** Begins a build, and returns when it has done a part. */
async function beginBuild(
  { things, store, environment }: Opened,
  options = {},
): Promise<{ built: Promise<string> }> {
  const built = things.createIndex("u", options);
  built.catch(() => undefined);
  for (;;) {
    const [index] = (await catalogOf(store)).indexes;
    if (index !== undefined && (await store.get(progressKey(index))) !== undefined)
      return { built };
    await sleep(environment.clock, 1);
  }
}

test("a build goes on after a crash, from where it was", async () => {
  const storage = newStorage();
  await withThings(
    storage,
    async (opened) => {
      await fill(opened.things, 200);
      await beginBuild(opened);
      expect((await opened.things.indexes())[1]?.state).toBe("building");
    },
    1,
    true,
  );

  await withThings(storage, async ({ things, store, environment }) => {
    while ((await things.indexes())[1]?.state !== "ready") await sleep(environment.clock, 1);
    await expectIndexesWhole(store);
  });
});

test("a build ends while documents with ever greater ids are inserted", () =>
  withThings(newStorage(), async ({ things, store }) => {
    let [isBuilt, count] = [false, 0];
    await things.insert({ _id: count });
    const built = things.createIndex("u").then(() => (isBuilt = true));

    for (let isLast = false; !isLast && count < 100; isLast = isBuilt)
      await things.insert({ _id: ++count, u: count });
    await built;

    expect(count).toBeLessThan(100);
    await expectIndexesWhole(store);
  }));

test("dropping an index cancels its build, and frees all its rows", () =>
  withThings(
    newStorage(),
    async (opened) => {
      const { things, store, environment } = opened;
      await fill(things, 200);
      const { built } = await beginBuild(opened);
      const { space } = (await catalogOf(store)).indexes[0]!;

      expect(await things.dropIndex("u_1")).toBe(true);

      await expect(built).rejects.toMatchObject({ code: "INDEX_DROPPED" });
      while ((await catalogOf(store)).indexes.length > 0) await sleep(environment.clock, 1);
      expect(await collect(store.scan(rowRange(space, undefined, undefined)))).toEqual([]);
    },
    1,
    true,
  ));

test("a document that the build has not reached gives up no key of another", () =>
  withShortSlices(async (opened) => {
    const { things, store } = opened;
    await fill(things, 350);
    await things.insertMany([
      { _id: "twin", u: 0 },
      { _id: "unfit", u: Array.from({ length: 100_001 }, () => 0) },
    ]);
    const { built } = await beginBuild(opened, { unique: true });

    await Promise.all([things.delete("twin"), things.delete("unfit")]);

    await expect(built).resolves.toBe("u_1");
    await expectIndexesWhole(store);
  }));

test("an index waits for a prepared transaction that wrote without it, also after a restart", async () => {
  const storage = newStorage();
  await withThings(storage, async ({ database }) => {
    const tx = await database.begin("read-committed");
    await tx.collection("things").insert({ u: 1 });
    await tx.prepare("g");
  });

  await withThings(storage, async ({ things, database, store, environment }) => {
    await expect(things.createIndex("u")).rejects.toMatchObject({ code: "TXN_LOCK_TIMEOUT" });
    const built = things.createIndex("u");
    await sleep(environment.clock, 100);
    await database.commitPrepared("g");
    await built;
    await expectIndexesWhole(store);
  });
});

test("documents expire when their time has come, also after a restart, unless their date was moved", async () => {
  const storage = newStorage();
  await withThings(storage, async ({ things, environment }) => {
    const at = new Date(environment.clock.wallMs());
    await things.createIndex("at", { expireAfterSeconds: 600 });
    await things.createIndex("n");
    await things.insertMany(
      Array.from({ length: 1100 }, (_, _id) => ({
        _id,
        n: _id,
        at: [at, new Date(at.getTime() + 1)],
      })),
    );
  });

  await withThings(storage, async ({ things, store, environment: { clock } }) => {
    await sleep(clock, 590_000);
    expect(await things.count()).toBe(1100);
    await things.updateOne({ _id: 5 }, { $currentDate: { at: true } });
    await sleep(clock, 20_000);
    expect(await things.distinct("_id")).toEqual([5]);
    await expectIndexesWhole(store);
  });
});

test("a dropped index is freed while a build cannot go on", () =>
  withThings(newStorage(), async ({ things, database, store, environment: { clock } }) => {
    await fill(things, 10);
    await things.createIndex("a");
    await using holder = await database.begin();
    afterReading(store, () => holder.collection<object, number>("things").update(0, { u: -1 }));
    things.createIndex("u", { unique: true }).catch(() => undefined);
    while ((await things.indexes()).length < 3) await sleep(clock, 1);

    await things.dropIndex("a_1");
    await sleep(clock, 20_000);

    expect((await catalogOf(store)).indexes.map(({ state }) => state)).toEqual(["building"]);
  }));

test.each(["TXN_TOO_LARGE", "TXN_BATCH_TOO_LARGE"])(
  "builds and expiry take fewer documents at a time where their entries exceed a commit: %s",
  (code) =>
    withThings(newStorage(), async ({ things, store, environment: { clock } }) => {
      await things.insertMany(Array.from({ length: 40 }, (_, _id) => ({ _id, at: new Date(0) })));
      const append = store.commitLog.append.bind(store.commitLog);
      const refusal = new KvsError(code, "a small store", { outcome: "none" });
      vi.spyOn(store.commitLog, "append").mockImplementation((commit) =>
        commit.batch.length > 400 ? commit.listener.onFailed(refusal) : append(commit),
      );

      await things.createIndex("at", { expireAfterSeconds: 0 });
      await sleep(clock, 5000);

      expect(await things.count()).toBe(0);
    }),
);

test("a build has the documents that a full disk left in doubt when it began", () =>
  withThings(newStorage(), async ({ things, engine, store, log, environment: { clock } }) => {
    await things.insertMany([
      { _id: "a", u: 1 },
      { _id: "z", u: 2 },
    ]);
    const [ofCatalog, ofDocument] = [engine.transactions.begin(), engine.transactions.begin()];
    await ofCatalog.lock((await catalogOf(store)).key);
    await ofDocument.lock(rowKey(FIRST_SPACE, encodeValueKey("a")));
    const created = things.createIndex("u", { unique: true });
    while (engine.transactionFigures().waits === 0) await sleep(clock, 1);

    log.isFull = true;
    const told = await Promise.allSettled([
      things.insert({ _id: "m" }),
      created,
      ofCatalog.rollback(),
    ]);
    await sleep(clock, 100);
    log.isFull = false;
    await sleep(clock, 2000);
    await ofDocument.rollback();
    await things.createIndex("u", { unique: true });

    const inDoubt = { reason: { outcome: "unknown" } };
    expect(told.slice(0, 2)).toMatchObject([inDoubt, inDoubt]);
    expect(await things.count()).toBe(3);
    await expectIndexesWhole(store);
  }));

test("a transaction that wrote before an index was created does not commit", () =>
  withThings(newStorage(), async ({ things, database }) => {
    const tx = await database.begin("read-committed");
    await tx.collection("things").insert({ u: 1 });

    await things.createIndex("u");

    await expect(tx.commit()).rejects.toMatchObject({ code: "TXN_CONFLICT" });
  }));

test("a build waits for a transaction that has changed a document of its slice", () =>
  withShortSlices(async (opened) => {
    const { things, database, store, environment } = opened;
    await fill(things, 210);
    const { built } = await beginBuild(opened, { unique: true });
    const tx = await database.begin("read-committed");

    await tx.collection<object, number>("things").update(209, { u: "moved" });
    await sleep(environment.clock, 1000);
    await tx.commit();
    await built;

    await expectIndexesWhole(store);
  }));

test("a document stays whose date is moved while expiry waits for it", () =>
  withThings(newStorage(), async ({ things, database, engine, environment: { clock } }) => {
    await things.createIndex("at", { expireAfterSeconds: 0 });
    await things.insert({ _id: "a", at: new Date(clock.wallMs() + 1000) });
    const tx = await database.begin();
    await tx.collection("things").update("a", { at: "never" });
    while (engine.transactionFigures().waits === 0) await sleep(clock, 100);

    await tx.commit();
    await sleep(clock, 3000);

    expect(await things.count()).toBe(1);
  }));

/** Has something happen after the next scan of a space has read its rows, before its caller gets them. */
function afterReading(store: Store, action: () => Promise<unknown>, space = FIRST_SPACE): void {
  const scanBatches = store.scanBatches.bind(store);
  const spy = vi.spyOn(store, "scanBatches").mockImplementation(async function* (options) {
    const isOfSpace = options?.gte !== undefined && spaceOfRow(options.gte) === space;
    const batches = await collect(scanBatches(options));
    if (isOfSpace) {
      spy.mockRestore();
      await action();
    }
    yield* batches;
  });
}

test.each([
  ["changed", (things: Things) => things.update(9, { u: "moved" })],
  ["removed", (things: Things) => things.delete(0)],
])("a build has no old entry of a document that is %s after it was read", (_, write) =>
  withThings(newStorage(), async ({ things, store }) => {
    await fill(things, 10);
    afterReading(store, () => write(things));

    await things.createIndex("u");

    expect(await things.count({ a: { $gte: 0 } })).toBe(9);
    await expectIndexesWhole(store);
  }),
);

test("a build does not fail for a document that was mended after it was read", () =>
  withThings(newStorage(), async ({ things, store }) => {
    await things.insert({ _id: 0, u: [1], a: [2] });
    afterReading(store, () => things.update(0, { u: [1], a: 2 }));

    await things.createIndex({ u: 1, a: 1 });

    await expectIndexesWhole(store);
  }));

test("a build of an index that is not unique waits for no lock of an open transaction", () =>
  withThings(newStorage(), async ({ things, database, store }) => {
    await fill(things, 10);
    await using holder = await database.begin();
    await holder.collection<object, number>("things").update(0, {});

    await things.createIndex("u");

    await expectIndexesWhole(store);
  }));

/** Has something happen when a build has committed so many batches of entries. */
function afterBatches(opened: Opened, count: number, action: () => Promise<unknown>): void {
  const { transactions } = opened.engine;
  const writeUnlocked = transactions.writeUnlocked.bind(transactions);
  let left = count;
  vi.spyOn(transactions, "writeUnlocked").mockImplementation(async (encode) => {
    const version = await writeUnlocked(encode);
    if (--left === 0) await action();
    return version;
  });
}

test.each<[string, (things: Things) => Promise<unknown>]>([
  ["changed", (things) => things.updateMany({ a: 3 }, { $set: { u: "moved" } })],
  ["changed beside the index", (things) => things.updateMany({ a: 3 }, { $set: { b: 1 } })],
  ["removed", (things) => things.deleteMany({ a: 3 })],
  ["all changed", (things) => things.updateMany({}, { $inc: { u: 1 } })],
])("a run has the entries of documents that are %s between its batches", (_, write) =>
  withThings(newStorage(), async (opened) => {
    await fill(opened.things, 5200);
    afterBatches(opened, 1, () => write(opened.things));

    await opened.things.createIndex({ u: -1 });

    await expectIndexesWhole(opened.store);
  }),
);

test("a run that loses track of the writes of others leaves its documents to locked slices", () =>
  withThings(newStorage(), async (opened) => {
    const { things, store, log, environment } = opened;
    await fill(things, 4200);
    afterBatches(opened, 1, async () => {
      log.isFull = true;
      await things.update(4100, { u: "moved" }).catch(() => undefined);
      void sleep(environment.clock, 1000).then(() => (log.isFull = false));
    });

    await things.createIndex("u").catch(() => sleep(environment.clock, 5000));
    await things.createIndex("u");

    await expectIndexesWhole(store);
  }));

test("a run that a crash has cut short is repeated, after its documents have changed", async () => {
  const storage = newStorage();
  await withThings(storage, async (opened) => {
    await fill(opened.things, 4200);
    const { promise, resolve } = Promise.withResolvers<void>();
    afterBatches(opened, 1, async () => {
      await opened.things.updateMany({ a: 3 }, { $set: { u: [1, 1, 2] } });
      resolve();
      await new Promise(() => undefined);
    });
    void opened.things.createIndex("u").catch(() => undefined);
    await promise;
  });

  await withThings(storage, async ({ things, store }) => {
    await things.createIndex("u");
    await expectIndexesWhole(store);
  });
});

test("a document that does not fit fails a run, whichever documents surround it", () =>
  withThings(newStorage(), async ({ things }) => {
    await fill(things, 100);
    await things.update(50, { u: [1], a: [2] });

    const built = things.createIndex({ u: 1, a: 1 });

    await expect(built).rejects.toMatchObject({ code: "INDEX_BAD_DOCUMENT" });
  }));

/** The keys of the entries that are committed from now on, batch by batch. */
function recordEntries({ store }: Opened): Uint8Array[][] {
  const batches: Uint8Array[][] = [];
  store.onBatch((batch) => {
    const keys: Uint8Array[] = [];
    for (const row = new BatchReader().reset(batch!); row.next();)
      if (row.tree === MAIN_TREE) keys.push(batch!.slice(row.keyFrom, row.keyTo));
    const entries = keys.filter((key) => spaceOfRow(key) > FIRST_SPACE && keyOfRow(key)[0] !== 0);
    if (entries.length > 0) batches.push(entries);
  });
  return batches;
}

function countDescents(keys: readonly Uint8Array[]): number {
  return keys.filter((key, at) => at > 0 && compareBytes(keys[at - 1]!, key) > 0).length;
}

function fillShuffled(things: Things, count: number): Promise<unknown> {
  return things.insertMany(
    Array.from({ length: count }, (_, _id) => ({ _id, u: (_id * 389) % 1009 })),
  );
}

test.each([false, true])(
  "a build of 70 runs sweeps over the index three times, unique: %s",
  (unique) =>
    withShortSlices(async (opened) => {
      await fillShuffled(opened.things, 700);
      const batches = recordEntries(opened);

      await opened.things.createIndex("u", { unique });

      expect([batches.flat().length, countDescents(batches.flat())]).toEqual([700, 2]);
      await expectIndexesWhole(opened.store);
    }),
);

test("a build ends on a disk that has no room for temporary files", () =>
  withShortSlices(async ({ things, store }) => {
    await fillShuffled(things, 400);
    const full = new KvsError("DISK_FULL", "no room", { outcome: "none" });
    const creating = vi.spyOn(store, "temporaryFile").mockRejectedValue(full);

    await things.createIndex("u", { unique: true });

    expect(creating).toHaveBeenCalled();
    await expectIndexesWhole(store);
  }));

test.each<[string, (opened: Opened) => Promise<unknown>]>([
  ["dropping the index", ({ things }) => things.dropIndex("u_1")],
  ["dropping the collection", ({ things }) => things.drop()],
  ["closing the engine", ({ engine }) => engine.close()],
])("%s in the middle of a pass closes the temporary file", (_, end) =>
  withShortSlices(async (opened) => {
    const { things, store, environment } = opened;
    await fillShuffled(things, 700); // the third pass has the batches 6 to 36
    const creating = vi.spyOn(store, "temporaryFile");
    const batches = recordEntries(opened);
    things.createIndex("u").catch(() => undefined);
    while (batches.length < 6) await sleep(environment.clock, 1);
    const closing = vi.spyOn(await creating.mock.results[1]!.value, "close");

    await end(opened);
    await sleep(environment.clock, 100);

    expect(batches.length).toBeLessThan(15);
    expect(closing).toHaveBeenCalledOnce();
  }),
);

const CASELESS = { collation: { locale: "en", strength: 2 } } as const;

test.each([
  { place: "one run", ids: [2, 7], values: [5000, 5000] },
  { place: "two runs of a pass", ids: [15, 85], values: [5000, 5000n] },
  { place: "two batches of a pass", ids: [15, 85], values: [29.5, 29.5] },
  { place: "two passes", ids: [2, 650], values: [300.5, 300.5] },
  { place: "arrays", ids: [15, 85], values: [[-1, 5000], [5000]] },
  { place: "missing fields", ids: [15, 200], values: [undefined, null] },
  { place: "a collation", ids: [15, 85], values: ["a", "A"], options: CASELESS },
  { place: "keys that are cut", ids: [15, 85], values: ["x".repeat(900), "x".repeat(900)] },
])("a unique build fails for a duplicate in $place", ({ ids, values, options }) =>
  withShortSlices(async ({ things }) => {
    await fill(things, 700);
    for (const [at, _id] of ids.entries())
      await things.update(_id, values[at] === undefined ? {} : { u: values[at] });

    const built = things.createIndex("u", { unique: true, ...options });

    await expect(built).rejects.toMatchObject({ code: "DUPLICATE_KEY" });
  }),
);

test("a unique build finds a duplicate among many entries of an earlier pass", () =>
  withShortSlices(async ({ things }) => {
    await fill(things, 730);
    await things.insertMany([-1, 400.5, 600, 800].map((u) => ({ _id: `${u}`, u })));

    const built = things.createIndex("u", { unique: true });

    await expect(built).rejects.toThrow("{u: 600}");
  }));

test.each<[string, object, unknown]>([
  ["a sparse index", { sparse: true }, undefined],
  ["a partial index", { partialFilter: { u: { $gte: 0 } } }, -1],
])("a unique build of %s accepts omitted twins, and a key twice in one array", (_, options, u) =>
  withShortSlices(async ({ things, store }) => {
    await fill(things, 100);
    for (const _id of [3, 4, 50]) await things.update(_id, u === undefined ? {} : { u });
    await things.update(60, { u: [60, 60, 60.5, 60] });

    await things.createIndex("u", { unique: true, ...options });

    await expectIndexesWhole(store);
  }),
);

test.each<[string, (things: Things) => Promise<unknown>]>([
  ["removed", (things) => things.delete(0)],
  ["changed", (things) => things.update(9, { u: "moved" })],
])("a unique build does not fail for a twin that is %s after it was read", (_, write) =>
  withThings(newStorage(), async ({ things, store }) => {
    await fill(things, 10);
    await things.update(9, { u: 0 });
    afterReading(store, () => write(things));

    await things.createIndex("u", { unique: true });

    await expectIndexesWhole(store);
  }),
);

test.each([
  ["the documents were read", FIRST_SPACE],
  ["the index was searched", FIRST_SPACE + 1],
])("a unique build fails for a twin that is inserted after %s", (_, space) =>
  withThings(newStorage(), async ({ things, store }) => {
    await fill(things, 10);
    afterReading(store, () => things.insert({ _id: "twin", u: 3 }), space);

    const built = things.createIndex("u", { unique: true });

    await expect(built).rejects.toMatchObject({ code: "DUPLICATE_KEY" });
  }),
);

test.each(["write", "transaction"])(
  "a %s that begins while a unique build commits without locks gets none of its keys",
  (kind) =>
    withThings(newStorage(), async ({ things, database, engine: { transactions }, store }) => {
      await fill(things, 5000);
      const twin = { _id: "twin", u: 3 };
      const insert = (): Promise<unknown> =>
        kind === "write"
          ? things.insert(twin)
          : database.transaction((tx) => tx.collection("things").insert(twin));
      const outcome = Promise.withResolvers<string>();
      const writeWhileIdle = transactions.writeWhileIdle.bind(transactions);
      vi.spyOn(transactions, "writeWhileIdle").mockImplementationOnce((batch) => {
        const writing = writeWhileIdle(batch);
        outcome.resolve(outcomeOf(insert()));
        return writing;
      });

      await things.createIndex("u", { unique: true });

      expect(await outcome.promise).toBe("DUPLICATE_KEY");
      await expectIndexesWhole(store);
    }),
);

test.each([
  ["pessimistic", "commit", "DUPLICATE_KEY", "done"],
  ["pessimistic", "rollback", "done", "done"],
  ["prepared", "commit", "DUPLICATE_KEY", "done"],
  ["prepared", "rollback", "done", "done"],
  ["optimistic", "commit", "done", "TXN_CONFLICT"],
] as const)(
  "a twin in a %s transaction that ends in a %s gives the build %s and the transaction %s",
  (kind, end, ofBuild, ofTransaction) =>
    withThings(newStorage(), async ({ things, database, store, environment: { clock } }) => {
      await fill(things, 10);
      const begun = Promise.withResolvers<() => Promise<unknown>>();
      afterReading(store, async () => {
        const mode = kind === "optimistic" ? kind : "pessimistic";
        const tx = await database.begin({ mode });
        await tx.collection("things").insert({ _id: "twin", u: 3 });
        if (kind !== "prepared") return begun.resolve(() => tx[end]());
        await tx.prepare("g");
        return begun.resolve(() => database[`${end}Prepared`]("g"));
      });
      const building = outcomeOf(things.createIndex("u", { unique: true }));
      const finish = await begun.promise;
      await sleep(clock, kind === "prepared" ? 12_000 : 100); // beyond the timeout of a lock

      const ended = await outcomeOf(finish());

      expect([await building, ended]).toEqual([ofBuild, ofTransaction]);
      await expectIndexesWhole(store);
    }),
);

const BATCH_WRITES = [
  { method: "writeUnlocked", unique: false },
  { method: "writeWhileIdle", unique: true },
] as const;

test.each(BATCH_WRITES)("a build keeps two batches in flight with $method", ({ method, unique }) =>
  withShortSlices(async ({ things, engine: { transactions }, store }) => {
    await fill(things, 90);
    const write = transactions[method].bind(transactions);
    const inFlight: number[] = [];
    let count = 0;
    vi.spyOn(transactions, method).mockImplementation((batch: unknown) => {
      inFlight.push(++count);
      return write(batch as never).finally(() => count--);
    });

    await things.createIndex("u", { unique });

    expect([inFlight.length, Math.max(...inFlight)]).toEqual([5, 2]);
    await expectIndexesWhole(store);
  }),
);

test.each(BATCH_WRITES)("a pass is repeated if its last $method fails late", ({ method, unique }) =>
  withThings(newStorage(), async ({ things, engine: { transactions }, store, environment }) => {
    await fill(things, 10);
    vi.spyOn(transactions, method).mockImplementationOnce(async () => {
      await sleep(environment.clock, 100);
      throw new KvsError("TXN_OVERLOADED", "busy", { retryable: true, outcome: "none" });
    });

    await things.createIndex("u", { unique });

    await expectIndexesWhole(store);
  }),
);

function outcomeOf(work: Promise<unknown>): Promise<string> {
  return work.then(
    () => "done",
    (error: KvsError) => error.code,
  );
}

test("a unique build does not index the old key of a twin that a transaction has moved", () =>
  withShortSlices(async (opened) => {
    const { things, database, store, environment } = opened;
    const { clock } = environment;
    const { transactions } = opened.engine;
    await fill(things, 700);
    await things.update(80, { u: 0 });
    const moved = Promise.withResolvers<() => Promise<unknown>>();
    const createFile = store.temporaryFile.bind(store);
    vi.spyOn(store, "temporaryFile").mockImplementationOnce(async () => {
      // Like a transaction of MongoDB's driver, it locks no key that it only reads.
      const begin = transactions.begin.bind(transactions);
      vi.spyOn(transactions, "begin").mockImplementationOnce((options) =>
        begin({ ...(options as object), locksOnlyChanges: true }),
      );
      const tx = await database.begin("snapshot");
      await tx.collection<object, number>("things").get(80);
      await tx.collection<object, number>("things").update(80, { u: "moved" });
      const deleting = things.delete(0);
      await sleep(clock, 50);
      moved.resolve(() => Promise.all([tx.commit(), deleting]));
      return createFile();
    });
    const batches = recordEntries(opened);
    const built = things.createIndex("u", { unique: true });
    const commit = await moved.promise;
    while (batches.flat().length < 50) await sleep(clock, 1);

    await commit();
    await built;

    await expectIndexesWhole(store);
  }));

test.each([1, 2, 3, 4].slice(0, fixtureSize(2, 4)))(
  "a unique build succeeds while documents pass keys around, seed %i",
  (seed) =>
    withShortSlices(async ({ things, database, store }) => {
      await fill(things, 300);
      const random = createRandom(seed);
      const state = { isDone: false };
      const swap = async (into: Things): Promise<void> => {
        const ids = [random.below(150), 150 + random.below(150)];
        const [left, right] = [await into.get(ids[0]), await into.get(ids[1])];
        await into.update(ids[0], { u: `spare ${ids[0]}` });
        await into.update(ids[1], { u: left!["u"] });
        await into.update(ids[0], { u: right!["u"] });
      };
      const writers = (["optimistic", "pessimistic", "optimistic"] as const).map(async (mode) => {
        while (!state.isDone)
          await database.transaction((tx) => swap(tx.collection("things")), { mode });
      });

      await things.createIndex("u", { unique: true }).finally(() => (state.isDone = true));
      await Promise.all(writers);

      await expectIndexesWhole(store);
    }, seed),
);
