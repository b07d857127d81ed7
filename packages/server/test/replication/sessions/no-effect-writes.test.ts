import { type NumberedWrite } from "@kvs/protocol";
import { Simulation } from "@kvs/sim";
import { expect, test } from "vitest";
import { NoEffectWrites } from "../../../src/replication/sessions/no-effect-writes.ts";

test("refused writes of one key are admitted again in order, without each visiting all the others", () => {
  const { clock } = new Simulation({ seed: 1 }).addHost("host").environment;
  const noEffectWrites = new NoEffectWrites(clock, {
    canPropose: () => true,
    hasLater: () => false,
    cancel() {},
  });
  let readCount = 0;
  const writes = Array.from({ length: 500 }, (_, sequence) =>
    Object.defineProperty({ session: 1, floor: 0 } as NumberedWrite, "sequence", {
      get: () => (readCount++, sequence),
    }),
  );
  for (const at of writes.keys())
    noEffectWrites.passOver(writes[(at * 77) % writes.length]!, ["hot"], true);
  noEffectWrites.passOver(writes[250]!, ["hot"], true);

  expect(() => noEffectWrites.admit(writes[1]!, ["hot"])).toThrow("must be retried first");
  for (const write of writes) {
    noEffectWrites.admit(write, ["hot"]);
    noEffectWrites.overtake(write, ["hot"]);
  }

  expect(noEffectWrites.has(writes[0]!)).toBe(false);
  expect(readCount).toBeLessThan(40 * writes.length);
});
