import { expect, test } from "vitest";
import { ApiError } from "../src/api/api-error.ts";
import { explainFailure } from "../src/pages/queries/nodes.ts";
import { type Operation, blockagesOf } from "../src/pages/queries/operations.ts";
import { type SlowShape, mergeShapes } from "../src/pages/queries/slow-shapes.ts";

function operation(id: number, more: Partial<Operation>): Operation {
  const caller = { node: "n1", protocol: "kvs", account: "", address: "", client: "", ageMs: 0 };
  const login = { connection: 1, accountType: "anonymous" } as const;
  return { ...caller, ...login, id, type: "request", isActive: true, isKilled: false, ...more };
}

test("the holder at the head of a chain comes first, and a transaction waits once", () => {
  const forFirst = { holder: "t1", operation: 1, waitedMs: 0 };
  const forSecond = { holder: "t2", operation: 2, waitedMs: 0 };

  const blockages = blockagesOf([
    operation(1, { node: "n2" }),
    operation(4, { waitsFor: forSecond }),
    operation(5, { waitsFor: forSecond }),
    operation(1, { type: "transaction", transaction: "t1" }),
    operation(2, { type: "transaction", transaction: "t2", waitsFor: forFirst }),
    operation(3, { transaction: "t2", waitsFor: forFirst }),
  ]);

  expect(blockages).toMatchObject([
    { holder: { id: 1, node: "n1" }, waiters: [{ id: 3 }] },
    { holder: { id: 2 }, waiters: [{ id: 4 }, { id: 5 }] },
  ]);
});

test("a shape is summed over the nodes, and keeps the node and the advice of its latest query", () => {
  const figures = {
    count: 1,
    timeMs: 10,
    timeMsMax: 10,
    keysExamined: 1,
    documentsExamined: 2,
    documentsReturned: 3,
  };
  const shape: SlowShape = {
    ...figures,
    node: "n1",
    database: "d",
    collection: "c",
    shape: "a $eq",
    text: "{filter: {a: ?}}",
    lastAtMs: 2,
    plan: "index",
  };

  const merged = mergeShapes([
    { ...shape, collection: "other" },
    shape,
    { ...shape, node: "n2", lastAtMs: 1, timeMsMax: 30, timeMs: 30, suggestedIndex: { a: 1 } },
  ]);

  const sums = {
    count: 2,
    timeMs: 40,
    timeMsMax: 30,
    keysExamined: 2,
    documentsExamined: 4,
    documentsReturned: 6,
  };
  expect(merged).toEqual([
    { ...shape, ...sums },
    { ...shape, collection: "other" },
  ]);
});

test.each([
  [
    new ApiError(404, { code: "HTTP_NOT_FOUND", message: "no member" }),
    "Node n2 is unreachable. It may be stopped",
  ],
  [
    new DOMException("signal timed out", "TimeoutError"),
    "Node n2 did not respond within 10 seconds.",
  ],
  [
    new ApiError(429, { code: "RATE_LIMITED", message: "too many requests" }),
    "n2 failed. Too many requests.",
  ],
])("the failure %s of a node is explained", (error, words) => {
  expect(explainFailure({ node: "n2", error })).toContain(words);
});
