import {
  type AnyDocument,
  type DocumentValue,
  ListedObject,
  type Turns,
  chunksOf,
  entriesOf,
} from "@kvs/codec/internal";
import { inTurns } from "@kvs/env/internal";
import { COLLATION_COST, type Collation } from "../collation/collation.ts";
import { type ValueQuestion, parsePath, reachedLists } from "../document-path.ts";
import { PAUSE_WORK, workOf } from "../element-stack.ts";
import { type ExpressionScope } from "../expression/compile-expression.ts";
import { type CompiledSchema, compileSchema } from "../schema/compile-schema.ts";
import {
  TIMELESS,
  asDocument,
  compileTest,
  compileUnindexed,
  leafArraysOf,
} from "./compile-filter.ts";
import { type FilterNode, type GeoTest, type ValueTest } from "./filter-node.ts";
import { geoHolds } from "./geo-test.ts";
import { type Preparation } from "./membership.ts";
import { type CompiledRegex } from "./regular-expression.ts";
import { isArray, isObject } from "./value-kind.ts";

/** The most work for one call of a compiled filter, in bytes times `costOf` it: 6 ms on numbers, 20 ms for the worst expression. */
export const AT_ONCE_WORK_MAX: number = 1 << 20;

/**
 * The longest row that a serializable transaction tests against the filters of its reads. Such a test can neither pause nor
 * wait for memory to decode in, so a longer row counts as matching, which at worst costs a needless conflict.
 */
export const CONFLICT_TEST_BYTES_MAX: number = 32 << 10;
/** So many conditions of an `$elemMatch` are tried on an element at once: a promise for each takes four times as long. */
const ELEMENT_COST_MAX = 8;
/** Values within such an element. */
const ELEMENT_VALUES_MAX = 256;

type ElemMatch = Extract<ValueTest, { type: "elemMatch" }>;
type Value = DocumentValue | undefined;

/** A compiled part of a filter. */
interface Part {
  readonly holds: ValueQuestion;
  readonly cost: number;
  /** If the part is just this. */
  readonly expression?: CompiledRegex | undefined;
}

/**
 * Answers as `compileFilter` does, and pauses between conditions and between the elements of arrays. A compiled filter
 * cannot pause: 2,000 conditions on an array of 30,000 numbers take it a third of a second.
 *
 * One comparison of two values is not cut; the size of a filter bounds it.
 */
export class SlicedFilter {
  readonly #turns: Turns;
  readonly #compiledNodes = new Map<FilterNode, Part>();
  readonly #compiledTests = new Map<ValueTest, readonly Part[]>();
  readonly #schemas = new Map<FilterNode, CompiledSchema>();
  readonly #collation: Collation | undefined;
  readonly #scope: ExpressionScope;
  readonly #validShapes: readonly GeoTest[];
  #work = 0;

  /** @param validShapes Conditions of the filter whose path has only valid shapes, in all documents that it is given. */
  constructor(
    turns: Turns,
    collation?: Collation,
    scope: ExpressionScope = TIMELESS,
    validShapes: readonly GeoTest[] = [],
  ) {
    this.#validShapes = validShapes;
    this.#turns = turns;
    this.#collation = collation;
    this.#scope = scope;
  }

  /** @param bytes The encoded length of `subject`, if it is a whole document. */
  async matches(node: FilterNode, subject: Value, bytes: number = Infinity): Promise<boolean> {
    if (node.type === "not") return !(await this.matches(node.filter, subject, bytes));
    if (node.type === "element") return this.#holdsForAny(node.test, [subject]);
    if (node.type === "field") return this.#matchesField(node, subject as AnyDocument);
    if (node.type === "expr" || node.type === "jsonSchema")
      return this.#matchesWhole(node, subject!);
    const isDecided = await this.#anyAnswers(node.type !== "and", node.filters, subject, bytes);
    return isDecided === (node.type === "or");
  }

  /** The position of the first element that matches. @param subjectOf What to ask in place of an element, if anything. */
  async firstMatching(
    node: FilterNode,
    array: readonly DocumentValue[],
    subjectOf: (element: DocumentValue) => Value,
  ): Promise<number | undefined> {
    const { holds, cost } = this.#compiledNodes.get(node) ?? (await this.#compileNode(node));
    for (let position = 0; position < array.length; position++) {
      const subject = subjectOf(array[position]!);
      if (this.#isDue(cost * workOf(subject))) await this.#turns.wait();
      if (subject === undefined) continue;
      const isQuick = cost <= ELEMENT_COST_MAX && countDown(subject, ELEMENT_VALUES_MAX) >= 0;
      if (isQuick ? holds(subject) : await this.matches(node, subject)) return position;
    }
    return undefined;
  }

  /** An expression cannot pause; its own bound keeps it short. */
  async #matchesWhole(node: FilterNode, document: DocumentValue): Promise<boolean> {
    await this.#turns.wait();
    if (node.type !== "jsonSchema")
      return (this.#compiledNodes.get(node) ?? (await this.#compileNode(node))).holds(document);
    const schema = this.#schemas.get(node) ?? compileSchema(node.schema, "filter.$jsonSchema");
    this.#schemas.set(node, schema);
    return (await schema.inTurns(document, this.#turns)) === undefined;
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
    document: AnyDocument,
  ): Promise<boolean> {
    const lists = reachedLists(document, parsePath(path), leafArraysOf(test));
    for (const values of lists) {
      // A dotted path may pass over a long array and reach nothing.
      if (path.includes(".")) await this.#turns.wait();
      if (await this.#holdsForAny(test, values)) return true;
    }
    return false;
  }

  async #holdsForAny(test: ValueTest, values: readonly Value[]): Promise<boolean> {
    if (test.type === "elemMatch") return this.#hasElement(test, values);
    const parts = this.#compiledTests.get(test) ?? (await this.#compileTest(test));
    if (test.type === "geo") return this.#hasShape(test, values);
    for (let at = 0; at < values.length; at++) {
      const value = values[at];
      const bytes = workOf(value);
      for (let part = 0; part < parts.length; part++) {
        const { holds, cost, expression } = parts[part]!;
        if (this.#isDue(cost * bytes)) await this.#turns.wait();
        const isLong =
          expression !== undefined && typeof value === "string" && cost * bytes > AT_ONCE_WORK_MAX;
        if (isLong ? await expression.testInTurns(value, this.#turns) : holds(value)) return true;
      }
    }
    return false;
  }

  async #hasShape(test: GeoTest, values: readonly Value[]): Promise<boolean> {
    const isValid = this.#validShapes.includes(test);
    for (const value of values) {
      if (this.#isDue(GEO_COST * workOf(value))) await this.#turns.wait();
      const holds = inTurns(geoHolds(test, value, isValid), this.#turns);
      if (holds instanceof Promise ? await holds : holds) return true;
    }
    return false;
  }

  async #hasElement(test: ElemMatch, values: readonly Value[]): Promise<boolean> {
    const [whole] = this.#compiledTests.get(test) ?? (await this.#compileTest(test));
    const { holds, cost } = whole!;
    for (const array of values.filter(isArray).flatMap(chunksOf)) {
      for (const element of array) {
        if (this.#isDue(cost * workOf(element))) await this.#turns.wait();
        const isQuick = cost <= ELEMENT_COST_MAX && countDown(element, ELEMENT_VALUES_MAX) >= 0;
        const isFound = isQuick ? holds([element]) : await this.#matchesElement(test, element);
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
    const { matches, lists } = compileUnindexed(node, this.#collation, this.#scope);
    await this.#index(lists);
    const part = { holds: matches as ValueQuestion, cost: costOf(node, lists, this.#collation) };
    this.#compiledNodes.set(node, part);
    return part;
  }

  /** Parts of which one has to hold. Each expression of an `$in` is one. */
  async #compileTest(test: ValueTest): Promise<readonly Part[]> {
    const tests = test.type === "in" ? [{ ...test, expressions: [] }, ...test.expressions] : [test];
    const parts: Part[] = [];
    for (const each of tests) {
      const lists: Preparation[] = [];
      const holds = compileTest(each, { lists, collation: this.#collation, scope: this.#scope });
      await this.#index(lists);
      const expression = each.type === "regex" ? lists[0]!.expressions[0] : undefined;
      parts.push({ holds, cost: costOf(each, lists, this.#collation), expression });
    }
    this.#compiledTests.set(test, parts);
    return parts;
  }

  async #index(lists: readonly Preparation[]): Promise<void> {
    for (const list of lists) await list.indexInTurns(this.#turns);
  }

  #isDue(work: number): boolean {
    this.#work += work;
    if (this.#work < PAUSE_WORK) return false;
    this.#work = 0;
    return true;
  }
}

/** What a filter may cost for each byte of a document, in plain conditions. Expressions count once their lists are indexed. */
export function costOf(
  part: FilterNode | ValueTest,
  lists: readonly Preparation[],
  collation?: Collation,
): number {
  let cost = conditionsOf(part) * (collation === undefined ? 1 : COLLATION_COST);
  for (const list of lists) for (const expression of list.expressions) cost += expression.cost;
  return cost;
}

/** The work of `$expr` and `$jsonSchema` hardly depends on the document's length. At this cost a pause follows every few documents. */
export const WHOLE_DOCUMENT_COST = 256;

/** Reading and testing a position takes as long as many comparisons, and more so against a long border. */
const GEO_COST = 64;

function conditionsOf(part: FilterNode | ValueTest): number {
  if (part.type === "expr" || part.type === "jsonSchema") return WHOLE_DOCUMENT_COST;
  if (part.type === "geo") return GEO_COST;
  if ("test" in part) return conditionsOf(part.test);
  if ("filter" in part) return Math.max(1, conditionsOf(part.filter));
  return "filters" in part
    ? part.filters.reduce((sum, filter) => sum + conditionsOf(filter), 0)
    : 1;
}

/** Subtracts the number of values within a value, and stops once the result is negative. */
function countDown(value: Value, from: number): number {
  if (value instanceof ListedObject) return -1;
  if (!isArray(value) && !isObject(value)) return from;
  const inner = isArray(value) ? value : entriesOf(value).map(([, member]) => member);
  let left = from - inner.length;
  for (let at = 0; at < inner.length && left >= 0; at++) left = countDown(inner[at], left);
  return left;
}
