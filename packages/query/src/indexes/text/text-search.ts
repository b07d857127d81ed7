import {
  type AnyDocument,
  type DocumentValue,
  MemberNames,
  type Turns,
  isDocument,
} from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import { type FilterNode } from "../../language/filter/filter-node.ts";
import type { IndexKind, IndexSearch } from "../index-kind.ts";
import { type AccessPath, type DocumentReader, PlannedPath } from "../../plans/access-path.ts";
import type { CollectionView } from "../../plans/collection-view.ts";
import { Planner } from "../../plans/planner.ts";
import { OrderedPlanner } from "../ordered/ordered-planner.ts";
import { TERM_FIELD, type TextIndex } from "./text-index.ts";
import { withIndexedMembers } from "../indexed-members.ts";
import { conditionsOf } from "../../plans/field-bounds.ts";
import { type IndexPlan, plannedIndex } from "../../plans/index-plan.ts";
import { PlanSearch, type PlannedQuery } from "../../plans/plan-search.ts";
import { queryError } from "../../language/query-error.ts";
import { showValue } from "../../language/show-value.ts";
import { type SortSpace } from "../../language/sort/external-sorter.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import { type TextCondition, parseText } from "./parse-text.ts";
import { TextMatcher } from "./text-matcher.ts";
import { type DocumentMeta, asksForMeta, withMeta } from "../../language/document-meta.ts";

/**
 * The `$text` of one query.
 *
 * 1. Its plan finds the entries of its terms. These lead to every document that matches, and the rest of the filter tests them.
 * 2. Phrases, negations, case and scores are read from the documents, by `matching`.
 * 3. A write tests its documents again when it has locked them, against the index that its search has used.
 */
export class TextSearch implements IndexSearch {
  readonly kind: IndexKind;
  readonly operator = "$text";
  readonly filter: AnyDocument;
  /** The document that an upsert inserts has matched nothing, and has the score 0. */
  lastMeta: DocumentMeta = { textScore: 0 };
  /** Whether every document that the plan leads to matches, and needs no score. */
  #isDecidedByPlan = false;
  readonly #condition: TextCondition;
  #isScored = false;
  #bound: { readonly matcher: TextMatcher; readonly names: MemberNames | "all" } | undefined;

  /** @throws {KvsError} as `parseText`. */
  constructor(kind: IndexKind, operand: DocumentValue, at: string) {
    this.kind = kind;
    this.filter = { $text: operand };
    this.#condition = parseText(operand, at);
  }

  prepareMeta(parts: unknown): void {
    this.#isScored ||= asksForMeta(parts);
  }

  missingIndex(): Error {
    const message = 'text index required for $text query; create one, such as {title: "text"}';
    return queryError("QUERY_BAD_OPERAND", message, { mongoCode: 27 });
  }

  /** @throws {KvsError} `QUERY_BAD_OPERAND` unless the collection has a text index that serves the filter. */
  async accessPath(view: CollectionView, query: PlannedQuery, turns: Turns): Promise<AccessPath> {
    const index = (await view.catalog()).visible.find(({ kind }) => kind === this.kind);
    if (index === undefined) throw this.missingIndex();
    const plans = [await this.#plan(index as TextIndex, query, turns)];
    const path = new PlannedPath({ plans, isCached: false }, new Planner(view, query, turns), true);
    return {
      isSorted: path.isSorted,
      isScan: false,
      plans,
      open: (deps) => this.#matchesOf(path.open(deps), turns, deps.sortSpace),
      describe: () => path.describe(),
      explain: () => path.explain(),
    };
  }

  /** Keeps those documents of a reader that match. */
  #matchesOf(reader: DocumentReader, turns: Turns, space: SortSpace): DocumentReader {
    return {
      counted: 0, // the plan is not exact, so the reader gives out every document
      get heldBytes() {
        return reader.heldBytes;
      },
      get isAtEnd() {
        return reader.isAtEnd;
      },
      get isScanning() {
        return reader.isScanning;
      },
      next: async () => {
        // A turn counts from the first look at the clock, and reading a long text takes all of one.
        const waiting = turns.wait();
        if (waiting !== undefined) await waiting;
        const step = await reader.next();
        if (step === undefined || (this.#isDecidedByPlan && !reader.isScanning)) return step;
        return { ...step, documents: await this.matching(step.documents, turns, space) };
      },
      close: () => reader.close(),
    };
  }

  async #plan(index: TextIndex, query: PlannedQuery, turns: Turns): Promise<IndexPlan> {
    const { texts, members } = index;
    const matcher = new TextMatcher(this.#condition, texts);
    this.#bound = { matcher, names: members === "all" ? members : new MemberNames(members) };
    const plan = await planOn(index, [...matcher.terms], query, turns);
    const place = index.fields.indexOf(TERM_FIELD);
    // A term that is too long for a key is cut, and stands for all that begin alike.
    const hasTerms =
      plan.rangeFields > place && plan.bounds[place]!.every(({ isPoint }) => isPoint);
    this.#isDecidedByPlan = hasTerms && matcher.isDecidedByTerms && !this.#isScored;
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
      this.lastMeta = { textScore: score };
      found.push(withMeta({ ...document }, this.lastMeta));
    }
    return found;
  }
}

/** The terms are planned as the list of an `$in`, so the other fields of the index get their bounds as in any index. */
async function planOn(
  index: TextIndex,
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
  const planners = [new OrderedPlanner(index.definition.key, plannedIndex(index))];
  search.flags.set(index.space, { hasArrays: [], hasCutKeys: true });
  let [plan] = search.plans(planners);
  while (search.values.lacksLists) {
    await search.values.prepareLists(turns);
    [plan] = search.plans(planners);
  }
  if (plan !== undefined) return plan;
  const message =
    `the text index ${showValue(index.name)} cannot be used for this filter; ` +
    "the filter must have equality conditions on the fields before the text fields, and include the index's " +
    "partial filter, if any; with a collation, those conditions cannot use strings";
  throw queryError("QUERY_BAD_OPERAND", message, { mongoCode: 291 });
}

/** Whether a condition means the same under every collation. */
function isBeyondCollations(node: FilterNode): boolean {
  if (node.type !== "field" || node.test.type !== "compare") return false;
  const { value } = node.test;
  return typeof value !== "string" && !isDocument(value) && !Array.isArray(value);
}
