import { pick, type Random } from "@kvs/env/internal";
import { type SimHost, type Simulation } from "@kvs/sim";

const SLOW_SYNCS_FAULT = "disk.slow-syncs";
const RECURRING_PAUSE_FAULT = "process.recurring-pause";
export const STRESS_FAULTS: readonly string[] = [SLOW_SYNCS_FAULT, RECURRING_PAUSE_FAULT];

/** One in so many seeds has a phase of stress. */
export const SEEDS_PER_STRESS = 5;
const SYNC_MS_MAX = 2000;

export interface StressOptions {
  readonly simulation: Simulation;
  readonly random: Random;
  readonly hosts: readonly SimHost[];
  readonly leader: () => SimHost | undefined;
  /** The configured minimum. Pauses are drawn relative to it. */
  readonly electionTimeoutMs: number;
}

/** Lasting slowness under which a cluster must still make progress: slow syncs, recurring pauses of each leader, or both. */
export class Stress {
  /** Work that lasts this long meets several pauses. */
  readonly steadyMs: number;
  /** The time within which the cluster must have adapted, and finished such work. */
  readonly progressMs: number;
  readonly #options: StressOptions;
  #isOver = false;

  constructor(options: StressOptions) {
    this.#options = options;
    const { simulation, random, hosts, electionTimeoutMs } = options;
    const kind = pick(random, ["syncs", "pauses", "both"]);
    const syncMs = kind === "pauses" ? 0 : random.below(pick(random, [500, SYNC_MS_MAX]) + 1);
    const pauseMs = kind === "syncs" ? 0 : electionTimeoutMs * (0.5 + 5 * random.nextFloat());
    const periodMs = pauseMs + 2 * electionTimeoutMs;
    this.steadyMs = 3 * periodMs;
    // Each node may have to learn from a few elections of its own, and an election takes several syncs.
    this.progressMs = this.steadyMs + 4 * (hosts.length + 2) * (periodMs + 3 * syncMs);
    const areEqual = random.chance(0.5);
    for (const host of syncMs > 0 ? hosts : []) {
      const share = areEqual ? 1 : pick(random, [0, 0.3, 1]);
      host.configureDisk({ ...host.diskPlan, syncMicros: 1000 * syncMs * share });
      simulation.countFault(SLOW_SYNCS_FAULT);
    }
    if (pauseMs > 0) this.#pauseLeaders(pauseMs, periodMs);
  }

  stop(): void {
    this.#isOver = true;
    for (const host of this.#options.hosts) host.configureDisk({ ...host.diskPlan, syncMicros: 0 });
  }

  #pauseLeaders(pauseMs: number, periodMs: number): void {
    if (this.#isOver) return;
    const { simulation, leader } = this.#options;
    leader()?.pause(pauseMs);
    simulation.countFault(RECURRING_PAUSE_FAULT);
    simulation.after(periodMs, () => this.#pauseLeaders(pauseMs, periodMs));
  }
}
