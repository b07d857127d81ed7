import { type PageId } from "@kvs/pager";
import { BODY_BYTES, ENTRY_BYTES, LEAF_REST_OFFSET } from "./tree-page.ts";

/**
 * The tail of a long value: the bytes that remain after its full overflow pages. Since data format
 * 24, a tail gets no page of its own. Its first bytes are stored in the row's cell, and the rest is
 * a *piece* in a page that several values share:
 *
 *   value   │ 4,032 │ 4,032 │ … │ inline, 0 to 1,000 │ piece, up to 1,987 │
 *             overflow pages      in the leaf          in a shared page (shared-pages.ts)
 *
 * If the tail is long enough, its piece takes a half or a third of a shared page. Shared pages
 * therefore fill up whatever the values' lengths are, and a new piece fits in the space of a freed
 * one.
 *
 * Format: docs/formats/btree-page.md. Reasons: docs/decisions/0124-tails-share-pages.md.
 */
export interface ValueTail {
  /** The part of the tail that is stored in the row's cell. */
  readonly inline: Uint8Array;
  /** The shared page that holds the piece, or `NO_PAGE` if the tail has no piece. */
  readonly page: PageId;
  /** The id of the piece within its shared page. */
  readonly pieceId: number;
}

export type PiecePlace = Omit<ValueTail, "inline">;

/** What a piece takes of its page beyond its own bytes. */
export const PIECE_OVERHEAD_BYTES: number = ENTRY_BYTES + LEAF_REST_OFFSET;
/** Three pieces of this length fill a shared page. */
export const THIRD_PIECE_BYTES: number = Math.floor(BODY_BYTES / 3) - PIECE_OVERHEAD_BYTES;
/** Two pieces of this length fill a shared page. No piece is longer. */
export const HALF_PIECE_BYTES: number = Math.floor(BODY_BYTES / 2) - PIECE_OVERHEAD_BYTES;
/** The most bytes of a tail in a cell. A tail that would need more fills nearly three quarters of a page of its own. */
const INLINE_TAIL_BYTES_MAX = 1000;
/**
 * The most bytes in a cell beside a piece of a third. Random inserts fill leaves to two thirds, so
 * more would take as much space as a piece of a half, and would make the tree several times larger.
 */
const BESIDE_THIRD_BYTES_MAX = 450;

/**
 * Divides a tail between the cell and a piece.
 *
 * @param cellRoom The bytes that the row's cell has left for the tail.
 * @returns The length of the piece, which may be 0; `undefined` if the tail needs a page of its own.
 */
export function pieceBytesOf(tailBytes: number, cellRoom: number): number | undefined {
  const inlineMax = Math.min(cellRoom, INLINE_TAIL_BYTES_MAX);
  if (tailBytes <= inlineMax) return 0;
  if (tailBytes >= HALF_PIECE_BYTES) {
    return tailBytes - HALF_PIECE_BYTES <= inlineMax ? HALF_PIECE_BYTES : undefined;
  }
  const besideBytes = tailBytes - THIRD_PIECE_BYTES;
  const isThird = besideBytes >= 0 && besideBytes <= Math.min(inlineMax, BESIDE_THIRD_BYTES_MAX);
  return isThird ? THIRD_PIECE_BYTES : tailBytes;
}
