/**
 * How a kind of index answers the first stage of a pipeline, such as `$search` or `$vectorSearch`.
 *
 *   stage ──parseStage──▶ RankedSearch ──open(index, context)──▶ RankedCursor ──next──▶ documents, the best first
 *
 * The pipeline takes two members out of the operand: `index`, by which it chooses the index, and `filter`, an ordinary
 * filter. It also sees to rights, explanations, the log of slow queries and the count of an index's reads.
 *
 * Every cursor keeps these rules:
 *
 * 1. It reads only through `context.view`, and waits for `context.turns` in its loops. That is where a kill or a time
 *    limit ends it.
 * 2. A filter never costs results. Hits, counts and facets are those of the documents that the filter keeps.
 * 3. It can go on past `wanted`, because a later `$match` may drop documents.
 * 4. Under a rule, its hits, scores and errors depend only on the documents that the rule shows.
 */
import type { Collation } from "../language/collation/collation.ts";
import type { AnyDocument, DocumentValue, Turns } from "@kvs/codec";
import { type Soon, quote } from "@kvs/env/internal";
import { vectorPartNames } from "@kvs/protocol/internal";
import type { RowFilter } from "@kvs/txn";
import type { DocumentMeta } from "../language/document-meta.ts";
import type { FilterNode } from "../language/filter/filter-node.ts";
import type { SortSpace } from "../language/sort/external-sorter.ts";
import type { StoredDocument } from "../language/sort/sorted-runs.ts";
import type { CollectionView } from "../plans/collection-view.ts";
import type { Examined } from "../plans/plan-reader.ts";
import { indexError } from "./index-error.ts";
import type { Index, IndexKind } from "./index-kind.ts";

/** A kind of index that answers stages. Its line in `INDEX_KINDS` is all that pipelines need. */
export interface RankedKind extends IndexKind {
  /** Such as `$search` and `$searchMeta`. */
  readonly stages: readonly string[];
  /** The arguments of a `createIndex` that makes such an index, for messages: `{title: "search"}`. */
  readonly example: string;

  /**
   * Checks what can be checked without the index.
   *
   * @param operand Exact values, without `index` and `filter`. Read it with `entriesOf` and `memberOf`.
   * @param at Where the stage stands, for messages.
   * @throws {KvsError} `QUERY_…`.
   */
  parseStage(name: string, operand: AnyDocument, at: string): RankedSearch;

  /** Whether an index has the unchanged values of a path, of every type, so that a sort or a facet needs no documents. */
  holdsValues?(index: Index, path: string): boolean;
}

export function isRankedKind(kind: IndexKind): kind is RankedKind {
  return "stages" in kind;
}

/** One parsed stage. In a `$lookup` it is opened again for each outer document. */
export interface RankedSearch {
  /** Whether an index of the kind has what the stage reads, such as its `path`. It helps to choose if the stage names none. */
  canUse?(index: Index): boolean;

  /**
   * @param index One of the kind that is ready.
   * @throws {KvsError} `QUERY_…` if the stage does not fit the index.
   */
  open(index: Index, context: RankedContext): Promise<RankedCursor>;
}

/** What one run of a search works with. */
export interface RankedContext {
  /** The pipeline closes it. */
  readonly view: CollectionView;
  readonly turns: Turns;
  readonly sortSpace: SortSpace;
  /** Calls `release` once, when the run has ended or could not be opened. */
  readonly onEnd: (release: () => void) => void;
  /** The cursor adds the entries of the index and the documents that it reads. */
  readonly examined: Examined;
  /**
   * How many documents the following `$skip` and `$limit` take. It is `Infinity` if they do not say, and the reader may
   * still stop early. It is 0 if only `meta` is called, as for `$searchMeta`.
   */
  readonly wanted: number;
  /** The names that `$meta` asks for in the pipeline. The cursor may leave out the others, but always gives its score. */
  readonly metaNames: ReadonlySet<keyof DocumentMeta>;
  /** Whether `meta` will be called. It is then called before the first `next`. */
  readonly needsMeta: boolean;
  /** Whether `collection.search` asks, and not a stage of a user's pipeline. See vector/vector-scores.ts. */
  readonly hasNativeScores: boolean;
  /** The names to which the tokens of the search are bound. */
  readonly tokenScope: readonly [database: string, collection: string];
  readonly filter: RankedFilter | undefined;
}

/** The `filter` of a stage. It may name any field, whether the index has it or not. */
export interface RankedFilter {
  readonly node: FilterNode;
  /** The collation by which its strings compare, if any. */
  readonly collation: Collation | undefined;
  /** For the predicate that a serializable search notes. It is `undefined` if every document counts as matching. */
  readonly rowFilter: RowFilter | undefined;
  /** The caller's rule, which is a part of the filter. Absent if no document can be hidden from the caller. */
  readonly rule: RankedRule | undefined;

  /** Those of the documents that match, in their order. They are the same objects. */
  matching(documents: readonly StoredDocument[]): Promise<StoredDocument[]>;

  /** About how many entries or documents `documents` would read. It is small if an ordinary index serves the filter. */
  estimateRows(): Promise<number>;

  /**
   * Every document that matches, by the planner's best plan. The reader may stop early.
   *
   * @param need With `"ids"`, a document may have no member but its `_id`, which spares reading it.
   */
  documents(need: "whole" | "ids"): AsyncIterable<readonly StoredDocument[]>;
}

/** What a ruled caller may read. */
export interface RankedRule {
  /** Whether the stage has no `filter` of its own. */
  readonly isWholeFilter: boolean;
  /**
   * Whether the stage's `filter` has an expression, which may fail on a document. `RankedFilter.documents` then reads every
   * visible document, and hidden documents must not decide whether it is called.
   */
  readonly filterMayFail: boolean;
  readonly isHidden: (document: StoredDocument) => Promise<boolean>;
  /** The keys of the ids of all documents that the rule shows. */
  visibleIds(): AsyncIterable<readonly Uint8Array[]>;
  /** About how many entries or documents `visibleIds` would read. */
  estimateRows(): Promise<number>;
}

/** The results of one run. The pipeline calls one method at a time, and `close` in any case. */
export interface RankedCursor {
  /**
   * The next whole documents in the order of their rank, each a new object with its `DocumentMeta` (`withMeta`). A batch
   * may be empty, and should stay within about 256 documents or a megabyte.
   *
   * @returns `undefined` at the end.
   */
  next(): Promise<readonly StoredDocument[] | undefined>;

  /** The result of `$searchMeta` and the value of `$$SEARCH_META`, such as `{count: {total}, facet: {…}}`. */
  meta?(): Promise<DocumentValue>;

  /** How the search has run, for `explain`: `{method: "exact"}`. It holds no values of the query. */
  explain(): Readonly<Record<string, string | number | boolean>>;

  close?(): Soon<void>;
}

/** The name that a stage takes if it names no index and the collection has several. */
const DEFAULT_NAME = "default";

/** What a stage says about its index. */
export interface WantedIndex {
  readonly kind: RankedKind;
  readonly search: RankedSearch;
  readonly collection: string;
  readonly name: string | undefined;
}

/**
 * The index that a stage names. Without a name it is the one called `default`, or else the only one of its kind, or else
 * the only one that the stage can use.
 *
 * @param indexes Those of the collection that are ready or being built.
 * @throws {KvsError} `INDEX_NOT_FOUND`, `INDEX_NOT_READY`, `INDEX_AMBIGUOUS`.
 */
export function chooseIndex(indexes: readonly Index[], wanted: WantedIndex): Index {
  const { kind, search, collection, name } = wanted;
  const visible = indexes.filter((each) => each.kind === kind && each.definition.hidden !== true);
  const usable = narrowed(visible, (each) => search.canUse?.(each) !== false);
  const named = name === undefined ? usable : withName(visible, name);
  // An index that is being built, perhaps to replace one of its name, does not end the searches of those that are ready.
  const built = narrowed(named, ({ state }) => state === "ready");
  const defaults = withName(built, DEFAULT_NAME);
  const candidates = defaults.length > 0 ? defaults : built;
  const [index, other] = candidates;
  if (index === undefined) throw missingIndex(indexes, wanted);
  if (other !== undefined) {
    const message =
      `collection ${quote(collection)} has several ${kind.name} indexes (${namesOf(candidates)}); ` +
      'choose one with the option "index"';
    throw indexError("INDEX_AMBIGUOUS", message, { mongoCode: 2 });
  }
  if (index.state === "ready") return index;
  const message = `the ${kind.name} index ${quote(index.name)} is still being built; search again when it is ready`;
  throw indexError("INDEX_NOT_READY", message, { index: index.name, mongoCode: 27 });
}

/** Those that have a name, or else the vector part of the search index that has it. An update may leave two parts for a moment. */
function withName(indexes: readonly Index[], name: string): readonly Index[] {
  const found = [name, ...vectorPartNames(name).values()].find((each) =>
    indexes.some((index) => index.name === each),
  );
  return indexes.filter((index) => index.name === found);
}

/** Those that pass a test, or all if none does. */
function narrowed(indexes: readonly Index[], test: (index: Index) => boolean): readonly Index[] {
  return indexes.some(test) ? indexes.filter(test) : indexes;
}

function missingIndex(indexes: readonly Index[], { kind, collection, name }: WantedIndex): Error {
  const ofKind = indexes.filter((each) => each.kind === kind);
  const hidden = ofKind.find((each) => each.name === (name ?? each.name));
  let advice = `create one, such as createIndex(${kind.example})`;
  if (hidden !== undefined) advice = `${quote(hidden.name)} is hidden; unhide it to use it`;
  else if (ofKind.length > 0) advice = `available indexes: ${namesOf(ofKind)}`;
  const what = name === undefined ? `${kind.name} index` : `${kind.name} index ${quote(name)}`;
  const message = `collection ${quote(collection)} has no ${what}; ${advice}`;
  return indexError("INDEX_NOT_FOUND", message, { mongoCode: 27 });
}

function namesOf(indexes: readonly Index[]): string {
  return indexes.map(({ name }) => quote(name)).join(", ");
}
