import { type Environment, assert, within } from "@kvs/env/internal";
import { type PeerRequest } from "../calls/site-messages.ts";
import { type CommitSource } from "../follow/commit-source.ts";
import { type StreamFollower } from "../follow/stream-follower.ts";
import { type NodeFile } from "../replication/membership/node-file.ts";
import { type Position, leadsTo } from "../timelines/history.ts";
import { type StandbyRecord } from "../timelines/site-record.ts";
import { CatchUp } from "./catch-up.ts";
import { canReach, forkIn, isAt } from "./promotion.ts";

/**
 * How long a vote waits for this node to reach the fork. After that the vote is declined, but the catch-up goes on for
 * the next ballot.
 */
const REACH_MS = 4000;

export interface AcceptorDependencies {
  readonly environment: Environment;
  readonly file: NodeFile;
  readonly follower: StreamFollower;
  /** Makes every source that may have the commits up to a fork. */
  readonly sources: () => readonly CommitSource[];
}

/**
 * The Paxos acceptor of one standby node, for the ballots that promotion.ts describes. Each vote is durable before it
 * is answered. The caller makes one call at a time.
 */
export class Acceptor {
  /**
   * The fork that the last catch-up failed to reach because its sources found this node's commits diverged. The
   * timelines alone had not shown that.
   */
  missedFork: Position | undefined;
  readonly #deps: AcceptorDependencies;
  /** When a ballot last paused the stream reader; `undefined` while it runs. */
  #pausedMs: number | undefined;
  #catchUp: CatchUp | undefined;

  constructor(deps: AcceptorDependencies) {
    this.#deps = deps;
    if (this.record.accepted !== undefined) this.#pausedMs = deps.environment.clock.monotonicMs();
  }

  get record(): StandbyRecord {
    return this.#deps.file.site!.standby!;
  }

  /** The latest attempt to reach a fork. It is cleared when the stream reader resumes. */
  get catchUp(): CatchUp | undefined {
    return this.#catchUp;
  }

  /** How long the stream reader has been paused without a sign of the promotion, or `undefined` if it is not paused. */
  get waitedMs(): number | undefined {
    if (this.#pausedMs === undefined) return undefined;
    return this.#deps.environment.clock.monotonicMs() - this.#pausedMs;
  }

  /** Resets `waitedMs`. Call it while the promotion waits for a catch-up, during which no ballot arrives. */
  keepWaiting(): void {
    if (this.#pausedMs !== undefined) this.#pausedMs = this.#deps.environment.clock.monotonicMs();
  }

  /** @returns Whether the request is granted. @throws {KvsError} of the disk. */
  async vote(request: Extract<PeerRequest, { ballot: number }>): Promise<boolean> {
    const { epoch, ballot } = request;
    const { promised, canceledTs } = this.record;
    if (epoch !== this.#deps.file.site!.epoch || ballot < promised) return false;
    if (this.#isHung) return false;
    this.missedFork = undefined;
    if (request.type === "accept") return this.#accept(request);
    if (request.type === "promise") {
      if (ballot === promised) return false;
      // Pausing fixes the position that the promise reports, and makes the store durable there. If the primary is gone,
      // these may be the only copies of its newest commits.
      await this.#pause();
      await this.save({ promised: ballot });
      return true;
    }
    const canceled = { canceledTs: Math.max(canceledTs, request.fenceTs), accepted: undefined };
    await this.save({ promised: ballot, ...canceled });
    await this.resume();
    return true;
  }

  /**
   * Resumes the stream reader, unless this node has accepted a promotion. A ballot that is still running may then fail
   * here, which is safe.
   */
  async resume(): Promise<void> {
    if (this.#pausedMs === undefined || this.record.accepted !== undefined || this.#isHung) return;
    this.#pausedMs = undefined;
    await this.#catchUp?.stop();
    this.#catchUp = undefined;
    await this.#deps.follower.resume();
  }

  async save(change: Partial<StandbyRecord>): Promise<void> {
    const { file } = this.#deps;
    const before = this.record;
    const standby = { ...before, ...change };
    assert(standby.promised >= before.promised, "a promise is never taken back");
    assert(standby.canceledTs >= before.canceledTs, "a canceled fence stays canceled");
    await file.setSite({ ...file.site!, standby });
  }

  get #isHung(): boolean {
    return this.#catchUp?.isHung === true;
  }

  async #accept(request: Extract<PeerRequest, { type: "accept" }>): Promise<boolean> {
    const { ballot, promotion, isTrial = false } = request;
    const { forkTs, isPlanned, clusterId } = promotion;
    const { accepted, canceledTs } = this.record;
    if (isPlanned && forkTs <= canceledTs) return false;
    // A later ballot proposes another promotion only if the earlier one cannot have been decided. So the earlier
    // acceptance can be dropped.
    if (accepted !== undefined && accepted.promotion.clusterId !== clusterId) {
      await this.save({ promised: ballot, accepted: undefined });
    }
    await this.#pause();
    const fork = forkIn(promotion);
    if (!(await this.#reach(fork))) return false;
    assert(isAt(this.#deps.follower.position, fork), "a node accepts a promotion only at its fork");
    if (!isTrial) await this.save({ promised: ballot, accepted: { ballot, promotion } });
    return true;
  }

  /** Whether the paused store is at the fork, or gets there durably within `REACH_MS`. */
  async #reach(fork: Position): Promise<boolean> {
    const { environment, follower, sources } = this.#deps;
    const { position } = follower;
    this.#catchUp = undefined;
    if (isAt(position, fork)) return true;
    if (!canReach(position, this.record, fork)) return false;
    if (!leadsTo(position, fork)) follower.discardDiverged(this.record.discardsFor);
    const catchUp = new CatchUp(this.#deps, fork, sources());
    this.#catchUp = catchUp;
    const ended = catchUp.ended.then((hasReached) => {
      if (!hasReached && catchUp.hasDiverged) this.missedFork = fork;
      return hasReached;
    });
    return (await within(environment.clock, REACH_MS, ended)) === true;
  }

  async #pause(): Promise<void> {
    this.#pausedMs = this.#deps.environment.clock.monotonicMs();
    await this.#catchUp?.stop();
    await this.#deps.follower.pause();
  }
}
