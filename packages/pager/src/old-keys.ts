import { assert } from "@kvs/env/internal";
import { HEADER_COPIES } from "./file-header.ts";
import { type PageId } from "./page-id.ts";
import { findPageFault, sealedKeyOf } from "./page-seal.ts";
import { type PageSealer } from "./page-sealer.ts";
import { type PageWalkDependencies, walkPages } from "./page-walk.ts";

/** The pages in one range of the file that are not encrypted with the current key. */
export interface OldKeyPages {
  /**
   * The used pages that are stored unencrypted or encrypted with an old key, and have no pending
   * write. Rewrite each of them, as described at `Pager.pagesUnderOldKeys`.
   */
  readonly pages: readonly PageId[];
  /**
   * The number of used pages that are dirty in memory. Their next write will use the current key.
   */
  readonly pendingCount: number;
  /** The number of used pages that are damaged, and cannot be read with any key. */
  readonly damagedCount: number;
  /** The page at which to continue, or `undefined` at the end of the file. */
  readonly next: PageId | undefined;
}

export interface OldKeyDependencies extends PageWalkDependencies {
  readonly sealer: PageSealer;
}

/**
 * Looks for pages that are not under the current key, in the file itself, `countMax` pages of it
 * from `from` on. Nothing is kept in memory for it, and no frame is taken.
 */
export async function findOldKeyPages(
  deps: OldKeyDependencies,
  from: PageId,
  countMax: number,
): Promise<OldKeyPages> {
  assert(countMax >= 1, "a stretch has a page at least");
  const { sealer } = deps;
  const pages: PageId[] = [];
  const isSound = (id: PageId, bytes: Uint8Array): boolean => {
    if (findPageFault(bytes, { id, fileId: sealer.owner.fileId }) !== undefined) return false;
    if (sealedKeyOf(bytes) !== sealer.currentKeyId) pages.push(id);
    return true;
  };
  const stretch = { from: Math.max(from, HEADER_COPIES), to: from + countMax };
  const { pendingCount, damagedCount, next } = await walkPages(deps, { ...stretch, isSound });
  return { pages, pendingCount, damagedCount, next };
}
