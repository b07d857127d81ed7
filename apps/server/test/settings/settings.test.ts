import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { z } from "zod";
import { SETTINGS } from "../../src/index.ts";

const DOCUMENT = new URL("../../../../docs/operating/configure.md", import.meta.url);

/** The rows of the table of settings: setting, variable, flag, default, meaning. */
function documented(): string[][] {
  const section = readFileSync(DOCUMENT, "utf8").split(/^## /m)[1]!;
  const rows = section.match(/^\| `.*$/gm) ?? [];
  return rows.map((row) =>
    row
      .split("|")
      .slice(1, 4)
      .map((cell) => cell.trim().replaceAll("`", "")),
  );
}

test("docs/operating/configure.md lists every setting, its variable and its flag", () => {
  const wanted = Object.values(SETTINGS).map(({ path, variable, flag }) => [path, variable, flag]);

  expect(documented()).toEqual(wanted);
});

test("every default is a value that the setting accepts", () => {
  for (const { schema, fallback } of Object.values(SETTINGS)) {
    expect(schema.parse(fallback)).toBe(fallback);
  }
});

test("places, variables and flags are named alike", () => {
  for (const { variable, flag } of Object.values(SETTINGS)) {
    const name = flag.split(" ")[0]!.replace("--", "");
    expect(variable).toBe(`KVS_${name.toUpperCase().replaceAll("-", "_")}`);
  }
});

test("exported schemas have the methods of zod, and fit into its schemas", () => {
  const own = z.object({ port: SETTINGS.port.schema.refine((port) => port > 0).default(7) });

  expect([own.parse({}), own.parse({ port: "80" })]).toEqual([{ port: 7 }, { port: 80 }]);
  expect(() => SETTINGS.port.schema.parse("x")).toThrow(z.ZodError);
  expect(own.safeParse({ port: "x" }).error?.issues).toMatchObject([
    { path: ["port"], message: expect.stringContaining('but got "x"') as string },
  ]);
});
