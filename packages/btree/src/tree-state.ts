import { type PageId } from "@kvs/pager";
import type { RoomyPages } from "./shared-pages.ts";

/** What is known in memory of one tree. Its pages are the truth; this only tells of changes. */
export interface TreeState {
  /** Number in every page of the tree, so that a page of another tree is noticed. */
  readonly treeId: number;
  /** Never changes: a split of the root moves its content, not its number. */
  readonly rootId: PageId;
  /**
   * Grows with each change of an interior page: ways remembered from before are void. It grows before
   * the mini-transaction ends, for the pages stay changed if the log refuses it.
   */
  structureVersion: number;
  /** Grows with each change of an entry or page: positions remembered from before are void. */
  changeVersion: number;
  /** Grows whenever pages of a long value move: descriptors remembered from before may be void. Absent: 0. */
  valueMoveCount?: number;
  /** Internal to KVS. The shared pages that are known to have room. */
  roomyPages?: RoomyPages | undefined;
}

export function newTreeState(treeId: number, rootId: PageId): TreeState {
  return {
    treeId,
    rootId,
    structureVersion: 0,
    changeVersion: 0,
    valueMoveCount: 0,
    roomyPages: undefined,
  };
}
