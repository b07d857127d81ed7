/**
 * Runs a query from a position in its order.
 *
 * 1. The order is total: the uncollated `_id` follows the fields of the sort.
 * 2. An index holds equal keys by ascending `_id`, so it gives that order in only one direction of the `_id`. The first page
 *    takes the direction from its plan, and the token keeps it, whatever happens to the indexes afterwards.
 * 3. Sort keys decide which documents follow the position. A filter with `$gt` would lose null, missing fields and other
 *    types. The seek of plans/page-start.ts only saves work, and may begin too early.
 * 4. A first page that scans in insertion order keeps that order instead. Its seek is exact, and nothing is compared.
 */
import { type Turns } from "@kvs/codec";
import { type Soon, assert, isKvsError } from "@kvs/env/internal";
import { protocolError } from "@kvs/protocol/internal";
import { ID_INDEX } from "../indexes/index-definition.ts";
import { type OrderIndex, orderEntry } from "../indexes/natural/order-index.ts";
import { parsePath } from "../language/document-path.ts";
import { queryError } from "../language/query-error.ts";
import { type SortKey, compareSortKeys, sortKeySoon } from "../language/sort/sort-key.ts";
import { withScores } from "../language/sort/sort-spec.ts";
import type { StoredDocument } from "../language/sort/sorted-runs.ts";
import { withMembers } from "../language/stored-members.ts";
import type { CollectionView, DocumentSource } from "../plans/collection-view.ts";
import { plannedQuery } from "../plans/document-search.ts";
import { type IndexPlan, isScan } from "../plans/index-plan.ts";
import { stringOf } from "../plans/intervals.ts";
import { Planner } from "../plans/planner.ts";
import { type QueryPlan, namesOf } from "../plans/query-plan.ts";
import { ReadFields } from "../plans/read-fields.ts";
import { rowTestOf } from "../plans/row-filter.ts";
import { describeIdOf, idOf, rowKeyOfId } from "../rows/document-id.ts";
import { SPACE_BYTES, sequenceOf } from "../rows/rows.ts";
import type { TokenSeal } from "../rows/token-seals.ts";
import {
  type CheckedToken,
  POSITION_BYTES_MAX,
  type Position,
  type TokenScope,
  checkToken,
  damagedToken,
  encodeToken,
  foreignToken,
  positionOf,
} from "./page-token.ts";

const ID_PATH = parsePath("_id");

/** The position of one execution. Call `planOn` before the other methods. */
export class Paging {
  readonly #source: DocumentSource;
  readonly #turns: Turns;
  readonly #scope: TokenScope;
  readonly #token: CheckedToken | undefined;
  #position: Position | undefined;
  #seal: TokenSeal | undefined;
  #plan!: QueryPlan;
  #view!: CollectionView;
  #ties!: Position["ties"];
  /** True once `dropEarlier` has met a document that follows the position. */
  #hasPassed = false;

  /** @param after The caller's token, or "" or null for the first page. @throws {KvsError} `BAD_OPTION`. */
  constructor(plan: QueryPlan, after: unknown, source: DocumentSource, turns: Turns) {
    const { sort, collation, hint, skip, indexSearch } = plan;
    if (skip > 0)
      throw notPaged('a query with "skip"', 'remove "skip", because "after" replaces it');
    if (indexSearch !== undefined && indexSearch.operator !== "$text")
      throw notPaged(indexSearch.operator, "use $geoWithin with a sort, or raise $minDistance");
    const natural = sort.length === 0 && hint?.type === "natural" ? hint.direction : 1;
    this.#source = source;
    this.#turns = turns;
    this.#scope = {
      database: source.database,
      collection: source.collection,
      sort,
      collation,
      natural,
    };
    this.#token = after === "" || after === null ? undefined : checkToken(this.#scope, after);
  }

  /** The query in its total order, from the position on. @throws {KvsError} `BAD_OPTION`, `QUERY_BAD_HINT`. */
  async planOn(view: CollectionView, plan: QueryPlan): Promise<QueryPlan> {
    const { series, order } = await view.catalog();
    if (series !== undefined)
      throw notPaged(
        "a time series",
        "its points have no unique _id, so filter by time ranges instead",
      );
    this.#view = view;
    this.#seal = await view.catalogs.tokenSeals?.current();
    this.#position = this.#token && positionOf(this.#scope, this.#token, this.#seal);
    this.#ties = this.#position?.ties ?? (await this.#chooseTies(plan, order));
    const after = this.#position?.key;
    if (this.#ties === "inserted") this.#plan = this.#inInsertionOrder(plan, order);
    else {
      this.#plan = { ...withTiesById(plan, this.#ties), page: { after } };
      if (after !== undefined && after.length !== this.#plan.sort.length) throw damagedToken();
    }
    return this.#plan;
  }

  /** Whether the document with this key follows the position. */
  follows(key: SortKey): boolean {
    const { page, sort } = this.#plan;
    return page?.after === undefined || compareSortKeys(key, page.after, sort) > 0;
  }

  /** Of the next matches, which come in their order, those that follow the position. */
  async dropEarlier(matches: readonly StoredDocument[]): Promise<readonly StoredDocument[]> {
    if (this.#hasPassed || this.#plan.page?.after === undefined) return matches;
    for (const [at, match] of matches.entries()) {
      this.#hasPassed = await this.#withKey(match, (key) => this.follows(key));
      if (this.#hasPassed) return matches.slice(at);
    }
    return [];
  }

  /** The token of a page that ends with this result. The query must still be open. @throws {KvsError} `QUERY_TOO_LARGE`. */
  async tokenAfter(document: StoredDocument): Promise<string> {
    const encode = (key: SortKey): string =>
      encodeToken(this.#scope, { ties: this.#ties, key }, this.#seal);
    if (this.#ties === "inserted") {
      const id = idOf(document);
      const fields = ReadFields.of(this.#plan, []);
      const test = fields && rowTestOf(this.#plan, fields);
      const row = await this.#view.rows.read(rowKeyOfId(this.#view.space, id)!, test);
      assert(row !== undefined, "a view keeps the documents that it has given");
      return encode([sequenceOf(row.value), id]);
    }
    try {
      return await this.#withKey(document, encode);
    } catch (error) {
      if (!isKvsError(error) || error.code !== "CODEC_TOO_LARGE") throw error;
      const message =
        `the sort values of the page's last document ${describeIdOf(document)} exceed the page token limit of ` +
        `${POSITION_BYTES_MAX} bytes; sort by shorter fields`;
      throw queryError("QUERY_TOO_LARGE", message);
    }
  }

  #withKey<T>(document: StoredDocument, use: (key: SortKey) => T): Soon<T> {
    const [{ names, sort }, turns] = [this.#plan, this.#turns];
    const means = { turns, decoding: this.#source.sortSpace.decoding };
    return withMembers(document, names, means, async (members) =>
      use(withScores(await sortKeySoon(members, sort, turns), sort, document)),
    );
  }

  /** Rules 2 and 4. */
  async #chooseTies(plan: QueryPlan, order: OrderIndex | undefined): Promise<Position["ties"]> {
    const { sort, indexSearch } = plan;
    const usual = sort.at(-1)?.direction ?? (this.#scope.natural < 0 ? -1 : 1);
    if (indexSearch !== undefined || isTotal(plan)) return usual;
    if (sort.length > 0) return (await this.#directionOfIndex(plan)) ?? usual;
    const read = order && (await this.#readOf(plan));
    return read && isScan(read) && read.index.space === order.space ? "inserted" : usual;
  }

  /** The direction in which an index gives the ids of ties. `undefined` if the query sorts its documents itself. */
  async #directionOfIndex(plan: QueryPlan): Promise<1 | -1 | undefined> {
    const read = await this.#readOf(plan);
    if (!read.isSorted) return undefined;
    const [along, against] = read.isReverse ? ([-1, 1] as const) : ([1, -1] as const);
    if (read.index.fields.at(-1)!.path.text === plan.sort.at(-1)!.path.text) return along;
    // A further field of this index may be a descending `_id`, or another index may have no further field.
    const { isSorted, tiedFields, isExact } = await this.#readOf(withTiesById(plan, against));
    return isSorted && tiedFields === undefined && (isExact || !read.isExact) ? against : along;
  }

  async #readOf(plan: QueryPlan): Promise<IndexPlan> {
    const planner = new Planner(
      this.#view.filteredBy(plan, ReadFields.of(plan, [])),
      plannedQuery(plan, "whole"),
      this.#turns,
    );
    return (await planner.choose(plan.hint)).plans[0]!;
  }

  #inInsertionOrder(plan: QueryPlan, order: OrderIndex | undefined): QueryPlan {
    const needsIndex =
      plan.indexSearch !== undefined || (plan.hint?.type ?? "natural") !== "natural";
    if (order === undefined || plan.sort.length > 0 || needsIndex) throw foreignToken();
    const hint = { type: "natural", direction: this.#scope.natural } as const;
    if (this.#position === undefined) return { ...plan, hint };
    const [number, id] = this.#position.key;
    const row = id === undefined ? undefined : rowKeyOfId(this.#view.space, id);
    if (row === undefined || !Number.isSafeInteger(number)) throw damagedToken();
    const fields = stringOf(orderEntry(order, number as number, row).key, SPACE_BYTES);
    return { ...plan, hint, page: { scanStart: { fields, isExcluded: true } } };
  }
}

/** Whether no two documents tie. Under a collation, even ids can. */
function isTotal({ sort, collation }: QueryPlan): boolean {
  return collation === undefined && sort.some(({ path }) => path.text === "_id");
}

/** Rule 1. */
function withTiesById(plan: QueryPlan, direction: 1 | -1): QueryPlan {
  if (isTotal(plan)) return plan;
  const sort = [...plan.sort, { path: ID_PATH, direction, breaksTies: true }];
  // A scan has the order of the ids, but only their index seeks.
  const isScanned = plan.sort.length === 0 && plan.hint?.type === "natural";
  const hint = isScanned ? ({ type: "name", name: ID_INDEX.name } as const) : plan.hint;
  return { ...plan, sort, hint, names: namesOf(plan.filter, sort) };
}

export function notPaged(what: string, advice: string): Error {
  return protocolError("BAD_OPTION", `${what} cannot be paged; ${advice}`);
}
