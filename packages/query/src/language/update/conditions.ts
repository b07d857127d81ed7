/** The conditions within an update, on elements of arrays: those of `$pull`, and array filters. */
import { DOCUMENT_DEPTH_MAX } from "@kvs/codec/internal";
import { KvsError, isKvsError, withoutCode } from "@kvs/env/internal";
import { givenMembers } from "@kvs/protocol/internal";
import { type Collation } from "../collation/collation.ts";
import { FILTER_TESTS_MAX, FILTER_VALUES_MAX, type FilterNode } from "../filter/filter-node.ts";
import { DOCUMENT_OPERATORS, LOGICAL_OPERATORS } from "../filter/operator-names.ts";
import { FIELD_OPERATORS } from "../filter/parse-operand.ts";
import { parseFilter } from "../filter/parse-filter.ts";
import { isExpression } from "../filter/regular-expression.ts";
import { ElementCondition, type ElementTest } from "./element-test.ts";
import { type Operand, describeGiven, tooDeep } from "./operation.ts";
import { Mongo, malformed, updateError } from "./update-error.ts";

/** Array filters of one update: each is tried on every element of the arrays that name it. */
const ARRAY_FILTERS_MAX: number = FILTER_TESTS_MAX / 10;

/** The field under which a condition on a value sees it. */
const ELEMENT = "element";

/**
 * The condition of a `$pull`; `undefined` if its operand is a value to equal.
 *
 * `{$gt: 1}` and a regular expression ask about the element as a filter does about a field, so they look into an element
 * that is an array. Any other object is a filter on the elements that are objects.
 */
export function parsePullCondition(operand: Operand): ElementTest | undefined {
  const { value, at, scope } = operand;
  const members = givenMembers(value);
  if (members === undefined) {
    if (!isExpression(value)) return undefined;
  } else if (!isFieldOperator(members[0]?.[0])) {
    const node = parseCondition(value, at);
    fieldsAtTop(value, at);
    return new ElementCondition(node, scope.collation, { type: "object" });
  }
  const node = parseCondition({ [ELEMENT]: value }, at, `.${ELEMENT}`);
  return new ElementCondition(node, scope.collation, { type: "field", name: ELEMENT });
}

/** MongoDB takes a `$not` in this place for a misplaced logical operator. Here it works as beside a field. */
function isFieldOperator(name: string | undefined): boolean {
  return name !== undefined && FIELD_OPERATORS.includes(name);
}

/** The array filters of an update, by the name that paths give them. */
export function parseArrayFilters(
  filters: unknown,
  collation: Collation | undefined,
): ReadonlyMap<string, ElementTest> {
  if (!Array.isArray(filters)) {
    const problem = `must be an array of filters, but got ${describeGiven(filters)}`;
    throw malformed("arrayFilters", problem, Mongo.TYPE_MISMATCH);
  }
  if (filters.length > ARRAY_FILTERS_MAX) throw tooLarge(`${ARRAY_FILTERS_MAX} array filters`);
  refuseUndefined(filters, "arrayFilters");
  const tests = new Map<string, ElementTest>();
  for (const [position, filter] of (filters as readonly unknown[]).entries()) {
    const at = `arrayFilters[${position}]`;
    const node = parseCondition(filter, at);
    const name = identifierIn(filter, at);
    if (tests.has(name)) {
      const problem = `more than one array filter uses the identifier "${name}"; combine them with $and`;
      throw malformed(at, problem, Mongo.FAILED_TO_PARSE);
    }
    tests.set(name, new ElementCondition(node, collation, { type: "field", name }));
  }
  return tests;
}

function identifierIn(filter: unknown, at: string): string {
  const [name, other] = new Set(fieldsAtTop(filter, at));
  if (name === undefined || other !== undefined) {
    const problem =
      'all paths in an array filter must start with the same identifier, as in {"item.price": {$gt: 5}} for $[item]';
    throw malformed(at, problem, Mongo.FAILED_TO_PARSE);
  }
  if (!/^[a-z][a-zA-Z0-9]*$/u.test(name)) {
    const problem =
      `invalid identifier ${JSON.stringify(name.slice(0, 40))}: it must ` +
      "start with a lowercase letter and contain only letters and digits";
    throw malformed(at, problem);
  }
  return name;
}

/** The first name of each path of a filter that `parseFilter` has accepted. Refuses what asks about a whole document. */
function fieldsAtTop(filter: unknown, at: string): readonly string[] {
  return givenMembers(filter)!.flatMap(([name, operand]) => {
    if (DOCUMENT_OPERATORS.includes(name)) {
      const message =
        `at ${at}: ${name} cannot be used in a condition on array elements; ` +
        "use a pipeline with $filter or $map";
      throw updateError("QUERY_UNSUPPORTED", Mongo.QUERY_FEATURE_NOT_ALLOWED, message);
    }
    if (!name.startsWith("$")) return name.split(".", 1);
    return LOGICAL_OPERATORS.includes(name)
      ? (operand as unknown[]).flatMap((each) => fieldsAtTop(each, at))
      : [];
  });
}

/** As `parseFilter`, whose messages name the place `at` instead of the filter, or of its member `wrapper`. */
function parseCondition(filter: unknown, at: string, wrapper = ""): FilterNode {
  try {
    return parseFilter(filter);
  } catch (error) {
    if (!isKvsError(error)) throw error;
    const message = withoutCode(error).replace(`at filter${wrapper}`, () => `at ${at}`);
    throw new KvsError(error.code, message, { outcome: "none", details: error.details });
  }
}

/**
 * Refuses `undefined` anywhere in a condition. The encoder would leave it out or make it null, and the condition would
 * select other elements than were meant.
 */
export function refuseUndefined(condition: unknown, at: string): void {
  let left = FILTER_VALUES_MAX;
  const steps: (string | number)[] = [];
  const visit = (step: string | number, value: unknown): void => {
    if (left-- === 0) throw tooLarge(`${FILTER_VALUES_MAX} values in a condition`);
    if (value !== undefined && typeof value !== "object") return;
    steps.push(step);
    if (value === undefined) {
      const path = steps.map((each) => (typeof each === "number" ? `[${each}]` : `.${each}`));
      throw malformed(
        at + path.join(""),
        "undefined is not allowed in a condition; use null or {$exists: false}",
      );
    }
    if (steps.length > 2 * DOCUMENT_DEPTH_MAX) throw tooDeep(at);
    visitWithin(value);
    steps.pop();
  };
  const visitWithin = (value: unknown): void => {
    if (!Array.isArray(value))
      for (const [name, member] of givenMembers(value) ?? []) visit(name, member);
    else
      for (let position = 0; position < value.length; position++) visit(position, value[position]);
  };
  visitWithin(condition);
}

function tooLarge(limit: string): Error {
  const message = `the update exceeds the limit of ${limit}; split it into several updates`;
  return updateError("QUERY_TOO_LARGE", Mongo.BAD_VALUE, message);
}
