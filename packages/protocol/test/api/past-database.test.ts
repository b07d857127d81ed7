import { expect, test } from "vitest";
import { executorAt } from "../../src/api/past-database.ts";
import { type Executor } from "../../src/executors/executor.ts";

test("a view that is made from another view reads its own moment", () => {
  const moments: (number | undefined)[] = [];
  const present: Executor = { execute: (_request, { at }) => moments.push(at) as never };
  const first = executorAt(present, 10);

  for (const view of [first, executorAt(first, 20)])
    void view.execute({ type: "databases" }, { at: undefined });

  expect(moments).toEqual([10, 20]);
});
