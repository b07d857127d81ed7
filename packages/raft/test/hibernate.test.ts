import { KvsError } from "@kvs/env";
import { expect, test } from "vitest";

import { MemoryLogStore, type RaftNode } from "../src/index.ts";
import { MemorySnapshotStore } from "../src/driver/snapshot-store.ts";
import { ListMachine, text } from "./counter.ts";
import { ManyGroups } from "./many-groups.ts";

const GROUP = 9;

test("a group that rested cuts its log no further than its state in memory was saved", async () => {
  const world = await ManyGroups.open({ nodes: 3, groups: 1, segmentBytes: 1 << 18 });
  const fullDisk = new KvsError("DISK_FULL", "no room", { retryable: true, outcome: "none" });
  const snapshots = Object.assign(new MemorySnapshotStore(), {
    draft: () => Promise.reject(fullDisk),
  });
  const logs = [1, 2, 3].map(() => new MemoryLogStore({ incoming: [1, 2, 3] }));
  const nodes: RaftNode[] = [];
  for (const [at, log] of logs.entries()) {
    const settings = { quietAfterTicks: 20 };
    const options = { group: GROUP, log, machine: new ListMachine(), snapshots, settings };
    void world.members
      .get(at + 1)!
      .raft.open({ ...options, snapshotEntries: 4, keptEntries: 0 })
      .then((node) => nodes.push(node));
  }
  const leader = (): RaftNode | undefined => nodes.find(({ role }) => role === "leader");
  const done: string[] = [];
  for (const round of [1, 2, 3]) {
    await world.runUntil("it leads", () => leader() !== undefined);
    for (const item of ["one", "two"]) {
      void leader()!
        .propose(text(item))
        .then(() => done.push(item));
    }
    await world.runUntil("both are there", () => done.length === 2 * round);
    await world.runUntil("all rest", () => nodes.every(({ core }) => core.isHibernating));
  }

  expect(leader()!.appliedIndex).toBeGreaterThan(6);
  expect(logs.map((log) => log.image().base.index)).toEqual([0, 0, 0]);
});
