/**
 * Finds the values that a rule can compare with a lookup, called its candidates. A lookup that is
 * too long to read whole is asked only about these: see execution/rule-bindings.ts.
 */
import { type DocumentValue, isDocument } from "@kvs/codec/internal";
import { type ValueQuestion, indexOfName, readMember } from "../document-path.ts";
import { compileFilter } from "../filter/compile-filter.ts";
import type { FilterNode, ValueTest } from "../filter/filter-node.ts";
import { isArray } from "../filter/value-kind.ts";
import { type Binding, type RuleFilter, isVariable, usable } from "./rule-filter.ts";

/** How one condition of a rule uses a lookup. */
export type LookupUse =
  /** `{ team: { $in: "$$teams" } }`. Within `$elemMatch`, the path starts with that of the array. */
  | { readonly type: "field"; readonly path: string }
  /** `{ "$$user.org": { $in: "$$orgs" } }` or `{ $$teams: "staff" }`, whatever the document holds. */
  | { readonly type: "values"; readonly valuesFor: (binding: Binding) => readonly DocumentValue[] }
  /** `{ $$teams: { $size: 0 } }`, which needs the whole list. */
  | { readonly type: "whole" };

/** The uses of a lookup in one filter. @param lookups The names of all lookups of the rules. */
export function lookupUsesIn(
  filter: RuleFilter,
  lookup: string,
  lookups: readonly string[],
): LookupUse[] {
  const usesIn = (node: FilterNode, parent: string): LookupUse[] => {
    if ("filters" in node) return node.filters.flatMap((each) => usesIn(each, parent));
    if (node.type === "not") return usesIn(node.filter, parent);
    if (!("test" in node)) return [];
    const { test } = node;
    const tested = filter.testedVariable(node);
    const path = node.type === "field" ? childPath(parent, node.path) : parent;
    if (tested === lookup) return [useAsSubject(test)];
    if (test.type === "elemMatch") {
      const inner = usesIn(test.filter, path);
      return tested === undefined ? inner : inner.map(() => ({ type: "whole" }));
    }
    if (test.type !== "in" || !test.values.includes(lookup)) return [];
    if (tested === undefined) return [{ type: "field", path }];
    if (lookups.includes(tested)) return [{ type: "whole" }];
    const valuesFor = (binding: Binding): DocumentValue[] =>
      valuesAlong(filter.variableValue(tested, binding), []);
    return [{ type: "values", valuesFor }];
  };
  return usesIn(filter.template, "");
}

/** The use by a condition that tests the lookup itself. */
function useAsSubject(test: ValueTest): LookupUse {
  const values = equalValuesOf(test);
  return values?.every(isConstant) === true
    ? { type: "values", valuesFor: () => values }
    : { type: "whole" };
}

function isConstant(value: DocumentValue): boolean {
  return usable(value) !== undefined && !isVariable(value) && !isArray(value);
}

/**
 * At least all values that a filter can reach under a path, with arrays flattened. It takes every
 * reading of nested arrays and numeric names, because a missed value could get past a `$nin`.
 */
export function valuesAlong(
  value: DocumentValue | undefined,
  names: readonly string[],
): DocumentValue[] {
  if (value === undefined) return [];
  const [name, ...rest] = names;
  if (isArray(value)) {
    const indexed = name === undefined ? undefined : value[indexOfName(name)];
    return [...valuesAlong(indexed, rest), ...value.flatMap((each) => valuesAlong(each, names))];
  }
  if (name === undefined) return [value];
  return isDocument(value) ? valuesAlong(readMember(value, name), rest) : [];
}

/**
 * The values that a query's filter names for a path: each match has one of them there. Returns
 * `undefined` if the filter leaves the path open.
 */
export function namedValues(
  filter: FilterNode,
  path: string,
  parent = "",
): readonly DocumentValue[] | undefined {
  if (filter.type === "and" || filter.type === "or") {
    const lists = filter.filters.map((each) => namedValues(each, path, parent));
    const named = lists.filter((list) => list !== undefined);
    const isNamed = filter.type === "and" ? named.length > 0 : named.length === lists.length;
    return isNamed ? named.flat() : undefined;
  }
  if (!("test" in filter)) return undefined;
  const own = filter.type === "field" ? childPath(parent, filter.path) : parent;
  if (filter.test.type === "elemMatch") return namedValues(filter.test.filter, path, own);
  return own === path ? valuesNamedBy(filter.test, parent !== "") : undefined;
}

/** Within `$elemMatch`, null also matches nested arrays, which the dotted path does not reach. */
function valuesNamedBy(test: ValueTest, isNested: boolean): readonly DocumentValue[] | undefined {
  const values = equalValuesOf(test);
  return isNested && values?.includes(null) === true ? undefined : values;
}

/** Whether the values that a query's filter names already satisfy a bound rule. */
export function satisfiesRule(filter: FilterNode, rule: FilterNode): boolean {
  if (rule.type === "and") return rule.filters.every((each) => satisfiesRule(filter, each));
  if (rule.type === "or") return rule.filters.some((each) => satisfiesRule(filter, each));
  if (rule.type !== "field" || equalValuesOf(rule.test) === undefined) return false;
  const holds = compileFilter({ type: "element", test: rule.test }) as ValueQuestion;
  return namedValues(filter, rule.path)?.every((value) => holds(value)) === true;
}

/** The operands of an `$eq` or `$in`, or `undefined` for any other test. */
function equalValuesOf(test: ValueTest): readonly DocumentValue[] | undefined {
  if (test.type === "compare" && test.operator === "$eq") return [test.value];
  return test.type === "in" && test.expressions.length === 0 ? test.values : undefined;
}

function childPath(parent: string, path: string): string {
  return parent === "" ? path : `${parent}.${path}`;
}
