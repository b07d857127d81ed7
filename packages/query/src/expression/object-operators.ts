/** Operators that take objects apart and put them together. */
import { type DocumentValue, documentOf, isDocument, memberOf } from "@kvs/codec";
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
  for (const pair of pairs) {
    const [name, member] = isArray(pairs[0]) ? listedPair(pair) : namedPair(pair, run);
    if (typeof name !== "string" || member === undefined || name.includes("\0")) {
      throw call.needs(
        "only pairs [name, value] or only { k: name, v: value }, with texts as names",
        pair,
      );
    }
    run.spendOnText(name.length);
    members.set(name, member);
  }
  return documentOf([...members]);
}

function listedPair(pair: DocumentValue): readonly Value[] {
  return isArray(pair) && pair.length === 2 ? pair : [];
}

function namedPair(pair: DocumentValue, run: Evaluation): readonly Value[] {
  return isDocument(pair) && run.entries(pair).length === 2
    ? [memberOf(pair, "k"), memberOf(pair, "v")]
    : [];
}

function getField(call: Call): Evaluator {
  const { operand } = call;
  const isNamed =
    isDocument(operand) && (memberOf(operand, "field") ?? memberOf(operand, "input")) !== undefined;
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
  const name = call.compiler.constantOf(field)?.value;
  if (typeof name !== "string" || name.includes("\0")) {
    throw call.malformed(
      "field is no literal text; give one, within $literal if it begins with $",
      4_161_106,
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
