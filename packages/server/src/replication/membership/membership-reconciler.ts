import { type Environment, type Timer, isKvsError } from "@kvs/env";
import {
  type Configuration,
  type MembershipOperation,
  type NodeId,
  type RaftNode,
} from "@kvs/raft";
import { askNode } from "../../calls/ask-node.ts";
import { whyStranger } from "./identify.ts";
import { type MemberLocations } from "./member-locations.ts";
import { type MembershipSettings } from "./membership-settings.ts";
import {
  type MembershipStore,
  type MemberEntry,
  type MemberList,
  changeMember,
  dropMember,
  locateMembers,
} from "./membership-store.ts";
import { type Quorum } from "./quorum.ts";
import { type Roster } from "./roster.ts";
import { type SteadyMembers } from "./steady-members.ts";
import { type PlacedMember, type Placement, voterChanges } from "./voter-placement.ts";

/** Pause between two checks of the members. */
const LOOK_MS = 200;

/** After this many checks without a leader, five seconds, a node asks whether it is still a member. */
const LEADERLESS_LOOKS = 25;

/** The most members that it asks. It asks voters first. */
const ASKED_MAX = 9;

/**
 * A voter that is silent for so long gives its vote to a learner. Otherwise the loss of two nodes, hours apart, would stop
 * a cluster of a hundred. Most restarts are over sooner.
 */
const SILENT_VOTER_MS = 10_000;

/** A member list and its version. */
export interface VersionedList {
  readonly value: MemberList;
  readonly version: number;
}

export interface MembershipReconcilerDependencies {
  readonly environment: Environment;
  readonly node: RaftNode;
  readonly roster: Roster;
  readonly book: MembershipStore;
  /** Reads this node's copy of the member list, or `undefined` before there is one. */
  readonly read: () => Promise<VersionedList | undefined>;
  readonly quorum: Quorum;
  readonly locations: MemberLocations;
  readonly steady: SteadyMembers;
  readonly settings: MembershipSettings;
  /** Whether this node leads, and takes writes. */
  readonly isLeading: () => boolean;
  /** Hands leadership to another node, if there is one that could lead. */
  readonly handOver: () => Promise<void>;
  /** Hands leadership to the preferred region, if that is due. */
  readonly moveLeader: (list: MemberList) => Promise<void>;
  /** Called when the list has changed. */
  readonly changed: (list: MemberList) => Promise<void>;
  /** Whether the membership store is out of date because it comes from another cluster. */
  readonly isBeginning: () => boolean;
  /** As `FormatGate.follow`. */
  readonly follow: () => Promise<void>;
  /** As `FormatGate.advance`. */
  readonly advanceFormat: () => void;
  /** This node's own name and address, if known. They override the membership store while it leads. */
  readonly self: () => Partial<Pick<MemberEntry, "name" | "address">>;
}

/**
 * Brings the Raft configuration in line with the membership store, one change at a time. Every node reads the membership store; only the leader
 * acts. The next check, on this leader or another, finishes a change that was interrupted.
 *
 *                                          ┌──silent, or in a crowded zone───┐
 *                                          ▼                                 │
 *   invited ──answers at its address──▶ learner ──caught up, and wanted──▶ voter ──leaving──▶ gone
 *      └──────────(as witness)──────────────────────────────────────────▶ witness ─────┘
 */
export class MembershipReconciler {
  readonly #deps: MembershipReconcilerDependencies;
  #version = 0;
  #leaderless = 0;
  #timer: Timer | undefined;
  #isClosed = false;
  #looking: Promise<void> = Promise.resolve();

  constructor(deps: MembershipReconcilerDependencies) {
    this.#deps = deps;
    this.#schedule(LOOK_MS);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#looking;
  }

  #schedule(delayMs: number): void {
    this.#timer = this.#deps.environment.clock.schedule(delayMs, () => {
      this.#looking = this.#look().then(() => {
        if (!this.#isClosed) this.#schedule(LOOK_MS);
      });
    });
  }

  async #look(): Promise<void> {
    // A follower whose disk is too full for a new format must still learn of changes to the members.
    await this.#deps.follow().catch((error: unknown) => this.#noteFailure(error));
    try {
      const list = this.#deps.isBeginning() ? undefined : await this.#read();
      if (list !== undefined) this.#deps.locations.announce(list);
      await this.#lookOutside();
      if (this.#isClosed || !this.#deps.isLeading()) return;
      if (list === undefined) await this.#deps.book.begin();
      else await this.#act(list);
    } catch (error) {
      this.#noteFailure(error);
    }
  }

  /** After a change of leader, a conflict or a failure of the disk, the next check retries. */
  #noteFailure(error: unknown): void {
    if (!isKvsError(error)) throw error;
    const fields = { error: error.message };
    this.#deps.environment.trace.event(
      "debug",
      "server.members",
      "a membership check was aborted",
      fields,
    );
  }

  /** A removed node gets no more messages, not even about its removal. So a node that has no leader for a while asks. */
  async #lookOutside(): Promise<void> {
    const { environment, node, roster } = this.#deps;
    this.#leaderless = node.leader === undefined ? this.#leaderless + 1 : 0;
    if (this.#leaderless !== LEADERLESS_LOOKS) return;
    const isVoter = ({ id }: { readonly id: NodeId }): number =>
      Number(node.configuration.incoming.includes(id));
    const seeds = roster.members
      .filter(({ id }) => id !== roster.self)
      .toSorted((one, other) => isVoter(other) - isVoter(one))
      .slice(0, ASKED_MAX)
      .map(({ address }) => address);
    const reason = await whyStranger(environment, roster, seeds);
    if (reason === undefined) return;
    const message = "this node no longer belongs to a cluster; stop it";
    environment.trace.event("error", "server.members", message, { reason });
  }

  async #read(): Promise<MemberList | undefined> {
    const found = await this.#deps.read();
    if (found === undefined || found.version === this.#version) return found?.value;
    this.#deps.roster.update(found.value, found.version);
    await this.#deps.changed(found.value);
    this.#version = found.version;
    return found.value;
  }

  /** Makes the first change that is due. */
  async #act(list: MemberList): Promise<void> {
    const { node, roster, steady } = this.#deps;
    const { configuration } = node;
    if (roster.hasLocations) steady.look();
    if (configuration.outgoing.length > 0) return; // a change is under way
    const isDone =
      (await this.#correct(list)) ||
      (await this.#letGo(list, configuration)) ||
      (await this.#takeIn(list, configuration)) ||
      (await this.#promoteSuccessor(list, configuration)) ||
      (await this.#changeVoters(list, configuration));
    if (!isDone) await this.#removeSilentMember(list);
    this.#deps.advanceFormat();
    if (!isDone) await this.#deps.moveLeader(list);
  }

  /** Updates the membership store: which members have received entries, this node's name, new addresses and locations. */
  async #correct(known: MemberList): Promise<boolean> {
    const { roster, book, self, quorum, locations } = this.#deps;
    const changes = new Map<NodeId, Partial<MemberEntry>>();
    for (const member of known.members) {
      const own = member.id === roster.self ? self() : {};
      const hasJoined = member.hasJoined || quorum.hasLog(member.id);
      const { name = member.name, address = roster.foundAt(member.id) ?? member.address } = own;
      const isSame = name === member.name && address === member.address;
      if (!isSame || hasJoined !== member.hasJoined) {
        changes.set(member.id, { name, address, hasJoined });
      }
    }
    const located = locations.corrections(known);
    if (changes.size === 0 && located.size === 0) return false;
    await book.changeMembers((now) =>
      [...changes].reduce(
        (list, [id, change]) => changeMember(list, id, change),
        locateMembers(now, located),
      ),
    );
    return true;
  }

  /** Removes a leaving member that has no successor to wait for. */
  async #letGo(list: MemberList, configuration: Configuration): Promise<boolean> {
    const { node, roster, book, handOver } = this.#deps;
    const leaving = list.members.find(({ isLeaving, id, successor }) => {
      return isLeaving && (successor === 0 || !isMember(configuration, id));
    });
    if (leaving === undefined) return false;
    if (!isMember(configuration, leaving.id)) {
      await book.changeMembers((now) => dropMember(now, leaving.id));
    } else if (leaving.id === roster.self) await handOver();
    else await node.changeMembership([{ type: "remove", node: leaving.id }]);
    return true;
  }

  /**
   * Adds the invited nodes that answer at their addresses to the Raft group. Learners are added all at once. A witness
   * is added in a change of its own, because it votes.
   */
  async #takeIn({ members }: MemberList, configuration: Configuration): Promise<boolean> {
    const invited = members.filter(
      ({ id, isLeaving }) => !isLeaving && !isMember(configuration, id),
    );
    const areThere = await Promise.all(invited.map((member) => this.#isThere(member)));
    const present = invited.filter((_, at) => areThere[at]);
    if (present.length === 0) return false;
    const witness = present.find(({ isWitness }) => isWitness);
    const taken = witness === undefined ? present : [witness];
    const type = witness === undefined ? "add-learner" : "add-witness";
    const operations = taken.map(({ id }): MembershipOperation => ({ type, node: id }));
    const before = witness && members.find(({ successor }) => successor === witness.id);
    if (before !== undefined && isMember(configuration, before.id)) {
      operations.push({ type: "remove", node: before.id });
    }
    await this.#deps.node.changeMembership(operations, { allowLagging: witness !== undefined });
    for (const member of taken) this.#tell("a node is joining the cluster", member);
    return true;
  }

  async #isThere(member: MemberEntry): Promise<boolean> {
    const { environment, roster, locations } = this.#deps;
    const found = await askNode(environment, member.address);
    if (found?.clusterId !== roster.clusterId) return false;
    const isThere = found.members.some(
      ({ id, name }) => id === member.id && name === found.nodeName,
    );
    // The node's location must be known before it is considered as a voter.
    if (isThere) locations.noteStatus(member.id, found);
    return isThere;
  }

  /** Promotes a learner in place of the voter that it replaces. */
  async #promoteSuccessor(
    { members }: MemberList,
    { incoming, learners }: Configuration,
  ): Promise<boolean> {
    for (const { id, successor } of members) {
      const next = members.find((each) => each.id === successor && !each.isLeaving);
      if (next === undefined || !incoming.includes(id) || !learners.includes(successor)) continue;
      if (await this.#tryChange(next, [{ type: "remove", node: id }])) return true;
    }
    return false;
  }

  /** Makes the best change of voters that is due, and whose learner has caught up. */
  async #changeVoters(list: MemberList, configuration: Configuration): Promise<boolean> {
    const byId = (id: NodeId | undefined) => list.members.find((each) => each.id === id);
    const placement = this.#placement(list, configuration);
    for (const { promoted, demoted } of voterChanges(placement)) {
      const demotion =
        demoted === undefined ? [] : [{ type: "add-learner", node: demoted } as const];
      if (!(await this.#tryChange(byId(promoted), demotion))) continue;
      const former = placement.members.find(({ id }) => id === demoted);
      if (former?.state === "silent") {
        this.#deps.steady.noteSetback(former.id);
        this.#tell("an unreachable node is no longer a voter", byId(demoted)!);
      } else if (former !== undefined) {
        this.#tell("a node is no longer a voter, to spread the voters more evenly", byId(demoted)!);
      }
      return true;
    }
    return false;
  }

  #placement({ members }: MemberList, configuration: Configuration): Placement {
    const { roster, settings, quorum, steady } = this.#deps;
    const silentIds = quorum.silentFor(SILENT_VOTER_MS);
    const replaced = members.filter(({ id }) => configuration.incoming.includes(id));
    const stateOf = ({ id, isLeaving }: MemberEntry): PlacedMember["state"] => {
      if (isLeaving || replaced.some(({ successor }) => successor === id)) return "fixed";
      if (silentIds.includes(id)) return "silent";
      return roster.hasLocations && steady.isSteady(id) ? "steady" : "unsteady";
    };
    return {
      members: members.map((member) => ({ ...member, state: stateOf(member) })),
      configuration,
      replicationFactor: settings.replicationFactor,
      leader: roster.self,
      preferredRegion: roster.preferredRegion,
    };
  }

  /** Returns false if the learner that is to be promoted has not caught up, or serves no data. */
  async #tryChange(
    promoted: MemberEntry | undefined,
    others: readonly MembershipOperation[],
  ): Promise<boolean> {
    if (promoted !== undefined && this.#deps.quorum.isWithdrawn(promoted.id)) return false;
    const operations = [...others];
    if (promoted !== undefined) operations.unshift({ type: "add-voter", node: promoted.id });
    try {
      await this.#deps.node.changeMembership(operations);
    } catch (error) {
      if (isKvsError(error, "RAFT_LEARNER_BEHIND")) return false;
      throw error;
    }
    if (promoted !== undefined) this.#tell("a node was promoted to voter", promoted);
    return true;
  }

  /** Removes a member that has been silent for too long, if the cluster can spare it. */
  async #removeSilentMember({ members }: MemberList): Promise<void> {
    const { quorum, settings, book } = this.#deps;
    const silent = quorum.silentFor(settings.removeAfterMs);
    const lost = members.find(({ id, isLeaving }) => !isLeaving && silent.includes(id));
    if (settings.removeAfterMs === 0 || lost === undefined) return;
    if (quorum.whyNeeded(lost, members.length) !== undefined) return;
    await book.changeMembers((now) => changeMember(now, lost.id, { isLeaving: true }));
    this.#tell("a node was unreachable for too long, and is being removed from the cluster", lost);
  }

  #tell(what: string, { id, name, address }: MemberEntry): void {
    const { trace } = this.#deps.environment;
    trace.event("info", "server.members", what, { id, name, address });
  }
}

function isMember({ incoming, outgoing, learners }: Configuration, id: number): boolean {
  return incoming.includes(id) || outgoing.includes(id) || learners.includes(id);
}
