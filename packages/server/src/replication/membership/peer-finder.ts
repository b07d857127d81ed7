import { Backoff, type Environment, type Timer, shuffle } from "@kvs/env/internal";
import { type ClusterStatus, type Founder } from "@kvs/protocol";
import { type NodeId, type RaftNode } from "@kvs/raft";
import { askNode } from "../../calls/ask-node.ts";
import { originOf } from "./founding.ts";
import { type Quorum } from "./quorum.ts";
import { type Roster } from "./roster.ts";

/** Pause between two searches: short at first, longer while nothing is found. */
const LOOK_PAUSE = { firstMs: 500, maxMs: 5000 };
/** Addresses that are remembered: those of the largest cluster, before and after a move. */
const HINTS_MAX = 200;
const ADDRESS = /^[\w.:[\]-]+:\d{1,5}$/;
const IP_ADDRESS = /^(?:\[|[\d.]+:)/;
/** A node logs a warning after this many failed searches in a row, about five seconds. */
const MISSED_LOOKS_MAX = 4;
/**
 * A learner without a leader asks the voters, and so many others in case the voters have changed. Each answer lists all
 * members: if a hundred nodes asked each other, one search would take 120 MB.
 */
const LEARNERS_ASKED_MAX = 2;

export interface PeerFinderDependencies {
  readonly environment: Environment;
  readonly node: RaftNode;
  readonly roster: Roster;
  readonly quorum: Quorum;
  /** Whether this node's messages reach another node. */
  readonly reaches: (id: NodeId) => boolean;
  /** Connects to another node, which learns from that where this one listens. */
  readonly greet: (id: NodeId) => void;
  /** The disks with which the cluster began, if this node knows them. */
  readonly founders: () => readonly Founder[] | undefined;
  /** Addresses that this node was told at its start. */
  readonly told: readonly string[];
}

/**
 * Finds members that have moved. Their addresses are in the member list, and changing the list needs a leader. But when
 * containers are recreated or a network is renumbered, all members move at once: no node reaches another, and none can
 * lead. So a node that misses members asks at every address it has heard of which node is there. It trusts the answer
 * and never the address, because members may have swapped addresses.
 *
 * Addresses come from the list that the node was started with, from the members that it joins, from peers
 * that say where they listen, and from the answers.
 *
 * At least one node must know one correct address. The list of the start command cannot simply override the member list,
 * because it is out of date after a node was replaced.
 */
export class PeerFinder {
  readonly #deps: PeerFinderDependencies;
  readonly #hints = new Set<string>();
  readonly #backoff = new Backoff(LOOK_PAUSE);
  #missedLooks = 0;
  #told = "";
  #timer: Timer | undefined;
  #looking: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(deps: PeerFinderDependencies) {
    this.#deps = deps;
    this.#schedule();
  }

  /** Adds an address at which a member may be found. */
  hint(address: string): void {
    if (this.#hints.has(address) || !ADDRESS.test(address)) return;
    this.#hints.add(address);
    this.#backoff.reset();
    if (this.#hints.size <= HINTS_MAX) return;
    for (const oldest of this.#hints) {
      this.#hints.delete(oldest);
      break;
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#looking;
  }

  #schedule(): void {
    this.#timer = this.#deps.environment.clock.schedule(this.#backoff.delayMs, () => {
      this.#looking = this.#look().then(() => {
        if (!this.#isClosed) this.#schedule();
      });
    });
  }

  async #look(): Promise<void> {
    const { environment, roster, told } = this.#deps;
    const missing = this.#missing();
    this.#missedLooks = missing.size === 0 ? 0 : this.#missedLooks + 1;
    if (missing.size === 0) {
      this.#backoff.reset();
      return;
    }
    const present = roster.members.filter(({ id }) => !missing.has(id));
    const addresses = new Set([
      ...roster.members.map(({ address }) => address),
      ...told,
      ...this.#hints,
    ]);
    for (const { address } of present) addresses.delete(address);
    const answers = new Map<string, ClusterStatus>();
    await Promise.all(
      [...addresses].map(async (address) => {
        const status = await askNode(environment, address);
        if (status !== undefined && this.#isOwn(status)) answers.set(address, status);
      }),
    );
    if (this.#isClosed) return;
    const hasMoved = this.#note(missing, answers);
    if (hasMoved) this.#backoff.reset();
    else this.#backoff.next();
    this.#greetLeader(answers);
    if (!hasMoved) this.#tell(missing, answers);
  }

  /**
   * Connects a learner or witness without a leader to the leader that others name. A voter that has moved reveals its
   * new address when it campaigns. Learners and witnesses never campaign, so the leader would never find them.
   */
  #greetLeader(answers: ReadonlyMap<string, ClusterStatus>): void {
    const { node, roster, greet } = this.#deps;
    const { learners, witnesses } = node.configuration;
    if (node.leader !== undefined || ![...learners, ...witnesses].includes(roster.self)) return;
    for (const status of answers.values()) {
      const id = status.members.find(({ isLeader }) => isLeader)?.id;
      if (id !== undefined && id !== roster.self) greet(id);
    }
  }

  /** Whether the node that answered appears to belong to this cluster. */
  #isOwn({ clusterId, founding }: ClusterStatus): boolean {
    const { roster, founders } = this.#deps;
    if (clusterId !== roster.clusterId) return false;
    const own = originOf(founders());
    return own === 0 || founding?.isDone !== true || originOf(founding.founders) === own;
  }

  /**
   * Members that this node needs and does not hear or cannot reach. A leader needs all of them, the others need the
   * leader. A follower may hear a leader that has moved while its answers still go to the old address.
   */
  #missing(): ReadonlySet<NodeId> {
    const { environment, node, roster, quorum, reaches } = this.#deps;
    const { leader } = node;
    const others = roster.members.map(({ id }) => id).filter((id) => id !== roster.self);
    if (node.role === "leader") {
      return new Set(others.filter((id) => !quorum.isActive(id) || !reaches(id)));
    }
    // A leader that joined while this node was down is not in the roster, so its address has to come from the other
    // members.
    const isKnown = leader !== undefined && roster.peer(leader) !== undefined;
    if (isKnown) return new Set(reaches(leader) ? [] : [leader]);
    const { incoming, outgoing } = node.configuration;
    const isVoter = (id: NodeId): boolean => incoming.includes(id) || outgoing.includes(id);
    if (isVoter(roster.self)) return new Set(others);
    const rest = others.filter((id) => !isVoter(id));
    const some = shuffle(environment.random, rest).slice(0, LEARNERS_ASKED_MAX);
    return new Set([...others.filter(isVoter), ...some]);
  }

  /** Records which node answered at which address. @returns Whether a member has moved. */
  #note(missing: ReadonlySet<NodeId>, answers: ReadonlyMap<string, ClusterStatus>): boolean {
    const { roster } = this.#deps;
    const found = new Map<NodeId, string>();
    for (const [address, status] of answers) {
      for (const member of status.members) this.hint(member.address);
      const id = status.nodeId;
      if (id === undefined || roster.node(id)?.name !== status.nodeName) continue;
      roster.introduce(status.members);
      if (!missing.has(id)) continue;
      const isWhereItWas = roster.node(id)?.address === address;
      if (isWhereItWas || !found.has(id)) found.set(id, address);
    }
    for (const [id, address] of found) {
      found.set(id, this.#listedAddress(id, address, answers.get(address)!));
    }
    return this.#move(found);
  }

  /**
   * Returns the address to record for a member that has answered at `address`. A restarted pod answers at its IP
   * address before its host name resolves. Clients need the host name, because the certificate has it. So in that case
   * the name is recorded, and only Raft's connections use the IP address.
   */
  #listedAddress(id: NodeId, address: string, { members }: ClusterStatus): string {
    const { roster } = this.#deps;
    const own = members.find((member) => member.id === id)?.address ?? "";
    const isNamed = ADDRESS.test(own) && !IP_ADDRESS.test(own);
    const isDetour = isNamed && IP_ADDRESS.test(address) && address !== roster.node(id)?.address;
    roster.detour(id, isDetour ? address : undefined);
    return isDetour ? own : address;
  }

  /** @returns Whether a member was found at another address than it had. */
  #move(found: ReadonlyMap<NodeId, string>): boolean {
    const { environment, roster } = this.#deps;
    let hasMoved = false;
    for (const [id, address] of found) {
      const member = roster.node(id);
      if (member === undefined || member.address === address) continue;
      const { name, address: before } = member;
      environment.trace.event("info", "server.members", "a member has a new address", {
        name,
        address,
        before,
      });
      roster.found(id, address);
      hasMoved = true;
    }
    return hasMoved;
  }

  /** Logs why there is no leader, if that persists. */
  #tell(missing: ReadonlySet<NodeId>, answers: ReadonlyMap<string, ClusterStatus>): void {
    const { environment, node, roster } = this.#deps;
    if (node.leader !== undefined || this.#missedLooks < MISSED_LOOKS_MAX) return;
    const there = new Set([...answers.values()].map(({ nodeId }) => nodeId));
    const { learners } = node.configuration;
    const silent = roster.members.filter(({ id }) => {
      return missing.has(id) && !there.has(id) && !learners.includes(id);
    });
    const unreached = silent.map(({ name, address }) => `${name} at ${address}`).join(", ");
    if (unreached === this.#told || unreached === "") return;
    this.#told = unreached;
    const message =
      "the cluster has no leader: a majority of the members must be up and able to reach " +
      "each other; if their addresses have changed, start one member with the new node " +
      "list, or with --join and the address of another member";
    environment.trace.event("warn", "server.members", message, { unreached });
  }
}

/** Whether a string that another node has sent is a host and a port. */
export function isAddress(address: string): boolean {
  return ADDRESS.test(address);
}
