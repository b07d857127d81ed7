import { MemberNames, type Turns, isDocument } from "@kvs/codec";
import { assert } from "@kvs/env";
import { type FilterNode } from "../../language/filter/filter-node.ts";
import { type Catalog } from "../catalog.ts";
import { type Index, TERM_FIELD } from "../index-definition.ts";
import { withIndexedMembers } from "../indexed-members.ts";
import { conditionsOf } from "../../plans/field-bounds.ts";
import { type IndexPlan } from "../../plans/index-plan.ts";
import { PlanSearch, type PlannedQuery } from "../../plans/plan-search.ts";
import { queryError } from "../../language/query-error.ts";
import { showValue } from "../../language/show-value.ts";
import { type SortSpace } from "../../language/sort/external-sorter.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import { type TextCondition } from "../../language/text/parse-text.ts";
import { TextMatcher } from "./text-matcher.ts";
import { asksForScore, withScore } from "../../language/text/text-score.ts";

/**
 * The `$text` of one query. It is no node of the filter, because its meaning depends on the collection's text index.
 *
 * 1. `plan` finds the entries of its terms. These lead to every document that matches, and the rest of the filter tests them.
 * 2. Phrases, negations, case and scores are read from the documents, by `matching`.
 * 3. A write tests its documents again when it has locked them, against the index that its search has used.
 */
export class TextQuery {
  /** Of the latest document that `matching` has kept: a write that returns its document has one. */
  lastScore = 0;
  /** Whether every document that the plan leads to matches, and needs no score. */
  isDecidedByPlan = false;
  readonly #condition: TextCondition;
  #isScored = false;
  #bound: { readonly matcher: TextMatcher; readonly names: MemberNames | "all" } | undefined;

  constructor(condition: TextCondition) {
    this.#condition = condition;
  }

  /** Has the scores computed if `$meta` stands in these parts of a query or a pipeline. */
  scoreFor(parts: unknown): void {
    this.#isScored ||= asksForScore(parts);
  }

  /** @throws {KvsError} `QUERY_BAD_OPERAND` unless the collection has a text index that serves the filter. */
  async plan({ text: index }: Catalog, query: PlannedQuery, turns: Turns): Promise<IndexPlan> {
    if (index === undefined) throw noTextIndex();
    const matcher = new TextMatcher(this.#condition, index.text!);
    this.#bound = {
      matcher,
      names: index.text!.isWildcard ? "all" : new MemberNames(index.members),
    };
    const plan = await planOn(index, [...matcher.terms], query, turns);
    const place = index.fields.indexOf(TERM_FIELD);
    // A term that is too long for a key is cut, and stands for all that begin alike.
    const hasTerms =
      plan.rangeFields > place && plan.bounds[place]!.every(({ isPoint }) => isPoint);
    this.isDecidedByPlan = hasTerms && matcher.isDecidedByTerms && !this.#isScored;
    return {
      ...plan,
      isExact: false,
      isSorted: query.sort.length === 0,
      hasRepeats: !hasTerms || matcher.terms.size > 1,
    };
  }

  /** The documents that match, each with its score. @throws {KvsError} `MEMORY_LIMIT`. */
  async matching(
    documents: readonly StoredDocument[],
    turns: Turns,
    { decoding }: SortSpace,
  ): Promise<StoredDocument[]> {
    assert(this.#bound !== undefined, "a text search is planned before it tests documents");
    const { matcher, names } = this.#bound;
    const found: StoredDocument[] = [];
    for (const document of documents) {
      const score = await withIndexedMembers(document, names, { turns, decoding }, async (read) => {
        const scoring = matcher.score(read);
        for (let step = scoring.next(); ; step = scoring.next()) {
          const pause = turns.wait();
          if (pause !== undefined) await pause;
          if (step.done === true) return step.value;
        }
      });
      if (score === undefined) continue;
      this.lastScore = score;
      found.push(withScore({ ...document }, score));
    }
    return found;
  }
}

/** The terms are planned as the list of an `$in`, so the other fields of the index get their bounds as in any index. */
async function planOn(
  index: Index,
  terms: readonly string[],
  query: PlannedQuery,
  turns: Turns,
): Promise<IndexPlan> {
  const test = { type: "in", values: terms, expressions: [] } as const;
  const ofTerms: FilterNode = { type: "field", path: TERM_FIELD.path.text, test };
  // Under a collation the filter says nothing about the bytes of texts, which is what the index holds.
  const filters = [ofTerms, ...conditionsOf(query.filter)].filter(
    (each) => query.collation === undefined || each === ofTerms || isBeyondCollations(each),
  );
  const search = new PlanSearch({
    ...query,
    filter: { type: "and", filters },
    sort: [],
    collation: undefined,
    paths: undefined,
    isDistinct: false,
    groups: undefined,
  });
  search.flags.set(index, { hasArrays: [], hasCutKeys: true });
  let [plan] = search.plans([index]);
  while (search.values.lacksLists) {
    await search.values.prepareLists(turns);
    [plan] = search.plans([index]);
  }
  if (plan !== undefined) return plan;
  const message =
    `the text index ${showValue(index.name)} does not serve this filter; give values for the fields before its ` +
    "text fields, and the conditions of its partial filter; a collation allows no texts there";
  throw queryError("QUERY_BAD_OPERAND", message, { mongoCode: 291 });
}

/** Whether a condition means the same under every collation. */
function isBeyondCollations(node: FilterNode): boolean {
  if (node.type !== "field" || node.test.type !== "compare") return false;
  const { value } = node.test;
  return typeof value !== "string" && !isDocument(value) && !Array.isArray(value);
}

export function noTextIndex(): Error {
  const message = 'text index required for $text query; create one, such as {title: "text"}';
  return queryError("QUERY_BAD_OPERAND", message, { mongoCode: 27 });
}
