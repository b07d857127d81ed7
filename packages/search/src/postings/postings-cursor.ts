/**
 * Reads the postings of one term in one segment, within attempts of a loader.
 *
 *   value in the dictionary   2 × count of postings + (1 if they lie outside), bytes of positions [, their offset],
 *                             then the only block, or the offset and the bytes of the blocks, and the bytes of the skip table
 *   posting                   4 × distance to the ordinal before + kind [, frequency if kind is 2] [, norm unless kind is 0]
 *   entry of the skip table   distance to the last ordinal of the block before, bytes of the block, bytes of its positions,
 *                             count of impacts, then the frequency and norm of each
 *
 * The *norm* is the field's length in one byte, and 0 for a keyword. It stands in each posting, so a query reads no other row
 * to score. The *impacts* of a block are the postings that no other beats in both frequency and norm. One of them has the
 * block's best score, whatever the statistics are by then.
 *
 * Source: Ding and Suel, "Faster Top-k Document Retrieval Using Block-Max Indexes" (2011).
 */
import { ManyFields } from "@kvs/env";
import type { Loader } from "./loader.ts";
import { Part } from "./manifest.ts";
import { END } from "./ordinal-set.ts";
import { NO_BYTES, type Segment, VarintReader } from "./segment.ts";

export const KEYWORD = 0;
export const ONCE = 1;
export const REPEATED = 2;

/** The score of a posting. It never falls with the frequency, and never rises with the norm. */
export interface PostingScore {
  of(frequency: number, norm: number): number;
}

export class PostingsCursor extends ManyFields {
  /** How many postings the term has. */
  cost = 0;
  /** Of the current posting. The ordinal is -1 before the first one, and `END` after the last. */
  ordinal = -1;
  frequency = 0;
  norm = 0;
  readonly #loader: Loader;
  readonly #segment: Segment;

  /** The current block, which may not have been entered yet: the ordinal before it, its last one, and where it lies. */
  #before = -1;
  #last = -1;
  #blockAt = 0;
  #blockBytes = 0;
  #isEntered = false;
  readonly #block = new VarintReader();
  /** Where the block ends in the reader's bytes. */
  #blockEnd = 0;
  /** Where a block that lies in the dictionary begins, or -1. */
  #inlineAt = -1;

  /** The skip table, behind the entry of the current block. It is read when it is first needed. */
  readonly #table = new VarintReader();
  #tableAt = 0;
  #tableBytes = 0;
  #impactsAt = 0;

  #positionsAt = 0;
  #positionsBytes = 0;
  readonly #positions = new VarintReader();
  /** The positions in the block before those of the next posting, and how many of them the reader has passed. */
  #positionsBefore = 0;
  #positionsPassed = 0;
  readonly #scratch = new VarintReader();

  constructor(loader: Loader, segment: Segment) {
    super();
    this.#loader = loader;
    this.#segment = segment;
  }

  /** Starts on the term whose value in the dictionary is the bytes [from, to). This reads no row. */
  open(page: Uint8Array, from = 0, to: number = page.length): this {
    const value = this.#block.reset(page, from);
    const head = value.next();
    this.cost = head >>> 1;
    this.ordinal = this.#before = -1;
    this.#isEntered = false;
    this.#table.reset(NO_BYTES, 0);
    const positionsBytes = value.next();
    this.#positionsAt = positionsBytes === 0 ? 0 : value.next();
    if ((head & 1) === 0) {
      this.#last = END - 1;
      this.#inlineAt = value.at;
      this.#blockEnd = to;
      this.#positionsBytes = positionsBytes;
      this.#tableBytes = 0;
    } else {
      this.#last = this.#inlineAt = -1;
      this.#blockAt = value.next();
      this.#tableAt = this.#blockAt + value.next();
      this.#tableBytes = value.next();
      this.#blockBytes = this.#positionsBytes = 0;
    }
    return this;
  }

  /** Moves to the first posting from `target` on, unless it is there or beyond, and returns its ordinal. */
  seek(target: number): number {
    if (this.ordinal >= target) return this.ordinal;
    if (target > this.#last && this.blockEnd(target) === END) return (this.ordinal = END);
    if (!this.#isEntered) this.#enter();
    const block = this.#block;
    let { ordinal } = this;
    while (ordinal < target) {
      if (block.at >= this.#blockEnd) return (this.ordinal = END); // only a block in the dictionary ends unforeseen
      const code = block.next();
      ordinal += code >> 2;
      this.frequency = (code & 3) === REPEATED ? block.next() : 1;
      this.norm = (code & 3) === KEYWORD ? 0 : block.byte();
      if ((code & 3) !== KEYWORD) this.#positionsBefore += this.frequency;
    }
    return (this.ordinal = ordinal);
  }

  next(): number {
    return this.ordinal === END ? END : this.seek(this.ordinal + 1);
  }

  /**
   * Moves to the block that may hold `target` without reading that block. No later call may ask for less.
   *
   * @returns The ordinal behind the block, or `END` if no other block follows.
   */
  blockEnd(target: number): number {
    const table = this.#table;
    if (table.bytes.length < this.#tableBytes) {
      const bytes = this.#segment.read(
        this.#loader,
        Part.postings,
        this.#tableAt,
        this.#tableBytes,
      );
      table.reset(bytes, 0);
      this.#tableBytes = bytes.length;
    }
    while (this.#last < target) {
      if (table.at >= table.bytes.length) return (this.ordinal = END);
      this.#before = this.#last;
      this.#blockAt += this.#blockBytes;
      this.#positionsAt += this.#positionsBytes;
      this.#last += table.next();
      this.#blockBytes = table.next();
      this.#positionsBytes = table.next();
      this.#impactsAt = table.at;
      for (let left = table.next(); left > 0; left--, table.at++) table.next();
      this.#isEntered = false;
    }
    return this.#last + 1;
  }

  /** No posting of the block that `blockEnd` has moved to scores more. */
  bestScore(score: PostingScore): number {
    let best = 0;
    if (this.#inlineAt < 0) {
      const impacts = this.#scratch.reset(this.#table.bytes, this.#impactsAt);
      for (let left = impacts.next(); left > 0; left--) {
        best = Math.max(best, score.of(impacts.next(), impacts.byte()));
      }
      return best;
    }
    const block = this.#scratch.reset(this.#block.bytes, this.#inlineAt);
    while (block.at < this.#blockEnd) {
      const kind = block.next() & 3;
      const frequency = kind === REPEATED ? block.next() : 1;
      best = Math.max(best, score.of(frequency, kind === KEYWORD ? 0 : block.byte()));
    }
    return best;
  }

  #enter(): void {
    const loader = this.#loader;
    loader.spend(this.#inlineAt < 0 ? this.#blockBytes : this.cost + 8);
    if (this.#inlineAt < 0) {
      this.#segment.readWith(this.#block, loader, Part.postings, this.#blockAt, this.#blockBytes);
      this.#blockEnd = this.#block.at + this.#blockBytes;
    }
    loader.work.blocksDecoded++;
    this.ordinal = this.#before;
    this.#positions.reset(NO_BYTES, 0);
    this.#positionsBefore = 0;
    this.#isEntered = true;
  }

  /**
   * A reader at the positions of the current posting, which must not be a keyword. They are `frequency` varints, each the
   * distance to the position before. The reader is valid until the next call of this method.
   */
  positions(): VarintReader {
    const reader = this.#seekPositions();
    return this.#scratch.reset(reader.bytes, reader.at);
  }

  /** As `positions`, for a caller that asks once for a posting and reads all of them. They are then decoded only once. */
  takePositions(): VarintReader {
    const reader = this.#seekPositions();
    this.#positionsPassed = this.#positionsBefore;
    return reader;
  }

  #seekPositions(): VarintReader {
    const reader = this.#positions;
    if (reader.bytes === NO_BYTES) this.#enterPositions();
    const first = this.#positionsBefore - this.frequency;
    for (; this.#positionsPassed < first; this.#positionsPassed++) reader.next();
    return reader;
  }

  #enterPositions(): void {
    const length = this.#positionsBytes;
    this.#segment.readWith(
      this.#positions,
      this.#loader,
      Part.positions,
      this.#positionsAt,
      length,
    );
    this.#positionsPassed = 0;
    this.#loader.charge(length);
  }
}

/** How many postings the term has whose value in the dictionary begins at `at`. */
export function postingCount(page: Uint8Array, at: number): number {
  return new VarintReader(page, at).next() >>> 1;
}
