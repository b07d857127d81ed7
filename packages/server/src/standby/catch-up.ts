import {
  CancelSource,
  type Environment,
  type Timer,
  formatSize,
  withoutCode,
} from "@kvs/env/internal";
import { type CatchUpProgress } from "@kvs/protocol";
import { type CommitSource } from "../follow/commit-source.ts";
import { type CopyProgress } from "../follow/puller.ts";
import { type StreamFollower } from "../follow/stream-follower.ts";
import { type Position } from "../timelines/history.ts";
import { causeOf } from "./other-site.ts";
import { refused } from "./promotion.ts";

/** A catch-up that is not copying fails if it applies no commit for this long. A source answers or times out sooner. */
const STALL_MS = 8000;
/**
 * A copy fails if no byte arrives for this long, which suggests a hung disk. The limit is generous because no bytes
 * arrive while the finished copy is synced and opened.
 */
const HUNG_MS = 300_000;

export interface CatchUpDependencies {
  readonly environment: Environment;
  readonly follower: StreamFollower;
}

/**
 * One attempt to bring a standby's node to the fork of a promotion. The attempt has no time limit, because it may need
 * a copy of all data. It ends when it reaches the fork, is stopped, fails to copy, or makes no progress. The stream
 * reader is paused afterwards.
 */
export class CatchUp {
  /** Resolves when the attempt is over, with whether the store is durable at the fork. */
  readonly ended: Promise<boolean>;
  readonly #deps: CatchUpDependencies;
  readonly #fork: Position;
  readonly #stop = new CancelSource();
  #stall: Timer | undefined;
  #version: number;
  #copiedBytes: number | undefined;
  #progressMs = 0;
  #isCopying = false;
  #isHung = false;
  #hasDiverged = false;
  #isRunning = true;
  /** Why the attempt has failed, unless it was stopped. */
  #failure: string | undefined;

  /** @param sources The attempt closes them. */
  constructor(deps: CatchUpDependencies, fork: Position, sources: readonly CommitSource[]) {
    this.#deps = deps;
    this.#fork = fork;
    this.#version = deps.follower.version;
    this.ended = this.#run(sources);
  }

  /**
   * True if the attempt has failed but cannot end, because it waits for this node's disk. A call of `stop` would hang
   * too.
   */
  get isHung(): boolean {
    return this.#isHung && this.#isRunning;
  }

  /** True if the attempt has failed because the store has commits that its sources may lack. */
  get hasDiverged(): boolean {
    return this.#hasDiverged;
  }

  /** `undefined` once the attempt is over, or hangs. */
  get progress(): CatchUpProgress | undefined {
    if (!this.#isRunning || this.#isHung) return undefined;
    return { version: this.#fork.timestamp, ...this.#deps.follower.copyProgress };
  }

  /** What the node is doing, or why it has failed, for its status. */
  describe(): string | undefined {
    const { follower } = this.#deps;
    if (this.progress === undefined)
      return this.#failure && `this node did not catch up: ${this.#failure}`;
    const { state, source, error } = follower.status();
    const goal = `this node is catching up to version ${this.#fork.timestamp}`;
    if (error !== undefined) return `${goal}, but is blocked: ${withoutCode(error)}`;
    if (state === "following") return `${goal}, and has reached version ${follower.version}`;
    if (follower.copyProgress === undefined) return goal;
    return `${goal}, and is copying the data from ${source}: ${describeCopy(follower.copyProgress)}`;
  }

  async stop(): Promise<void> {
    this.#stop.cancel();
    await this.ended;
  }

  async #run(sources: readonly CommitSource[]): Promise<boolean> {
    const { follower } = this.#deps;
    const unsubscribe = follower.onChange(() => this.#watch());
    this.#noteProgress();
    try {
      await follower.reach(this.#fork, sources, this.#stop.signal);
      this.#failure = undefined;
      return true;
    } catch (error) {
      const cause = causeOf(error);
      if (!this.#stop.signal.aborted) this.#failure = cause;
      return false;
    } finally {
      unsubscribe();
      this.#stall?.cancel();
      await Promise.all(sources.map((source) => source.close()));
      this.#isRunning = false;
    }
  }

  #watch(): void {
    const { state, version, error } = this.#deps.follower.status();
    if (this.#isCopying && error !== undefined) return this.#fail(withoutCode(error));
    if (this.#isCopying !== (state === "copying") || version !== this.#version) {
      this.#isCopying = state === "copying";
      this.#version = version;
      this.#noteProgress();
    }
  }

  #noteProgress(): void {
    this.#progressMs = this.#deps.environment.clock.monotonicMs();
    this.#restartStallTimer();
  }

  #restartStallTimer(): void {
    this.#stall?.cancel();
    this.#stall = this.#deps.environment.clock.schedule(STALL_MS, () => this.#checkStall());
  }

  #checkStall(): void {
    const { environment, follower } = this.#deps;
    const copiedBytes = follower.copyProgress?.copiedBytes;
    if (this.#isCopying && copiedBytes !== this.#copiedBytes) {
      this.#copiedBytes = copiedBytes;
      return this.#noteProgress();
    }
    if (environment.clock.monotonicMs() - this.#progressMs >= HUNG_MS) {
      this.#isHung = true;
      this.#failure =
        `copying has made no progress for ${HUNG_MS / 60_000} minutes; ` +
        "check the disks of this node and its source";
      return this.#stop.cancel(refused(this.#failure));
    }
    this.#restartStallTimer();
    if (this.#isCopying) return;
    const { state, error } = follower.status();
    this.#hasDiverged ||= state === "diverged";
    this.#fail(
      error === undefined ? "no other node has sent the missing commits" : withoutCode(error),
    );
  }

  #fail(cause: string): void {
    if (this.#stop.signal.aborted) return;
    this.#failure = cause;
    this.#stop.cancel(refused(cause));
  }
}

/** For example `240.1 MB of about 900 MB`. */
export function describeCopy({ copiedBytes, totalBytes }: CopyProgress): string {
  const total = totalBytes === undefined ? "" : ` of about ${formatSize(totalBytes)}`;
  return `${formatSize(copiedBytes)}${total}`;
}
