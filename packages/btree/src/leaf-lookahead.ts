import { NO_PAGE, PAGE_BYTES, type PageId, PageView, type Pager } from "@kvs/pager";
import { type Descent } from "./descent.ts";
import { Probe } from "./probe.ts";
import { touchLeaf } from "./search.ts";
import {
  LEVEL_MAX,
  entryCount,
  entryWord,
  pageLevel,
  prefixLength,
  treeIdOf,
} from "./tree-page.ts";
import { type TreeState, childOf } from "./tree-state.ts";

/** Rows of a group. The headers of all pages compete for one set of the processor's first cache. */
export const LOOKAHEAD_ROWS = 16;
/** Words of a cache line. */
const LINE_WORDS = 16;
const PAGE_WORD_MASK: number = (PAGE_BYTES >>> 2) - 1;

/**
 * Finds the leaves of a group of rows before they are inserted, and reads the cache lines that the inserts will need.
 * In a large tree an insert waits for memory three times: for the leaf's entries, for the key's cell, and for the cell
 * that it replaces. A loop that does nothing but read has many such reads under way at once. So each step is taken for
 * all rows before the next begins. Hot, as search.ts.
 *
 * 1. It loads no page and throws nothing. Missing and damaged pages are left to the inserts.
 * 2. A leaf that was found holds as long as the tree's `structureVersion`, as the way of a `Descent` does.
 *
 * A batch of random keys takes 0.9 of the processor time this way. The gain depends on each insert starting at the leaf that
 * was found: only touching the leaves, and then descending again, was slower than not looking ahead.
 */
export class LeafLookahead {
  readonly #pages: Pick<Pager, "peek">;
  readonly #rows: readonly Row[] = Array.from({ length: LOOKAHEAD_ROWS }, () => new Row());
  #count = 0;
  #taken = 0;
  /** In which the leaves were found. */
  #tree: TreeState | undefined;
  #structure = -1;
  #rootLevel = 0;

  constructor(pages: Pick<Pager, "peek">) {
    this.#pages = pages;
  }

  /** Begins a new group. */
  clear(): void {
    this.#count = 0;
    this.#taken = 0;
    this.#tree = undefined;
  }

  /** Adds a row whose key is the bytes [from, to), up to `LOOKAHEAD_ROWS`. */
  add(bytes: Uint8Array, from: number, to: number, version: number): void {
    this.#rows[this.#count++]!.probe.setRange(bytes, from, to, version);
  }

  /**
   * Looks ahead for the rows that were added.
   *
   * @returns Whether that is likely to pay: the tree has three levels or more, and most rows of a full group have a
   *   resident leaf of their own.
   */
  find(tree: TreeState): boolean {
    const rows = this.#rows;
    const root = rows[0]!.view;
    if (!this.#pages.peek(tree.rootId, root) || pageLevel(root) > LEVEL_MAX) return false;
    this.#rootLevel = pageLevel(root);
    for (let at = 0; at < this.#count; at++) rows[at]!.page = tree.rootId;
    for (let level = this.#rootLevel; level > 0; level--) {
      if (!this.#reach(tree, level)) return false;
      this.#descend(tree);
    }
    this.#tree = tree;
    this.#structure = tree.structureVersion;
    if (this.#rootLevel < 2 || !this.#isScattered() || !this.#reach(tree, 0)) return false;
    for (let at = 0; at < this.#count; at++) touchLeaf(rows[at]!.view, rows[at]!.probe);
    for (let at = 0; at < this.#count; at++) rows[at]!.findCells();
    for (let at = 0; at < this.#count; at++) rows[at]!.touchCells();
    return true;
  }

  /** Puts the descent for the next row of the group at its leaf, if that is known. Call it once for each row, in order. */
  lead(descent: Descent): void {
    if (this.#taken === this.#count) return;
    const { page } = this.#rows[this.#taken++]!;
    const { tree } = descent;
    if (tree !== this.#tree || tree.structureVersion !== this.#structure) return;
    descent.skipTo(page, this.#rootLevel);
  }

  /** Points each row's view at its page. False unless all are resident pages of this tree and level. */
  #reach(tree: TreeState, level: number): boolean {
    const rows = this.#rows;
    for (let at = 0; at < this.#count; at++) {
      if (!this.#pages.peek(rows[at]!.page, rows[at]!.view)) return false;
    }
    for (let at = 0; at < this.#count; at++) {
      const { view } = rows[at]!;
      if (pageLevel(view) !== level || treeIdOf(view) !== tree.treeId) return false;
    }
    return true;
  }

  #descend(tree: TreeState): void {
    for (let at = 0; at < this.#count; at++) {
      const row = this.#rows[at]!;
      row.page = childOf(tree, row.page, row.view, row.probe);
    }
  }

  #isScattered(): boolean {
    const rows = this.#rows;
    let leaves = 1;
    for (let at = 1; at < this.#count; at++) if (rows[at]!.page !== rows[at - 1]!.page) leaves++;
    return 2 * leaves > LOOKAHEAD_ROWS;
  }
}

/** A row on its way down. */
class Row {
  readonly probe: Probe = new Probe();
  readonly view: PageView = new PageView();
  page: PageId = NO_PAGE;
  /** Words of two entries: the key's newest version, and the one before the row that is likely to be replaced. */
  #own = 0;
  #kept = 0;

  /** Guesses by heads alone what `TreeWriter.insert` will look at. */
  findCells(): void {
    const { view } = this;
    const { u32 } = view;
    const head = this.probe.headFrom(prefixLength(view));
    const first = entryWord(view, 0);
    const count = entryCount(view);
    let own = first;
    for (let left = count; left > 1;) {
      const half = left >>> 1;
      own += (2 * half) & -Number(u32[own + 2 * half - 2]! < head);
      left -= half;
    }
    this.#own = own;
    this.#kept = own;
    if (u32[own + 2] === head) return;
    for (let word = first; word < first + 2 * count - 2; word += 2) {
      if (u32[word] !== u32[word + 2]) continue;
      this.#kept = word;
      return;
    }
  }

  touchCells(): void {
    const { u32, base } = this.view;
    const words = base >>> 2;
    const own = u32[this.#own + 1]! >>> 2;
    const kept = u32[this.#kept + 1]! >>> 2;
    const gone = u32[this.#kept + 3]! >>> 2;
    this.probe.touched =
      (u32[words + (own & PAGE_WORD_MASK)]! ^
        u32[words + (kept & PAGE_WORD_MASK)]! ^
        u32[words + (gone & PAGE_WORD_MASK)]! ^
        u32[words + ((gone + LINE_WORDS) & PAGE_WORD_MASK)]!) &
      1;
  }
}
