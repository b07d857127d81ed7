import { createRandom } from "@kvs/env";
import { type SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";

import { type Wal, type WalOptions } from "../src/index.ts";
import { newStorage, openWal, payloadOf } from "./fixture.ts";
import { type Expectation, LogModel, checkImage, checkLog } from "./log-model.ts";

/** Segments of 512 bytes, 8 KiB and 32 KiB. */
const GROWING: Partial<WalOptions> = { smallestSegmentBytes: 512, segmentBytes: 32_768 };

function lengthsOf(storage: SimStorage): number[] {
  const segments = storage.files().filter((path) => path.endsWith(".wal"));
  return segments.toSorted().map((path) => storage.readFile(path).length);
}

async function write(wal: Wal, model: LogModel, count: number, bytes = 900): Promise<void> {
  for (let at = 0; at < count; at++) model.append(wal, 1, payloadOf(model.records.length, bytes));
  await wal.sync();
  model.ackedLsn = wal.durableLsn;
}

async function dropAll(wal: Wal, model: LogModel): Promise<void> {
  model.droppedBefore = wal.durableLsn;
  await wal.truncateBefore();
}

function shorten(wal: Wal, model: LogModel): Promise<void> {
  return wal.shortenSegments((bytes) => {
    model.append(wal, 2, new Uint8Array(bytes));
    return true;
  });
}

test("a log begins with short segments, and goes on to longer ones as it fills them", async () => {
  const storage = newStorage();
  const model = new LogModel(64);
  const wal = await openWal(storage, GROWING);
  expect(lengthsOf(storage)).toEqual([512]);

  await write(wal, model, 1, 60_000);

  expect(lengthsOf(storage)).toEqual([...Array<number>(9).fill(512), 8192, 8192, 32_768, 32_768]);
  await checkImage(storage.worstCase(), model.expectation(), GROWING);
});

test("a log that is truncated before it has filled much keeps its short segments", async () => {
  const storage = newStorage();
  const model = new LogModel(64);
  const wal = await openWal(storage, GROWING);

  for (let round = 0; round < 30; round++) {
    await write(wal, model, 2);
    await dropAll(wal, model);
  }

  expect(new Set(lengthsOf(storage))).toEqual(new Set([512]));
});

test("a log grows to the length that its owner prefers, and returns to no shorter one", async () => {
  const storage = newStorage();
  const model = new LogModel(64);
  const wal = await openWal(storage, GROWING);

  wal.preferSegments(10_000);
  await dropAll(wal, model);
  await write(wal, model, 1);

  expect(wal.stats().segmentBytes).toBe(8192);
  expect(wal.canShortenSegments).toBe(false);
});

test("while its length is held, a busy log makes segments of that length only", async () => {
  const storage = newStorage();
  const model = new LogModel(64);
  const wal = await openWal(storage, GROWING);
  await write(wal, model, 6);
  await wal.ensureSpace(30_000);
  expect(lengthsOf(storage)).toContain(32_768);

  const release = await wal.holdSegmentLength();
  await write(wal, model, 50);

  expect(Math.max(...lengthsOf(storage))).toBe(8192);
  expect(wal.sameLengthFrom).toBe(9 * 512);
  expect(wal.canShortenSegments).toBe(false);
  release();
  await write(wal, model, 50);
  await write(wal, model, 50);
  expect(wal.stats().segmentBytes).toBe(32_768);
  await checkLog(wal, model.expectation());
});

test("a log that was made with one length is shortened, too", async () => {
  const storage = newStorage();
  const model = new LogModel(64);
  await (await openWal(storage, { segmentBytes: 32_768 })).close();
  const wal = await openWal(storage, GROWING);

  await shorten(wal, model);
  await dropAll(wal, model);

  expect(new Set(lengthsOf(storage))).toEqual(new Set([512]));
});

test("on a full disk a log is not padded, and keeps the room that it has", async () => {
  const storage = newStorage();
  const model = new LogModel(64);
  await (await openWal(storage, { segmentBytes: 32_768 })).close();
  const wal = await openWal(storage, GROWING, {
    onCall: ({ operation }) =>
      operation === "allocate" ? { type: "error", code: "DISK_FULL" } : undefined,
  });

  await expect(shorten(wal, model)).rejects.toMatchObject({ code: "WAL_DISK_FULL" });

  expect(model.records).toEqual([]);
  await write(wal, model, 10);
});

test("a power cut at any disk call, while segments grow and shrink, loses nothing acknowledged", async () => {
  const storage = newStorage();
  const random = createRandom(3);
  const model = new LogModel(64);
  const images: { image: SimStorage; expectation: Expectation }[] = [];
  const onCall = (): undefined => {
    images.push({ image: storage.sampleCrashImage(random), expectation: model.expectation() });
  };
  const wal = await openWal(storage, GROWING, { onCall });
  for (let round = 0; round < 2; round++) {
    await write(wal, model, 3);
    await write(wal, model, 12, 2000);
    expect(wal.stats().segmentBytes).toBe(32_768);
    await shorten(wal, model);
    await dropAll(wal, model);
    expect(wal.stats().fileBytes).toBeLessThan(4096);
  }

  expect(images.length).toBeGreaterThan(100);
  for (const { image, expectation } of images) {
    await checkImage(image, expectation, GROWING);
    await checkImage(image.worstCase(), expectation, GROWING);
  }
});
