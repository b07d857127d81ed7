import {
  type AnyDocument,
  ByteWriter,
  type DocumentValue,
  type Turns,
  decodeExactInTurns,
  decodeExactListedSoon,
  decodeUtf8,
  encodeDocument,
  entriesOf,
  isDocument,
  prependMember,
  utf8Length,
} from "@kvs/codec/internal";
import { assert, isKvsError } from "@kvs/env/internal";
import { type TemporaryFile } from "@kvs/txn";
import TinyQueue from "tinyqueue";
import { queryError } from "../query-error.ts";
import { type SortKey } from "./sort-key.ts";
import { type Comparator } from "./top-k.ts";
import { type DocumentMeta, metaOf, withMeta } from "../document-meta.ts";

/** A document as it is stored. */
export interface StoredDocument {
  /** Its `_id`, a text that is not empty; `undefined` if the `_id` is the first member of `data`. */
  readonly id: string | undefined;
  readonly data: Uint8Array;
  /** Its sequence number in the insertion order. Only a plan that `readsPositions` sets it. */
  readonly position?: number;
}

/** A new object to decode the members of a document into: it has the `_id`, unless that is among them. */
export function headOf({ id }: StoredDocument): Record<string, DocumentValue> {
  return id === undefined ? {} : { _id: id };
}

/** All of a long document with its `_id`, exact. */
export async function exactInTurns(
  { id, data }: StoredDocument,
  turns: Turns,
): Promise<AnyDocument> {
  const writer = new ByteWriter();
  if (id !== undefined) prependMember(writer, "_id", id, data);
  const limits = { maxBytes: KEY_LIMITS.maxBytes, valuesMax: Number.MAX_SAFE_INTEGER };
  return (await decodeExactInTurns(
    id === undefined ? data : writer.view(),
    limits,
    turns,
  )) as AnyDocument;
}

/** What decides the place of a document. */
export interface SortPlace {
  readonly key: SortKey;
  /** The first value of the key once more: it decides most comparisons, and is nearer. */
  readonly first: SortKey[number];
  /** The order of arrival, which decides between equal keys: the sort is stable. */
  readonly sequence: number;
}

/** A document with what it is sorted by. */
export interface SortEntry extends SortPlace {
  readonly document: StoredDocument;
}

/**
 * Runs of sorted entries in a temporary file, one behind the other.
 *
 *   entry   key bytes (4), sequence (8), id bytes (4), data bytes (4), key, id, data
 *   key     a list with one list for each field: its value, or nothing for an empty array; then its `DocumentMeta`, if any
 */
export class SortedRuns {
  readonly #file: TemporaryFile;
  readonly #writer = new ByteWriter({ initialBytes: WRITE_BYTES * 2 });
  /** Where each run ends; it begins where the one before ends. */
  readonly #ends: number[] = [];

  constructor(file: TemporaryFile) {
    this.#file = file;
  }

  get count(): number {
    return this.#ends.length;
  }

  get sizeBytes(): number {
    return this.#file.sizeBytes;
  }

  /** Writes entries that come in order. @throws {KvsError} errors of the disk. */
  async add(entries: Iterable<SortEntry> | AsyncIterable<SortEntry>, turns: Turns): Promise<void> {
    const writer = this.#writer;
    writer.reset();
    for await (const { key, sequence, document } of entries) {
      const { id = "", data } = document;
      const encodedKey = encodeKey(key, metaOf(document));
      if (encodedKey.length >= WRITE_BYTES) await turns.wait();
      writer.u32(encodedKey.length);
      writer.u64(sequence);
      writer.u32(utf8Length(id));
      writer.u32(data.length);
      writer.bytes(encodedKey);
      writer.string(id);
      if (data.length < WRITE_BYTES) writer.bytes(data);
      if (writer.position < WRITE_BYTES && data.length < WRITE_BYTES) continue;
      await this.#file.append(writer.view());
      if (data.length >= WRITE_BYTES) await this.#file.append(data);
      writer.reset();
      await turns.wait();
    }
    await this.#file.append(writer.view());
    this.#ends.push(this.#file.sizeBytes);
  }

  /** Ends writing, and gives a reader of each run. @throws {KvsError} errors of the disk. */
  async readers(turns: Turns): Promise<RunReader[]> {
    await this.#file.complete();
    return this.#ends.map(
      (to, at) => new RunReader(this.#file, this.#ends[at - 1] ?? 0, to, turns),
    );
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

/** Written at once. */
const WRITE_BYTES: number = 256 << 10;
/** Read at once for each run. */
const READ_BYTES: number = 32 << 10;
const HEAD_BYTES = 20;
/** A key may hold all of a document, in two lists more. */
const KEY_LIMITS = { depthMax: 200, maxBytes: 64 << 20 };

/** @throws {KvsError} `QUERY_SORT_TOO_LARGE` if the fields of one document are too long to sort by. */
function encodeKey(key: SortKey, meta: DocumentMeta | undefined): Uint8Array {
  try {
    const lists = key.map(toList);
    return encodeDocument(meta === undefined ? lists : [...lists, meta], KEY_LIMITS);
  } catch (error) {
    if (!isKvsError(error, "CODEC_TOO_LARGE")) throw error;
    const { maxBytes } = KEY_LIMITS;
    const message =
      `the sort fields of one document exceed ${maxBytes} bytes; ` +
      "sort by fewer or shorter fields";
    throw queryError("QUERY_SORT_TOO_LARGE", message, { maxBytes });
  }
}

/** Where entries come from in their order. */
export interface EntrySource {
  /** The entry that is next; `undefined`: none is left. Its document is not read yet. */
  readonly head: SortPlace | undefined;
  /** The next entry as a whole; moves to the one behind it. */
  take(): Promise<SortEntry>;
  /** Passes over the next entry. */
  skip(): Promise<void>;
}

/** Reads one run. Of a long document only the key is in memory until it is taken. */
export class RunReader implements EntrySource {
  readonly #file: TemporaryFile;
  readonly #to: number;
  readonly #turns: Turns;
  /** Bytes of the run that are in memory, and where they begin. */
  #buffer: Uint8Array = new Uint8Array(0);
  #bufferFrom: number;
  #position: number;
  #idBytes = 0;
  #dataBytes = 0;
  #meta: DocumentMeta | undefined;
  head: SortPlace | undefined;

  constructor(file: TemporaryFile, from: number, to: number, turns: Turns) {
    this.#turns = turns;
    this.#file = file;
    this.#bufferFrom = from;
    this.#position = from;
    this.#to = to;
  }

  /** Reads the first key. Call it once, before all else. */
  async begin(): Promise<void> {
    await this.#next();
  }

  async take(): Promise<SortEntry> {
    assert(this.head !== undefined, "there is an entry to take");
    const { head } = this;
    const id = this.#idBytes === 0 ? undefined : decodeUtf8(await this.#read(this.#idBytes));
    const data = (await this.#read(this.#dataBytes)).slice();
    const document = withMeta({ id, data }, this.#meta);
    await this.#next();
    return { ...head, document };
  }

  async skip(): Promise<void> {
    this.#position += this.#idBytes + this.#dataBytes;
    await this.#next();
  }

  async #next(): Promise<void> {
    this.head = undefined;
    if (this.#position === this.#to) return;
    const bytes = await this.#read(HEAD_BYTES);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const keyBytes = view.getUint32(0, true);
    const sequence = view.getUint32(4, true) + view.getUint32(8, true) * 0x1_0000_0000;
    this.#idBytes = view.getUint32(12, true);
    this.#dataBytes = view.getUint32(16, true);
    const encoded = await this.#read(keyBytes);
    // The file checks its blocks, so these are the bytes that `encodeKey` made.
    const decoding = decodeExactListedSoon(encoded, this.#turns);
    const lists = decoding instanceof Promise ? await decoding : decoding;
    const last = (lists as DocumentValue[]).at(-1);
    this.#meta = isDocument(last) ? Object.fromEntries(entriesOf(last)) : undefined;
    const key = (lists as DocumentValue[][])
      .filter(Array.isArray)
      .map(([value]) => value as DocumentValue);
    this.head = { key, first: key[0], sequence };
  }

  /** The next bytes, which may share memory with their neighbours. */
  async #read(count: number): Promise<Uint8Array> {
    const from = this.#position;
    this.#position += count;
    const isInBuffer =
      from >= this.#bufferFrom && this.#position <= this.#bufferFrom + this.#buffer.length;
    if (!isInBuffer) {
      const to = Math.min(this.#to, Math.max(this.#position, from + READ_BYTES));
      const bytes = await this.#file.read(from, to);
      if (count > READ_BYTES) return bytes; // it would stay in memory until the next one is read
      this.#buffer = bytes;
      this.#bufferFrom = from;
    }
    const at = from - this.#bufferFrom;
    return this.#buffer.subarray(at, at + count);
  }
}

/** Entries in memory, in their order. */
export class MemoryRun implements EntrySource {
  readonly #entries: readonly SortEntry[];
  #at = 0;

  constructor(entries: readonly SortEntry[]) {
    this.#entries = entries;
  }

  get head(): SortEntry | undefined {
    return this.#entries[this.#at];
  }

  async take(): Promise<SortEntry> {
    return this.#entries[this.#at++]!;
  }

  async skip(): Promise<void> {
    this.#at++;
  }
}

/**
 * Merges sources: those that still have entries lie in a heap, the one whose entry comes first on top.
 *
 * @param options.skip Leaves out so many of the first.
 */
export async function* mergeRuns(
  sources: readonly EntrySource[],
  compare: Comparator<SortPlace>,
  { skip, turns }: { readonly skip: number; readonly turns: Turns },
): AsyncGenerator<SortEntry, void, undefined> {
  const heap = new TinyQueue(
    sources.filter(({ head }) => head !== undefined),
    (left, right) => compare(left.head!, right.head!),
  );
  for (let toSkip = skip; heap.length > 0; toSkip--) {
    const top = heap.pop()!;
    if (toSkip % 256 === 0) await turns.wait();
    if (toSkip > 0) await top.skip();
    else yield await top.take();
    if (top.head !== undefined) heap.push(top);
  }
}

function toList(value: DocumentValue | undefined): DocumentValue[] {
  return value === undefined ? [] : [value];
}

export function bytesOfAll(documents: readonly StoredDocument[]): number {
  return documents.reduce((bytes, { data }) => bytes + data.length, 0);
}

/** A stored document with its `_id` as the first member. */
export function wholeBytes({ id, data }: StoredDocument): Uint8Array {
  if (id === undefined) return data;
  const writer = new ByteWriter({ initialBytes: data.length + 3 * id.length + 16 });
  prependMember(writer, "_id", id, data);
  return writer.view();
}
