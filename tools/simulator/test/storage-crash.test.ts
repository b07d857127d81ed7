import { expect, test } from "vitest";
import { hasTurn } from "../../../vitest.config.ts";
import { exploreCrashes } from "../src/scenarios/storage/crash-explorer.ts";
import { LONG_SCRIPT } from "../src/scenarios/storage/long-script.ts";
import { SHORT_SCRIPT } from "../src/scenarios/storage/short-script.ts";
import { summaryOf } from "./storage-report.ts";

const TIMEOUT_MS = 600_000;
/** A run tries one in so many power cuts. */
const TURNS = 37;

// The two scripts take turns as well.
test.runIf(hasTurn(0, 2))(
  "a crash at any disk call of fifty operations loses nothing that was answered",
  { timeout: TIMEOUT_MS },
  async () => {
    // Images take turns, not moments: a moment has between one image and 512.
    let at = 0;
    const report = await exploreCrashes(SHORT_SCRIPT, {
      images: function* (storage, random) {
        for (const image of storage.crashImages({ lastSectors: 8 })) {
          if (hasTurn(at++, TURNS)) yield image;
        }
        for (let drawn = 0; drawn < 8; drawn++) {
          if (hasTurn(at++, TURNS)) yield storage.sampleCrashImage(random);
        }
      },
      crashesRecovery: (_, { recoveries }) => recoveries % 200 === 20,
    });

    console.log(summaryOf("short script", report));
    expect(report.violations).toEqual([]);
    expect(report.operations).toBe(50);
    expect(report.images).toBeGreaterThan(10_000 / TURNS);
    expect(report.recoveryCrashes).toBeGreaterThan(1000 / TURNS);
  },
);

test.runIf(hasTurn(1, 2))(
  "nor does one amid splits, merges, long values, undo and checkpoints",
  { timeout: TIMEOUT_MS },
  async () => {
    let moment = 0;
    const report = await exploreCrashes(LONG_SCRIPT, {
      images: function* (storage, random) {
        if (!hasTurn(moment++, TURNS)) return;
        yield storage.worstCase();
        if (random.chance(0.5)) yield storage.sampleCrashImage(random);
      },
      crashesRecovery: (_, { recoveries }) => recoveries % 500 === 50,
    });

    console.log(summaryOf("long script", report));
    expect(report.violations).toEqual([]);
    expect(report.operations).toBe(50);
    expect(report.recoveries).toBeGreaterThan(1000 / TURNS);
    expect(report.recoveryCrashes).toBeGreaterThan(100 / TURNS);
  },
);
