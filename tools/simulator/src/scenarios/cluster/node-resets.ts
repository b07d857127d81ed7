import { pick, type Random } from "@kvs/env/internal";
import { type ClusterFleet } from "./cluster-fleet.ts";

/** The fault of a leader whose connections to a follower are reset while it commits. */
export const NODE_RESET_FAULT = "network.committing-leader-reset";

const LOOK_MS = 1;
/** The longest pause after a reset. The nodes reconnect meanwhile, so that the cluster goes on. */
const PAUSE_MS_MAX = 400;

/** Resets the connections between a committing leader and one follower, which may await a forwarded write. */
export class NodeResets {
  readonly #fleet: ClusterFleet;
  readonly #random: Random;
  #isOver = false;

  constructor(fleet: ClusterFleet, random: Random) {
    this.#fleet = fleet;
    this.#random = random;
  }

  start(): void {
    const { simulation, knobs } = this.#fleet.deps;
    if (this.#isOver) return;
    const [leader] = [...this.#fleet.nodes].find(
      ([, node]) => node.raft.role === "leader" && node.raftFigures().waitingProposals > 0,
    ) ?? [undefined];
    if (leader === undefined) return simulation.after(LOOK_MS, () => this.start());
    const others = knobs.nodes.filter((name) => name !== leader);
    simulation.network.resetConnections(leader, pick(this.#random, others));
    simulation.countFault(NODE_RESET_FAULT);
    simulation.after(PAUSE_MS_MAX * this.#random.nextFloat(), () => this.start());
  }

  stop(): void {
    this.#isOver = true;
  }
}
