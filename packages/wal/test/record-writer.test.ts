import { type DiskCall, type DiskVerdict } from "@kvs/sim";
import { expect, test } from "vitest";

import { newStorage, openWal, payloadOf, readAll, walError } from "./fixture.ts";

test("write resolves with the record's position once the record survives a power cut", async () => {
  const storage = newStorage();
  const wal = await openWal(storage, { segmentBytes: 1024 });

  for (let index = 0; index < 12; index++) {
    const payload = payloadOf(index, 170 * index);
    const position = await wal.write(payload);

    const recovered = await openWal(storage.worstCase(), { segmentBytes: 1024 });
    expect(await recovered.read(position)).toMatchObject({ kind: 1, start: position, payload });
  }
});

test("concurrent writes share one disk write, and keep their kinds", async () => {
  const wal = await openWal(newStorage());

  await Promise.all([7, 8, 9].map((kind) => wal.write(payloadOf(kind, 10), { kind })));

  expect((await readAll(wal)).map(({ kind }) => kind)).toEqual([7, 8, 9]);
  expect(wal.stats().groupCount).toBe(1);
});

test("writes that wait for a segment keep their order, and the caller may reuse its Buffer", async () => {
  const wal = await openWal(newStorage(), { segmentBytes: 1024 });
  const buffer = Buffer.alloc(3000);
  const lengths = [10, 3000, 10, 2000, 10];

  await Promise.all(lengths.map((length, at) => wal.write(buffer.fill(at).subarray(0, length))));

  expect((await readAll(wal)).map(({ payload }) => payload)).toEqual(
    lengths.map((length, at) => new Uint8Array(length).fill(at)),
  );
});

test("on a full disk, a write and the writes waiting behind it are rejected and never appear", async () => {
  let isFull = false;
  const onCall = ({ operation }: DiskCall): DiskVerdict | undefined =>
    operation === "allocate" && isFull ? { type: "error", code: "DISK_FULL" } : undefined;
  const wal = await openWal(newStorage(), {}, { onCall });
  isFull = true;

  const results = await Promise.allSettled(
    [10, 5000, 10].map((length, at) => wal.write(payloadOf(at, length), { kind: 1 + at })),
  );
  isFull = false;
  await wal.write(payloadOf(3, 5000), { kind: 4 });

  const reason = { code: "WAL_DISK_FULL", outcome: "none", retryable: true };
  expect(results).toMatchObject([{ status: "fulfilled" }, { reason }, { reason }]);
  expect((await readAll(wal)).map(({ kind }) => kind)).toEqual([1, 4]);
});

test("close completes the writes that were called before it, and rejects later ones", async () => {
  const storage = newStorage();
  const wal = await openWal(storage);

  const writes = [9000, 10].map((length) => wal.write(payloadOf(1, length)));
  const closing = wal.close();

  await expect(wal.write(payloadOf(2, 10))).rejects.toEqual(walError("WAL_CLOSED"));
  await closing;
  const records = await readAll(await openWal(storage));
  expect(records.map(({ start }) => start)).toEqual(await Promise.all(writes));
});

test("a write that is too large is rejected without allocating segments", async () => {
  const wal = await openWal(newStorage(), { maxRecordBytes: 100 });

  await expect(wal.write(payloadOf(1, 9000))).rejects.toEqual(walError("WAL_RECORD_TOO_LARGE"));

  expect(wal.stats().segmentCount).toBe(1);
});
