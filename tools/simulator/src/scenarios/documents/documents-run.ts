/**
 * One seed: a database in one process, through many lives.
 *
 *   safety  clients work; the power fails at a drawn disk call, the disk fails and is full; each recovery is checked
 *   audit   all is healed: the database is opened once more, and all is read and compared
 */
import {
  type Environment,
  type Random,
  createRandom,
  isKvsError,
  pick,
  sleep,
} from "@kvs/env/internal";
import { openEngine } from "@kvs/query/engine/internal";
import {
  type FaultPlan,
  NO_FAULTS,
  type SimHost,
  Simulation,
  drawFaultPlan,
  startNemesis,
} from "@kvs/sim/internal";
import { type SeedOptions, type SeedResult, fileSystemOf } from "../../scenario.ts";
import {
  type ClientDependencies,
  ClusterClient,
  OTHER_DATABASE,
} from "../cluster/cluster-client.ts";
import { TrueDates } from "../cluster/workloads/true-dates.ts";
import { TrueTime } from "../true-time.ts";
import { ClusterHistory } from "../cluster/cluster-history.ts";
import { ClusterNotes } from "../cluster/cluster-notes.ts";
import { drawWorkload } from "../cluster/worker.ts";
import { type Workload } from "../cluster/workload.ts";
import { hasBeenFull } from "../disk-space.ts";
import { FOCUSES, type FocusName } from "../model/focuses.ts";
import { createModelWorkloads, keepsFewChanges } from "../model/model.ts";
import { auditRepeatedly, drawHistoryMs, withSmallThresholds } from "../model/small-thresholds.ts";
import { isDiskFailure } from "../transactions/transactions-life.ts";
import { auditIndexes } from "./audit-indexes.ts";
import { FeedReplica } from "./feed-replica.ts";

/** The fault of a log that has no room for a while: commits are left in doubt. */
export const FULL_LOG_FAULT = "disk.log-full";
/** Steps of all clients in one run. */
const STEPS = 120;
/** Faults end after so long, or so many processes, if the steps have not run out before. The other steps then run in peace. */
const SAFETY_MS = 60_000;
const LIVES_MAX = 30;
/** A step ends within this time, whatever it waits for: each of its waits has a timeout of seconds. */
const STEP_MS_MAX = 120_000;
const AUDIT_MS = 120_000;
const SUPERVISOR_MS = 50;
/** Every so many seeds, a feed of the whole database is followed. */
const SEEDS_PER_REPLICA = 3;
/** Every so many seeds have the workload `TrueDates`. */
const SEEDS_PER_TRUE_DATES = 2;

export class DocumentsRun {
  readonly #random: Random;
  readonly #simulation: Simulation;
  readonly #host: SimHost;
  readonly #notes: ClusterNotes;
  readonly #history: ClusterHistory;
  readonly #knobs: DocumentKnobs;
  readonly #plan: FaultPlan;
  readonly #focus: FocusName;
  readonly #workloads: readonly Workload[];
  /** Absent in the runs that nobody watches. */
  readonly #replica: FeedReplica | undefined;
  #steps = 0;
  #callsToCrash = 0;
  #fullUntilMicros = 0;
  #isHealed = false;
  #isDone = false;

  constructor(seed: number, options: SeedOptions, focus: FocusName) {
    this.#focus = focus;
    this.#random = createRandom(seed).split("documents");
    this.#knobs = drawKnobs(this.#random.split("knobs"));
    const { onTrace } = options;
    const simulation = new Simulation({
      seed,
      knobs: { shortcutsOff: "drawn", storage: fileSystemOf(seed) },
      onHostFailure: (_host, error) => this.#failed(error),
      ...(onTrace && { onTrace }),
    });
    this.#simulation = simulation;
    this.#notes = new ClusterNotes(simulation, isDiskFailure);
    this.#history = new ClusterHistory(() => simulation.nowMicros);
    const isFull = (): boolean => hasBeenFull(simulation);
    const random = this.#random.split("plan");
    this.#plan = drawFaultPlan(random, { canFailDisks: random.chance(0.2), canCrashAll: false });
    const time = new TrueTime(
      () => simulation,
      this.#plan,
      () => true,
    );
    this.#workloads = [
      ...createModelWorkloads({
        focus,
        seed,
        isEmbedded: true,
        hasBeenFull: isFull,
        mayHaveLead: time.mayHaveLead,
      }),
      ...(seed % SEEDS_PER_TRUE_DATES === 0 ? [new TrueDates(time)] : []),
    ];
    if (seed % SEEDS_PER_REPLICA === 0 && !keepsFewChanges(seed))
      this.#replica = new FeedReplica(this.#notes, isFull);
    this.#host = simulation.addHost("n1", {
      onDiskCall: ({ operation }) => {
        if (this.#isHealed) return undefined;
        if (--this.#callsToCrash === 0) simulation.after(0, () => this.#crash());
        const isRefused = operation === "writeDurableAt" && this.#isLogFull();
        return isRefused ? { type: "error", code: "DISK_FULL" } : undefined;
      },
    });
  }

  async run(): Promise<SeedResult> {
    const plan = this.#plan;
    const calls = { ...plan.disk.calls, syncFailed: 0 }; // the machine would have to start anew
    this.#host.start((environment) => this.#live(environment));
    await this.#until(SAFETY_MS, () => this.#steps > 0); // the scenario `storage` breaks the making of a store
    const nemesis = startNemesis(this.#simulation, {
      ...plan,
      network: NO_FAULTS.network,
      disk: { ...plan.disk, calls },
    });
    await this.#until(SAFETY_MS, () => this.#host.generation > LIVES_MAX);
    nemesis.heal();
    this.#isHealed = true;
    if (!(await this.#until(STEP_MS_MAX)))
      this.#notes.broke("whoever waits is answered", "somebody is not");
    if (this.#notes.violations.length > 0) return this.#result();
    this.#isDone = false;
    this.#host.crash();
    this.#host.restart((environment) => this.#audit(environment));
    if (!(await this.#until(AUDIT_MS)))
      this.#notes.broke("a healthy store answers", "the audit does not end");
    return this.#result();
  }

  async #until(withinMs: number, isOver = () => false): Promise<boolean> {
    const end = await this.#simulation.run({
      untilMs: this.#simulation.nowMicros / 1000 + withinMs,
      until: () => this.#isDone || this.#notes.violations.length > 0 || isOver(),
    });
    return end === "until";
  }

  get #hasSteps(): boolean {
    return this.#steps < (FOCUSES[this.#focus].steps ?? STEPS);
  }

  /** One process. It opens the database again if its disk has failed. */
  async #live(environment: Environment): Promise<void> {
    const { crashCalls, clients } = this.#knobs;
    const options = { ...this.#knobs.store, historyMs: drawHistoryMs(environment) };
    this.#callsToCrash = crashCalls === undefined ? 0 : 1 + this.#random.below(crashCalls);
    const { engine, store } = await openEngine(this.#withHooks(environment), options);
    await auditIndexes(store, this.#notes, true);
    if (this.#focus === "search") {
      const busy = { storeNow: () => store, isBusy: () => this.#hasSteps };
      void auditRepeatedly(environment.clock, this.#notes, busy);
    }
    const databases = databasesOf(engine);
    const { database } = databases;
    if (this.#replica !== undefined) {
      await this.#replica.begin(database);
      void this.#replica.follow(database);
    }
    const work = (_: unknown, at: number): Promise<void> =>
      this.#work(this.#client(environment, databases, `client-${at}`));
    await Promise.all(Array.from({ length: clients }, work));
    this.#isDone = true;
  }

  async #work(client: ClusterClient): Promise<void> {
    const { environment, random } = client;
    while (this.#hasSteps) {
      await sleep(environment.clock, 2 * this.#knobs.thinkMs * random.nextFloat());
      this.#steps++;
      try {
        await drawWorkload(this.#workloads, random).step(client);
      } catch (error) {
        if (isKvsError(error, "TXN_POISONED")) throw error;
        this.#notes.refused(error);
      }
    }
  }

  async #audit(environment: Environment): Promise<void> {
    const options = { ...this.#knobs.store, historyMs: AUDIT_MS };
    const opened = await openEngine(this.#withHooks(environment), options);
    const { engine, store } = opened;
    await auditIndexes(store, this.#notes);
    const client = this.#client(environment, databasesOf(engine), "auditor");
    for (const workload of this.#workloads) {
      for (const problem of await workload.audit(client))
        this.#notes.broke("all is there", problem);
    }
    if (this.#replica !== undefined) await this.#replica.audit(client.database);
    await auditIndexes(store, this.#notes);
    await opened.close();
    this.#isDone = true;
  }

  #withHooks(environment: Environment): Environment {
    return withSmallThresholds(environment, this.#simulation.seed);
  }

  #client(environment: Environment, databases: Databases, name: string): ClusterClient {
    const knobs = { registers: [], readShare: 0, pauseMs: this.#knobs.pauseMs, timeoutMs: 2000 };
    const random = environment.random.split(name);
    const [history, notes] = [this.#history, this.#notes];
    return new ClusterClient({ environment, ...databases, history, notes, knobs, random });
  }

  #isLogFull(): boolean {
    const { nowMicros } = this.#simulation;
    if (nowMicros < this.#fullUntilMicros) return true;
    if (!this.#random.chance(this.#knobs.fullShare)) return false;
    this.#simulation.countFault(FULL_LOG_FAULT);
    this.#fullUntilMicros = nowMicros + this.#random.below(40_000);
    return true;
  }

  #crash(): void {
    if (this.#isHealed) return;
    this.#simulation.countFault("process.crash");
    this.#host.crash(this.#random.chance(0.3) ? "worst-case" : undefined);
    this.#restartLater();
  }

  #failed(error: unknown): "fail" | "kill" {
    if (!isDiskFailure(error)) return "fail"; // a bug, not a fault
    this.#restartLater();
    return "kill";
  }

  #restartLater(): void {
    this.#simulation.after(SUPERVISOR_MS, () => {
      if (!this.#host.isAlive) this.#host.restart();
    });
  }

  #result(): SeedResult {
    const { hash, simulatedSeconds, faults, probes, buggifySites } = this.#simulation.result();
    const sites = Object.entries(buggifySites);
    return {
      violations: this.#notes.violations,
      simulatedSeconds,
      operations: this.#steps,
      faults: new Map(Object.entries(faults)),
      probes: new Map(Object.entries(probes)),
      buggifySites: new Map(sites.map(([name, { firedCount }]) => [name, firedCount])),
      hash,
    };
  }
}

type Databases = Pick<ClientDependencies, "database" | "openOther">;

function databasesOf(engine: Awaited<ReturnType<typeof openEngine>>["engine"]): Databases {
  return {
    database: engine.database("default"),
    openOther: async () => engine.database(OTHER_DATABASE),
  };
}

interface DocumentKnobs {
  readonly store: Parameters<typeof openEngine>[1];
  readonly clients: number;
  /** Mean pause of a client between two steps, and the longest within a transaction. */
  readonly thinkMs: number;
  readonly pauseMs: number;
  /** The power fails within so many disk calls of each process; `undefined`: only when the nemesis says so. */
  readonly crashCalls: number | undefined;
  /** Of the writes of the log, those with which it becomes full. */
  readonly fullShare: number;
}

function drawKnobs(random: Random): DocumentKnobs {
  return {
    store: {
      path: "data",
      memoryBytes: 4096 * pick(random, [24, 64, 256]),
      segmentBytes: pick(random, [1 << 16, 1 << 20]),
      checkpointLogBytes: pick(random, [1 << 16, 1 << 20]),
    },
    clients: 2 + random.below(7),
    thinkMs: pick(random, [0.1, 2, 20]),
    pauseMs: pick(random, [0.3, 3, 30]),
    crashCalls: pick(random, [undefined, 300, 1500]),
    fullShare: pick(random, [0, 0, 0.01]),
  };
}
