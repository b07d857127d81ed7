/**
 * Tests a stored document against a filter where the document lies, also in its page.
 *
 * Paths are followed on the encoded bytes, through arrays too. A value that a path reaches is
 * compared in place if its type allows that. Otherwise only that value is decoded. `$expr` reads
 * the values at its own paths from slots.
 *
 * 1. `YES` and `NO` are what `compileFilter` answers for the decoded document.
 * 2. It never throws and never pauses. The answer is `MAYBE` for a document beyond the `WorkLimit`,
 *    for an expression that fails, for a string `_id`, and for `$jsonSchema` and geospatial tests.
 * 3. An expression is evaluated only if the conditions beside it are known to need it. So it never
 *    sees a document that a rule hides.
 */
import {
  type DocumentValue,
  SHORT_DOCUMENT_BYTES,
  bsonTypeOf,
  decodeExactAt,
  encodeDocument,
} from "@kvs/codec/internal";
import { type Shortcuts, type TurnBudget } from "@kvs/env";
import { type Collation } from "../collation/collation.ts";
import { type ValueQuestion } from "../document-path.ts";
import { type ExpressionScope, isTruthy } from "../expression/evaluation.ts";
import { ExpressionCompiler } from "../expression/expression-compiler.ts";
import { TIMELESS, type UnindexedFilter, compileTest } from "../filter/compile-filter.ts";
import { type ExpressionNode, type FilterNode, type ValueTest } from "../filter/filter-node.ts";
import { regexPrefix } from "../filter/regex-prefix.ts";
import { costOf } from "../filter/sliced-filter.ts";
import { contentAt, countAt, isArrayToken, isObjectToken, valueEnd } from "./encoded-values.ts";
import { DocumentSlots, Slot } from "./slots.ts";
import { type ByteTest, MAYBE, NO, YES, beginsWith, compareEncoded } from "./stored-comparison.ts";
import { StoredPath, type ValueCondition } from "./stored-path.ts";
import { TrialEvaluation, WorkLimit } from "./work-limit.ts";

/** Returns `NO`, `MAYBE` or `YES` for the document in [from, to). */
export type StoredTest = (
  bytes: Uint8Array,
  from: number,
  to: number,
  lengthsAt?: number,
) => number;

/** A filter, with what it is evaluated under. */
export interface FilterToTest extends Partial<Pick<UnindexedFilter, "memberships">> {
  readonly filter: FilterNode;
  readonly collation: Collation | undefined;
  /** Without it, `$expr` is not evaluated. */
  readonly scope?: ExpressionScope | undefined;
}

/** More conditions are not compiled, because compiling cannot pause. */
const CONDITIONS_MAX = 256;
/** The values of a longer `$in` are looked up in its set. */
const FEW_VALUES = 8;
/** The cached answers of one filter take at most 200 KB. */
const CACHED_ANSWERS_MAX = 2048;
const CACHED_UNITS_MAX = 32;

/**
 * @param given Its lists must be indexed.
 * @returns `undefined` if the answer would always be `MAYBE`.
 */
export function compileStoredFilter(
  given: FilterToTest,
  budget?: TurnBudget,
): StoredTest | undefined {
  const work = new WorkLimit(budget);
  const test = new Compiler(given, work).node(given.filter, true);
  if (test === unknown) return undefined;
  return (bytes, from, to, lengthsAt) => (work.begin() ? test(bytes, from, to, lengthsAt) : MAYBE);
}

/** As `compileStoredFilter`, and also `undefined` unless `readsStoredBytes`. */
export function storedTestFor(
  given: FilterToTest,
  shortcuts: Shortcuts,
  budget: TurnBudget | undefined,
): StoredTest | undefined {
  return shortcuts["short-document"].isOn ? compileStoredFilter(given, budget) : undefined;
}

const unknown = (): number => MAYBE;
const ENCODED_NULL = encodeDocument(null);

class Compiler {
  readonly #given: FilterToTest;
  readonly #work: WorkLimit;
  #conditionsLeft = CONDITIONS_MAX;
  #cachedLeft = CACHED_ANSWERS_MAX;

  constructor(given: FilterToTest, work: WorkLimit) {
    this.#given = given;
    this.#work = work;
  }

  /** @param isRoot False within an `$elemMatch`. */
  node(node: FilterNode, isRoot: boolean): StoredTest {
    if ("filters" in node) return this.#logic(node, isRoot);
    if (node.type === "not") return not(this.node(node.filter, isRoot));
    if (this.#conditionsLeft-- <= 0 || node.type === "jsonSchema") return unknown;
    if (node.type === "expr") return isRoot ? this.#expression(node) : unknown;
    const condition = this.#condition(node.test);
    if (condition === undefined) return unknown;
    if (node.type === "element") return condition.test;
    const path = new StoredPath(node.path, condition, this.#work);
    return isRoot ? path.testDocument : path.testElement;
  }

  #logic(node: Extract<FilterNode, { readonly filters: unknown }>, isRoot: boolean): StoredTest {
    const plain = node.filters.filter((each) => !hasExpression(each));
    const tests = [...plain, ...node.filters.filter(hasExpression)].map((each) =>
      this.node(each, isRoot),
    );
    if (node.type === "and") return combined(tests, plain.length, NO);
    const some = combined(tests, plain.length, YES);
    return node.type === "or" ? some : not(some);
  }

  #expression({ expression, variables, fields }: ExpressionNode): StoredTest {
    const { collation, scope } = this.#given;
    if (scope === undefined || fields === "all") return unknown;
    const work = this.#work;
    const compiler = new ExpressionCompiler({ collation, variables });
    const evaluate = compiler.compile(expression, "filter.$expr");
    const slots = compiler.paths!.map((path) => new Slot(path));
    const document = new DocumentSlots(slots);
    const run = new TrialEvaluation(scope, work);
    run.fields = slots;
    return (bytes, from, to, lengthsAt) => {
      if (run.hasFailed || !work.spendOnWalk(to - from)) return MAYBE;
      if (!document.fill(bytes, from, to, lengthsAt)) return MAYBE;
      try {
        run.spend(compiler.steps);
        return isTruthy(run.weigh(evaluate(run))) ? YES : NO;
      } catch (error) {
        run.noteError(error);
        return MAYBE;
      }
    };
  }

  #condition(test: ValueTest): ValueCondition | undefined {
    if (test.type === "geo") return undefined;
    if (test.type === "exists") return { test: () => YES, missing: NO, ofArrays: "whole" };
    if (test.type === "size") return { test: hasSize(test.size), missing: NO, ofArrays: "whole" };
    if (test.type === "elemMatch") return this.#elemMatch(test);
    const inPlace = this.#compared(test);
    if (inPlace === undefined) return this.#decoded(test);
    // Few documents have a value that cannot be compared in place, such as a decimal.
    let decoded: ByteTest | undefined;
    const orDecoded: ByteTest = (bytes, at) => {
      const answer = inPlace(bytes, at);
      if (answer !== MAYBE) return answer;
      return (decoded ??= this.#decoded(test)?.test ?? unknown)(bytes, at);
    };
    return { test: orDecoded, missing: inPlace(ENCODED_NULL, 0), ofArrays: "elements" };
  }

  /** A test that decodes nothing, if the operands allow one. */
  #compared(test: ValueTest): ByteTest | undefined {
    const isCollated = this.#given.collation !== undefined;
    if (test.type === "compare") return compareEncoded(test.operator, test.value, isCollated);
    if (test.type !== "in" || test.expressions.length > 0 || test.values.length > FEW_VALUES)
      return undefined;
    const tests = test.values.map((value) => compareEncoded("$eq", value, isCollated));
    if (!tests.every((each) => each !== undefined)) return undefined;
    return (bytes, at) => {
      let greatest = NO;
      for (let next = 0; next < tests.length && greatest < YES; next++)
        greatest = Math.max(greatest, tests[next]!(bytes, at));
      return greatest;
    };
  }

  /** Decodes each value that the path reaches, and asks the compiled test. */
  #decoded(test: ValueTest): ValueCondition | undefined {
    const { collation, memberships } = this.#given;
    const work = this.#work;
    const membership = memberships?.get(test);
    const mayHold = prefixTestOf(test);
    if (membership === undefined && (test.type === "in" || test.type === "regex"))
      return mayHold && { test: mayHold, missing: NO, ofArrays: "elements" };
    const holds: ValueQuestion =
      membership?.has ?? compileTest(test, { lists: [], collation, scope: TIMELESS });
    const cost = costOf(test, membership ? [membership] : [], collation);
    const ask = collation === undefined ? holds : this.#remembering(holds);
    const takesContainers = mayHoldForContainers(test);
    const testValue: ByteTest = (bytes, at) => {
      const token = bytes[at]!;
      if (!takesContainers && (isObjectToken(token) || isArrayToken(token))) return NO;
      if (mayHold?.(bytes, at) === NO) return NO;
      const length = valueEnd(bytes, at) - at;
      if (length > SHORT_DOCUMENT_BYTES || !work.spend(length * cost)) return MAYBE;
      return ask(decodeExactAt(bytes, at)) ? YES : NO;
    };
    const missing = holds(undefined) ? YES : NO;
    return { test: testValue, missing, ofArrays: takesContainers ? "both" : "elements" };
  }

  /** Caches the answers for short strings, whose collation keys take long to compute. */
  #remembering(holds: ValueQuestion): ValueQuestion {
    const answers = new Map<string, boolean>();
    return (value) => {
      if (typeof value !== "string" || value.length > CACHED_UNITS_MAX) return holds(value);
      const cached = answers.get(value);
      const answer = cached ?? holds(value);
      if (cached === undefined && this.#cachedLeft-- > 0) answers.set(value, answer);
      return answer;
    };
  }

  #elemMatch({ of, filter }: Extract<ValueTest, { type: "elemMatch" }>): ValueCondition {
    const work = this.#work;
    const conditionsBefore = this.#conditionsLeft;
    const matches = this.node(filter, false);
    const cost = Math.max(1, conditionsBefore - this.#conditionsLeft);
    const test: ByteTest = (bytes, from) => {
      if (!isArrayToken(bytes[from]!)) return NO;
      let greatest = NO;
      let at = contentAt(bytes, from);
      for (let left = countAt(bytes, from); left > 0 && greatest < YES; left--) {
        const end = valueEnd(bytes, at);
        if (!work.spend(cost * (end - at))) return MAYBE;
        if (of === "values" || isObjectToken(bytes[at]!))
          greatest = Math.max(greatest, matches(bytes, at, end));
        // An array within the array counts as a document whose names are its positions.
        else if (isArrayToken(bytes[at]!)) greatest = MAYBE;
        at = end;
      }
      return greatest;
    };
    return { test, missing: NO, ofArrays: "whole" };
  }
}

/** Rules out the strings that lack the prefix of an anchored pattern. */
function prefixTestOf(test: ValueTest): ByteTest | undefined {
  const prefix = test.type === "regex" ? regexPrefix(test) : "";
  return prefix === "" ? undefined : beginsWith(prefix);
}

function hasSize(size: number): ByteTest {
  return (bytes, at) => (isArrayToken(bytes[at]!) && countAt(bytes, at) === size ? YES : NO);
}

/** Whether a test may hold for an object or an array as a whole. */
function mayHoldForContainers(test: ValueTest): boolean {
  if (test.type === "compare") return comparesWithContainers(test.value);
  if (test.type === "in") return test.values.some(comparesWithContainers);
  return test.type === "type" && test.names.some((name) => name === "array" || name === "object");
}

function comparesWithContainers(operand: DocumentValue): boolean {
  const type = bsonTypeOf(operand);
  return type === "array" || type === "object" || type === "minKey" || type === "maxKey";
}

function hasExpression(node: FilterNode): boolean {
  if (node.type === "not") return hasExpression(node.filter);
  return "filters" in node ? node.filters.some(hasExpression) : node.type === "expr";
}

function not(test: StoredTest): StoredTest {
  return test === unknown
    ? unknown
    : (bytes, from, to, lengthsAt) => YES - test(bytes, from, to, lengthsAt);
}

/**
 * Combines tests by `and` or `or`.
 *
 * @param plainCount The tests after so many have expressions, and are left out after a `MAYBE`.
 * @param deciding The answer that ends the search: `NO` for `and`, and `YES` for `or`.
 */
function combined(tests: readonly StoredTest[], plainCount: number, deciding: number): StoredTest {
  if (tests.length === 1 || (tests.length > 0 && tests.every((test) => test === unknown)))
    return tests[0]!;
  return (bytes, from, to, lengthsAt) => {
    let result = YES - deciding;
    for (let next = 0; next < tests.length; next++) {
      if (result === MAYBE && next >= plainCount) break;
      const answer = tests[next]!(bytes, from, to, lengthsAt);
      if (answer === deciding) return answer;
      if (answer === MAYBE) result = MAYBE;
    }
    return result;
  };
}
