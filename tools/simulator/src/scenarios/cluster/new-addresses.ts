import { pick, type Random } from "@kvs/env/internal";
import { type ClusterFleet } from "./cluster-fleet.ts";

/** The fault of nodes that are started again at other addresses. */
export const ADDRESS_FAULT = "network.new-addresses";

/** Between two moves, at most. */
const PEACE_MS_MAX = 3000;
/** How long a node is away while it moves, at most. */
const AWAY_MS_MAX = 500;

/**
 * Moves one node, whose peers are told nothing, or all at once, as when containers are made anew. Clients start again
 * when all have moved: nobody else could tell them.
 */
export class NewAddresses {
  readonly #fleet: ClusterFleet;
  readonly #random: Random;
  #isOver = false;

  constructor(fleet: ClusterFleet, random: Random) {
    this.#fleet = fleet;
    this.#random = random;
  }

  start(): void {
    this.#fleet.deps.simulation.after(1 + this.#random.below(PEACE_MS_MAX), () => {
      if (this.#isOver) return;
      const { nodes } = this.#fleet.deps.knobs;
      const isAll = nodes.length === 1 || this.#random.chance(0.5);
      this.#move(isAll ? nodes : [pick(this.#random, nodes)]);
      this.start();
    });
  }

  stop(): void {
    this.#isOver = true;
  }

  #move(names: readonly string[]): void {
    const { simulation, knobs } = this.#fleet.deps;
    const { clientHosts, nodes } = knobs;
    for (const name of names) {
      this.#fleet.host(name).crash();
      this.#fleet.forget(name);
      this.#fleet.move(name);
    }
    simulation.countFault(ADDRESS_FAULT);
    const restarted = names.length === nodes.length ? [...names, ...clientHosts] : names;
    for (const name of restarted) {
      simulation.after(1 + this.#random.below(AWAY_MS_MAX), () => {
        if (!this.#fleet.down.has(name)) this.#fleet.host(name).restart();
      });
    }
  }
}
