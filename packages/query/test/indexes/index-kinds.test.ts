import { INDEX_SYNTAX } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { checkDefinition } from "../../src/indexes/index-definition.ts";
import { INDEX_KINDS } from "../../src/indexes/index-kinds.ts";

test("each row of the syntax has its kind, which parses the row's operators", () => {
  const rows = INDEX_KINDS.map(({ name, syntax }) => [name, syntax]);

  expect(Object.fromEntries(rows)).toEqual(INDEX_SYNTAX);
  for (const kind of INDEX_KINDS) {
    const operators = [...kind.syntax.operators, ...(kind.fieldOperators ?? [])];
    expect("parseOperator" in kind, kind.name).toBe(operators.length > 0);
  }
});

test("an order that no kind takes is refused with those that the kinds take", () => {
  expect(() => checkDefinition({ key: [["a", "txt"]] })).toThrow(
    /the index direction or type of "a" must be 1, -1, "hashed".* "text".*, but got "txt"/u,
  );
});
