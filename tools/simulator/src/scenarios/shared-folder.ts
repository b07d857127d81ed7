/**
 * Processes of one machine share a folder. They are killed, paused and restarted, close and open it again, and the machine
 * loses power, while the disk and the sockets between them misbehave.
 *
 * Each write leaves a mark of its own, which a second execution would double. At the end:
 *
 * 1. A write that was acknowledged has one mark, one that failed with the outcome `none` has none, and no write has two.
 * 2. Writes that were called in one turn have taken effect in that order.
 * 3. A counter that every transaction raises equals the number of their marks.
 * 4. No call has failed, unless the disk has failed or its process has found no owner for half a minute.
 */
import { type Environment, isKvsError, pick, sleep } from "@kvs/env/internal";
import { type Database, ExecutorDatabase } from "@kvs/protocol";
import { SharedFolder } from "@kvs/sharing";
import {
  type FaultPlan,
  type SimHost,
  Simulation,
  allowedKinds,
  drawFaultPlan,
  startNemesis,
} from "@kvs/sim/internal";
import { type Scenario, type SeedOptions, type SeedResult } from "../scenario.ts";

const PROCESSES = 3;
const CALLERS = 3;
const FAULTS_MS = 20_000;
const WRITES_MAX = 600;
/** For the calls that are under way when the faults end. */
const SETTLE_MS = 600_000;
const STORE = {
  path: "data",
  memoryBytes: 1 << 20,
  segmentBytes: 64 << 10,
  checkpointLogBytes: 128 << 10,
};
/** Every so many seeds has a disk whose calls can fail. */
const SEEDS_PER_FAILING_DISK = 3;
/** No owner answers; a lock's holder is paused; a transaction has lost its owners for all of its time. */
const CODES_OF_LONG_WAITS: ReadonlySet<string> = new Set(["DISK_LOCKED", "TXN_LOCK_TIMEOUT"]);
const LONG_WAIT_MS = 25_000;

export const sharedScenario: Scenario = {
  name: "shared",
  description: "processes that share a folder, while its owners are killed, paused and closed",
  faultKinds: allowedKinds({}),
  run: (seed, options) => new SharedRun(seed, options).run(),
};

interface Mark {
  readonly mark: string;
  readonly times: number;
}

type OpenDatabase = (name: string) => Promise<Database>;

class SharedRun {
  readonly #simulation: Simulation;
  readonly #canFailDisks: boolean;
  readonly #violations: string[] = [];
  /** How many marks each write may have left. */
  readonly #writes = new Map<string, "done" | "none" | "unknown">();
  readonly #finished = new Set<Environment>();
  /** The process that has written last. */
  #owner: SimHost | undefined;
  #isOver = false;

  constructor(seed: number, { onTrace }: SeedOptions) {
    this.#simulation = new Simulation({
      seed,
      knobs: { shortcutsOff: "drawn" },
      ...(onTrace && { onTrace }),
    });
    this.#canFailDisks = seed % SEEDS_PER_FAILING_DISK === 0;
  }

  async run(): Promise<SeedResult> {
    const simulation = this.#simulation;
    const first = this.#addProcess("p1");
    for (let at = 2; at <= PROCESSES; at++) this.#addProcess(`p${at}`, first);
    const plan = drawFaultPlan(simulation.random.split("plan"), {
      canFailDisks: this.#canFailDisks,
    });
    const nemesis = startNemesis(simulation, withQuickDisk(plan));
    await this.#killProcesses();
    this.#isOver = true;
    nemesis.heal();
    await this.#runUntil("close the folder", () =>
      simulation.hosts.every((host) => this.#finished.has(host.environment)),
    );
    let isChecked = false;
    first.crash();
    first.restart((environment) => this.#check(environment).then(() => void (isChecked = true)));
    await this.#runUntil("read the folder", () => isChecked);
    const { hash, simulatedSeconds, faults, probes, buggifySites } = simulation.result();
    return {
      violations: this.#violations,
      simulatedSeconds,
      operations: this.#writes.size,
      faults: new Map(Object.entries(faults)),
      probes: new Map(Object.entries(probes)),
      buggifySites: new Map(
        Object.entries(buggifySites).map(([site, { firedCount }]) => [site, firedCount]),
      ),
      hash,
    };
  }

  #addProcess(name: string, beside?: SimHost): SimHost {
    const host: SimHost = this.#simulation.addHost(name, {
      main: (environment) => this.#live(environment),
      onDiskCall: ({ operation }) => void (operation === "writeDurableAt" && (this.#owner = host)),
      ...(beside && { beside }),
    });
    return host;
  }

  /** A kill at a random moment seldom falls between a commit and its answer. So the victim's answers are held up first. */
  async #killProcesses(): Promise<void> {
    const simulation = this.#simulation;
    const { hosts, network } = simulation;
    const random = simulation.random.split("kills");
    const runFor = (ms: number): Promise<unknown> =>
      simulation.run({ untilMs: simulation.nowMicros / 1000 + ms });
    while (simulation.nowMicros < 1000 * FAULTS_MS && this.#writes.size < WRITES_MAX) {
      await runFor(100 + random.below(1000));
      for (const host of hosts) if (!host.isAlive) host.restart();
      const victim = (random.chance(0.7) ? this.#owner : undefined) ?? pick(random, hosts);
      const others = hosts.filter((host) => host !== victim);
      const cuts = others.map(({ name }) => network.cut(victim.name, name));
      await runFor(random.below(100));
      simulation.countFault("process.kill");
      victim.kill();
      for (const { name } of others) network.resetConnections(victim.name, name);
      for (const cut of cuts) cut.heal();
    }
  }

  async #runUntil(what: string, isDone: () => boolean): Promise<void> {
    const simulation = this.#simulation;
    const endMs = simulation.nowMicros / 1000 + SETTLE_MS;
    for (let atMs = endMs - SETTLE_MS; atMs < endMs && !isDone(); atMs += 500)
      await simulation.run({ untilMs: atMs });
    if (!isDone()) this.#violations.push(`without faults, the processes do not ${what}`);
  }

  /** One process: it opens the folder, writes for a while, and closes it, again and again. */
  async #live(environment: Environment): Promise<void> {
    const { clock, random } = environment;
    while (!this.#isOver) {
      await this.#tolerate(environment, "open or close", () =>
        withFolder(environment, async (open) => {
          const endMs = clock.monotonicMs() + random.below(FAULTS_MS / 4);
          const db = await open("default");
          const call = async (): Promise<void> => {
            while (!this.#isOver && clock.monotonicMs() < endMs) {
              if (
                !(await this.#tolerate(environment, "a call", () =>
                  this.#call(environment, db, open),
                ))
              )
                return;
              await sleep(clock, random.below(100));
            }
          };
          await Promise.all(Array.from({ length: CALLERS }, call));
        }),
      );
      await sleep(clock, 50);
    }
    this.#finished.add(environment);
  }

  /** Invariant 4. @returns Whether the body succeeded. */
  async #tolerate(
    { hooks }: Environment,
    what: string,
    body: () => Promise<void>,
  ): Promise<boolean> {
    const startMicros = this.#simulation.nowMicros;
    try {
      await body();
      return true;
    } catch (error) {
      if (!isKvsError(error)) throw error;
      hooks.probe(`shared.${error.code}`);
      const isLate = this.#simulation.nowMicros - startMicros >= 1000 * LONG_WAIT_MS;
      if (!this.#canFailDisks && !isLate && !CODES_OF_LONG_WAITS.has(error.code))
        this.#violations.push(`${what} failed: ${error.message}`);
      return false;
    }
  }

  async #call({ random }: Environment, db: Database, open: OpenDatabase): Promise<void> {
    const marks = db.collection<Mark>("marks");
    const kinds: readonly ((mark: string) => Promise<unknown>)[] = [
      (mark) => marks.insert({ mark, times: 1 }),
      async (mark) => {
        const change = { $set: { mark }, $inc: { times: 1 } };
        const after = await marks.findOneAndUpdate({ _id: mark }, change, {
          upsert: true,
          returnDocument: "after",
        });
        this.#expect(after?.times === 1, `${mark} was answered with ${JSON.stringify(after)}`);
      },
      (mark) => db.kv.put(mark, { mark, times: 1 }, { ifVersion: 0 }), // a second execution would be refused
      (mark) =>
        db.transaction(async (tx) => {
          await tx.put("count", ((await tx.get<number>("count")) ?? 0) + 1);
          if (random.chance(0.5))
            tx.atCommit.collection<Mark>("counted").insert({ mark, times: 1 });
          else await tx.collection<Mark>("counted").insert({ mark, times: 1 });
        }),
    ];
    const choice = random.below(40);
    if (choice === 0)
      return this.#fillAndDrop(await open(`d${this.#writes.size}-${random.nextUint32()}`));
    if (choice > 5) return this.#write(pick(random, kinds));
    const _id = `list-${this.#writes.size}`;
    const lists = db.collection<{ marks: string[] }>("lists");
    const push = (mark: string): Promise<unknown> =>
      lists.updateOne({ _id }, { $push: { marks: mark } }, { upsert: true });
    const pushes = await Promise.allSettled([1, 2, 3, 4].map(() => this.#write(push)));
    for (const each of pushes) if (each.status === "rejected") throw each.reason;
  }

  async #write(write: (mark: string) => Promise<unknown>): Promise<void> {
    const mark = `m${String(this.#writes.size).padStart(6, "0")}`;
    this.#writes.set(mark, "unknown");
    try {
      await write(mark);
      this.#writes.set(mark, "done");
    } catch (error) {
      if (isKvsError(error) && error.outcome === "none") this.#writes.set(mark, "none");
      throw error;
    }
  }

  /** A drop takes several batches. A repetition that did not know of the first would find nothing to drop. */
  async #fillAndDrop(db: Database): Promise<void> {
    await db.kv.put("key", 1);
    await db.collection("documents").insert({});
    this.#expect(await db.dropDatabase(), `${db.name} had nothing to drop`);
    this.#expect((await db.kv.get("key")) === undefined, `${db.name} has a key after its drop`);
  }

  #check(environment: Environment): Promise<void> {
    return withFolder(environment, async (open) => {
      const db = await open("default");
      const counted = await db.collection<Mark>("counted").find().toArray();
      const found: Mark[] = [...counted, ...(await db.collection<Mark>("marks").find().toArray())];
      for await (const { value } of db.kv.scan<Mark>({ prefix: "m" })) found.push(value);
      for await (const { marks } of db.collection<{ marks: string[] }>("lists").find()) {
        found.push(...marks.map((mark) => ({ mark, times: 1 })));
        // A write that a failing disk refuses is repeated later than those behind it.
        this.#expect(
          this.#canFailDisks || marks.join() === marks.toSorted().join(),
          `out of order: ${marks.join()}`,
        );
      }
      const count = (await db.kv.get<number>("count")) ?? 0;
      this.#expect(
        count === counted.length,
        `${counted.length} transactions have counted to ${count}`,
      );
      const totals = new Map<string, number>();
      for (const { mark, times } of found) totals.set(mark, (totals.get(mark) ?? 0) + times);
      for (const [mark, outcome] of this.#writes) {
        const times = totals.get(mark) ?? 0;
        const isRight = times === 0 ? outcome !== "done" : times === 1 && outcome !== "none";
        this.#expect(isRight, `${mark}, whose outcome was ${outcome}, took effect ${times} times`);
      }
    });
  }

  #expect(holds: boolean, violation: string): void {
    if (!holds) this.#violations.push(violation);
  }
}

/** On the slowest disks that a plan may have, every process would be killed before it has opened the store. */
export function withQuickDisk(plan: FaultPlan): FaultPlan {
  const { calls } = plan.disk;
  const latencyMeanMicros = Math.min(calls.latencyMeanMicros ?? 0, 2000);
  return {
    ...plan,
    disk: { ...plan.disk, calls: { ...calls, latencyMinMicros: 20, latencyMeanMicros } },
  };
}

async function withFolder(
  environment: Environment,
  body: (open: OpenDatabase) => Promise<void>,
): Promise<void> {
  const { clock, random } = environment;
  const folder = await SharedFolder.open(environment, { store: STORE, identify: () => "folder" });
  try {
    await body(async (name) => {
      const executor = await folder.executor(name);
      return new ExecutorDatabase(name, { clock, random, executor, close: async () => {} });
    });
  } finally {
    await folder.close();
  }
}
