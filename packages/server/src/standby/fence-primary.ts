/** The first half of a promotion: the standby fences its primary, and applies the fence. */
import {
  type CancelSignal,
  CancelSource,
  type Environment,
  type KvsError,
  isKvsError,
  sleep,
} from "@kvs/env";
import { type Timestamp, timestampToMs } from "@kvs/txn";
import { type StreamFollower } from "../follow/stream-follower.ts";
import { FENCE_KEY, fenceIn } from "./fence.ts";
import { type OtherSiteClient, causeOf } from "./other-site.ts";
import { refused, unfinished } from "./promotion.ts";

/** A standby that needs longer to catch up would keep the primary fenced for too long. */
const CATCH_UP_MS = 10_000;
/** The primary may be electing a leader. */
const FENCE_TRIES = { count: 20, pauseMs: 250 } as const;

export interface FenceOrder {
  readonly environment: Environment;
  readonly follower: StreamFollower;
  readonly other: OtherSiteClient | undefined;
  /** Of the standby's nodes that are up. */
  readonly disks: readonly string[];
  readonly isForced: boolean;
  /** Canceled when the node closes. */
  readonly signal: CancelSignal;
}

/**
 * @returns The timestamp of the fence, which the follower has applied.
 * @throws {KvsError} `PROMOTION_REFUSED` if the primary is as it was, or else `PROMOTION_UNFINISHED`.
 */
export async function fencePrimary(order: FenceOrder): Promise<Timestamp> {
  const { follower, other, disks } = order;
  const { state, error } = follower.status();
  if (error !== undefined && (state === "diverged" || state === "outdated")) {
    throw wouldLose(order, `the standby cannot follow it: ${causeOf(error)}`);
  }
  const obstacle = other ? await catchUp(order, other) : "this node has no --standby-of";
  if (obstacle === undefined) return commitFence(order, other!);
  // An earlier command may have fenced the primary.
  const { history, timestamp } = follower.position;
  const fence = fenceIn(follower.clusterRows.get(FENCE_KEY), history);
  const isOurs = fence?.disks.some((disk) => disks.includes(disk)) === true;
  if (isOurs && timestamp > fence.previousTs) return timestamp;
  throw wouldLose(order, obstacle);
}

/** @returns Why the primary cannot be asked for a fence, if that is so. */
async function catchUp(order: FenceOrder, other: OtherSiteClient): Promise<string | undefined> {
  const primary = await other.state(order.environment).catch(causeOf);
  if (typeof primary === "string") return `it does not answer: ${primary}`;
  if (primary.role === "standby") return `${other.name} is a standby, too`;
  if (!(await applies(order, primary.version)) && !order.isForced) {
    throw refused("the standby is too far behind for a short switch; try again later");
  }
  if (!other.isTarget) return undefined;
  return "the log in the backup target has no fence; name the primary with --primary URL";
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
        const advice = "--standby-of must name its leader, or all its nodes";
        throw unfinished(`the primary has not confirmed its fence: ${causeOf(error)}; ${advice}`);
      }
      await sleep(environment.clock, FENCE_TRIES.pauseMs, signal);
    }
  }
  if (await applies(order, fenceTs)) return fenceTs;
  throw unfinished("the primary is fenced, and its last commits have not arrived");
}

/** Whether the follower reaches a commit in time. */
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
  if (timestamp === 0) return refused("the standby has no data yet; wait for its first copy");
  const seconds = Math.max(0, environment.clock.wallMs() - timestampToMs(timestamp)) / 1000;
  return refused(
    `the primary cannot be fenced, because ${obstacle}. The standby's newest commit is version ${timestamp}, ` +
      `${seconds.toFixed(1)} s old. --force promotes it without the primary's later writes; stop the primary first if you can`,
  );
}
