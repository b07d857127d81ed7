/**
 * Majorities, and majorities of both halves of a joint configuration.
 *
 * Pure functions over the voters of a configuration; learners never count. The core's hot paths use
 * `VoterSet`, which computes the same without allocating; a test compares the two.
 *
 * Source: Ongaro & Ousterhout, "In Search of an Understandable Consensus Algorithm" (2014), §6.
 */
import { assert } from "@kvs/env/internal";

import { type LogIndex, type NodeId } from "./ids.ts";

/** The voters of a configuration: the current voters and, during a change, the old voters. */
export interface Electorate<Id = NodeId> {
  readonly incoming: readonly Id[];
  /** The old voters during a change of voters (joint consensus). Empty at all other times. */
  readonly outgoing?: readonly Id[];
}

/** The outcome of an election so far. */
export type VoteResult = "won" | "lost" | "pending";

/** How many of `count` voters are a majority. */
export function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1;
}

/**
 * Returns the largest index that a quorum has acknowledged: a majority of `incoming` and, in a
 * joint configuration, also a majority of `outgoing`. A voter that is missing from `acknowledged`
 * has acknowledged nothing. An empty list of voters sets no limit, so the result is `Infinity` if
 * both lists are empty.
 *
 * Cost: sorts a copy of the voters' indices.
 */
export function quorumCommitted<Id = NodeId>(
  configuration: Electorate<Id>,
  acknowledged: ReadonlyMap<Id, LogIndex>,
): LogIndex {
  return Math.min(
    majorityCommitted(configuration.incoming, acknowledged),
    majorityCommitted(configuration.outgoing ?? [], acknowledged),
  );
}

/**
 * Returns the outcome of an election. It is won once a majority of `incoming`, and of `outgoing` if
 * there is one, has granted its vote. It is lost once either majority is out of reach. Votes from
 * non-voters are ignored.
 */
export function voteResult<Id = NodeId>(
  configuration: Electorate<Id>,
  votes: ReadonlyMap<Id, boolean>,
): VoteResult {
  const incoming = majorityVote(configuration.incoming, votes);
  const outgoing = majorityVote(configuration.outgoing ?? [], votes);
  if (incoming === outgoing) return incoming;
  return incoming === "lost" || outgoing === "lost" ? "lost" : "pending";
}

function majorityCommitted<Id>(
  voters: readonly Id[],
  acknowledged: ReadonlyMap<Id, LogIndex>,
): LogIndex {
  const indices: LogIndex[] = [];
  for (const voter of new Set(voters)) indices.push(acknowledged.get(voter) ?? 0);
  if (indices.length === 0) return Number.POSITIVE_INFINITY;
  indices.sort((left, right) => right - left);
  return indices[majorityOf(indices.length) - 1]!;
}

function majorityVote<Id>(voters: readonly Id[], votes: ReadonlyMap<Id, boolean>): VoteResult {
  const distinct = new Set(voters);
  if (distinct.size === 0) return "won";
  let granted = 0;
  let refused = 0;
  for (const voter of distinct) {
    const vote = votes.get(voter);
    if (vote === true) granted++;
    if (vote === false) refused++;
  }
  if (granted >= majorityOf(distinct.size)) return "won";
  return distinct.size - refused < majorityOf(distinct.size) ? "lost" : "pending";
}

/** Voters of one node's view, with what each has acknowledged: quorums without allocation. */
export class VoterSet<Voter> {
  readonly #incoming: readonly Voter[];
  readonly #outgoing: readonly Voter[];
  /** Reused by each computation. */
  readonly #scratch: number[];

  constructor(incoming: readonly Voter[], outgoing: readonly Voter[]) {
    this.#incoming = incoming;
    this.#outgoing = outgoing;
    const length = Math.max(incoming.length, outgoing.length);
    this.#scratch = Array.from({ length }, () => 0);
  }

  /** The largest number that `acknowledged` reaches or exceeds for a majority of each half. */
  committed(acknowledged: (voter: Voter) => number): number {
    const incoming = this.#majority(this.#incoming, acknowledged);
    if (this.#outgoing.length === 0) return incoming;
    return Math.min(incoming, this.#majority(this.#outgoing, acknowledged));
  }

  /** Insertion sort, descending, of a handful of numbers. */
  #majority(voters: readonly Voter[], acknowledged: (voter: Voter) => number): number {
    const count = voters.length;
    if (count === 0) return Number.POSITIVE_INFINITY;
    const scratch = this.#scratch;
    for (let at = 0; at < count; at++) {
      const value = acknowledged(voters[at]!);
      let slot = at;
      while (slot > 0 && scratch[slot - 1]! < value) {
        scratch[slot] = scratch[slot - 1]!;
        slot--;
      }
      scratch[slot] = value;
    }
    const position = majorityOf(count) - 1;
    assert(position < count, "a majority is no larger than the whole");
    return scratch[position]!;
  }
}
