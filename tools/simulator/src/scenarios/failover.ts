/**
 * A cluster with default timing loses its leader again and again while callers of one client write. The figure is that
 * of the bench's suite `failover`: the time from the loss until a write that began after it is acknowledged.
 *
 * Seeds with an odd number have a busy machine: slow disks, and event loops that stand still. Callers write only from
 * shortly before a loss on, since their writes take most of a simulation's time.
 */
import { type ConnectedDatabase } from "@kvs/client";
import { type Random, shuffle } from "@kvs/env/internal";
import { type Scenario, type SeedOptions, type SeedResult } from "../scenario.ts";
import { GrownCluster, OPERATOR } from "./nodes/grown-cluster.ts";

const NODES = 3;
/** Of each kind, in one seed. */
const LOSSES_EACH = 5;
const OUTAGE_MS_MAX = 1000;
const CALLERS = 4;
const THINK_MS_MAX = 20;
/** Callers begin up to so long before a loss: the client's timers have any phase then. */
const LEAD_MS_MAX = 150;
/**
 * With all nodes there, before the next loss. Leaders that are absent for longer than they have worked raise the election
 * timeout on purpose (docs/raft.md#failure-detection), so each one works for longer than an outage may take.
 */
const PEACE_MS = { least: OUTAGE_MS_MAX, spread: 500 } as const;

const BUSY_DISK = { latencyMinMicros: 1000, latencyMeanMicros: 5000 };
/** On a busy machine each process stands still for up to `STALL_MS_MAX`, about once in `STALL_EVERY_MS`. */
const STALL_MS_MAX = 40;
const STALL_EVERY_MS = 100;

/** Takes the leader away. @returns What brings it back. */
type Loss = (cluster: GrownCluster, leader: string) => () => void;

const LOSSES: Readonly<Record<string, Loss>> = {
  kill: (cluster, leader) => {
    cluster.lose(leader, "kill");
    return () => cluster.simulation.host(leader).restart();
  },
  pause: ({ simulation }, leader) => {
    simulation.host(leader).pause(60_000);
    return () => simulation.host(leader).wake();
  },
  "black-hole": ({ simulation }, leader) => {
    const fault = simulation.network.clogHost(leader);
    return () => fault.heal();
  },
};

export const failoverScenario: Scenario = {
  name: "failover",
  description: `a leader is lost ${LOSSES_EACH} times in each of three ways; writes go on within a second`,
  faultKinds: Object.keys(LOSSES).map((kind) => `leader.${kind}`),
  hasNodes: true,
  run: (seed, options) => new FailoverRun(seed, options).run(),
};

class FailoverRun {
  readonly #cluster: GrownCluster;
  readonly #random: Random;
  readonly #isBusy: boolean;
  #writes = 0;

  constructor(seed: number, options: SeedOptions) {
    this.#isBusy = seed % 2 === 1;
    const knobs = this.#isBusy ? { disk: BUSY_DISK } : {};
    this.#cluster = new GrownCluster({ ...options, seed, nodes: options.nodes ?? NODES, knobs });
    this.#random = this.#cluster.simulation.random.split("failover");
  }

  async run(): Promise<SeedResult> {
    const result = await this.#cluster.run(() => this.#loseLeaders());
    return { ...result, operations: this.#writes };
  }

  async #loseLeaders(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.grow();
    const database = await cluster.connect();
    if (this.#isBusy) for (const name of [...cluster.names, OPERATOR]) this.#stallSoon(name);
    const kinds = Object.keys(LOSSES).flatMap((kind) => Array<string>(LOSSES_EACH).fill(kind));
    for (const kind of shuffle(this.#random, kinds)) {
      await cluster.sleep(PEACE_MS.least + this.#random.below(PEACE_MS.spread));
      const outageMs = await this.#lose(database, kind);
      cluster.figure(`${kind}.${this.#isBusy ? "busy" : "calm"}.ms`, outageMs);
      if (outageMs >= OUTAGE_MS_MAX) {
        cluster.notes.broke("a leader is replaced within a second", `${kind}: ${outageMs} ms`);
      }
      await cluster.untilCaughtUp(cluster.names);
    }
    await cluster.verify();
  }

  /** @returns How long writes stood still. */
  async #lose({ kv }: ConnectedDatabase, kind: string): Promise<number> {
    const cluster = this.#cluster;
    let [lostMs, servedMs] = [Infinity, Infinity];
    const write = async (caller: number): Promise<void> => {
      while (cluster.nowMs < servedMs) {
        await cluster.sleep(THINK_MS_MAX * this.#random.nextFloat());
        const beganMs = cluster.nowMs;
        await kv.put(caller, this.#writes++);
        if (beganMs >= lostMs) servedMs = Math.min(servedMs, cluster.nowMs);
      }
    };
    const work = Promise.all(Array.from({ length: CALLERS }, (_, caller) => write(caller)));
    await cluster.sleep(LEAD_MS_MAX * this.#random.nextFloat());
    const { name } = await cluster.untilLed();
    lostMs = cluster.nowMs;
    cluster.simulation.countFault(`leader.${kind}`);
    const mend = LOSSES[kind]!(cluster, name);
    await work;
    mend();
    return Math.round(servedMs - lostMs);
  }

  #stallSoon(name: string): void {
    const { simulation } = this.#cluster;
    simulation.after(2 * STALL_EVERY_MS * this.#random.nextFloat(), () => {
      simulation.host(name).pause(STALL_MS_MAX * this.#random.nextFloat());
      this.#stallSoon(name);
    });
  }
}
