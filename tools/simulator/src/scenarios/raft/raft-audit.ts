/** Lets time pass under the eyes of the judge, and asks what must come to pass in it. */
import { isKvsError } from "@kvs/env";
import { voteResult } from "@kvs/raft/internal";
import { type SimHost } from "@kvs/sim";
import { type Stress } from "../stress.ts";
import { type RaftFleet } from "./raft-fleet.ts";
import { type Member } from "./raft-judge.ts";

/** Connections that hung are noticed and opened again within this time (see `NetworkTransport`). */
const RECONNECT_MS = 1700;
/** Calls of the disk that were slow when the faults ended are answered by then. */
const DISKS_MS = 30_000;
const STEP_TICKS = 2;
const COMMIT_TICKS = 200;
const AGREEMENT_TICKS = 400;

/** Who leads, and since which term. */
export interface LedBy {
  readonly id: number;
  readonly term: number;
}

export class RaftAudit {
  readonly #fleet: RaftFleet;
  #openReads = 0;
  #hasAborted = false;

  constructor(fleet: RaftFleet) {
    this.#fleet = fleet;
  }

  async forTicks(ticks: number, isReached?: () => boolean): Promise<void> {
    await this.forMs(ticks * this.#fleet.knobs.tickMs, isReached);
  }

  /** Checks everything after each event; ends at the first violation, or as soon as `isReached` holds. */
  async forMs(forMs: number, isReached?: () => boolean): Promise<void> {
    const { simulation, judge } = this.#fleet;
    const untilMs = simulation.nowMicros / 1000 + forMs;
    const until = (): boolean => {
      judge.check();
      return judge.violations.length > 0 || isReached?.() === true;
    };
    await simulation.run({ untilMs, until });
  }

  /** Runs until something holds. @returns Whether it came to hold in time. */
  async untilHolds(isReached: () => boolean, withinMs: number): Promise<boolean> {
    const stepMs = STEP_TICKS * this.#fleet.knobs.tickMs;
    for (let left = withinMs; ; left -= stepMs) {
      if (isReached()) return true;
      if (left <= 0 || this.#isOver) return this.#isOver;
      await this.forMs(stepMs);
    }
  }

  /** The leader of the latest term that knows that it leads. */
  leader(): LedBy | undefined {
    const leader = this.#leading();
    return leader === undefined ? undefined : { id: leader.id, term: leader.node.core.term };
  }

  leaderHost(): SimHost | undefined {
    const leader = this.#leading();
    return leader && this.#fleet.host(leader.host);
  }

  /**
   * A leader that has no reason to go: it stays a voter, passes leadership on to nobody, its disk answers,
   * and a quorum follows it. Nobody if there is none.
   */
  settledLeader(): LedBy | undefined {
    const leader = this.#leading();
    if (leader === undefined || !this.#isLed()) return undefined;
    const { configuration, state, commitIndex, lastIndex } = leader.node.core;
    const isVoter =
      configuration.outgoing.length === 0 && configuration.incoming.includes(leader.id);
    const isBusy = state.leading?.transfer !== undefined || state.isDiskHung;
    if (!isVoter || isBusy || commitIndex !== lastIndex) return undefined;
    return this.leader();
  }

  /** Connections that hung are open again, and an election that was due is over. */
  async untilCalm(): Promise<void> {
    const { tickMs, settings } = this.#fleet.knobs;
    await this.forMs(RECONNECT_MS + 2 * (settings.electionTicksMax ?? 30) * tickMs);
  }

  /** Two effective election timeouts after the last process of the healed hosts is at work, somebody leads. */
  async requireLeader(promise: string): Promise<void> {
    const { judge, knobs } = this.#fleet;
    if (!(await this.untilHolds(() => this.#areOpen(), DISKS_MS))) {
      this.#late("healed processes start");
      return;
    }
    const { electionTicksMax = 30 } = knobs.settings;
    const detectors = [...judge.members.values()].map(({ node }) => node.core.state.detector);
    const raisedMs = Math.max(...detectors.map(({ raisedTicks }) => raisedTicks)) * knobs.tickMs;
    // Clocks may still go wrong by one in twenty, and what is looked at in steps is seen later.
    const timeoutMs = 1.06 * electionTicksMax * knobs.tickMs + STEP_TICKS * knobs.tickMs;
    const splits = judge.splitVotes;
    const isLed = (): boolean => this.#isLed();
    const withinMs = RECONNECT_MS + 2 * (timeoutMs + raisedMs);
    if (await this.untilHolds(isLed, withinMs)) return;
    // Votes that split, and were seen to, cost a timeout each.
    for (let more = 0; more < judge.splitVotes - splits; more++) {
      judge.probe("election-split-twice");
      if (await this.untilHolds(isLed, timeoutMs)) return;
    }
    this.#late(promise);
  }

  /** Under stress, one leader comes to stay in office for some time, and commits what is proposed meanwhile. */
  async requireProgress({ steadyMs, progressMs }: Stress): Promise<void> {
    const { judge, simulation } = this.#fleet;
    let since: { term: number | undefined; ms: number; index: number } | undefined;
    const hasProgressed = (): boolean => {
      // Only the term tells whether the leader stays: one of two voters may give it up, but cannot replace it.
      const term = this.leader()?.term;
      const ms = simulation.nowMicros / 1000;
      if (term === undefined || term !== since?.term)
        since = { term, ms, index: judge.maxCommitted };
      const hasCommitted = judge.maxCommitted > since.index || this.#isIdle();
      return ms - since.ms >= steadyMs && hasCommitted && this.#isLed();
    };
    this.#fleet.needsWrites = true;
    const isDone = await this.untilHolds(hasProgressed, progressMs);
    this.#fleet.needsWrites = false;
    if (!isDone) this.#late("a group under stress makes progress");
  }

  /** What is proposed now is committed. */
  async requireCommit(): Promise<void> {
    const { judge, knobs } = this.#fleet;
    const floor = judge.maxCommitted;
    // Clients that read wait for the leader to apply its log, and a call of the disk for that may still be slow.
    await this.untilHolds(
      () => (this.#leading()?.node.core.appliedIndex ?? floor) >= floor,
      DISKS_MS,
    );
    this.#fleet.needsWrites = true; // else clients may do nothing but read all that time
    const isDone = await this.untilHolds(
      () => judge.maxCommitted > floor || this.#isIdle(),
      COMMIT_TICKS * knobs.tickMs,
    );
    this.#fleet.needsWrites = false;
    if (!isDone) this.#late("a healed quorum commits");
  }

  /** All members have applied all that is committed, and came to the same state. */
  async requireAgreement(): Promise<void> {
    const { knobs } = this.#fleet;
    const withinMs = RECONNECT_MS + AGREEMENT_TICKS * knobs.tickMs;
    const isDone = await this.untilHolds(() => this.#isSettled(), withinMs);
    if (!isDone) this.#late("a healed group agrees");
  }

  /**
   * At the end every register is read on every node: the history shows whether all is there. A leader that was
   * removed and did not know may have won the last election, and leave office now: then once more.
   */
  async readAll(): Promise<void> {
    await this.#readAll();
    if (!this.#hasAborted) return;
    this.#fleet.judge.probe("final-reads-aborted");
    this.#hasAborted = false;
    await this.untilCalm();
    await this.#readAll();
    if (this.#hasAborted) this.#late("a healed group answers reads");
  }

  async #readAll(): Promise<void> {
    const { judge, knobs } = this.#fleet;
    const members = [...judge.members.values()].filter((member) => this.#isMember(member));
    for (const member of members) for (const key of knobs.keys) void this.#read(member, key);
    const isDone = await this.untilHolds(() => this.#openReads === 0, COMMIT_TICKS * knobs.tickMs);
    if (!isDone) this.#late("a healed group answers reads");
  }

  async #read({ node, machine }: Member, key: string): Promise<void> {
    if (machine === undefined) return;
    const { history, judge } = this.#fleet;
    const call = history.invoke(history.newProcess(), { f: "read", value: [key, null] });
    const floor = judge.maxCommitted;
    this.#openReads++;
    try {
      const index = await node.readIndex();
      if (index < floor) judge.broke("reads are fresh", `at ${index}, ${floor} was committed`);
      call.ok([key, machine.read(key)]);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      call.fail();
      this.#hasAborted = true;
    }
    this.#openReads--;
  }

  /** All nodes as text, for messages of violations. */
  describe(): string {
    const texts = [...this.#fleet.judge.members.values()].map(({ id, node }) => {
      return `n${id} ${node.describe()}`;
    });
    return texts.join("\n");
  }

  #late(promise: string): void {
    this.#fleet.judge.broke(promise, `not in time\n${this.describe()}`);
  }

  get #isOver(): boolean {
    return this.#fleet.judge.violations.length > 0;
  }

  #leading(): Member | undefined {
    const members = [...this.#fleet.judge.members.values()];
    const leaders = members.filter(({ node }) => node.role === "leader");
    return leaders.toSorted((left, right) => right.node.core.term - left.node.core.term)[0];
  }

  /** Whether every healed host has its replica open, and no disk is still busy with old calls. */
  #areOpen(): boolean {
    const { judge, numbers, down } = this.#fleet;
    return numbers.every((number) => {
      if (down.has(number)) return true;
      const member = judge.members.get(this.#fleet.idOf(number));
      return member !== undefined && member.isUp() && !member.node.core.state.isDiskHung;
    });
  }

  /** Somebody leads whom a quorum follows: it has committed an entry of its term. */
  #isLed(): boolean {
    const leader = this.#leading();
    if (leader === undefined || this.#fleet.down.has(leader.host)) return false;
    const { state, configuration, term } = leader.node.core;
    if (state.leading === undefined || state.commitIndex < state.leading.ownTermStart) return false;
    const votes = new Map<number, boolean>();
    for (const { id, host, node } of this.#fleet.judge.members.values()) {
      const isFollowing = node.core.term === term && node.leader === leader.id;
      votes.set(id, isFollowing && !this.#fleet.down.has(host));
    }
    return voteResult(configuration, votes) === "won";
  }

  /** Whether no client may ask any more. */
  #isIdle(): boolean {
    const { knobs, history } = this.#fleet;
    return knobs.keys.every((key) => !history.hasRoom(key)) || !history.hasRead;
  }

  #isSettled(): boolean {
    const leader = this.#leading();
    if (leader === undefined) return false;
    const { configuration, commitIndex, lastIndex } = leader.node.core;
    if (configuration.outgoing.length > 0 || commitIndex !== lastIndex) return false;
    const ids = [...configuration.incoming, ...configuration.learners];
    return ids.every((id) => {
      if (!this.#fleet.isPresent(id)) return true;
      const member = this.#fleet.judge.members.get(id);
      return member !== undefined && isEqual(member, leader, commitIndex);
    });
  }

  #isMember({ id }: Member): boolean {
    const leader = this.#leading();
    if (leader === undefined) return false;
    const { incoming, learners } = leader.node.configuration;
    return incoming.includes(id) || learners.includes(id);
  }
}

function isEqual(member: Member, leader: Member, commitIndex: number): boolean {
  const { core } = member.node;
  if (core.appliedIndex !== commitIndex || core.lastIndex !== commitIndex) return false;
  if (member.machine === undefined) return true;
  return leader.machine === undefined || member.machine.hash === leader.machine.hash;
}
