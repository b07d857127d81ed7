import {
  type AnyDocument,
  ByteSlabs,
  ByteWriter,
  decodeExactAt,
  encodeDocument,
  rewriteCount,
} from "@kvs/codec/internal";
import { keyBytes } from "../../language/map-key.ts";
import { type Evaluation } from "../../language/expression/evaluation.ts";
import { sizeOf } from "../../language/sort/external-sorter.ts";
import { type StoredDocument, wholeBytes } from "../../language/sort/sorted-runs.ts";
import { type CacheMemory, type PipelineMemory } from "./pipeline-memory.ts";

/** The matches of a key are handled without a pause, so a table holds no more of them than this. */
export const KEY_BYTES_MAX: number = 512 << 10;
/** The memory of an `Entry` and of a `Row`, beside their contents. */
const ENTRY_BYTES = 256;
const ROW_BYTES = 64;
/** Encoding or decoding so many bytes takes about one step of an expression. */
const BYTES_PER_STEP = 8;

/** As `keyOf` gives it. */
export type Key = string | number;

/** A document of the joined collection. */
export interface Row {
  /** The paths that the join and the later stages read. */
  readonly members: AnyDocument;
  /** The whole document, if it is passed on unchanged. */
  readonly bytes: Uint8Array | undefined;
  /** The number of rows that were read before it. */
  readonly position: number;
}

/** The results of a sub-pipeline for one outer document, in at least one of two forms. */
export interface Matches {
  decoded: readonly AnyDocument[] | undefined;
  /** An encoded array. */
  encoded: Uint8Array | undefined;
}

/** What a table knows about one key. */
export interface Entry {
  /** `undefined` if they exceed `KEY_BYTES_MAX`, or if the sub-pipeline itself found the matches. */
  rows: Row[] | undefined;
  rowBytes: number;
  /** `undefined` until they are needed, and if they exceed `KEY_BYTES_MAX`. */
  matches: Matches | undefined;
}

/** The rows and the matches of a join, by key. It gives its memory up if another stage needs it. */
export class MatchTable {
  readonly entries: Map<Key, Entry> = new Map();
  /** Whether it has the rows of all keys, so that a key without an entry has none. */
  isComplete = false;
  /** Whether some document has several keys. Two probes may then have made two rows of it. */
  hasSharedRows = false;
  /** Whether the rows of some key exceeded `KEY_BYTES_MAX`. */
  hasLargeKeys = false;
  /** The entry of all keys without rows in a complete table. */
  readonly #absent: Entry = { rows: [], rowBytes: 0, matches: undefined };
  readonly #memory: CacheMemory;
  readonly #slabs = new ByteSlabs();
  #rowCount = 0;

  constructor(memory: PipelineMemory, at: string) {
    this.#memory = memory.reserveCache(at, () => this.close());
  }

  /** A closed table is empty, and stays so. A table closes itself when it has no room. */
  get isClosed(): boolean {
    return this.#memory.isClosed;
  }

  close(): void {
    this.entries.clear();
    this.isComplete = false;
    this.#memory.close();
  }

  /** `undefined` if the table does not know the key's rows. */
  entryOf(key: Key): Entry | undefined {
    return this.entries.get(key) ?? (this.isComplete ? this.#absent : undefined);
  }

  /** Adds an entry without rows for a key that has none. */
  addKey(key: Key): Entry {
    const entry = { rows: [], rowBytes: 0, matches: undefined };
    if (this.#reserve(ENTRY_BYTES + 2 * keyBytes(key))) this.entries.set(key, entry);
    return entry;
  }

  /** Adds a document to these entries. @param whole It is copied. */
  addRow(entries: readonly Entry[], members: AnyDocument, whole: StoredDocument | undefined): void {
    const given = whole && wholeBytes(whole);
    const rowBytes = ROW_BYTES + sizeOf(members) + (given?.length ?? 0);
    if (!this.#reserve(rowBytes + 8 * entries.length)) return;
    const bytes = given && this.#slabs.copy(given, 0, given.length);
    const row = { members, bytes, position: this.#rowCount++ };
    for (const entry of entries) {
      if (entry.rows === undefined || entry.rows.at(-1) === row) continue;
      // Most keys have one row, and `push` would make room for 17.
      if (entry.rows.length === 0) entry.rows = [row];
      else entry.rows.push(row);
      entry.rowBytes += rowBytes;
      if (entry.rowBytes <= KEY_BYTES_MAX) continue;
      entry.rows = undefined;
      this.hasLargeKeys = true;
    }
  }

  /** Whether there is room to keep so many more bytes of matches. */
  keeps(bytes: number): boolean {
    return this.#memory.tryAdd(bytes);
  }

  /** @param isKept Whether an entry has these matches. The new form is then kept too. */
  decodedOf(matches: Matches, isKept: boolean, run: Evaluation): readonly AnyDocument[] {
    if (matches.decoded !== undefined) return matches.decoded;
    run.spend(matches.encoded!.length / BYTES_PER_STEP);
    const decoded = decodeExactAt(matches.encoded!, 0) as readonly AnyDocument[];
    if (isKept && this.keeps(sizeOf(decoded))) matches.decoded = decoded;
    return decoded;
  }

  /** As `decodedOf`. */
  encodedOf(matches: Matches, isKept: boolean, run: Evaluation): Uint8Array {
    if (matches.encoded !== undefined) return matches.encoded;
    const encoded = encodeDocument(run.weigh(matches.decoded!));
    if (isKept && this.keeps(ROW_BYTES + encoded.length)) matches.encoded = encoded;
    return encoded;
  }

  #reserve(bytes: number): boolean {
    if (!this.#memory.tryAdd(bytes)) this.close();
    return !this.isClosed;
  }
}

/** The encoded array of these encoded documents. */
export function encodedArrayOf(documents: readonly Uint8Array[]): Uint8Array {
  const initialBytes = documents.reduce((sum, { length }) => sum + length, 8);
  const writer = new ByteWriter({ initialBytes });
  writer.bytes(EMPTY_ARRAY);
  for (const document of documents) writer.bytes(document);
  rewriteCount(writer, 0, documents.length);
  return writer.view();
}

const EMPTY_ARRAY = encodeDocument([]);
