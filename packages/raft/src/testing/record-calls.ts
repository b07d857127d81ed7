/** Runs a service on a simulated cluster under faults, and records the calls to its machines. */
import {
  assert,
  type Environment,
  ignoreFailure,
  isKvsError,
  pick,
  sleep,
} from "@kvs/env/internal";
import {
  type FaultPlan,
  NO_FAULTS,
  type SimHost,
  Simulation,
  startNemesis,
} from "@kvs/sim/internal";

import { type ServiceMachine } from "../service/service-machine.ts";
import { startService } from "../service/start-service.ts";

export type MachineCall = { readonly node: number } & Call;

type Call =
  /** The node starts, for the first time or after a crash. */
  | { readonly type: "start" | "apply" }
  | { readonly type: "save"; readonly checkpoint: Uint8Array }
  /** A snapshot is read some time after it was begun, and may be restored on any node. */
  | { readonly type: "begin-snapshot" | "read-snapshot" | "restore"; readonly snapshot: number };

export interface RecordingOptions {
  readonly seed: number;
  readonly commandCount: number;
  readonly isOnDisk: boolean;
}

const MEMBERS = { 1: "n1:7000", 2: "n2:7000", 3: "n3:7000" };
const PLAN: FaultPlan = {
  ...NO_FAULTS,
  process: {
    intervals: { "process.kill": 5000, "process.crash": 5000, "process.crash-all": 10_000 },
  },
};
/** One node after the other is cut off for this long, so that it needs a snapshot. */
const PARTITION_MS = 900;
const HEALED_MS = 300;
/** With this pause between its bursts of commands, a node submits about 10 a second. */
const BURST_PAUSE_MS = 200;
/** The faults end after this time for each command, even if they have let few commands through. */
const FAULTS_MS_PER_COMMAND = 100;
const RECOVERY_MS = 60_000;
/** The chance that a machine on disk crashes right after a call, before its effect is saved. */
const CRASH_AFTER_APPLY = 0.01;
const CRASH_AFTER_RESTORE = 0.1;
const RESTART_MS = 100;

/** Returns the calls in the order in which they were made. Each node ends with all commands. */
export async function recordCalls(options: RecordingOptions): Promise<MachineCall[]> {
  const { seed, commandCount } = options;
  const simulation = new Simulation({
    seed,
    knobs: { buggify: false, giveUpMs: 1000, traceLevel: "error" },
  });
  const calls: MachineCall[] = [];
  const nodes = Object.keys(MEMBERS).map(
    (id) => new RecordingNode(simulation, Number(id), options, calls),
  );
  const isDone = ({ count }: RecordingNode): boolean => count === commandCount;
  const runFor = (forMs: number, until: () => boolean): Promise<unknown> =>
    simulation.run({ untilMs: simulation.nowMicros / 1000 + forMs, until });
  const nemesis = startNemesis(simulation, PLAN);
  const random = simulation.random.split("partitions");
  const names = simulation.hosts.map(({ name }) => name);
  const faultsMs = FAULTS_MS_PER_COMMAND * commandCount;
  while (simulation.nowMicros / 1000 < faultsMs && !nodes.some(isDone)) {
    await runFor(HEALED_MS, () => nodes.some(isDone));
    const isolated = pick(random, names);
    simulation.network.partition([[isolated], names.filter((name) => name !== isolated)]);
    await runFor(PARTITION_MS, () => false);
    // The nemesis alone would keep a node down for most of the run.
    simulation.heal();
  }
  nemesis.heal();
  await runFor(faultsMs + RECOVERY_MS, () => nodes.every(isDone));
  assert(nodes.every(isDone), "the simulated cluster applies all commands after it is healed");
  return calls;
}

/** A node whose state is the number of commands that it has applied. */
class RecordingNode {
  count = 0;
  readonly #simulation: Simulation;
  readonly #node: number;
  readonly #options: RecordingOptions;
  readonly #calls: MachineCall[];
  readonly #host: SimHost;
  #saved: { readonly count: number; readonly checkpoint: Uint8Array } | undefined;

  constructor(
    simulation: Simulation,
    node: number,
    options: RecordingOptions,
    calls: MachineCall[],
  ) {
    this.#simulation = simulation;
    this.#node = node;
    this.#options = options;
    this.#calls = calls;
    this.#host = simulation.addHost(`n${node}`, { main: (environment) => this.#run(environment) });
  }

  async #run(environment: Environment): Promise<void> {
    const { clock, random } = environment;
    this.count = this.#saved?.count ?? 0;
    this.#record({ type: "start" });
    const machine = this.#createMachine(environment);
    const options = { self: this.#node, members: MEMBERS, machine };
    const service = await startService(environment, "data", options);
    for (;;) {
      const { failure } = service.status();
      if (isKvsError(failure)) throw failure;
      await sleep(clock, 2 * BURST_PAUSE_MS * random.nextFloat());
      for (let left = 1 + random.below(3); left > 0; left--)
        service.submit(null, { timeoutMs: BURST_PAUSE_MS }).catch(ignoreFailure);
      if (random.chance(0.5)) service.snapshot().catch(ignoreFailure);
    }
  }

  #createMachine({ clock, random }: Environment): ServiceMachine {
    const { isOnDisk } = this.#options;
    const mayCrash = (chance: number): Promise<never> | undefined =>
      isOnDisk && random.chance(chance) ? this.#crash() : undefined;
    const machine: ServiceMachine = {
      apply: () => {
        if (this.count === this.#options.commandCount) return undefined;
        this.count++;
        this.#record({ type: "apply" });
        return mayCrash(CRASH_AFTER_APPLY);
      },
      snapshot: () => {
        const content = { snapshot: this.#calls.length, count: this.count };
        this.#record({ type: "begin-snapshot", snapshot: content.snapshot });
        return async () => {
          await sleep(clock, 100 * random.nextFloat());
          this.#record({ type: "read-snapshot", snapshot: content.snapshot });
          return content;
        };
      },
      restore: (content) => {
        const { snapshot, count } = content as { snapshot: number; count: number };
        this.count = count;
        this.#record({ type: "restore", snapshot });
        return mayCrash(CRASH_AFTER_RESTORE);
      },
    };
    if (!isOnDisk) return machine;
    return {
      ...machine,
      loadCheckpoint: () => this.#saved?.checkpoint,
      saveCheckpoint: (checkpoint) => {
        this.#saved = { count: this.count, checkpoint };
        this.#record({ type: "save", checkpoint });
      },
    };
  }

  #record(call: Call): void {
    this.#calls.push({ node: this.#node, ...call });
  }

  /** The promise never settles, so the caller goes no further than a killed process would. */
  #crash(): Promise<never> {
    const host = this.#host;
    this.#simulation.after(0, () => host.kill());
    this.#simulation.after(RESTART_MS, () => {
      if (!host.isAlive) host.restart();
    });
    return new Promise(() => undefined);
  }
}
