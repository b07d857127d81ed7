/**
 * One seed: a primary and a standby that are 80 ms apart, with clients that know both, through one to three switches.
 *
 *   faults   anything may break; at a drawn moment operators promote the standby, and repeat that until it succeeds
 *   settle   all is healed, and clients rest; diverged commits are exported and discarded; both sites become equal
 *
 * 1. Without a forced promotion, the two sites are one linearizable database with strictly serializable transactions, and no
 *    node diverges. So nothing acknowledged is lost, and no two primaries take writes.
 * 2. With one, every acknowledged write is in the new primary or in the export, and no write is in both.
 * 3. Every read, on whichever node, sees a prefix of a primary's history.
 * 4. A backup target that both sites name ends with the new primary's data.
 * 5. After a blackout, a majority of the standby is promoted without the primary, whatever its positions and however long its
 *    copies take.
 */
import { connectWith } from "@kvs/client/internal";
import {
  createRandom,
  type Environment,
  pick,
  type Random,
  shuffle,
  sleep,
} from "@kvs/env/internal";
import { type StandbyStatus } from "@kvs/protocol";
import { ReplicatedNode } from "@kvs/server";
import { type LogEnd, StoppedCommits } from "@kvs/server/backup/internal";
import { QUIET_LINK, Simulation, startNemesis } from "@kvs/sim/internal";
import { type SeedOptions, type SeedResult, fileSystemOf } from "../../scenario.ts";
import { FaultyTarget } from "../backup/faulty-target.ts";
import { Restorer } from "../backup/restorer.ts";
import { connect, runClientHost } from "../cluster/client-host.ts";
import { ClusterClient } from "../cluster/cluster-client.ts";
import { type Trouble } from "../cluster/cluster-extension.ts";
import { ClusterFleet } from "../cluster/cluster-fleet.ts";
import { ClusterHistory } from "../cluster/cluster-history.ts";
import { areClocksRight, drawClusterKnobs } from "../cluster/cluster-knobs.ts";
import { ClusterNotes, isNodeFileFault } from "../cluster/cluster-notes.ts";
import { DATABASE } from "../cluster/node-process.ts";
import { findDifference, rowsOf } from "../cluster/replica-rows.ts";
import { RunDriver } from "../cluster/run-driver.ts";
import { drawReadOptions, JournalReads } from "../cluster/workloads/journal-reads.ts";
import { Journal, receiptOf } from "../cluster/workloads/journal.ts";
import { createWorkloads } from "../cluster/workloads/workloads.ts";
import { RaftJudge } from "../raft/raft-judge.ts";
import { startRegionCuts } from "../regions/region-cuts.ts";
import { Operator } from "./operator.ts";
import { BLACKOUT_FAULT, hostsOf, Sites } from "./sites.ts";
import {
  type Blackout,
  drawStandbyKnobs,
  otherThan,
  type Site,
  SITES,
  type StandbyKnobs,
  type Switch,
} from "./standby-knobs.ts";

const JOURNAL_WEIGHT = 40;
const BLOWS_PER_SWITCH = 4;
const CUT_MS_MAX = 3000;
/** The primary takes writes that the standby never gets for up to this long before the command. */
const DISASTER_MS_MAX = 1500;
const STAGGER_MS_MAX = 10_000;
const READ_PAUSE_MS_MAX = 400;
/** Each step of a healed system ends within this time. */
const STEP_MS = 90_000;

export class StandbyRun {
  readonly #options: SeedOptions;
  readonly #knobs: StandbyKnobs;
  readonly #random: Random;
  readonly #simulation: Simulation;
  readonly #notes: ClusterNotes;
  readonly #fleet: ClusterFleet;
  readonly #driver: RunDriver;
  readonly #sites: Sites;
  readonly #target: FaultyTarget | undefined;
  readonly #journal = new Journal(JOURNAL_WEIGHT);
  readonly #reads: JournalReads;
  readonly #forces: boolean;
  #primary: Site = "a";
  #commands = 0;
  #operatorHosts = 0;

  /** @param overrides What a directed run sets, whatever the seed would draw. */
  constructor(seed: number, options: SeedOptions, overrides: Partial<StandbyKnobs> = {}) {
    const random = createRandom(seed).split("standby");
    const drawn = drawStandbyKnobs(random.split("knobs"));
    const knobs = { ...drawn, ...overrides, cluster: { ...drawn.cluster, ...overrides.cluster } };
    const { onTrace } = options;
    const simulation = new Simulation({
      seed,
      knobs: {
        shortcutsOff: "drawn",
        giveUpMs: 3000,
        traceLevel: onTrace === undefined ? "error" : "info",
        storage: fileSystemOf(seed),
      },
      onHostFailure: (host, error) => this.#fleet.onFailure(host, error),
      ...(onTrace && { onTrace }),
    });
    const notes = new ClusterNotes(
      simulation,
      // The first kind is a response that was lost across a promotion.
      (error) =>
        (error.code === "SESSION_EXPIRED" && error.outcome !== "none") || isNodeFileFault(error),
    );
    const history = new ClusterHistory(() => simulation.nowMicros);
    const judges: RaftJudge[] = [];
    const nodes = SITES.flatMap((site) => hostsOf(knobs, site));
    this.#options = options;
    this.#knobs = knobs;
    this.#random = random;
    this.#simulation = simulation;
    this.#notes = notes;
    this.#forces = knobs.switches.some(({ kind }) => kind === "forced");
    // Only the journal can account for writes that a forced promotion leaves behind.
    const workloads = [...(this.#forces ? [] : createWorkloads()), this.#journal];
    this.#fleet = new ClusterFleet({
      knobs: { ...drawClusterKnobs(random.split("cluster")), ...knobs.cluster, nodes },
      simulation,
      judge: new RaftJudge(() => undefined),
      notes,
      history,
      workloads,
      observer: undefined,
      extension: undefined,
    });
    this.#driver = new RunDriver(simulation, notes, judges);
    this.#reads = new JournalReads(this.#journal, history, notes);
    this.#target =
      knobs.target && new FaultyTarget(simulation, knobs.target, random.split("target"));
    this.#sites = new Sites({
      knobs,
      fleet: this.#fleet,
      random: random.split("sites"),
      target: this.#target,
      judges,
    });
  }

  async run(): Promise<SeedResult> {
    const phases = [
      () => this.#found(),
      ...this.#knobs.switches.flatMap((each) => [
        () => this.#switchRoles(each),
        () => this.#settle(each),
      ]),
      () => this.#audit(),
      () => this.#auditTarget(),
      () => this.#verify(),
    ];
    for (const phase of phases) if (!this.#driver.isBroken) await phase();
    return this.#driver.result(this.#fleet.deps.history, this.#options);
  }

  /** Founds site `a`, restarts it with the flag, and starts the clients. The standby may have no data yet. */
  async #found(): Promise<void> {
    const { network } = this.#simulation;
    const sites = this.#sites;
    const hosts = sites.hosts("a");
    await this.#waitFor("a cluster is founded", () =>
      hosts.every((name) =>
        sites
          .node(name)
          ?.status()
          .members.every(({ hasJoined }) => hasJoined),
      ),
    );
    sites.isFounded = true;
    for (const name of hosts) sites.restart(name);
    for (const [at, name] of this.#fleet.deps.knobs.clientHosts.entries()) {
      network.place(SITES[at % SITES.length]!, [name]);
      this.#simulation.addHost(name, {
        main: (environment) => runClientHost(this.#fleet, environment),
      });
    }
    this.#simulation.addHost("reader", { main: (environment) => this.#keepReading(environment) });
    const needsData = this.#knobs.switches[0]?.blackout !== undefined;
    if (this.#random.chance(0.8) || needsData)
      await this.#waitFor("the standby follows", () => this.#follows("b"));
  }

  /** Connects to one node after the other, and reads with the default options or with drawn ones. */
  async #keepReading(environment: Environment): Promise<void> {
    const { clock, random } = environment;
    // An old primary that has not seen the fork yet answers from its own data. The follower of a target goes by the wall clock.
    const knowsStaleness =
      !this.#forces && (this.#target === undefined || areClocksRight(this.#fleet.deps.knobs.plan));
    for (;;) {
      await sleep(clock, random.below(READ_PAUSE_MS_MAX));
      if (!this.#fleet.isBusy) continue;
      const name = pick(random, this.#fleet.deps.knobs.nodes);
      const usual = knowsStaleness ? {} : ({ consistency: "local" } as const);
      const options = knowsStaleness && random.chance(0.7) ? drawReadOptions(random) : usual;
      const role = this.#sites.status(name)?.role;
      try {
        const url = `kvs://${name}:${this.#fleet.portOf(name)}/${DATABASE}`;
        await using database = await connectWith(environment, url, {
          timeoutMs: 1000,
          connectTimeoutMs: 500,
        });
        await this.#reads.read(name, database, options);
        if (role === "standby") this.#probe("read-on-standby");
      } catch (error) {
        this.#notes.refused(error);
      }
    }
  }

  async #switchRoles(order: Switch): Promise<void> {
    const { plan, nodes, clientHosts } = this.#fleet.deps.knobs;
    const simulation = this.#simulation;
    const troubles: Trouble[] = [
      startNemesis(simulation, plan, { hosts: [...nodes, ...clientHosts] }),
      ...(this.#target === undefined ? [] : [this.#target.startTroubles()]),
      ...(this.#knobs.cutsLinks
        ? [startRegionCuts(simulation, this.#random, { regions: SITES, forMsMax: CUT_MS_MAX })]
        : []),
    ];
    this.#fleet.isBusy = true;
    this.#sites.blows = BLOWS_PER_SWITCH;
    await this.#driver.forMs(order.afterMs);
    await (order.blackout ? this.#blackOut(order.blackout) : this.#strikePrimary(order));
    this.#giveCommands(order);
    await this.#driver.forMs(order.faultsMs);
    for (const trouble of troubles) trouble.stop();
    simulation.network.configure(QUIET_LINK);
    if (order.blackout !== undefined) await this.#promoteInTheDark(order.blackout);
    const dark = [...this.#sites.dark];
    this.#sites.dark.clear();
    simulation.heal();
    for (const name of dark) this.#sites.restart(name);
    await this.#waitFor("a promotion can be finished", () => this.#commands === 0);
    await this.#driver.forMs(this.#random.below(2000));
  }

  async #blackOut({ copyMs, losesMinority }: Blackout): Promise<void> {
    const sites = this.#sites;
    const standby = sites.hosts(otherThan(this.#primary));
    this.#simulation.countFault(BLACKOUT_FAULT);
    for (const name of shuffle(this.#random, standby)) {
      const version = sites.status(name)?.version ?? 0;
      this.#cutPower(name);
      // The other nodes may need seconds to turn to another source, and have no later commit before.
      const isAhead = (each: string): boolean =>
        sites.dark.has(each) || (sites.status(each)?.version ?? 0) > version;
      await this.#driver.poll(() => standby.every(isAhead), STAGGER_MS_MAX);
      await this.#driver.forMs(this.#random.below(DISASTER_MS_MAX));
    }
    for (const name of sites.hosts(this.#primary)) this.#cutPower(name);
    sites.copyMs = copyMs;
    const lost = losesMinority ? Math.floor((standby.length - 1) / 2) : 0;
    for (const name of shuffle(this.#random, standby).slice(lost)) {
      sites.dark.delete(name);
      sites.restart(name);
    }
  }

  /** Rule 5. Each process that dies at a step may cost one copy more. */
  async #promoteInTheDark({ copyMs }: Blackout): Promise<void> {
    const sites = this.#sites;
    const standby = sites.hosts(otherThan(this.#primary));
    let isDiscarding = false;
    this.#simulation.heal();
    await this.#waitFor(
      "a majority of the standby can be promoted",
      () => {
        // A node may have followed a backup target beyond a fork that the lost node may have accepted.
        const name = standby.find((each) => sites.status(each)?.state === "diverged");
        if (name !== undefined && this.#target !== undefined && !isDiscarding) {
          isDiscarding = true;
          this.#command(async (operator) => {
            await operator.discard(name);
            isDiscarding = false;
          });
        }
        return this.#commands === 0;
      },
      STEP_MS + (BLOWS_PER_SWITCH + 1) * copyMs,
    );
    sites.copyMs = 0;
    if (!this.#driver.isBroken) this.#probe("promoted-after-blackout");
  }

  #cutPower(name: string): void {
    this.#sites.dark.add(name);
    this.#fleet.host(name).crash();
  }

  async #strikePrimary({ disaster }: Switch): Promise<void> {
    if (disaster === "none") return;
    const { network } = this.#simulation;
    const [ahead, ...others] = shuffle(this.#random, this.#sites.hosts(otherThan(this.#primary)));
    if (disaster === "split" && others.length > 0)
      network.partition([[...this.#sites.hosts(this.#primary), ahead!], others]);
    else network.cutRegion(this.#primary);
    await this.#driver.forMs(this.#random.below(DISASTER_MS_MAX));
    if (disaster === "power")
      for (const name of this.#sites.hosts(this.#primary)) this.#cutPower(name);
  }

  #giveCommands({ kind, operators }: Switch): void {
    const [primary, standby] = [this.#primary, otherThan(this.#primary)].map((site) =>
      this.#sites.hosts(site),
    );
    const fenced = this.#target !== undefined && kind !== "forced" ? primary : undefined;
    let isPromoted = false;
    for (let left = operators; left > 0; left--) {
      this.#command(async (operator) => {
        await operator.promote(standby!, kind === "forced", fenced);
        isPromoted = true;
      });
    }
    if (kind === "contested")
      this.#command((operator) => operator.callOff(primary!, () => isPromoted));
  }

  /** Runs a command on a host of its own, which no fault reaches. */
  #command(body: (operator: Operator) => Promise<void>): void {
    this.#commands++;
    this.#simulation.addHost(`operator${++this.#operatorHosts}`, {
      main: async (environment) => {
        await sleep(environment.clock, environment.random.below(100));
        await body(new Operator(this.#fleet, environment));
        this.#commands--;
      },
    });
  }

  async #settle({ kind }: Switch): Promise<void> {
    const { nodes } = this.#fleet.deps.knobs;
    const sites = this.#sites;
    const diverged = (): string[] =>
      nodes.filter((name) => sites.status(name)?.state === "diverged");
    this.#fleet.isBusy = false;
    await this.#waitFor("whoever waits is answered", () => this.#fleet.isIdle);
    await this.#waitFor("one site is the primary, and the other knows it", () => {
      // After a failed sync of its directory, only a restart lets a node save its role. Its status asks for that.
      for (const name of nodes)
        if (sites.status(name)?.cause?.includes("cannot save its role")) sites.restart(name);
      return this.#hasOnePrimary();
    });
    if (diverged().length > 0 && kind !== "forced")
      this.#notes.broke("a planned switch leaves nothing behind", this.#describe());
    if (this.#driver.isBroken) return;
    const old = sites.hosts(otherThan(this.#primary));
    const forkTs = old
      .map((name) => sites.status(name)!)
      .find(({ role, state }) => role === "fenced" && state === "diverged")?.forkVersion;
    if (forkTs !== undefined) await this.#export(old, forkTs);
    if (diverged().some((name) => !old.includes(name))) this.#probe("standby-node-beyond-fork");
    await this.#waitFor("both sites come to the same state", () => {
      const [name] = shuffle(this.#random, diverged());
      if (name !== undefined && this.#commands === 0)
        this.#command((operator) => operator.discard(name));
      return this.#commands === 0 && this.#areEqual();
    });
    sites.blows = 0;
    await this.#waitFor("both sites stay in the same state", () => this.#areEqual());
    if (!this.#driver.isBroken) await this.#auditJournal();
  }

  /** Notes which site that is. */
  #hasOnePrimary(): boolean {
    const primary = SITES.find((site) => {
      const [own, other] = [this.#statusesOf(site), this.#statusesOf(otherThan(site))];
      return (
        this.#sites.hosts(site).some((name) => this.#sites.node(name)?.isLeading) &&
        own.every((each) => each?.state === "active" || each?.state === "diverged") &&
        other.every((each) => each?.state === "following" || each?.state === "diverged")
      );
    });
    this.#primary = primary ?? this.#primary;
    return primary !== undefined;
  }

  #follows(site: Site): boolean {
    return this.#statusesOf(site).every((each) => each?.state === "following");
  }

  #areEqual(): boolean {
    const all = SITES.flatMap((site) => this.#statusesOf(site));
    const isSettled = all.every(
      (each) => each?.version === all[0]?.version && each?.state !== "diverged",
    );
    return isSettled && this.#hasOnePrimary();
  }

  #statusesOf(site: Site): (StandbyStatus | undefined)[] {
    return this.#sites.hosts(site).map((name) => this.#sites.status(name));
  }

  /** Stops the old primary, and exports from the node with the newest log, as the manual says. */
  async #export(hosts: readonly string[], forkTs: number): Promise<void> {
    const exports: { readonly end: LogEnd; readonly receipts: Map<number, number> }[] = [];
    const { blows } = this.#sites;
    this.#sites.blows = 0;
    await this.#waitFor("the old primary is up", () =>
      hosts.every((name) => this.#sites.node(name) !== undefined),
    );
    for (const name of hosts) {
      if (this.#random.chance(0.5)) this.#fleet.host(name).crash();
      this.#fleet.host(name).restart(async (environment) => {
        await using stopped = await StoppedCommits.open(environment, this.#sites.store);
        const { changes, rowsUpTo } = await stopped.after(forkTs);
        const receipts = new Map<number, number>();
        for await (const change of changes) {
          const number = "key" in change ? receiptOf(change.key) : undefined;
          if (number !== undefined) receipts.set(number, change.version);
        }
        this.#probe(rowsUpTo === undefined ? "exported-from-log" : "exported-from-rows");
        exports.push({ end: stopped.logEnd!, receipts });
      });
    }
    await this.#waitFor("an export ends", () => exports.length === hosts.length);
    const [newest] = exports.toSorted(
      ({ end: one }, { end: other }) =>
        other.lastTerm - one.lastTerm || other.lastIndex - one.lastIndex,
    );
    if (newest !== undefined) this.#journal.diverge(forkTs, newest.receipts);
    if ((newest?.receipts.size ?? 0) > 0) this.#probe("writes-exported");
    for (const name of hosts) this.#sites.restart(name);
    this.#sites.blows = blows;
  }

  async #auditJournal(): Promise<void> {
    const isDone = await this.#driver.perform(async (environment) => {
      await using database = await connect(this.#fleet, environment);
      for (const problem of await this.#journal.audit({ database }))
        this.#notes.broke("all is there", problem);
    }, STEP_MS);
    if (!isDone) this.#notes.broke("the new primary answers", this.#describe());
  }

  async #audit(): Promise<void> {
    const { history, knobs, notes, workloads } = this.#fleet.deps;
    const isDone = await this.#driver.perform(async (environment) => {
      await using database = await connect(this.#fleet, environment);
      const client = new ClusterClient({
        environment,
        database,
        history,
        notes,
        knobs,
        random: environment.random,
      });
      await this.#journal.step(client);
      for (const workload of workloads) {
        for (const problem of await workload.audit(client)) notes.broke("all is there", problem);
      }
    }, STEP_MS);
    if (!isDone) notes.broke("the new primary answers", this.#describe());
    await this.#waitFor("the standby gets the last writes", () => this.#areEqual());
    if (this.#driver.isBroken) return;
    this.#reads.requirePrefixes();
    await this.#driver.perform(async () => {
      const stores = knobs.nodes.map((name) => this.#sites.node(name)!.store);
      const [first, ...others] = await Promise.all(stores.map((store) => rowsOf(store)));
      for (const [at, rows] of others.entries()) {
        const difference = findDifference(first!, rows);
        if (difference !== undefined)
          notes.broke("all nodes are equal", `${knobs.nodes[at + 1]} is not in ${difference}`);
      }
      for (const store of stores)
        for (const { message } of await store.check()) notes.broke("stores are sound", message);
    }, STEP_MS);
  }

  async #auditTarget(): Promise<void> {
    const [target, sites, notes] = [this.#target, this.#sites, this.#notes];
    if (target === undefined) return;
    await this.#waitFor("the new primary continues the backups", () =>
      sites.hosts(this.#primary).some((name) => {
        const node = sites.node(name);
        const status = node instanceof ReplicatedNode ? node.backupStatus() : undefined;
        return status?.state === "ok" && status.archivedVersion === node?.store.publishedTs;
      }),
    );
    const keyProvider = sites.store.encryption?.provider;
    const restorer = new Restorer({
      simulation: this.#simulation,
      notes,
      random: this.#random,
      keyProvider,
    });
    restorer.add({
      open: (environment) => target.openReader(environment),
      drawMoment: () => undefined,
      interruptions: 0,
      done: (result) => {
        const problem =
          result.type === "refused"
            ? result.error.message
            : this.#journal.differenceAt(Infinity, result.contents);
        if (problem === undefined) this.#probe("restored-after-promotion");
        else notes.broke("the newest backup is the new primary's", problem);
      },
    });
    await this.#waitFor("a restore ends", () => restorer.isIdle);
  }

  async #verify(): Promise<void> {
    const hosts = this.#sites.hosts(this.#primary);
    const addresses = this.#fleet.addressesOf(hosts);
    await this.#driver.verify({ addresses, names: this.#fleet.deps.knobs.nodes });
  }

  async #waitFor(promise: string, isReached: () => boolean, withinMs = STEP_MS): Promise<void> {
    if (!(await this.#driver.poll(isReached, withinMs)))
      this.#notes.broke(promise, this.#describe());
  }

  #describe(): string {
    const describe = (name: string): string => {
      const { role = "down", state, version, history = [], cause } = this.#sites.status(name) ?? {};
      return [name, role, state, version, `timeline ${history.length}`, cause].join(" ").trim();
    };
    return this.#fleet.deps.knobs.nodes.map(describe).join("; ");
  }

  #probe(state: string): void {
    this.#simulation.hooks.probe(`standby.${state}`);
  }
}
