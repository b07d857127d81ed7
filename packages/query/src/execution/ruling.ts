/** Reads the rules of collections and runs their lookups, all at the moment of one view. */
import type { DocumentValue } from "@kvs/codec";
import { quote } from "@kvs/env/internal";
import {
  type Claims,
  checkCollectionName,
  notUnderRules,
  protocolError,
} from "@kvs/protocol/internal";
import type { CatalogEntry } from "../indexes/catalog.ts";
import { listKey, readListed } from "../indexes/space-list.ts";
import type { FilterNode } from "../language/filter/filter-node.ts";
import { lookupFilter } from "../language/rules/compiled-rules.ts";
import type { StoredDocument } from "../language/sort/sorted-runs.ts";
import type { Decoding } from "../language/stored-members.ts";
import { planOfFilter } from "../plans/query-plan.ts";
import { rowKeyOfId } from "../rows/document-id.ts";
import type { RowView } from "../rows/row-access.ts";
import { storedDocument } from "../rows/rows.ts";
import type { CollectionResolver } from "./collection-resolver.ts";
import { type SourceContext, pinned, sourceOf } from "./collection-source.ts";
import { type LookupQuery, LookupReader } from "./lookup-reader.ts";
import { QueryExecution } from "./query-execution.ts";
import { RuleBindings, type RuledQuery } from "./rule-bindings.ts";
import { RuledCollection, type RuledPlace } from "./ruled-collection.ts";

/** What one request of a ruled caller may reach. */
export interface Ruling {
  readonly collections: readonly RuledCollection[];
  /** The moment of a read, as `sharedView` gives it. Absent for a write, whose transaction is of one moment. */
  readonly view?: RowView | undefined;
}

/** `past` is a read of earlier versions. */
export type RuledUse = "read" | "write" | "past";

export class RuleReader {
  readonly #resolver: CollectionResolver;
  readonly #view: RowView;
  readonly #context: SourceContext;
  readonly #means: Decoding;
  readonly #nowMs: number;

  /**
   * @param view As `sharedView` gives it. A transaction conflicts with every change of what is read
   * through it. It must stay open while a resolved collection tests documents, for long lookups.
   * @param nowMs The value of `$$NOW`.
   */
  constructor(
    resolver: CollectionResolver,
    view: RowView,
    context: SourceContext,
    nowMs: number = resolver.rows.clock.wallMs(),
  ) {
    this.#nowMs = nowMs;
    this.#resolver = resolver;
    this.#view = view;
    this.#context = context;
    this.#means = { turns: resolver.rows.budget, decoding: resolver.rows.sortSpace.decoding };
  }

  /** An absent collection gets the same error as one without rules. @throws {KvsError} `FORBIDDEN`, `QUERY_BAD_NAME`. */
  async place(name: string): Promise<RuledPlace> {
    checkCollectionName(name);
    const space = await this.spaceOf(name);
    const catalog =
      space === undefined
        ? undefined
        : await this.#resolver.spaces.catalogs.seenBy(this.#view, space);
    if (catalog?.rules === undefined) throw withoutRules(name);
    const kind = unruledKind(catalog.entry);
    if (kind !== undefined) throw notUnderRules(kind);
    const defaults = [catalog.defaults, catalog.next?.defaults].filter(
      (each) => each !== undefined,
    );
    return { name, space: catalog.space, rules: catalog.rules, entry: catalog.entry, defaults };
  }

  /**
   * The result tests single documents. Queries need the result of `forQueries`.
   *
   * @throws {KvsError} as `place`; `QUERY_TOO_LARGE`.
   */
  async resolve(name: string, claims: Claims, use: RuledUse): Promise<RuledCollection> {
    const place = await this.place(name);
    if (use === "past" && !place.rules.hasPast) {
      const message = `the rules of ${quote(name)} do not allow "at" or "watch"; use a live query, or add past: true to the rules`;
      throw protocolError("FORBIDDEN", message, { details: { collection: name } });
    }
    const caller = { claims, nowMs: this.#nowMs };
    const bindings = new RuleBindings(place.rules, caller, this.#means);
    const needed = use === "write" ? use : "read";
    for (const lookup of place.rules.lookups[needed]) {
      const filter = lookupFilter(lookup, caller);
      if (filter === undefined) continue;
      const query = { from: lookup.from, filter, field: lookup.field };
      await bindings.addLookup(lookup.name, query, await this.#readerOf(query), needed);
    }
    return new RuledCollection(place, bindings, this.#means);
  }

  /**
   * The same collection, with a plan for the queries of one request.
   *
   * @param queriesOf Is called only if a lookup is long.
   * @param view Where the queries read, if that is not the view of the rules.
   * @throws {KvsError} `QUERY_TOO_LARGE`.
   */
  async forQueries(
    ruled: RuledCollection,
    queriesOf: () => Promise<readonly RuledQuery[]>,
    view: RowView = this.#view,
  ): Promise<RuledCollection> {
    const { name: collection, space, bindings } = ruled;
    if (!bindings.needsFilters) return ruled;
    const readById = async (id: DocumentValue): Promise<StoredDocument | undefined> => {
      const key = rowKeyOfId(space, id);
      const row = key && (await view.read(key));
      return key && row && storedDocument(key, row.value);
    };
    const bound = await bindings.forQueries({
      collection,
      queries: await queriesOf(),
      readById,
      findVisible: (filter) => this.#findVisible(ruled, filter, view),
    });
    return new RuledCollection(ruled, bindings, this.#means, bound);
  }

  async *#findVisible(
    ruled: RuledCollection,
    filter: FilterNode,
    view: RowView,
  ): AsyncGenerator<StoredDocument, void, undefined> {
    const all = sourceOf(this.#resolver, ruled.name, this.#context);
    const source = pinned(all, this.#resolver, ruled.space, view);
    for await (const documents of new QueryExecution(planOfFilter(filter), source).found())
      for (const document of documents) if (await ruled.shows(document)) yield document;
  }

  /**
   * `undefined` unless the name is that of an ordinary collection. A reserved space is not an empty
   * collection, in which a negated lookup would match everything. Only such a space is searched for a
   * document, and that makes a transaction conflict with its first one.
   */
  async spaceOf(name: string): Promise<number | undefined> {
    const listed = readListed(
      await this.#view.read(listKey(this.#resolver.database, "collection", name)),
    );
    if ((listed.isView ?? listed.isSeries) === true) return undefined;
    return (await this.#resolver.spaces.exists(listed, this.#view)) ? listed.space : undefined;
  }

  /** @returns `undefined` if the collection is missing. */
  async #readerOf(query: LookupQuery): Promise<LookupReader | undefined> {
    const space = await this.spaceOf(query.from);
    if (space === undefined) return undefined;
    const source = sourceOf(this.#resolver, query.from, this.#context);
    return new LookupReader(query, pinned(source, this.#resolver, space, this.#view), this.#means);
  }
}

/**
 * Names a collection that rules cannot guard. An insert into a capped one evicts the documents of others, and under a
 * collation `ada` would match `Ada`.
 */
export function unruledKind({ options = {} }: CatalogEntry): string | undefined {
  if (options.timeseries !== undefined) return "a time series";
  if (options.capped === true) return "a capped collection";
  return options.collation === undefined ? undefined : "a collection with a collation";
}

export function withoutRules(name: string): Error {
  const message =
    `collection ${quote(name)} does not exist or has no rules, so this caller cannot use it; ` +
    "check its name, or call setRules";
  return protocolError("FORBIDDEN", message, { details: { collection: name } });
}
