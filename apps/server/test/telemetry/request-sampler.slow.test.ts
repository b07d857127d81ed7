import { type Clock, NOT_SAMPLED } from "@kvs/env/internal";
import { expect, test } from "vitest";
import { RequestSampler, TRACED_PER_SECOND } from "../../src/telemetry/request-sampler.ts";
import * as sdk from "../../src/telemetry/sdk.ts";
import { type Sampling } from "../../src/telemetry/variables.ts";

const TRACE_ID = "4bf92f3577b34da6a3ce929d0e0e4736";
const SAMPLED = `00-${TRACE_ID}-00f067aa0ba902b7-01`;
const UNSAMPLED = `00-${TRACE_ID}-00f067aa0ba902b7-00`;

function makeSampler(sampling: Sampling): { sampler: RequestSampler; endSecond: () => void } {
  const due: (() => void)[] = [];
  const clock: Clock = {
    monotonicMs: () => 0,
    wallMs: () => Date.now(),
    schedule: (_delayMs, action) => (due.push(action), { cancel: () => undefined }),
    defer: setImmediate,
  };
  const tracer = new sdk.TracerProvider({ sampler: new sdk.AlwaysOnSampler() }).getTracer("test");
  const endSecond = (): void => {
    for (const action of due.splice(0)) action();
  };
  return { sampler: new RequestSampler(clock, sdk, tracer, sampling), endSecond };
}

test.each([
  [{ ratio: 1, isParentBased: true }, ["new", "new", "none", "none", "joined"]],
  [{ ratio: 0, isParentBased: true }, ["none", "none", "none", "none", "joined"]],
  [{ ratio: 1, isParentBased: false }, ["new", "new", "new", "joined", "joined"]],
  [{ ratio: 0, isParentBased: false }, ["none", "none", "none", "none", "none"]],
])("with %o the callers' headers lead to %j", (sampling, expected) => {
  const { sampler } = makeSampler(sampling);

  const traces = [undefined, "00-malformed", NOT_SAMPLED, UNSAMPLED, SAMPLED].map((header) => {
    const traceId = sampler.sample(header)?.child("request")?.traceId;
    if (traceId === undefined) return "none";
    return traceId === TRACE_ID ? "joined" : "new";
  });

  expect(traces).toEqual(expected);
});

test("callers get only so many traces a second, and leave the node its own", () => {
  const { sampler, endSecond } = makeSampler({ ratio: 1, isParentBased: true });
  const countOf = (header: string | undefined): number =>
    Array.from({ length: 2000 }, () => sampler.sample(header)).filter(Boolean).length;

  expect([countOf(SAMPLED), countOf(SAMPLED)]).toEqual([TRACED_PER_SECOND, 0]);
  expect(countOf(undefined)).toBe(TRACED_PER_SECOND);
  endSecond();
  expect(countOf(SAMPLED)).toBe(TRACED_PER_SECOND);
});

test("a ratio below 1 holds under any load", () => {
  const { sampler } = makeSampler({ ratio: 0.5, isParentBased: true });

  const traced = Array.from({ length: 4000 }, () => sampler.sample(undefined)).filter(Boolean);

  // 2,000 are expected, with a standard deviation of 32.
  expect(traced.length).toBeGreaterThan(1700);
  expect(traced.length).toBeLessThan(2300);
});

test("one request has at most 64 spans", () => {
  const request = makeSampler({ ratio: 1, isParentBased: true })
    .sampler.sample(SAMPLED)!
    .child("a")!;

  const waits = Array.from({ length: 1000 }, () => request.child("kvs.lock_wait"));

  expect(waits.filter(Boolean)).toHaveLength(63);
});
