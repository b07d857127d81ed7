import { expect, test } from "vitest";
import { QueuePace } from "../src/queue-pace.ts";

const TIMEOUT_MS = 10_000;

/** A queue that serves its callers at a rate, in steps of a millisecond. */
class ModelQueue {
  readonly lines: string[] = [];
  readonly waitsMs: number[] = [];
  refusedCount = 0;
  readonly #pace = new QueuePace(
    { isEnabled: () => true, event: (_level, _component, message) => this.lines.push(message) },
    0,
  );
  readonly #arrivals: number[] = [];
  #nowMs = 0;

  get length() {
    return this.#arrivals.length - this.waitsMs.length;
  }

  arrive(timeoutMs = TIMEOUT_MS) {
    const isAdmitted = this.#pace.admits(this.length, this.#nowMs, this.#nowMs + timeoutMs);
    if (isAdmitted) this.#arrivals.push(this.#nowMs);
    else this.refusedCount++;
    return isAdmitted;
  }

  run(durationMs: number, arrivingPerS: number, servedPerS: number) {
    const due = (perS: number) =>
      Math.floor((this.#nowMs * perS) / 1000) - Math.floor(((this.#nowMs - 1) * perS) / 1000);
    for (let step = 0; step < durationMs; step++) {
      this.#nowMs++;
      for (let left = due(arrivingPerS); left > 0; left--) this.arrive();
      for (let left = due(servedPerS); left > 0 && this.length > 0; left--) {
        const sinceMs = this.#arrivals[this.waitsMs.length]!;
        this.#pace.noteServed(sinceMs, this.#nowMs);
        this.waitsMs.push(this.#nowMs - sinceMs);
      }
    }
    return this;
  }
}

test("a load above the rate is not refused while its backlog fits the deadlines", () => {
  const queue = new ModelQueue().run(3900, 300, 100).run(8000, 0, 100);

  expect(queue.waitsMs).toHaveLength(1170);
  expect(queue.lines).toEqual([]);
});

test("under overload every admitted caller is served in time, and the queue becomes short", () => {
  const queue = new ModelQueue().run(19_000, 300, 100);

  expect(queue.waitsMs).toHaveLength(1900);
  expect(Math.max(...queue.waitsMs)).toBeLessThan(0.81 * TIMEOUT_MS);
  expect(queue.length).toBeGreaterThan(70);
  expect(queue.length).toBeLessThan(80);
  expect(queue.lines).toEqual([expect.stringMatching(/^overload: /), queue.lines[0]]);
});

test("an overloaded queue admits only a caller without a deadline", () => {
  const queue = new ModelQueue().run(6000, 300, 100);

  expect(queue.arrive(1e9)).toBe(false);
  expect(queue.arrive(Infinity)).toBe(true);
});

test("one burst that exceeds the deadlines does not shorten the wait of later callers", () => {
  const queue = new ModelQueue().run(2000, 200, 100).run(100, 10_000, 100).run(500, 0, 100);

  expect(queue.refusedCount).toBeGreaterThan(0);
  expect(queue.arrive()).toBe(true);
});

test("after the load has fallen, a burst may wait for long again", () => {
  const queue = new ModelQueue().run(20_000, 300, 100).run(2000, 80, 100);
  const refusedCount = queue.refusedCount;

  queue.run(100, 5000, 100);

  expect(queue.refusedCount).toBe(refusedCount);
});

test("an overload ends when the rate has recovered from a slowdown", () => {
  const queue = new ModelQueue().run(20_000, 300, 100).run(1500, 1000, 500);
  const refusedCount = queue.refusedCount;

  queue.run(2000, 1000, 500);

  expect(queue.refusedCount).toBe(refusedCount);
});

test("a burst is not judged by the rate of a few slow callers that never waited for long", () => {
  const queue = new ModelQueue().run(5000, 21, 20).run(10, 100_000, 20);

  expect(queue.refusedCount).toBe(0);
});

test("a window with a stall does not lower the estimate of the rate", () => {
  const queue = new ModelQueue().run(2000, 300, 100).run(3000, 0, 0).run(10, 0, 100);

  expect(queue.arrive()).toBe(true);
});

test("a burst that has waited for one slow holder is not judged by that wait", () => {
  const queue = new ModelQueue().run(100, 40_000, 0).run(2000, 0, 0).run(400, 5000, 5000);

  expect(queue.refusedCount).toBe(0);
});
