import { type Shortcut } from "@kvs/env";
import { type PageId, type PageView } from "@kvs/pager";
import { ChildFinder } from "./child-finder.ts";
import { type Probe } from "./probe.ts";
import { findChild } from "./search.ts";
import { childAt } from "./tree-page.ts";

/** What is known in memory of one tree. Its pages are the truth; this only tells of changes. */
export interface TreeState {
  /** Number in every page of the tree, so that a page of another tree is noticed. */
  readonly treeId: number;
  /** Never changes: a split of the root moves its content, not its number. */
  readonly rootId: PageId;
  /**
   * Grows with each change of an interior page: ways and directories remembered from before are void. It grows before
   * the mini-transaction ends, for the pages stay changed if the log refuses it.
   */
  structureVersion: number;
  /** Grows with each change of an entry or page: positions remembered from before are void. */
  changeVersion: number;
  /** Grows whenever pages of a long value move: descriptors remembered from before may be void. Absent: 0. */
  valueMoveCount?: number;
  /** Makes the way down faster. Without one, every interior page is searched. */
  readonly children?: ChildFinder | undefined;
}

/** @param pageDirectory The switch of `children`. Default: on. */
export function newTreeState(treeId: number, rootId: PageId, pageDirectory?: Shortcut): TreeState {
  return {
    treeId,
    rootId,
    structureVersion: 0,
    changeVersion: 0,
    valueMoveCount: 0,
    children: pageDirectory?.isOn === false ? undefined : new ChildFinder(pageDirectory),
  };
}

/** The child that a probe belongs to, of the interior page `id` of this tree. */
export function childOf(tree: TreeState, id: PageId, page: PageView, probe: Probe): PageId {
  const { children } = tree;
  if (children === undefined) return childAt(page, findChild(page, probe));
  return children.find(id, page, probe, tree.structureVersion);
}
