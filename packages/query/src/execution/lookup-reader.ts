/** Runs the lookups of rules, at the moment of one view. */
import { type DocumentValue, MemberNames, encodeValueKey, toHex } from "@kvs/codec/internal";
import type { DocumentPath, ValueQuestion } from "../language/document-path.ts";
import { compileFilter } from "../language/filter/compile-filter.ts";
import type { FilterNode, InTest } from "../language/filter/filter-node.ts";
import { queryError } from "../language/query-error.ts";
import { type Decoding, withMembers } from "../language/stored-members.ts";
import type { DocumentSource } from "../plans/collection-view.ts";
import { planOfFilter } from "../plans/query-plan.ts";
import { elementsAt } from "./distinct.ts";
import { QueryExecution } from "./query-execution.ts";

/** The values of a lookup become part of a query's filter, which is compiled for each request. */
const LOOKUP_VALUES_MAX = 1000;
const LOOKUP_BYTES_MAX: number = 128 << 10;

/** The values of `field` in the documents of the collection `from` that match `filter`. */
export interface LookupQuery {
  readonly from: string;
  readonly filter: FilterNode;
  readonly field: DocumentPath;
}

/** Reads one lookup of one caller. */
export class LookupReader {
  readonly #query: LookupQuery;
  readonly #source: DocumentSource;
  readonly #means: Decoding;
  /** The last result of `readAmong`. The documents of one write usually have the same team. */
  #last: { readonly key: string; readonly values: DocumentValue[] } | undefined;

  constructor(query: LookupQuery, source: DocumentSource, means: Decoding) {
    this.#query = query;
    this.#source = source;
    this.#means = means;
  }

  /** All values, or `undefined` if they exceed the limits. */
  async readAll(): Promise<DocumentValue[] | undefined> {
    const values = new LookupValues();
    return (await this.#collect(this.#query.filter, values)) ? values.sorted() : undefined;
  }

  /** The candidates that the lookup has, or `undefined` if even those exceed the limits. */
  async readAmong(candidates: readonly DocumentValue[]): Promise<DocumentValue[] | undefined> {
    const found = new LookupValues();
    const key = candidates.length === 1 ? toHex(encodeValueKey(candidates[0]!)) : undefined;
    if (key !== undefined && key === this.#last?.key) return this.#last.values;
    for (let at = 0; at < candidates.length; at += LOOKUP_VALUES_MAX) {
      const some = candidates.slice(at, at + LOOKUP_VALUES_MAX);
      const isWanted = compileFilter({ type: "element", test: anyOf(some) }) as ValueQuestion;
      if (!(await this.#collect(this.queryAmong(some).filter, found, isWanted))) return undefined;
      await this.#means.turns.wait();
    }
    const values = found.sorted();
    if (key !== undefined) this.#last = { key, values };
    return values;
  }

  /** The same query, for only the documents that have one of the candidates. */
  queryAmong(candidates: readonly DocumentValue[]): LookupQuery {
    const { filter, field } = this.#query;
    const among: FilterNode = { type: "field", path: field.text, test: anyOf(candidates) };
    return { ...this.#query, filter: { type: "and", filters: [filter, among] } };
  }

  /** @returns False as soon as the values exceed the limits. */
  async #collect(
    filter: FilterNode,
    values: LookupValues,
    isWanted: ValueQuestion = () => true,
  ): Promise<boolean> {
    const { field } = this.#query;
    const names = new MemberNames(new Set(field.names.slice(0, 1)), new Set(field.names));
    const add = (members: DocumentValue): void =>
      values.add(elementsAt(members, field.names, 0).filter((value) => isWanted(value)));
    const execution = new QueryExecution(planOfFilter(filter), this.#source);
    for await (const documents of execution.found({ paths: [field.text] })) {
      for (const document of documents) {
        await (withMembers(document, names, this.#means, add) ?? this.#means.turns.wait());
        if (values.isTooLong) return false;
      }
    }
    return true;
  }
}

/** Gathers the distinct values of one lookup, up to the limits. */
class LookupValues {
  isTooLong = false;
  readonly #values = new Map<string, DocumentValue>();
  #bytes = 0;

  add(values: readonly DocumentValue[]): void {
    this.isTooLong ||= values.length > LOOKUP_VALUES_MAX;
    for (const value of values) {
      if (this.isTooLong) return;
      const bytes = encodeValueKey(value);
      const key = toHex(bytes.subarray(0, LOOKUP_BYTES_MAX));
      if (!this.#values.has(key)) this.#bytes += bytes.length;
      this.#values.set(key, value);
      this.isTooLong = this.#values.size > LOOKUP_VALUES_MAX || this.#bytes > LOOKUP_BYTES_MAX;
    }
  }

  /** Each value once. Callers with the same values get equal filters. */
  sorted(): DocumentValue[] {
    return [...this.#values.keys()].toSorted().map((key) => this.#values.get(key)!);
  }
}

export function anyOf(values: readonly DocumentValue[]): InTest {
  return { type: "in", values, expressions: [] };
}

/** @param name The lookup, with its `$$`. */
export function lookupTooLongError(name: string, advice: string): Error {
  const message =
    `the lookup ${name} returns more than ${LOOKUP_VALUES_MAX} values or ${LOOKUP_BYTES_MAX} bytes for ` +
    `this caller; ${advice}`;
  return queryError("QUERY_TOO_LARGE", message);
}
