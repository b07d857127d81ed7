import { KvsError, sleep } from "@kvs/env";
import { expect, test } from "vitest";
import { connectionFailedError, allHostsFailedError } from "../src/client-error.ts";
import { type ClientEvent } from "../src/client-event.ts";
import { type ClusterWorld, type NodeName, withCluster } from "./cluster-world.ts";
import { Ledger } from "./ledger.ts";
import { failureOf } from "./world.ts";

test("a follower tells who leads, and requests go there", async () => {
  await withCluster({}, async (world) => {
    world.lead("n3");
    const events: ClientEvent[] = [];
    const db = await world.connect("kvs://n1/app", { onEvent: (event) => events.push(event) });

    await db.kv.put("a", 1);
    expect(await db.kv.get("a")).toBe(1);

    expect([...world.refused]).toEqual([["n1", 1]]);
    expect(events).toEqual([
      { type: "connected", address: "n1:5000" },
      { type: "leader-changed", address: "n3:5000" },
      { type: "connected", address: "n3:5000" },
    ]);
    await db.close();
  });
});

test("a dead first host is passed over", async () => {
  await withCluster({}, async (world) => {
    world.simulation.host("n1").kill();
    world.lead("n2");
    const db = await world.connect();

    await db.kv.put("a", 1);

    expect(await db.kv.get("a")).toBe(1);
    await db.close();
  });
});

test("a host that needs more than a second is reached, at the start, after a redirect and for reads", async () => {
  await withCluster({}, async (world) => {
    world.simulation.host("n3").kill();
    world.simulation.network.configure({ delayMinMs: 600, delayMeanMs: 0 });
    world.lead("n2");
    const db = await world.connect(undefined, { timeoutMs: 30_000 });

    await db.kv.put("a", 1);

    expect(await db.kv.get("a", { consistency: "local" })).toBe(1);
    await db.close();
  });
});

test.each([1, 4])(
  "a slow leader is reached beside quick followers, with %i connections",
  (connections) =>
    withCluster({}, async (world) => {
      world.simulation.network.override("n2", "client", { delayMinMs: 1100 });
      world.lead("n2");
      const db = await world.connect(undefined, { connections });

      await db.kv.put("a", 1);

      expect(await db.kv.get("a")).toBe(1);
      await db.close();
    }),
);

function addSilentHosts({ simulation }: ClusterWorld): void {
  for (const name of ["x1", "x2", "x3"]) {
    simulation.addHost(name);
    simulation.network.clogHost(name);
  }
}

async function simulatedMsOf(world: ClusterWorld, work: () => Promise<unknown>): Promise<number> {
  const startMs = world.environment.clock.monotonicMs();
  await work();
  return world.environment.clock.monotonicMs() - startMs;
}

test.each([300, 5000])(
  "connect to three silent hosts fails after connectTimeoutMs = %i, with each cause",
  (connectTimeoutMs) =>
    withCluster({}, async (world) => {
      addSilentHosts(world);

      const elapsedMs = await simulatedMsOf(world, () =>
        expect(world.connect("kvs://x1,x2,x3/app", { connectTimeoutMs })).rejects.toThrow(
          /timed out; check the host.*with NET_TIMEOUT, .*with NET_TIMEOUT/,
        ),
      );

      expect(elapsedMs).toBeCloseTo(connectTimeoutMs, -2);
    }),
);

test("three silent hosts delay connect by less than a second", () =>
  withCluster({}, async (world) => {
    addSilentHosts(world);

    const elapsedMs = await simulatedMsOf(world, () => world.connect("kvs://x1,x2,x3,n1/app"));

    expect(elapsedMs).toBeLessThan(1000);
  }));

test("connect tries the other hosts after a redirect to a silent leader", () =>
  withCluster({ refusesHello: true }, async (world) => {
    world.simulation.network.clogHost("n2");
    world.believe("n1", "n2");
    world.lead("n3");

    expect(await simulatedMsOf(world, () => world.connect())).toBeLessThan(500);
  }));

test.each(["dead", "frozen"])(
  "silent hosts do not delay the reconnection after a %s leader",
  (fault) =>
    withCluster({}, async (world) => {
      addSilentHosts(world);
      await using db = await world.connect("kvs://n1,n2,n3,x1,x2,x3/app");
      await db.kv.put("a", 1);
      await world.sleep(1500);

      if (fault === "dead") world.simulation.host("n1").kill();
      else world.simulation.network.clogHost("n1");
      world.lead(undefined);
      void world.sleep(300).then(() => world.lead("n2"));

      expect(await simulatedMsOf(world, () => db.kv.get("a"))).toBeLessThan(1000);
    }),
);

test("hosts of the URL that stay silent make no call fail during one election after another", async () => {
  await withCluster({}, async (world) => {
    addSilentHosts(world);
    const db = await world.connect("kvs://x1,x2,x3,n1,n2,n3/app", { timeoutMs: 4500 });

    for (const next of ["n2", "n3", "n1", "n2"] as const) {
      await world.sleep(1500);
      world.lead(undefined);
      await Promise.all([db.kv.put("a", next), world.sleep(1000).then(() => world.lead(next))]);
    }

    expect(await db.kv.get("a")).toBe("n2");
    await db.close();
  });
});

test("a wrong certificate tells more than a silent or stopped host", () => {
  const failures = ["NET_TLS", "NET_TIMEOUT", "NET_UNREACHABLE", "NET_REFUSED"].map((code, at) => {
    const cause = new KvsError(code, "it failed", { outcome: "none" });
    return [`n${at}`, connectionFailedError(`n${at}`, cause, undefined)] as const;
  });

  expect(allHostsFailedError(new Map(failures)).details).toMatchObject({ reported: "NET_TLS" });
});

test("if no host can be reached, the error has the most telling cause and names all hosts", async () => {
  await withCluster({}, async (world) => {
    world.simulation.network.clogHost("n1");
    world.simulation.host("n2").kill();
    world.simulation.host("n3").kill();

    const error = await failureOf(world.connect(undefined, { connectTimeoutMs: 500 }));

    expect(error).toMatchObject({ code: "CONNECTION_FAILED", details: { address: "n1:5000" } });
    expect(String(error)).toMatch(
      /the connection to n1:5000 timed out; .*\(also tried: n2:5000 failed with NET_REFUSED, n3:5000 failed with NET_REFUSED\)/,
    );
  });
});

test("one host of the URL is enough: the others are learnt, and found when the leader dies", async () => {
  await withCluster({}, async (world) => {
    const db = await world.connect("kvs://n1/app");
    await db.kv.put("a", 1);
    await world.sleep(1500);

    world.simulation.host("n1").kill();
    await world.sleep(50); // what is sent before the connection breaks is in doubt
    world.lead("n3");
    const beforeMs = world.environment.clock.monotonicMs();
    await db.kv.put("a", 2);

    expect(world.environment.clock.monotonicMs() - beforeMs).toBeLessThan(500);
    expect(await db.kv.get("a")).toBe(2);
    await db.close();
  });
});

test("while nobody leads requests wait, and nodes are asked a few times a second", async () => {
  await withCluster({}, async (world) => {
    world.lead(undefined);
    const db = await world.connect();
    const put = db.kv.put("a", 1);
    await world.sleep(3000);
    const asked = sum(world.refused);
    world.lead("n2");

    await put;

    expect(asked).toBeGreaterThan(6);
    expect(asked).toBeLessThan(40);
    await db.close();
  });
});

test("nodes that send clients in a circle are not asked without end", async () => {
  await withCluster({}, async (world) => {
    world.lead(undefined);
    world.believe("n1", "n2");
    world.believe("n2", "n1");
    const db = await world.connect("kvs://n1,n2/app", { timeoutMs: 3000 });

    const error = await failureOf(db.kv.put("a", 1));

    expect(error).toMatchObject({ code: "DEADLINE_EXCEEDED", outcome: "none" });
    expect(sum(world.refused)).toBeLessThan(40);
    await db.close();
  });
});

test("a hint to a node that is dead is given up, and the next node asked", async () => {
  await withCluster({}, async (world) => {
    world.simulation.host("n3").kill();
    world.believe("n1", "n3");
    world.lead("n2");
    const db = await world.connect("kvs://n1,n2/app");

    await db.kv.put("a", 1);

    expect(await db.kv.get("a")).toBe(1);
    await db.close();
  });
});

test("a hint that is no address is of no use, and does no harm", async () => {
  await withCluster({}, async (world) => {
    world.believe("n1", "no host at all" as NodeName);
    world.lead("n2");
    const db = await world.connect();

    await db.kv.put("a", 1);

    expect(await db.kv.get("a")).toBe(1);
    await db.close();
  });
});

test("leadership moves in the middle of a batch: every write happens once", async () => {
  const ledger = new Ledger();
  let begun = 0;
  await withCluster({ change: (database) => ledger.watch(database) }, async (world) => {
    const db = await world.connect();
    const { random } = world.environment;
    for (let round = 0; round < 10; round++) {
      const writes = Array.from({ length: 100 }, () => ledger.write(db, random));
      begun += writes.length;
      world.simulation.after(random.nextFloat() * 4, () => world.lead(round % 2 ? "n1" : "n2"));
      await Promise.all(writes);
    }
    await db.close();
  });

  expect(ledger.violations()).toEqual([]);
  expect(ledger.tally).toEqual({ reads: 0, done: begun });
});

test("a leader that stands still is left when others have elected another", async () => {
  await withCluster({}, async (world) => {
    const db = await world.connect();
    await db.kv.put("a", 1);
    await world.sleep(1500);
    world.simulation.host("n1").pause(60_000);
    world.simulation.after(300, () => world.lead("n2"));

    const pausedMs = world.environment.clock.monotonicMs();
    const [doubtful, read] = [failureOf(db.kv.put("a", 2)), db.kv.get("b")];
    const error = await doubtful;
    expect(error).toMatchObject({ code: "CONNECTION_LOST", outcome: "unknown" });
    expect(await read).toBeUndefined();
    const beforeMs = world.environment.clock.monotonicMs();
    await db.kv.put("a", 3);

    expect(beforeMs - pausedMs).toBeLessThan(1500);
    expect(world.environment.clock.monotonicMs() - beforeMs).toBeLessThan(100);
    await db.close();
  });
});

test("a slow reader keeps its cursor on a node that no longer leads", async () => {
  await withCluster({}, async (world) => {
    const db = await world.connect();
    const people = db.collection("people");
    await people.insertMany(Array.from({ length: 3000 }, (_, number) => ({ number })));
    let count = 0;

    for await (const _ of people.find()) {
      if (++count > 1) continue;
      world.lead("n2");
      await db.kv.put("a", 1);
      await world.sleep(90_000);
    }

    expect(count).toBe(3000);
    await db.close();
  });
});

test("a slow answer is no reason to leave the leader", async () => {
  await withCluster({ commitMs: 3000 }, async (world) => {
    const events: string[] = [];
    const db = await world.connect(undefined, { onEvent: ({ type }) => events.push(type) });
    await world.sleep(1500);

    await db.kv.put("a", 1);

    expect(events).toEqual(["connected", "leader-changed"]); // it is the same
    await db.close();
  });
});

test("a node whose news are old is not believed", async () => {
  await withCluster({ commitMs: 2000 }, async (world) => {
    world.believe("n2", "n3");
    const db = await world.connect();
    await world.sleep(1500);

    // The leader is slow. A client that left it for the deposed one would not learn the outcome.
    await expect(db.kv.put("a", 1)).resolves.toEqual({ version: expect.any(Number) });

    await db.close();
  });
});

test("a client is closed at once although a node owes it what it knows of the cluster", async () => {
  await withCluster({}, async (world) => {
    const db = await world.connect();
    world.simulation.host("n1").pause(60_000);
    await world.sleep(1200);
    const beforeMs = world.environment.clock.monotonicMs();

    await db.close();

    expect(world.environment.clock.monotonicMs() - beforeMs).toBeLessThan(10);
  });
});

test("a rolling restart is not noticed", async () => {
  const ledger = new Ledger();
  await withCluster({ change: (database) => ledger.watch(database) }, async (world) => {
    const db = await world.connect();
    const { random, clock } = world.environment;
    const endMs = clock.monotonicMs() + 9000;
    const callers = Array.from({ length: 8 }, async () => {
      while (clock.monotonicMs() < endMs) {
        await (random.chance(0.5) ? ledger.write(db, random) : ledger.read(db, random));
        await sleep(clock, random.below(40));
      }
    });
    const order = ["n1", "n2", "n3"] as const;
    for (const [at, node] of order.entries()) {
      await world.sleep(1500);
      world.lead(order[(at + 1) % 3]); // leadership moves first
      await world.server(node).close();
      world.simulation.host(node).restart();
    }
    await Promise.all(callers);
    await db.close();
  });

  expect(ledger.violations()).toEqual([]);
  expect(Object.keys(ledger.tally).toSorted()).toEqual(["done", "reads"]);
  expect(ledger.tally["done"]).toBeGreaterThan(1000);
});

test("a transaction ends with its leader, retryably, and is run again at the next", async () => {
  await withCluster({}, async (world) => {
    const db = await world.connect();
    const lone = await db.begin();
    await lone.put("a", 1);
    let runs = 0;
    const repeated = db.transaction(async (tx) => {
      runs++;
      await tx.put("b", runs);
      if (runs === 1) world.lead("n2");
      await tx.get("b");
      return runs;
    });

    expect(await repeated).toBe(2);
    expect(await failureOf(lone.get("a"))).toMatchObject({
      code: "NOT_LEADER",
      retryable: true,
      outcome: "none",
    });
    expect(await db.kv.get("b")).toBe(2);
    await db.close();
  });
});

test("the cluster can be asked, and leadership handed over", async () => {
  await withCluster({}, async (world) => {
    const db = await world.connect();
    const cluster = db.cluster();

    expect(await cluster.getClusterStatus()).toMatchObject({ nodeName: "n1", role: "leader" });
    expect((await cluster.getActiveNodes()).map(({ name }) => name)).toEqual(["n1", "n2"]);
    expect(await cluster.transferLeadership("n2")).toBe("n2");
    await db.kv.put("a", 1);
    expect((await cluster.getLeader())?.name).toBe("n2");
    await db.close();
  });
});

function sum(counts: ReadonlyMap<unknown, number>): number {
  return [...counts.values()].reduce((total, count) => total + count, 0);
}

test("nodes are added and taken out by the leader, whichever node was asked", async () => {
  await withCluster({}, async (world) => {
    const db = await world.connect("kvs://n1/app");
    const cluster = db.cluster();
    await cluster.getClusterStatus();
    world.lead("n2");

    expect(await cluster.addNode({ name: "n4" })).toEqual({
      token: "for n4",
      expiresAtMs: 3_600_000,
    });
    const request = { token: "t", name: "n4", address: "n4:5000", attempt: "1", version: 1 };
    expect(await cluster.joinCluster(request)).toMatchObject({ nodeId: 4, nodeName: "n4" });
    await cluster.leaveCluster("n4");
    await db.close();
  });
});
