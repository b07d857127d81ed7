/**
 * One seed: a cluster of real drivers through these phases.
 *
 *   warm-up   everybody meets in peace
 *   stress    in some seeds, syncs are slow or leaders pause: a leader stays and commits, also after a crash
 *   safety    anything may be down or broken; nothing wrong may happen
 *   liveness  a quorum is healed, the rest stays dead or cut off: the quorum elects a leader in time
 *   quiesce   all are healed: the leader stays, everybody comes to the same state
 *   audit     power fails everywhere; from the disks alone the same again
 */
import { pick, type Random, shuffle } from "@kvs/env/internal";
import {
  type Nemesis,
  NO_FAULTS,
  QUIET_LINK,
  type SimHost,
  Simulation,
  startNemesis,
} from "@kvs/sim/internal";
import { type SeedOptions, type SeedResult, fileSystemOf } from "../../scenario.ts";
import { Stress } from "../stress.ts";
import { DurabilityOracle } from "./durability-oracle.ts";
import { DiskTrouble } from "./disk-trouble.ts";
import { type LedBy, RaftAudit } from "./raft-audit.ts";
import { RaftFleet } from "./raft-fleet.ts";
import { RaftHistory } from "./raft-history.ts";
import { RaftJudge } from "./raft-judge.ts";
import { LeaderTrouble } from "./leader-trouble.ts";
import { OutdatedWitness } from "./outdated-witness.ts";
import { drawKnobs, type RaftOverrides } from "./raft-knobs.ts";

const WARM_UP_TICKS = 60;
/** Nothing disturbs the leader for so long that every follower's patience would have ended. */
const QUIESCE_TICKS = 100;

export class RaftRun {
  readonly fleet: RaftFleet;
  readonly simulation: Simulation;
  readonly judge: RaftJudge;
  readonly audit: RaftAudit;
  readonly #options: SeedOptions;
  readonly #history: RaftHistory;
  readonly #oracle: DurabilityOracle;
  readonly #trouble: DiskTrouble;
  readonly #leaderTrouble: LeaderTrouble;
  readonly #random: Random;

  constructor(seed: number, options: SeedOptions, overrides: RaftOverrides = {}) {
    this.#options = options;
    this.simulation = new Simulation({
      seed,
      knobs: { giveUpMs: 3000, traceLevel: "error", storage: fileSystemOf(seed) },
      onHostFailure: (host, error) => this.fleet.onFailure(host, error),
    });
    const { simulation } = this;
    this.#random = simulation.random.split("raft");
    const knobs = { ...drawKnobs(this.#random.split("knobs")), ...overrides };
    this.judge = new RaftJudge((state) => simulation.hooks.probe(state));
    this.#history = new RaftHistory(() => simulation.nowMicros);
    const observer = options.onTrace && { event: options.onTrace };
    const { judge } = this;
    this.fleet = new RaftFleet({ knobs, simulation, judge, history: this.#history, observer });
    this.#oracle = new DurabilityOracle(this.fleet);
    this.fleet.onAcknowledged = (node, index, payload) => {
      this.#oracle.onAcknowledged(node, index, payload);
    };
    this.#trouble = new DiskTrouble(this.fleet, this.#random.split("disks"));
    this.#leaderTrouble = new LeaderTrouble(this.fleet, this.#random.split("leaders"));
    this.audit = new RaftAudit(this.fleet);
    this.fleet.addHosts();
  }

  async run(): Promise<SeedResult> {
    const phases = [
      () => this.warmUp(),
      () => this.#stress(),
      () => this.#safety(),
      () => this.#liveness(),
      () => this.#quiesce(),
      () => this.#coldRestart(),
    ];
    for (const phase of phases) {
      if (this.judge.violations.length > 0) break;
      await phase();
    }
    await this.#oracle.check();
    return this.#result();
  }

  async warmUp(): Promise<void> {
    await this.audit.forTicks(WARM_UP_TICKS);
  }

  async #stress(): Promise<void> {
    const { fleet, simulation, audit } = this;
    const { hasStress, isCalm, outdatesWitness, settings, tickMs } = fleet.knobs;
    if (hasStress !== true || !isCalm || outdatesWitness) return;
    const leader = (): SimHost | undefined => audit.leaderHost();
    const stress = new Stress({
      simulation,
      random: this.#random.split("stress"),
      hosts: fleet.numbers.map((number) => fleet.host(number)),
      leader,
      electionTimeoutMs: (settings.electionTicksMin ?? 15) * tickMs,
    });
    fleet.isChanging = false;
    await audit.requireProgress(stress);
    const crashed = leader();
    crashed?.crash();
    await audit.forTicks(10);
    crashed?.restart();
    await audit.requireProgress(stress);
    stress.stop();
    fleet.isChanging = true;
  }

  async #safety(): Promise<void> {
    const { plan, safetyMs, outdatesWitness } = this.fleet.knobs;
    if (outdatesWitness) await new OutdatedWitness(this.fleet, this.audit).run();
    const nemesis = startNemesis(this.simulation, plan);
    if (plan !== NO_FAULTS) this.#trouble.start();
    this.#leaderTrouble.start();
    await this.audit.forMs(safetyMs);
    nemesis.stop();
    this.#trouble.stop();
    this.#leaderTrouble.stop();
    this.#healCore(nemesis);
  }

  /** A quorum is well, and the rest of the hosts dead or cut off. */
  #healCore(nemesis: Nemesis): void {
    const { fleet, simulation } = this;
    const random = this.#random.split("core");
    const rest: number[] = [];
    const wanted = random.chance(0.5) ? random.below(fleet.knobs.hostCount) : 0;
    for (const number of shuffle(random, fleet.numbers).slice(0, wanted)) {
      const ids = [...rest, number].map((each) => fleet.idOf(each));
      if (fleet.canLose(ids)) rest.push(number);
    }
    const core = fleet.numbers.filter((number) => !rest.includes(number));
    fleet.isChanging = false;
    for (const number of rest) fleet.down.add(number);
    simulation.network.configure(QUIET_LINK);
    nemesis.heal(fleet.names(core));
    if (pick(random, ["dead", "cut off"]) === "dead") {
      for (const number of rest) fleet.host(number).crash();
    } else simulation.network.partition([fleet.names(core), fleet.names(rest)]);
  }

  async #liveness(): Promise<void> {
    await this.audit.requireLeader("a healed quorum elects a leader in time");
    await this.audit.requireCommit();
  }

  async #quiesce(): Promise<void> {
    const { fleet, simulation } = this;
    fleet.isBusy = false;
    // Until connections that hung are open again, and what the leader had begun is done, a leader may go.
    await this.audit.untilCalm();
    await this.audit.requireLeader("a healed quorum keeps a leader");
    const mayStand = [...fleet.down].some((number) => fleet.summoned.has(number));
    const before = mayStand ? undefined : this.audit.settledLeader();
    fleet.down.clear();
    simulation.heal();
    await this.audit.forTicks(QUIESCE_TICKS);
    this.#requireSameLeader(before);
    await this.audit.requireAgreement();
  }

  /**
   * A healed node never deposes a healthy leader. The exception is one that has replaced entries with those of a witness,
   * because it must leave the leader's term for that (`prepareFor` in `@kvs/raft`).
   */
  #requireSameLeader(before: LedBy | undefined): void {
    const { fleet, judge } = this;
    if (!fleet.knobs.isCalm || before === undefined) return;
    if (judge.witnessCutTerms.has(before.term + 1)) {
      judge.probe("deposed-by-witness-entries");
      return;
    }
    judge.probe("leader-kept");
    const after = this.audit.leader();
    if (after?.id === before.id && after.term === before.term) return;
    const successor =
      after === undefined ? "nobody leads" : `n${after.id} leads term ${after.term}`;
    judge.broke(
      "a healed node deposes no leader",
      `n${before.id} led ${before.term}, ${successor}`,
    );
  }

  async #coldRestart(): Promise<void> {
    const { fleet } = this;
    for (const number of fleet.numbers) fleet.host(number).crash();
    await this.audit.forTicks(10);
    for (const number of fleet.numbers) fleet.host(number).restart();
    await this.audit.requireLeader("a group elects a leader after a power cut of all");
    await this.audit.requireAgreement();
    await this.audit.readAll();
  }

  #result(): SeedResult {
    const result = this.simulation.result();
    const sites = Object.entries(result.buggifySites).map(
      ([name, { firedCount }]) => [name, firedCount] as const,
    );
    const violations = [...this.judge.violations];
    if (violations.length === 0) violations.push(...this.#history.violations());
    return {
      violations,
      simulatedSeconds: result.simulatedSeconds,
      operations: this.#history.operations,
      faults: new Map(Object.entries(result.faults)),
      probes: new Map(Object.entries(result.probes)),
      buggifySites: new Map(sites),
      hash: result.hash,
      ...(this.#options.wantsHistory === true ? { history: this.#history.lines() } : {}),
    };
  }
}
