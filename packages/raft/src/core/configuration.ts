/**
 * Who is a member of a group, and how one set of members turns into another.
 *
 *   stable   incoming = the voters, outgoing = []
 *   joint    incoming = the voters to be, outgoing = the voters until now (Raft paper §6: C-old,new)
 *
 *   stable --changeConfiguration(operations)--> joint --leaveJoint--> stable
 *
 * Any set of voters may follow any other: while joint, every decision needs a majority of both.
 * A learner receives entries and does not count. A witness is a voter that stores entries but no
 * state: it is listed in `witnesses` and in `incoming` or `outgoing`.
 *
 * Source: Ongaro & Ousterhout (2014), §6; Ongaro, "Consensus: Bridging Theory and Practice" (2014),
 * chapter 4.
 */
import {
  assert,
  requireArray,
  requireInteger,
  requireObject,
  requireOneOf,
} from "@kvs/env/internal";

import { type EntryBatch, lastIndexOf, payloadAt } from "./entry.ts";
import { isId, type LogIndex, type NodeId } from "./ids.ts";
import type { ConfigurationAt } from "./log.ts";
import { invalidChange } from "./raft-error.ts";
import type { RaftState } from "./raft-state.ts";
import { trace } from "./raft-trace.ts";

/** The members of a group. Each list is in ascending order and has no duplicates. */
export interface Configuration<Id = NodeId> {
  /** The voters. During a change of voters (joint consensus), these are the new voters. */
  readonly incoming: readonly Id[];
  /** The old voters during a change of voters (joint consensus). Empty at all other times. */
  readonly outgoing: readonly Id[];
  /**
   * The members without a vote. A voter that is being demoted is listed both here and in
   * `outgoing`.
   */
  readonly learners: readonly Id[];
  /** The voters that store the log but have no state machine, and never become the leader. */
  readonly witnesses: readonly Id[];
}

/** A `Configuration` in which only `incoming` is required. Omitted lists are empty. */
export type ConfigurationInput<Id = NodeId> = Pick<Configuration<Id>, "incoming"> &
  Partial<Configuration<Id>>;

/** A change to one node's membership. A list of operations takes effect atomically. */
export interface MembershipOperation<Id = NodeId> {
  /**
   * What to do with the node:
   *
   * - `add-voter`: makes it a voter with data. It must not be a witness.
   * - `add-witness`: makes it a voter without data. It must not already be a member that holds
   *   data.
   * - `add-learner`: makes it a learner, which removes its vote. It must not be a witness.
   * - `remove`: removes it from the group.
   */
  readonly type: "add-voter" | "add-witness" | "add-learner" | "remove";
  readonly node: Id;
}

const OPERATION_TYPES: readonly MembershipOperation["type"][] = [
  "add-voter",
  "add-witness",
  "add-learner",
  "remove",
];

/**
 * The maximum number of members in a group. It guards against forged or mistaken configurations,
 * and larger quorums would be slow anyway.
 */
export const MEMBERS_MAX = 128;

/** Whether a change of voters is under way. */
export function isJoint<Id>(configuration: Pick<Configuration<Id>, "outgoing">): boolean {
  return configuration.outgoing.length > 0;
}

/** Whether the node's vote and acknowledgements count. */
export function isVoter<Id>(configuration: Configuration<Id>, node: Id): boolean {
  return configuration.incoming.includes(node) || configuration.outgoing.includes(node);
}

/** Whether the node is a voter or a learner. */
function isMember<Id>(configuration: Configuration<Id>, node: Id): boolean {
  return isVoter(configuration, node) || configuration.learners.includes(node);
}

/** Whether the node votes without holding data. */
export function isWitness<Id>(configuration: Configuration<Id>, node: Id): boolean {
  return configuration.witnesses.includes(node);
}

/** Returns the ids of all members, in ascending order. */
export function membersOf<Id>(configuration: Configuration<Id>): Id[] {
  const { incoming, outgoing, learners } = configuration;
  return [...ascending([...incoming, ...outgoing, ...learners])];
}

/** Fills in the lists that were left out, and brings all into order. */
export function toConfiguration<Id>(input: ConfigurationInput<Id>): Configuration<Id> {
  return {
    incoming: ascending(input.incoming),
    outgoing: ascending(input.outgoing ?? []),
    learners: ascending(input.learners ?? []),
    witnesses: ascending(input.witnesses ?? []),
  };
}

/** As `toConfiguration`, for the founders that a user passes to a log store. @throws {KvsError} `BAD_ARGUMENT`. */
export function toFounders(founders: ConfigurationInput): Configuration {
  requireObject("founders", founders);
  requireArray("founders.incoming", founders.incoming);
  const configuration = toConfiguration(founders);
  for (const id of Object.values(configuration).flat()) requireInteger("each member", id, 1);
  return configuration;
}

/** Most lists are empty, and groups are many: they share this one. */
const NO_IDS: readonly never[] = [];

function ascending<Id>(ids: readonly Id[]): readonly Id[] {
  if (ids.length === 0) return NO_IDS;
  return [...new Set(ids)].toSorted((left, right) => (left < right ? -1 : 1));
}

/**
 * Returns the configuration that results from `operations`. It is a joint configuration if the
 * voters change, but not if only learners change. An empty list of operations ends a joint
 * configuration.
 *
 * @throws {KvsError} `RAFT_INVALID_CHANGE` if no voter with data would remain, if a change is in
 *   progress, if a node is named twice, if a witness would become a member with data or the
 *   reverse, or if there would be more than `MEMBERS_MAX` members.
 */
export function changeConfiguration<Id = NodeId>(
  configuration: ConfigurationInput<Id>,
  operations: readonly MembershipOperation<Id>[],
): Configuration<Id> {
  const before = toConfiguration(configuration);
  if (operations.length === 0) return leaveJoint(before);
  if (isJoint(before))
    throw invalidChange("another change of voters is in progress and must finish first");
  const after = apply(before, operations);
  checkConfiguration(after);
  return after;
}

function apply<Id>(
  before: Configuration<Id>,
  operations: readonly MembershipOperation<Id>[],
): Configuration<Id> {
  const voters = new Set(before.incoming);
  const learners = new Set(before.learners);
  const witnesses = new Set(before.witnesses);
  const named = new Set<Id>();
  for (const { type, node } of operations) {
    requireOneOf("type", type, OPERATION_TYPES);
    if (named.has(node)) throw invalidChange(`node ${String(node)} is listed more than once`);
    named.add(node);
    refuseTurningWitness(before, type, node);
    for (const list of [voters, learners, witnesses]) list.delete(node);
    if (type === "add-learner") learners.add(node);
    if (type === "add-voter" || type === "add-witness") voters.add(node);
    if (type === "add-witness") witnesses.add(node);
  }
  const incoming = ascending([...voters]);
  const isSame = incoming.join() === before.incoming.join();
  const outgoing = isSame ? [] : before.incoming;
  // A witness stays one as long as its vote counts.
  const leaving = before.witnesses.filter((id) => outgoing.includes(id));
  return {
    incoming,
    outgoing,
    learners: ascending([...learners]),
    witnesses: ascending([...witnesses, ...leaving]),
  };
}

/** The configuration after a joint one: the outgoing voters are gone. */
function leaveJoint<Id>(before: Configuration<Id>): Configuration<Id> {
  if (!isJoint(before)) throw invalidChange("there is no change of voters in progress to finish");
  const witnesses = before.witnesses.filter((id) => before.incoming.includes(id));
  return { incoming: before.incoming, outgoing: [], learners: before.learners, witnesses };
}

/** A node holds data or does not, for life: its state would be missing, or its log incomplete. */
function refuseTurningWitness<Id>(
  before: Configuration<Id>,
  type: MembershipOperation<Id>["type"],
  node: Id,
): void {
  if (type === "remove") {
    if (!isMember(before, node)) throw invalidChange(`node ${String(node)} is not a member`);
    return;
  }
  if (!isMember(before, node)) return;
  if (isWitness(before, node) !== (type === "add-witness")) {
    const message = `node ${String(node)} needs a new id to become a witness or to stop being one`;
    throw invalidChange(message);
  }
}

/** @throws {KvsError} `RAFT_INVALID_CHANGE` if no group can have these members. */
export function checkConfiguration<Id>(configuration: Configuration<Id>): void {
  const problem = findProblem(configuration);
  if (problem !== undefined) throw invalidChange(problem);
}

/** What is wrong with a configuration, if anything. */
export function findProblem<Id>(configuration: Configuration<Id>): string | undefined {
  const { incoming, outgoing, learners, witnesses } = configuration;
  if (incoming.every((id) => witnesses.includes(id)))
    return "at least one voter must not be a witness";
  if (isJoint(configuration) && outgoing.every((id) => witnesses.includes(id))) {
    return "at least one outgoing voter must not be a witness";
  }
  if (membersOf(configuration).length > MEMBERS_MAX)
    return `a group can have at most ${MEMBERS_MAX} members`;
  if (learners.some((id) => incoming.includes(id)))
    return "a node cannot be both a learner and an incoming voter";
  if (witnesses.some((id) => !isVoter(configuration, id))) return "every witness must be a voter";
  if (witnesses.some((id) => learners.includes(id)))
    return "a node cannot be both a witness and a learner";
  return undefined;
}

/**
 * `next`, or `known` if it names the same members: the first leader of a group repeats the founders, and
 * thousands of groups need not hold them twice.
 */
export function shareIfSame(known: Configuration, next: Configuration): Configuration {
  return haveSameIds(known.incoming, next.incoming) &&
    haveSameIds(known.outgoing, next.outgoing) &&
    haveSameIds(known.learners, next.learners) &&
    haveSameIds(known.witnesses, next.witnesses)
    ? known
    : next;
}

function haveSameIds(left: readonly NodeId[], right: readonly NodeId[]): boolean {
  return left.length === right.length && left.every((id, at) => id === right[at]);
}

/*
 * Which configuration is in force.
 *
 * A node uses the latest configuration in its log, committed or not (Raft paper §6): if it waited for the commit, two
 * nodes could decide by different voters without knowing it. So the configurations of the log are a stack. Entries
 * that are cut off take theirs with them, and the one before is in force again.
 */

export class Membership {
  /** Ascending; the first is in force at the log's base. */
  #stack: ConfigurationAt[];

  constructor(base: ConfigurationAt, later: readonly ConfigurationAt[]) {
    this.#stack = [base, ...later];
  }

  get current(): Configuration {
    return this.#stack.at(-1)!.configuration;
  }

  /** The entry that brought the current configuration. */
  get currentIndex(): LogIndex {
    return this.#stack.at(-1)!.index;
  }

  /** The configuration in force at `index`, which is not before the base. */
  at(index: LogIndex): Configuration {
    const found = this.#stack.findLast((each) => each.index <= index);
    assert(found !== undefined, "the configuration at the base is known");
    return found.configuration;
  }

  /**
   * Whether the node votes in the configuration in force at `index`, or in a later one. A node that
   * is about to be removed may still be needed to lead, until its removal is committed: its log may be
   * the only one that the others' votes allow (Ongaro's dissertation §4.2.2).
   */
  isVoterSince(index: LogIndex, node: NodeId): boolean {
    const first = this.#stack.findLastIndex((each) => each.index <= index);
    return this.#stack.slice(Math.max(first, 0)).some((each) => isVoter(each.configuration, node));
  }

  /** How many configurations were appended behind `index`. */
  countAfter(index: LogIndex): number {
    return this.#stack.filter((each) => each.index > index).length;
  }

  /** Takes a configuration that was appended at `index` into force. */
  append(index: LogIndex, configuration: Configuration): void {
    assert(index > this.currentIndex, "configurations are appended in order");
    this.#stack.push({ index, configuration });
  }

  /** Returns to the configuration before `index`. Returns whether that is another one. */
  truncate(index: LogIndex): boolean {
    const before = this.#stack.length;
    while (this.#stack.length > 1 && this.#stack.at(-1)!.index >= index) this.#stack.pop();
    return this.#stack.length !== before;
  }

  /** Makes `index` the base. */
  compact(index: LogIndex): void {
    const configuration = this.at(index);
    const later = this.#stack.filter((each) => each.index > index);
    this.#stack = [{ index, configuration }, ...later];
  }

  /** Gives back room for more. */
  pack(): void {
    this.#stack = this.#stack.slice();
  }

  /** Forgets all but the configuration of a snapshot. */
  reset(index: LogIndex, configuration: Configuration): void {
    this.#stack = [{ index, configuration }];
  }
}

/** The members of a configuration entry are in force as soon as it is in the log (Raft paper §6). */
export function onConfigurationAppended(state: RaftState, batch: EntryBatch): void {
  assert(batch.kind === "configuration", "only a configuration entry changes members");
  assert(lastIndexOf(batch) === batch.firstIndex, "a configuration entry stands alone");
  const configuration = decodeConfiguration(payloadAt(batch, batch.firstIndex));
  assert(configuration !== undefined, "a configuration in the log was checked before");
  const { membership } = state;
  membership.append(batch.firstIndex, shareIfSame(membership.current, configuration));
  state.leading?.updateMembers(state);
  trace(state, "ChangeConf");
}

/** Entries from `index` on are gone, and their configurations with them. */
export function onConfigurationTruncated(state: RaftState, index: LogIndex): void {
  if (state.membership.truncate(index)) trace(state, "ChangeConf");
}

/*
 * The payload of a configuration entry. It is here, and not in a codec package, because the core reads it in order to
 * know its members.
 *
 *   offset  size  field      integers are little-endian
 *        0     1  version    1
 *        1     4  counts     of incoming, outgoing, learners, witnesses: one byte each
 *        5    8n  ids        in that order, each list ascending: low 32 bits, then high 32 bits
 */

const VERSION = 1;

const HEADER_BYTES = 5;

const ID_BYTES = 8;

const HIGH = 0x1_0000_0000;

/** Encodes a valid configuration as bytes. */
export function encodeConfiguration(configuration: Configuration): Uint8Array {
  const lists = listsOf(configuration);
  const count = lists.reduce((sum, list) => sum + list.length, 0);
  const bytes = new Uint8Array(HEADER_BYTES + count * ID_BYTES);
  const view = new DataView(bytes.buffer);
  bytes[0] = VERSION;
  let at = HEADER_BYTES;
  for (const [position, list] of lists.entries()) {
    assert(list.length <= MEMBERS_MAX, "a configuration has a bounded number of members");
    bytes[1 + position] = list.length;
    for (const id of list) {
      requireInteger("each member", id, 1);
      view.setUint32(at, id % HIGH, true);
      view.setUint32(at + 4, Math.floor(id / HIGH), true);
      at += ID_BYTES;
    }
  }
  return bytes;
}

/**
 * Decodes a configuration. Returns `undefined` if the bytes do not encode a valid configuration.
 */
export function decodeConfiguration(bytes: Uint8Array): Configuration | undefined {
  if (bytes.length < HEADER_BYTES || bytes[0] !== VERSION) return undefined;
  const counts = bytes.subarray(1, HEADER_BYTES);
  const count = counts.reduce((sum, each) => sum + each, 0);
  if (bytes.length !== HEADER_BYTES + count * ID_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let at = HEADER_BYTES;
  const lists: NodeId[][] = [];
  for (const length of counts) {
    const list: NodeId[] = [];
    for (let position = 0; position < length; position++) {
      const id = view.getUint32(at, true) + view.getUint32(at + 4, true) * HIGH;
      if (!isId(id) || id <= (list.at(-1) ?? 0)) return undefined;
      list.push(id);
      at += ID_BYTES;
    }
    lists.push(list);
  }
  const [incoming, outgoing, learners, witnesses] = lists;
  const decoded: Configuration = {
    incoming: incoming!,
    outgoing: outgoing!,
    learners: learners!,
    witnesses: witnesses!,
  };
  return findProblem(decoded) === undefined ? decoded : undefined;
}

function listsOf(configuration: Configuration): readonly (readonly NodeId[])[] {
  const { incoming, outgoing, learners, witnesses } = configuration;
  return [incoming, outgoing, learners, witnesses];
}
