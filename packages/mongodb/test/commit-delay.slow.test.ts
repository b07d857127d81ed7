import type { Clock } from "@kvs/env";
import { expect, test, vi } from "vitest";
import { COMMIT_DELAY_MS, CommitDelay } from "../src/commit-delay.ts";
import { RawClient } from "./raw-client.ts";
import { memoryEnvironment, startGateway } from "./world.ts";

/** A delay on a clock whose timers the test fires. */
class Fixture {
  readonly timers = new Map<() => void, number>();
  readonly delay: CommitDelay;
  nowMs = 0;
  /** Writes that have waited, and may begin. */
  released = 0;

  /** Begins after 30 ms in which a write came at each such interval. */
  constructor(intervalMs: number, commitDelayMs?: number) {
    const schedule = (delayMs: number, action: () => void): object => {
      this.timers.set(action, delayMs);
      return { cancel: () => this.timers.delete(action) };
    };
    this.delay = new CommitDelay(
      { monotonicMs: () => this.nowMs, schedule } as Clock,
      commitDelayMs,
    );
    for (; this.nowMs < 30; this.nowMs += intervalMs) this.write(0);
  }

  /** @returns Whether it waits. */
  write(idleMs: number): boolean {
    const waiting = this.delay.wait(this.nowMs - idleMs);
    void waiting?.then(() => this.released++);
    return waiting !== undefined;
  }
}

test("frequent writes of idle connections wait for one timer, and begin together", async () => {
  const fixture = new Fixture(0.5);
  expect([fixture.write(8), fixture.write(100)]).toEqual([true, true]);
  await Promise.resolve();
  expect([fixture.released, ...fixture.timers.values()]).toEqual([0, COMMIT_DELAY_MS]);

  for (const fire of fixture.timers.keys()) fire();
  await Promise.resolve();

  expect(fixture.released).toBe(2);
});

test("rare writes never wait, nor does the first after a pause", () => {
  const paused = new Fixture(0.5);
  paused.nowMs += 1000;

  expect([new Fixture(2).write(100), paused.write(100)]).toEqual([false, false]);
});

test("a caller that writes in a loop does not wait, and takes the waiting writes along", async () => {
  const fixture = new Fixture(0.5);
  fixture.write(100);

  expect(fixture.write(7)).toBe(false);
  await Promise.resolve();

  expect([fixture.released, fixture.timers.size]).toEqual([1, 0]);
});

test("32 writes begin without the timer", async () => {
  const fixture = new Fixture(0.5);

  const waits = Array.from({ length: 32 }, () => fixture.write(100));
  await Promise.resolve();

  expect([waits.indexOf(false), fixture.released, fixture.timers.size]).toEqual([31, 31, 0]);
});

test.each([
  [0, 100, []],
  [10, 39, []],
  [10, 40, [10]],
])(
  "with a delay of %i ms, a write after %i idle ms sets the timers %j",
  (delayMs, idleMs, timers) => {
    const fixture = new Fixture(0.5, delayMs);

    fixture.write(idleMs);

    expect([...fixture.timers.values()]).toEqual(timers);
  },
);

test.each([
  [undefined, [COMMIT_DELAY_MS]],
  [7, [7]],
  [0, []],
])("a gateway with the delay %s lets a write wait for %j ms", async (commitDelayMs, expected) => {
  const environment = memoryEnvironment();
  const { clock } = environment;
  await using world = await startGateway({ environment, gateway: { commitDelayMs } });
  const client = await RawClient.at(world);
  const insert = (): Promise<unknown> => client.ask({ insert: "c", documents: [{}], $db: "app" });
  // The clock stands still, so the writes are frequent however slow the machine is.
  const startMs = clock.monotonicMs() + 100;
  using now = vi.spyOn(clock, "monotonicMs").mockReturnValue(startMs);
  for (let count = 0; count < 40; count++) await insert();
  now.mockReturnValue(startMs + 30);
  using schedule = vi.spyOn(clock, "schedule");

  expect(await insert()).toMatchObject({ n: 1 });

  const delays = schedule.mock.calls.map(([delayMs]) => delayMs);
  expect(delays.filter((delayMs) => delayMs === COMMIT_DELAY_MS || delayMs === 7)).toEqual(
    expected,
  );
});
