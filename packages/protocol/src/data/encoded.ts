import {
  DOCUMENT_DEPTH_MAX,
  DOCUMENT_MAX_BYTES,
  type DocumentLimits,
  type DocumentObject,
  type Key,
  SeriesDecoder,
  encodeKey,
} from "@kvs/codec/internal";

/** An already encoded key, value or document of a request, such as one from the wire. */
export class Encoded {
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }
}

/** Marks encoded bytes as a key, for the audit log, which decodes them only if it has room for the key. */
export class EncodedKey extends Encoded {}

/** @throws {KvsError} as `encodeKey`. */
export function keyBytes(key: Key | Encoded): Uint8Array {
  return key instanceof Encoded ? key.bytes : encodeKey(key);
}

/** A document that was found. */
export interface FoundDocument {
  /** Its `_id`, if that is not among the members. */
  readonly id?: string | undefined;
  /** Its members, encoded. */
  readonly data: Uint8Array;
  /** The document as a whole, if it was decoded on the way. */
  readonly whole?: DocumentObject;
}

/** The limits of a document, plus an allowance for its `_id` or envelope. */
export const FOUND_LIMITS: DocumentLimits = {
  depthMax: DOCUMENT_DEPTH_MAX + 1,
  maxBytes: DOCUMENT_MAX_BYTES + 1024,
};

/**
 * All answers share one decoder, which changes only their speed. Most have a single document, with the names of an earlier
 * one, and a new decoder would spend an eighth of an indexed query on checking and learning these.
 */
const DECODER = new SeriesDecoder(FOUND_LIMITS);

/** Decodes a found document, including its `_id`. */
export function objectOf({ id, data, whole }: FoundDocument): DocumentObject {
  return whole ?? (DECODER.decode(data, id === undefined ? {} : { _id: id }) as DocumentObject);
}

export interface RawEntry {
  readonly value: Uint8Array;
  readonly version: number;
  /** When the value expires, in milliseconds since 1970. It is 0 or absent if the value never does. */
  readonly expiresAtMs?: number | undefined;
}

/** Keys in [from, to) as `memcmp` orders them. The bounds are bytes, not always keys. */
export interface RawRange {
  /** `undefined`: from the first. */
  readonly from: Uint8Array | undefined;
  /** `undefined`: to the last. */
  readonly to: Uint8Array | undefined;
  readonly isReverse: boolean;
  /** Leaves values out. */
  readonly isKeysOnly: boolean;
  /** Entries at most; `undefined`: all. */
  readonly limit: number | undefined;
}

export interface RawScanEntry {
  readonly key: Uint8Array;
  /** `undefined` if only keys were asked for. */
  readonly value: Uint8Array | undefined;
  readonly version: number;
}
