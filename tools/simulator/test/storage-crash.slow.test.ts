import { expect, test } from "vitest";
import { fixtureSize } from "../../toolchain/seeds.ts";
import { type CrashSubject, exploreCrashes } from "../src/scenarios/storage/crash-explorer.ts";
import { Script, type ScriptStep, deletes, range } from "../src/scenarios/storage/script.ts";
import { SHORT_SCRIPT } from "../src/scenarios/storage/short-script.ts";
import { smallScriptWith } from "./small-script.ts";
import { summaryOf } from "./storage-report.ts";

const TIMEOUT_MS = 600_000;

test(
  "a crash at any disk call of fifty operations loses nothing that was answered",
  { timeout: TIMEOUT_MS },
  async () => {
    const report = await exploreCrashes(SHORT_SCRIPT, {
      // Each further sector doubles the images. The scenario `storage` tries eight, at drawn calls.
      images: function* (storage) {
        yield storage.worstCase();
        yield* storage.crashImages({ lastSectors: fixtureSize(1, 3) });
      },
      crashesRecovery: (_, { recoveries }) => recoveries % 400 === 20,
    });

    console.log(summaryOf("short script", report));
    expect(report.violations).toEqual([]);
    expect(report.operations).toBe(50);
    expect(report.images).toBeGreaterThan(fixtureSize(1000, 3000));
    expect(report.recoveryCrashes).toBeGreaterThan(100);
  },
);

test(
  "nor does one amid splits, merges, long values, undo and checkpoints",
  { timeout: TIMEOUT_MS },
  async () => {
    const report = await exploreCrashes(smallScriptWith(8192), {
      images: (storage, random) => [storage.worstCase(), storage.sampleCrashImage(random)],
      crashesRecovery: (_, { recoveries }) => recoveries % 200 === 100,
    });

    console.log(summaryOf("small script", report));
    expect(report.violations).toEqual([]);
    expect(report.recoveries).toBeGreaterThan(200);
    expect(report.recoveryCrashes).toBeGreaterThan(30);
  },
);

const OLD_STORE = {
  path: "store",
  memoryBytes: 48 * 4096,
  segmentBytes: 65_536,
  newStoreFormat: 1,
};

/** Converts values of each layout under a snapshot, then replaces, deletes and moves pieces. */
const CONVERSION: readonly ScriptStep[] = [
  (script) => script.batch([...range(0, 7, 1400), ...range(7, 10, 2100), ...range(10, 12, 5500)]),
  (script) => script.hold(),
  (script) => script.batch([...range(0, 2, 4100), ...range(49, 50, 1400)]),
  (script) => script.convert(),
  (script) => script.release(),
  (script) => script.batch([...range(2, 3, 2100), ...deletes(4, 8), ...range(11, 13, 6200)]),
  (script) => script.rest(),
  (script) => script.compact(),
];

test("nor does one amid the conversion to shared pages", { timeout: TIMEOUT_MS }, async () => {
  const subject: CrashSubject = {
    store: OLD_STORE,
    run: async (environment, model, hooks, more) => {
      const script = new Script({ environment, store: { ...OLD_STORE, ...more }, model, hooks });
      await script.run(CONVERSION);
      return script;
    },
  };

  const report = await exploreCrashes(subject, {
    images: (storage, random) => [storage.worstCase(), storage.sampleCrashImage(random)],
    crashesRecovery: (_, { recoveries }) => recoveries % 200 === 50,
  });

  console.log(summaryOf("conversion", report));
  expect(report.violations).toEqual([]);
  expect(report.recoveries).toBeGreaterThan(60);
});
