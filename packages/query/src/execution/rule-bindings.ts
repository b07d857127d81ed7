/**
 * The values of the variables in a collection's rules, for one caller at one moment.
 *
 * A lookup is usually read whole. Other users can make it long, for example by adding the caller
 * to many teams, so a long lookup must not lock the caller out. It is asked only about candidates:
 *
 * 1. For a single document, the candidates are the document's own values. The verdict is exact.
 * 2. For a query, they are the values that its filter names, or those of the documents whose `_id`
 *    it names. The bound rule then shows no document that the whole list would hide, whatever the
 *    candidates are. It can miss a document that has further values in an array.
 * 3. A query fails if it names no candidates, unless its filter satisfies the rule without them.
 */
import type { DocumentValue } from "@kvs/codec";
import { quote } from "@kvs/env";
import { parsePath } from "../language/document-path.ts";
import type { FilterNode } from "../language/filter/filter-node.ts";
import { type Caller, type CompiledRules, bindingOf } from "../language/rules/compiled-rules.ts";
import {
  type LookupUse,
  namedValues,
  satisfiesRule,
  valuesAlong,
} from "../language/rules/lookup-uses.ts";
import { type Binding, usable } from "../language/rules/rule-filter.ts";
import type { StoredDocument } from "../language/sort/sorted-runs.ts";
import { type Decoding, withMembers } from "../language/stored-members.ts";
import { type LookupQuery, type LookupReader, lookupTooLongError } from "./lookup-reader.ts";

/** The queries that one request runs on a ruled collection. */
export interface RuledQueries {
  readonly collection: string;
  readonly filters: readonly FilterNode[];
  /** Reads a document of the collection, whether or not the caller may see it. */
  readonly readById: (id: DocumentValue) => Promise<StoredDocument | undefined>;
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
      throw lookupTooLongError(name, "a rule must only ask whether it includes a value");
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
      values.set(lookup.name, await membersAmong(lookup, lists.flat()));
    }
    return bindingOf(this.#caller, values);
  }

  /** Rules 2 and 3. @throws {KvsError} `QUERY_TOO_LARGE`. */
  async forQueries(queries: RuledQueries): Promise<QueryBinding> {
    const values = new Map(this.#values);
    const candidates = new Map<string, readonly DocumentValue[]>();
    const dependencies = [...this.#dependencies];
    const open: { filter: FilterNode; name: string; path: string }[] = [];
    for (const lookup of this.#long.filter(({ readUses }) => readUses.length > 0)) {
      const { name, reader, readUses } = lookup;
      const lists = [this.#fixedCandidates(readUses)];
      for (const path of pathsOf(readUses)) {
        for (const filter of queries.filters) {
          const named = await this.#candidatesOf(filter, path, queries, dependencies);
          if (named === undefined) open.push({ filter, name, path });
          else lists.push(named);
        }
      }
      const asked = distinct(lists.flat());
      candidates.set(name, asked);
      values.set(name, await membersAmong(lookup, asked));
      if (asked.length > 0) dependencies.push(reader.queryAmong(asked));
    }
    const binding = { ...bindingOf(this.#caller, values), candidates };
    const rule = this.#rules.readFilter(binding);
    const failing = open.find(({ filter }) => !satisfiesRule(filter, rule));
    if (failing === undefined) return { binding, dependencies };
    const advice = `the filter on ${quote(queries.collection)} must name its ${quote(failing.path)} or "_id", by equality or with $in`;
    throw lookupTooLongError(failing.name, advice);
  }

  /** Rule 2. Adds to `dependencies` if it reads documents. */
  async #candidatesOf(
    filter: FilterNode,
    path: string,
    { collection, readById }: RuledQueries,
    dependencies: LookupQuery[],
  ): Promise<DocumentValue[] | undefined> {
    await this.#means.turns.wait();
    const named = namedValues(filter, path);
    if (named !== undefined) return valuesAlong(named, []);
    const ids = namedValues(filter, "_id");
    if (ids === undefined) return undefined;
    const lists = [];
    for (const id of ids) lists.push(await this.#candidatesIn(await readById(id), [path]));
    dependencies.push({
      from: collection,
      filter: { type: "field", path: "_id", test: { type: "in", values: ids, expressions: [] } },
      field: parsePath(path, "read"),
    });
    return lists.flat();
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
  const members = await reader.readAmong(distinct(candidates));
  if (members !== undefined) return members;
  throw lookupTooLongError(name, "a request must name fewer of them");
}

/** Leaves out repeated strings and numbers, and the values that no lookup can supply. */
function distinct(values: readonly DocumentValue[]): DocumentValue[] {
  return [...new Set(values)].filter((value) => usable(value) !== undefined);
}

function pathsOf(uses: readonly LookupUse[]): string[] {
  return [...new Set(uses.flatMap((use) => (use.type === "field" ? use.path : [])))];
}
