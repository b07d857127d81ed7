import { expect, test } from "vitest";
import { fixtureSize, repeats } from "../../toolchain/seeds.ts";
import {
  type CrashReport,
  type CrashSubject,
  exploreCrashes,
} from "../src/scenarios/storage/crash-explorer.ts";
import { LONG_SCRIPT } from "../src/scenarios/storage/long-script.ts";
import { SHORT_SCRIPT } from "../src/scenarios/storage/short-script.ts";

/** What many mutants are noticed by; without them the same look finds nothing. */
function crash(subject: CrashSubject, share: number): Promise<CrashReport> {
  return exploreCrashes(subject, {
    images: function* (storage, random) {
      if (!random.chance(share * fixtureSize(1 / 5, repeats(1)))) return;
      yield storage.worstCase();
      yield storage.sampleCrashImage(random, "keep-all");
      for (let drawn = 0; drawn < 4; drawn++) yield storage.sampleCrashImage(random);
    },
  });
}

test("the store recovers from sampled power cuts", { timeout: 300_000 }, async () => {
  expect((await crash(LONG_SCRIPT, 0.004)).violations).toEqual([]);
  expect((await crash(SHORT_SCRIPT, 0.015)).violations).toEqual([]);
});
