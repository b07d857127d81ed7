/**
 * Two clusters, and two programs with two embedded stores each, share transactions under the usual faults. Beside those, a list
 * has a blow for every party at every step of the protocol, and the run lasts until each has been dealt.
 *
 * across-books.ts says what the transactions must show. When the faults end:
 *
 * 1. The clusters resolve all that they have prepared, while no program runs.
 * 2. `resolveAcross` resolves the rest, and leaves no decision behind.
 */
import { connectWith } from "@kvs/client/internal";
import { type Environment, KvsError, isKvsError, pick, sleep } from "@kvs/env/internal";
import { type Database, type RequestType, resolveAcross } from "@kvs/protocol";
import { openDatabase } from "@kvs/query/engine";
import { NodeSource, ReplicatedNode, Server } from "@kvs/server";
import { Simulation, drawFaultPlan, startNemesis } from "@kvs/sim";
import { type SeedOptions, type SeedResult } from "../../scenario.ts";
import { verifyCopies } from "../cluster/verify-copies.ts";
import { withQuickDisk } from "../shared-folder.ts";
import { AcrossBooks, type Group, shuffled } from "./across-books.ts";
import { decisionCount, intercepted } from "./intercepted.ts";

const PROGRAMS = ["p1", "p2"];
const CALLERS = 2;
const CLUSTERS_GROUP = "clusters";
const STORE = { memoryBytes: 1 << 20, segmentBytes: 64 << 10 };
/** The nemesis stops after this time, so that the remaining blows find transactions to hit. */
const FAULTS_MS = 20_000;
const BLOWS_MS = 600_000;
const SETTLE_MS = 300_000;
/** Longer than a participant waits before it asks, and shorter than a transaction may be idle. */
const STALL_MS = 3000;
const IDLE_MS = 5000;

const STEPS = [
  "enlist",
  "recordDecision",
  "prepare",
  "commit",
  "applyDecision",
  "forgetDecision",
] as const;
/** A party dies before the request is sent, or after it was executed. `addressee` is the store that gets it. */
const HARMS = ["program", "addressee", "other cluster"].flatMap((victim) =>
  ["before", "after"].map((moment) => ({ victim, moment })),
);

interface Blow {
  readonly step: RequestType;
  readonly victim: string;
  readonly moment: string;
}

export class AcrossRun {
  readonly #simulation: Simulation;
  readonly #books = new AcrossBooks();
  readonly #clusters: Readonly<Record<string, readonly string[]>>;
  readonly #nodes = new Map<string, ReplicatedNode>();
  readonly #blows: Blow[];
  /** No blow is dealt before this time, so that the parties can recover. */
  #nextBlowMs = 0;

  constructor(seed: number, { onTrace }: SeedOptions) {
    this.#simulation = new Simulation({
      seed,
      knobs: { shortcutsOff: "drawn" },
      ...(onTrace && { onTrace }),
    });
    this.#clusters = { a: seed % 2 === 0 ? ["a1", "a2", "a3"] : ["a1"], b: ["b1"] };
    const blows: Blow[] = STEPS.flatMap((step) => HARMS.map((harm) => ({ step, ...harm })));
    for (const step of ["prepare", "commit", "applyDecision"] as const) {
      blows.push({ step, victim: "answer", moment: "after" });
      blows.push({ step, victim: "time", moment: "before" });
    }
    this.#blows = shuffled(this.#simulation.random.split("blows"), blows);
  }

  get #nowMs(): number {
    return this.#simulation.nowMicros / 1000;
  }

  async run(): Promise<SeedResult> {
    const simulation = this.#simulation;
    for (const name of Object.values(this.#clusters).flat())
      simulation.addHost(name, { main: (environment) => this.#serve(environment, name) });
    for (const name of PROGRAMS)
      simulation.addHost(name, { main: (environment) => this.#work(environment, name) });
    const plan = withQuickDisk(drawFaultPlan(simulation.random.split("plan")));
    const nemesis = startNemesis(simulation, plan);
    await simulation.run({ untilMs: FAULTS_MS });
    nemesis.heal();
    await simulation.run({ until: () => this.#blows.length === 0, untilMs: BLOWS_MS });
    this.#books.expect(this.#blows.length === 0, "without faults, transactions make no progress");
    await simulation.run({ untilMs: this.#nowMs + STALL_MS + 1000 });
    await this.#check();
    await this.#verify();
    const { hash, simulatedSeconds, faults, probes, buggifySites } = simulation.result();
    const fired = Object.entries(buggifySites).map(
      ([site, { firedCount }]) => [site, firedCount] as const,
    );
    return {
      violations: this.#books.violations,
      simulatedSeconds,
      operations: this.#books.doneCount,
      faults: new Map(Object.entries(faults)),
      probes: new Map(Object.entries(probes)),
      buggifySites: new Map(fired),
      hash,
    };
  }

  async #serve(environment: Environment, name: string): Promise<void> {
    const all = Object.values(this.#clusters);
    const own = all.find((names) => names.includes(name))!;
    const others = all.flat().filter((each) => !own.includes(each));
    const node = await ReplicatedNode.open(environment, {
      cluster: { nodeName: name, nodes: own.map((host) => ({ name: host, host, port: 5000 })) },
      store: { ...STORE, path: "data" },
      acrossPeers: others.map((host) => new NodeSource(environment, { address: `${host}:5000` })),
    });
    const served = { databases: node, clusterControl: node, peers: node, nodeId: name };
    const limits = { transactionTimeoutMsMax: IDLE_MS };
    await Server.start(environment, { ...served, host: name, insecure: true, limits });
    this.#nodes.set(name, node);
  }

  /** The clusters and the embedded stores of a program, by their names. */
  async #open(environment: Environment, program: string): Promise<Map<string, Database>> {
    const stores = new Map<string, Database>();
    for (const [name, nodes] of Object.entries(this.#clusters)) {
      const connect = (): Promise<Database> =>
        connectWith(environment, `kvs://${nodes.join()}/app`, { timeoutMs: IDLE_MS });
      stores.set(name, await untilDone(environment, connect));
    }
    for (const name of [`${program}-x`, `${program}-y`])
      stores.set(name, await openDatabase(environment, name, STORE));
    return stores;
  }

  /** A program. Half of its starts omit `resolveAcross`, and leave that to the transactions that are blocked. */
  async #work(environment: Environment, program: string): Promise<void> {
    const { clock, random } = environment;
    const opened = await this.#open(environment, program);
    if (random.chance(0.5)) await untilDone(environment, () => resolveAcross([...opened.values()]));
    const groupOf = (group: string, names: readonly string[]): Group => {
      const expose = (name: string): Database =>
        this.#exposed(environment, { group, program, name, db: opened.get(name)! });
      return { name: group, stores: new Map(names.map((name) => [name, expose(name)])) };
    };
    const names = [...opened.keys()];
    const groups = [
      groupOf(CLUSTERS_GROUP, names.slice(0, 2)),
      groupOf(`${program}-all`, names),
      groupOf(`${program}-embedded`, names.slice(2)),
    ];
    const call = async (): Promise<void> => {
      for (;;) {
        await this.#books.call(random, pick(random, groups)).catch((error: unknown) => {
          if (!isKvsError(error)) throw error;
          environment.hooks.probe(`across.${error.code}.${error.outcome}`);
        });
        await sleep(clock, random.below(800));
      }
    };
    await Promise.all(Array.from({ length: CALLERS }, call));
  }

  /** The database of a store, at whose requests the blows are dealt. */
  #exposed(
    { clock }: Environment,
    at: { group: string; program: string; name: string; db: Database },
  ): Database {
    const deal = async (step: RequestType, send: () => Promise<unknown>): Promise<unknown> => {
      const blow = this.#blows.at(-1);
      if (blow?.step !== step || this.#nowMs < this.#nextBlowMs) return send();
      // Only a cluster asks the home while its client stalls.
      if (blow.victim === "time" && at.group !== CLUSTERS_GROUP) return send();
      this.#blows.pop();
      this.#nextBlowMs = this.#nowMs + 300;
      this.#simulation.countFault(`across.${step}.${blow.victim}.${blow.moment}`);
      if (blow.victim === "time") return sleep(clock, STALL_MS).then(send);
      if (blow.moment === "after") await send();
      const host = this.#hostOf(blow.victim, at.program, at.name);
      if (host !== undefined) this.#simulation.after(0, () => this.#kill(host));
      if (host === at.program) return new Promise(() => {});
      if (blow.moment === "before") return sleep(clock, 1).then(send);
      throw new KvsError("CONNECTION_LOST", "the answer is lost", { outcome: "unknown" });
    };
    return STEPS.reduce((db, step) => intercepted(db, step, (send) => deal(step, send)), at.db);
  }

  /** An embedded store dies with its program. Of a cluster, the leader dies. */
  #hostOf(victim: string, program: string, addressee: string): string | undefined {
    if (victim === "answer") return undefined;
    const other = addressee === "a" ? "b" : "a";
    const nodes = this.#clusters[victim === "addressee" ? addressee : other];
    if (victim === "program" || nodes === undefined) return program;
    const leads = (name: string): boolean =>
      this.#simulation.host(name).isAlive && this.#nodes.get(name)?.isLeading === true;
    return nodes.find(leads) ?? nodes[0];
  }

  #kill(name: string): void {
    const host = this.#simulation.host(name);
    const random = this.#simulation.random.split(`kill-${this.#blows.length}`);
    if (!host.isAlive) return;
    if (random.chance(0.5)) host.crash();
    else host.kill();
    this.#simulation.after(random.below(1500), () => void (host.isAlive || host.restart()));
  }

  async #check(): Promise<void> {
    const books = this.#books;
    for (const name of PROGRAMS)
      if (this.#simulation.host(name).isAlive) this.#simulation.host(name).crash();
    const isResolved = await this.#runOn(PROGRAMS[0]!, async (stores, { clock }) => {
      for (const name of Object.keys(this.#clusters))
        while ((await stores.get(name)!.inDoubt()).length > 0) await sleep(clock, 200);
    });
    books.expect(isResolved, "a cluster stays in doubt, although it can reach the home");
    let hasEnded = true;
    for (const program of PROGRAMS) {
      const isLast = program === PROGRAMS.at(-1);
      hasEnded &&= await this.#runOn(program, async (stores, { clock }) => {
        const all = [...stores.values()];
        while ((await resolveAcross(all)).inDoubt.length > 0) await sleep(clock, 200);
        await sleep(clock, 1000); // a decision that is removed must not be needed any more
        for (const [name, db] of stores) {
          if (name in this.#clusters && !isLast) continue;
          books.expect(
            (await decisionCount(db)) === 0,
            `${name} keeps a decision that nobody needs`,
          );
          await books.read(name, db);
        }
      });
    }
    books.expect(hasEnded, "an embedded store stays in doubt, although it can reach the home");
    if (hasEnded) books.judge();
  }

  async #verify(): Promise<void> {
    const books = this.#books;
    const broke = (promise: string, facts: string): void =>
      books.expect(false, `${promise}: ${facts}`);
    const hasEnded = await this.#runOn(PROGRAMS[0]!, async (_stores, environment) => {
      for (const names of Object.values(this.#clusters))
        await verifyCopies(environment, { broke }, { addresses: names, names });
    });
    books.expect(hasEnded, "a verification does not end");
  }

  /** Runs a body in a new process of a program, and says whether it has ended. */
  async #runOn(
    program: string,
    body: (stores: Map<string, Database>, environment: Environment) => Promise<void>,
  ): Promise<boolean> {
    const host = this.#simulation.host(program);
    let isDone = false;
    host.restart(async (environment) => {
      await body(await this.#open(environment, program), environment);
      isDone = true;
    });
    await this.#simulation.run({ until: () => isDone, untilMs: this.#nowMs + SETTLE_MS });
    host.crash();
    return isDone;
  }
}

async function untilDone<T>({ clock }: Environment, attempt: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!isKvsError(error)) throw error;
    }
    await sleep(clock, 200);
  }
}
