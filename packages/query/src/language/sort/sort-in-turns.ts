import { type Turns } from "@kvs/codec";
import { type Comparator } from "./top-k.ts";

/** Items sorted at once: less than a millisecond. */
export const RUN_ITEMS = 1024;

/**
 * Sorts items over as many turns as it takes: a million of them take a second.
 *
 * @param compare Items for which it is 0 come in any order.
 * @param runItems Items that are sorted or merged between two pauses: fewer where comparing them is slow.
 */
export async function sortInTurns<T>(
  items: readonly T[],
  compare: Comparator<T>,
  turns: Turns,
  runItems: number = RUN_ITEMS,
): Promise<T[]> {
  let runs: T[][] = [];
  for (let from = 0; from < items.length; from += runItems) {
    runs.push(items.slice(from, from + runItems).toSorted(compare));
    await turns.wait();
  }
  while (runs.length > 1) {
    const merged: T[][] = [];
    for (let at = 0; at < runs.length; at += 2) {
      const [left, right] = [runs[at]!, runs[at + 1]];
      merged.push(
        right === undefined ? left : await merge([left, right], compare, turns, runItems),
      );
    }
    runs = merged;
  }
  return runs[0] ?? [];
}

async function merge<T>(
  [left, right]: readonly [readonly T[], readonly T[]],
  compare: Comparator<T>,
  turns: Turns,
  runItems: number,
): Promise<T[]> {
  const merged: T[] = [];
  let [fromLeft, fromRight] = [0, 0];
  while (fromLeft < left.length && fromRight < right.length) {
    const isLeft = compare(left[fromLeft]!, right[fromRight]!) < 0;
    merged.push(isLeft ? left[fromLeft++]! : right[fromRight++]!);
    if (merged.length % runItems === 0) await turns.wait();
  }
  for (; fromLeft < left.length; fromLeft++) merged.push(left[fromLeft]!);
  for (; fromRight < right.length; fromRight++) merged.push(right[fromRight]!);
  return merged;
}
