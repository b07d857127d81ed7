import { type Configuration, isJoint } from "./configuration.ts";
import { NOBODY, type NodeId } from "./ids.ts";
import { type Progress } from "./leadership.ts";
import { type RaftState } from "./raft-state.ts";

/**
 * Describes a node in one line, such as `n1 leader term=2 vote=n1 commit=3 log=2/4`. `log` shows
 * the term and index of the last entry.
 */
export function describeState(state: Readonly<RaftState>): string {
  const { log } = state;
  const parts = [
    describeNode(state.self),
    state.role,
    `term=${state.term}`,
    `vote=${describeNode(state.votedFor)}`,
    `commit=${state.commitIndex}`,
    `log=${log.lastTerm}/${log.lastIndex}`,
  ];
  if (log.baseIndex > 0) parts.push(`base=${log.baseTerm}/${log.baseIndex}`);
  if (log.persistedIndex !== log.lastIndex) parts.push(`persisted=${log.persistedIndex}`);
  if (state.role === "follower") parts.push(`leader=${describeNode(state.leader)}`);
  if (state.isHibernating) parts.push("hibernating");
  if (log.damaged.length > 0) parts.push("damaged");
  return parts.join(" ");
}

/**
 * Describes a configuration in one line, such as
 * `(n1 n2 n3)&&(n1 n2) learners=(n4) witnesses=(n3)`.
 */
export function describeConfiguration(configuration: Configuration): string {
  const parts = [describeNodes(configuration.incoming)];
  if (isJoint(configuration)) parts[0] += `&&${describeNodes(configuration.outgoing)}`;
  const { learners, witnesses } = configuration;
  if (learners.length > 0) parts.push(`learners=${describeNodes(learners)}`);
  if (witnesses.length > 0) parts.push(`witnesses=${describeNodes(witnesses)}`);
  return parts.join(" ");
}

/**
 * Describes a peer's replication progress in one line, such as
 * `n2 replicate match=4 next=5 inflight=1`.
 */
export function describeProgress(progress: Progress): string {
  const { id, state, matchIndex, nextIndex, inflight, transfer } = progress;
  const parts = [describeNode(id), state, `match=${matchIndex}`, `next=${nextIndex}`];
  if (inflight.count > 0) parts.push(`inflight=${inflight.count}`);
  if (progress.isProbeSent) parts.push("waiting");
  if (transfer !== undefined) parts.push(`snapshot=${transfer.snapshot.index}`);
  return parts.join(" ");
}

export function describeNode(id: NodeId): string {
  return id === NOBODY ? "-" : `n${id}`;
}

function describeNodes(ids: readonly NodeId[]): string {
  return `(${ids.map(describeNode).join(" ")})`;
}

/**
 * Checks a node's invariants. Returns the text of the first one that is violated, or `undefined` if
 * all hold. It is too slow for production; tests call it after every step.
 */
export function findViolation(state: Readonly<RaftState>): string | undefined {
  for (const [rule, holds] of RULES) if (!holds(state)) return rule;
  return undefined;
}

type Rule = readonly [string, (state: Readonly<RaftState>) => boolean];

const RULES: readonly Rule[] = [
  ["the commit index lies in the log", ({ commitIndex, log }) => commitIndex <= log.lastIndex],
  ["the log's base is committed", ({ commitIndex, log }) => log.baseIndex <= commitIndex],
  ["only committed entries are handed out", (state) => state.handedIndex <= state.commitIndex],
  ["only entries that were handed out are applied", (s) => s.appliedIndex <= s.handedIndex],
  ["only entries of the log are durable", ({ log }) => log.persistedIndex <= log.lastIndex],
  ["no entry has a later term than the node", ({ log, term }) => log.lastTerm <= term],
  ["the durable term is no later one", ({ durableTerm, term }) => durableTerm <= term],
  [
    "a leader has a leadership",
    ({ role, leading }) => (role === "leader") === (leading !== undefined),
  ],
  [
    "a leader knows that it leads",
    ({ role, leader, self }) => (role === "leader") === (leader === self),
  ],
  [
    "a candidate voted for itself",
    ({ role, votedFor, self }) => !isElected(role) || votedFor === self,
  ],
  ["a witness never campaigns", (s) => s.role === "follower" || !s.isWitness],
  [
    "a candidate is a voter",
    (s) => !isCampaigning(s.role) || s.membership.isVoterSince(s.commitIndex, s.self),
  ],
  [
    "a hibernating node knows a leader",
    ({ isHibernating, leader }) => !isHibernating || leader !== NOBODY,
  ],
  ["the next entry to send follows the matching ones", haveOrderedProgress],
  ["no peer matches more than the leader has", haveMatchesInLog],
];

function isElected(role: RaftState["role"]): boolean {
  return role === "candidate" || role === "leader";
}

function isCampaigning(role: RaftState["role"]): boolean {
  return role === "candidate" || role === "pre-candidate";
}

function haveOrderedProgress({ leading }: Readonly<RaftState>): boolean {
  return leading === undefined || leading.others.every((each) => each.matchIndex < each.nextIndex);
}

function haveMatchesInLog({ leading, log }: Readonly<RaftState>): boolean {
  return leading === undefined || leading.others.every((each) => each.matchIndex <= log.lastIndex);
}
