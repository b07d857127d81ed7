import type { DocumentValue } from "@kvs/codec";
import { expect, test } from "vitest";
import { parseFilter } from "../../../src/language/filter/parse-filter.ts";
import { bindingOf } from "../../../src/language/rules/compiled-rules.ts";
import {
  lookupUsesIn,
  namedValues,
  satisfiesRule,
  valuesAlong,
} from "../../../src/language/rules/lookup-uses.ts";
import { RuleFilter } from "../../../src/language/rules/rule-filter.ts";

const LOOKUPS = ["$$teams", "$$orgs"];
const IN_TEAMS = { $in: "$$teams" };

test.each<[DocumentValue, unknown[]]>([
  [{ a: IN_TEAMS, b: { $nin: ["x", "$$teams"] }, c: { $in: "$$orgs" }, d: 1 }, ["a", "b"]],
  [{ a: { $elemMatch: { b: { $elemMatch: IN_TEAMS } } } }, ["a.b"]],
  [{ "$$user.teams": IN_TEAMS }, [["red", "blue"]]],
  [{ $$teams: "staff" }, [["staff"]]],
  [{ $$teams: { $in: ["a", "b"] } }, [["a", "b"]]],
  [{ $$orgs: "staff" }, []],
  [{ $$orgs: IN_TEAMS }, ["whole"]],
  [{ "$$user.teams": { $elemMatch: IN_TEAMS } }, ["whole"]],
  [{ $$teams: { $gt: "a" } }, ["whole"]],
  [{ $$teams: "$$user.sub" }, ["whole"]],
  [{ $$teams: ["a"] }, ["whole"]],
  [{ $$teams: { $in: ["a", null] } }, ["whole"]],
  [{ $$teams: { $in: ["a", /b/u] } }, ["whole"]],
])("the rule %j compares its lookup with %j", (rule, expected) => {
  const binding = bindingOf({ claims: { teams: ["red", "blue"] }, nowMs: 0 });

  const uses = lookupUsesIn(new RuleFilter(rule, "read", LOOKUPS), "$$teams", LOOKUPS);

  expect(
    uses.map((use) => {
      if (use.type === "values") return use.valuesFor(binding);
      return use.type === "field" ? use.path : use.type;
    }),
  ).toEqual(expected);
});

test.each<[DocumentValue, string, DocumentValue[]]>([
  [{ a: [1, [2, [3]]] }, "a", [1, 2, 3]],
  [{ a: [{ b: 1 }, [{ b: [2] }], 3, { c: 4 }] }, "a.b", [1, 2]],
  [{ a: [1, { 0: 2 }] }, "a.0", [1, 2]],
  [{ a: "text" }, "a.length", []],
])("%j has at %s the values %j", (document, path, values) => {
  expect(valuesAlong(document, path.split("."))).toEqual(values);
});

test.each<[DocumentValue, DocumentValue[] | undefined]>([
  [{ "a.b": null, c: 2 }, [null]],
  [{ $or: [{ "a.b": 1 }, { "a.b": { $in: [2, 3] } }] }, [1, 2, 3]],
  [{ a: { $elemMatch: { b: 1 } } }, [1]],
  [{ "a.b": { $elemMatch: { $in: [1, 2] } } }, [1, 2]],
  [{ a: { $elemMatch: { b: { $in: [1, null] } } } }, undefined],
  [{ a: { $elemMatch: { b: { $gt: 1 } } } }, undefined],
  [{ a: 1, b: 1 }, undefined],
  [{ $nor: [{ "a.b": 1 }, { "a.b": 2 }] }, undefined],
])("the filter %j names for a.b the values %j", (filter, values) => {
  expect(namedValues(parseFilter(filter), "a.b")).toEqual(values);
});

test.each<[DocumentValue, boolean]>([
  [{ a: { $in: [1, 2, 3] } }, true],
  [{ a: { $in: [1, 3] } }, false],
  [{ a: { $in: [1, 2] }, b: 1 }, true],
  [{ a: { $in: [1, 2] }, b: 2 }, false],
  [{ $or: [{ b: 2 }, { b: 1 }] }, true],
  [{ $or: [{ b: 2 }, { c: 1 }] }, false],
  [{ b: { $gt: 0 } }, false],
  [{ b: { $ne: 2 } }, false],
])("a query with a in [1, 2] and b = 1 is known to satisfy the rule %j: %s", (rule, expected) => {
  const filter = parseFilter({ a: { $in: [1, 2] }, b: 1 });

  expect(satisfiesRule(filter, parseFilter(rule))).toBe(expected);
});
