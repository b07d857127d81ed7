import { expect, test } from "vitest";
import { errorsOfTypePrograms } from "./type-programs.ts";

test("the type tests pass against the declarations of kvsdb, with declaration on", () => {
  expect(errorsOfTypePrograms("tsc")).toBe("");
});
