/**
 * One seed of the scenario `service`, in these phases:
 *
 *   faults    clients and operators work on all nodes, and nodes join, under every fault
 *   healed    every node is a voter or knows of its removal; each member commits; all agree
 *   restart   power fails everywhere; the same holds again
 */
import { type Environment, isKvsError, pick, type Random, shuffle, sleep } from "@kvs/env/internal";
import { startService } from "@kvs/raft/internal";
import { type ServiceOptions } from "@kvs/raft/node";
import {
  drawFaultPlan,
  QUIET_LINK,
  type SimHost,
  Simulation,
  startNemesis,
} from "@kvs/sim/internal";
import { fileSystemOf, type SeedOptions, type SeedResult } from "../../scenario.ts";
import { RaftHistory } from "../raft/raft-history.ts";
import { CommandJudge } from "./command-judge.ts";
import { type Command, JudgedMachine, SNAPSHOT_FORMS } from "./judged-machine.ts";
import { ServiceUser, type ServiceWorld } from "./service-user.ts";

const FAULTS_MS = 12_000;
/** Longer stalls of a disk would leave little of that time for commands. */
const STALL_MS_MAX = 1500;
/** Election timeouts and the pauses between attempts to connect have grown during the faults. */
const RECOVERY_MS = 60_000;
const RESTART_MS = 200;
const POLL_MS = 100;
/** What may stop a node, or its start, while disks fail and the network is down. */
const EXPECTED_STOP = /^(?:DISK_|WAL_(?:DISK_FULL|SYNC_FAILED)|RAFT_TIMEOUT|RAFT_UNDECIDED)/u;

export class ServiceRun {
  readonly #simulation: Simulation;
  readonly #options: SeedOptions;
  readonly #random: Random;
  readonly #world: ServiceWorld;
  readonly #founders: readonly number[];
  /** The last service of each node, and the generation of the process that opened it. */
  readonly #users = new Map<number, { readonly user: ServiceUser; readonly generation: number }>();
  /** The nodes that know of their removal, and never start again. */
  readonly #retired = new Set<number>();

  constructor(seed: number, options: SeedOptions) {
    const simulation = new Simulation({
      seed,
      knobs: { giveUpMs: 3000, traceLevel: "error", storage: fileSystemOf(seed) },
      onHostFailure: (host, error) => this.#onFailure(host, error),
    });
    const random = simulation.random.split("service");
    const founderCount = pick(random, [1, 2, 3, 3, 3, 5]);
    const nodes = Array.from({ length: founderCount + random.below(3) }, (_, at) => at + 1);
    this.#simulation = simulation;
    this.#options = options;
    this.#random = random;
    this.#founders = nodes.slice(0, founderCount);
    // One founder stays, because nodes join through the founders.
    const staying = pick(random, this.#founders);
    const removable = shuffle(
      random,
      nodes.filter((node) => node !== staying),
    ).slice(0, random.below(3));
    this.#world = {
      judge: new CommandJudge(),
      history: new RaftHistory(() => simulation.nowMicros),
      nodes,
      removable: new Set(removable),
      removals: new Map(),
      removed: new Set(),
      thinkMs: nodes.length * pick(random, [25, 50, 100]),
      isBusy: true,
    };
    for (const node of nodes) this.#addNode(node);
  }

  async run(): Promise<SeedResult> {
    const { judge } = this.#world;
    await this.#injectFaults();
    if (judge.violations.length === 0) await this.#requireRecovery("after the faults");
    if (judge.violations.length === 0) {
      for (const host of this.#simulation.hosts) host.crash();
      this.#simulation.heal();
      await this.#requireRecovery("after a power cut of all nodes");
    }
    return this.#result();
  }

  #addNode(node: number): void {
    const random = this.#random.split(`node:${node}`);
    const isFounder = this.#founders.includes(node);
    const startMicros = isFounder ? 0 : 1000 * random.below(FAULTS_MS / 2);
    const knobs = {
      isOnDisk: random.chance(0.35),
      isAsynchronous: random.chance(0.3),
      snapshotForm: pick(random, SNAPSHOT_FORMS),
      paddingBytes: random.chance(0.15) ? 300_000 : 0,
    };
    const members = Object.fromEntries(this.#founders.map((id) => [id, addressOf(id)]));
    const log = (message: string): void =>
      this.#options.onTrace?.({ atMs: this.#simulation.nowMicros / 1000, node, message });
    const options: Omit<ServiceOptions, "machine"> = {
      self: node,
      ...(isFounder ? { members } : { join: Object.values(members), address: addressOf(node) }),
      snapshotBytes: pick(random, [500, 5000, 1 << 20]),
      logger: { info: log, warn: log, error: log },
    };
    const main = async (environment: Environment): Promise<void> => {
      await sleep(environment.clock, Math.max(0, startMicros - this.#simulation.nowMicros) / 1000);
      while (!this.#retired.has(node)) {
        const machine = new JudgedMachine({ environment, node, knobs, judge: this.#world.judge });
        log("starting");
        const service = await startService<Command, number>(environment, "data", {
          ...options,
          machine,
        });
        const user = new ServiceUser({ environment, world: this.#world, node, service, machine });
        this.#users.set(node, { user, generation: this.#hostOf(node).generation });
        try {
          if ((await user.run()) === "left") this.#retired.add(node);
        } finally {
          this.#users.delete(node);
          await service.close();
        }
      }
    };
    this.#simulation.addHost(`n${node}`, { main });
  }

  /** Acts as a supervisor, which restarts a node unless it was removed. */
  #onFailure(host: SimHost, error: unknown): "fail" | "kill" {
    if (!isKvsError(error) || error.code === "RAFT_BROKEN") return "fail";
    const node = Number(host.name.slice(1));
    const cause = error.code === "RAFT_MACHINE_FAILED" ? error.cause : error;
    const atMs = this.#simulation.nowMicros / 1000;
    this.#options.onTrace?.({ atMs, node, message: `ended: ${error.message}` });
    if (error.code === "RAFT_REMOVED") {
      this.#simulation.hooks.probe("service.learned-of-removal");
      this.#retired.add(node);
    } else if (!isKvsError(cause) || !EXPECTED_STOP.test(cause.code))
      this.#world.judge.report(`node ${node} stopped unexpectedly: ${error.message}`);
    // A failed sync of the root can lose the node's whole folder at any later power cut, which is
    // the loss of a disk. An immediate reboot drops the folder before the node has used it.
    if (isKvsError(error, "DISK_SYNC_FAILED") && error.details["path"] === ".")
      this.#simulation.after(0, () => host.crash());
    this.#simulation.after(RESTART_MS, () => {
      if (!host.isAlive) host.restart();
    });
    return "kill";
  }

  async #injectFaults(): Promise<void> {
    const simulation = this.#simulation;
    const random = this.#random.split("faults");
    const canFailDisks = random.chance(0.4);
    const drawn = drawFaultPlan(random.split("plan"), { canBreakConnections: true, canFailDisks });
    const calls = { ...drawn.disk.calls, stallMaxMicros: 1000 * STALL_MS_MAX };
    const plan = { ...drawn, disk: { ...drawn.disk, calls } };
    const nemesis = startNemesis(simulation, plan);
    if (canFailDisks) {
      const host = pick(random, simulation.hosts);
      const fromMs = random.below(FAULTS_MS - 3000);
      simulation.after(fromMs, () => host.configureDisk({ ...calls, full: 1 }));
      simulation.after(fromMs + random.below(3000), () => host.configureDisk(calls));
    }
    // A crash or a pause may last for the whole phase, so most seeds end all faults now and then.
    const roundMs = pick(random, [1000, 1500, 3000, FAULTS_MS]);
    for (let atMs = 0; atMs < FAULTS_MS; atMs += roundMs) {
      await this.#runUntil(roundMs, () => false);
      simulation.heal();
      for (const host of simulation.hosts) host.configureDisk(calls);
    }
    this.#world.isBusy = false;
    simulation.network.configure(QUIET_LINK);
    nemesis.heal();
  }

  async #requireRecovery(when: string): Promise<void> {
    const { judge, removals, removed } = this.#world;
    const deadlineMs = this.#simulation.nowMicros / 1000 + RECOVERY_MS;
    let problem: string | undefined;
    do {
      await this.#runUntil(POLL_MS, () => false);
      problem = this.#membershipProblem() ?? (await this.#commitProblem());
      if (judge.violations.length > 0) return;
    } while (problem !== undefined && this.#simulation.nowMicros / 1000 < deadlineMs);
    if (problem !== undefined) return judge.report(`${RECOVERY_MS} ms ${when}, ${problem}`);
    for (const node of this.#retired)
      if ((removals.get(node) ?? 0) === 0)
        judge.report(`node ${node} was removed, but each removal failed with the outcome "none"`);
    for (const node of removed)
      if (!this.#retired.has(node)) judge.report(`node ${node} is a member after its removal`);
  }

  #membershipProblem(): string | undefined {
    const members = this.#members;
    for (const node of members) {
      const status = this.#userOf(node)?.service.status();
      if (status === undefined) return `node ${node} is not open`;
      const known = status.members.map(({ id, isVoter }) => (isVoter ? id : `learner ${id}`));
      if (known.join() !== members.join())
        return `node ${node} has the members ${known.join()}, but ${members.join()} are running`;
    }
    return undefined;
  }

  /** Each member submits a command, and then each must read all commands that were ever applied. */
  async #commitProblem(): Promise<string | undefined> {
    const options = { timeoutMs: 5000 };
    const failed = await this.#findFailing((user) => user.submit(options));
    if (failed !== undefined) return `a command on node ${failed} fails`;
    const { judge } = this.#world;
    const behind = await this.#findFailing(
      async (user) => (await user.read(options)) === judge.appliedCount,
    );
    return behind === undefined ? undefined : `node ${behind} does not read the last state`;
  }

  /** Runs a call on every member, and returns the first member on which it has not succeeded. */
  async #findFailing(call: (user: ServiceUser) => Promise<boolean>): Promise<number | undefined> {
    const members = this.#members;
    const results = new Map<number, boolean>();
    for (const node of members) {
      const user = this.#userOf(node);
      if (user === undefined) return node;
      void call(user).then((result) => results.set(node, result));
    }
    await this.#runUntil(10_000, () => results.size === members.length);
    return members.find((node) => results.get(node) !== true);
  }

  async #runUntil(forMs: number, isDone: () => boolean): Promise<void> {
    await this.#simulation.run({
      untilMs: this.#simulation.nowMicros / 1000 + forMs,
      until: () => this.#world.judge.violations.length > 0 || isDone(),
    });
  }

  get #members(): number[] {
    return this.#world.nodes.filter((node) => !this.#retired.has(node));
  }

  #hostOf(node: number): SimHost {
    return this.#simulation.host(`n${node}`);
  }

  #userOf(node: number): ServiceUser | undefined {
    const host = this.#hostOf(node);
    const opened = this.#users.get(node);
    return host.isAlive && opened?.generation === host.generation ? opened.user : undefined;
  }

  #result(): SeedResult {
    const { judge, history } = this.#world;
    const result = this.#simulation.result();
    const sites = Object.entries(result.buggifySites).map(
      ([name, { firedCount }]) => [name, firedCount] as const,
    );
    return {
      violations: judge.violations.length > 0 ? judge.violations : history.violations(),
      simulatedSeconds: result.simulatedSeconds,
      operations: history.operations,
      faults: new Map(Object.entries(result.faults)),
      probes: new Map(Object.entries(result.probes)),
      buggifySites: new Map(sites),
      figures: new Map([["appliedCommands", [judge.appliedCount]]]),
      hash: result.hash,
      ...(this.#options.wantsHistory === true ? { history: history.lines() } : {}),
    };
  }
}

function addressOf(node: number): string {
  return `n${node}:7000`;
}
