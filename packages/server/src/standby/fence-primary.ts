/** The first half of a promotion: the standby fences its primary, and applies the fence. */
import {
  type CancelSignal,
  CancelSource,
  type Environment,
  type KvsError,
  isKvsError,
  sleep,
} from "@kvs/env";
import { type Timestamp, dateOfVersion } from "@kvs/txn/internal";
import { type PeerState } from "../calls/site-messages.ts";
import { type StreamFollower } from "../follow/stream-follower.ts";
import { FENCE_KEY, fenceIn } from "../replication/fence.ts";
import { type Position } from "../timelines/history.ts";
import { type OtherSiteClient, type OtherState, causeOf } from "./other-site.ts";
import { isAt, refused, unfinished } from "./promotion.ts";

/** A standby that needs longer to catch up would keep the primary fenced for too long. */
const CATCH_UP_MS = 10_000;
const ASK_NODES_MS = 100;
/** The primary may be electing a leader. */
const FENCE_TRIES = { count: 20, pauseMs: 250 } as const;

export interface FenceOrder {
  readonly environment: Environment;
  readonly follower: StreamFollower;
  readonly other: OtherSiteClient | undefined;
  /** The disk ids of the standby's nodes that are up. The fence names them, so that it serves only this standby. */
  readonly disks: readonly string[];
  /** The other nodes that are up. */
  readonly peers: readonly PeerState[];
  readonly isForced: boolean;
  /**
   * The promotion may lose the primary's commits up to this wall-clock time. Without `--force` it may lose none, and
   * with `--force` normally all. But if a forced command has waited for a catch-up, this is the time at which the
   * command began. The administrator cannot have agreed to lose commits that the primary took after that.
   */
  readonly mayLoseUpToMs: number;
  /**
   * Returns the names of the standby's nodes that have not reached a position, or none if a majority has reached it.
   */
  readonly missing: (position: Position) => Promise<readonly string[]>;
  /** Canceled when the node closes. */
  readonly signal: CancelSignal;
}

/**
 * @returns The timestamp of the fence, which this node has applied, or `undefined` if a forced promotion goes without a
 *   fence.
 * @throws {KvsError} `PROMOTION_REFUSED` if the primary is as it was, or else `PROMOTION_UNFINISHED`.
 */
export async function fencePrimary(order: FenceOrder): Promise<Timestamp | undefined> {
  const { environment, other, isForced, signal } = order;
  const cannotFollow = whyNotFollowing(order);
  const obstacle =
    cannotFollow ??
    (other ? await catchUp(order, other) : "this node was started without --standby-of");
  try {
    if (obstacle === undefined) return await commitFence(order, other!);
    const fenceTs = cannotFollow === undefined ? earlierFence(order) : undefined;
    if (fenceTs === undefined) throw wouldLose(order, obstacle);
    return fenceTs;
  } catch (error) {
    if (!isForced || signal.aborted) throw error;
    const fields = { error: causeOf(error) };
    environment.trace.event("warn", "server.standby", "forcing the promotion", fields);
    return undefined;
  }
}

function whyNotFollowing({ follower }: FenceOrder): string | undefined {
  const { state, error } = follower.status();
  if (error === undefined || (state !== "diverged" && state !== "outdated")) return undefined;
  return `the standby cannot replicate from it: ${causeOf(error)}`;
}

/**
 * Returns the timestamp of a fence that an earlier command committed for this standby, if this node has applied it.
 * Such a fence lets a planned switch finish while the primary is down. It does not count once any node has seen the
 * primary without it, as after a rollback or a restore, because that primary takes writes again.
 */
function earlierFence({ follower, disks, peers }: FenceOrder): Timestamp | undefined {
  const { history, timestamp } = follower.position;
  const isLost = [follower, ...peers].some(
    ({ position, isAheadOfSource, divergedTimeline }) =>
      (isAheadOfSource === true && isAt(position!, follower.position)) ||
      (divergedTimeline !== undefined && history.every(({ id }) => id !== divergedTimeline)),
  );
  if (isLost) return undefined;
  const fence = fenceIn(follower.clusterRows.get(FENCE_KEY), history);
  const isOurs = fence?.disks.some((disk) => disks.includes(disk)) === true;
  return isOurs && timestamp > fence.previousTs ? timestamp : undefined;
}

/**
 * Waits until the standby has nearly caught up, so that the primary is fenced only briefly.
 *
 * @returns The reason why the primary cannot be asked for a fence, or `undefined` if it can.
 * @throws {KvsError} `PROMOTION_REFUSED` if the standby is too far behind.
 */
async function catchUp(order: FenceOrder, other: OtherSiteClient): Promise<string | undefined> {
  const primary = await other.state(order.environment).catch(causeOf);
  if (typeof primary === "string") return `it is unreachable: ${primary}`;
  if (primary.role === "standby") return `${other.name} is also a standby`;
  const mayLose =
    dateOfVersion(order.follower.engine.leads.known, primary.version) <= order.mayLoseUpToMs;
  if (!(await applies(order, primary.version))) {
    const cannotFollow = whyNotFollowing(order);
    if (cannotFollow !== undefined) return cannotFollow;
    if (!mayLose) throw tooFarBehind(order, "this node");
  }
  if (other.isTarget)
    return (
      "the log in the backup target does not contain a fence (a record that the primary stopped accepting writes); " +
      "specify the primary with --primary URL"
    );
  if (primary.role === "primary" && !mayLose) await requireMajorityAt(order, primary);
  return undefined;
}

/**
 * Waits until a majority of the standby has the primary's current commit, or refuses the promotion. A promotion needs a
 * majority at the fence. If the primary were fenced first, it would refuse writes for as long as the lagging nodes
 * copy.
 */
async function requireMajorityAt(
  order: FenceOrder,
  { history, version }: OtherState,
): Promise<void> {
  const { clock } = order.environment;
  const endMs = clock.monotonicMs() + CATCH_UP_MS;
  for (;;) {
    const names = await order.missing({ history, timestamp: version });
    if (names.length === 0) return;
    if (clock.monotonicMs() > endMs) throw tooFarBehind(order, names.join(", "));
    await sleep(clock, ASK_NODES_MS, order.signal);
  }
}

/** @param names The nodes that lag. */
function tooFarBehind({ isForced }: FenceOrder, names: string): KvsError {
  const cause = `the standby is too far behind for a quick switchover (lagging: ${names})`;
  if (!isForced) return refused(`${cause}; try again later`);
  return refused(
    `the primary has accepted writes since this command started, and ${cause}. ` +
      "The primary keeps its role; to give up those writes, stop the primary and run the command again",
  );
}

async function commitFence(order: FenceOrder, other: OtherSiteClient): Promise<Timestamp> {
  const { environment, follower, disks, signal } = order;
  const standby = { timeline: follower.position.history.at(-1)?.id ?? "", disks };
  let fenceTs: Timestamp | undefined;
  for (let left: number = FENCE_TRIES.count; fenceTs === undefined; left--) {
    try {
      fenceTs = await other.ask({ type: "fence", standby });
    } catch (error) {
      if (!isKvsError(error)) throw error;
      if (!error.retryable && error.outcome === "none") throw wouldLose(order, causeOf(error));
      if (left === 1) {
        const advice = "--standby-of must list the primary's leader, or all its nodes";
        throw unfinished(
          `the primary has not confirmed that it is fenced: ${causeOf(error)}; ${advice}`,
        );
      }
      await sleep(environment.clock, FENCE_TRIES.pauseMs, signal);
    }
  }
  if (await applies(order, fenceTs)) return fenceTs;
  throw unfinished("the primary is fenced, but its last commits have not reached the standby");
}

/** Whether the stream reader reaches a commit in time. */
async function applies(
  { environment, follower, signal }: FenceOrder,
  timestamp: Timestamp,
): Promise<boolean> {
  const patience = new CancelSource();
  const giveUp = (): void => patience.cancel();
  const timer = environment.clock.schedule(CATCH_UP_MS, giveUp);
  signal.addEventListener("abort", giveUp);
  try {
    await follower.untilApplied(timestamp, patience.signal);
    return true;
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return false;
  } finally {
    timer.cancel();
    signal.removeEventListener("abort", giveUp);
  }
}

function wouldLose({ environment, follower }: FenceOrder, obstacle: string): KvsError {
  const { timestamp } = follower.position;
  if (timestamp === 0)
    return refused("the standby has no data yet; wait for its initial copy to finish");
  const dateMs = dateOfVersion(follower.engine.leads.known, timestamp);
  const seconds = Math.max(0, environment.clock.wallMs() - dateMs) / 1000;
  return refused(
    `the primary cannot be fenced, because ${obstacle}. The standby's newest commit is version ${timestamp}, ` +
      `${seconds.toFixed(1)} s old. --force promotes it without the primary's later writes; stop the primary first if you can`,
  );
}
