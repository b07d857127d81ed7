import { NO_PAGE, Pager } from "@kvs/pager";
import { type OpenPagerOptions, openPager } from "@kvs/pager/node";
import { addChecks } from "../src/btree-checks.ts";
import { BTree } from "../src/btree.ts";

export type OpenBTreeOptions = Pick<OpenPagerOptions, "memoryBytes">;

/** A tree that owns its page file. */
export interface OpenedBTree extends BTree, AsyncDisposable {
  /**
   * Flushes the tree, closes its file and unlocks its folder. A second call waits for the first.
   * Changes that were called before are saved, and later calls fail with `PAGER_CLOSED`.
   *
   * @throws {KvsError} as `flush`; the file is closed all the same.
   */
  close(): Promise<void>;
}

/**
 * Opens the tree in a folder, or makes an empty one. The folder stays locked until the tree is closed.
 *
 * @param path A folder of its own, made if absent.
 * @throws {KvsError} `DISK_LOCKED` if the tree is open, in this process or another; `BTREE_NOT_CLEAN` if a process ended
 *   between a change and the next `flush` or `close`; `BAD_ARGUMENT`; as `Pager.open`.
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
