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
import { assert, type Environment, Mutex } from "@kvs/env";
import { type SpaceRequest, Wal, type WalOptions, type WalRetention } from "@kvs/wal";

import { type ConfigurationInput, toConfiguration } from "../core/configuration.ts";
import { type Payloads } from "../core/entry.ts";
import { type GroupId, isId, NOBODY } from "../core/ids.ts";
import { type LogWrite } from "../store/group-log.ts";
import { GroupIndex, type Placement } from "./group-index.ts";
import { logClosed } from "./log-error.ts";
import { decodePayloadsRecord } from "./log-record.ts";
import { RecordWriter } from "./record-writer.ts";
import { recoverGroups } from "./recovery.ts";
import { WalGroupLog } from "./wal-group-log.ts";

/** Entries that were read back are kept up to here: a few messages for each of many peers. */
const READ_CACHE_BYTES: number = 16 << 20;

export interface WalLogStoreOptions {
  /** The log's directory; made if absent. */
  readonly path: string;
  /** Default: that of `WalOptions`. */
  readonly segmentBytes?: number;
  /** Memory for entries that were read back. Default 16 MiB. */
  readonly readCacheBytes?: number;
  /** Seals all records. Default: they are not sealed. */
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

interface Group {
  readonly index: GroupIndex;
  readonly retention: WalRetention;
  log: WalGroupLog | undefined;
}

export class WalLogStore implements AsyncDisposable {
  readonly #wal: Wal;
  readonly #writer: RecordWriter;
  readonly #cache: PayloadCache;
  readonly #groups: Map<GroupId, Group> = new Map();
  readonly #pruning = new Mutex();
  /** Where the log ended when it was pruned last. */
  #prunedAt = 0;
  #isClosed = false;

  private constructor(wal: Wal, readCacheBytes: number) {
    this.#wal = wal;
    this.#writer = new RecordWriter(wal);
    this.#cache = new PayloadCache(readCacheBytes);
  }

  /**
   * Opens the log, or makes an empty one, and reads it once.
   *
   * @throws {KvsError} `RAFT_LOG_DAMAGED`, and as `Wal.open`. A payload that is damaged is no error:
   *   its group tells in `image().damaged`.
   */
  static async open(environment: Environment, options: WalLogStoreOptions): Promise<WalLogStore> {
    const { path, segmentBytes, keys } = options;
    const wal = await Wal.open(environment, {
      path,
      reserveBytes: Math.min(RESERVE_BYTES, segmentBytes ?? RESERVE_BYTES),
      ...(segmentBytes !== undefined && { segmentBytes }),
      ...(keys !== undefined && { keys }),
    });
    const store = new WalLogStore(wal, options.readCacheBytes ?? READ_CACHE_BYTES);
    try {
      for (const [group, index] of await recoverGroups(wal)) store.#adopt(group, index);
    } catch (error) {
      await wal.close();
      throw error;
    }
    return store;
  }

  /** The groups that have a log here, ascending. */
  groups(): GroupId[] {
    return [...this.#groups.keys()].toSorted((left, right) => left - right);
  }

  /** Positions of the log, for measures: where it begins, what is durable, and where it ends. */
  get extent(): { readonly head: number; readonly durable: number; readonly end: number } {
    const { headPosition: head, durableLsn: durable, endLsn: end } = this.#wal;
    return { head, durable, end };
  }

  /**
   * The log of a group. Call it once for each.
   *
   * @param founders If the group has no log here: the members that all its founders are told; none,
   *   the default: it waits to be invited. That it exists is durable when this resolves.
   * @throws {KvsError} `RAFT_LOG_CLOSED`, and as `Wal.sync`.
   */
  async group(
    group: GroupId,
    founders: ConfigurationInput = { incoming: [] },
  ): Promise<WalGroupLog> {
    assert(isId(group), "a group id is an integer in [1, 2^53)");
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
    assert(found.log === undefined, "the log of a group is handed out once");
    found.log = this.#logOf(group, found.index);
    if (isNew) await this.#wal.sync();
    return found.log;
  }

  /** Forgets a group: its replica was removed. Durable when this resolves. Nobody uses its log. */
  async drop(group: GroupId): Promise<void> {
    if (this.#isClosed) throw logClosed();
    const found = this.#groups.get(group);
    if (found === undefined) return;
    this.#writer.dropped(group);
    this.#groups.delete(group);
    await this.#wal.sync();
    found.retention.release();
  }

  /**
   * Gives back the space of what no group needs any more. Call it after compacting, and now and then.
   *
   * @throws {KvsError} as `Wal.sync` and `Wal.truncateBefore`.
   */
  prune(): Promise<void> {
    if (this.#isClosed) return Promise.reject(logClosed());
    return this.#pruning.run(() => this.#prune());
  }

  /** Length of each of the log's files. */
  get segmentBytes(): number {
    return this.#wal.stats().segmentBytes;
  }

  /**
   * What the file system must have free so that entries of `bytes` in all can be written, and the reserve stays; 0 if
   * there is room in the log's files. See `Wal.missingBytes`.
   */
  missingBytes(bytes: number, request: SpaceRequest = {}): number {
    return this.#wal.missingBytes(bytes, request);
  }

  /** Makes everything durable and closes the files. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#wal.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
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

  async #read({ payloadsStart }: Placement): Promise<Payloads> {
    const { payload } = await this.#wal.read(payloadsStart);
    return decodePayloadsRecord(payload);
  }

  #found(group: GroupId, index: GroupIndex, founders: ConfigurationInput): void {
    const point = { index: 0, term: 0, configuration: toConfiguration(founders) };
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
    let liveBytes = 0;
    for (const { index } of this.#groups.values()) liveBytes += index.liveBytes;
    const allowedBytes = LIVE_FACTOR * liveBytes + SLACK_SEGMENTS * segmentBytes;
    for (;;) {
      const from = this.#entriesFrom;
      if (end - from <= allowedBytes || this.#isClosed) return;
      for (const [group, { index }] of this.#groups) {
        for (const placement of index.before(Math.min(end, from + segmentBytes))) {
          if (!placement.isDamaged) await this.#move(group, index, placement);
        }
      }
      if (this.#entriesFrom === from) return; // held by damage until it is repaired
    }
  }

  async #move(group: GroupId, index: GroupIndex, placement: Placement): Promise<void> {
    const payloads = placement.inline ?? (await this.#read(placement));
    // Meanwhile the batch may have been cut off or dropped, or its group.
    const isThere = this.#groups.get(group)?.index === index && index.isPlace(placement);
    if (isThere && !this.#isClosed) this.#writer.move(group, index, placement, payloads);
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
    if (target - this.#wal.headPosition < segmentBytes) return; // no segment would go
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
