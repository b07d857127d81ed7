import { expect, test } from "vitest";

import { ManyGroups } from "./many-groups.ts";

const SEGMENT_BYTES = 1 << 14;
const TIMEOUT_MS = 300_000;
const GROUP_OPTIONS = { snapshotEntries: 50, keptEntries: 10 };

/** Items of 200 bytes. */
function itemsOf(round: number): string[] {
  return Array.from({ length: 20 }, (_, at) => `${round}/${at}`.padEnd(200, "."));
}

/** Writes to one group while the other rests; returns the longest logs, and how much was written. */
async function load(world: ManyGroups, rounds: number): Promise<Map<number, number>> {
  const longest = new Map<number, number>();
  for (let round = 0; round < rounds; round++) {
    await world.write(2, itemsOf(round));
    for (const { id, store } of world.members.values()) {
      const { head, end } = store.extent;
      longest.set(id, Math.max(longest.get(id) ?? 0, end - head));
    }
  }
  return longest;
}

test(
  "the log stays short under load, although another group holds a few entries",
  async () => {
    const world = await ManyGroups.open({
      nodes: 3,
      groups: 2,
      segmentBytes: SEGMENT_BYTES,
      groupOptions: GROUP_OPTIONS,
    });
    await world.write(1, ["a", "b", "c"]);

    const longest = await load(world, 150);

    for (const { id, store } of world.members.values()) {
      expect(store.extent.end).toBeGreaterThan(600_000);
      expect(longest.get(id)).toBeLessThan(12 * SEGMENT_BYTES);
    }
    world.crashAll();
    await world.write(1, ["d"]);
    await world.run(500);
    for (const { machines } of world.members.values()) {
      expect(machines[0]!.items).toEqual(["a", "b", "c", "d"]);
      expect(machines[1]!.items).toHaveLength(3000);
    }
    expect(world.failures).toEqual([]);
  },
  TIMEOUT_MS,
);

test(
  "a witness cuts its log, too",
  async () => {
    const world = await ManyGroups.open({
      nodes: 3,
      groups: 2,
      founders: { incoming: [1, 2, 3], witnesses: [3] },
      segmentBytes: SEGMENT_BYTES,
      groupOptions: GROUP_OPTIONS,
    });
    await world.write(1, ["a", "b", "c"]);

    const longest = await load(world, 100);

    const witness = world.members.get(3)!;
    expect(witness.store.extent.end).toBeGreaterThan(400_000);
    expect(longest.get(3)).toBeLessThan(12 * SEGMENT_BYTES);
    expect(witness.nodes[1]!.core.state.log.baseIndex).toBeGreaterThan(1500);
    expect(world.failures).toEqual([]);
  },
  TIMEOUT_MS,
);
