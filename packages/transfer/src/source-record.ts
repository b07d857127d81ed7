/** One record of a file, or what is wrong with it. */
export interface SourceRecord {
  /** 1 for the first record of the file. */
  readonly number: number;
  /** Line on which it begins, from 1. */
  readonly line: number;
  readonly document: object | undefined;
  /** Why there is no document. */
  readonly problem: string | undefined;
  /** What of it is not kept, each with what is. */
  readonly losses?: readonly string[];
  /** Characters of its text, about. */
  readonly size: number;
  /** Present for a record of CSV with an id. */
  readonly untyped?: UntypedRecord | undefined;
}

/** A record whose file has no types, so that a stored document may know them better. */
export interface UntypedRecord {
  /** The id as the file writes it. */
  readonly idText: string;
  /**
   * Returns the record's document with the types of the stored document that it was exported from,
   * or `undefined` if the file is no export.
   *
   * @param losses Gets a line for each value that has become a string.
   */
  revise(stored: object, losses: string[]): object | undefined;
}
