/**
 * The rows of one vector field in the space of its index. `F` is 1 more than the number of the field.
 *
 *   F 00                        the directory: all lists with their counts, and the measured recall
 *   F 01                        a measurement of recall that is under way
 *   F 02 list (4)               the centroid of a list, as a record
 *   F 03 list (4) 00            the slots of the list whose vectors are deleted
 *   F 03 list (4) 01 slot (4)   a block: the vectors from that slot on
 *   F 04 id key                 the list and the slot of a document's vector
 *
 *   a block    count (4) │ records │ for each vector, where its id and its filter values end (4 + 4) │ ids and values
 *
 * 1. A record is a vector as `@kvs/vector` quantizes it. It does not depend on its list, so it moves without its document.
 * 2. The slots of a list count from 0, and are filled once. A delete only marks its slot, since rewriting the block would
 *    write twenty vectors for one. A list with many deleted slots is replaced.
 * 3. The centroid of a list never changes, and the number of a list is never used again.
 *
 * Format: docs/formats/vector-index.md.
 */
import { ByteReader, ByteWriter } from "@kvs/codec";
import type { PackedRange } from "../packed/packing.ts";

export interface Directory {
  /** The number of the next new list. */
  nextList: number;
  /** The generation that last added or removed a list. */
  centroidsGeneration: number;
  /** How many vectors the build expects, while it has not reached the last document; otherwise 0. */
  expectedCount: number;
  /** Vectors added and removed since the latest measurement began. */
  changeCount: number;
  /** Absent in a small index, and until the first measurement has ended. Searches then read all lists. */
  effort: Effort | undefined;
  /** In the order of their numbers. */
  lists: ListSummary[];
}

/** What a measurement has found. */
export interface Effort {
  /** The size of the index when the measurement began. */
  readonly vectorCount: number;
  readonly listCount: number;
  /** How many lists a search reads for 10 results, and for 100. */
  readonly listsFor10: number;
  readonly listsFor100: number;
  /** The share of the sample's 10 nearest neighbors that `listsFor10` lists held. */
  readonly recall: number;
}

export interface ListSummary {
  readonly number: number;
  /** The generation that last changed the vectors of the list. With the number, it names the content of the list in the cache. */
  generation: number;
  slotCount: number;
  /** The slots that are not deleted. */
  count: number;
  /** The first slot of the block that further vectors join. It equals `slotCount` if they begin a new block. */
  openSlot: number;
  /** The first slot of the short blocks at the end of the list, and how many of them no vector joins any more. */
  shortSlot: number;
  shortCount: number;
  /** Whether a write of documents has changed the list since it was made. */
  isTouched: boolean;
}

/** One vector in a list. */
export interface ListEntry {
  readonly idKey: Uint8Array;
  readonly record: Uint8Array;
  /** As filter-values.ts has them. */
  readonly values: Uint8Array;
}

export interface Place {
  readonly list: number;
  readonly slot: number;
}

const Row = { DIRECTORY: 0, MEASUREMENT: 1, CENTROID: 2, LIST: 3, PLACE: 4 } as const;
const DELETED_KEY_BYTES = 7;

/** The keys of one field. */
export class FieldKeys {
  readonly directory: Uint8Array;
  readonly measurement: Uint8Array;
  readonly centroids: PackedRange;
  readonly lists: PackedRange;
  readonly places: PackedRange;
  readonly #prefix: number;

  constructor(fieldNumber: number) {
    const prefix = 1 + fieldNumber;
    const all = (row: number): PackedRange => ({
      gte: Uint8Array.of(prefix, row),
      lt: Uint8Array.of(prefix, row + 1),
    });
    this.#prefix = prefix;
    this.directory = Uint8Array.of(prefix, Row.DIRECTORY);
    this.measurement = Uint8Array.of(prefix, Row.MEASUREMENT);
    this.centroids = all(Row.CENTROID);
    this.lists = all(Row.LIST);
    this.places = all(Row.PLACE);
  }

  centroid(list: number): Uint8Array {
    return Uint8Array.of(this.#prefix, Row.CENTROID, ...bigEndian(list));
  }

  /** The deleted slots and the blocks of a list. */
  list(list: number): PackedRange {
    return { gte: this.deleted(list), lt: this.deleted(list + 1) };
  }

  deleted(list: number): Uint8Array {
    return Uint8Array.of(this.#prefix, Row.LIST, ...bigEndian(list), 0);
  }

  block(list: number, slot: number): Uint8Array {
    return Uint8Array.of(this.#prefix, Row.LIST, ...bigEndian(list), 1, ...bigEndian(slot));
  }

  place(idKey: Uint8Array): Uint8Array {
    const key = new Uint8Array(2 + idKey.length);
    key[0] = this.#prefix;
    key[1] = Row.PLACE;
    key.set(idKey, 2);
    return key;
  }
}

/** Tells the two kinds of rows of a list apart. */
export function isBlockKey(key: Uint8Array): boolean {
  return key.length > DELETED_KEY_BYTES;
}

function bigEndian(number: number): number[] {
  return [number >>> 24, (number >>> 16) & 0xff, (number >>> 8) & 0xff, number & 0xff];
}

export function vectorCountOf({ lists }: Directory): number {
  return lists.reduce((sum, { count }) => sum + count, 0);
}

export function encodeDirectory(directory: Directory): Uint8Array {
  const { nextList, centroidsGeneration, expectedCount, changeCount, effort, lists } = directory;
  const writer = new ByteWriter();
  for (const number of [nextList, centroidsGeneration, expectedCount, changeCount])
    writer.varint(number);
  writer.varint(effort?.vectorCount ?? 0);
  if (effort !== undefined) {
    for (const number of [effort.listCount, effort.listsFor10, effort.listsFor100])
      writer.varint(number);
    writer.f64(effort.recall);
  }
  for (const list of lists) {
    writer.varint(list.number);
    writer.varint(list.generation);
    writer.varint(list.slotCount);
    writer.varint(list.count);
    writer.varint(list.openSlot);
    writer.varint(list.shortSlot);
    writer.varint(list.shortCount);
    writer.u8(Number(list.isTouched));
  }
  return writer.toBytes();
}

/** @param bytes `undefined` for a field without rows. */
export function decodeDirectory(bytes: Uint8Array | undefined): Directory {
  const reader = new ByteReader(bytes ?? new Uint8Array(5));
  const directory: Directory = {
    nextList: reader.varint(),
    centroidsGeneration: reader.varint(),
    expectedCount: reader.varint(),
    changeCount: reader.varint(),
    effort: readEffort(reader),
    lists: [],
  };
  while (reader.remaining > 0) {
    directory.lists.push({
      number: reader.varint(),
      generation: reader.varint(),
      slotCount: reader.varint(),
      count: reader.varint(),
      openSlot: reader.varint(),
      shortSlot: reader.varint(),
      shortCount: reader.varint(),
      isTouched: reader.u8() !== 0,
    });
  }
  return directory;
}

function readEffort(reader: ByteReader): Effort | undefined {
  const vectorCount = reader.varint();
  if (vectorCount === 0) return undefined;
  return {
    vectorCount,
    listCount: reader.varint(),
    listsFor10: reader.varint(),
    listsFor100: reader.varint(),
    recall: reader.f64(),
  };
}

/** The form of deleted slots, and of a place. */
export function encodeNumbers(numbers: readonly number[]): Uint8Array {
  const writer = new ByteWriter({ initialBytes: 8 });
  for (const number of numbers) writer.varint(number);
  return writer.toBytes();
}

export function decodeNumbers(bytes: Uint8Array): number[] {
  const numbers: number[] = [];
  for (const reader = new ByteReader(bytes); reader.remaining > 0;) numbers.push(reader.varint());
  return numbers;
}

export function decodePlace(bytes: Uint8Array): Place {
  const reader = new ByteReader(bytes);
  return { list: reader.varint(), slot: reader.varint() };
}
