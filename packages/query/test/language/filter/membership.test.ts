import { expect, test } from "vitest";
import { Membership } from "../../../src/language/filter/membership.ts";

test.each([
  ["texts", (n: number): string => `t${n}`],
  ["objects", (n: number): { n: number } => ({ n })],
])("a long list of %s is indexed in slices", async (_, valueOf) => {
  const values = Array.from({ length: 5000 }, (_each, at) => valueOf((at * 14) % 4000));
  const list = new Membership({
    type: "in",
    values,
    expressions: [{ type: "regex", pattern: "^x", options: "" }],
  });
  let waits = 0;

  await list.indexInTurns({ wait: () => void waits++ });

  expect(waits).toBeGreaterThan(5);
  const numbers = Array.from({ length: 4000 }, (_each, n) => n);
  expect(numbers.filter((n) => list.has(valueOf(n)) !== (n % 2 === 0))).toEqual([]);
  expect(list.has("xy")).toBe(true);
});
