import { setTimeout as sleep } from "node:timers/promises";
import type { ConnectedDatabase } from "@kvs/client";
import { formatSize, isKvsError } from "@kvs/env/internal";
import {
  type ClusterMember,
  type ClusterStatus,
  type NodeTiming,
  type ReadReplicaStatus,
  type VerifiedCopy,
  locationAdvice,
  locationText,
  memberAdvice,
  returnNotice,
  survivalText,
} from "@kvs/protocol/internal";
import { CommandFailure, type Invocation, urlOfNode, withDatabase } from "../invocation.ts";

/** Time for another node to say what it knows. */
const STATUS_MS = 1000;
/** Between two looks whether a node is gone. */
const POLL_MS = 200;

/** Prints the nodes, who leads, and how far each is. */
export function clusterStatus(invocation: Invocation): Promise<void> {
  const { output } = invocation;
  return withDatabase(invocation, async (database) => {
    const { status, quarantined } = await askNewest(invocation, database, async (node, known) => ({
      status: known,
      quarantined: await quarantinedNames(node, known),
    }));
    const reports = await askEachNode(invocation, status);
    const timings = timingsOf(status, reports);
    if (output.isJson) {
      const withReport = <T extends { readonly name: string }>(node: T): T => {
        const timing = timings.get(node.name);
        const serverVersion = reports.get(node.name)?.serverVersion;
        return { ...node, ...(timing && { timing }), ...(serverVersion && { serverVersion }) };
      };
      return output.value({
        ...status,
        members: status.members.map(withReport),
        ...(status.replicas && { replicas: status.replicas.map(withReport) }),
        ...(quarantined.length > 0 && { quarantined }),
      });
    }
    await printNodes(invocation, status, quarantined, reports);
    if (status.isStandby === true) {
      return output.say("this site does not accept writes; see: kvsctl standby status");
    }
    const { leaderName, nodeName, term, role, preferredRegion, survival } = status;
    const leader = leaderName === undefined ? "no leader" : `${leaderName} is the leader`;
    const prefers = preferredRegion === undefined ? "" : `, preferred region ${preferredRegion}`;
    for (const line of [...status.members.flatMap(copyLines), ...timingLines(timings)])
      await output.line(line);
    await output.line(`${leader}, term ${term}${prefers}`);
    if (survival !== undefined) await output.line(survivalText(survival));
    const repairs = quarantined.map(
      (name) => `${name} is quarantined and serves no data; run: kvsctl cluster repair ${name}`,
    );
    for (const advice of [...locationAdvice(status), ...memberAdvice(status), ...repairs])
      await output.say(advice);
    if (role === "leader") return undefined;
    return output.line(`(as reported by ${nodeName}; only the leader knows each node's progress)`);
  });
}

async function printNodes(
  { output }: Invocation,
  status: ClusterStatus,
  quarantined: readonly string[],
  reports: ReadonlyMap<string, ClusterStatus>,
): Promise<void> {
  const hasLocations = status.members.some((member) => locationText(member) !== "");
  const location = hasLocations ? ["location"] : [];
  const versionOf = (name: string): string => reports.get(name)?.serverVersion ?? "";
  await output.table(
    ["node", "address", "role", "state", "log", "behind", ...location, "version"],
    status.members.map((member) => [
      ...rowOf(member, status, quarantined.includes(member.name)),
      ...(hasLocations ? [locationText(member)] : []),
      versionOf(member.name),
    ]),
  );
  if (status.replicas !== undefined && status.replicas.length > 0) {
    const heads = ["read replica", "address", "location", "source", "lag", "version"];
    const rows = status.replicas.map((replica) => [
      ...replicaRow(replica),
      versionOf(replica.name),
    ]);
    await output.table(heads, rows);
  }
}

/**
 * Returns each node's own status by name, because only a node itself knows its version and its
 * delays. A node that does not respond is left out.
 */
async function askEachNode(
  invocation: Invocation,
  status: ClusterStatus,
): Promise<Map<string, ClusterStatus>> {
  const active = status.members.filter(({ isActive }) => isActive === true);
  const others = [...active, ...(status.replicas ?? [])].filter(
    ({ name }) => name !== status.nodeName,
  );
  const statuses = await Promise.all(
    others.map(({ address }) => askNode(invocation, address, async (_node, own) => own)),
  );
  const reports = [status, ...statuses].filter((each) => each !== undefined);
  return new Map(reports.map((each) => [each.nodeName, each]));
}

/** Returns the delays of the responding node and of the nodes that vote. */
function timingsOf(
  status: ClusterStatus,
  reports: ReadonlyMap<string, ClusterStatus>,
): Map<string, NodeTiming> {
  const timings = new Map<string, NodeTiming>();
  for (const [name, { role, timing }] of reports) {
    if (timing && (name === status.nodeName || role !== "learner")) timings.set(name, timing);
  }
  return timings;
}

function timingLines(timings: ReadonlyMap<string, NodeTiming>): string[] {
  const nodes = [...timings].toSorted(([one], [other]) => (one < other ? -1 : 1));
  const timeouts = nodes.map(([name, { electionTimeoutMs }]) => `${name} ${electionTimeoutMs} ms`);
  const slowDisks = nodes
    .filter(([, { isDiskSlow }]) => isDiskSlow)
    .map(([name, { syncMs }]) => `${name} has a slow disk: a sync takes ${syncMs} ms`);
  return nodes.length > 1 ? [`election timeout: ${timeouts.join(", ")}`, ...slowDisks] : slowDisks;
}

function replicaRow(replica: ReadReplicaStatus): readonly string[] {
  const { name, address, source, lagMs } = replica;
  return [name, address, locationText(replica), source, lagMs === undefined ? "" : `${lagMs} ms`];
}

/** The nodes that the newest verification has stopped. None are known without a leader, or without the right to ask. */
async function quarantinedNames(node: ConnectedDatabase, status: ClusterStatus): Promise<string[]> {
  if (status.role !== "leader") return [];
  try {
    const { running, last } = await node.cluster().verifyStatus();
    const isRemoved = ({ name, kind }: VerifiedCopy): boolean =>
      (kind === "voter" || kind === "learner") &&
      status.members.every((each) => each.name !== name);
    const copies = (running ?? last)?.copies ?? [];
    return copies.filter((copy) => copy.isQuarantined && !isRemoved(copy)).map(({ name }) => name);
  } catch (error) {
    if (isKvsError(error)) return [];
    throw error;
  }
}

function newestStatus(invocation: Invocation, database: ConnectedDatabase): Promise<ClusterStatus> {
  return askNewest(invocation, database, async (_node, status) => status);
}

/** Calls `ask` with the leader and its status, for only the leader knows how far the others are; else with the node of `database`. */
async function askNewest<T>(
  invocation: Invocation,
  database: ConnectedDatabase,
  ask: (node: ConnectedDatabase, status: ClusterStatus) => Promise<T>,
): Promise<T> {
  const status = await database.cluster().getClusterStatus();
  const leader = status.members.find(({ isLeader }) => isLeader);
  if (leader === undefined || status.role === "leader") return ask(database, status);
  return (await askNode(invocation, leader.address, ask)) ?? ask(database, status);
}

/** Calls `ask` with the node at this address and its status. `undefined` if it is gone, or only other nodes reach it. */
async function askNode<T>(
  { options, output }: Invocation,
  address: string,
  ask: (node: ConnectedDatabase, status: ClusterStatus) => Promise<T>,
): Promise<T | undefined> {
  const toNode = { ...options, url: urlOfNode(options.url, address), timeout: STATUS_MS };
  try {
    return await withDatabase({ output, options: toNode }, async (other) =>
      ask(other, await other.cluster().getClusterStatus()),
    );
  } catch (error) {
    if (isKvsError(error)) return undefined;
    throw error;
  }
}

/** Hands leadership over, and tells who leads then. */
export function transfer(invocation: Invocation, to: string | undefined): Promise<void> {
  const { output } = invocation;
  return withDatabase(invocation, async (database) => {
    const before = await database.cluster().getClusterStatus();
    const leaderName = await database.cluster().transferLeadership(to);
    if (output.isJson) await output.value({ leaderName });
    else await output.line(`${leaderName} is the leader`);
    const notice = returnNotice(before, leaderName);
    if (notice !== undefined) await output.say(notice);
  });
}

/** Prints who the members are, whoever leads: number, name, address, role. */
export function members(invocation: Invocation): Promise<void> {
  const { output } = invocation;
  return withDatabase(invocation, async (database) => {
    const status = await database.cluster().getClusterStatus();
    const rows = status.members.map(({ id, name, address, role }) => ({ id, name, address, role }));
    if (output.isJson) for (const row of rows) await output.value(row);
    else await output.table(["id", "node", "address", "role"], rows.map(Object.values));
  });
}

/** Flags of `cluster add`. */
export interface AddFlags {
  readonly name?: string;
  /** Minutes. */
  readonly expires: number;
}

/** Makes a token for a new node, and tells how to start it. */
export function addNode(invocation: Invocation, { name, expires }: AddFlags): Promise<void> {
  const { output } = invocation;
  return withDatabase(invocation, async (database) => {
    const cluster = database.cluster();
    const options = { ttlMs: expires * 60_000, ...(name !== undefined && { name }) };
    const token = await cluster.addNode(options);
    const leader = await cluster.getLeader();
    if (output.isJson) return output.value({ ...token, address: leader?.address });
    const until = new Date(token.expiresAtMs).toISOString();
    await output.line(`--join ${leader?.address ?? "HOST:PORT"} --join-token ${token.token}`);
    return output.say(
      `Start the new node with these kvs-server flags. The token works once, and expires at ${until}.`,
    );
  });
}

/** Takes a node out, and waits until it is. */
export function removeNode(invocation: Invocation, name: string): Promise<void> {
  const { output, options } = invocation;
  return withDatabase(invocation, async (database) => {
    const before = await newestStatus(invocation, database);
    // A lost node and the one that is to take its place may have the same name: the older one goes.
    const ids = before.members.filter((member) => member.name === name).map(({ id }) => id);
    await database.cluster().leaveCluster(name);
    const endMs = performance.now() + options.timeout;
    // A read replica has no id, and is gone with the answer.
    while (ids.length > 0 && !(await isGone(invocation, database, Math.min(...ids)))) {
      if (performance.now() > endMs) {
        throw new CommandFailure(
          `timed out waiting for ${name} to leave; its removal was accepted, so check kvsctl cluster status`,
        );
      }
      await sleep(POLL_MS);
    }
    const isListed = before.replicas?.some((replica) => replica.name === name) === true;
    const other = isListed ? "read replica" : "read replica or known standby node";
    const what = ids.length > 0 ? "member" : other;
    if (output.isJson) await output.value({ removed: name });
    else await output.line(`${name} is no longer a ${what}; stop it and delete its data`);
  });
}

async function isGone(
  invocation: Invocation,
  database: ConnectedDatabase,
  id: number,
): Promise<boolean> {
  try {
    // A node that is gone may never hear of it, but it cannot answer this: then another one is asked.
    await database.kv.get("?");
    const status = await newestStatus(invocation, database);
    return status.members.every((member) => member.id !== id);
  } catch (error) {
    if (isKvsError(error) && error.retryable) return false; // another one begins to lead
    throw error;
  }
}

function rowOf(
  member: ClusterMember,
  { commitIndex }: ClusterStatus,
  isQuarantined: boolean,
): readonly string[] {
  const { name, address, role, isLeader, matchIndex, isActive } = member;
  if (member.isPresumed === true) return [name, address, role, "no response yet", "", ""];
  const count = Math.max(0, commitIndex - (matchIndex ?? 0));
  // Of a silent node only the past is known: it may have lost its data since.
  const known = isActive === false ? `${count}+` : String(count);
  const behind = matchIndex === undefined ? "" : known;
  return [
    name,
    address,
    isLeader ? "leader" : role,
    isQuarantined && isActive === true ? "quarantined" : stateOf(member),
    String(matchIndex ?? ""),
    behind,
  ];
}

function stateOf({ isActive, copy }: ClusterMember): string {
  if (isActive === false) return "unreachable";
  if (copy !== undefined) return "copying";
  return isActive === true ? "up" : "";
}

function copyLines({ name, copy }: ClusterMember): string[] {
  if (copy === undefined) return [];
  const { copiedBytes, totalBytes } = copy;
  if (totalBytes === undefined) return [`the leader is preparing a copy of the data for ${name}`];
  return [`${name} has copied ${formatSize(copiedBytes)} of ${formatSize(totalBytes)}`];
}
