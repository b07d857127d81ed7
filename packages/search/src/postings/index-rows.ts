/** An ordered map of bytes as of one moment, in which an index lies. No key of the index begins with 00. */
export interface IndexRows {
  /** Answers without a promise if it can. The index may keep the bytes, so they must never change. */
  read(key: Uint8Array): IndexRow | undefined | Promise<IndexRow | undefined>;
}

export interface IndexRow {
  readonly value: Uint8Array;
}

/** The writes that one call returns must take effect together and in order, or not at all. */
export type IndexWrite =
  | { readonly type: "put"; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: "delete"; readonly key: Uint8Array };
