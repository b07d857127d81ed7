import { compareBytes, concatBytes } from "@kvs/codec/internal";
import { type Clock, KEY_BYTES, yieldTurn } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import { expect, test, vi } from "vitest";

import { Wal, type WalOptions } from "../src/index.ts";
import {
  PATH,
  environmentOn,
  newStorage,
  openWal,
  payloadOf,
  readAll,
  walError,
} from "./fixture.ts";
import { TestKeys } from "./test-keys.ts";

/** With groups of 512 bytes, short records are lent too. */
const SMALL_GROUPS = { hooks: { buggify: (name: string) => name === "wal.small-groups" } };
const HEAD: Uint8Array = payloadOf(1, 9);

test.each<[string, Partial<WalOptions>]>([
  ["plain", {}],
  ["sealed", { keys: new TestKeys() }],
  ["compressed", { compression: { compressor: "fast", fromBytes: 10 } }],
])("a %s log has the same records whether they are lent or copied", async (_, options) => {
  const storage = newStorage();
  const lent = await openWal(storage, options, SMALL_GROUPS);
  const copied = await openWal(newStorage(), options, SMALL_GROUPS);

  for (const [headBytes, bodyBytes] of [
    [3, 5],
    [9, 9000],
    [5000, 700],
    [0, 600],
    [600, 0],
    [0, 0],
  ] as const) {
    const [head, body] = [payloadOf(1, headBytes), payloadOf(2, bodyBytes)];
    expect(lent.appendLent(7, head, body)).toBe(copied.append(7, concatBytes([head, body])));
    expect(lent.lastStart).toBe(copied.lastStart);
    head.fill(0);
    for (const wal of [lent, copied]) wal.append(8, HEAD);
  }
  await Promise.all([lent.close(), copied.sync()]);

  expect(await readAll(await openWal(storage, options))).toEqual(await readAll(copied));
});

test("a lent record can be read, and cut off, before it is written", async () => {
  const wal = await openWal(newStorage(), {}, SMALL_GROUPS);
  const body = payloadOf(2, 5000);
  const end = wal.appendLent(7, HEAD, body);
  const reading = wal.read(wal.lastStart);
  wal.appendLent(8, HEAD, body);

  await wal.truncateAfter(end);
  wal.append(9, HEAD);
  await wal.sync();

  expect((await reading).payload).toEqual(concatBytes([HEAD, body]));
  expect((await readAll(wal)).map(({ kind }) => kind)).toEqual([7, 9]);
});

test("a lent record is refused as any other", async () => {
  const wal = await openWal(newStorage(), { maxRecordBytes: 1000 }, SMALL_GROUPS);

  expect(() => wal.appendLent(7, HEAD, new Uint8Array(992))).toThrow(
    walError("WAL_RECORD_TOO_LARGE"),
  );
  await wal.close();
  expect(() => wal.appendLent(7, HEAD, new Uint8Array(991))).toThrow(walError("WAL_CLOSED"));
});

test("a lent record is copied and summed over several turns", async () => {
  const environment = environmentOn(newStorage(), SMALL_GROUPS);
  let nowMs = 0;
  let turns = 0;
  const clock: Clock = { ...environment.clock, monotonicMs: () => (nowMs += 6) };
  const wal = await Wal.open({ ...environment, clock }, { path: PATH, segmentBytes: 4 << 20 });
  const body = payloadOf(2, 2 << 20);

  const end = wal.appendLent(7, HEAD, body);
  void wal.sync();
  for (; wal.durableLsn < end; turns++) await yieldTurn(clock);

  expect(turns).toBeGreaterThan(8);
  const [record] = await readAll(wal);
  expect(compareBytes(record!.payload, concatBytes([HEAD, body]))).toBe(0);
});

test("a lent record is encrypted in steps, and other records are sealed meanwhile", async () => {
  const cipher = createNodeEnvironment().ciphers.aes256Gcm(new Uint8Array(KEY_BYTES));
  const atOnce = vi.spyOn(cipher, "seal");
  const environment = environmentOn(newStorage(), SMALL_GROUPS);
  let nowMs = 0;
  const clock: Clock = { ...environment.clock, monotonicMs: () => (nowMs += 6) };
  const keys = { currentId: 1, cipherOf: () => cipher };
  const wal = await Wal.open(
    { ...environment, clock },
    { path: PATH, segmentBytes: 4 << 20, keys },
  );
  const body = payloadOf(2, 2 << 20);

  const end = wal.appendLent(7, HEAD, body);
  void wal.sync();
  for (; wal.durableLsn < end; await yieldTurn(clock)) wal.append(8, payloadOf(3, 600));
  await wal.sync();

  expect(Math.max(...atOnce.mock.calls.map(([, plain]) => plain.length))).toBeLessThan(body.length);
  const [record] = await readAll(wal);
  expect(compareBytes(record!.payload, concatBytes([HEAD, body]))).toBe(0);
});
