/**
 * Works out which documents and fields the stages after a query or a join read. The query or the
 * join may leave the rest out.
 */
import {
  type AnyDocument,
  type DocumentValue,
  compareValues,
  entriesIn,
  memberOf,
} from "@kvs/codec/internal";
import { type GroupEnds } from "../../indexes/series/series-path.ts";
import { indexOfName } from "../../language/document-path.ts";
import { NO_MEMBER, type Paths } from "../../language/stored/path-reader.ts";
import { type Need } from "../../plans/document-search.ts";
import { listStageOf } from "./list-stages.ts";
import { ignoresOrder } from "./order-needs.ts";
import { flagOf } from "./stage-effects.ts";
import { type StageCall } from "./stage.ts";
import { sampleSize } from "./stream-stages.ts";

type PartNeed = "whole" | Exclude<Need, string | { readonly distinct: string }>;

/** @param calls The stages after the query, which have been compiled. */
export function needOf(calls: readonly StageCall[]): Need {
  const need = fieldsNeededBy(calls[0]);
  // Under a collation, the first of several equal strings stands for all of them.
  if (calls[0]?.within.collation !== undefined || !ignoresOrder(calls)) return need;
  return { ...(need !== "whole" && need), ignoresOrder: true };
}

function fieldsNeededBy(call: StageCall | undefined): PartNeed {
  if (call?.name === "$sample")
    return { sample: { size: sampleSize(call), random: call.run.scope.random } };
  if (call?.name === "$project") return includedBy(call);
  if (call?.name !== "$group" && call?.name !== "$sortByCount") return "whole";
  const { fields, name } = call;
  return {
    paths: fields === "all" ? undefined : [...fields],
    groups: name === "$group" ? groupsOf(call) : undefined,
  };
}

/**
 * Recognizes a `$group` that needs only the first or last document of each group. It groups by one field, and its
 * accumulators are either all `$first` or `$last`, or all `$top` or `$bottom` with the same `sortBy`.
 */
function groupsOf(call: StageCall): GroupEnds | undefined {
  const members = new Map(entriesIn(call.operand));
  const path = pathOf(members.get("_id")!);
  members.delete("_id");
  if (path === undefined) return undefined;
  const accumulators = [...members.values()].map((given) => entriesIn(given)[0]!);
  const names = accumulators.map(([name]) => name);
  const readsFirst = names.includes("$first") || names.includes("$top");
  if (names.every((name) => name === "$first" || name === "$last"))
    return { path, wantsFirst: names.length > 0, wantsLast: names.includes("$last"), readsFirst };
  if (!names.every((name) => name === "$top" || name === "$bottom")) return undefined;
  const orders = accumulators.map(([, operand]) => memberOf(operand as AnyDocument, "sortBy")!);
  if (orders.some((order) => compareValues(order, orders[0]) !== 0)) return undefined;
  return {
    path,
    order: call.order(orders[0]),
    wantsFirst: true,
    wantsLast: names.includes("$bottom"),
    readsFirst,
  };
}

/**
 * Returns the paths of a `$project` that only includes fields. An index may cover one field and `_id`. It could give
 * several fields in another order than the document has them.
 */
function includedBy({ operand }: StageCall): PartNeed {
  const members = new Map(entriesIn(operand));
  const id = members.has("_id") ? flagOf(members.get("_id")!) : true;
  members.delete("_id");
  const isInclusion =
    members.size > 0 && [...members.values()].every((given) => flagOf(given) === true);
  if (id === undefined || !isInclusion) return "whole";
  const paths = [...(id ? ["_id"] : []), ...members.keys()];
  return members.size === 1 ? { paths } : { orderedPaths: paths };
}

/** The path in `"$path"` and in `{ name: "$path" }`. Both take a missing value for null, as an index does. */
function pathOf(id: DocumentValue): string | undefined {
  const [only, other] = entriesIn(id);
  const value =
    only !== undefined && other === undefined && !only[0].startsWith("$") ? only[1] : id;
  return typeof value === "string" && /^\$[^$]/u.test(value) ? value.slice(1) : undefined;
}

/**
 * The paths of their input that these stages read or pass on. `undefined` stands for whole documents.
 *
 * @param after The paths that are read of their output.
 */
export function pathsReadBy(calls: readonly StageCall[], after?: Paths): Paths | undefined {
  let all: Paths = [];
  for (const call of calls) {
    const summarizes = call.name === "$sortByCount" || call.name === "$bucket";
    const { paths, keptPaths } = summarizes
      ? { paths: call.paths, keptPaths: [] }
      : (listStageOf(call) ?? {});
    // A decoded document would move a name such as "7" to the front.
    if (paths === undefined || keptPaths?.flat().some((name) => indexOfName(name) >= 0) === true)
      return undefined;
    all = all.concat(paths, keptPaths ?? []);
    if (keptPaths !== undefined) return all;
  }
  return after && all.concat(after);
}

/** The paths of a join's matches that the later stages read or pass on. `undefined` stands for all. */
export function joinedPathsOf(
  as: readonly string[],
  later: readonly StageCall[],
): Paths | undefined {
  const field = as.join(".");
  if (later[0] !== undefined && keepsOnlyEmpty(later[0], field) && as.length === 1) {
    const tested = pathsReadBy(later.slice(0, 1), []);
    return tested && pathsBelow(as, tested);
  }
  const end = later.findIndex((call) => removes(call, field));
  const read = end < 0 ? pathsReadBy(later) : pathsReadBy(later.slice(0, end), []);
  return read && pathsBelow(as, read);
}

/** What these paths read of the documents in the array at `as`. */
function pathsBelow(as: readonly string[], paths: Paths): Paths | undefined {
  const below: (readonly string[])[] = [];
  for (const path of paths) {
    if (as.some((name, at) => at < path.length && path[at] !== name)) continue;
    const rest = path.slice(as.length);
    // A name such as "0" may stand for an element.
    const isElement = rest.length > 0 && indexOfName(rest[0]!) >= 0;
    if (rest.length === 0 || (isElement && rest[1] !== NO_MEMBER)) return undefined;
    if (rest[0] !== NO_MEMBER) below.push(rest);
  }
  return below;
}

function removes({ name, operand }: StageCall, field: string): boolean {
  if (name === "$unset") return [operand].flat().includes(field);
  return name === "$project" && flagOf(new Map(entriesIn(operand)).get(field) ?? null) === false;
}

/** The conditions that hold only if the array `field` is empty. */
const EMPTY_TESTS: readonly (readonly [suffix: string, operand: DocumentValue])[] = [
  ["", []],
  ["", { $eq: [] }],
  ["", { $size: 0 }],
  [".0", { $exists: false }],
];

function keepsOnlyEmpty({ name, operand }: StageCall, field: string): boolean {
  const conditions = new Map(name === "$match" ? entriesIn(operand) : []);
  return EMPTY_TESTS.some(
    ([suffix, test]) => compareValues(conditions.get(field + suffix) ?? null, test) === 0,
  );
}
