import {
  ByteWriter,
  EMPTY_ARRAY_KEY,
  SHORT_DOCUMENT_BYTES,
  decodeExactAt,
  encodeUtf8,
  writeValueKey,
} from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env/internal";
import { type Collation, collate } from "../collation/collation.ts";
import { queryError } from "../query-error.ts";
import {
  MISSING,
  isArrayToken,
  isObjectToken,
  offsetOfPath,
  valueEnd,
} from "../stored/encoded-values.ts";
import { WALKED_BYTES_MAX } from "../stored/path-reader.ts";
import { invertFrom, writeScalar } from "../stored/scalar-key.ts";
import { type SortKey } from "./sort-key.ts";
import { type SortSpec } from "./sort-spec.ts";
import { type StoredDocument } from "./sorted-runs.ts";

/** A key may hold all of a document, and several fields may repeat it. */
const KEY_BYTES_MAX: number = 64 << 20;

/**
 * Writes sort keys as bytes whose order is that of `compareSortKeys`: the value key of each field,
 * inverted if the field descends. Unlike the keys of an index, they are never cut.
 */
export class SortKeyWriter {
  /** Holds the latest key. */
  readonly bytes: ByteWriter = new ByteWriter({ initialBytes: 64, maxBytes: KEY_BYTES_MAX });
  readonly #sort: SortSpec;
  #paths: readonly (readonly Uint8Array[])[] | undefined;

  constructor(sort: SortSpec) {
    this.#sort = sort;
  }

  /**
   * @param key A key, or its first values.
   * @throws {KvsError} `QUERY_SORT_TOO_LARGE`.
   */
  write(key: SortKey): void {
    const { bytes } = this;
    bytes.reset();
    try {
      for (let field = 0; field < key.length; field++) {
        const value = key[field];
        const start = bytes.position;
        if (value === undefined) bytes.bytes(EMPTY_ARRAY_KEY);
        else writeValueKey(bytes, value);
        if (this.#sort[field]!.direction < 0) invertFrom(bytes, start);
      }
    } catch (error) {
      throw isKvsError(error, "CODEC_TOO_LARGE") ? keyTooLarge() : error;
    }
  }

  /**
   * Writes the key that `sortKeyOf` would give, without decoding the document. Returns false for a
   * sort by a score, if a field meets an array or ends at an object, or if the work needs pauses.
   */
  tryWriteStored({ id, data, position }: StoredDocument): boolean {
    const { bytes } = this;
    const sort = this.#sort;
    if (data.length * sort.length > WALKED_BYTES_MAX) return false;
    this.#paths ??= sort.map(({ path }) => path.names.map((name) => encodeUtf8(name)));
    bytes.reset();
    for (let field = 0; field < sort.length; field++) {
      const { path, direction, collation, score, isPosition } = sort[field]!;
      const start = bytes.position;
      if (score !== undefined) return false;
      if (isPosition === true) writeValueKey(bytes, position!);
      else if (id !== undefined && path.text === "_id")
        writeValueKey(bytes, collate(id, collation));
      else if (!this.#tryWriteValue(data, offsetOfPath(data, 0, this.#paths[field]!), collation))
        return false;
      if (direction < 0) invertFrom(bytes, start);
    }
    return true;
  }

  /** @param at A result of `offsetOfPath`. */
  #tryWriteValue(data: Uint8Array, at: number, collation: Collation | undefined): boolean {
    const { bytes } = this;
    if (at === MISSING) writeValueKey(bytes, null);
    else if (at < 0 || isObjectToken(data[at]!) || isArrayToken(data[at]!)) return false;
    else if (bytes.position + valueEnd(data, at) - at > SHORT_DOCUMENT_BYTES) return false;
    else if (collation === undefined) writeScalar(bytes, data, at);
    else writeValueKey(bytes, collate(decodeExactAt(data, at), collation));
    return true;
  }
}

function keyTooLarge(): Error {
  const message = `the sort fields of one document exceed ${KEY_BYTES_MAX} bytes; sort by fewer or shorter fields`;
  return queryError("QUERY_SORT_TOO_LARGE", message, { maxBytes: KEY_BYTES_MAX });
}
