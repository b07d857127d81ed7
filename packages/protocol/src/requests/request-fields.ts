/** Writes and reads the fields that several requests have. */
import {
  type DocumentValue,
  KEY_MAX_BYTES,
  type Key,
  SHORT_DOCUMENT_BYTES,
  checkKey,
  decodeExact,
} from "@kvs/codec/internal";
import { batchTooLarge } from "../base/arguments.ts";
import { Encoded } from "../data/encoded.ts";
import type { FrameReader } from "../wire/frame-reader.ts";
import type { FrameWriter } from "../wire/frame-writer.ts";
import { BATCH_OPERATIONS_MAX, TTL_MS_MAX } from "../base/limits.ts";
import { protocolError } from "../base/protocol-error.ts";
import { QUERY_LIMITS, decodeQuery, queryDocument } from "./query-document.ts";
import type { BatchOperation } from "./key-requests.ts";
import type { QueryFields } from "./query-requests.ts";
import { OperationCode } from "../wire/wire-code.ts";

export function writeQuery(frame: FrameWriter, { collection, query }: QueryFields): void {
  frame.text(collection);
  if (query instanceof Encoded) frame.bytes(query.bytes);
  else frame.document(queryDocument(query), QUERY_LIMITS);
}

/** A frame is read without a pause, so a long query stays encoded, and the engine decodes it over several turns. */
export function readQuery(reader: FrameReader): QueryFields {
  const collection = reader.text();
  const bytes = reader.bytes();
  const isLong = bytes.length > SHORT_DOCUMENT_BYTES;
  return { collection, query: isLong ? new Encoded(bytes) : decodeQuery(bytes) };
}

export function writeTextIfAny(frame: FrameWriter, text: string | undefined): void {
  if (text === undefined) frame.nil();
  else frame.text(text);
}

export function writeNumbersIfAny(
  frame: FrameWriter,
  numbers: readonly number[] | undefined,
): void {
  if (numbers === undefined) return frame.nil();
  frame.array(numbers.length);
  for (const number of numbers) frame.uint(number);
}

/** `undefined` for nil, and for a field that an older program does not send. */
export function readNumbersIfAny(reader: FrameReader): number[] | undefined {
  const count = reader.arrayIfAny();
  if (count === undefined) return undefined;
  if (count > BATCH_OPERATIONS_MAX) throw batchTooLarge(count);
  return Array.from({ length: count }, () => reader.uint());
}

export function writePlace(
  frame: FrameWriter,
  { collection, id }: { readonly collection: string; readonly id: DocumentValue },
): void {
  frame.text(collection);
  writeId(frame, id);
}

/** A text as it is; any other `_id` as the bytes of a document, which the first release refuses. */
export function writeId(frame: FrameWriter, id: DocumentValue): void {
  if (typeof id === "string") frame.text(id);
  else frame.document(id);
}

/** No `_id` that can be stored takes more than a few kilobytes, so a much longer one is refused before it is decoded. */
const ENCODED_ID_BYTES_MAX: number = 32 << 10;

/** The exact value of an `_id`. */
export function readId(reader: FrameReader): DocumentValue {
  return reader.isBytes
    ? decodeExact(reader.bytes(), { maxBytes: ENCODED_ID_BYTES_MAX })
    : reader.text();
}

export function writeKey(frame: FrameWriter, key: Key | Encoded): void {
  if (key instanceof Encoded) frame.bytes(key.bytes);
  else frame.key(key);
}

/** @param id For a document that has none. */
export function writeValue(frame: FrameWriter, value: unknown, id?: string): void {
  if (value instanceof Encoded) frame.bytes(value.bytes);
  else if (id === undefined) frame.document(value as DocumentValue);
  else frame.document(value as DocumentValue, { added: { name: "_id", value: id } });
}

export function writeOperation(frame: FrameWriter, operation: BatchOperation): void {
  if (operation.type === "delete") {
    frame.array(2);
    frame.uint(OperationCode.DELETE);
    writeKey(frame, operation.key);
    return;
  }
  frame.array(operation.ttlMs === undefined ? 3 : 4);
  frame.uint(OperationCode.PUT);
  writeKey(frame, operation.key);
  writeValue(frame, operation.value);
  if (operation.ttlMs !== undefined) frame.uint(operation.ttlMs);
}

export function readOperation(reader: FrameReader): BatchOperation {
  const fields = reader.array();
  if (fields < 2) throw reader.badField("a batch operation has too few fields");
  const code = reader.uint();
  if (code === OperationCode.DELETE) {
    const key = readKey(reader);
    skipFields(reader, fields - 2);
    return { type: "delete", key };
  }
  if (code !== OperationCode.PUT || fields < 3) {
    throw reader.badField("a batch operation must be a put or a delete");
  }
  const key = readKey(reader);
  const value = readValue(reader);
  const ttlMs = fields > 3 ? readTtl(reader) : undefined;
  skipFields(reader, fields - 4);
  return { type: "put", key, value, ttlMs };
}

/** Fields of later versions. */
function skipFields(reader: FrameReader, count: number): void {
  for (let at = 0; at < count; at++) reader.skip();
}

/** A decoder that can be paused at each `yield`. */
export type ReadSteps<T> = Generator<void, T, undefined>;

/** Items of a list between two pauses: about a millisecond. */
const STEP_ITEMS = 4096;

export function* readList<T>(
  reader: FrameReader,
  readItem: (reader: FrameReader) => T,
): ReadSteps<T[]> {
  const count = reader.array();
  if (count > BATCH_OPERATIONS_MAX) throw batchTooLarge(count);
  const items: T[] = [];
  for (let at = 0; at < count; at++) {
    if (at > 0 && at % STEP_ITEMS === 0) yield;
    items.push(readItem(reader));
  }
  return items;
}

/** Both readers of a format, made from the one that pauses. */
export function inSteps<const T>(readInSteps: (reader: FrameReader) => ReadSteps<T>): {
  read: (reader: FrameReader) => T;
  readInSteps: typeof readInSteps;
} {
  const read = (reader: FrameReader): T => {
    const steps = readInSteps(reader);
    let step = steps.next();
    while (step.done !== true) step = steps.next();
    return step.value;
  };
  return { read, readInSteps };
}

export function readValue(reader: FrameReader): Encoded {
  return new Encoded(reader.bytes());
}

/** Reads a key without validating its encoding: an invalid key is simply never found. */
export function readKey(reader: FrameReader): Encoded {
  const key = reader.bytes();
  if (key.length === 0) throw reader.badField("a key must not be empty");
  if (key.length <= KEY_MAX_BYTES) return new Encoded(key);
  throw protocolError(
    "PROTOCOL_BAD_REQUEST",
    `an encoded key of ${key.length} bytes exceeds the limit of ${KEY_MAX_BYTES} bytes`,
    { details: { keyBytes: key.length, id: reader.id } },
  );
}

/** Reads and validates a key that will be stored, since scans must be able to decode it. */
export function readNewKey(reader: FrameReader): Encoded {
  const key = readKey(reader);
  checkKey(key.bytes);
  return key;
}

export function readTtl(reader: FrameReader): number | undefined {
  const ttlMs = reader.uintIfAny();
  if (ttlMs === undefined || (ttlMs >= 1 && ttlMs <= TTL_MS_MAX)) return ttlMs;
  const message = `ttlMs is 1 to ${TTL_MS_MAX}, not ${ttlMs}`;
  throw protocolError("BAD_OPTION", message, { details: { ttlMs } });
}
