import { type Environment } from "@kvs/env";
import { type Simulation } from "@kvs/sim";
import { type SeedOptions, type SeedResult } from "../../scenario.ts";
import { type RaftJudge } from "../raft/raft-judge.ts";
import { type ClusterHistory } from "./cluster-history.ts";
import { type ClusterNotes } from "./cluster-notes.ts";
import { COPIES_AGREE, type Copies, VERDICT_MS, verifyCopies } from "./verify-copies.ts";

const AUDITOR = "auditor";
const POLL_MS = 100;

/** Advances a simulation of clusters, checks Raft's invariants after each event, and stops at the first violation. */
export class RunDriver {
  readonly #simulation: Simulation;
  readonly #notes: ClusterNotes;
  readonly #judges: readonly RaftJudge[];

  /** @param judges One for each cluster. */
  constructor(simulation: Simulation, notes: ClusterNotes, judges: readonly RaftJudge[]) {
    this.#simulation = simulation;
    this.#notes = notes;
    this.#judges = judges;
  }

  get isBroken(): boolean {
    return (
      this.#notes.violations.length > 0 ||
      this.#judges.some(({ violations }) => violations.length > 0)
    );
  }

  /**
   * Runs something on a host beside the cluster. A body that has several parts calls `endPart` after each, and the time limit
   * then applies to each part.
   *
   * @returns Whether it ended in time.
   */
  async perform(
    body: (environment: Environment, endPart: () => void) => Promise<void>,
    withinMs: number,
  ): Promise<boolean> {
    const simulation = this.#simulation;
    const host = this.hosts.length > 0 ? simulation.host(AUDITOR) : simulation.addHost(AUDITOR);
    const progress = { parts: 0, isDone: false };
    host.restart(async (environment) => {
      await body(environment, () => void progress.parts++);
      progress.isDone = true;
    });
    do {
      const { parts } = progress;
      if (!(await this.until(() => progress.isDone || progress.parts > parts, withinMs)))
        return false;
    } while (!progress.isDone && !this.isBroken);
    return true;
  }

  /** The host of `perform`, once it exists. From then on, partitions affect it too. */
  get hosts(): string[] {
    return this.#simulation.hosts.some(({ name }) => name === AUDITOR) ? [AUDITOR] : [];
  }

  /** The product must find that these copies agree. */
  async verify(copies: Copies): Promise<void> {
    if (this.isBroken) return;
    const isDone = await this.perform(
      (environment) => verifyCopies(environment, this.#notes, copies),
      VERDICT_MS,
    );
    if (!isDone) this.#notes.broke(COPIES_AGREE, `no verdict within ${VERDICT_MS} ms`);
  }

  async forMs(forMs: number): Promise<void> {
    await this.until(() => false, forMs);
  }

  /** Runs until something holds, or a promise is broken. @returns Whether it came to hold in time. */
  async until(isReached: () => boolean, withinMs: number): Promise<boolean> {
    const simulation = this.#simulation;
    const end = await simulation.run({
      untilMs: simulation.nowMicros / 1000 + withinMs,
      until: () => {
        for (const judge of this.#judges) judge.check();
        return this.isBroken || isReached();
      },
    });
    return end === "until";
  }

  /** As `until`, for a condition that costs too much to be checked after every event. */
  async poll(isReached: () => boolean, withinMs: number): Promise<boolean> {
    for (let leftMs = withinMs; !this.isBroken && !isReached(); leftMs -= POLL_MS) {
      if (leftMs <= 0) return false;
      await this.forMs(POLL_MS);
    }
    return true;
  }

  /** Judges the history, unless something else is wrong already. */
  result(history: ClusterHistory, options: SeedOptions): SeedResult {
    const result = this.#simulation.result();
    const sites = Object.entries(result.buggifySites).map(
      ([name, { firedCount }]) => [name, firedCount] as const,
    );
    const violations = [...this.#judges, this.#notes].flatMap((each) => each.violations);
    if (violations.length === 0) violations.push(...history.violations());
    return {
      violations,
      simulatedSeconds: result.simulatedSeconds,
      operations: history.operations,
      faults: new Map(Object.entries(result.faults)),
      probes: new Map(Object.entries(result.probes)),
      buggifySites: new Map(sites),
      hash: result.hash,
      ...(options.wantsHistory === true ? { history: history.lines() } : {}),
    };
  }
}
