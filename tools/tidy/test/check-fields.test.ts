import { expect, test } from "vitest";
import { checkFields } from "../src/check-fields.ts";
import { shown, treeOf } from "./tree.ts";

function check(head: string, count: number, prefix = "readonly #"): string[] {
  const fields = Array.from({ length: count }, (_, at) => `  ${prefix}field${at} = 0;\n`);
  const source = `class Empty {}\n\nexport class ${head} {\n${fields.join("")}}\n`;
  return shown(checkFields(treeOf({ "packages/wal/src/wal.ts": source })));
}

test("a class with 15 private fields is found", () => {
  expect(check("Wal implements Log", 15)).toEqual([
    "packages/wal/src/wal.ts:3 V8 may make dictionaries of Wal, with its 15 fields: extend ManyFields of @kvs/env",
  ]);
});

test("fewer fields, public fields, and a class that extends ManyFields pass", () => {
  expect(check("Wal", 14)).toEqual([]);
  expect(check("Wal", 30, "")).toEqual([]);
  expect(check("Wal extends ManyFields", 30)).toEqual([]);
});
