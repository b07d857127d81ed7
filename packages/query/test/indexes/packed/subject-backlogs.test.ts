import { type Clock } from "@kvs/env";
import { expect, test } from "vitest";
import { Backlog } from "../../../src/indexes/packed/backlog.ts";
import { NOTHING } from "../../../src/indexes/packed/pending-rows.ts";

/** A backlog with slices of 800 bytes. Its packer and its short timers run when the test says so. */
function createBacklog() {
  const polls = new Set<() => void>();
  const schedule = (delayMs: number, ring: () => void) => {
    if (delayMs < 1000) polls.add(ring);
    return { cancel: () => polls.delete(ring) };
  };
  const clock = { monotonicMs: () => 0, schedule } as unknown as Clock;
  const backlog = new Backlog(clock, "text", { documents: 1000, bytes: 800 }, () => undefined);
  const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  const begin = (shareOwner: string) => {
    const writer = { shareOwner, isOpen: true, isDecided: false };
    const written: number[] = [];
    const end = (isCommit: boolean): void => {
      if (isCommit) for (const bytes of written) backlog.add({ documents: 1, bytes });
      Object.assign(writer, { isOpen: false, isDecided: true });
    };
    const write = (bytes: number): Promise<void> => {
      const admitted = backlog.admitSubject(writer, { documents: 1, bytes }, false);
      void admitted.then(() => written.push(bytes));
      return settle();
    };
    return { written, write, end };
  };
  const pack = (): Promise<void> => {
    backlog.beginCount();
    backlog.endCount(NOTHING);
    backlog.endStep();
    return settle();
  };
  const poll = (): Promise<void> => {
    for (const ring of polls) ring();
    return settle();
  };
  const commit = async (subject: string, bytes: number): Promise<void> => {
    const transaction = begin(subject);
    await transaction.write(bytes);
    transaction.end(true);
  };
  return { backlog, begin, commit, pack, poll };
}

test("only the subject that has filled a backlog waits for the packer", async () => {
  const { backlog, begin, commit, pack } = createBacklog();
  await commit("bob", 5000);
  const his = begin("bob");
  const hers = begin("ada");

  await Promise.all([his.write(1), hers.write(1)]);

  expect([his.written, hers.written, backlog.untilRoom(false)]).toEqual([[], [1], undefined]);
  await pack();
  expect(his.written).toEqual([1]);
});

test.for([
  [99, [1]],
  [100, []],
] as const)("a subject with %i bytes pending has written %j", async ([bytes, written]) => {
  const { begin, commit } = createBacklog();
  await commit("bob", bytes);
  const next = begin("bob");

  await next.write(1);

  expect(next.written).toEqual(written);
});

test("a backlog that many subjects have filled holds up every writer", async () => {
  const { backlog, begin, commit, pack } = createBacklog();
  for (const subject of ["a", "b", "c"]) await commit(subject, 800);
  const hers = begin("ada");

  await hers.write(1);
  const own = backlog.untilRoom(false);

  expect([hers.written, own]).toEqual([[], expect.any(Promise)]);
  await pack();
});

test("a subject waits for its other open transactions, but a transaction never for itself", async () => {
  const { begin, poll } = createBacklog();
  const first = begin("bob");
  const second = begin("bob");

  for (const transaction of [first, first, second]) await transaction.write(500);

  expect([first.written, second.written]).toEqual([[500, 500], []]);
  first.end(false);
  await poll();
  expect(second.written).toEqual([500]);
});
