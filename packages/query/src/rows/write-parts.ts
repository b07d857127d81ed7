/**
 * Writes that need to be atomic only for each document are committed in parts. A part holds few locks and little memory,
 * and takes little of the change log's time, however long the whole write is.
 *
 * What a document becomes, and how many entries of indexes it has, shows only when its write is evaluated. So a part is
 * simply tried. If it turns out too large, or keeps meeting other writers, it fails without an effect. Its error says how
 * many of its items would fit, and its caller cuts it with `cutsAfter`.
 *
 * Committing the items that fit would save work, but an older leader would take the session's row for the whole part and lose
 * the rest. Parts are serializable because at `read-committed` two racing upserts would both insert.
 */
import { KvsError, isKvsError, throwIfCanceled } from "@kvs/env/internal";
import { type RequestContext, cutsAfter } from "@kvs/protocol/internal";
import type { Mutation } from "@kvs/txn";
import type { RowAccess } from "./row-access.ts";

/** How many documents are tried as one part at first, and their bytes as they are found. */
export const LIST_DOCUMENTS = 1000;
export const LIST_BYTES: number = 1 << 20;
/** What a part may hold before its last document: documents as they were and as they become, and entries of indexes. */
const PART_BYTES: number = 4 << 20;
/** What an entry of an index counts as. A part has room for 32,768 of them. */
const ENTRY_BYTES = 128;

/** The mutation of a document's row, with what the row held before; `undefined`: nothing. */
export type DocumentChange = Mutation & { readonly before: Uint8Array | undefined };

/** Counts what one try of a part writes. Its first document always fits. */
export class PartSize {
  #bytes = 0;
  #documentCount = 0;

  /** @throws {KvsError} as `requireRoom`. */
  addDocument(change: DocumentChange): void {
    this.requireRoom(0, 0);
    this.#documentCount++;
    this.#bytes += (change.before?.length ?? 0) + (change.type === "put" ? change.value.length : 0);
  }

  /** As `addDocument`, for a point of a time series. */
  addPoint(bytes: number): void {
    this.requireRoom(0, 0);
    this.#documentCount++;
    this.#bytes += bytes;
  }

  addEntries(count: number): void {
    this.#bytes += count * ENTRY_BYTES;
  }

  /** @throws {KvsError} `TXN_TOO_LARGE` if no document fits after these, which are evaluated and not added yet. */
  requireRoom(documentCount: number, bytes: number): void {
    if (this.#bytes + bytes > PART_BYTES) throw partRefused(this.#documentCount + documentCount);
  }
}

/**
 * The error for a part that has failed. If shorter parts may succeed, that is `TXN_TOO_LARGE`: the row of a gateway's
 * session keeps such an error, so every copy of a retryable write makes the same cuts.
 *
 * @param doneCount The items that were written when it failed, if its caller has counted them.
 */
export function partError(error: unknown, length: number, doneCount?: number): unknown {
  if (!isKvsError(error) || error.outcome !== "none") return error;
  if (CONTENTION.has(error.code)) return partRefused(Math.ceil(length / 8), error);
  const isFull = error.code === "TXN_TOO_LARGE" || error.code === "TXN_BATCH_TOO_LARGE";
  return isFull && doneCount !== undefined ? partRefused(doneCount, error) : error;
}

/** A part with fewer documents meets fewer writers, keeps fewer of them waiting, and needs less of their memory. */
const CONTENTION: ReadonlySet<string> = new Set([
  "TXN_CONFLICT",
  "TXN_DEADLOCK",
  "TXN_LOCK_TIMEOUT",
  "TXN_OVERLOADED",
  "MEMORY_LIMIT",
]);

function partRefused(fitting: number, cause?: KvsError): KvsError {
  const message = "these writes cannot be committed together; send smaller batches";
  return new KvsError("TXN_TOO_LARGE", message, { outcome: "none", details: { fitting }, cause });
}

/**
 * Writes some items in order, in one commit or in as many as they need. If the context has a signal, a single item
 * waits for a caller's transaction until that ends, or the signal is set.
 *
 * @param write Commits all of the given items, or none.
 * @throws {KvsError} `QUOTA_EXCEEDED` before any part, and what `write` throws.
 */
export async function writeInParts<T>(
  items: readonly T[],
  write: (part: readonly T[]) => Promise<void>,
  { rows, context }: { readonly rows: RowAccess; readonly context: RequestContext },
): Promise<void> {
  const waiting = [items];
  for (let part = waiting.pop(); part !== undefined; part = waiting.pop()) {
    if (context.storageQuota !== undefined) await context.storageQuota.requireRoom();
    requireOpen(rows);
    throwIfCanceled(context.kill);
    try {
      await write(part);
    } catch (error) {
      const ends = cutsAfter(part.length > 1 ? partError(error, part.length) : error, part.length);
      const waitsAgain = isKvsError(error, "TXN_LOCK_TIMEOUT") && context.signal?.aborted === false;
      if (ends !== undefined)
        waiting.push(...ends.map((end, at) => part.slice(ends[at - 1], end)).toReversed());
      else if (waitsAgain) waiting.push(part);
      else throw error;
    }
  }
}

/** Closing a database waits for the part under way, and not for gigabytes more. */
export function requireOpen(rows: RowAccess): void {
  const call = rows.begin(false);
  rows.end(call);
  if (call.isCounted) return;
  const message = "the database was closed during a write that spans several commits";
  throw new KvsError("TXN_CLOSED", message, { outcome: "none", retryable: true });
}
