/** The cluster as the shell's `rs.status()` and `rs.conf()` show it. Nodes without a known port for drivers are left out, as in `hello`. */
import type { GatewayMember } from "@kvs/protocol";
import type { Command, Reply, Scope } from "../command.ts";
import type { Topology } from "../hello.ts";
import { requireAdmin } from "./catalog.ts";
import { mongoError } from "./errors.ts";
import { membersOf } from "./members.ts";

/** MongoDB's numbers. */
const STATES = { PRIMARY: 1, SECONDARY: 2, STARTUP2: 5, ARBITER: 7, "(not reachable/healthy)": 8 };

/** Only the leader knows whether other nodes answer, so elsewhere they have no `health`. */
export async function replSetGetStatus(
  command: Command,
  scope: Scope,
  topology: Topology,
): Promise<Reply> {
  const { set, date, term, members } = await describe(command, scope, topology);
  const shown = members.map((member) => {
    const { id, address, isSelf, isActive = isSelf || undefined } = member;
    const stateStr = stateOf(member);
    const health = isActive === undefined ? undefined : Number(isActive);
    const self = isSelf || undefined;
    return { _id: id, name: address, health, state: STATES[stateStr], stateStr, self };
  });
  const myState = shown.find(({ self }) => self)?.state;
  return { set, date, myState, term, members: shown };
}

export async function replSetGetConfig(
  command: Command,
  scope: Scope,
  topology: Topology,
): Promise<Reply> {
  const { set, version, members } = await describe(command, scope, topology);
  const shown = members.map(({ id, address, role }) => ({
    _id: id,
    host: address,
    arbiterOnly: role === "witness",
    priority: Number(role === "voter"),
    votes: Number(role === "voter" || role === "witness"),
  }));
  const config = { _id: set, version, members: shown };
  if (membersOf(command).flag("commitmentStatus") !== true) return { config };
  return { config, commitmentStatus: members.every(({ role }) => role !== "joining") };
}

interface Member extends GatewayMember {
  readonly id: number;
  readonly isActive: boolean | undefined;
}

interface ReplicaSet {
  readonly set: unknown;
  readonly version: unknown;
  readonly date: unknown;
  readonly term: bigint;
  readonly members: readonly Member[];
}

async function describe(command: Command, scope: Scope, topology: Topology): Promise<ReplicaSet> {
  requireAdmin(command);
  const status = await scope.executor.execute({ type: "clusterStatus" }, scope.context);
  const { setName, setVersion, localTime, msg } = topology.answer("hello");
  if (msg !== undefined) {
    const message =
      `${command.name} requires a replica set, but this server presents itself as a router (mongos); ` +
      "set mongodb.replica_set";
    throw mongoError("CommandNotFound", message, { info: "mongos" });
  }
  const { term, members } = topology.cluster;
  // Both lists are in the order of the names.
  if (setName === undefined || members.length !== status.members.length)
    throw mongoError("TemporarilyUnavailable", "the cluster's membership is changing; try again");
  const all = members.map((member, at): Member => {
    const { id, isActive } = status.members[at]!;
    return { ...member, id, isActive };
  });
  return {
    set: setName,
    version: setVersion,
    date: localTime,
    term: BigInt(term),
    members: all.filter(({ address }) => address !== undefined),
  };
}

function stateOf({ role, isLeader, isActive }: Member): keyof typeof STATES {
  if (isLeader) return "PRIMARY";
  if (isActive === false) return "(not reachable/healthy)";
  if (role === "joining") return "STARTUP2";
  return role === "witness" ? "ARBITER" : "SECONDARY";
}
