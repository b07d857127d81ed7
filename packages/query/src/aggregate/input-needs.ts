/** What the stage after a pipeline's query needs of its input. The query may leave the rest out. */
import { type DocumentValue, entriesIn } from "@kvs/codec";
import { type Need } from "../plan/document-search.ts";
import { type Groups } from "../plan/plan-search.ts";
import { type StageCall } from "./stage.ts";

/** @param call A stage that has been compiled. */
export function needOf(call: StageCall | undefined): Need {
  if (call?.name !== "$group" && call?.name !== "$sortByCount") return "whole";
  const { fields, name, operand } = call;
  return {
    paths: fields === "all" ? undefined : [...fields],
    groups: name === "$group" ? groupsOf(operand) : undefined,
  };
}

/** Of a `$group` by one field whose accumulators are all `$first` or `$last`. */
function groupsOf(operand: DocumentValue): Groups | undefined {
  const members = new Map(entriesIn(operand));
  const path = pathOf(members.get("_id")!);
  members.delete("_id");
  const accumulators = [...members.values()].map((given) => entriesIn(given)[0]![0]);
  if (path === undefined || !accumulators.every((name) => name === "$first" || name === "$last"))
    return undefined;
  return { path, wantsFirst: accumulators.length > 0, wantsLast: accumulators.includes("$last") };
}

/** The path in `"$path"` and in `{ name: "$path" }`. Both take a missing value for null, as an index does. */
function pathOf(id: DocumentValue): string | undefined {
  const [only, other] = entriesIn(id);
  const value =
    only !== undefined && other === undefined && !only[0].startsWith("$") ? only[1] : id;
  return typeof value === "string" && /^\$[^$]/u.test(value) ? value.slice(1) : undefined;
}
