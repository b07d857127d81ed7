/**
 * Which losses a cluster survives. It survives the loss of some nodes if a majority of its voters remains, and one of
 * those has the data.
 *
 * A zone belongs to its region. Nodes that name no zone, or no region, may all be in the same one, and count as if they were.
 */
import { type LossUnit, type NodeLocation, type Survival } from "@kvs/protocol";
import { type Configuration, type NodeId } from "@kvs/raft";

/** From the smallest to the largest. */
const UNITS: readonly LossUnit[] = ["none", "node", "zone", "region"];

export interface LocatedMember extends NodeLocation {
  readonly id: NodeId;
}

/** The voters of a cluster and all its members. */
export interface Layout<Member extends LocatedMember = LocatedMember> {
  readonly members: readonly Member[];
  readonly configuration: Configuration;
  /** How many voters should hold the data. */
  readonly replicationFactor: number;
}

/** What the cluster survives while only the members in `active` answer. */
export function survivalOf(layout: Layout, active: ReadonlySet<NodeId>): Survival {
  const { members, configuration } = layout;
  const { incoming, outgoing, witnesses } = configuration;
  const voterSets = outgoing.length > 0 ? [incoming, outgoing] : [incoming];
  /** How many more voters may fail after these members; negative if the cluster has stopped. */
  const spareWithout = (lost: readonly LocatedMember[]): number => {
    const spares = voterSets.map((voters) => {
      const left = voters.filter((id) => active.has(id) && lost.every((each) => each.id !== id));
      const withData = left.filter((id) => !witnesses.includes(id));
      return Math.min(left.length - voters.length + spareOf(voters.length), withData.length - 1);
    });
    return Math.min(...spares);
  };
  const survived = (unitOf: UnitOf): { readonly names: string[]; readonly isAny: boolean } => {
    const units = [...Map.groupBy(members, unitOf)];
    const names = units.filter(([, lost]) => spareWithout(lost) >= 0).map(([name]) => name);
    return { names: names.toSorted(), isAny: names.length === units.length };
  };
  const nodes = Math.max(0, spareWithout([]));
  const [zones, regions] = [survived(zoneOf), survived(regionOf)];
  const largest = UNITS[Number(nodes > 0) + Number(zones.isAny) + Number(regions.isAny)]!;
  const best = Math.max(...voterCounts(layout).map((count) => bestRank(layout, count)));
  return {
    largest,
    possible: UNITS[Math.max(best, UNITS.indexOf(largest))]!,
    nodes,
    zones: zones.names.filter((name) => !name.endsWith("/")).map((name) => name.replace(/^\//, "")),
    regions: regions.names.filter((name) => name !== ""),
  };
}

/**
 * The numbers of voters that the cluster may have, ascending. It grows to the replication factor. All founders vote at
 * first, so it may have more.
 */
export function voterCounts({ members, configuration, replicationFactor }: Layout): number[] {
  const { incoming, witnesses } = configuration;
  const least = Math.min(members.length, replicationFactor + witnesses.length);
  const length = Math.max(0, incoming.length - least) + 1;
  return Array.from({ length }, (_, more) => least + more);
}

/**
 * Returns the largest unit whose loss the cluster could survive with the best choice of `voterCount` voters, as an
 * index into `UNITS`.
 */
export function bestRank({ members }: Layout, voterCount: number): number {
  const spare = spareOf(voterCount);
  const canSpread = (unitOf: UnitOf): boolean => {
    const sizes = [...Map.groupBy(members, unitOf).values()].map(({ length }) => length);
    return sizes.reduce((sum, size) => sum + Math.min(size, spare), 0) >= voterCount;
  };
  return Number(spare > 0) + Number(canSpread(zoneOf)) + Number(canSpread(regionOf));
}

/** How many of so many voters may fail. */
export function spareOf(voterCount: number): number {
  return Math.floor((voterCount - 1) / 2);
}

export type UnitOf = (location: NodeLocation) => string;

export function regionOf({ region = "" }: NodeLocation): string {
  return region;
}

export function zoneOf({ region = "", zone = "" }: NodeLocation): string {
  return `${region}/${zone}`;
}
