import { expect, test } from "vitest";
import { startServer } from "./servers.ts";

test("a server has the console at /, under a strict policy, with files that browsers keep", async () => {
  const { origin } = await startServer({ hasLogin: true });

  const page = await fetch(origin);
  const html = await page.text();
  const names = Array.from(html.matchAll(/"(console\/[^"]+)"/g), ([, name]) => name!);
  const files = await Promise.all(names.map((name) => fetch(`${origin}/${name}`)));

  const policy = page.headers.get("content-security-policy");
  expect(policy).toMatch(/^default-src 'none'; script-src 'self'; .*frame-ancestors 'none'/);
  expect(policy).not.toContain("unsafe");
  expect(policy).toContain(`'nonce-${/nonce="(.*?)"/.exec(html)![1]}'`);
  expect((await fetch(origin)).headers.get("content-security-policy")).not.toBe(policy);
  expect(page.headers.get("cache-control")).toBe("no-store");
  expect(files.length).toBeGreaterThan(2);
  for (const file of files) {
    expect(Object.fromEntries(file.headers)).toMatchObject({
      "content-type": expect.stringMatching(/javascript|css|svg/),
      "content-encoding": "gzip",
      "cache-control": expect.stringContaining("immutable"),
      "x-content-type-options": "nosniff",
    });
    expect(await file.text()).not.toBe("");
  }
  for (const name of ["index.html", "..%2Fpackage.json", ""]) {
    expect((await fetch(`${origin}/console/${name}`)).status).toBe(404);
  }
});

test.each(["--console", "--http-api"])("with %s off there is no console", async (flag) => {
  const { origin } = await startServer({ flags: [flag, "off"] });

  expect((await fetch(origin)).status).toBe(404);
});
