/**
 * Chooses the source of each read replica: the node whose commit stream the replica reads.
 *
 *   a region with a member            a region without one
 *   member ──▶ replica                member ══(remote link)══▶ relay ──▶ replica
 *      └─────▶ replica                                            └─────▶ replica
 *
 * 1. In a region, at most one replica that reports has a source in another region. So a link carries each write once.
 * 2. A replica keeps its source while that works.
 * 3. The source of a relay is a member. A relay checks that itself before it serves another replica, so that no cycle
 *    forms while some replicas have heard of a change and others have not.
 *
 * Nodes without a region count as one region.
 */
import { type NodeLocation } from "@kvs/protocol";

/** A member that answers its leader and holds data. */
export interface SourceMember extends NodeLocation {
  readonly name: string;
  readonly isLeader: boolean;
}

/** A replica that reports. */
export interface ReportingReplica extends NodeLocation {
  readonly name: string;
  /** Its source so far; "" if it has none. */
  readonly source: string;
  /** Whether it has got nothing from that source for a while, or stays far behind. */
  readonly isStuck: boolean;
  /** Whether it is quarantined or too damaged to apply commits, and so serves no other replica. */
  readonly isWithdrawn?: boolean | undefined;
  /** How well it would serve as a relay; more is better. */
  readonly fitness: number;
}

/** The source of each replica, by name. @param replicas In the order of their names. @param members At least one. */
export function chooseSources(
  replicas: readonly ReportingReplica[],
  members: readonly SourceMember[],
): Map<string, string> {
  const sources = new Map<string, string>();
  for (const region of new Set(replicas.map((each) => each.region))) {
    const inRegion = replicas.filter((each) => each.region === region);
    const near = members.filter((each) => each.region === region);
    if (near.length > 0) {
      for (const replica of inRegion) sources.set(replica.name, nearSource(replica, near, sources));
      continue;
    }
    const relay = chooseRelay(inRegion, members);
    for (const { name } of inRegion) sources.set(name, relay.name);
    sources.set(relay.name, remoteSource(relay, members));
  }
  return sources;
}

/** Prefers the replica's zone, then a member that does not lead, then the member that serves the fewest replicas. */
function nearSource(
  replica: ReportingReplica,
  near: readonly SourceMember[],
  chosen: ReadonlyMap<string, string>,
): string {
  const kept = keptOrNext(replica, near);
  if (kept !== undefined) return kept;
  const loadOf = ({ name }: SourceMember): number =>
    [...chosen.values()].filter((source) => source === name).length;
  const isAway = ({ zone }: SourceMember): number => Number(zone !== replica.zone);
  return near.toSorted(
    (a, b) =>
      isAway(a) - isAway(b) || Number(a.isLeader) - Number(b.isLeader) || loadOf(a) - loadOf(b),
  )[0]!.name;
}

/** The leader has each commit first, and any other member may be a further trip away. */
function remoteSource(relay: ReportingReplica, members: readonly SourceMember[]): string {
  const leader = members.find(({ isLeader }) => isLeader) ?? members[0]!;
  return keptOrNext(relay, members) ?? leader.name;
}

/** If the replica's source is one of these members: that one, or the next in turn if it does not work. */
function keptOrNext(
  { source, isStuck }: ReportingReplica,
  members: readonly SourceMember[],
): string | undefined {
  const at = members.findIndex(({ name }) => name === source);
  return at === -1 ? undefined : members[(at + Number(isStuck)) % members.length]!.name;
}

/**
 * Keeps the region's relay unless it is stuck. The replicas behind a stuck relay are stuck too, so their reports do not
 * show which would do better. They take turns, beginning with the one after the relay.
 */
function chooseRelay(
  replicas: readonly ReportingReplica[],
  members: readonly SourceMember[],
): ReportingReplica {
  const readsFromReplica = ({ source }: ReportingReplica): boolean =>
    replicas.some(({ name }) => name === source);
  const hasReaders = ({ name }: ReportingReplica): boolean =>
    replicas.some(({ source }) => source === name);
  const readsFromMember = ({ source }: ReportingReplica): boolean =>
    members.some(({ name }) => name === source);
  const relay =
    replicas.find((each) => hasReaders(each) && !readsFromReplica(each)) ??
    replicas.find(readsFromMember);
  if (relay?.isStuck === false && relay.isWithdrawn !== true) return relay;
  const at = relay === undefined ? 0 : replicas.indexOf(relay) + 1;
  const inTurn = [...replicas.slice(at), ...replicas.slice(0, at)];
  return inTurn.toSorted((a, b) => b.fitness - a.fitness)[0]!;
}
