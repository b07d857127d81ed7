/** Names that programs of earlier releases import. Finding the leaves of several rows together saves no processor time. */
import { type Pager } from "@kvs/pager";
import { type Descent } from "./descent.ts";
import { type TreeState } from "./tree-state.ts";

/** @deprecated Has no effect. It was the number of rows that a `LeafLookahead` handled at once. */
export const LOOKAHEAD_ROWS = 16;

/** @deprecated It has no effect: each insert finds its own leaf. */
export class LeafLookahead {
  // oxlint-disable-next-line eslint/no-useless-constructor -- its callers give an argument
  constructor(_pages: Pick<Pager, "peek">) {}

  clear(): void {}

  add(_bytes: Uint8Array, _from: number, _to: number, _version: number): void {}

  /** Always returns false, meaning that looking ahead is not worthwhile. */
  find(_tree: TreeState): boolean {
    return false;
  }

  lead(_descent: Descent): void {}
}
