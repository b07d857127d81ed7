import { ByteWriter, concatBytes, digestOf } from "@kvs/codec/internal";
import { damagedIndex } from "./index-error.ts";
import type { IndexWrite } from "./index-rows.ts";
import type { Loader } from "./loader.ts";
import { STATISTICS_KEYS, decodeRow } from "./manifest.ts";
import { bytesOf } from "./term-key.ts";

/** Of a longer name, a key has so many bytes and a digest. */
const NAME_BYTES_MAX = 512;

/** Of one text field, over the documents that are not deleted. A field in which no document has a term has no row. */
export interface FieldStatistics {
  /** The documents that have a term in it. */
  readonly documentCount: number;
  readonly termCount: number;
}

const NONE: FieldStatistics = { documentCount: 0, termCount: 0 };

/** @param name A byte string, as everywhere in this file. */
export async function readStatistics(loader: Loader, name: string): Promise<FieldStatistics> {
  const row = await loader.load(statisticsKey(name));
  if (row === undefined) return NONE;
  return decodeRow(row, "the statistics of a field", (reader) => ({
    documentCount: reader.varint(),
    termCount: reader.varint(),
  }));
}

function statisticsKey(name: string): Uint8Array {
  const key = bytesOf(String.fromCharCode(STATISTICS_KEYS) + name.slice(0, NAME_BYTES_MAX));
  return name.length <= NAME_BYTES_MAX ? key : concatBytes([key, digestOf(bytesOf(name))]);
}

/** What some added and removed documents do to the statistics. */
export class StatisticsChange {
  readonly fields: Map<string, FieldStatistics> = new Map();

  add(name: string, documentCount: number, termCount: number): void {
    if (documentCount !== 0)
      this.fields.set(name, this.applied(name, { documentCount, termCount }));
  }

  applied(name: string, stored: FieldStatistics): FieldStatistics {
    const change = this.fields.get(name) ?? NONE;
    return {
      documentCount: stored.documentCount + change.documentCount,
      termCount: stored.termCount + change.termCount,
    };
  }

  async addWrites(loader: Loader, writes: IndexWrite[]): Promise<void> {
    const writer = new ByteWriter();
    for (const [name, change] of this.fields) {
      if (change.documentCount === 0 && change.termCount === 0) continue;
      const { documentCount, termCount } = this.applied(name, await readStatistics(loader, name));
      if (documentCount < 0 || termCount < documentCount) throw wrongStatistics();
      const key = statisticsKey(name);
      writer.varint(documentCount);
      writer.varint(termCount);
      const value = writer.take();
      writes.push(documentCount === 0 ? { type: "delete", key } : { type: "put", key, value });
      await loader.turns.wait();
    }
  }
}

export function wrongStatistics(): Error {
  return damagedIndex("has wrong statistics of a field");
}
