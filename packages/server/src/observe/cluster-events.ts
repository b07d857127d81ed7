import { type Trace } from "@kvs/env";
import { type ClusterStatus, type NodeEvent } from "@kvs/protocol";

/** A member is silent after so many looks. A new leader has heard from nobody yet, and one late answer is no event. */
const SILENT_LOOKS = 4;

type Change = Omit<NodeEvent, "atMs">;

/** Finds events by comparing each status of a node with the one before. What begins and ends between two looks is missed. */
export class ClusterEvents {
  #before: ClusterStatus | undefined;
  /** Whether the node has stood for election since it last knew a leader. Without a quorum it does so again and again. */
  #hasStood = false;
  /** For how many looks each member has not answered this leader. */
  readonly #silences = new Map<string, number>();

  /** The leader in the last status. */
  get leaderName(): string | undefined {
    return this.#before?.leaderName;
  }

  /** The events between the last call and this status. */
  since(status: ClusterStatus, atMs: number): NodeEvent[] {
    const before = this.#before;
    this.#before = status;
    const { nodeName: member, term } = status;
    const changes: Change[] = [
      ...(before === undefined ? [{ type: "started", member, term } as const] : []),
      ...this.#ofLeader(before, status),
      ...(before === undefined ? [] : ofMembers(before, status)),
      ...this.#ofSilence(status),
    ];
    return changes.map((change) => Object.assign({ atMs }, change));
  }

  #ofLeader(before: ClusterStatus | undefined, status: ClusterStatus): Change[] {
    const { leaderName, term, role, nodeName } = status;
    if (leaderName !== undefined) {
      this.#hasStood = false;
      const isNew = leaderName !== before?.leaderName || term !== before.term;
      return isNew ? [{ type: "leaderElected", member: leaderName, term }] : [];
    }
    const changes: Change[] = [];
    if (before?.leaderName !== undefined) {
      changes.push({ type: "leaderLost", member: before.leaderName, term: before.term });
    }
    if (role === "candidate" && !this.#hasStood) {
      this.#hasStood = true;
      changes.push({ type: "electionStarted", member: nodeName, term });
    }
    return changes;
  }

  #ofSilence({ members, term }: ClusterStatus): Change[] {
    const changes: Change[] = [];
    for (const name of this.#silences.keys()) {
      if (!members.some((each) => each.name === name)) this.#silences.delete(name);
    }
    for (const { name: member, isActive, role } of members) {
      const looks = this.#silences.get(member) ?? 0;
      if (isActive === false && role !== "joining") {
        this.#silences.set(member, looks + 1);
        if (looks + 1 === SILENT_LOOKS) changes.push({ type: "memberSilent", member, term });
        continue;
      }
      this.#silences.delete(member);
      if (isActive === true && looks >= SILENT_LOOKS) {
        changes.push({ type: "memberAnswers", member, term });
      }
    }
    return changes;
  }
}

/**
 * Logs the events that concern members and the leader. This node's own elections and leadership are
 * left out, because `TimingMonitor` and `Leadership` log them.
 *
 * @param previousLeader The leader in the status before the event. A failover that is faster than a
 *   sweep has no `leaderLost` event, so the line about the new leader names the previous leader.
 */
export function logEvent(
  trace: Trace,
  { type, member, role, term }: NodeEvent,
  nodeName: string,
  previousLeader: string | undefined,
): void {
  const message = MESSAGES[type];
  if (message === undefined) return;
  if ((type === "leaderElected" || type === "leaderLost") && member === nodeName) return;
  const fields = {
    member,
    ...(role !== undefined && { role }),
    ...(type === "leaderElected" && previousLeader !== undefined && { previousLeader }),
    term,
  };
  const level = type === "memberSilent" || type === "leaderLost" ? "warn" : "info";
  trace.event(level, "server.members", message, fields);
}

const MESSAGES: Partial<Record<NodeEvent["type"], string>> = {
  leaderElected: "a leader was elected",
  leaderLost: "the leader is unreachable or has stepped down",
  memberAdded: "a node was added to the cluster",
  memberChanged: "a node has a new role",
  memberRemoved: "a node has left the cluster",
  memberSilent: "a node has stopped responding",
  memberAnswers: "a node is responding again",
};

function ofMembers(before: ClusterStatus, status: ClusterStatus): Change[] {
  const [old, current] = [rolesOf(before), rolesOf(status)];
  const { term } = status;
  const changes: Change[] = [];
  for (const [member, role] of current) {
    if (old.get(member) === role) continue;
    changes.push({ type: old.has(member) ? "memberChanged" : "memberAdded", member, term, role });
  }
  for (const member of old.keys()) {
    if (!current.has(member)) changes.push({ type: "memberRemoved", member, term });
  }
  return changes;
}

function rolesOf({ members, replicas = [] }: ClusterStatus): Map<string, string> {
  const roles = new Map<string, string>();
  // A member without an address is known only by its id so far.
  for (const { name, role, address } of members) if (address !== "") roles.set(name, role);
  for (const { name } of replicas) roles.set(name, "replica");
  return roles;
}
