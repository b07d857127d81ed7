/**
 * Finds the live queries or feeds of one collection that a written document can affect, without a look at the others:
 *
 * - those that hold the document, which may leave them;
 * - those with an equality or an `$in` that the document satisfies, also in each branch of an `$or`;
 * - those without such a condition.
 */
import {
  type DocumentValue,
  MemberNames,
  MemberWalk,
  type Turns,
  bsonTypeOf,
  encodeValueKey,
} from "@kvs/codec/internal";
import { FreshMap, type Steps, finish } from "@kvs/env/internal";
import { elementsAt } from "../../execution/distinct.ts";
import { indexOfName, parsePath } from "../../language/document-path.ts";
import { type FilterNode } from "../../language/filter/filter-node.ts";
import { type StoredDocument, headOf } from "../../language/sort/sorted-runs.ts";
import { type QueryPlan } from "../../plans/query-plan.ts";

/** A longer member is not decoded, which would need a share of memory. All queries on its path count as affected instead. */
const MEMBER_BYTES_MAX: number = 32 << 10;
/** The search for a member looks at the clock after so many values, and at its end if it has passed so many bytes. */
const SLICE_VALUES = 1024;
const SLICE_BYTES: number = 32 << 10;

/** A longer `$in` is tested for each document. */
const VALUES_MAX = 1024;
/** So is a longer `$or`: each of its paths would cost a walk through each written document. */
const BRANCHES_MAX = 16;
/** Bytes that become characters in one call, whose arguments lie on the stack. */
const TEXT_SLICE_BYTES = 4096;

/** The queries that ask for values at one path. */
interface PathQueries<Q> {
  readonly names: readonly string[];
  readonly members: MemberNames;
  readonly byValue: Map<string, Set<Q>>;
}

/** A condition that only documents with one of these values at the path satisfy. */
interface Equality {
  readonly path: string;
  readonly values: readonly string[];
}

/** What the dispatch needs to know of a query. */
export type DispatchedPlan = Pick<QueryPlan, "filter" | "collation">;

export class QueryDispatch<Q> {
  readonly #holders = new FreshMap<string, Q[]>();
  readonly #paths = new Map<string, PathQueries<Q>>();
  readonly #equalities = new Map<Q, readonly Equality[]>();
  readonly #others = new Set<Q>();

  add(query: Q, { filter, collation }: DispatchedPlan): void {
    const equalities = this.#equalitiesOf(filter, collation !== undefined);
    if (equalities === undefined) {
      this.#others.add(query);
      return;
    }
    this.#equalities.set(query, equalities);
    for (const { path, values } of equalities) {
      const { byValue } = this.#paths.get(path) ?? this.#addPath(path);
      for (const value of values)
        byValue.set(value, (byValue.get(value) ?? new Set<Q>()).add(query));
    }
  }

  delete(query: Q): void {
    this.#others.delete(query);
    // Two branches may name the same path and value, which the first has then removed.
    for (const { path, values } of this.#equalities.get(query) ?? []) {
      const byValue = this.#paths.get(path)?.byValue;
      for (const value of values) {
        const queries = byValue?.get(value);
        queries?.delete(query);
        if (queries?.size === 0) byValue!.delete(value);
      }
      if (byValue?.size === 0) this.#paths.delete(path);
    }
    this.#equalities.delete(query);
  }

  /**
   * Equalities of which each match satisfies at least one. Of several conditions that all have to hold, it takes the one that
   * the fewest queries share: `user: 7` rather than `isOpen: true`.
   */
  #equalitiesOf(filter: FilterNode, isCollated: boolean): readonly Equality[] | undefined {
    if (filter.type !== "and" && filter.type !== "or") {
      const equality = equalityOf(filter, isCollated);
      return equality && [equality];
    }
    const parts = filter.filters
      .map((each) => this.#equalitiesOf(each, isCollated))
      .filter((part) => part !== undefined);
    if (filter.type === "and")
      return parts.toSorted((left, right) => this.#sharers(left) - this.#sharers(right))[0];
    const all = parts.flat();
    return parts.length === filter.filters.length && all.length <= BRANCHES_MAX ? all : undefined;
  }

  #sharers(equalities: readonly Equality[]): number {
    let count = 0;
    for (const { path, values } of equalities)
      for (const value of values) count += this.#paths.get(path)?.byValue.get(value)?.size ?? 0;
    return count;
  }

  addHolder(query: Q, key: string): void {
    const holders = this.#holders.get(key);
    if (holders === undefined) this.#holders.set(key, [query]);
    else holders.push(query);
  }

  deleteHolder(query: Q, key: string): void {
    const holders = this.#holders.get(key)!;
    if (holders.length === 1) this.#holders.delete(key);
    else holders.splice(holders.indexOf(query), 1);
  }

  /**
   * Calls `found` for each query that the document may affect, perhaps more than once.
   *
   * @param document `undefined` if it is deleted.
   * @returns A promise only if a large document has outlasted the turn.
   */
  find(
    key: string,
    document: StoredDocument | undefined,
    turns: Turns,
    found: (query: Q) => void,
  ): Promise<void> | undefined {
    this.#holders.get(key)?.forEach(found);
    if (document === undefined) return undefined;
    if (this.#others.size > 0) this.#others.forEach(found);
    return this.#paths.size === 0 ? undefined : finish(this.#findByValues(document, turns, found));
  }

  *#findByValues(
    document: StoredDocument,
    turns: Turns,
    found: (query: Q) => void,
  ): Steps<undefined> {
    for (const path of this.#paths.values()) {
      const walk = new MemberWalk(document.data, path.members);
      let step: ReturnType<MemberWalk["find"]>;
      while ((step = walk.find(SLICE_VALUES)) === "more") yield turns.wait();
      if (step === "end") findAt(path, headOf(document), found);
      else if (walk.to - walk.from <= MEMBER_BYTES_MAX)
        findAt(path, { [walk.name()]: walk.exactValue() }, found);
      else for (const queries of path.byValue.values()) queries.forEach(found);
      if (walk.to > SLICE_BYTES) yield turns.wait();
    }
  }

  #addPath(path: string): PathQueries<Q> {
    const { names } = parsePath(path);
    const members = new MemberNames(new Set(names.slice(0, 1)), new Set(names.slice(1)));
    const queries = { names, members, byValue: new Map<string, Set<Q>>() };
    this.#paths.set(path, queries);
    return queries;
  }
}

function findAt<Q>(path: PathQueries<Q>, members: DocumentValue, found: (query: Q) => void): void {
  for (const value of elementsAt(members, path.names, 0))
    if (isScalar(value)) path.byValue.get(nameOf(value))?.forEach(found);
}

/** Null also equals a missing field, and a number within a path is both a name and an index: such conditions are left out. */
function equalityOf(condition: FilterNode, isCollated: boolean): Equality | undefined {
  if (condition.type !== "field") return undefined;
  const { path, test } = condition;
  let values: readonly DocumentValue[] = [];
  if (test.type === "compare" && test.operator === "$eq") values = [test.value];
  else if (test.type === "in" && test.expressions.length === 0) values = test.values;
  const isPlain =
    values.length > 0 &&
    values.length <= VALUES_MAX &&
    values.every((value) => isScalar(value) && !(isCollated && typeof value === "string")) &&
    parsePath(path).names.every((name) => indexOfName(name) < 0);
  return isPlain ? { path, values: [...new Set(values.map(nameOf))] } : undefined;
}

function isScalar(value: DocumentValue): boolean {
  if (typeof value !== "object") return true;
  const type = bsonTypeOf(value);
  return type !== "null" && type !== "object" && type !== "array" && type !== "regex";
}

/** Equal values have the same name, numbers whatever their width. Two values that share a name only cost a test. */
function nameOf(value: DocumentValue): string {
  return typeof value === "string" ? value : textOfBytes(encodeValueKey(value));
}

/** A text with one character for each byte. Such texts have the order of their bytes. */
export function textOfBytes(bytes: Uint8Array): string {
  if (bytes.length <= TEXT_SLICE_BYTES)
    return String.fromCharCode.apply(undefined, bytes as unknown as number[]);
  let text = "";
  for (let at = 0; at < bytes.length; at += TEXT_SLICE_BYTES)
    text += textOfBytes(bytes.subarray(at, at + TEXT_SLICE_BYTES));
  return text;
}
