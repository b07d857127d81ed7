export { type OpenBTreeOptions, type OpenedBTree, openBTree } from "./open-btree.ts";
