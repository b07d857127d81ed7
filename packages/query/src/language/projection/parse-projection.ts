import { type DocumentValue } from "@kvs/codec";
import { type GivenMember, givenMembers } from "@kvs/protocol/internal";
import { PATH_NAMES_MAX, emptyNameCode, parsePath } from "../document-path.ts";
import { isNumber, toDouble } from "../expression/arithmetic.ts";
import { isTruthy } from "../expression/compile-expression.ts";
import { errorAt } from "../expression/operator.ts";
import { truncated } from "../filter/integer-tests.ts";
import { REFERENCE_NAMES } from "../filter/operator-names.ts";
import { parseElementCondition } from "../filter/parse-filter.ts";
import { QueryReader } from "../filter/query-reader.ts";
import { describeKind, isArray } from "../filter/value-kind.ts";
import { queryError } from "../query-error.ts";
import { ComputedFields, type FieldRule, type ProjectionContext } from "./computed-fields.ts";

/** Which members of documents to give: only those named, or all but those named, and what to compute. */
export interface Projection {
  /** `compute`: `computed` says what happens, and the other members are those of its `selection`. */
  readonly type: "include" | "exclude" | "compute";
  /** Whether `_id` is given as a whole. If not, `members` may name parts of it. */
  readonly includesId: boolean;
  readonly members: ProjectionTree;
  /** Present with `$slice`, `$elemMatch`, the positional `$` or an expression. */
  readonly computed?: ComputedFields;
  /** Whether a field is `{$meta: "textScore"}`. */
  readonly hasScore?: boolean;
}

/** Names, and beneath each "all of it" or the names that follow it in a path. */
export interface ProjectionTree extends ReadonlyMap<string, "all" | ProjectionTree> {
  /** A field is computed beneath. A value without members then stays, to hold the place of the object that replaces it. */
  readonly hasComputed?: boolean;
}

/** Fields named in one projection. */
export const PROJECTION_FIELDS_MAX = 1000;

/**
 * Parses and checks a projection: `{ name: 1, "address.city": 1 }`, `{ password: 0 }`, nested `{ address: { city: 1 } }`,
 * a list of names, or one with operators and expressions. `_id` is given unless it is set to 0. Nothing named: everything.
 *
 * @throws {KvsError} `QUERY_BAD_PROJECTION` for inclusion beside exclusion, or a path within another;
 *   the errors of `parseFilter` and `compileExpression`.
 */
export function parseProjection(projection: unknown, context: ProjectionContext = {}): Projection {
  const members = Array.isArray(projection) ? listedMembers(projection) : givenMembers(projection);
  if (members === undefined)
    throw badOperand(
      "projection",
      `must be an object or an array of field names, but got ${describeKind(projection)}`,
    );
  const reader = new ProjectionReader();
  reader.readMembers(members, [], "projection");
  return reader.finish(context);
}

/** As MongoDB's driver reads a list: an empty one gives `_id` alone. */
function listedMembers(names: readonly unknown[]): readonly GivenMember[] {
  return Array.from(new Set(names.length === 0 ? ["_id"] : names), (name) => {
    if (typeof name === "string") return [name, 1];
    throw badOperand(
      `projection[${names.indexOf(name)}]`,
      `a field name must be a string, but got ${describeKind(name)}`,
    );
  });
}

interface MutableTree extends Map<string, "all" | MutableTree> {
  hasComputed?: boolean;
}

class ProjectionReader {
  /** Every path that is named. */
  readonly #members: MutableTree = new Map();
  readonly #rules: FieldRule[] = [];
  readonly #values = new QueryReader();
  #fields = 0;
  #hasScore = false;
  #type: "include" | "exclude" | undefined;
  #id: boolean | undefined;

  readMembers(members: readonly GivenMember[], above: readonly string[], at: string): void {
    for (const [name, value] of members) {
      const place = `${at}.${name.slice(0, 100)}`;
      const isPositional = name.endsWith(".$");
      const path = isPositional ? name.slice(0, -2) : name;
      const names = [...above, ...parsePath(path, place, emptyNameCode(path)).names];
      refuseOperator(names, place);
      if (names.length > PATH_NAMES_MAX) {
        throw queryError(
          "QUERY_TOO_DEEP",
          "the projection is nested deeper than a document can be",
          {
            namesMax: PATH_NAMES_MAX,
          },
        );
      }
      if (isPositional) this.#readPositional(value, names, place);
      else this.#readMember(value, names, place);
    }
  }

  finish(context: ProjectionContext): Projection {
    const has = (kind: FieldRule["type"]): boolean =>
      this.#rules.some((rule) => rule.type === kind);
    if (has("position") && has("elemMatch")) {
      throw badProjection(
        "projection",
        "the positional $ and $elemMatch cannot be used in the same projection",
        31_255,
      );
    }
    const type =
      this.#type ??
      (this.#id === true || (has("elemMatch") && !has("slice")) ? "include" : "exclude");
    const hasIdParts = this.#members.has("_id");
    const includesId = this.#id ?? !(type === "include" && hasIdParts);
    const selection = { type, includesId, members: this.#members };
    if (this.#rules.length === 0) return selection;
    for (const rule of this.#rules) this.#leaveToRule(rule, type);
    return {
      ...selection,
      type: "compute",
      hasScore: this.#hasScore,
      computed: new ComputedFields(selection, this.#rules, context),
    };
  }

  #readMember(given: unknown, names: readonly string[], at: string): void {
    const members = givenMembers(given);
    if (members?.length === 0)
      throw badOperand(at, "an empty object is not a valid projection value", 51_270);
    if (members !== undefined && !isOperator(members[0]![0])) {
      this.readMembers(members, names, at);
      return;
    }
    this.#count();
    if (members?.length === 1 && this.#readOperator(members[0]!, names, at)) return;
    const value = this.#values.value(given, at);
    if (typeof value === "boolean" || isNumber(value)) {
      this.#readFlag(isTruthy(value), names, at);
    } else {
      this.#setType("include", at);
      this.#addRule({ type: "expression", names, expression: value, at }, at);
    }
  }

  /** @returns Whether it is an operator of projections, and not one of expressions. */
  #readOperator([operator, operand]: GivenMember, names: readonly string[], at: string): boolean {
    if (operator === "$meta") {
      // Unlike other expressions, it makes no inclusion.
      const expression = { $meta: this.#values.value(operand, at) };
      this.#addRule({ type: "expression", names, expression, at }, at);
      this.#hasScore = true;
      return true;
    }
    if (operator === "$elemMatch") {
      if (names.length > 1)
        throw badProjection(
          at,
          "$elemMatch can only project a top-level field; use $filter for a nested field",
          31_275,
        );
      if (givenMembers(operand) === undefined)
        throw badOperand(
          at,
          `$elemMatch must be an object, but got ${describeKind(operand)}`,
          31_274,
        );
      this.#addRule(
        { type: "elemMatch", names, condition: parseElementCondition(this.#values, operand, at) },
        at,
      );
      return true;
    }
    const range =
      operator === "$slice" ? rangeOf(this.#values.value(operand, `${at}.$slice`)) : undefined;
    if (range !== undefined) this.#addRule({ type: "slice", names, ...range }, at);
    return range !== undefined;
  }

  #readFlag(isIncluded: boolean, names: readonly string[], at: string): void {
    if (names.length === 1 && names[0] === "_id") {
      if (this.#id !== undefined || this.#members.has("_id")) throw collision(at);
      this.#id = isIncluded;
    } else {
      this.#addPath(names, at);
      this.#setType(isIncluded ? "include" : "exclude", at);
    }
  }

  #readPositional(given: unknown, names: readonly string[], at: string): void {
    this.#count();
    const value = this.#values.value(given, at);
    const isFlag = typeof value === "boolean" || isNumber(value);
    if (!isFlag || !isTruthy(value)) {
      const ofOthers = givenMembers(given) === undefined ? 31_308 : 31_271;
      throw badProjection(
        at,
        "the positional $ can only be used to include a field; set the value to 1",
        isFlag ? 31_395 : ofOthers,
      );
    }
    if (this.#rules.some(({ type }) => type === "position")) {
      throw badProjection(
        at,
        "a projection can have only one positional $; remove one, or use $elemMatch",
        31_276,
      );
    }
    this.#setType("include", at);
    this.#addRule({ type: "position", names }, at);
  }

  #count(): void {
    if (++this.#fields <= PROJECTION_FIELDS_MAX) return;
    throw queryError(
      "QUERY_TOO_LARGE",
      `the projection exceeds the limit of ${PROJECTION_FIELDS_MAX} fields`,
      { fieldsMax: PROJECTION_FIELDS_MAX },
    );
  }

  #setType(type: "include" | "exclude", at: string): void {
    this.#type ??= type;
    if (this.#type === type) return;
    const problem =
      "cannot mix inclusion and exclusion, except for _id; list only the fields to include, or only the fields to exclude";
    throw badProjection(at, problem, type === "exclude" ? 31_254 : 31_253);
  }

  #addRule(rule: FieldRule, at: string): void {
    this.#addPath(rule.names, at);
    this.#rules.push(rule);
  }

  /** The selection keeps what an operator cuts down, and the objects on the way to what is computed. */
  #leaveToRule({ type, names }: FieldRule, selection: "include" | "exclude"): void {
    const isComputed = type === "expression" || type === "elemMatch";
    if (!isComputed && selection === "include") return;
    let tree = this.#members;
    for (const name of names.slice(0, -1)) {
      tree = tree.get(name) as MutableTree;
      if (isComputed) tree.hasComputed = true;
    }
    tree.delete(names.at(-1)!);
  }

  #addPath(names: readonly string[], at: string): void {
    if (names[0] === "_id" && this.#id !== undefined)
      throw collision(at, names.length > 1 ? 31_249 : 31_250);
    let tree = this.#members;
    for (const name of names.slice(0, -1)) {
      const next: "all" | MutableTree = tree.get(name) ?? new Map<string, "all" | MutableTree>();
      if (next === "all") throw collision(at, 31_249);
      tree.set(name, next);
      tree = next;
    }
    const last = names.at(-1)!;
    if (tree.has(last)) throw collision(at);
    tree.set(last, "all");
  }
}

/** The operand of `$slice` as a count, or as a start and a count; `undefined` if it is the expression of that name. */
function rangeOf(
  operand: DocumentValue,
): { readonly skip: number; readonly count: number } | undefined {
  const [first, second] = (isArray(operand) ? operand : [operand]).map(countOf);
  if (first === undefined) return undefined;
  if (!isArray(operand)) return { skip: Math.min(first, 0), count: Math.abs(first) };
  return operand.length === 2 && second !== undefined && second > 0
    ? { skip: first, count: second }
    : undefined;
}

function countOf(value: DocumentValue): number | undefined {
  if (!isNumber(value)) return undefined;
  return Number(truncated(value)?.integer ?? (Math.sign(toDouble(value)) * 2 ** 31 || 0));
}

function isOperator(name: string): boolean {
  return name.startsWith("$") && !REFERENCE_NAMES.includes(name);
}

function refuseOperator(names: readonly string[], at: string): void {
  const operator = names.find(isOperator);
  if (operator === undefined) return;
  const advice =
    operator === "$"
      ? 'the positional $ must be at the end of a path, as in "items.$"'
      : "an operator must be the only key in a field's value";
  throw badProjection(
    at,
    `${operator.slice(0, 40)} is not a valid field name; ${advice}`,
    operator === "$" && names.at(-1) !== "$" ? 31_394 : 16_410,
  );
}

/** MongoDB has 31249 for a path within an earlier one. */
function collision(at: string, mongoCode = 31_250): Error {
  return badProjection(
    at,
    "the path overlaps another path in the projection; specify only one of them",
    mongoCode,
  );
}

function badProjection(at: string, problem: string, mongoCode: number): Error {
  return queryError("QUERY_BAD_PROJECTION", `at ${at}: ${problem}`, { mongoCode });
}

function badOperand(at: string, problem: string, mongoCode?: number): Error {
  return errorAt("QUERY_BAD_OPERAND", at, `${problem}; write {field: 1} or {field: 0}`, mongoCode);
}

/** The dotted paths that a tree names. */
export function pathsIn(tree: ProjectionTree, above = ""): string[] {
  const paths: string[] = [];
  for (const [name, branch] of tree) {
    if (branch === "all") paths.push(above + name);
    else paths.push(...pathsIn(branch, `${above}${name}.`));
  }
  return paths;
}
