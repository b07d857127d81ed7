/**
 * Replaces each `eachField` of a query by the sum of its copies for the fields in which it finds a term. Documents choose
 * the names of those fields, so a field that lacks the terms must count toward no limit, and must cost next to nothing.
 */
import type { Turns } from "@kvs/codec/internal";
import { indexError } from "../postings/index-error.ts";
import type { Dictionary } from "./dictionary.ts";
import { clausesOf, inField, withClauses } from "./matches.ts";
import type { EachFieldQuery, LeafQuery, Query } from "./query.ts";
import { type TermSet, soughtTermsOf } from "./term-sets.ts";

/** The most leaves of all copies in one query. A document can have 1,000 fields, and each may have the same words. */
const COPIED_LEAVES_MAX = 16_384;

interface Copies {
  readonly sum: Query;
  readonly leafCount: number;
}

/** It expands each clause once, so the leaves of the copies keep their identity from one plan to the next. */
export class FieldExpansion {
  readonly #dictionary: Dictionary;
  readonly #turns: Turns;
  readonly #occurs: (leaf: LeafQuery) => Promise<boolean>;
  readonly #copies = new WeakMap<Query, Copies>();

  /** @param occurs Tells whether a document has one of the terms of a leaf. */
  constructor(dictionary: Dictionary, turns: Turns, occurs: (leaf: LeafQuery) => Promise<boolean>) {
    this.#dictionary = dictionary;
    this.#turns = turns;
    this.#occurs = occurs;
  }

  /** @throws {KvsError} `SEARCH_TOO_MANY_CLAUSES`. */
  async expand(root: Query): Promise<Query> {
    const clauses = partsOf(root).filter((part) => part.type === "eachField");
    if (clauses.length === 0) return root;
    const names = new Map<string, readonly string[]>();
    const fresh = clauses.filter((clause) => !this.#copies.has(clause));
    for (const [prefix, group] of Map.groupBy(fresh, (clause) => clause.prefix))
      names.set(prefix, await this.#candidateFields(prefix, group));
    let leafCount = 0;
    for (const clause of clauses) {
      const copies =
        this.#copies.get(clause) ?? (await this.#copiesOf(clause, names.get(clause.prefix)!));
      this.#copies.set(clause, copies);
      checkLeafCount((leafCount += copies.leafCount));
    }
    const replace = (query: Query): Query =>
      this.#copies.get(query)?.sum ?? withClauses(query, replace);
    return replace(root);
  }

  /** The fields in which one of these clauses may find a term, in order. The clauses share one pass over the dictionary. */
  async #candidateFields(prefix: string, clauses: readonly Query[]): Promise<string[]> {
    const sets: TermSet[] = [];
    for (const leaf of clauses.flatMap(partsOf).filter((part) => "field" in part)) {
      if (leaf.type === "exists" || leaf.field !== prefix)
        return Array.fromAsync(this.#dictionary.fieldNames(prefix));
      sets.push(soughtTermsOf(leaf));
    }
    return this.#dictionary.fieldsWith(prefix, sets);
  }

  async #copiesOf(
    { prefix, query, weightOf }: EachFieldQuery,
    names: readonly string[],
  ): Promise<Copies> {
    const should: Query[] = [];
    let leafCount = 0;
    for (const name of names) {
      await this.#turns.wait();
      const suffix = name.slice(prefix.length);
      const boost = weightOf(suffix);
      if (boost === undefined) continue;
      const copy = inField(query, suffix);
      const leaves = partsOf(copy).filter((part) => "field" in part);
      if (!(await this.#anyOccurs(leaves))) continue;
      for (const leaf of leaves) leafCount += leaf.type === "phrase" ? leaf.terms.length : 1;
      checkLeafCount(leafCount);
      should.push({ type: "boost", query: copy, boost });
    }
    return { sum: { type: "boolean", should }, leafCount };
  }

  async #anyOccurs(leaves: readonly LeafQuery[]): Promise<boolean> {
    for (const leaf of leaves) if (await this.#occurs(leaf)) return true;
    return false;
  }
}

/** A query and all the queries within it. */
function partsOf(query: Query): Query[] {
  return [query, ...clausesOf(query).flatMap(partsOf)];
}

function checkLeafCount(count: number): void {
  if (count <= COPIED_LEAVES_MAX) return;
  const message =
    `the search has more than ${COPIED_LEAVES_MAX} clauses, where each word counts once for each field that ` +
    "contains it, and several times with typos or as a prefix; search for fewer words, or name the fields";
  throw indexError("SEARCH_TOO_MANY_CLAUSES", message, { limit: COPIED_LEAVES_MAX });
}
