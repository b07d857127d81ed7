import { expect, test } from "vitest";
import { exploreCrashes } from "../src/scenarios/storage/crash-explorer.ts";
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
        yield* storage.crashImages({ lastSectors: 3 });
      },
      crashesRecovery: (_, { recoveries }) => recoveries % 400 === 20,
    });

    console.log(summaryOf("short script", report));
    expect(report.violations).toEqual([]);
    expect(report.operations).toBe(50);
    expect(report.images).toBeGreaterThan(3000);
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
