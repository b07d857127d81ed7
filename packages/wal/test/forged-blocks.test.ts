import { type DataKeys, createRandom, isKvsError } from "@kvs/env";
import { crc32 } from "@kvs/codec";
import { type SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";

import { type WalRecord } from "../src/index.ts";
import { newStorage, openWal, readAll } from "./fixture.ts";
import { CountedKeys, FIRST, appendAll, inBlocks, sealedBlock } from "./block-fixture.ts";
import { TestKeys } from "./test-keys.ts";

/** Changes every byte of a block's fragments in turn, under right checksums, and reads the log. */
async function codesOfForgeries(): Promise<Set<string>> {
  const { storage, records, keys } = await sealedBlock();
  const bytes = storage.readFile(FIRST);
  const seed = crc32(bytes.slice(16, 24));
  const codes = new Set<string>();
  for (let at = records[0]!.start; at < records[2]!.lsn; at++) {
    const { start, lsn } = records.find((record) => at < record.lsn)!;
    if (at < start + 4) continue; // the checksum
    const record = bytes.slice(start, lsn);
    record[at - start]! ^= 0x04;
    new DataView(record.buffer).setUint32(0, crc32(record.subarray(4), seed), true);
    const image = storage.clone();
    image.overwrite(FIRST, start, record);
    codes.add(await codeOfReading(image, keys));
  }
  return codes;
}

async function codeOfReading(storage: SimStorage, keys: DataKeys): Promise<string> {
  try {
    const found = await readAll(await openWal(storage, inBlocks(keys)));
    return found.length === 0 ? "cut" : "read";
  } catch (error) {
    if (isKvsError(error)) return error.code;
    throw error;
  }
}

test("whatever byte of a block is changed under a right checksum, nothing of it is read", async () => {
  const codes = await codesOfForgeries();
  // An epoch that is raised makes all that follows older: then it looks like a tail that was torn.
  expect([...codes].toSorted()).toEqual(["WAL_DAMAGED", "WAL_NOT_AUTHENTIC", "cut"]);
});

/** Puts a block in the place of a later one of the same shape, with right chain and checksums. */
async function moveBlock(): Promise<WalRecord[]> {
  const storage = newStorage();
  const keys = new TestKeys();
  const wal = await openWal(storage, inBlocks(keys));
  const first = appendAll(wal, 3);
  await wal.sync();
  const second = appendAll(wal, 3, 100);
  await wal.sync();
  await wal.close();
  const bytes = storage.readFile(FIRST);
  const seed = crc32(bytes.slice(16, 24));
  for (const [at, from] of first.entries()) {
    const to = second[at]!;
    const moved = bytes.slice(from.start, from.lsn);
    moved.set(bytes.subarray(to.start + 16, to.start + 32), 16);
    new DataView(moved.buffer).setUint32(0, crc32(moved.subarray(4), seed), true);
    storage.overwrite(FIRST, to.start, moved);
  }
  return readAll(await openWal(storage, inBlocks(keys)));
}

test("a block that was moved to another place is not authentic", async () => {
  await expect(moveBlock()).rejects.toMatchObject({
    code: "WAL_NOT_AUTHENTIC",
    details: { path: FIRST, offset: 64 + 3 * 164, position: 64 + 3 * 164, keyId: 1 },
  });
});

/** The nonces of several lives with cuts and reopenings. */
async function noncesOfBlocks(): Promise<string[]> {
  const storage = newStorage();
  const keys = new CountedKeys();
  const random = createRandom(9);
  for (let life = 0; life < 3; life++) {
    const own = { random: random.split(`${life}`) };
    const wal = await openWal(storage, inBlocks(keys), own);
    const kept = wal.endLsn;
    appendAll(wal, 5);
    await wal.sync();
    if (life > 0) await wal.truncateAfter(kept);
    appendAll(wal, 5);
    await wal.close();
  }
  return keys.nonces;
}

test("no two blocks have one nonce, also where a place is written again", async () => {
  const nonces = await noncesOfBlocks();
  expect(nonces).toHaveLength(6);
  expect(new Set(nonces).size).toBe(6);
});
