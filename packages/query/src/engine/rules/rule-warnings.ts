/** What a collection's rules may allow by mistake. */
import { type DocumentValue, compareValues } from "@kvs/codec";
import { quote } from "@kvs/env";
import { conditionsOf } from "../../plans/field-bounds.ts";
import type { FilterNode, ValueTest } from "../../language/filter/filter-node.ts";
import type { Clause, CompiledRules } from "../../language/rules/compiled-rules.ts";
import { isVariable } from "../../language/rules/rule-filter.ts";

/** One warning for each `fixed` path that a caller can still set, by an insert. */
export function fixedWarnings(rules: CompiledRules): string[] {
  const inserts = rules.ruleFor("insert").clauses;
  const deletes = rules.ruleFor("delete").clauses;
  if (inserts === undefined) return [];
  return rules.fixed.flatMap(({ text: path }) => {
    if (path === "_id") return [];
    if (deletes !== undefined && !requireSameValue(inserts, deletes, path))
      return (
        `a caller can change the fixed field ${quote(path)} by deleting a document and inserting it again; ` +
        'to prevent this, set the "insert" or "delete" rule to false'
      );
    if (inserts.some(({ filter }) => testsPath(filter.template, path))) return [];
    return (
      `a caller can insert a document with any value in the fixed field ${quote(path)}; ` +
      'to prevent this, check that field in the "insert" rule, or set that rule to false'
    );
  });
}

/** One warning for each path whose equality with a claim also holds for an array. */
export function arrayWarnings(rules: CompiledRules, typedFields: ReadonlySet<string>): string[] {
  return (["insert", "update"] as const)
    .flatMap((operation) => rules.ruleFor(operation).clauses ?? [])
    .flatMap(({ filter }) => filter.equalPaths)
    .filter((path) => !typedFields.has(path.split(".")[0]!))
    .map(
      (path) =>
        `a caller can set ${quote(path)} to an array that contains other values besides the allowed one; ` +
        "to prevent this, use $in or a schema",
    );
}

/** Whether both rules require a path to equal the same constant or claim. */
function requireSameValue(
  first: readonly Clause[],
  second: readonly Clause[],
  path: string,
): boolean {
  const valuesIn = (clauses: readonly Clause[]): DocumentValue[] =>
    clauses
      .flatMap(({ filter }) => conditionsOf(filter.template))
      .flatMap((node) => (node.type === "field" && node.path === path ? onlyValue(node.test) : []));
  const others = valuesIn(second);
  return valuesIn(first).some((value) => others.some((other) => compareValues(value, other) === 0));
}

/** The one value that passes a test, or none if several do. Any variable but the subject may be a list. */
function onlyValue(test: ValueTest): DocumentValue[] {
  if (test.type === "compare") return test.operator === "$eq" ? [test.value] : [];
  if (test.type !== "in" || test.values.length !== 1 || test.expressions.length > 0) return [];
  return test.values.filter((value) => !isVariable(value) || value === "$$user.sub");
}

/** Whether every way to satisfy a filter restricts the value at a path, or at a parent of that path. */
function testsPath(node: FilterNode, path: string, isNegated = false): boolean {
  if (node.type === "or") return node.filters.every((each) => testsPath(each, path, isNegated));
  if ("filters" in node)
    return node.filters.some((each) => testsPath(each, path, isNegated !== (node.type === "nor")));
  if (node.type === "not") return testsPath(node.filter, path, !isNegated);
  if (node.type !== "field" || !`${path}.`.startsWith(`${node.path}.`)) return false;
  return node.test.type !== "type" && (node.test.type !== "exists" || isNegated);
}
