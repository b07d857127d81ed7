/** The sizes by which an index is written. A reader needs none of them, so they may change at any time. */
export interface Limits {
  readonly blockPostings: number;
  /** A block ends once its positions have so many bytes, since a phrase reads them all. */
  readonly blockPositionBytes: number;
  /** A term with one block of at most so many bytes keeps it in the dictionary. */
  readonly inlineBytes: number;
  readonly leafBytes: number;
  /** So many segments of about one size are merged. A lower factor makes queries faster and writing slower. */
  readonly mergeFactor: number;
  /** Smaller segments count as being of one size. */
  readonly smallSegmentBytes: number;
  /** A merge makes no larger segment. This bounds a set of ordinals to 512 KiB, and the skip table of a term to about as much. */
  readonly segmentDocuments: number;
  /** A slice of a merge ends when it has written so many bytes. Each posting and document also counts as a byte, dropped or not. */
  readonly sliceBytes: number;
  /** The most rows that one call frees. */
  readonly freedRows: number;
}

const USUAL: Limits = {
  blockPostings: 128,
  blockPositionBytes: 16 << 10,
  inlineBytes: 256,
  leafBytes: 4032,
  mergeFactor: 12,
  smallSegmentBytes: 32 << 10,
  segmentDocuments: 1 << 22,
  sliceBytes: 4 << 20,
  freedRows: 2048,
};

/** With these, a few dozen documents reach every state. */
const TINY: Limits = {
  blockPostings: 4,
  blockPositionBytes: 12,
  inlineBytes: 4,
  leafBytes: 64,
  mergeFactor: 3,
  smallSegmentBytes: 64,
  segmentDocuments: 400,
  sliceBytes: 300,
  freedRows: 8,
};

export interface WriteOptions {
  /** For tests and simulations: small blocks, pages and slices. */
  readonly hasTinyLimits?: boolean | undefined;
}

export function limitsOf({ hasTinyLimits }: WriteOptions): Limits {
  return hasTinyLimits === true ? TINY : USUAL;
}
