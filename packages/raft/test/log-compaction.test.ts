import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";

import { InProcessHub, openReplica, type Replica } from "../wiring/index.ts";

/** A replica whose snapshots have `stateBytes`, and the indexes at which they were made. */
async function open(stateBytes: number): Promise<Replica & { snapshotIndexes: number[] }> {
  const path = await mkdtemp(join(tmpdir(), "kvs-compaction-"));
  onTestFinished(() => rm(path, { recursive: true }));
  const snapshotIndexes: number[] = [];
  const snapshot = (): Uint8Array[] => {
    snapshotIndexes.push(replica.node.appliedIndex);
    return [new Uint8Array(stateBytes)];
  };
  const machine = { apply() {}, snapshot, restore() {} };
  const options = { self: 1, members: [1], machine, network: new InProcessHub() };
  const replica = await openReplica(path, { ...options, snapshotBytes: 8000 });
  await vi.waitUntil(() => replica.node.role === "leader", 60_000);
  return { ...replica, snapshotIndexes };
}

async function propose({ node }: Replica, count: number): Promise<void> {
  for (let at = 0; at < count; at++) await node.propose(new Uint8Array(1000));
}

test("the log is cut after snapshotBytes, and keeps about a quarter of them", async () => {
  await using replica = await open(1);
  const { log } = replica.node.core.state;

  await propose(replica, 7);
  expect(replica.snapshotIndexes).toEqual([]);
  await propose(replica, 1);

  await vi.waitUntil(() => log.baseIndex > 0, 60_000);
  expect(log.lastIndex - log.baseIndex).toBe(3);
});

test("a state that is larger than snapshotBytes is saved after as many bytes as it has", async () => {
  await using replica = await open(20_000);
  await replica.node.snapshot();

  await propose(replica, 19);
  expect(replica.snapshotIndexes).toHaveLength(1);
  await propose(replica, 1);

  await vi.waitUntil(() => replica.snapshotIndexes.length === 2, 60_000);
});
