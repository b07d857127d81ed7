import { globSync } from "node:fs";
import { expect, test } from "vitest";
import { ROOT } from "../src/change.ts";
import { SUBJECTS, listDeepTests, listUsualTests } from "../src/test-files.ts";

const SOURCE = "packages/vector/src/top-k.ts";
const OWN = "packages/vector/test/top-k.test.ts";
const IN_MEMORY = "tools/conformance/test/embedded-memory.test.ts";

test("listUsualTests lists a source's own tests, the rest of its package by cost, and the conformance suite", () => {
  const all = globSync("packages/vector/test/**/*.test.ts", { cwd: ROOT }).filter(
    (file) => !file.includes(".deep."),
  );
  const cheapest = all.toSorted().findLast((file) => file !== OWN)!;

  const files = listUsualTests(
    SOURCE,
    new Map([
      [OWN, 60_000],
      [cheapest, 1],
    ]),
  );

  expect(files.slice(0, 2)).toEqual([OWN, cheapest]);
  expect(files.slice(0, -1).toSorted()).toEqual(all.toSorted());
  expect(files.at(-1)).toBe(IN_MEMORY);
});

test.each(Object.entries(SUBJECTS))(
  "each conformance subject of %s has a test file",
  (project, subjects) => {
    const source = `${project}/src/index.ts`;

    const files = listUsualTests(source, new Map());

    for (const subject of subjects) {
      const pattern = `tools/conformance/test/${subject}*.test.ts`;
      const existing = globSync(pattern, { cwd: ROOT });
      expect(existing, pattern).not.toEqual([]);
      expect(files).toEqual(
        expect.arrayContaining(existing.filter((file) => !file.includes(".deep."))),
      );
    }
  },
);

test("listDeepTests lists deep files and those that scale with the seeds, and no others", () => {
  const files = listDeepTests(["tools/mutants/src/draw.ts", "packages/wal/src/wal.ts"], new Map());

  expect(files).toContain("tools/mutants/test/catalogue.deep.test.ts");
  expect(files).toContain("packages/wal/test/crash.slow.test.ts");
  expect(files).toContain("tools/simulator/test/storage-crash.slow.test.ts");
  expect(files).not.toContain("tools/mutants/test/changed-lines.test.ts");
});
