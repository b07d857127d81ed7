/** Reads the rules of collections and runs their lookups, all at the moment of one view. */
import { type DocumentValue, MemberNames, encodeValueKey, toHex } from "@kvs/codec";
import { quote } from "@kvs/env";
import { type Claims, checkCollectionName, notUnderRules, protocolError } from "@kvs/protocol";
import type { CatalogEntry } from "../indexes/catalog.ts";
import { listKey, readListed } from "../indexes/space-list.ts";
import { queryError } from "../language/query-error.ts";
import { type Lookup, bindingOf, lookupFilter } from "../language/rules/compiled-rules.ts";
import { type Decoding, withMembers } from "../language/stored-members.ts";
import { planOfFilter } from "../plans/query-plan.ts";
import type { RowView } from "../rows/row-access.ts";
import type { CollectionResolver } from "./collection-resolver.ts";
import { type SourceContext, pinned, sourceOf } from "./collection-source.ts";
import { elementsAt } from "./queries.ts";
import { QueryExecution } from "./query-execution.ts";
import { RuledCollection, type RuledPlace } from "./ruled-collection.ts";

const LOOKUP_VALUES_MAX = 1000;
const LOOKUP_BYTES_MAX: number = 128 << 10;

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

  /** @param view As `sharedView` gives it. A transaction conflicts with every change of what is read through it. */
  constructor(resolver: CollectionResolver, view: RowView, context: SourceContext) {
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
    return { name, space: catalog.space, rules: catalog.rules };
  }

  /** @throws {KvsError} as `place`; `QUERY_TOO_LARGE`. */
  async resolve(name: string, claims: Claims, use: RuledUse): Promise<RuledCollection> {
    const place = await this.place(name);
    if (use === "past" && !place.rules.hasPast) {
      const message = `the rules of ${quote(name)} do not allow at and watch; use a live query, or add past: true to the rules`;
      throw protocolError("FORBIDDEN", message, { details: { collection: name } });
    }
    const lookups = new Map<string, DocumentValue>();
    for (const lookup of place.rules.lookups[use === "write" ? use : "read"]) {
      const values = await this.#look(lookup, claims);
      if (values !== undefined) lookups.set(lookup.name, values);
    }
    return new RuledCollection(place, bindingOf(claims, lookups), this.#means);
  }

  /** `undefined` unless the name is that of an ordinary collection. */
  async spaceOf(name: string): Promise<number | undefined> {
    const listed = readListed(
      await this.#view.read(listKey(this.#resolver.database, "collection", name)),
    );
    return (listed.isDropped ?? listed.isView ?? listed.isSeries) === true
      ? undefined
      : listed.space;
  }

  /** @returns `undefined` if a claim or the collection is missing. */
  async #look(lookup: Lookup, claims: Claims): Promise<DocumentValue[] | undefined> {
    const { from, field } = lookup;
    const [filter, space] = [lookupFilter(lookup, claims), await this.spaceOf(from)];
    if (filter === undefined || space === undefined) return undefined;
    const source = pinned(
      sourceOf(this.#resolver, from, this.#context),
      this.#resolver,
      space,
      this.#view,
    );
    const [values, names] = [
      new LookupValues(lookup),
      new MemberNames(new Set(field.names.slice(0, 1)), new Set(field.names)),
    ];
    for await (const documents of new QueryExecution(planOfFilter(filter), source, false).found({
      paths: [field.text],
    })) {
      for (const document of documents) {
        const adding = withMembers(document, names, this.#means, (members) => values.add(members));
        await (adding ?? this.#means.turns.wait());
      }
    }
    return values.sorted();
  }
}

/** Gathers the values of one lookup from its documents. */
class LookupValues {
  readonly #lookup: Lookup;
  readonly #values = new Map<string, DocumentValue>();
  #bytes = 0;

  constructor(lookup: Lookup) {
    this.#lookup = lookup;
  }

  /** @throws {KvsError} `QUERY_TOO_LARGE`. */
  add(document: DocumentValue): void {
    const values = elementsAt(document, this.#lookup.field.names, 0);
    if (values.length > LOOKUP_VALUES_MAX) throw this.#tooLarge();
    for (const value of values) {
      const bytes = encodeValueKey(value);
      const key = toHex(bytes.subarray(0, LOOKUP_BYTES_MAX));
      if (!this.#values.has(key)) this.#bytes += bytes.length;
      this.#values.set(key, value);
      if (this.#values.size > LOOKUP_VALUES_MAX || this.#bytes > LOOKUP_BYTES_MAX)
        throw this.#tooLarge();
    }
  }

  #tooLarge(): Error {
    const message = `the lookup ${this.#lookup.name} has more than ${LOOKUP_VALUES_MAX} values or ${LOOKUP_BYTES_MAX} bytes for this caller; look up groups in place of single documents`;
    return queryError("QUERY_TOO_LARGE", message);
  }

  /** Each value once. Callers with the same values get equal filters. */
  sorted(): DocumentValue[] {
    return [...this.#values.keys()].toSorted().map((key) => this.#values.get(key)!);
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
  const message = `no collection ${quote(name)} has rules, so it is closed to this caller; check its name, or call setRules`;
  return protocolError("FORBIDDEN", message, { details: { collection: name } });
}
