import { expect, test } from "vitest";
import { fixedSeeds, fixtureSize } from "../../toolchain/seeds.ts";
import {
  type FaultName,
  type FaultReport,
  exploreFaults,
} from "../src/scenarios/storage/fault-explorer.ts";
import { LONG_SCRIPT } from "../src/scenarios/storage/long-script.ts";
import { SMALL_SCRIPT } from "./small-script.ts";

const TIMEOUT_MS = 600_000;
const FAULTS: readonly FaultName[] = ["error", "full", "short"];
/** A seed tries one in so many calls of the long script. A prime does not fall in step with the calls of one write. */
const LONG_STRIDE = 443;

/** The slow tier tries one in so many calls of the small script, and the deep tier all. */
const STRIDE = fixtureSize(3, 1);

/** Each sweep takes other calls, so that together they try them all. */
function callsOf(sweep: number): (call: number) => boolean {
  return (call) => (call + sweep) % STRIDE === 0;
}

function print(name: string, report: FaultReport): void {
  console.log(`${name}: ${JSON.stringify(report)}`);
}

test(
  "any disk call may fail once; what the store says stays right",
  { timeout: TIMEOUT_MS },
  async () => {
    const report = await exploreFaults(SMALL_SCRIPT, {
      faults: FAULTS,
      isLasting: false,
      isTried: callsOf(0),
    });

    print("each call fails once", report);
    expect(report.violations).toEqual([]);
    expect(report.runs).toBeGreaterThan(300 / STRIDE);
    expect(report.failedRuns).toBeGreaterThan(200 / STRIDE);
  },
);

test("any disk call may be the last good one", { timeout: TIMEOUT_MS }, async () => {
  const report = await exploreFaults(SMALL_SCRIPT, {
    faults: FAULTS,
    isLasting: true,
    isTried: callsOf(1),
  });

  print("all calls fail from one on", report);
  expect(report.violations).toEqual([]);
  expect(report.runs).toBeGreaterThan(300 / STRIDE);
  expect(report.failedRuns).toBeGreaterThan(200 / STRIDE);
});

test(
  "the lock may be lost at any disk call: what was answered stays, and nothing is answered that another process lacks",
  { timeout: TIMEOUT_MS },
  async () => {
    const report = await exploreFaults(SMALL_SCRIPT, {
      faults: ["lock-lost"],
      isLasting: true,
      isTried: callsOf(2),
    });

    print("the lock is lost at each call", report);
    expect(report.violations).toEqual([]);
    expect(report.failedRuns).toBeGreaterThan(200 / STRIDE);
  },
);

test.each(fixedSeeds(1))(
  "the same in fifty larger operations, for the calls of seed %i",
  { tags: "deep", timeout: TIMEOUT_MS },
  async (seed) => {
    for (const isLasting of [false, true]) {
      const report = await exploreFaults(LONG_SCRIPT, {
        faults: FAULTS,
        isLasting,
        isTried: (call) => call % LONG_STRIDE === (97 * seed) % LONG_STRIDE,
      });

      print(`some calls fail ${isLasting ? "for good" : "once"}`, report);
      expect(report.violations).toEqual([]);
      expect(report.failedRuns).toBeGreaterThan(0);
    }
  },
);
