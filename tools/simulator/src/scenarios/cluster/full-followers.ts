import { type ClusterFleet } from "./cluster-fleet.ts";

/** The fault of a leader that still leads, and can commit nothing. */
export const FULL_FOLLOWERS_FAULT = "disk.followers-full";

/** Longer than anybody waits for a write. */
export const FULL_FOLLOWERS_MS = 12_000;

/** Makes the disks of all nodes but the leader refuse each write, once and for long. */
export function fillFollowers(fleet: ClusterFleet): void {
  const { knobs, simulation } = fleet.deps;
  for (const name of knobs.nodes) {
    if (fleet.nodes.get(name)?.raft.core.role !== "leader") fleet.full.add(name);
  }
  simulation.countFault(FULL_FOLLOWERS_FAULT);
  simulation.after(FULL_FOLLOWERS_MS, () => fleet.full.clear());
}
