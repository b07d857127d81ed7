import { expect, test } from "vitest";
import { runHidden } from "../src/hidden/run.ts";

/** Together they make more than 100,000 requests. The first alone makes over 20,000, under every form of rules. */
test.each([
  { seed: 5, cases: 120, isEmbedded: true, hasShortcuts: true },
  { seed: 1, cases: 240, isEmbedded: true, hasShortcuts: true },
  { seed: 2, cases: 110, isEmbedded: true, hasShortcuts: false },
  { seed: 3, cases: 25, isEmbedded: false, hasShortcuts: true },
  { seed: 4, cases: 15, isEmbedded: false, hasShortcuts: false },
])("hidden documents change no answer: %j", { timeout: 3_600_000 }, async (run) => {
  const { differences, ...counts } = await runHidden({ ...run, callsOfCase: 200 });

  process.stdout.write(`${JSON.stringify(counts)}\n`);
  expect(differences).toEqual([]);
});
