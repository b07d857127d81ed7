import { type Environment, ignoreFailure } from "@kvs/env/internal";
import { type NetworkTransport, type NodeId, type RaftNode } from "@kvs/raft";
import { askNode } from "../../calls/ask-node.ts";
import { type ClusterOptions, addressOf } from "../cluster-options.ts";
import { type Fence } from "../fence.ts";
import { FormatGate } from "../format-gate.ts";
import { type JoinOptions } from "./identify.ts";
import { moveLeader } from "./leader-placement.ts";
import { locationOf } from "./location.ts";
import { LostDiskCheck } from "./lost-disk-check.ts";
import { MemberLocations } from "./member-locations.ts";
import { Membership } from "./membership.ts";
import { MembershipReconciler, type VersionedList } from "./membership-reconciler.ts";
import { DEFAULT_MEMBERSHIP, type MembershipSettings } from "./membership-settings.ts";
import { CLUSTER_DATABASE, MembershipStore, entryOf } from "./membership-store.ts";
import { type NodeFile } from "./node-file.ts";
import { PeerFinder } from "./peer-finder.ts";
import { Quorum } from "./quorum.ts";
import { type ReplicaAccess } from "../replica-access.ts";
import { type ReplicaState } from "../replica-state.ts";
import { ReplicatedDatabase } from "../replicated-database.ts";
import { type Roster } from "./roster.ts";
import { SteadyMembers } from "./steady-members.ts";

export interface MemberServiceDependencies {
  readonly environment: Environment;
  readonly node: RaftNode;
  readonly roster: Roster;
  readonly replica: ReplicaAccess;
  readonly state: ReplicaState;
  readonly file: NodeFile;
  readonly fence: Fence;
  readonly transport: Pick<NetworkTransport, "reaches" | "send">;
  /** What the node was told at its start. */
  readonly options: {
    readonly cluster: ClusterOptions;
    readonly join?: Pick<JoinOptions, "seeds"> | undefined;
    readonly membership?: Partial<MembershipSettings>;
    readonly store: { readonly path: string };
    readonly tls?: { readonly isRequired: boolean } | undefined;
  };
}

/** What a node does about the cluster's members. */
export interface MemberService {
  readonly membership: Membership;
  readonly quorum: Quorum;
  readonly book: MembershipStore;
  readonly formats: FormatGate;
  readonly locations: MemberLocations;
  readonly lostDisk: LostDiskCheck;
  /** Hands leadership to `Quorum.successor`, if there is one. @throws {KvsError} as `Leadership.transfer`. */
  handOver(candidates?: readonly NodeId[]): Promise<void>;
  /** Tells where this node is reached: host and port. */
  listensAt(address: string): void;
  /** A node of this cluster, or of another one, opened a connection and says where it listens. */
  greeted(cluster: number, address: string): void;
  close(): Promise<void>;
}

/** Starts following the member list, and applying it to the Raft group while this node leads. */
export function openMembers(deps: MemberServiceDependencies): MemberService {
  const { environment, node, roster, replica, state, file, options } = deps;
  const { cluster, join } = options;
  const settings = { ...DEFAULT_MEMBERSHIP, ...options.membership };
  const { clock } = environment;
  const book = openBook(deps);
  const formats = new FormatGate({ ...deps, book });
  replica.raiseFormat = (format) => formats.raise(format);
  const quorum = new Quorum(clock, node, roster, settings);
  const locations = new MemberLocations(environment, node, roster);
  const witnessList = new WitnessList(environment, roster);
  const told = addressesIn(cluster);
  const finder = openFinder(deps, quorum, [...told.values(), ...(join?.seeds ?? [])]);
  const lostDisk = openLostDiskCheck(deps);
  let address = told.get(cluster.nodeName);
  if (address !== undefined) roster.move(address);
  /** This node's entry as it should be. A single node may also change its name, because no other node knows it. */
  const self = (): { readonly name?: string; readonly address?: string } => ({
    ...(address !== undefined && { address }),
    ...(isRenamed(roster, cluster) && { name: cluster.nodeName }),
  });
  const transfer = (to: NodeId | undefined): Promise<void> => replica.leadership.transfer(to);
  const handOver: MemberService["handOver"] = (among) => transfer(quorum.successor(among));
  state.onDamagedSnapshot = () => void transfer(quorum.readySuccessor()).catch(ignoreFailure);
  const steady = new SteadyMembers(clock, node, quorum);
  const keeper = new MembershipReconciler({
    environment,
    node,
    roster,
    book,
    quorum,
    locations,
    steady,
    settings,
    self,
    handOver,
    moveLeader: (list) => moveLeader({ environment, node, roster, steady, transfer }, list),
    follow: () => formats.follow(),
    advanceFormat: () => formats.advance(),
    read: () => (file.identity?.isWitness === true ? witnessList.read() : book.read()),
    isLeading: () => replica.leadership.engine !== undefined,
    isBeginning: () => file.isSeceded,
    changed: ({ members }) =>
      file.setMembers(members.map(({ id, name, address: at }) => ({ id, name, address: at }))),
  });
  return {
    quorum,
    book,
    formats,
    locations,
    lostDisk,
    handOver,
    membership: new Membership({ environment, node, roster, book, quorum, settings, file }),
    listensAt: (where) => {
      address = where;
      roster.move(where);
    },
    greeted: (from, where) => {
      if (from === roster.clusterId) finder.hint(where);
      else if (from !== file.identity?.formerClusterId) lostDisk.dialedBy(where);
    },
    close: async () => {
      lostDisk.close();
      formats.close();
      await finder.close();
      await keeper.close();
    },
  };
}

function openBook({ environment, replica, file }: MemberServiceDependencies): MembershipStore {
  const { clock, random } = environment;
  const shared = new ReplicatedDatabase(CLUSTER_DATABASE, { clock, random, replica });
  const local = () => replica.engine.database(CLUSTER_DATABASE);
  return new MembershipStore({ environment, local, shared, file });
}

/** The addresses in the list of founders, by name. */
function addressesIn({ nodes }: ClusterOptions): Map<string, string> {
  const listed = nodes.length > 1 ? nodes : []; // a node alone only names itself
  return new Map(listed.map(({ name, host, port }) => [name, addressOf(host, port)]));
}

function openFinder(
  { environment, node, roster, file, transport }: MemberServiceDependencies,
  quorum: Quorum,
  told: readonly string[],
): PeerFinder {
  return new PeerFinder({
    environment,
    node,
    roster,
    quorum,
    reaches: (id) => transport.reaches(id),
    greet: (id) => transport.send(id, []),
    founders: () => file.founders,
    told,
  });
}

function openLostDiskCheck(deps: MemberServiceDependencies): LostDiskCheck {
  const { environment, file, roster, node, replica, options } = deps;
  return new LostDiskCheck({
    environment,
    file,
    roster,
    path: options.store.path,
    arePeersAuthenticated: options.tls?.isRequired === true,
    databases: () => replica.engine.databases(),
    failed: (error) => node.fail(error),
  });
}

/** Whether a single node takes a new name. */
function isRenamed({ members }: Roster, { isRenamed: isWanted }: ClusterOptions): boolean {
  return isWanted === true && members.length === 1;
}

/**
 * Gets the member list for a witness, which has no data to read it from. Each call asks one other node.
 */
class WitnessList {
  readonly #environment: Environment;
  readonly #roster: Roster;
  #turn = 0;
  #known = "";
  #version = 0;

  constructor(environment: Environment, roster: Roster) {
    this.#environment = environment;
    this.#roster = roster;
  }

  async read(): Promise<VersionedList | undefined> {
    const { members, self, clusterId } = this.#roster;
    const others = members.filter(({ id }) => id !== self);
    const asked = others[this.#turn++ % Math.max(1, others.length)];
    const status = asked && (await askNode(this.#environment, asked.address));
    // Only the leader is sure to have the whole list.
    if (status?.clusterId !== clusterId || status.role !== "leader") return undefined;
    const list = status.members.map((member) => entryOf(member, locationOf(member)));
    const { nextId } = status;
    const text = JSON.stringify({ nextId, list });
    if (text !== this.#known) this.#version++;
    this.#known = text;
    return { value: { nextId, members: list }, version: this.#version };
  }
}
