/**
 * Tracks which stores are independent evidence in a vote.
 *
 * A store that came from a snapshot or a repair has every wrong row of its source. It is a *fresh
 * copy* until a run confirms it, and adds no weight to the stores that it agrees with.
 *
 * 1. The source of a copy is not recorded, so any store that agrees with it may be its source. This
 *    also covers copies of copies.
 * 2. Only confirmations are stored. A promotion may lose them, which can make a
 *    vote undecided, but never wrong.
 */
import { type Pass, type RunCopy } from "./verify-messages.ts";

/** Ends `NodeReport.store` while the node has never replaced its store. */
const ORIGINAL_SUFFIX = "-0";

export function isFreshCopy({ confirmed = [] }: Pass, { id, store }: RunCopy): boolean {
  if (store?.endsWith(ORIGINAL_SUFFIX)) return false;
  return !confirmed.some((each) => each.id === id && each.store === store);
}

/** Counts the copies of an agreeing group that cannot have inherited a wrong row from each other. */
export function countIndependent(pass: Pass, group: readonly RunCopy[]): number {
  const count = group.filter((copy) => !isFreshCopy(pass, copy)).length;
  return group.length === 0 ? 0 : Math.max(1, count);
}

/** Confirms the present stores of `copies`, and forgets the nodes that have left. */
export function confirmCopies(pass: Pass, copies: readonly RunCopy[]): void {
  pass.confirmed = pass.copies.flatMap((copy) => {
    const { id, store } = copy;
    if (copies.includes(copy) && store !== undefined) return { id, store };
    return pass.confirmed?.find((each) => each.id === id) ?? [];
  });
}
