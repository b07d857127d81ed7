import { isKvsError, sleep } from "@kvs/env";
import { expect, test } from "vitest";
import { fixtureSize } from "../../../tools/toolchain/seeds.ts";
import { type ConnectedDatabase } from "../src/connect-with.ts";
import { NODES, type ReplicatedWorld, withReplicas } from "./replicated-world.ts";

/** What callers do while a cluster is disturbed, and what came of it that should not. */
class Callers {
  readonly problems: string[] = [];
  writes = 0;
  readonly #db: ConnectedDatabase;
  readonly #world: ReplicatedWorld;
  #isOver = false;

  constructor(db: ConnectedDatabase, world: ReplicatedWorld) {
    this.#db = db;
    this.#world = world;
  }

  /**
   * Runs callers beside a disturbance, until it is over. Each write of a key needs the version that the one
   * before was answered with: one that is made twice, or lost, breaks the chain.
   */
  async beside(disturb: () => Promise<void>): Promise<void> {
    const callers = [
      ...Array.from({ length: 4 }, (_, at) => this.#repeat(`chain ${at}`, () => this.#chain(at))),
      this.#repeat("insert", () => this.#insert()),
      this.#repeat("transaction", () => this.#increment()),
      this.#repeat("modify", () => this.#modify().then(() => this.#merge())),
      this.#repeat("increment", () => this.#incrementKey()),
      this.#repeat("delete", () => this.#putAndDelete()),
    ];
    await disturb();
    this.#isOver = true;
    await Promise.all(callers);
    await this.#check();
  }

  readonly #versions = new Map<string, number>();
  #inserted = 0;
  #increments = 0;
  #modified = 0;
  #merged = 0;
  #sum = 0;

  async #chain(at: number): Promise<void> {
    const key = `chain ${at}`;
    const ifVersion = this.#versions.get(key) ?? 0;
    const { version } = await this.#db.kv.put(key, at, { ifVersion });
    this.#versions.set(key, version);
  }

  async #insert(): Promise<void> {
    await this.#db.collection<{ at: number }>("documents").insertMany([{ at: 1 }, { at: 2 }]);
    this.#inserted += 2;
  }

  async #increment(): Promise<void> {
    await this.#db.transaction(async (tx) => {
      await tx.put("count", ((await tx.getForUpdate<number>("count")) ?? 0) + 1);
    });
    this.#increments++;
  }

  async #incrementKey(): Promise<void> {
    const sum = await this.#db.kv.increment("sum");
    if (sum !== ++this.#sum) throw new Error(`the sum is ${sum}, not ${this.#sum}`);
    const { version } = (await this.#db.kv.getEntry("sum"))!;
    await this.#db.kv.batch([
      { type: "check", key: "sum", ifVersion: version },
      { type: "put", key: ["sum", sum], value: sum, ifVersion: 0 },
    ]);
  }

  async #merge(): Promise<void> {
    const totals = this.#db.collection<{ n: number }>("totals");
    const $merge = { into: "totals", whenMatched: [{ $set: { n: { $add: ["$n", 1] } } }] };
    await totals.aggregate([{ $documents: [{ _id: "a", n: 1 }] }, { $merge }]).toArray();
    const { n } = (await totals.get("a"))!;
    if (n !== ++this.#merged) throw new Error(`${n} merges, not ${this.#merged}`);
  }

  /** Answers of each kind: one that the request tells, one that is stored by an autocommit write, and one by a transaction. */
  async #modify(): Promise<void> {
    const counters = this.#db.collection<{ n: number }>("counters");
    const add = { $inc: { n: 1 } };
    const options = { upsert: true, returnDocument: "after" } as const;
    const answers = [
      (await counters.findOneAndUpdate({ _id: "a" }, add, options))?.n,
      (await counters.updateOne({ _id: "b" }, add, { upsert: true })).modifiedCount,
      (await counters.updateMany({}, add)).modifiedCount,
    ];
    const wanted = [2 * this.#modified + 1, Math.min(this.#modified++, 1), 2];
    if (answers.join() !== wanted.join())
      throw new Error(`${answers.join()}, not ${wanted.join()}`);
  }

  async #putAndDelete(): Promise<void> {
    await this.#db.kv.batch([{ type: "put", key: "gone", value: 1 }]);
    if (!(await this.#db.kv.delete("gone"))) throw new Error("what was put was not there");
  }

  async #repeat(what: string, call: () => Promise<void>): Promise<void> {
    while (!this.#isOver && this.problems.length < 10) {
      try {
        await call();
        this.writes++;
      } catch (error) {
        const told = isKvsError(error) ? `${error.code} ${error.outcome}` : String(error);
        this.problems.push(`${what}: ${told}`);
      }
      await sleep(this.#world.environment.clock, 15);
    }
  }

  async #check(): Promise<void> {
    if (this.problems.length > 0) return;
    const found = await this.#db.collection("documents").count();
    if (found !== this.#inserted) this.problems.push(`${found} documents, not ${this.#inserted}`);
    const count = await this.#db.kv.get<number>("count");
    if (count !== this.#increments) this.problems.push(`count ${count}, not ${this.#increments}`);
  }
}

type Disturbance = (world: ReplicatedWorld) => Promise<void>;

async function run(seed: number, disturb: Disturbance): Promise<string[]> {
  const problems: string[] = [];
  await withReplicas({ seed }, async (world) => {
    await world.leader();
    const db = await world.connect({ timeoutMs: 20_000, connections: 1 + (seed % 2) });
    const callers = new Callers(db, world);
    await callers.beside(() => disturb(world));
    expect(callers.writes).toBeGreaterThan(100);
    problems.push(...callers.problems.map((problem) => `seed ${seed}: ${problem}`));
    await db.close();
  });
  return problems;
}

/** Every node dies once, as by `kill -9`, and comes back. */
const kills: Disturbance = async ({ kill, restart, sleep: pause }) => {
  for (const name of NODES) {
    await pause(fixtureSize(150, 300));
    kill(name);
    await pause(400);
    await restart(name);
  }
};

/** Every node is stopped and started again, as for an upgrade. */
const rollingRestart: Disturbance = async ({ stop, restart, sleep: pause }) => {
  for (const name of NODES) {
    await pause(200);
    await stop(name);
    await restart(name);
  }
};

/** Connections break, a few times a second. */
const resets: Disturbance = async ({ simulation, leader, sleep: pause }) => {
  for (let round = 0; round < fixtureSize(8, 15); round++) {
    await pause(70 + round);
    simulation.network.resetConnections("client", await leader());
  }
};

/** The leader stands still until another one leads. */
const pauses: Disturbance = async ({ simulation, leader, sleep: pause }) => {
  for (let round = 0; round < fixtureSize(1, 2); round++) {
    await pause(300);
    simulation.host(await leader()).pause(1500);
    await pause(fixtureSize(1800, 2500));
  }
};

const DISTURBANCES = [
  ["a rolling restart", 1, rollingRestart],
  ["nodes that are killed", 2, kills],
  ["connections that break", 1, resets],
  ["leaders that stand still", 4, pauses],
] as const;

test.each(DISTURBANCES)(
  "%s: every write happens once, and no caller sees an error",
  async (_, seed, disturb) => {
    expect(await run(seed, disturb)).toEqual([]);
  },
);
