import { ByteReader, ByteWriter, decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import { BatchReader, checkSizes, writeMutation } from "../base/batch-format.ts";
import { txnError } from "../base/txn-error.ts";
import {
  type LockKeyRange,
  lockKeyOf,
  keyOfLockKey,
  treeOfLockKey,
} from "../isolation/lock-key.ts";
import { type Footprint } from "../isolation/read-set.ts";

/** The longest global id, in UTF-8. */
export const GLOBAL_ID_BYTES_MAX = 200;

/**
 * A prepared transaction or its outcome, stored as a row of a system tree:
 *
 *   key   = global id (UTF-8)
 *   value = 1 preparedAtMs (u64) coordinatorBytes (varint) coordinator reads batch    prepared
 *         | 2                                                                         committed
 *         | 3                                                                         rolled back
 *         | 4                                             nothing known, and never to be prepared
 *   reads = count (varint) { tree (varint) keyBytes (varint) key } of keys, then
 *           count (varint) { tree (varint) fromBytes (varint) from
 *                            0 | 1 toBytes (varint) to } of ranges; 0: to the end of the tree
 *
 * A "committed" row has the same version as the transaction's writes.
 *
 * Format: docs/formats/prepared.md.
 */
export type PreparedRow =
  | {
      readonly state: "prepared";
      readonly preparedAtMs: number;
      /**
       * The name of the coordinator that decides whether the transaction commits. It tells
       * operators and callers where to ask for the outcome.
       */
      readonly coordinator: string;
      /**
       * The keys and ranges that the transaction depends on. No other transaction can write to them
       * until this one commits or rolls back.
       */
      readonly reads: Footprint;
      /** The transaction's writes, as an encoded batch. */
      readonly batch: Uint8Array;
    }
  | { readonly state: "committed" }
  | { readonly state: "rolled-back" }
  /** The id was rolled back while it was unknown, so it cannot be prepared. */
  | { readonly state: "barred" };

const PREPARED = 1;
const COMMITTED = 2;
const ROLLED_BACK = 3;
const BARRED = 4;

export function encodePreparedRow(row: PreparedRow): Uint8Array {
  const writer = new ByteWriter();
  if (row.state === "prepared") {
    writer.u8(PREPARED);
    writer.u64(row.preparedAtMs);
    writer.varBytes(encodeUtf8(row.coordinator));
    writeFootprint(writer, row.reads);
    writer.bytes(row.batch);
  } else if (row.state === "committed") {
    writer.u8(COMMITTED);
  } else {
    writer.u8(row.state === "rolled-back" ? ROLLED_BACK : BARRED);
  }
  return writer.toBytes();
}

/**
 * Internal to KVS.
 * Decodes the stored row of a prepared transaction.
 *
 * @throws {KvsError} `TXN_DAMAGED_PREPARED`.
 */
export function decodePreparedRow(bytes: Uint8Array): PreparedRow {
  const reader = new ByteReader(bytes);
  try {
    const state = reader.u8();
    if (state === PREPARED) {
      const preparedAtMs = reader.u64();
      const coordinator = decodeUtf8(reader.varBytes());
      const reads = readFootprint(reader);
      const batch = bytes.slice(reader.position);
      return { state: "prepared", preparedAtMs, coordinator, reads, batch };
    }
    if (state === COMMITTED) return { state: "committed" };
    if (state === ROLLED_BACK) return { state: "rolled-back" };
    if (state === BARRED) return { state: "barred" };
    throw new RangeError(`state ${state}`);
  } catch (cause) {
    const message =
      "the record of a prepared transaction is damaged; restore the store from a backup";
    throw txnError("TXN_DAMAGED_PREPARED", message, { cause });
  }
}

/** The lock keys of the rows that a batch writes. */
export function lockKeysOfBatch(batch: Uint8Array): string[] {
  const reader = new BatchReader().reset(batch);
  const lockKeys: string[] = [];
  while (reader.next()) {
    lockKeys.push(lockKeyOf(reader.tree, batch.subarray(reader.keyFrom, reader.keyTo)));
  }
  return lockKeys;
}

function writeFootprint(writer: ByteWriter, { points, ranges }: Footprint): void {
  writer.varint(points.length);
  for (const lockKey of points) writeLockKey(writer, lockKey);
  writer.varint(ranges.length);
  for (const { from, to } of ranges) {
    writeLockKey(writer, from);
    writer.u8(to === undefined ? 0 : 1);
    if (to !== undefined) writer.varBytes(keyOfLockKey(to));
  }
}

function readFootprint(reader: ByteReader): Footprint {
  const points: string[] = [];
  for (let left = reader.varint(); left > 0; left--) points.push(readLockKey(reader));
  const ranges: LockKeyRange[] = [];
  for (let left = reader.varint(); left > 0; left--) {
    const from = readLockKey(reader);
    const tree = treeOfLockKey(from);
    const to = reader.u8() === 0 ? undefined : lockKeyOf(tree, reader.varBytes());
    ranges.push({ tree, from, to });
  }
  return { points, ranges };
}

function writeLockKey(writer: ByteWriter, lockKey: string): void {
  writer.varint(treeOfLockKey(lockKey));
  writer.varBytes(keyOfLockKey(lockKey));
}

function readLockKey(reader: ByteReader): string {
  const tree = reader.varint();
  return lockKeyOf(tree, reader.varBytes());
}

/** A row of a system tree; without a value it is removed. */
export interface TreeRow {
  readonly tree: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/** A batch of one mutation. @throws {KvsError} `TXN_VALUE_TOO_LARGE`: too much is to be prepared. */
export function writeOne(writer: ByteWriter, { tree, key, value }: TreeRow): void {
  checkSizes(key.length, value?.length ?? 0);
  writer.reset();
  writer.varint(1);
  writeMutation(writer, tree, key, value);
}
