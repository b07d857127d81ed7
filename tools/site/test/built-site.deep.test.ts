import { execFile } from "node:child_process";
import { existsSync, globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, describe, expect, test } from "vitest";

const TOOL = join(import.meta.dirname, "..");

describe("the built site", () => {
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
