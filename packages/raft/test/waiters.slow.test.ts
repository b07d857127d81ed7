import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { isKvsError } from "@kvs/env";
import { expect, test } from "vitest";

import { type EntryBatch, packPayloads } from "../src/core/entry.ts";
import { notLeader } from "../src/core/raft-error.ts";
import { EntryMemory } from "../src/driver/entry-memory.ts";
import { type ProposalLink, Proposals, Waiters } from "../src/driver/waiters.ts";
import { Stage } from "./stage.ts";

function bytes(count: number): Uint8Array[] {
  return Array.from({ length: count }, () => new Uint8Array(1));
}

/** Entries of one byte each. */
function entries(term: number, firstIndex: number, count: number): EntryBatch {
  return { kind: "command", term, firstIndex, ...packPayloads(bytes(count)) };
}

function added(
  proposals: Proposals,
  payloads: readonly Uint8Array[],
  link?: ProposalLink,
): Promise<unknown> {
  const answer = Promise.withResolvers<unknown>();
  proposals.add(payloads, false, { ...answer, link });
  return answer.promise;
}

/** Proposals whose places in the log the test chooses. */
class Watched {
  readonly memory = new EntryMemory(Infinity);
  readonly proposals = new Proposals(this.memory);
  readonly #outcomes: string[] = [];

  add(name: string, term: number, firstIndex: number, lastIndex = firstIndex): void {
    added(this.proposals, bytes(lastIndex - firstIndex + 1)).then(
      (index) => this.#outcomes.push(`${name} at ${String(index)}`),
      (error: unknown) => {
        const text = isKvsError(error) ? `${error.code} ${error.outcome}` : String(error);
        this.#outcomes.push(`${name} ${text}`);
      },
    );
    this.proposals.flush(() => ({ firstIndex, lastIndex, term }), 10 + firstIndex);
  }

  /** What became of each so far, in the order of settling. */
  async outcomes(): Promise<readonly string[]> {
    await setImmediate();
    return this.#outcomes;
  }
}

test("a submitter that was answered is in memory no more, while later ones still wait", async () => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  const proposals = new Proposals(new EntryMemory(Infinity));
  const submitters = [1, 2, 3].map((index) => {
    const submitter = { resolve: () => undefined, reject: () => undefined };
    proposals.add(bytes(1), false, submitter);
    proposals.flush(() => ({ firstIndex: index, lastIndex: index, term: 1 }), index);
    return new WeakRef(submitter);
  });

  proposals.applied(entries(1, 1, 1));
  proposals.expire(2, 1);
  await setImmediate();
  collect();

  expect(submitters.map((each) => each.deref() !== undefined)).toEqual([false, false, true]);
  expect(proposals.count).toBe(1);
});

test("a batch is done once its last entry is", async () => {
  const watched = new Watched();
  watched.add("a", 1, 1, 3);
  watched.add("b", 1, 4);
  watched.proposals.applied(entries(1, 1, 2));
  expect(await watched.outcomes()).toEqual([]);
  watched.proposals.applied(entries(1, 3, 2));
  expect(await watched.outcomes()).toEqual(["a at 3", "b at 4"]);
  expect(watched.proposals.count).toBe(0);
  expect(watched.memory.bytes).toBe(0);
});

test("of a batch whose end another leader replaced nobody knows what took effect", async () => {
  const watched = new Watched();
  watched.add("a", 1, 1, 3);
  watched.add("b", 1, 4, 5);
  watched.proposals.applied(entries(1, 1, 2));
  watched.proposals.applied(entries(2, 3, 1));
  expect(await watched.outcomes()).toEqual(["a RAFT_DROPPED unknown", "b RAFT_DROPPED none"]);
});

test("proposals of an earlier term are dropped by an entry of a later one before them", async () => {
  const watched = new Watched();
  watched.add("a", 1, 7);
  watched.add("b", 3, 8);
  watched.proposals.applied(entries(2, 5, 1));
  expect(await watched.outcomes()).toEqual(["a RAFT_DROPPED none"]);
  watched.proposals.applied(entries(3, 8, 1));
  expect(await watched.outcomes()).toEqual(["a RAFT_DROPPED none", "b at 8"]);
});

test("what a snapshot skipped, or took too long, or stopped, has an unknown outcome", async () => {
  const watched = new Watched();
  for (const [at, name] of ["a", "b", "c", "d"].entries()) watched.add(name, 1, at + 1);
  watched.proposals.skipped(1);
  watched.proposals.expire(12, 0);
  const before = ["a RAFT_UNDECIDED unknown", "b RAFT_UNDECIDED unknown"];
  expect(await watched.outcomes()).toEqual(before);
  watched.proposals.abort(new Error("it stopped"));
  const after = ["c RAFT_UNDECIDED unknown", "d RAFT_UNDECIDED unknown"];
  expect(await watched.outcomes()).toEqual([...before, ...after]);
});

test("what was never in the log is rejected with the reason of the stop", async () => {
  const { memory, proposals } = new Watched();
  const parked = added(proposals, bytes(1)).catch(String);
  expect(memory.bytes).toBe(1);
  proposals.abort(new Error("it stopped"));
  expect(await parked).toBe("Error: it stopped");
  expect(memory.bytes).toBe(0);
});

test("what a leader had not seen committed when it lost its office is given up, the rest waits", async () => {
  const watched = new Watched();
  for (const [at, name] of ["a", "b"].entries()) watched.add(name, 1, at + 1);
  watched.add("c", 3, 3);
  watched.proposals.orphan(1, 5);
  watched.proposals.expire(4, 0);
  watched.proposals.expire(5, 1);
  expect(await watched.outcomes()).toEqual([]); // the first one is committed, and about to be applied
  watched.proposals.applied(entries(1, 1, 1));
  watched.proposals.expire(6, 1);
  expect(await watched.outcomes()).toEqual(["a at 1", "b RAFT_UNDECIDED unknown"]);
  expect(watched.proposals.count).toBe(1);
});

test("many that are settled leave no trace, in whatever order they come", async () => {
  const watched = new Watched();
  for (let index = 1; index <= 5000; index++) watched.add(`${index}`, 1, index);
  for (let index = 1; index <= 5000; index += 10) watched.proposals.applied(entries(1, index, 10));
  expect(await watched.outcomes()).toHaveLength(5000);
  expect(watched.proposals.count).toBe(0);
});

test("when a bug stops the replica as it appends, proposals are rejected and their memory is freed", async () => {
  const { memory, proposals } = new Watched();
  const waiting = [1, 2, 3].map(() => added(proposals, [new Uint8Array(1 << 20)]));
  const bug = new Error("a bug");

  expect(() =>
    proposals.flush(() => {
      throw bug;
    }, 10),
  ).toThrow(bug);
  proposals.abort("stopped");

  expect(memory.bytes).toBe(0);
  const rejected = { status: "rejected", reason: "stopped" };
  expect(await Promise.allSettled(waiting)).toEqual([rejected, rejected, rejected]);
});

test("a change of members that a snapshot skipped has an unknown outcome", async () => {
  const stage = new Stage("nodes=3");
  stage.elect(1);
  const waiters = new Waiters(new Watched(), stage.core(1));
  const { promise, resolve, reject } = Promise.withResolvers();
  waiters.change({ operations: [{ type: "remove", node: 3 }], options: {} }, resolve, reject);

  waiters.replaced(5);
  waiters.applied([entries(2, 6, 1)], 6);

  await expect(promise).rejects.toMatchObject({ code: "RAFT_UNDECIDED", outcome: "unknown" });
});

test("a command that follows a refused one is refused, though the log would take it", async () => {
  const proposals = new Proposals(new EntryMemory(Infinity));
  const refusal = notLeader(1);
  const outcomes: Promise<unknown>[] = [];
  const add = (...after: ProposalLink[]): ProposalLink => {
    const link = { after, refusal: undefined };
    outcomes.push(added(proposals, bytes(1), link).catch((error: unknown) => error));
    return link;
  };
  const first = add();
  proposals.flush(() => {
    throw refusal;
  }, 10);

  add(add(first));
  add(add());
  proposals.flush(() => ({ firstIndex: 1, lastIndex: 2, term: 1 }), 10);
  proposals.applied(entries(1, 1, 2));

  expect(await Promise.all(outcomes)).toEqual([refusal, refusal, refusal, 1, 2]);
});

test("submitters hear of their commit once, in order, and only of the term that is led", () => {
  const { proposals } = new Watched();
  const told: number[] = [];
  const add = (index: number, term: number): void => {
    const committed = (): boolean => told.push(index) > 0;
    proposals.add(bytes(1), true, { ...Promise.withResolvers(), committed });
    proposals.flush(() => ({ firstIndex: index, lastIndex: index, term }), Infinity);
  };
  for (const index of [1, 2, 3]) add(index, 1);

  proposals.committed(1, 1);
  proposals.committed(1, 2);
  proposals.committed(2, 3); // another entry may stand there

  expect(told).toEqual([1, 2]);
});
