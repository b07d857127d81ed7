import { type Random } from "@kvs/env";

import { type Configuration, findProblem } from "./configuration.ts";
import { type GroupId, isId, isPosition, type LogIndex, type NodeId } from "./ids.ts";
import type { EntryReader, LoadedLog, LogPoint } from "./log.ts";
import { invalidOptions } from "./raft-error.ts";
import type { RaftObserver } from "./raft-trace.ts";

/**
 * Raft's timeouts and limits. The size of an entry counts its payload and a fixed overhead.
 * docs/raft.md lists the trade-off of each setting.
 */
export interface RaftSettings {
  /**
   * The minimum election timeout: how long a follower waits for a silent leader before it
   * campaigns. Both the minimum and the maximum are raised automatically when the node observes
   * delays.
   */
  readonly electionTicksMin: number;
  /**
   * The maximum election timeout. Each actual timeout is chosen at random between
   * `electionTicksMin` and this value.
   */
  readonly electionTicksMax: number;
  /** The interval between two rounds of heartbeats. */
  readonly heartbeatTicks: number;
  /**
   * Makes a node check that it could win before it raises its term (Ongaro's dissertation §9.6).
   */
  readonly preVote: boolean;
  /**
   * Makes a leader step down if it hears from no quorum, and makes followers refuse votes while
   * they hear from a leader.
   */
  readonly checkQuorum: boolean;
  /** The maximum size of the entries in one message. A message can always hold one entry. */
  readonly messageMaxBytes: number;
  /** The maximum number of append messages, or of snapshot chunks, in flight to one peer. */
  readonly inflightMessagesMax: number;
  /** The maximum size of the entries, or of the snapshot chunks, in flight to one peer. */
  readonly inflightMaxBytes: number;
  /** The maximum size of one proposal. */
  readonly proposalMaxBytes: number;
  /** The maximum size of the entries that are appended but not yet committed. */
  readonly uncommittedMaxBytes: number;
  /**
   * The maximum total size, in bytes, of the committed entries that are passed to the state machine
   * at one time.
   */
  readonly applyMaxBytes: number;
  /**
   * The maximum total size, in bytes, of the entries that stay cached in memory after they were
   * written to the log store.
   */
  readonly cacheMaxBytes: number;
  /** The size of one chunk of a snapshot. */
  readonly snapshotChunkBytes: number;
  /** Resends a snapshot's chunks after the peer has been silent for a round trip and these ticks. */
  readonly snapshotRetryTicks: number;
  /**
   * How many ticks a write may take before the disk is considered hung. One extra tick is allowed
   * for each 256 KiB written. A node with a hung disk does not campaign. If it is the leader, it
   * transfers leadership when another voter's disk is much faster.
   */
  readonly diskStallTicks: number;
  /** Makes a group hibernate after this many idle ticks. 0 means never. */
  readonly quietAfterTicks: number;
  /**
   * How many committed entries a follower may leave unapplied until its next tick. With a value
   * above 0, a busy leader also sends at most one separate commit notification per tick, and
   * reports further commits along with the next entries that it sends. Default: 0, so commits are
   * announced and applied immediately.
   */
  readonly followerLagEntries?: number;
  /** Enables leader leases, which let reads skip the network. `undefined` turns them off. */
  readonly lease: LeaseSettings | undefined;
}

/**
 * The settings of leader leases. A lease relies on the followers' promise not to vote for another
 * node for a while. The leader therefore gets a lease only if a quorum has leases enabled, and
 * promises to wait at least as long as the lease lasts.
 */
export interface LeaseSettings {
  /**
   * The length of a tick, in milliseconds. The driver must not report a tick before that much time
   * has passed.
   */
  readonly tickMs: number;
  /** How much faster one clock may run than another, as a fraction: 0.01 is 1%. */
  readonly driftBound: number;
}

/**
 * The default settings. With ticks of 10 ms, the election timeout is 150–300 ms, and heartbeats are
 * sent every 50 ms.
 */
export const DEFAULT_SETTINGS: RaftSettings = {
  electionTicksMin: 15,
  electionTicksMax: 30,
  heartbeatTicks: 5,
  preVote: true,
  checkQuorum: true,
  messageMaxBytes: 1024 * 1024,
  inflightMessagesMax: 64,
  inflightMaxBytes: 8 * 1024 * 1024,
  proposalMaxBytes: 64 * 1024 * 1024,
  uncommittedMaxBytes: 128 * 1024 * 1024,
  applyMaxBytes: 8 * 1024 * 1024,
  cacheMaxBytes: 16 * 1024 * 1024,
  snapshotChunkBytes: 128 * 1024,
  snapshotRetryTicks: 30,
  diskStallTicks: 100,
  quietAfterTicks: 0,
  lease: undefined,
};

export interface RaftOptions {
  readonly self: NodeId;
  readonly group: GroupId;
  /**
   * Whether this node is a witness, which votes and stores entries, but has no state machine and
   * never leads. It cannot be changed later. Default: false.
   */
  readonly isWitness?: boolean;
  /** The stored state of the log, as `GroupLog.image` returns it. */
  readonly image: LoadedLog;
  /**
   * The last entry whose effect is durable in the state machine, with the membership at that entry.
   * Omit it for a witness, or if the state is at the log's base. If it is beyond the end of the
   * log, the node crashed between installing a snapshot and resetting the log, so the core resets
   * the log.
   */
  readonly appliedPoint?: LogPoint;
  readonly reader: EntryReader;
  /** The source of random numbers for election timeouts and for the ids of read requests. */
  readonly random: Random;
  /**
   * Computes the checksum of a snapshot chunk. Use CRC-32, or any function that is the same on all
   * members.
   */
  readonly checksum: (bytes: Uint8Array) => number;
  readonly settings?: Partial<RaftSettings>;
  /**
   * Decides whether to promote a learner that has caught up to a voter. Default: learners are never
   * promoted automatically.
   */
  readonly shouldPromote?: (learner: NodeId) => boolean;
  readonly observer?: RaftObserver;
}

/**
 * Fills in and checks the settings.
 *
 * @throws {KvsError} `RAFT_INVALID_OPTIONS`
 */
export function checkOptions(options: RaftOptions): RaftSettings {
  const settings = completeSettings(options.settings);
  if (!isId(options.self)) throw invalidOptions("the node id must be an integer in [1, 2^53)");
  if (!isId(options.group)) throw invalidOptions("the group id must be an integer in [1, 2^53)");
  checkTicks(settings);
  checkBounds(settings);
  checkLease(settings);
  checkLoadedLog(options.image, options.appliedPoint);
  return settings;
}

/** Settings that are complete stay the same object: thousands of groups may share it. */
export function completeSettings(settings: Partial<RaftSettings> = {}): RaftSettings {
  const isComplete = Object.keys(DEFAULT_SETTINGS).every((name) => name in settings);
  return isComplete ? (settings as RaftSettings) : { ...DEFAULT_SETTINGS, ...settings };
}

function checkTicks(settings: RaftSettings): void {
  const { electionTicksMin, electionTicksMax, heartbeatTicks } = settings;
  if (!isCount(heartbeatTicks) || !isCount(electionTicksMin) || !isCount(electionTicksMax)) {
    throw invalidOptions(
      "heartbeatTicks, electionTicksMin and electionTicksMax must be positive integers",
    );
  }
  if (electionTicksMin < 2 * heartbeatTicks) {
    throw invalidOptions("electionTicksMin must be at least twice heartbeatTicks");
  }
  if (electionTicksMax <= electionTicksMin) {
    throw invalidOptions(
      "electionTicksMax must be greater than electionTicksMin, to avoid split votes",
    );
  }
  if (settings.quietAfterTicks !== 0 && settings.quietAfterTicks < heartbeatTicks) {
    throw invalidOptions("quietAfterTicks must be 0, or at least heartbeatTicks");
  }
}

function checkBounds(settings: RaftSettings): void {
  const bounds = [
    settings.messageMaxBytes,
    settings.inflightMessagesMax,
    settings.inflightMaxBytes,
    settings.proposalMaxBytes,
    settings.uncommittedMaxBytes,
    settings.applyMaxBytes,
    settings.snapshotChunkBytes,
    settings.snapshotRetryTicks,
    settings.diskStallTicks,
  ];
  if (!bounds.every(isCount))
    throw invalidOptions(
      "the limits on bytes, messages and ticks in the settings must be positive integers",
    );
  const { followerLagEntries: lag = 0 } = settings;
  if (lag !== 0 && !isCount(lag))
    throw invalidOptions("followerLagEntries must be a non-negative integer");
  if (settings.cacheMaxBytes < 0) throw invalidOptions("cacheMaxBytes must not be negative");
}

function checkLease({ lease, checkQuorum }: RaftSettings): void {
  if (lease === undefined) return;
  if (!checkQuorum) throw invalidOptions("checkQuorum must be true when `lease` is set");
  if (!(lease.tickMs > 0)) throw invalidOptions("lease.tickMs must be a positive number");
  if (!(lease.driftBound >= 0 && lease.driftBound < 1)) {
    throw invalidOptions("lease.driftBound must be a number in [0, 1)");
  }
}

function checkLoadedLog(log: LoadedLog, applied: LogPoint | undefined): void {
  const { hardState, base, lastIndex } = log;
  if (!isPosition(hardState.term) || !isPosition(lastIndex) || lastIndex < base.index) {
    throw invalidOptions("the log store returned a log with an invalid term or last index");
  }
  const lastTerm = log.runs.at(-1)?.term ?? base.term;
  if (hardState.term < Math.max(lastTerm, applied?.term ?? 0)) {
    throw invalidOptions("the log has entries with a later term than the stored current term");
  }
  if (applied !== undefined && applied.index < base.index) {
    throw invalidOptions(
      "entries are missing between the state machine's state and the start of the log; restore the node",
    );
  }
  checkFounders(base.index, base.configuration);
}

/** A fresh node that is to be invited knows no members; every other one knows a valid group. */
function checkFounders(baseIndex: LogIndex, configuration: Configuration): void {
  const isUnfounded = configuration.incoming.length === 0 && baseIndex === 0;
  const problem = isUnfounded ? undefined : findProblem(configuration);
  if (problem !== undefined) throw invalidOptions(problem);
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 1;
}
