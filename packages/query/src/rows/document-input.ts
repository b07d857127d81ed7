/** Documents on their way into rows: checked, and with their `_id` taken out. */
import {
  ByteSlabs,
  ByteWriter,
  ContainerLengths,
  type DocumentObject,
  type DocumentValue,
  MemberNames,
  MemberWalk,
  SHORT_LIVED_SLAB_BYTES,
  Token,
  type Turns,
  checkDocument,
  checkDocumentInTurns,
  checkDocumentSoon,
  checkMeasuring,
  copyBytes,
  encodeDocument,
  encodeDocumentInto,
  encodeUtf8,
  hasBytesAt,
  isContainerToken,
  isEncodedObject,
  isShortDocument,
  prependMember,
  readLength,
  rewriteCount,
  takeMember,
  takeMemberInTurns,
  tokenEnd,
  tryEncodeWithout,
  tryWriteFlatWithout,
  writeWithoutMember,
} from "@kvs/codec/internal";
import { type Soon, assert } from "@kvs/env/internal";
import {
  type InsertRequest,
  type UuidSource,
  checkReplacement,
  givenId,
  isDocumentId,
  protocolError,
} from "@kvs/protocol/internal";
import type { StoredDocument } from "../language/sort/sorted-runs.ts";
import { MEASURED_BYTES_MAX, measureContainers } from "./container-lengths.ts";
import { type DocumentRow, insertLengths, writeDocumentHead } from "./rows.ts";

/** What a row takes at most besides its document, unless it records more than six lengths. */
export const ROW_HEAD_BYTES = 16;
/** A longer `_id` is not decoded, because it could take all memory. No key would hold it either. */
const ID_BYTES_MAX: number = 32 << 10;
/** A single row up to this length is copied out of the encoder. A longer one may take the encoder's buffer. */
const COPIED_BYTES_MAX: number = 32 << 10;
const ID = new MemberNames(new Set(["_id"]));

/** An encoded document without its `_id`, and the exact `_id` that it had. */
export interface SplitDocument {
  readonly id: DocumentValue | undefined;
  readonly rest: Uint8Array;
}

/** Where new rows lie, and which form they may have. */
export interface RowTarget {
  readonly memory: ByteSlabs;
  readonly rows: { readonly mayRecordLengths: boolean };
}

/** The row of a document. @param rest Encoded, without `_id`. */
export function documentRow(
  version: number,
  id: DocumentValue,
  rest: Uint8Array,
  target: RowTarget,
): Uint8Array {
  if (isDocumentId(id)) {
    head.reset();
    writeDocumentHead(head, version);
    return rowBehindHead(rest, 0, target);
  }
  const writer = new ByteWriter({ initialBytes: ROW_HEAD_BYTES + rest.length + 64 });
  const start = writeRow(writer, version, id, rest);
  if (target.rows.mayRecordLengths && rest.length <= MEASURED_BYTES_MAX)
    insertLengths(writer, 0, measureContainers(writer.buffer, start));
  return writer.take();
}

/**
 * The row that follows `old`, with one copy of the document's bytes.
 *
 * @param whole A valid encoded document whose first member is an `_id` equal to that of the old row.
 * @param lengths Those of its containers, if they are known.
 */
export function nextRow(
  old: DocumentRow,
  whole: Uint8Array,
  target: RowTarget,
  lengths?: ContainerLengths,
): Uint8Array {
  const idFrom = tokenEnd(whole, tokenEnd(whole, 0));
  assert(
    hasBytesAt(whole, idFrom - ID_NAME.length, ID_NAME),
    "an updated document begins with its _id",
  );
  head.reset();
  writeDocumentHead(head, old.version + 1, old.hasId);
  if (old.hasId) return rowBehindHead(whole, 0, target, lengths);
  const header = head.position;
  head.u8(Token.MAP);
  rewriteCount(head, header, readLength(whole, 0) - 1);
  return rowBehindHead(whole, tokenEnd(whole, idFrom), target, lengths);
}

/** As `behindHead`, where `head` begins a row. No container may lie before `from`. */
function rowBehindHead(
  document: Uint8Array,
  from: number,
  target: RowTarget,
  lengths?: ContainerLengths,
): Uint8Array {
  if (target.rows.mayRecordLengths && document.length <= MEASURED_BYTES_MAX)
    insertLengths(head, 0, lengths ?? measureContainers(document, 0), document.length - from);
  return behindHead(document, from, target.memory);
}

/** As `wholeBytes`, for a result that is soon dropped. Memory of its own would cost as much as a small update. */
export function wholeOfStored({ id, data }: StoredDocument): Uint8Array {
  if (id === undefined) return data;
  head.reset();
  prependMember(head, "_id", id, EMPTY_OBJECT);
  rewriteCount(head, 0, readLength(data, 0) + 1);
  return behindHead(data, tokenEnd(data, 0), wholes);
}

/** The bytes of `head`, followed by those of a document from an offset on. */
function behindHead(document: Uint8Array, from: number, memory: ByteSlabs): Uint8Array {
  const bytes = memory.take(head.position + document.length - from);
  copyBytes(bytes, 0, head.buffer, 0, head.position);
  copyBytes(bytes, head.position, document, from, document.length - from);
  return bytes;
}

const ID_NAME = encodeUtf8("_id");
const EMPTY_OBJECT = encodeDocument({});
/** Holds the first bytes of a result within one call. */
const head = new ByteWriter();
const wholes = new ByteSlabs(SHORT_LIVED_SLAB_BYTES);

/** @returns The offset of the document. */
function writeRow(
  writer: ByteWriter,
  version: number,
  id: DocumentValue,
  rest: Uint8Array,
): number {
  const isText = isDocumentId(id);
  writeDocumentHead(writer, version, !isText);
  const start = writer.position;
  if (isText) writer.bytes(rest);
  else prependMember(writer, "_id", id, rest);
  return start;
}

/** New documents on their way in. All rows share one piece of memory: less to collect. */
export class Insertion {
  /** Exact values. */
  readonly ids: DocumentValue[] = [];
  readonly #writer: ByteWriter;
  /** Holds a document while an `_id` that is no text is put before it. */
  #rest: ByteWriter | undefined;
  readonly #uuids: UuidSource;
  readonly #ends: number[] = [];
  readonly #given: InsertRequest["ids"];
  /** Absent if the rows may have no lengths. */
  readonly #lengths: ContainerLengths | undefined;

  /** @param given Ids for documents that have none, in their places. */
  constructor(
    writer: ByteWriter,
    rows: RowTarget["rows"] & { readonly uuids: UuidSource },
    given: InsertRequest["ids"],
  ) {
    this.#writer = writer;
    this.#uuids = rows.uuids;
    this.#lengths = rows.mayRecordLengths ? new ContainerLengths() : undefined;
    this.#given = given;
    writer.reset();
  }

  add(document: object): void {
    const id = givenId(document);
    const isUsual =
      Object.getPrototypeOf(document) === Object.prototype &&
      (id === undefined || isDocumentId(id));
    if (!isUsual) return this.addEncoded(encodeDocument(document as DocumentObject));
    const writer = this.#writer;
    const from = writer.position;
    const lengths = this.#lengths?.reset();
    writeDocumentHead(writer, 1);
    if (!tryEncodeWithout(document as DocumentObject, "_id", writer, lengths))
      encodeDocumentInto(withoutId(document), writer);
    else if (lengths !== undefined) insertLengths(writer, from, lengths);
    return this.#end(id);
  }

  /** Checks and adds one that is encoded. */
  addEncoded(bytes: Uint8Array): void {
    const writer = this.#writer;
    const from = writer.position;
    writeDocumentHead(writer, 1);
    const restFrom = writer.position;
    const flat = tryWriteFlatWithout(writer, bytes, "_id");
    let lengths = bytes.length <= MEASURED_BYTES_MAX ? this.#lengths?.reset() : undefined;
    if (flat === undefined) {
      checkMeasuring(bytes, lengths);
      requireObject(bytes);
    }
    const text = flat === undefined ? writeWithoutMember(writer, bytes, ID) : flat.text;
    if (text === undefined || isDocumentId(text)) {
      if (lengths !== undefined) insertLengths(writer, from, lengths);
      return this.#end(text);
    }
    const walk = new MemberWalk(bytes, ID);
    walk.find();
    const id = idAt(walk);
    const rest = (this.#rest ??= new ByteWriter({ initialBytes: bytes.length }));
    rest.reset();
    rest.bytes(writer.view(restFrom));
    writer.truncate(from);
    const start = writeRow(writer, 1, id, rest.view());
    // The `_id` has moved to the front, which changes the order of the containers if it is one.
    if (lengths !== undefined && isContainerToken(bytes[walk.from]!))
      lengths = measureContainers(writer.buffer, start);
    if (lengths !== undefined) insertLengths(writer, from, lengths);
    return this.#end(id);
  }

  /** As `addEncoded`, for a document of any length. Returns a promise only for a long one. */
  addSoon(bytes: Uint8Array, turns: Turns): Promise<void> | undefined {
    if (!isShortDocument(bytes.length, turns)) return this.#addInTurns(bytes, turns);
    this.addEncoded(bytes);
    return undefined;
  }

  async #addInTurns(bytes: Uint8Array, turns: Turns): Promise<void> {
    const { id, rest } = await splitInTurns(bytes, turns);
    if (id === undefined || isDocumentId(id)) {
      writeDocumentHead(this.#writer, 1);
      await this.#writer.bytesInTurns(rest, turns);
    } else {
      await turns.wait();
      writeRow(this.#writer, 1, id, rest);
    }
    this.#end(id);
  }

  /** @param memory Where a single short row is to lie. */
  rows(memory: ByteSlabs): Uint8Array[] {
    const { buffer, position } = this.#writer;
    if (this.#ends.length === 1 && position <= COPIED_BYTES_MAX)
      return [memory.copy(buffer, 0, position)];
    const bytes = this.#writer.take();
    return this.#ends.map((end, at) => bytes.subarray(this.#ends[at - 1] ?? 0, end));
  }

  #end(id: DocumentValue | undefined): void {
    this.ids.push(id === undefined ? (this.#given?.[this.ids.length] ?? this.#uuids.next()) : id);
    this.#ends.push(this.#writer.position);
  }
}

function withoutId(document: object): DocumentObject {
  const { _id, ...members } = document as DocumentObject;
  return members;
}

/** Checks an encoded document, and takes its `_id` out. */
function split(bytes: Uint8Array): SplitDocument {
  checkDocument(bytes);
  return splitChecked(bytes);
}

/** As `split`, of bytes that are known to be valid. */
export function splitChecked(bytes: Uint8Array): SplitDocument {
  requireObject(bytes);
  const walk = new MemberWalk(bytes, ID);
  if (walk.find() !== "found") return { id: undefined, rest: bytes };
  return { id: idAt(walk), rest: takeMember(bytes, "_id").rest };
}

/** As `split`; long documents take several turns. */
async function splitInTurns(bytes: Uint8Array, turns: Turns): Promise<SplitDocument> {
  await checkDocumentInTurns(bytes, turns);
  requireObject(bytes);
  const walk = new MemberWalk(bytes, ID);
  if (!(await walk.findInTurns(turns))) return { id: undefined, rest: bytes };
  return { id: idAt(walk), rest: (await takeMemberInTurns(bytes, "_id", turns)).rest };
}

/** As `splitChecked`, for a document of any length. Returns a promise only for a long one. */
export function splitCheckedSoon(bytes: Uint8Array, turns: Turns): Soon<SplitDocument> {
  return isShortDocument(bytes.length, turns) ? splitChecked(bytes) : splitInTurns(bytes, turns);
}

/** Checks an encoded document, and returns its exact `_id`. */
export async function idOfEncoded(
  bytes: Uint8Array,
  turns: Turns,
): Promise<DocumentValue | undefined> {
  await checkDocumentSoon(bytes, turns);
  requireObject(bytes);
  const walk = new MemberWalk(bytes, ID);
  return (await walk.findInTurns(turns)) ? idAt(walk) : undefined;
}

/** The exact `_id` that a walk has found. @throws {KvsError} `QUERY_BAD_ID`. */
export function idAt(walk: MemberWalk): DocumentValue {
  if (walk.to - walk.from <= ID_BYTES_MAX) return walk.exactValue();
  throw protocolError(
    "QUERY_BAD_ID",
    `an _id of ${walk.to - walk.from} bytes is too long; store the value in another field`,
  );
}

/** @throws {KvsError} `BAD_OPTION` unless the encoded value is an object. */
export function requireObject(bytes: Uint8Array): void {
  if (isEncodedObject(bytes)) return;
  throw protocolError("BAD_OPTION", "a document must be an object");
}

/** As `splitReplacement`, for a document of any length. Returns a promise only for a long one. */
export function splitReplacementSoon(bytes: Uint8Array, turns: Turns): Soon<SplitDocument> {
  return isShortDocument(bytes.length, turns)
    ? splitReplacement(bytes)
    : splitReplacementInTurns(bytes, turns);
}

/** Checks an encoded replacement. @throws {KvsError} as `split` and `checkReplacement`. */
function splitReplacement(bytes: Uint8Array): SplitDocument {
  const document = split(bytes);
  const outline = new Outline();
  const walk = new MemberWalk(document.rest);
  while (walk.find() === "found") outline.add(walk.name());
  outline.check();
  return document;
}

/** As `splitReplacement`, over as many turns as it takes. */
async function splitReplacementInTurns(bytes: Uint8Array, turns: Turns): Promise<SplitDocument> {
  const document = await splitInTurns(bytes, turns);
  const outline = new Outline();
  const walk = new MemberWalk(document.rest);
  for (let seen = 1; await walk.findInTurns(turns); seen++) {
    if (seen % 1024 === 0) {
      outline.shrink();
      await turns.wait();
    }
    outline.add(walk.name());
  }
  outline.check();
  return document;
}

/** What `checkReplacement` looks at: the names that begin with $, and one other if there is any. */
class Outline {
  #names: Record<string, number> = {};

  add(name: string): void {
    this.#names[name.startsWith("$") ? name : "data"] = 0;
  }

  /** Refuses the operators so far, and keeps only what `check` needs: an object with a million names takes a long turn. */
  shrink(): void {
    checkReplacement({ ...this.#names, data: 0 });
    const [first] = Object.keys(this.#names);
    this.#names = { ["data" in this.#names ? "data" : first!]: 0 };
  }

  check(): void {
    checkReplacement(this.#names);
  }
}
