import { compareBytes } from "@kvs/codec";
import { PAGE_BYTES, type PageView } from "@kvs/pager";
import { bytesInPages, overflowPages, pieceLengthOf, readOverflow } from "./overflow-value.ts";
import { type Probe } from "./probe.ts";
import { lowerBound } from "./search.ts";
import {
  ENTRY_BYTES,
  INFO_OVERFLOW,
  INFO_TOMBSTONE,
  TREE_KEY_BYTES_MAX,
  cellLength,
  cellValueAt,
  cellValueLength,
  copyKey,
  entryCount,
  entryInfo,
  leafVersion,
} from "./tree-page.ts";
import { hasSameKey } from "./vacuum.ts";

/**
 * Called for each row that is needed only by readers of older versions.
 *
 * @param untilVersion Readers at this version or later do not need the row.
 * @param bytes The space that the row occupies in its leaf and in overflow pages.
 */
export type ReplacedRowListener = (untilVersion: number, bytes: number) => void;

/**
 * Internal to KVS. Finds the replaced versions and the tombstones in one tree. Pass the leaves to
 * `visit` from left to right.
 */
export class ReplacedRows {
  readonly #listener: ReplacedRowListener;
  readonly #droppedAt: ((key: Uint8Array) => number) | undefined;
  /** The last row of the leaf before, whose older versions may follow in the next. No key is as short as -1. */
  readonly #last = { key: new Uint8Array(TREE_KEY_BYTES_MAX), length: -1, version: 0 };
  readonly #key = new Uint8Array(TREE_KEY_BYTES_MAX);

  /** @param droppedAt Returns the version at which a key was dropped with others, or `Infinity`. */
  constructor(listener: ReplacedRowListener, droppedAt?: (key: Uint8Array) => number) {
    this.#listener = listener;
    this.#droppedAt = droppedAt;
  }

  /**
   * Reports the replaced versions and tombstones of a leaf to the listener.
   *
   * @param from Rows before this position are skipped, because they were already visited. A merge
   *   may have moved them into this leaf.
   */
  visit(leaf: PageView, from: Probe): void {
    const [first, count] = [lowerBound(leaf, from), entryCount(leaf)];
    for (let slot = first; slot < count; slot++) {
      if ((entryInfo(leaf, slot) & INFO_TOMBSTONE) !== 0)
        this.#listener(leafVersion(leaf, slot), ENTRY_BYTES + cellLength(leaf, slot));
      else if (slot === first && this.#hasLastKey(leaf, slot))
        this.#listener(this.#last.version, bytesOfRow(leaf, slot));
      else if (slot > first && hasSameKey(leaf, slot - 1, slot))
        this.#listener(leafVersion(leaf, slot - 1), bytesOfRow(leaf, slot));
      else this.#visitNewest(leaf, slot);
    }
    if (first === count) return;
    this.#last.length = copyKey(leaf, count - 1, this.#last.key);
    this.#last.version = leafVersion(leaf, count - 1);
  }

  #visitNewest(leaf: PageView, slot: number): void {
    if (this.#droppedAt === undefined) return;
    const version = this.#droppedAt(this.#key.subarray(0, copyKey(leaf, slot, this.#key)));
    if (version < Infinity) this.#listener(version, bytesOfRow(leaf, slot));
  }

  #hasLastKey(leaf: PageView, slot: number): boolean {
    const length = copyKey(leaf, slot, this.#key);
    if (length !== this.#last.length) return false;
    return compareBytes(this.#key.subarray(0, length), this.#last.key.subarray(0, length)) === 0;
  }
}

function bytesOfRow(leaf: PageView, slot: number): number {
  const inLeaf = ENTRY_BYTES + cellLength(leaf, slot);
  if ((entryInfo(leaf, slot) & INFO_OVERFLOW) === 0) return inLeaf;
  const at = cellValueAt(leaf, slot);
  const value = readOverflow(leaf.u8, at, at + cellValueLength(leaf, slot));
  return inLeaf + overflowPages(bytesInPages(value)) * PAGE_BYTES + pieceLengthOf(value);
}
