import { CancelSource, sleep } from "@kvs/env";
import { type Database, type Lease } from "@kvs/protocol";
import { expect, test } from "vitest";
import { fixtureSize } from "../../../tools/toolchain/seeds.ts";
import { connectWith } from "../src/connect-with.ts";
import { NODES, type ReplicatedWorld, withReplicas } from "./replicated-world.ts";
import { failureOf } from "./world.ts";

const TTL = { ttlMs: 4000 };

/** Runs a program on a host of its own. */
function start(
  { simulation }: ReplicatedWorld,
  name: string,
  main: (db: Database, pause: (ms: number) => Promise<void>) => unknown,
) {
  return simulation.addHost(name, {
    main: async (environment) => {
      const db = await connectWith(environment, "kvs://n1,n2,n3/app", {});
      await main(db, (ms) => sleep(environment.clock, ms));
    },
  });
}

async function until(world: ReplicatedWorld, holds: () => unknown): Promise<void> {
  while (!(await holds())) await world.sleep(fixtureSize(50, 20));
}

async function failOver(world: ReplicatedWorld): Promise<void> {
  const leader = await world.leader();
  world.kill(leader);
  await world.leader();
  await world.restart(leader);
}

test("elections, outages and clock jumps neither end a living lease nor keep a dead one", () =>
  withReplicas({}, async (world) => {
    await world.leader();
    const leases: Lease[] = [];
    const holder = start(world, "holder", async (db) => leases.push(await db.lease("a", TTL)));
    await until(world, () => leases.length > 0);
    start(world, "waiter", async (db) => leases.push(await db.lease("a", TTL)));

    for (const [at, name] of [...NODES, "holder", "waiter"].entries()) {
      world.simulation.host(name).clock.jump(at % 2 === 0 ? 600_000 : -600_000);
      await failOver(world);
      await world.sleep(2200);
      for (const node of NODES) world.simulation.host(node).pause(3500);
      await world.sleep(6000);
    }
    expect(leases.map(({ signal }) => signal.aborted)).toEqual([false]);
    holder.kill();
    while (leases.length < 2) await failOver(world).then(() => world.sleep(500));

    expect(leases[1]!.token).toBeGreaterThan(leases[0]!.token);
  }));

test("a holder that froze in a transaction writes nothing, and one try takes its lease", () =>
  withReplicas({}, async (world) => {
    await world.leader();
    const events: unknown[] = [];
    const holder = start(world, "holder", async (db, pause) => {
      const lease = await db.lease("a", TTL);
      await lease.transaction(() => pause(3 * TTL.ttlMs), { attempts: 1 });
      const writing = lease.transaction(async (tx) => {
        await tx.put("bill", "stale");
        events.push("written");
        await pause(100);
      });
      events.push(await failureOf(writing));
    });
    const db = await world.connect();
    await until(world, () => events.length > 0);

    holder.pause(20_000, { clock: "stops" });
    await world.sleep(TTL.ttlMs);
    const lease = await db.tryLease("a", TTL);
    await lease!.transaction((tx) => tx.put("bill", "fresh"), { attempts: 1 });
    await until(world, () => events.length > 1);

    expect(events).toMatchObject(["written", { code: "LEASE_LOST" }]);
    expect(await db.kv.get("bill")).toBe("fresh");
  }));

test.for([1, 2].slice(0, fixtureSize(1, 2)))(
  "each job has one result while workers and leaders fail, seed %i",
  (seed) =>
    withReplicas({ seed }, async (world) => {
      await world.leader();
      const db = await world.connect();
      const workers = ["w0", "w1", "w2"].map((name) =>
        start(world, name, (own, pause) =>
          own.queue("q").work({ ...TTL, concurrency: 3, attempts: 50 }, async (job) => {
            await pause(300);
            await job.finish(async (tx) => {
              await tx.collection("results").insert({ n: job.data, attempt: job.attempt });
              await pause(300);
            });
          }),
        ),
      );
      await db.queue("q").addMany(Array.from({ length: 100 }, (_, data) => ({ data })));

      for (const [at, worker] of workers.entries()) {
        await world.sleep(1100);
        if (at === 1) worker.kill();
        else worker.pause(9000, { clock: at === 0 ? "stops" : "runs" });
        await failOver(world);
      }
      await until(world, async () => (await db.collection("_kvs.queue.q").count()) === 0);

      const results = db.collection("results");
      expect([await results.count(), (await results.distinct("n")).length]).toEqual([100, 100]);
      expect(await results.count({ attempt: { $gt: 1 } })).toBeGreaterThan(0);
    }),
);

test("an idle worker writes nothing, keeps a long job, and fails the job of a dead worker", () =>
  withReplicas({}, async (world) => {
    await world.leader();
    const db = await world.connect();
    const queue = db.queue("q");
    const options = { ...TTL, attempts: 1 };
    const first = start(world, "first", (own, pause) =>
      own.queue("q").work(options, () => pause(1e6)),
    );
    await world.sleep(10_000);
    const { version } = await db.stats();
    await world.sleep(fixtureSize(3 * TTL.ttlMs, 25_000));
    expect([(await db.stats()).version, await db.queues()]).toEqual([version, []]);

    await queue.add(1);
    await world.sleep(100);
    const second = queue.work(options, () => {});
    await world.sleep(fixtureSize(3, 4) * TTL.ttlMs);
    expect(await queue.stats()).toMatchObject({ running: 1, failed: 0 });
    first.kill();
    await until(world, async () => (await queue.stats()).failed > 0);
    await second.close();

    expect((await queue.jobs("failed"))[0]!.error).toContain("no heartbeat");
  }));

test("waits that are each shorter than the time to live get a dead holder's lease", () =>
  withReplicas({}, async (world) => {
    await world.leader();
    const db = await world.connect();
    const holder = start(world, "holder", (own) => own.lease("a", TTL));
    await until(world, () => db.collection("_kvs.leases").count());
    holder.kill();

    let lease: Lease | undefined;
    for (let tries = 0; tries < 10 && lease === undefined; tries++) {
      const patience = new CancelSource();
      void world.sleep(1000).then(() => patience.cancel());
      lease = await db.lease("a", { signal: patience.signal }).catch(() => undefined);
    }

    expect(lease?.name).toBe("a");
  }));

/** Starts one short-lived process after another until `isDone`. @returns Their number. */
async function runUntil(
  world: ReplicatedWorld,
  begin: (db: Database) => unknown,
  isDone: () => boolean,
): Promise<number> {
  let runs = 0;
  for (; runs < 12 && !isDone(); runs++) {
    const db = await world.connect();
    begin(db);
    await world.sleep(900);
    await db.close();
    for (const node of NODES) world.simulation.host(node).clock.jump(600_000);
  }
  return runs;
}

test("short-lived processes take over a dead process's job and lease, but not a living one's", () =>
  withReplicas({}, async (world) => {
    await world.leader();
    const db = await world.connect();
    await db.queue("q").add(1);
    const holder = start(world, "holder", async (own, pause) => {
      await own.lease("a", TTL);
      own.queue("q").work(TTL, () => pause(1e6));
    });
    await until(world, async () => (await db.queue("q").stats()).running);
    const taken = new Set<string>();
    const begin = (own: Database): void => {
      own.queue("q").work(TTL, () => taken.add("job"));
      own.lease("a", TTL).then(
        () => taken.add("lease"),
        () => undefined,
      );
    };

    const runsBesideLiving = await runUntil(world, begin, () => taken.size > 0);
    holder.kill();
    await runUntil(world, begin, () => taken.size === 2);

    expect([runsBesideLiving, [...taken].toSorted()]).toEqual([12, ["job", "lease"]]);
  }));

test.for([
  { servers: "are down", sinceMs: 100 },
  { servers: "are down", sinceMs: 12_000 },
  { servers: "are silent", sinceMs: 100 },
  { servers: "were down before it started", sinceMs: 100 },
])(
  "an idle worker and its database close at once if the servers $servers, after $sinceMs ms",
  ({ servers, sinceMs }) =>
    withReplicas({}, async (world) => {
      await world.leader();
      const db = await world.connect();
      const work = () => db.queue("q").work(() => {});
      const early = servers.startsWith("are") ? work() : undefined;
      await world.sleep(2000);
      for (const node of NODES) {
        if (servers === "are silent") world.simulation.host(node).pause(60_000);
        else world.kill(node);
      }
      await world.sleep(100);
      const worker = early ?? work();
      await world.sleep(sinceMs);

      const closing = worker.close().then(() => db.close());

      // The time is virtual.
      expect(await Promise.race([closing.then(() => "closed"), world.sleep(100)])).toBe("closed");
    }),
);

test("a worker that is closed while its claim is under way gives the job back", () =>
  withReplicas({}, async (world) => {
    await world.leader();
    const queue = (await world.connect()).queue("q");
    await queue.add(1);
    for (const node of NODES) world.simulation.host(node).pause(500);
    const worker = queue.work(() => {});
    await world.sleep(100);

    await worker.close({ timeoutMs: 0 });

    expect(await queue.jobs("ready")).toMatchObject([{ attempt: 0 }]);
  }));

test("a worker goes on after its document was edited, and closes within a finish", () =>
  withReplicas({}, async (world) => {
    await world.leader();
    const db = await world.connect();
    const [queue, stored] = [db.queue("q"), db.collection("_kvs.queue.q")];
    const [seen, errors]: [unknown[], unknown[]] = [[], []];
    await queue.add(1, { key: "k" });
    await stored.insert({ _id: 0, _kvs: "worker" });

    const worker = queue.work({ ...TTL, onError: (error) => errors.push(error) }, async (job) => {
      const claims = { $each: [{ job: "a", claim: -1 }, null] };
      await stored.updateMany({ _kvs: "worker" }, { $push: { claims } });
      await job.finish(async (tx) => {
        if (seen.push(job.data) === 1) await tx.queue("q").add(2, { key: "k" });
        else await world.sleep(100_000);
      });
    });
    await world.sleep(3000);
    await worker.close({ timeoutMs: 0 });

    expect([seen, errors]).toEqual([[1, 2], []]);
    expect(await queue.jobs("ready")).toMatchObject([{ data: 2, attempt: 0 }]);
    expect(await queue.stats()).toMatchObject({ running: 0 });
  }));
