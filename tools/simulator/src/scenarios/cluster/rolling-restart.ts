import { type ClusterFleet } from "./cluster-fleet.ts";

/** The fault of nodes that are stopped in good order, one after the other. */
export const ROLLING_FAULT = "process.rolling-restart";

/** How often it is looked whether the last node is back: so long it is left in peace, at least. */
const LOOK_MS = 400;

/** Restarts one node after the other, each once the last one is back, and begins anew. */
export class RollingRestart {
  readonly #fleet: ClusterFleet;
  #next = 0;
  #isOver = false;

  constructor(fleet: ClusterFleet) {
    this.#fleet = fleet;
  }

  start(): void {
    const { simulation, knobs } = this.#fleet.deps;
    simulation.after(LOOK_MS, () => {
      if (this.#isOver) return;
      this.start();
      const name = knobs.nodes[this.#next % knobs.nodes.length]!;
      const stop = this.#fleet.stops.get(name);
      if (stop === undefined || this.#fleet.nodes.size < knobs.nodes.length) return;
      this.#fleet.stops.delete(name);
      this.#next++;
      simulation.countFault(ROLLING_FAULT);
      stop();
    });
  }

  stop(): void {
    this.#isOver = true;
  }
}
