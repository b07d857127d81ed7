import { CancelSource, type Environment } from "@kvs/env";
import { type CommitSource } from "../follow/commit-source.ts";
import { isAncestor } from "../follow/history.ts";
import { type StreamFollower } from "../follow/stream-follower.ts";
import { type NodeFile } from "../replication/node-file.ts";
import { refused } from "./promotion.ts";
import { type PeerRequest } from "./site-peers.ts";
import { type Promotion, type StandbyRecord } from "./site-record.ts";

/** How long a node tries to reach a fork for one ballot. The next ballot continues from there. */
const REACH_MS = 4000;

export interface AcceptorDependencies {
  readonly environment: Environment;
  readonly file: NodeFile;
  readonly follower: StreamFollower;
  /** Makes every source that may have the commits up to a fork. */
  readonly sources: () => readonly CommitSource[];
}

/**
 * One standby node's vote in the ballots of promotion.ts. Each answer is durable before it is given. The caller makes one
 * call at a time.
 */
export class Acceptor {
  readonly #deps: AcceptorDependencies;
  /** When a ballot last paused the follower; `undefined` while it runs. */
  #pausedMs: number | undefined;

  constructor(deps: AcceptorDependencies) {
    this.#deps = deps;
    if (this.record.accepted !== undefined) this.#pausedMs = deps.environment.clock.monotonicMs();
  }

  get record(): StandbyRecord {
    return this.#deps.file.site!.standby!;
  }

  /** How long the follower has waited for a ballot to go on; `undefined` if it does not wait. */
  get waitedMs(): number | undefined {
    if (this.#pausedMs === undefined) return undefined;
    return this.#deps.environment.clock.monotonicMs() - this.#pausedMs;
  }

  /** @returns Whether the request is granted. @throws {KvsError} of the disk, or if the fork was not reached. */
  async vote(request: Extract<PeerRequest, { ballot: number }>): Promise<boolean> {
    const { epoch, ballot } = request;
    const { promised, canceledTs } = this.record;
    if (epoch !== this.#deps.file.site!.epoch || ballot < promised) return false;
    if (request.type === "accept") return this.#accept(ballot, request.promotion);
    if (request.type === "promise") {
      if (ballot === promised) return false;
      await this.save({ promised: ballot });
      await this.#pause();
      return true;
    }
    const canceled = { canceledTs: Math.max(canceledTs, request.fenceTs), accepted: undefined };
    await this.save({ promised: ballot, ...canceled });
    await this.resume();
    return true;
  }

  /** Lets the follower go on unless a promotion is accepted. A ballot that still runs may then fail here, which is safe. */
  async resume(): Promise<void> {
    if (this.#pausedMs === undefined || this.record.accepted !== undefined) return;
    this.#pausedMs = undefined;
    await this.#deps.follower.resume();
  }

  async save(change: Partial<StandbyRecord>): Promise<void> {
    const { file } = this.#deps;
    await file.setSite({ ...file.site!, standby: { ...this.record, ...change } });
  }

  async #accept(ballot: number, promotion: Promotion): Promise<boolean> {
    const { environment, follower, sources } = this.#deps;
    const { history, forkTs, isPlanned, clusterId } = promotion;
    const { accepted, canceledTs } = this.record;
    if (isPlanned && forkTs <= canceledTs) return false;
    // A later ballot with another promotion proves that the earlier one was not decided.
    if (accepted !== undefined && accepted.promotion.clusterId !== clusterId) {
      await this.save({ promised: ballot, accepted: undefined });
    }
    await this.#pause();
    if (!isAncestor(follower.position, history)) return false;
    const patience = new CancelSource();
    const timer = environment.clock.schedule(REACH_MS, () =>
      patience.cancel(refused("the fork was not reached in time")),
    );
    const opened = sources();
    const reached = await follower.reach(forkTs, opened, patience.signal).finally(async () => {
      timer.cancel();
      await Promise.all(opened.map((source) => source.close()));
    });
    if (reached.timestamp !== forkTs || !isAncestor(reached, history)) return false;
    await this.save({ promised: ballot, accepted: { ballot, promotion } });
    return true;
  }

  async #pause(): Promise<void> {
    this.#pausedMs = this.#deps.environment.clock.monotonicMs();
    await this.#deps.follower.pause();
  }
}
