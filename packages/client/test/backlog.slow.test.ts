/** Nodes that apply writes slower than clients send them. All times are virtual. */
import { type Environment, isKvsError, sleep } from "@kvs/env";
import { type Database } from "@kvs/protocol";
import { expect, test } from "vitest";
import { fixtureSize } from "../../../tools/toolchain/seeds.ts";
import { NODES, type NodeName, type ReplicatedWorld, withReplicas } from "./replicated-world.ts";

const VALUE = "x".repeat(10_000);
/** A write of `VALUE` then takes 400 ms, so five of them fit into the timeout. */
const SLOW_MS_PER_BYTE = 0.04;
const TIMEOUT_MS = 2000;

interface SlowWorld extends ReplicatedWorld {
  readonly leading: NodeName;
  /** Sets the time that a node takes to apply each byte of a batch. */
  readonly throttle: (name: NodeName, msPerByte: number) => void;
  readonly health: (name: NodeName) => Promise<unknown>;
  readonly logged: readonly string[];
}

function withSlowNodes(body: (world: SlowWorld) => Promise<void>): Promise<void> {
  const environments = new Map<NodeName, Environment>();
  const logged: string[] = [];
  const options: Parameters<typeof withReplicas>[0] = {
    knobs: { buggify: false, traceLevel: "info" },
    onTrace: ({ message }) => void logged.push(message),
    nodeOf: (name, environment) => {
      environments.set(name, environment);
      return { environment };
    },
  };
  return withReplicas(options, async (world) => {
    const leading = await world.leader();
    await (await world.connect()).kv.put("first", 0);
    const paces = new Map<NodeName, number>();
    for (const name of NODES) {
      const { replicated } = world.node(name).store;
      const apply = replicated.apply.bind(replicated);
      replicated.applyRun = (_batches, from) => from;
      replicated.apply = (batch, timestamp) => {
        if (!paces.get(name)) return apply(batch, timestamp);
        const slow = sleep(environments.get(name)!.clock, paces.get(name)! * batch.length);
        return slow.then(() => apply(batch, timestamp));
      };
    }
    const throttle: SlowWorld["throttle"] = (name, msPerByte) => void paces.set(name, msPerByte);
    const health: SlowWorld["health"] = (name) => world.server(name).health();
    await body({ ...world, leading, throttle, health, logged });
  });
}

type Write = (db: Database, key: string) => Promise<unknown>;

const WRITES: Record<string, Write> = {
  puts: (db, key) => db.kv.put(key, VALUE),
  inserts: (db, key) => db.collection("c").insert({ _id: key, value: VALUE }),
  commits: async (db, key) => {
    const tx = await db.begin();
    await tx.kv.put(key, VALUE);
    await tx.commit();
  },
};

/** How long the outcomes of an overload are counted. */
const COUNTED_MS = fixtureSize(5000, 15_000);

/** Lets 8 callers write for 10 s and `COUNTED_MS`. Returns the keys of the writes after the first 10 s, by outcome. */
async function overload(world: SlowWorld, write: Write) {
  const { clock } = world.environment;
  const db = await world.connect({ timeoutMs: TIMEOUT_MS });
  const keys = { stored: [] as string[], none: [] as string[], unknown: [] as string[] };
  const startMs = clock.monotonicMs();
  let count = 0;
  const caller = async (): Promise<void> => {
    while (clock.monotonicMs() < startMs + 10_000 + COUNTED_MS) {
      const key = `key ${count++}`;
      let outcome: keyof typeof keys = "stored";
      await write(db, key).catch((error: unknown) => {
        if (!isKvsError(error, "DEADLINE_EXCEEDED")) throw error;
        outcome = error.outcome === "none" ? "none" : "unknown";
      });
      if (clock.monotonicMs() > startMs + 10_000) keys[outcome].push(key);
    }
  };
  await Promise.all(Array.from({ length: 8 }, caller));
  return keys;
}

test.each(Object.keys(WRITES))(
  "a leader that falls behind stores some %s, and refuses the others without effect",
  (kind) =>
    withSlowNodes(async (world) => {
      const db = await world.connect();
      await WRITES[kind]!(db, "warm");
      world.throttle(world.leading, SLOW_MS_PER_BYTE);

      const { stored, none, unknown } = await overload(world, WRITES[kind]!);

      const { raft } = world.node(world.leading);
      expect(raft.core.lastIndex - raft.appliedIndex).toBeLessThan(8);
      expect(stored.length).toBeGreaterThan(COUNTED_MS / 500); // the leader can apply one in 400 ms
      expect(none.length).toBeGreaterThan(0);
      expect(unknown).toEqual([]);
      for (const key of none)
        expect((await db.kv.get(key)) ?? (await db.collection("c").get(key))).toBeUndefined();
    }),
);

test("puts of one key keep their order while they wait for a slow leader", () =>
  withSlowNodes(async ({ connect, leading, throttle, sleep: wait }) => {
    const db = await connect({ timeoutMs: 60_000 });
    throttle(leading, 1);

    const puts: Promise<{ readonly version: number }>[] = [];
    for (let at = 0; at < 100; at++) {
      puts.push(db.kv.put(`key ${at % 3}`, at));
      await wait(5);
    }
    const versions = (await Promise.all(puts)).map(({ version }) => version);

    for (let at = 3; at < 100; at++) expect(versions[at]).toBeGreaterThan(versions[at - 3]!);
    expect(await db.kv.get("key 0")).toBe(99);
  }));

test.each([
  { later: "no later write", laterKey: undefined, outcome: "stored", value: VALUE },
  { later: "a later write of another key", laterKey: "other", outcome: "stored", value: VALUE },
  { later: "a later write of its key", laterKey: "key", outcome: "WRITE_OVERTAKEN", value: 1 },
])("a retry that a slow leader refuses is $outcome after $later", ({ laterKey, outcome, value }) =>
  withSlowNodes(async ({ connect, leading, throttle, simulation, sleep: wait }) => {
    const db = await connect({ timeoutMs: 8000 });
    throttle(leading, 0.3); // a write takes 3 s, so a retry that has waited for one seems too late
    for (let at = 0; at < 4; at++) await db.collection("c").insert({ at, value: VALUE });
    const earlier = db.kv.put("earlier", VALUE);
    await wait(100);
    throttle(leading, 0);

    const cut = simulation.network.cut("client", leading);
    const retried = db.kv.put("key", VALUE).then(
      () => "stored",
      (error: unknown) => (isKvsError(error) ? error.code : error),
    );
    await wait(50);
    simulation.network.resetConnections("client", leading);
    cut.heal();
    await wait(500);
    await Promise.all([earlier, laterKey === undefined ? undefined : db.kv.put(laterKey, 1)]);

    expect(await retried).toBe(outcome);
    expect(await db.kv.get("key")).toBe(value);
  }),
);

test("a single pause of the leader's store fails no write that still has time", () =>
  withSlowNodes(async ({ connect, leading, throttle, sleep: wait }) => {
    const db = await connect({ timeoutMs: 10_000 });
    throttle(leading, 0.6);
    const paused = db.kv.put("paused", VALUE);
    await wait(500);
    throttle(leading, 0);

    const later = Array.from({ length: 20 }, (_, at) => db.kv.put(`key ${at}`, VALUE));

    await expect(Promise.all([paused, ...later])).resolves.toHaveLength(21);
  }));

test("a large write enters the log although the pace of small writes predicts a timeout", () =>
  withSlowNodes(async ({ connect, leading, throttle }) => {
    const db = await connect({ timeoutMs: TIMEOUT_MS });
    throttle(leading, 4);
    for (let at = 0; at < 4; at++) await db.collection("c").insert({ at });
    throttle(leading, 0);

    const large = [0, 1].map((at) => db.kv.put(`key ${at}`, VALUE.repeat(20)));

    await expect(Promise.all(large)).resolves.toHaveLength(2);
  }));

test.each(["leader", "follower"])("health and the log report the backlog of a %s", (role) =>
  withSlowNodes(async (world) => {
    const slow = NODES.find((name) => (name === world.leading) === (role === "leader"))!;
    const db = await world.connect({ timeoutMs: 60_000 });
    const calm = { checks: { backlog: "ok" }, backlog: { seconds: 0 } };
    expect(await world.health(slow)).toMatchObject(calm);
    world.throttle(slow, SLOW_MS_PER_BYTE);

    const puts: Promise<unknown>[] = [];
    for (let at = 0; at < 60; at++) {
      puts.push(db.kv.put(`key ${at}`, VALUE));
      await world.sleep(100);
    }

    expect(await world.health(slow)).toMatchObject({
      status: "degraded",
      checks: { backlog: "warn" },
    });
    world.throttle(slow, 0);
    await Promise.all(puts);
    await world.sleep(5000);
    expect(await world.health(slow)).toMatchObject(calm);
    expect(world.logged.filter((line) => /slower than|caught up with its/.test(line))).toEqual([
      expect.stringContaining("applies writes slower than they arrive"),
      "this node has caught up with its writes",
    ]);
  }),
);
