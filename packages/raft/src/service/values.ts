/**
 * The encoding of commands, results and snapshots: a value comes back as it was, or is refused.
 *
 *   encoding = value notes             shapes.ts describes the notes
 *   value    = tag:u8 content          `Tag` describes the content of each
 *
 * The document codec does not fit, because it returns a Map as an object and a small bigint as a number. A state machine
 * would then behave differently after a restore. `v8.serialize` writes bytes that older versions of Node.js may not read.
 */
import { ByteReader, ByteWriter, crc32, setMember, toDate } from "@kvs/codec/internal";
import { badArgument, isBytes } from "@kvs/env/internal";

import { logDamaged } from "../wal/log-error.ts";
import {
  type Fidelity,
  Lock,
  ShapeReader,
  ShapeWriter,
  holesOf,
  inheritsFromObject,
  lockOf,
  malformed,
} from "./shapes.ts";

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

const NO_EXTRAS = "made of arrays, Maps, Sets and Dates without extra properties";
const ORDINARY =
  "made of objects without getters, setters, symbol keys, and read-only or non-enumerable properties";

export type ContainerKind = "array" | "set" | "map" | "object";

/** Where a value is written. `name` says what the value is, for errors. */
export interface ValueTarget {
  readonly writer: ByteWriter;
  readonly name: string;
  readonly shapes: ShapeWriter;
}

/**
 * Writes a value and its notes, which must end their frame.
 *
 * @param name What the value is, for the error.
 * @throws {KvsError} `BAD_ARGUMENT` for a function, a symbol, a class instance, a cycle, or a
 *   property that a copy would lack; `CODEC_TOO_LARGE`.
 */
export function writeValue(
  writer: ByteWriter,
  name: string,
  value: unknown,
  fidelity: Fidelity = "message",
): void {
  const shapes = new ShapeWriter(fidelity);
  writeNested({ writer, name, shapes }, value, 0);
  shapes.flush(writer);
}

/** Writes `[value]`, whose array has no index among the shapes, and the notes. */
export function writeWrapped(target: ValueTarget, value: unknown): void {
  target.writer.u8(Tag.array);
  target.writer.varint(1);
  writeNested(target, value, 1);
  target.shapes.flush(target.writer);
}

function writeNested(target: ValueTarget, value: unknown, depth: number): void {
  const { writer } = target;
  if (typeof value === "string") return writeString(writer, value);
  if (typeof value === "number") return writeNumber(writer, value);
  if (value === undefined) return writer.u8(Tag.undefined);
  if (value === null) return writer.u8(Tag.null);
  if (typeof value === "boolean") return writer.u8(value ? Tag.true : Tag.false);
  if (typeof value === "bigint") {
    writer.u8(Tag.bigint);
    return writer.varString(String(value));
  }
  if (depth > DEPTH_MAX) throw badArgument(target.name, SUPPORTED, value);
  writeObject(target, value, depth + 1);
}

function writeObject(target: ValueTarget, value: object, depth: number): void {
  const { writer, name, shapes } = target;
  const kind = containerKindOf(value);
  if (kind === undefined) return writeLeaf(target, value);
  const { count, children } = contentOf(kind, value, name);
  shapes.begin(value);
  writer.u8(Tag[kind]);
  writer.varint(count);
  for (const child of children) writeNested(target, child, depth);
}

/** Byte arrays are not searched for extra properties, because that would list every index. */
function writeLeaf({ writer, name, shapes }: ValueTarget, value: object): void {
  const className = classNameOf(value);
  if (isBytes(value) && (className === "Uint8Array" || className === "Buffer")) {
    shapes.begin(value);
    writer.u8(bufferClass()?.isBuffer(value) === true ? Tag.buffer : Tag.bytes);
    return writer.varBytes(value);
  }
  if (className !== "Date" || Object.prototype.toString.call(value) !== "[object Date]")
    throw badArgument(name, SUPPORTED, value);
  if (Object.keys(value).length > 0) throw badArgument(name, NO_EXTRAS, value);
  shapes.begin(value);
  writer.u8(Tag.date);
  writer.f64(Number(value));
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
  if (parent === null) return inheritsNoData(value) ? "object" : undefined;
  if (Object.getPrototypeOf(parent) !== null) return undefined;
  if (Array.isArray(value)) return "array";
  const className = classNameOf(value);
  if (className !== Reflect.get(value, Symbol.toStringTag)) return undefined;
  if (className === "Map") return "map";
  return className === "Set" ? "set" : undefined;
}

/** Some parsers give their dictionaries an empty prototype in place of none. */
function inheritsNoData(value: object): boolean {
  if (inheritsFromObject(value)) return true;
  return Reflect.ownKeys((Object.getPrototypeOf(value) as object | null) ?? {}).length === 0;
}

function classNameOf(value: object): unknown {
  return (value as { constructor?: { name?: unknown } }).constructor?.name;
}

/**
 * The elements of a container, or its keys and values in turn. `count` counts a key with its value as one.
 *
 * @throws {KvsError} `BAD_ARGUMENT` for a property that a copy would lack, or hold in another way.
 */
export function contentOf(
  kind: ContainerKind,
  value: unknown,
  name = "the value",
): { readonly count: number; readonly children: Iterable<unknown> } {
  if (kind !== "object" && hasExtras(value as object)) throw badArgument(name, NO_EXTRAS, value);
  if (kind === "array") return { count: (value as unknown[]).length, children: value as unknown[] };
  if (kind === "set")
    return { count: (value as Set<unknown>).size, children: value as Set<unknown> };
  const children = kind === "object" ? membersOf(name, value as object) : [];
  if (kind === "map")
    for (const [key, item] of value as Map<unknown, unknown>) children.push(key, item);
  return { count: children.length / 2, children };
}

function hasExtras(container: object): boolean {
  if (!Array.isArray(container)) return Reflect.ownKeys(container).length > 0;
  // Counting values avoids a string for each index.
  const elementCount = container.length - holesOf(container).length;
  return Object.values(container).length !== elementCount || hasSymbols(container);
}

function hasSymbols(object: object): boolean {
  return Object.getOwnPropertySymbols(object).length > 0;
}

function membersOf(name: string, object: object): unknown[] {
  if (hasSymbols(object)) throw badArgument(name, ORDINARY, object);
  const lock = lockOf(object);
  const children: unknown[] = [];
  for (const key of Object.getOwnPropertyNames(object)) {
    const { value, enumerable, writable, configurable } = Object.getOwnPropertyDescriptor(
      object,
      key,
    )!;
    const isOrdinary =
      enumerable === true && writable === lock < Lock.frozen && configurable === lock < Lock.sealed;
    if (!isOrdinary) throw badArgument(name, ORDINARY, object);
    children.push(key, value);
  }
  return children;
}

/** How many values follow the count of a container. */
export function childCountOf(kind: ContainerKind, count: number): number {
  return kind === "map" || kind === "object" ? 2 * count : count;
}

/** The reverse of `contentOf`. */
export function containerOf(kind: ContainerKind, children: unknown[]): object {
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

const READERS: readonly ((reader: ByteReader, shapes?: ShapeReader) => unknown)[] = [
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
  (reader, shapes) => readContainer(reader, "array", shapes),
  (reader, shapes) => readContainer(reader, "set", shapes),
  (reader, shapes) => readContainer(reader, "map", shapes),
  (reader, shapes) => readContainer(reader, "object", shapes),
];

/**
 * Reads a value without its notes, unless `shapes` has them. The value shares no memory with the reader.
 *
 * @throws {KvsError} `CODEC_TRUNCATED`, `CODEC_MALFORMED`.
 */
export function readValue(reader: ByteReader, shapes?: ShapeReader): unknown {
  const tag = reader.u8();
  const read = READERS[tag];
  if (read === undefined) throw malformed(`a value has the unknown tag ${tag}`);
  if (shapes === undefined || tag < Tag.bytes) return read(reader);
  const index = shapes.begin();
  return shapes.end(index, read(reader, shapes) as object);
}

function readBigInt(reader: ByteReader): bigint {
  const digits = reader.varString();
  if (!/^-?\d+$/u.test(digits)) throw malformed("a bigint contains characters that are not digits");
  return BigInt(digits);
}

function readContainer(reader: ByteReader, kind: ContainerKind, shapes?: ShapeReader): unknown {
  return containerOf(
    kind,
    readAll(childCountOf(kind, reader.varint()), () => readValue(reader, shapes)),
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

export function encodeValue(name: string, value: unknown, fidelity?: Fidelity): Uint8Array {
  const writer = new ByteWriter({ initialBytes: 64 });
  writeValue(writer, name, value, fidelity);
  return writer.view();
}

/**
 * Reads a value, and reads it again if notes follow.
 *
 * @param shapes Those of the earlier frames, if the value is a part of a larger one.
 */
export function decodeValue(bytes: Uint8Array, shapes?: ShapeReader): unknown {
  const reader = new ByteReader(bytes);
  const count = shapes?.count ?? 0;
  const plain = readValue(reader, shapes);
  if (reader.remaining === 0) return plain;
  const noted = shapes ?? new ShapeReader();
  noted.rewind(count);
  noted.load(reader);
  return readValue(new ByteReader(bytes), noted);
}

/** The bytes of the value that `writeWrapped` wrote, with its notes; `undefined` for another frame. */
export function unwrap(frame: Uint8Array): Uint8Array | undefined {
  return frame[0] === Tag.array && frame[1] === 1 ? frame.subarray(2) : undefined;
}

/** A copy as another node would get it. @throws {KvsError} as `writeValue`. */
export function copyOf(name: string, value: unknown, fidelity?: Fidelity): unknown {
  return decodeValue(encodeValue(name, value, fidelity));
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
