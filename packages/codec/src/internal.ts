/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export { decodeBase64, encodeBase64 } from "./base64.ts";
export {
  checkDocumentSoon,
  decodeExactListedSoon,
  decodeExactSoon,
  isShortDocument,
} from "./by-size.ts";
export { SHORT_LIVED_SLAB_BYTES } from "./byte-slabs.ts";
export { chunksOf } from "./chunked-array.ts";
export { adviceAgainst } from "./class-instance.ts";
export { codeUnitAt } from "./code-unit.ts";
export { compareRanges, hasBytesAt, isAllZero, isSameRange } from "./compare-bytes.ts";
export { compareStrings } from "./compare-strings.ts";
export { concatBytes } from "./concat-bytes.ts";
export { copyBytes, copyWords, wordsOf } from "./copy-bytes.ts";
export { crc32Range } from "./crc32.ts";
export { ContainerLengths } from "./container-lengths.ts";
export {
  FIRST_FORMAT,
  newestFormat,
  BASELINE_FORMAT,
  DATE_TICK,
  FORMAT_24,
  FORMAT_25,
} from "./data-format.ts";
export { DATE_MAX_MS, isDate, isoOf, toDate } from "./date-value.ts";
export { digestOf } from "./digest.ts";
export { decodeExactAt, decodeExactInTurns, decodeExactInto } from "./document-decode.ts";
export { encodeDocumentInto, tryEncodeWithout } from "./document-encode.ts";
export {
  appendMembers,
  firstValue,
  joinMembers,
  MemberWalk,
  SHORT_DOCUMENT_BYTES,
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
export { checkDocumentInTurns, checkMeasuring, hasValuesAtMost } from "./document-scan.ts";
export { DOCUMENT_DEPTH_MAX, DOCUMENT_MAX_BYTES } from "./document-value.ts";
export { toExact, toPlain } from "./exact-value.ts";
export { Type as ExtensionType } from "./extension.ts";
export { tryWriteFlatWithout } from "./flat-document.ts";
export { fromHex, toHex } from "./hex.ts";
export { type HexdumpNote, hexdump } from "./hexdump.ts";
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
export {
  fromJson,
  fromJsonInTurns,
  fromJsonOrText,
  isLookalike,
  spelledValue,
} from "./json/read-json.ts";
export { StoredJsonWriter } from "./json/stored-json.ts";
export { type ExtendedJson, toEscapedJson, toJson } from "./json/write-json.ts";
export { compareKeys } from "./key.ts";
export { ListedObject } from "./listed-object.ts";
export { readName } from "./member-name.ts";
export {
  SHAPE_OF,
  Shape,
  TIMESTAMP_TYPE,
  Token,
  WIDTH_OF,
  isContainerToken,
  readLength,
  readUnsigned,
  tokenEnd,
} from "./msgpack.ts";
export { checkKey } from "./ordered-key-decode.ts";
export { KEY_MAX_BYTES, encodeKeyInto } from "./ordered-key.ts";
export { readU32 } from "./read-u32.ts";
export { rewriteCount } from "./rewrite-count.ts";
export { SeriesDecoder } from "./series-decoder.ts";
export { withSortedNames } from "./sorted-names.ts";
export { readTimestampMs } from "./timestamp.ts";
export { decodeUtf8, encodeUtf8, encodeUtf8Into, isUtf8, utf8Length } from "./utf8.ts";
export { withSubtype } from "./value-classes.ts";
export { decodeValueKey, isReadableKey, readValueKey, valueKeyEnd } from "./value-key-decode.ts";
export { EMPTY_ARRAY_KEY, typeKeyRange, writeUtf8Key, writeValueKey } from "./value-key.ts";
export { compareValues, valueRank } from "./value-order.ts";
export { encodedValueEnd, SKIP_OF, ValueSkipper } from "./value-skipper.ts";
export {
  TYPE_OF_CLASS,
  DocumentBuilder,
  bsonTypeOf,
  documentOf,
  entriesIn,
  entriesOf,
  isDocument,
  memberOf,
  setMember,
} from "./value-type.ts";
export { readVarint, varintLength, writeVarint } from "./varint.ts";
export { type WasmFunction, instantiateWasm, wasmAccess } from "./wasm.ts";
export { successorOf } from "./key-prefix.ts";
export { decodeUserKey, encodeUserKey } from "./key-functions.ts";
