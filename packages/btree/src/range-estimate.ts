import { PageView } from "@kvs/pager";
import { type Attempt } from "./check.ts";
import { Descent } from "./descent.ts";
import { type PageReader } from "./page-writer.ts";
import { Probe } from "./probe.ts";
import { findChild, lowerBound } from "./search.ts";
import {
  LEVEL_MAX,
  TREE_KEY_BYTES_MAX,
  copyKey,
  entryCount,
  pageLevel,
  separatorVersion,
} from "./tree-page.ts";
import { type TreeState } from "./tree-state.ts";

/** Ways looked at besides those to the range's ends, to see how full pages are. */
const SAMPLES = 6;

/**
 * Internal to KVS.
 * Estimates the number of rows between two positions, by descending to both and to a few positions
 * between them. Subtrees that it does not visit are assumed to be as full as the pages that it
 * does.
 *
 * Cost: at most eight descents, however many rows there are. The estimate is usually within 20%,
 * but is worse if some parts of the range are full and others nearly empty. Rows that are added or
 * removed meanwhile may be counted.
 */
export class RangeEstimator {
  readonly #tree: TreeState;
  readonly #pages: PageReader;
  readonly #attempt: Attempt;
  readonly #root = new PageView();

  constructor(tree: TreeState, pages: PageReader, attempt: Attempt) {
    this.#tree = tree;
    this.#pages = pages;
    this.#attempt = attempt;
  }

  /**
   * Estimates the number of rows in [from, to), counting every version and every tombstone. The
   * result is exact if the range lies within one leaf.
   *
   * @throws The errors of `attempt`.
   */
  async estimate(from: Probe, to: Probe): Promise<number> {
    const low = await this.#wayTo(from);
    const high = await this.#wayTo(to);
    const parting = low.findIndex(({ slot }, at) => high[at]?.slot !== slot);
    const ways = [low, high];
    if (parting >= 0 && parting < low.length - 1) {
      for (const span of spansBetween([from, to], low, high, parting))
        for (const probe of await this.#spreadOver(span)) ways.push(await this.#wayTo(probe));
    }
    return Math.max(0, Math.round(rowsBetween(low, high, parting, subtreeRows(ways))));
  }

  /** What each level, from the root's down, tells of the way to this position. */
  async #wayTo(probe: Probe): Promise<Step[]> {
    const descent = new Descent(this.#tree, this.#pages);
    descent.probe.copyFrom(probe);
    const steps: Step[] = [];
    let level = LEVEL_MAX;
    const look = (): Step => {
      level = Math.min(level, this.#rootLevel()); // meanwhile the tree may have become lower
      descent.reach(level);
      return stepOf(descent.view, descent.probe);
    };
    for (; level >= 0; level--) steps.push(await this.#attempt(look));
    return steps;
  }

  /** @throws {PageMiss}. */
  #rootLevel(): number {
    this.#pages.fetch(this.#tree.rootId, this.#root);
    return pageLevel(this.#root);
  }

  /** Positions spread over some children of a page. */
  #spreadOver({ within, level, first, count, samples }: Span): Promise<Probe[]> {
    const descent = new Descent(this.#tree, this.#pages);
    descent.probe.copyFrom(within);
    return this.#attempt(() => {
      if (this.#rootLevel() < level) return [];
      descent.reach(level);
      const { view } = descent;
      const probes: Probe[] = [];
      for (let sample = 1; sample <= samples; sample++) {
        const slot = first + Math.floor((count * sample) / (samples + 1)) - 1;
        if (slot < first || slot >= entryCount(view)) continue;
        const key = new Uint8Array(TREE_KEY_BYTES_MAX);
        const length = copyKey(view, slot, key);
        probes.push(new Probe().set(key, length, separatorVersion(view, slot)));
      }
      return probes;
    });
  }
}

/** One page of a way: its children or rows, and how many of them are left of the way. */
interface Step {
  readonly count: number;
  readonly slot: number;
}

type Way = readonly Step[];

/** The `count` children from `first` on, in the page of a level that a position belongs to. */
interface Span {
  readonly within: Probe;
  readonly level: number;
  readonly first: number;
  readonly count: number;
  readonly samples: number;
}

/** Where the rows between two ways lie: in the page where these part, or in the two below it if they are neighbours. */
function spansBetween(
  [from, to]: readonly [Probe, Probe],
  low: Way,
  high: Way,
  parting: number,
): Span[] {
  const level = low.length - 1 - parting;
  const first = low[parting]!.slot;
  const count = (high[parting]?.slot ?? first) - first;
  const [left, right] = [low[parting + 1]!, high[parting + 1]];
  if (count !== 1 || level === 1 || right === undefined)
    return [{ within: from, level, first, count, samples: SAMPLES }];
  const below = { level: level - 1, samples: SAMPLES / 2 };
  return [
    { ...below, within: from, first: left.slot, count: left.count - left.slot },
    { ...below, within: to, first: 0, count: right.slot },
  ];
}

function stepOf(page: PageView, probe: Probe): Step {
  const entries = entryCount(page);
  if (pageLevel(page) === 0) return { count: entries, slot: lowerBound(page, probe) };
  return { count: entries + 1, slot: findChild(page, probe) + 1 };
}

/**
 * Rows under a page, by its distance from the leaves: as many as the pages seen have on average.
 *
 * @param ways The first two lead to the range's ends. Their leaves count only if there are no
 *   others, because they may hold mostly rows of another size, such as an index's entries.
 */
function subtreeRows(ways: readonly Way[]): number[] {
  const sizes: number[] = [];
  const height = Math.min(...ways.map(({ length }) => length));
  for (let level = 0; level < height; level++) {
    const typical = level === 0 && ways.length > 2 ? ways.slice(2) : ways;
    const steps = typical.map((way) => way[way.length - 1 - level]!);
    const total = steps.reduce((sum, { count }) => sum + count, 0);
    sizes.push((total / steps.length) * (sizes[level - 1] ?? 1));
  }
  return sizes;
}

/**
 * Counts only what lies between the ways. The difference of the rows before each would give the pages on the ways the average
 * number of children, although theirs is known: for a short range across two interior pages, that error exceeds the range.
 */
function rowsBetween(low: Way, high: Way, parting: number, sizes: readonly number[]): number {
  let rows = 0;
  for (let at = parting; at >= 0 && at < low.length; at++) {
    const [left, right] = [low[at]!, high[at]?.slot ?? 0];
    const beside = (at === parting ? right : left.count + right) - left.slot;
    // The child that the lower way takes is counted on the levels below.
    rows += at === low.length - 1 ? beside : (beside - 1) * (sizes[low.length - 2 - at] ?? 1);
  }
  return rows;
}
