import { type Random } from "@kvs/env/internal";
import { type NetworkFault } from "@kvs/sim/internal";
import { type ClusterFleet } from "./cluster-fleet.ts";

/** The fault of a leader that loses its followers while its transactions follow each other. */
export const BUSY_LEADER_FAULT = "network.busy-leader-cut-off";

const LOOK_MS = 1;
/** With so many open transactions, some are likely to read each other's commits. */
const OPEN_MIN = 3;
/** The longer cuts outlast an election. After a cut, the cluster is left alone for as long. */
const CUT_MS_MAX = 1500;

/** Cuts a leader off from the other nodes in the middle of a burst. Clients still reach it. */
export class ChainBreaker {
  readonly #fleet: ClusterFleet;
  readonly #random: Random;
  #cut: NetworkFault | undefined;
  #isOver = false;

  constructor(fleet: ClusterFleet, random: Random) {
    this.#fleet = fleet;
    this.#random = random;
  }

  start(): void {
    const { simulation, knobs } = this.#fleet.deps;
    if (this.#isOver) return;
    const [leader] = [...this.#fleet.nodes].find(
      ([, node]) => node.raft.role === "leader" && node.transactionFigures().open >= OPEN_MIN,
    ) ?? [undefined];
    if (leader === undefined) return simulation.after(LOOK_MS, () => this.start());
    const cutMs = CUT_MS_MAX * (0.3 + 0.7 * this.#random.nextFloat());
    const others = knobs.nodes.filter((name) => name !== leader);
    this.#cut = simulation.network.partition([[leader], others]);
    simulation.countFault(BUSY_LEADER_FAULT);
    simulation.after(cutMs, () => this.#cut?.heal());
    simulation.after(2 * cutMs, () => this.start());
  }

  stop(): void {
    this.#isOver = true;
    this.#cut?.heal();
  }
}
