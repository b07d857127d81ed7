import { expect, test } from "vitest";
import { hasTurn } from "../../../vitest.config.ts";
import { exploreDamage } from "../src/scenarios/storage/damage-explorer.ts";
import {
  everyByteFlipped,
  everyLargerDamage,
  makeDamageSubject,
} from "../src/scenarios/storage/damage-subject.ts";

const TIMEOUT_MS = 600_000;
/** A prime: fields lie at multiples of two, and every share is to meet each kind of them. */
const TURNS = 29;
const LARGER_TURNS = 7;

test.runIf(hasTurn(0, 2))(
  "a flipped bit, in any byte of a small store, never makes it answer wrongly",
  { timeout: TIMEOUT_MS },
  async () => {
    const subject = await makeDamageSubject();
    const { storage, model, store } = subject;
    const flips = [...everyByteFlipped(subject)].filter((_, at) => hasTurn(at, TURNS));

    const report = await exploreDamage(storage, model, flips, { store });

    console.log(`bit flips: ${JSON.stringify(report)}`);
    expect(report.violations).toEqual([]);
    expect(report.refused).toBeGreaterThan(1000 / TURNS);
    expect(report.reported).toBeGreaterThan(1000 / TURNS);
    expect(report.harmless).toBeGreaterThan(1000 / TURNS);
  },
);

test("nor do lost sectors, misplaced pages, cut and missing files", async () => {
  const subject = await makeDamageSubject();
  const { storage, model, store } = subject;
  const damages = [...everyLargerDamage(subject)].filter((_, at) => hasTurn(at, LARGER_TURNS));

  const report = await exploreDamage(storage, model, damages, { store });

  console.log(`larger damage: ${JSON.stringify(report)}`);
  expect(report.violations).toEqual([]);
  expect(report.damages).toBeGreaterThan(400 / LARGER_TURNS);
});
