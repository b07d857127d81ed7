import { expect, test } from "vitest";
import { z } from "zod";
import { SETTINGS } from "../../src/index.ts";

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
