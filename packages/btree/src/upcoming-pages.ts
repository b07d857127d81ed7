import { isKvsError } from "@kvs/env/internal";
import { type Extent, NO_PAGE, type PageId, PageView, type Pager } from "@kvs/pager/internal";
import { type OverflowValue, viewOverflow } from "./overflow-value.ts";
import { NEWEST_VERSION, type Probe } from "./probe.ts";
import { findChild, hasKey, lowerBound } from "./search.ts";
import {
  INFO_OVERFLOW,
  INFO_TOMBSTONE,
  cellValueAt,
  cellValueLength,
  childAt,
  entryCount,
  entryInfo,
  leafVersion,
  pageLevel,
} from "./tree-page.ts";
import { type TreeState } from "./tree-state.ts";
import { hasSameKey } from "./vacuum.ts";

/**
 * Which pages of long values a reader needs: none, the shared pages with the tails of all
 * versions, or all pages of the versions that it sees.
 */
export type ValuePages = "none" | "tails" | "visible";

/** The rows between two positions. A missing position leaves that end open. */
export interface UpcomingRange {
  readonly low: Probe | undefined;
  readonly high: Probe | undefined;
  readonly isReverse?: boolean;
  readonly values: ValuePages;
}

/**
 * Internal to KVS. Turns the keys, ranges and long values that a reader will visit into a forecast
 * for `Pager.readAhead`. Use it within one turn of the event loop.
 *
 * It looks only at cached pages. Where a page is missing, it lists that page, and the reader's next
 * forecast finds the pages below it. It throws nothing for a damaged page, which the reader reports
 * if it gets there.
 */
export class UpcomingPages {
  readonly pages: PageId[] = [];
  readonly #pager: Pick<Pager, "peek">;
  readonly #version: number;
  readonly #view = new PageView();
  /** The pages that may still be listed. */
  #room: number;
  /** The pages of the latest cached leaf with its values: the estimate for a missing leaf. */
  #pagesPerLeaf = 1;

  /** @param version The version at which the reader reads. Default: the newest. */
  constructor(pager: Pick<Pager, "peek">, pagesMax: number, version: number = NEWEST_VERSION) {
    this.#pager = pager;
    this.#room = pagesMax;
    this.#version = version;
  }

  get isFull(): boolean {
    return this.#room <= 0;
  }

  /** Adds the leaf of the probe's key, or the missing page on the path to it. */
  addKey(tree: TreeState, probe: Probe, values: ValuePages): void {
    const view = this.#view;
    let id = tree.rootId;
    let level = Infinity;
    while (level > 0 && this.#pager.peek(id, view) && pageLevel(view) < level) {
      level = pageLevel(view);
      if (level > 0) id = childAt(view, findChild(view, probe));
    }
    this.#add(id);
    if (level > 0 || values === "none") return;
    let slot = lowerBound(view, probe);
    while (slot < entryCount(view) && hasKey(view, slot, probe, false))
      this.#addRow(view, slot++, values);
  }

  /** Adds the leaves of a range in the order of the scan, which it takes from their parents. */
  addRange(tree: TreeState, range: UpcomingRange): void {
    this.#addSubtree(tree.rootId, Infinity, range);
  }

  /** Adds the pages of a long value. If its extents are in a list, it adds the list's pages. */
  addValue({ runs, tail }: OverflowValue): void {
    for (const extent of runs) this.addExtent(extent);
    if (tail !== undefined) this.#add(tail.page);
  }

  addExtent({ first, count }: Extent<PageId>): void {
    for (let at = 0; at < count && !this.isFull; at++) this.#add((first + at) as PageId);
  }

  /**
   * @param above The parent's level.
   * @param range Has only the positions that lie in this subtree, because a search in a page does
   *   not compare the page's prefix.
   */
  #addSubtree(id: PageId, above: number, range: UpcomingRange): void {
    const view = new PageView();
    if (!this.#pager.peek(id, view) || pageLevel(view) >= above) {
      this.#add(id);
      // A missing interior page has more leaves than a forecast takes.
      this.#room -= above === 1 ? this.#pagesPerLeaf - 1 : Infinity;
      return;
    }
    const level = pageLevel(view);
    if (level === 0) return this.#addLeaf(id, view, range);
    const { low, high, isReverse } = range;
    const first = low === undefined ? -1 : findChild(view, low);
    const last = high === undefined ? entryCount(view) - 1 : findChild(view, high);
    for (let step = 0; step <= last - first && !this.isFull; step++) {
      const slot = isReverse === true ? last - step : first + step;
      this.#addSubtree(childAt(view, slot), level, {
        ...range,
        low: slot === first ? low : undefined,
        high: slot === last ? high : undefined,
      });
    }
  }

  #addLeaf(id: PageId, view: PageView, { low, high, isReverse, values }: UpcomingRange): void {
    this.#add(id);
    if (values === "none") return;
    const from = low === undefined ? 0 : lowerBound(view, low);
    const to = high === undefined ? entryCount(view) : lowerBound(view, high);
    const room = this.#room;
    for (let step = 0; step < to - from && !this.isFull; step++)
      this.#addRow(view, isReverse === true ? to - 1 - step : from + step, values);
    if (to > from) this.#pagesPerLeaf = 1 + ((room - this.#room) * entryCount(view)) / (to - from);
  }

  #addRow(view: PageView, slot: number, values: ValuePages): void {
    if ((entryInfo(view, slot) & (INFO_OVERFLOW | INFO_TOMBSTONE)) !== INFO_OVERFLOW) return;
    if (values === "visible" && !this.#isVisible(view, slot)) return;
    const from = cellValueAt(view, slot);
    try {
      const value = viewOverflow(view.u8, from, from + cellValueLength(view, slot));
      if (values === "visible") this.addValue(value);
      else this.#add(value.tail?.page ?? NO_PAGE);
    } catch (error) {
      if (!isKvsError(error, "BTREE_DAMAGED_VALUE")) throw error;
    }
  }

  #isVisible(view: PageView, slot: number): boolean {
    if (leafVersion(view, slot) > this.#version) return false;
    const hasNewer = slot > 0 && hasSameKey(view, slot - 1, slot);
    return !hasNewer || leafVersion(view, slot - 1) > this.#version;
  }

  #add(id: PageId): void {
    if (id === NO_PAGE || this.isFull) return;
    this.pages.push(id);
    this.#room--;
  }
}
