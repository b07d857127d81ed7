import { execFile } from "node:child_process";
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { Manual, type SidebarItem } from "../src/manual.ts";

const TOOL = join(import.meta.dirname, "..");
const ROOT = join(TOOL, "..", "..");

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

describe("the built site", { tags: "deep" }, () => {
  const site = join(TOOL, "dist", "site", "html");
  const read = (path: string): string => readFileSync(join(site, path), "utf8");
  const pages = new Map<string, string>();

  beforeAll(async () => {
    const env = { ...process.env, NODE_ENV: "production", VITEST: undefined, TEST: undefined };
    await promisify(execFile)(process.execPath, ["src/main.ts", "--no-serve"], { cwd: TOOL, env });
    for (const page of globSync("**/*.html", { cwd: site })) pages.set(`/${page}`, read(page));
  }, 1_200_000);

  /** What the tags of these names refer to, on all pages. */
  function referencesOf(tags: string): { page: string; url: URL }[] {
    const reference = new RegExp(`<(?:${tags}) [^>]*?\\b(?:href|src)="([^"]*)"`, "g");
    return [...pages].flatMap(([page, html]) =>
      Array.from(html.matchAll(reference), ([, target]) => ({
        page,
        url: new URL(target!, `http://site${page}`),
      })),
    );
  }

  test("each link leads to a file, and to a heading that is there", () => {
    const links = referencesOf("a|img|link|script").filter(({ url }) => url.host === "site");

    const dead = links.filter(({ url: { pathname, hash } }) => {
      const path = pathname.replace(/\/$/, "/index.html");
      if (hash === "") return !pages.has(path) && !existsSync(join(site, path));
      return pages.get(path)?.includes(` id="${decodeURIComponent(hash.slice(1))}"`) !== true;
    });

    expect(links.length).toBeGreaterThan(1000);
    expect(dead.map(({ page, url }) => `${page}: ${url.href}`)).toEqual([]);
  });

  test("it loads nothing from other hosts", () => {
    const hosts = referencesOf("img|link|script").map(({ url }) => url.host);
    const styles = globSync("**/*.css", { cwd: site }).map(read).join("\n");

    expect(new Set(hosts)).toEqual(new Set(["site", ""]));
    expect(styles).not.toMatch(/@import|url\(["']?(?:https?:)?\/\//);
  });

  test("its search knows the calls of the programming interface", () => {
    const [index] = globSync("assets/chunks/@localSearchIndex*.js", { cwd: site });

    expect(read(index!)).toContain("/docs/api.html#dbtransaction");
  });
});
