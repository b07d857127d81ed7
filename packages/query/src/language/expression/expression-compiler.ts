/** The syntax of expressions: literals, paths of fields, variables, arrays, objects and calls of operators. */
import {
  DOCUMENT_DEPTH_MAX,
  Decimal128,
  DocumentBuilder,
  type DocumentObject,
  type DocumentValue,
  compareStrings,
  compareValues,
  entriesOf,
  isDocument,
  memberOf,
  toDate,
  toExact,
  valueRank,
} from "@kvs/codec/internal";
import { closestName, isKvsError, quote } from "@kvs/env/internal";
import { clusterTimeOf } from "@kvs/protocol/internal";
import { type Collation, collate } from "../collation/collation.ts";
import { SEARCH_META } from "../document-meta.ts";
import { emptyNameCode, parsePath } from "../document-path.ts";
import { rankBesideMissing } from "../sort/sort-key.ts";
import { NO_MEMBER } from "../stored/path-reader.ts";
import {
  DECIMAL_STEPS,
  type Evaluation,
  type Evaluator,
  type Value,
  isArray,
} from "./evaluation.ts";
import { operatorNamed } from "./operator-table.ts";
import { type Binding, Call, type Compiler, errorAt } from "./operator.ts";

export interface ExpressionOptions {
  /** How texts compare. Default: by their bytes. */
  readonly collation?: Collation | undefined;
  /** Names of variables whose values each evaluation finds in its scope. */
  readonly variables?: readonly string[] | undefined;
}

/** Values in an expression, those within literals included: compiling cannot pause. */
export const EXPRESSION_VALUES_MAX = 20_000;

/** Regular expressions that are compiled with the expression. Each may take milliseconds, so the others wait for their use. */
const EAGER_REGEXES_MAX = 4;

const SYSTEM_VARIABLES = ["ROOT", "CURRENT", "REMOVE", "NOW", "CLUSTER_TIME"];

/** Compiles the expressions that are evaluated together for a document. */
export class ExpressionCompiler implements Compiler {
  readonly #collation: Collation | undefined;
  readonly #outerVariables: readonly string[];
  /** The variables that are bound here, innermost last. */
  readonly #bindings: ReadonlyMap<string, number>[] = [];
  readonly #constants = new Map<Evaluator, { readonly value: Value }>();
  readonly #paths = new Map<Evaluator, readonly string[]>();
  readonly #objects = new Map<Evaluator, readonly Evaluator[]>();
  readonly #withoutMembers = new Set<Evaluator>();
  #fields: Set<string> | "all" = new Set();
  #slots = 0;
  #steps = 0;
  #regexes = 0;

  constructor({ collation, variables = [] }: ExpressionOptions) {
    this.#collation = collation;
    this.#outerVariables = variables;
  }

  /** The top-level members that the expressions so far read. */
  get fields(): ReadonlySet<string> | "all" {
    return this.#fields;
  }

  /** The paths that the expressions so far read; `undefined` if one reads the whole document. */
  get paths(): (readonly string[])[] | undefined {
    if (this.#fields === "all") return undefined;
    return Array.from(this.#paths, ([evaluator, names]) =>
      this.#withoutMembers.has(evaluator) ? [...names, NO_MEMBER] : names,
    );
  }

  /** What one evaluation of all expressions so far costs on small values. */
  get steps(): number {
    return this.#steps;
  }

  /** @param expression A part of what `readExpression` gave, which bounds the recursion. */
  compile(expression: DocumentValue, at: string): Evaluator {
    this.#steps++;
    if (typeof expression === "string" && expression.startsWith("$"))
      return this.#path(expression, at);
    if (isArray(expression)) return this.#array(expression, at);
    if (!isDocument(expression)) return this.#constant(expression);
    const entries = entriesOf(expression);
    if (entries[0]?.[0].startsWith("$") !== true) return this.#object(entries, at);
    const [name, operand] = entries[0];
    if (entries.length > 1) {
      const problem = `the operator ${quote(name)} must be the only field in its object`;
      throw errorAt("QUERY_BAD_OPERAND", at, problem, 15_983);
    }
    if (name === "$literal" || name === "$const") return this.#constant(operand);
    return operatorNamed(name, at)(new Call(name, operand, `${at}.${name}`, this));
  }

  bind(names: readonly string[], expression: DocumentValue, at: string): Binding {
    const [slot, stepsBefore] = [this.#slots, this.#steps];
    this.#slots += names.length;
    this.#bindings.push(new Map(names.map((name, position) => [name, slot + position])));
    const evaluate = this.compile(expression, at);
    this.#bindings.pop();
    return { evaluate, slot, steps: this.#steps - stepsBefore };
  }

  constantOf(evaluator: Evaluator): { readonly value: Value } | undefined {
    return this.#constants.get(evaluator);
  }

  pathOf(evaluator: Evaluator): readonly string[] | undefined {
    return this.#paths.get(evaluator);
  }

  membersOf(evaluator: Evaluator): readonly Evaluator[] | undefined {
    return this.#objects.get(evaluator);
  }

  noteMembers(evaluator: Evaluator, members: readonly Evaluator[]): void {
    this.#objects.set(evaluator, members);
  }

  ignoreMembers(evaluator: Evaluator): void {
    this.#withoutMembers.add(evaluator);
  }

  compare(left: Value, right: Value, run: Evaluation): number {
    if (typeof left === "number" && typeof right === "number" && left !== right) {
      if (left < right) return -1;
      if (left > right) return 1;
    }
    if (left === undefined || right === undefined)
      return rankBesideMissing(left) - rankBesideMissing(right);
    if (this.#collation === undefined) return compareByBytes(left, right, run);
    return compareValues(this.#collated(left, run), this.#collated(right, run));
  }

  #collated(value: DocumentValue, run: Evaluation): DocumentValue {
    const collation = this.#collation!;
    const key = (text: string): string => {
      run.spend(8 + text.length);
      return collation.key(text);
    };
    return collate(run.weigh(value), { options: collation.options, id: collation.id, key });
  }

  addSteps(steps: number): void {
    this.#steps += steps;
  }

  mayCompileRegex(): boolean {
    return this.#regexes++ < EAGER_REGEXES_MAX;
  }

  #constant(value: Value): Evaluator {
    const evaluator = (): Value => value;
    this.#constants.set(evaluator, { value });
    return evaluator;
  }

  #array(expression: readonly DocumentValue[], at: string): Evaluator {
    const stepsBefore = this.#steps;
    const elements = expression.map((element, position) =>
      this.compile(element, `${at}[${position}]`),
    );
    if (elements.every((element) => this.#constants.has(element))) {
      this.#steps = stepsBefore;
      return this.#constant(elements.map((element) => this.#constants.get(element)!.value ?? null));
    }
    return (run) => elements.map((element) => element(run) ?? null);
  }

  #object(entries: readonly [string, DocumentValue][], at: string): Evaluator {
    const members = entries.map(([name, member]) => {
      if (name.includes(".")) {
        const problem = `the field name ${quote(name)} must not contain a dot; use nested objects or $setField`;
        throw errorAt("QUERY_BAD_PATH", at, problem, 16_412);
      }
      fieldNames(name, at);
      return [name, this.compile(member, `${at}.${name}`)] as const;
    });
    this.#steps += 2 * members.length;
    const evaluator: Evaluator = (run) => {
      const builder = new DocumentBuilder();
      for (let position = 0; position < members.length; position++) {
        const member = members[position]!;
        const value = member[1](run);
        if (value !== undefined) builder.add(member[0], value);
      }
      return builder.document;
    };
    this.noteMembers(
      evaluator,
      members.map(([, member]) => member),
    );
    return evaluator;
  }

  /** `$a.b` is short for `$$CURRENT.a.b`. */
  #path(text: string, at: string): Evaluator {
    if (text === "$")
      throw errorAt(
        "QUERY_BAD_PATH",
        at,
        'the field path is empty; use "$field" for a field, or $literal for a dollar sign',
        16_872,
      );
    const full = text.startsWith("$$") ? text.slice(2) : `CURRENT.${text.slice(1)}`;
    const dot = full.indexOf(".");
    const variable = dot < 0 ? full : full.slice(0, dot);
    const names = dot < 0 ? [] : fieldNames(full.slice(dot + 1), at);
    this.#steps += names.length / 2;
    const slot = this.#bindings.findLast((binding) => binding.has(variable))?.get(variable);
    if (slot !== undefined) return (run) => follow(run.slots[slot], names, 0, run);
    if (variable !== "ROOT" && variable !== "CURRENT") {
      const start = this.#outerVariable(variable, at);
      return names.length === 0 ? start : (run) => follow(start(run), names, 0, run);
    }
    return this.#field(names);
  }

  #field(names: readonly string[]): Evaluator {
    const position = this.#paths.size;
    const mayBeInherited = names.some((name) => name in Object.prototype);
    const evaluator: Evaluator = (run) => {
      if (run.fields !== undefined) return run.fields[position]!.value(run);
      return mayBeInherited
        ? follow(run.root, names, 0, run)
        : followUninherited(run.root, names, run);
    };
    if (names.length === 0) this.#fields = "all";
    else if (this.#fields !== "all") this.#fields.add(names[0]!);
    if (names.length > 0) this.#paths.set(evaluator, names);
    return evaluator;
  }

  #outerVariable(name: string, at: string): Evaluator {
    if (this.#outerVariables.includes(name)) return (run) => run.scope.variables?.get(name);
    if (name === "REMOVE") return this.#constant(undefined);
    if (name === "NOW") return (run) => toDate(run.scope.nowMs);
    if (name === "CLUSTER_TIME") return (run) => clusterTimeOf(run.scope.nowMs);
    if (name === SEARCH_META) {
      const problem = "$$SEARCH_META requires a pipeline that begins with $search";
      throw errorAt("QUERY_BAD_OPERAND", at, problem, 6_347_902);
    }
    if (name === "USER_ROLES") {
      throw errorAt(
        "QUERY_UNSUPPORTED",
        at,
        `$$${name} is not supported; pass its value as a literal`,
        238,
      );
    }
    const bound = this.#bindings.flatMap((binding) => [...binding.keys()]);
    const nearest = closestName(name.slice(0, 100), [
      ...bound,
      ...this.#outerVariables,
      ...SYSTEM_VARIABLES,
    ]);
    const advice = nearest === undefined ? "define it with $let" : `did you mean $$${nearest}?`;
    throw errorAt(
      "QUERY_BAD_OPERAND",
      at,
      `undefined variable ${quote(name)}; ${advice}`,
      /^[A-Za-z\P{ASCII}][\w\P{ASCII}]*$/u.test(name) ? 17_276 : 9,
    );
  }
}

/** Unlike the path of a filter, this one maps over arrays, and takes no name for an index. */
function follow(start: Value, names: readonly string[], from: number, run: Evaluation): Value {
  let value = start;
  for (let at = from; at < names.length; at++) {
    if (isArray(value)) return followInElements(value, names, at, run);
    if (value === undefined || !isDocument(value)) return undefined;
    value = memberOf(value, names[at]!);
  }
  return value;
}

/** As `follow`, for names that no object inherits, so that plain objects can be read directly. */
function followUninherited(start: Value, names: readonly string[], run: Evaluation): Value {
  let value = start;
  for (let at = 0; at < names.length; at++) {
    if (value?.constructor !== Object) return follow(value, names, at, run);
    value = (value as DocumentObject)[names[at]!];
  }
  return value;
}

function followInElements(
  array: readonly DocumentValue[],
  names: readonly string[],
  from: number,
  run: Evaluation,
): Value {
  run.spend(2 * array.length * (names.length - from));
  const found: DocumentValue[] = [];
  for (const element of array) {
    const value = isDocument(element) ? follow(element, names, from, run) : undefined;
    if (value !== undefined) found.push(value);
  }
  return found;
}

function compareByBytes(left: DocumentValue, right: DocumentValue, run: Evaluation): number {
  if (typeof left === "string" && typeof right === "string") {
    run.spend(Math.min(left.length, right.length) / 8);
    return compareStrings(left, right);
  }
  if (left instanceof Decimal128 || right instanceof Decimal128) run.spend(DECIMAL_STEPS / 4);
  // Values of different ranks are not looked into.
  if (typeof left === "object" && valueRank(left) === valueRank(right)) {
    run.weigh(left);
    run.weigh(right);
  }
  return compareValues(left, right);
}

/** The members of a DBRef, the only names with `$` that a path may have. */
const REFERENCE_NAMES = new Set(["$ref", "$id", "$db"]);

/** The names of a dotted path in an expression or a stage. */
export function fieldNames(path: string, at: string): readonly string[] {
  const { names } = parsePath(path, at, emptyNameCode(path));
  const bad = names.find(
    (name) => name.includes("\0") || (name.startsWith("$") && !REFERENCE_NAMES.has(name)),
  );
  if (bad === undefined) return names;
  const problem =
    `the field name ${quote(bad)} must not start with $ or contain a null character (U+0000); ` +
    "use $getField or $setField for such names";
  throw errorAt("QUERY_BAD_PATH", at, problem, bad.startsWith("$") ? 16_410 : 16_411);
}

/**
 * An exact copy of what a user wrote, within the limits of size and depth. Storing would leave `undefined` out or
 * take it for `null`; here that would compute something else than was meant, so it is refused.
 */
export function readExpression(expression: unknown, at: string): DocumentValue {
  let values = 0;
  const place: (string | number)[] = [];
  const here = (): string =>
    at + place.map((part) => (typeof part === "number" ? `[${part}]` : `.${part}`)).join("");
  const check = (value: unknown): void => {
    if (value === undefined) {
      throw errorAt(
        "QUERY_BAD_OPERAND",
        here(),
        'undefined is not allowed in an expression; use null or "$$REMOVE"',
      );
    }
    if (++values > EXPRESSION_VALUES_MAX) {
      const problem = `the expression has more than the ${EXPRESSION_VALUES_MAX} values allowed; split it`;
      throw errorAt("QUERY_TOO_LARGE", at, problem);
    }
    const parts = partsOf(value);
    if (parts !== undefined && place.length >= DOCUMENT_DEPTH_MAX) {
      const problem =
        `the expression is nested more than ${DOCUMENT_DEPTH_MAX} levels deep, ` +
        "or contains a circular reference";
      throw errorAt("QUERY_TOO_DEEP", here(), problem);
    }
    for (const [name, part] of parts ?? []) {
      place.push(name);
      check(part);
      place.pop();
    }
  };
  check(expression);
  try {
    return toExact(expression);
  } catch (error) {
    throw isKvsError(error) ? errorAt("QUERY_BAD_OPERAND", at, error.message) : error;
  }
}

function partsOf(value: unknown): Iterable<readonly [string | number, unknown]> | undefined {
  if (Array.isArray(value) || value instanceof Map) return value.entries();
  const isObject = typeof value === "object" && value !== null;
  if (!isObject || "_bsontype" in value || !isDocument(value)) return undefined;
  return Object.entries(value);
}
