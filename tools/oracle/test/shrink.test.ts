import { expect, test } from "vitest";
import { type Scenario } from "../src/scenario.ts";
import { show } from "../src/show.ts";
import { shrink } from "../src/shrink.ts";

test("shrinking leaves only what the difference needs, and every _id", async () => {
  const scenario: Scenario = {
    documents: [{ _id: 1, a: 1 }, { _id: 2, a: [1, { b: ["needle", 2] }], c: 3 }, { _id: 3 }],
    calls: [
      { method: "createIndex", operand: { a: 1 } },
      {
        method: "find",
        filter: { c: 1, $or: [{ a: 1 }, { b: { $gt: 1, $size: 2 } }] },
        options: { limit: 2 },
      },
    ],
  };

  const small = await shrink(scenario, async (each) => /needle.*\$size/.test(show(each)));

  expect(small).toEqual({
    documents: [{ _id: 2, a: { b: "needle" } }],
    calls: [{ method: "find", filter: { b: { $size: 2 } }, options: {} }],
  });
});
