/**
 * What a kind of index is. The catalog, the online build, unique locks, expiry, `checkIndexes`, drops, hints and `explain`
 * work through these interfaces, and know no kind.
 *
 *   definition ──check──▶ catalog ──compile──▶ Index ──entries──▶ rows, in the batch of their document
 *                                                └─────planner──▶ plans, which `Planner` compares by cost
 *   an operator such as $text ──parseOperator──▶ IndexSearch ──accessPath──▶ documents
 *
 * To add a kind:
 *
 * 1. Give it a row in `INDEX_SYNTAX` (protocol's api/index-options.ts): the fields, options and operators by which users
 *    ask for it. The client, the MongoDB gateway and the parser of filters read that row.
 * 2. Write an `IndexKind` in a folder beside `ordered/` and `text/`. If its keys are values in their order, followed by the
 *    id, then `IndexKeys` writes its entries, `PlanSearch` finds its bounds, and the costs and readers in plans/ serve it.
 *    If a row must hold many documents, give its indexes a `Packing` (packed/packing.ts) in place of entries.
 * 3. List it in `INDEX_KINDS`. The previous release cannot read it, so refuse it until the data has the newest format
 *    (codec's data-format.ts).
 *
 * Every kind keeps these rules:
 *
 * 1. A delete computes the old entries again, so `entries` gives the same bytes for a document for ever. If they depend on
 *    an analyzer or a library that may change, store its version in the definition.
 * 2. A query through the index gives what a scan gives, at every version and within transactions. So read only through
 *    the query's `CollectionView`, and make no plan where the index may lack a document that matches.
 * 3. No write updates a row that all documents share: all writers would wait for its lock. A flag is written once, and stays.
 * 4. All rows lie in the space of the index, so that a drop frees them. A key that begins with 00 is not an entry.
 */
import type { AnyDocument, ByteWriter, DocumentObject, DocumentValue, Turns } from "@kvs/codec";
import type { IndexDefinition, IndexState, IndexSyntax } from "@kvs/protocol";
import type { Collation } from "../language/collation/collation.ts";
import type { DocumentMeta } from "../language/document-meta.ts";
import type { DocumentPath, DocumentQuestion } from "../language/document-path.ts";
import type { FilterNode } from "../language/filter/filter-node.ts";
import type { SortSpace } from "../language/sort/external-sorter.ts";
import type { StoredDocument } from "../language/sort/sorted-runs.ts";
import type { AccessPath } from "../plans/access-path.ts";
import type { CollectionView } from "../plans/collection-view.ts";
import type { Hint } from "../plans/hint.ts";
import type { IndexPlan, PlannedIndex } from "../plans/index-plan.ts";
import type { PlanSearch, PlannedQuery } from "../plans/plan-search.ts";
import type { FoundFlags, IndexKeys, KeyedEntry } from "./index-keys.ts";
import type { Packing } from "./packed/packing.ts";

/** One kind of index. It holds no state. */
export interface IndexKind {
  /** For messages: "text". */
  readonly name: string;
  /** Two definitions give the same rows only if they agree in the options that this lists. */
  readonly syntax: IndexSyntax;
  /** Whether an index that names no collation takes that of its collection. */
  readonly inheritsCollation: boolean;
  /** Whether a collection can have only one index of this kind. */
  readonly isOnePerCollection: boolean;
  /** Whether its indexes have `packed`. Queries choose those by name, so a collection may have equal ones. Default: false. */
  readonly isPacked?: boolean;
  /** Operators that only an index can answer, and that stand beside a field. Their operand is that field's whole condition. */
  readonly fieldOperators?: readonly string[];

  /** Whether the path of a field is a pattern, such as `$**`. Any other path is refused if a name in it begins with `$`. */
  isPattern(path: string, order: unknown): boolean;

  /**
   * Checks a definition whose shared options are valid, and refuses those of them that the kind does not support. Expiry
   * needs an index whose only field holds the dates of the documents.
   *
   * @returns The key and the kind's own options as they are stored. Checking that form again must give the same form.
   * @throws {KvsError} `INDEX_BAD_DEFINITION`.
   */
  check(key: IndexDefinition["key"], given: DocumentObject): IndexDefinition;

  /**
   * A second meaning of a definition whose defaults have changed between releases, as it would be given. An index of that
   * form satisfies the request.
   *
   * @param checked What `check` has made of `given`.
   */
  otherForm?(checked: IndexDefinition, given: DocumentObject): DocumentObject | undefined;

  /** Is called with the definition of an index of another kind. Throws if that has an option of this kind which its own kind lacks. */
  refuseOwnOptions?(given: DocumentObject): void;

  /** Runs whenever a catalog is read, for a definition that `check` gave. */
  compile(index: IndexBase): Index;

  /**
   * Parses one of the operators of `syntax` or `fieldOperators`, in the filter of one query.
   *
   * @param at Where it stands, for messages.
   * @throws {KvsError} `QUERY_…`.
   */
  parseOperator?(operator: string, operand: DocumentValue, at: string): IndexSearch;
}

export interface NamedDefinition extends IndexDefinition {
  readonly name: string;
}

/** What the indexes of all kinds have in common. */
export interface IndexBase {
  readonly kind: IndexKind;
  readonly name: string;
  /** Where its rows lie. No other index ever has this number. */
  readonly space: number;
  /** Writes maintain an index that is `building` or `ready`. Queries use one that is `ready`. */
  readonly state: IndexState;
  readonly isUnique: boolean;
  /** The index leaves out documents that do not match, under its collation. */
  readonly partial: { readonly filter: FilterNode; readonly matches: DocumentQuestion } | undefined;
  readonly collation: Collation | undefined;
  /** As the catalog stores it. */
  readonly definition: NamedDefinition;
}

/** An index, and what the keys of its entries hold before the id: index-rows.ts. */
export interface IndexLayout extends IndexBase {
  readonly fields: readonly IndexField[];
  /** Whether it leaves out documents that have none of its fields. */
  readonly isSparse: boolean;
}

export interface IndexField {
  /** A field that holds no member of the document has a name with `$`, which no filter can name. */
  readonly path: DocumentPath;
  readonly order: 1 | -1 | "hashed";
  /** True if its texts are stored as they are, whatever collation the index has. */
  readonly ignoresCollation?: boolean;
}

/** An index of a collection, checked and compiled. */
export interface Index extends IndexLayout {
  /** The top-level members that `entries` reads. `compileIndex` adds those of the partial filter. */
  readonly members: ReadonlySet<string> | "all";
  /** Present if an update may derive the entries of only what it has changed: document-difference.ts. */
  readonly sources?: EntrySources | undefined;
  /** `undefined` if only the operators of its kind read the index. */
  readonly planner: IndexPlanner | undefined;
  /** The paths at which it refuses a document with an invalid shape, so that queries need not validate those again. */
  readonly shapePaths?: readonly string[];
  /** Present if its rows hold many documents each: packed/packing.ts. Such an index has no `planner` and no `entries`. */
  readonly packed?: Packing;

  /**
   * The entries of a document that the partial filter lets in. The same entry may come twice. An array of at most one
   * entry is handled without a promise; long work belongs into a generator, which yields `PAUSE` now and then.
   *
   * @param members Exact values of at least the index's `members`.
   * @param flags Is told which flag rows these entries need.
   * @param keys Writes the entries.
   * @throws {KvsError} `INDEX_BAD_DOCUMENT`, also while they are read.
   */
  entries(
    members: AnyDocument,
    idKey: Uint8Array,
    flags: FoundFlags,
    keys: IndexKeys,
  ): Iterable<KeyedEntry>;

  /**
   * A fast path for `entries`, if the index has one. It appends the fields of a document's only entry to `writer`.
   *
   * @param from Where the encoded document begins in `bytes`.
   * @returns Whether the entry covers its fields. `undefined` if `entries` has to be asked: discard what was appended.
   */
  readonly writeFields?:
    | ((writer: ByteWriter, bytes: Uint8Array, from: number) => boolean | undefined)
    | undefined;
}

/**
 * Which parts of a document an entry depends on. An index that has them promises that no entry depends on two elements of one
 * array, on the position of an element, or on the order of the members that lead to its values.
 */
export interface EntrySources {
  /** The paths whose values one entry combines. With "each", every member of an object has entries with keys of its own. */
  readonly paths: PathTree | "each";
  /** Top-level members on which any entry may depend as a whole. `compileIndex` adds those of the partial filter. */
  readonly wholeMembers: ReadonlySet<string>;
}

/** The next names of some paths. "end" stands where one of the paths ends. */
export interface PathTree extends ReadonlyMap<string, PathTree | "end"> {}

/** Offers the plans of one index for ordinary conditions. They compete with the plans of all other indexes. */
export interface IndexPlanner {
  /** A hint names the index by one of these two. */
  readonly name: string;
  readonly key: IndexDefinition["key"];
  /**
   * What a hint reads, whatever the filter says. If it is `undefined`, a hint takes the cheapest of the index's plans, and
   * fails if there is none.
   */
  readonly whole: PlannedIndex | undefined;

  /**
   * Adds plans each of which finds every document that meets the conditions. It reads nothing, and is called again if the
   * plans rest on flags that were not yet read.
   *
   * @param conditions Those of the whole filter, or those of one branch of an `$or`. Pass this same array to `search`.
   */
  addPlans(search: PlanSearch, conditions: readonly FilterNode[], plans: IndexPlan[]): void;
}

/**
 * The operator of a kind, such as `$text`, in one query. It is not a node of the filter, because its meaning depends on
 * the collection's index. No other index can answer it, so it competes with no plan.
 */
export interface IndexSearch {
  readonly kind: IndexKind;
  readonly operator: string;
  /** A filter with only this operator. */
  readonly filter: AnyDocument;
  /** Whether a hint may choose among the indexes that can answer it. Default: false. */
  readonly takesHint?: boolean;
  /** Of the latest document that `matching` has kept: a write that returns its document has one. */
  readonly lastMeta: DocumentMeta;

  /** Has the `DocumentMeta` of each match computed if `$meta` stands in these parts of a query or a pipeline. */
  prepareMeta(parts: unknown): void;

  /** The error for a collection that does not exist. Without one, the query finds nothing there. */
  missingIndex(): Error | undefined;

  /** How to read the documents that match the operator. The caller tests the rest of the filter. */
  accessPath(
    view: CollectionView,
    query: PlannedQuery,
    turns: Turns,
    hint?: Hint,
  ): Promise<AccessPath>;

  /** The documents that match, each with its `DocumentMeta`. A write asks this after `accessPath`, when it has locked them and read them again. */
  matching(
    documents: readonly StoredDocument[],
    turns: Turns,
    space: SortSpace,
  ): Promise<StoredDocument[]>;
}
