/**
 * Reads the lists of one vector field. Each vector lies in the list whose centroid is nearest to it, so the neighbors of a
 * query lie in the lists whose centroids are near the query.
 *
 * Source: Jégou, Douze and Schmid, "Product quantization for nearest neighbor search" (2011), section IV, the inverted file.
 */
import { type Soon } from "@kvs/env";
import { type VectorMemory, VectorSpace } from "@kvs/vector";
import type { PackedRange, PackedRows, Shared } from "../packed/packing.ts";
import { Block, joinBlocks } from "./vector-block.ts";
import type { VectorField } from "./vector-definition.ts";
import {
  type Directory,
  FieldKeys,
  type ListEntry,
  type ListSummary,
  decodeDirectory,
  decodeNumbers,
  isBlockKey,
  vectorCountOf,
} from "./vector-rows.ts";

/** The lists of a field in one generation. Its users share it, and must not change it. */
export interface Layout {
  readonly generation: number;
  readonly directory: Directory;
  readonly vectorCount: number;
  /** A record for each list of the directory. Generations with the same lists share this array. */
  readonly centroids: Uint8Array;
}

/** The rows of one list. */
export interface StoredList {
  readonly keys: readonly Uint8Array[];
  readonly blocks: readonly Block[];
  /** In ascending order. */
  readonly deletedSlots: readonly number[];
}

export class InvertedLists {
  readonly keys: FieldKeys;
  readonly space: VectorSpace;
  /** Has the same records. Lists hold vectors that are close together, which the dot product does not measure. */
  readonly clusteringSpace: VectorSpace;
  readonly #memory: VectorMemory;
  readonly #cachePrefix: string;
  readonly #owner: string | undefined;
  #latest: Layout | undefined;

  /**
   * @param indexSpace The space of the index, which tells its lists from others in the cache.
   * @param shared Absent if the memory is its own.
   */
  constructor(memory: VectorMemory, indexSpace: number, field: VectorField, shared?: Shared) {
    const { number, dimensions, similarity } = field;
    this.keys = new FieldKeys(number);
    this.space = new VectorSpace(memory, dimensions, similarity);
    this.clusteringSpace =
      similarity === "dotProduct" ? new VectorSpace(memory, dimensions, "euclidean") : this.space;
    this.#memory = memory;
    this.#cachePrefix = `${shared?.user ?? 0} ${indexSpace} ${number} `;
    this.#owner = shared?.owner;
  }

  /** The size of the cache that it shares with all vector indexes. */
  get cacheBytes(): number {
    return this.#memory.cache.limitBytes;
  }

  layoutAt(rows: PackedRows): Soon<Layout> {
    return this.#latest?.generation === rows.generation ? this.#latest : this.#readLayout(rows);
  }

  async #readLayout(rows: PackedRows): Promise<Layout> {
    const { generation } = rows;
    const directory = decodeDirectory((await rows.read(this.keys.directory))?.value);
    const centroids =
      this.#latest?.directory.centroidsGeneration === directory.centroidsGeneration
        ? this.#latest.centroids
        : await this.#readCentroids(rows, directory.lists.length);
    const layout = { generation, directory, vectorCount: vectorCountOf(directory), centroids };
    // A transaction with an old snapshot must not push out what all other searches need.
    if (generation > (this.#latest?.generation ?? -1)) this.#latest = layout;
    return layout;
  }

  async #readCentroids(rows: PackedRows, count: number): Promise<Uint8Array> {
    const centroids = new Uint8Array(count * this.space.recordBytes);
    let at = 0;
    for await (const entries of rows.scan({ ...this.keys.centroids, limit: count || 1 })) {
      for (const { value } of entries) {
        centroids.set(value, at);
        at += value.length;
      }
    }
    return centroids;
  }

  /** The centroids where a scan need not copy them. They are valid until the next `await`. */
  cachedCentroids({ directory, centroids }: Layout): Uint8Array {
    const { cache } = this.#memory;
    const key = this.#cachePrefix + directory.centroidsGeneration;
    return cache.get(key) ?? cache.set(key, centroids, this.#owner);
  }

  /** @param at The position of a list in the directory. */
  centroidAt({ centroids }: Layout, at: number): Uint8Array {
    const { recordBytes } = this.space;
    return centroids.subarray(at * recordBytes, (at + 1) * recordBytes);
  }

  /** The vectors of a list that are not deleted, if the cache has them. They are valid until the next `await`. */
  cached(list: ListSummary): Block | undefined {
    const bytes = this.#memory.cache.get(this.#cacheKey(list));
    return bytes && new Block(bytes, this.space.recordBytes);
  }

  /**
   * Reads them into the cache. They are valid only within `use`.
   *
   * Uncompressed blocks pass through reused memory while there is some. V8 starts a full collection after as little as 8 MB of
   * new buffers, and those collections would take more than half of the time of a search that reads its lists.
   */
  load<T>(rows: PackedRows, list: ListSummary, use: (block: Block) => T): Promise<T> {
    const { recordBytes } = this.space;
    const inCache = (length: number): Uint8Array | undefined =>
      this.#memory.cache.reserve(this.#cacheKey(list), length, this.#owner);
    return this.#memory.withScratch(async (roomFor) => {
      const { blocks, deletedSlots } = await this.#readRange(rows, {
        ...this.keys.list(list.number),
        roomFor,
      });
      return use(
        this.cached(list) ??
          new Block(joinBlocks(blocks, deletedSlots, recordBytes, inCache), recordBytes),
      );
    });
  }

  /** @param fromSlot The first slot of a block. With it, only the blocks from there on are read. */
  read(rows: PackedRows, list: ListSummary, fromSlot?: number): Promise<StoredList> {
    const range = this.keys.list(list.number);
    const gte = fromSlot === undefined ? range.gte : this.keys.block(list.number, fromSlot);
    return this.#readRange(rows, { ...range, gte });
  }

  async #readRange(rows: PackedRows, range: PackedRange): Promise<StoredList> {
    const keys: Uint8Array[] = [];
    const blocks: Block[] = [];
    let deletedSlots: number[] = [];
    for await (const entries of rows.scan(range)) {
      for (const { key, value } of entries) {
        keys.push(key);
        if (isBlockKey(key)) blocks.push(new Block(value, this.space.recordBytes));
        else deletedSlots = decodeNumbers(value);
      }
    }
    return { keys, blocks, deletedSlots };
  }

  #cacheKey({ number, generation }: ListSummary): string {
    return `${this.#cachePrefix}${generation} ${number}`;
  }
}

/** The vectors of a list that are not deleted, by their slots. */
export function entriesOf({ blocks, deletedSlots }: StoredList): Map<number, ListEntry> {
  const entries = new Map<number, ListEntry>();
  for (const block of blocks)
    for (let at = 0; at < block.count; at++) entries.set(entries.size, block.entryAt(at));
  for (const slot of deletedSlots) entries.delete(slot);
  return entries;
}
