import { assert } from "@kvs/env";
import { HEADER_COPIES } from "./file-header.ts";
import { type PageId } from "./page-id.ts";
import { findPageFault, sealedKeyOf } from "./page-seal.ts";
import { type PageSealer } from "./page-sealer.ts";
import { type PageWalkDependencies, walkPages } from "./page-walk.ts";

/** What a stretch of the file holds that is not under the current key. */
export interface OldKeyPages {
  /** Pages in use whose only whole state is plain or under another key: touch each one. */
  readonly pages: readonly PageId[];
  /** Pages in use that are changed in memory: their next write is under the current key. */
  readonly pendingCount: number;
  /** Pages in use that cannot be read at all: no key helps. */
  readonly damagedCount: number;
  /** Where to go on, `undefined` behind the last page. */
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
