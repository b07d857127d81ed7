import { type Environment, type KvsError, MemoryBudget } from "@kvs/env";
import { type Principal, retryAfterMsOf } from "@kvs/protocol/internal";
import { expect, test, vi } from "vitest";
import { type Caller } from "../../src/base/guard.ts";
import { Metrics } from "../../src/base/metrics.ts";
import { Admission } from "../../src/limits/admission.ts";
import { Eviction } from "../../src/limits/eviction.ts";
import { Owners } from "../../src/limits/owners.ts";
import { Refusals } from "../../src/limits/refusals.ts";
import { OperationRegistry } from "../../src/operations/operation-registry.ts";

function callerOf(name: string): Caller {
  const principal = {
    type: "jwt",
    name,
    ...(name.startsWith("ruled") && { claims: {} }),
  } as Principal;
  return { principal, database: "app", client: "", end() {}, onEnd() {} };
}

/** The eviction of one node, on a clock that the test advances. */
function createNode() {
  let nowMs = 0;
  const deferred: (() => void)[] = [];
  const clock = {
    monotonicMs: () => nowMs,
    wallMs: () => nowMs,
    defer: (action: () => void) => deferred.push(action),
  };
  const memory = new MemoryBudget(16 << 20);
  const log = vi.fn();
  const lockWaits = vi.fn(() => []);
  const environment = { clock, memory, trace: { event: log } } as unknown as Environment;
  const metrics = new Metrics();
  const refusals = new Refusals(metrics);
  const owners = new Owners(undefined, new Admission(100, 1 << 20), environment);
  const operations = new OperationRegistry(environment.clock, "n1", { lockWaits });
  const eviction = new Eviction({ environment, owners, operations, metrics, cutHttpOf() {} });
  const refusalOf = (name: string): KvsError | undefined => {
    try {
      eviction.requireAdmitted(callerOf(name).principal, refusals);
      return undefined;
    } catch (error) {
      return error as KvsError;
    }
  };
  /** Exhausts the memory after a pause. @returns For how long the account is then locked out. */
  const exhaust = (name: string, pauseMs: number): number | undefined => {
    nowMs += pauseMs;
    const owner = owners.hold(callerOf(name))!.name;
    const held = memory.charge(4 << 20, owner);
    memory.onExhausted!();
    for (const action of deferred.splice(0)) action();
    held.release();
    return retryAfterMsOf(refusalOf(name));
  };
  return { exhaust, owners, memory, refusalOf, log, metrics, operations, lockWaits };
}

test("each eviction locks an account out for longer, up to five minutes", () => {
  const { exhaust, refusalOf, log } = createNode();

  const lockouts = [0, 5000, 20_000, 80_000, 300_000].map((pauseMs) => exhaust("ann", pauseMs));

  expect(lockouts).toEqual([5000, 20_000, 80_000, 300_000, 300_000]);
  expect(refusalOf("ann")?.message).toMatch(/out of memory.*5 times in a row.*in 300000 ms/);
  expect(log.mock.lastCall?.[3]).toMatchObject({ lockout_ms: 300_000, lockout_count: 5 });
});

test.each([
  [599_999, 20_000],
  [600_000, 5000],
])(
  "an eviction %i ms after the first lockout has ended causes one of %i ms",
  (quietMs, lockoutMs) => {
    const { exhaust } = createNode();
    exhaust("ann", 0);

    expect(exhaust("ann", 5000 + quietMs)).toBe(lockoutMs);
  },
);

test("an eviction during a lockout is not counted, and does not shorten the lockout", () => {
  const { exhaust } = createNode();

  const lockouts = [0, 1000, 5000, 1000].map((pauseMs) => exhaust("ann", pauseMs));

  expect(lockouts).toEqual([5000, 5000, 20_000, 19_000]);
});

test("accounts have separate lockouts, and a gauge counts the current ones", () => {
  const { exhaust, refusalOf, metrics } = createNode();

  for (const name of ["cy", "ann", "ann", "bob"]) exhaust(name, 5000);

  const lockouts = ["ann", "bob", "cy"].map((name) => retryAfterMsOf(refusalOf(name)));
  expect(lockouts).toEqual([15_000, 5000, undefined]);
  expect(metrics.render()).toContain("kvs_memory_lockouts 2");
});

test("an eviction kills all requests of an account without listing the lock waits for each", () => {
  const { exhaust, operations, lockWaits } = createNode();
  const subject = { type: "text", text: { name: "update" } } as const;
  const [kept, ...killed] = ["bob", ...Array<string>(50).fill("ann")].map((name) =>
    operations.begin({
      type: "request",
      asker: callerOf(name),
      database: "app",
      subject,
      beganMs: 0,
    }),
  );

  exhaust("ann", 0);

  expect(kept!.aborted).toBe(false);
  expect(killed.every(({ aborted }) => aborted)).toBe(true);
  expect(lockWaits).toHaveBeenCalledTimes(2);
});

test.for([
  [1, undefined],
  [3, "RATE_LIMITED"],
] as const)(
  "beside %i other subjects that hold as much, an eviction gives an idle subject %s",
  ([count, code]) => {
    const { exhaust, owners, memory, refusalOf } = createNode();
    for (let at = 0; at < count; at++)
      memory.charge(3 << 20, owners.hold(callerOf(`ruled ${at}`))!.name);

    expect(exhaust("ruled bob", 0)).toBe(5000);

    expect(refusalOf("ruled ada")?.code).toBe(code);
  },
);
