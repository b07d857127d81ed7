import { pick, type Random } from "@kvs/env/internal";
import { type ClusterFleet } from "./cluster-fleet.ts";

/** The fault of a client whose connections break, again and again. */
export const CLIENT_FAULT = "client.connections-cut";
/** The same, but neither side is told, as when a router forgets them. */
export const SILENT_CLIENT_FAULT = "client.connections-forgotten";

/** Cuts the connections between clients and nodes, every other time in silence: what was asked may have been done, or not. */
export class ClientTrouble {
  readonly #fleet: ClusterFleet;
  readonly #random: Random;
  #isOver = false;
  #isSilent = false;

  constructor(fleet: ClusterFleet, random: Random) {
    this.#fleet = fleet;
    this.#random = random;
  }

  /** @param meanMs Between two cuts. */
  start(meanMs: number): void {
    const { simulation, knobs } = this.#fleet.deps;
    simulation.after(meanMs * (0.3 + 1.4 * this.#random.nextFloat()), () => {
      if (this.#isOver) return;
      const client = pick(this.#random, knobs.clientHosts);
      const { network } = simulation;
      for (const node of knobs.nodes) {
        if (this.#isSilent) network.forgetConnections(client, node);
        else network.resetConnections(client, node);
      }
      simulation.countFault(this.#isSilent ? SILENT_CLIENT_FAULT : CLIENT_FAULT);
      this.#isSilent = !this.#isSilent;
      this.start(meanMs);
    });
  }

  stop(): void {
    this.#isOver = true;
  }
}
