/** Blocks of vectors with their ids and filter values, in the form that vector-rows.ts draws. */
import { readU32 } from "@kvs/codec/internal";
import type { ListEntry } from "./vector-rows.ts";

const COUNT_BYTES = 4;
/** Two ends for each vector. */
const ENDS_BYTES = 8;

/** A view of the bytes of a block. */
export class Block {
  readonly count: number;
  readonly byteCount: number;
  readonly records: Uint8Array;
  readonly labels: Labels;
  readonly #recordBytes: number;

  constructor(bytes: Uint8Array, recordBytes: number) {
    this.count = readU32(bytes, 0);
    this.byteCount = bytes.length;
    const recordsEnd = COUNT_BYTES + this.count * recordBytes;
    this.records = bytes.subarray(COUNT_BYTES, recordsEnd);
    this.labels = new Labels(bytes.subarray(recordsEnd), this.count);
    this.#recordBytes = recordBytes;
  }

  entryAt(at: number): ListEntry {
    return {
      idKey: this.labels.idKeyAt(at),
      record: this.records.subarray(at * this.#recordBytes, (at + 1) * this.#recordBytes),
      values: this.labels.valuesAt(at),
    };
  }
}

/** The part of a block that follows its records. */
export class Labels {
  readonly bytes: Uint8Array;
  readonly #count: number;

  constructor(bytes: Uint8Array, count: number) {
    this.bytes = bytes;
    this.#count = count;
  }

  /** For a reader that goes on after the block has left the cache. */
  copy(): Labels {
    return new Labels(this.bytes.slice(), this.#count);
  }

  idKeyAt(at: number): Uint8Array {
    return this.bytes.subarray(this.startOf(2 * at), this.startOf(2 * at + 1));
  }

  valuesAt(at: number): Uint8Array {
    return this.bytes.subarray(this.startOf(2 * at + 1), this.startOf(2 * at + 2));
  }

  /** Where a part begins in `bytes`. The id of vector `n` is part `2n`, and its values are the next. */
  startOf(part: number): number {
    return this.#count * ENDS_BYTES + (part === 0 ? 0 : readU32(this.bytes, 4 * (part - 1)));
  }
}

/** What an entry adds to a block. */
export function bytesOfEntry({ idKey, record, values }: ListEntry): number {
  return record.length + ENDS_BYTES + idKey.length + values.length;
}

export function encodeBlock(entries: readonly ListEntry[]): Uint8Array {
  const bytes = new Uint8Array(
    entries.reduce((sum, each) => sum + bytesOfEntry(each), COUNT_BYTES),
  );
  const view = new DataView(bytes.buffer);
  const recordBytes = entries[0]?.record.length ?? 0;
  const endsAt = COUNT_BYTES + entries.length * recordBytes;
  const partsAt = endsAt + entries.length * ENDS_BYTES;
  view.setUint32(0, entries.length, true);
  let end = 0;
  for (const [at, { idKey, record, values }] of entries.entries()) {
    bytes.set(record, COUNT_BYTES + at * recordBytes);
    bytes.set(idKey, partsAt + end);
    view.setUint32(endsAt + at * ENDS_BYTES, (end += idKey.length), true);
    if (values.length > 0) bytes.set(values, partsAt + end);
    view.setUint32(endsAt + at * ENDS_BYTES + 4, (end += values.length), true);
  }
  return bytes;
}

/**
 * One block with the vectors of several. It copies whole runs, for every list that a search does not find in the cache comes here.
 *
 * @param leftOut Positions among all vectors of the blocks, in ascending order.
 * @param roomFor May give the memory for the result.
 */
export function joinBlocks(
  blocks: readonly Block[],
  leftOut: readonly number[],
  recordBytes: number,
  roomFor?: (length: number) => Uint8Array | undefined,
): Uint8Array {
  const runs = runsOf(blocks, leftOut);
  let [count, partsBytes] = [0, 0];
  for (const { block, from, to } of runs) {
    count += to - from;
    partsBytes += block.labels.startOf(2 * to) - block.labels.startOf(2 * from);
  }
  const endsAt = COUNT_BYTES + count * recordBytes;
  const partsAt = endsAt + count * ENDS_BYTES;
  const bytes = roomFor?.(partsAt + partsBytes) ?? new Uint8Array(partsAt + partsBytes);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  view.setUint32(0, count, true);
  let [done, end] = [0, 0];
  for (const { block, from, to } of runs) {
    const { records, labels } = block;
    const [start, stop] = [labels.startOf(2 * from), labels.startOf(2 * to)];
    bytes.set(
      records.subarray(from * recordBytes, to * recordBytes),
      COUNT_BYTES + done * recordBytes,
    );
    bytes.set(labels.bytes.subarray(start, stop), partsAt + end);
    for (let part = 2 * from, at = endsAt + done * ENDS_BYTES; part < 2 * to; part++, at += 4)
      view.setUint32(at, end + labels.startOf(part + 1) - start, true);
    done += to - from;
    end += stop - start;
  }
  return bytes;
}

/** Consecutive vectors of one block. */
interface Run {
  readonly block: Block;
  readonly from: number;
  readonly to: number;
}

function runsOf(blocks: readonly Block[], leftOut: readonly number[]): Run[] {
  const runs: Run[] = [];
  let [first, next] = [0, 0];
  for (const block of blocks) {
    for (let from = 0; from < block.count;) {
      const to = Math.min((leftOut[next] ?? Infinity) - first, block.count);
      if (to > from) runs.push({ block, from, to });
      if (to < block.count) next++;
      from = to + 1;
    }
    first += block.count;
  }
  return runs;
}
