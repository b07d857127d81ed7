/** Operators that take objects apart and put them together. */
import {
  type AnyDocument,
  type DocumentValue,
  documentOf,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { type Evaluation, type Evaluator, type Value, isArray, isNullish } from "./evaluation.ts";
import { type Call, type Operators, unaryOrNull, variadic } from "./operator.ts";

export const OBJECT_OPERATORS: Operators = {
  $mergeObjects: variadic(0, Infinity, merge),
  $objectToArray: unaryOrNull((value, call, run) =>
    entries(value, call, run).map(([k, v]) => ({ k, v })),
  ),
  $arrayToObject: unaryOrNull(fromPairs),
  $getField: getField,
  $setField: (call) => {
    const { field, input, value } = call.named(["field", "input", "value"]);
    return changeField(call, field, input, value);
  },
  $unsetField: (call) => {
    const { field, input } = call.named(["field", "input"]);
    return changeField(call, field, input, () => undefined);
  },
};

/** Steps for a member of an object that is made. */
const MEMBER_STEPS = 4;

function entries(value: DocumentValue, call: Call, run: Evaluation): [string, DocumentValue][] {
  if (!isDocument(value))
    throw call.needs(
      "an object",
      value,
      { $mergeObjects: 40_400, $objectToArray: 40_390 }[call.name] ?? 4_161_105,
    );
  const members = run.entries(value);
  run.spend(members.length * MEMBER_STEPS);
  return members;
}

function merge(list: readonly Value[], call: Call, run: Evaluation): Value {
  const values = list.length === 1 && isArray(list[0]) ? list[0] : list;
  run.spend(values.length);
  const members = new Map<string, DocumentValue>();
  for (const value of values) {
    if (isNullish(value)) continue;
    for (const [name, member] of entries(value, call, run)) members.set(name, member);
  }
  return documentOf([...members]);
}

function fromPairs(value: DocumentValue, call: Call, run: Evaluation): Value {
  const pairs = call.array(value, 40_386);
  run.spend(pairs.length * 2 * MEMBER_STEPS);
  const members = new Map<string, DocumentValue>();
  const isListed = isArray(pairs[0]);
  for (const pair of pairs) {
    const refusal = (mongoCode: number): Error =>
      call.needs(
        "either all [name, value] pairs or all { k: name, v: value } objects, with string names",
        pair,
        mongoCode,
      );
    if (!isListed && !isDocument(pairs[0])) throw refusal(40_398);
    const [name, member] = isListed ? listedPair(pair, refusal) : namedPair(pair, refusal, run);
    if (typeof name !== "string") throw refusal(isListed ? 40_395 : 40_394);
    if (name.includes("\0")) throw refusal(isListed ? 4_940_400 : 4_940_401);
    run.spendOnText(name.length);
    members.set(name, member!);
  }
  return documentOf([...members]);
}

type Refusal = (mongoCode: number) => Error;

function listedPair(pair: DocumentValue, refusal: Refusal): readonly Value[] {
  if (!isArray(pair)) throw refusal(40_396);
  if (pair.length !== 2) throw refusal(40_397);
  return pair;
}

function namedPair(pair: DocumentValue, refusal: Refusal, run: Evaluation): readonly Value[] {
  if (!isDocument(pair)) throw refusal(40_391);
  if (run.entries(pair).length !== 2) throw refusal(40_392);
  const both = [memberOf(pair, "k"), memberOf(pair, "v")];
  if (both.includes(undefined)) throw refusal(40_393);
  return both;
}

function getField(call: Call): Evaluator {
  const { operand } = call;
  const isNamed = isDocument(operand) && entriesOf(operand)[0]?.[0].startsWith("$") !== true;
  const { field, input } = isNamed
    ? call.named(["field", "input"])
    : { field: call.compile(operand, "field"), input: call.compile("$$CURRENT", "input") };
  return (run) => {
    const name = call.text(field(run), 3_041_704);
    run.spendOnText(name.length);
    const object = input(run);
    if (isNullish(object)) return object;
    return isDocument(object) ? memberOf(object, name) : undefined;
  };
}

function changeField(call: Call, field: Evaluator, input: Evaluator, value: Evaluator): Evaluator {
  const constant = call.compiler.constantOf(field);
  const name = constant?.value;
  if (typeof name !== "string" || name.includes("\0")) {
    const isPath = typeof memberOf(call.operand as AnyDocument, "field") === "string";
    const ofComputed = isPath ? 4_161_108 : 4_161_106;
    const ofConstant = typeof name === "string" ? 9_534_700 : 4_161_107;
    throw call.malformed(
      '"field" must be a constant string; wrap it in $literal if it starts with $',
      constant === undefined ? ofComputed : ofConstant,
    );
  }
  return (run) => {
    const object = input(run);
    if (isNullish(object)) return null;
    const members = new Map(entries(object, call, run));
    const member = value(run);
    if (member === undefined) members.delete(name);
    else members.set(name, member);
    return documentOf([...members]);
  };
}
