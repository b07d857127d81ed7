/**
 * The logs of many groups in one `@kvs/wal` log: one sync serves them all.
 *
 * Each group claims the records that it needs, from its oldest entry, base and hard state on. `prune`
 * writes again what few groups still need of the oldest segments, and lets go of what nobody claims:
 * the log is never longer than `LIVE_FACTOR` times what is alive in it and `SLACK_SEGMENTS` more.
 *
 * Invariant: what a claim is moved past is durable at a later position. So `prune` computes the claims,
 * syncs, and only then moves them: a vote that was written meanwhile is not durable yet, and the
 * one before it must not go.
 */
import {
  type Environment,
  Mutex,
  assert,
  badArgument,
  numberFrom,
  optionsOf,
  requireInteger,
  requireObject,
  secretObjectWith,
} from "@kvs/env/internal";
import {
  SEGMENT_BYTES_DEFAULT,
  type SpaceRequest,
  Wal,
  type WalOptions,
  type WalRetention,
} from "@kvs/wal/internal";

import { type ConfigurationInput, toFounders } from "../core/configuration.ts";
import { type Payloads } from "../core/entry.ts";
import { type GroupId, NOBODY } from "../core/ids.ts";
import { type LogWrite } from "../store/group-log.ts";
import { GroupIndex, type Placement } from "./group-index.ts";
import { logClosed } from "./log-error.ts";
import { decodePayloadsRecord } from "./log-record.ts";
import { RecordWriter } from "./record-writer.ts";
import { recoverGroups } from "./recovery.ts";
import { WalGroupLog } from "./wal-group-log.ts";

/** Entries that were read back are kept up to here: a few messages for each of many peers. */
const READ_CACHE_BYTES: number = 16 << 20;

/** Options for `WalLogStore.open`. */
export interface WalLogStoreOptions {
  /** The log's directory, which is created if necessary. */
  readonly path: string;
  /** The size of each segment file. See `WalOptions`, which also has the default. */
  readonly segmentBytes?: number;
  /** Lets the segment size adapt between this size and `segmentBytes`. See `WalOptions`. */
  readonly smallestSegmentBytes?: number;
  /** The size of the cache for entries that were read back from disk. Default: 16 MiB. */
  readonly readCacheBytes?: number;
  /** The keys with which to encrypt all records. Default: no encryption. */
  readonly keys?: WalOptions["keys"];
}

/**
 * Room that entries leave when the disk is full: for votes and terms, without which nobody leads and nobody reads; for
 * what gives old log back; and for opening the log again.
 */
const RESERVE_BYTES: number = 1 << 20;
/** How much longer than what is alive in it the log may be: what is moved is a part of what was written. */
const LIVE_FACTOR = 3;
/** Segments that may be held by little. */
const SLACK_SEGMENTS = 2;
/** Entries that are moved are read so many bytes at a time. */
const MOVE_BYTES: number = 1 << 20;
/** More than a batch takes besides its payloads: its identity, and the headers and seals of two records. */
const MOVED_HEAD_BYTES = 192;

/** `Wal.open` checks the ranges. A misspelled `keys` would leave the log unencrypted. */
const checkOptions = optionsOf({
  segmentBytes: numberFrom(0),
  smallestSegmentBytes: numberFrom(0),
  readCacheBytes: numberFrom(0),
  keys: secretObjectWith({}),
});

interface Group {
  readonly index: GroupIndex;
  readonly retention: WalRetention;
  log: WalGroupLog | undefined;
}

/**
 * Stores the Raft logs of many groups in one write-ahead log, so that one sync serves them all.
 *
 * @example
 * ```ts
 * await using store = await WalLogStore.open(environment, { path: "raft-log" });
 * console.log(store.groups());
 * ```
 */
export class WalLogStore implements AsyncDisposable {
  readonly #wal: Wal;
  readonly #writer: RecordWriter;
  readonly #cache: PayloadCache;
  readonly #groups: Map<GroupId, Group> = new Map();
  readonly #pruning = new Mutex();
  /** The length that segments grow to; 0 if they keep theirs. */
  readonly #grownBytes: number;
  /** Where the log ended when it was pruned last. */
  #prunedAt = 0;
  #isClosed = false;

  private constructor(wal: Wal, options: WalLogStoreOptions) {
    const { readCacheBytes = READ_CACHE_BYTES, segmentBytes = SEGMENT_BYTES_DEFAULT } = options;
    this.#grownBytes = options.smallestSegmentBytes === undefined ? 0 : segmentBytes;
    this.#wal = wal;
    this.#writer = new RecordWriter(wal);
    this.#cache = new PayloadCache(readCacheBytes);
  }

  /**
   * Opens the log and reads it once, or creates an empty log.
   *
   * @throws {KvsError} `RAFT_LOG_DAMAGED`, and the errors of `Wal.open`. A damaged payload is not
   *   an error: its group reports it in `image().damaged`.
   */
  static async open(environment: Environment, options: WalLogStoreOptions): Promise<WalLogStore> {
    requireObject("options", options);
    checkOptions("options", options);
    const { path, segmentBytes, smallestSegmentBytes, keys } = options;
    const wal = await Wal.open(environment, {
      path,
      reserveBytes: Math.min(RESERVE_BYTES, segmentBytes ?? RESERVE_BYTES),
      ...(segmentBytes !== undefined && { segmentBytes }),
      ...(smallestSegmentBytes !== undefined && { smallestSegmentBytes, smallestReserveBytes: 0 }),
      ...(keys !== undefined && { keys }),
    });
    const store = new WalLogStore(wal, options);
    try {
      for (const [group, index] of await recoverGroups(wal)) store.#adopt(group, index);
    } catch (error) {
      await wal.close();
      throw error;
    }
    return store;
  }

  /** Returns the ids of the groups that have a log here, in ascending order. */
  groups(): GroupId[] {
    return [...this.#groups.keys()].toSorted((left, right) => left - right);
  }

  /**
   * Three log positions, for monitoring: where the log starts, how far it is durable, and where it
   * ends.
   */
  get extent(): { readonly head: number; readonly durable: number; readonly end: number } {
    const { headPosition: head, durableLsn: durable, endLsn: end } = this.#wal;
    return { head, durable, end };
  }

  /**
   * Returns the log of a group, and creates it if necessary. A new log is durable when the promise
   * resolves. Call it once for each group.
   *
   * @param founders The initial members of a new group, which must be the same on all initial
   *   nodes. By default there are none, and the replica waits to be added to a group. It is ignored
   *   if the group already has a log here.
   * @throws {KvsError} `RAFT_LOG_CLOSED`, and the errors of `Wal.sync`.
   */
  async group(
    group: GroupId,
    founders: ConfigurationInput = { incoming: [] },
  ): Promise<WalGroupLog> {
    requireInteger("group", group, 1);
    if (this.#isClosed) throw logClosed();
    let found = this.#groups.get(group);
    const isNew = found === undefined;
    if (found === undefined) {
      const index = new GroupIndex();
      this.#found(group, index, founders);
      found = {
        index,
        retention: this.#wal.retain(nameOf(group), this.#wal.headPosition),
        log: undefined,
      };
      this.#groups.set(group, found);
    }
    if (found.log !== undefined)
      throw badArgument("group", "a group whose log has not been opened yet", group);
    found.log = this.#logOf(group, found.index);
    if (isNew) await this.#wal.sync();
    return found.log;
  }

  /**
   * Deletes the log of a group whose replica was removed. The log must no longer be in use. The
   * deletion is durable when the promise resolves.
   */
  async drop(group: GroupId): Promise<void> {
    requireInteger("group", group, 1);
    if (this.#isClosed) throw logClosed();
    const found = this.#groups.get(group);
    if (found === undefined) return;
    this.#writer.dropped(group);
    this.#groups.delete(group);
    await this.#wal.sync();
    found.retention.release();
  }

  /**
   * Frees the disk space that no group needs any more. Call it after compacting, and periodically.
   *
   * @throws {KvsError} The errors of `Wal.sync` and `Wal.truncateBefore`.
   */
  prune(): Promise<void> {
    if (this.#isClosed) return Promise.reject(logClosed());
    return this.#pruning.run(() => this.#prune());
  }

  /**
   * Makes the log as small as possible. It prunes the log, switches to smaller segments and frees
   * spare ones. This may write the rest of a segment, and rewrite the remaining entries.
   *
   * @param preferredBytes The preferred segment size, as in `Wal.preferSegments`.
   * @throws {KvsError} The errors of `prune`.
   */
  async shrink(preferredBytes: number): Promise<void> {
    numberFrom(0)("preferredBytes", preferredBytes);
    if (this.#isClosed) throw logClosed();
    await this.#pruning.run(async () => {
      const wal = this.#wal;
      await this.#prune();
      wal.preferSegments(preferredBytes);
      // Many entries would only make the segments grow again.
      if (wal.canShortenSegments && LIVE_FACTOR * this.#liveBytes < wal.stats().segmentBytes) {
        await wal.shortenSegments((bytes) => this.#pad(bytes));
        await this.#dropBefore(wal.sameLengthFrom);
      }
      await wal.dropSpares();
    });
  }

  /**
   * Copies all entries and votes into newly created files, and removes the present ones. Afterwards
   * the current key encrypts every record, and no file holds the remains of an older record.
   *
   * @returns False if old files had to stay, because they hold damaged entries that wait for a repair.
   * @throws {KvsError} The errors of `prune`.
   */
  async rewrite(): Promise<boolean> {
    if (this.#isClosed) throw logClosed();
    return await this.#pruning.run(async () => {
      const wal = this.#wal;
      if (wal.headPosition === 0 && (await wal.last()) === undefined) return true;
      const freshFrom = await wal.startFreshSegment((bytes) => this.#pad(bytes));
      await this.#dropBefore(freshFrom);
      return wal.headPosition >= freshFrom;
    });
  }

  /** The size of each segment file while the log is busy. */
  get segmentBytes(): number {
    return Math.max(this.#grownBytes, this.#wal.stats().segmentBytes);
  }

  /** The total size of the log's files. */
  get fileBytes(): number {
    return this.#wal.stats().fileBytes;
  }

  /** Returns the statistics of the write-ahead log that all groups share. */
  stats(): ReturnType<Wal["stats"]> {
    return this.#wal.stats();
  }

  /**
   * Returns the free disk space needed to write `bytes` of entries and still keep the reserve, or 0
   * if the log's files have room. See `Wal.missingBytes`.
   */
  missingBytes(bytes: number, request: SpaceRequest = {}): number {
    return this.#wal.missingBytes(bytes, request);
  }

  /** Makes everything durable and closes the files. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#pruning.run(async () => undefined); // waits for the pruning that is under way
    await this.#wal.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Moves the live records out of the segments before `from`, and drops those segments. */
  async #dropBefore(from: number): Promise<void> {
    if (from === this.#wal.headPosition) return;
    for (const [group, { index }] of this.#groups) {
      const placements = index.before(from);
      let bytes = 0;
      for (const { payloadsBytes } of placements) bytes += payloadsBytes + MOVED_HEAD_BYTES;
      // On a full disk the copies would use up the reserve, and the log could not even close.
      if (bytes > 0) await this.#wal.ensureSpace(bytes);
      await this.#move(group, index, placements);
    }
    await this.#release(this.#entriesFrom);
  }

  #pad(bytes: number): boolean {
    if (!this.#isClosed) this.#writer.padding(bytes);
    return !this.#isClosed;
  }

  #logOf(group: GroupId, index: GroupIndex): WalGroupLog {
    return new WalGroupLog(group, index, {
      write: (id, of, write: LogWrite) => this.#writer.write(id, of, write),
      sync: (mayBlock) => this.#sync(mayBlock),
      prune: () => this.#pruneIfGrown(),
      cached: (placement) => this.#cache.get(placement.payloadsStart),
      load: (placements) => this.#load(placements),
    });
  }

  async #sync(mayBlock: boolean = false): Promise<void> {
    const synced = this.#wal.sync();
    // Of several groups all that one turn wrote goes together.
    if (this.#groups.size === 1) this.#wal.turnOver(mayBlock);
    await synced;
  }

  async #load(placements: readonly Placement[]): Promise<void> {
    const records = await this.#wal.readAll(placements.map(({ payloadsStart }) => payloadsStart));
    // The first one last: whatever the cache has to drop, what is waited for stays.
    for (const { start, payload } of records.toReversed()) {
      this.#cache.set(start, decodePayloadsRecord(payload));
    }
  }

  #found(group: GroupId, index: GroupIndex, founders: ConfigurationInput): void {
    const point = { index: 0, term: 0, configuration: toFounders(founders) };
    this.#writer.hardState(group, index, { term: 0, votedFor: NOBODY, commitIndex: 0 });
    this.#writer.base(group, index, { point, keepsSuffix: true });
  }

  #adopt(group: GroupId, index: GroupIndex): void {
    if (index.isUnborn) return;
    index.image(); // throws if anything of it is missing
    const retention = this.#wal.retain(
      nameOf(group),
      Math.min(index.neededFrom, this.#wal.durableLsn),
    );
    this.#groups.set(group, { index, retention, log: undefined });
  }

  /** What a single group let go of is not worth a look at all groups. */
  #pruneIfGrown(): Promise<void> {
    const { segmentBytes } = this.#wal.stats();
    if (this.#isClosed || this.#wal.endLsn - this.#prunedAt < segmentBytes)
      return Promise.resolve();
    this.#prunedAt = this.#wal.endLsn;
    return this.prune();
  }

  /** Moves what is alive at the head of the log to its end, as long as it holds too much. */
  async #moveForward(segmentBytes: number): Promise<void> {
    const end: number = this.#wal.durableLsn;
    const allowedBytes = LIVE_FACTOR * this.#liveBytes + SLACK_SEGMENTS * segmentBytes;
    for (;;) {
      const from = this.#entriesFrom;
      if (end - from <= allowedBytes || this.#isClosed) return;
      for (const [group, { index }] of this.#groups) {
        await this.#move(group, index, index.before(Math.min(end, from + segmentBytes)));
      }
      if (this.#entriesFrom === from) return; // held by damage until it is repaired
    }
  }

  /** Writes these batches once more, at the end of the log; damaged ones stay. */
  async #move(group: GroupId, index: GroupIndex, placements: readonly Placement[]): Promise<void> {
    for (const part of inParts(placements.filter(({ isDamaged }) => !isDamaged))) {
      const stored = part.filter(({ inline }) => inline === undefined);
      const records = await this.#wal.readAll(stored.map(({ payloadsStart }) => payloadsStart));
      let next = 0;
      for (const placement of part) {
        const payloads = placement.inline ?? decodePayloadsRecord(records[next++]!.payload);
        // Meanwhile the batch may have been cut off or dropped, or its group.
        const isThere = this.#groups.get(group)?.index === index && index.isPlace(placement);
        if (isThere) this.#writer.move(group, index, placement, payloads);
      }
      await this.#wal.room();
    }
  }

  get #liveBytes(): number {
    let bytes = 0;
    for (const { index } of this.#groups.values()) bytes += index.liveBytes;
    return bytes;
  }

  /** The oldest entry of any group. */
  get #entriesFrom(): number {
    let from = this.#wal.endLsn as number;
    for (const { index } of this.#groups.values()) from = Math.min(from, index.entriesFrom);
    return from;
  }

  async #prune(): Promise<void> {
    const { segmentBytes } = this.#wal.stats();
    await this.#moveForward(segmentBytes);
    const target = this.#entriesFrom;
    if (target >= this.#wal.segmentEndOf(this.#wal.headPosition)) await this.#release(target);
  }

  /** Drops the segments before `target`, in which no group has entries. */
  async #release(target: number): Promise<void> {
    // Groups without old entries still have old votes: they would pin what everybody else let go.
    for (const [group, { index }] of this.#groups) {
      if (index.neededFrom < target) this.#renew(group, index);
    }
    const claims: [WalRetention, number][] = [];
    for (const { index, retention } of this.#groups.values()) {
      claims.push([retention, index.neededFrom]);
    }
    await this.#wal.sync();
    for (const [retention, position] of claims) {
      retention.position = Math.min(position, this.#wal.durableLsn);
    }
    await this.#wal.truncateBefore();
  }

  /** Writes base and hard state once more, behind all that is to go. */
  #renew(group: GroupId, index: GroupIndex): void {
    const { hardState, base } = index;
    assert(hardState !== undefined, "a group has a hard state");
    this.#writer.hardState(group, index, hardState);
    this.#writer.base(group, index, { point: base, keepsSuffix: true });
  }
}

/** The same batches in lists of about `MOVE_BYTES`. */
function* inParts(placements: readonly Placement[]): Generator<readonly Placement[]> {
  let from = 0;
  let bytes = 0;
  for (const [at, { payloadsBytes }] of placements.entries()) {
    bytes += payloadsBytes;
    if (bytes < MOVE_BYTES && at + 1 < placements.length) continue;
    yield placements.slice(from, at + 1);
    [from, bytes] = [at + 1, 0];
  }
}

function nameOf(group: GroupId): string {
  return `raft/${group}`;
}

/** Payloads that were read back from the log, the latest used last, up to a budget of bytes. */
class PayloadCache {
  readonly #maxBytes: number;
  readonly #held: Map<number, Payloads> = new Map();
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get(start: number): Payloads | undefined {
    const found = this.#held.get(start);
    if (found === undefined) return undefined;
    this.#held.delete(start);
    this.#held.set(start, found);
    return found;
  }

  /** Holds them, even if they alone exceed the budget: somebody waits for them. */
  set(start: number, payloads: Payloads): void {
    this.delete(start);
    this.#held.set(start, payloads);
    this.#bytes += weightOf(payloads);
    for (const [oldest, held] of this.#held) {
      if (this.#bytes <= this.#maxBytes || oldest === start) return;
      this.#held.delete(oldest);
      this.#bytes -= weightOf(held);
    }
  }

  delete(start: number): void {
    const held = this.#held.get(start);
    if (held === undefined) return;
    this.#held.delete(start);
    this.#bytes -= weightOf(held);
  }
}

function weightOf({ data, offsets }: Payloads): number {
  return data.byteLength + offsets.byteLength;
}
