import { crc32 } from "@kvs/codec";
import { badArgument } from "@kvs/env/internal";

import { type GroupId, type LogIndex, type NodeId, isPosition } from "../core/ids.ts";
import { type LoadedLog, type LogPoint } from "../core/log.ts";
import { RaftCore } from "../core/raft-core.ts";
import { completeSettings, DEFAULT_SETTINGS, type RaftSettings } from "../core/raft-options.ts";
import { type RaftObserver } from "../core/raft-trace.ts";
import { type GroupLog } from "../store/group-log.ts";
import { stateMissing } from "./driver-error.ts";
import type { NodeHost } from "./node-host.ts";
import { chunksOf, type SnapshotStore } from "./snapshot-store.ts";
import { type StateMachine } from "./state-machine.ts";

/**
 * The options for opening one replica of a group. `Result` is the type of the state machine's
 * results.
 */
export interface GroupOptions<Result = unknown> {
  readonly group: GroupId;
  readonly log: GroupLog;
  /**
   * The state machine to replicate. If you omit it, this node is permanently a witness, which votes
   * but holds no data.
   */
  readonly machine?: StateMachine<readonly Result[] | void>;
  /**
   * Stores the state's snapshots, for lagging peers and for restarts. It is required with
   * `machine`.
   */
  readonly snapshots?: SnapshotStore;
  /**
   * Whether the state machine itself detects lost state and skips entries that it has already
   * applied. Set it if `durablePoint()` returns nothing at startup; the whole remaining log is then
   * applied again. By default, opening a truncated log in that case fails with
   * `RAFT_STATE_MISSING`.
   */
  readonly checksOwnState?: boolean;
  /**
   * Overrides Raft's timeouts and limits. Default: `DEFAULT_SETTINGS`, except that a disk counts as
   * hung after `electionTicksMax`.
   */
  readonly settings?: Partial<RaftSettings>;
  /** Truncates the log after this many applied entries. Default: 100,000. */
  readonly snapshotEntries?: number;
  /** How many entries remain in the log after it is truncated. Default: 10,000. */
  readonly keptEntries?: number;
  /**
   * Truncates the log after this many bytes of entries were applied, and keeps about a quarter of
   * them. If the state is in memory and its last snapshot is larger, the snapshot's size is the
   * threshold instead. Default: 64 MiB in `openReplica`, and no limit in `MultiRaft.open`.
   */
  readonly snapshotBytes?: number;
  /**
   * Returns the highest index up to which the log may be truncated. Use it to keep entries that you
   * will read later. It is called whenever the log is truncated. Default: no limit.
   */
  readonly truncationLimit?: () => LogIndex;
  /** How many ticks a proposal may wait for its outcome. Default: 1,000. */
  readonly proposalTimeoutTicks?: number;
  /**
   * Decides whether to promote a learner that has caught up to a voter. Default: learners are never
   * promoted automatically.
   */
  readonly shouldPromote?: (learner: NodeId) => boolean;
  /**
   * Receives a trace of the algorithm's steps, using the same terminology as the traces of
   * etcd/raft.
   */
  readonly observer?: RaftObserver;
  /**
   * Receives the error when the replica stops because its disk or state machine failed, or because
   * an invariant was violated (`RAFT_BROKEN`).
   */
  readonly onFailure?: (error: unknown) => void;
}

/** Applied entries after which a state in memory is saved, and the log cut. */
export const SNAPSHOT_ENTRIES: number = 100_000;
/** Entries kept in the log although the state has them: peers that lag a little need no snapshot. */
export const KEPT_ENTRIES: number = 10_000;
/** Ten seconds, at ticks of 10 ms. */
export const PROPOSAL_TIMEOUT_TICKS: number = 1000;

/** The log and the applied position from which a replica resumes at startup. */
export interface StartPoint {
  readonly log: LoadedLog;
  /** The last entry that the state machine has applied. */
  readonly point: LogPoint;
}

/**
 * Brings the state machine up to what survived: by itself, or from the snapshot saved last.
 *
 * @throws {KvsError} `RAFT_STATE_MISSING`; if the snapshot is damaged; what the state machine throws.
 */
export async function findStartPoint(options: GroupOptions): Promise<StartPoint> {
  const log = options.log.image();
  const { machine, snapshots } = options;
  if (machine === undefined) return { log, point: log.base };
  const withoutState = (what: string): StartPoint => {
    if (log.base.index > 0 && options.checksOwnState !== true)
      throw stateMissing(log.base.index, what);
    return { log, point: log.base };
  };
  if (machine.durablePoint !== undefined) {
    const point = machine.durablePoint() ?? withoutState("durablePoint() returned nothing").point;
    // A point beyond the end of the log becomes its base, and must name the members.
    const lacksMembers = point.index > log.lastIndex && point.configuration === undefined;
    if (!isPosition(point.index) || !isPosition(point.term) || lacksMembers)
      throw badArgument(
        "the result of durablePoint()",
        "a point that was passed to apply or restore",
        point,
      );
    await snapshots?.clear(); // snapshots for peers that an earlier life left
    return { log, point };
  }
  const stored = await snapshots?.load();
  if (stored === undefined) return withoutState("the snapshot is missing");
  await machine.restore(chunksOf(stored), stored.point);
  return { log, point: stored.point };
}

/** The core of a replica, as its driver wants it. */
export function makeCore(
  host: Pick<NodeHost, "self" | "random" | "settings">,
  options: GroupOptions,
  start: StartPoint,
): RaftCore {
  const { group, log, machine, shouldPromote, observer } = options;
  return new RaftCore({
    self: host.self,
    group,
    image: start.log,
    reader: log,
    random: host.random,
    checksum: crc32,
    settings: settingsOf(host, options),
    isWitness: machine === undefined,
    ...(machine !== undefined && { appliedPoint: start.point }),
    ...(shouldPromote !== undefined && { shouldPromote }),
    ...(observer !== undefined && { observer }),
  });
}

function settingsOf(host: Pick<NodeHost, "settings">, { settings }: GroupOptions): RaftSettings {
  const known = host.settings.get(settings);
  if (known !== undefined) return known;
  const { electionTicksMax } = { ...DEFAULT_SETTINGS, ...settings };
  const complete = completeSettings({
    ...DEFAULT_SETTINGS,
    diskStallTicks: electionTicksMax,
    ...settings,
  });
  host.settings.set(settings, complete);
  return complete;
}
