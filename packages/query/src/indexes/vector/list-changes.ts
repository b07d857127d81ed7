/** The changes that one step of the packer makes to the lists of a field, and the writes that they come to. */
import type { Turns } from "@kvs/codec";
import { assert } from "@kvs/env";
import type { PackedRows, PackedWrite } from "../packed/packing.ts";
import type { InvertedLists, Layout, StoredList } from "./inverted-lists.ts";
import { Block, bytesOfEntry, encodeBlock, joinBlocks } from "./vector-block.ts";
import {
  type Directory,
  type ListEntry,
  type ListSummary,
  type Place,
  decodeNumbers,
  encodeDirectory,
  encodeNumbers,
} from "./vector-rows.ts";

/** A shorter block is written again with the vectors that join it. A block wastes half a page on average, so two pages are the least. */
const BLOCK_BYTES_MIN: number = 7 << 10;
const BLOCK_BYTES_MAX: number = 64 << 10;

export class ListChanges {
  /** A copy of the layout's directory, which the step changes. Its `lists` stay as they were until `finish`. */
  readonly directory: Directory;
  readonly #lists: InvertedLists;
  readonly #rows: PackedRows;
  /** That of the step's commit. */
  readonly #generation: number;
  /** The lists that there will be, by their numbers in ascending order. */
  readonly #summaries: Map<number, ListSummary>;
  readonly #changed = new Map<number, { added: ListEntry[]; deletedSlots: number[] }>();
  readonly #writes: PackedWrite[] = [];

  constructor(lists: InvertedLists, rows: PackedRows, { directory }: Layout) {
    this.directory = { ...directory };
    this.#lists = lists;
    this.#rows = rows;
    this.#generation = rows.generation + 1;
    this.#summaries = new Map(directory.lists.map((list) => [list.number, list]));
  }

  /** @returns The number of the new list. */
  createList(centroid: Uint8Array): number {
    const number = this.directory.nextList++;
    const counts = { slotCount: 0, count: 0, openSlot: 0, isTouched: false };
    this.#summaries.set(number, { number, generation: this.#generation, ...counts });
    this.directory.centroidsGeneration = this.#generation;
    this.write(this.#lists.keys.centroid(number), centroid);
    return number;
  }

  /** The caller adds the vectors of the list to other lists. */
  dropList(number: number, { keys }: StoredList): void {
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

  /** @param value `undefined` deletes the row. */
  write(key: Uint8Array, value: Uint8Array | undefined): void {
    this.#writes.push(value === undefined ? { type: "delete", key } : { type: "put", key, value });
  }

  /** @param isByDocuments Whether writes of documents have caused the changes. */
  async finish(turns: Turns, isByDocuments: boolean): Promise<PackedWrite[]> {
    for (const [number, { added, deletedSlots }] of this.#changed) {
      const list = { ...this.#summaries.get(number)!, generation: this.#generation };
      this.#summaries.set(number, list);
      if (deletedSlots.length > 0) await this.#markDeleted(list, deletedSlots);
      if (added.length > 0) await this.#append(list, added);
      if (isByDocuments) {
        list.isTouched = true;
        this.directory.changeCount += added.length + deletedSlots.length;
      }
      await turns.wait();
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
    for (const part of partsOf(entries)) {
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
      if (bytes.length >= BLOCK_BYTES_MIN) list.openSlot = list.slotCount;
    }
  }
}

/** Each part but the last fills a block. */
function partsOf(entries: readonly ListEntry[]): ListEntry[][] {
  const parts: ListEntry[][] = [];
  let bytes = Infinity;
  for (const entry of entries) {
    if (bytes + bytesOfEntry(entry) > BLOCK_BYTES_MAX) {
      parts.push([]);
      bytes = 0;
    }
    parts.at(-1)!.push(entry);
    bytes += bytesOfEntry(entry);
  }
  return parts;
}
