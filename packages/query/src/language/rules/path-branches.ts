/** Splits the ways to satisfy a rule into those that test a path and those that leave it open. */
import type { FilterNode } from "../filter/filter-node.ts";
import { NOTHING, joined } from "./rule-filter.ts";

/** Matches the documents that satisfy a filter through a branch that tests the path. */
export function branchesTesting(node: FilterNode, path: string): FilterNode {
  if (node.type !== "and" && node.type !== "or") return testsPath(node, path) ? node : NOTHING;
  const parts = node.filters.map((each) => branchesTesting(each, path));
  return node.type === "or" ? joined("or", parts) : joined("and", [node, joined("or", parts)]);
}

/** Matches the documents that satisfy a filter through a branch that does not test the path. */
export function branchesIgnoring(node: FilterNode, path: string): FilterNode {
  if (node.type !== "and" && node.type !== "or") return testsPath(node, path) ? NOTHING : node;
  const parts = node.filters.map((each) => branchesIgnoring(each, path));
  return joined(node.type, parts);
}

/** A condition on a parent tests the path only if it lists the parent's whole values. */
function testsPath(node: FilterNode, path: string): boolean {
  if (node.type !== "field" || !path.startsWith(`${node.path}.`)) return namesPath(node, path);
  const { test } = node;
  return test.type === "in" || (test.type === "compare" && test.operator === "$eq");
}

function namesPath(node: FilterNode, path: string): boolean {
  if ("filters" in node) return node.filters.some((each) => namesPath(each, path));
  if (node.type === "not") return namesPath(node.filter, path);
  return node.type === "field" && node.path === path;
}
