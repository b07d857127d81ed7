import { test } from "vitest";
import { openPager } from "../../src/pager.ts";
import { NOT_PATHS, expectRefused } from "./driver.ts";

test("openPager refuses wrong options", async () => {
  await expectRefused([["path", NOT_PATHS, (x) => openPager(x)]]);
});
