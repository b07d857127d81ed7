import { getEventListeners } from "node:events";
import { type DiskCall, type DiskVerdict } from "@kvs/sim";
import { describe, expect, test } from "vitest";

import { type DurableRecord, type Wal, type WalOptions } from "../src/index.ts";
import { collect, newStorage, openWal, payloadOf, walError } from "./fixture.ts";
import { TestKeys } from "./test-keys.ts";

/** With segments of 1,024 bytes: a skipped rest, a segment filled exactly, and spanning records. */
const LENGTHS = [900, 928, 0, 50, 2500, 30, 30, 700, 10];
const FORMATS: Readonly<Record<string, Partial<WalOptions>>> = {
  plain: {},
  compressed: { compression: { compressor: "fast", fromBytes: 0 } },
  encrypted: { keys: new TestKeys() },
  "block-encrypted": { keys: new TestKeys(), sealBlockBytes: 512 },
};

async function writeAll(wal: Wal, lengths: readonly number[]): Promise<DurableRecord[]> {
  await Promise.all(lengths.map((length, index) => wal.write(payloadOf(index, length))));
  return collect(wal.records());
}

/** Returns the state of a promise after the log has had time to settle it. */
async function stateOf(promise: Promise<unknown>): Promise<string> {
  let state = "pending";
  const settle = (): string => (state = "settled");
  promise.then(settle, settle);
  for (let turn = 0; turn < 20; turn++) await new Promise(setImmediate);
  return state;
}

describe.for(Object.keys(FORMATS))("a %s log", (format) => {
  const options = { segmentBytes: 1024, ...FORMATS[format] };

  test("records resumes from each position and each next, after reopening", async () => {
    const storage = newStorage();
    const wal = await openWal(storage, options);
    const records = await writeAll(wal, LENGTHS);
    await wal.close();

    const reopened = await openWal(storage, options);

    expect(records.map(({ payload }) => payload)).toEqual(
      LENGTHS.map((length, index) => payloadOf(index, length)),
    );
    for (const [at, { position, next }] of records.entries()) {
      expect(await collect(reopened.records({ from: position }))).toEqual(records.slice(at));
      expect(await collect(reopened.records({ from: next }))).toEqual(records.slice(at + 1));
    }
    expect([await reopened.first(), await reopened.last()]).toEqual([records[0], records.at(-1)]);
    expect((await reopened.read(reopened.lastStart)).start).toBe(records.at(-1)!.position);
  });

  test("after truncateBefore(next), records resumes from next", async () => {
    const wal = await openWal(newStorage(), options);
    const records = await writeAll(wal, LENGTHS);

    for (const [at, { next }] of records.entries()) {
      await wal.truncateBefore(next);

      expect(await collect(wal.records({ from: next }))).toEqual(records.slice(at + 1));
      const oldest = records.find(({ position }) => position >= wal.headPosition);
      expect(await wal.first()).toEqual(oldest);
    }
  });
});

test("an empty log has no first or last record, and records ends at once", async () => {
  const wal = await openWal(newStorage());

  expect([await wal.first(), await wal.last()]).toEqual([undefined, undefined]);
  expect(await collect(wal.records({ from: 0 }))).toEqual([]);
  expect(await collect(wal.scan(wal.headPosition))).toEqual([]);
});

test("a log whose only record has lost its first segment has no first or last record", async () => {
  const wal = await openWal(newStorage());
  await wal.write(payloadOf(1, 9000));

  await wal.truncateBefore();

  expect([await wal.first(), await wal.last()]).toEqual([undefined, undefined]);
});

test("first and last read only their own records from a long segment, after reopening", async () => {
  const storage = newStorage();
  const wal = await openWal(storage, { segmentBytes: 4 << 20 });
  const positions = await Promise.all([1, 2, 3].map(() => wal.write(new Uint8Array(1 << 20))));
  positions.push(await wal.write(payloadOf(1, 10)));
  await wal.close();
  let readCount = 0;
  const onCall = ({ operation }: DiskCall): undefined => {
    if (operation === "readAt") readCount++;
  };
  const reopened = await openWal(storage, {}, { onCall });
  readCount = 0;

  expect((await reopened.last())?.position).toBe(positions[3]);
  expect(readCount).toBe(1);
  expect((await reopened.first())?.position).toBe(positions[0]);
  expect(readCount).toBe(3);
});

test("payloads stay valid after the reader has moved on", async () => {
  const wal = await openWal(newStorage(), { segmentBytes: 1 << 18 });

  const records = await writeAll(wal, Array(40).fill(5000));

  const indexes = records.map(({ payload }) => new DataView(payload.buffer).getUint32(0, true));
  expect(indexes).toEqual([...Array(40).keys()]);
});

test("records, first and last see only durable records", async () => {
  const wal = await openWal(newStorage());
  const follower = wal.records({ follow: true });
  wal.append(1, payloadOf(1, 10));
  const waiting = follower.next();

  expect([await wal.first(), await wal.last()]).toEqual([undefined, undefined]);
  expect(await stateOf(waiting)).toBe("pending");
  await wal.sync();
  wal.append(2, payloadOf(2, 10));

  expect((await waiting).value).toMatchObject({ kind: 1 });
  expect(await wal.last()).toMatchObject({ kind: 1 });
  expect(await collect(wal.records())).toHaveLength(1);
});

test("a follower from endLsn gets only later records, even if earlier ones are buffered", async () => {
  const wal = await openWal(newStorage());
  const from = wal.append(1, payloadOf(1, 10));
  wal.append(2, payloadOf(2, 10));

  const waiting = wal.records({ from, follow: true }).next();
  await wal.sync();

  expect((await waiting).value).toMatchObject({ kind: 2 });
});

test("without follow, records ends where the log ended at the call", async () => {
  const wal = await openWal(newStorage());
  await writeAll(wal, [10, 10]);

  for await (const { payload } of wal.records()) await wal.write(payload);

  expect(await collect(wal.records())).toHaveLength(4);
});

test("records fails with WAL_TRUNCATED if from was truncated, or if truncation overtakes it", async () => {
  const wal = await openWal(newStorage(), { segmentBytes: 1024 });
  const [first] = await writeAll(wal, LENGTHS);
  const slow = wal.records();
  await slow.next();

  await wal.truncateBefore();

  await expect(collect(slow)).rejects.toEqual(walError("WAL_TRUNCATED"));
  for (const from of [0, first!.position, first!.next]) {
    await expect(collect(wal.records({ from }))).rejects.toEqual(walError("WAL_TRUNCATED"));
  }
});

test("after truncateAfter, a reader before the cut gets the new records and not the removed ones", async () => {
  const wal = await openWal(newStorage());
  const [first] = await writeAll(wal, [10, 10, 10]);
  const follower = wal.records({ follow: true });
  await follower.next();

  const cutting = wal.truncateAfter(first!.next);
  const waiting = follower.next();
  await cutting;
  expect(await wal.last()).toEqual(first);
  await wal.write(payloadOf(9, 10), { kind: 9 });

  expect((await waiting).value).toMatchObject({ kind: 9, position: first!.next });
});

test("after truncateAfter, a reader beyond the cut fails with WAL_DISCARDED", async () => {
  const wal = await openWal(newStorage());
  const [first, second] = await writeAll(wal, [10, 10]);
  const idle = wal.records({ from: second!.next, follow: true });
  const waiting = wal.records({ from: second!.next, follow: true }).next();
  const failure = waiting.catch((error: unknown) => error);

  await wal.truncateAfter(first!.next);

  expect(await stateOf(failure)).toBe("settled");
  expect(await failure).toEqual(walError("WAL_DISCARDED"));
  await writeAll(wal, [10, 10]); // the old position is a record's start again
  await expect(idle.next()).rejects.toEqual(walError("WAL_DISCARDED"));
});

test("return() ends a follower whose next() is waiting, and removes its abort listener", async () => {
  const wal = await openWal(newStorage());
  const { signal } = new AbortController();
  const follower = wal.records({ follow: true, signal });
  const waiting = follower.next();
  expect(await stateOf(waiting)).toBe("pending");

  const returning = follower.return();

  expect(await stateOf(returning)).toBe("settled");
  expect(await waiting).toEqual({ done: true, value: undefined });
  expect(getEventListeners(signal, "abort")).toEqual([]);
});

test("truncateBefore(undefined) is refused, and removes nothing", async () => {
  const wal = await openWal(newStorage(), { segmentBytes: 1024 });
  const records = await writeAll(wal, LENGTHS);

  const truncating = wal.truncateBefore(undefined as never);

  await expect(truncating).rejects.toMatchObject({ code: "BAD_ARGUMENT" });
  expect(await collect(wal.records())).toEqual(records);
});

test("close ends a follower normally, and fails an unfinished plain reader with WAL_CLOSED", async () => {
  const wal = await openWal(newStorage());
  await writeAll(wal, [10, 10]);
  const following = collect(wal.records({ follow: true }));
  const plain = wal.records();
  await plain.next();
  await stateOf(following);

  await wal.close();

  expect(await following).toHaveLength(2);
  await expect(plain.next()).rejects.toEqual(walError("WAL_CLOSED"));
  await expect(wal.last()).rejects.toEqual(walError("WAL_CLOSED"));
  expect(() => wal.records()).toThrow("WAL_CLOSED");
});

test("a signal stops a waiting or reading follower with its reason, and keeps no listener", async () => {
  const wal = await openWal(newStorage());
  const controller = new AbortController();
  const { signal } = controller;
  const reading = wal.records({ follow: true, signal });
  const waiting = collect(wal.records({ follow: true, signal }));
  await writeAll(wal, [10, 10]);
  await reading.next();
  await stateOf(waiting);

  controller.abort("enough");

  await expect(waiting).rejects.toBe("enough");
  await expect(reading.next()).rejects.toBe("enough");
  expect(getEventListeners(signal, "abort")).toEqual([]);
});

test("a waiting follower fails with WAL_SYNC_FAILED when the log does", async () => {
  let isBroken = false;
  const onCall = ({ operation }: DiskCall): DiskVerdict | undefined =>
    operation === "writeDurableAt" && isBroken ? { type: "error", code: "DISK_IO" } : undefined;
  const wal = await openWal(newStorage(), {}, { onCall });
  const following = collect(wal.records({ follow: true }));
  await stateOf(following);
  isBroken = true;

  const results = await Promise.allSettled([wal.write(payloadOf(1, 10)), following]);

  const reason = { code: "WAL_SYNC_FAILED" };
  expect(results).toMatchObject([{ reason }, { reason }]);
});
