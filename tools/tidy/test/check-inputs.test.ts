import { expect, test } from "vitest";
import { checkInputs } from "../src/check-inputs.ts";
import { manifestOf, shown, treeOf } from "./tree.ts";

function check(line: string, ...inputs: string[]): string[] {
  const tree = treeOf({
    "turbo.json": JSON.stringify({ globalDependencies: ["vitest.config.ts"] }),
    "vitest.config.ts": "",
    "docs/formats/wal.md": "",
    "packages/wal/README.md": "",
    "packages/wal/package.json": manifestOf("wal"),
    "packages/wal/turbo.json": JSON.stringify({ tasks: { test: { inputs } } }),
    "packages/wal/test/wal.test.ts": `// fine\n${line}\n`,
  });
  return shown(checkInputs(tree));
}

test.each([
  'new URL("../../../docs/formats/wal.md", import.meta.url)',
  'join(import.meta.dirname, "..", "..", "..", "docs", "formats", "wal.md")',
  'join(import.meta.dirname, "../../../docs/formats", name)',
  'join(ROOT, "docs/formats/wal.md")',
])("%s must be an input", (line) => {
  expect(check(line, "$TURBO_ROOT$/docs/*.md")).toEqual([
    expect.stringMatching(/wal\.test\.ts:2 add "\$TURBO_ROOT\$\/docs\/formats\/wal\.md"/),
  ]);
  expect(check(line, "$TURBO_ROOT$/docs/formats/**")).toEqual([]);
});

test.each([
  'import { seeds } from "../../../vitest.config.ts";',
  'new URL("../README.md", import.meta.url)',
  'join(import.meta.dirname, "../../..")',
])("%s needs none", (line) => {
  expect(check(line)).toEqual([]);
});
