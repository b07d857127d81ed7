import { type PageId } from "@kvs/pager";
import type { RoomyPages } from "./shared-pages.ts";

/**
 * The in-memory state of one tree. The data is in the tree's pages; this object identifies the tree
 * and tracks changes to it.
 */
export interface TreeState {
  /**
   * The tree's id. Every page of the tree stores it, so that a page of another tree is detected.
   */
  readonly treeId: number;
  /**
   * The id of the root page. It never changes, because a split of the root moves its contents to
   * other pages.
   */
  readonly rootId: PageId;
  /**
   * A counter that increases with each change to an interior page, which invalidates saved paths.
   * It increases before the mini-transaction ends, because the pages stay changed even if the log
   * rejects the mini-transaction.
   */
  structureVersion: number;
  /**
   * A counter that increases with each change to an entry or page, which invalidates saved
   * positions.
   */
  changeVersion: number;
  /**
   * A counter that increases whenever the pages of a long value move, which may invalidate saved
   * descriptors. Default: 0.
   */
  valueMoveCount?: number;
  /** Internal to KVS. The pages that are shared by long values and are known to have free space. */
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
