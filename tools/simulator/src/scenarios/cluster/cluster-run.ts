/**
 * One seed: a cluster of real servers, with real clients, through these phases.
 *
 *   warm-up   everybody meets in peace
 *   stress    in some seeds, syncs are slow or leaders pause: a long transaction commits, also after a crash
 *   safety    anything may be down or broken; nothing wrong may happen
 *   liveness  a majority is healed, the rest stays dead or cut off: clients are served in time
 *   quiesce   all are healed, and clients rest: all replicas come to the same state
 *   audit     all is read and compared; then power fails everywhere, and from the disks alone again
 *   verify    the product compares all copies itself
 */
import { createRandom, pick, type Random, shuffle } from "@kvs/env/internal";
import { type Nemesis, QUIET_LINK, Simulation, startNemesis } from "@kvs/sim/internal";
import { type SeedOptions, type SeedResult, fileSystemOf } from "../../scenario.ts";
import { RaftJudge } from "../raft/raft-judge.ts";
import { DiskSpace, hasBeenFull } from "../disk-space.ts";
import { createModelWorkloads } from "../model/model.ts";
import { slowDownReads } from "../slow-reads.ts";
import { TrueTime } from "../true-time.ts";
import { ChainBreaker } from "./chain-breaker.ts";
import { connect, openerOfOther } from "./client-host.ts";
import { ClientTrouble } from "./client-trouble.ts";
import { ClusterClient } from "./cluster-client.ts";
import { type ClusterExtension, type Trouble } from "./cluster-extension.ts";
import { ClusterFleet } from "./cluster-fleet.ts";
import { ClusterHistory } from "./cluster-history.ts";
import { type ClusterKnobs, type ClusterOverrides, drawClusterKnobs } from "./cluster-knobs.ts";
import { ClusterNotes, isNodeFileFault } from "./cluster-notes.ts";
import { runStress } from "./cluster-stress.ts";
import { DurableAnswers } from "./durable-answers.ts";
import { fillFollowers } from "./full-followers.ts";
import { MissingDisk } from "./missing-disk.ts";
import { NewAddresses } from "./new-addresses.ts";
import { DATABASE } from "./node-process.ts";
import { NodeResets } from "./node-resets.ts";
import { auditReplicas } from "./replica-audit.ts";
import { RollingRestart } from "./rolling-restart.ts";
import { RunDriver } from "./run-driver.ts";
import { type Workload } from "./workload.ts";
import { Crowds } from "./workloads/crowds.ts";
import { Feeds } from "./workloads/feeds.ts";
import { FieldLists } from "./workloads/field-lists.ts";
import { HotKeys } from "./workloads/hot-keys.ts";
import { HotTransactions } from "./workloads/hot-transactions.ts";
import { HttpWrites } from "./workloads/http-writes.ts";
import { LongValues } from "./workloads/long-values.ts";
import { TrueDates } from "./workloads/true-dates.ts";
import { createWorkloads } from "./workloads/workloads.ts";

const WARM_UP_MS = 600;
/** A healed majority serves a new client within this time, and finishes what others wait for. */
const LIVENESS_MS = 20_000;
/** Transactions of clients that died are aborted by then. */
const RELEASE_MS = 10_000;
/** A server hangs up on a client that vanished without a word, and frees what it had answered. */
const SILENCE_MS = 70_000;
const AGREEMENT_MS = 30_000;
const AUDIT_MS = 60_000;

export class ClusterRun {
  readonly fleet: ClusterFleet;
  readonly simulation: Simulation;
  readonly judge: RaftJudge;
  readonly notes: ClusterNotes;
  readonly driver: RunDriver;
  readonly #extension: ClusterExtension | undefined;
  readonly #options: SeedOptions;
  readonly #history: ClusterHistory;
  readonly #random: Random;
  readonly #answers: DurableAnswers;
  readonly #workloads: readonly Workload[];

  constructor(
    seed: number,
    options: SeedOptions,
    overrides: ClusterOverrides = {},
    extension?: ClusterExtension,
  ) {
    this.#extension = extension;
    this.#options = options;
    const { onTrace } = options;
    this.#random = createRandom(seed).split("cluster");
    const knobs = { ...drawClusterKnobs(this.#random.split("knobs")), ...overrides };
    const { diskBytes, requestBytes, hasIndexes } = knobs;
    const isServer = (host: string): boolean => !knobs.clientHosts.includes(host);
    const time = new TrueTime(() => this.simulation, knobs.plan, isServer);
    const workloads = workloadsOf(knobs, seed, () => hasBeenFull(this.simulation), time);
    if (knobs.hasTrueDates === true) workloads.push(new TrueDates(time));
    if (knobs.hasHttpWrites === true) workloads.push(new HttpWrites(() => this.#databaseUrls()));
    this.#workloads = [...workloads, ...(extension?.workloads ?? [])];
    this.simulation = new Simulation({
      seed,
      knobs: {
        shortcutsOff: "drawn",
        giveUpMs: 3000,
        traceLevel: onTrace === undefined ? "error" : "info",
        storage: {
          ...fileSystemOf(seed),
          ...(diskBytes !== undefined && { totalBytes: diskBytes }),
        },
      },
      onHostFailure: (host, error) => this.fleet.onFailure(host, error),
      ...(onTrace && { onTrace }),
    });
    const { simulation } = this;
    this.judge = new RaftJudge((state) => simulation.hooks.probe(state));
    const readsDisk = requestBytes !== undefined || hasIndexes; // these leave no room in the cache
    this.notes = new ClusterNotes(
      simulation,
      ({ code, message }) =>
        isNodeFileFault({ code, message }) ||
        (readsDisk && code === "DISK_IO") ||
        extension?.refusals?.includes(code) === true,
    );
    this.driver = new RunDriver(simulation, this.notes, [this.judge]);
    this.#history = new ClusterHistory(() => simulation.nowMicros);
    this.fleet = new ClusterFleet({
      knobs,
      simulation,
      judge: this.judge,
      notes: this.notes,
      history: this.#history,
      workloads: this.#workloads,
      observer: onTrace && { event: onTrace },
      extension,
    });
    this.#answers = new DurableAnswers(this.fleet, this.#random.split("answers"));
    this.notes.onAcknowledged = (key, version) => this.#answers.onAcknowledged(key, version);
    this.fleet.addHosts();
    extension?.begin(this.fleet, this.driver);
  }

  async run(): Promise<SeedResult> {
    const phases = [
      () => this.driver.forMs(WARM_UP_MS),
      () => this.#extension?.prepare?.(),
      () => runStress(this.fleet, this.driver, this.#random.split("stress")),
      () => this.#safety(),
      () => this.#liveness(),
      () => this.#quiesce(),
      () => this.#audit(),
      () => this.#coldRestart(),
      () => this.#audit(),
    ];
    for (const phase of phases) if (!this.driver.isBroken) await phase();
    if (!this.driver.isBroken) await (this.#extension?.audit() ?? this.#answers.check());
    await this.#verify();
    return this.driver.result(this.#history, this.#options);
  }

  async #safety(): Promise<void> {
    const { plan, safetyMs, fillsFollowers, hasSlowReads, nodes } = this.fleet.deps.knobs;
    const nemesis = startNemesis(this.simulation, plan);
    if (hasSlowReads === true) {
      const hosts = nodes.map((name) => this.fleet.host(name));
      slowDownReads(this.simulation, hosts, this.#random.split("slow reads"));
    }
    const troubles = this.#startTroubles();
    if (fillsFollowers) fillFollowers(this.fleet);
    await this.driver.forMs(safetyMs);
    for (const trouble of troubles) trouble.stop();
    this.#healCore(nemesis);
  }

  #databaseUrls(): string[] {
    const { fleet } = this;
    return fleet.deps.knobs.nodes.map(
      (name) => `http://${name}:${fleet.portOf(name)}/v1/databases/${DATABASE}`,
    );
  }

  /** Faults that a nemesis does not know. */
  #startTroubles(): Trouble[] {
    const { fleet, simulation } = this;
    const { cutsMs, canRoll, losesMounts, canMove, diskBytes, nodes } = fleet.deps.knobs;
    const random = this.#random.split("troubles");
    const troubles = this.#extension?.startTroubles() ?? [];
    if (cutsMs !== undefined) {
      const clients = new ClientTrouble(fleet, random.split("clients"));
      clients.start(cutsMs);
      troubles.push(clients);
    }
    if (canRoll) {
      const rolling = new RollingRestart(fleet);
      rolling.start();
      troubles.push(rolling);
    }
    if (losesMounts) {
      const disk = new MissingDisk(fleet, random.split("mounts"));
      disk.start();
      troubles.push(disk);
    }
    if (canMove) {
      const addresses = new NewAddresses(fleet, random.split("addresses"));
      addresses.start();
      troubles.push(addresses);
    }
    troubles.push(...this.#startLinkTroubles(random));
    for (const name of diskBytes === undefined ? [] : nodes) {
      troubles.push(new DiskSpace(simulation, fleet.host(name), random.split(name)));
    }
    return troubles;
  }

  /** Faults between a busy leader and its followers, for the workloads that they concern. */
  #startLinkTroubles(random: Random): Trouble[] {
    const { fleet } = this;
    const { hasHotTransactions, hasHttpWrites, fillsFollowers, nodes } = fleet.deps.knobs;
    if (nodes.length === 1 || fillsFollowers) return [];
    const troubles = [
      ...(hasHotTransactions === true ? [new ChainBreaker(fleet, random.split("chains"))] : []),
      ...(hasHttpWrites === true ? [new NodeResets(fleet, random.split("resets"))] : []),
    ];
    for (const trouble of troubles) trouble.start();
    return troubles;
  }

  /** A majority of the nodes is well, as are all clients, and the rest dead or cut off. */
  #healCore(nemesis: Nemesis): void {
    const { fleet, simulation } = this;
    const { nodes, clientHosts } = fleet.deps.knobs;
    const random = this.#random.split("core");
    const most = this.#extension?.movesVotes === true ? 0 : Math.ceil(nodes.length / 2) - 1;
    const rest = shuffle(random, [...nodes]).slice(0, random.below(most + 1));
    const core = [...nodes.filter((name) => !rest.includes(name)), ...clientHosts];
    for (const name of rest) fleet.down.add(name);
    simulation.network.configure(QUIET_LINK);
    nemesis.heal([...core, ...this.driver.hosts]);
    if (pick(random, ["dead", "cut off"]) === "dead") {
      for (const name of rest) simulation.host(name).crash();
    } else if (rest.length > 0) simulation.network.partition([core, rest]);
  }

  /** Somebody new is served in time, and those who wait are told what became of it. */
  async #liveness(): Promise<void> {
    const { notes, fleet } = this;
    const fromMs = this.simulation.nowMicros / 1000;
    const isServed = await this.driver.perform(async (environment) => {
      const database = await connect(fleet, environment);
      for (let isDone = false; !isDone;) {
        isDone = await database.kv.put("alive", true).then(
          () => true,
          (error: unknown) => {
            notes.refused(error);
            return false;
          },
        );
      }
    }, LIVENESS_MS);
    if (!isServed) notes.broke("a healed majority serves", `nobody within ${LIVENESS_MS} ms`);
    const tookMs = this.simulation.nowMicros / 1000 - fromMs;
    notes.probe(tookMs < 1000 ? "served-within-a-second" : "served-later");
  }

  async #quiesce(): Promise<void> {
    const { fleet, simulation, notes } = this;
    fleet.isBusy = false;
    fleet.down.clear();
    simulation.heal(simulation.hosts.map(({ name }) => name));
    const { timeoutMs } = fleet.deps.knobs;
    const isIdle = await this.driver.until(() => fleet.isIdle, LIVENESS_MS + 3 * timeoutMs);
    if (!isIdle) notes.broke("whoever waits is answered", `somebody is not`);
    await this.#extension?.quiesce?.();
    // Clients have gone, or done what they wanted: no transaction is left, and no lock.
    const isFree = await this.driver.until(() => this.#isNothingOpen(), RELEASE_MS);
    if (!isFree) notes.broke("what nobody uses is released", "transactions or locks are left");
    const isGiven = await this.driver.until(() => this.#isMemoryFree(), SILENCE_MS);
    if (!isGiven) notes.broke("who has ended holds no memory", this.#describeMemory());
    await this.#requireAgreement();
    if (fleet.deps.knobs.verifies !== true) return;
    await this.#verify(); // ends the last scheduled run
    await this.#requireAgreement();
  }

  #verify(): Promise<void> {
    const { nodes } = this.fleet.deps.knobs;
    const names = [...nodes, ...(this.#extension?.followers ?? [])];
    return this.driver.verify({ addresses: this.fleet.addressesOf(nodes), names });
  }

  #isMemoryFree(): boolean {
    const budgets = [...this.fleet.budgets.values()];
    return budgets.every(({ usedBytes, waitingCount }) => usedBytes === 0 && waitingCount === 0);
  }

  #describeMemory(): string {
    const budgets = [...this.fleet.budgets];
    const describe = ([name, { usedBytes, waitingCount }]: (typeof budgets)[number]): string =>
      `${name} has ${usedBytes} bytes taken, and ${waitingCount} wait`;
    return budgets.map(describe).join("; ");
  }

  #isNothingOpen(): boolean {
    return [...this.fleet.nodes.values()].every((node) => {
      const { open, locks, inDoubt } = node.transactionFigures();
      return open === 0 && (locks === 0 || inDoubt > 0);
    });
  }

  async #requireAgreement(): Promise<void> {
    const { fleet, notes } = this;
    const isDone = await this.driver.until(() => this.#areEqual(), AGREEMENT_MS);
    if (isDone) return;
    const states = [...fleet.nodes].map(([name, { raft }]) => `${name} ${raft.describe()}`);
    notes.broke("healed nodes come to the same state", states.join("; "));
  }

  /** Whether each node has applied all that there is. */
  #areEqual(): boolean {
    const { nodes, stops, deps } = this.fleet;
    const cores = [...nodes.values()].map(({ raft }) => raft.core);
    const last = Math.max(...cores.map(({ lastIndex }) => lastIndex));
    const isLed = cores.some(({ role }) => role === "leader");
    const count = deps.knobs.nodes.length;
    const isAll = nodes.size === count && stops.size === count; // none is being restarted
    return isAll && isLed && cores.every(({ appliedIndex }) => appliedIndex === last);
  }

  async #audit(): Promise<void> {
    const { fleet, notes } = this;
    const isDone = await this.driver.perform(async (environment, endPart) => {
      const database = await connect(fleet, environment);
      const { history, knobs } = fleet.deps;
      const { random } = environment;
      const openOther = openerOfOther(fleet, environment);
      const client = new ClusterClient({
        environment,
        database,
        openOther,
        history,
        notes,
        knobs,
        random,
      });
      for (const workload of this.#workloads) {
        for (const problem of await workload.audit(client, endPart))
          notes.broke("all is there", problem);
      }
      await database.close();
      await auditReplicas(fleet, environment.clock);
    }, AUDIT_MS);
    if (!isDone) notes.broke("a healthy cluster answers", `not within ${AUDIT_MS} ms`);
  }

  async #coldRestart(): Promise<void> {
    const { fleet } = this;
    const random = this.#random.split("cold");
    const { nodes } = fleet.deps.knobs;
    for (const name of nodes) {
      fleet.host(name).crash(random.chance(0.5) ? "worst-case" : undefined);
      fleet.forget(name);
    }
    await this.driver.forMs(10);
    for (const name of nodes) fleet.host(name).restart();
    await this.#requireAgreement();
  }
}

function workloadsOf(
  knobs: ClusterKnobs,
  seed: number,
  isFull: () => boolean,
  time: TrueTime,
): Workload[] {
  const { hasIndexes, focus = "documents", requestBytes, hasHotKeys } = knobs;
  const indexed = hasIndexes
    ? createModelWorkloads({
        focus,
        seed,
        isEmbedded: false,
        hasBeenFull: isFull,
        mayHaveLead: time.mayHaveLead,
      })
    : [];
  return [
    // Their prepared transactions are decided before the last of the others looks for any.
    ...createWorkloads().toSpliced(1, 0, ...indexed),
    ...(requestBytes === undefined ? [] : [new LongValues()]),
    ...(hasHotKeys ? [new HotKeys()] : []),
    ...(knobs.hasHotTransactions === true ? [new HotTransactions(), new Crowds()] : []),
    ...(knobs.hasFieldLists === true ? [new FieldLists()] : []),
    ...(knobs.hasFeeds === true ? [new Feeds(isFull)] : []),
  ];
}
