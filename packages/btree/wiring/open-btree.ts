import { NO_PAGE, Pager } from "@kvs/pager/internal";
import { type OpenPagerOptions, openPager } from "@kvs/pager/node";
import { addChecks } from "../src/btree-checks.ts";
import { BTree } from "../src/btree.ts";

export type OpenBTreeOptions = Pick<OpenPagerOptions, "memoryBytes">;

/** A tree that owns its page file. */
export interface OpenedBTree extends BTree, AsyncDisposable {
  /**
   * Flushes the tree, closes its file and unlocks its folder. Changes that were requested earlier
   * are saved, and later calls fail with `PAGER_CLOSED`. A second call waits for the first.
   *
   * @throws {KvsError} The errors of `flush`. The file is closed even then.
   */
  close(): Promise<void>;
}

/**
 * Opens the tree in a folder, or creates an empty one. The folder stays locked until the tree is
 * closed.
 *
 * @param path A folder for the tree alone, which is created if necessary.
 * @throws {KvsError} `DISK_LOCKED` if the tree is already open, in this process or another;
 *   `BTREE_NOT_CLEAN` if a process ended between a change and the next `flush` or `close`;
 *   `BAD_ARGUMENT`; the errors of `Pager.open`.
 *
 * @example
 * ```ts
 * const map = await openBTree("./map");
 * await map.put(Uint8Array.of(1), Uint8Array.of(2));
 * await map.close();
 * ```
 */
export async function openBTree(
  path: string,
  options: OpenBTreeOptions = {},
): Promise<OpenedBTree> {
  const pager = await openPager(path, options);
  // The tree passes only valid arguments, and calls the pager for each page that it visits.
  Object.setPrototypeOf(pager, Pager.prototype);
  try {
    const isNew = pager.header.catalogRoot === NO_PAGE;
    const tree = await (isNew ? BTree.create(pager) : BTree.open(pager));
    let closing: Promise<void> | undefined;
    const close = (): Promise<void> => (closing ??= tree.flush().finally(() => pager.close()));
    addChecks(tree, path, () => closing !== undefined);
    return Object.assign(tree, { close, [Symbol.asyncDispose]: close });
  } catch (error) {
    await pager.close();
    throw error;
  }
}
