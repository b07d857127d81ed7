/**
 * How long a node waits for the others, based on the delays that it has observed.
 *
 * A fixed timeout stops every group that is slower than that timeout, and a longer one only moves the limit. Two waits adapt:
 *
 * - `timeoutTicks`, for a silent leader or quorum. It follows late messages and pauses of this process. Heartbeats do not wait
 *   for a disk, so a slow disk alone does not raise it.
 * - `voteTicks`, added wherever a response has to be synced first. It follows this node's disk and failed elections.
 *
 * 1. The timeout is never below `electionTicksMin`. Leases and the refusal of votes use only that setting, so safety does not
 *    depend on this file.
 * 2. A single delay raises the timeout to at most three times the setting, which keeps failover quick. Only recurring delays
 *    raise it further. A delay is forgotten after a minute.
 * 3. A leader that was given up, and returns, raises it only if waiting would have been better than an election. Otherwise
 *    each real failure would slow the next failover.
 */
import { ManyFields } from "@kvs/env";

import { NOBODY, type NodeId, type Term } from "./ids.ts";
import type { Message } from "./message.ts";
import { type RaftSettings } from "./raft-options.ts";

/** Five seconds at ticks of 10 ms. Neither `timeoutTicks` nor `voteTicks` grows beyond it, and a longer delay is a failure. */
export const ADAPTED_TICKS_MAX = 500;
/** A minute at ticks of 10 ms. */
const MEMORY_TICKS = 6000;
/** A wait is this many times the delay that it has to outlast. */
const MARGIN = 3;

interface Delay {
  readonly endTick: number;
  readonly ticks: number;
  /** How much of it counts towards the timeout. */
  readonly countedTicks: number;
}

/** A leader that this node has given up because it was silent. */
interface Suspect {
  readonly id: NodeId;
  readonly heardTick: number;
  readonly ledTicks: number;
}

/** Shared by all idle groups. */
const NO_DELAYS: readonly Delay[] = [];

export class FailureDetector extends ManyFields {
  /** The effective `electionTicksMin`. */
  timeoutTicks: number;
  lastSyncTicks = 0;
  /** What failed elections add to `voteTicks` while an election is open. */
  backoffTicks = 0;
  /** Whether this node has voted, and has not known a leader since. */
  isElectionOpen = false;
  readonly #settings: RaftSettings;
  /** Unlike `RaftState.ticks`, it includes stalls, and stops while the group hibernates. */
  #nowTick = 0;
  /** Oldest first. */
  #delays = NO_DELAYS;
  /** The leader whose silences are measured. A leader names itself, and measures the silences of its quorum. */
  #leader: NodeId = NOBODY;
  /** The latest term in which this node knew a leader, and since when. */
  #ledTerm: Term = 0;
  #ledSinceTick = 0;
  #heardTick = 0;
  #suspect: Suspect | undefined;
  /** Whether a response to an earlier term's vote request has arrived since this node last voted. */
  #hasLateResponse = false;
  /** For how long this node had led at its last tick; 0 if it did not lead then. */
  #ledTicks = 0;
  /** When a leader's absence last counted towards the timeout. */
  #absenceTick: number | undefined;

  constructor(settings: RaftSettings) {
    super();
    this.#settings = settings;
    this.timeoutTicks = settings.electionTicksMin;
  }

  /** The current time in ticks, including the stalls of this process. */
  get nowTick(): number {
    return this.#nowTick;
  }

  /** How far the timeout is above its setting. */
  get raisedTicks(): number {
    return this.timeoutTicks - this.#settings.electionTicksMin;
  }

  /** The time since the leader was last heard. */
  get silentTicks(): number {
    return this.#nowTick - this.#heardTick;
  }

  /** Hibernation forgets delays, so it waits while the timeout has to outlast a leader's absences. */
  get mayHibernate(): boolean {
    return this.#absenceTick === undefined || this.#nowTick - this.#absenceTick >= MEMORY_TICKS;
  }

  /** The longest pause of this node or its leader within the last minute. */
  get longestDelayTicks(): number {
    return Math.max(0, ...this.#delays.map(({ ticks }) => ticks));
  }

  /** The extra time for a response that its sender has to sync first, perhaps behind another sync. */
  voteTicks(syncingTicks: number): number {
    const syncTicks = Math.max(this.lastSyncTicks, syncingTicks);
    const backoffTicks = this.isElectionOpen ? this.backoffTicks : 0;
    return Math.min(ADAPTED_TICKS_MAX, Math.max(MARGIN * syncTicks, backoffTicks));
  }

  tick(isLeader: boolean): void {
    this.#nowTick++;
    this.#ledTicks = isLeader ? this.#ledTicks + 1 : 0;
    const oldest = this.#delays[0];
    if (oldest === undefined || this.#nowTick - oldest.endTick < MEMORY_TICKS) return;
    this.#adapt(this.#delays.slice(1));
  }

  /** No ticks pass while the group hibernates, so its delays would never expire. */
  forgetDelays(): void {
    if (this.#delays.length > 0) this.#adapt(NO_DELAYS);
  }

  /** This process was paused. It has read its input since, so it may have been deposed already. */
  stalled(count: number): void {
    this.#nowTick += count;
    if (this.#ledTerm === 0) return; // loading code and data at the start says nothing about later delays
    if (this.#ledTicks === 0) return this.#noteDelay(count, count);
    this.#noteAbsence(count, this.#ledTicks);
    this.#heardTick = this.#nowTick;
  }

  /** A follower has heard its leader, or a leader its quorum. */
  heardLeader(leader: NodeId, term: Term): void {
    if (leader === this.#leader) {
      const lateTicks = this.silentTicks - this.#settings.heartbeatTicks;
      this.#noteDelay(lateTicks, lateTicks);
    } else {
      this.#leader = leader;
      if (term !== this.#ledTerm) this.#ledSinceTick = this.#nowTick;
      this.#ledTerm = term;
      this.isElectionOpen = false;
    }
    this.#heardTick = this.#nowTick;
  }

  /** This node follows, or is, that leader no longer. */
  lostLeader(): void {
    if (this.#leader !== NOBODY && this.silentTicks >= this.#settings.electionTicksMin) {
      const ledTicks = this.#heardTick - this.#ledSinceTick;
      this.#suspect = { id: this.#leader, heardTick: this.#heardTick, ledTicks };
    }
    this.#leader = NOBODY;
  }

  /** The leader has failed or resigned, so its silence from now on is no delay. */
  leaderLeft(): void {
    this.#leader = NOBODY;
  }

  /** Any message has arrived. @param term This node's term. */
  received(message: Message, term: Term): void {
    if (message.type === "vote-response" && message.term < term) this.#hasLateResponse = true;
    const suspect = this.#suspect;
    if (suspect === undefined) return;
    // Followers do not talk to each other, so the follower of another leader would learn of the return far too late.
    if (this.#leader !== NOBODY && this.#leader !== message.to) this.#suspect = undefined;
    else if (message.from === suspect.id) {
      this.#suspect = undefined;
      if (!isFromLeaderless(message))
        this.#noteAbsence(this.#nowTick - suspect.heardTick, suspect.ledTicks);
    }
  }

  /**
   * A vote of this node is durable. If the previous election has failed, this one gets twice as long. Without pre-votes,
   * elections also fail throughout a partition, so only a late response shows that more time would help.
   */
  voted(): void {
    const { preVote, electionTicksMin } = this.#settings;
    if (!this.isElectionOpen) this.backoffTicks = 0;
    else if (preVote || this.#hasLateResponse)
      this.backoffTicks = Math.min(2 * this.backoffTicks + electionTicksMin, ADAPTED_TICKS_MAX);
    this.#hasLateResponse = false;
    this.isElectionOpen = true;
  }

  /** A vote for this node took so long that it had given up its candidacy. */
  receivedLateVote(ticks: number): void {
    if (this.isElectionOpen) this.backoffTicks = Math.max(this.backoffTicks, ticks);
  }

  /** The limit of rule 2. */
  get #quickTicks(): number {
    return MARGIN * this.#settings.electionTicksMin;
  }

  /**
   * Rule 3. An absence counts in full if the election did not help: its syncs took longer than the absence, or the leader was
   * absent for longer than it had worked. The latter happens when pauses follow the leadership, as when a client retries a
   * heavy request. Two thirds of such an absence, or one that a quick timeout could have outlasted, counts up to the limit of rule 2.
   * Any other was a real failure.
   */
  #noteAbsence(ticks: number, ledTicks: number): void {
    const { heartbeatTicks } = this.#settings;
    const electionTicks = MARGIN * this.lastSyncTicks;
    const workedTicks = ledTicks - electionTicks;
    const isCounted = ticks <= this.#quickTicks + heartbeatTicks || 1.5 * ticks > workedTicks;
    const limitTicks = isCounted ? (this.#quickTicks - heartbeatTicks) / MARGIN : 0;
    const isCountedInFull = ticks < electionTicks || ticks > workedTicks;
    this.#noteDelay(ticks, isCountedInFull ? ticks : Math.min(ticks, limitTicks));
    if (ticks >= this.#settings.electionTicksMin && this.raisedTicks > 0)
      this.#absenceTick = this.#nowTick;
  }

  #noteDelay(ticks: number, countedTicks: number): void {
    if (this.#timeoutFor(ticks) <= this.#settings.electionTicksMin) return;
    const endTick = this.#nowTick;
    const counted = ticks > ADAPTED_TICKS_MAX ? 0 : countedTicks;
    // A pause of this process also shows as a silence of its leader. That is one delay, and no recurrence.
    const earlier = this.#delays.filter((delay) => delay.endTick <= endTick - ticks);
    this.#adapt([...earlier.filter(canMatter), { endTick, ticks, countedTicks: counted }]);
  }

  #adapt(delays: readonly Delay[]): void {
    this.#delays = delays;
    const timeouts = delays.map(({ countedTicks }) => this.#timeoutFor(countedTicks));
    const [longest = 0, recurring = 0] = timeouts.toSorted((one, other) => other - one);
    const wanted = Math.max(Math.min(longest, this.#quickTicks), recurring);
    const { electionTicksMin } = this.#settings;
    this.timeoutTicks = Math.max(electionTicksMin, Math.min(wanted, ADAPTED_TICKS_MAX));
  }

  #timeoutFor(delayTicks: number): number {
    return this.#settings.heartbeatTicks + Math.round(MARGIN * delayTicks);
  }
}

/** A delay can never matter again once two later ones were at least as long. This keeps the list short. */
function canMatter({ ticks, countedTicks }: Delay, at: number, delays: readonly Delay[]): boolean {
  const longer = delays
    .slice(at + 1)
    .filter((later) => later.ticks >= ticks && later.countedTicks >= countedTicks);
  return longer.length < 2;
}

/** A leader that was only late refuses pre-votes. One that grants or requests them had resigned or restarted. */
function isFromLeaderless(message: Message): boolean {
  if (message.type === "vote-request") return true;
  return message.type === "vote-response" && message.isPreVote && message.granted;
}
