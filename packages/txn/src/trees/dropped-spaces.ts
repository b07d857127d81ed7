/**
 * The spaces that were dropped, and whose rows may still be in the main tree. A drop is a logical
 * change that all copies of a store share. Freeing its pages is a local matter, like a vacuum.
 *
 *   live ──batch with a marker, at T──▶ hidden ──horizon ≥ T──▶ being freed ──marker removed──▶ gone
 *
 * 1. The marker (space-drop.ts) is an ordinary row of an ordinary batch. Replication, the commit
 *    stream, hot copies, redo and undo therefore carry it without knowing it.
 * 2. A read at T or later finds no row in the space, whatever the tree still holds. An earlier read
 *    finds all of them. So copies agree at each timestamp, however far each one has freed.
 * 3. Freeing begins only when the horizon has reached T. Then rule 2 keeps every reader away from
 *    the rows, and the drop precedes the freeing in the log.
 * 4. Each step of freeing leaves a valid tree without leaked pages (`PrefixRemoval`), and is never
 *    undone. The marker is removed after the last row, so a store that crashed starts over.
 * 5. Each store removes its marker itself, outside of any batch. Digests leave out the catalog tree.
 * 6. The caller never writes to a space again after its drop. Such a row would be kept only by a
 *    store that has finished freeing. Until then it is discarded, because a row among the space's
 *    orphan lists would make the store free pages twice.
 */
import { compareBytes } from "@kvs/codec";
import { type BatchReader, MAIN_TREE } from "../base/batch-format.ts";
import { SPACE_PREFIX_BYTES, spaceEnd, spaceOfKey, spacePrefix } from "../base/space-drop.ts";
import { type Timestamp } from "../base/timestamp.ts";
import { prefixOf } from "../log/row-counts.ts";
import { type ScanRange } from "./scan.ts";

const LAST_SPACE = 0xffff_ffff;

export class DroppedSpaces {
  /** Called after a drop was added. It must not use the store. */
  onAdded: ((space: number) => void) | undefined;
  /** The timestamp of each space's first drop. */
  readonly #timestamps = new Map<number, Timestamp>();

  get count(): number {
    return this.#timestamps.size;
  }

  /** Call it for each committed marker, before its batch is published. */
  add(space: number, timestamp: Timestamp): void {
    this.#timestamps.set(space, Math.min(timestamp, this.#timestamps.get(space) ?? Infinity));
    this.onAdded?.(space);
  }

  /** Call it once the tree has no row of the space. */
  remove(space: number): void {
    this.#timestamps.delete(space);
  }

  /** Returns the spaces that were dropped at or before a timestamp. */
  droppedBy(timestamp: Timestamp): number[] {
    return [...this.#timestamps].flatMap(([space, at]) => (at <= timestamp ? space : []));
  }

  /** Returns when the space of a key of the main tree was dropped, or `Infinity`. */
  timestampOf(key: Uint8Array): Timestamp {
    if (key.length < SPACE_PREFIX_BYTES) return Infinity;
    return this.#timestamps.get(spaceOfKey(key)) ?? Infinity;
  }

  /** Rule 6. Whether the current mutation of a batch writes to a dropped space. */
  discards(row: BatchReader): boolean {
    if (this.#timestamps.size === 0 || row.tree !== MAIN_TREE) return false;
    const { bytes, keyFrom, keyTo } = row;
    const hasSpace = keyTo - keyFrom >= SPACE_PREFIX_BYTES;
    return hasSpace && this.#timestamps.has(prefixOf(bytes, keyFrom, keyTo));
  }

  /**
   * Returns the parts of a range that lie outside the spaces that are hidden at a timestamp, in the
   * order of the scan. Returns `undefined` if no such space overlaps the range.
   */
  visibleParts(range: ScanRange, timestamp: Timestamp): ScanRange[] | undefined {
    const hidden = this.#hiddenIn(range, timestamp);
    if (hidden.length === 0) return undefined;
    const parts: ScanRange[] = [];
    let rest: ScanRange | undefined = range;
    for (const space of hidden) {
      parts.push({ ...rest!, lt: spacePrefix(space) });
      const end = spaceEnd(space);
      rest = end && { ...range, gte: end };
    }
    if (rest !== undefined) parts.push(rest);
    return range.reverse === true ? parts.toReversed() : parts;
  }

  /** The hidden spaces that end after the range's `gte` and begin before its `lt`, in order. */
  #hiddenIn({ gt, gte = gt, lt, lte }: ScanRange, timestamp: Timestamp): number[] {
    const upper = lt ?? lte;
    const first = gte === undefined ? 0 : spaceOfKey(gte);
    const last = upper === undefined ? LAST_SPACE : spaceOfKey(upper);
    // Most ranges lie in one space, and must not pay for each drop within a long history.
    const candidates = last - first <= 1 ? new Set([first, last]) : this.#timestamps.keys();
    const isHidden = (space: number): boolean =>
      space >= first &&
      space <= last &&
      (this.#timestamps.get(space) ?? Infinity) <= timestamp &&
      (lt === undefined || compareBytes(spacePrefix(space), lt) < 0);
    return [...candidates].filter(isHidden).toSorted((one, other) => one - other);
  }
}
