import { assert } from "@kvs/env/internal";
import { NO_PAGE, type PageId, PageView } from "@kvs/pager/internal";
import { Descent } from "./descent.ts";
import { LeafLinks } from "./leaf-links.ts";
import { type PageReader } from "./page-writer.ts";
import { BEHIND_ALL_VERSIONS, type Probe } from "./probe.ts";
import { hasKey, lowerBound } from "./search.ts";
import {
  INFO_OVERFLOW,
  INFO_TOMBSTONE,
  TREE_KEY_BYTES_MAX,
  cellValueAt,
  cellValueLength,
  copyKey,
  entryCount,
  entryInfo,
  leafVersion,
  nextPage,
} from "./tree-page.ts";
import { type TreeState } from "./tree-state.ts";

/**
 * What the cursor knows of its place.
 *
 * - `lost`: key and version alone.
 * - `forward`, `backward`: a descent is on its way to the next row on that side.
 * - `entering`: it goes on at the start of `#leaf`, unless the tree's structure has changed.
 * - `standing`: on `slot` of `#leaf`, unless anything in the tree has changed.
 */
type Mode = "lost" | "forward" | "backward" | "entering" | "standing";

/**
 * Iterates over the rows of a tree in either direction, and stays valid while the tree changes. It
 * remembers the key and version of its row, and seeks to them again after a change. A row that
 * exists throughout the iteration is visited exactly once. A row that is added or removed meanwhile
 * may or may not be visited.
 *
 * `next` and `previous` may throw `PageMiss` without moving. In that case, load the page and call
 * them again. Only one page at a time needs to be cached. The fields and views that describe the
 * current row are valid only in the current turn of the event loop.
 *
 * Cost: a step within an unchanged leaf takes a few array reads and a copy of the key. A step back
 * into the previous leaf descends from the root, because leaves have no links to the left.
 */
export class Cursor {
  /** A buffer that holds the current row's key in its first `keyBytes` bytes. */
  readonly key: Uint8Array = new Uint8Array(TREE_KEY_BYTES_MAX);
  keyBytes = 0;
  /** The current row's version. */
  version = 0;
  /** The leaf that holds the current row. `slot` is the row's index in that leaf. */
  readonly view: PageView = new PageView();
  slot = -1;
  readonly #tree: TreeState;
  readonly #pages: PageReader;
  readonly #descent: Descent;
  readonly #links = new LeafLinks();
  #mode: Mode = "lost";
  /** `changeVersion` while standing, `structureVersion` while entering. */
  #seen = -1;
  /** Whether a row with exactly the remembered key and version is still to come, going forward. */
  #includesPlace = true;
  #leaf: PageId = NO_PAGE;

  constructor(tree: TreeState, pages: PageReader) {
    this.#tree = tree;
    this.#pages = pages;
    this.#descent = new Descent(tree, pages);
  }

  /**
   * Positions the cursor just before the first row at or after the probe. `next` then moves to that
   * row, and `previous` to the row before it.
   */
  place(probe: Probe): void {
    this.key.set(probe.bytes.subarray(0, probe.length));
    this.keyBytes = probe.length;
    this.version = probe.version;
    this.#includesPlace = true;
    this.#mode = "lost";
  }

  /** Positions the cursor after the last row. */
  placeAtEnd(): void {
    this.key.fill(0xff); // no key is greater
    this.keyBytes = TREE_KEY_BYTES_MAX;
    this.version = BEHIND_ALL_VERSIONS;
    this.#includesPlace = true;
    this.#mode = "lost";
  }

  get isTombstone(): boolean {
    return (entryInfo(this.view, this.slot) & INFO_TOMBSTONE) !== 0;
  }

  /**
   * Whether the current row's value is stored outside the leaf, which then holds only a descriptor.
   */
  get isLong(): boolean {
    return (entryInfo(this.view, this.slot) & INFO_OVERFLOW) !== 0;
  }

  /**
   * Returns a view of the current row's value in the page, without copying it. For a long value, it
   * returns the descriptor.
   */
  valueView(): Uint8Array {
    const from = cellValueAt(this.view, this.slot);
    return this.view.u8.subarray(from, from + cellValueLength(this.view, this.slot));
  }

  /**
   * Moves to the next row, and returns whether there is one. At the end, the cursor does not move.
   *
   * @throws {PageMiss} If a page is not cached. {KvsError} `BTREE_DAMAGED_PAGE`.
   */
  next(): boolean {
    let slot = this.#nextSlot();
    while (slot >= entryCount(this.view)) {
      const next = nextPage(this.view);
      if (next === NO_PAGE) return this.#lose();
      this.#links.follow(next);
      this.#leaf = next;
      this.#mode = "entering"; // so that an empty leaf is passed once, however often a miss comes
      this.#seen = this.#tree.structureVersion;
      this.#pages.fetch(next, this.view);
      slot = 0;
    }
    this.#stand(slot);
    return true;
  }

  /**
   * Moves to the previous row, and returns whether there is one. At the start, the cursor does not
   * move.
   *
   * @throws {PageMiss} If a page is not cached.
   */
  previous(): boolean {
    if (this.#isStanding() && this.slot > 0) {
      this.#pages.fetch(this.#leaf, this.view);
      this.#stand(this.slot - 1);
      return true;
    }
    const descent = this.#descent;
    if (this.#mode !== "backward") this.#aim("backward");
    for (;;) {
      descent.reachBefore();
      this.#enter();
      const slot = lowerBound(this.view, descent.probe) - 1;
      if (slot >= 0) {
        this.#stand(slot);
        return true;
      }
      const { low, probe } = descent;
      if (!low.isFinite) return this.#lose();
      probe.set(low.bytes.slice(0, low.length), low.length, low.version); // the fence is reused
      descent.restart();
    }
  }

  /**
   * Moves forward to `slot` in the current leaf, for callers that read a whole leaf from `view`.
   * Call it in the same turn of the event loop in which the cursor reached its current row.
   */
  skipTo(slot: number): void {
    assert(this.#isStanding() && slot >= this.slot, "a cursor skips rows of its own leaf");
    if (slot > this.slot) this.#stand(slot);
  }

  #isStanding(): boolean {
    return this.#mode === "standing" && this.#seen === this.#tree.changeVersion;
  }

  /** Points `view` at the leaf where the next row may be, and says from which slot on. */
  #nextSlot(): number {
    if (this.#isStanding()) {
      this.#pages.fetch(this.#leaf, this.view);
      return this.slot + 1;
    }
    if (this.#mode === "entering" && this.#seen === this.#tree.structureVersion) {
      this.#pages.fetch(this.#leaf, this.view);
      return 0;
    }
    if (this.#mode !== "forward") this.#aim("forward");
    const { probe } = this.#descent;
    this.#descent.reach(0);
    this.#enter();
    const slot = lowerBound(this.view, probe);
    if (this.#includesPlace || slot >= entryCount(this.view)) return slot;
    const isPlace = leafVersion(this.view, slot) === probe.version;
    return isPlace && hasKey(this.view, slot, probe, false) ? slot + 1 : slot;
  }

  #enter(): void {
    this.#leaf = this.#descent.pageAt(0);
    this.#pages.fetch(this.#leaf, this.view);
  }

  #stand(slot: number): void {
    this.slot = slot;
    this.keyBytes = copyKey(this.view, slot, this.key);
    this.version = leafVersion(this.view, slot);
    this.#includesPlace = false;
    this.#mode = "standing";
    this.#seen = this.#tree.changeVersion;
  }

  /** Nothing further this way; the place stays, and what is current is void. */
  #lose(): false {
    this.#mode = "lost";
    return false;
  }

  #aim(mode: "forward" | "backward"): void {
    this.#mode = mode;
    this.#links.restart();
    this.#descent.probe.set(this.key, this.keyBytes, this.version);
    this.#descent.restart();
  }
}
