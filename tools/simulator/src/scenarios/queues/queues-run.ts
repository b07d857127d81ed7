/**
 * Adds an application to a `ClusterRun`. Each of its processes competes for leases, runs jobs and migrates, all at once.
 * The cluster's own clients add the jobs, and update the documents that are migrated.
 *
 * The processes that have lived through the faults must finish the work. New ones, or a new leader, would hide one that is stuck.
 */
import { type Environment, type Random, createRandom, pick, sleep } from "@kvs/env/internal";
import { type ReplicatedNodeOptions } from "@kvs/server";
import { connect } from "../cluster/client-host.ts";
import { type ClusterExtension, type Trouble } from "../cluster/cluster-extension.ts";
import { type ClusterFleet } from "../cluster/cluster-fleet.ts";
import { areClocksRight } from "../cluster/cluster-knobs.ts";
import { type RunDriver } from "../cluster/run-driver.ts";
import { untilAnswered } from "../cluster/until-answered.ts";
import { type Workload } from "../cluster/workload.ts";
import { REGIONS } from "../regions/regions-knobs.ts";
import { FencedWrites } from "./fenced-writes.ts";
import { Jobs } from "./jobs.ts";
import { MigratedDocuments } from "./migrated-documents.ts";
import { ProgramTrouble, type Role } from "./program-trouble.ts";
import { type Program } from "./program.ts";

const HOSTS = ["p1", "p2", "p3"];
/** The time for what the faults have left undone. */
const FINISH_MS = 90_000;
const LOOK_MS = 200;

export class QueuesRun implements ClusterExtension {
  readonly workloads: readonly Workload[];
  readonly movesVotes: boolean;
  /** A claim or an update that has found nothing may find something when it is sent again. */
  readonly refusals: readonly string[] = ["WRITE_OVERTAKEN"];
  readonly #regions: ClusterExtension | undefined;
  readonly #random: Random;
  readonly #ttlMs: number;
  readonly #writes = new FencedWrites();
  readonly #jobs = new Jobs(() => areClocksRight(this.#fleet.deps.knobs.plan));
  readonly #documents = new MigratedDocuments();
  /** The roles that have not ended, each with its host. */
  readonly #unfinished = new Set<string>();
  /** By host, the addresses with which its process has started. */
  readonly #addresses = new Map<string, readonly string[]>();
  #fleet!: ClusterFleet;
  #driver!: RunDriver;
  #trouble!: ProgramTrouble;

  /** @param regions The extension of a run in regions, which this one wraps. */
  constructor(seed: number, regions?: ClusterExtension) {
    this.#regions = regions;
    this.#random = createRandom(seed).split("queues");
    this.#ttlMs = regions === undefined ? pick(this.#random, [200, 200, 500, 1000]) : 1500;
    this.workloads = [this.#writes, this.#jobs, this.#documents, ...(regions?.workloads ?? [])];
    this.movesVotes = regions?.movesVotes ?? false;
  }

  get followers(): readonly string[] {
    return this.#regions?.followers ?? [];
  }

  begin(fleet: ClusterFleet, driver: RunDriver): void {
    const { simulation } = fleet.deps;
    this.#fleet = fleet;
    this.#driver = driver;
    this.#trouble = new ProgramTrouble(simulation, this.#random.split("trouble"), this.#ttlMs);
    this.#regions?.begin(fleet, driver);
    for (const name of HOSTS) {
      if (this.#regions) simulation.network.place(pick(this.#random, REGIONS), [name]);
      simulation.addHost(name);
    }
  }

  nodeOptions(
    name: string,
    environment: Environment,
    usual: ReplicatedNodeOptions,
  ): ReplicatedNodeOptions {
    return this.#regions?.nodeOptions(name, environment, usual) ?? usual;
  }

  async prepare(): Promise<void> {
    await this.#regions?.prepare?.();
  }

  startTroubles(): Trouble[] {
    for (const name of HOSTS)
      this.#fleet.host(name).start((environment) => this.#runProcess(name, environment));
    return [this.#trouble, ...(this.#regions?.startTroubles() ?? [])];
  }

  async quiesce(): Promise<void> {
    const { notes, knobs } = this.#fleet.deps;
    // If all nodes have moved, a process may have no way to find them.
    const current = this.#fleet.addressesOf(knobs.nodes);
    for (const [name, known] of this.#addresses)
      if (!known.some((address) => current.includes(address))) this.#fleet.host(name).restart();
    let left: readonly object[] = [];
    const isDrained = await this.#driver.perform(async (environment) => {
      await using database = await connect(this.#fleet, environment);
      do {
        await sleep(environment.clock, LOOK_MS);
        left = await untilAnswered(environment.clock, () =>
          this.#jobs.findLeft(database, { limit: 3 }),
        );
      } while (left.length > 0);
    }, FINISH_MS);
    if (!isDrained) notes.broke("a healed queue drains", `it still has ${JSON.stringify(left)}`);
    this.#jobs.closeWorkers();
    if (!(await this.#driver.until(() => this.#unfinished.size === 0, FINISH_MS)))
      notes.broke("healed programs come to an end", `not ${[...this.#unfinished].join(", ")}`);
  }

  async audit(): Promise<void> {
    await this.#regions?.audit();
  }

  async #runProcess(name: string, environment: Environment): Promise<void> {
    const fleet = this.#fleet;
    this.#addresses.set(name, fleet.addressesOf(fleet.deps.knobs.nodes));
    const connecting = connect(fleet, environment);
    const play = async (role: Role, run: (program: Program) => Promise<void>): Promise<void> => {
      const label = `the ${role} of ${name}`;
      this.#unfinished.add(label);
      await run({
        database: await connecting,
        clock: environment.clock,
        random: environment.random.split(role),
        notes: fleet.deps.notes,
        ttlMs: this.#ttlMs,
        isBusy: () => fleet.isBusy,
        mayFail: () => this.#trouble.mayHit(fleet.host(name), role),
      });
      this.#unfinished.delete(label);
    };
    await Promise.all([
      play("holder", (program) => this.#writes.compete(program)),
      play("worker", (program) => this.#jobs.work(program)),
      play("migrator", (program) => this.#documents.migrate(program)),
    ]);
    await (await connecting).close();
  }
}
