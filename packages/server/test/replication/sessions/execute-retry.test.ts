import { KvsError } from "@kvs/env";
import { type NumberedWrite } from "@kvs/protocol";
import { type Submitter } from "@kvs/raft";
import { Simulation } from "@kvs/sim";
import { appendAndWait } from "@kvs/txn/internal";
import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import { type Command, decodeCommand } from "../../../src/replication/command.ts";
import { RaftCommitLog } from "../../../src/replication/raft-commit-log.ts";
import { executeRetry, outcomeOf } from "../../../src/replication/sessions/execute-retry.ts";
import { SessionTable } from "../../../src/replication/sessions/session-table.ts";

test("two overlapping retries execute a write once, after Raft has refused its cancellation", async () => {
  const { log, raft } = openLeader();
  const opening = log.openSession();
  await raft.applyAll();
  const write: NumberedWrite = { session: await opening, sequence: 1, floor: 1, isRepeated: true };
  raft.isOverloaded = true;
  await expect(outcomeOf(log, write)).rejects.toMatchObject({ code: "OVERLOADED" });
  raft.isOverloaded = false;
  const put = (number?: NumberedWrite): Promise<number> =>
    appendAndWait({ append: (commit) => log.append({ ...commit, number }) }, Uint8Array.of(1));
  const retry = (): Promise<number> =>
    executeRetry(log, write, () => put(write), { isProof: () => true, recall: (at) => at });

  // Another client's put lies between the retries, so they do not share a barrier.
  const results = Promise.all([retry(), put(), retry()]);
  await raft.applyAll();

  const [first, , second] = await results;
  const copies = raft.applied.filter(({ sequence }) => sequence === write.sequence);
  expect(copies.map(({ timestamp }) => timestamp)).toEqual([first]);
  expect(second).toBe(first);
});

/** Stands in for a leader's `RaftNode`, and applies each command in a turn of its own. */
class SteppedRaft {
  readonly role = "leader";
  readonly core = { term: 1 };
  readonly sessions = new SessionTable();
  readonly applied: Command[] = [];
  isOverloaded = false;
  readonly #proposed: { command: Command; submitter: Submitter }[] = [];

  submit(payload: Uint8Array): Promise<unknown> {
    return new Promise((resolve, reject) => this.submitFor(payload, { resolve, reject }));
  }

  submitFor(payload: Uint8Array, submitter: Submitter): void {
    if (!this.isOverloaded) this.#proposed.push({ command: decodeCommand(payload), submitter });
    else submitter.reject(new KvsError("RAFT_OVERLOADED", "no memory", { outcome: "none" }));
  }

  async applyAll(): Promise<void> {
    while (this.#proposed.length > 0) {
      const { command, submitter } = this.#proposed.shift()!;
      this.sessions.apply(command);
      this.applied.push(command);
      submitter.resolve(undefined);
      await setImmediate();
    }
  }
}

function openLeader(): { log: RaftCommitLog; raft: SteppedRaft } {
  const raft = new SteppedRaft();
  const log = new RaftCommitLog({
    clock: new Simulation({ seed: 1 }).addHost("n1").environment.clock,
    node: raft as never,
    machine: { nowTs: 0, sessions: raft.sessions } as never,
    diskSpace: { pendingBytes: 0, hasSpace: () => true, reserve() {}, release() {} } as never,
    fence: { isRaised: false, admits: () => false },
    timelineCount: () => 0,
    term: 1,
    leader: () => undefined,
  });
  return { log, raft };
}
