import { KvsError, type Random, pick, sleep } from "@kvs/env/internal";
import { expect, test } from "vitest";
import { seeds } from "../../../tools/toolchain/seeds.ts";
import { type ClusterWorld, withCluster } from "./cluster-world.ts";
import { Ledger } from "./ledger.ts";
import { failureOf } from "./world.ts";

test("nodes that refuse to talk to clients lead them to the leader, too", async () => {
  await withCluster({ refusesHello: true }, async (world) => {
    world.lead("n3");
    const db = await world.connect("kvs://n1/app");
    await db.kv.put("a", 1);
    await world.sleep(1500);

    world.simulation.host("n3").kill();
    await world.sleep(50);
    world.lead("n2");

    expect(await db.kv.get("a")).toBe(1);
    await db.close();
  });
});

test("where no node leads and none talks, connecting fails and says so", async () => {
  await withCluster({ refusesHello: true }, async (world) => {
    world.lead(undefined);

    expect(await failureOf(world.connect())).toMatchObject({ code: "NOT_LEADER", retryable: true });
  });
});

test("a client that is cut off from the old leader finds the new one", async () => {
  await withCluster({}, async (world) => {
    const db = await world.connect();
    await db.kv.put("a", 1);
    await world.sleep(1500);
    world.simulation.network.cut("client", "n1");
    world.simulation.network.cut("n1", "client");
    world.simulation.after(400, () => world.lead("n3"));
    const beforeMs = world.environment.clock.monotonicMs();

    expect(await db.kv.get("a")).toBe(1);
    await db.kv.put("a", 2);

    expect(world.environment.clock.monotonicMs() - beforeMs).toBeLessThan(1500);
    await db.close();
  });
});

test("a leader that falls silent between two answers is left, too", async () => {
  await withCluster({ commitMs: 100 }, async (world) => {
    const db = await world.connect();
    await db.kv.put("a", 1);
    await world.sleep(1500);
    const written = failureOf(db.kv.put("a", 2));
    await world.sleep(10);
    await db.kv.get("b"); // something is heard, and nothing is sent after it

    world.simulation.host("n1").pause(60_000);
    world.lead("n3");
    const beforeMs = world.environment.clock.monotonicMs();

    expect(await written).toMatchObject({ code: "CONNECTION_LOST", outcome: "unknown" });
    expect(world.environment.clock.monotonicMs() - beforeMs).toBeLessThan(1500);
    await db.close();
  });
});

test("a connection that opens into nothing is given up for one to another node", async () => {
  await withCluster({}, async (world) => {
    world.simulation.host("n1").pause(60_000);
    world.lead("n2");
    const beforeMs = world.environment.clock.monotonicMs();
    const db = await world.connect();

    await db.kv.put("a", 1);

    expect(world.environment.clock.monotonicMs() - beforeMs).toBeLessThan(1500);
    await db.close();
  });
});

test("a client that asked for the leader before the election ended soon asks again", async () => {
  await withCluster({}, async (world) => {
    const db = await world.connect();
    await db.kv.put("a", 1);
    await world.sleep(1500);
    world.simulation.host("n1").pause(60_000);
    world.simulation.after(600, () => world.lead("n3"));
    const beforeMs = world.environment.clock.monotonicMs();

    await db.kv.get("a");

    expect(world.environment.clock.monotonicMs() - beforeMs).toBeLessThan(800);
    await db.close();
  });
});

test("a client also asks again soon if the leader fell silent between two responses", async () => {
  await withCluster({ commitMs: 100 }, async (world) => {
    const db = await world.connect();
    await db.kv.put("a", 1);
    await world.sleep(1500);
    const written = failureOf(db.kv.put("a", 2));
    await world.sleep(10);
    await db.kv.get("b");
    world.simulation.host("n1").pause(60_000);
    await world.sleep(330); // simulated time: the client has asked once by now
    world.lead("n3");
    const beforeMs = world.environment.clock.monotonicMs();

    await db.kv.get("a");

    expect(world.environment.clock.monotonicMs() - beforeMs).toBeLessThan(200);
    await written;
    await db.close();
  });
});

test("a client that is sent to a silent node does not wait for that connection", async () => {
  await withCluster({}, async (world) => {
    const db = await world.connect();
    await db.kv.put("a", 1);
    await world.sleep(1500);
    world.simulation.host("n2").pause(60_000);
    world.lead("n2");
    world.simulation.after(100, () => world.lead("n3"));
    const beforeMs = world.environment.clock.monotonicMs();

    await db.kv.put("a", 2);

    expect(world.environment.clock.monotonicMs() - beforeMs).toBeLessThan(500);
    await db.close();
  });
});

/** Leadership moves, nodes die, stand still and come back, at any moment. */
async function disturb(world: ClusterWorld, random: Random, runMs: number): Promise<void> {
  const order = ["n1", "n2", "n3"] as const;
  for (let leftMs = runMs; leftMs > 0;) {
    const node = pick(random, order);
    const host = world.simulation.host(node);
    const kind = random.below(4);
    if (kind === 0 && host.isAlive) host.kill();
    if (kind === 1 && host.isAlive) host.pause(50 + random.below(1500));
    if (kind === 2) world.lead(random.chance(0.3) ? undefined : pick(random, order));
    if (kind === 3) world.believe(pick(random, order), pick(random, order));
    for (const each of order) {
      if (!world.simulation.host(each).isAlive && random.chance(0.5)) {
        world.simulation.host(each).restart();
      }
    }
    const pauseMs = random.below(300);
    await world.sleep(pauseMs);
    leftMs -= pauseMs;
  }
}

async function run(seed: number): Promise<string[]> {
  const ledger = new Ledger();
  await withCluster({ seed, change: (database) => ledger.watch(database) }, async (world) => {
    const random = world.environment.random.split("workload");
    const db = await world.connect(undefined, { timeoutMs: 3000, connections: 1 + (seed % 2) });
    const life = { isOver: false };
    const callers = Array.from({ length: 4 }, async () => {
      while (!life.isOver) {
        await (random.chance(0.6) ? ledger.write(db, random) : ledger.read(db, random));
        await sleep(world.environment.clock, random.below(10));
      }
    });
    await disturb(world, random, 3000);
    world.simulation.heal();
    for (const each of ["n1", "n2", "n3"] as const) {
      if (!world.simulation.host(each).isAlive) world.simulation.host(each).restart();
      world.believe(each, "n2");
    }
    world.lead("n2");
    life.isOver = true;
    await Promise.all(callers);
    await world.sleep(2000);
    await db.kv.put("last", seed); // the cluster is whole again: it works
    await db.close();
  });
  return ledger.violations().map((violation) => `seed ${seed}: ${violation}`);
}

test("leaders that move, die, stand still: each write happens once, or not, or is said to be unknown", async () => {
  const violations: string[] = [];
  for (const seed of seeds(4)) {
    violations.push(...(await run(seed)));
  }
  expect(violations).toEqual([]);
});

test("a write whose outcome is unknown is not sent to the next leader", async () => {
  const ledger = new Ledger();
  // The leader writes, and loses its office before it knows that the write will stay.
  await withCluster(
    {
      change: (database, node) => {
        ledger.watch(database);
        if (node !== "n1") return;
        const put = database.putRaw.bind(database);
        database.putRaw = async (...given) => {
          await put(...given);
          const details = { leader: "n2:5000" };
          throw new KvsError("NOT_LEADER", "deposed", {
            outcome: "unknown",
            retryable: true,
            details,
          });
        };
      },
    },
    async (world) => {
      const db = await world.connect();
      const written = ledger.write(db, world.environment.random);
      world.simulation.after(1, () => world.lead("n2"));
      await written;
      await db.close();
    },
  );

  expect(ledger.violations()).toEqual([]);
  expect(ledger.tally).toEqual({ reads: 0, unknown: 1 });
});
