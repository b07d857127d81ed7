import { type Random } from "@kvs/env";
import { PageView } from "@kvs/pager";
import { type Attempt } from "./check.ts";
import { Descent } from "./descent.ts";
import { type PageReader } from "./page-writer.ts";
import { NEWEST_VERSION, Probe } from "./probe.ts";
import { findChild, hasKey, lowerBound } from "./search.ts";
import {
  LEVEL_MAX,
  TREE_KEY_BYTES_MAX,
  copyKey,
  entryCount,
  pageLevel,
  separatorVersion,
} from "./tree-page.ts";
import { type TreeState } from "./tree-state.ts";

/** The result of a random descent through a tree. */
export interface DrawnKey {
  /**
   * The key of the row reached, which may be a tombstone. `undefined` if the descent reached no
   * row, or an older version of a row.
   */
  readonly key: Uint8Array | undefined;
  /**
   * The inverse of the probability of this descent. For a uniform sample, accept each key with a
   * probability proportional to this number.
   */
  readonly odds: number;
}

/**
 * Internal to KVS.
 * Descends from the root to a random row between two positions, by choosing a random child of each
 * page. If pages split or merge meanwhile, the row may be outside that range.
 *
 * Source: Olken and Rotem, "Random Sampling from B+ Trees" (1989).
 */
export class RandomDescent {
  readonly #descent: Descent;
  readonly #pages: PageReader;
  readonly #random: Random;
  /** Each position, for as long as the way runs along it. Other pages lie between the two as a whole. */
  #from: Probe | undefined;
  #to: Probe | undefined;
  #odds = 1;
  /** Whether the way has passed a separator that lies between two versions of a key. */
  #isWithinKey = false;

  constructor(
    tree: TreeState,
    pages: PageReader,
    random: Random,
    [from, to]: readonly [Probe, Probe],
  ) {
    this.#descent = new Descent(tree, pages);
    this.#descent.probe.copyFrom(from);
    this.#pages = pages;
    this.#random = random;
    this.#from = from;
    this.#to = to;
  }

  /**
   * Performs the descent, and returns the key that it reached.
   *
   * @throws The errors of `attempt`.
   */
  async draw(attempt: Attempt): Promise<DrawnKey> {
    const [descent, root] = [this.#descent, new PageView()];
    let level = LEVEL_MAX;
    const step = (): DrawnKey | undefined => {
      this.#pages.fetch(descent.tree.rootId, root);
      level = Math.min(level, pageLevel(root));
      descent.reach(level);
      if (level === 0) return this.#drawRow(descent.view);
      this.#drawChild(descent.view);
      return undefined;
    };
    for (; ; level--) {
      const drawn = await attempt(step);
      if (drawn !== undefined) return drawn;
    }
  }

  /** Moves the probe into a child. It belongs to the first child that may be drawn already. */
  #drawChild(page: PageView): void {
    const first = this.#from === undefined ? -1 : findChild(page, this.#from);
    const last = this.#to === undefined ? entryCount(page) - 1 : findChild(page, this.#to);
    const slot = this.#drawSlot(first, Math.max(first, last) + 1);
    if (slot !== last) this.#to = undefined;
    if (slot === first) return;
    const [key, version] = [keyAt(page, slot), separatorVersion(page, slot)];
    this.#from = undefined;
    this.#isWithinKey = version < NEWEST_VERSION;
    this.#descent.probe.set(key, key.length, version);
    this.#descent.restart();
  }

  #drawRow(leaf: PageView): DrawnKey {
    const first = this.#from === undefined ? 0 : lowerBound(leaf, this.#from);
    const end = this.#to === undefined ? entryCount(leaf) : lowerBound(leaf, this.#to);
    if (first >= end) return { key: undefined, odds: 0 };
    const slot = this.#drawSlot(first, end);
    const key = keyAt(leaf, slot);
    const isOlder =
      slot > 0
        ? hasKey(leaf, slot - 1, new Probe().set(key, key.length, NEWEST_VERSION), false)
        : this.#isWithinKey && hasKey(leaf, 0, this.#descent.probe, true);
    return { key: isOlder ? undefined : key, odds: this.#odds };
  }

  #drawSlot(first: number, end: number): number {
    this.#odds *= end - first;
    return first + this.#random.below(end - first);
  }
}

function keyAt(page: PageView, slot: number): Uint8Array {
  const key = new Uint8Array(TREE_KEY_BYTES_MAX);
  return key.slice(0, copyKey(page, slot, key));
}
