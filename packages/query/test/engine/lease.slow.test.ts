/** Holders and waiters whose requests fail or are delayed, in virtual time. */
import { CancelSource } from "@kvs/env";
import { type Database, type Lease } from "@kvs/protocol";
import { expect, test } from "vitest";
import { Link, type Linked, errorOf, track, watchedSignal, withLink } from "./link.ts";

const LEASES = "_kvs.leases";
/** A renewal is due each second, a request is repeated after 250 ms, and the lease is lost after 6 s. */
const TTL = { ttlMs: 4000 };
const OUTAGE = errorOf("CONNECTION_LOST");
const REASON = errorOf("CANCELED");
const forever = (): Promise<never> => new Promise(() => {});

function heartbeatOf(database: Database): Promise<object | undefined> {
  return database.collection(LEASES).get("heartbeat/a");
}

/** Acquires the lease "a" through a link of its own, and cuts that link. */
async function silentHolder({ database }: Linked): Promise<Link> {
  const link = new Link(database);
  await link.database.lease("a", TTL);
  link.refuse("modify", OUTAGE);
  return link;
}

test("wrong arguments, an aborted signal and a closed handle are refused before any request", () =>
  withLink(async ({ database, link }) => {
    const lease = await database.lease("é".repeat(250));
    const aborted = new CancelSource();
    aborted.cancel(REASON);
    const calls: [string, () => Promise<unknown>][] = [
      ["a lease name must be", () => link.database.lease(`${lease.name}x`)],
      ["a lease name must be", () => link.database.tryLease(7 as never)],
      ['"signal" must be', () => link.database.lease("a", { signal: aborted as never })],
      ['"signal" must be', () => link.database.lease("a", { signal: null as never })],
      ["CANCELED", () => link.database.lease("a", { signal: aborted.signal })],
      ["body must be a function", () => lease.transaction("body" as never)],
      ["must be serializable", () => lease.transaction(async () => {}, "snapshot" as never)],
      ["TXN_CLOSED", () => link.database.close().then(() => link.database.lease("a"))],
    ];

    for (const [message, call] of calls) await expect(call()).rejects.toThrow(message);

    expect(link.requests).toEqual([]);
  }));

test("a token keeps up with the time in microseconds, so it rises after the counters are lost", () =>
  withLink(async ({ database, pause, nowMs }) => {
    const first = await database.lease("a");
    await first.release();
    await database.collection(LEASES).drop();
    await pause(1000);

    const second = await database.lease("a");

    expect(second.token).toBeGreaterThan(first.token);
    expect(second.token / 1000).toBeCloseTo(nowMs(), -1);
  }));

test("the waiters of one handle get the lease in their order, and one that gives up leaves the line", () =>
  withLink(async ({ database, link, pause }) => {
    const first = await database.lease("a", TTL);
    const order: number[] = [];
    const sources = [0, 1, 2, 3, 4].map(() => new CancelSource());
    const waits = sources.map(async ({ signal }, at) => {
      await using _lease = await link.database.lease("a", { signal });
      order.push(at);
    });
    const settled = Promise.allSettled(waits);
    await pause(100);
    const reads = link.countOf("fetch");

    for (const at of [2, 0]) sources[at]!.cancel(REASON);
    await pause(100);
    await first.release();
    await settled;

    expect([reads, order]).toEqual([1, [1, 3, 4]]);
  }));

test("an abort ends the call while its commit is under way, and the late lease is released", () =>
  withLink(async ({ database, link, pause }) => {
    const source = new CancelSource();
    link.once("commit", async (send) => (await Promise.all([send(), pause(1000)]))[0]);
    const waiting = track(link.database.lease("a", { signal: source.signal }));
    await pause(100);

    source.cancel(REASON);
    await pause(100);
    const [{ error }, stored] = [waiting, await heartbeatOf(database)];
    await pause(1000);

    expect([error, stored]).toEqual([REASON, expect.anything()]);
    expect(await heartbeatOf(database)).toBeUndefined();
  }));

test("close waits for a lease whose commit is under way, and releases it", () =>
  withLink(async ({ database, link, pause }) => {
    link.once("commit", async (send) => (await Promise.all([send(), pause(1000)]))[0]);
    const waiting = track(link.database.lease("a"));
    await pause(100);

    await link.database.close();

    expect(waiting.error).toMatchObject({ code: "TXN_CLOSED" });
    expect(await heartbeatOf(database)).toBeUndefined();
  }));

test("a candidate whose commit has lost its answer does not wait for its own lease", () =>
  withLink(async ({ link, pause }) => {
    link.once("commit", async (send) => {
      await send();
      throw errorOf("CONNECTION_LOST", { outcome: "unknown" });
    });

    const trying = track(link.database.tryLease("a", TTL));
    await pause(300);

    expect(trying.value?.name).toBe("a");
  }));

test.for([
  { call: "lease", code: "CONNECTION_LOST", state: "pending", tries: 160 },
  { call: "tryLease", code: "CONNECTION_LOST", state: "rejected", tries: 121 },
  { call: "lease", code: "FORBIDDEN", state: "rejected", tries: 1 },
] as const)("after 40 s of $code, $call is $state and has tried $tries times", (row) =>
  withLink(async ({ database, link, pause }) => {
    link.refuse("fetch", errorOf(row.code));

    const waiting = track(link.database[row.call]("a", TTL));
    await pause(39_900);

    expect([waiting.state, link.countOf("fetch")]).toEqual([row.state, row.tries]);
    expect((await database.stats()).transactions).toMatchObject({ open: 0 });
  }),
);

test("a candidate that meets a conflict tries again within milliseconds", () =>
  withLink(async ({ link, pause }) => {
    link.refuse("commit", errorOf("TXN_CONFLICT", { retryable: true }), 1);

    const waiting = track(link.database.lease("a", TTL));
    await pause(50);

    expect(waiting.state).toBe("resolved");
  }));

test.for([
  { holder: "has just renewed", silentMs: 1900, outageMs: 60_000, waitMs: 0, isTaken: false },
  { holder: "renews late", silentMs: 2100, outageMs: 3000, waitMs: 3000, isTaken: false },
  { holder: "stays silent", silentMs: 2100, outageMs: 60_000, waitMs: 6000, isTaken: true },
])("tryLease takes $waitMs ms if the holder $holder", ({ silentMs, outageMs, waitMs, isTaken }) =>
  withLink(async (linked) => {
    const { database, pause, nowMs } = linked;
    const holder = await silentHolder(linked);
    await pause(silentMs);
    void pause(outageMs).then(() => (holder.fault = undefined));
    const startMs = nowMs();

    const lease = await database.tryLease("a", TTL);

    expect(lease !== undefined).toBe(isTaken);
    expect(nowMs() - startMs).toBeCloseTo(waitMs, -3);
  }),
);

test("a waiter writes nothing while the holder renews, and sends nothing once it has given up", () =>
  withLink(async ({ database, link, pause }) => {
    await database.lease("a", TTL);
    const source = new CancelSource();
    track(link.database.lease("a", { signal: source.signal }));

    await pause(20_000);
    const writes = link.countOf("modify");
    source.cancel(REASON);
    await pause(10);
    link.requests.length = 0;
    await pause(30_000);

    expect([writes, link.requests]).toEqual([0, []]);
  }));

test("a waiter that has got the lease stops following it, and its signal has no effect", () =>
  withLink(async (linked) => {
    const { link, pause } = linked;
    await silentHolder(linked);
    const source = new CancelSource();
    const lease = await link.database.lease("a", { signal: source.signal });
    link.requests.length = 0;

    await pause(100);
    source.cancel(REASON);
    await pause(100);

    expect([link.requests, lease.signal.aborted]).toEqual([[], false]);
  }));

test("the waits of one handle add up, even if the silence cannot be stored", () =>
  withLink(async (linked) => {
    const { link, pause } = linked;
    await silentHolder(linked);
    link.refuse("modify", OUTAGE);
    const source = new CancelSource();
    track(link.database.lease("a", { signal: source.signal }));
    await pause(4000);
    source.cancel(REASON);
    await pause(10);

    const waiting = track(link.database.lease("a"));
    await pause(1900);
    const early = waiting.state;
    await pause(200);

    expect([early, waiting.state]).toEqual(["pending", "resolved"]);
  }));

test.for<[string, string, (link: Link) => void]>([
  ["fail", "the link has failed", (link) => link.refuse("modify", OUTAGE)],
  ["hang", "the process was paused", (link) => (link.fault = forever)],
])("a lease whose renewals %s is lost after 1.5 times ttlMs, and says why", ([, cause, cut]) =>
  withLink(async ({ link, pause }) => {
    const { signal } = await link.database.lease("a", TTL);
    link.refuse("modify", errorOf("OVERLOADED"), 4);
    await pause(2100);
    cut(link);

    await pause(5800);
    const wasAborted = signal.aborted;
    await pause(200);
    link.requests.length = 0;
    await pause(5000);

    expect([wasAborted, link.requests]).toEqual([false, []]);
    expect(signal.reason).toMatchObject({ code: "LEASE_LOST", details: { lease: "a" } });
    expect(signal.reason.message).toContain(`"a" was not renewed for 6000 ms (${cause}`);
  }),
);

test("the next renewal notices a takeover, and leaves the successor's lease alone", () =>
  withLink(async ({ database, link, pause }) => {
    const former = await link.database.lease("a", TTL);
    await database.collection(LEASES).delete("heartbeat/a");
    const successor = await database.lease("a", TTL);

    await pause(1100);
    const { reason } = former.signal;
    link.requests.length = 0;
    await former.release();
    await pause(10_000);

    expect(reason.message).toContain("was taken over");
    expect([link.requests, successor.signal.aborted]).toEqual([[], false]);
  }));

test.for<[string, (send: () => unknown) => unknown]>([
  ["succeeds", (send) => send()],
  ["fails", () => Promise.reject(OUTAGE)],
])("a lease that is released during a renewal that %s is not renewed again", ([, answer]) =>
  withLink(async ({ link, pause }) => {
    const lease = await link.database.lease("a", TTL);
    link.once("modify", (send) => pause(500).then(() => answer(send)));
    await pause(1100);

    await lease.release();
    link.requests.length = 0;
    await pause(10_000);

    expect(link.requests).toEqual([]);
  }),
);

test("a lost lease frees the locks of its transaction while the body still runs", () =>
  withLink(async ({ database, pause }) => {
    const lease = await database.lease("a", TTL);
    const writing = track(lease.transaction((tx) => tx.put("k", "stale").then(() => pause(3000))));
    await pause(100);

    await lease.release();
    await pause(10);
    const { transactions } = await database.stats();
    await pause(3000);

    expect(transactions).toMatchObject({ open: 0, locks: 0 });
    expect([writing.error, await database.kv.get("k")]).toEqual([lease.signal.reason, undefined]);
  }));

test("a transaction of a lease may be idle for longer than ttlMs, and sends nothing after its end", () =>
  withLink(async ({ link, pause }) => {
    const lease = await link.database.lease("a", TTL);

    const result = await lease.transaction(() => pause(20_500).then(() => "done"), { attempts: 1 });
    const reads = link.countOf("fetch");
    await pause(5000);

    expect([result, link.countOf("fetch")]).toEqual(["done", reads]);
  }));

test.for<[string, string, unknown, number]>([
  ["CONNECTION_LOST", "returns", undefined, 2],
  ["DEADLINE_EXCEEDED", "fails with TXN_ENDED", errorOf("TXN_ENDED"), 2],
  ["CONNECTION_LOST", "throws its own error", new Error("broken"), 1],
  ["OVERLOADED", "returns", undefined, 1],
  ["OVERLOADED", "fails with TXN_ENDED", errorOf("TXN_ENDED"), 1],
])("if the read that keeps a transaction alive meets %s and the body %s", (row) =>
  withLink(async ({ link, pause }) => {
    const [code, , thrown, expectedRuns] = row;
    const lease = await link.database.lease("a", TTL);
    let runs = 0;

    const error = await lease
      .transaction(async () => {
        if (++runs > 1) return;
        link.refuse("fetch", errorOf(code, { retryable: true }), 1);
        await pause(1500);
        if (thrown !== undefined) throw thrown;
      })
      .catch((caught: unknown) => caught);

    expect([runs, error]).toEqual([expectedRuns, expectedRuns === 1 ? thrown : undefined]);
  }),
);

test.for<[string, unknown, (lease: Lease) => unknown]>([
  ["had no effect", OUTAGE, (lease) => lease.signal.reason],
  ["may have committed", errorOf("CONNECTION_LOST", { outcome: "unknown" }), () => undefined],
  ["is the program's own", new Error("broken"), () => undefined],
])("LEASE_LOST replaces an error only if nothing was written: one that %s", ([, thrown, lost]) =>
  withLink(async ({ database }) => {
    const lease = await database.lease("a", TTL);

    const error = await lease
      .transaction(() => lease.release().then(() => Promise.reject(thrown)))
      .catch((caught: unknown) => caught);

    expect(error).toBe(lost(lease) ?? thrown);
  }),
);

test("a signal that outlives its calls keeps none of their listeners", () =>
  withLink(async ({ database, pause }) => {
    const signal = watchedSignal();
    const first = await database.lease("a", { signal });
    void pause(100).then(() => first.release());

    await database.lease("a", { signal });

    expect(signal.listeners.size).toBe(0);
  }));

test("a handle checks only once that the collection of leases is not a user's", () =>
  withLink(async ({ link }) => {
    for (const name of ["a", "b"]) await link.database.lease(name);

    expect(link.countOf("find")).toBe(1);
  }));
