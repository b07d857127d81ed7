import { type Clock, sleep } from "@kvs/env";
import { type NodeRecord, type Survival } from "@kvs/protocol";
import { type NodeId, type RaftNode, membersOf } from "@kvs/raft/internal";
import { type MembershipSettings } from "./membership-settings.ts";
import { type Roster, hasAnswered } from "./roster.ts";
import { survivalOf } from "./survival.ts";

/** The longest wait for a member's first answer: twice the longest election timeout. */
const FIRST_ANSWER_MS = 120_000;
const LOOK_MS = 50;

/** The leader's view of which members answer, and which ones the cluster can spare. */
export class Quorum {
  readonly #clock: Clock;
  readonly #node: RaftNode;
  readonly #roster: Roster;
  readonly #settings: MembershipSettings;
  /** For each member that is silent at present, when the leader first found it so. */
  #silentSinceMs = new Map<NodeId, number>();

  constructor(clock: Clock, node: RaftNode, roster: Roster, settings: MembershipSettings) {
    this.#roster = roster;
    this.#clock = clock;
    this.#node = node;
    this.#settings = settings;
  }

  /**
   * Whether a member answers. Only the leader knows that. A new leader assumes for two election timeouts that all
   * members do.
   */
  isActive(id: NodeId): boolean {
    const { core } = this.#node;
    if (id === core.self) return true;
    const progress = core.state.leading?.others.find((other) => other.id === id);
    return progress?.isActive === true || progress?.wasActive === true;
  }

  /** Whether a member has told this leader that it is quarantined, or too damaged to apply commits. */
  isWithdrawn(id: NodeId): boolean {
    return this.#node.core.state.leading?.peers.get(id)?.isWithdrawn === true;
  }

  /** Whether a member has acknowledged entries to this leader. */
  hasLog(id: NodeId): boolean {
    const { core } = this.#node;
    const progress = core.state.leading?.others.find((other) => other.id === id);
    return id === core.self || (progress !== undefined && progress.matchIndex > 0);
  }

  /** Waits until a member has answered this leader, or counts as silent. Returns whether it is silent. */
  async provesSilent(id: NodeId): Promise<boolean> {
    const endMs = this.#clock.monotonicMs() + FIRST_ANSWER_MS;
    while (this.isActive(id) && !this.#node.isStopped) {
      if (hasAnswered(this.#node.core, id) || this.#clock.monotonicMs() >= endMs) return false;
      await sleep(this.#clock, LOOK_MS);
    }
    return true;
  }

  /** Members that have been silent for `ms` while this node led. Call it at each check of the members. */
  silentFor(ms: number): readonly NodeId[] {
    const nowMs = this.#clock.monotonicMs();
    const before = this.#silentSinceMs;
    this.#silentSinceMs = new Map();
    for (const { id } of this.#node.core.state.leading?.others ?? []) {
      if (!this.isActive(id)) this.#silentSinceMs.set(id, before.get(id) ?? nowMs);
    }
    const silent = [...this.#silentSinceMs].filter(([, sinceMs]) => nowMs - sinceMs >= ms);
    return silent.map(([id]) => id);
  }

  /**
   * The best next leader: the active voter with data, other than this node, that has the longest log. A voter in the
   * preferred region comes first if it has all that is committed.
   *
   * @param candidates Default: all voters.
   */
  successor(candidates?: readonly NodeId[]): NodeId | undefined {
    const { incoming, witnesses } = this.#node.configuration;
    const others = (this.#node.core.state.leading?.others ?? []).filter(({ id }) => {
      return (
        incoming.includes(id) &&
        candidates?.includes(id) !== false &&
        !witnesses.includes(id) &&
        this.isActive(id) &&
        !this.isWithdrawn(id)
      );
    });
    const { preferredRegion } = this.#roster;
    const preferred = others.filter(({ id, matchIndex }) => {
      const isThere =
        preferredRegion !== undefined && this.#roster.node(id)?.region === preferredRegion;
      return isThere && matchIndex >= this.#node.core.commitIndex;
    });
    const best = preferred.length > 0 ? preferred : others;
    return best.toSorted((a, b) => b.matchIndex - a.matchIndex)[0]?.id;
  }

  /** The successor, unless it needs a snapshot first. If this node cannot make one, a transfer would only hold up writes. */
  readySuccessor(): NodeId | undefined {
    const { leading, log } = this.#node.core.state;
    const successor = this.successor();
    return leading?.others.find(
      ({ id, matchIndex }) => id === successor && matchIndex >= log.baseIndex,
    )?.id;
  }

  /** Which losses the cluster survives; `undefined` unless this node leads a cluster with locations. */
  survival(): Survival | undefined {
    const { role, configuration } = this.#node;
    if (role !== "leader" || !this.#roster.hasLocations) return undefined;
    const ids = membersOf(configuration);
    const members = ids.map((id) => ({ ...this.#roster.node(id), id }));
    const active = new Set(ids.filter((id) => this.isActive(id)));
    const { replicationFactor } = this.#settings;
    return survivalOf({ members, configuration, replicationFactor }, active);
  }

  /** Why a member cannot be removed; `undefined` if it can. The active members must be able to continue without it. */
  whyNeeded({ id, name }: NodeRecord, memberCount: number): string | undefined {
    const { incoming, witnesses } = this.#node.configuration;
    const { minimumNodes } = this.#settings;
    if (memberCount - 1 < minimumNodes) {
      return `the cluster must have at least ${minimumNodes} nodes (cluster.minimum_nodes)`;
    }
    if (!incoming.includes(id)) return undefined;
    const others = incoming.filter((each) => each !== id);
    if (others.every((each) => witnesses.includes(each) || this.isWithdrawn(each))) {
      return `${name} is the only voter that holds the data`;
    }
    const active = others.filter(
      (each) => this.isActive(each) && hasAnswered(this.#node.core, each),
    ).length;
    const majority = Math.floor(others.length / 2) + 1;
    if (active >= majority) return undefined;
    return `without ${name}, only ${active} of ${others.length} voters would be up, but a majority requires ${majority}`;
  }
}
