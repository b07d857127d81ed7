import { expect, test } from "vitest";

import { type Wal } from "../src/index.ts";
import { collect, newStorage, openWal, payloadOf, readAll, walError } from "./fixture.ts";
import { TestKeys } from "./test-keys.ts";

const SMALL = { segmentBytes: 512 };
const FIRST_SEGMENT = "log/00000000000000000000.wal";

/** Appends a record before a skipped rest, one that spans segments, and two short ones. */
function appendRecords(wal: Wal): { start: number; lsn: number }[] {
  return [400, 600, 5, 5].map((length, index) => {
    const lsn = wal.append(1, payloadOf(index, length));
    return { start: wal.lastStart, lsn };
  });
}

test.for(["buffered", "durable"])(
  "each call rejects a position inside a %s record with BAD_ARGUMENT",
  async (state) => {
    const wal = await openWal(newStorage(), SMALL);
    const records = appendRecords(wal);
    if (state === "durable") await wal.sync();
    const edges = [512, 576, 1024, 1088, ...records.flatMap(({ start, lsn }) => [start, lsn])];
    const inside = edges
      .flatMap((edge) => [edge - 1, edge, edge + 1])
      .filter((position) => !records.some(({ start, lsn }) => [start, lsn].includes(position)));
    const refused = walError("BAD_ARGUMENT");
    const readFrom = async (from: number): Promise<unknown> => wal.records({ from }).next();

    for (const position of inside) {
      await expect(wal.read(position), `${position}`).rejects.toEqual(refused);
      await expect(readFrom(position), `${position}`).rejects.toEqual(refused);
      await expect(wal.truncateAfter(position), `${position}`).rejects.toEqual(refused);
    }

    await wal.sync(wal.append(1, payloadOf(4, 5)));
    expect(await readAll(wal)).toHaveLength(5);
    await expect(readAll(wal, records[1]!.start + 1)).rejects.toEqual(refused);
  },
);

test.for(["buffered", "durable"])(
  "read of the end of a %s record returns the next record, also across segments",
  async (state) => {
    const wal = await openWal(newStorage(), SMALL);
    const records = appendRecords(wal);
    if (state === "durable") await wal.sync();

    for (const [at, record] of records.slice(1).entries()) {
      expect(await wal.read(records[at]!.lsn)).toMatchObject(record);
    }
  },
);

test.for(["buffered", "durable"])(
  "truncateAfter rejects a position inside a %s encrypted block",
  async (state) => {
    const wal = await openWal(newStorage(), { keys: new TestKeys(), sealBlockBytes: 512 });
    const lsn = wal.append(1, payloadOf(1, 10));
    wal.append(1, payloadOf(2, 10));
    if (state === "durable") await wal.sync();

    await expect(wal.truncateAfter(lsn)).rejects.toEqual(walError("BAD_ARGUMENT"));
  },
);

test("truncateAfter rejects the start of a segment, where no record ends", async () => {
  const wal = await openWal(newStorage(), SMALL);
  const [, { start }] = appendRecords(wal) as [unknown, { start: number }];
  await wal.sync();

  await expect(wal.truncateAfter(start)).rejects.toEqual(walError("BAD_ARGUMENT"));
  await wal.truncateBefore(start);
  await expect(wal.truncateAfter(start)).rejects.toEqual(walError("BAD_ARGUMENT"));
});

test("a damaged record at a valid position is WAL_DAMAGED, and truncateAfter can remove it", async () => {
  const storage = newStorage();
  const wal = await openWal(storage);
  await wal.write(payloadOf(1, 100));
  const from = await wal.write(payloadOf(2, 100));
  const bytes = storage.readFile(FIRST_SEGMENT);
  bytes[from + 40]! ^= 1;
  storage.writeFile(FIRST_SEGMENT, bytes);

  await expect(collect(wal.records({ from }))).rejects.toEqual(walError("WAL_DAMAGED"));
  await expect(wal.read(from)).rejects.toEqual(walError("WAL_DAMAGED"));
  await wal.truncateAfter(from);

  expect(await collect(wal.records())).toHaveLength(1);
});

test("scan reports WAL_DAMAGED if no record begins at the option knownRecord", async () => {
  const storage = newStorage();
  const wal = await openWal(storage);
  const knownRecord = (await wal.write(payloadOf(1, 100))) + 1;
  await wal.close();

  const reopened = await openWal(storage, { knownRecord });

  await expect(readAll(reopened, knownRecord)).rejects.toEqual(walError("WAL_DAMAGED"));
});

test.for(["buffered", "durable"])(
  "after truncateAfter of %s records, lastStart and last name the last remaining record",
  async (state) => {
    const wal = await openWal(newStorage(), SMALL);
    const records = appendRecords(wal);
    if (state === "durable") await wal.sync();

    for (const { start, lsn } of records.toReversed()) {
      await wal.truncateAfter(lsn);
      expect(wal.lastStart).toBe(start);
    }
    await wal.sync();

    expect((await wal.last())?.position).toBe(records[0]!.start);
  },
);

test("after a crash tore the first record of a segment, lastStart names the record before it", async () => {
  const storage = newStorage();
  const wal = await openWal(storage, SMALL);
  const position = await wal.write(payloadOf(1, 400));
  await wal.write(payloadOf(2, 600));
  await wal.close();
  storage.writeFile("log/00000000000000001024.wal", new Uint8Array(512));

  const reopened = await openWal(storage, SMALL);

  expect(reopened.lastStart).toBe(position);
});
