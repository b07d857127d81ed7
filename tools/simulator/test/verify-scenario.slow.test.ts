import { expect, test } from "vitest";
import { verifyScenario } from "../src/scenarios/verify.ts";
import { runListedSeeds } from "./seed-runs.ts";

const EVENTS = [
  "expiry-of-key",
  "expiry-of-document",
  "deletion-with-history",
  "compaction",
  "index-build",
  "index-drop",
  "upgrade",
  "format-raise",
  "loss-of-leader",
  "loss-of-follower",
  "snapshot",
];

test(
  "no event during a step of rows raises an alarm, but a wrong row does",
  { timeout: 600_000 },
  async () => {
    const states = EVENTS.map((event) => `verify.${event}.rows`);

    const counts = await runListedSeeds(verifyScenario, [...states, ...verifyScenario.faultKinds]);

    expect(counts.get("verify.repaired")).toBe(counts.get("store.wrong-row"));
    expect(counts.get("verify.wrong-index-found")).toBe(counts.get("store.wrong-entry"));
  },
);
