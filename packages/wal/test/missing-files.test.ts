import { type SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";

import { type Wal } from "../src/index.ts";
import { checkWal } from "../src/check.ts";
import { MARK_OFFSET, CONTINUED_MARK } from "../src/segment-format.ts";
import { PATH, collect, environmentOn, newStorage, openWal, payloadOf } from "./fixture.ts";

const OPTIONS = { segmentBytes: 1024 };
/** Records that leave a remainder unused, fill a segment exactly, and span several segments. */
const LENGTHS = [900, 928, 50, 2500, 30, 700, 10];

async function writeLog(storage: SimStorage): Promise<Wal> {
  const wal = await openWal(storage, OPTIONS);
  for (const [index, length] of LENGTHS.entries()) await wal.write(payloadOf(index, length));
  return wal;
}

function segmentsOf(storage: SimStorage): string[] {
  return storage
    .files()
    .filter((path) => path.endsWith(".wal"))
    .toSorted();
}

/** Returns a copy of the log that lacks the files from `base` on. */
async function copyBefore(storage: SimStorage, base: number): Promise<SimStorage> {
  const copy = storage.clone();
  const { disk } = environmentOn(copy);
  for (const path of segmentsOf(copy).slice(base / OPTIONS.segmentBytes)) await disk.unlink(path);
  return copy;
}

async function expectEveryLossNoticed(storage: SimStorage, endLsn: number): Promise<void> {
  for (let base = OPTIONS.segmentBytes; base < endLsn; base += OPTIONS.segmentBytes) {
    const copy = await copyBefore(storage, base);
    expect((await checkWal(environmentOn(copy), PATH)).state).toBe("damaged");
    await expect(openWal(copy, OPTIONS)).rejects.toMatchObject({
      code: "WAL_DAMAGED",
      details: { expected: base },
    });
  }
}

function setMarks(storage: SimStorage, mark: Uint8Array): void {
  for (const path of segmentsOf(storage)) {
    const bytes = storage.readFile(path).slice();
    bytes.set(mark, MARK_OFFSET);
    storage.writeFile(path, bytes);
  }
}

test("a closed log that lacks any number of its last files fails with WAL_DAMAGED", async () => {
  const storage = newStorage();
  const wal = await writeLog(storage);

  await wal.close();

  await expectEveryLossNoticed(storage, wal.endLsn);
});

test("a log that lost power and lacks its last files fails with WAL_DAMAGED", async () => {
  const storage = newStorage();
  const wal = await writeLog(storage);

  await new Promise(setImmediate); // the last mark follows the acknowledgement

  await expectEveryLossNoticed(storage.worstCase(), wal.endLsn);
});

test("a log that lacks only spare segments opens whole", async () => {
  const storage = newStorage();
  const wal = await openWal(storage, { ...OPTIONS, reserveBytes: 2048 });
  await wal.write(payloadOf(0, 928));
  await wal.close();
  expect(segmentsOf(storage).length).toBeGreaterThan(1);

  const copy = await openWal(await copyBefore(storage, 1024), OPTIONS);

  expect(await collect(copy.records())).toHaveLength(1);
});

test("a log without marks opens whole, and is marked by its next write", async () => {
  const storage = newStorage();
  await (await writeLog(storage)).close();
  setMarks(storage, new Uint8Array(CONTINUED_MARK.length));

  const wal = await openWal(storage, OPTIONS);
  await wal.write(payloadOf(0, 10));

  expect(await collect(wal.records())).toHaveLength(LENGTHS.length + 1);
  await wal.close();
  await expectEveryLossNoticed(storage, wal.endLsn);
});

test("a log that truncateAfter has cut at the end of a segment opens, and is marked again when it grows", async () => {
  const storage = newStorage();
  const wal = await writeLog(storage);
  await wal.truncateAfter((await wal.first())!.next);
  expect((await checkWal(environmentOn(storage.worstCase()), PATH)).damage).toBeUndefined();

  await wal.write(payloadOf(0, 2000));
  await wal.close();

  await expectEveryLossNoticed(storage, wal.endLsn);
});

test("a mark that an older release left in a segment that it cut is ignored", async () => {
  const storage = newStorage();
  const wal = await openWal(storage, OPTIONS);
  await wal.write(payloadOf(0, 100));
  await wal.close();

  setMarks(storage, CONTINUED_MARK);

  expect(await collect((await openWal(storage, OPTIONS)).records())).toHaveLength(1);
});
