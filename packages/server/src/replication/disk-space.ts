import { type Environment, KvsError, ManyFields, assert, sleep } from "@kvs/env/internal";
import { type EntryBatch, type NodeId, type RaftNode, countOf } from "@kvs/raft/internal";
import { type WalLogStore } from "@kvs/raft/wal";
import { type Store } from "@kvs/txn";
import { decodeCommand } from "./command.ts";
import { type Roster } from "./membership/roster.ts";
import { blockingVoters, majorityWithSpace } from "./voter-space.ts";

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
/** A follower reports its space below this, or below one segment: the writes between two heartbeats. */
const LOW_BYTES: number = 8 << 20;
/** What a follower keeps of its log's reserve: from deletes for new terms, and from those for votes. */
const ELECTION_BYTES: number = 16 << 10;
const VOTE_BYTES: number = 4 << 10;
/** The pause between two attempts to truncate the logs while writes are refused. */
const TRUNCATE_PAUSE_MS = 5000;
/** How long a write waits for other writes or a truncation to free space: well below its caller's deadline. */
const WAIT_MS = 2000;
/** The pause between two leadership transfers, which would go in circles among nearly full disks. */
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
  readonly log: Pick<WalLogStore, "missingBytes" | "prune" | "segmentBytes" | "stats">;
  /** Returns the Raft node, or `undefined` while that is being opened. */
  readonly node: () => RaftNode | undefined;
  /** Hands leadership to one of these nodes, if one of them could lead. */
  readonly handOver: (candidates: readonly NodeId[]) => Promise<void> | undefined;
  readonly roster: Pick<Roster, "node">;
}

/**
 * Reserves space on this node's disk for a write before it becomes an entry of the cluster's log.
 *
 * A later check would be too late. A full log blocks writers until their deadline, and a committed entry must be
 * applied, so a store without space for it cannot serve reads either. The space lies in existing segments and pages, or
 * is free for new ones; all writes in flight count against it.
 *
 * A leader without space first truncates the logs, then transfers leadership if a majority has space, then refuses the
 * write. It also refuses a write that no majority has space for (voter-space.ts). Deletes may use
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
  /** The length of the entries that this follower has dropped last, until it accepts others. */
  #refusedBytes = 0;
  /** Since when writes have found no majority with space. */
  #blockedSinceMs: number | undefined;
  #blockedLoggedMs = -Infinity;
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

  /** The total length of the batches in flight: reserved, and not yet applied or failed. */
  get pendingBytes(): number {
    return this.#pendingBytes;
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

  /** Whether a batch that waits now might be refused for lack of space. */
  mayRefuse(): boolean {
    return !this.#isPlenty(0) || blockingVoters(this.#deps.node(), Infinity).length > 0;
  }

  /** Whether this node and a majority of the voters have space for a batch now. */
  hasSpace(batch: Uint8Array): boolean {
    if (this.#awaitsUpgrade(batch)) return false;
    const fits = this.#isPlenty(batch.length) || this.#missingFor(batch) === 0;
    return fits && this.majorityHasSpace(batch);
  }

  majorityHasSpace(batch: Uint8Array): boolean {
    if (this.#blockingVoters(batch).length > 0)
      return this.#deps.store().replicated.makesRoom(batch);
    this.#blockedSinceMs = undefined;
    return true;
  }

  /** Reserves space until `release`. Call it in the turn in which the space was found. */
  reserve(bytes: number): void {
    this.#pendingBytes += bytes;
    this.#recentBytes += bytes;
  }

  /**
   * Waits until there is space for a batch, or another node leads. Nothing may be reserved meanwhile.
   *
   * @param sinceMs When the batch began to wait.
   * @throws {KvsError} `DISK_FULL` (retryable, outcome none).
   */
  async untilSpace(batch: Uint8Array, sinceMs: number): Promise<void> {
    await this.#untilFits(batch, sinceMs + WAIT_MS);
    const { clock } = this.#deps.environment;
    while (!this.majorityHasSpace(batch)) {
      // The followers get time to truncate their logs once, and not again for each write.
      this.#blockedSinceMs ??= clock.monotonicMs();
      if (clock.monotonicMs() - this.#blockedSinceMs >= WAIT_MS) throw this.#votersFullError(batch);
      await sleep(clock, TRUNCATION_MS);
    }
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
  hasSpaceForEntries(bytes: number, entries: readonly EntryBatch[]): boolean {
    if (this.#followerFits(bytes)) {
      this.#refusedBytes = 0;
      return true;
    }
    if (this.#fitsReserve(bytes, entries)) return true;
    this.#refusedBytes = bytes;
    this.#noteFull();
    if (this.#mayTruncate) void this.#truncateLogs();
    return false;
  }

  /**
   * Returns the bytes of entries that a nearly full follower still accepts, and `Infinity` for any
   * other. The leader then sends no more than that, so the follower truncates its logs now.
   */
  spaceForEntries(): number {
    const { store, log } = this.#deps;
    let tooMuch = Math.max(Math.min(LOW_BYTES, log.segmentBytes), this.#refusedBytes);
    if (this.#followerFits(tooMuch)) return Infinity;
    // A log keeps its current segment and a spare, so a shorter one has nothing to free.
    const segmentCount = Math.max(log.stats().segmentCount, store().stats().wal.segmentCount);
    if (segmentCount > 2 && this.#mayTruncate) void this.#truncateLogs();
    let fitting = 0;
    while (tooMuch - fitting > ENTRY_BYTES) {
      const middle = Math.floor((fitting + tooMuch) / 2);
      if (this.#followerFits(middle)) fitting = middle;
      else tooMuch = middle;
    }
    return fitting;
  }

  close(): void {
    this.#isClosed = true;
  }

  #followerFits(bytes: number): boolean {
    const { store, log } = this.#deps;
    if (store().isUpgradePending) return false;
    if (this.#isPlenty(bytes)) return true;
    const missing = log.missingBytes(bytes) + store().replicated.missingBytes(bytes);
    if (missing === 0) return true;
    // Refresh the figure of free space for later entries.
    void this.#refresh();
    return missing + MARGIN_BYTES <= this.#freeBytes;
  }

  /**
   * Whether entries add no data, and fit into the reserves of the logs. A new leader serves no read
   * until a majority has its first entry, and deletes are the way out of a full disk.
   */
  #fitsReserve(bytes: number, entries: readonly EntryBatch[]): boolean {
    const { store, log } = this.#deps;
    const { replicated, isUpgradePending } = store();
    const batches = batchesIn(entries);
    if (batches.length > 0 && isUpgradePending) return false;
    const keptBytes = batches.length > 0 ? ELECTION_BYTES : VOTE_BYTES;
    if (log.missingBytes(bytes + keptBytes, { urgent: true }) > 0) return false;
    return batches.every(
      (batch) => replicated.makesRoom(batch) && replicated.missingBytes(bytes, batch) === 0,
    );
  }

  #blockingVoters(batch: Uint8Array): readonly NodeId[] {
    return blockingVoters(this.#deps.node(), this.#pendingBytes + batch.length + ENTRY_BYTES);
  }

  /** Whether the batch has a put, and a full disk has kept the store in a format that older releases open. */
  #awaitsUpgrade(batch: Uint8Array): boolean {
    const store = this.#deps.store();
    return store.isUpgradePending && !store.replicated.makesRoom(batch);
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
      else if (!(await this.#tryHandOver(batch))) throw this.#diskFullError();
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

  #votersFullError(batch: Uint8Array): KvsError {
    const { environment, roster } = this.#deps;
    const names = this.#blockingVoters(batch).map((id) => roster.node(id)?.name ?? `node ${id}`);
    const nodes = names.join(", ");
    const message =
      `the disk is full on ${nodes}, so no majority can store writes: they are refused, but reads ` +
      "still work; free some disk space there, or delete data that you do not need";
    if (this.#blockedLoggedMs !== this.#blockedSinceMs) {
      this.#blockedLoggedMs = this.#blockedSinceMs!;
      environment.trace.event("error", "server.cluster", message, { nodes });
    }
    const options = { outcome: "none", retryable: true, details: { nodes } } as const;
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
  async #tryHandOver(batch: Uint8Array): Promise<boolean> {
    const candidates = majorityWithSpace(this.#deps.node(), batch.length + MARGIN_BYTES);
    if (candidates.length === 0) return false;
    const nowMs = this.#deps.environment.clock.monotonicMs();
    if (this.#isClosed || nowMs - this.#handedOverMs < HAND_OVER_PAUSE_MS) return false;
    this.#handedOverMs = nowMs;
    await this.#deps.handOver(candidates)?.catch(() => undefined); // nobody took it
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

/** Returns the batches of the commands among these entries, except the empty ones. */
function batchesIn(entries: readonly EntryBatch[]): Uint8Array[] {
  const batches: Uint8Array[] = [];
  for (const each of entries) {
    if (each.kind !== "command") continue;
    for (let at = 0; at < countOf(each); at++) {
      const { batch } = decodeCommand(each.data, each.offsets[at], each.offsets[at + 1]);
      if (batch.length > 0) batches.push(batch);
    }
  }
  return batches;
}
