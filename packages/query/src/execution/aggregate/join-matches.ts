/**
 * Finds the matches of a join by equality, and chooses how while it runs.
 *
 *   the sub-pipeline, ──▶ probes for the keys ─── a scan should cost less ────▶ a complete table
 *   for the first         that the table lacks ◀────────── no room ────────────────────┘
 *   document
 *
 * 1. A probe reads the documents of many keys with one `$in`, whose pages are read ahead. A
 *    sub-pipeline that reads few of them, or cannot run on a list, is run for each key instead.
 * 2. Every read is an ordinary query, so it obeys the collection's rules, and a transaction records
 *    it. A transaction never trades an index for the table, which would conflict with every write.
 * 3. Whatever fails or does not fit is left to the sub-pipeline, which reports the errors.
 */
import { type AnyDocument, type DocumentValue, bsonTypeOf } from "@kvs/codec/internal";
import { type Evaluation, type Value } from "../../language/expression/evaluation.ts";
import { sizeOf } from "../../language/sort/external-sorter.ts";
import { type StoredDocument, headOf, wholeBytes } from "../../language/sort/sorted-runs.ts";
import { PathReader } from "../../language/stored/path-reader.ts";
import { isInTransaction } from "../../plans/collection-view.ts";
import { JoinRows } from "./join-rows.ts";
import { type JoinShape, type Lookup, attempt, joinKeyOf } from "./join-shape.ts";
import {
  KEY_BYTES_MAX,
  type Key,
  MatchTable,
  type Matches,
  encodedArrayOf,
} from "./match-table.ts";

/** What a probe costs, in documents that a scan puts into the table in the same time. */
const Cost = { QUERY: 50, KEY: 4, DOCUMENT: 2 } as const;
/**
 * What the remaining probes are expected to cost, as a multiple of those so far. It is bounded,
 * because keys may repeat, and a later stage may stop reading.
 */
const Ahead = { UNKNOWN: 2, MIN: 1, MAX: 8 } as const;
/** Probes through an index are not worth replacing before they have cost this much. */
const PROBES_COST_MIN = 1024;
/** A probe takes the keys of further documents until it has this many. */
const PROBE_KEYS = 512;
/** `$in` treats these types specially, or an index may lack them. Each such key is probed alone. */
const LONE_TYPES: ReadonlySet<string> = new Set(["null", "regex", "object", "array"]);
/** The memory of `Matches` and its list, and of each element of the list. */
const MATCHES_BYTES = 128;
const ELEMENT_BYTES = 8;

export class JoinMatches {
  readonly #lookup: Lookup;
  readonly #shape: JoinShape;
  #table: MatchTable | undefined;
  #reader: PathReader | undefined;
  #rows: JoinRows | undefined;
  /** What all probes have cost, apart from the documents that they have examined. */
  #cost = 0;
  #mayScan = true;
  #mayProbe = true;

  constructor(lookup: Lookup, shape: JoinShape) {
    this.#lookup = lookup;
    this.#shape = shape;
  }

  /** `undefined` until some matches may be known. */
  get table(): MatchTable | undefined {
    return this.#table;
  }

  /** The matches of `run.root`, if they are known. It may throw what expressions throw. */
  decodedFor(run: Evaluation): readonly AnyDocument[] | undefined {
    if (this.#table === undefined) return undefined;
    const values = this.#shape.local.keysOf(run);
    const matches = this.#matchesOf(values, run);
    return matches && this.#table.decodedOf(matches, values.length === 1, run);
  }

  /** The encoded array of a document's matches, if they are known. It needs a `table`. */
  encodedFor(document: StoredDocument): Uint8Array | undefined {
    return this.#withKeys(document, (values, run) => this.encodedOf(values, run));
  }

  /** As `encodedFor`, for a document with these keys. It may throw what expressions throw. */
  encodedOf(values: readonly Value[], run: Evaluation): Uint8Array | undefined {
    const matches = this.#matchesOf(values, run);
    return matches && this.#table!.encodedOf(matches, values.length === 1, run);
  }

  /** Tries to learn the matches of the document at `at`, and perhaps those of the later documents. */
  async load(documents: readonly StoredDocument[], at: number): Promise<void> {
    const isFirst = this.#cost === 0;
    this.#cost += Cost.QUERY;
    if (isFirst || this.#table?.isComplete === true) return;
    if (this.#table === undefined) await this.#begin();
    if (await this.#isScanCheaper()) await this.#scan();
    if (this.#mayProbe && !this.#table!.isComplete) await this.#probe(documents, at);
  }

  async #begin(): Promise<void> {
    const { call, pipeline } = this.#lookup;
    const { foreign } = this.#shape;
    // A time series sorts the names in its meta field, and only a query adapts a key to that.
    if (foreign !== undefined && (await pipeline.leading!.source.isSeries?.()) !== true)
      this.#rows = JoinRows.of(this.#lookup, foreign);
    this.#openTable();
    call.run.shortcuts["equality-join"].noteTaken();
  }

  #openTable(): MatchTable {
    const { run, at } = this.#lookup.call;
    if (this.#table?.isClosed !== false) this.#table = new MatchTable(run.memory, at);
    return this.#table;
  }

  async #isScanCheaper(): Promise<boolean> {
    if (this.#rows === undefined || !this.#mayScan) return false;
    const { query, isScanning, examinedCount } = this.#rows;
    const cost = this.#cost + Cost.DOCUMENT * (examinedCount + query.examinedCount);
    if (!isScanning && (cost < PROBES_COST_MIN || isInTransaction(query.source))) return false;
    return cost * (await this.#ahead()) >= (await query.collectionRows());
  }

  /** An outer query that scans its collection tells how much of its input is still to come. */
  async #ahead(): Promise<number> {
    const outer = this.#lookup.call.inputQuery;
    const scan = outer?.latest;
    if (scan?.isScan !== true || outer!.plan.limit < Infinity) return Ahead.UNKNOWN;
    const ahead = (await outer!.collectionRows()) / Math.max(1, scan.meter.documentsExamined) - 1;
    return Math.min(Math.max(ahead, Ahead.MIN), Ahead.MAX);
  }

  async #scan(): Promise<void> {
    this.#mayScan = false;
    this.#table!.close();
    const table = this.#openTable();
    await this.#rows!.read(table, undefined);
    if (table.isComplete) this.#lookup.call.report.method = "hash";
  }

  async #probe(documents: readonly StoredDocument[], at: number): Promise<void> {
    const table = this.#openTable();
    const document = documents[at]!;
    const unknown = this.#unknownKeys(document);
    if (unknown.length === 0) return;
    const wasEmpty = table.entries.size === 0;
    if (this.#rows?.probesTogether === true && unknown.every(isProbedWithOthers)) {
      const keys = await this.#keysToProbe(documents.slice(at));
      this.#cost += Cost.KEY * keys.size;
      await this.#rows.read(table, keys);
      if (!this.#rows.probesTogether) return;
    } else if (this.#withKeys(document, ({ length }) => length) === 1)
      await this.#probeAlone(table, document, unknown[0]![0]);
    // Keys with so many matches pay for a sub-pipeline of their own.
    if (table.hasLargeKeys || (table.isClosed && wasEmpty)) this.#mayProbe = false;
  }

  async #keysToProbe(documents: readonly StoredDocument[]): Promise<Map<Key, DocumentValue>> {
    const keys = new Map<Key, DocumentValue>();
    for (const document of documents) {
      for (const unknown of this.#unknownKeys(document))
        if (isProbedWithOthers(unknown)) keys.set(...unknown);
      if (keys.size >= PROBE_KEYS) break;
      const pause = this.#lookup.call.run.wait();
      if (pause !== undefined) await pause;
    }
    return keys;
  }

  async #probeAlone(table: MatchTable, document: StoredDocument, key: Key): Promise<void> {
    const found: Uint8Array[] = [];
    let bytes = 0;
    for await (const some of this.#lookup.find(document)) {
      for (const each of some) {
        bytes += each.data.length + (each.id?.length ?? 0);
        table.hasLargeKeys ||= bytes > KEY_BYTES_MAX;
        if (bytes > KEY_BYTES_MAX) return;
        found.push(wholeBytes(each));
      }
    }
    const encoded = encodedArrayOf(found);
    if (!table.keeps(MATCHES_BYTES + encoded.length)) return table.close();
    const entry = table.addKey(key);
    entry.rows = undefined;
    entry.matches = { encoded, decoded: undefined };
  }

  /** Calls `use` with the keys of an outer document. `undefined` if that fails or takes too long. */
  #withKeys<T>(
    document: StoredDocument,
    use: (values: readonly Value[], run: Evaluation) => T,
  ): T | undefined {
    const { local } = this.#shape;
    const { data } = document;
    this.#reader ??= new PathReader(local.paths);
    const root = this.#reader.read(data, 0, data.length, headOf(document));
    return root && attempt(this.#lookup, root, (run) => use(local.keysOf(run), run));
  }

  #unknownKeys(document: StoredDocument): readonly (readonly [Key, Value])[] {
    const all = this.#withKeys(document, (values, run) =>
      values.map((value) => [joinKeyOf(this.#lookup, value, run), value] as const),
    );
    return all?.filter(([key]) => !this.#table!.entries.has(key)) ?? [];
  }

  #matchesOf(values: readonly Value[], run: Evaluation): Matches | undefined {
    const table = this.#table!;
    if (values.length > 1) {
      const rows = this.#rows?.merged(table, values, run);
      return rows && this.#rows!.matchesOf(rows, run);
    }
    const entry = table.entryOf(joinKeyOf(this.#lookup, values[0], run));
    if (entry === undefined) return undefined;
    if (entry.matches !== undefined || entry.rows === undefined) return entry.matches;
    const matches = this.#rows!.matchesOf(entry.rows, run);
    if (matches !== undefined && table.keeps(this.#bytesOf(matches))) entry.matches = matches;
    return matches;
  }

  #bytesOf({ encoded, decoded = [] }: Matches): number {
    const listBytes = this.#rows!.makesCopies ? sizeOf(decoded) : ELEMENT_BYTES * decoded.length;
    return MATCHES_BYTES + listBytes + (encoded?.length ?? 0);
  }
}

function isProbedWithOthers(
  unknown: readonly [Key, Value],
): unknown is readonly [Key, DocumentValue] {
  return unknown[1] !== undefined && !LONE_TYPES.has(bsonTypeOf(unknown[1]));
}
