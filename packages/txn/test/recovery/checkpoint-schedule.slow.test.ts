import { type TraceFields, createRandom, noTrace, sleep } from "@kvs/env/internal";
import { type DiskCall, type DiskVerdict } from "@kvs/sim";
import { expect, test } from "vitest";

import { contentOf, newStorage, put, withStore } from "../fixture.ts";

test("a checkpoint begins by itself after so much time, if anything was written", async () => {
  await withStore(
    newStorage(),
    async (store, { clock }) => {
      const { checkpointCount } = store.stats();
      await sleep(clock, 3500);
      expect(store.stats().checkpointCount).toBe(checkpointCount);

      for (let at = 0; at < 5; at++) await store.batch([put(`key ${at}`, "v".repeat(200))]);
      await sleep(clock, 3500);
      expect(store.stats().checkpointCount).toBe(checkpointCount + 1);
      await store.close();
      await sleep(clock, 3500);
    },
    { store: { checkpointIntervalMs: 1000 } },
  );
});

test("the time between checkpoints counts from the latest one that the log has started", async () => {
  await withStore(
    newStorage(),
    async (store, { clock }) => {
      const { checkpointCount } = store.stats();
      await sleep(clock, 900);
      await store.batch([put("long", "v".repeat(30_000))]);
      await store.batch([put("short", "v".repeat(500))]);
      await sleep(clock, 50);
      await store.batch([put("short", "w".repeat(500))]);

      await sleep(clock, 850);
      expect(store.stats().checkpointCount).toBe(checkpointCount + 1);
      await sleep(clock, 200);
      expect(store.stats().checkpointCount).toBe(checkpointCount + 2);
    },
    { store: { checkpointIntervalMs: 1000, checkpointLogBytes: 20_000 } },
  );
});

test("a checkpoint begins by itself after so much log, and the log stays short", async () => {
  await withStore(
    newStorage(),
    async (store) => {
      for (let at = 0; at < 300; at++) await store.batch([put(`key ${at % 10}`, "v".repeat(500))]);
      const { checkpointCount, wal } = store.stats();
      expect(checkpointCount).toBeGreaterThan(4);
      expect(wal.endLsn - wal.headPosition).toBeLessThan(300 * 500);
      expect(Object.keys(await contentOf(store))).toHaveLength(10);
    },
    { store: { checkpointLogBytes: 20_000 } },
  );
});

/** Writes four times what makes a checkpoint due, twice. Counts the segments made each time, and the files of the log. */
async function writeRounds(freeBytes: number) {
  let made = 0;
  const onCall = ({ operation, path }: DiskCall): undefined => {
    if (operation === "allocate" && path.endsWith("segment.new")) made++;
  };
  const options = { segmentBytes: 256 << 10, checkpointLogBytes: 1 << 20, memoryBytes: 1 << 20 };
  return withStore(
    newStorage(),
    async (store, { disk, clock }) => {
      disk.space = () => Promise.resolve({ freeBytes, totalBytes: 2 ** 40 });
      const round = async (): Promise<number> => {
        const before = made;
        for (let at = 0; at < 80; at++) {
          await store.batch([put("key", "v".repeat(50_000))]);
          await sleep(clock, 100);
        }
        return made - before;
      };
      const [, madeLater] = [await round(), await round()];
      await store.close();
      return { madeLater, filesLeft: (await disk.list("store/log")).length };
    },
    { store: options, world: { disk: { onCall } } },
  );
}

test("a busy log reuses all its segments if the disk has room, and gives them back at its close", async () => {
  const [roomy, tight] = [await writeRounds(2 ** 30), await writeRounds(1 << 20)];

  expect(roomy.madeLater).toBeLessThanOrEqual(1);
  expect(tight.madeLater).toBeGreaterThan(3);
  expect(roomy.filesLeft).toBeLessThanOrEqual(3);
});

const DISTANCE_BYTES: number = 128 << 10;
const keyOf = (number: number): string => `key ${String(number).padStart(6, "0")}`;

/**
 * Fills a store with rows of 300 bytes, and writes until eight checkpoints have ended. Returns its
 * longest log in units of `checkpointLogBytes`, and the segments created in the last four rounds.
 */
async function longestLogOf({ rows = 4000, freeBytes = 2 ** 30, isRandom = true, isSet = false }) {
  let createdCount = 0;
  const onCall = ({ operation, path }: DiskCall): undefined => {
    if (operation === "allocate" && path.endsWith("segment.new")) createdCount++;
  };
  const buggify = (site: string): boolean => !isSet && site === "txn.checkpoint-distance-grows";
  const random = createRandom(1);
  return withStore(
    newStorage(),
    async (store, { disk, clock }) => {
      disk.space = () => Promise.resolve({ freeBytes, totalBytes: 2 ** 40 });
      const value = "v".repeat(300);
      await store.batch(Array.from({ length: rows }, (_, at) => put(keyOf(at), value)));
      await store.checkpoint();
      const firstCount = store.stats().checkpointCount;
      let longestBytes = 0;
      for (let at = rows; store.stats().checkpointCount < firstCount + 8; at++) {
        const { logBytes, checkpointCount } = store.stats();
        longestBytes = Math.max(longestBytes, logBytes);
        if (checkpointCount < firstCount + 4) createdCount = 0;
        await store.batch([put(keyOf(isRandom ? random.below(rows) : at), value)]);
        await sleep(clock, 10);
      }
      return { distances: longestBytes / DISTANCE_BYTES, createdCount };
    },
    {
      store: { checkpointLogBytes: DISTANCE_BYTES, segmentBytes: 64 << 10, memoryBytes: 4 << 20 },
      world: { disk: { onCall }, hooks: { buggify } },
    },
  );
}

test("page images double the distance between checkpoints, and the longer log reuses its segments", async () => {
  const { distances, createdCount } = await longestLogOf({});

  expect(distances).toBeCloseTo(2, 0);
  expect(createdCount).toBe(0);
});

test.each([
  ["writes that need few images", { isRandom: false }, 1.25], // four images of 8 KiB each
  ["a store of less than three distances", { rows: 800 }, 1],
  ["a nearly full disk", { freeBytes: 8 * DISTANCE_BYTES }, 1],
  ["a disk with some more space", { freeBytes: 12 * DISTANCE_BYTES }, 1.5],
  ["an explicit `checkpointLogBytes`", { isSet: true }, 1],
])("the distance between checkpoints is limited by %s", async (_, shape, distances) => {
  expect(Math.abs((await longestLogOf(shape)).distances - distances)).toBeLessThan(0.2);
});

test("a checkpoint that fails is noted, and the timer tries again", async () => {
  let failures = 0;
  const noted: TraceFields[] = [];
  const event = (level: string, _part: string, _text: string, fields: TraceFields = {}): void => {
    if (level === "error") noted.push(fields);
  };
  const onCall = ({
    operation,
    path,
  }: {
    operation: string;
    path: string;
  }): DiskVerdict | undefined => {
    if (failures === 0 || operation !== "writeAt" || !path.endsWith("pages.kvs")) return undefined;
    failures--;
    return { type: "error", code: "DISK_FULL" };
  };
  await withStore(
    newStorage(),
    async (store, { clock }) => {
      const { checkpointCount } = store.stats();
      failures = 1;
      for (let at = 0; at < 60; at++) await store.batch([put(`key ${at % 5}`, "v".repeat(500))]);
      await sleep(clock, 100);
      expect(String(noted[0]!["error"])).toMatch(/DISK_FULL/);
      expect(store.stats().checkpointCount).toBe(checkpointCount);
      expect(store.isPoisoned).toBe(false);

      await sleep(clock, 60_000);
      expect(store.stats().checkpointCount).toBeGreaterThan(checkpointCount);
    },
    {
      store: { checkpointLogBytes: 20_000 },
      world: { disk: { onCall }, trace: { ...noTrace, event } },
    },
  );
});

test("a checkpoint on demand makes the log short at once", async () => {
  const storage = newStorage();
  await withStore(storage, async (store) => {
    for (let at = 0; at < 60; at++) await store.batch([put(`key ${at}`, "v".repeat(500))]);
    const before = store.stats();
    await store.checkpoint();
    const { checkpointCount, logBytes, wal } = store.stats();
    expect(checkpointCount).toBe(before.checkpointCount + 1);
    expect(logBytes).toBeLessThan(500);
    expect(wal.headPosition).toBeGreaterThan(before.wal.headPosition);
  });
});

test("writers are slowed down gently while a checkpoint takes too long, and never stopped", async () => {
  let isSlow = false;
  const onCall = ({ operation, path }: DiskCall): DiskVerdict | undefined =>
    isSlow && operation === "datasync" && path.endsWith("pages.kvs")
      ? { type: "delay", micros: 20_000_000 }
      : undefined;
  await withStore(
    newStorage(),
    async (store, { clock }) => {
      isSlow = true;
      const delays: number[] = [];
      for (let at = 0; at < 200; at++) {
        const before = clock.monotonicMs();
        await store.batch([put(`key ${at % 10}`, "v".repeat(500))]);
        delays.push(clock.monotonicMs() - before);
      }
      const inOrder = delays.toSorted((one, other) => one - other);
      expect(inOrder[20]!).toBeLessThan(1); // at first none at all,
      expect(inOrder.some((delay) => delay > 5 && delay < 20)).toBe(true); // then a little,
      expect(inOrder.at(-1)!).toBeGreaterThan(40); // at last much,
      expect(inOrder.at(-1)!).toBeLessThan(100); // but none waits for the checkpoint
      isSlow = false;
      await sleep(clock, 60_000);
      await store.checkpoint();
      const before = clock.monotonicMs();
      await store.batch([put("key", "value")]);
      expect(clock.monotonicMs() - before).toBeLessThan(1);
    },
    { store: { checkpointLogBytes: 20_000 }, world: { disk: { onCall } } },
  );
});

test("writers try a failed checkpoint again after growing pauses, long before the timer", async () => {
  let [isFull, failures] = [false, 0];
  const event = (level: string): void => void (level === "error" && failures++);
  const onCall = ({ operation, path }: DiskCall): DiskVerdict | undefined =>
    isFull && operation === "writeAt" && path.endsWith("pages.kvs")
      ? { type: "error", code: "DISK_FULL" }
      : undefined;
  await withStore(
    newStorage(),
    async (store, { clock }) => {
      const writeFor = async (ms: number): Promise<void> => {
        for (const endMs = clock.monotonicMs() + ms; clock.monotonicMs() < endMs;) {
          await store.batch([put("key", "v".repeat(500))]);
          await sleep(clock, 20);
        }
      };
      isFull = true;
      await writeFor(6000);
      isFull = false;
      await writeFor(4000);

      expect(store.stats().logBytes, "so short that no writer is slowed").toBeLessThan(30_000);
      expect(failures, "the first, and those after one and two further seconds").toBe(3);
    },
    {
      store: { checkpointLogBytes: 20_000 },
      world: { disk: { onCall }, trace: { ...noTrace, event } },
    },
  );
});
