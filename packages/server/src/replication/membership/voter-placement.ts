/**
 * Chooses the voters of a cluster, one change at a time.
 *
 * Each set of voters has a cost, which has five parts. They are compared in this order:
 *
 * 1. The number of voters by which zones exceed what the cluster could afford to lose.
 * 2. The same for regions. A set that survives the loss of each region also survives the loss of each zone, so putting
 *    zones first costs nothing.
 * 3. How far the preferred region falls short of two voters with data: one to lead, and one to take over.
 * 4. How unevenly the voters are spread over regions, and then over zones.
 * 5. The number of voters outside the preferred region, because a majority inside it commits without a remote round
 *    trip.
 *
 * An exchange of a voter that answers must lower the cost, so the voters come to rest. They come to rest at the lowest
 * cost: every part is a sum of convex functions of nested groups, and for such a sum a set that no single exchange
 * improves is optimal (Murota, Discrete Convex Analysis, 2003: laminar convex functions are M-convex).
 */
import { type NodeId } from "@kvs/raft";
import {
  type Layout,
  type LocatedMember,
  type UnitOf,
  bestRank,
  regionOf,
  spareOf,
  voterCounts,
  zoneOf,
} from "./survival.ts";

const PREFERRED_VOTERS = 2;

export interface PlacedMember extends LocatedMember {
  /**
   * - `steady`: it has answered and kept up for long enough to be relied on.
   * - `silent`: it has not answered for long enough to lose its vote.
   * - `unsteady`: anything between.
   * - `fixed`: its role must not change here, because it leaves or replaces a member that does.
   */
  readonly state: "steady" | "unsteady" | "silent" | "fixed";
}

export interface Placement extends Layout<PlacedMember> {
  readonly leader: NodeId;
  readonly preferredRegion: string | undefined;
}

export interface VoterChange {
  /** The learner that gets a vote. */
  readonly promoted?: NodeId;
  /** The voter that becomes a learner. */
  readonly demoted?: NodeId;
}

/**
 * The changes that are due, best first; the caller makes the first one that Raft accepts. Missing voters come first,
 * then silent ones, and then a better spread.
 */
export function voterChanges(placement: Placement): readonly VoterChange[] {
  const { members, configuration, replicationFactor, leader } = placement;
  const { incoming, witnesses } = configuration;
  const learners = members.filter(({ id, state }) => {
    return configuration.learners.includes(id) && state !== "fixed";
  });
  if (incoming.length - witnesses.length < replicationFactor) {
    return byCost(
      placement,
      learners.map(({ id }) => ({ promoted: id })),
    );
  }
  // Among changes of equal cost the first is made. The leader is sorted last, so that it keeps its vote if possible.
  const voters = members
    .filter(({ id }) => incoming.includes(id) && !witnesses.includes(id))
    .toSorted((one, other) => Number(one.id === leader) - Number(other.id === leader));
  const silent = voters.filter(({ state }) => state === "silent");
  if (silent.length > 0) return byCost(placement, exchanges(learners, silent));
  if (voters.some(({ state }) => state !== "steady")) return [];
  const steady = learners.filter(({ state }) => state === "steady");
  const better = byCost(placement, exchanges(steady, voters), costAfter(placement, {}));
  if (better.length > 0 || !hasHarmfulSurplus(placement)) return better;
  return byCost(
    placement,
    voters.map(({ id }) => ({ demoted: id })),
  );
}

function exchanges(
  learners: readonly PlacedMember[],
  voters: readonly PlacedMember[],
): VoterChange[] {
  return learners.flatMap(({ id: promoted }) =>
    voters.map(({ id }) => ({ promoted, demoted: id })),
  );
}

/**
 * Whether the cluster would survive a larger loss with fewer voters. For example, four founders in three zones do not
 * survive the loss of the zone with two of them, but three voters do. A cluster never grows beyond its replication
 * factor again. So it drops no voter while any node is unsteady, or while only some nodes have been given a location.
 */
function hasHarmfulSurplus(placement: Placement): boolean {
  const { members, configuration } = placement;
  const kinds = new Set(members.map(({ region, zone }) => [!region, !zone].join()));
  if (kinds.size > 1 || members.some(({ state }) => state !== "steady")) return false;
  const present = bestRank(placement, configuration.incoming.length);
  return voterCounts(placement).some((count) => bestRank(placement, count) > present);
}

type Cost = readonly number[];

/** @param limit Only changes that cost less are returned. */
function byCost(
  placement: Placement,
  changes: readonly VoterChange[],
  limit?: Cost,
): VoterChange[] {
  return changes
    .map((change) => ({ change, cost: costAfter(placement, change) }))
    .filter(({ cost }) => limit === undefined || compare(cost, limit) < 0)
    .toSorted((one, other) => compare(one.cost, other.cost))
    .map(({ change }) => change);
}

function costAfter(placement: Placement, { promoted, demoted }: VoterChange): Cost {
  const { members, configuration, preferredRegion } = placement;
  const { incoming, witnesses } = configuration;
  const voters = members.filter(
    ({ id }) => id === promoted || (id !== demoted && incoming.includes(id)),
  );
  const sum = (unitOf: UnitOf, costOf: (count: number) => number): number =>
    [...Map.groupBy(voters, unitOf).values()].reduce(
      (total, { length }) => total + costOf(length),
      0,
    );
  const excess = (count: number): number => Math.max(0, count - spareOf(voters.length));
  const preferred = voters.filter(({ id, region }) => {
    return region !== undefined && region === preferredRegion && !witnesses.includes(id);
  });
  return [
    sum(zoneOf, excess),
    sum(regionOf, excess),
    Math.max(0, PREFERRED_VOTERS - preferred.length),
    sum(regionOf, (count) => count * count),
    sum(zoneOf, (count) => count * count),
    voters.length - preferred.length,
  ];
}

function compare(one: Cost, other: Cost): number {
  const at = one.findIndex((part, index) => part !== other[index]);
  return at === -1 ? 0 : one[at]! - other[at]!;
}
