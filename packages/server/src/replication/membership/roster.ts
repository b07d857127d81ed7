import {
  type ClusterMember,
  type ClusterStatus,
  type LeaderHint,
  type NodeLocation,
  type NodeRecord,
} from "@kvs/protocol";
import {
  type Configuration,
  type NodeId,
  type RaftNode,
  membersOf,
  snapshotProgress,
} from "@kvs/raft/internal";
import { copyStatus } from "../../base/copy-status.ts";
import { locationOf, preferredRegionOf } from "./location.ts";
import { type MemberList } from "./membership-store.ts";

/** Path of the connections among nodes, beside that of clients. */
export const PEER_PATH = "/peer";

/** A node, its location, and whether it is known to have received entries. */
type RosterEntry = NodeRecord & NodeLocation & { readonly hasJoined?: boolean };
type RaftCore = RaftNode["core"];
type MemberProgress = Pick<ClusterMember, "matchIndex" | "isActive" | "isPresumed">;

/**
 * Maps the Raft ids of the members to their names and addresses, as of the entries that this node has applied.
 */
export class Roster {
  readonly self: NodeId;
  readonly clusterId: number;
  readonly #location: () => NodeLocation;
  #members: readonly RosterEntry[];
  /** This node's own address, once it is known. It overrides the address in the member list. */
  #ownAddress: string | undefined;
  /**
   * Members that answered at another address than the one in the member list, `inBook`. The found address is used until
   * the list's address changes.
   */
  readonly #found = new Map<NodeId, { readonly address: string; readonly inBook: string }>();
  /** IP addresses at which members answered while their host names did not. Only Raft's connections use them. */
  readonly #detours = new Map<NodeId, string>();
  /** Members that joined after this node's list was written, as a known member told. */
  #newcomers: readonly NodeRecord[] = [];
  /** The next free node id according to the member list, or 0 before the list was read. */
  #nextId: NodeId = 0;
  /** The version of the member list. It grows with every change, and is the same on all nodes. */
  version = 0;

  constructor(
    self: NodeId,
    clusterId: number,
    members: readonly RosterEntry[],
    location: () => NodeLocation = () => ({}),
  ) {
    this.#location = location;
    this.self = self;
    this.clusterId = clusterId;
    this.#members = members;
  }

  /** Where this node is, by its settings. The member list may not say so yet. */
  get location(): NodeLocation {
    return this.#location();
  }

  /** All nodes by id, including invited ones that have not joined yet. */
  get members(): readonly NodeRecord[] {
    return this.#members;
  }

  update({ members, nextId }: MemberList, version: number): void {
    this.version = version;
    this.#nextId = nextId;
    this.#newcomers = this.#newcomers.filter(({ id }) => id >= nextId);
    this.#members = members.map((member) => {
      const found = this.#found.get(member.id);
      if (found?.inBook === member.address) return { ...member, address: found.address };
      this.#found.delete(member.id);
      return member;
    });
    if (this.#ownAddress !== undefined) this.move(this.#ownAddress);
  }

  /** Records that another member has answered at a new address. */
  found(id: NodeId, address: string): void {
    const inBook = this.#found.get(id)?.inBook ?? this.node(id)?.address ?? "";
    this.#found.set(id, { address, inBook });
    this.#members = this.#members.map((each) => (each.id === id ? { ...each, address } : each));
  }

  /**
   * Makes Raft's connections to a member use this address, whatever address clients are given. `undefined` ends the
   * detour.
   */
  detour(id: NodeId, address: string | undefined): void {
    if (address === undefined) this.#detours.delete(id);
    else this.#detours.set(id, address);
  }

  /** Where another member was found, if the membership store does not say so yet. */
  foundAt(id: NodeId): string | undefined {
    return this.#found.get(id)?.address;
  }

  /** Sets this node's own address. */
  move(address: string): void {
    const { self } = this;
    this.#ownAddress = address;
    this.#members = this.#members.map((each) => (each.id === self ? { ...each, address } : each));
  }

  node(id: NodeId): RosterEntry | undefined {
    return this.#members.find((each) => each.id === id);
  }

  /**
   * Remembers the members in another node's list that joined after this node's list was written. One of them may be the
   * leader. This node must be able to reach it, because only the leader's entries can bring this node's list up to
   * date.
   */
  introduce(members: readonly NodeRecord[]): void {
    const firstId = Math.max(this.#nextId, ...this.#members.map(({ id }) => id + 1));
    const later = members.filter(({ id, address }) => id >= firstId && address !== "");
    if (later.length > 0) this.#newcomers = later;
  }

  /** A node that this one exchanges messages with: a member, or one that was introduced. */
  peer(id: NodeId): NodeRecord | undefined {
    return this.node(id) ?? this.#newcomers.find((each) => each.id === id);
  }

  /** The number of a node; `undefined` if there is none of this name. */
  idOf(name: string): NodeId | undefined {
    return this.#members.find((each) => each.name === name)?.id;
  }

  /** What this node is called. */
  get name(): string {
    return this.#nameOf(this.self);
  }

  /** Whether a member of the list names a region or a zone. */
  get hasLocations(): boolean {
    return this.#members.some(({ region, zone }) => region !== undefined || zone !== undefined);
  }

  /** The region in which the leader should be, as of the member list. */
  get preferredRegion(): string | undefined {
    return preferredRegionOf(this.#members);
  }

  /** The host and port at which peers reach a node. */
  peerAddress(id: NodeId): string | undefined {
    const node = this.peer(id);
    return node && (this.#detours.get(id) ?? node.address);
  }

  /** The URL at which peers reach a node. */
  peerUrl(id: NodeId): string | undefined {
    const address = this.peerAddress(id);
    return address === undefined ? undefined : `ws://${address}${PEER_PATH}`;
  }

  /** What clients are told of the leader. */
  hint(leader: NodeId | undefined): LeaderHint | undefined {
    const node = leader === undefined ? undefined : this.node(leader);
    return node && { name: node.name, address: node.address };
  }

  status({ core, leader }: RaftNode): ClusterStatus {
    const { configuration, term, commitIndex, appliedIndex } = core;
    const ids = new Set([...membersOf(configuration), ...this.#members.map(({ id }) => id)]);
    const pending = pendingVoters(core);
    const members = [...ids].map((id): ClusterMember => {
      const node = this.node(id);
      return {
        id,
        name: this.#nameOf(id),
        address: node?.address ?? "",
        role: roleIn(configuration, id, pending),
        isLeader: id === leader,
        hasJoined: node?.hasJoined === true,
        ...this.#progressOf(id, core),
        ...copyStatus(snapshotProgress(core.state, id)),
        ...(id === this.self ? this.location : locationOf(node ?? {})),
      };
    });
    const { preferredRegion } = this;
    return {
      clusterId: this.clusterId,
      nodeName: this.name,
      nodeId: this.self,
      role: this.#ownRole(core),
      term,
      leaderName: leader === undefined ? undefined : this.#nameOf(leader),
      commitIndex,
      appliedIndex,
      nextId: this.#nextId,
      members: members.toSorted((a, b) => (a.name < b.name ? -1 : 1)),
      ...(preferredRegion !== undefined && { preferredRegion }),
      ...copyStatus(snapshotProgress(core.state, this.self)),
    };
  }

  /** A node's replication progress, which only the leader knows. */
  #progressOf(id: NodeId, core: RaftCore): MemberProgress {
    const { leading } = core.state;
    if (leading === undefined) return { matchIndex: undefined, isActive: undefined };
    if (id === this.self) return { matchIndex: leading.own.matchIndex, isActive: true };
    const progress = leading.others.find((other) => other.id === id);
    const isActive = progress?.isActive === true || progress?.wasActive === true;
    const isPresumed = isActive && !hasAnswered(core, id);
    return { matchIndex: progress?.matchIndex ?? 0, isActive, ...(isPresumed && { isPresumed }) };
  }

  #ownRole({ role, configuration }: RaftCore): ClusterStatus["role"] {
    if (role === "leader") return role;
    if (role !== "follower") return "candidate";
    if (configuration.learners.includes(this.self)) return "learner";
    return configuration.witnesses.includes(this.self) ? "witness" : "follower";
  }

  /** Returns a placeholder for a node whose entry in the member list has not been applied yet. */
  #nameOf(id: NodeId): string {
    return this.node(id)?.name ?? `node ${id}`;
  }
}

/**
 * The nodes whose promotion is not finished. Until it is, the group needs a majority of its earlier
 * voters, so it survives no more failures than before.
 */
function pendingVoters({ role, self, configuration, commitIndex, state }: RaftCore): NodeId[] {
  // Only the leader can have a configuration that no other node has.
  const known = role === "leader" ? state.membership.at(commitIndex) : configuration;
  const earlier = known.outgoing.length > 0 ? known.outgoing : known.incoming;
  if (earlier.length === 0) return [];
  const promoted = configuration.incoming.filter((id) => !earlier.includes(id));
  return role === "leader" ? promoted.filter((id) => id !== self) : promoted;
}

function roleIn(
  configuration: Configuration,
  id: NodeId,
  pending: readonly NodeId[],
): ClusterMember["role"] {
  const { incoming, outgoing, learners, witnesses } = configuration;
  if (pending.includes(id)) return witnesses.includes(id) ? "joining" : "learner";
  if (witnesses.includes(id)) return "witness";
  if (incoming.includes(id) || outgoing.includes(id)) return "voter";
  return learners.includes(id) ? "learner" : "joining";
}

/** Whether a member has acknowledged a heartbeat or an entry since this node began to lead. */
export function hasAnswered({ self, state }: RaftCore, id: NodeId): boolean {
  const { ackedRound = 0, matchIndex = 0 } = state.leading?.peers.get(id) ?? {};
  return id === self || ackedRound > 0 || matchIndex > 0;
}
