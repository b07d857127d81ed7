import { createRandom } from "@kvs/env";
import { type SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";

import { checkWal } from "../src/check.ts";
import { dumpWal } from "../src/inspect.ts";
import { type WalOptions } from "../src/index.ts";
import {
  PATH,
  environmentOn,
  newStorage,
  openWal,
  payloadOf,
  readAll,
  walError,
} from "./fixture.ts";
import { LogModel, checkImage } from "./log-model.ts";
import {
  CountedKeys,
  FIRST,
  IN_BLOCK,
  OVERHEAD,
  BLOCK_GOES_ON,
  appendAll,
  inBlocks,
  sealedBlock,
} from "./block-fixture.ts";
import { runScript } from "./script.ts";
import { TestKeys } from "./test-keys.ts";

test("the records of a group are sealed by one call, and read as they were appended", async () => {
  const storage = newStorage();
  const keys = new CountedKeys();
  const wal = await openWal(storage, inBlocks(keys));
  const records = appendAll(wal, 20);
  await wal.sync();
  expect(keys.nonces).toHaveLength(1);
  records.push(...appendAll(wal, 1, 0));
  await wal.close();
  expect(keys.nonces).toHaveLength(2);
  const bytes = storage.readFile(FIRST);
  const flags = records.map(({ start }) => bytes[start + 13]);
  const inside = Array.from({ length: 18 }, () => 7 | BLOCK_GOES_ON | IN_BLOCK);
  expect(flags).toEqual([7 | BLOCK_GOES_ON, ...inside, 7 | IN_BLOCK, 7]);
  const again = await openWal(storage, inBlocks(keys));
  expect(await readAll(again)).toEqual(records);
  await again.close();
});

test("a block ends where it is full, where the key changes, at a long record, and with its segment", async () => {
  const storage = newStorage();
  const keys = new TestKeys();
  const options = { ...inBlocks(keys, 1000), segmentBytes: 4096 };
  const wal = await openWal(storage, options);
  const records = appendAll(wal, 7); // six of 164 bytes fit
  keys.currentId = 2;
  records.push(...appendAll(wal, 2), ...appendAll(wal, 1, 1000), ...appendAll(wal, 12));
  await wal.sync();
  const starts = records.filter(({ start }) => {
    const base = Math.floor(start / 4096) * 4096;
    const name = `log/${String(base).padStart(20, "0")}.wal`;
    return (storage.readFile(name)[start - base + 13]! & IN_BLOCK) === 0;
  });
  const at = starts.map((start) => records.indexOf(start));
  // The segment ends behind 18; the first record of a new one is sealed by itself.
  expect(at).toEqual([0, 6, 7, 9, 10, 16, 19, 20]);
  expect(await readAll(wal)).toEqual(records);
  expect(await wal.keysInUse()).toEqual(new Set([1, 2]));
  await wal.close();
  const again = await openWal(storage, options);
  expect(await readAll(again)).toEqual(records);
  expect(await again.keysInUse()).toEqual(new Set([1, 2]));
  await again.close();
});

test("reading may begin at every record of a block, and every record can be read alone", async () => {
  const storage = newStorage();
  const wal = await openWal(storage, inBlocks());
  const records = appendAll(wal, 30);
  for (const record of records) expect(await wal.read(record.start)).toEqual(record);
  records.push(...appendAll(wal, 30));
  await wal.sync();
  for (const [at, { start, lsn }] of records.entries()) {
    expect(await wal.read(start)).toEqual(records[at]);
    expect(await readAll(wal, start)).toEqual(records.slice(at));
    const reader = wal.scan(lsn);
    expect(reader.position).toBe(lsn);
    expect((await reader.next())?.start).toBe(records[at + 1]?.start);
  }
  await wal.close();
});

test("who reads the records of a block one after the other has it opened once", async () => {
  const storage = newStorage();
  const keys = new CountedKeys();
  const wal = await openWal(storage, inBlocks(keys));
  const records = appendAll(wal, 20);
  for (const { start } of records.toReversed()) await wal.read(start);
  expect(keys.opened).toBe(1);
  await wal.close();
  const again = await openWal(storage, inBlocks(keys));
  for (const record of records.toReversed()) expect(await again.read(record.start)).toEqual(record);
  expect(keys.opened).toBe(2);
  // What is read is the reader's, and what is cut is forgotten.
  (await again.read(records[0]!.start)).payload.fill(0);
  expect(await again.read(records[0]!.start)).toEqual(records[0]);
  await again.truncateAfter(64);
  const payload = payloadOf(50, 100);
  again.append(1, payload);
  expect((await again.read(records[0]!.start)).payload).toEqual(payload);
  await again.close();
});

test("compressed records are in blocks, too", async () => {
  const storage = newStorage();
  const options: Partial<WalOptions> = {
    ...inBlocks(),
    compression: { compressor: "fast", fromBytes: 64 },
  };
  const wal = await openWal(storage, options);
  const payload = new Uint8Array(900).fill(7);
  for (let at = 0; at < 10; at++) wal.append(1, at % 2 === 0 ? payload : payloadOf(at, 10));
  await wal.close();
  const again = await openWal(storage, options);
  const found = await readAll(again);
  expect(found.map((record) => record.payload.length)).toEqual(
    Array.from({ length: 10 }, (_, at) => (at % 2 === 0 ? 900 : 10)),
  );
  expect(found[2]!.payload).toEqual(payload);
  await again.close();
});

/** How many records a log holds whose last block lost a part of its middle. */
async function recordsOfTornBlock(): Promise<number> {
  const { storage, records, keys } = await sealedBlock();
  const last = records.length - 1;
  storage.overwrite(FIRST, records[last]!.start, new Uint8Array(OVERHEAD + 100));
  storage.overwrite(FIRST, records[2]!.start, new Uint8Array(OVERHEAD + 100));
  const wal = await openWal(storage, inBlocks(keys));
  const found = await readAll(wal);
  wal.append(9, payloadOf(9, 50));
  await wal.close();
  const again = await openWal(storage, inBlocks(keys));
  expect((await readAll(again)).map(({ kind }) => kind)).toEqual([
    ...found.map(({ kind }) => kind),
    9,
  ]);
  await again.close();
  return found.length;
}

test("a block that is torn is cut as a whole, and the log goes on in its place", async () => {
  expect(await recordsOfTornBlock()).toBe(0);
});

test("damage inside a block is damage as soon as there is a later group", async () => {
  const { storage, records, keys } = await sealedBlock();
  storage.flipBit(FIRST, 8 * (records[2]!.start + OVERHEAD + 3));
  await expect(openWal(storage, inBlocks(keys))).rejects.toMatchObject({
    code: "WAL_DAMAGED",
    details: { path: FIRST, offset: records[2]!.start },
  });
});

test("damage that comes while the log is open keeps all records of its block back", async () => {
  const storage = newStorage();
  const wal = await openWal(storage, inBlocks());
  const records = [...appendAll(wal, 1)];
  await wal.sync();
  records.push(...appendAll(wal, 5));
  await wal.sync();
  storage.flipBit(FIRST, 8 * (records[3]!.start + OVERHEAD + 3));
  const reader = wal.scan();
  expect(await reader.nextBatch()).toEqual(records.slice(0, 1));
  expect(reader.position).toBe(records[0]!.lsn);
  await expect(reader.nextBatch()).rejects.toEqual(walError("WAL_DAMAGED"));
  await expect(wal.read(records[2]!.start)).rejects.toEqual(walError("WAL_DAMAGED"));
  await expect(readAll(wal, records[4]!.start)).rejects.toEqual(walError("WAL_DAMAGED"));
});

test("a cut between records of a block is refused, and one at its end is not", async () => {
  const storage = newStorage();
  const wal = await openWal(storage, inBlocks());
  const records = appendAll(wal, 4);
  const between = "position must be the end of a block";
  await expect(wal.truncateAfter(records[1]!.lsn)).rejects.toThrow(between);
  await wal.sync();
  appendAll(wal, 2);
  await wal.truncateAfter(records[3]!.lsn);
  expect(wal.endLsn).toBe(records[3]!.lsn);
  records.push(...appendAll(wal, 1));
  await wal.close();
  const again = await openWal(storage, inBlocks());
  expect(await readAll(again)).toEqual(records);
  await expect(again.truncateAfter(records[1]!.lsn)).rejects.toThrow(between);
  storage.processDied();
  const last = await openWal(storage, inBlocks());
  expect(await readAll(last)).toEqual(records);
  await last.close();
});

test("a log in blocks survives crashes as any other does", async () => {
  const storage = newStorage();
  const random = createRandom(7);
  const model = new LogModel(64);
  const images: { storage: SimStorage; expectation: ReturnType<LogModel["expectation"]> }[] = [];
  const onCall = (): undefined => {
    const expectation = model.expectation();
    for (let at = 0; at < 3; at++) {
      images.push({ storage: storage.sampleCrashImage(random), expectation });
    }
  };
  const options: Partial<WalOptions> = {
    keys: new TestKeys(),
    sealedFrom: 0,
    sealBlockBytes: 2048,
    compression: { compressor: "fast", fromBytes: 64 },
    spareSegments: 1,
  };
  const wal = await openWal(storage, options, { onCall });
  await runScript(wal, model);

  expect(images.length).toBeGreaterThan(100);
  for (const image of images) await checkImage(image.storage, image.expectation, options);
});

test("blocks are shown and checked, with keys and without", async () => {
  const { storage, records, keys } = await sealedBlock();
  const environment = environmentOn(storage);
  const dump = async (options: Parameters<typeof dumpWal>[2]): Promise<string[]> => {
    const lines: string[] = [];
    for await (const line of dumpWal(environment, PATH, options)) lines.push(line);
    return lines;
  };
  const blind = await dump({});
  expect(blind).toHaveLength(8);
  expect(blind[3]).toBe(
    "392  kind 3  whole  epoch 2  sealed with key 1  100 bytes  → 556  durable before: 64",
  );
  const opened = (await dump({ keys }))[3]!.split("\n");
  expect([opened[0], opened.at(-1)]).toEqual([blind[3], `  … ${100 - 64} more bytes`]);
  const check = await checkWal(environment, PATH, { keys });
  expect(check).toMatchObject({ state: "clean", recordCount: 6, payloadBytes: 600 });
  keys.destroyed.add(1);
  expect((await dump({ keys }))[3]).toBe(`${blind[3]}\n  WAL_KEY_UNKNOWN`);
  const closed = await checkWal(environment, PATH, { keys });
  expect(closed).toMatchObject({ state: "damaged", damage: { code: "WAL_KEY_UNKNOWN" } });
  storage.flipBit(FIRST, 8 * (records[5]!.start + 40));
  storage.flipBit(FIRST, 8 * (records[4]!.start + 40));
  const torn = await dump({ keys });
  expect(torn.at(-1)).toMatch(/end of the log \(checksum/);
  expect(torn).toHaveLength(6);
});
