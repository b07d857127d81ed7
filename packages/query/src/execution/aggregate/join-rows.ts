/**
 * Reads the documents of many keys of a join with one query, and turns those of one outer document
 * into its matches. A row keeps only the paths that the sub-pipeline and the later stages read.
 *
 * The rows of a key are in `_id` order if an index serves the join, and in the order of a scan
 * otherwise. The sub-pipeline finds them in the same order.
 */
import {
  type AnyDocument,
  type DocumentValue,
  SHORT_DOCUMENT_BYTES,
  decodeExactInto,
} from "@kvs/codec/internal";
import { ManyFields } from "@kvs/env/internal";
import { type Evaluation, type Value } from "../../language/expression/evaluation.ts";
import { compareSortValues } from "../../language/sort/sort-key.ts";
import { type StoredDocument, headOf } from "../../language/sort/sorted-runs.ts";
import { type DocumentSink } from "../../language/stored/document-sink.ts";
import { PathReader, type Paths } from "../../language/stored/path-reader.ts";
import { collate } from "../../language/collation/collation.ts";
import { joinedPathsOf, pathsReadBy } from "./input-needs.ts";
import { type ForeignSide, type Lookup, attempt, joinKeyOf } from "./join-shape.ts";
import { listStageOf, sortedList } from "./list-stages.ts";
import {
  type Entry,
  KEY_BYTES_MAX,
  type Key,
  type MatchTable,
  type Matches,
  type Row,
  encodedArrayOf,
} from "./match-table.ts";
import { type DecodedStage } from "./passing-on.ts";
import { PipelineQuery } from "./pipeline-query.ts";
import { JOIN_STAGE, type Stream, planWithin } from "./stage.ts";

/** One call of `JoinRows.read`. */
interface Reading {
  readonly table: MatchTable;
  /** `undefined` for all keys. */
  readonly keys: ReadonlyMap<Key, DocumentValue> | undefined;
}

export class JoinRows extends ManyFields {
  /** The sub-pipeline's own query. */
  readonly query: PipelineQuery;
  /** Whether that query has scanned the collection for the first outer document. */
  readonly isScanning: boolean;
  /** Whether `read` should be given several keys. It should not if the sub-pipeline `mayReadFew`. */
  probesTogether: boolean;
  /** Whether the matches are other objects than the rows, and so take memory of their own. */
  readonly makesCopies: boolean;
  /** How many documents all calls of `read` have examined. */
  examinedCount = 0;
  readonly #lookup: Lookup;
  readonly #side: ForeignSide;
  /** The stages after the sub-pipeline's query. */
  readonly #stages: readonly DecodedStage[];
  /** The paths of `Row.members`. `undefined` if those are whole documents. */
  readonly #paths: Paths | undefined;
  readonly #reader: PathReader | undefined;
  /** Whether rows have their `bytes`. */
  readonly #keepsBytes: boolean;
  /** How many of the first rows of a key can become matches. */
  readonly #rowsMax: number;

  /** `undefined` unless all stages after the sub-pipeline's query can run on a list. */
  static of(lookup: Lookup, side: ForeignSide): JoinRows | undefined {
    const { calls } = lookup.pipeline;
    // A nested join may have to wait for its own matches, and `JOIN_STAGE` needs the current key.
    if (calls.some(({ name }) => name === "$lookup" || name === JOIN_STAGE)) return undefined;
    const stages = calls.flatMap((call) => listStageOf(call) ?? []);
    return stages.length < calls.length ? undefined : new JoinRows(lookup, side, stages);
  }

  private constructor(lookup: Lookup, side: ForeignSide, stages: readonly DecodedStage[]) {
    super();
    const { leading, calls } = lookup.pipeline;
    const { sort, skip, limit } = leading!.plan;
    const read = pathsReadBy(calls, joinedPathsOf(lookup.as, lookup.call.later));
    const own = [...side.paths, ...sort.map(({ path }) => path.names)];
    this.query = leading!;
    this.isScanning = leading!.latest?.isScan === true;
    this.probesTogether = !mayReadFew(lookup) || side.path === "_id";
    this.makesCopies = read === undefined || stages.length > 0;
    this.#lookup = lookup;
    this.#side = side;
    this.#stages = stages;
    this.#keepsBytes = read === undefined && stages.length === 0;
    this.#paths = this.#keepsBytes ? own : read && [...own, ...read];
    this.#reader = this.#paths && new PathReader(this.#paths);
    this.#rowsMax = sort.length === 0 ? skip + limit : Infinity;
  }

  /**
   * Adds the rows of these keys, or of all keys, to the table. If it cannot add all of them, it
   * closes the table.
   */
  async read(table: MatchTable, keys: Reading["keys"]): Promise<void> {
    const { call, inner } = this.#lookup;
    const { filter, path } = this.#side;
    for (const key of keys?.keys() ?? []) table.addKey(key);
    call.enter(inner);
    const within = { ...inner, join: { call, values: keys && [...keys.values()] } };
    const plan = planWithin(within, { filter });
    const query = new PipelineQuery(within, this.query.source, plan, keys && path);
    if (!this.isScanning) query.need = { ignoresOrder: true };
    await this.#addAll(query.found(), { table, keys });
    this.examinedCount += query.examinedCount;
    table.isComplete = keys === undefined && !table.isClosed;
  }

  async #addAll(found: Stream, reading: Reading): Promise<void> {
    if (this.#paths !== undefined && !this.#keepsBytes)
      found.offerTo!({ documents: this.#sinkFor(this.#paths, reading) });
    for await (const documents of found) {
      for (const document of documents) {
        if (!this.#addDocument(document, reading)) reading.table.close();
        if (reading.table.isClosed) return;
        const pause = this.#lookup.call.run.wait();
        if (pause !== undefined) await pause;
      }
    }
  }

  /** Takes the rows in their pages. It gets one document at a time, because no stage precedes it. */
  #sinkFor(paths: Paths, reading: Reading): DocumentSink {
    let members: AnyDocument = {};
    let keys: readonly Key[] = [];
    return {
      paths,
      prepare: (documents, run) => {
        members = documents[0]!;
        run.root = members;
        keys = this.#keysOf(run);
        return !reading.table.isClosed;
      },
      commit: () => this.#addRow(reading, keys, members, undefined),
    };
  }

  /** @returns False if the document is too long for one turn. */
  #addDocument(document: StoredDocument, reading: Reading): boolean {
    const { data } = document;
    let members: AnyDocument | undefined;
    if (this.#reader !== undefined)
      members = this.#reader.read(data, 0, data.length, headOf(document));
    else if (data.length <= SHORT_DOCUMENT_BYTES) members = decodeExactInto(data, headOf(document));
    const keys = members && attempt(this.#lookup, members, (run) => this.#keysOf(run));
    if (keys === undefined) return false;
    this.#addRow(reading, keys, members!, this.#keepsBytes ? document : undefined);
    return true;
  }

  #keysOf(run: Evaluation): Key[] {
    return this.#side.keysOf(run).map((value) => joinKeyOf(this.#lookup, value, run));
  }

  #addRow(
    { table, keys }: Reading,
    own: readonly Key[],
    members: AnyDocument,
    whole: StoredDocument | undefined,
  ): void {
    const entries: Entry[] = [];
    for (const key of own) {
      // A probe reads only some of the documents of a key that it has not asked for.
      if (keys?.has(key) === false) continue;
      const entry = table.entries.get(key) ?? table.addKey(key);
      if (entry.rows !== undefined && entry.rows.length < this.#rowsMax) entries.push(entry);
    }
    table.hasSharedRows ||= own.length > 1;
    if (entries.length > 0) table.addRow(entries, members, whole);
    if (keys !== undefined) this.#checkProbe(table, entries);
  }

  /** @param entries Those to which a probe has just added a row. */
  #checkProbe(table: MatchTable, entries: readonly Entry[]): void {
    // An index gives a document only for its first key, which is too early for the others.
    if (!this.isScanning && entries.some((entry) => entry !== entries[0]))
      this.probesTogether = false;
    // The rest of a large key would be read in vain, and may be most of the collection.
    if (!this.probesTogether || table.hasLargeKeys) table.close();
  }

  /** The rows of several keys, each once. An index gives them in the order of the keys. */
  merged(table: MatchTable, values: readonly Value[], run: Evaluation): Row[] | undefined {
    if (!table.isComplete && (table.hasSharedRows || this.isScanning)) return undefined;
    const rows: Row[] = [];
    let bytes = 0;
    let previous: Entry | undefined;
    for (const value of this.#inKeyOrder(values, run)) {
      const entry = table.entryOf(joinKeyOf(this.#lookup, value, run));
      if (entry?.rows === undefined) return undefined;
      if (entry === previous) continue;
      previous = entry;
      bytes += entry.rowBytes;
      if (bytes > KEY_BYTES_MAX) return undefined;
      for (const row of entry.rows) rows.push(row);
    }
    const distinct = table.hasSharedRows ? [...new Set(rows)] : rows;
    return this.isScanning ? distinct.toSorted((a, b) => a.position - b.position) : distinct;
  }

  #inKeyOrder(values: readonly Value[], run: Evaluation): readonly Value[] {
    const { collation } = this.#lookup.inner;
    run.spend(8 * values.length);
    if (collation === undefined) return values.toSorted(compareSortValues);
    return values
      .map((value) => ({ value, key: collate(value!, collation) }))
      .toSorted((a, b) => compareSortValues(a.key, b.key))
      .map(({ value }) => value);
  }

  /** Applies the rest of the sub-pipeline to the rows of an outer document. */
  matchesOf(all: readonly Row[], run: Evaluation): Matches | undefined {
    const { sort, skip, limit } = this.query.plan;
    run.spend(all.length);
    const rows = sortedList(all, sort, run, ({ members }) => members).slice(skip, skip + limit);
    if (this.#keepsBytes)
      return { encoded: encodedArrayOf(rows.map(({ bytes }) => bytes!)), decoded: undefined };
    let decoded: readonly AnyDocument[] | undefined = rows.map(({ members }) => members);
    for (const { apply } of this.#stages) decoded &&= apply(decoded, run);
    return decoded && { decoded, encoded: undefined };
  }
}

/**
 * Whether the sub-pipeline may read few of a key's documents, because it counts or has a limit. A
 * sort that no index serves reads them all.
 */
function mayReadFew({ pipeline: { leading, calls } }: Lookup): boolean {
  if (calls[0]?.report.method === "count") return true;
  const hasLimit = leading!.plan.limit < Infinity || calls.some(({ name }) => name === "$limit");
  return hasLimit && leading!.latest?.sortsAllMatches !== true;
}
