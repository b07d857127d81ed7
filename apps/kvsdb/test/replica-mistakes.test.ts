import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { InProcessHub, type LogPoint, gatherSnapshot, openReplica } from "../src/raft.ts";

const PATIENCE_MS = 60_000;
const STATE = Uint8Array.of(1, 2, 3);

async function newFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "kvs-replica-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  return folder;
}

async function openLeader(path: string, machine: object = {}, options: object = {}) {
  const replica = await openReplica(path, {
    self: 1,
    members: [1],
    network: new InProcessHub(),
    machine: { apply() {}, snapshot: () => [STATE], restore() {}, ...machine },
    snapshotEntries: 4,
    keptEntries: 1,
    ...options,
  });
  await vi.waitUntil(() => replica.node.role === "leader", PATIENCE_MS);
  return replica;
}

async function folderWithTruncatedLog(machine: object = {}): Promise<string> {
  const path = await newFolder();
  await using replica = await openLeader(path, machine);
  while (replica.node.core.state.log.baseIndex === 0) await replica.node.propose(STATE);
  await replica.node.propose(STATE);
  return path;
}

test("a replica whose state machine has lost its durable state does not start", async () => {
  let durable: LogPoint | undefined;
  const apply = (_batch: unknown, point: LogPoint): void => void (durable = point);
  const path = await folderWithTruncatedLog({ apply, durablePoint: () => durable });

  await expect(openLeader(path, { durablePoint() {} })).rejects.toThrow("RAFT_STATE_MISSING");
  await expect(openLeader(path, { durablePoint: () => 5 })).rejects.toThrow("durablePoint() must");
  await using replica = await openLeader(path, { apply, durablePoint: () => durable });
  expect(await replica.node.propose(STATE)).toBe(durable!.index);
});

test("a replica whose snapshot was deleted does not start", async () => {
  const path = await folderWithTruncatedLog();

  for (const name of await readdir(path))
    if (name.startsWith("snapshot")) await rm(join(path, name), { recursive: true });

  await expect(openLeader(path)).rejects.toThrow("RAFT_STATE_MISSING");
});

test("a snapshot of one Buffer is saved whole, and survives a refused start", async () => {
  const path = await folderWithTruncatedLog({ snapshot: () => Buffer.from(STATE) });
  const restore = vi.fn(gatherSnapshot);

  await expect(openLeader(path, { durablePoint() {} })).rejects.toThrow("RAFT_STATE_MISSING");
  await (await openLeader(path, { restore })).close();

  expect(restore).toHaveResolvedWith(STATE);
});

test.for([{ wrong: "{}" }, { wrong: "" }, { wrong: ["{}"] }, { wrong: Promise.resolve([STATE]) }])(
  "the snapshot $wrong stops the replica before its log is truncated",
  async ({ wrong }) => {
    await using replica = await openLeader(await newFolder(), { snapshot: () => wrong });
    const { node } = replica;

    while (!node.isStopped && node.core.state.log.baseIndex === 0)
      await node.propose(STATE).catch(() => undefined);

    expect(String(node.failure)).toMatch(/BAD_ARGUMENT.*snapshot\(\) must be/);
    expect(node.core.state.log.baseIndex).toBe(0);
  },
);

test("a folder does not open under another node's id", async () => {
  const path = await newFolder();
  await (await openLeader(path)).close();

  await expect(openLeader(path, {}, { self: 2 })).rejects.toThrow(/belongs to node 1.*"self" is 2/);
});

test("a leader whose state machine throws no longer leads, and its callers get the cause", async () => {
  const apply = ({ kind }: { kind: string }): void => {
    if (kind === "command") throw new Error("no such table");
  };
  await using replica = await openLeader(await newFolder(), { apply });
  const { node } = replica;

  await expect(node.propose(STATE)).rejects.toThrow(/RAFT_UNDECIDED.*no such table/);
  await expect(node.propose(STATE)).rejects.toThrow(/RAFT_STOPPED.*no such table/);
  for (const { role, leader } of [node, node.stats()])
    expect([role, leader]).toEqual(["follower", undefined]);
});
