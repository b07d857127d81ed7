/**
 * Compares two results of a live query. The same code serves the step of one commit and a whole result after a lost
 * connection, so a reader cannot tell them apart. It takes O(n log n) for n documents.
 *
 * 1. Changes come in this order: `left`, `moved`, and then `entered` and `changed` from the top. The indexes of the last
 *    two are therefore those of the new result.
 * 2. As few documents move as possible: all but a longest subsequence whose order is the same in both results. If two
 *    documents swap places, the one that has changed is the one that moves.
 */
import type { LiveChange } from "./live-query.ts";

/** A document of a result. Two results share the `document` if it has not changed. */
export interface LiveEntry<T> {
  readonly key: string;
  readonly document: T;
}

/** The changes that turn one result into the other. */
export function changesBetween<T>(
  before: readonly LiveEntry<T>[],
  after: readonly LiveEntry<T>[],
): LiveChange<T>[] {
  const gone = new Map(before.map(({ key }, index) => [key, index]));
  const kept: Kept<T>[] = [];
  const updates: LiveChange<T>[] = [];
  const runs = new PrefixTotals(before.length, Math.max);
  for (const [index, { key, document }] of after.entries()) {
    const oldIndex = gone.get(key);
    if (oldIndex === undefined) {
      updates.push({ type: "entered", index, document });
      continue;
    }
    gone.delete(key);
    const previous = before[oldIndex]!.document;
    if (previous !== document) updates.push({ type: "changed", index, document, previous });
    // One more document in a run outweighs all preferences for unchanged ones.
    const rest = runs.upTo(oldIndex);
    const weight = rest + before.length + Number(previous === document);
    runs.add(oldIndex, weight);
    kept.push({ oldIndex, document, weight, rest });
  }
  const staying = heaviestRun(kept, runs.upTo(before.length));
  return [...departures(before, gone.values(), kept, staying), ...updates];
}

/** A document that is in both results. */
interface Kept<T> {
  readonly oldIndex: number;
  readonly document: T;
  /** Of the heaviest run of ascending old indexes that ends with this document. */
  readonly weight: number;
  /** Of the same run without this document. */
  readonly rest: number;
}

/** Of several runs with one weight, the last one ends at the lowest old index, so it fits before the document found before it. */
function heaviestRun<T>(kept: readonly Kept<T>[], weight: number): Set<Kept<T>> {
  const run = new Set<Kept<T>>();
  for (const each of kept.toReversed()) {
    if (each.weight !== weight) continue;
    run.add(each);
    weight = each.rest;
  }
  return run;
}

/** The documents that leave, and then those that move. Each moves behind the document that precedes it in `kept`. */
function* departures<T>(
  before: readonly LiveEntry<T>[],
  gone: Iterable<number>,
  kept: readonly Kept<T>[],
  staying: ReadonlySet<Kept<T>>,
): Generator<LiveChange<T>> {
  // How far the changes so far have shifted each old index.
  const shifts = new PrefixTotals(before.length, (sum, shift) => sum + shift);
  const remove = (oldIndex: number): number => {
    shifts.add(oldIndex + 1, -1);
    return oldIndex + shifts.upTo(oldIndex);
  };
  for (const oldIndex of gone) {
    yield { type: "left", index: remove(oldIndex), document: before[oldIndex]!.document };
  }
  let gap = 0; // the old index behind the last document that stays
  for (const each of kept) {
    const { oldIndex, document } = each;
    if (staying.has(each)) {
      gap = oldIndex + 1;
      continue;
    }
    yield { type: "moved", from: remove(oldIndex), to: gap + shifts.upTo(gap), document };
    shifts.add(gap, 1);
  }
}

/** A Fenwick tree: the sum or the maximum of the numbers at the indexes up to a given one, in O(log n). */
class PrefixTotals {
  readonly #totals: number[];
  readonly #combine: (total: number, value: number) => number;

  constructor(indexMax: number, combine: (total: number, value: number) => number) {
    this.#totals = Array<number>(indexMax + 1).fill(0);
    this.#combine = combine;
  }

  add(index: number, value: number): void {
    for (; index < this.#totals.length; index |= index + 1) {
      this.#totals[index] = this.#combine(this.#totals[index]!, value);
    }
  }

  upTo(index: number): number {
    let total = 0;
    for (; index >= 0; index = (index & (index + 1)) - 1) {
      total = this.#combine(total, this.#totals[index]!);
    }
    return total;
  }
}
