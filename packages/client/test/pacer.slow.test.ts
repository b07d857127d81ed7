import { type Connection, sleep } from "@kvs/env";
import {
  type CallerLimits,
  type Database,
  FrameReader,
  FrameWriter,
  type KeyValue,
  RequestCode,
  protocolError,
  welcomeDocument,
  writeError,
} from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { type ClientEvent } from "../src/client-event.ts";
import { connectWith } from "../src/connect-with.ts";
import { withReplicas } from "./replicated-world.ts";
import { SERVER_URL, type World, failureOf, withScript, withServer } from "./world.ts";

const LIMITED = { code: "RATE_LIMITED", retryable: true, outcome: "none" };
const PLAIN = { allowPlainCredentials: true };

function rate(requestsPerSecond: number): { server: { addressLimits: object } } {
  return { server: { addressLimits: { requestsPerSecond } } };
}

function range(count: number): number[] {
  return Array.from({ length: count }, (_, at) => at);
}

function metric({ server }: World, name: string): number {
  const lines = server().metrics().split("\n");
  const series = lines.filter((line) => line.startsWith(name));
  return series.reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
}

/** The virtual seconds that `body` takes. */
async function secondsOf(
  { environment }: Pick<World, "environment">,
  body: () => Promise<unknown>,
): Promise<number> {
  const beforeMs = environment.clock.monotonicMs();
  await body();
  return (environment.clock.monotonicMs() - beforeMs) / 1000;
}

async function keysOf(kv: Pick<KeyValue, "scan">): Promise<unknown[]> {
  const keys: unknown[] = [];
  for await (const { key } of kv.scan()) keys.push(key);
  return keys;
}

test("a burst gets through at the rate, and is not repeated over and over", async () => {
  await withServer(rate(100), async (world) => {
    const db = await world.connect();

    const seconds = await secondsOf(world, () =>
      Promise.all(range(600).map((at) => db.kv.get(at))),
    );

    expect(seconds).toBeCloseTo(5, 0);
    expect(metric(world, "kvs_rate_limited_total")).toBeGreaterThanOrEqual(500);
    expect(metric(world, "kvs_rate_limited_total")).toBeLessThan(1000);
  });
});

test("refused writes keep their order among reads and another client's requests", async () => {
  await withServer(rate(100), async (world) => {
    const [db, rival] = [await world.connect(), await world.connect()];
    const { random } = world.environment;
    const writes: Promise<{ readonly version: number }>[] = [];
    const reads: Promise<unknown>[] = [];

    for (const at of range(200)) {
      writes.push(db.kv.put("k", at));
      if (at % 4 === 0) reads.push(rival.kv.get("k"), db.kv.get("other"));
      if (random.nextFloat() < 0.5) await world.sleep(5 * random.nextFloat());
    }
    const versions = (await Promise.all(writes)).map(({ version }) => version);
    await Promise.all(reads);

    expect(metric(world, "kvs_rate_limited_total")).toBeGreaterThan(0);
    expect(versions).toEqual(versions.toSorted((left, right) => left - right));
  });
});

test("a write that is on its way during the pause neither overtakes nor is overtaken", async () => {
  await withServer(rate(10), async (world) => {
    const { kv } = await world.connect();
    world.simulation.network.override("client", "server", { bandwidthBytesPerSecond: 50_000 });
    await world.sleep(1000);

    const writes = range(11).map((at) => kv.put("k", at));
    await new Promise<void>((resolve) => world.environment.clock.defer(resolve)); // they have left
    writes.push(kv.put("k", "v".repeat(40_000)));
    for (const at of range(10)) await world.sleep(50).then(() => writes.push(kv.put("k", at)));
    const versions = (await Promise.all(writes)).map(({ version }) => version);

    expect(metric(world, "kvs_rate_limited_total")).toBeGreaterThan(1);
    expect(versions).toEqual(versions.toSorted((left, right) => left - right));
  });
});

test("several connections of one client all get through", async () => {
  await withServer(rate(20), async (world) => {
    const db = await world.connect({ connections: 3 });
    await world.sleep(100);

    const seconds = await secondsOf(world, () =>
      Promise.all(range(60).map((at) => world.sleep(at).then(() => db.kv.put(at, at)))),
    );

    expect(seconds).toBeCloseTo(2, 0);
  });
});

test("what has no turn before its timeout fails with RATE_LIMITED, and has had no effect", async () => {
  await withServer(rate(10), async (world) => {
    const db = await world.connect({ timeoutMs: 2000 });

    const results = await Promise.allSettled(range(100).map((at) => db.kv.put(at, at)));

    const done = results.filter(({ status }) => status === "fulfilled").length;
    expect(done).toBeGreaterThan(25);
    for (const result of results.slice(done)) expect(result).toMatchObject({ reason: LIMITED });
    expect(await keysOf(db.kv)).toEqual(range(done));
  });
});

test("a request of many seconds' bytes gets through; one that cannot wait it out fails at once", async () => {
  await withServer({ server: { addressLimits: { bytesPerSecond: 1000 } } }, async (world) => {
    const db = await world.connect({ timeoutMs: 30_000 });
    const hasty = await world.connect({ timeoutMs: 3000 });
    const value = "v".repeat(10_000);
    await db.kv.put("a", value);

    let error: unknown;
    const failing = await secondsOf(
      world,
      async () => (error = await failureOf(hasty.kv.get("a"))),
    );
    const second = await secondsOf(world, () => db.kv.put("b", value));
    const reading = await secondsOf(world, () => db.kv.get("a"));
    const afterAnswer = await secondsOf(world, () => db.kv.get("none"));

    expect(error).toMatchObject({ ...LIMITED, details: { limit: "bytes", scope: "address" } });
    expect([failing, second, reading, afterAnswer].map(Math.round)).toEqual([0, 9, 10, 10]);
  });
});

test("a transaction waits on the server, and keeps every request in its place", async () => {
  await withServer(rate(10), async (world) => {
    const db = await world.connect();
    const tx = await db.begin();

    const seconds = await secondsOf(world, async () => {
      for (const at of range(30)) void tx.put(at % 20, at);
      const seen = keysOf(tx);
      void tx.delete(0);
      expect(await seen).toEqual(range(20));
      void tx.put(1, "last");
      await tx.commit();
    });

    expect(seconds).toBeGreaterThan(2);
    expect(metric(world, "kvs_rate_limited_total")).toBe(0);
    expect(await Promise.all([0, 1, 9].map((key) => db.kv.get(key)))).toEqual([
      undefined,
      "last",
      29,
    ]);
  });
});

test("a transaction whose request cannot wait commits nothing, though its commit was sent", async () => {
  await withServer(rate(5), async (world) => {
    const db = await world.connect({ timeoutMs: 1000 });
    const tx = await db.begin();

    const writes = Promise.allSettled(range(20).map((at) => tx.put(at, at)));
    const error = await failureOf(tx.commit());

    expect(error).toMatchObject(LIMITED);
    expect((await writes).at(-1)).toMatchObject({ reason: LIMITED });
    expect(await keysOf(db.kv)).toEqual([]);
  });
});

test("a cursor gives every key once, at the rate of bytes, and others get their turns", async () => {
  await withServer({ server: { addressLimits: { bytesPerSecond: 20_000 } } }, async (world) => {
    const db = await world.connect();
    await Promise.all(range(100).map((at) => db.kv.put(at, "v".repeat(1000))));
    await world.sleep(2000);
    const other = await world.connect({ timeoutMs: 1500 });

    const seconds = await secondsOf(world, async () => {
      const keys = keysOf(db.kv);
      for (const at of range(5)) await world.sleep(300).then(() => other.kv.get(`none ${at}`));
      expect(await keys).toEqual(range(100));
    });

    expect(seconds).toBeCloseTo(4, 0);
    expect(metric(world, "kvs_rate_delayed_total")).toBeGreaterThan(0);
  });
});

test("requests that wait when their connection is lost go on over the next", async () => {
  await withServer(rate(10), async (world) => {
    const db = await world.connect();
    const reads = Promise.all(range(40).map((at) => db.kv.get(at)));
    await world.sleep(500);

    world.simulation.network.resetConnections("client", "server");

    expect(await reads).toHaveLength(40);
    expect(metric(world, "kvs_connections_total")).toBeGreaterThan(1);
    await db.close();
  });
});

test.each(["stop", "kill"] as const)(
  "writes that wait when the leader ends by %s happen once each",
  async (how) => {
    await withReplicas(rate(20), async (world) => {
      const leader = await world.leader();
      const counters = (await world.connect()).collection("counters");
      await counters.insert({ _id: 1, count: 0 });
      const writes = Promise.all(
        range(80).map(() => counters.updateOne({ _id: 1 }, { $inc: { count: 1 } })),
      );
      await world.sleep(500);

      await world[how](leader);
      await writes;

      expect(await counters.findOne({ _id: 1 })).toMatchObject({ count: 80 });
    });
  },
);

test("a refusal that comes after its node has said that it does not lead goes to the leader", async () => {
  const retryAfterMs = 5000;
  /** The ids of the deletes that each connection has received. The first connection answers only its first delete. */
  const asked = new Map<Connection, number[]>();
  const script = (connection: Connection, frame: Uint8Array, count: number): void => {
    if (count === 0) asked.set(connection, []);
    for (const reader = new FrameReader(frame); reader.next();) {
      if (count > 0 && reader.code !== RequestCode.DELETE) continue;
      if (count > 0 && asked.get(connection)!.push(reader.id) > 1 && asked.size === 1) continue;
      const answer = new FrameWriter();
      answer.beginResponse(1, reader.id);
      if (count === 0)
        answer.message(welcomeDocument({ version: 1, nodeId: "n1", release: "0.3.0" }));
      else answer.bool(true);
      answer.end();
      connection.send(answer.take());
    }
  };
  await withScript(script, async (environment) => {
    const { kv } = await connectWith(environment, SERVER_URL);
    await kv.delete("keeps the connection open");
    const [deposed, ids] = [...asked][0]!;

    const answers = Promise.all([kv.delete("a"), kv.delete("b")]);
    for (const [at, code] of (["NOT_LEADER", "RATE_LIMITED"] as const).entries()) {
      await sleep(environment.clock, 300); // the client moves to a new connection between the two
      const refusal = new FrameWriter();
      writeError(refusal, ids[at + 1]!, protocolError(code, "no", { details: { retryAfterMs } }));
      deposed.send(refusal.take());
    }

    // In simulated time: the limit of the old node says nothing about the leader.
    const waited = sleep(environment.clock, 300);
    expect(await Promise.race([answers, waited])).toEqual([true, true]);
    expect([...asked.values()][1]).toEqual(ids.slice(1));
  });
});

test("a refused write stays before a later one whose refusal is lost with the connection", async () => {
  const executed: number[] = [];
  let refusing: Connection | undefined;
  const script = (connection: Connection, frame: Uint8Array): void => {
    refusing ??= connection;
    for (const reader = new FrameReader(frame); reader.next();) {
      const { id, code } = reader;
      const answer = new FrameWriter();
      if (code === RequestCode.ONCE && connection === refusing) {
        writeError(answer, id, protocolError("RATE_LIMITED", "no"));
        connection.send(answer.take());
        connection.close();
        return;
      }
      if (code === RequestCode.CLUSTER_STATUS) continue;
      if (code === RequestCode.ONCE) executed.push(id);
      answer.beginResponse(1, id);
      if (code !== RequestCode.HELLO) answer.uint(1);
      else
        answer.message(
          welcomeDocument({ version: 1, nodeId: "n1", hasSessions: true, release: "0.3.0" }),
        );
      answer.end();
      connection.send(answer.take());
    }
  };
  await withScript(script, async (environment) => {
    const { kv } = await connectWith(environment, SERVER_URL);

    await Promise.all([kv.put("k", 1), kv.put("k", 2)]);

    expect(executed).toEqual([1, 2]);
  });
});

test("the limits of an account replace the defaults, and act on open connections", async () => {
  const server = { callerLimits: { requestsPerSecond: 10 } };
  await withReplicas({ server }, async (world) => {
    await world.leader();
    const users = (await world.connect()).users();
    const password = "correct horse battery";
    await users.create("root", { password, roles: ["admin"], limits: { requestsPerSecond: 0 } });
    const admin = await world.connect({ user: "root", password, ...PLAIN });
    const apiKey = await admin.users().createApiKey("app", { roles: ["read"] });
    const ended: string[] = [];
    const onEvent = (event: ClientEvent): void => {
      if (event.type === "disconnected") ended.push(event.reason);
    };
    const older = await world.connect({ apiKey, ...PLAIN });
    await older.kv.get(0); // it reaches the leader first, so the other connection is the newest
    const apps = [older, await world.connect({ apiKey, onEvent, ...PLAIN })];
    const seconds = (clients: readonly Database[]): Promise<number> =>
      secondsOf(world, () =>
        Promise.all(clients.flatMap((db) => range(20).map((at) => db.kv.get(at)))),
      ).then(Math.round);
    const change = (limits: CallerLimits): Promise<void> =>
      admin
        .users()
        .changeApiKey("app", { limits })
        .then(() => world.sleep(1000));

    const before = [await seconds([admin, admin]), await seconds(apps)];
    await change({ requestsPerSecond: 20 });
    const raised = await seconds(apps);
    await change({ requestsPerSecond: 0, connections: 1 });

    expect([...before, raised]).toEqual([0, 3, 1]);
    expect(await seconds(apps.slice(0, 1))).toBe(0);
    expect(ended).toContainEqual(expect.stringContaining("its limit of 1 connections"));
  });
});

test("a connection beyond the limit is told why; when one closes there is room", async () => {
  await withServer({ server: { addressLimits: { connections: 2 } } }, async (world) => {
    const [first] = [await world.connect(), await world.connect()];

    const error = await failureOf(world.connect());
    await first.close();
    await world.sleep(100);

    expect(error).toMatchObject({ ...LIMITED, details: { limit: "connections", max: 2 } });
    expect(await (await world.connect()).kv.get("k")).toBeUndefined();
  });
});
