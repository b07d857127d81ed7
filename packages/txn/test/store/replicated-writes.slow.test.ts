import { ByteWriter } from "@kvs/codec";
import { createRandom, isKvsError } from "@kvs/env";
import { type DiskCall, type DiskVerdict } from "@kvs/sim";
import { Wal } from "@kvs/wal";
import { expect, test, vi } from "vitest";

import { seeds } from "../../../../tools/toolchain/seeds.ts";
import {
  MINI_COMMITS,
  MINI_IN_BATCH,
  RECORD_MINI,
  readMiniHead,
} from "../../src/log/engine-record.ts";
import { encodeBatch } from "../../src/base/batch-format.ts";
import { type Mutation, type Store, type Timestamp } from "../../src/index.ts";
import {
  bytes,
  contentOf,
  del,
  encodedAsIs,
  expectSound,
  newStorage,
  put,
  withStore,
} from "../fixture.ts";

interface Command {
  readonly timestamp: Timestamp;
  readonly mutations: readonly Mutation[];
  readonly batch: Uint8Array;
}

/** A log of batches, with timestamps that grow by leaps. */
function logOf(count: number, seed: number): Command[] {
  const random = createRandom(seed);
  let timestamp = 1000;
  return Array.from({ length: count }, (_, at) => {
    timestamp += 1 + random.below(5);
    const mutations = Array.from({ length: 1 + random.below(3) }, () => {
      const key = `key ${random.below(40)}`;
      const isLong = random.below(12) === 0;
      return random.below(5) === 0 ? del(key) : put(key, `${at} `.repeat(isLong ? 900 : 3));
    });
    const writer = new ByteWriter();
    encodeBatch(writer, mutations);
    return { timestamp, mutations, batch: writer.toBytes() };
  });
}

/** A log of batches of one row each, whose values grow: leaves split, and some keys come again at once. */
function rowLog(count: number, seed: number): Command[] {
  const random = createRandom(seed);
  return Array.from({ length: count }, (_, at) => {
    const key = `key ${random.below(random.below(4) === 0 ? 2 : 200)}`;
    const value = `${at} `.repeat(random.below(60) === 0 ? 600 : 1 + (at >> 3));
    const mutations = [random.below(8) === 0 ? del(key) : put(key, value)];
    return { timestamp: 1000 + 2 * at, mutations, batch: encodedAsIs(mutations) };
  });
}

/** Applies a run of the log from `at` on, or else one batch. Returns the first that is left. */
async function applyFrom(store: Store, log: readonly Command[], at: number): Promise<number> {
  const end = store.replicated.applyRun(log, at);
  if (end > at) return end;
  await store.replicated.apply(log[at]!.batch, log[at]!.timestamp);
  return at + 1;
}

/** Batches of rows all over the tree: they miss many pages. */
function wideLog(): Command[] {
  return Array.from({ length: 4 }, (_, at) => {
    const rows = Array.from({ length: 20 }, (_none, row) => `row ${(row * 7 + at) % 90}`);
    const mutations = rows.map((key) => put(key, `${at}`.repeat(600)));
    const writer = new ByteWriter();
    encodeBatch(writer, mutations);
    return { timestamp: 1000 + at, mutations, batch: writer.toBytes() };
  });
}

/** What a store holds that applied the log up to a timestamp. */
function contentAt(log: readonly Command[], timestamp: Timestamp): Record<string, string> {
  const content = new Map<string, string>();
  for (const command of log) {
    if (command.timestamp > timestamp) break;
    for (const mutation of command.mutations) {
      const key = String.fromCharCode(...mutation.key);
      if (mutation.type === "delete") content.delete(key);
      else content.set(key, String.fromCharCode(...mutation.value));
    }
  }
  return Object.fromEntries([...content].toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

// oxlint-disable-next-line typescript/unbound-method -- called with its log
const APPEND = Wal.prototype.append;
const REPLICATED = { isReplicated: true, checkpointLogBytes: 40_000 };

test("after any crash a replicated store has a prefix of its log, each batch once, and takes the rest", async () => {
  for (const seed of seeds(3)) {
    const log = logOf(300, seed);
    const random = createRandom(1000 + seed);
    const storage = newStorage(seed);
    let durableTs = 0;
    for (let life = 0; life < 8; life++) {
      const killAt = life === 7 ? Infinity : 20 + random.below(120);
      let calls = 0;
      try {
        await withStore(
          storage,
          async (store, { clock }) => {
            calls = 0;
            const { publishedTs, replicated } = store;
            expect(publishedTs).toBeGreaterThanOrEqual(durableTs);
            expect(await contentOf(store)).toEqual(contentAt(log, publishedTs));
            for (const { timestamp, batch } of log) {
              if (timestamp <= publishedTs) continue;
              await replicated.apply(batch, timestamp);
              expect(store.publishedTs).toBe(timestamp);
              durableTs = Math.max(durableTs, replicated.durableTs);
              if (random.below(25) === 0) await store.sync();
              if (random.below(60) === 0) await store.checkpoint();
              if (random.below(9) === 0) await new Promise<void>((go) => clock.defer(go));
            }
          },
          {
            store: { ...REPLICATED, memoryBytes: (5 + random.below(8)) * 4096 },
            world: {
              random: createRandom(seed * 100 + life),
              disk: {
                onCall: () => (++calls > killAt ? { type: "error", code: "DISK_IO" } : undefined),
              },
            },
          },
        );
      } catch (error) {
        if (!isKvsError(error)) throw new Error(`seed ${seed}, life ${life}`, { cause: error });
      }
      storage.crash();
    }
    await withStore(
      storage,
      async (store) => {
        const last = log.at(-1)!.timestamp;
        for (const { timestamp, batch } of log) {
          if (timestamp > store.publishedTs) await store.replicated.apply(batch, timestamp);
        }
        expect(await contentOf(store)).toEqual(contentAt(log, last));
      },
      { store: REPLICATED },
    );
  }
});

test("a checkpoint names the last batch before it, also if the next one is applied meanwhile and lost", async () => {
  const rows = Array.from({ length: 40 }, (_, at) => put(`row ${at + 10}`, "o".repeat(400)));
  const log = [rows, [put("row 10", "a")], [put("row 10", "b")], [put("row 49", "c")]].map(
    (mutations, at) => ({ timestamp: 1000 + at, mutations, batch: encodedAsIs(mutations) }),
  );
  const storage = newStorage();
  const options = { isReplicated: true, memoryBytes: 1 << 20, segmentBytes: 1 << 20 };
  let onLogCall: (() => void) | undefined;
  const onCall = ({ path }: DiskCall): undefined => {
    if (!path.includes("log") || onLogCall === undefined) return;
    queueMicrotask(onLogCall);
    onLogCall = undefined;
  };
  const image = await withStore(
    storage,
    async (store) => {
      const apply = async (at: number) => store.replicated.apply(log[at]!.batch, 1000 + at);
      await apply(0);
      await store.checkpoint();
      await apply(1);
      await apply(2);
      onLogCall = () => void apply(3);
      await store.checkpoint();
      expect(store.publishedTs).toBe(1003);
      return storage.worstCase();
    },
    { store: options, world: { answers: "in-turn", disk: { onCall } } },
  );

  const look = async (store: Store): Promise<void> => {
    expect(await contentOf(store)).toEqual(contentAt(log, store.publishedTs));
    expect(store.publishedTs).toBe(1002);
  };
  await withStore(image, look, { store: options });
});

test("a batch that failed half way may be applied again with its timestamp, also after a crash", async () => {
  const log = wideLog();
  let retries = 0;
  for (const failing of [5, 12, 19, 26]) {
    const storage = newStorage(failing);
    let reads = 0;
    let isArmed = false;
    const onCall = ({ operation, path }: DiskCall): DiskVerdict | undefined => {
      const isRead = isArmed && operation === "readAt" && path.endsWith("pages.kvs");
      return isRead && reads++ % 30 === failing ? { type: "error", code: "DISK_IO" } : undefined;
    };
    await withStore(
      storage,
      async (store) => {
        isArmed = true;
        for (const { timestamp, batch } of log) {
          for (let isApplied = false; !isApplied;) {
            try {
              await store.replicated.apply(batch, timestamp);
              isApplied = true;
            } catch (error) {
              expect(error).toMatchObject({ code: "DISK_IO", outcome: "none" });
              retries++;
            }
          }
        }
        isArmed = false;
        expect(await contentOf(store)).toEqual(contentAt(log, Infinity));
        await store.sync();
      },
      { store: { ...REPLICATED, memoryBytes: 5 * 4096 }, world: { disk: { onCall } } },
    );
    storage.crash();
    const checked = async (store: Store): Promise<void> => {
      expect(await contentOf(store)).toEqual(contentAt(log, Infinity));
      await expectSound(store);
    };
    await withStore(storage, checked, { store: REPLICATED });
  }
  expect(retries).toBeGreaterThan(4);
});

test("what a replicated store applied is visible at once, and on its disk soon after", async () => {
  const [first, second] = logOf(2, 7);
  await withStore(
    newStorage(),
    async (store, { clock }) => {
      await store.replicated.apply(first!.batch, first!.timestamp);
      await store.replicated.apply(second!.batch, second!.timestamp);

      expect(store.publishedTs).toBe(second!.timestamp);
      expect(store.replicated.durableTs).toBeLessThan(first!.timestamp);
      await new Promise<void>((go) => void clock.schedule(1000, go));
      expect(store.replicated.durableTs).toBe(second!.timestamp);
    },
    { store: REPLICATED },
  );
});

test("a replicated store refuses batches that are not of its log, and timestamps that go back", async () => {
  const [first] = logOf(1, 7);
  await withStore(
    newStorage(),
    async (store) => {
      await store.replicated.apply(first!.batch, first!.timestamp);

      await expect(store.batch([put("key", "value")])).rejects.toThrow("batches of its log");
      expect(() => store.replicated.apply(first!.batch, first!.timestamp)).toThrow("grow");
    },
    { store: REPLICATED },
  );
  await withStore(newStorage(), async (store) => {
    expect(() => store.replicated.apply(first!.batch, 5000)).toThrow("opened for that");
  });
});

test("batches of a run keep their versions, and take less log than one by one", async () => {
  const log = Array.from({ length: 20 }, (_, at) => {
    const mutations = [put(`key ${at}`, "value")];
    return { timestamp: 1000 + 3 * at, mutations, batch: encodedAsIs(mutations) };
  });
  const options = { store: { isReplicated: true, memoryBytes: 1 << 20, segmentBytes: 1 << 20 } };
  const logBytesOf = (isRun: boolean): Promise<number> =>
    withStore(
      newStorage(),
      async (store) => {
        await store.replicated.apply(log[0]!.batch, log[0]!.timestamp);
        if (isRun) expect(store.replicated.applyRun(log, 1)).toBe(log.length);
        else
          for (const each of log.slice(1)) await store.replicated.apply(each.batch, each.timestamp);
        const entries = log.map(({ mutations }) => store.getEntry(mutations[0]!.key));
        const versions = (await Promise.all(entries)).map((entry) => entry?.version);
        expect(versions).toEqual(log.map(({ timestamp }) => timestamp));
        return store.stats().logBytes;
      },
      options,
    );

  expect(await logBytesOf(true)).toBeLessThan(await logBytesOf(false));
});

test("a run keeps what a snapshot sees, and no other version of a key that comes again and again", async () => {
  const log = Array.from({ length: 200 }, (_, at) => {
    const mutations = [put("hot", `${at} `.repeat(100))];
    return { timestamp: 1000 + at, mutations, batch: encodedAsIs(mutations) };
  });
  await withStore(
    newStorage(),
    async (store) => {
      await store.replicated.apply(log[0]!.batch, log[0]!.timestamp);
      using snapshot = store.snapshot();

      for (let at = 1; at < log.length;) at = await applyFrom(store, log, at);

      expect(await contentOf(store, { snapshot })).toEqual(contentAt(log, 1000));
      expect(await contentOf(store)).toEqual(contentAt(log, Infinity));
      expect(await store.estimateRows({ gte: bytes("a"), lt: bytes("z") })).toBeLessThanOrEqual(12);
    },
    { store: { isReplicated: true, memoryBytes: 1 << 20, segmentBytes: 1 << 20 } },
  );
});

test("wherever the log ends within runs, a store has exactly the batches up to its timestamp", async () => {
  let inRuns = 0;
  for (const frames of [8, 256]) {
    const log = rowLog(400, frames);
    const storage = newStorage(frames);
    const options = { ...REPLICATED, memoryBytes: frames * 4096, segmentBytes: 1 << 20 };
    const images = await withStore(
      storage,
      async (store) => {
        const found = [];
        for (let at = 0, runs = 1; at < log.length; runs++) {
          const end = await applyFrom(store, log, at);
          if (end > at + 1) inRuns += end - at;
          at = end;
          expect(store.publishedTs).toBe(log[at - 1]!.timestamp);
          if (runs % 7 !== 0 || found.length === 6) continue;
          await store.sync();
          found.push({ image: storage.worstCase(), durableTs: store.replicated.durableTs });
        }
        expect(await contentOf(store)).toEqual(contentAt(log, Infinity));
        return found;
      },
      { store: options },
    );

    for (const { image, durableTs } of images) {
      const look = async (store: Store): Promise<void> => {
        expect(store.publishedTs).toBe(durableTs);
        expect(await contentOf(store)).toEqual(contentAt(log, durableTs));
      };
      await withStore(image, look, { store: options });
    }
  }
  expect(inRuns).toBeGreaterThan(400);
});

test("a record that a run ends for a split names the last batch in it, not the one that follows", async () => {
  const log = rowLog(300, 3);
  const options = { store: { isReplicated: true, memoryBytes: 1 << 20, segmentBytes: 1 << 20 } };
  const append = vi.spyOn(Wal.prototype, "append");
  const named: Timestamp[] = [];
  await withStore(
    newStorage(),
    async (store) => {
      append.mockImplementation(function (this: Wal, kind, payload, length) {
        const head = kind === RECORD_MINI ? readMiniHead(payload) : undefined;
        if (head?.flags === (MINI_IN_BATCH | MINI_COMMITS)) named.push(head.timestamp);
        return APPEND.call(this, kind, payload, length);
      });
      for (let at = 0; at < log.length;) at = await applyFrom(store, log, at);
    },
    options,
  ).finally(() => append.mockRestore());

  expect(named.length).toBeLessThan(log.length / 2);
  expect(named).toEqual([...new Set(named)]);
});
