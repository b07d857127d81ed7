import { ByteWriter } from "@kvs/codec";
import { FORMAT_24 } from "@kvs/codec/internal";
import { type Environment, createRandom, sleep } from "@kvs/env";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test, vi } from "vitest";

import { encodeBatch } from "../../src/base/batch-format.ts";
import { dropSpace } from "../../src/base/space-drop.ts";
import { type Mutation, type Snapshot, Store, type StoreOptions } from "../../src/index.ts";
import { type RowCount } from "../../src/log/engine-record.ts";
import { RowCounts, prefixOf } from "../../src/log/row-counts.ts";
import { SMALL, bytes, del, encodedAsIs, newStorage, put, withStore } from "../fixture.ts";

const COUNTED = { store: { countsRows: true, memoryBytes: 1 << 20 } };
const PREFIXES = ["aaaa", "bbbb", "cccc"];

function countOf(store: Store, prefix: string, snapshot?: Snapshot): RowCount | undefined {
  return store.rowCount(prefixOf(bytes(prefix), 0, 4), snapshot);
}

async function scanned(store: Store, prefix: string, snapshot?: Snapshot): Promise<RowCount> {
  const count = { rows: 0, keyBytes: 0, valueBytes: 0 };
  const range = { gte: bytes(prefix), lt: bytes(`${prefix}\xff`), ...(snapshot && { snapshot }) };
  for await (const { key, value } of store.scan(range)) {
    count.rows++;
    count.keyBytes += key.length;
    count.valueBytes += value.length;
  }
  return count;
}

async function expectExact(store: Store, snapshot?: Snapshot): Promise<void> {
  for (const prefix of PREFIXES)
    expect(countOf(store, prefix, snapshot)).toEqual(await scanned(store, prefix, snapshot));
}

/** Puts, overwrites and deletes, of short and long values. */
function drawBatches(count: number, rowsMax: number): Mutation[][] {
  const random = createRandom(count);
  const drawRow = (): Mutation => {
    const key = `${PREFIXES[random.below(3)]}${random.below(30)}`;
    const length = random.chance(0.1) ? 1400 + random.below(9000) : random.below(200);
    return random.chance(0.3) ? del(key) : put(key, "v".repeat(length));
  };
  return Array.from({ length: count }, () =>
    Array.from({ length: 1 + random.below(rowsMax) }, drawRow),
  );
}

function ascending(prefix: string, count: number, value: string): Mutation[] {
  return Array.from({ length: count }, (_, at) => put(`${prefix}${1000 + at}`, value));
}

async function untilCounted(store: Store, { clock }: Environment): Promise<void> {
  while (countOf(store, "aaaa") === undefined) await sleep(clock, 1);
}

test.each<[string, Partial<StoreOptions>]>([
  ["plain values", {}],
  ["compressed values", { compression: { values: true } }],
  ["a cache of four pages", { memoryBytes: 4 * 4096 }],
])("counts follow batches with %s, and are read after a crash and a close", async (_, given) => {
  const storage = newStorage();
  const options = { store: { ...COUNTED.store, ...given } };
  await withStore(
    storage,
    async (store) => {
      for (const [at, batch] of drawBatches(90, 4).entries()) {
        await store.batch(batch);
        if (at === 40) await store.checkpoint();
      }
      await expectExact(store);
    },
    options,
  );

  // A tool opens the store without the option, and must keep the counts too.
  await withStore(storage, async (store) => {
    await expectExact(store);
    await store.batch([put("aaaa-tool", "1")]);
    await store.close();
  });
  await withStore(storage, (store) => expectExact(store), { store: { readOnly: true } });
});

test("a store that is opened without `countsRows` has no counts", () =>
  withStore(newStorage(), async (store) => {
    await store.batch([put("aaaa1", "1")]);

    expect(countOf(store, "aaaa")).toBeUndefined();
  }));

test("counts follow a bulk load, bulk inserts and a compaction", () =>
  withStore(
    newStorage(),
    async (store) => {
      const loaded = ["aaaa1", "aaaa2", "cccc1"].map((key) => bytes(key));
      await store.load(loaded.map((key) => ({ key, value: new Uint8Array(3000) })));
      await store.batch([...ascending("aaaa", 600, "1234"), ...ascending("bbbb", 600, "12")]);
      await store.batch(ascending("bbbb", 900, "123"));
      await store.compact();

      expect(countOf(store, "bbbb")).toEqual({ rows: 900, keyBytes: 7200, valueBytes: 2700 });
      await expectExact(store);
    },
    COUNTED,
  ));

test("a batch counts once it is published, and a snapshot keeps its count", () =>
  withStore(
    newStorage(),
    async (store) => {
      await store.batch([put("aaaa1", "1")]);
      const snapshot = store.snapshot();

      const writes = ascending("aaaa", 50, "1").map((row) => store.batch([row]));
      expect(countOf(store, "aaaa")?.rows).toBe(1);
      await Promise.all(writes);
      for (const batch of drawBatches(40, 3)) await store.batch(batch);
      await store.checkpoint();

      await expectExact(store, snapshot);
      await expectExact(store);
    },
    COUNTED,
  ));

test("a snapshot that is opened in the past gets the right count or none", () =>
  withStore(
    newStorage(),
    async (store) => {
      const { version } = await store.batch([put("aaaa1", "1"), put("bbbb1", "1")]);
      await store.batch([put("aaaa2", "1"), del("bbbb1")]);
      await store.checkpoint();

      const snapshot = store.snapshotAt(version)!;

      expect(countOf(store, "aaaa", snapshot)).toBeUndefined();
      expect(countOf(store, "bbbb", snapshot)).toBeUndefined();
    },
    { store: { ...COUNTED.store, historyMs: 60_000 } },
  ));

test("runs of a replicated store are counted, and a snapshot within a run gets no count", async () => {
  const storage = newStorage();
  const options = { store: { ...COUNTED.store, isReplicated: true, segmentBytes: 1 << 20 } };
  const log = ascending("aaaa", 20, "1").concat(drawBatches(200, 1).flat());
  const stamped = log.map((row, at) => {
    const writer = new ByteWriter();
    encodeBatch(writer, [row]);
    return { batch: writer.toBytes(), timestamp: 1000 + at };
  });
  await withStore(
    storage,
    async (store) => {
      await store.upgrade();
      let within: Snapshot | undefined;
      store.onBatch((_, timestamp) => {
        if (timestamp === 1005) within = store.snapshot();
      });
      for (let at = 0; at < stamped.length;) {
        const end = store.replicated.applyRun(stamped, at);
        if (end === at) await store.replicated.apply(stamped[at]!.batch, stamped[at]!.timestamp);
        at = Math.max(end, at + 1);
      }
      await store.sync();

      expect(countOf(store, "aaaa", within)).toBeUndefined();
      await expectExact(store);
    },
    options,
  );

  await withStore(storage, (store) => expectExact(store), options);
});

test("an undone batch changes no count, also if a key's previous version then begins a leaf", () =>
  withStore(
    newStorage(),
    async (store) => {
      const apply = async (timestamp: number, ...rows: Mutation[]): Promise<void> =>
        store.replicated.apply(encodedAsIs(rows), timestamp);
      const long = "v".repeat(1300);
      // Three versions of one key fill the leaf, so the next row splits it after the newest one.
      await apply(1000, put("aaaa2", "v".repeat(700)));
      store.snapshot();
      await apply(2000, put("aaaa2", "v".repeat(700)));
      const failing = apply(3000, put("aaaa2", long), put("aaaa1", long), put("x", "1", 99));
      await expect(failing).rejects.toThrow("tree 99");
      expect(countOf(store, "aaaa")).toEqual({ rows: 1, keyBytes: 5, valueBytes: 700 });

      await apply(3000, put("aaaa2", "1"));

      expect(countOf(store, "aaaa")).toEqual({ rows: 1, keyBytes: 5, valueBytes: 1 });
    },
    { store: { ...COUNTED.store, isReplicated: true } },
  ));

test("a store without counts is counted in the background while batches change it", async () => {
  const storage = newStorage();
  await withStore(storage, (store) => store.batch(ascending("aaaa", 3000, "v".repeat(100))));

  await withStore(
    storage,
    async (store, environment) => {
      expect(countOf(store, "aaaa")).toBeUndefined();
      const first = store.batch([del("aaaa1000"), del("aaaa3999"), put("bbbb1", "1")]);
      await Promise.all([first, ...drawBatches(20, 3).map((batch) => store.batch(batch))]);
      await untilCounted(store, environment);

      await expectExact(store);
      await store.checkpoint();
    },
    { store: { countsRows: true } },
  );

  await withStore(storage, (store) => expectExact(store));
});

test.each([
  ["known", true],
  ["being counted", false],
])(
  "a drop empties a count that is %s, except for an older snapshot",
  async (_state, countsRows) => {
    const storage = newStorage();
    const rows = [...ascending("aaaa", 3000, "v".repeat(600)), put("bbbb1", "1")];
    await withStore(storage, (store) => store.batch(rows), { store: { countsRows } });

    await withStore(
      storage,
      async (store, environment) => {
        const before = store.snapshot();
        // So many ascending markers would otherwise be inserted in bulk.
        const space = prefixOf(bytes("aaaa"), 0, 4);
        const markers = Array.from({ length: 100 }, (_, at) => dropSpace(space - 99 + at));
        using noteDrop = vi.spyOn(RowCounts.prototype, "noteDrop");
        using complete = vi.spyOn(RowCounts.prototype, "complete");
        await store.propose(encodedAsIs(markers));
        await untilCounted(store, environment);
        const droppedAt = noteDrop.mock.invocationCallOrder.at(-1)!;
        expect(complete.mock.invocationCallOrder.some((at) => at > droppedAt)).toBe(!countsRows);

        expect(countOf(store, "aaaa", before)?.rows).toBe(3000);
        expect(countOf(store, "aaaa")).toEqual({ rows: 0, keyBytes: 0, valueBytes: 0 });
        await store.batch([put("bbbb2", "1")]);
        if (!countsRows) await store.checkpoint();
      },
      { store: { countsRows: true } },
    );

    await withStore(storage, (store) => expectExact(store));
  },
);

test("in format 24, counts survive a close, and are rebuilt after a crash", async () => {
  const storage = newStorage();
  await new InstantWorld(storage).run(async (environment) => {
    const hooks = Object.assign(Object.create(environment.hooks) as Environment["hooks"], {
      newStoreFormat: FORMAT_24,
    });
    const store = await Store.open({ ...environment, hooks }, { ...SMALL, ...COUNTED.store });
    await store.batch(ascending("aaaa", 300, "v".repeat(100)));
    await store.close();
  });
  await withStore(storage, async (store) => {
    expect(countOf(store, "aaaa")?.rows).toBe(300);
    await store.batch([put("aaaa", "1")]);
  });

  await withStore(
    storage,
    async (store, environment) => {
      expect(countOf(store, "aaaa")).toBeUndefined();
      await untilCounted(store, environment);
      expect(countOf(store, "aaaa")?.rows).toBe(301);
    },
    COUNTED,
  );
});

test("check reports a count that differs from the tree", () =>
  withStore(
    newStorage(),
    async (store) => {
      const note = vi.spyOn(RowCounts.prototype, "note").mockImplementation(() => undefined);
      await store.batch([put("aaaa1", "123")]).finally(() => note.mockRestore());

      expect(await store.check()).toMatchObject([{ type: "miscounted", tree: "main" }]);
    },
    { ...COUNTED, isDamaged: true },
  ));
