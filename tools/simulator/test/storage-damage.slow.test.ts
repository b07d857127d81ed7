import { expect, test } from "vitest";
import { fixtureSize, repeats } from "../../toolchain/seeds.ts";
import { exploreDamage } from "../src/scenarios/storage/damage-explorer.ts";
import {
  everyByteFlipped,
  everyLargerDamage,
  makeDamageSubject,
} from "../src/scenarios/storage/damage-subject.ts";

/** It only ends what hangs. Beside the tests of all other projects, this one gets a small share of a core. */
const TIMEOUT_MS = 1_800_000;
/** The bytes that are not in use are sampled: one in so many, and more in the deep run. */
const ZEROS_STRIDE = 607;
/** The slow tier tries one in so many of the flips, and the deep tier all. */
const FLIPS_STRIDE = fixtureSize(11, 1);

test(
  "a flipped bit, in any byte of a small store, never makes it answer wrongly",
  { timeout: TIMEOUT_MS },
  async () => {
    const subject = await makeDamageSubject(fixtureSize(1, 2));
    const { storage, model, store } = subject;
    const flips = [...everyByteFlipped(subject, Math.ceil(ZEROS_STRIDE / repeats(1)))].filter(
      (_, at) => at % FLIPS_STRIDE === 0,
    );

    const report = await exploreDamage(storage, model, flips, { store });

    console.log(`bit flips: ${JSON.stringify(report)}`);
    expect(report.violations).toEqual([]);
    expect(report.refused).toBeGreaterThan(1000 / FLIPS_STRIDE);
    expect(report.reported).toBeGreaterThan(1000 / FLIPS_STRIDE);
    expect(report.harmless).toBeGreaterThan(1000 / FLIPS_STRIDE);
  },
);

test("nor do lost sectors, misplaced pages, cut and missing files", async () => {
  const subject = await makeDamageSubject(2);
  const { storage, model, store } = subject;
  const damages = [...everyLargerDamage(subject)];

  const report = await exploreDamage(storage, model, damages, { store });

  console.log(`larger damage: ${JSON.stringify(report)}`);
  expect(report.violations).toEqual([]);
  expect(report.damages).toBeGreaterThan(400);
});
