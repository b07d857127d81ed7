/** Operators that compare, decide, bind variables and loop. */
import { type DocumentValue, entriesOf, isDocument } from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import { type Evaluator, type Value, isArray, isNullish, isTruthy } from "./evaluation.ts";
import {
  type Binding,
  Call,
  type Operator,
  type Operators,
  binary,
  describe,
  unary,
} from "./operator.ts";

export const CONTROL_OPERATORS: Operators = {
  $cmp: comparison((order) => Math.sign(order) | 0),
  $eq: comparison((order) => order === 0),
  $ne: comparison((order) => order !== 0),
  $gt: comparison((order) => order > 0),
  $gte: comparison((order) => order >= 0),
  $lt: comparison((order) => order < 0),
  $lte: comparison((order) => order <= 0),
  $and: junction(false),
  $or: junction(true),
  $not: unary((value) => !isTruthy(value)),
  $expr: (call) => call.compiler.compile(call.operand, call.at),
  $cond: condition,
  $ifNull: ifNull,
  $switch: branches,
  $let: letVariables,
  $map: map,
  $filter: filter,
  $reduce: reduce,
};

function comparison(answer: (order: number) => Value): Operator {
  return binary((left, right, call, run) => answer(call.compiler.compare(left, right, run)));
}

/** @param decisive The truth of an argument that ends the evaluation, and is the result then. */
function junction(decisive: boolean): Operator {
  return (call) => {
    const list = call.list();
    return (run) => {
      for (const argument of list) if (isTruthy(argument(run)) === decisive) return decisive;
      return !decisive;
    };
  };
}

function condition(call: Call): Evaluator {
  const names = ["if", "then", "else"] as const;
  const named = isDocument(call.operand) ? call.named(names) : undefined;
  const list = named === undefined ? call.list(3, 3) : names.map((name) => named[name]);
  const [test, whenTrue, whenFalse] = list as [Evaluator, Evaluator, Evaluator];
  return (run) => (isTruthy(test(run)) ? whenTrue(run) : whenFalse(run));
}

function ifNull(call: Call): Evaluator {
  const list = call.list(2, Infinity, 1_257_300);
  return (run) => {
    let value: Value;
    for (const argument of list) {
      value = argument(run);
      if (!isNullish(value)) break;
    }
    return value;
  };
}

function branches(call: Call): Evaluator {
  const members = call.members(["branches"], ["default"]);
  const written = members.get("branches");
  if (!isArray(written) || written.length === 0) {
    throw call.malformed(
      '"branches" must be an array with at least one { case, then }',
      isArray(written) ? 40_068 : 40_061,
    );
  }
  const cases = written.map((branch, position) => {
    const at = `${call.at}.branches[${position}]`;
    const named = new Call("$switch.branches", branch, at, call.compiler).named(["case", "then"]);
    return [named.case, named.then] as const;
  });
  const otherwise = optional(call, members, "default");
  return (run) => {
    for (const [test, result] of cases) if (isTruthy(test(run))) return result(run);
    if (otherwise === undefined)
      throw call.failed('no branch of $switch matched; add a "default"', 40_066);
    return otherwise(run);
  };
}

function letVariables(call: Call): Evaluator {
  const members = call.members(["vars", "in"]);
  const variables = members.get("vars")!;
  if (!isDocument(variables))
    throw call.malformed(
      `"vars" must be an object, but got ${describe(variables)}`,
      isArray(variables) ? 9 : 10_065,
    );
  const entries = entriesOf(variables);
  const values = entries.map(([name, value]) => call.compile(value, `vars.${name}`));
  const names = entries.map(([name]) => variableName(call, name));
  const { evaluate, slot } = call.compiler.bind(names, members.get("in")!, `${call.at}.in`);
  return (run) => {
    for (let at = 0; at < values.length; at++) run.slots[slot + at] = values[at]!(run);
    return evaluate(run);
  };
}

function map(call: Call): Evaluator {
  const members = call.members(["input", "in"], ["as", "arrayIndexAs"]);
  const input = call.compile(members.get("input")!, "input");
  const { evaluate, slot, steps } = loopBody(call, members, "in");
  return (run) => {
    const value = input(run);
    if (isNullish(value)) return null;
    const array = call.array(value, 16_883);
    run.spend(array.length * steps);
    return array.map((element, index) => {
      run.slots[slot] = element;
      run.slots[slot + 1] = index;
      return evaluate(run) ?? null;
    });
  };
}

function filter(call: Call): Evaluator {
  const members = call.members(["input", "cond"], ["as", "arrayIndexAs", "limit"]);
  const input = call.compile(members.get("input")!, "input");
  const limit = optional(call, members, "limit");
  const { evaluate, slot, steps } = loopBody(call, members, "cond");
  return (run) => {
    const value = input(run);
    if (isNullish(value)) return null;
    const array = call.array(value, 28_651);
    if (array.length === 0) return array;
    const given = limit?.(run);
    const most = isNullish(given) ? Infinity : call.int(given, [327_391, 327_391]);
    if (most < 1) throw call.needs("a limit of at least 1", given, 327_392);
    const kept: DocumentValue[] = [];
    for (let index = 0; index < array.length && kept.length < most; index++) {
      run.spend(steps);
      run.slots[slot] = array[index];
      run.slots[slot + 1] = index;
      if (isTruthy(evaluate(run))) kept.push(array[index]!);
    }
    return kept;
  };
}

function reduce(call: Call): Evaluator {
  const members = call.members(["input", "initialValue", "in"], ["as", "arrayIndexAs", "valueAs"]);
  const input = call.compile(members.get("input")!, "input");
  const initial = call.compile(members.get("initialValue")!, "initialValue");
  const { evaluate, slot, steps } = loopBody(call, members, "in");
  return (run) => {
    const value = input(run);
    if (isNullish(value)) return null;
    const array = call.array(value, 40_080);
    run.spend(array.length * steps);
    let result = initial(run);
    for (let index = 0; index < array.length; index++) {
      run.slots[slot] = array[index];
      run.slots[slot + 1] = index;
      run.slots[slot + 2] = result;
      result = evaluate(run);
    }
    return result;
  };
}

/** The body of a loop, whose slots hold the element, its index, and for `$reduce` the value so far. */
function loopBody(call: Call, members: ReadonlyMap<string, DocumentValue>, body: string): Binding {
  const nameOf = (argument: string, usual: string): string =>
    members.has(argument) ? variableName(call, members.get(argument)) : usual;
  const names = [nameOf("as", "this"), nameOf("arrayIndexAs", "IDX")];
  if (call.name === "$reduce") names.push(nameOf("valueAs", "value"));
  if (new Set(names).size < names.length) {
    throw call.malformed("two variables have the same name; rename one");
  }
  return call.compiler.bind(names, members.get(body)!, `${call.at}.${body}`);
}

function variableName(call: Call, name: Value): string {
  const isValid = typeof name === "string" && /^[a-z\P{ASCII}][\w\P{ASCII}]*$/u.test(name);
  if (isValid || name === "CURRENT") return name;
  throw call.malformed(
    `invalid variable name (${typeof name === "string" ? quote(name) : describe(name)}): ` +
      "it must start with a lowercase letter and contain only letters, digits and _",
    9,
  );
}

function optional(
  call: Call,
  members: ReadonlyMap<string, DocumentValue>,
  name: string,
): Evaluator | undefined {
  const argument = members.get(name);
  return argument === undefined ? undefined : call.compile(argument, name);
}
