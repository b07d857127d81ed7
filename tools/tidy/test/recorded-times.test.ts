import { expect, test } from "vitest";
import { TIMES_FILE, formatTimes, readTimes } from "../src/recorded-times.ts";
import { treeOf } from "./tree.ts";

test("recorded times come back, and a package's file is slow by the sum of its tests", () => {
  const tests = [
    { file: "packages/a/test/slow.test.ts", name: "one", processorMs: 300 },
    { file: "packages/a/test/slow.test.ts", name: "two", processorMs: 300 },
    { file: "packages/a/test/fast.test.ts", name: "three", processorMs: 400 },
    { file: "tools/b/test/slow.test.ts", name: "four", processorMs: 900 },
  ];
  const step = { name: "a", passed: 4, failed: 0, output: "", wallMs: 3100, processorMs: 1900 };

  const times = readTimes(treeOf({ [TIMES_FILE]: formatTimes([{ ...step, tests }]) }));

  expect(times).toEqual({
    steps: new Map([["a", { wallMs: 3000, processorMs: 2000 }]]),
    slowFiles: ["packages/a/test/slow.test.ts"],
  });
});
