import { crc32, readU32 } from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import {
  FLAG_AUTHENTICATED,
  FLAG_SEALED,
  PAGE_BYTES,
  PAGE_EPOCH_OFFSET,
  PAGE_FILE_ID_OFFSET,
  PAGE_FLAGS_OFFSET,
  PAGE_HEADER,
  PAGE_ID_OFFSET,
  PAGE_KEY_ID_OFFSET,
  PAGE_LSN_OFFSET,
  PAGE_OVERFLOW,
  PAGE_TYPE_OFFSET,
} from "./page-header.ts";
import { FIRST_BITMAP_PAGE } from "./bitmap.ts";
import { type PageId } from "./page-id.ts";
import { type PageFault } from "./pager-error.ts";

/** LSNs are below. */
const LSN_END: number = 2 ** 53;

/** Which file a page belongs to, and in which life of the store it is written. */
export interface PageOwner {
  readonly fileId: number;
  readonly epoch: number;
}

/** Fills in what a plain page needs on disk. A later change breaks the checksum. */
export function sealPage(page: Uint8Array, owner: PageOwner): void {
  writeOwner(page, owner);
  writeChecksum(page);
}

/** Writes who the page belongs to. */
export function writeOwner(page: Uint8Array, owner: PageOwner): void {
  assert(page.length === PAGE_BYTES, "a page is sealed whole");
  assert(page[PAGE_TYPE_OFFSET]! !== 0, "a page has a type before it is written");
  const view = new DataView(page.buffer, page.byteOffset, PAGE_BYTES);
  view.setUint32(PAGE_FILE_ID_OFFSET, owner.fileId, true);
  view.setUint32(PAGE_EPOCH_OFFSET, owner.epoch, true);
}

/** The last thing that is done to a page before it is written. */
export function writeChecksum(page: Uint8Array): void {
  const view = new DataView(page.buffer, page.byteOffset, PAGE_BYTES);
  view.setUint32(0, crc32(page.subarray(4, PAGE_BYTES)), true);
}

/** The LSN that a page on the disk has; 2^53 or more if it is none. */
export function readPageLsn(page: Uint8Array): number {
  return readU32(page, PAGE_LSN_OFFSET) + readU32(page, PAGE_LSN_OFFSET + 4) * 2 ** 32;
}

/** The life of the store in which a page on the disk was written. */
export function readPageEpoch(page: Uint8Array): number {
  return readU32(page, PAGE_EPOCH_OFFSET);
}

/**
 * Internal to KVS. Returns the id of the key that encrypts or authenticates a page on disk, or 0 if
 * there is none.
 */
export function sealedKeyOf(page: Uint8Array): number {
  if ((page[PAGE_FLAGS_OFFSET]! & (FLAG_SEALED | FLAG_AUTHENTICATED)) === 0) return 0;
  return readU32(page, PAGE_KEY_ID_OFFSET);
}

/** The page id and file id that a page read from disk must have. */
export interface PageExpectation {
  readonly id: PageId;
  readonly fileId: number;
}

/**
 * Internal to KVS.
 * Validates the length, checksum and header of a page that was read from disk.
 *
 * @returns The fault, or `undefined` if the page is valid.
 */
export function findPageFault(page: Uint8Array, expected: PageExpectation): PageFault | undefined {
  if (page.length < PAGE_BYTES) {
    return { reason: "short", expected: PAGE_BYTES, found: page.length };
  }
  const checksum = crc32(page.subarray(4, PAGE_BYTES));
  if (readU32(page, 0) !== checksum) {
    return { reason: "checksum", expected: readU32(page, 0), found: checksum };
  }
  return findHeaderFault(page, expected);
}

/** What is wrong with the header of a page whose bytes are as they were written. */
function findHeaderFault(page: Uint8Array, expected: PageExpectation): PageFault | undefined {
  const type = page[PAGE_TYPE_OFFSET]!;
  const isHeaderPlace = expected.id < FIRST_BITMAP_PAGE;
  const isType = type > 0 && type <= PAGE_OVERFLOW && (type === PAGE_HEADER) === isHeaderPlace;
  if (!isType) {
    return { reason: "type", expected: isHeaderPlace ? PAGE_HEADER : 0, found: type };
  }
  const flags = page[PAGE_FLAGS_OFFSET]!;
  const flagOfType = type === PAGE_HEADER ? FLAG_AUTHENTICATED : FLAG_SEALED;
  if (flags !== 0 && flags !== flagOfType) {
    return { reason: "flags", expected: flagOfType, found: flags };
  }
  const lsn = readPageLsn(page);
  if (lsn >= LSN_END) return { reason: "lsn", expected: LSN_END, found: lsn };
  const id = readU32(page, PAGE_ID_OFFSET);
  if (id !== expected.id) return { reason: "page-id", expected: expected.id, found: id };
  const fileId = readU32(page, PAGE_FILE_ID_OFFSET);
  if (fileId !== expected.fileId) {
    return { reason: "file-id", expected: expected.fileId, found: fileId };
  }
  return undefined;
}
