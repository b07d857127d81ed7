import { type Environment, type KvsError, assert } from "@kvs/env";
import { badArgument, requireBytes, requireFunction, requireInteger } from "@kvs/env/internal";
import { AppendBuffer, GROUP_BYTES_MAX, type RecordBatch, checkBatch } from "./append-buffer.ts";
import { Archiver } from "./archiver.ts";
import { HeadTruncation, Retentions, type WalRetention, cutTail } from "./truncation.ts";
import { FragmentSealer } from "./fragment-seal.ts";
import { GroupCommit } from "./group-commit.ts";
import { KeyUsage } from "./key-usage.ts";
import { LogSpace, type SpaceRequest, failureOf } from "./log-space.ts";
import { type Lsn, toLsn } from "./geometry.ts";
import { type OpenLog, openLog } from "./open-log.ts";
import { RecordCompressor } from "./record-compression.ts";
import { FRAGMENT_HEADER_BYTES, SEAL_BYTES } from "./record-format.ts";
import { RecordLookup } from "./record-lookup.ts";
import { RecordOpener } from "./record-opener.ts";
import { SEGMENT_HEADER_BYTES } from "./segment-format.ts";
import { SegmentGrowth } from "./segment-growth.ts";
import { type SegmentSet } from "./segment-set.ts";
import { closed, recordTooLarge } from "./wal-error.ts";
import { type ResolvedWalOptions, type WalOptions, resolveWalOptions } from "./wal-options.ts";
import { WalReader, type WalRecord } from "./wal-reader.ts";

/**
 * An append-only log of records, durable in order.
 *
 * 1. Records become durable in the order of their LSNs: if one is, all before it are. After a crash
 *    the log holds every record that was acknowledged, then perhaps some that were not, in order.
 * 2. `append` is synchronous and copies. `sync` waits; all that was appended meanwhile shares one
 *    durable write (group commit).
 * 3. A torn tail is cut when the log is opened; damage before what is known to have been durable is
 *    `WAL_DAMAGED`, never cut.
 * 4. After `WAL_SYNC_FAILED` the log accepts nothing more: end the process and open it again.
 *
 * Whoever opens a log owns its directory: hold a lock of your own (`Disk.lock`) if a second process
 * might try.
 *
 * Format: docs/formats/wal.md. What a crash can leave: tail-repair.ts.
 */
export class Wal implements AsyncDisposable {
  readonly #deps: WalDependencies;
  readonly #segments: SegmentSet;
  readonly #buffer: AppendBuffer;
  readonly #commit: GroupCommit;
  readonly #maxRecordBytes: number;
  #closing: Promise<void> | undefined;

  private constructor(deps: WalDependencies) {
    this.#deps = deps;
    this.#segments = deps.segments;
    this.#buffer = deps.buffer;
    this.#commit = deps.commit;
    this.#maxRecordBytes = deps.options.maxRecordBytes;
  }

  /**
   * Opens a log, or makes an empty one. What it holds then is durable.
   *
   * @throws {KvsError} `WAL_DAMAGED` if bytes that had been durable are not what was written, if
   *   files are missing, or if the log does not hold `readFrom`; `WAL_UNSUPPORTED` if a newer
   *   program wrote it; errors of the disk.
   *
   * Cost: reads the last segment, from `knownRecord` on, and the spare ones; zero-fills the first segment of a new log.
   */
  static async open(environment: Environment, options: WalOptions): Promise<Wal> {
    return new Wal(await openParts(environment, resolveWalOptions(options)));
  }

  /** End of the newest record, durable or not. */
  get endLsn(): Lsn {
    return this.#buffer.lsn;
  }

  /** Everything up to here is durable. */
  get durableLsn(): Lsn {
    return this.#commit.durableLsn;
  }

  /** Where the record appended last begins: what `read` takes. */
  get lastStart(): Lsn {
    return this.#buffer.lastStart;
  }

  /** Where the oldest segment begins: records before were dropped. */
  get headPosition(): number {
    return this.#segments.headBase;
  }

  /** Why the log accepts nothing more (`WAL_SYNC_FAILED`), if so: ask before you begin. */
  get failure(): KvsError | undefined {
    return this.#commit.failure;
  }

  /** Bytes appended and not durable. See {@link Wal.room}. */
  get bufferedBytes(): number {
    return this.#buffer.bufferedBytes;
  }

  /**
   * Appends a record. It is durable once `durableLsn` has reached the LSN returned; nothing is
   * written before `sync` is called, or a group is full.
   *
   * @param kind 1 to 255, the caller's.
   * @param payload Copied before this returns.
   * @param length How many bytes of `payload`, from its start; default all. 0 to `maxRecordBytes`.
   * @returns The position just past the record.
   * @throws {KvsError} `WAL_RECORD_TOO_LARGE`, `WAL_CLOSED`, `WAL_POSITIONS_USED_UP`,
   *   `WAL_SYNC_FAILED` if the log failed before: nothing was appended.
   *
   * Cost: one copy and a checksum, some 0.3 µs for 150 bytes; allocates nothing for most records.
   */
  append(kind: number, payload: Uint8Array, length?: number): Lsn {
    requireInteger("kind", kind, 1, 255);
    requireBytes("payload", payload);
    length ??= payload.length;
    requireInteger("length", length, 0, payload.length);
    if (length > this.#maxRecordBytes) throw recordTooLarge(length, this.#maxRecordBytes);
    const lsn = this.#buffer.append(kind, payload, 0, length);
    if (this.#buffer.hasSealed) this.#commit.poke();
    return lsn;
  }

  /**
   * As `append` of `head` and `body` as one payload, for long records. One of more than 4 MiB gets its LSN at once,
   * and is copied over several turns of the event loop before it is written, unless the log compresses.
   *
   * @param head Copied before this returns.
   * @param body Must stay unchanged until the record is durable or cut off.
   * @throws {KvsError} as `append`.
   */
  appendLent(kind: number, head: Uint8Array, body: Uint8Array): Lsn {
    requireInteger("kind", kind, 1, 255);
    requireBytes("head", head);
    requireBytes("body", body);
    const length = head.length + body.length;
    if (length > this.#maxRecordBytes) throw recordTooLarge(length, this.#maxRecordBytes);
    const lsn = this.#buffer.lend(kind, head, body);
    this.#commit.poke();
    return lsn;
  }

  /**
   * Appends several records that were encoded into one buffer: all of them, or none. As with single
   * ones, a crash may leave any number of them, from the first on.
   *
   * @returns The LSN of the last one; `endLsn` if there is none.
   * @throws {KvsError} as `append`: nothing was appended.
   *
   * Cost: as `append` for each; no object is made for records of up to 48 bytes, a view for others.
   */
  appendBatch(batch: RecordBatch): Lsn {
    const { count, bytes, ends, kinds, starts, lsns } = batch;
    const total = checkBatch(batch, this.#maxRecordBytes);
    const buffer = this.#buffer;
    buffer.assertAccepts(count, total);
    let from = 0;
    for (let at = 0; at < count; at++) {
      const to = ends[at]!;
      const lsn = buffer.append(kinds[at]!, bytes, from, to - from);
      if (starts !== undefined) starts[at] = buffer.lastStart;
      if (lsns !== undefined) lsns[at] = lsn;
      from = to;
    }
    if (buffer.hasSealed) this.#commit.poke();
    return buffer.lsn;
  }

  /**
   * Waits until everything up to `lsn` is durable.
   *
   * @param lsn At most `endLsn`, the default.
   * @throws {KvsError} `WAL_DISK_FULL` (retryable, outcome unknown): there is no space for the next
   *   segment. The records stay buffered: another `sync` tries again, `truncateAfter` discards
   *   them. `WAL_SYNC_FAILED` (outcome unknown): the log is unusable from now on.
   *   `WAL_DISCARDED`: the record was cut off meanwhile. `WAL_CLOSED`.
   */
  sync(lsn: number = this.endLsn): Promise<void> {
    requireAtMost("lsn", lsn, this.endLsn);
    if (lsn > this.durableLsn && this.#closing !== undefined) return Promise.reject(closed());
    return this.#commit.sync(lsn);
  }

  /**
   * Says, after each record, that `sync` will be called at the end of this turn. If computing a turn's
   * records takes longer than the disk does, what is buffered is written as soon as it is half of a
   * turn's. Call `turnOver` at the end. Cost: two comparisons mostly.
   *
   * @param mayBlock As for `File.writeDurableAt`.
   */
  willSync(mayBlock: boolean = false): void {
    this.#commit.willSync(mayBlock);
  }

  /** Says that the turn is over: what somebody waits for is written now, not when others had their turn. */
  turnOver(mayBlock: boolean = false): void {
    this.#commit.turnOver(mayBlock);
  }

  /** @deprecated Call `willSync`, and at the end of the turn `turnOver`. */
  syncEarly(isTurnOver: boolean = false, mayBlock: boolean = false): void {
    if (isTurnOver) this.turnOver(mayBlock);
    else this.willSync(mayBlock);
  }

  /**
   * Calls `listener` once for each group that became durable, with the new `durableLsn`, before the
   * promises of `sync` resolve. It must not throw.
   */
  onDurable(listener: (lsn: Lsn) => void): void {
    requireFunction("listener", listener);
    this.#commit.onDurable(listener);
  }

  /**
   * Back-pressure: `undefined` while less than `BUFFERED_BYTES_MAX` is buffered; else a promise
   * that resolves when that is so again. It starts writing, and rejects as `sync` does.
   */
  room(): Promise<void> | undefined {
    return this.#commit.room();
  }

  /**
   * Makes sure that records of `bytes` in all can be written without a new segment: ask before you
   * begin what cannot be undone, and a full disk is no surprise later. Count `recordOverheadBytes`
   * for every record but the first.
   *
   * Unless it is urgent, `WalOptions.reserveBytes` more must be there and stay: so urgent records
   * have room when others are refused, and others are let in again only when the reserve is full.
   * A caller that appends without asking may use it up.
   *
   * @returns `undefined` if that is so already.
   * @throws {KvsError} `WAL_DISK_FULL` (retryable, outcome none): ask again whenever you like;
   *   `WAL_SYNC_FAILED`; `WAL_CLOSED`.
   *
   * Cost: nothing mostly; zero-fills a segment where one is missing. After a full disk, a question to
   * the file system, and zeros only if that has room for them.
   */
  ensureSpace(bytes: number, request: SpaceRequest = {}): Promise<void> | undefined {
    assert(bytes >= 0, "space is asked for in bytes");
    if (this.#closing !== undefined) return Promise.reject(closed());
    return this.#deps.space.ensure(bytes, request);
  }

  /**
   * What `ensureSpace` would have to ask the file system for: bytes of new segments, 0 if all are there. This lets a
   * caller check that records will fit before it commits to writing them. Cost: a few comparisons.
   */
  missingBytes(bytes: number, request: SpaceRequest = {}): number {
    return this.#deps.space.missing(bytes, request);
  }

  /** Bytes that a record takes besides its payload, where it is in one piece. */
  get recordOverheadBytes(): number {
    return FRAGMENT_HEADER_BYTES + this.#deps.space.sealBytes;
  }

  /** Where a record of `length` bytes behind `lsn` ends, uncompressed: to scan on behind damage. */
  endOfNext(lsn: number, length: number): Lsn {
    const { sealBytes } = this.#deps.space;
    return toLsn(this.#segments.geometry.recordEnd(lsn, length, sealBytes));
  }

  /**
   * Reads records in order.
   *
   * @param from The start or the end of a record, as `start`, `lsn` or `lastStart` told it; or `headPosition`. Default:
   *   the first whole record of the log.
   * @param chunkBytes What is read from the disk at once. Default: 1 MiB.
   * @returns A reader that ends where the durable log ends at the time.
   */
  scan(from?: number, chunkBytes?: number): WalReader {
    this.#assertOpen();
    const head = this.#segments.headBase + SEGMENT_HEADER_BYTES;
    if (from !== undefined) requireInteger("from", from, 0, this.endLsn);
    return new WalReader({
      source: this.#segments,
      from: from ?? head,
      mayBeginInside: from === undefined || from === head || from === this.headPosition,
      limit: () => this.durableLsn,
      opener: this.#deps.opener,
      ...(chunkBytes === undefined ? {} : { chunkBytes }),
    });
  }

  /**
   * Reads the record that begins at `start`, durable or not.
   *
   * @param start As `lastStart` told it after its `append`, or `start` of a record that was read.
   * @throws {KvsError} `WAL_TRUNCATED` if it was dropped; `WAL_DAMAGED`; `WAL_KEY_UNKNOWN`,
   *   `WAL_NOT_AUTHENTIC`; errors of the disk.
   */
  async read(start: number): Promise<WalRecord> {
    this.#assertOpen();
    requireInteger("start", start, 0, this.endLsn - 1);
    return this.#deps.lookup.read(start);
  }

  /**
   * Reads several records: those that stand close together cost few reads of the disk, not one each.
   * @param starts As for `read`; best in ascending order.
   * @throws {KvsError} as `read`.
   */
  async readAll(starts: readonly number[]): Promise<WalRecord[]> {
    this.#assertOpen();
    return this.#deps.lookup.readAll(starts);
  }

  /**
   * Drops the segments that hold nothing but records before `position`; recycles some of them.
   * Durable when this returns. `headPosition` tells what is left.
   *
   * What somebody retains stays (`retain`).
   * @param position At most `durableLsn`, the default: where reading will begin from now on.
   * @param spareSegments How many are kept for reuse this time. Default: as in `WalOptions`.
   * @throws {KvsError} `WAL_DISK_FULL` (retryable): some are left, drop them later.
   *   `WAL_SYNC_FAILED`: the log is unusable from now on.
   */
  async truncateBefore(position: number = this.durableLsn, spareSegments?: number): Promise<void> {
    this.#assertOpen();
    requireAtMost("position", position, this.durableLsn);
    void this.#deps.archiver?.start(); // what it takes later is dropped then
    const restarting = this.#deps.growth.restart();
    await this.#deps.truncation.dropBefore(position, spareSegments);
    await restarting;
  }

  /**
   * Gives spare segments back, but for the reserve and room for `keptBytes`. What `ensureSpace` granted counts no more: call
   * it while nobody is about to append. @throws {KvsError} as `truncateBefore`.
   */
  dropSpares(keptBytes: number = 0): Promise<void> {
    this.#assertOpen();
    return this.#deps.space.dropSpares(keptBytes);
  }

  /**
   * Says which length of segments suits the owner's data: the longest that is at most `bytes`. The log grows to it at its
   * next truncation, and `shortenSegments` returns to it. Has an effect only with `WalOptions.smallestSegmentBytes`.
   */
  preferSegments(bytes: number): void {
    this.#deps.growth.prefer(bytes);
  }

  /** Whether the log is written to a longer segment than is preferred, and nobody holds that length. */
  get canShortenSegments(): boolean {
    return this.#deps.growth.canShorten;
  }

  /**
   * Goes on in segments of the preferred length, so that a truncation can drop the long ones. Others may append meanwhile.
   *
   * @param pad Appends a record of about so many bytes that means nothing, and returns true; or gives up.
   * @throws {KvsError} as `sync` and `truncateBefore`.
   *
   * Cost: writes the rest of the current segment.
   */
  async shortenSegments(pad: (bytes: number) => boolean): Promise<void> {
    this.#assertOpen();
    const { growth, space } = this.#deps;
    if (!growth.canShorten) return;
    const end = await growth.planShorter().catch(this.#rethrow);
    // On a full disk the padding would otherwise use up the last room, without which no log can be dropped.
    await space.ensureTo(end + PADDING_BYTES_MIN);
    while (this.endLsn <= end && growth.canShorten) {
      const bytes = Math.min(PADDING_BYTES_MAX, Math.max(PADDING_BYTES_MIN, end - this.endLsn));
      if (!pad(bytes)) return;
      await this.sync();
    }
  }

  /**
   * Gives all new segments the length of the one that is being written, until the returned function is called. Spare
   * segments of another length are removed.
   *
   * @throws {KvsError} as `truncateBefore`.
   */
  holdSegmentLength(): Promise<() => void> {
    this.#assertOpen();
    return this.#deps.growth.hold().catch(this.#rethrow);
  }

  /** From this position to the end of the log, all segments have one length. At least `headPosition`. */
  get sameLengthFrom(): number {
    return Math.max(this.headPosition, this.#segments.geometry.stepBefore(this.endLsn - 1));
  }

  /** Where the segment that holds the byte at `position` ends. */
  segmentEndOf(position: number): number {
    return this.#segments.geometry.endOf(position);
  }

  /** The file of the segment that begins at `base`: it can be copied while it is claimed. */
  pathOf(base: number): string {
    return this.#segments.pathOf(base);
  }

  /**
   * Claims the records from a position on, by a name: `truncateBefore` drops nothing that somebody
   * claims. For users who share a log, each with a place of its own up to which it needs nothing more.
   * Claims are not stored: make them anew after an open, before anyone truncates.
   *
   * @param name No other claim has it.
   * @param position Default: all that there is.
   * @throws {KvsError} `WAL_TRUNCATED` if the log begins after it.
   */
  retain(name: string, position: number = this.headPosition): WalRetention {
    this.#assertOpen();
    return this.#deps.retentions.add(name, position, this.headPosition);
  }

  /**
   * Segments before this position have been archived; `headPosition` if there is no archive. A
   * segment is never dropped before.
   */
  get archivedTo(): number {
    return this.#deps.archiver?.archivedTo ?? this.headPosition;
  }

  /**
   * `truncateBefore` drops nothing from here on, whatever it is told: somebody retains it, or the archive
   * has not taken it. `Infinity` if nothing is held.
   */
  get heldFrom(): number {
    return this.#deps.truncation.limit;
  }

  /**
   * Hands every full segment to the archive and waits until it has taken them.
   *
   * @throws What the archive threw last.
   */
  async archiveFull(): Promise<void> {
    this.#assertOpen();
    const { archiver } = this.#deps;
    await archiver?.settled(); // an attempt that failed a moment ago is not this one
    await archiver?.start();
    if (archiver?.error !== undefined) throw archiver.error;
  }

  /**
   * Cuts off every record after `position`. When this returns they are gone for good; after a crash
   * before that, either all of them are or none. `endLsn` and `durableLsn` go back.
   *
   * Nobody may append meanwhile, nor read what is cut.
   * @param position The LSN of the last record to stay, at least `headPosition`; a block ends there.
   * @throws {KvsError} `WAL_DISK_FULL` (retryable, outcome none); `WAL_SYNC_FAILED` (outcome
   *   unknown): the log is unusable from now on; `DISK_IO` if it could not be read: nothing changed.
   */
  async truncateAfter(position: number): Promise<void> {
    this.#assertOpen();
    requireInteger("position", position, this.headPosition + 1, this.endLsn);
    const { archiver, truncation, lookup } = this.#deps;
    const note = (): void => truncation.cutAfter(position);
    const cut = (): Promise<void> => cutTail(this.#deps, toLsn(position)).then(note);
    await (archiver?.paused(cut) ?? cut()).finally(() => lookup.forget());
  }

  /**
   * Numbers of the keys that some record of the log is sealed with, from `headPosition` on: all
   * others may be destroyed, but for `WalOptions.keys.currentId`. Truncate first.
   *
   * @throws {KvsError} `WAL_DAMAGED`, errors of the disk: nobody knows what else is in use.
   *
   * Cost: the first call reads what the log held when it was opened; later ones read nothing.
   */
  keysInUse(): Promise<ReadonlySet<number>> {
    this.#assertOpen();
    return this.#deps.keyUsage.inUse();
  }

  stats(): WalStats {
    return collectWalStats(this.#deps);
  }

  /**
   * Makes everything durable and closes the files. A second call waits for the first.
   *
   * @throws {KvsError} as `sync`; the files are closed all the same.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const hasFailed = this.#commit.failure !== undefined;
    if (!hasFailed) this.#buffer.refuse(closed);
    try {
      if (!hasFailed) await this.#commit.sync(this.endLsn);
    } finally {
      await this.#deps.archiver?.close();
      this.#deps.truncation.close();
      await this.#commit.settled();
      await this.#segments.close();
    }
  }

  readonly #rethrow = (error: unknown): never => {
    throw failureOf(this.#commit, error);
  };

  #assertOpen(): void {
    if (this.#closing !== undefined) throw closed();
  }
}

/** For a bound that need not be a record's position: a computed one may be negative, or have a fraction. */
function requireAtMost(name: string, position: number, max: number): void {
  if (typeof position === "number" && position <= max) return;
  throw badArgument(name, `a number up to ${max}`, position);
}

/** A record of padding: other records wait behind one of them at most. */
const PADDING_BYTES_MAX: number = 512 << 10;
const PADDING_BYTES_MIN = 128;

/** Small groups, for runs that want rare timing to be common. */
const SMALL_GROUP_BYTES = 512;

/** What an open log consists of. */
export interface WalDependencies {
  readonly environment: Environment;
  readonly options: ResolvedWalOptions;
  readonly segments: SegmentSet;
  readonly buffer: AppendBuffer;
  readonly commit: GroupCommit;
  readonly opener: RecordOpener;
  readonly lookup: RecordLookup;
  readonly keyUsage: KeyUsage;
  readonly space: LogSpace;
  readonly growth: SegmentGrowth;
  readonly retentions: Retentions;
  readonly archiver: Archiver | undefined;
  readonly truncation: HeadTruncation;
}

/** Opens the files and puts the parts of the log together. @throws {KvsError} as `Wal.open`. */
async function openParts(
  environment: Environment,
  options: ResolvedWalOptions,
): Promise<WalDependencies> {
  const log = await openLog(environment, options);
  const { segments, tail } = log;
  try {
    const keyUsage: KeyUsage = new KeyUsage(segments, () => Math.min(tail.lsn, commit.durableLsn));
    const buffer = newBuffer({ environment, options, keyUsage }, log);
    const commit: GroupCommit = new GroupCommit(environment, segments, buffer);
    const base = { environment, options, segments, buffer, commit, keyUsage };
    const endLsn = (): number => buffer.lsn;
    const { smallestSegmentBytes: smallestBytes, segmentBytes: largestBytes } = options;
    const growth = new SegmentGrowth({ segments, endLsn, smallestBytes, largestBytes });
    const space = new LogSpace({
      ...base,
      reserveBytes: options.reserveBytes,
      smallestReserveBytes: options.smallestReserveBytes,
      sealBytes: options.keys === undefined ? 0 : SEAL_BYTES,
      endLsn,
    });
    await space.refill();
    const opener = newOpener(base);
    const lookup = new RecordLookup({ ...base, opener });
    return { ...base, opener, lookup, space, growth, ...newTruncation(base) };
  } catch (error) {
    await segments.close();
    throw error;
  }
}

type BaseDependencies = Pick<WalDependencies, "environment" | "options" | "segments" | "commit">;

function newOpener({ environment, options, segments }: BaseDependencies): RecordOpener {
  return new RecordOpener({
    source: segments,
    compressors: environment.compressors,
    keys: options.keys,
    sealedFrom: options.sealedFrom,
    maxRecordBytes: options.maxRecordBytes,
  });
}

function newTruncation(
  base: BaseDependencies,
): Pick<WalDependencies, "archiver" | "retentions" | "truncation"> {
  const { environment, options, segments, commit } = base;
  const { archive, spareSegments } = options;
  const retentions = new Retentions();
  const durableLsn = (): number => commit.durableLsn;
  const onTaken = (): Promise<void> => truncation.resume();
  const archiver: Archiver | undefined =
    archive && new Archiver({ environment, segments, archive, durableLsn, onTaken });
  const truncation: HeadTruncation = new HeadTruncation({
    ...base,
    retentions,
    archiver,
    spareSegments,
  });
  if (archiver !== undefined) {
    const start = (): void => void archiver.start();
    commit.onDurable(start);
    start();
  }
  return { archiver, retentions, truncation };
}

function newBuffer(
  setting: Pick<WalDependencies, "environment" | "options" | "keyUsage">,
  { segments, tail }: OpenLog,
): AppendBuffer {
  const { environment, options, keyUsage } = setting;
  const { keys, compression } = options;
  const { geometry, identity } = segments;
  const isSmall = environment.hooks.buggify("wal.small-groups");
  return new AppendBuffer({
    geometry,
    identity,
    lsn: tail.lsn,
    epoch: tail.epoch + 1,
    groupBytesMax: isSmall ? SMALL_GROUP_BYTES : GROUP_BYTES_MAX,
    sealer: keys && new FragmentSealer(keys, environment.random, identity),
    blockBytes: options.sealBlockBytes,
    compressor:
      compression &&
      new RecordCompressor(environment.compressors, compression.compressor, compression.fromBytes),
    onKeyUsed: (base, keyId) => keyUsage.note(base, keyId),
  });
}

/** What a log is doing. Counters begin when it is opened. */
export interface WalStats {
  /** The length of the segment that is being written. */
  readonly segmentBytes: number;
  /** The length of all segment files together. */
  readonly fileBytes: number;
  /** Segment files, spare ones included. */
  readonly segmentCount: number;
  /** Position of the oldest segment's first byte. */
  readonly headPosition: number;
  readonly endLsn: Lsn;
  readonly durableLsn: Lsn;
  readonly epoch: number;
  readonly bufferedBytes: number;
  /** Bytes that can be appended before another segment is needed, reserve included. */
  readonly preparedBytes: number;
  readonly recordCount: number;
  /** Groups written: durable writes, but for groups that span segments. */
  readonly groupCount: number;
  /** The time that the disk took for those groups. */
  readonly writingMs: number;
  readonly writtenBytes: number;
  /** Segments before this position have been handed to the archive; the head where there is none. */
  readonly archivedTo: number;
  /** Why the archive did not take the last segment that was handed to it; `undefined` if it did. */
  readonly archiveError: unknown;
}

/** The figures of an open log. */
function collectWalStats(deps: WalDependencies): WalStats {
  const { segments, buffer, commit, space, archiver } = deps;
  return {
    segmentBytes: deps.growth.currentBytes,
    fileBytes: segments.preparedEnd - segments.headBase,
    segmentCount: segments.count,
    headPosition: segments.headBase,
    endLsn: buffer.lsn,
    durableLsn: commit.durableLsn,
    epoch: buffer.epoch,
    bufferedBytes: buffer.bufferedBytes,
    preparedBytes: space.preparedBytes,
    recordCount: buffer.recordCount,
    groupCount: commit.groupCount,
    writingMs: commit.writingMs,
    writtenBytes: commit.writtenBytes,
    archivedTo: archiver?.archivedTo ?? segments.headBase,
    archiveError: archiver?.error,
  };
}
