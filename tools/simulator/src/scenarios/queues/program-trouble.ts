import { type Random, pick } from "@kvs/env/internal";
import { type SimHost, type Simulation } from "@kvs/sim";
import { type Trouble } from "../cluster/cluster-extension.ts";

const ROLES = ["holder", "worker", "migrator"] as const;
/** The monotonic clock of a suspended process stands still. It wakes in the belief that it holds all that it held. */
const BLOWS = ["kill", "pause", "suspend"] as const;

export type Role = (typeof ROLES)[number];

export const PROGRAM_FAULTS: readonly string[] = ROLES.flatMap((role) =>
  BLOWS.map((blow) => `${role}.${blow}`),
);

/** Kills and freezes processes in the middle of their work, which the drawn moments of a nemesis seldom hit. */
export class ProgramTrouble implements Trouble {
  readonly #simulation: Simulation;
  readonly #random: Random;
  readonly #ttlMs: number;
  /** The roles that are spared for a while, so that they make progress too. */
  readonly #spared = new Set<Role>();
  #isOver = false;

  constructor(simulation: Simulation, random: Random, ttlMs: number) {
    this.#simulation = simulation;
    this.#random = random;
    this.#ttlMs = ttlMs;
  }

  mayHit(host: SimHost, role: Role): void {
    const [simulation, random] = [this.#simulation, this.#random];
    if (this.#spared.has(role) || !random.chance(0.1)) return;
    this.#spared.add(role);
    simulation.after(random.below(10 * this.#ttlMs), () => this.#spared.delete(role));
    simulation.after(pick(random, [0, 0, 2, 20]) * random.nextFloat(), () => {
      if (this.#isOver || !host.isAlive) return;
      // Only a suspended process that is taken over meets the fence, so that case comes most often.
      const blow = random.chance(0.4) ? "suspend" : pick(random, BLOWS);
      const forMs = this.#ttlMs + random.below(5 * this.#ttlMs);
      simulation.countFault(`${role}.${blow}`);
      if (blow !== "kill") return host.pause(forMs, { clock: blow === "pause" ? "runs" : "stops" });
      host.kill();
      simulation.after(forMs, () => {
        if (!host.isAlive && !this.#isOver) host.restart();
      });
    });
  }

  stop(): void {
    this.#isOver = true;
  }
}
