import { expect, test } from "vitest";
import { checkCircles } from "../src/check-circles.ts";
import { manifestOf, shown, treeOf } from "./tree.ts";

/** The findings without their advice, for a project with these files. */
function circlesIn(files: Readonly<Record<string, string>>, folder = "packages/wal"): string[] {
  const entries = Object.entries({ "package.json": manifestOf("wal"), ...files });
  const tree = treeOf(
    Object.fromEntries(entries.map(([file, text]) => [`${folder}/${file}`, text])),
  );
  return shown(checkCircles(tree)).map((finding) => finding.split(": ")[0]!);
}

const A_LOADS_B = { "src/a.ts": `import { b } from "./b.ts";` };

test("a finding names the files of the circle in order, and no file that only leads to it", () => {
  const findings = circlesIn({
    ...A_LOADS_B,
    "src/b.ts": `import { c } from "./inner/c.ts";`,
    "src/inner/c.ts": `import { d } from "../d.ts";`,
    "src/d.ts": `\nimport { b } from "./b.ts";`,
  });

  expect(findings).toEqual([
    "packages/wal/src/d.ts:2 imports in a circle, src/d.ts → src/b.ts → src/inner/c.ts → src/d.ts",
  ]);
});

test.each([
  `import { type A } from "./a.ts";`,
  `export { type A } from "./a.ts";`,
  `export * from "./a.ts";`,
  `import type from "./a.ts";`,
  `import "./a.ts";`,
  `const { a } = await import("./a.ts");`,
  `const a = import("./a.ts").then(use);`,
])("%s closes a circle", (text) => {
  expect(circlesIn({ ...A_LOADS_B, "src/b.ts": text })).toHaveLength(1);
});

test.each([
  `import type { A } from "./a.ts";`,
  `import type {\n  A,\n} from "./a.ts";`,
  `import type * as A from "./a.ts";`,
  `import type A from "./a.ts";`,
  `export type { A } from "./a.ts";`,
])("%s closes no circle", (text) => {
  expect(circlesIn({ ...A_LOADS_B, "src/b.ts": text })).toEqual([]);
});

test("two ways to one file are no circle", () => {
  const findings = circlesIn({
    "src/a.ts": `import "./b.ts";\nimport "./c.ts";`,
    "src/b.ts": `import "./c.ts";`,
    "src/c.ts": "",
  });

  expect(findings).toEqual([]);
});

test("apps are checked too", () => {
  expect(circlesIn({ ...A_LOADS_B, "src/b.ts": `import "./a.ts";` }, "apps/server")).toHaveLength(
    1,
  );
});
