/**
 * One seed: a `ClusterRun` in three regions that are 80 ms apart, with read replicas.
 *
 *   safety   whole regions are cut off, beside all other faults; readers in each region ask at every level of consistency
 *   audit    the replicas equal the voters; the voters are spread, and the leader is in the preferred region;
 *            a remote link carries each write once; the cluster serves without a region if its voters allow that
 */
import { createRandom, type Environment, pick, type Random, sleep } from "@kvs/env/internal";
import { CLUSTER_VERSION, type Database, type NodeLocation } from "@kvs/protocol";
import { type ReplicatedNode, type ReplicatedNodeOptions } from "@kvs/server";
import { type SeedOptions, type SeedResult } from "../../scenario.ts";
import { DiskSpace } from "../disk-space.ts";
import { connect } from "../cluster/client-host.ts";
import { type ClusterExtension, type Trouble } from "../cluster/cluster-extension.ts";
import { type ClusterFleet } from "../cluster/cluster-fleet.ts";
import { ClusterRun } from "../cluster/cluster-run.ts";
import { findDifference, rowsOf } from "../cluster/replica-rows.ts";
import { type RunDriver } from "../cluster/run-driver.ts";
import { untilAnswered } from "../cluster/until-answered.ts";
import { type Workload } from "../cluster/workload.ts";
import { drawReadOptions, JournalReads } from "../cluster/workloads/journal-reads.ts";
import { Journal } from "../cluster/workloads/journal.ts";
import { type Reading } from "../model/features/live.ts";
import { Model } from "../model/model.ts";
import { ReadReplicas } from "./read-replicas.ts";
import { startRegionCuts } from "./region-cuts.ts";
import {
  drawRegionsKnobs,
  FOUNDERS,
  LAYOUTS,
  locationsOf,
  PREFERRED_REGION,
  REGIONS,
  type RegionsKnobs,
} from "./regions-knobs.ts";

const JOURNAL_WEIGHT = 40;
const READ_PAUSE_MS_MAX = 300;
const JOIN_MS = 30_000;
/** A member must be steady for ten seconds, and twice as long after each setback, before it gets a vote or leadership. */
const PLACEMENT_MS = 200_000;
/** An election over remote links, and a client that finds its result. */
const FAILOVER_MS = 15_000;
const CATCH_UP_MS = 60_000;
/** A new leader may send entries twice, until each member has answered it. */
const PROBING_MS = 1000;
/** The writes whose traffic is counted, and what headers and heartbeats may add to them. */
const METERED = { writes: 10, bytes: 20_000, overhead: 1.3 } as const;

/**
 * @param overrides What a directed run sets, whatever the seed would draw.
 * @param extend Adds the parts of another scenario.
 */
export function runRegions(
  seed: number,
  options: SeedOptions,
  overrides: Partial<RegionsKnobs> = {},
  extend: (regions: ClusterExtension) => ClusterExtension = (regions) => regions,
): Promise<SeedResult> {
  const random = createRandom(seed).split("regions");
  const drawn = drawRegionsKnobs(random.split("knobs"));
  const knobs = { ...drawn, ...overrides };
  const nodes = LAYOUTS[knobs.layout].members.map((_, at) => `n${at + 1}`);
  const cluster = { ...drawn.cluster, ...overrides.cluster, nodes };
  return new ClusterRun(seed, options, cluster, extend(new RegionsRun(knobs, random))).run();
}

class RegionsRun implements ClusterExtension {
  readonly movesVotes = true;
  readonly #journal = new Journal(JOURNAL_WEIGHT);
  readonly workloads: readonly Workload[] = [this.#journal];
  readonly #knobs: RegionsKnobs;
  readonly #random: Random;
  readonly #locations: ReadonlyMap<string, Required<NodeLocation>>;
  #fleet!: ClusterFleet;
  #driver!: RunDriver;
  #reads!: JournalReads;
  #replicas!: ReadReplicas;
  readonly #tokens = new Map<string, string>();
  #haveJoined = false;

  constructor(knobs: RegionsKnobs, random: Random) {
    this.#knobs = knobs;
    this.#random = random;
    this.#locations = locationsOf(LAYOUTS[knobs.layout]);
  }

  get followers(): readonly string[] {
    return this.#replicas.names;
  }

  begin(fleet: ClusterFleet, driver: RunDriver): void {
    const { simulation, notes, history, knobs } = fleet.deps;
    this.#fleet = fleet;
    this.#driver = driver;
    this.#reads = new JournalReads(this.#journal, history, notes);
    for (const [name, { region }] of this.#locations) simulation.network.place(region, [name]);
    for (const name of knobs.clientHosts)
      simulation.network.place(pick(this.#random, REGIONS), [name]);
    const region = pick(this.#random, REGIONS);
    simulation.network.place(region, ["reader"]);
    simulation.addHost("reader", {
      main: async (environment) => {
        const database = await connect(fleet, environment, { region, spreadReads: true });
        await this.#keepReading("a client", environment, database);
      },
    });
    const names = [...this.#locations.keys()].filter((name) => !knobs.nodes.includes(name));
    this.#replicas = new ReadReplicas(names, {
      fleet,
      locations: this.#locations,
      tailBytes: this.#knobs.tailBytes,
      read: (environment, database) => {
        if (knobs.focus === "live") void this.#keepFollowing(environment, database);
        return this.#keepReading("a replica", environment, database);
      },
    });
    this.#probe(`layout-${this.#knobs.layout}`);
  }

  nodeOptions(
    name: string,
    environment: Environment,
    usual: ReplicatedNodeOptions,
  ): ReplicatedNodeOptions {
    const founders = usual.cluster.nodes.slice(0, FOUNDERS);
    const isFounder = founders.some((each) => each.name === name);
    const nodes = isFounder ? founders : usual.cluster.nodes.filter((each) => each.name === name);
    const address = `${name}:${this.#fleet.portOf(name)}`;
    const join: ReplicatedNodeOptions["join"] = {
      seeds: founders.map(({ host, port }) => `${host}:${port}`),
      ask: async (attempt, newestFormat) => {
        await using database = await connect(this.#fleet, environment);
        const { token } = await untilAnswered(environment.clock, () =>
          database.cluster().addNode({ name }),
        );
        return await database
          .cluster()
          .joinCluster({ token, name, address, attempt, newestFormat, version: CLUSTER_VERSION });
      },
    };
    return {
      ...usual,
      cluster: { nodeName: name, nodes },
      join: isFounder || this.#haveJoined ? undefined : join,
      location: this.#locations.get(name)!,
    };
  }

  async prepare(): Promise<void> {
    const { notes, knobs } = this.#fleet.deps;
    const haveJoined = (): boolean =>
      this.#leader?.status().members.filter(({ hasJoined }) => hasJoined).length ===
      knobs.nodes.length;
    this.#haveJoined = await this.#driver.poll(haveJoined, JOIN_MS);
    if (!this.#haveJoined) notes.broke("nodes join over remote links", `not within ${JOIN_MS} ms`);
    await this.#driver.perform(async (environment) => {
      await using database = await connect(this.#fleet, environment);
      for (const name of this.#replicas.names) {
        const { token } = await untilAnswered(environment.clock, () =>
          database.cluster().addNode({}),
        );
        this.#tokens.set(name, token);
      }
    }, JOIN_MS);
    if (this.#knobs.startsReplicasLate) return;
    for (const [name, token] of this.#tokens) this.#replicas.tokens.set(name, token);
    await this.#driver.poll(
      () =>
        this.#replicas.names.every((name) => (this.#replicas.get(name)?.replica.version ?? 0) > 0),
      JOIN_MS,
    );
  }

  startTroubles(): Trouble[] {
    const { simulation, knobs } = this.#fleet.deps;
    for (const [name, token] of this.#tokens) {
      simulation.after(this.#random.below(knobs.safetyMs), () =>
        this.#replicas.tokens.set(name, token),
      );
    }
    const small = knobs.diskBytes === undefined ? [] : this.#replicas.names;
    const disks = small.map(
      (name) => new DiskSpace(simulation, simulation.host(name), this.#random.split(name)),
    );
    const cuts = { regions: REGIONS, forMsMax: this.#knobs.cutMsMax };
    return [startRegionCuts(simulation, this.#random.split("cuts"), cuts), ...disks];
  }

  async audit(): Promise<void> {
    this.#reads.requirePrefixes();
    const phases = [
      () => this.#requirePlacement(),
      () => this.#requireEqualReplicas(),
      () => this.#meterLinks(),
      () => this.#loseRegion(),
      () => this.#catchUp(),
    ];
    for (const name of [...this.#fleet.deps.knobs.clientHosts, "reader"])
      this.#fleet.host(name).kill();
    for (const phase of phases) if (!this.#driver.isBroken) await phase();
  }

  async #keepReading(
    reader: string,
    environment: Environment,
    database: Pick<Database, "kv">,
  ): Promise<void> {
    const random = environment.random.split("reads");
    while (this.#fleet.isBusy) {
      await sleep(environment.clock, random.below(READ_PAUSE_MS_MAX));
      const options = drawReadOptions(random);
      try {
        await this.#reads.read(reader, database, options);
        this.#probe(`${options.consistency}-read-of-${reader.replaceAll(" ", "-")}`);
      } catch (error) {
        this.#fleet.deps.notes.refused(error);
      }
    }
  }

  /** Follows live queries on a replica. The cluster is not idle before the last has arrived at the final state. */
  async #keepFollowing(environment: Environment, database: Reading["database"]): Promise<void> {
    const { steps, deps } = this.#fleet;
    const model = deps.workloads.find((workload) => workload instanceof Model)!;
    const random = environment.random.split("live");
    const reading = { environment, database, notes: deps.notes, random };
    steps.add(reading);
    while (this.#fleet.isBusy) {
      await model.follow(reading).then(
        () => this.#probe("followed-on-a-replica"),
        (error: unknown) => deps.notes.refused(error),
      );
      await sleep(environment.clock, random.below(READ_PAUSE_MS_MAX));
    }
    steps.delete(reading);
  }

  get #leader(): ReplicatedNode | undefined {
    return [...this.#fleet.nodes.values()].find(({ isLeading }) => isLeading);
  }

  /** The regions of the voters and of the leader. */
  #placement(): string {
    const leader = this.#leader;
    if (leader === undefined || leader.raft.configuration.outgoing.length > 0) return "none";
    const voters = leader.status().members.filter(({ role }) => role === "voter");
    const regions = voters.map(({ name }) => this.#locations.get(name)!.region);
    return `${regions.toSorted().join()}, led from ${this.#locations.get(leader.name)!.region}`;
  }

  async #requirePlacement(): Promise<void> {
    const wanted = `${LAYOUTS[this.#knobs.layout].voters}, led from ${PREFERRED_REGION}`;
    if (this.#placement() !== wanted) this.#probe("placement-awaited");
    if (await this.#driver.poll(() => this.#placement() === wanted, PLACEMENT_MS)) return;
    this.#fleet.deps.notes.broke(
      "voters and leader find their regions",
      `${this.#placement()}, not ${wanted}`,
    );
  }

  /** Waits until the leader lists every replica, and each has the leader's newest commit. */
  async #catchUp(): Promise<void> {
    const { names } = this.#replicas;
    const versions = (): (number | undefined)[] =>
      names.map((name) => this.#replicas.get(name)?.replica.version);
    const hasCaughtUp = (): boolean =>
      this.#leader?.status().replicas?.length === names.length &&
      versions().every((version) => version === this.#leader?.store.publishedTs);
    if (await this.#driver.poll(hasCaughtUp, CATCH_UP_MS)) return;
    const listed = JSON.stringify(this.#leader?.status().replicas);
    const states = JSON.stringify(names.map((name) => this.#replicas.get(name)?.followerStatus()));
    this.#fleet.deps.notes.broke(
      "healed replicas catch up",
      `to ${this.#leader?.store.publishedTs}: ${states}; listed are ${listed}`,
    );
  }

  async #requireEqualReplicas(): Promise<void> {
    const { notes } = this.#fleet.deps;
    await this.#catchUp();
    if (this.#driver.isBroken) return;
    const { store: model } = this.#leader!;
    const version = model.publishedTs;
    const differences: string[] = [];
    await this.#driver.perform(async () => {
      const rows = await rowsOf(model);
      for (const name of this.#replicas.names) {
        const { store, statePath } = this.#replicas.get(name)!;
        const difference = findDifference(rows, await rowsOf(store));
        if (difference !== undefined) differences.push(`${name} differs in ${difference}`);
        for (const { message } of await store.check()) notes.broke("stores are sound", message);
        if (!/-1$|^data$/.test(statePath)) this.#probe("replica-copied-again");
      }
    }, CATCH_UP_MS);
    if (model.publishedTs !== version) return this.#requireEqualReplicas(); // the list of replicas has changed meanwhile
    for (const difference of differences) notes.broke("replicas equal the voters", difference);
  }

  /** Each member in a remote region gets every write. The replicas there add nothing, or one stream if there is no member. */
  async #meterLinks(): Promise<void> {
    const { simulation, notes, knobs } = this.#fleet.deps;
    const remote = REGIONS.filter((region) => region !== PREFERRED_REGION);
    const bytesInto = (region: string): number =>
      REGIONS.filter((from) => from !== region).reduce(
        (sum, from) => sum + simulation.network.bytesSentBetweenRegions(from, region),
        0,
      );
    await this.#driver.forMs(PROBING_MS);
    const before = remote.map(bytesInto);
    await this.#driver.perform(async (environment) => {
      await using database = await connect(this.#fleet, environment);
      const value = "x".repeat(METERED.bytes);
      await Promise.all(
        Array.from({ length: METERED.writes }, (_, at) => database.kv.put(`metered-${at}`, value)),
      );
    }, CATCH_UP_MS);
    await this.#catchUp();
    for (const [at, region] of remote.entries()) {
      const members = knobs.nodes.filter(
        (name) => this.#locations.get(name)!.region === region,
      ).length;
      const copies = (bytesInto(region) - before[at]!) / (METERED.writes * METERED.bytes);
      if (copies > Math.max(1, members) * METERED.overhead) {
        notes.broke(
          "a remote link carries each write once",
          `${copies.toFixed(1)} times into ${region}, with ${members} members`,
        );
      }
    }
    const { replicas = [] } = this.#leader?.status() ?? {};
    if (replicas.some(({ source }) => this.#replicas.names.includes(source)))
      this.#probe("fed-by-relay");
  }

  /** A client outside the region that is cut off writes, if the other regions have a majority of the voters. */
  async #loseRegion(): Promise<void> {
    const { simulation, notes } = this.#fleet.deps;
    const voters = LAYOUTS[this.#knobs.layout].voters.split(",");
    const lost = pick(
      this.#random,
      REGIONS.filter((region) => voters.filter((each) => each === region).length < 2),
    );
    simulation.network.place(
      pick(
        this.#random,
        REGIONS.filter((region) => region !== lost),
      ),
      ["auditor"],
    );
    const cut = simulation.network.cutRegion(lost);
    const isServed = await this.#driver.perform(async (environment) => {
      const database = await connect(this.#fleet, environment);
      await untilAnswered(environment.clock, () => database.kv.put("alive", lost));
    }, FAILOVER_MS);
    cut.heal();
    if (isServed) this.#probe(`served-without-${lost}`);
    else notes.broke("the cluster survives a region", `nobody is served without ${lost}`);
  }

  #probe(state: string): void {
    this.#fleet.deps.simulation.hooks.probe(`regions.${state}`);
  }
}
