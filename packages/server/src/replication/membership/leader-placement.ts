import { type Environment } from "@kvs/env";
import { type NodeId, type RaftNode } from "@kvs/raft";
import { askNode } from "../../calls/ask-node.ts";
import { type MemberEntry, type MemberList } from "./membership-store.ts";
import { type Roster } from "./roster.ts";
import { type SteadyMembers } from "./steady-members.ts";

export interface LeaderPlacementDependencies {
  readonly environment: Environment;
  readonly node: RaftNode;
  readonly roster: Roster;
  readonly steady: SteadyMembers;
  readonly transfer: (to: NodeId) => Promise<void>;
}

/**
 * Hands leadership to a steady voter in the preferred region, if this leader is outside it and that voter agrees.
 *
 * 1. Every leader reads the preferred region from the same member list, and a leader inside that region stays. So
 *    leadership does not circle.
 * 2. A voter with a full disk or a damaged store declines, because it would only hand leadership on, or refuse writes.
 * 3. If leadership comes back anyway, the next attempt with that voter waits twice as long.
 *
 * @throws {KvsError} as `Leadership.transfer`.
 */
export async function moveLeader(
  deps: LeaderPlacementDependencies,
  list: MemberList,
): Promise<void> {
  const { environment, node, roster, steady, transfer } = deps;
  const target = chooseLeader(deps, list);
  if (target === undefined) return;
  const { id, name, region = "" } = target;
  const { term } = node.core;
  const status = await askNode(environment, target.address);
  if (node.role !== "leader" || node.core.term !== term) return;
  const isThere = status?.clusterId === roster.clusterId && status.nodeId === id;
  if (!isThere || status.declinesLeadership === true) {
    // The voter is not steady for a while, so the next check tries another one.
    steady.restart(id);
    return;
  }
  const message = "transferring leadership to the preferred region";
  environment.trace.event("info", "server.members", message, { name, region });
  steady.noteSetback(id);
  await transfer(id);
}

function chooseLeader(
  { node, roster, steady }: LeaderPlacementDependencies,
  { members }: MemberList,
): MemberEntry | undefined {
  const { preferredRegion } = roster;
  if (preferredRegion === undefined || roster.location.region === preferredRegion) return undefined;
  const { incoming } = node.configuration;
  return members.find(({ id, region, isWitness, isLeaving }) => {
    const canLead = id !== roster.self && incoming.includes(id) && !isWitness && !isLeaving;
    return canLead && region === preferredRegion && steady.isSteady(id);
  });
}
