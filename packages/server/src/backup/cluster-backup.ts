/**
 * The continuous backup of a cluster.
 *
 *   leader:      the cluster's log ──▶ RaftCommitStream ──▶ BackupWriter ──▶ target
 *                        ▲                                       │ archived
 *                        └───────────── position row ◀───────────┘
 *   every node:  position row ──▶ LogHold ──▶ the log is not truncated beyond it
 *
 * 1. Each term of a leader has its own writer, which stops with the term. A leader that does not know yet that it is deposed
 *    can upload only committed entries, which are the same on all nodes.
 * 2. The position row is written after the log has grown by some bytes, never after some time. Its own commit is too short
 *    to cause the next one, so an idle cluster comes to rest.
 * 3. The cluster's id is the owner's identity. A restored or recovered cluster has a new one, and is refused by the old target.
 *    A promoted standby has a new one, too, and takes over the target of the primary that it replaces.
 * 4. The last leader of a cluster that stops has usually lost its majority, and its writer with it, before it closes. So a node
 *    remembers that its term has left commits out of the backup, until the log shows a later leader.
 * 5. A standby that follows the target needs the fence of a planned switch from it. So a writer also starts and reconnects
 *    behind that fence, which refuses writes and linearizable reads.
 */
import {
  type BackupSource,
  BackupWriter,
  type BackupWriterOptions,
  HOLD_BYTES_DEFAULT,
  checkNewStore,
  guardNewStore,
  storeContents,
} from "@kvs/archive/core/internal";
import { KvsError, assert, ignoreFailure, isKvsError, withoutCode } from "@kvs/env/internal";
import {
  type BackupOverview,
  type HostedDatabase,
  type TakenBackup,
  notLeader,
} from "@kvs/protocol/internal";
import { type DatabaseEngine, DeletionNames, readLeads } from "@kvs/query/engine/internal";
import { type LogIndex, type Term } from "@kvs/raft";
import { type Timestamp } from "@kvs/txn";
import { timelinesIn } from "../follow/archive-source.ts";
import { RaftCommitStream, type StreamPosition } from "../follow/raft-commit-stream.ts";
import { CLUSTER_DATABASE } from "../replication/membership/membership-store.ts";
import { readPosition, readWriters, updateWriters, writePosition } from "./backup-rows.ts";
import { LogHold } from "./log-hold.ts";
import {
  type NodeBackup,
  type NodeBackupDependencies,
  type NodeBackupStatus,
  type StartBackup,
} from "./node-backup.ts";
import { TENANT_ACCIDENTS } from "./tenant-accidents.ts";
import { WindowCache } from "./window-cache.ts";

/** The position is saved when the archived log before it has this length, or this share of the hold's limit if that is less. */
const SAVE = { bytesMax: 1 << 20, share: 1 / 16, bytesMin: 4096 } as const;
/** How long a leader uploads before it hands over, and before it closes. Docker kills a container after ten seconds. */
const CATCH_UP_MS = 2000;
const CLOSE_MS = 5000;
/** A target keeps up while no commit has waited for it longer than this, beyond the upload interval. */
const LAG_MS_MAX = 2000;

export interface ClusterBackupOptions extends Omit<BackupWriterOptions, "source"> {
  /** The most log that a node keeps for a target that is behind. Default: 1 GiB. */
  readonly holdBytes?: number | undefined;
  /** Told with `ARCHIVE_INCOMPLETE` that the node has closed as the last leader, and left commits out of the backup. */
  readonly onIncomplete?: ((error: KvsError) => void) | undefined;
}

/**
 * Makes the option `backup` of a `ReplicatedNode`. Give it to every node of the cluster, with the same target. The target stays
 * open when the node closes.
 *
 * @example
 * ```ts
 * const backup = clusterBackup({ target: openTarget("s3://backups/shop") });
 * const node = await ReplicatedNode.open(environment, { cluster, store, backup });
 * ```
 */
export function clusterBackup(options: ClusterBackupOptions): StartBackup {
  const check: StartBackup["check"] = (environment, path, isAlone) =>
    checkNewStore(environment, { ...options, path, isAlone });
  return Object.assign((deps: NodeBackupDependencies) => new ClusterBackup(deps, options), {
    check,
  });
}

interface Leading {
  readonly term: Term;
  readonly engine: DatabaseEngine;
  readonly source: TermSource;
  readonly writer: BackupWriter;
}

class ClusterBackup implements NodeBackup {
  readonly #deps: NodeBackupDependencies;
  readonly #options: ClusterBackupOptions;
  readonly #limits: Limits;
  readonly #hold: LogHold;
  readonly #window: WindowCache;
  readonly #unsubscribe: () => void;
  #leading: Leading | undefined;
  /** Rule 4: the last term that this node has led, if it has ended with commits left, and why. */
  #leftBehind: { readonly term: Term; readonly cause: string } | undefined;
  /** Resolves when the writers of earlier terms have stopped. */
  #stopped: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(deps: NodeBackupDependencies, options: ClusterBackupOptions) {
    const { holdBytes = HOLD_BYTES_DEFAULT } = options;
    const saveBytes = Math.max(SAVE.bytesMin, Math.min(SAVE.bytesMax, holdBytes * SAVE.share));
    this.#deps = deps;
    this.#options = options;
    this.#limits = { holdBytes, saveBytes };
    this.#hold = new LogHold(deps, holdBytes);
    this.#window = new WindowCache(deps.environment, options);
    this.#unsubscribe = deps.replica.leadership.onChange(() => this.#followLeadership());
    this.#followLeadership();
  }

  truncationLimit(): LogIndex {
    const leading = this.#leading;
    const lagMsMax = LAG_MS_MAX + (this.#options.uploadIntervalMs ?? 0);
    const keepsUp = leading !== undefined && leading.writer.status().lagMs <= lagMsMax;
    return this.#hold.truncationLimit(keepsUp ? leading.source.releasedIndex : undefined);
  }

  holdsLongLog(): boolean {
    return this.#hold.heldBytes > 2 * this.#limits.saveBytes && this.truncationLimit() < Infinity;
  }

  status(): NodeBackupStatus {
    const { heldBytes } = this.#hold;
    const status = this.#leading?.writer.status();
    if (status === undefined || status.state === "stopped")
      return { state: "following", heldBytes };
    const proofsMs = [status.lastProofMs, this.#window.lastProofMs].filter(
      (ms) => ms !== undefined,
    );
    return {
      ...status,
      state: status.state,
      lastProofMs: proofsMs.length === 0 ? undefined : Math.max(...proofsMs),
      heldBytes,
      uploadIntervalMs: this.#options.uploadIntervalMs,
    };
  }

  async overview(): Promise<Omit<BackupOverview, "node">> {
    const { target, keyProvider } = this.#options;
    const writer = this.#leading?.writer;
    const leads = this.#deps.replica.engine.leads.known;
    const listed = writer && (await this.#window.read(() => writer.status(), leads));
    const { state, lagMs, lastProofMs, error } = this.status();
    return {
      state,
      target: target.url,
      isEncrypted: keyProvider !== undefined,
      lagMs: lagMs && Math.round(lagMs),
      lastProofMs,
      error: error && { code: error.code, message: withoutCode(error) },
      ...listed,
    };
  }

  async takeFull(): Promise<TakenBackup> {
    const writer = this.#leading?.writer;
    if (writer === undefined) throw notLeader(undefined);
    try {
      return await writer.takeFullBackup();
    } catch (error) {
      throw isKvsError(error, "ARCHIVE_STOPPED") ? notLeader(undefined) : error;
    }
  }

  async catchUp(): Promise<void> {
    const failure = await this.#leading?.writer.catchUp(CATCH_UP_MS);
    if (failure !== undefined) this.#logLeftCommits(failure);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const failure = (await this.#finish()) ?? this.#leftWithoutSuccessor();
    if (failure !== undefined) this.#options.onIncomplete?.(failure);
    this.#unsubscribe();
    this.#hold.close();
    await this.#window.close();
    await this.#stopped;
  }

  /** @returns `ARCHIVE_INCOMPLETE` if this node leads, and has not uploaded all commits. */
  async #finish(): Promise<KvsError | undefined> {
    const leading = this.#leading;
    try {
      await leading?.writer.finish(CLOSE_MS);
      return undefined;
    } catch (error) {
      if (!isKvsError(error, "ARCHIVE_INCOMPLETE")) throw error;
      this.#logLeftCommits(error.cause as KvsError);
      // The commits of a node that has lost its leadership are its successor's to upload, if it has one.
      const isDeposed = this.#leading !== leading || error.details["cause"] === "NOT_LEADER";
      return isDeposed ? undefined : error;
    }
  }

  /** Rule 4. Each leader begins its term with an entry. */
  #leftWithoutSuccessor(): KvsError | undefined {
    const left = this.#leftBehind;
    if (left === undefined || this.#deps.node.core.state.log.lastTerm > left.term) return undefined;
    return incomplete(left.cause);
  }

  /** The node cannot know whether another leader will get to them, since all nodes may be stopping. */
  #logLeftCommits(cause: KvsError): void {
    const { code, message: error } = incomplete(withoutCode(cause));
    const level = isKvsError(cause, "ARCHIVE_STOPPED", "NOT_LEADER") ? "warn" : "error";
    const message =
      "the newest commits are not in the backup yet; the next leader will upload them";
    this.#deps.environment.trace.event(level, "server.backup", message, { code, error });
  }

  #followLeadership(): void {
    const { environment, replica, node, path } = this.#deps;
    const { engine } = replica.leadership;
    if (engine === this.#leading?.engine) return;
    if (this.#leading !== undefined) {
      const cause = whyBehind(this.#leading.writer);
      this.#leftBehind = cause === undefined ? undefined : { term: this.#leading.term, cause };
    }
    this.#stopped = Promise.all([this.#stopped, this.#leading?.writer.stop()]).then(
      () => undefined,
    );
    this.#leading = undefined;
    if (engine === undefined || this.#isClosed) return;
    const source = new TermSource(this.#deps, engine, this.#hold, this.#limits);
    const options = { ...this.#options, source: source.source() };
    const guarded = guardNewStore(environment, options, path, (error) => node.fail(error));
    this.#leading = {
      term: node.core.term,
      engine,
      source,
      writer: BackupWriter.start(environment, guarded),
    };
  }
}

/** `undefined` if the writer keeps up. It may then still lack the bookkeeping that a change of leader commits. */
function whyBehind(writer: BackupWriter): string | undefined {
  const { error, lagMs } = writer.status();
  if (writer.isCaughtUp) return undefined;
  if (error !== undefined && /^(?:TARGET|ARCHIVE)_/.test(error.code)) return withoutCode(error);
  if (writer.lacksFullBackup)
    return "the full backup that they depend on was not complete when this node lost leadership";
  if (lagMs <= LAG_MS_MAX) return undefined;
  return `they had been waiting ${Math.round(lagMs / 1000)} s for upload when this node lost leadership`;
}

function incomplete(cause: string): KvsError {
  const message =
    `the newest commits are safe in the cluster, but may be missing from its backup: ${cause}; ` +
    "keep the data directories until a leader has uploaded them";
  return new KvsError("ARCHIVE_INCOMPLETE", message, { outcome: "none" });
}

interface Limits {
  readonly holdBytes: number;
  readonly saveBytes: number;
}

/** The cluster as the source of one term's writer. It writes through that term's engine, so it writes nothing afterwards. */
class TermSource {
  readonly #deps: NodeBackupDependencies;
  readonly #engine: DatabaseEngine;
  readonly #database: HostedDatabase;
  readonly #hold: LogHold;
  readonly #limits: Limits;
  readonly #stream: RaftCommitStream;
  /** The position row. It is known once the writer has read its state, which is the first thing that it asks for. */
  #saved: StreamPosition | undefined;
  #isSaving = false;
  /** The target needs no entry up to this one. It is ahead of the position row, which is saved lazily. */
  releasedIndex: LogIndex | undefined;

  constructor(deps: NodeBackupDependencies, engine: DatabaseEngine, hold: LogHold, limits: Limits) {
    this.#deps = deps;
    this.#engine = engine;
    this.#database = engine.database(CLUSTER_DATABASE);
    this.#hold = hold;
    this.#limits = limits;
    this.#stream = new RaftCommitStream(deps, deps.state.store);
    if (hold.earliest !== undefined) this.#stream.remember(hold.earliest);
  }

  source(): BackupSource {
    const { environment, state, clusterId, timelines, fence } = this.#deps;
    const { store, path } = state;
    const names = new DeletionNames(store, TENANT_ACCIDENTS);
    names.load().catch(ignoreFailure);
    return {
      ...storeContents(environment, () => store, { path, holdBytes: this.#limits.holdBytes }),
      identity: `cluster ${clusterId}`,
      after: (timestamp, bytes) => this.#stream.after(timestamp, bytes),
      release: (timestamp) => void this.#release(timestamp),
      history: () => Promise.resolve(timelines.history),
      isSuccessorOf: (owner) => timelines.wasPromotedFrom(timelinesIn(owner)),
      isFrozen: () => fence.awaitsPromotion,
      describe: (batch) => names.describe(batch),
      skipToNewest: () => names.reload(),
      leads: () => readLeads(store),
      readState: () => this.#readState(),
      updateState: (change) => this.#updateState(change),
    };
  }

  /** A deposed leader would miss its successor's id in an old state, and report that another database owns the target. */
  async #readState(): Promise<string | undefined> {
    const { replica, fence, clusterId } = this.#deps;
    await (fence.awaitsPromotion ? replica.confirmBehindFence() : replica.confirm());
    this.#saved = await readPosition(this.#database, clusterId);
    if (this.#saved !== undefined) this.#stream.remember(this.#saved);
    return readWriters(this.#database);
  }

  async #updateState(change: (state: string | undefined) => string): Promise<void> {
    await this.#deps.timelines.begin(this.#engine);
    if (this.#saved === undefined) await this.#save(this.#stream.newest);
    await updateWriters(this.#database, change);
  }

  async #release(timestamp: Timestamp): Promise<void> {
    const position = this.#stream.positionOf(timestamp);
    assert(
      (position?.timestamp ?? 0) <= timestamp,
      "the log is released only as far as the target has it",
    );
    const saved = this.#saved;
    this.releasedIndex = position?.index;
    if (position === undefined || saved === undefined || this.#isSaving) return;
    const freedBytes = this.#hold.bytesAfter(saved.index) - this.#hold.bytesAfter(position.index);
    if (freedBytes < this.#limits.saveBytes) return;
    this.#isSaving = true;
    try {
      await this.#save(position);
      this.#hold.advance(position.index);
    } catch (error) {
      if (!isKvsError(error)) throw error; // the next segment, or the next leader, saves a later one
    } finally {
      this.#isSaving = false;
    }
  }

  async #save(position: StreamPosition): Promise<void> {
    await writePosition(this.#database, this.#deps.clusterId, position);
    this.#saved = position;
  }
}
