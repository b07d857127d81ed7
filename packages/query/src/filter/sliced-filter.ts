import { type DocumentObject, type DocumentValue, type Turns } from "@kvs/codec";
import { type ValueQuestion, parsePath, reachedLists } from "../document-path.ts";
import { asDocument, compileTest, compileUnindexed, leafArraysOf } from "./compile-filter.ts";
import { type FilterNode, type ValueTest } from "./filter-node.ts";
import { type Membership } from "./membership.ts";
import { isArray, isObject } from "./value-kind.ts";

/** Work between two looks at the clock. Work is the bytes that are tested times `costOf` their filter. */
export const PAUSE_WORK: number = 64 << 10;
/** The most work for one call of a compiled filter: some 6 ms on an array of numbers. */
export const AT_ONCE_WORK_MAX: number = 1 << 20;
/** A regular expression, in other conditions. The worst one then takes 25 ms for `PAUSE_WORK`. */
const EXPRESSION_COST = 128;
/** What a value counts as, beside the characters of a text. */
const VALUE_BYTES = 16;
/** So many conditions of an `$elemMatch` are tried on an element at once: a promise for each takes four times as long. */
const ELEMENT_COST_MAX = 8;

type ElemMatch = Extract<ValueTest, { type: "elemMatch" }>;
type Value = DocumentValue | undefined;

/** A compiled part of a filter. */
interface Part {
  readonly holds: ValueQuestion;
  readonly cost: number;
}

/**
 * Answers as `compileFilter` does, and pauses between conditions and between the elements of arrays. A compiled filter
 * cannot pause: 2,000 conditions on an array of 30,000 numbers take it a third of a second.
 *
 * One condition on one value is not cut, and neither is following one path.
 */
export class SlicedFilter {
  readonly #turns: Turns;
  readonly #compiledNodes = new Map<FilterNode, Part>();
  readonly #compiledTests = new Map<ValueTest, readonly Part[]>();
  #work = 0;

  constructor(turns: Turns) {
    this.#turns = turns;
  }

  /** @param bytes The encoded length of `subject`, if it is a whole document. */
  async matches(node: FilterNode, subject: Value, bytes: number = Infinity): Promise<boolean> {
    if (node.type === "not") return !(await this.matches(node.filter, subject, bytes));
    if (node.type === "element") return this.#holdsForAny(node.test, [subject]);
    if (node.type === "field") return this.#matchesField(node, subject as DocumentObject);
    const isDecided = await this.#anyAnswers(node.type !== "and", node.filters, subject, bytes);
    return isDecided === (node.type === "or");
  }

  /** Whether one of the filters gives this answer. */
  async #anyAnswers(
    answer: boolean,
    filters: readonly FilterNode[],
    subject: Value,
    bytes: number,
  ): Promise<boolean> {
    for (const filter of filters) {
      // On a small document, a promise for each condition would cost more than the condition.
      const part =
        filter.type === "field" && bytes <= PAUSE_WORK
          ? (this.#compiledNodes.get(filter) ?? (await this.#compileNode(filter)))
          : undefined;
      const isQuick = part !== undefined && part.cost * bytes <= PAUSE_WORK;
      const holds = isQuick ? part.holds(subject) : await this.matches(filter, subject, bytes);
      if (isQuick && this.#isDue(part.cost * bytes)) await this.#turns.wait();
      if (holds === answer) return true;
    }
    return false;
  }

  async #matchesField(
    { path, test }: Extract<FilterNode, { type: "field" }>,
    document: DocumentObject,
  ): Promise<boolean> {
    const lists = reachedLists(document, parsePath(path), leafArraysOf(test));
    // A dotted path may pass over a long array and reach nothing.
    if (path.includes(".")) await this.#turns.wait();
    for (const values of lists) if (await this.#holdsForAny(test, values)) return true;
    return false;
  }

  async #holdsForAny(test: ValueTest, values: readonly Value[]): Promise<boolean> {
    if (test.type === "elemMatch") return this.#hasElement(test, values);
    const parts = this.#compiledTests.get(test) ?? (await this.#compileTest(test));
    for (let at = 0; at < values.length; at++) {
      const value = values[at];
      const bytes = VALUE_BYTES + (typeof value === "string" ? value.length : 0);
      for (let part = 0; part < parts.length; part++) {
        const { holds, cost } = parts[part]!;
        if (this.#isDue(cost * bytes)) await this.#turns.wait();
        if (holds(value)) return true;
      }
    }
    return false;
  }

  async #hasElement(test: ElemMatch, values: readonly Value[]): Promise<boolean> {
    const [whole] = this.#compiledTests.get(test) ?? (await this.#compileTest(test));
    const { holds, cost } = whole!;
    for (const array of values.filter(isArray)) {
      for (const element of array) {
        if (this.#isDue(cost * VALUE_BYTES)) await this.#turns.wait();
        const isFound =
          cost <= ELEMENT_COST_MAX ? holds([element]) : await this.#matchesElement(test, element);
        if (isFound) return true;
      }
    }
    return false;
  }

  #matchesElement({ of, filter }: ElemMatch, element: Value): false | Promise<boolean> {
    if (of === "values" || isObject(element)) return this.matches(filter, element);
    return isArray(element) && this.matches(filter, asDocument(element));
  }

  async #compileNode(node: FilterNode): Promise<Part> {
    const { matches, lists } = compileUnindexed(node);
    await this.#index(lists);
    const part = { holds: matches as ValueQuestion, cost: costOf(node) };
    this.#compiledNodes.set(node, part);
    return part;
  }

  /** Parts of which one has to hold. Each expression of an `$in` is one. */
  async #compileTest(test: ValueTest): Promise<readonly Part[]> {
    const lists: Membership[] = [];
    const tests = test.type === "in" ? [{ ...test, expressions: [] }, ...test.expressions] : [test];
    const parts = tests.map((each) => ({ holds: compileTest(each, lists), cost: costOf(each) }));
    await this.#index(lists);
    this.#compiledTests.set(test, parts);
    return parts;
  }

  async #index(lists: readonly Membership[]): Promise<void> {
    for (const list of lists) await list.indexInTurns(this.#turns);
  }

  #isDue(work: number): boolean {
    this.#work += work;
    if (this.#work < PAUSE_WORK) return false;
    this.#work = 0;
    return true;
  }
}

/** How many conditions a filter may try on each value of a document. */
export function costOf(part: FilterNode | ValueTest): number {
  if ("test" in part) return costOf(part.test);
  if ("filter" in part) return Math.max(1, costOf(part.filter));
  if ("filters" in part) return part.filters.reduce((sum, filter) => sum + costOf(filter), 0);
  if (part.type === "in") return 1 + part.expressions.length * EXPRESSION_COST;
  return part.type === "regex" ? EXPRESSION_COST : 1;
}
