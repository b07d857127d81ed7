/**
 * Digests of rows, by which copies of a store are compared without sending rows.
 *
 * 1. A digest depends only on the tree, key, value and version of the rows that a snapshot sees. The layout of pages, old
 *    versions, tombstones, compression and encryption do not count.
 * 2. Each node makes its trees itself, under its own timestamps, so the catalog of trees is left out and an empty tree counts
 *    as none. The number of a tree with rows does count: replicated batches name trees by number.
 * 3. The rows alone decide where a part ends, so equal copies cut equal parts.
 *
 * Nodes of different releases compare these hashes. The hashed bytes, `RUN_BYTES` and the length of a row must not change.
 */
import { ByteWriter, copyBytes } from "@kvs/codec/internal";
import { type Environment, type Hashes, TurnBudget, assert, hashesOf } from "@kvs/env/internal";
import { CATALOG_TREE } from "../base/batch-format.ts";
import { RowBytes } from "../trees/entry-batch.ts";
import { type Snapshot } from "../trees/snapshots.ts";
import { type Store } from "./store.ts";

/** Rows are hashed in runs of about this length, because a call of the hash costs more than a short row. */
const RUN_BYTES: number = 256 << 10;
const FIRST_HASH: Uint8Array = new Uint8Array(32);

/** The position of a row in a store. Rows are ordered by tree, then by key. */
export interface RowPosition {
  readonly tree: number;
  readonly key: Uint8Array;
}

export interface DigestPart {
  readonly last: RowPosition;
  /** The number of rows in this part, at least 1. */
  readonly rowCount: number;
  /** The number of bytes hashed: the keys and values, plus 11 bytes or slightly more per row. */
  readonly bytes: number;
  /** The SHA-256 hash of the part's rows, computed as a hash chain over chunks of about 256 KiB. */
  readonly hash: Uint8Array;
}

export interface RowDigest {
  readonly parts: readonly DigestPart[];
  /**
   * Whether the digest reached the last row before it had filled `partsMax` parts. If false,
   * request another digest that starts after the last part. That digest may be empty.
   */
  readonly isEnd: boolean;
}

export interface DigestOptions {
  readonly snapshot: Snapshot;
  /** The position after which the digest starts, or `undefined` to start at the first row. */
  readonly after: RowPosition | undefined;
  /**
   * The target size of a part: a part ends with the row that brings it to this many bytes. With 0,
   * each row is its own part.
   */
  readonly partBytes: number;
  readonly partsMax: number;
  /**
   * Called after at most 512 rows or about 1 MiB, with the number of bytes since the last call. It
   * may return a promise to pause the digest, or throw to cancel it.
   */
  readonly pause: (bytes: number) => Promise<void> | undefined;
}

/**
 * Internal to KVS. Hashes the rows after a position, in parts. It keeps only one scan batch and one
 * chunk of rows in memory, and yields to the event loop when the `TurnBudget` is used up. Like
 * every scan, it loads pages into the tenth of the cache that holds newly read pages, so it does
 * not evict frequently used ones.
 *
 * @throws {KvsError} The errors of `Store.scan`, and whatever `pause` throws.
 */
export async function digestRows(
  environment: Environment,
  store: Store,
  { snapshot, after, partBytes, partsMax, pause }: DigestOptions,
): Promise<RowDigest> {
  assert(partsMax >= 1, "a digest has room for a part");
  const turns = TurnBudget.of(environment.clock);
  const part = new PartHasher(hashesOf(environment));
  const row = new RowBytes();
  const parts: DigestPart[] = [];
  let last: RowPosition | undefined;
  for (const tree of treesFrom(store, after?.tree)) {
    const range = tree === after?.tree && { gt: after.key };
    for await (const rows of store.scanBatches({ ...range, tree, snapshot, isLent: true })) {
      let bytes = 0;
      for (let at = 0; at < rows.count && parts.length < partsMax; at++) {
        bytes += part.add(tree, rows.point(at, row), rows.version(at));
        if (part.bytes >= partBytes) parts.push(part.end({ tree, key: rows.key(at).slice() }));
      }
      last = { tree, key: rows.key(rows.count - 1).slice() };
      await pause(bytes);
      await turns.wait();
      if (parts.length === partsMax) return { parts, isEnd: false };
    }
  }
  if (part.bytes > 0) parts.push(part.end(last!));
  return { parts, isEnd: true };
}

function treesFrom(store: Store, first = 0): number[] {
  return [...store.trees().values()]
    .filter((tree) => tree !== CATALOG_TREE && tree >= first)
    .toSorted((one, other) => one - other);
}

class PartHasher {
  bytes = 0;
  readonly #hashes: Hashes;
  readonly #run = new ByteWriter();
  #rowCount = 0;
  #hash = FIRST_HASH;

  constructor(hashes: Hashes) {
    this.#hashes = hashes;
  }

  /** Returns the length of the row. */
  add(tree: number, row: RowBytes, version: number): number {
    const run = this.#run;
    const start = run.position;
    run.varint(tree);
    this.#write(row.key, row.keyFrom, row.keyTo - row.keyFrom);
    this.#write(row.value, row.valueFrom, row.valueTo - row.valueFrom);
    run.u64(version);
    const length = run.position - start;
    this.bytes += length;
    this.#rowCount++;
    if (run.position >= RUN_BYTES) this.#endRun();
    return length;
  }

  /** Ends the part, and begins the next. */
  end(last: RowPosition): DigestPart {
    this.#endRun();
    const part = { last, rowCount: this.#rowCount, bytes: this.bytes, hash: this.#hash };
    [this.#rowCount, this.bytes, this.#hash] = [0, 0, FIRST_HASH];
    return part;
  }

  #write(source: Uint8Array, from: number, length: number): void {
    this.#run.varint(length);
    const at = this.#run.claim(length);
    copyBytes(this.#run.buffer, at, source, from, length);
  }

  #endRun(): void {
    this.#hash = this.#hashes.sha256(this.#hash, this.#run.view());
    this.#run.reset();
  }
}
