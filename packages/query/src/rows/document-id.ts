import {
  type ByteWriter,
  type DocumentValue,
  KEY_MAX_BYTES,
  MemberWalk,
  bsonTypeOf,
  compareBytes,
  copyBytes,
  documentOf,
  encodeBase64,
  encodeDocument,
  encodeValueKey,
  entriesOf,
  isDocument,
  writeValueKey,
} from "@kvs/codec/internal";
import { type ErrorDetails } from "@kvs/env";
import { QUERY_LIMITS, protocolError } from "@kvs/protocol/internal";
import { showValue } from "../language/show-value.ts";
import { type StoredDocument } from "../language/sort/sorted-runs.ts";
import { SPACE_BYTES, rowKey, rowKeyOfTail, writeSpace } from "./rows.ts";

/** The key of the document with this `_id`; `undefined` if no document can have it. */
export function idKeyOf(id: DocumentValue): Uint8Array | undefined {
  const key = encodeValueKey(id);
  return key.length <= KEY_MAX_BYTES ? key : undefined;
}

/** As `idKeyOf`, as the key of a row. */
export function rowKeyOfId(space: number, id: DocumentValue): Uint8Array | undefined {
  const key = idKeyOf(id);
  return key && rowKey(space, key);
}

/**
 * The key of an `_id` that a caller names or stores.
 *
 * @param id An exact value.
 * @throws {KvsError} `QUERY_BAD_ID`.
 */
export function checkedIdKey(id: DocumentValue): Uint8Array {
  if (typeof id === "object") checkKind(id);
  const key = encodeValueKey(id);
  if (key.length <= KEY_MAX_BYTES) return key;
  throw idTooLong(id, key.length);
}

function idTooLong(id: DocumentValue, bytes: number): Error {
  const message =
    `the _id ${showValue(id)} has ${bytes} bytes, but at most ${KEY_MAX_BYTES} are allowed; ` +
    "store the value in another field with a unique index";
  return protocolError("QUERY_BAD_ID", message);
}

/** The row keys of new documents. They are made before the space is known, so that each is made once. */
export class NewKeys {
  /** Whether each is greater than the one before, so that none comes twice. */
  isAscending = true;
  readonly #keys: Uint8Array[] = [];
  readonly #writer: ByteWriter;
  #isPlaced = false;

  /** @param writer Scratch space, used only within `add`. */
  constructor(writer: ByteWriter) {
    this.#writer = writer;
  }

  /** @param id An exact value. @throws {KvsError} `QUERY_BAD_ID`. */
  add(id: DocumentValue): void {
    if (typeof id === "object") checkKind(id);
    const writer = this.#writer;
    writer.reset();
    writer.u32be(0);
    writeValueKey(writer, id);
    const length = writer.position;
    if (length - SPACE_BYTES > KEY_MAX_BYTES) throw idTooLong(id, length - SPACE_BYTES);
    const key = new Uint8Array(length);
    copyBytes(key, SPACE_BYTES, writer.buffer, SPACE_BYTES, length - SPACE_BYTES);
    const count = this.#keys.push(key);
    if (count > 1) this.isAscending &&= compareBytes(this.#keys[count - 2]!, key) < 0;
  }

  /** The keys in a space. Those that an earlier call has returned stay as they are. */
  in(space: number): readonly Uint8Array[] {
    if (this.#isPlaced) return this.#keys.map((key) => rowKeyOfTail(space, key, SPACE_BYTES));
    this.#isPlaced = true;
    for (const key of this.#keys) writeSpace(key, space);
    return this.#keys;
  }
}

function checkKind(id: DocumentValue): void {
  const type = bsonTypeOf(id);
  if (type === "array" || type === "regex") {
    const kind = type === "array" ? "an array" : "a regular expression";
    throw protocolError("QUERY_BAD_ID", `an _id cannot be ${kind}`, { details: { mongoCode: 53 } });
  }
  if (!isDocument(id)) return;
  const operator = entriesOf(id).find(([name]) => name.startsWith("$"));
  if (operator === undefined) return;
  const message = `a field name in an _id must not begin with $, but got ${showValue(operator[0])}`;
  throw protocolError("QUERY_BAD_ID", message, { details: { mongoCode: 52 } });
}

/** The exact `_id` of a stored document. */
export function idOf({ id, data }: StoredDocument): DocumentValue {
  if (id !== undefined) return id;
  const walk = new MemberWalk(data);
  walk.find();
  return walk.exactValue();
}

/** The `_id` of a stored document, for a message. */
export function describeIdOf(document: StoredDocument): string {
  return showValue(idOf(document));
}

/**
 * @param seen The ids before these, by name; it takes these too.
 * @throws {KvsError} `DUPLICATE_ID`.
 */
export function requireDistinct(
  collection: string,
  ids: readonly DocumentValue[],
  seen: Set<string>,
): void {
  for (const id of ids) {
    // No text of a document has half a surrogate pair.
    const name = typeof id === "string" ? id : `\ud800${checkedIdKey(id).join()}`;
    if (seen.has(name)) throw duplicateId(collection, id);
    seen.add(name);
  }
}

export function duplicateId(collection: string, id: DocumentValue): Error {
  const message = `collection "${collection}" already has a document with the _id ${showValue(id)}`;
  const details = { collection, ...keyDetails([["_id", 1, id]]) };
  return protocolError("DUPLICATE_ID", message, { details });
}

/** A longer key is only shown in the message: one answer may hold a thousand errors. */
const DETAIL_BYTES_MAX = 4096;

/** The fields of a key that is taken, and their exact values, for MongoDB's drivers: encoded documents in base64. */
export function keyDetails(
  fields: readonly (readonly [path: string, order: DocumentValue, value: DocumentValue])[],
): ErrorDetails {
  const details: Record<string, string> = {};
  for (const [name, at] of [
    ["keyPattern", 1],
    ["keyValue", 2],
  ] as const) {
    const document = documentOf(fields.map((field) => [field[0], field[at]]));
    const bytes = encodeDocument(document, QUERY_LIMITS);
    if (bytes.length <= DETAIL_BYTES_MAX) details[name] = encodeBase64(bytes);
  }
  return details;
}

/** @param id `undefined` if a filter found no document. */
export function versionMismatch(
  id: DocumentValue | undefined,
  expected: number,
  found: number,
): Error {
  const message =
    id === undefined
      ? `expected a document with _version ${expected}, but no document matches; read it again before retrying`
      : `document ${showValue(id)} has _version ${found}, but ${expected} was expected; read it again before retrying`;
  return protocolError("VERSION_MISMATCH", message, { details: { expected, found } });
}
