/** Puts together what the nodes have told: one row for each node, and the state of the cluster in words. */
import {
  type ClusterMember,
  type ClusterStatus,
  type NodeLocation,
  type ReadReplicaStatus,
  locationAdvice,
  locationText,
  memberAdvice,
  survivalText,
} from "@kvs/protocol/internal";
import type { Health, Watched, WatchedNode } from "./cluster-watch.ts";

export interface ClusterView {
  /** The leader's status if it answers, since only it knows how far the others are. Otherwise the serving node's. */
  readonly status: ClusterStatus;
  readonly isSingle: boolean;
  readonly level: "success" | "warning" | "danger";
  readonly headline: string;
  readonly survival: string | undefined;
  readonly warnings: readonly string[];
  /** By region, zone and name. */
  readonly rows: readonly NodeRow[];
}

export interface NodeRow extends NodeLocation {
  readonly name: string;
  readonly address: string;
  readonly role: string;
  readonly isVoter: boolean;
  /** Whether it is a voter that responds and is neither the leader nor a candidate in an election. */
  readonly isFollower: boolean;
  /** Whether it takes part in the cluster; `undefined` while nobody can tell. */
  readonly isUp: boolean | undefined;
  readonly heardMs: number | undefined;
  readonly lagEntries?: number | undefined;
  readonly lagMs?: number | undefined;
  /** Absent while the node does not answer. */
  readonly health: Health | undefined;
  readonly version: string | undefined;
}

type Headline = Pick<ClusterView, "level" | "headline">;

/** What a check of health means when it warns or fails. The checks `survival`, `standby` and `verify` have words of their own. */
const CHECKS: Readonly<Record<string, string>> = {
  storage: "cannot write its files; see its log",
  memory: "is using far more memory than it is configured to use",
  disk_space: "is running out of disk space",
  disk_speed: "has a slow disk",
  backlog: "applies writes slower than they arrive",
  network: "is at its limit of connections or requests, or is shutting down",
  certificate: "has a certificate that expires soon, or has expired",
  audit: "cannot write its audit log, or has lost records",
  backup: "has a backup that is failing, is lagging or has a gap; see the Backups page",
  follower: "is lagging or is not receiving commits",
  clock: "has a clock that is behind the newest commit; check the clocks of all nodes",
};

/** `undefined` until the serving node has answered once. */
export function viewOf({ nodes, servingName }: Watched): ClusterView | undefined {
  const own = nodes.get(servingName ?? "")?.status;
  if (own === undefined) return undefined;
  const status = leadersStatus(nodes, own.term) ?? own;
  const rows = [
    ...status.members.map((member) => memberRow(member, status, nodes.get(member.name))),
    ...(status.replicas ?? []).map((replica) => replicaRow(replica, nodes.get(replica.name))),
  ].toSorted((one, other) => placeOf(one).localeCompare(placeOf(other), "en", { numeric: true }));
  const isSingle = rows.length === 1 && status.isStandby !== true;
  const warnings = [...rows.flatMap(warningsOf), ...verifyWarnings(rows), ...adviceOn(status)].map(
    withStop,
  );
  const survival = survivalOf(status, rows);
  return { status, isSingle, rows, warnings, survival, ...headlineOf(status, rows, warnings) };
}

/** The serving node may have lost a leader that the others still have. */
function leadersStatus(nodes: Watched["nodes"], termMin: number): ClusterStatus | undefined {
  return [...nodes.values()]
    .flatMap(({ status, failure }) =>
      failure === undefined && status?.role === "leader" ? [status] : [],
    )
    .filter(({ term }) => term >= termMin)
    .toSorted((one, other) => other.term - one.term)[0];
}

function placeOf(row: NodeRow): string {
  return `${locationText(row)} ${row.name}`;
}

function memberRow(member: ClusterMember, status: ClusterStatus, node?: WatchedNode): NodeRow {
  const { role, matchIndex, isActive, isPresumed } = member;
  const facts = factsOf(node);
  const own = facts.isUp === true ? node?.status : undefined;
  return {
    ...member,
    ...facts,
    role: roleOf(member, status),
    isVoter: role === "voter" || role === "witness",
    isFollower:
      role === "voter" && !member.isLeader && own !== undefined && own.role !== "candidate",
    isUp: isPresumed === true ? facts.isUp : (isActive ?? facts.isUp),
    // A leader knows nothing of a member that has never answered it.
    lagEntries: matchIndex ? Math.max(0, status.commitIndex - matchIndex) : undefined,
  };
}

/** Returns the role under the name that kvsctl shows. */
function roleOf({ role, isLeader }: ClusterMember, status: ClusterStatus): string {
  if (isLeader) return "leader";
  if (role === "learner" && status.isStandby === true) return "standby";
  return role;
}

function replicaRow(replica: ReadReplicaStatus, node?: WatchedNode): NodeRow {
  const facts = factsOf(node);
  return {
    ...replica,
    ...facts,
    lagMs: replica.lagMs ?? facts.lagMs,
    role: "read replica",
    isVoter: false,
    isFollower: false,
  };
}

function factsOf(
  node?: WatchedNode,
): Pick<NodeRow, "isUp" | "heardMs" | "health" | "version" | "lagMs"> {
  const { failure, status, heardMs, health } = node ?? {};
  const known = { heardMs, version: health?.version };
  if (failure !== undefined) return { ...known, isUp: false, health: undefined };
  const lagSeconds = health?.follower?.lag_seconds;
  return {
    ...known,
    isUp: status && true,
    health,
    lagMs: lagSeconds === undefined ? undefined : 1000 * lagSeconds,
  };
}

function warningsOf({ name, health, isUp, role, isFollower }: NodeRow): string[] {
  // The advice of the leader names the members that are down.
  const isMissed = isUp === false && (role === "read replica" || role === "standby");
  if (health === undefined) return isMissed ? [`${name} is unreachable`] : [];
  const isBehind = health.replication_status === "lagging" && isFollower;
  return [
    ...(isBehind ? [`${name} is far behind the leader`] : []),
    ...warningsOfHealth(name, health),
  ];
}

function warningsOfHealth(name: string, health: Health): string[] {
  const { checks, insecure = [], standby, follower } = health;
  const failing = Object.keys(CHECKS).filter((check) => /warn|fail/.test(checks[check] ?? ""));
  const cause = standby?.cause ?? follower?.cause;
  return [
    ...failing.map((check) => `${name} ${CHECKS[check]}`),
    ...(checks["standby"] === "warn"
      ? [`${name} reports the standby state ${standby?.state}`]
      : []),
    ...(cause === undefined ? [] : [`${name}: ${cause}`]),
    ...insecure.map((part) => `${name} is open to other machines: ${part}`),
  ];
}

/** Every node repeats the cluster's verdict, so only the newest is shown. */
function verifyWarnings(rows: readonly NodeRow[]): string[] {
  const known = rows.flatMap(({ name, health }) =>
    health?.verify ? [{ name, ...health.verify }] : [],
  );
  const [newest] = known.toSorted((one, other) => (other.ended_ms ?? 0) - (one.ended_ms ?? 0));
  const warnings = known.flatMap(({ name, quarantined, damaged }) => {
    if (quarantined)
      return `${name} is quarantined and serves no data. To repair it, run: kvsctl cluster repair ${name}`;
    return damaged ? `${name} has found damage in its store` : [];
  });
  if (newest?.verdict === "failed") warnings.push("The last verification failed");
  if (newest?.verdict === "incomplete") warnings.push("The last verification was incomplete");
  return warnings;
}

function adviceOn(status: ClusterStatus): string[] {
  if (status.isStandby === true) return [];
  const advice = [...memberAdvice(status), ...locationAdvice(status)];
  // A name keeps its case.
  const isName = (text: string): boolean =>
    status.members.some(({ name }) => text.startsWith(name));
  return advice
    .map((text) => text.replace(/^warning: /, ""))
    .map((text) => (isName(text) ? text : text[0]!.toUpperCase() + text.slice(1)));
}

function withStop(text: string): string {
  // A stop behind a command would be copied with it.
  return /\.$|kvsctl /.test(text) ? text : `${text}.`;
}

function headlineOf(
  status: ClusterStatus,
  rows: readonly NodeRow[],
  warnings: readonly string[],
): Headline {
  const { leaderName, isStandby } = status;
  const isFailing = rows.some(({ health }) => health?.status === "unhealthy");
  const down = rows.filter(({ isUp }) => isUp === false).map(({ name }) => name);
  const isWell = warnings.length === 0 && down.length === 0;
  const level = isFailing ? "danger" : isWell ? "success" : "warning";
  if (isStandby === true) return ofStandby(rows, level);
  if (leaderName === undefined) return withoutLeader(status.nodeName, rows);
  if (down.includes(leaderName)) {
    return { level: "warning", headline: `The leader ${leaderName} is unreachable.` };
  }
  if (down.length > 0) {
    const verb = down.length === 1 ? "is" : "are";
    return {
      level,
      headline: `The cluster accepts writes, but ${listOf(down)} ${verb} unreachable.`,
    };
  }
  return { level, headline: whileAllAnswer(leaderName, rows, isWell) };
}

function whileAllAnswer(leaderName: string, rows: readonly NodeRow[], isWell: boolean): string {
  const subject = rows.length === 1 ? "The server" : "The cluster";
  if (!isWell) return `${subject} needs attention.`;
  // Without the right `health`, nothing is known of disks and memory.
  const state = rows.some(({ health }) => health !== undefined) ? "is healthy" : "is running";
  const led = rows.length === 1 ? "" : `, and ${leaderName} is the leader`;
  return `${subject} ${state}${led}.`;
}

function ofStandby(rows: readonly NodeRow[], level: ClusterView["level"]): Headline {
  return rows.some(({ role }) => role === "standby")
    ? { level, headline: "This site is a standby and does not accept writes." }
    : {
        level: "warning",
        headline: "This site is fenced for a promotion and does not accept writes.",
      };
}

function withoutLeader(asked: string, rows: readonly NodeRow[]): Headline {
  const { voters, up, needed } = quorumOf(rows);
  if (up.length >= needed) {
    return {
      level: "warning",
      headline: "The cluster has no leader. Writes will wait until one is elected.",
    };
  }
  const reached = `${asked} can reach ${up.length} of ${voters.length} voters, but ${needed} are needed`;
  return {
    level: "danger",
    headline: `There is no quorum, so writes fail: ${reached}.`,
  };
}

function quorumOf(rows: readonly NodeRow[]): { voters: NodeRow[]; up: NodeRow[]; needed: number } {
  const voters = rows.filter(({ isVoter }) => isVoter);
  const up = voters.filter(({ isUp }) => isUp !== false);
  return { voters, up, needed: Math.floor(voters.length / 2) + 1 };
}

/** The leader says it only of a cluster with regions or zones. For any other, the voters are counted. */
function survivalOf(status: ClusterStatus, rows: readonly NodeRow[]): string | undefined {
  if (status.role !== "leader" || status.isStandby === true) return undefined;
  if (rows.length === 1) return "This is the only node, so there is no failover.";
  const { up, needed } = quorumOf(rows);
  const withData = up.filter(({ role }) => role !== "witness");
  const nodes = Math.max(0, Math.min(up.length - needed, withData.length - 1));
  const largest = nodes > 0 ? "node" : "none";
  const counted = { largest, possible: largest, nodes, zones: [], regions: [] } as const;
  const survival = status.survival ?? counted;
  // That it survives the loss of a zone that is down already is no news.
  const living = rows.filter(({ isUp }) => isUp !== false);
  const zones = survival.zones.filter((zone) => living.some((row) => locationText(row) === zone));
  const regions = survival.regions.filter((region) => living.some((row) => row.region === region));
  return `It ${survivalText({ ...survival, zones, regions })}.`;
}

/** n1, n2 and n3 */
export function listOf(names: readonly string[]): string {
  return new Intl.ListFormat("en-GB").format(names);
}
