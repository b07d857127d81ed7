import { readU32 } from "@kvs/codec/internal";
import { assert, isKvsError } from "@kvs/env/internal";
import { NO_PAGE, PAGE_BYTES, type PageId, PageView, type Extent } from "@kvs/pager/internal";
import { Fence, commonPrefix } from "./fence.ts";
import {
  type Orphan,
  type OrphanList,
  extentOfOrphan,
  isOrphanList,
  pageOfOrphan,
  pieceBytesOfOrphan,
  pieceIdOfOrphan,
  readOrphanList,
} from "./orphan-list.ts";
import { OverflowReader, RunList } from "./overflow-reader.ts";
import { readOverflow } from "./overflow-value.ts";
import {
  type Position,
  checkPage,
  comparePositions,
  positionAt,
  positionsOf,
} from "./page-check.ts";
import { type PageReader } from "./page-writer.ts";
import { findPiece, isSharedPage } from "./shared-pages.ts";
import {
  INFO_OVERFLOW,
  INFO_TOMBSTONE,
  PREFIX_OFFSET,
  cellValueAt,
  cellValueLength,
  childAt,
  entryCount,
  entryInfo,
  nextPage,
  pageLevel,
  prefixLength,
  treeIdOf,
  usedBytes,
} from "./tree-page.ts";
import { type TreeState } from "./tree-state.ts";
import { type PiecePlace } from "./value-tail.ts";

/** Runs a synchronous function, and retries it after each page miss, like `Pager.attempt`. */
export type Attempt = <Result>(body: () => Result) => Promise<Result>;

/**
 * The kind of damage found in a tree.
 *
 * - `unreadable`: the page could not be read.
 * - `page`: the page's contents are invalid; see `checkPage`.
 * - `place`: the page belongs to another tree or level, or is reached twice.
 * - `fence`: an entry is outside the range between the separators around its page.
 * - `prefix`: the page's prefix is not the common prefix of those separators.
 * - `next`: the page does not link to the next page on its level.
 * - `value`: a long value cannot be read.
 */
export type TreeFault = "unreadable" | "page" | "place" | "fence" | "prefix" | "next" | "value";

/** A problem found in a tree, and the page that has it. */
export interface TreeFinding {
  readonly type: TreeFault;
  readonly page: PageId;
  readonly message: string;
}

/** The result of checking a whole tree. */
export interface TreeReport {
  /** The problems found, up to `FINDINGS_MAX`. Empty if the tree is intact. */
  readonly findings: readonly TreeFinding[];
  /** Every leaf and interior page, each parent before its children. */
  readonly pages: readonly PageId[];
  /** Every extent of overflow pages that a row owns, and every shared page. Each is listed once. */
  readonly runs: readonly Extent<PageId>[];
  readonly rows: number;
  readonly leaves: number;
  /** The number of levels in the tree, which is 1 if the root is a leaf. */
  readonly levels: number;
  /**
   * The number of bytes used by entries and cells in all leaves. Divide it by the total size of the
   * leaf pages to get the fill factor.
   */
  readonly leafBytes: number;
}

/** The number of findings after which a check stops. */
export const FINDINGS_MAX = 1000;

/**
 * Reads every page and long value of a tree, and reports any damage. The tree must not change
 * meanwhile. Memory: a few bytes per page, and one page per level.
 *
 * @throws The errors of `attempt`, except that an unreadable page is reported as a finding.
 */
export async function checkTree(
  tree: TreeState,
  pages: PageReader,
  attempt: Attempt,
): Promise<TreeReport> {
  const check = new TreeCheck(tree, pages, attempt);
  return check.run();
}

/** A page that is to be visited, and what its parent says of it. */
interface Visit {
  readonly id: PageId;
  /** -1 for the root, whose level nobody knows. */
  readonly level: number;
  readonly low: Fence;
  readonly high: Fence;
}

class TreeCheck {
  readonly #tree: TreeState;
  readonly #pages: PageReader;
  readonly #attempt: Attempt;
  readonly #findings: TreeFinding[] = [];
  readonly #reached: PageId[] = [];
  readonly #seen = new Set<PageId>();
  readonly #extents: Extent<PageId>[] = [];
  /** By level: the page visited last, and the one that it says comes next. */
  readonly #last = new Map<number, { readonly id: PageId; readonly next: PageId }>();
  /** The shared pages with pieces that no row has named so far: how many are left, and which were named. */
  readonly #sharedPages = new Map<PageId, { left: number; readonly named: number[] }>();
  /** The orphan lists of each space, with their leaves. */
  readonly #orphanLists = new Map<number, { readonly leaf: PageId; readonly list: OrphanList }[]>();
  #rows = 0;
  #leaves = 0;
  #levels = 0;
  #leafBytes = 0;

  constructor(tree: TreeState, pages: PageReader, attempt: Attempt) {
    this.#tree = tree;
    this.#pages = pages;
    this.#attempt = attempt;
  }

  async run(): Promise<TreeReport> {
    const { structureVersion, changeVersion } = this.#tree;
    const stack: Visit[] = [
      { id: this.#tree.rootId, level: -1, low: new Fence(), high: new Fence() },
    ];
    for (let visit = stack.pop(); visit !== undefined; visit = stack.pop()) {
      if (this.#findings.length >= FINDINGS_MAX) break;
      const page = await this.#read(visit.id);
      if (page !== undefined && this.#place(visit, page)) await this.#visit(visit, page, stack);
      else this.#loseBelow(visit.level);
    }
    for (const { id, next } of this.#last.values()) {
      if (next !== NO_PAGE)
        this.#find("next", id, `the page is the last of its level, but links to page ${next}`);
    }
    // A damaged tree may have lost the list that tells which orphans are already freed.
    if (this.#findings.length === 0) await this.#checkOrphans();
    for (const [id, { left }] of this.#sharedPages) {
      this.#find("value", id, `${left} value pieces in the page do not belong to any row`);
    }
    const isStill =
      structureVersion === this.#tree.structureVersion &&
      changeVersion === this.#tree.changeVersion;
    assert(isStill, "a tree does not change while it is checked");
    return {
      findings: this.#findings,
      pages: this.#reached,
      runs: this.#extents,
      rows: this.#rows,
      leaves: this.#leaves,
      levels: this.#levels,
      leafBytes: this.#leafBytes,
    };
  }

  /** What follows the pages seen so far is not known: a page of this level was left out. */
  #loseBelow(level: number): void {
    for (let below = 0; below <= level; below++) this.#last.delete(below);
  }

  #find(type: TreeFault, page: PageId, message: string): void {
    if (this.#findings.length < FINDINGS_MAX) this.#findings.push({ type, page, message });
  }

  /** A copy of the page, so that nothing is held while others are read. */
  async #read(id: PageId): Promise<PageView | undefined> {
    const copy = PageView.of(new Uint8Array(PAGE_BYTES));
    const view = new PageView();
    try {
      await this.#attempt(() => {
        this.#pages.fetch(id, view);
        copy.u8.set(view.u8.subarray(view.base, view.base + PAGE_BYTES));
      });
      return copy;
    } catch (error) {
      if (!isKvsError(error, "PAGER_CORRUPT_PAGE")) throw error;
      this.#find("unreadable", id, error.message);
      return undefined;
    }
  }

  /** Whether the page can be looked into. */
  #place(visit: Visit, page: PageView): boolean {
    const { id } = visit;
    if (!this.#reach(id)) return false;
    const faults = checkPage(page);
    for (const fault of faults) this.#find("page", id, fault);
    if (faults.length > 0) return false;
    if (treeIdOf(page) !== this.#tree.treeId) {
      this.#find("place", id, `the page belongs to tree ${treeIdOf(page)}`);
      return false;
    }
    const level = pageLevel(page);
    if (visit.level < 0) this.#levels = level + 1;
    else if (visit.level !== level) {
      this.#find(
        "place",
        id,
        `the page has level ${level}, but its parent has level ${visit.level + 1}`,
      );
      return false;
    }
    this.#reached.push(id);
    return true;
  }

  #reach(id: PageId): boolean {
    if (this.#seen.has(id)) {
      this.#find("place", id, "the page is referenced more than once");
      return false;
    }
    this.#seen.add(id);
    return true;
  }

  async #visit(visit: Visit, page: PageView, stack: Visit[]): Promise<void> {
    this.#checkNext(visit.id, page);
    this.#checkPrefix(visit, page);
    const positions = positionsOf(page);
    this.#checkFences(visit, positions);
    if (pageLevel(page) === 0) {
      this.#leaves++;
      this.#rows += positions.length;
      this.#leafBytes += usedBytes(page);
      await this.#checkValues(visit.id, page);
      return;
    }
    const fences = [visit.low, ...positions.map(fenceAt), visit.high];
    for (let slot = positions.length - 1; slot >= -1; slot--) {
      const low = fences[slot + 1]!;
      const high = fences[slot + 2]!;
      stack.push({ id: childAt(page, slot), level: pageLevel(page) - 1, low, high });
    }
  }

  #checkNext(id: PageId, page: PageView): void {
    const level = pageLevel(page);
    const last = this.#last.get(level);
    if (last !== undefined && last.next !== id) {
      this.#find(
        "next",
        last.id,
        `the page links to page ${last.next}, but the next page is ${id}`,
      );
    }
    this.#last.set(level, { id, next: nextPage(page) });
  }

  #checkPrefix(visit: Visit, page: PageView): void {
    const { id, low, high } = visit;
    const length = prefixLength(page);
    const common = commonPrefix(low, high);
    if (length !== common) {
      this.#find(
        "prefix",
        id,
        `the page's key prefix has ${length} bytes, but its fence keys share ${common}`,
      );
    }
    for (let at = 0; at < Math.min(length, common); at++) {
      if (page.u8[PREFIX_OFFSET + at] === low.bytes[at]) continue;
      this.#find("prefix", id, `byte ${at} of the page's key prefix does not match its fence keys`);
      return;
    }
  }

  #checkFences(visit: Visit, positions: readonly Position[]): void {
    const first = positions[0];
    const last = positions.at(-1);
    if (first === undefined || last === undefined) return;
    const { id, low, high } = visit;
    if (low.isFinite && comparePositions(first, positionOf(low)) < 0) {
      this.#find("fence", id, "the page's first entry sorts before its left separator key");
    }
    if (high.isFinite && comparePositions(last, positionOf(high)) >= 0) {
      this.#find("fence", id, "the page's last entry does not sort before its right separator key");
    }
  }

  async #checkValues(id: PageId, page: PageView): Promise<void> {
    for (let slot = 0; slot < entryCount(page); slot++) {
      const info = entryInfo(page, slot);
      if (isOrphanList(page, slot)) this.#noteOrphanList(id, page, slot);
      if ((info & INFO_OVERFLOW) === 0) continue;
      const from = cellValueAt(page, slot);
      const value = readOverflow(page.u8, from, from + cellValueLength(page, slot));
      try {
        const list = new RunList(this.#pages, value);
        const extents = await this.#attempt(() => list.read());
        this.#reachExtents(id, extents.slice(value.freedRuns));
        if (value.listedRuns > 0) this.#reachExtents(id, value.runs);
        if (value.tail !== undefined && value.tail.page !== NO_PAGE)
          await this.#reachPiece(id, value.tail);
        if ((info & INFO_TOMBSTONE) !== 0) continue;
        const reader = new OverflowReader(this.#pages, value, undefined);
        await this.#attempt(() => reader.readStored());
      } catch (error) {
        if (!isKvsError(error, "PAGER_CORRUPT_PAGE", "BTREE_DAMAGED_VALUE")) throw error;
        this.#find("value", id, `entry ${slot}: ${error.message}`);
      }
    }
  }

  #noteOrphanList(leaf: PageId, page: PageView, slot: number): void {
    const space = readU32(positionAt(page, slot).key, 0);
    const lists = this.#orphanLists.get(space) ?? [];
    this.#orphanLists.set(space, lists);
    lists.push({ leaf, list: readOrphanList(page, slot) });
  }

  /** Only the last list of a space tells which orphans its lists still own. */
  async #checkOrphans(): Promise<void> {
    for (const lists of this.#orphanLists.values()) {
      const { freedBelow } = lists.at(-1)!.list;
      for (const { leaf, list } of lists) {
        for (const orphan of list.orphans)
          if (pageOfOrphan(orphan) >= freedBelow) await this.#reachOrphan(leaf, orphan);
      }
    }
  }

  async #reachOrphan(owner: PageId, orphan: Orphan): Promise<void> {
    const extent = extentOfOrphan(orphan);
    if (extent !== undefined) return this.#reachExtents(owner, [extent]);
    const place = { page: pageOfOrphan(orphan), pieceId: pieceIdOfOrphan(orphan) };
    await this.#reachPiece(owner, place);
    const page = await this.#read(place.page);
    if (page === undefined) return;
    const slot = findPiece(page, place.pieceId);
    if (slot < 0 || cellValueLength(page, slot) !== pieceBytesOfOrphan(orphan))
      this.#find("value", owner, `an orphan list names a piece that page ${place.page} lacks`);
  }

  /** Notes that a row names a piece. Reading the value shows whether the piece exists. */
  async #reachPiece(owner: PageId, { page: id, pieceId }: PiecePlace): Promise<void> {
    const pieces = this.#sharedPages.get(id) ?? { left: 0, named: [] };
    if (pieces.named.length === 0) {
      if (this.#seen.has(id))
        return this.#find(
          "value",
          owner,
          `a value refers to a piece of page ${id} that is already in use`,
        );
      this.#reachExtents(owner, [{ first: id, count: 1 }]);
      pieces.left = await this.#countPieces(id);
      this.#sharedPages.set(id, pieces);
    }
    if (pieces.named.includes(pieceId)) {
      return this.#find(
        "value",
        owner,
        `a value refers to a piece of page ${id} that is already in use`,
      );
    }
    pieces.named.push(pieceId);
    if (--pieces.left <= 0) this.#sharedPages.delete(id);
  }

  /** Checks a shared page. Returns its number of pieces, or 0 if it is not sound. */
  async #countPieces(id: PageId): Promise<number> {
    const page = await this.#read(id);
    if (page === undefined) return 0;
    const faults = isSharedPage(page)
      ? checkPage(page)
      : ["a value refers to a piece of this page, but it is not a shared page"];
    for (const fault of faults) this.#find("page", id, fault);
    return faults.length === 0 ? entryCount(page) : 0;
  }

  #reachExtents(owner: PageId, extents: readonly Extent<PageId>[]): void {
    for (const extent of extents) {
      this.#extents.push(extent);
      for (let page = 0; page < extent.count; page++) {
        if (this.#reach((extent.first + page) as PageId)) continue;
        this.#find(
          "value",
          owner,
          `a value refers to page ${extent.first + page}, which is already in use`,
        );
      }
    }
  }
}

function fenceAt(position: Position): Fence {
  const fence = new Fence();
  fence.set(position.key, position.key.length, position.version);
  return fence;
}

function positionOf(fence: Fence): Position {
  return { key: fence.bytes.subarray(0, fence.length), version: fence.version };
}
