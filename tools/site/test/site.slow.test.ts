import { globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Manual, type SidebarItem } from "../src/manual.ts";

const ROOT = join(import.meta.dirname, "../../..");

function manualOf(readme: string): Manual {
  const root = mkdtempSync(join(tmpdir(), "kvs-site-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const folder of ["docs", "src"]) mkdirSync(join(root, folder));
  writeFileSync(join(root, "README.md"), readme);
  writeFileSync(join(root, "docs", "README.md"), "# Manual\n");
  writeFileSync(join(root, "src", "a.ts"), "a < b");
  return new Manual(root);
}

test("a dead link ends the build, but not if it stands in code", () => {
  expect(() => manualOf("[a](gone.md)")).toThrow('README.md: the link "gone.md" leads nowhere');
  expect(() => manualOf("`f[0](x)`\n```\nf[0](x)\n```\n")).not.toThrow();
});

test("a linked folder of sources gets a list, and each source a page", () => {
  const { files } = manualOf("[sources](src)");

  expect(files.get("index.md")).toBe("[sources](./src/index.md)");
  expect(files.get("src/index.md")).toContain("- [a.ts](./a.ts.html)");
  expect(files.get("public/src/a.ts.html")).toContain("<pre>a &lt; b</pre>");
});

test("the index of the manual leads to every page of docs", () => {
  const linksOf = (items: SidebarItem[] = []): unknown[] =>
    items.flatMap((item) => [item.link, ...linksOf(item.items)]);
  const links = linksOf(new Manual(ROOT).sidebar);

  const pages = globSync("docs/**/*.md", { cwd: ROOT }).filter(
    (page) => !page.endsWith("README.md"),
  );

  expect(pages.length).toBeGreaterThan(30);
  expect(pages.filter((page) => !links.includes(`/${page}`))).toEqual([]);
});
