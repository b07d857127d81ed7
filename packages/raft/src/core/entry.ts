import { assert, requireBytes, requireInteger } from "@kvs/env/internal";

import { type LogIndex, type Term } from "./ids.ts";

/**
 * The kind of a log entry.
 *
 * - `command`: bytes for the state machine.
 * - `empty`: an entry without a payload, which a new leader appends to commit the earlier entries
 *   (Raft paper §5.4.2).
 * - `configuration`: the group's members, encoded by `encodeConfiguration`.
 */
export type EntryKind = "command" | "empty" | "configuration";

/** Several payloads in one buffer. Payload `i` is `data.subarray(offsets[i], offsets[i + 1])`. */
export interface Payloads {
  readonly data: Uint8Array;
  /**
   * The start of each payload in `data`, followed by the end of the last payload. The offsets are
   * in ascending order, and the first need not be 0.
   */
  readonly offsets: Uint32Array;
}

/**
 * Consecutive log entries with the same term and kind. The log stores, sends and returns entries in
 * batches, to avoid an allocation for each entry.
 *
 * Do not modify a batch's arrays, because the log, the log store and all messages share them.
 */
export interface EntryBatch extends Payloads {
  readonly kind: EntryKind;
  readonly term: Term;
  readonly firstIndex: LogIndex;
}

/** Entries count for more than their bytes: an empty one also takes room on the wire. */
export const ENTRY_OVERHEAD_BYTES = 8;

/** Returns the number of entries in `payloads`. */
export function countOf(payloads: Payloads): number {
  return payloads.offsets.length - 1;
}

/** The index of the last entry of `batch`. */
export function lastIndexOf(batch: EntryBatch): LogIndex {
  return batch.firstIndex + batch.offsets.length - 2;
}

/**
 * Returns the size of the entries in bytes: their payloads plus a fixed overhead for each entry.
 * This size counts toward the limits on messages, in-flight entries and caches.
 */
export function bytesOf(payloads: Payloads): number {
  const { offsets } = payloads;
  const count = offsets.length - 1;
  return offsets[count]! - offsets[0]! + count * ENTRY_OVERHEAD_BYTES;
}

/** Packs payloads into one buffer for `RaftCore.propose`. A single payload is not copied. */
export function packPayloads(payloads: readonly Uint8Array[]): Payloads {
  const offsets = new Uint32Array(payloads.length + 1);
  let end = 0;
  for (let at = 0; at < payloads.length; at++) {
    requireBytes("payload", payloads[at]);
    end += payloads[at]!.length;
    offsets[at + 1] = end;
  }
  assert(end < 2 ** 32, "the payloads of a batch have less than 4 GB");
  if (payloads.length === 1) return { data: payloads[0]!, offsets };
  const data = new Uint8Array(end);
  for (let at = 0; at < payloads.length; at++) data.set(payloads[at]!, offsets[at]);
  return { data, offsets };
}

/**
 * Returns the payload of one entry, as a view of the batch's buffer. A loop over many entries is
 * faster if it reads `offsets` directly.
 *
 * @param index The entry's index in the log, from `batch.firstIndex` to `lastIndexOf(batch)`.
 */
export function payloadAt(batch: EntryBatch, index: LogIndex): Uint8Array {
  const at = index - batch.firstIndex;
  requireInteger("index", index, batch.firstIndex, lastIndexOf(batch));
  return batch.data.subarray(batch.offsets[at], batch.offsets[at + 1]);
}

/** The entries of `batch` with indices in [from, to): views of the same bytes. */
export function sliceBatch(batch: EntryBatch, from: LogIndex, to: LogIndex): EntryBatch {
  const { firstIndex } = batch;
  const end = firstIndex + countOf(batch);
  assert(from >= firstIndex && from < to && to <= end, "the slice lies in the batch");
  if (from === firstIndex && to === end) return batch;
  const offsets = batch.offsets.subarray(from - firstIndex, to - firstIndex + 1);
  return { kind: batch.kind, term: batch.term, firstIndex: from, data: batch.data, offsets };
}

/** The first entries of `batch` that weigh at most `maxBytes` together, but at least one. */
export function limitBatch(batch: EntryBatch, maxBytes: number): EntryBatch {
  if (bytesOf(batch) <= maxBytes) return batch;
  const { offsets, firstIndex } = batch;
  const start = offsets[0]!;
  let low = 1; // the largest count known to be allowed
  let high = offsets.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >>> 1;
    if (offsets[middle]! - start + middle * ENTRY_OVERHEAD_BYTES <= maxBytes) low = middle;
    else high = middle - 1;
  }
  return sliceBatch(batch, firstIndex, firstIndex + low);
}

/** The sum of `bytesOf` over the batches. */
export function weightOf(entries: readonly EntryBatch[]): number {
  let bytes = 0;
  for (const batch of entries) bytes += bytesOf(batch);
  return bytes;
}
