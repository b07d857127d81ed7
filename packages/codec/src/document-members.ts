import { assert } from "@kvs/env/internal";
import { ByteWriter } from "./byte-writer.ts";
import { malformed, truncated } from "./codec-error.ts";
import { hasBytesAt } from "./compare-bytes.ts";
import { CheckedDecoder, SlicedDecoder, decodeExactAt } from "./document-decode.ts";
import { encodeDocument, encodeDocumentInto, tryWriteShortAscii } from "./document-encode.ts";
import { SLICE_VALUES, type Turns } from "./document-scan.ts";
import { type DocumentObject, type DocumentValue } from "./document-value.ts";
import { readName } from "./member-name.ts";
import { SHAPE_OF, Shape, Token, WIDTH_OF, isLongDateAt, readLength, tokenEnd } from "./msgpack.ts";
import { decodeUtf8, encodeUtf8 } from "./utf8.ts";
import { ValueSkipper } from "./value-skipper.ts";
import { setMember } from "./value-type.ts";

/** A document of this many bytes is dealt with in one turn, whatever they are: some 2 ms at worst. */
export const SHORT_DOCUMENT_BYTES: number = 32 << 10;

/** More names than this are looked up as texts. */
const FEW_NAMES = 8;

/** Names of members that somebody asks for, made once for many documents. */
export class MemberNames {
  /** All names that are read within the members, if they are known. `decodeExactMembersInTurns` then works as `decodeExactListedInTurns`. */
  readonly nested: ReadonlySet<string> | undefined;
  readonly #names: ReadonlySet<string>;
  /** Made on first use: a query that an index decides never looks for them. */
  #encoded: readonly Uint8Array[] | undefined;

  constructor(names: ReadonlySet<string>, nested?: ReadonlySet<string>) {
    this.nested = nested;
    this.#names = names;
  }

  get count(): number {
    return this.#names.size;
  }

  /** Whether the text in [from, to) is one of them. */
  has(bytes: Uint8Array, from: number, to: number): boolean {
    if (this.#names.size > FEW_NAMES) return this.#names.has(decodeUtf8(bytes, from, to));
    this.#encoded ??= Array.from(this.#names, (name) => encodeUtf8(name));
    for (const name of this.#encoded) {
      if (name.length === to - from && hasBytesAt(bytes, from, name)) return true;
    }
    return false;
  }
}

/**
 * Decodes some members of an encoded object, in their order, and passes over the others: a fifth of the
 * time where one of seven is wanted.
 *
 * @param found Where they go, beside what is there.
 * @param bytes An object that `checkDocument` accepted before it was stored. Damage that would lead beyond
 *   the bytes is found all the same.
 * @throws {KvsError} `CODEC_TRUNCATED`.
 */
export function decodeMembers(
  bytes: Uint8Array,
  names: MemberNames,
  found: Record<string, DocumentValue> = {},
): DocumentObject {
  return membersBy(new CheckedDecoder(bytes), new MemberWalk(bytes, names), names.count, found);
}

/** As `decodeMembers`, to exact values. `found` itself is a plain object, whatever the order of its names. */
export function decodeExactMembers(
  bytes: Uint8Array,
  names: MemberNames,
  found: Record<string, DocumentValue> = {},
): DocumentObject {
  return membersBy(
    new CheckedDecoder(bytes, 0, true),
    new MemberWalk(bytes, names),
    names.count,
    found,
  );
}

function membersBy(
  decoder: CheckedDecoder,
  walk: MemberWalk,
  count: number,
  found: Record<string, DocumentValue>,
): DocumentObject {
  for (let left = count; left > 0 && walk.find() === "found"; left--) {
    setMember(found, walk.name(), decoder.valueAt(walk.from));
  }
  return found;
}

/** As `decodeExactMembers`, of a document of any length, over as many turns as it takes. */
export async function decodeExactMembersInTurns(
  bytes: Uint8Array,
  names: MemberNames,
  turns: Turns,
  found: Record<string, DocumentValue> = {},
): Promise<DocumentObject> {
  const walk = new MemberWalk(bytes, names);
  for (let left = names.count; left > 0 && (await walk.findInTurns(turns)); left--) {
    const decoder = new SlicedDecoder(bytes, walk.from, names.nested);
    setMember(found, walk.name(), await decoder.inTurns(turns));
  }
  return found;
}

/**
 * Decodes an exact value that is only compared or encoded, over as many turns as it takes. Each object with thousands of members
 * becomes a `ListedObject`, and each array with over a million elements is held in chunks. Both share the bytes.
 *
 * @param value Bytes that `checkDocument` accepts.
 */
export function decodeExactListedInTurns(value: Uint8Array, turns: Turns): Promise<DocumentValue> {
  return new SlicedDecoder(value, 0, new Set()).inTurns(turns);
}

/**
 * About how many bytes of the heap a value takes once it is decoded. Nothing is decoded here.
 *
 * @param value Part of a document that `checkDocument` accepted.
 */
export async function decodedSizeInTurns(value: Uint8Array, turns: Turns): Promise<number> {
  let size = 0;
  for (let at = 0, seen = 1; at < value.length; seen++) {
    if (seen % SLICE_VALUES === 0) await turns.wait();
    const shape = isLongDateAt(value, at) ? Shape.TIMESTAMP : SHAPE_OF[value[at]!]!;
    const isFixed = shape === Shape.SCALAR || shape === Shape.TIMESTAMP;
    const length = isFixed ? 0 : readLength(value, at);
    size += heapBytes(shape, length);
    at = tokenEnd(value, at);
  }
  return size;
}

/** What V8 takes for one value and the reference to it, without the values in it. An array that grew has 17 slots at least. */
function heapBytes(shape: number, length: number): number {
  switch (shape) {
    case Shape.MAP:
      return 72 + 16 * length;
    case Shape.ARRAY:
      return length === 0 ? 48 : 200;
    case Shape.STRING:
      return 32 + length;
    case Shape.BYTES:
      return 216 + length;
    case Shape.EXTENSION:
      return 256 + length;
    case Shape.TIMESTAMP:
      return 128;
    default:
      return 16;
  }
}

/** Finds members of an encoded object by their names, without decoding the others. The elements of an array are members without names. */
export class MemberWalk {
  readonly count: number;
  /** Of the member that was found: its first byte, and its value in [from, to). */
  memberFrom = 0;
  from = 0;
  /** Before the first member: where it begins. */
  to: number;
  readonly #bytes: Uint8Array;
  readonly #names: MemberNames | undefined;
  readonly #isArray: boolean;
  #nameFrom = 0;
  #isWanted = false;
  #membersLeft: number;
  /** Passes over the value of the current member. */
  readonly #skipper = new ValueSkipper();

  /**
   * @param names Default: every member is one of them.
   * @param offset Where the object begins.
   */
  constructor(bytes: Uint8Array, names?: MemberNames, offset = 0) {
    this.#isArray = names === undefined && isEncodedArray(bytes, offset);
    assert(this.#isArray || isEncodedObject(bytes, offset), "members are those of an object");
    this.#bytes = bytes;
    this.#names = names;
    this.count = readLength(bytes, offset);
    this.#membersLeft = this.count;
    this.to = offset + 1 + WIDTH_OF[bytes[offset]!]!;
  }

  /**
   * Moves to the next member with one of the names, unless more than `valuesMax` values lie before its end.
   *
   * @param valuesMax The default is no limit, since each value takes a byte. V8 would allocate `Infinity` for each member.
   */
  find(valuesMax: number = this.#bytes.length + 1): "found" | "end" | "more" {
    for (let allowed = valuesMax; allowed > 0;) {
      if (this.#skipper.left === 0) {
        if (this.#membersLeft === 0) return "end";
        this.#begin();
      }
      allowed = this.#pass(allowed);
      if (this.#skipper.left === 0 && this.#isWanted) return "found";
    }
    return "more";
  }

  /** @returns Whether there is another one. */
  async findInTurns(turns: Turns): Promise<boolean> {
    for (;;) {
      const found = this.find(SLICE_VALUES);
      if (found !== "more") return found === "found";
      await turns.wait();
    }
  }

  /** The name of the member that was found. */
  name(): string {
    return readName(this.#bytes, this.#nameFrom, this.from);
  }

  /** The value of the member that was found, decoded at once. */
  value(): DocumentValue {
    return new CheckedDecoder(this.#bytes, this.from).value();
  }

  /** As `value`, exact. */
  exactValue(): DocumentValue {
    return decodeExactAt(this.#bytes, this.from);
  }

  #begin(): void {
    const at = this.to;
    const token = this.#bytes[at];
    if (token === undefined) throw truncated(at, 1, this.#bytes.length);
    this.#membersLeft--;
    this.memberFrom = at;
    this.#nameFrom = at + 1 + WIDTH_OF[token]!;
    this.from = this.#isArray ? at : this.#nameFrom + readLength(this.#bytes, at);
    if (!(this.from < this.#bytes.length)) throw truncated(at, 2, this.#bytes.length);
    this.to = this.from;
    this.#skipper.left = 1;
    this.#isWanted = this.#names?.has(this.#bytes, this.#nameFrom, this.from) ?? true;
  }

  /** Passes over values of the current member. @returns How many more are allowed. */
  #pass(valuesMax: number): number {
    const bytes = this.#bytes;
    const skipper = this.#skipper;
    skipper.at = this.to;
    const allowed = skipper.run(bytes, bytes.length, valuesMax);
    const { at, left } = skipper;
    // A length that is cut off is no number, and so not within the bytes.
    if (!(at <= bytes.length)) throw truncated(this.from, 1, bytes.length);
    if (left !== 0 && allowed > 0)
      throw at < bytes.length
        ? malformed("invalid type byte in a document", at)
        : truncated(at, 1, at);
    this.to = at;
    return allowed;
  }
}

/** An object that was taken apart. */
export interface WithoutMember {
  /** What the member holds; `undefined` if there is none. */
  readonly value: DocumentValue | undefined;
  /** The object without it. */
  readonly rest: Uint8Array;
}

/** Takes one member out of an encoded object that `checkDocument` accepted. */
export function takeMember(bytes: Uint8Array, name: string): WithoutMember {
  const walk = new MemberWalk(bytes, new MemberNames(new Set([name])));
  if (walk.find() !== "found") return { value: undefined, rest: bytes };
  const writer = new ByteWriter({ initialBytes: bytes.length + HEADER_BYTES_MAX });
  const value = cutOut(writer, bytes, walk);
  return { value, rest: writer.view() };
}

/**
 * As `takeMember`, for many documents: appends the rest to `writer`, and returns what the member holds.
 *
 * @param name One name.
 */
export function writeWithoutMember(
  writer: ByteWriter,
  bytes: Uint8Array,
  name: MemberNames,
): DocumentValue | undefined {
  const walk = new MemberWalk(bytes, name);
  if (walk.find() === "found") return cutOut(writer, bytes, walk);
  writer.bytes(bytes);
  return undefined;
}

/** Writes the object without the member that was found, and returns what that holds. */
function cutOut(writer: ByteWriter, bytes: Uint8Array, walk: MemberWalk): DocumentValue {
  writeObjectHeader(writer, walk.count - 1);
  const from = 1 + WIDTH_OF[bytes[0]!]!;
  if (from < walk.memberFrom) writer.bytes(bytes.subarray(from, walk.memberFrom));
  if (walk.to < bytes.length) writer.bytes(bytes.subarray(walk.to));
  return walk.value();
}

/**
 * As `takeMember`, of a document of any length, over as many turns as it takes. It is meant for short members: a list
 * or object of more than `SHORT_DOCUMENT_BYTES` comes back empty, since it could take all memory.
 */
export async function takeMemberInTurns(
  bytes: Uint8Array,
  name: string,
  turns: Turns,
): Promise<WithoutMember> {
  const walk = new MemberWalk(bytes, new MemberNames(new Set([name])));
  if (!(await walk.findInTurns(turns))) return { value: undefined, rest: bytes };
  const writer = new ByteWriter({ initialBytes: bytes.length + HEADER_BYTES_MAX });
  writeObjectHeader(writer, walk.count - 1);
  await writer.bytesInTurns(membersOf(bytes.subarray(0, walk.memberFrom)), turns);
  await writer.bytesInTurns(bytes.subarray(walk.to), turns);
  const rest = writer.view();
  const longShape =
    walk.to - walk.from > SHORT_DOCUMENT_BYTES ? SHAPE_OF[bytes[walk.from]!] : undefined;
  if (longShape === Shape.ARRAY) return { value: [], rest };
  if (longShape === Shape.MAP) return { value: {}, rest };
  return { value: walk.value(), rest };
}

/** Whether what `checkDocument` accepted is an object, with names and values. */
export function isEncodedObject(bytes: Uint8Array, offset = 0): boolean {
  return SHAPE_OF[bytes[offset]!] === Shape.MAP;
}

/** Whether what `checkDocument` accepted is an array. */
export function isEncodedArray(bytes: Uint8Array, offset = 0): boolean {
  return SHAPE_OF[bytes[offset]!] === Shape.ARRAY;
}

/** Writes an encoded object with one more member in front, whose name it does not have. */
export function prependMember(
  writer: ByteWriter,
  name: string,
  value: DocumentValue,
  object: Uint8Array,
): void {
  writeObjectHeader(writer, readLength(object, 0) + 1);
  writeValue(writer, name);
  writeValue(writer, value);
  if (WIDTH_OF[object[0]!] !== 0) return writer.bytes(membersOf(object));
  // A view of the members costs more than their copy. So all is copied, and the header lands on a byte that is put back.
  const last = writer.position - 1;
  const kept = writer.buffer[last]!;
  writer.truncate(last);
  writer.bytes(object);
  writer.buffer[last] = kept;
}

/** As `encodeDocumentInto`. Setting that up takes longer than writing a short text, as most ids are. */
function writeValue(writer: ByteWriter, value: DocumentValue): void {
  if (typeof value === "string" && tryWriteShortAscii(writer, value)) return;
  encodeDocumentInto(value, writer);
}

/** An encoded object with `count` more members, names and values encoded one behind the other. None of the names is in it. */
export function appendMembers(
  object: Uint8Array,
  count: number,
  members: readonly Uint8Array[],
): Uint8Array {
  const parts = [membersOf(object), ...members];
  const bytes = parts.reduce((sum, { length }) => sum + length, HEADER_BYTES_MAX);
  const writer = new ByteWriter({ initialBytes: bytes });
  writeObjectHeader(writer, readLength(object, 0) + count);
  for (const part of parts) writer.bytes(part);
  return writer.view();
}

/**
 * An encoded object of values that are encoded already. Those that are `undefined` are left out.
 *
 * @param storage Gives the writer that the object is appended to. Default: the object gets memory of its own.
 */
export function joinMembers(
  members: readonly (readonly [name: string, value?: Uint8Array | undefined])[],
  storage?: { withRoom(bytes: number): ByteWriter },
): Uint8Array {
  let [count, bytes] = [0, HEADER_BYTES_MAX];
  for (const [name, value] of members) {
    if (value === undefined) continue;
    count++;
    bytes += HEADER_BYTES_MAX + 3 * name.length + value.length;
  }
  const writer = storage?.withRoom(bytes) ?? new ByteWriter({ initialBytes: bytes });
  const start = writer.position;
  writeObjectHeader(writer, count);
  for (const [name, value] of members) {
    if (value === undefined) continue;
    if (!tryWriteShortAscii(writer, name)) writer.bytes(encodeDocument(name));
    writer.bytes(value);
  }
  return writer.view(start);
}

function membersOf(object: Uint8Array): Uint8Array {
  return object.subarray(1 + WIDTH_OF[object[0]!]!);
}

const HEADER_BYTES_MAX = 5;

function writeObjectHeader(writer: ByteWriter, count: number): void {
  if (count < 16) {
    writer.u8(Token.MAP | count);
  } else if (count < 0x1_0000) {
    writer.u8(Token.MAP_16);
    writer.u16be(count);
  } else {
    writer.u8(Token.MAP_32);
    writer.u32be(count);
  }
}

/** The encoded value of an object's first member, such as the `_id` of a whole document. */
export function firstValue(document: Uint8Array): Uint8Array {
  const walk = new MemberWalk(document);
  walk.find();
  return document.subarray(walk.from, walk.to);
}
