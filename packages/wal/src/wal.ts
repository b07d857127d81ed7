import {
  type Environment,
  type KvsError,
  aBoolean,
  badArgument,
  isKvsError,
  numberFrom,
  requireArray,
  requireBytes,
  requireFunction,
  requireInteger,
} from "@kvs/env/internal";
import { AppendBuffer, GROUP_BYTES_MAX, type RecordBatch, checkBatch } from "./append-buffer.ts";
import { Archiver } from "./archiver.ts";
import { type DurableRecord, DurableRecords, type RecordsOptions } from "./durable-records.ts";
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
import { RecordWriter, type WriteOptions } from "./record-writer.ts";
import { SEGMENT_HEADER_BYTES } from "./segment-format.ts";
import { SegmentGrowth } from "./segment-growth.ts";
import { type SegmentSet } from "./segment-set.ts";
import {
  anEnvironment,
  recordsOptions,
  requireAtMost,
  requireSpaceRequest,
  writeOptions,
} from "./wal-arguments.ts";
import { busy, closed, recordTooLarge, wrongKeys } from "./wal-error.ts";
import {
  RECORD_BYTES_MAX,
  type ResolvedWalOptions,
  type WalOptions,
  resolveWalOptions,
} from "./wal-options.ts";
import { WalReader, type WalRecord } from "./wal-reader.ts";
import { type WalStats, collectWalStats } from "./wal-stats.ts";

/**
 * An append-only log of records, which become durable in order.
 *
 * Most programs need only `write`, `records`, `first`, `last`, `read`, `truncateBefore` and
 * `close`. Members that are marked as internal exist for the other layers of KVS. They stay
 * available.
 *
 * 1. Records become durable in the order of their positions (LSNs). After a crash, the log holds
 *    every acknowledged record, possibly followed by later ones, in order.
 * 2. `append` copies a record synchronously, and `sync` waits for the disk. All records that were
 *    appended in the meantime share one durable write (group commit).
 * 3. Opening the log cuts off a torn tail. Damage to bytes that are known to have been durable is
 *    never cut off, and throws `WAL_DAMAGED`.
 * 4. After `WAL_SYNC_FAILED`, the log accepts nothing more. Restart the process and reopen the log.
 * 5. If the newest record is encrypted, the log takes writes only if its keys can decrypt that
 *    record. Otherwise no set of keys could read the whole log afterwards.
 *
 * The caller of `Wal.open` owns the log's directory. If a second process might open it too, hold a
 * lock with `Disk.lock`, or use `openWal`, which does that for you.
 *
 * The format is in docs/formats/wal.md, and tail-repair.ts lists what a crash can leave behind.
 */
export class Wal implements AsyncDisposable {
  readonly #deps: WalDependencies;
  readonly #segments: SegmentSet;
  readonly #buffer: AppendBuffer;
  readonly #commit: GroupCommit;
  readonly #writer: RecordWriter;
  readonly #readers: DurableRecords;
  readonly #maxRecordBytes: number;
  #closing: Promise<void> | undefined;
  /** Why the newest record cannot be decrypted. See invariant 5. */
  #keyError: KvsError | undefined;

  private constructor(deps: WalDependencies) {
    this.#deps = deps;
    this.#segments = deps.segments;
    this.#buffer = deps.buffer;
    this.#commit = deps.commit;
    this.#writer = new RecordWriter(deps);
    this.#readers = new DurableRecords(deps);
    this.#maxRecordBytes = deps.options.maxRecordBytes;
  }

  /**
   * Opens a log in the given environment, or creates an empty one. All records that it finds are
   * durable when the call resolves. Unlike `openWal`, it does not lock the directory.
   *
   * It reads the last segment, from `knownRecord` on, and the spare segments. For a new log, it
   * fills the first segment with zeros.
   *
   * @throws {KvsError} `WAL_DAMAGED` if durable bytes have changed, if files are missing, or if the
   *   log does not contain `readFrom`; `WAL_UNSUPPORTED` if a newer version wrote the log; disk
   *   errors.
   */
  static async open(environment: Environment, options: WalOptions): Promise<Wal> {
    anEnvironment("environment", environment);
    const resolved = resolveWalOptions(options);
    const log = await openLog(environment, resolved);
    const wal = new Wal(await openParts(environment, resolved, log));
    try {
      if (log.tail.isSealed) wal.#keyError = await findKeyError(wal.#deps);
    } catch (error) {
      await wal.close();
      throw error;
    }
    wal.#acceptWrites();
    return wal;
  }

  #acceptWrites(): void {
    const keyError = this.#keyError;
    if (keyError === undefined) this.#buffer.accept();
    else this.#buffer.refuse(() => wrongKeys(keyError));
  }

  /**
   * Writes a record, and resolves once the record is durable. Records are stored in the order of
   * the calls, and concurrent calls share one write to the disk. A caller that awaits its writes
   * cannot get ahead of the disk, so it needs no other back-pressure.
   *
   * @param payload Copied during the call, so you may reuse the buffer at once.
   * @returns The record's position, which `read` and `records` accept.
   * @throws {KvsError} `WAL_DISK_FULL` (retryable), `WAL_RECORD_TOO_LARGE`, `WAL_SYNC_FAILED`,
   *   `WAL_CLOSED`; `WAL_BUSY` or `WAL_DISCARDED` because of `truncateAfter`; `WAL_KEY_UNKNOWN` or
   *   `WAL_NOT_AUTHENTIC` if the keys cannot decrypt the newest record. If the error's `outcome` is
   *   `"none"`, the record was not written. If it is `"unknown"`, the record may still appear.
   *
   * @example
   * ```ts
   * const position = await wal.write(Buffer.from("ordered"));
   * ```
   */
  write(payload: Uint8Array, options?: WriteOptions): Promise<number> {
    // An async function would cost a second promise for each record.
    try {
      requireBytes("payload", payload);
      writeOptions("options", options);
      const { length } = payload;
      if (length > this.#maxRecordBytes) throw recordTooLarge(length, this.#maxRecordBytes);
      this.#assertOpen();
      return this.#writer.write(options?.kind ?? 1, payload);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Iterates over the durable records in order. Without `follow`, the iteration ends where the log
   * ended at this call. With `follow`, it waits for new records, and ends when the log is closed.
   *
   * The iterator reads from the disk as you advance it, so a slow reader uses no extra memory and
   * does not delay writers. It never skips a record. Its `return()` also ends a waiting `next()`.
   *
   * @throws {KvsError} While iterating: `BAD_ARGUMENT` if no record begins or ends at `from`;
   *   `WAL_TRUNCATED` if `truncateBefore` has removed the next record; `WAL_DISCARDED` if
   *   `truncateAfter` has removed a record before the reader's position; `WAL_CLOSED`, unless
   *   `follow` is set; `WAL_SYNC_FAILED`; and the errors of `read`.
   *
   * @example
   * ```ts
   * for await (const record of wal.records({ from: saved, follow: true })) {
   *   await handle(record.payload);
   *   saved = record.next;
   * }
   * ```
   */
  records(options: RecordsOptions = {}): AsyncGenerator<DurableRecord, void> {
    recordsOptions("options", options);
    requireInteger("from", options.from ?? 0, 0, this.endLsn);
    this.#assertOpen();
    return this.#readers.records(options);
  }

  /**
   * Returns the oldest record, or `undefined` if the log has no durable record.
   *
   * @throws {KvsError} The errors of `read`.
   */
  async first(): Promise<DurableRecord | undefined> {
    this.#assertOpen();
    return this.#readers.first();
  }

  /**
   * Returns the newest durable record, or `undefined` if there is none. It does not scan the log.
   *
   * @throws {KvsError} The errors of `read`.
   */
  async last(): Promise<DurableRecord | undefined> {
    this.#assertOpen();
    return this.#readers.last();
  }

  /** The position where the newest record ends, whether or not that record is durable. */
  get endLsn(): Lsn {
    return this.#buffer.lsn;
  }

  /** The position up to which all records are durable. */
  get durableLsn(): Lsn {
    return this.#commit.durableLsn;
  }

  /** The position of the newest record, durable or not. Equals `endLsn` if there is no record. */
  get lastStart(): Lsn {
    return this.#buffer.lastStart;
  }

  /** The position where the oldest segment begins. Earlier records have been removed. */
  get headPosition(): number {
    return this.#segments.headBase;
  }

  /** The `WAL_SYNC_FAILED` error after which the log accepts nothing more, or `undefined`. */
  get failure(): KvsError | undefined {
    return this.#commit.failure;
  }

  /** The number of appended bytes that are not durable yet. See {@link Wal.room}. */
  get bufferedBytes(): number {
    return this.#buffer.bufferedBytes;
  }

  /**
   * Adds a record to the log's buffer without waiting. The record is durable only after `sync`,
   * when `durableLsn` has reached the returned number. Use `write` unless you batch records
   * yourself.
   *
   * It costs one copy and a checksum, about 0.3 µs for 150 bytes, and allocates nothing for most
   * records.
   *
   * @param kind A number of your choice, from 1 to 255.
   * @param payload Copied during the call.
   * @param length How many bytes to take from the start of `payload`, from 0 to `maxRecordBytes`.
   *   Default: all.
   * @returns The end of the record, for `sync`. To `read` the record, use `lastStart` instead.
   * @throws {KvsError} `WAL_RECORD_TOO_LARGE`, `WAL_CLOSED`, `WAL_BUSY`, `WAL_POSITIONS_USED_UP`,
   *   or `WAL_SYNC_FAILED` if the log failed earlier. In each case, nothing is appended.
   *
   * @example
   * ```ts
   * for (const payload of payloads) {
   *   wal.append(1, payload);
   *   await wal.room();
   * }
   * await wal.sync();
   * ```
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
   * Internal. Appends `head` and `body` as one payload, like `append`, and is meant for long
   * records. A record of more than 4 MiB gets its LSN at once, but is copied over several turns of
   * the event loop before it is written, unless the log uses compression.
   *
   * @param head Copied during the call.
   * @param body Must stay unchanged until the record is durable or truncated.
   * @throws {KvsError} The errors of `append`.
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
   * Appends several records from one buffer: either all of them, or none. As with separate appends,
   * a crash may preserve only the first few.
   *
   * Each record costs the same as with `append`. A record of up to 48 bytes allocates nothing, and
   * a longer one allocates a view.
   *
   * @returns The LSN of the last record, or `endLsn` if the batch is empty.
   * @throws {KvsError} The errors of `append`, in which case nothing is appended.
   */
  appendBatch(batch: RecordBatch): Lsn {
    const total = checkBatch(batch, this.#maxRecordBytes);
    const { count, bytes, ends, kinds, starts, lsns } = batch;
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
   * Waits until every record up to `lsn` is durable.
   *
   * @param lsn A position up to `endLsn`, which is the default.
   * @throws {KvsError} `WAL_DISK_FULL` (retryable, outcome unknown) if there is no space for the
   *   next segment. The records then stay buffered, until another `sync` stores them or
   *   `truncateAfter` discards them. `WAL_SYNC_FAILED` (outcome unknown), after which the log is
   *   unusable; `WAL_DISCARDED` if the record was truncated in the meantime; `WAL_CLOSED`.
   */
  sync(lsn: number = this.endLsn): Promise<void> {
    requireAtMost("lsn", lsn, this.endLsn);
    if (lsn > this.durableLsn && this.#closing !== undefined) return Promise.reject(closed());
    return this.#commit.sync(lsn);
  }

  /**
   * Internal. Announces that `sync` will be called at the end of this turn of the event loop. Call
   * it after each record, and call `turnOver` at the end of the turn. If producing a turn's records
   * takes longer than writing them, the write starts as soon as half of them are buffered. The call
   * usually costs two comparisons.
   *
   * @param mayBlock Whether the write may block the event loop; see `File.writeDurableAt`.
   */
  willSync(mayBlock: boolean = false): void {
    aBoolean("mayBlock", mayBlock);
    this.#commit.willSync(mayBlock);
  }

  /**
   * Internal. Announces that the caller has finished its work for this turn of the event loop.
   * Records that a caller is waiting for are written now, instead of after other pending callbacks
   * have run.
   */
  turnOver(mayBlock: boolean = false): void {
    aBoolean("mayBlock", mayBlock);
    this.#commit.turnOver(mayBlock);
  }

  /**
   * Registers a listener that receives the new `durableLsn` after each group commit, before the
   * promises from `sync` resolve. The listener must not throw.
   */
  onDurable(listener: (lsn: Lsn) => void): void {
    requireFunction("listener", listener);
    this.#commit.onDurable(listener);
  }

  /**
   * Applies back-pressure to `append`. It returns `undefined` while less than 16 MiB is buffered.
   * Otherwise it starts writing, and returns a promise that resolves once the buffer is below that
   * limit. The promise rejects with the errors of `sync`.
   */
  room(): Promise<void> | undefined {
    return this.#commit.room();
  }

  /**
   * Ensures that records totalling `bytes` can be written without a new segment. Call it before
   * work that cannot be undone, so that a full disk cannot interrupt that work. Add
   * `recordOverheadBytes` for every record but the first.
   *
   * Unless the request is urgent, `WalOptions.reserveBytes` must remain free as well. Urgent
   * records therefore still fit when others are refused, and others are accepted again only once
   * the reserve is restored. A caller that appends without this call may use up the reserve.
   *
   * The call usually costs nothing. It fills a new segment with zeros if one is needed. After a
   * full disk, it first checks that the file system has room for that segment.
   *
   * @returns `undefined` if the space is already available.
   * @throws {KvsError} `WAL_DISK_FULL` (outcome none), which you can retry at any time;
   *   `WAL_SYNC_FAILED`, `WAL_CLOSED`.
   */
  ensureSpace(bytes: number, request: SpaceRequest = {}): Promise<void> | undefined {
    requireSpaceRequest(bytes, request);
    if (this.#closing !== undefined) return Promise.reject(closed());
    return this.#deps.space.ensure(bytes, request);
  }

  /**
   * Internal. Returns how many bytes of new segments `ensureSpace` would have to allocate, or 0 if
   * it needs none. This lets a caller check that records will fit before it commits to writing
   * them. The call costs a few comparisons.
   */
  missingBytes(bytes: number, request: SpaceRequest = {}): number {
    requireSpaceRequest(bytes, request);
    return this.#deps.space.missing(bytes, request);
  }

  /**
   * The number of bytes that a record needs in addition to its payload, if it is not split into
   * fragments.
   */
  get recordOverheadBytes(): number {
    return FRAGMENT_HEADER_BYTES + this.#deps.space.sealBytes;
  }

  /**
   * Internal. Returns where an uncompressed record of `length` bytes that follows `lsn` would end.
   * Used to resume a scan after a damaged record.
   */
  endOfNext(lsn: number, length: number): Lsn {
    requireInteger("lsn", lsn, 0);
    requireInteger("length", length, 0, RECORD_BYTES_MAX);
    const { sealBytes } = this.#deps.space;
    return toLsn(this.#segments.geometry.recordEnd(lsn, length, sealBytes));
  }

  /**
   * Reads the durable records in batches, without copying them. Each payload is valid only until
   * the next batch is read. Use `records` unless the copy is too slow for you.
   *
   * @param from The start or the end of a record, as in `start`, `lsn` or `lastStart`, or
   *   `headPosition`. Default: the first whole record of the log.
   * @param chunkBytes How much to read from the disk at once. Default: 1 MiB.
   * @returns A reader that ends when it reaches the end of the durable log.
   */
  scan(from?: number, chunkBytes?: number): WalReader {
    this.#assertOpen();
    const head = this.#segments.headBase + SEGMENT_HEADER_BYTES;
    if (from !== undefined) requireInteger("from", from, 0, this.endLsn);
    if (chunkBytes !== undefined) numberFrom(0)("chunkBytes", chunkBytes);
    const isFromHead = from === undefined || from === head || from === this.headPosition;
    // The caller has vouched for `knownRecord`. If no record begins there, the log is at fault.
    const isTrusted = isFromHead || from === this.#deps.options.knownRecord;
    return new WalReader({
      source: this.#segments,
      from: isFromHead ? head : from,
      mayBeginInside: isFromHead,
      limit: () => this.durableLsn,
      opener: this.#deps.opener,
      checkFrom: isTrusted ? undefined : () => this.#deps.lookup.checkPosition("from", from),
      ...(chunkBytes === undefined ? {} : { chunkBytes: Math.ceil(chunkBytes) }),
    });
  }

  /**
   * Reads the record at a position, whether or not the record is durable yet. The payload is a copy.
   *
   * @param start A position from `write`, `lastStart` or a record. If you pass the end of a record,
   *   which is what `append` returns, the call reads the following record.
   * @throws {KvsError} `BAD_ARGUMENT` if there is no record at this position; `WAL_TRUNCATED` if
   *   `truncateBefore` has removed it; `WAL_DAMAGED`; `WAL_KEY_UNKNOWN`,
   *   `WAL_NOT_AUTHENTIC`; errors of the disk.
   */
  async read(start: number): Promise<WalRecord> {
    this.#assertOpen();
    requireInteger("start", start, 0, this.endLsn - 1);
    return this.#deps.lookup.read(start);
  }

  /**
   * Reads the records at several positions. Records that are close together share disk reads.
   *
   * @param starts Positions that `read` accepts, ideally in ascending order.
   * @throws {KvsError} The errors of `read`.
   */
  async readAll(starts: readonly number[]): Promise<WalRecord[]> {
    this.#assertOpen();
    requireArray("starts", starts);
    for (const start of starts) requireInteger("each of starts", start, 0, this.endLsn - 1);
    return this.#deps.lookup.readAll(starts);
  }

  /**
   * Frees the disk space of the records before `position`. It removes only whole segment files, so
   * some earlier records may stay readable. It keeps the records that are claimed with `retain` or
   * not yet archived. The removal is durable when the call resolves.
   *
   * @param position Usually the `next` of the last record that you no longer need. At most
   *   `durableLsn`. A call without arguments uses `durableLsn`, but an explicit `undefined` is
   *   refused, because it usually stands for a position that was never saved.
   * @param spareSegments How many removed segments to keep for reuse. Default: as in `WalOptions`.
   * @throws {KvsError} `WAL_DISK_FULL` (retryable) if some segments could not be removed yet;
   *   `WAL_SYNC_FAILED`, after which the log is unusable.
   */
  async truncateBefore(
    ...args: [] | [position: number, spareSegments?: number | undefined]
  ): Promise<void> {
    this.#assertOpen();
    const [position, spareSegments] = args.length === 0 ? [this.durableLsn] : args;
    requireAtMost("position", position, this.durableLsn);
    if (spareSegments !== undefined) requireInteger("spareSegments", spareSegments, 0);
    void this.#deps.archiver?.start(); // what it takes later is dropped then
    const restarting = this.#deps.growth.restart();
    await this.#deps.truncation.dropBefore(position, spareSegments);
    await restarting;
  }

  /**
   * Internal. Removes spare segments, except those needed for the reserve and for `keptBytes` more.
   * This revokes the space that `ensureSpace` has granted, so call it only while no caller is about
   * to append.
   *
   * @throws {KvsError} The errors of `truncateBefore`.
   */
  dropSpares(keptBytes: number = 0): Promise<void> {
    this.#assertOpen();
    numberFrom(0)("keptBytes", keptBytes);
    return this.#deps.space.dropSpares(keptBytes);
  }

  /**
   * Internal. Sets the preferred segment size to the largest available size that is at most
   * `bytes`. The log grows to that size at its next truncation, and `shortenSegments` shrinks it
   * back to that size. It has no effect without `WalOptions.smallestSegmentBytes`.
   */
  preferSegments(bytes: number): void {
    numberFrom(0)("bytes", bytes);
    this.#deps.growth.prefer(bytes);
  }

  /**
   * Internal. Whether the current segment is larger than the preferred size, and no
   * `holdSegmentLength` is in effect.
   */
  get canShortenSegments(): boolean {
    return this.#deps.growth.canShorten;
  }

  /**
   * Internal. Switches to segments of the preferred size, so that a truncation can remove the
   * larger ones. It does so by padding the rest of the current segment. Other callers may append
   * meanwhile.
   *
   * @param pad Appends a filler record of about `bytes` bytes and returns true, or returns false to
   *   give up.
   * @throws {KvsError} The errors of `sync` and `truncateBefore`.
   */
  async shortenSegments(pad: (bytes: number) => boolean): Promise<void> {
    this.#assertOpen();
    requireFunction("pad", pad);
    const { growth } = this.#deps;
    if (!growth.canShorten) return;
    const end = await growth.planShorter().catch(this.#rethrow);
    await this.#padBeyond(end, pad, () => growth.canShorten);
  }

  /**
   * Internal. Continues the log in a newly created file, so that `truncateBefore` can get rid of
   * every byte that the present files hold. It removes the spare segments, whose unused parts hold
   * old records, and pads the current segment. None of the present files is recycled afterwards.
   *
   * @param pad As for `shortenSegments`.
   * @returns The position where the first new file begins.
   * @throws {KvsError} The errors of `sync` and `truncateBefore`.
   */
  async startFreshSegment(pad: (bytes: number) => boolean): Promise<number> {
    this.#assertOpen();
    requireFunction("pad", pad);
    const end = await this.#segments.retireFiles(() => this.endLsn).catch(this.#rethrow);
    await this.#padBeyond(end, pad, () => true);
    return end;
  }

  async #padBeyond(
    end: number,
    pad: (bytes: number) => boolean,
    isWanted: () => boolean,
  ): Promise<void> {
    // On a full disk the padding would otherwise use up the last room, without which no log can be dropped.
    await this.#deps.space.ensureTo(end + PADDING_BYTES_MIN);
    while (this.endLsn <= end && isWanted()) {
      const bytes = Math.min(PADDING_BYTES_MAX, Math.max(PADDING_BYTES_MIN, end - this.endLsn));
      const { endLsn } = this;
      const hasPadded = pad(bytes);
      aBoolean("the result of pad", hasPadded);
      if (!hasPadded) return;
      if (this.endLsn === endLsn) {
        throw badArgument("the result of pad", "false if it appended nothing", hasPadded);
      }
      await this.sync();
    }
  }

  /**
   * Internal. Makes all new segments the same length as the current segment, until the returned
   * function is called. Spare segments of another length are removed.
   *
   * @throws {KvsError} The errors of `truncateBefore`.
   */
  holdSegmentLength(): Promise<() => void> {
    this.#assertOpen();
    return this.#deps.growth.hold().catch(this.#rethrow);
  }

  /** Internal. The position from which all segments have the same size. At least `headPosition`. */
  get sameLengthFrom(): number {
    return Math.max(this.headPosition, this.#segments.geometry.stepBefore(this.endLsn - 1));
  }

  /** Internal. Returns the end position of the segment that contains `position`. */
  segmentEndOf(position: number): number {
    requireInteger("position", position, 0);
    return this.#segments.geometry.endOf(position);
  }

  /**
   * Internal. Returns the path of the segment that begins at `base`. The file can be copied while a
   * `retain` claim protects it.
   */
  pathOf(base: number): string {
    requireInteger("base", base, 0);
    if (this.#segments.has(base) && !this.#segments.geometry.isBase(base)) {
      throw badArgument("base", "the position at which a segment begins", base);
    }
    return this.#segments.pathOf(base);
  }

  /**
   * Protects the records from `position` on against `truncateBefore`, so that several readers can
   * share a log. Advance the claim's `position` as its reader advances. Claims are not stored: after
   * reopening the log, make them again before you truncate.
   *
   * @param name A name that no other claim has.
   * @param position Default: `headPosition`, which protects all records.
   * @throws {KvsError} `WAL_TRUNCATED` if the log begins after `position`.
   */
  retain(name: string, position: number = this.headPosition): WalRetention {
    this.#assertOpen();
    return this.#deps.retentions.add(name, position, this.headPosition);
  }

  /**
   * The position before which all segments have been archived, or `headPosition` if the log has no
   * archive. No segment is removed until it is archived.
   */
  get archivedTo(): number {
    return this.#deps.archiver?.archivedTo ?? this.headPosition;
  }

  /**
   * The position from which `truncateBefore` removes nothing, because the records are claimed with
   * `retain` or not yet archived. `Infinity` if there are no such records.
   */
  get heldFrom(): number {
    return this.#deps.truncation.limit;
  }

  /**
   * Passes every full segment to the archive, and waits until all are archived.
   *
   * @throws The archive's most recent error.
   */
  async archiveFull(): Promise<void> {
    this.#assertOpen();
    const { archiver } = this.#deps;
    await archiver?.settled(); // an attempt that failed a moment ago is not this one
    await archiver?.start();
    if (archiver?.error !== undefined) throw archiver.error;
  }

  /**
   * Removes every record after `position`, and lowers `endLsn` and `durableLsn`. The removal is
   * durable when the call resolves. After a crash during the call, either all of those records are
   * gone or none. The call reads the segment in which the log will end.
   *
   * Writes fail with `WAL_BUSY` meanwhile. Readers from `records` wait; do not use `read` or `scan`
   * on the removed records. New records reuse the removed positions, so forget any that you have
   * saved.
   *
   * @param position The `next` of the last record to keep, or what `append` returned for it. With
   *   `sealBlockBytes`, a block must end there.
   * @throws {KvsError} `WAL_DISK_FULL` (retryable, outcome none); `WAL_SYNC_FAILED` (outcome
   *   unknown), after which the log is unusable; `DISK_IO` if the segment could not be read, in
   *   which case nothing changes.
   */
  async truncateAfter(position: number): Promise<void> {
    this.#assertOpen();
    requireInteger("position", position, this.headPosition + 1, this.endLsn);
    if (this.#readers.cutting !== undefined) throw busy("truncateAfter");
    if (this.failure !== undefined) throw this.failure;
    const cutting = this.#cutAfter(toLsn(position));
    this.#readers.noteCut(position, cutting);
    await cutting;
  }

  async #cutAfter(position: Lsn): Promise<void> {
    const { archiver, truncation, lookup } = this.#deps;
    const note = (): void => truncation.cutAfter(position);
    const cut = (): Promise<void> => cutTail(this.#deps, position).then(note);
    this.#buffer.refuse(() => busy("truncateAfter"));
    try {
      await (archiver?.paused(cut) ?? cut());
      const keyError = this.#keyError;
      // The cut is done, so a failed read must not fail it. Writes then stay refused.
      if (keyError !== undefined)
        this.#keyError = await findKeyError(this.#deps).catch(() => keyError);
    } finally {
      lookup.forget();
      if (this.failure === undefined) this.#acceptWrites();
    }
  }

  /**
   * Returns the ids of the keys that encrypt any record from `headPosition` on. You may destroy all
   * other keys, except `WalOptions.keys.currentId`. Truncate the log first to release old keys.
   *
   * The first call reads the records that the log held when it was opened. Later calls read
   * nothing.
   *
   * @throws {KvsError} `WAL_DAMAGED` or a disk error, in which case any key may still be in use.
   */
  keysInUse(): Promise<ReadonlySet<number>> {
    this.#assertOpen();
    return this.#deps.keyUsage.inUse();
  }

  /** Returns the log's sizes, positions and counters. */
  stats(): WalStats {
    return collectWalStats(this.#deps);
  }

  /**
   * Completes the pending writes, ends any iterators that use `follow`, and closes the files. A
   * second call waits for the first.
   *
   * @throws {KvsError} The errors of `sync`. The files are closed even then.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    this.#readers.close();
    if (this.#readers.cutting !== undefined) await this.#readers.cutting;
    if (this.#writer.draining !== undefined) await this.#writer.draining;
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
  log: OpenLog,
): Promise<WalDependencies> {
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
    commit.onDurable((lsn) => {
      segments.markContinued(lsn)?.catch((error: unknown) => failureOf(commit, error));
    });
    const opener = newOpener(base);
    const lookup = new RecordLookup({ ...base, opener });
    return { ...base, opener, lookup, space, growth, ...newTruncation(base) };
  } catch (error) {
    await segments.close();
    throw error;
  }
}

/** Returns why the newest record cannot be decrypted, if the keys are the cause. */
async function findKeyError({ buffer, lookup }: WalDependencies): Promise<KvsError | undefined> {
  try {
    if (buffer.lastStart < buffer.lsn) await lookup.read(buffer.lastStart);
  } catch (error) {
    if (isKvsError(error, "WAL_KEY_UNKNOWN", "WAL_NOT_AUTHENTIC")) return error;
    if (!isKvsError(error, "WAL_DAMAGED", "WAL_TRUNCATED")) throw error;
  }
  return undefined;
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
    lastStart: tail.lastStart ?? tail.lsn,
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
