/**
 * Decides at a start which group a node belongs to.
 *
 * A node that has never seen a term has promised nothing, so its options decide, and a mistake in them can still be
 * corrected. From its first term on, the folder decides.
 */
import { ByteReader, digestOf, encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, KvsError, randomId } from "@kvs/env/internal";

import { type NodeId } from "../core/ids.ts";
import { invalidOptions } from "../core/raft-error.ts";
import { GROUP, type ReplicaFolder } from "../driver/replica-folder.ts";
import { type GroupLog } from "../store/group-log.ts";
import { type AdminClient, type PeerResult } from "./admin-client.ts";
import { NodeFile, type NodeFileContent } from "./node-file.ts";
import { type ServiceSettings } from "./options.ts";

/** A founder's first start waits this long for a peer that drops packets. */
const CHECK_MS = 1000;
const REFUSALS = ["RAFT_ID_IN_USE", "RAFT_REMOVED", "RAFT_OTHER_GROUP", "RAFT_OTHER_HISTORY"];

interface Starting {
  readonly environment: Environment;
  readonly settings: ServiceSettings;
  readonly folder: ReplicaFolder;
  readonly admin: AdminClient;
}

/** @throws {KvsError} `RAFT_INVALID_OPTIONS`, `RAFT_ID_IN_USE`, `RAFT_REMOVED`, `RAFT_OTHER_GROUP`; as `callLeader`. */
export async function identify(
  starting: Starting,
): Promise<{ readonly log: GroupLog; readonly file: NodeFile }> {
  const { environment, settings, folder } = starting;
  const { self, founders } = settings;
  const stored = await NodeFile.read(environment, folder.path);
  const hadLog = folder.logs.groups().includes(GROUP);
  const incoming = [...founders.keys()].toSorted((left, right) => left - right);
  let log = await folder.logs.group(GROUP, { incoming });
  const { hardState, base } = log.image();
  if (hardState.term > 0) {
    if (stored === undefined)
      throw invalidOptions(
        `${folder.path} has a log but no "service" file: either openReplica created the folder, or the file was lost`,
      );
    await requireKnownIds(starting, stored);
    const file = folder.own(new NodeFile(environment, folder.path, stored));
    await file.update({ addresses: withChangedAddresses(stored, founders), configured: founders });
    return { log, file };
  }
  if (base.configuration.incoming.join() !== incoming.join()) {
    await folder.logs.drop(GROUP);
    log = await folder.logs.group(GROUP, { incoming });
  }
  const id = (hadLog ? stored?.folder : undefined) ?? randomId(environment.random);
  const cluster = founders.size === 0 ? 0 : clusterOf(incoming, founders);
  const content = {
    self,
    folder: id,
    cluster,
    origin: 0,
    addresses: founders,
    configured: founders,
  };
  const file = folder.own(new NodeFile(environment, folder.path, content));
  await file.update({});
  if (founders.size === 0) await join(starting, file);
  else await checkWithFounders(starting, content);
  return { log, file };
}

function withChangedAddresses(
  { addresses, configured }: NodeFileContent,
  founders: ReadonlyMap<NodeId, string>,
): Map<NodeId, string> {
  const changed = [...founders].filter(
    ([node, address]) => addresses.has(node) && configured.get(node) !== address,
  );
  return new Map([...addresses, ...changed]);
}

/** Founders with different lists get different numbers. They could otherwise form two majorities of one group. */
function clusterOf(ids: readonly NodeId[], founders: ReadonlyMap<NodeId, string>): number {
  const list = ids.map((node) => `${node}=${founders.get(node)!.toLowerCase()}`).join();
  return 1 + new ByteReader(digestOf(encodeUtf8(list))).u48();
}

async function join({ settings, admin }: Starting, file: NodeFile): Promise<void> {
  const { self, address, seeds, limits } = settings;
  const request = { type: "join", node: self, folder: file.content.folder, address } as const;
  const options = { ...limits, what: "joining", addresses: () => seeds };
  const { cluster, addresses } = (await admin.callLeader(request, options))!;
  await file.update({ cluster, addresses });
}

/** A founder with an empty folder may have lost its earlier one. The peers that are running can tell before it votes. */
async function checkWithFounders({ admin }: Starting, content: NodeFileContent): Promise<void> {
  for (const answer of await askOthers(admin, content.addresses, content))
    if (answer.type === "refused") throw answer.error;
}

/** Refuses ids in `members` that the group never had. Peers may know of nodes that joined while this one was down. */
async function requireKnownIds(
  { settings, admin, folder }: Starting,
  stored: NodeFileContent,
): Promise<void> {
  const { founders } = settings;
  const unknown = new Set(founders.keys());
  for (const node of [...stored.addresses.keys(), ...stored.configured.keys()])
    unknown.delete(node);
  if (unknown.size === 0) return;
  for (const answer of await askOthers(admin, founders, stored)) {
    if (answer.type !== "accepted" || answer.result?.cluster !== stored.cluster) continue;
    for (const node of answer.result.addresses.keys()) unknown.delete(node);
  }
  if (unknown.size === 0) return;
  throw invalidOptions(
    `the option "members" must list only nodes of the group in ${folder.path}, but also has ${[...unknown].join(", ")}; ` +
      'to add a node, start it with an empty folder and the option "join"',
  );
}

/** A peer that does not respond is `silent`. */
type PeerAnswer =
  | { readonly type: "accepted"; readonly result: PeerResult | undefined }
  | { readonly type: "refused"; readonly error: KvsError }
  | { readonly type: "silent" };

/** Asks a peer whether it knows a reason why this node may not take part. */
export async function askPeer(
  admin: AdminClient,
  address: string,
  { self, cluster, origin, folder }: NodeFileContent,
): Promise<PeerAnswer> {
  const response = await admin.call(
    address,
    { type: "check", cluster, origin, node: self, folder },
    CHECK_MS,
  );
  if (response.type === "result") return { type: "accepted", result: response.result };
  if (!REFUSALS.includes(response.code)) return { type: "silent" };
  const error = new KvsError(response.code, response.message, { outcome: "none" });
  return { type: "refused", error };
}

function askOthers(
  admin: AdminClient,
  nodes: ReadonlyMap<NodeId, string>,
  content: NodeFileContent,
): Promise<PeerAnswer[]> {
  const others = [...nodes].filter(([node]) => node !== content.self);
  return Promise.all(others.map(([, address]) => askPeer(admin, address, content)));
}
