import { assert } from "@kvs/env/internal";
import { type Frame, type PageId, PageView } from "@kvs/pager";
import { damagedPage } from "./btree-error.ts";
import { Fence } from "./fence.ts";
import { type PageReader } from "./page-writer.ts";
import { Probe } from "./probe.ts";
import { findChild, findChildBefore, touchLeaf } from "./search.ts";
import {
  INFO_VERSION,
  LEVEL_MAX,
  childAt,
  copyKey,
  entryCount,
  entryInfo,
  pageLevel,
  separatorVersion,
  treeIdOf,
} from "./tree-page.ts";
import { type TreeState } from "./tree-state.ts";

/**
 * A search from the root down to the page that a probe belongs to. After a page miss, the next
 * attempt resumes where the last one stopped, unless a split or merge happened in between. Only one
 * page of the path therefore needs to be cached at a time, however small the cache is.
 */
export class Descent {
  readonly probe: Probe = new Probe();
  /**
   * The lower bound of the keys in the page that the search reached; `high` is the upper bound.
   * Only `reachWithFences` and `reachBefore` update them.
   */
  readonly low: Fence = new Fence();
  readonly high: Fence = new Fence();
  /**
   * A view of the page that the search reached. Valid only in the current turn of the event loop.
   */
  readonly view: PageView = new PageView();
  /**
   * Whether the upper bound of the page that the search reached has a version. Only then can the
   * versions of a key continue in the next page.
   */
  endsWithinKey = false;
  readonly tree: TreeState;
  readonly #pages: PageReader;
  /** Page ids by level, from the root's down to `#level`. */
  readonly #path: Uint32Array = new Uint32Array(LEVEL_MAX + 1);
  readonly #key: Uint8Array;
  #structure = -1;
  #rootLevel = -1;
  /** Level of the page to look at next, -1 before the root was seen. */
  #level = -1;

  constructor(tree: TreeState, pages: PageReader) {
    this.tree = tree;
    this.#pages = pages;
    this.#key = new Uint8Array(this.low.bytes.length);
  }

  /**
   * Makes the next search start at the root. Call it after changing `probe`, and before switching
   * to a different `reach` method.
   */
  restart(): void {
    this.#structure = -1;
  }

  /**
   * Descends to the page at `level` that the probe belongs to, and points `view` at that page.
   *
   * @param level From 0 for the leaf up to the root's level.
   * @throws {PageMiss} If a page is not cached; the next call resumes from that page. {KvsError}
   *   `BTREE_DAMAGED_PAGE`.
   */
  reach(level: number): Frame {
    return this.#reach(level, false, false);
  }

  /** Descends like `reach`, and also sets `low` and `high` to the bounds of the page reached. */
  reachWithFences(level: number): Frame {
    return this.#reach(level, true, false);
  }

  /**
   * Descends to the page at `level` that holds the last entry before the probe, and sets `low` and
   * `high`. If that page is empty, search again before `low`. With a page's low fence as the probe,
   * this finds the page's left sibling.
   */
  reachBefore(level: number = 0): Frame {
    return this.#reach(level, true, true);
  }

  /**
   * Returns the id of the leaf that the probe belongs to. The leaf itself need not be cached.
   *
   * @throws The errors of `reach`.
   */
  findLeaf(): PageId {
    const { tree, view } = this;
    this.#pages.fetch(tree.rootId, view);
    if (pageLevel(view) === 0) return tree.rootId;
    this.reach(1);
    return childAt(view, findChild(view, this.probe));
  }

  /** Returns the id of the path's page at `level`. The descent must have reached that level. */
  pageAt(level: number): PageId {
    assert(level <= this.#rootLevel && level >= this.#level, "the way passed this level");
    return this.#path[level]! as PageId;
  }

  /** The root's level. Valid once the descent has started. */
  get rootLevel(): number {
    return this.#rootLevel;
  }

  /** Returns whether `level` is the root's level. Valid once the descent has started. */
  isRoot(level: number): boolean {
    return level === this.#rootLevel;
  }

  #reach(target: number, withFences: boolean, isBefore: boolean): Frame {
    if (this.#structure !== this.tree.structureVersion) this.#begin();
    const { view } = this;
    for (;;) {
      const id = this.#level < 0 ? this.tree.rootId : (this.#path[this.#level]! as PageId);
      const frame = this.#pages.fetch(id, view);
      if (this.#level === 0) touchLeaf(view, this.probe);
      const level = pageLevel(view);
      if (this.#level < 0 && level <= LEVEL_MAX) {
        this.#rootLevel = level;
        this.#path[level] = id;
        this.#level = level;
      }
      if (level !== this.#level) throw damagedPage(id, `it has the unexpected level ${level}`);
      if (treeIdOf(view) !== this.tree.treeId) throw damagedPage(id, "it belongs to another tree");
      if (level === target) return frame;
      assert(level > target, "a way goes down");
      this.#path[level - 1] = this.#follow(withFences, isBefore);
      this.#level = level - 1;
    }
  }

  #begin(): void {
    this.#structure = this.tree.structureVersion;
    this.#rootLevel = -1;
    this.#level = -1;
    this.endsWithinKey = false;
    this.low.clear();
    this.high.clear();
  }

  /** Returns the child that the probe belongs to, and notes its bounds. */
  #follow(withFences: boolean, isBefore: boolean): PageId {
    const { view, probe } = this;
    const slot = isBefore ? findChildBefore(view, probe) : findChild(view, probe);
    if (withFences && slot >= 0) this.#take(this.low, slot);
    if (slot + 1 < entryCount(view)) {
      this.endsWithinKey = (entryInfo(view, slot + 1) & INFO_VERSION) !== 0;
      if (withFences) this.#take(this.high, slot + 1);
    }
    return childAt(view, slot);
  }

  #take(fence: Fence, slot: number): void {
    fence.set(this.#key, copyKey(this.view, slot, this.#key), separatorVersion(this.view, slot));
  }
}
