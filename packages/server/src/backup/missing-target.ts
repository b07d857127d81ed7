/**
 * What a node without a backup target does in a cluster that has been backed up.
 *
 * 1. It keeps its log from the archived position on, so a later start with the target leaves no gap.
 * 2. Once the log has been truncated beyond that position, the gap exists, and the node keeps nothing.
 * 3. While it leads, nobody uploads, so it reports the backup as failing.
 *
 * It looks for the position when it opens, and whenever it becomes the leader.
 */
import { KvsError, isKvsError } from "@kvs/env";
import { type LogIndex } from "@kvs/raft";
import { CLUSTER_DATABASE } from "../replication/membership/membership-store.ts";
import { readPosition } from "./backup-rows.ts";
import { LogHold } from "./log-hold.ts";
import { type NodeBackupDependencies, type NodeBackupStatus } from "./node-backup.ts";

/** The default of `backup.hold_size`, which cannot be set without a target. */
const HOLD_BYTES: number = 1 << 30;

export class MissingTarget {
  readonly #deps: NodeBackupDependencies;
  readonly #unsubscribe: () => void;
  /** `undefined` while the cluster is not known to have a backup. */
  #hold: LogHold | undefined;
  #isClosed = false;

  private constructor(deps: NodeBackupDependencies) {
    this.#deps = deps;
    this.#unsubscribe = deps.replica.leadership.onChange(() => {
      if (this.#isLeading) void this.#look();
    });
  }

  static async open(deps: NodeBackupDependencies): Promise<MissingTarget> {
    const missing = new MissingTarget(deps);
    await missing.#look();
    return missing;
  }

  /** The log may be truncated up to this entry. */
  truncationLimit(): LogIndex {
    const limit = this.#hold?.truncationLimit(undefined) ?? Infinity;
    return limit < this.#deps.node.core.state.log.baseIndex ? Infinity : limit;
  }

  /** The compactor may always drop the log up to `truncationLimit`. */
  holdsLongLog(): boolean {
    return false;
  }

  /** `undefined` unless the cluster has a backup. */
  status(): NodeBackupStatus | undefined {
    if (this.#hold === undefined) return undefined;
    const heldBytes = this.truncationLimit() === Infinity ? 0 : this.#hold.heldBytes;
    if (!this.#isLeading) return { state: "following", heldBytes };
    const message =
      "the leader must have the cluster's backup target; start every node with --backup-to, " +
      "or with --backup-to off to end the backup";
    const error = new KvsError("ARCHIVE_STOPPED", message, { outcome: "none" });
    return { state: "failing", heldBytes, error };
  }

  close(): void {
    this.#isClosed = true;
    this.#unsubscribe();
    this.#hold?.close();
  }

  get #isLeading(): boolean {
    return this.#deps.replica.leadership.engine !== undefined;
  }

  async #look(): Promise<void> {
    const { replica, clusterId } = this.#deps;
    try {
      const position = await readPosition(replica.engine.database(CLUSTER_DATABASE), clusterId);
      if (position === undefined || this.#isClosed) return;
      this.#hold ??= new LogHold(this.#deps, HOLD_BYTES);
      this.#hold.advance(position.index);
    } catch (error) {
      if (!isKvsError(error)) throw error; // the leader has changed, or the store is damaged
    }
  }
}
