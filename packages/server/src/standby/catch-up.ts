import { CancelSource, type Environment, type Timer, withoutCode } from "@kvs/env";
import { type CatchUpProgress } from "@kvs/protocol";
import { type CommitSource } from "../follow/commit-source.ts";
import { type Position } from "../follow/history.ts";
import { type StreamFollower } from "../follow/stream-follower.ts";
import { causeOf } from "./other-site.ts";
import { refused } from "./promotion.ts";

/** A catch-up fails if it neither copies nor applies a commit for so long. Its sources need less to answer, or to time out. */
const STALL_MS = 8000;
const MEGABYTE = 1_000_000;

export interface CatchUpDependencies {
  readonly environment: Environment;
  readonly follower: StreamFollower;
}

/**
 * One attempt to bring a standby's node to the fork of a promotion. It has no time limit, because it may need a copy of all
 * data. It ends at the fork, when it is stopped, when its copy fails, or when it stalls. The follower is paused afterwards.
 */
export class CatchUp {
  /** Resolves when the attempt is over, with whether the store is durable at the fork. */
  readonly ended: Promise<boolean>;
  readonly #deps: CatchUpDependencies;
  readonly #fork: Position;
  readonly #stop = new CancelSource();
  #stall: Timer | undefined;
  #version: number;
  #isCopying = false;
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

  /** `undefined` once the attempt is over. */
  get progress(): CatchUpProgress | undefined {
    if (!this.#isRunning) return undefined;
    return { version: this.#fork.timestamp, ...this.#deps.follower.copyProgress };
  }

  /** What the node is doing, or why it has failed, for its status. */
  describe(): string | undefined {
    const { follower } = this.#deps;
    if (!this.#isRunning) return this.#failure && `this node did not catch up: ${this.#failure}`;
    const { state, source, error } = follower.status();
    const goal = `this node catches up to version ${this.#fork.timestamp}`;
    if (error !== undefined) return `${goal}, and waits: ${withoutCode(error)}`;
    if (state === "following") return `${goal}, and has reached version ${follower.version}`;
    if (follower.copyProgress === undefined) return goal;
    const { copiedBytes, totalBytes } = follower.copyProgress;
    const total = totalBytes === undefined ? "" : ` of about ${megabytes(totalBytes)}`;
    return `${goal}, and copies the data of ${source}: ${megabytes(copiedBytes)}${total} MB`;
  }

  async stop(): Promise<void> {
    this.#stop.cancel();
    await this.ended;
  }

  async #run(sources: readonly CommitSource[]): Promise<boolean> {
    const { follower } = this.#deps;
    const unsubscribe = follower.onChange(() => this.#watch());
    this.#restartStallTimer();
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

  /** A copy needs no timer: its source notices a silent link, and the end of a copy shows no progress while it is synced. */
  #watch(): void {
    const { state, version, error } = this.#deps.follower.status();
    if (this.#isCopying && error !== undefined) return this.#fail(withoutCode(error));
    if (this.#isCopying !== (state === "copying") || version !== this.#version) {
      this.#isCopying = state === "copying";
      this.#version = version;
      this.#restartStallTimer();
    }
  }

  #restartStallTimer(): void {
    const { environment, follower } = this.#deps;
    this.#stall?.cancel();
    if (this.#isCopying) return;
    this.#stall = environment.clock.schedule(STALL_MS, () => {
      const { error } = follower.status();
      this.#fail(error === undefined ? "no node has sent it the commits" : withoutCode(error));
    });
  }

  #fail(cause: string): void {
    if (this.#stop.signal.aborted) return;
    this.#failure = cause;
    this.#stop.cancel(refused(cause));
  }
}

function megabytes(bytes: number): string {
  return (bytes / MEGABYTE).toFixed(1);
}
