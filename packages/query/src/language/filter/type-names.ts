import { type DocumentValue } from "@kvs/codec";
import { isNumber } from "../expression/arithmetic.ts";
import { queryError } from "../query-error.ts";
import { type TypeName } from "./filter-node.ts";
import { integerOf } from "./integer-tests.ts";
import { describeKind } from "./value-kind.ts";

/** The number of each type in BSON, for `{$type: 2}`. */
const TYPE_NUMBERS: ReadonlyMap<number, string> = new Map([
  [-1, "minKey"],
  [1, "double"],
  [2, "string"],
  [3, "object"],
  [4, "array"],
  [5, "binData"],
  [6, "undefined"],
  [7, "objectId"],
  [8, "bool"],
  [9, "date"],
  [10, "null"],
  [11, "regex"],
  [12, "dbPointer"],
  [13, "javascript"],
  [14, "symbol"],
  [15, "javascriptWithScope"],
  [16, "int"],
  [17, "timestamp"],
  [18, "long"],
  [19, "decimal"],
  [127, "maxKey"],
]);

/** Of the types above, those that no document here can hold. */
const NOT_HELD: ReadonlySet<string> = new Set([
  "undefined",
  "dbPointer",
  "javascript",
  "symbol",
  "javascriptWithScope",
]);

/** The operand of `$type`: a name, a number, or a list of these. */
export function parseTypes(operand: DocumentValue, at: string): readonly TypeName[] {
  const wanted: readonly DocumentValue[] = Array.isArray(operand) ? operand : [operand];
  if (wanted.length === 0) {
    const message = `at ${at}: $type must list at least one type`;
    throw queryError("QUERY_BAD_OPERAND", message, { mongoCode: 9 });
  }
  const names = wanted.flatMap((type, position) =>
    parseType(type, Array.isArray(operand) ? `${at}[${position}]` : at),
  );
  // What no document can hold, such as a symbol, is a type all the same: nothing has it.
  return [...new Set(names)].filter((name): name is TypeName => !NOT_HELD.has(name)).toSorted();
}

function parseType(type: DocumentValue, at: string): readonly string[] {
  if (type === "number") return ["decimal", "double", "int", "long"];
  if (typeof type === "string" && [...TYPE_NUMBERS.values()].includes(type)) return [type];
  const name = TYPE_NUMBERS.get(Number(integerOf(type)));
  if (name !== undefined) return [name];
  const known = `number, ${[...TYPE_NUMBERS.values()].join(", ")}`;
  if (typeof type === "string" || isNumber(type)) {
    throw queryError("QUERY_BAD_OPERAND", `at ${at}: unknown type; expected one of ${known}`);
  }
  const problem = `$type must be a type name or number, but got ${describeKind(type)}; the valid names are ${known}`;
  throw queryError("QUERY_BAD_OPERAND", `at ${at}: ${problem}`, { mongoCode: 14 });
}
