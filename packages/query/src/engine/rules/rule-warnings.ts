/** What a collection's rules may allow by mistake. */
import { type DocumentValue, compareValues } from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import { conditionsOf } from "../../plans/field-bounds.ts";
import type { ValueTest } from "../../language/filter/filter-node.ts";
import type { Clause, CompiledRules } from "../../language/rules/compiled-rules.ts";
import { branchesIgnoring } from "../../language/rules/path-branches.ts";
import { NOTHING, isVariable } from "../../language/rules/rule-filter.ts";

/** One warning for each `fixed` path whose value the rules let a caller choose again after a delete. */
export function fixedWarnings(rules: CompiledRules): string[] {
  const inserts = rules.ruleFor("insert").clauses;
  const deletes = rules.ruleFor("delete").clauses;
  if (inserts === undefined || deletes === undefined) return [];
  const isTested = (path: string): boolean =>
    inserts.some(({ filter }) => branchesIgnoring(filter.template, path) === NOTHING);
  return rules.fixed
    .map(({ text }) => text)
    .filter((path) => path !== "_id" && isTested(path) && !requireSameValue(inserts, deletes, path))
    .map(
      (path) =>
        `a caller who deletes a document can insert it again with any value of the fixed field ${quote(path)} ` +
        'that the "insert" rule allows; to prevent this, set the "insert" or "delete" rule to false',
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
