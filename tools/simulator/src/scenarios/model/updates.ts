/** Updates as data: a plain interpreter for the operators that the model uses, and their generator. */
import { pick } from "@kvs/env/internal";
import { drawSome } from "../documents/workloads/collections.ts";
import { fieldsOf } from "./draws.ts";
import type { Draw } from "./feature.ts";
import { type Doc, type Fields, compare, exactTextOf, present } from "./values.ts";

/** Operators, or a pipeline of one `$set` that adds to `n`. */
export type Update =
  | Fields
  | readonly [{ readonly $set: { readonly n: { readonly $add: readonly [object, number] } } }];

/** Thrown by an operator that meets a value of the wrong type. */
export const WRONG_TYPE = "UPDATE_WRONG_TYPE";

/** The elements that each `$push` keeps by its `$slice`. */
const KEPT_ITEMS = 3;

/** Each gives the new value of a top-level field. `undefined` removes the field. */
const OPERATORS: Readonly<Record<string, (value: unknown, operand: never) => unknown>> = {
  $set: (_value, operand) => operand,
  $setOnInsert: (_value, operand) => operand,
  $unset: () => undefined,
  $inc: (value = 0, by: number) => (value as number) + by,
  $max: (value, operand) => (value === undefined || compare(operand, value) > 0 ? operand : value),
  $min: (value, operand) => (value === undefined || compare(operand, value) < 0 ? operand : value),
  $push: (list = [], each) =>
    Array.isArray(list) ? [...list, each].slice(-KEPT_ITEMS) : WRONG_TYPE,
  $pop: (list) => (Array.isArray(list) ? list.slice(1) : list && WRONG_TYPE),
};

/** @returns `WRONG_TYPE` if the update must fail. */
export function updated(document: Doc, update: Update, isInsert = false): Doc | typeof WRONG_TYPE {
  if (Array.isArray(update))
    return {
      ...document,
      n: ((document["n"] as number | undefined) ?? 0) + update[0].$set.n.$add[1],
    };
  const changes = Object.entries(update as Record<string, Fields>)
    .filter(([operator]) => isInsert || operator !== "$setOnInsert")
    .flatMap(([operator, fields]) =>
      Object.entries(fields).map(([name, operand]) => ({ operator, name, operand })),
    );
  const result: Record<string, unknown> = { ...document };
  // New fields are added in the order of their names.
  for (const { operator, name, operand } of changes.toSorted((one, other) =>
    compare(one.name, other.name),
  )) {
    const given = operator === "$push" ? (operand as { $each: unknown[] }).$each[0] : operand;
    result[name] = OPERATORS[operator]!(result[name], given as never);
    if (result[name] === WRONG_TYPE) return WRONG_TYPE;
  }
  return present(result) as Doc;
}

/** Whether the update counts as a modification of the document, given its result. */
export function isModified(document: Doc, update: Update, result: Doc): boolean {
  return trimsArray(document, update) || exactTextOf(result) !== exactTextOf(document);
}

/** Whether a `$slice` removes an element. As in MongoDB, that is a modification even if the array ends up the same. */
export function trimsArray(document: Doc, update: Update): boolean {
  return Object.keys((update as Fields)["$push"] ?? {}).some((name) => {
    const list = document[name];
    return Array.isArray(list) && list.length >= KEPT_ITEMS;
  });
}

/** Of one to three fields. Some updates change only a field that no index has, and some change nothing. */
export function drawUpdate(draw: Draw): Update {
  const { random } = draw;
  if (random.chance(0.04))
    return [{ $set: { n: { $add: [{ $ifNull: ["$n", 0] }, pick(random, [0, 1])] } } }];
  const update: Record<string, Fields> = {};
  const changes = new Map(
    drawSome(random, pick(random, [1, 3]), () => drawChange(draw)).map((it) => [it[1], it]),
  );
  for (const [operator, name, operand] of changes.values())
    update[operator] = { ...update[operator], [name]: operand };
  return update;
}

function drawChange(draw: Draw): [operator: string, name: string, operand: unknown] {
  const { random, setup } = draw;
  const [name, drawValue] = pick(random, fieldsOf(setup));
  if (random.chance(0.1)) return ["$inc", "hidden", 1];
  if (random.chance(0.2))
    return [pick(random, ["$inc", "$inc", "$max", "$min"]), "n", pick(random, [-1, 1, 2, 5])];
  if (name === "tags" && random.chance(0.5))
    return random.chance(0.7)
      ? ["$push", name, { $each: [pick(random, ["p", "t"])], $slice: -KEPT_ITEMS }]
      : ["$pop", name, -1];
  const value = random.chance(name === "at" ? 0.02 : 0.15) ? undefined : drawValue(draw);
  return value === undefined ? ["$unset", name, 1] : ["$set", name, value];
}
