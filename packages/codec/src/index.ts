export { ByteReader } from "./byte-reader.ts";
export { ByteSlabs } from "./byte-slabs.ts";
export { ByteWriter, type ByteWriterOptions } from "./byte-writer.ts";
export { type CodecErrorCode } from "./codec-error.ts";
export { compareBytes } from "./compare-bytes.ts";
export { crc32 } from "./crc32.ts";
export { Decimal128, type DecimalParts } from "./decimal128.ts";
export { decodeDocument, decodeExact } from "./document-decode.ts";
export { encodeDocument } from "./document-encode.ts";
export { MemberNames } from "./document-members.ts";
export { type Turns, checkDocument } from "./document-scan.ts";
export {
  type AnyDocument,
  type DocumentLimits,
  type DocumentObject,
  type DocumentValue,
  type EncodeOptions,
  type ValueClass,
} from "./document-value.ts";
export { type Key, type KeyPart } from "./key.ts";
export { encodeKeyPrefix } from "./key-functions.ts";
export { type KeyRange, keyPrefixRange } from "./key-prefix.ts";
export { encodeKey } from "./ordered-key.ts";
export { decodeKey } from "./ordered-key-decode.ts";
export { type BsonType } from "./typed-value.ts";
export {
  Binary,
  Double,
  Long,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  Timestamp,
  UUID,
} from "./value-classes.ts";
export { encodeValueKey } from "./value-key.ts";
