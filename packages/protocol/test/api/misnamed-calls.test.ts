import { expect, test } from "vitest";
import { adviseOnMisnamedCalls } from "../../src/api/misnamed-calls.ts";

test("advice does not replace a method that the class has", () => {
  const keys: Record<string, () => boolean> = { has: () => true };

  adviseOnMisnamedCalls(keys, "kv");

  expect(keys["has"]!()).toBe(true);
  expect(keys["set"]).toThrow("kv.set does not exist; use put(key, value)");
});
