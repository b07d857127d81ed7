/** What a subject holds at one moment, and the rules by which a write changes it: ids, unique keys, validation and eviction. */
import { type Key } from "@kvs/codec";
import { type Index, type Setup, isSeries } from "./feature.ts";
import { matches } from "./filters.ts";
import { type Doc, type Fields, bsonBytes, textOf } from "./values.ts";

export interface State {
  /** By the text of `_id`, in the order of their insertion. */
  readonly rows: ReadonlyMap<string, Row>;
  /** By the text of `_id`, the last document that was removed. */
  readonly removed: ReadonlyMap<string, Row>;
  /** By the text of the key. */
  readonly keys: ReadonlyMap<string, KeyRow>;
  /** Inserts are numbered from 1: the number of the last, and of the last that a capped collection has evicted. */
  readonly inserted: number;
  readonly evicted: number;
  /** The limits of a capped collection. */
  readonly cap: { readonly size: number; readonly max: number };
}

export interface Row {
  readonly document: Doc;
  /** Counts its writes from 1. `NaN` if a write with an unknown outcome has left that open. */
  readonly version: number;
  /** Shared by all states of one document. */
  readonly start: VersionStart;
  readonly number: number;
}

/** A new document starts at any `_version` above those of the earlier documents with its `_id`. */
export interface VersionStart {
  /** What `_version` exceeds the count of writes by. `NaN` until a read has shown it. */
  offset: number;
  readonly previous: Row | undefined;
}

/** The `_version` of a document, or `NaN` if it is not known. */
export function versionOf({ version, start }: Row): number {
  return version + start.offset;
}

/** The `_version` that a document has reached at least; 0 for no document. */
export function leastVersionOf(row: Row | undefined): number {
  if (row === undefined) return 0;
  const { offset, previous } = row.start;
  return (row.version || 1) + (Number.isNaN(offset) ? leastVersionOf(previous) : offset);
}

/** Checks a `_version` that was read, and learns the document's start from the first such read. */
export function judgeVersion(found: number, row: Row): string | undefined {
  const least = leastVersionOf(row);
  if (found < least) return `_version is ${found}, but must be at least ${least}`;
  if (Number.isNaN(row.version)) return undefined;
  if (Number.isNaN(row.start.offset)) row.start.offset = found - row.version;
  return found === versionOf(row) ? undefined : `_version is ${found}, not ${versionOf(row)}`;
}

export interface KeyRow {
  readonly key: Key;
  readonly value: unknown;
  /** Filled in by the answer of its commit. `NaN` until then, and for good if that answer is lost. */
  version: number;
}

/** What the validators and schemas of the model accept. */
export const VALID: Fields = { n: { $not: { $gt: 11 } } };

export function emptyState({ kind: { options } }: Setup): State {
  const cap = { size: options.size ?? Infinity, max: options.max ?? Infinity };
  return { rows: new Map(), removed: new Map(), keys: new Map(), inserted: 0, evicted: 0, cap };
}

export function documentsOf({ rows }: State): Doc[] {
  return Array.from(rows.values(), ({ document }) => document);
}

/** The state after one write, while it is worked out. It only counts if nothing has refused the write. */
export class Draft {
  readonly setup: Setup;
  state: State;
  /** The write must fail, with one of these codes or of `doubts`. */
  readonly refusals: Set<string> = new Set();
  /** The write may fail with these codes, because an index may exist or another owner may hold a key. */
  readonly doubts: Set<string> = new Set();

  constructor(setup: Setup, state: State) {
    this.setup = setup;
    this.state = state;
  }

  rowOf(id: unknown): Row | undefined {
    return this.state.rows.get(textOf(id));
  }

  insert(documents: readonly Doc[], bypassesValidation = false): void {
    const rows = new Map(this.state.rows);
    let { inserted } = this.state;
    for (const document of documents) {
      const id = textOf(document._id);
      if (rows.has(id)) this.refusals.add("DUPLICATE_ID");
      const start = { offset: NaN, previous: this.state.removed.get(id) };
      rows.set(id, { document, version: 1, start, number: ++inserted });
    }
    this.#noteCollisions(documents, rows, this.doubts);
    const evicted = this.#evict(rows);
    this.#check(documents, rows, bypassesValidation);
    this.state = { ...this.state, rows, removed: this.#removedBy(rows), inserted, evicted };
  }

  /** Each document takes the place of the one with its `_id`. */
  replace(documents: readonly Doc[], bypassesValidation = false): void {
    if (documents.length === 0) return;
    const rows = new Map(this.state.rows);
    for (const document of documents) {
      const before = this.rowOf(document._id)!;
      rows.set(textOf(document._id), { ...before, document, version: before.version + 1 });
    }
    // One document may take the key that another gives up later in the same write.
    this.#noteCollisions(documents, this.state.rows, this.doubts);
    this.#check(documents, rows, bypassesValidation);
    this.state = { ...this.state, rows };
  }

  remove(documents: readonly Doc[]): void {
    if (documents.length === 0) return;
    const rows = new Map(this.state.rows);
    for (const { _id } of documents) rows.delete(textOf(_id));
    this.state = { ...this.state, rows, removed: this.#removedBy(rows) };
  }

  #removedBy(rows: State["rows"]): State["removed"] {
    const gone = [...this.state.rows].filter(([id]) => !rows.has(id));
    return gone.length === 0 ? this.state.removed : new Map([...this.state.removed, ...gone]);
  }

  /** @param row `undefined` deletes the key. */
  setKey(key: Key, row: KeyRow | undefined): void {
    const keys = new Map(this.state.keys);
    if (row === undefined) keys.delete(textOf(key));
    else keys.set(textOf(key), row);
    this.state = { ...this.state, keys };
  }

  /** The newest document always stays. @returns The number of the last that was evicted. */
  #evict(rows: Map<string, Row>): number {
    const { cap } = this.state;
    let { evicted } = this.state;
    if (this.setup.kind.options.capped !== true) return evicted;
    let bytes = [...rows.values()].reduce((sum, { document }) => sum + bsonBytes(document), 0);
    for (const [id, { document, number }] of rows) {
      if (rows.size === 1 || (rows.size <= cap.max && bytes <= cap.size)) break;
      rows.delete(id);
      bytes -= bsonBytes(document);
      evicted = number;
    }
    return evicted;
  }

  #check(documents: readonly Doc[], rows: State["rows"], bypassesValidation: boolean): void {
    const { kind, indexes } = this.setup;
    for (const document of documents) {
      const isStored = rows.has(textOf(document._id));
      if (!bypassesValidation && this.#isInvalid(document))
        (isStored ? this.refusals : this.doubts).add("SCHEMA_VIOLATION");
      if (isSeries(kind) && !(document["at"] instanceof Date)) this.refusals.add("BAD_OPTION");
      if (indexes.some((index) => index.refuses?.(document) === true))
        (isStored ? this.refusals : this.doubts).add("INDEX_BAD_DOCUMENT");
    }
    const stored = documents.filter(({ _id }) => rows.has(textOf(_id)));
    this.#noteCollisions(stored, rows, this.refusals);
  }

  #isInvalid(document: Doc): boolean {
    const { options, schema } = this.setup.kind;
    if ((options.validator ?? schema) === undefined || matches(VALID, document)) return false;
    const before = this.rowOf(document._id)?.document;
    return options.validationLevel !== "moderate" || before === undefined || matches(VALID, before);
  }

  /** @param ifFixed Where a collision in a fixed index goes. That in any other index is a doubt. */
  #noteCollisions(documents: readonly Doc[], rows: State["rows"], ifFixed: Set<string>): void {
    for (const index of this.setup.indexes) {
      for (const document of index.uniqueKeys === undefined ? [] : documents) {
        const keys = uniqueKeysOf(index, document);
        if (keys.length === 0) continue;
        if (this.setup.kind.isCrowded === true) this.doubts.add("DUPLICATE_KEY");
        const collides = ({ document: other }: Row): boolean =>
          other._id !== document._id &&
          uniqueKeysOf(index, other).some((key) => keys.includes(key));
        if ([...rows.values()].some(collides))
          (index.isFixed ? ifFixed : this.doubts).add("DUPLICATE_KEY");
      }
    }
  }
}

export function uniqueKeysOf(index: Index, document: Doc): readonly string[] {
  return index.holds?.(document) === false ? [] : (index.uniqueKeys?.(document) ?? []);
}
