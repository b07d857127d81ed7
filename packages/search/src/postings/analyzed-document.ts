/** A document as the index takes it. No two of its fields have the same name. */
export interface AnalyzedDocument {
  readonly fields: readonly AnalyzedField[];
}

/**
 * A field with `positions` is text: it has a length, and phrases are found in it. A field without them holds keywords, such
 * as numbers that are written so that they sort. Give a name to only one of the two kinds.
 */
export interface AnalyzedField {
  readonly name: string;
  /** As they occur. A term has at most 10,000 characters. */
  readonly terms: readonly string[];
  /** The number that the analyzer gave with each term, or 0. They only make indexing faster. */
  readonly numbers?: readonly number[] | undefined;
  /** Of each term. They never fall. A term at the position of the one before it does not add to the field's length. */
  readonly positions?: ArrayLike<number> | undefined;
  /** What a search gives back with a match, to sort or to count by. */
  readonly values?: readonly Uint8Array[] | undefined;
}

/** What an id stands for from now on. `document` is `undefined` if the index is to hold nothing for it. */
export interface DocumentChange {
  readonly id: Uint8Array;
  readonly document: AnalyzedDocument | undefined;
}

/** The length of a field for BM25: the number of its distinct positions. It is 0 for keywords. */
export function lengthOf({ positions }: AnalyzedField): number {
  if (positions === undefined) return 0;
  let length = 0;
  for (let at = 0, last = -1; at < positions.length; last = positions[at++]!) {
    if (positions[at] !== last) length++;
  }
  return length;
}

/**
 * Changes in which no id comes twice. A generator may analyze each document as it is asked for it, so that they are not all in
 * memory at once. It yields `undefined` where long work may pause.
 */
export type DocumentChanges = Iterable<DocumentChange | undefined>;
