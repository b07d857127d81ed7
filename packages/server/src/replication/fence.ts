import { assert } from "@kvs/env";
import { type NodeRecord, protocolError } from "@kvs/protocol";
import { type FollowedKey } from "@kvs/query/engine";
import { type Timestamp } from "@kvs/txn";
import { type History, supersedes } from "../timelines/history.ts";
import { type ClusterRows } from "./cluster-rows.ts";
import { HISTORY_KEY } from "./timelines.ts";

/** The fence's row in the cluster's database. */
export const FENCE_KEY = "fence";

/** The last commit of a timeline. Format: docs/formats/standby.md. */
export type FenceRow = {
  /** The timeline that it ends. Any later timeline lifts it, also that of a restore. */
  readonly timeline: string;
  /** The commit before it. */
  readonly previousTs: Timestamp;
  /** The data directories of the standby that may be promoted. None if the cluster has fenced itself. */
  readonly disks: readonly string[];
  /** If the cluster has fenced itself: the last commit that the other site has. */
  readonly forkTs?: Timestamp;
  /** The members with data, which become the nodes of a standby. */
  readonly members: readonly NodeRecord[];
};

/** The fence that ends the newest timeline of a store. */
export function fenceIn(row: unknown, history: History): FenceRow | undefined {
  const fence = row as FenceRow | undefined;
  return fence !== undefined && fence.timeline === history.at(-1)?.id ? fence : undefined;
}

export interface FenceDependencies {
  readonly rows: ClusterRows;
  readonly history: () => History;
  /** The keys of the cluster's database that a batch writes. */
  readonly keysIn: (batch: Uint8Array) => readonly FollowedKey[] | undefined;
  /** As `Fence.otherHistory`. */
  readonly otherHistory: History | undefined;
}

/**
 * Says whether a node of a cluster refuses writes and linearizable reads, because another site is the primary or is about to
 * be. That holds while the fence row is committed or being proposed, and as soon as the node has seen a fork.
 */
export class Fence {
  /** Each commit reads it, so it is kept up to date and not computed. */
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

  /** The history of the other site when it last answered. */
  set otherHistory(history: History) {
    this.#otherHistory = history;
    this.#update();
  }

  /** Keeps the fence raised while `commit` runs. It must leave no proposal undecided while this node still leads. */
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
    return changes.some(([key]) => key === FENCE_KEY || key === HISTORY_KEY);
  }

  #update(): void {
    const wasRaised = this.isRaised;
    this.isRaised = this.#isProposed || this.row !== undefined || this.isSuperseded;
    if (this.isRaised !== wasRaised) this.onChange?.();
  }
}

/** `NOT_LEADER` without a hint, so that a client tries its other hosts. */
export function fenced(): Error {
  const message =
    "this cluster is fenced, because its standby is or becomes the primary; see kvsctl standby status";
  return protocolError("NOT_LEADER", message);
}
