/**
 * The encoding of commands, results and snapshots: a value comes back as it was, or is refused.
 *
 *   value = tag:u8 content          `Tag` describes the content of each
 *
 * The document codec does not fit, because it returns a Map as an object and a small bigint as a number. A state machine
 * would then behave differently after a restore. `v8.serialize` writes bytes that older versions of Node.js may not read.
 */
import { ByteReader, ByteWriter, crc32, setMember, toDate } from "@kvs/codec";
import { KvsError } from "@kvs/env";
import { badArgument, isBytes } from "@kvs/env/internal";

import { logDamaged } from "../wal/log-error.ts";

const Tag = {
  undefined: 0,
  null: 1,
  false: 2,
  true: 3,
  /** A varint. */
  integer: 4,
  /** An f64. */
  float: 5,
  /** Decimal digits, after their count. */
  bigint: 6,
  /** UTF-8, after its length. */
  string: 7,
  /** A count and as many u16, for a string with half of a surrogate pair. */
  utf16: 8,
  /** Bytes, after their length. */
  bytes: 9,
  buffer: 10,
  /** Milliseconds as an f64. */
  date: 11,
  /** A count, and as many values. */
  array: 12,
  set: 13,
  /** A count, and as many pairs of a key and a value. */
  map: 14,
  object: 15,
} as const;

/** Deeper values are almost always circular. */
const DEPTH_MAX = 200;
const SUPPORTED =
  "made of primitives, Dates, Uint8Arrays, arrays, plain objects, Maps and Sets, without cycles";

export type ContainerKind = "array" | "set" | "map" | "object";

/**
 * @param name What the value is, for the error.
 * @throws {KvsError} `BAD_ARGUMENT` for a function, a symbol, a class instance or a cycle; `CODEC_TOO_LARGE`.
 */
export function writeValue(writer: ByteWriter, name: string, value: unknown, depth = 0): void {
  if (typeof value === "string") return writeString(writer, value);
  if (typeof value === "number") return writeNumber(writer, value);
  if (value === undefined) return writer.u8(Tag.undefined);
  if (value === null) return writer.u8(Tag.null);
  if (typeof value === "boolean") return writer.u8(value ? Tag.true : Tag.false);
  if (typeof value === "bigint") {
    writer.u8(Tag.bigint);
    return writer.varString(String(value));
  }
  if (depth > DEPTH_MAX) throw badArgument(name, SUPPORTED, value);
  writeObject(writer, name, value, depth + 1);
}

function writeObject(writer: ByteWriter, name: string, value: object, depth: number): void {
  if (isBytes(value)) {
    writer.u8(bufferClass()?.isBuffer(value) === true ? Tag.buffer : Tag.bytes);
    return writer.varBytes(value);
  }
  const kind = containerKindOf(value);
  if (kind === undefined && Object.prototype.toString.call(value) === "[object Date]") {
    writer.u8(Tag.date);
    return writer.f64(Number(value));
  }
  if (kind === undefined) throw badArgument(name, SUPPORTED, value);
  const { count, children } = contentOf(kind, value);
  writer.u8(Tag[kind]);
  writer.varint(count);
  for (const child of children) writeValue(writer, name, child, depth);
}

function writeNumber(writer: ByteWriter, value: number): void {
  const isInteger = Number.isSafeInteger(value) && (value > 0 || Object.is(value, 0));
  writer.u8(isInteger ? Tag.integer : Tag.float);
  if (isInteger) writer.varint(value);
  else writer.f64(value);
}

function writeString(writer: ByteWriter, value: string): void {
  if (value.isWellFormed()) {
    writer.u8(Tag.string);
    return writer.varString(value);
  }
  writer.u8(Tag.utf16);
  writer.varint(value.length);
  for (let at = 0; at < value.length; at++) writer.u16(value.charCodeAt(at));
}

/** Recognizes the containers of other realms too, as under Jest. A subclass is none: its methods would be lost. */
export function containerKindOf(value: unknown): ContainerKind | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const prototype: unknown = Object.getPrototypeOf(value);
  const parent: unknown = prototype === null ? null : Object.getPrototypeOf(prototype);
  if (parent === null) return "object";
  if (Object.getPrototypeOf(parent) !== null) return undefined;
  if (Array.isArray(value)) return "array";
  const tag: unknown = Reflect.get(value, Symbol.toStringTag);
  if (tag === "Map") return "map";
  return tag === "Set" ? "set" : undefined;
}

/** The elements of a container, or its keys and values in turn. `count` counts a key with its value as one. */
export function contentOf(
  kind: ContainerKind,
  value: unknown,
): { readonly count: number; readonly children: Iterable<unknown> } {
  if (kind === "array") return { count: (value as unknown[]).length, children: value as unknown[] };
  if (kind === "set")
    return { count: (value as Set<unknown>).size, children: value as Set<unknown> };
  const children: unknown[] = [];
  if (kind === "map")
    for (const [key, item] of value as Map<unknown, unknown>) children.push(key, item);
  else
    for (const key of Object.keys(value as object))
      children.push(key, Reflect.get(value as object, key));
  return { count: children.length / 2, children };
}

/** How many values follow the count of a container. */
export function childCountOf(kind: ContainerKind, count: number): number {
  return kind === "map" || kind === "object" ? 2 * count : count;
}

/** The reverse of `contentOf`. */
export function containerOf(kind: ContainerKind, children: unknown[]): unknown {
  if (kind === "array") return children;
  if (kind === "set") return new Set(children);
  if (kind === "map") {
    const map = new Map<unknown, unknown>();
    for (let at = 0; at < children.length; at += 2) map.set(children[at], children[at + 1]);
    return map;
  }
  const object = {};
  for (let at = 0; at < children.length; at += 2)
    setMember(object, children[at] as string, children[at + 1] as never);
  return object;
}

const READERS: readonly ((reader: ByteReader) => unknown)[] = [
  () => undefined,
  () => null,
  () => false,
  () => true,
  (reader) => reader.varint(),
  (reader) => reader.f64(),
  readBigInt,
  (reader) => reader.varString(),
  (reader) => readAll(reader.varint(), () => String.fromCharCode(reader.u16())).join(""),
  (reader) => new Uint8Array(reader.varBytes()),
  (reader) => (bufferClass() ?? Uint8Array).from(reader.varBytes()),
  (reader) => toDate(reader.f64()),
  (reader) => readContainer(reader, "array"),
  (reader) => readContainer(reader, "set"),
  (reader) => readContainer(reader, "map"),
  (reader) => readContainer(reader, "object"),
];

/** The value shares no memory with the reader. @throws {KvsError} `CODEC_TRUNCATED`, `CODEC_MALFORMED`. */
export function readValue(reader: ByteReader): unknown {
  const tag = reader.u8();
  const read = READERS[tag];
  if (read !== undefined) return read(reader);
  throw malformed(`a value has the unknown tag ${tag}`);
}

function readBigInt(reader: ByteReader): bigint {
  const digits = reader.varString();
  if (!/^-?\d+$/u.test(digits)) throw malformed("a bigint contains characters that are not digits");
  return BigInt(digits);
}

function malformed(message: string): KvsError {
  return new KvsError("CODEC_MALFORMED", message, { outcome: "none" });
}

function readContainer(reader: ByteReader, kind: ContainerKind): unknown {
  return containerOf(
    kind,
    readAll(childCountOf(kind, reader.varint()), () => readValue(reader)),
  );
}

function readAll<T>(count: number, read: () => T): T[] {
  const items: T[] = [];
  while (items.length < count) items.push(read());
  return items;
}

interface BufferClass {
  isBuffer(value: unknown): boolean;
  from(bytes: Uint8Array): Uint8Array;
}

/** A Buffer must come back as one: `toString` of a plain Uint8Array gives a list of numbers. */
function bufferClass(): BufferClass | undefined {
  return (globalThis as { Buffer?: BufferClass }).Buffer;
}

export function encodeValue(name: string, value: unknown): Uint8Array {
  const writer = new ByteWriter({ initialBytes: 64 });
  writeValue(writer, name, value);
  return writer.view();
}

export function decodeValue(bytes: Uint8Array): unknown {
  return readValue(new ByteReader(bytes));
}

/** A copy as another node would get it. @throws {KvsError} as `writeValue`. */
export function copyOf(name: string, value: unknown): unknown {
  return decodeValue(encodeValue(name, value));
}

const RECORD_VERSION = 1;

/** A value for a file of its own: `checksum:u32 version:u8 value`. The checksum is a CRC-32 of what follows it. */
export function encodeRecord(value: unknown): Uint8Array {
  const writer = new ByteWriter();
  writer.u32(0);
  writer.u8(RECORD_VERSION);
  writeValue(writer, "a record", value);
  writer.patchU32(0, crc32(writer.view(4)));
  return writer.toBytes();
}

/** @throws {KvsError} `RAFT_LOG_DAMAGED`, with `name` in its message. */
export function decodeRecord(name: string, bytes: Uint8Array): unknown {
  const reader = new ByteReader(bytes);
  if (bytes.length <= 5 || reader.u32() !== crc32(bytes.subarray(4)))
    throw logDamaged(`${name} is damaged`);
  if (reader.u8() !== RECORD_VERSION) throw logDamaged(`${name} was written by a newer version`);
  return readValue(reader);
}
