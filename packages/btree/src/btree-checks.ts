/** The checks that `openBTree` adds to those of `BTree` itself. */
import {
  KvsError,
  aBoolean,
  anIterable,
  numberFrom,
  optionsOf,
  requireBytes,
  withChecks,
} from "@kvs/env/internal";
import { BTree } from "./btree.ts";

const scanOptions = optionsOf(
  { gte: requireBytes, lt: requireBytes, reverse: aBoolean, limit: numberFrom(0) },
  { start: ["gte"], from: ["gte"], prefix: ["gte"], end: ["lt"], to: ["lt"] },
);

/**
 * Makes a tree check its options, and refuse calls once it closes. A change after `close` would mark
 * the file as unfinished behind the last flush, and the tree could not be opened again.
 */
export function addChecks(tree: BTree, path: string, isClosed: () => boolean): void {
  const requireOpen = (): void => {
    if (isClosed()) throw closedError(path);
  };
  const prototype = withChecks(BTree.prototype, {
    requireOpen,
    throwing: { scan: { options: scanOptions } },
    rejecting: { get: {}, put: {}, delete: {}, load: { entries: anIterable }, check: {} },
  });
  Object.setPrototypeOf(tree, prototype);
}

function closedError(path: string): KvsError {
  const message = `the tree in ${path} is closed; open it again`;
  return new KvsError("PAGER_CLOSED", message, { outcome: "none", details: { path } });
}
