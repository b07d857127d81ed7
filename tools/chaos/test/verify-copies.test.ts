import { type VerifyReport } from "@kvs/protocol";
import { expect, test } from "vitest";
import { verifyCopies } from "../src/cluster/verify-copies.ts";

function judge(verdict: string, states: Record<string, string>): Promise<string[]> {
  const copies = Object.entries(states).map(([name, state]) => ({ name, state }));
  const report = { verdict, copies } as unknown as VerifyReport;
  return verifyCopies({ verify: () => Promise.resolve(report) }, ["n1", "r1"]);
}

test("copies pass if the verdict is ok and each of them agrees", async () => {
  expect(await judge("ok", { n1: "agrees", r1: "agrees" })).toEqual([]);
});

test.each([
  ["r1 is not among", "ok", { n1: "agrees" }],
  ["r1 is not among", "ok", { n1: "agrees", r1: "not-compared" }],
  ["the verdict is incomplete", "incomplete", { n1: "agrees", r1: "agrees" }],
])("copies fail with '%s' after the verdict %s of %j", async (problem, verdict, states) => {
  expect(await judge(verdict, states)).toEqual([expect.stringContaining(problem)]);
});
