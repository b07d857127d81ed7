/**
 * Applies the `filter` of a stage to matches.
 *
 * 1. Its equalities on values that the index holds become clauses of the query, so most other documents never come up.
 * 2. If it is narrow, the ids of its documents are found first, and the search looks only at those.
 * 3. Otherwise the document of each match is read and tested.
 * 4. Once that has cost about as much as finding all documents of the filter would, their ids are found, and nothing more is read.
 *
 * Steps 2 and 4 depend on hidden documents, so a ruled caller's filter that may fail takes neither.
 */
import { type DocumentValue, toHex } from "@kvs/codec/internal";
import type { Query, Searcher } from "@kvs/search";
import type { FilterNode, ValueTest } from "../../language/filter/filter-node.ts";
import type { StoredDocument } from "../../language/sort/sorted-runs.ts";
import { idKeyOf, idOf } from "../../rows/document-id.ts";
import type { RankedContext, RankedFilter } from "../ranked-search.ts";
import { type Mappings, mappingAt } from "./mappings.ts";
import { equalsQuery, holds } from "./value-queries.ts";

/** The planner is asked for its estimate after so many documents. */
const READS_BEFORE_ESTIMATE = 64;
/** Reading a document by its id costs as much as so many rows of a scan. */
const READ_COST = 8;
/** What the ids may take in memory. */
const IDS_BYTES_MAX: number = 16 << 20;
const ID_OVERHEAD_BYTES = 48;
/** A filter that goes first has at most so many rows by its estimate, and its ids take at most so much. They are sorted in one turn. */
const NARROW = { rows: 8192, bytes: 1 << 20 } as const;

/** A search box leaves room for so many further clauses. */
const CLAUSES_MAX = 16;
const VALUES_MAX = 1000;

/**
 * Clauses that every document of the filter matches. Ranges are left out: a wide one takes longer to look up than ten
 * documents take to read.
 */
export function clausesOf({ node, collation }: RankedFilter, { root, paths }: Mappings): Query[] {
  const within = (part: FilterNode): Query[] => {
    if (part.type === "and") return part.filters.flatMap(within);
    // A dynamic mapping leaves some arrays out, and a filter takes digits for a position in an array.
    if (part.type !== "field" || !paths.includes(part.path) || /\.\d/u.test(part.path)) return [];
    const mapping = mappingAt(root, part.path)!;
    const values = equalValues(part.test);
    // Null also stands for a missing field.
    const isHeld = (value: DocumentValue): boolean =>
      value !== null && holds(mapping, value) && !(collation && typeof value === "string");
    return values?.every(isHeld) === true ? [equalsQuery(part.path, mapping, values)] : [];
  };
  return within(node).slice(0, CLAUSES_MAX);
}

function equalValues(test: ValueTest): readonly DocumentValue[] | undefined {
  if (test.type === "compare") return test.operator === "$eq" ? [test.value] : undefined;
  const isList = test.type === "in" && test.expressions.length === 0;
  return isList && test.values.length <= VALUES_MAX ? test.values : undefined;
}

export interface Searchers {
  readonly searcher: Searcher;
  /** The same with the hidden documents, which it counts without reading any. Only an estimate of costs may use it. */
  readonly whole: Searcher;
}

/**
 * The ids of all documents of the filter, if looking those up costs less than reading the matches until enough have passed it.
 *
 * @param query It has the `clauses`, which `clausesOf` has made.
 */
export async function narrowIdsOf(
  { filter, view, wanted, needsMeta }: RankedContext,
  { searcher, whole }: Searchers,
  query: Query,
  clauses: readonly Query[],
): Promise<readonly Uint8Array[] | undefined> {
  if (filter === undefined || filter.rule?.filterMayFail === true) return undefined;
  const hasMatches = async (within: Searcher, part: Query, count: number): Promise<boolean> =>
    count <= whole.documentCount && (await within.count(part, count)) >= count;
  const rows = Math.ceil(await filter.estimateRows());
  if (rows > NARROW.rows) return undefined;
  // Among n documents, n / rows are read for each hit. That is more than `rows` for all hits if n reaches this. Counts read every match.
  const amongMin = needsMeta ? 0 : Math.ceil(rows ** 2 / Math.max(1, wanted));
  const among: Query = clauses.length > 0 ? { type: "boolean", filter: clauses } : { type: "all" };
  const isCheaper =
    (amongMin === 0 || (await hasMatches(whole, among, amongMin))) &&
    (await hasMatches(searcher, query, Math.max(rows, view.rows.thresholds.searchMatchDocuments)));
  const ids: Uint8Array[] = [];
  const isWhole = isCheaper && (await visitIds(filter, NARROW.bytes, (id) => ids.push(id)));
  return isWhole ? ids : undefined;
}

export class HitFilter {
  readonly #filter: RankedFilter;
  #reads = 0;
  /** `Infinity` once the ids have proved too many, or if they must not be found. */
  #estimate: number | undefined;
  #ids: ReadonlySet<string> | undefined;

  constructor(filter: RankedFilter) {
    this.#filter = filter;
    if (filter.rule?.filterMayFail === true) this.#estimate = Infinity;
  }

  /** Whether `mayKeep` is exact. */
  get knowsIds(): boolean {
    return this.#ids !== undefined;
  }

  mayKeep(id: Uint8Array): boolean {
    return this.#ids?.has(toHex(id)) ?? true;
  }

  /** Those that the filter keeps, of documents for which `mayKeep` has held. */
  async keep(documents: readonly StoredDocument[]): Promise<readonly StoredDocument[]> {
    if (this.#ids !== undefined) return documents;
    const kept = await this.#filter.matching(documents);
    this.#reads += documents.length;
    if (this.#reads < READS_BEFORE_ESTIMATE) return kept;
    this.#estimate ??= await this.#filter.estimateRows();
    if (this.#estimate <= this.#reads * READ_COST) await this.#findIds();
    return kept;
  }

  async #findIds(): Promise<void> {
    const ids = new Set<string>();
    this.#estimate = Infinity;
    if (await visitIds(this.#filter, IDS_BYTES_MAX, (id) => ids.add(toHex(id)))) this.#ids = ids;
  }
}

/** Visits the ids of the documents of a filter. @returns False if it has stopped, because they take more than `bytesMax`. */
async function visitIds(
  filter: RankedFilter,
  bytesMax: number,
  visit: (id: Uint8Array) => void,
): Promise<boolean> {
  let bytes = 0;
  for await (const documents of filter.documents("ids")) {
    for (const document of documents) {
      const id = idKeyOf(idOf(document))!;
      visit(id);
      bytes += 2 * id.length + ID_OVERHEAD_BYTES;
    }
    if (bytes > bytesMax) return false;
  }
  return true;
}
