import { type Environment, sleep } from "@kvs/env";
import { type RaftNode, type Submitter } from "@kvs/raft";
import { Simulation } from "@kvs/sim";
import { appendAndWait } from "@kvs/txn/internal";
import { expect, test, vi } from "vitest";
import { ApplyPace } from "../../src/replication/apply-pace.ts";
import { decodeCommand } from "../../src/replication/command.ts";
import { DiskSpace, type DiskSpaceDependencies } from "../../src/replication/disk-space.ts";
import { RaftCommitLog } from "../../src/replication/raft-commit-log.ts";
import { type StoreMachine } from "../../src/replication/store-machine.ts";

const [SHORT, LONG] = [10, 5000];

/** Proposes a long batch that needs space, then short ones that do not. Returns the lengths in the log, and the answers. */
async function proposeOnFullDisk(isFreed: boolean) {
  const logged: number[] = [];
  let answers: PromiseSettledResult<unknown>[] = [];
  const node = {
    role: "leader",
    core: { term: 1, state: {} },
    shortenLog: () => undefined,
    submitFor: (command: Uint8Array, submitter: Submitter) => {
      logged.push(decodeCommand(command).batch.length);
      submitter.resolve(undefined);
    },
  } as unknown as RaftNode;
  const main = async (environment: Environment): Promise<void> => {
    const { clock } = environment;
    const free = { freeBytes: 0, totalBytes: 1 << 30 };
    vi.spyOn(environment.disk, "space").mockImplementation(async () => free);
    const replicated = { missingBytes: () => 0, makesRoom: () => false };
    const diskSpace = await DiskSpace.open({
      environment,
      path: "data",
      store: () => ({ replicated, checkpoint: () => sleep(clock, 100) }),
      log: {
        segmentBytes: 1 << 20,
        missingBytes: (bytes: number) => (bytes < LONG ? 0 : bytes),
        prune: async () => void (isFreed && (free.freeBytes = 8 << 20)),
      },
      node: () => node,
      handOver: () => undefined,
    } as unknown as DiskSpaceDependencies);
    const machine = { nowTs: 0, pace: new ApplyPace(clock) } as StoreMachine;
    const log = new RaftCommitLog({
      clock,
      node,
      machine,
      diskSpace,
      fence: { isRaised: false, admits: () => false },
      timelineCount: () => 0,
      term: 1,
      leader: () => undefined,
    });
    const first = [LONG, SHORT].map((length) => appendAndWait(log, new Uint8Array(length)));
    const later = sleep(clock, 50).then(() => appendAndWait(log, new Uint8Array(SHORT + 1)));
    answers = await Promise.allSettled([...first, later]);
  };
  const simulation = new Simulation({ seed: 1 });
  simulation.addHost("n1", { main });
  await simulation.run({ untilMs: 10_000 });
  return { logged, answers };
}

test("no batch overtakes one that waits for space on the disk", async () => {
  expect((await proposeOnFullDisk(true)).logged).toEqual([LONG, SHORT, SHORT + 1]);
});

test("batches that fit go on behind one that is refused", async () => {
  const { logged, answers } = await proposeOnFullDisk(false);

  expect(logged).toEqual([SHORT, SHORT + 1]);
  expect(answers[0]).toMatchObject({ reason: { code: "DISK_FULL", outcome: "none" } });
});
