/**
 * Finds the records of a file that a capped collection has evicted. They are missing as new records are, but storing them again
 * would evict later ones: a log of 1 to 5 in a collection of three would end as 5, 1, 2.
 *
 * The rule: of the records before the first one that is stored, only the last are stored, as far as they fit without an eviction.
 * A collection that has evicted them is full, and takes none. One that has never had them takes them while it has room.
 */
import { type AnyDocument, memberOf, toJson, toPlain, utf8Length } from "@kvs/codec/internal";

/** The most bytes by which a value is longer in BSON, which a capped collection counts, than in JSON. */
const VALUE_BYTES_MAX = 20;

export interface CappedTarget {
  readonly options: { readonly size?: number; readonly max?: number };
  /** The results of a pipeline. Without it, a capped collection is taken to be full. */
  aggregate?(pipeline: readonly object[]): Promise<readonly object[]>;
}

/** How much some documents take, or how much room is left for them. */
interface Amount {
  count: number;
  bytes: number;
}

/** The records that stand before the first stored one. All are added, and then they are asked for in the same order. */
export class EvictedRecords {
  readonly #left: Amount = { count: 0, bytes: 0 };
  readonly #room: Amount = { count: 0, bytes: 0 };

  add(document: object): void {
    this.#left.count++;
    this.#left.bytes += bytesAtMost(document);
  }

  /** Call it once a stored record follows those that were added. It reads the whole collection, unless none was added. */
  async measure(target: CappedTarget): Promise<void> {
    if (this.#left.count === 0 || target.aggregate === undefined) return;
    const [used = {}] = await target.aggregate([
      { $group: { _id: null, count: { $sum: 1 }, bytes: { $sum: { $bsonSize: "$$ROOT" } } } },
    ]);
    const sumOf = (name: string): number =>
      Number(toPlain(memberOf(used as AnyDocument, name) ?? 0));
    const { size = Infinity, max = Infinity } = target.options;
    this.#room.count = max - sumOf("count");
    this.#room.bytes = size - sumOf("bytes");
  }

  /** Whether the next record is to be left out. After the first `false`, every answer is `false`. */
  takeNext(document: object): boolean {
    const [left, room] = [this.#left, this.#room];
    if (left.count === 0 || (left.count <= room.count && left.bytes <= room.bytes)) return false;
    left.count--;
    left.bytes -= bytesAtMost(document);
    return true;
  }
}

function bytesAtMost(document: object): number {
  const json = toJson(document);
  return utf8Length(json) + VALUE_BYTES_MAX * (json.match(/[,[{]/g)?.length ?? 0);
}
