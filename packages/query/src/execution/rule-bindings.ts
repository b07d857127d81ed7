/**
 * The values of the variables in a collection's rules, for one caller at one moment.
 *
 * A lookup is usually read whole. Other users can make it long, for example by adding the caller
 * to many teams, so a long lookup must not lock the caller out. It is asked only about candidates:
 *
 * 1. For a single document, the candidates are the document's own values. The verdict is exact.
 * 2. For a query, they are the values that its filter names, or those of the documents whose `_id`
 *    it names. The bound rule then shows no document that the whole list would hide, whatever the
 *    candidates are.
 * 3. A query fails if it names no candidates, unless its filter satisfies the rule without them.
 * 4. A document can have further values in an array. If the caller may read it and the bound rule
 *    would miss it, its values become candidates too. If that is not enough, the query fails.
 *    Hidden documents change neither the candidates nor the outcome.
 */
import type { DocumentValue } from "@kvs/codec";
import { quote } from "@kvs/env/internal";
import { parsePath } from "../language/document-path.ts";
import type { FilterNode, InTest } from "../language/filter/filter-node.ts";
import { type Caller, type CompiledRules, bindingOf } from "../language/rules/compiled-rules.ts";
import {
  type LookupUse,
  namedValues,
  satisfiesRule,
  valuesAlong,
} from "../language/rules/lookup-uses.ts";
import { type Binding, arraysAlong, joined, usable } from "../language/rules/rule-filter.ts";
import type { StoredDocument } from "../language/sort/sorted-runs.ts";
import { type Decoding, withMembers } from "../language/stored-members.ts";
import { type LookupQuery, type LookupReader, anyOf, lookupTooLongError } from "./lookup-reader.ts";

/** The documents of one request whose values may become candidates under rule 4. */
const MISSED_DOCUMENTS_MAX = 1000;

export interface RuledQuery {
  readonly filter: FilterNode;
  /** Whether an earlier operation of the request may change the documents whose `_id` it names. */
  readonly hasUnstableIds?: boolean;
}

/** The queries that one request runs on a ruled collection. */
export interface RuledQueries {
  readonly collection: string;
  readonly queries: readonly RuledQuery[];
  /** Reads a document of the collection, whether or not the caller may see it. */
  readonly readById: (id: DocumentValue) => Promise<StoredDocument | undefined>;
  /** Finds the documents that match a filter and that the caller may read. */
  readonly findVisible: (filter: FilterNode) => AsyncIterable<StoredDocument>;
}

/** A binding of the rule `read`. */
export interface QueryBinding {
  readonly binding: Binding;
  /** The binding stays the same as long as the results of these queries do. */
  readonly dependencies: readonly LookupQuery[];
}

interface LongLookup {
  readonly name: string;
  readonly reader: LookupReader;
  /** Its uses by the rule `read`, and by all rules that the request needs. */
  readonly readUses: readonly LookupUse[];
  readonly uses: readonly LookupUse[];
}

interface FieldIn {
  readonly type: "field";
  readonly path: string;
  readonly test: InTest;
}

/** What a query names for one path at which a rule uses a long lookup. */
interface Naming {
  readonly lookup: LongLookup;
  readonly path: string;
  readonly query: RuledQuery;
  /** Matches at least what the query does. It is `undefined` if the query names nothing. */
  readonly scope: FieldIn | undefined;
  readonly candidates: readonly DocumentValue[];
  readonly dependency?: LookupQuery;
}

export class RuleBindings {
  /** Has the claims, the time and the short lookups. Long lookups are unknown in it. */
  readonly common: Binding;
  readonly #rules: CompiledRules;
  readonly #caller: Caller;
  readonly #means: Decoding;
  readonly #values = new Map<string, DocumentValue>();
  readonly #long: LongLookup[] = [];
  readonly #dependencies: LookupQuery[] = [];

  constructor(rules: CompiledRules, caller: Caller, means: Decoding) {
    this.#rules = rules;
    this.#caller = caller;
    this.#means = means;
    this.common = bindingOf(caller, this.#values);
  }

  /** Whether the rule `read` depends on the filters of a request. */
  get needsFilters(): boolean {
    return this.#long.some(({ readUses }) => readUses.length > 0);
  }

  /** The binding for every query, unless `needsFilters` is true. */
  get forAnyQuery(): QueryBinding {
    return { binding: this.common, dependencies: this.#dependencies };
  }

  /**
   * Reads a lookup. All lookups are added before the first binding is used.
   *
   * @param reader `undefined` if the lookup's collection is missing.
   * @throws {KvsError} `QUERY_TOO_LARGE` if the lookup is long and a rule needs all of it.
   */
  async addLookup(
    name: string,
    query: LookupQuery,
    reader: LookupReader | undefined,
    use: "read" | "write",
  ): Promise<void> {
    const values = await reader?.readAll();
    if (reader === undefined || values !== undefined) {
      if (values !== undefined) this.#values.set(name, values);
      this.#dependencies.push(query);
      return;
    }
    const uses = this.#rules.usesOf(name, use);
    if (uses.some(({ type }) => type === "whole"))
      throw lookupTooLongError(
        name,
        'a rule can use such a large lookup only to test whether it contains a value, as in { "$$user.org": { ' +
          `$in: "${name}" } }`,
      );
    this.#long.push({ name, reader, uses, readUses: this.#rules.usesOf(name, "read") });
  }

  /** Rule 1. Returns `common` itself if no lookup is long. @throws {KvsError} `QUERY_TOO_LARGE`. */
  async forDocuments(documents: readonly (StoredDocument | undefined)[]): Promise<Binding> {
    if (this.#long.length === 0) return this.common;
    const values = new Map(this.#values);
    for (const lookup of this.#long) {
      const lists = [this.#fixedCandidates(lookup.uses)];
      for (const document of documents)
        lists.push(await this.#candidatesIn(document, pathsOf(lookup.uses)));
      values.set(lookup.name, await membersAmong(lookup, distinct(lists.flat())));
    }
    return bindingOf(this.#caller, values);
  }

  /** Rules 2 to 4. @throws {KvsError} `QUERY_TOO_LARGE`. */
  async forQueries(request: RuledQueries): Promise<QueryBinding> {
    const namings: Naming[] = [];
    for (const lookup of this.#long)
      for (const path of pathsOf(lookup.readUses))
        for (const query of request.queries)
          namings.push(await this.#namingOf({ lookup, path, query }, request));
    const bound = await this.#bind(namings);
    const doubtful = this.#unsatisfied(namings, bound.binding);
    const open = doubtful.find(({ scope }) => scope === undefined);
    if (open !== undefined) throw unnamedError(open, request.collection);
    if (doubtful.length === 0) return bound;

    const further: Naming[] = [];
    const paths = new Map(doubtful.map((each) => [each.lookup.name + each.path, each]));
    let count = 0;
    for await (const document of request.findVisible(this.#missedBy(bound.binding, doubtful))) {
      if (++count > MISSED_DOCUMENTS_MAX) throw arrayError(doubtful[0]!, request.collection);
      for (const each of paths.values())
        further.push({ ...each, candidates: await this.#candidatesIn(document, [each.path]) });
    }
    if (count === 0) return bound;
    const widened = await this.#bind([...namings, ...further]);
    for await (const _ of request.findVisible(this.#missedBy(widened.binding, doubtful)))
      throw arrayError(doubtful[0]!, request.collection);
    return widened;
  }

  /** Rule 2. */
  async #namingOf(
    place: Pick<Naming, "lookup" | "path" | "query">,
    { collection, readById }: RuledQueries,
  ): Promise<Naming> {
    const { path, query } = place;
    await this.#means.turns.wait();
    const named = namedValues(query.filter, path);
    if (named !== undefined)
      return { ...place, scope: fieldIn(path, named), candidates: valuesAlong(named, []) };
    const ids = query.hasUnstableIds === true ? undefined : namedValues(query.filter, "_id");
    if (ids === undefined) return { ...place, scope: undefined, candidates: [] };
    const lists = [];
    for (const id of ids) lists.push(await this.#candidatesIn(await readById(id), [path]));
    const scope = fieldIn("_id", ids);
    const dependency = { from: collection, filter: scope, field: parsePath(path, "read") };
    return { ...place, scope, candidates: lists.flat(), dependency };
  }

  async #bind(namings: readonly Naming[]): Promise<QueryBinding> {
    const values = new Map(this.#values);
    const candidates = new Map<string, readonly DocumentValue[]>();
    const dependencies = [
      ...this.#dependencies,
      ...namings.flatMap(({ dependency }) => dependency ?? []),
    ];
    for (const lookup of this.#long.filter(({ readUses }) => readUses.length > 0)) {
      const named = namings.flatMap((each) => (each.lookup === lookup ? each.candidates : []));
      const asked = distinct([...this.#fixedCandidates(lookup.readUses), ...named]);
      candidates.set(lookup.name, asked);
      values.set(lookup.name, await membersAmong(lookup, asked));
      if (asked.length > 0) dependencies.push(lookup.reader.queryAmong(asked));
    }
    return { binding: { ...bindingOf(this.#caller, values), candidates }, dependencies };
  }

  /** Leaves out the queries whose matches all satisfy the clauses that use their lookup. */
  #unsatisfied(namings: readonly Naming[], binding: Binding): Naming[] {
    const rules = new Map(
      this.#long.map((lookup) => [lookup, this.#rules.readFilter(binding, lookup.name)]),
    );
    return namings.filter(({ lookup, query }) => !satisfiesRule(query.filter, rules.get(lookup)!));
  }

  /** Rule 4. Matches the documents with arrays that the queries may ask for, and that a binding hides. */
  #missedBy(binding: Binding, namings: readonly Naming[]): FilterNode {
    const arrays = [...new Set(namings.map(({ path }) => path))].flatMap(arraysAlong);
    const scopes = namings.map(({ scope }) => scope!);
    const hidden: FilterNode = { type: "not", filter: this.#rules.readFilter(binding) };
    return joined("and", [joined("or", mergedByPath(scopes)), joined("or", arrays), hidden]);
  }

  async #candidatesIn(
    document: StoredDocument | undefined,
    paths: readonly string[],
  ): Promise<DocumentValue[]> {
    await this.#means.turns.wait();
    if (document === undefined) return [];
    return withMembers(document, this.#rules.names, this.#means, (members) =>
      paths.flatMap((path) => valuesAlong(members, path.split("."))),
    );
  }

  #fixedCandidates(uses: readonly LookupUse[]): readonly DocumentValue[] {
    return uses.flatMap((use) => (use.type === "values" ? use.valuesFor(this.common) : []));
  }
}

async function membersAmong(
  { name, reader }: LongLookup,
  candidates: readonly DocumentValue[],
): Promise<DocumentValue[]> {
  const members = await reader.readAmong(candidates);
  if (members !== undefined) return members;
  throw lookupTooLongError(name, "use fewer of the lookup's values in each request");
}

/** Leaves out repeated strings and numbers, and the values that no lookup can supply. */
function distinct(values: readonly DocumentValue[]): DocumentValue[] {
  return [...new Set(values)].filter((value) => usable(value) !== undefined);
}

function pathsOf(uses: readonly LookupUse[]): string[] {
  return [...new Set(uses.flatMap((use) => (use.type === "field" ? use.path : [])))];
}

function fieldIn(path: string, values: readonly DocumentValue[]): FieldIn {
  return { type: "field", path, test: anyOf(values) };
}

/** One `$in` for each path, because a request can have 100,000 queries. */
function mergedByPath(scopes: readonly FieldIn[]): FieldIn[] {
  return [...new Set(scopes.map(({ path }) => path))].map((path) =>
    fieldIn(
      path,
      scopes.flatMap((scope) => (scope.path === path ? scope.test.values : [])),
    ),
  );
}

function unnamedError({ lookup, path, query }: Naming, collection: string): Error {
  const names =
    query.hasUnstableIds === true
      ? `${quote(path)} or a single "_id", because the request follows another write`
      : `${quote(path)} or "_id", by equality or with $in`;
  return lookupTooLongError(
    lookup.name,
    `the filter on ${quote(collection)} must specify ${names}`,
  );
}

function arrayError({ lookup, path }: Naming, collection: string): Error {
  const advice =
    `the query on ${quote(collection)} would miss documents that have an array in ${quote(path)}; ` +
    "read them by _id";
  return lookupTooLongError(lookup.name, advice);
}
