import { assert } from "@kvs/env/internal";
import { type NodeRecord, protocolError } from "@kvs/protocol/internal";
import { type FollowedKey } from "@kvs/query/engine";
import { type Timestamp } from "@kvs/txn";
import { type History, supersedes } from "../timelines/history.ts";
import { type ClusterRows } from "./cluster-rows.ts";
import { TIMELINES_KEY } from "./timelines.ts";

/** The fence's row in the cluster's database. */
export const FENCE_KEY = "fence";

/** The row that a fence writes. Its commit is the last one of its timeline. Format: docs/formats/standby.md. */
export type FenceRow = {
  /** The id of the timeline that the fence ends. Any later timeline lifts the fence, even one that a restore begins. */
  readonly timeline: string;
  /** The timestamp of the last commit before the fence. */
  readonly previousTs: Timestamp;
  /** The disk ids of the standby that may be promoted. The list is empty if the cluster has fenced itself. */
  readonly disks: readonly string[];
  /** Set if the cluster has fenced itself: the last commit that it shares with the other site. */
  readonly forkTs?: Timestamp;
  /** The members with data, which become the nodes of a standby. */
  readonly members: readonly NodeRecord[];
};

/** Returns the row if it fences the store's newest timeline. A fence of an earlier timeline has been lifted. */
export function fenceIn(row: unknown, history: History): FenceRow | undefined {
  const fence = row as FenceRow | undefined;
  return fence !== undefined && fence.timeline === history.at(-1)?.id ? fence : undefined;
}

export interface FenceDependencies {
  readonly rows: ClusterRows;
  readonly history: () => History;
  /** The keys of the cluster's database that a batch writes. */
  readonly keysIn: (batch: Uint8Array) => readonly FollowedKey[] | undefined;
  /** The other site's timelines, as far as they are known when the node starts. */
  readonly otherHistory: History | undefined;
}

/**
 * Says whether a node of a cluster must refuse writes and linearizable reads, because another site is the primary or is
 * about to be. The fence is raised in three cases: the fence row is being proposed, the row is committed, or the node
 * has seen that the other site's timelines supersede its own.
 */
export class Fence {
  /** Every commit reads this flag, so it is a field that is kept up to date, not a getter. */
  isRaised = false;
  onChange: (() => void) | undefined;
  readonly #deps: FenceDependencies;
  #otherHistory: History | undefined;
  #isProposed = false;

  constructor(deps: FenceDependencies) {
    this.#deps = deps;
    this.#otherHistory = deps.otherHistory;
    deps.rows.onChange(() => this.#update());
    this.#update();
  }

  get row(): FenceRow | undefined {
    return fenceIn(this.#deps.rows.get(FENCE_KEY), this.#deps.history());
  }

  /** Whether the other site has begun a timeline that continues or replaces this node's newest one. */
  get isSuperseded(): boolean {
    return supersedes(this.#otherHistory ?? [], this.#deps.history());
  }

  /** Whether the cluster has fenced itself for a planned switch, and has not seen the standby's promotion yet. */
  get awaitsPromotion(): boolean {
    return (this.row?.disks.length ?? 0) > 0 && !this.isSuperseded;
  }

  /** Records the timelines that the other site reported in its latest response. */
  set otherHistory(history: History) {
    this.#otherHistory = history;
    this.#update();
  }

  /**
   * Keeps the fence raised while `commit` runs, so that no write gets in behind the fence row. When `commit` returns or
   * throws, its proposal must be decided, or this node must have stopped leading.
   */
  async whileProposing(commit: () => Promise<void>): Promise<void> {
    assert(!this.#isProposed, "one fence is proposed at a time");
    this.#isProposed = true;
    this.#update();
    try {
      await commit();
    } finally {
      this.#isProposed = false;
      this.#update();
    }
  }

  /** Whether a batch may pass the raised fence: it writes the fence itself, or begins a timeline. */
  admits(batch: Uint8Array): boolean {
    const changes = this.#deps.keysIn(batch) ?? [];
    return changes.some(([key]) => key === FENCE_KEY || key === TIMELINES_KEY);
  }

  #update(): void {
    const wasRaised = this.isRaised;
    this.isRaised = this.#isProposed || this.row !== undefined || this.isSuperseded;
    if (this.isRaised !== wasRaised) this.onChange?.();
  }
}

/** `NOT_LEADER` without a hint, so that a client tries its other hosts. */
export function fencedError(): Error {
  const message =
    "this cluster is fenced and refuses writes, because its standby is being promoted " +
    "or is now the primary; see kvsctl standby status";
  return protocolError("NOT_LEADER", message);
}
