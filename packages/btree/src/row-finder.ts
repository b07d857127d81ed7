import { NO_PAGE, PageView } from "@kvs/pager/internal";
import { damagedPage } from "./btree-error.ts";
import { type Descent } from "./descent.ts";
import { LeafLinks } from "./leaf-links.ts";
import { type PageReader } from "./page-writer.ts";
import { type Probe } from "./probe.ts";
import { findChild, findRow, hasKey } from "./search.ts";
import { childAt, entryCount, nextPage, pageLevel, treeIdOf } from "./tree-page.ts";
import { type TreeState } from "./tree-state.ts";

/**
 * Looks up single rows. This is a hot path: the descent loops over cached pages, and allocates
 * nothing.
 *
 * After a successful lookup, `view` and `slot` locate the row. They are valid until the next call
 * that may load or evict a page.
 */
export class RowFinder {
  readonly view: PageView = new PageView();
  slot = 0;
  readonly #pages: PageReader;
  readonly #links = new LeafLinks();

  constructor(pages: PageReader) {
    this.#pages = pages;
  }

  /**
   * Finds the newest row with the probe's key that is not newer than the probe's version, and
   * returns whether there is one.
   *
   * @throws {PageMiss} A retry starts at the root again, unlike with `findBy`. {KvsError}
   *   `BTREE_DAMAGED_PAGE`.
   */
  find(tree: TreeState, probe: Probe): boolean {
    const { view } = this;
    const pages = this.#pages;
    let id = tree.rootId;
    pages.fetch(id, view);
    let level = pageLevel(view);
    while (level > 0) {
      id = childAt(view, findChild(view, probe));
      pages.fetch(id, view);
      level--;
      if (pageLevel(view) !== level) throw damagedPage(id, "it has the wrong level");
    }
    if (treeIdOf(view) !== tree.treeId)
      throw damagedPage(tree.rootId, "it is a leaf of another tree");
    this.slot = findRow(view, probe);
    return this.slot >= 0 || this.#findBehind(probe);
  }

  /** The row is not in its leaf: if it should stand behind all others there, it may be in the next. */
  #findBehind(probe: Probe): boolean {
    const { view } = this;
    this.slot = ~this.slot;
    if (this.slot < entryCount(view)) return false;
    this.#links.restart();
    while (this.slot === entryCount(view)) {
      const next = nextPage(view);
      if (next === NO_PAGE) return false;
      this.#links.follow(next);
      this.#pages.fetch(next, view);
      this.slot = 0;
    }
    return hasKey(view, 0, probe, true);
  }

  /**
   * Finds a row like `find`, using the descent's probe. It resumes after a page miss, so only one
   * page at a time needs to be cached. It may advance the probe, so set the probe again before
   * another search.
   *
   * @throws {PageMiss} Load the page and call again. {KvsError} `BTREE_DAMAGED_PAGE`.
   */
  findBy(descent: Descent): boolean {
    const { probe, high } = descent;
    for (;;) {
      descent.reachWithFences(0);
      this.#pages.fetch(descent.pageAt(0), this.view);
      this.slot = findRow(this.view, probe);
      if (this.slot >= 0) return true;
      this.slot = ~this.slot;
      if (this.slot < entryCount(this.view)) return false;
      if (!high.hasKey(probe.bytes, probe.length)) return false;
      probe.set(probe.bytes, probe.length, high.version); // the key's older versions go on there
      descent.restart();
    }
  }
}
