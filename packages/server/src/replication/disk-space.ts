import { type Environment, KvsError, ManyFields, Mutex, assert, sleep } from "@kvs/env/internal";
import { type RaftNode } from "@kvs/raft";
import { type WalLogStore } from "@kvs/raft/wal";
import { type Store } from "@kvs/txn";

/** Kept free for the other files: the session table, `node.json` and the snapshot. */
const MARGIN_BYTES: number = 1 << 20;
/** The overhead of an entry in the cluster's log. */
const ENTRY_BYTES = 256;
/**
 * Disk space that a write needs at most, in multiples of its length: one in the cluster's log, two each in the store's
 * log and pages.
 */
const COPIES = 5;
/** How often free space is checked while there is plenty. Otherwise it is checked for each write that needs some. */
const REFRESH_MS = 250;
/** Free space counts as plenty if it exceeds what the logs and the page file can grow by between two checks. */
const PLENTY_BYTES: number = 512 << 20;
const PLENTY_SEGMENTS = 8;
/** The pause between two attempts to truncate the logs while writes are refused. */
const TRUNCATE_PAUSE_MS = 5000;
/** How long a write waits for other writes or a truncation to free space: well below its caller's deadline. */
const WAIT_MS = 2000;
/** The pause between two leadership transfers, which would go in circles if all disks were full. */
const HAND_OVER_PAUSE_MS = 60_000;
/**
 * Freeing the Raft log takes two truncations. A truncation stops at the point of the saved session table, and only then
 * starts a new save.
 */
const TRUNCATIONS = 2;
const TRUNCATION_MS = 50;

export interface DiskSpaceDependencies {
  readonly environment: Environment;
  /** The data directory. */
  readonly path: string;
  readonly store: () => Store;
  readonly log: Pick<WalLogStore, "missingBytes" | "prune" | "segmentBytes">;
  /** Returns the Raft node, or `undefined` while that is being opened. */
  readonly node: () => RaftNode | undefined;
  /** Hands leadership to another node, if there is one that could lead. */
  readonly handOver: () => Promise<void> | undefined;
}

/**
 * Reserves space on this node's disk for a write before it becomes an entry of the cluster's log.
 *
 * A later check would be too late. A full log blocks writers until their deadline, and a committed entry must be
 * applied, so a store without space for it cannot serve reads either. The space lies in existing segments and pages, or
 * is free for new ones; all writes in flight count against it.
 *
 * A leader without space first truncates the logs, then transfers leadership, then refuses the write. Deletes may use
 * the reserve of both logs. A store whose upgrade is pending counts as full, and the checkpoint of a truncation ends that.
 *
 * Keeping a fixed share of the disk free would be too much or too little on a small disk. Another program can still fill the
 * disk between the check and the write. That write then waits, and its outcome may be unknown.
 */
export class DiskSpace extends ManyFields {
  readonly #deps: DiskSpaceDependencies;
  readonly #plentyBytes: number;
  #freeBytes = 0;
  #refreshedMs = -Infinity;
  #refreshing: Promise<void> | undefined;
  #nextRefresh: Promise<void> | undefined;
  /** Bytes of the writes in flight, and of all writes admitted since free space was last checked. */
  #pendingBytes = 0;
  #recentBytes = 0;
  readonly #waiting = new Mutex();
  #isFull = false;
  #truncating: Promise<void> | undefined;
  #nextTruncationMs = -Infinity;
  #handedOverMs = -Infinity;
  #releaseWaiters: (() => void)[] = [];
  #isClosed = false;

  private constructor(deps: DiskSpaceDependencies) {
    super();
    this.#deps = deps;
    this.#plentyBytes = PLENTY_BYTES + PLENTY_SEGMENTS * deps.log.segmentBytes;
  }

  static async open(deps: DiskSpaceDependencies): Promise<DiskSpace> {
    const space = new DiskSpace(deps);
    await space.#refresh();
    return space;
  }

  /** Whether a batch waits for space. */
  get hasWaiters(): boolean {
    return this.#waiting.isHeld;
  }

  /** Whether the logs are being truncated because the disk is full. */
  get isTruncatingLogs(): boolean {
    return this.#truncating !== undefined;
  }

  /** Whether the disk has been full, and has too little space for this node to lead again. */
  get isStillFull(): boolean {
    if (!this.#isFull && this.#handedOverMs === -Infinity) return false;
    if (this.#isPlenty(0)) return false;
    return this.#freeBytes < MARGIN_BYTES + COPIES * this.#deps.log.segmentBytes;
  }

  /** Whether there is space for a batch now, and no other batch waits for space. */
  canReserve(batch: Uint8Array): boolean {
    return !this.#waiting.isHeld && this.#hasSpace(batch);
  }

  /** Reserves space until `release`. Call it in the turn in which `canReserve` returned true. */
  reserve(bytes: number): void {
    this.#pendingBytes += bytes;
    this.#recentBytes += bytes;
  }

  /**
   * Waits for space, reserves it, and then calls `propose`. Batches wait in order. A small batch must not
   * overtake a larger one, because each was validated against the writes before it.
   *
   * @throws {KvsError} `DISK_FULL` (retryable, outcome none).
   */
  reserveLater(batch: Uint8Array, propose: () => void): Promise<void> {
    const untilMs = this.#deps.environment.clock.monotonicMs() + WAIT_MS;
    return this.#waiting.run(async () => {
      if (!this.#hasSpace(batch)) await this.#untilFits(batch, untilMs);
      this.reserve(batch.length);
      propose();
    });
  }

  /** Releases the space of a write that has succeeded or failed. */
  release(bytes: number): void {
    this.#pendingBytes -= bytes;
    assert(this.#pendingBytes >= 0, "only reserved disk space is released");
    if (this.#releaseWaiters.length > 0)
      for (const resolve of this.#releaseWaiters.splice(0)) resolve();
  }

  /**
   * Whether a follower has space for new entries. If not, it drops them, and the leader resends.
   */
  hasSpaceForEntries(bytes: number): boolean {
    const { store, log } = this.#deps;
    if (store().isUpgradePending) return this.#refuseEntries();
    if (this.#isPlenty(bytes)) return true;
    const missing = log.missingBytes(bytes) + store().replicated.missingBytes(bytes);
    if (missing === 0) return true;
    // Refresh the figure of free space for later entries.
    void this.#refresh();
    return missing + MARGIN_BYTES <= this.#freeBytes || this.#refuseEntries();
  }

  close(): void {
    this.#isClosed = true;
  }

  #refuseEntries(): false {
    this.#noteFull();
    if (this.#mayTruncate) void this.#truncateLogs();
    return false;
  }

  /** Whether the batch has a put, and a full disk has kept the store in a format that older releases open. */
  #awaitsUpgrade(batch: Uint8Array): boolean {
    const store = this.#deps.store();
    return store.isUpgradePending && !store.replicated.makesRoom(batch);
  }

  #hasSpace(batch: Uint8Array): boolean {
    if (this.#awaitsUpgrade(batch)) return false;
    return this.#isPlenty(batch.length) || this.#missingFor(batch) === 0;
  }

  /** Writes in flight usually reserve more than they use, so this one waits for them before it is refused. */
  async #untilFits(batch: Uint8Array, untilMs: number): Promise<void> {
    const { environment, node } = this.#deps;
    const { clock } = environment;
    // Once another node leads, the write is sent there.
    while (node()?.role === "leader" && !(await this.#fits(batch))) {
      const restMs = untilMs - clock.monotonicMs();
      if (restMs <= 0) throw this.#diskFullError();
      const pause = sleep(clock, restMs);
      if (this.#pendingBytes > 0) await Promise.race([this.#untilRelease(), pause]);
      else if (this.#mayTruncate) await Promise.race([this.#truncateLogs(), pause]);
      else if (!(await this.#tryHandOver())) throw this.#diskFullError();
    }
  }

  async #fits(batch: Uint8Array): Promise<boolean> {
    if (this.#awaitsUpgrade(batch)) return false;
    // A file allocated during the check is no longer missing, but its space may still be reported as free.
    const before = this.#missingFor(batch);
    await this.#refresh();
    const missing = Math.max(before, this.#missingFor(batch));
    const isUrgent = this.#deps.store().replicated.makesRoom(batch);
    const margin = isUrgent ? 0 : MARGIN_BYTES;
    const fits = missing === 0 || missing + margin <= this.#freeBytes;
    if (fits && !isUrgent) this.#noteSpace();
    return fits;
  }

  /** Resolves when a write in flight releases its space. */
  #untilRelease(): Promise<void> {
    return new Promise((resolve) => void this.#releaseWaiters.push(resolve));
  }

  #diskFullError(): KvsError {
    this.#noteFull();
    const { path } = this.#deps;
    const message =
      `the disk that holds "${path}" is full: writes are refused, but reads still work; ` +
      "free some disk space, or delete data that you do not need";
    const options = { outcome: "none", retryable: true, details: { path } } as const;
    return new KvsError("DISK_FULL", message, options);
  }

  #missingFor(batch: Uint8Array): number {
    const { store, log } = this.#deps;
    const { replicated } = store();
    const urgent = replicated.makesRoom(batch);
    const bytes = this.#pendingBytes + batch.length + ENTRY_BYTES;
    return log.missingBytes(bytes, { urgent }) + replicated.missingBytes(this.#pendingBytes, batch);
  }

  /** Whether so much space is free that the exact need of a write does not have to be computed. */
  #isPlenty(bytes: number): boolean {
    if (this.#deps.environment.clock.monotonicMs() - this.#refreshedMs > REFRESH_MS)
      void this.#refresh();
    const taken = COPIES * (this.#recentBytes + this.#pendingBytes + bytes);
    return taken + this.#plentyBytes <= this.#freeBytes;
  }

  /**
   * Reads the free space again. A check that is already running may be stale, so it is not shared.
   */
  #refresh(): Promise<void> {
    if (this.#refreshing === undefined) {
      this.#refreshing = this.#readFreeBytes().finally(() => (this.#refreshing = undefined));
      return this.#refreshing;
    }
    this.#nextRefresh ??= this.#refreshing.then(() => {
      this.#nextRefresh = undefined;
      return this.#refresh();
    });
    return this.#nextRefresh;
  }

  async #readFreeBytes(): Promise<void> {
    const { environment, path } = this.#deps;
    this.#refreshedMs = environment.clock.monotonicMs();
    this.#recentBytes = 0;
    try {
      this.#freeBytes = (await environment.disk.space(path)).freeBytes;
    } catch {
      // The free space is unknown, so admit writes. The log and the store will notice a full disk themselves.
      this.#freeBytes = Infinity;
    }
  }

  #noteFull(): void {
    if (this.#isFull) return;
    this.#isFull = true;
    const message =
      "the disk is full: writes are refused, but reads still work; free some disk space";
    const fields = { path: this.#deps.path, freeBytes: this.#freeBytes };
    this.#deps.environment.trace.event("error", "server.cluster", message, fields);
  }

  #noteSpace(): void {
    if (!this.#isFull) return;
    this.#isFull = false;
    const { environment, path } = this.#deps;
    const message = "the disk has free space again: writes are accepted";
    environment.trace.event("info", "server.cluster", message, { path });
  }

  get #mayTruncate(): boolean {
    const nowMs = this.#deps.environment.clock.monotonicMs();
    return !this.#isClosed && (this.#truncating !== undefined || nowMs >= this.#nextTruncationMs);
  }

  /** Frees log segments that are no longer needed. Never rejects. */
  #truncateLogs(): Promise<void> {
    this.#truncating ??= this.#runTruncation().finally(() => {
      this.#truncating = undefined;
      this.#nextTruncationMs = this.#deps.environment.clock.monotonicMs() + TRUNCATE_PAUSE_MS;
    });
    return this.#truncating;
  }

  /**
   * Tries to hand leadership to another node, at most once in `HAND_OVER_PAUSE_MS`. Returns true if this node has stopped
   * leading.
   */
  async #tryHandOver(): Promise<boolean> {
    const nowMs = this.#deps.environment.clock.monotonicMs();
    if (this.#isClosed || nowMs - this.#handedOverMs < HAND_OVER_PAUSE_MS) return false;
    this.#handedOverMs = nowMs;
    await this.#deps.handOver()?.catch(() => undefined); // nobody took it
    return this.#deps.node()?.role !== "leader";
  }

  async #runTruncation(): Promise<void> {
    const { environment, store, log, node } = this.#deps;
    try {
      await store().checkpoint();
      for (let round = 0; round < TRUNCATIONS && !this.#isClosed; round++) {
        node()?.shortenLog();
        await sleep(environment.clock, TRUNCATION_MS);
      }
      if (!this.#isClosed) await log.prune();
    } catch (error) {
      const fields = { error: String(error) };
      environment.trace.event(
        "debug",
        "server.cluster",
        "could not free the disk space of old log entries",
        fields,
      );
    }
  }
}
