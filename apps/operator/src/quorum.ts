import type { NodeAnswer, PodState } from "./observed.ts";

/** A member that lacks more entries than this has not caught up. The server's `/health` draws the same line. */
const LAG_ENTRIES = 10_000;

/**
 * Which members are healthy, and which one the cluster can spare. In doubt it spares none.
 *
 * The nodes of a standby elect no leader. Each of them counts as a voter, because a promotion needs a majority of them.
 */
export class Quorum {
  /** The leader's answer, if a majority of the voters names that leader and term. A deposed leader does not know that it is one. */
  readonly leader: NodeAnswer | undefined;
  /** Whether a majority answers as nodes of a standby. */
  readonly isStandby: boolean;
  /** The nodes that are ready, answer, and have caught up. */
  readonly healthy: ReadonlySet<string>;
  readonly #names: readonly string[];
  /** A name is here twice while a node with an empty volume replaces the voter that it was. */
  readonly #voters: readonly string[];

  /** @param names Of the pods that there should be. */
  constructor(names: readonly string[], pods: readonly PodState[]) {
    const answering = pods.filter(({ answer }) => answer !== undefined);
    const followers = answering.filter(({ answer }) => answer!.site === "standby");
    this.#names = names;
    this.leader = answering.find((pod) => isConfirmedLeader(pod, answering))?.answer;
    this.isStandby = this.leader === undefined && followers.length >= majorityOf(names.length);
    this.#voters = this.leader === undefined ? names : votersOf(this.leader);
    const healthy = this.isStandby ? followers : answering.filter((pod) => this.#hasCaughtUp(pod));
    this.healthy = new Set(
      healthy.filter((pod) => pod.isReady && !pod.isTerminating).map(({ name }) => name),
    );
  }

  /** The nodes that are not healthy. */
  get ailing(): string[] {
    return this.#names.filter((name) => !this.healthy.has(name));
  }

  get voterCount(): number {
    return this.#voters.length;
  }

  /** Whether the leader lists this node. */
  isMember(name: string): boolean {
    return this.leader?.members.some((member) => member.name === name) === true;
  }

  /**
   * Whether a majority remains while this node is down. A learner counts as a voter, because the leader may promote it at
   * any moment. A healthy node also waits for all others, so that the operator never causes a second outage.
   */
  canSpare(name: string): boolean {
    if (this.healthy.has(name) && this.ailing.length > 0) return false;
    const voterCount = this.#voters.length + (this.#voters.includes(name) ? 0 : 1);
    return this.#healthyVotersBeside(name) >= majorityOf(voterCount);
  }

  /**
   * Whether the cluster has a majority once this node is no member.
   *
   * @param staying The nodes that are to remain in the end. Others may be down, or a cluster could not shrink past them.
   */
  canRemove(name: string, staying: readonly string[]): boolean {
    if (this.leader === undefined) return false;
    const isOtherAiling = this.ailing.some((other) => staying.includes(other));
    if (this.healthy.has(name) && isOtherAiling) return false;
    const others = this.#voters.filter((voter) => voter !== name);
    return this.#healthyVotersBeside(name) >= majorityOf(others.length);
  }

  #healthyVotersBeside(name: string): number {
    return this.#voters.filter((voter) => voter !== name && this.healthy.has(voter)).length;
  }

  #hasCaughtUp({ name, answer }: PodState): boolean {
    const { leader } = this;
    if (leader === undefined || !follows(answer!, leader)) return false;
    const [member, ...namesakes] = leader.members.filter((each) => each.name === name);
    if (member === undefined || namesakes.length > 0 || member.id !== answer!.nodeId) return false;
    if (name === leader.leaderName) return true;
    const { role, isActive, matchIndex = 0 } = member;
    return (
      role !== "joining" && isActive === true && matchIndex >= leader.commitIndex - LAG_ENTRIES
    );
  }
}

function isConfirmedLeader({ name, answer }: PodState, answering: readonly PodState[]): boolean {
  if (answer!.leaderName !== name || answer!.site === "standby") return false;
  const voters = answer!.members.filter(({ role }) => role === "voter");
  const agreeing = voters.filter(({ id }) =>
    answering.some((pod) => pod.answer!.nodeId === id && follows(pod.answer!, answer!)),
  );
  return agreeing.length >= majorityOf(voters.length);
}

function follows(node: NodeAnswer, leader: NodeAnswer): boolean {
  return node.term === leader.term && node.leaderName === leader.leaderName;
}

function votersOf({ members }: NodeAnswer): string[] {
  return members.filter(({ role }) => role === "voter").map(({ name }) => name);
}

function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1;
}
