import { type Environment, type Random, createRandom, sleep } from "@kvs/env";
import {
  type DiskCall,
  type DiskVerdict,
  NO_FAULTS,
  type SimHost,
  Simulation,
  drawFaultPlan,
  startNemesis,
} from "@kvs/sim/internal";
import { type SeedOptions, type SeedResult, fileSystemOf } from "../../scenario.ts";
import { eventsOf, judge } from "./judge.ts";
import { RunNotes } from "./run-notes.ts";
import { StoreWitness } from "./store-witness.ts";
import { type TransactionKnobs, drawTransactionKnobs } from "./transaction-knobs.ts";
import { TransactionsLife, isDiskFailure } from "./transactions-life.ts";
import { type Workload } from "./workload.ts";
import { Bank } from "./workloads/bank.ts";
import { Counters } from "./workloads/counters.ts";
import { DeadlockCircles } from "./workloads/deadlock-circles.ts";
import { Forgotten } from "./workloads/forgotten.ts";
import { OnCall } from "./workloads/on-call.ts";
import { PreparedOnes } from "./workloads/prepared-ones.ts";
import { Registers } from "./workloads/registers.ts";
import { Ring } from "./workloads/ring.ts";
import { TwoStores } from "./workloads/two-stores.ts";
import { UniqueNames } from "./workloads/unique-names.ts";

const HOST = "n1";
/** Faults end after this long; most seeds have used up their transactions before. */
const SAFETY_MS = 60_000;
/** Or after so many processes. */
const LIVES_MAX = 40;
/** After the faults all must be over within this time. */
const LIVENESS_MS = 300_000;
const SUPERVISOR_MS = 50;
const STEP_MS = 1000;
/** In one of so many seeds, transactions follow each other. Syncs are then slow, so that chains grow. */
const SEEDS_PER_CHAINS = 4;
const CHAINS_SYNC_MICROS = 3000;
/** The chance that a sync fails if a transaction has read an undecided commit since the last one. */
const CHAIN_SYNC_FAILED = 0.05;

/** One seed: stores that live through many lives, their clients, and what these were told. */
export class TransactionsRun {
  readonly #options: SeedOptions;
  readonly #simulation: Simulation;
  readonly #random: Random;
  readonly #calls: Random;
  readonly #knobs: TransactionKnobs;
  readonly #notes: RunNotes;
  readonly #host: SimHost;
  readonly #witnesses: readonly StoreWitness[];
  readonly #workloads: readonly (readonly Workload[])[];
  readonly #twoStores = new TwoStores();
  #isDone = false;
  #isHealed = false;
  #lives = 0;
  #syncFailed = 0;
  #callsToCrash = 0;
  /** The number of chains that had formed before the latest sync. */
  #chainCount = 0;

  constructor(seed: number, options: SeedOptions) {
    this.#options = options;
    const random = createRandom(seed).split("transactions");
    this.#random = random;
    this.#calls = random.split("calls");
    this.#knobs = drawTransactionKnobs(random.split("knobs"), seed % SEEDS_PER_CHAINS === 0);
    const { onTrace } = options;
    this.#simulation = new Simulation({
      seed,
      knobs: { shortcutsOff: "drawn", storage: fileSystemOf(seed) },
      onHostFailure: (host, error) => this.#failed(host, error),
      ...(onTrace && { onTrace }),
    });
    this.#notes = new RunNotes(this.#simulation);
    const { storeNames, isolation } = this.#knobs;
    const isKept = isolation === "serializable";
    this.#witnesses = storeNames.map((name) => new StoreWitness(name, this.#notes));
    this.#workloads = storeNames.map(() => [
      new Registers(),
      new Bank(),
      new Ring(),
      new OnCall(isKept),
      new UniqueNames(isKept),
      new Counters(this.#knobs.followingShare > 0 ? 15 : 2),
      new Forgotten(),
      new DeadlockCircles(),
      new PreparedOnes(),
    ]);
    this.#host = this.#simulation.addHost(HOST, { onDiskCall: (call) => this.#onDiskCall(call) });
  }

  async run(): Promise<SeedResult> {
    this.#host.start((environment) => this.#live(environment));
    const nemesis = startNemesis(this.#simulation, this.#drawPlan());
    await this.#runUntil(SAFETY_MS);
    nemesis.heal();
    this.#isHealed = true;
    if (!this.#isDone) this.#host.restart();
    await this.#runUntil(SAFETY_MS + LIVENESS_MS);
    const isEnded = this.#isDone || this.#notes.violations.length > 0;
    this.#notes.require(
      isEnded,
      `the stores are not done ${LIVENESS_MS / 1000} s after the last fault`,
    );
    for (const witness of this.#witnesses) judge(witness, this.#knobs.isolation, this.#notes);
    return this.#result();
  }

  async #runUntil(untilMs: number): Promise<void> {
    const simulation = this.#simulation;
    while (!this.#isDone && !this.#notes.hasEnough) {
      if (!this.#isHealed && this.#host.generation > LIVES_MAX) return;
      const nowMs = simulation.nowMicros / 1000;
      if (nowMs >= untilMs) return;
      await simulation.run({
        untilMs: Math.min(untilMs, nowMs + STEP_MS),
        until: () => this.#isDone,
      });
    }
  }

  #drawPlan(): ReturnType<typeof drawFaultPlan> {
    const random = this.#random.split("plan");
    const plan = drawFaultPlan(random, { canFailDisks: random.chance(0.3), canCrashAll: false });
    const { syncFailed = 0, ...calls } = plan.disk.calls;
    const hasChains = this.#knobs.followingShare > 0;
    this.#syncFailed = syncFailed;
    const slowed = hasChains ? { ...calls, syncMicros: CHAINS_SYNC_MICROS } : calls;
    return { ...plan, network: NO_FAULTS.network, disk: { ...plan.disk, calls: slowed } };
  }

  /** One process: it opens and closes the stores until all transactions are used up. */
  async #live(environment: Environment): Promise<void> {
    for (const witness of this.#witnesses) witness.processDied();
    this.#callsToCrash = this.#calls.chance(this.#knobs.crashShare)
      ? 1 + this.#calls.below(this.#calls.chance(0.3) ? 60 : 1500)
      : 0;
    while (!this.#isDone) {
      const isLast = this.#notes.transactions >= this.#knobs.transactions;
      const life = ++this.#lives;
      await new TransactionsLife({
        environment,
        random: this.#random.split(`life-${life}`),
        knobs: this.#knobs,
        notes: this.#notes,
        witnesses: this.#witnesses,
        workloads: this.#workloads,
        twoStores: this.#twoStores,
        crashAfter: (calls) => {
          if (this.#knobs.crashShare > 0) this.#callsToCrash = calls;
        },
        isLast: isLast || (this.#isHealed && life > 1),
      }).run();
      this.#isDone = isLast || (this.#isHealed && life > 1);
      await sleep(environment.clock, 1);
    }
  }

  #failed(host: SimHost, error: unknown): "kill" {
    if (!isDiskFailure(error)) {
      const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
      this.#notes.violation(`the process ended with ${text}`);
    }
    this.#restartLater(host);
    return "kill";
  }

  #restartLater(host: SimHost): void {
    this.#simulation.after(SUPERVISOR_MS, () => {
      if (!host.isAlive) host.restart();
    });
  }

  #onDiskCall(call: DiskCall): DiskVerdict | undefined {
    if (this.#isHealed) return undefined;
    if (this.#callsToCrash > 0 && --this.#callsToCrash === 0) {
      this.#simulation.after(0, () => this.#crash());
    }
    if (!SYNCS.has(call.operation) || !this.#calls.chance(this.#nextSyncFailed())) return undefined;
    // A file system that fails there goes read-only: the machine has to start anew.
    if (call.operation === "syncDirectory") this.#simulation.after(0, () => this.#crash());
    return { type: "error", code: "DISK_IO" };
  }

  /** Returns the chance that the sync which begins now fails. */
  #nextSyncFailed(): number {
    if (this.#knobs.followingShare === 0) return this.#syncFailed;
    const before = this.#chainCount;
    this.#chainCount = this.#simulation.hooks.probes()["txn.chain-formed"] ?? 0;
    return this.#chainCount > before ? CHAIN_SYNC_FAILED : this.#syncFailed;
  }

  #crash(): void {
    if (this.#isHealed) return;
    this.#simulation.countFault("process.crash");
    this.#host.crash(this.#calls.chance(0.3) ? "worst-case" : undefined);
    this.#restartLater(this.#host);
  }

  #result(): SeedResult {
    const { hash, simulatedSeconds, faults, probes, buggifySites } = this.#simulation.result();
    const sites = Object.entries(buggifySites).map(
      ([name, { firedCount }]) => [name, firedCount] as const,
    );
    const { wantsHistory } = this.#options;
    const notes = this.#notes;
    const found = this.#witnesses.reduce((sum, { foundAfterCrash }) => sum + foundAfterCrash, 0);
    return {
      violations: notes.violations,
      simulatedSeconds,
      operations: notes.operations,
      faults: new Map(Object.entries(faults)),
      probes: new Map([
        ...Object.entries(probes),
        ...notes.probes,
        ["transactions", notes.transactions],
        ["openings", this.#lives],
        ["committed without an answer", found],
      ]),
      buggifySites: new Map(sites),
      hash,
      ...(wantsHistory === true
        ? { history: eventsOf(this.#witnesses[0]!).map((event) => JSON.stringify(event)) }
        : {}),
    };
  }
}

const SYNCS: ReadonlySet<string> = new Set([
  "datasync",
  "writeDurableAt",
  "allocate",
  "syncDirectory",
]);
