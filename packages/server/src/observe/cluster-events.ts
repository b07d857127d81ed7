import { type Trace } from "@kvs/env";
import { type ClusterStatus, type NodeEvent } from "@kvs/protocol";

/** A member is silent after so many looks. A new leader has heard from nobody yet, and one late answer is no event. */
const SILENT_LOOKS = 4;

type Change = Omit<NodeEvent, "atMs">;
type Roles = Map<number | string, { readonly member: string; readonly role: string }>;

/** Finds events by comparing each status of a node with the one before. What begins and ends between two looks is missed. */
export class ClusterEvents {
  #before: ClusterStatus | undefined;
  /** Whether the node has stood for election since it last knew a leader. Without a quorum it does so again and again. */
  #hasStood = false;
  /** For how many looks each member, by id, has not answered this leader. */
  readonly #silences = new Map<number, number>();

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
    for (const id of this.#silences.keys()) {
      if (!members.some((each) => each.id === id)) this.#silences.delete(id);
    }
    for (const { id, name: member, isActive, role } of members) {
      const looks = this.#silences.get(id) ?? 0;
      if (isActive === false && role !== "joining") {
        this.#silences.set(id, looks + 1);
        if (looks + 1 === SILENT_LOOKS) changes.push({ type: "memberSilent", member, term });
        continue;
      }
      this.#silences.delete(id);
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
  // A new node sees every member as "joining" until it receives the Raft configuration.
  const knewRoles = before.members.some(({ role }) => role !== "joining");
  for (const [key, { member, role }] of current) {
    if (old.get(key)?.role === role) continue;
    // A leaving member also appears as "joining", between leaving the configuration and the list.
    if (old.has(key) && (!knewRoles || role === "joining")) continue;
    changes.push({ type: old.has(key) ? "memberChanged" : "memberAdded", member, term, role });
  }
  for (const [key, { member }] of old) {
    if (!current.has(key)) changes.push({ type: "memberRemoved", member, term });
  }
  return changes;
}

/**
 * Returns the role of each node. Members are keyed by id, because a lost member and its replacement
 * have the same name. Read replicas have no id, and are keyed by name.
 */
function rolesOf({ members, replicas = [] }: ClusterStatus): Roles {
  const roles: Roles = new Map();
  // A member without an address is known only by its id so far.
  for (const { id, name, role, address } of members) {
    if (address !== "") roles.set(id, { member: name, role });
  }
  for (const { name } of replicas) roles.set(name, { member: name, role: "replica" });
  return roles;
}
