/**
 * Jobs on three nodes, while workers and leaders are killed and frozen. The jobs are added in one part for each fault. An early
 * job of each part has a trap, and the fault strikes while that job runs.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { type Random, ignoreFailure, isKvsError, shuffle } from "@kvs/env/internal";
import { type Database } from "@kvs/protocol";
import { CLIENTS, Fleet, PATIENCE_MS, WITNESS, urlOf } from "../cluster/fleet.ts";
import { until } from "../everything/until.ts";
import { findProgram } from "../find-program.ts";
import { judgeJobs } from "../queues/judge-jobs.ts";
import { type OrderJob, type Trap, type Trapped, Workers } from "../queues/workers.ts";
import { type Scenario, type ScenarioContext } from "../scenario.ts";
import { type Tally, emptyTally, note } from "../tally.ts";

const PRODUCERS = 4;
const JOBS_PER_COMMIT = 25;
/** One in so many transactions is rolled back on purpose. */
const ROLLBACK_EVERY = 8;

interface Target {
  readonly fleet: Fleet;
  readonly workers: Workers;
  readonly trapped: Trapped;
  readonly database: Database;
  readonly ttlMs: number;
}

/** Each ends when what it has broken is mended. */
const FAULTS = {
  "worker killed": async ({ workers, trapped }) => workers.replace(trapped.child),
  "worker frozen briefly": (target) => freezeWorker(target, () => wait(target.ttlMs / 2)),
  "worker frozen until its job is taken over": (target) =>
    freezeWorker(target, () =>
      until("another worker has finished the job of the frozen one", () =>
        target.database.collection("results").findOne({ order: target.trapped.order }),
      ),
    ),
  "leader killed": (target) => strikeLeader(target, "kill", target.ttlMs / 2),
  "leader frozen briefly": (target) => strikeLeader(target, "pause", target.ttlMs / 2),
  "leader frozen for long": (target) => strikeLeader(target, "pause", target.ttlMs * 2),
} satisfies Record<string, (target: Target) => Promise<void>>;

type Kind = keyof typeof FAULTS;

const ALL_KINDS = Object.keys(FAULTS) as Kind[];
const SHORT_KINDS: Kind[] = [
  "worker frozen until its job is taken over",
  "worker killed",
  "leader killed",
  "leader frozen briefly",
];

interface Size {
  readonly jobs: number;
  readonly processes: number;
  readonly ttlMs: number;
  /** A cycle has each kind of fault once. */
  readonly cycles: number;
  readonly kinds: readonly Kind[];
}

const SIZES: Record<"full" | "short", Size> = {
  full: { jobs: 100_000, processes: 8, ttlMs: 5000, cycles: 4, kinds: ALL_KINDS },
  short: { jobs: 300, processes: 2, ttlMs: 1000, cycles: 1, kinds: SHORT_KINDS },
};

export function queuesScenario(size: "full" | "short"): Scenario {
  return {
    name: "queues",
    description: "workers and leaders are killed and frozen; a round is one queue full of jobs",
    rounds: 1,
    async run(context) {
      const [tally, { sandbox, mutants, random }] = [emptyTally(), context];
      const fleet = await Fleet.found(sandbox, {
        mutants,
        hasLeases: random.chance(0.5),
        isLoaded: size === "full",
      });
      try {
        for (; tally.violations.length === 0 && context.wantsMore(tally.rounds); tally.rounds++)
          await runRound(fleet, context, SIZES[size], tally);
        tally.violations.push(...(await fleet.verify()), ...fleet.violations);
      } finally {
        fleet.close();
      }
      return tally;
    },
  };
}

async function runRound(
  fleet: Fleet,
  { sandbox, random, progress }: ScenarioContext,
  { jobs, processes, ttlMs, cycles, kinds }: Size,
  tally: Tally,
): Promise<void> {
  const name = `queues-${tally.rounds}`;
  const startsFile = join(sandbox.folder, `${name}.starts`);
  const reach = { url: urlOf(name), detours: fleet.detoursOf(CLIENTS[0]) };
  const workers = new Workers(sandbox, await findProgram(sandbox, "queue-worker-main"), {
    ...reach,
    ttlMs,
    startsFile,
  });
  for (let count = 0; count < processes; count++) workers.start();
  await using database = await fleet.connect(fleet.worldOf(WITNESS), name, PATIENCE_MS);
  await database.collection("results").createIndex("order");
  const [producer, queue] = [new Producer(database), database.queue("orders")];
  const faults = drawFaults(random, kinds, cycles);
  try {
    for (const [id, { fault, place }] of faults.entries()) {
      const trap = { id, place };
      await Promise.all([
        producer.addUpTo((jobs * (id + 1)) / faults.length, trap),
        workers
          .untilTrapped(trap)
          .then((trapped) => FAULTS[fault]({ fleet, workers, trapped, database, ttlMs })),
      ]);
      // Behind a backlog, the next trap would be reached when the producers have ended.
      await until("no job is ready", async () => (await queue.stats()).ready === 0);
      note(tally, fault);
      progress(`${fault}: ${producer.committed.length} jobs added`);
    }
    await until("the queue is empty", async () =>
      Object.values(await queue.stats()).every((count) => count === 0),
    );
    await workers.close();
  } catch (error) {
    tally.violations.push(String(error));
  }
  const { committed, unknown, orderCount } = producer;
  const started = readFileSync(startsFile, "utf8").split("\n").slice(0, -1).map(Number);
  const [stored, results] = [
    await ordersIn(database, "orders"),
    await ordersIn(database, "results"),
  ];
  tally.acknowledged += committed.length;
  note(tally, "rolled-back jobs", orderCount - stored.length);
  note(tally, "jobs of commits with an unknown outcome", unknown.length);
  note(tally, "starts", started.length);
  note(tally, "results", results.length);
  tally.violations.push(
    ...workers.violations,
    ...judgeJobs({ committed, unknown, stored, started, results }),
  );
}

/** Each kind of fault meets the two places of a trap in turn. */
function drawFaults(
  random: Random,
  kinds: readonly Kind[],
  cycles: number,
): { fault: Kind; place: Trap["place"] }[] {
  const cycleOf = (cycle: number) =>
    kinds.map(
      (fault, at) => ({ fault, place: (cycle + at) % 2 === 0 ? "finish" : "handler" }) as const,
    );
  return Array.from({ length: cycles }, (_, cycle) => shuffle(random, cycleOf(cycle))).flat();
}

async function freezeWorker({ trapped }: Target, meanwhile: () => Promise<unknown>): Promise<void> {
  trapped.child.kill("SIGSTOP");
  await meanwhile();
  trapped.goOn();
  trapped.child.kill("SIGCONT");
}

async function strikeLeader(
  { fleet, trapped }: Target,
  how: "kill" | "pause",
  durationMs: number,
): Promise<void> {
  await fleet[how](await fleet.findLeader());
  trapped.goOn();
  await wait(durationMs);
  await fleet.mend();
}

async function ordersIn(database: Database, collection: string): Promise<number[]> {
  const found = await database.collection<OrderJob>(collection).find().toArray();
  return found.map(({ order }) => order);
}

/** Writes orders with their jobs. No job has a key and no number is used twice, so nothing would hide a job that is added twice. */
class Producer {
  readonly committed: number[] = [];
  readonly unknown: number[] = [];
  /** The orders of all transactions that have begun. */
  orderCount = 0;
  readonly #database: Database;
  #plannedCount = 0;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Goes on until so many jobs are committed in all. The first new one has the trap. */
  async addUpTo(count: number, trap: Trap): Promise<void> {
    const traps = [trap];
    const produce = async (): Promise<void> => {
      while (this.#plannedCount < count) {
        this.#plannedCount += JOBS_PER_COMMIT;
        const own = traps.pop();
        await until("a producer has committed", () => this.#commit(own));
      }
    };
    await Promise.all(Array.from({ length: PRODUCERS }, produce));
  }

  async #commit(trap: Trap | undefined): Promise<true> {
    const isRolledBack = this.orderCount % (JOBS_PER_COMMIT * ROLLBACK_EVERY) === 0;
    const orders = Array.from({ length: JOBS_PER_COMMIT }, () => this.orderCount++);
    const jobs = orders.map((order, at) => ({
      data: { order, ...(at === 0 && trap && { trap }) },
    }));
    const tx = await this.#database.begin();
    try {
      await tx.queue<OrderJob>("orders").addMany(jobs);
      await tx.collection("orders").insertMany(orders.map((order) => ({ order })));
      if (!isRolledBack) {
        await tx.commit().catch((error: unknown) => {
          if (isKvsError(error) && error.outcome !== "none") this.unknown.push(...orders);
          throw error;
        });
        this.committed.push(...orders);
      }
    } finally {
      await tx.rollback().catch(ignoreFailure);
    }
    return !isRolledBack || this.#commit(trap);
  }
}
