import { shortcutNames } from "@kvs/env/internal";
import { test } from "vitest";
import { shortcutsScenario } from "../src/scenarios/shortcuts.ts";
import { runListedSeeds } from "./seed-runs.ts";

/** These need a cluster or concurrent callers. The scenario `cluster` draws whether they are on. */
const OUT_OF_REACH = ["batch-run", "blind-put", "commit-following"];

test("generated calls take every shortcut of a single caller, and get the same results without them", async () => {
  const names = shortcutNames().filter((name) => !OUT_OF_REACH.includes(name));

  await runListedSeeds(
    shortcutsScenario,
    names.map((name) => `shortcut.${name}`),
  );
});
