import { crc32 } from "@kvs/codec";
import { assert } from "@kvs/env/internal";

import { type LogPoint } from "../core/log.ts";

/** A complete, saved snapshot. */
export interface StoredSnapshot {
  /** The last log entry that the snapshot includes. */
  readonly point: LogPoint;
  readonly sizeBytes: number;
  /** The CRC-32 of the whole snapshot. */
  readonly checksum: number;
  /**
   * Reads `length` bytes at `offset`. The range must be within the snapshot. Resolves with
   * `undefined` if another snapshot has replaced this one.
   */
  read(offset: number, length: number): Promise<Uint8Array | undefined>;
}

/** A snapshot that is being written sequentially. */
export interface SnapshotDraft {
  /** The number of bytes appended so far. */
  readonly sizeBytes: number;
  /** The CRC-32 of the bytes appended so far. */
  readonly checksum: number;
  /** Appends bytes to the draft. If the call fails, none of them are appended. */
  append(bytes: Uint8Array): Promise<void>;
  /**
   * Makes this draft the store's snapshot, and resolves once it is durable. A crash leaves either
   * the previous snapshot or this one.
   *
   * @throws {KvsError} A retryable error if the disk is full. Call `save` again, or `discard`.
   */
  save(point: LogPoint): Promise<StoredSnapshot>;
  /** Discards the draft without saving it. */
  discard(): Promise<void>;
}

/**
 * Identifies one of the two drafts that a replica may have at a time: `made` for a snapshot of its
 * own state, and `received` for a snapshot from another replica.
 */
export type DraftName = "made" | "received";

/** Stores a replica's snapshot, which is used to restart the replica and to catch up its peers. */
export interface SnapshotStore {
  /**
   * Returns the last saved snapshot, which must be durable by then, or `undefined` if there is
   * none. It is called before any other method.
   *
   * @throws {KvsError} `RAFT_LOG_DAMAGED`
   */
  load(): Promise<StoredSnapshot | undefined>;
  /** Starts writing a new snapshot, and discards any unsaved draft with the same name. */
  draft(name: DraftName): Promise<SnapshotDraft>;
  /** Deletes all snapshots. It is called when they are no longer needed. */
  clear(): Promise<void>;
}

/** Stores the snapshot in memory. Use it in tests, together with `MemoryLogStore`. */
export class MemorySnapshotStore implements SnapshotStore {
  #snapshot: StoredSnapshot | undefined;

  load(): Promise<StoredSnapshot | undefined> {
    return Promise.resolve(this.#snapshot);
  }

  draft(): Promise<SnapshotDraft> {
    const saved = (snapshot: StoredSnapshot): void => {
      this.#snapshot = snapshot;
    };
    return Promise.resolve(new MemoryDraft(saved));
  }

  clear(): Promise<void> {
    this.#snapshot = undefined;
    return Promise.resolve();
  }
}

const DRAFT_BYTES_MIN = 64;

class MemoryDraft implements SnapshotDraft {
  readonly #saved: (snapshot: StoredSnapshot) => void;
  #bytes = new Uint8Array(0);
  sizeBytes = 0;
  checksum = 0;

  constructor(saved: (snapshot: StoredSnapshot) => void) {
    this.#saved = saved;
  }

  append(bytes: Uint8Array): Promise<void> {
    const end = this.sizeBytes + bytes.length;
    if (end > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(DRAFT_BYTES_MIN, end, 2 * this.sizeBytes));
      grown.set(this.#bytes);
      this.#bytes = grown;
    }
    this.#bytes.set(bytes, this.sizeBytes);
    this.sizeBytes = end;
    this.checksum = crc32(bytes, this.checksum);
    return Promise.resolve();
  }

  save(point: LogPoint): Promise<StoredSnapshot> {
    const { sizeBytes, checksum } = this;
    const bytes = this.#bytes.slice(0, sizeBytes);
    const read = (offset: number, length: number): Promise<Uint8Array> => {
      assert(offset + length <= sizeBytes, "a snapshot is read up to its end");
      return Promise.resolve(bytes.subarray(offset, offset + length));
    };
    const snapshot = { point, sizeBytes, checksum, read };
    this.#saved(snapshot);
    return Promise.resolve(snapshot);
  }

  discard(): Promise<void> {
    this.#bytes = new Uint8Array(0);
    return Promise.resolve();
  }
}

/** Read at a time: long enough for the speed of a disk, short enough for the turns of others. */
const CHUNK_BYTES: number = 256 << 10;

/** Yields all bytes of a saved snapshot in chunks. The snapshot must not be replaced meanwhile. */
export async function* chunksOf(
  snapshot: StoredSnapshot,
): AsyncGenerator<Uint8Array, void, undefined> {
  const { sizeBytes } = snapshot;
  for (let at = 0; at < sizeBytes; at += CHUNK_BYTES) {
    const chunk = await snapshot.read(at, Math.min(CHUNK_BYTES, sizeBytes - at));
    assert(chunk !== undefined, "a snapshot that is read keeps its place");
    yield chunk;
  }
}
