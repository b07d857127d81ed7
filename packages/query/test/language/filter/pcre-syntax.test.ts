import { expect, test } from "vitest";
import { translatePcre } from "../../../src/language/filter/pcre-syntax.ts";

test("a class has each of its sets once, since the engine builds each anew", () => {
  const { pattern } = translatePcre(`[${String.raw`\pL\d`.repeat(500)}_]`, "", false);

  expect(pattern).toBe(String.raw`[\p{L}\d_]`);
});
