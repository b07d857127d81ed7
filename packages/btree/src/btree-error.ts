import { type ErrorDetails, KvsError } from "@kvs/env";

/**
 * The error codes of this package. A call that fails with one of them has changed nothing, so the
 * outcome is always `none`. A retry fails the same way.
 *
 * - `BTREE_DAMAGED_OP`: a change in the log cannot be applied to its page; restore a backup.
 * - `BTREE_DAMAGED_PAGE`: an intact page is at the wrong position in its tree; restore a backup.
 * - `BTREE_DAMAGED_VALUE`: a large value is corrupt on disk; restore a backup.
 * - `BTREE_KEY_TOO_LARGE`: the key exceeds the tree's limit; use a shorter one.
 * - `BTREE_VALUE_TOO_LARGE`: the value exceeds the tree's limit; split it.
 * - `BTREE_NO_TREE`: the page file holds no tree; create one.
 * - `BTREE_NOT_CLEAN`: a process crashed while modifying a tree that has no log; restore a backup.
 * - `BTREE_NOT_EMPTY`: a bulk load needs an empty tree; put the entries individually.
 * - `BTREE_NOT_SORTED`: a bulk load needs unique keys in ascending order; sort them.
 */
export type BtreeErrorCode =
  | "BTREE_DAMAGED_OP"
  | "BTREE_DAMAGED_PAGE"
  | "BTREE_DAMAGED_VALUE"
  | "BTREE_KEY_TOO_LARGE"
  | "BTREE_VALUE_TOO_LARGE"
  | "BTREE_NO_TREE"
  | "BTREE_NOT_CLEAN"
  | "BTREE_NOT_EMPTY"
  | "BTREE_NOT_SORTED";

/** Makes an error of this package, for the caller to throw. */
export function btreeError(
  code: BtreeErrorCode,
  message: string,
  details: ErrorDetails = {},
): KvsError<BtreeErrorCode> {
  return new KvsError(code, message, { outcome: "none", details });
}

/** An op that does not fit its page. */
export function damagedOp(offset: number, what: string): KvsError<BtreeErrorCode> {
  const message =
    `the page change at offset ${offset} of its log record is damaged (${what}); ` +
    "restore the log or the store from a backup";
  return btreeError("BTREE_DAMAGED_OP", message, { offset });
}

/** A page that passed its checksum and is yet not the one that belongs there: a lost write. */
export function damagedPage(page: number, what: string): KvsError<BtreeErrorCode> {
  const message =
    `page ${page} does not match its position in the tree (${what}); ` +
    "a write was lost, so restore the store from a backup";
  return btreeError("BTREE_DAMAGED_PAGE", message, { page });
}

/** A long value, or what names its pages, that makes no sense. */
export function damagedValue(what: string, details: ErrorDetails = {}): KvsError<BtreeErrorCode> {
  const message = `a large value is damaged (${what}); restore it from a backup`;
  return btreeError("BTREE_DAMAGED_VALUE", message, details);
}
