export { type Base64Alphabet, decodeBase64, encodeBase64 } from "./base64.ts";
export {
  checkDocumentSoon,
  decodeExactListedSoon,
  decodeExactSoon,
  isShortDocument,
} from "./by-size.ts";
export { ByteReader } from "./byte-reader.ts";
export { ByteSlabs, SHORT_LIVED_SLAB_BYTES } from "./byte-slabs.ts";
export { ByteWriter, type ByteWriterOptions, WRITER_MAX_BYTES } from "./byte-writer.ts";
export { chunksOf } from "./chunked-array.ts";
export { adviceAgainst } from "./class-instance.ts";
export { codeUnitAt } from "./code-unit.ts";
export { type CodecErrorCode } from "./codec-error.ts";
export { compareBytes, hasBytesAt, isAllZero } from "./compare-bytes.ts";
export { compareStrings } from "./compare-strings.ts";
export { concatBytes } from "./concat-bytes.ts";
export { copyBytes, copyWords, wordsOf } from "./copy-bytes.ts";
export { crc32, crc32Range } from "./crc32.ts";
export { FIRST_FORMAT, newestFormat } from "./data-format.ts";
export { DATE_MAX_MS, isDate, isoOf, toDate } from "./date-value.ts";
export { Decimal128, type DecimalParts } from "./decimal128.ts";
export { digestOf } from "./digest.ts";
export {
  decodeDocument,
  decodeExact,
  decodeExactAt,
  decodeExactInTurns,
  decodeExactInto,
  decodeObjectInto,
} from "./document-decode.ts";
export { encodeDocument, encodeDocumentInto, tryEncodeWithout } from "./document-encode.ts";
export {
  appendMembers,
  joinMembers,
  MemberNames,
  MemberWalk,
  SHORT_DOCUMENT_BYTES,
  type WithoutMember,
  decodeExactListedInTurns,
  decodeExactMembers,
  decodeExactMembersInTurns,
  decodeMembers,
  isEncodedArray,
  isEncodedObject,
  prependMember,
  decodedSizeInTurns,
  takeMember,
  takeMemberInTurns,
  writeWithoutMember,
} from "./document-members.ts";
export { encodedValueEnd } from "./value-skipper.ts";
export { readName } from "./member-name.ts";
export {
  type Turns,
  checkDocument,
  checkDocumentInTurns,
  hasValuesAtMost,
} from "./document-scan.ts";
export {
  type AnyDocument,
  DOCUMENT_DEPTH_MAX,
  DOCUMENT_MAX_BYTES,
  type DocumentLimits,
  type DocumentObject,
  type DocumentValue,
  type EncodeOptions,
  type ValueClass,
} from "./document-value.ts";
export { toExact, toPlain } from "./exact-value.ts";
export { Type as ExtensionType } from "./extension.ts";
export { fromHex, toHex } from "./hex.ts";
export { type HexdumpNote, type HexdumpOptions, hexdump } from "./hexdump.ts";
export { type Key, type KeyPart, compareKeys } from "./key.ts";
export { type KeyRange, keyPrefixRange } from "./key-prefix.ts";
export { ListedObject } from "./listed-object.ts";
export {
  SHAPE_OF,
  Shape,
  TIMESTAMP_TYPE,
  Token,
  WIDTH_OF,
  readLength,
  readUnsigned,
  tokenEnd,
} from "./msgpack.ts";
export { KEY_MAX_BYTES, encodeKey, encodeKeyInto } from "./ordered-key.ts";
export { checkKey, decodeKey } from "./ordered-key-decode.ts";
export { readU32 } from "./read-u32.ts";
export { rewriteCount } from "./rewrite-count.ts";
export { tryWriteFlatWithout } from "./flat-document.ts";
export { SeriesDecoder } from "./series-decoder.ts";
export { withSortedNames } from "./sorted-names.ts";
export { readTimestampMs } from "./timestamp.ts";
export { type BsonType } from "./typed-value.ts";
export { decodeUtf8, encodeUtf8, encodeUtf8Into, isUtf8, utf8Length } from "./utf8.ts";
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
  withSubtype,
} from "./value-classes.ts";
export {
  EMPTY_ARRAY_KEY,
  encodeValueKey,
  typeKeyRange,
  writeUtf8Key,
  writeValueKey,
} from "./value-key.ts";
export { decodeValueKey, isReadableKey, readValueKey, valueKeyEnd } from "./value-key-decode.ts";
export { compareValues, valueRank } from "./value-order.ts";
export {
  DocumentBuilder,
  bsonTypeOf,
  documentOf,
  entriesIn,
  entriesOf,
  isDocument,
  memberOf,
  setMember,
} from "./value-type.ts";
export { VARINT_MAX_BYTES, readVarint, varintLength, writeVarint } from "./varint.ts";
export { type ReadNotes, UnfitValue, exactNumber, parseIsoDate } from "./json/exact-text.ts";
export {
  type ScalarReaders,
  type ScalarWriters,
  isTypeWrapperName,
  unwrapValue,
  wrapValue,
  wrappedLong,
} from "./json/extended-json.ts";
export { JsonParser, type JsonRules } from "./json/parse-json.ts";
export { fromJson, fromJsonInTurns, fromJsonOrText } from "./json/read-json.ts";
export { type ExtendedJson, toJson } from "./json/write-json.ts";
export { type WasmFunction, instantiateWasm, wasmAccess } from "./wasm.ts";
