import { isDocument } from "@kvs/codec/internal";
import { describeGiven } from "../../base/arguments.ts";
import { QUERY_DEPTH_MAX } from "../../base/limits.ts";
import { protocolError } from "../../base/protocol-error.ts";
import { noDocumentValue } from "../../requests/query-document.ts";

/** Operators whose operands are stored as they are. Within these, a member that is `undefined` is absent, as on insert. */
const STORING: ReadonlySet<string> = new Set([
  "$set",
  "$setOnInsert",
  "$min",
  "$max",
  "$push",
  "$addToSet",
]);

/**
 * Refuses `undefined` in an update before it is encoded. The encoder would leave the member out: `$set` would do
 * nothing, and a condition of `$pull` or an array filter would hold for more than was meant.
 *
 * @param call The name of the method, for messages.
 * @throws {KvsError} `QUERY_BAD_OPERAND`, with the path; `BAD_OPTION` for what is no update at all.
 */
export function refuseUndefined(call: string, update: unknown, arrayFilters: unknown): void {
  if (typeof update !== "object" || update === null) {
    const message = `${call} expects an update such as {$set: {…}}, but got ${describeGiven(update)}`;
    throw protocolError("BAD_OPTION", message);
  }
  for (const [name, operand] of membersOf(update)) {
    const levels = STORING.has(String(name)) ? 1 : QUERY_DEPTH_MAX;
    refuseWithin("update", pathToUndefined(operand, levels, new Set())?.concat(name));
    if (name === "$push" || name === "$addToSet") refuseInClauses(name, operand);
  }
  if (arrayFilters === undefined) return;
  refuseWithin("arrayFilters", pathToUndefined(arrayFilters, QUERY_DEPTH_MAX, new Set()));
}

/** Without its `$each`, the operand `{$each: undefined}` would be an empty object, and that would be appended. */
function refuseInClauses(operator: string, fields: unknown): void {
  for (const [path, value] of isDocument(fields) ? membersOf(fields) : []) {
    for (const [name, clause] of isDocument(value) ? membersOf(value) : []) {
      const levels = CLAUSE_LEVELS.get(name);
      if (levels === undefined) continue;
      refuseWithin(
        "update",
        pathToUndefined(clause, levels, new Set())?.concat(name, path, operator),
      );
    }
  }
}

/** How deep each clause is searched. The elements of `$each` are values to store. */
const CLAUSE_LEVELS: ReadonlyMap<Step, number> = new Map([
  ["$each", 0],
  ["$position", 0],
  ["$slice", 0],
  ["$sort", 1],
]);

type Step = string | number;

function refuseWithin(root: string, backwards: readonly Step[] | undefined): void {
  if (backwards === undefined) return;
  const steps = backwards
    .toReversed()
    .map((step) => (typeof step === "number" ? `[${step}]` : `.${step}`));
  throw noDocumentValue(root + steps.join(""), undefined);
}

/** @param seen Values that were searched already. The encoder refuses cycles, and what is too deep or too large. */
function pathToUndefined(value: unknown, levels: number, seen: Set<object>): Step[] | undefined {
  if (value === undefined) return [];
  if (levels === 0 || typeof value !== "object" || value === null || seen.has(value))
    return undefined;
  if (levels > 1) seen.add(value);
  for (const [step, member] of membersOf(value)) {
    const path = pathToUndefined(member, levels - 1, seen);
    if (path !== undefined) return [...path, step];
  }
  return undefined;
}

function membersOf(value: object): Iterable<readonly [Step, unknown]> {
  if (Array.isArray(value) || value instanceof Map) return value.entries();
  return isDocument(value) && !("_bsontype" in value) ? Object.entries(value) : [];
}
