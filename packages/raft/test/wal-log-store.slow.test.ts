import { compareBytes } from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import { type SimStorage } from "@kvs/sim";
import { Wal } from "@kvs/wal";
import { expect, test, vi } from "vitest";

import { type EntryBatch, lastIndexOf, packPayloads, payloadAt } from "../src/core/entry.ts";
import { entriesOf } from "../src/conformance/log-model.ts";
import { LogReader } from "../src/conformance/log-store-conformance.ts";
import { type WalLogStore } from "../src/wal/wal-log-store.ts";
import { type WorldOptions, newStorage, openStore } from "./wal-fixture.ts";

const FOUNDERS = { incoming: [1, 2, 3] };
const NOTHING = { hardState: undefined, newBase: undefined, cutFrom: 0, entries: [] } as const;
const VOTED = { term: 1, votedFor: 2, commitIndex: 0 };

/** Commands of 100 bytes each that tell their index. */
function commands(firstIndex: number, count: number, term = 1): EntryBatch {
  const payloads = Array.from({ length: count }, (_, at) =>
    new Uint8Array(100).fill((firstIndex + at) & 255),
  );
  return { kind: "command", term, firstIndex, ...packPayloads(payloads) };
}

/** Two groups whose entries take turns in the log, over many segments. */
async function writeTwoGroups(storage: SimStorage): Promise<void> {
  const store = await openStore(storage);
  const logs = [await store.group(1, FOUNDERS), await store.group(2, FOUNDERS)];
  for (const log of logs) log.write({ ...NOTHING, hardState: VOTED });
  for (let index = 1; index <= 40; index += 2) {
    for (const log of logs) log.write({ ...NOTHING, entries: [commands(index, 2)] });
  }
  await logs[0]!.sync();
  await store.close();
}

/** Changes bytes of the payload of one entry, wherever they stand. Returns whether any were found. */
function damagePayload(storage: SimStorage, index: number, nth: number): boolean {
  const needle = new Uint8Array(40).fill(index);
  let seen = 0;
  for (const path of storage.files()) {
    const bytes = storage.readFile(path);
    for (let at = 0; at + needle.length <= bytes.length; at++) {
      if (bytes[at] !== index || !needle.every((byte, offset) => bytes[at + offset] === byte))
        continue;
      seen++;
      if (seen === nth) {
        storage.overwrite(path, at, Uint8Array.of(0xff, 0xfe));
        return true;
      }
      at += 100;
    }
  }
  return false;
}

test("a damaged payload in the middle is known to have existed, and other groups are whole", async () => {
  const storage = newStorage();
  await writeTwoGroups(storage);
  expect(damagePayload(storage, 5, 1)).toBe(true);

  const store = await openStore(storage);
  const damaged = (await store.group(1)).image();
  const whole = await store.group(2);

  expect(damaged.damaged).toEqual([{ from: 5, to: 6 }]);
  expect(damaged.lastIndex).toBe(40);
  expect(damaged.hardState).toEqual(VOTED);
  expect(whole.image().damaged).toEqual([]);
  expect(await new LogReader(whole).readAll(1, 40)).toHaveLength(40);
});

test("entries that were fetched again are sound, also after a restart, and keep being needed", async () => {
  const storage = newStorage();
  await writeTwoGroups(storage);
  for (const index of [5, 11]) expect(damagePayload(storage, index, 1)).toBe(true);
  let store = await openStore(storage);
  let log = await store.group(1);
  expect(log.image().damaged).toEqual([
    { from: 5, to: 6 },
    { from: 11, to: 12 },
  ]);

  log.write({ ...NOTHING, repairs: [commands(5, 2), commands(12, 1)] });
  await log.sync();
  await store.prune();
  expect(log.image().damaged).toEqual([{ from: 11, to: 11 }]);
  await store.close();
  store = await openStore(storage);
  log = await store.group(1);

  expect(log.image().damaged).toEqual([{ from: 11, to: 11 }]);
  const reader = new LogReader(log);
  const read = [...(await reader.readAll(1, 10)), ...(await reader.readAll(12, 40))];
  expect(read).toEqual([...entriesOf([commands(1, 10)]), ...entriesOf([commands(12, 29)])]);
});

test("a damaged record that tells no group fails the whole log, by name", async () => {
  const storage = newStorage();
  const store = await openStore(storage);
  const log = await store.group(1, FOUNDERS);
  for (let term = 1; term < 400; term++) {
    log.write({ ...NOTHING, hardState: { term, votedFor: 77, commitIndex: 0 } });
  }
  await log.sync();
  await store.close();
  const [path] = storage.files().toSorted();
  storage.overwrite(path!, 1000, new Uint8Array(40).fill(0xaa));

  const error = await openStore(storage).catch((thrown: unknown) => thrown);

  expect(isKvsError(error, "WAL_DAMAGED", "RAFT_LOG_DAMAGED")).toBe(true);
});

test("an idle group does not keep the log of a busy one from being pruned", async () => {
  const storage = newStorage();
  let store = await openStore(storage);
  const idle = await store.group(1, FOUNDERS);
  const busy = await store.group(2, FOUNDERS);
  idle.write({ ...NOTHING, hardState: { term: 9, votedFor: 3, commitIndex: 0 } });
  for (let index = 1; index <= 400; index += 10) {
    const point = { index: index + 8, term: 1, configuration: busy.image().base.configuration };
    busy.write({ ...NOTHING, hardState: VOTED, entries: [commands(index, 10)] });
    await busy.sync();
    busy.write({ ...NOTHING, newBase: { point, keepsSuffix: true } });
    await store.prune();
  }

  const { head, end } = store.extent;
  expect(head).toBeGreaterThan(30_000);
  expect(end - head).toBeLessThan(4 * 4096);
  await store.close();
  store = await openStore(storage);
  expect((await store.group(1)).image().hardState).toEqual({
    term: 9,
    votedFor: 3,
    commitIndex: 0,
  });
  expect((await store.group(2)).image().base.index).toBe(399);
});

/** A busy group of which little is kept, beside one that has three entries and nothing to do. */
async function writeBesideIdle(store: WalLogStore, from: number, to: number): Promise<number> {
  const idle = await store.group(1, FOUNDERS);
  const busy = await store.group(2, FOUNDERS);
  const { configuration } = busy.image().base;
  if (from === 1) {
    idle.write({ ...NOTHING, hardState: VOTED, entries: [commands(1, 3)] });
    busy.write({ ...NOTHING, hardState: VOTED });
  }
  let longest = 0;
  for (let index = from; index < to; index += 10) {
    busy.write({ ...NOTHING, entries: [commands(index, 10)] });
    await busy.sync();
    const point = { index: index + 8, term: 1, configuration };
    busy.write({ ...NOTHING, newBase: { point, keepsSuffix: true } });
    await busy.prune();
    longest = Math.max(longest, store.extent.end - store.extent.head);
  }
  return longest;
}

test("the few entries of an idle group do not hold the log of a busy one", async () => {
  const storage = newStorage();
  for (let life = 0; life < 3; life++) {
    const store = await openStore(storage);
    const longest = await writeBesideIdle(store, life * 1000 + 1, life * 1000 + 1000);

    expect(store.extent.end).toBeGreaterThan((life + 1) * 100_000);
    expect(longest).toBeLessThan(6 * 4096);
    await store.close();
  }
  const store = await openStore(storage);
  const idle = await store.group(1);
  expect(idle.image()).toMatchObject({ hardState: VOTED, lastIndex: 3, base: { index: 0 } });
  expect(await new LogReader(idle).readAll(1, 3)).toEqual(entriesOf([commands(1, 3)]));
});

test("entries that were fetched again are found although their first place is gone", async () => {
  const storage = newStorage();
  await writeTwoGroups(storage);
  expect(damagePayload(storage, 5, 1)).toBe(true);
  let store = await openStore(storage);
  const log = await store.group(1);
  const { configuration } = log.image().base;
  const point = { index: 4, term: 1, configuration };
  log.write({ ...NOTHING, newBase: { point, keepsSuffix: true }, repairs: [commands(5, 2)] });
  const other = await store.group(2);
  const last = { index: 39, term: 1, configuration };
  other.write({ ...NOTHING, newBase: { point: last, keepsSuffix: true } });
  for (let round = 0; round < 40; round++) {
    other.write({ ...NOTHING, entries: [commands(41 + 10 * round, 10)] });
    await other.sync();
    const base = { index: 49 + 10 * round, term: 1, configuration };
    other.write({ ...NOTHING, newBase: { point: base, keepsSuffix: true } });
    await store.prune();
  }
  expect(store.extent.head).toBeGreaterThan(10_000);
  await store.close();

  store = await openStore(storage);
  const again = await store.group(1);

  expect(again.image()).toMatchObject({ lastIndex: 40, damaged: [], base: { index: 4 } });
  expect(await new LogReader(again).readAll(5, 40)).toEqual(entriesOf([commands(5, 36)]));
});

test("a group that was dropped is gone for good, and its entries pin nothing", async () => {
  const storage = newStorage();
  await writeTwoGroups(storage);
  let store = await openStore(storage);
  await store.drop(1);
  await store.close();

  store = await openStore(storage);
  expect(store.groups()).toEqual([2]);
  const again = await store.group(1, { incoming: [4] });
  expect(again.image().lastIndex).toBe(0);
  await store.close();
  store = await openStore(storage);
  expect(store.groups()).toEqual([1, 2]);
  expect((await store.group(1)).image().base.configuration.incoming).toEqual([4]);
});

test("entries beyond the read cache are loaded again and again, a bounded number at a time", async () => {
  const storage = newStorage();
  await writeTwoGroups(storage);
  const store = await openStore(storage, { readCacheBytes: 500 });
  const reader = new LogReader(await store.group(2));

  for (let round = 0; round < 3; round++) {
    for (const from of [1, 20, 7]) {
      const [batch] = await reader.read(from, 40, 2000);
      expect(batch!.firstIndex).toBe(from);
      expect(lastIndexOf(batch!)).toBeGreaterThanOrEqual(from);
    }
  }
});

test("entries that came one by one are read back together: a restart applies all that the log holds", async () => {
  const storage = newStorage();
  const options = { segmentBytes: 1 << 20, readCacheBytes: 1 << 20 };
  const before = await openStore(storage, options);
  const log = await before.group(1, FOUNDERS);
  for (let index = 1; index <= 1000; index++) {
    log.write({ ...NOTHING, entries: [commands(index, 1)] });
  }
  await before.close();
  const after = await openStore(storage, options);
  const reader = new LogReader(await after.group(1));
  const { calls } = storage.stats;

  expect(await reader.read(1, 1000, 1 << 20)).toHaveLength(1000);

  expect(storage.stats.calls - calls).toBeLessThan(20);
});

test("all groups' writes of one turn share a sync", async () => {
  const storage = newStorage();
  const store = await openStore(storage, { segmentBytes: 1 << 20 });
  const logs = await openGroups(store, 50);
  const before = storage.stats.calls;

  for (const log of logs) log.write({ ...NOTHING, hardState: VOTED, entries: [commands(1, 3)] });
  await Promise.all(logs.map((log) => log.sync()));

  expect(storage.stats.calls - before).toBeLessThanOrEqual(2);
});

async function openGroups(store: WalLogStore, count: number) {
  return await Promise.all(Array.from({ length: count }, (_, at) => store.group(at + 1, FOUNDERS)));
}

test("a log that was closed refuses by name", async () => {
  const store = await openStore(newStorage());
  await store.close();

  await expect(store.group(1)).rejects.toThrow("RAFT_LOG_CLOSED");
  await expect(store.prune()).rejects.toThrow("RAFT_LOG_CLOSED");
});

test("a long entry is lent to the log, and is read back between its neighbours", async () => {
  const storage = newStorage();
  const options = { segmentBytes: 1 << 20 };
  const store = await openStore(storage, options);
  const long = new Uint8Array((1 << 20) + 1).fill(7);
  const payloads = packPayloads([Uint8Array.of(1), long, Uint8Array.of(3)]);
  const log = await store.group(1, FOUNDERS);
  using lend = vi.spyOn(Wal.prototype, "appendLent");

  log.write({
    ...NOTHING,
    hardState: VOTED,
    entries: [{ kind: "command", term: 1, firstIndex: 1, ...payloads }],
  });
  await store.close();

  expect(lend).toHaveBeenCalledOnce();
  const reader = new LogReader(await (await openStore(storage, options)).group(1));
  for (const [at, payload] of [Uint8Array.of(1), long, Uint8Array.of(3)].entries()) {
    const [batch] = await reader.read(at + 1, at + 1, 1);
    expect(compareBytes(payloadAt(batch!, at + 1), payload)).toBe(0);
  }
});

const GROWING = { smallestSegmentBytes: 512, segmentBytes: 32_768 };

function segmentLengths(storage: SimStorage): Set<number> {
  return new Set(storage.files().map((path) => storage.readFile(path).length));
}

test("a log whose segments grew is closed with their lengths, and opens with all its entries", async () => {
  const storage = newStorage();
  const store = await openStore(storage, GROWING);
  const log = await store.group(1, FOUNDERS);
  for (let index = 1; index <= 300; index += 2)
    log.write({ ...NOTHING, entries: [commands(index, 2)] });
  await log.sync();
  expect(segmentLengths(storage).size).toBe(3);

  await store.close();

  expect(segmentLengths(storage).size).toBe(3);
  const again = await openStore(storage);
  expect((await again.group(1)).image()).toMatchObject({
    base: { index: 0 },
    lastIndex: 300,
    damaged: [],
  });
});

test("on a full disk a log of several lengths closes as it is, and keeps its room", async () => {
  const storage = newStorage();
  let isFull = false;
  const world: WorldOptions = {
    onCall: ({ operation }) =>
      isFull && operation === "allocate" ? { type: "error", code: "DISK_FULL" } : undefined,
  };
  const store = await openStore(storage, GROWING, world);
  const log = await store.group(1, FOUNDERS);
  for (let index = 1; index <= 300; index += 2)
    log.write({ ...NOTHING, entries: [commands(index, 2)] });
  await log.sync();
  isFull = true;
  const { end } = store.extent;

  await store.close();

  const again = await openStore(storage, GROWING, world);
  expect(again.extent.end).toBe(end);
  expect((await again.group(1)).image()).toMatchObject({ lastIndex: 300, damaged: [] });
});

test("a log that shrinks keeps its vote and its last entries, in short segments", async () => {
  const storage = newStorage();
  const store = await openStore(storage, GROWING);
  const log = await store.group(1, FOUNDERS);
  log.write({ ...NOTHING, hardState: VOTED, entries: [commands(1, 300), commands(301, 2, 2)] });
  const point = { index: 300, term: 1, configuration: log.image().base.configuration };
  log.write({ ...NOTHING, newBase: { point, keepsSuffix: true } });
  await log.sync();

  await store.shrink(0);

  expect(store.fileBytes).toBeLessThan(4096);
  const again = await openStore(storage.worstCase());
  expect(again.groups()).toEqual([1]);
  expect((await again.group(1)).image()).toMatchObject({
    hardState: VOTED,
    base: point,
    lastIndex: 302,
  });
});
