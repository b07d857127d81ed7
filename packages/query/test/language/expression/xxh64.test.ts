import { expect, test } from "vitest";
import { xxh64 } from "../../../src/language/expression/xxh64.ts";

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");

test.each([
  ["", "ef46db3751d8e999"],
  ["a", "d24ec4f1a98c6e5b"],
  ["0123456789".repeat(7) + "abcdefg", "7572791489456ac0"],
])("xxh64 of %j is that of MongoDB 8.3", (text, digest) => {
  expect(hex(xxh64(Buffer.from(text)))).toBe(digest);
});
