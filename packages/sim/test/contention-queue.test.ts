import {
  CancelSource,
  type Clock,
  ContentionQueue,
  createRandom,
  noTrace,
  sleep,
} from "@kvs/env/internal";
import { expect, test, vi } from "vitest";
import { InstantWorld, SimStorage } from "../src/internal.ts";

const STALL_MS = 200;

function withQueue(body: (world: ReturnType<typeof worldOf>) => Promise<void>): Promise<void> {
  const world = new InstantWorld(new SimStorage({ random: createRandom(1) }));
  return world.run(({ clock }) => body(worldOf(clock)));
}

function worldOf(clock: Clock) {
  const onIdle = vi.fn();
  const subject = "the desk";
  const queue = new ContentionQueue({ clock, trace: noTrace, subject, stallMs: STALL_MS, onIdle });
  /** The callers that were running when each turn began, including that turn's. */
  const widths: number[] = [];
  const use = async (ms: number, isExclusive = false, ticket = queue.arrive(Infinity)) => {
    try {
      await queue.take(ticket, isExclusive);
      widths.push(queue.runningCount);
      const startMs = Math.round(clock.monotonicMs());
      await sleep(clock, ms);
      queue.release(ticket, true);
      return startMs;
    } finally {
      queue.leave(ticket);
    }
  };
  return { clock, queue, onIdle, widths, use };
}

test("all callers of a queue run at once until it is limited", () =>
  withQueue(async ({ use, onIdle }) => {
    expect(new Set(await Promise.all([use(10), use(10), use(10)])).size).toBe(1);
    expect(onIdle).toHaveBeenCalledOnce();
  }));

test("a caller that tries again goes before those that arrived after it", () =>
  withQueue(async ({ queue, use }) => {
    const early = queue.arrive(Infinity);
    queue.limitTo(1);

    const [first, late, again] = await Promise.all([use(10), use(10), use(10, false, early)]);

    expect([again - first, late - first]).toEqual([10, 20]);
  }));

test("the limit grows by one after 32 successful turns", () =>
  withQueue(async ({ queue, use, widths }) => {
    queue.limitTo(1);

    await Promise.all(Array.from({ length: 40 }, () => use(10)));

    expect(widths.indexOf(2)).toBe(32);
    expect(Math.max(...widths)).toBe(2);
  }));

test("a caller that stalls lets the next one begin, unless its turn is exclusive", () =>
  withQueue(async ({ queue, use }) => {
    queue.limitTo(1);

    const starts = await Promise.all([use(5000), use(1000, true), use(10)]);

    expect(starts.map((ms) => ms - starts[0])).toEqual([0, STALL_MS, STALL_MS + 1000]);
  }));

test("an exclusive turn waits for the running turns, although the limit has room", () =>
  withQueue(async ({ use }) => {
    const [first, , exclusive] = await Promise.all([use(10), use(30), use(10, true)]);

    expect(exclusive - first).toBe(30);
  }));

test("the limit is lifted when nobody has waited for a second", () =>
  withQueue(async ({ clock, queue, use, onIdle }) => {
    queue.limitTo(1);
    await use(500);
    expect([queue.isLimited, onIdle.mock.calls.length]).toEqual([true, 0]);

    await sleep(clock, 600);

    expect([queue.isLimited, onIdle.mock.calls.length]).toEqual([false, 1]);
  }));

test("a waiting caller leaves when it is killed or its deadline passes, and the next one is served", () =>
  withQueue(async ({ clock, queue, use }) => {
    const kill = new CancelSource();
    const calls = Promise.allSettled([
      use(100, true),
      use(10, false, queue.arrive(Infinity, kill.signal)),
      use(10, false, queue.arrive(clock.monotonicMs() + 50)),
      use(10),
    ]);

    kill.cancel();

    expect(await calls).toMatchObject([
      { status: "fulfilled" },
      { reason: kill.signal.reason },
      { reason: { code: "DEADLINE_EXCEEDED", outcome: "none", retryable: false } },
      { status: "fulfilled" },
    ]);
  }));
