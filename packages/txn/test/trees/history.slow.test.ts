import { FORMAT_25 } from "@kvs/codec/internal";
import { type Clock, type Environment, type Random, createRandom, sleep } from "@kvs/env";
import { Pager, PAGE_BYTES } from "@kvs/pager";
import { InstantWorld, type SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";

import { type Mutation, Store } from "../../src/index.ts";
import { timestampFromMs } from "../../src/base/timestamp.ts";
import { openEngine } from "../../src/store/open-store.ts";
import { RECORD_PADDING } from "../../src/log/engine-record.ts";
import { resolveStoreOptions } from "../../src/store/store-options.ts";
import { copyOf, restored } from "../copy-fixture.ts";
import { SMALL, bytes, contentOf, del, newStorage, put, text, withStore } from "../fixture.ts";

const WINDOW_MS = 10_000;
const KEEPING = { store: { historyMs: WINDOW_MS } };
const ROOMY = { store: { historyMs: WINDOW_MS, memoryBytes: 4 << 20, segmentBytes: 1 << 20 } };

/** What a store held after each of its commits. */
class Model {
  readonly states = new Map<number, Record<string, string>>();
  #newest: Record<string, string> = {};

  async write(store: Store, mutations: readonly Mutation[]): Promise<number> {
    const { version } = await store.batch(mutations);
    this.#newest = { ...this.#newest };
    for (const mutation of mutations) {
      if (mutation.type === "put") this.#newest[text(mutation.key)] = text(mutation.value);
      else delete this.#newest[text(mutation.key)];
    }
    this.states.set(version, this.#newest);
    return version;
  }

  /** Replaces and deletes short and long values of a few keys. */
  async churn(store: Store, random: Random, count: number): Promise<void> {
    for (let round = 0; round < count; round++) {
      const key = `key ${random.below(6)}`;
      const value = `${random.nextUint32()}`.padEnd(random.below(8) === 0 ? 3000 : 150, ".");
      await this.write(store, [random.below(4) === 0 ? del(key) : put(key, value)]);
    }
  }

  /** Expects that whatever the store does not refuse is right. Returns the versions that it has read. */
  async expectKept(store: Store): Promise<number[]> {
    const read: number[] = [];
    for (const [version, state] of this.states) {
      using snapshot = version > store.publishedTs ? undefined : store.snapshotAt(version);
      if (snapshot === undefined) continue;
      expect(await contentOf(store, { snapshot, reverse: read.length % 2 === 1 })).toEqual(state);
      read.push(version);
    }
    return read;
  }
}

async function valueAt(store: Store, version: number, key: string): Promise<string | undefined> {
  using snapshot = store.snapshotAt(version);
  if (snapshot === undefined) return "refused";
  const value = await store.get(bytes(key), { snapshot });
  return value && text(value);
}

test("every version within the window is read as it was, whatever prunes meanwhile", async () => {
  const [model, random] = [new Model(), createRandom(1)];
  await withStore(
    newStorage(),
    async (store, { clock }) => {
      for (let round = 0; round < 8; round++) {
        await model.churn(store, random, 15);
        await sleep(clock, 3000);
        if (round % 3 === 0) await store.compact();

        const startTs = timestampFromMs(clock.wallMs() - WINDOW_MS);
        const wanted = [...model.states.keys()].filter((version) => version >= startTs);
        expect(await model.expectKept(store)).toEqual(wanted);
      }
    },
    KEEPING,
  );
});

test("a snapshot of the past keeps its versions after the window has passed", async () => {
  const model = new Model();
  await withStore(
    newStorage(),
    async (store, { clock }) => {
      const version = await model.write(store, [put("key 1", "old")]);
      await model.churn(store, createRandom(2), 30);
      using present = store.snapshot();
      using snapshot = store.snapshotAt(version)!;

      await sleep(clock, 3 * WINDOW_MS);
      await model.churn(store, createRandom(3), 30);
      await store.compact();

      expect(await contentOf(store, { snapshot })).toEqual({ "key 1": "old" });
      expect(store.stats().oldestSnapshot).toBeLessThan(present.timestamp);
      expect(store.snapshotAt(version)).toBeUndefined();
    },
    KEEPING,
  );
});

test("after a crash, a longer window does not reach what the shorter one has pruned", async () => {
  const [storage, model] = [newStorage(), new Model()];
  await withStore(
    storage,
    async (store, { clock }) => {
      for (let round = 0; round < 10; round++) {
        await model.churn(store, createRandom(round), 10);
        await sleep(clock, 150);
      }
    },
    { store: { historyMs: 400 } },
  );

  const read = await withStore(storage, (store) => model.expectKept(store), KEEPING);

  expect(read).toHaveLength(30);
});

test("history survives a close, a crash, a copy, and a tool that does not set it", async () => {
  const [storage, model] = [newStorage(), new Model()];
  const churn = (store: Store): Promise<void> => model.churn(store, createRandom(4), 20);
  await withStore(storage, (store) => churn(store).then(() => store.close()), KEEPING);
  await withStore(storage, churn, KEEPING);
  await withStore(storage, (store) => churn(store).then(() => store.compact()));

  const copy = await withStore(storage, (store) => copyOf(store.hotCopy()), KEEPING);
  const read = await withStore(await restored(copy), (store) => model.expectKept(store), KEEPING);

  expect(read).toHaveLength(60);
});

test("history survives a second crash that interrupts the recovery from the first", async () => {
  const [storage, model] = [newStorage(), new Model()];
  const churn = async (store: Store): Promise<void> => {
    await store.raiseFormat(FORMAT_25);
    await model.churn(store, createRandom(4), 20);
  };
  await withStore(storage, churn, KEEPING);
  const world = new InstantWorld(storage);
  await world.run(async (environment) => {
    const { wal } = await openEngine(environment, resolveStoreOptions(SMALL));
    wal.append(RECORD_PADDING, new Uint8Array(8));
    await wal.sync();
  });
  storage.processDied(world.environment.disk);

  const read = await withStore(storage, (store) => model.expectKept(store));

  expect(read).toHaveLength(20);
});

test.each(["closes", "crashes"])(
  "a program without history that prunes and %s leaves none behind",
  async (end) => {
    const [storage, model] = [newStorage(), new Model()];
    await withStore(storage, (store) => model.churn(store, createRandom(5), 20), {
      store: KEEPING.store,
      world: { hooks: { newStoreFormat: 1 } },
    });
    const headers = storage.readFile("store/pages.kvs").slice(0, 2 * PAGE_BYTES);
    const prune = async (store: Store, { disk }: Environment): Promise<void> => {
      await model.churn(store, createRandom(6), 20);
      if (end === "closes") return store.close();
      // As if it had died before its first checkpoint.
      const file = await disk.open("store/pages.kvs");
      await file.writeAt(headers, 0);
    };
    const options = { historyMs: 0, segmentBytes: 16_384 };
    await withStore(storage, prune, { store: options });

    const read = await withStore(storage, (store) => model.expectKept(store), KEEPING);

    expect(read).toHaveLength(1);
  },
);

test("a copy that began before an idle store pruned does not claim the pruned versions", async () => {
  const model = new Model();
  const copy = await withStore(
    newStorage(),
    async (store, { clock }) => {
      await model.churn(store, createRandom(7), 60);
      await store.checkpoint();
      async function* slowly(): AsyncGenerator<Uint8Array> {
        let count = 0;
        for await (const chunk of store.hotCopy()) {
          yield chunk;
          if (++count === 2) await sleep(clock, 3 * WINDOW_MS);
        }
      }
      return copyOf(slowly());
    },
    KEEPING,
  );

  const read = await withStore(await restored(copy), (store) => model.expectKept(store), KEEPING);

  expect(read).toHaveLength(60);
});

test("a crash after an idle store has pruned does not take the floor back", async () => {
  const [storage, model] = [newStorage(), new Model()];
  await withStore(
    storage,
    async (store, { clock }) => {
      await model.churn(store, createRandom(10), 30);
      await sleep(clock, 2 * WINDOW_MS);
    },
    KEEPING,
  );
  const longer = { store: { historyMs: 10 * WINDOW_MS } };

  const read = await withStore(storage, (store) => model.expectKept(store), longer);

  expect(read).toHaveLength(1);
});

/** Versions of one hot key and of many cold ones. Returns the bytes in use. */
async function fillWithVersions(store: Store): Promise<number> {
  const cold = Array.from({ length: 200 }, (_, at) => `cold ${at}`);
  for (let round = 0; round < 12; round++)
    await store.batch(cold.map((key) => put(key, "c".repeat(100))));
  await Promise.all(Array.from({ length: 1500 }, () => store.batch([put("hot", "h".repeat(100))])));
  return store.stats().dataBytes;
}

test("an idle store gives the space back when the window has passed, and no crash undoes the floor", async () => {
  const storage = newStorage();
  const first = await withStore(
    storage,
    async (store, { clock }) => {
      const { version } = await store.batch([put("hot", "first")]);
      const fullBytes = await fillWithVersions(store);
      await sleep(clock, WINDOW_MS - 1000);
      expect(await valueAt(store, version, "hot")).toBe("first");

      await sleep(clock, WINDOW_MS);

      expect(store.stats().dataBytes).toBeLessThan(fullBytes / 8);
      return version;
    },
    ROOMY,
  );

  // The clock of this process begins where that of the first one began.
  expect(await withStore(storage, (store) => valueAt(store, first, "hot"), ROOMY)).toBe("refused");
});

test("the space comes back after history is switched off, also if the first such process ends early", async () => {
  const storage = newStorage();
  const off = { store: { ...ROOMY.store, historyMs: 0 } };
  const fullBytes = await withStore(storage, fillWithVersions, ROOMY);
  await withStore(storage, (store) => store.close(), off);

  await withStore(
    storage,
    async (store, environment) => {
      await sleep(environment.clock, 10_000);
      await store.checkpoint();

      expect(store.history).toBeUndefined();
      expect(store.stats().dataBytes).toBeLessThan(fullBytes / 8);
      expect(await Pager.readHeader(environment, "store/pages.kvs")).not.toHaveProperty("history");
    },
    off,
  );
});

test("a scan passes a key with thousands of versions in a few pages", async () => {
  const storage = newStorage();
  const versions = await withStore(
    storage,
    async (store) => {
      await store.batch([put("a", "a"), put("z", "z")]);
      const writing = Array.from({ length: 2000 }, (_, at) =>
        store.batch([put("hot", `${at}`.padEnd(80))]),
      );
      const written = await Promise.all(writing);
      await store.close();
      return written.map(({ version }) => version);
    },
    ROOMY,
  );

  await withStore(
    storage,
    async (store) => {
      for (const at of [1999, 1000, 0]) {
        for (const reverse of [false, true]) {
          using snapshot = store.snapshotAt(versions[at]!)!;
          const before = store.stats().pager.misses;

          const content = await contentOf(store, { snapshot, reverse });

          expect(content).toEqual({ a: "a", hot: `${at}`.padEnd(80), z: "z" });
          expect(store.stats().pager.misses - before).toBeLessThan(20);
        }
      }
      expect(store.stats().dataBytes / PAGE_BYTES).toBeGreaterThan(60);
    },
    { store: { historyMs: WINDOW_MS, segmentBytes: 1 << 20 } },
  );
});

test("a reverse scan does not return a deleted key that the vacuum removes between two batches", async () => {
  await withStore(newStorage(), async (store, { clock }) => {
    await store.batch([put("a", "1"), put("b", "2"), put("c", "3")]);
    await store.batch([del("b")]);

    const keys: string[] = [];
    for await (const batch of store.scanBatches({ reverse: true, firstBatch: 1 })) {
      for (let at = 0; at < batch.count; at++) keys.push(text(batch.key(at)));
      await sleep(clock, 100);
    }

    expect(keys).toEqual(["c", "a"]);
  });
});

/** Runs a body on a store whose wall clock it can set. */
function withWallClock(
  storage: SimStorage,
  body: (store: Store, shift: (ms: number) => void, environment: Environment) => Promise<void>,
): Promise<void> {
  return new InstantWorld(storage).run(async (honest) => {
    let shiftMs = 0;
    const wallMs = (): number => honest.clock.wallMs() + shiftMs;
    const clock: Clock = {
      wallMs,
      monotonicMs: () => honest.clock.monotonicMs(),
      schedule: (delayMs, action) => honest.clock.schedule(delayMs, action),
      defer: (action) => honest.clock.defer(action),
    };
    const environment: Environment = Object.create(honest, { clock: { value: clock } });
    await using store = await Store.open(environment, { ...SMALL, historyMs: 60_000 });
    await body(store, (ms) => (shiftMs = ms), environment);
  });
}

test("a wall clock that is years ahead for a while destroys no history", async () => {
  const model = new Model();
  await withWallClock(newStorage(), async (store, shift, { clock }) => {
    await model.churn(store, createRandom(8), 20);
    shift(1000 * 86_400_000);
    await sleep(clock, 10_000);
    await model.churn(store, createRandom(9), 20);
    shift(-3_600_000);
    await sleep(clock, 10_000);

    expect(await model.expectKept(store)).toHaveLength(40);
  });
});

test("the commits of a machine that has slept for a night are found by their dates", async () => {
  await withWallClock(newStorage(), async (store, shift, { clock }) => {
    shift(8 * 3_600_000);
    await store.batch([put("a", "1")]);
    await sleep(clock, 10);
    const between = timestampFromMs(clock.wallMs());
    await sleep(clock, 10);
    await store.batch([put("a", "2")]);

    expect(await valueAt(store, between, "a")).toBe("1");
  });
});
