/** The changes that one step of the packer makes to the lists of a field, and the writes that they come to. */
import { assert } from "@kvs/env/internal";
import type { PackContext, PackedRows, PackedWrite } from "../packed/packing.ts";
import { type InvertedLists, type Layout, type StoredList } from "./inverted-lists.ts";
import { Block, bytesOfEntry, encodeBlock, joinBlocks } from "./vector-block.ts";
import {
  type Directory,
  type ListEntry,
  type ListSummary,
  type Place,
  decodeNumbers,
  encodeDirectory,
  encodeNumbers,
  vectorCountOf,
} from "./vector-rows.ts";

/** In bytes of a block, and in blocks. */
const LIMITS = {
  /** A block is written again with the vectors that join it, up to this. It wastes half a page on average, so two pages are the least. */
  openBytes: 7 << 10,
  /** A longer block is not worth joining with others. */
  shortBytes: 56 << 10,
  bytesMax: 1 << 20,
  /** Each block is a read of the disk, so this many short ones are joined. */
  shortCount: 8,
  /** Unless the whole index fits the cache, which then reads each block only once. */
  sparesCached: true,
  stepBytes: 8 << 20,
};
const TINY_LIMITS: typeof LIMITS = {
  openBytes: 64,
  shortBytes: 128,
  bytesMax: 256,
  shortCount: 2,
  sparesCached: false,
  stepBytes: 1,
};

export class ListChanges {
  /** A copy of the layout's directory, which the step changes. Its `lists` stay as they were until `finish`. */
  readonly directory: Directory;
  readonly #lists: InvertedLists;
  readonly #rows: PackedRows;
  readonly #turns: PackContext["turns"];
  readonly #limits: typeof LIMITS;
  /** That of the step's commit. */
  readonly #generation: number;
  /** The lists that there will be, by their numbers in ascending order. */
  readonly #summaries: Map<number, ListSummary>;
  readonly #changed = new Map<number, { added: ListEntry[]; deletedSlots: number[] }>();
  readonly #writes: PackedWrite[] = [];

  constructor(
    lists: InvertedLists,
    { rows, turns, hasTinyLimits }: PackContext,
    { directory }: Layout,
  ) {
    this.directory = { ...directory };
    this.#lists = lists;
    this.#rows = rows;
    this.#turns = turns;
    this.#limits = hasTinyLimits ? TINY_LIMITS : LIMITS;
    this.#generation = rows.generation + 1;
    this.#summaries = new Map(directory.lists.map((list) => [list.number, list]));
  }

  /** The number of vectors that `add` was given, minus the number that `remove` was given. */
  get netAddedCount(): number {
    let count = 0;
    for (const { added, deletedSlots } of this.#changed.values())
      count += added.length - deletedSlots.length;
    return count;
  }

  /** @returns The number of the new list. */
  createList(centroid: Uint8Array): number {
    const number = this.directory.nextList++;
    const counts = {
      slotCount: 0,
      count: 0,
      openSlot: 0,
      shortSlot: 0,
      shortCount: 0,
      isTouched: false,
    };
    this.#summaries.set(number, { number, generation: this.#generation, ...counts });
    this.directory.centroidsGeneration = this.#generation;
    this.write(this.#lists.keys.centroid(number), centroid);
    return number;
  }

  /** The caller adds the vectors of the list to other lists. */
  dropList(number: number, { keys }: StoredList): void {
    assert(!this.#changed.has(number), "a list is dropped before the step changes its vectors");
    this.#summaries.delete(number);
    this.directory.centroidsGeneration = this.#generation;
    for (const key of [this.#lists.keys.centroid(number), ...keys]) this.write(key, undefined);
  }

  add(list: number, entry: ListEntry): void {
    this.#changesOf(list).added.push(entry);
  }

  /** The caller adds the vector to another list, or deletes the row of its place. */
  remove({ list, slot }: Place): void {
    this.#changesOf(list).deletedSlots.push(slot);
  }

  /**
   * Joins the short blocks of some lists, which a step that changes no vectors may do. Slots stay as they are.
   *
   * @returns Whether there were any.
   */
  async joinShortBlocks(): Promise<boolean> {
    const limits = this.#limits;
    const { recordBytes } = this.#lists.space;
    const cachedBytes = limits.sparesCached ? this.#lists.cacheBytes : 0;
    if (vectorCountOf(this.directory) * recordBytes <= cachedBytes) return false;
    let bytes = 0;
    for (const list of this.directory.lists) {
      if (list.shortCount < limits.shortCount || bytes >= limits.stepBytes) continue;
      const { keys, blocks } = await this.#lists.read(this.#rows, list, list.shortSlot);
      let at = 0;
      for (const part of partsOf(blocks, (block) => block.byteCount, limits.bytesMax)) {
        this.write(keys[at]!, joinBlocks(part, [], recordBytes));
        for (const key of keys.slice(at + 1, (at += part.length))) this.write(key, undefined);
      }
      const end = list.slotCount;
      this.#summaries.set(list.number, { ...list, openSlot: end, shortSlot: end, shortCount: 0 });
      bytes += (end - list.shortSlot) * recordBytes;
      await this.#turns.wait();
    }
    return bytes > 0;
  }

  /** @param value `undefined` deletes the row. */
  write(key: Uint8Array, value: Uint8Array | undefined): void {
    this.#writes.push(value === undefined ? { type: "delete", key } : { type: "put", key, value });
  }

  /** @param isByDocuments Whether writes of documents have caused the changes. */
  async finish(isByDocuments: boolean): Promise<PackedWrite[]> {
    for (const [number, { added, deletedSlots }] of this.#changed) {
      const list = { ...this.#summaries.get(number)!, generation: this.#generation };
      this.#summaries.set(number, list);
      if (deletedSlots.length > 0) await this.#markDeleted(list, deletedSlots);
      if (added.length > 0) await this.#append(list, added);
      if (isByDocuments) {
        list.isTouched = true;
        this.directory.changeCount += added.length + deletedSlots.length;
      }
      await this.#turns.wait();
    }
    this.directory.lists = [...this.#summaries.values()];
    this.write(this.#lists.keys.directory, encodeDirectory(this.directory));
    return this.#writes;
  }

  #changesOf(list: number): { added: ListEntry[]; deletedSlots: number[] } {
    assert(this.#summaries.has(list), "a vector lies in a list of the directory");
    let changes = this.#changed.get(list);
    if (changes === undefined) this.#changed.set(list, (changes = { added: [], deletedSlots: [] }));
    return changes;
  }

  async #markDeleted(list: ListSummary, slots: readonly number[]): Promise<void> {
    const key = this.#lists.keys.deleted(list.number);
    const stored = list.count < list.slotCount ? await this.#rows.read(key) : undefined;
    const all = [...(stored === undefined ? [] : decodeNumbers(stored.value)), ...slots];
    this.write(key, encodeNumbers(all.toSorted((left, right) => left - right)));
    list.count -= slots.length;
  }

  async #append(list: ListSummary, entries: readonly ListEntry[]): Promise<void> {
    const { keys, space } = this.#lists;
    for (const [at, { idKey }] of entries.entries())
      this.write(keys.place(idKey), encodeNumbers([list.number, list.slotCount + at]));
    const parts = partsOf(entries, bytesOfEntry, this.#limits.bytesMax);
    for (const part of parts) {
      const key = keys.block(list.number, list.openSlot);
      let bytes = encodeBlock(part);
      if (list.openSlot < list.slotCount) {
        const both = [(await this.#rows.read(key))!.value, bytes];
        const blocks = both.map((each) => new Block(each, space.recordBytes));
        bytes = joinBlocks(blocks, [], space.recordBytes);
      }
      this.write(key, bytes);
      list.slotCount += part.length;
      list.count += part.length;
      // Only the last block stays open: the next part would be joined with the stored block, which lacks this one.
      if (bytes.length < this.#limits.openBytes && part === parts.at(-1)) continue;
      list.openSlot = list.slotCount;
      if (bytes.length < this.#limits.shortBytes || list.shortCount > 0) list.shortCount++;
      else list.shortSlot = list.slotCount;
    }
  }
}

/** Each part has at least one item, and the first ones are as long as `bytesMax` allows. */
function partsOf<T>(items: readonly T[], bytesOf: (item: T) => number, bytesMax: number): T[][] {
  const parts: T[][] = [];
  let bytes = Infinity;
  for (const item of items) {
    if (bytes + bytesOf(item) > bytesMax) {
      parts.push([]);
      bytes = 0;
    }
    parts.at(-1)!.push(item);
    bytes += bytesOf(item);
  }
  return parts;
}
