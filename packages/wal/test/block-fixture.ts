import { type DataKeys, KEY_BYTES } from "@kvs/env/internal";
import { type SimStorage, toyCiphers } from "@kvs/sim/internal";

import { type Wal, type WalOptions, type WalRecord } from "../src/index.ts";
import { newStorage, openWal, payloadOf } from "./fixture.ts";
import { TestKeys } from "./test-keys.ts";

/** The first segment. */
export const FIRST = "log/00000000000000000000.wal";
/** Header and seal of a fragment. */
export const OVERHEAD = 64;
export const IN_BLOCK = 64;
export const BLOCK_GOES_ON = 32;

export function inBlocks(
  keys: DataKeys = new TestKeys(),
  sealBlockBytes = 4096,
): Partial<WalOptions> {
  return { keys, sealBlockBytes, sealedFrom: 0, segmentBytes: 65_536 };
}

/** Keys that count the calls that seal, and note each nonce. */
export class CountedKeys implements DataKeys {
  readonly currentId = 1;
  readonly nonces: string[] = [];
  opened = 0;
  readonly #cipher = toyCiphers.aes256Gcm(new Uint8Array(KEY_BYTES));

  cipherOf(): ReturnType<DataKeys["cipherOf"]> {
    const cipher = this.#cipher;
    return {
      seal: (message, plain, sealed) => {
        this.nonces.push(message.nonce.join(" "));
        cipher.seal(message, plain, sealed);
      },
      open: (message, sealed, plain) => {
        this.opened++;
        return cipher.open(message, sealed, plain);
      },
    };
  }
}

/** Appends records of `length` bytes each. */
export function appendAll(wal: Wal, count: number, length = 100): WalRecord[] {
  return Array.from({ length: count }, (_, index) => {
    const payload = payloadOf(index, length);
    const lsn = wal.append(1 + index, payload);
    return { kind: 1 + index, start: wal.lastStart, lsn, payload };
  });
}

/** A closed log of one group with a block of five, then one with a record by itself. */
export async function sealedBlock(): Promise<{
  storage: SimStorage;
  records: WalRecord[];
  keys: TestKeys;
}> {
  const storage = newStorage();
  const keys = new TestKeys();
  const wal = await openWal(storage, inBlocks(keys));
  const records = appendAll(wal, 5);
  await wal.sync();
  records.push(...appendAll(wal, 1));
  await wal.close();
  return { storage, records, keys };
}
