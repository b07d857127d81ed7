/**
 * Hibernation: a process hosts thousands of groups, most of them idle, and an idle one sends nothing.
 *
 *             idle for quietAfterTicks                 all members agreed
 *   awake ─────────────────────────────▶ leader asks ─────────────────────▶ hibernating
 *     ▲                                     │ somebody does not                  │
 *     └─────────────────────────────────────┴────────────────────────────────────┘
 *        a proposal, a read, a change, a lost peer, any message but an answer to this,
 *        an answer that takes an agreement back
 *
 * While it asks, the leader sends hibernate requests in place of heartbeats. A follower agrees if its log and commit
 * index are the leader's. Then its clock stands, and it takes for granted that the leader lives; so does the leader's
 * check of its quorum. This is safe because safety never rests on clocks. The driver keeps it live: it watches
 * processes, not groups, and calls `peerLost`. A lease runs out meanwhile, because no heartbeat renews it.
 */
import { isJoint } from "./configuration.ts";
import { restartElectionTimer } from "./election.ts";
import { broadcastHeartbeat } from "./heartbeat.ts";
import { NOBODY, type NodeId } from "./ids.ts";
import { type Leadership, leadershipOf } from "./leadership.ts";
import { type HibernateRequest, type HibernateResponse, type Message } from "./message.ts";
import { type RaftState } from "./raft-state.ts";
import { sendNow, sendWithTerm } from "./ready.ts";

/** Leader, each tick: counts idle time, and whether heartbeats are replaced. */
export function tickHibernation(state: RaftState): void {
  const { quietAfterTicks, electionTicksMin } = state.settings;
  if (quietAfterTicks === 0) return;
  const leading = leadershipOf(state);
  if (!isIdle(state, leading)) {
    if (leading.asksToHibernate) wake(state);
    leading.idleTicks = 0;
    return;
  }
  leading.idleTicks++;
  if (leading.idleTicks >= quietAfterTicks) leading.asksToHibernate = true;
  // Somebody does not answer: heartbeats go on, so that nobody's clock stands without need.
  if (leading.idleTicks >= quietAfterTicks + electionTicksMin) wake(state);
}

function isIdle(state: RaftState, leading: Leadership): boolean {
  const { lastIndex } = state.log;
  return (
    state.detector.mayHibernate &&
    state.commitIndex === lastIndex &&
    state.handedIndex === lastIndex &&
    state.pendingWrites.length === 0 &&
    leading.transfer === undefined &&
    leading.pendingReads.length === 0 &&
    state.openReadContext === 0 &&
    !isJoint(state.membership.current) &&
    leading.others.every(
      (progress) => progress.matchIndex === lastIndex && progress.sentCommit >= lastIndex,
    )
  );
}

/** Asks all followers to hibernate. */
export function broadcastHibernate(state: RaftState): void {
  const leading = leadershipOf(state);
  leading.heartbeatElapsed = 0;
  for (const progress of leading.others) {
    const { group, self: from, term, commitIndex } = state;
    const { lastIndex } = state.log;
    const to = progress.id;
    sendNow(state, { type: "hibernate-request", group, from, to, term, lastIndex, commitIndex });
  }
  hibernateIfAgreed(state, leading); // a group of one
}

/** A follower agrees if it has nothing to wait for. */
export function stepHibernateRequest(state: RaftState, request: HibernateRequest): void {
  const { log } = state;
  const accepted =
    request.lastIndex === log.lastIndex &&
    request.commitIndex === state.commitIndex &&
    request.commitIndex === request.lastIndex &&
    log.persistedIndex === log.lastIndex &&
    log.damaged.length === 0 &&
    state.detector.mayHibernate &&
    state.installing === undefined;
  state.isHibernating = accepted;
  const { group, self: from, term } = state;
  const { from: to, lastIndex } = request;
  sendWithTerm(state, { type: "hibernate-response", group, from, to, term, accepted, lastIndex });
}

/** The leader hibernates once every member agreed to its present last entry. */
export function stepHibernateResponse(state: RaftState, response: HibernateResponse): void {
  const leading = leadershipOf(state);
  const progress = leading.peers.get(response.from);
  if (progress === undefined) {
    state.drop("unknown-member");
    return;
  }
  progress.isActive = true;
  if (state.isHibernating && !response.accepted) {
    wake(state);
    return;
  }
  if (!leading.asksToHibernate || response.lastIndex !== state.log.lastIndex) {
    state.drop("unexpected");
    return;
  }
  progress.isHibernating = response.accepted;
  hibernateIfAgreed(state, leading);
}

function hibernateIfAgreed(state: RaftState, leading: Leadership): void {
  if (!leading.others.every(({ isHibernating }) => isHibernating)) return;
  state.isHibernating = true;
  leading.asksToHibernate = false;
}

/** Whether a message tells that the group is not idle. */
export function isWaking(message: Message): boolean {
  return message.type !== "hibernate-request" && message.type !== "hibernate-response";
}

/**
 * Starts the clocks again. A leader sends heartbeats at once, for its followers' clocks stand. A follower tells its
 * leader, unless that one woke it: two followers that are awake alone hear no heartbeat, and would soon depose a
 * leader that hibernates.
 *
 * @param by Who woke this node, if it was a message.
 */
export function wake(state: RaftState, by: NodeId = NOBODY): void {
  const { leading } = state;
  if (leading !== undefined) {
    const isHeartbeatDue = state.isHibernating || leading.asksToHibernate;
    leading.idleTicks = 0;
    leading.asksToHibernate = false;
    for (const progress of leading.others) progress.isHibernating = false;
    if (isHeartbeatDue) {
      for (const progress of leading.others) progress.isActive = true; // a grace, as when elected
      state.electionElapsed = 0;
      state.isHibernating = false;
      broadcastHeartbeat(state);
    }
  } else if (state.isHibernating) {
    restartElectionTimer(state);
    if (by !== state.leader) tellLeader(state);
  }
  state.isHibernating = false;
}

/** Takes back that this node agreed to hibernate. */
function tellLeader(state: RaftState): void {
  const { group, self: from, term, leader: to, log } = state;
  if (to === NOBODY) return;
  const { lastIndex } = log;
  const accepted = false;
  sendWithTerm(state, { type: "hibernate-response", group, from, to, term, accepted, lastIndex });
}
