import { AssertionFailure, sleep, yieldTurn } from "@kvs/env/internal";
import { spawnSync } from "node:child_process";
import { expect, test, vi } from "vitest";
import { NodeClock } from "../src/node-clock.ts";

test("the monotonic clock never goes back and the wall clock shows whole milliseconds", () => {
  const clock = new NodeClock();
  let before = clock.monotonicMs();
  for (let at = 0; at < 1000; at++) {
    const now = clock.monotonicMs();
    expect(now).toBeGreaterThanOrEqual(before);
    before = now;
  }
  expect(Number.isInteger(clock.wallMs())).toBe(true);
  expect(clock.wallMs()).toBeGreaterThan(Date.UTC(2025, 0, 1));
});

test("a timer never runs before its delay, fractions included", async () => {
  const clock = new NodeClock();
  for (const delayMs of [0, 0.4, 1.7, 3.2, 5]) {
    const before = clock.monotonicMs();
    await sleep(clock, delayMs);
    expect(clock.monotonicMs() - before).toBeGreaterThanOrEqual(delayMs);
  }
});

test("timers run in the order of their due times, whatever the order of scheduling", async () => {
  const clock = new NodeClock();
  /** When each is due: a process that is paused between two calls schedules the second one later. */
  const ran: { readonly earliestMs: number; readonly latestMs: number }[] = [];
  const delays = [40, 3, 25, 3, 0, 12, 1, 25, 7.5, 7.25, 0, 39];
  await Promise.all(
    delays.map(
      (delayMs) =>
        new Promise<void>((resolve) => {
          const earliestMs = clock.monotonicMs() + delayMs;
          clock.schedule(delayMs, () => {
            ran.push({ earliestMs, latestMs });
            resolve();
          });
          const latestMs = clock.monotonicMs() + delayMs;
        }),
    ),
  );
  expect(ran.length).toBe(delays.length);
  const early = ran.filter(({ earliestMs }, at) =>
    ran.slice(at + 1).some(({ latestMs }) => latestMs < earliestMs),
  );
  expect(early).toEqual([]); // none ran before one that was due earlier for certain
});

test("a shorter timer scheduled later runs before a longer one that is not due", async () => {
  const clock = new NodeClock();
  const ran: string[] = [];
  const long = clock.schedule(3_600_000, () => ran.push("long"));
  await yieldTurn(clock);
  await sleep(clock, 2).then(() => ran.push("short"));
  long.cancel();
  expect(ran).toEqual(["short"]);
});

test("a cancelled timer does not run, and cancelling it again does nothing", async () => {
  const clock = new NodeClock();
  const ran: number[] = [];
  const timers = Array.from({ length: 500 }, (_, at) =>
    clock.schedule(at % 10, () => ran.push(at)),
  );
  for (const [at, timer] of timers.entries()) if (at % 5 !== 0) timer.cancel();
  timers[1]!.cancel();
  await sleep(clock, 20);
  for (const timer of timers) timer.cancel(); // the others have run by now
  expect(ran.length).toBe(100);
  expect(ran.every((at) => at % 5 === 0)).toBe(true);
});

test("cancelling random timers, among them the next one, keeps the order of the rest", async () => {
  const clock = new NodeClock();
  /** Of each that ran, in that order: when it was due, at the earliest and at the latest. */
  const ran: { readonly fromMs: number; readonly toMs: number }[] = [];
  let expected = 0;
  for (let at = 0; at < 300; at++) {
    const delayMs = (at * 7919) % 23;
    const due = { fromMs: clock.monotonicMs() + delayMs, toMs: 0 };
    const timer = clock.schedule(delayMs, () => ran.push(due));
    due.toMs = clock.monotonicMs() + delayMs; // the process may have stood still meanwhile
    if ((at * 104_729) % 3 === 0) timer.cancel();
    else expected++;
  }
  await sleep(clock, 30);
  expect(ran).toHaveLength(expected);
  const early = ran.filter(({ toMs }, at) => toMs < (ran[at - 1]?.fromMs ?? 0));
  expect(early).toEqual([]);
});

test("promises settle between two timers that are due together", async () => {
  const clock = new NodeClock();
  const ran: string[] = [];
  clock.schedule(1, () => {
    ran.push("first");
    void Promise.resolve().then(() => ran.push("its promise"));
  });
  clock.schedule(1, () => ran.push("second"));
  await sleep(clock, 10);
  expect(ran).toEqual(["first", "its promise", "second"]);
});

/** Lets a thousand timers come due at once, on a clock that only their actions advance. */
async function runCrowd(actionMs: number): Promise<{ turns: number; ran: number[] }> {
  let [nowMs, turns] = [0, 0];
  using _ = vi.spyOn(performance, "now").mockImplementation(() => nowMs);
  const clock = new NodeClock();
  const ran: number[] = [];
  for (let at = 0; at < 2000; at += 2) {
    clock.schedule(0, () => {
      nowMs += actionMs;
      ran.push(at);
      queueMicrotask(() => ran.push(at + 1));
    });
  }
  for (; ran.length < 2000; turns++) await yieldTurn(clock);
  return { turns, ran };
}

test("a thousand timers that are due together take a few turns, in order and with their promises", async () => {
  const { turns, ran } = await runCrowd(0);

  expect(turns).toBeLessThan(10);
  expect(ran).toEqual(Array.from({ length: 2000 }, (_, at) => at));
});

test("timers whose actions take long leave turns to input", async () => {
  const { turns } = await runCrowd(10);

  expect(turns).toBeGreaterThanOrEqual(500);
});

test("what a timer throws does not keep the next timer from running", () => {
  const source = `
    import { NodeClock } from "${import.meta.resolve("../src/node-clock.ts")}";
    const clock = new NodeClock();
    process.on("uncaughtException", (error) => console.log(error.message));
    clock.schedule(1, () => { throw new Error("thrown"); });
    clock.schedule(2, () => console.log("still runs"));
  `;
  const result = spawnSync(process.execPath, ["--input-type=module-typescript", "-e", source]);
  expect(String(result.stdout)).toBe("thrown\nstill runs\n");
});

test("a pending timer keeps the process alive, a cancelled one and upkeep do not", () => {
  const source = `
    import { NodeClock } from "${import.meta.resolve("../src/node-clock.ts")}";
    const clock = new NodeClock();
    clock.schedule(2 ** 31 - 1, () => undefined).cancel();
    clock.schedule(1_000_000, () => console.log("upkeep ran")).keepProcess(false);
    clock.schedule(5, () => console.log("upkeep ran")).keepProcess(false);
    const changed = clock.schedule(20, () => console.log("ran"));
    changed.keepProcess(false);
    changed.keepProcess(true);
    clock.schedule(1_000_000, () => undefined).cancel();
  `;
  const result = spawnSync(process.execPath, ["--input-type=module-typescript", "-e", source]);
  expect(String(result.stdout)).toBe("upkeep ran\nran\n");
  expect(result.status).toBe(0);
});

test("deferred actions run after the promises of this turn, in their order", async () => {
  const clock = new NodeClock();
  const ran: string[] = [];
  clock.defer(() => ran.push("first"));
  clock.defer(() => ran.push("second"));
  await Promise.resolve();
  ran.push("promise");
  await yieldTurn(clock);
  expect(ran).toEqual(["promise", "first", "second"]);
});

test("a delay outside its range is a bug", () => {
  const clock = new NodeClock();
  for (const delayMs of [-1, 2 ** 31, Number.NaN, Number.POSITIVE_INFINITY]) {
    expect(() => clock.schedule(delayMs, () => undefined)).toThrow(AssertionFailure);
  }
});

test("timers that keep no process alive run in an idle process, also if several are due at once", () => {
  const program = `
    import { NodeClock } from ${JSON.stringify(new URL("../src/node-clock.ts", import.meta.url).href)};
    const clock = new NodeClock();
    const idle = setInterval(() => undefined, 2 ** 30);
    let left = 200;
    const count = () => --left === 0 && clearInterval(idle);
    for (let at = 0; at < 200; at++) clock.schedule(5, count).keepProcess(false);
    process.on("exit", () => console.log(left));`;

  const { stdout } = spawnSync(process.execPath, ["--input-type=module", "--eval", program], {
    encoding: "utf8",
    timeout: 60_000,
  });

  expect(stdout).toBe("0\n");
}, 90_000);
