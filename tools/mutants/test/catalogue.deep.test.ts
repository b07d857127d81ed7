import { expect, test } from "vitest";
import { listMutants } from "../src/catalogue.ts";
import { trialsOf } from "../src/trial.ts";
import { tryOne } from "../src/try-all.ts";

for (const change of listMutants().values()) {
  // Each trial has a limit of its own, which a busy machine does not reach.
  test(`the tests and seeds of ${change.id} notice it`, { timeout: 0 }, async () => {
    for (const trial of trialsOf(change)) {
      const { type, reason } = await tryOne({ change, trials: [trial] });

      expect(type, reason).toBe("noticed");
    }
  });
}
