import { expect, test } from "vitest";
import { hideSpreadVersions, reviveTornGroup } from "../src/scenarios/storage/special-scripts.ts";

test("what a torn group left behind never comes back, also where its records would fit", async () => {
  await reviveTornGroup();
});

test("a delete hides all older versions, also those on the next page", async () => {
  for (let versions = 1; versions <= 16; versions++) {
    await expect(hideSpreadVersions(versions)).resolves.toBeUndefined();
  }
});
