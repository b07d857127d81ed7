/** What the families of operators are written with: the place of one call, its arguments, and its errors. */
import { type DocumentValue, bsonTypeOf, entriesOf, isDocument } from "@kvs/codec/internal";
import { type Random, closestName, quote } from "@kvs/env/internal";
import { type QueryErrorCode, queryError } from "../query-error.ts";
import { argumentCodes } from "./argument-codes.ts";
import { exactInt, isNumber } from "./arithmetic.ts";
import { type Evaluation, type Evaluator, type Value, isArray, isNullish } from "./evaluation.ts";

/** Compiles one call. */
export type Operator = (call: Call) => Evaluator;

/** A family of operators, by name. */
export type Operators = Readonly<Record<string, Operator>>;

/** What an operator may ask of the compiler. */
export interface Compiler {
  compile(expression: DocumentValue, at: string): Evaluator;
  /** Compiles `expression` with more variables. Their values belong into the slots from `slot` on. */
  bind(names: readonly string[], expression: DocumentValue, at: string): Binding;
  /** The value of a part that is the same for every document. */
  constantOf(evaluator: Evaluator): { readonly value: Value } | undefined;
  /** The names of a part that is only the path of a field. */
  pathOf(evaluator: Evaluator): readonly string[] | undefined;
  /** The members of a part that is written as an object. */
  membersOf(evaluator: Evaluator): readonly Evaluator[] | undefined;
  /** Notes that a part's value depends on nothing but these members. */
  noteMembers(evaluator: Evaluator, members: readonly Evaluator[]): void;
  /** Notes that only the type of a part's value is used, and the length of an array. */
  ignoreMembers(evaluator: Evaluator): void;
  /** The order of values under the collation; a missing value comes before `null`. */
  compare(left: Value, right: Value, run: Evaluation): number;
  /** Notes that an operator costs more than one step on small values. */
  addSteps(steps: number): void;
  /** Whether one more regular expression may be compiled now, and not at its first use. */
  mayCompileRegex(): boolean;
}

export interface Binding {
  readonly evaluate: Evaluator;
  readonly slot: number;
  /** What one evaluation costs on small values. */
  readonly steps: number;
}

/** MongoDB's numbers for the ways in which an integer can be wrong. */
type IntCodes = readonly [noNumber?: number, noInt?: number, negative?: number];

/** One use of an operator. */
export class Call {
  readonly name: string;
  readonly operand: DocumentValue;
  readonly at: string;
  readonly compiler: Compiler;

  constructor(name: string, operand: DocumentValue, at: string, compiler: Compiler) {
    this.name = name;
    this.operand = operand;
    this.at = at;
    this.compiler = compiler;
  }

  /** The arguments of an operator that takes a list. One argument needs no brackets. */
  list(
    min = 0,
    max: number = Infinity,
    mongoCode: number = min === max ? 16_020 : 28_667,
  ): Evaluator[] {
    const { operand, at, compiler } = this;
    const count = isArray(operand) ? operand.length : 1;
    if (count < min || count > max) {
      const range = max === Infinity ? `at least ${min}` : `${min} to ${max}`;
      const wanted = min === max ? String(min) : range;
      throw this.malformed(
        `wrong number of arguments: expected ${wanted}, but got ${count}`,
        mongoCode,
      );
    }
    if (!isArray(operand)) return [compiler.compile(operand, at)];
    return operand.map((argument, position) => compiler.compile(argument, `${at}[${position}]`));
  }

  /** The arguments of an operator that takes them by name, as they are written. */
  members(
    required: readonly string[],
    optional: readonly string[] = [],
  ): Map<string, DocumentValue> {
    const known = [...required, ...optional];
    const { noObject, unknown, missing } = argumentCodes(this.name);
    if (!isDocument(this.operand)) {
      throw this.malformed(
        `the operand must be an object with the fields ${known.join(", ")}, but got ${describe(this.operand)}`,
        noObject,
      );
    }
    const members = new Map(entriesOf(this.operand));
    for (const name of members.keys()) {
      if (known.includes(name)) continue;
      const nearest = closestName(name, known);
      const advice =
        nearest === undefined ? `expected one of ${known.join(", ")}` : `did you mean ${nearest}?`;
      throw this.malformed(`unknown argument ${quote(name)}; ${advice}`, unknown);
    }
    const absent = required.find((name) => !members.has(name));
    if (absent === undefined) return members;
    const mongoCode = typeof missing === "number" ? missing : missing[required.indexOf(absent)];
    throw this.malformed(`the required argument "${absent}" is missing`, mongoCode);
  }

  /** The arguments of an operator that takes them by name, compiled. */
  named<Required extends string, Optional extends string = never>(
    required: readonly Required[],
    optional: readonly Optional[] = [],
  ): Record<Required, Evaluator> & Partial<Record<Optional, Evaluator>> {
    const compiled = [...this.members(required, optional)].map(([name, argument]) => [
      name,
      this.compile(argument, name),
    ]);
    return Object.fromEntries(compiled) as Record<Required | Optional, Evaluator>;
  }

  /** Checks that an operator without arguments has none. */
  nothing(): void {
    const { operand } = this;
    const count = isDocument(operand)
      ? entriesOf(operand).length
      : isArray(operand)
        ? operand.length
        : 1;
    if (count === 0) return;
    const mongoCode = isDocument(operand) || isArray(operand) ? 3_040_501 : 10_065;
    throw this.malformed(`${this.name} takes no arguments; pass {}`, mongoCode);
  }

  /** The source of chance of an evaluation. */
  random({ scope }: Evaluation): Random {
    if (scope.random !== undefined) return scope.random;
    throw this.failed(`random numbers are not available here; remove ${this.name}`);
  }

  compile(argument: DocumentValue, name: string): Evaluator {
    return this.compiler.compile(argument, `${this.at}.${name}`);
  }

  /** The error for a call that is wrong for every document. */
  malformed(problem: string, mongoCode?: number): Error {
    return errorAt("QUERY_BAD_OPERAND", this.at, problem, mongoCode);
  }

  /** The error for values that the operator has no result for. */
  failed(problem: string, mongoCode?: number): Error {
    return errorAt("QUERY_EXPRESSION_FAILED", this.at, problem, mongoCode);
  }

  /** @param wanted With its article: "an array". */
  needs(wanted: string, value: Value, mongoCode?: number): Error {
    return this.failed(
      `${this.name} requires ${wanted}, but got ${describe(value)}; convert the value, or check it with $cond first`,
      mongoCode,
    );
  }

  array(value: Value, mongoCode?: number): readonly DocumentValue[] {
    if (!isArray(value)) throw this.needs("an array", value, mongoCode);
    return value;
  }

  text(value: Value, mongoCode?: number): string {
    if (typeof value !== "string") throw this.needs("a string", value, mongoCode);
    return value;
  }

  /** A number of any type that is an integer of 32 bits. */
  int(value: Value, mongoCodes: IntCodes = []): number {
    const int = exactInt(value);
    if (int === undefined)
      throw this.needs("a 32-bit integer", value, mongoCodes[isNumber(value) ? 1 : 0]);
    return int;
  }

  /** As `int`, and not negative. */
  index(value: Value, mongoCodes: IntCodes = []): number {
    const int = this.int(value, mongoCodes);
    if (int < 0) throw this.needs("a non-negative integer", value, mongoCodes[2]);
    return int;
  }
}

/** An operator of one argument. */
export function unary(apply: (value: Value, call: Call, run: Evaluation) => Value): Operator {
  return (call) => {
    const argument = call.list(1, 1)[0]!;
    return (run) => apply(argument(run), call, run);
  };
}

/** As `unary`, for an operator that looks at no member of its argument. The members of a field then stay encoded. */
export function unaryOnShape(apply: (value: Value, call: Call) => Value): Operator {
  return (call) => {
    const argument = call.list(1, 1)[0]!;
    call.compiler.ignoreMembers(argument);
    return (run) => apply(argument(run), call);
  };
}

/** An operator of one argument, which gives `null` for `null` and for a missing value. */
export function unaryOrNull(
  apply: (value: NonNullable<Value>, call: Call, run: Evaluation) => Value,
): Operator {
  return unary((value, call, run) => (isNullish(value) ? null : apply(value, call, run)));
}

/** An operator of two arguments. */
export function binary(
  apply: (left: Value, right: Value, call: Call, run: Evaluation) => Value,
): Operator {
  return (call) => {
    const [left, right] = call.list(2, 2) as [Evaluator, Evaluator];
    return (run) => apply(left(run), right(run), call, run);
  };
}

/** An operator that evaluates all of its `min` to `max` arguments first. */
export function variadic(
  min: number,
  max: number,
  apply: (values: readonly Value[], call: Call, run: Evaluation) => Value,
): Operator {
  return (call) => {
    const list = call.list(min, max);
    return (run) =>
      apply(
        list.map((argument) => argument(run)),
        call,
        run,
      );
  };
}

/** An error that names its place in the query. */
export function errorAt(
  code: QueryErrorCode,
  at: string,
  problem: string,
  mongoCode?: number,
): Error {
  const place = at.length <= 100 ? at : `${at.slice(0, 50)} … ${at.slice(-40)}`;
  return queryError(code, `at ${place}: ${problem}`, mongoCode === undefined ? {} : { mongoCode });
}

/** A value as messages name it: its type, and of a number the value too. */
export function describe(value: Value): string {
  if (value === undefined) return "a missing value";
  if (value === null) return "null";
  const type = bsonTypeOf(value);
  if (!isNumber(value)) return `a value of type ${type}`;
  return `the ${type} ${typeof value === "object" && "value" in value ? value.value : value.toString()}`;
}
