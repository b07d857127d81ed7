import { KvsError } from "@kvs/env";
import { expect, test } from "vitest";
import { FormatGate } from "../../src/replication/format-gate.ts";

test("a follower whose store fails to raise its format tries again, and tells the leader only then", async () => {
  const state = { role: "follower", leaderFormat: 13, formats: { current: 0 } };
  const node = {
    core: { state },
    tellFormats: (told: typeof state.formats) => (state.formats = told),
  };
  const file = { format: 9, raiseFormat: async (format: number) => void (file.format = format) };
  const failures = [new KvsError("DISK_FULL", "the disk is full", { outcome: "none" })];
  const store = {
    async raiseFormat() {
      if (failures.length > 0) throw failures.pop()!;
    },
  };
  const gate = new FormatGate({
    environment: { hooks: {} },
    node,
    file,
    state: { store },
  } as never);

  await expect(gate.follow()).rejects.toThrow("DISK_FULL");
  const before = state.formats.current;
  await gate.follow();

  expect([before, state.formats.current]).toEqual([9, 13]);
});
