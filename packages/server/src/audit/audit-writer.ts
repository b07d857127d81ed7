/**
 * Appends records to the files of the audit log. One call at a time.
 *
 * 1. A call that fails is repeated with the same records, which puts the same bytes at the same place. So what the
 *    failed write left is overwritten, and a reader never sees two versions of a record.
 * 2. A file's name is durable before its first line, and its last line before the next file is made.
 * 3. Each start begins a new file. Of older files only a torn end is ever cut off: other damage is evidence.
 * 4. A file is removed only after a durable record says so.
 */
import { decodeUtf8, encodeUtf8, encodeUtf8Into, isoOf } from "@kvs/codec/internal";
import {
  type Disk,
  type Environment,
  type File,
  type FileLock,
  type Hashes,
  hashesOf,
  isKvsError,
  parentOf,
} from "@kvs/env/internal";
import {
  AUDIT_FORMAT,
  type AuditFile,
  type AuditPosition,
  type AuditRecord,
  BATCH_BYTES_MAX,
  CHAIN_START,
  auditFile,
  auditFilesIn,
  chainHash,
  formatAuditPosition,
  isStop,
  keyIdOf,
  member,
  stampOf,
} from "./audit-format.ts";
import { TornEnd, readLines } from "./audit-lines.ts";

/** Where the files are, and how long they last. */
export interface AuditFileOptions {
  /** Made if absent. It belongs to one node. */
  readonly directory: string;
  /** Makes the hashes HMACs. A function is asked before each write, and a new key begins a new file. Default: none. */
  readonly key?: Uint8Array | (() => Uint8Array) | undefined;
  /** A file of this size is followed by a new one. Default: 64 MiB. */
  readonly fileBytes?: number | undefined;
  /** So is a file of this age that has records. Default: a day. */
  readonly fileMs?: number | undefined;
  /** A file is removed once all its records are older. Default: 0, never. */
  readonly keepMs?: number | undefined;
  /** The oldest files are removed while all together are larger. Default: 0, no limit. */
  readonly keepBytes?: number | undefined;
}

/** A record that has no place in the chain yet. */
export interface Unchained {
  readonly timeMs: number;
  /** Its members from `category` on, each with a comma before it. */
  readonly members: string;
}

/** How the run before this one ended. */
export interface LastRun {
  readonly end: "none" | "stop" | "crash";
  /** What was cut off its last write. */
  readonly tornBytes: number;
}

const DEFAULT_FILE_BYTES: number = 64 << 20;
const DEFAULT_FILE_MS = 86_400_000;
/** How often a write first looks whether the file was removed or shortened, which the open file would not show. */
const LOOK_MS = 1000;
const LINE_END: Uint8Array = encodeUtf8(`,"hash":"${CHAIN_START.hash}"}\n`);
const DIGITS: Uint8Array = encodeUtf8("0123456789abcdef");

export class AuditWriter {
  readonly #environment: Environment;
  readonly #hashes: Hashes;
  readonly #options: AuditFileOptions;
  readonly #node: string;
  /** Of the write under way. No write is longer than what counts as torn. */
  readonly #buffer = new Uint8Array(BATCH_BYTES_MAX);
  #lock: FileLock | undefined;
  #head: AuditPosition = CHAIN_START;
  /** The newest file; `undefined`: the next write begins one. */
  #current: CurrentFile | undefined;
  /** Closed after a failure, since a failed sync leaves it unusable. */
  #file: File | undefined;
  #hasFailed = false;
  #lookedMs = 0;
  #isExpiryDue = true;

  constructor(environment: Environment, options: AuditFileOptions, nodeId: string) {
    this.#environment = environment;
    this.#hashes = hashesOf(environment);
    this.#options = options;
    this.#node = member("node", nodeId);
  }

  /** The most that the chain adds to the members of a record. */
  get overheadBytes(): number {
    return 160 + this.#node.length;
  }

  /** Takes the folder, and finds the end of the chain. @throws {KvsError} `DISK_…`, `AUDIT_UNREADABLE`. */
  async recover(): Promise<LastRun> {
    const { disk } = this.#environment;
    const { directory } = this.#options;
    await this.#takeFolder();
    let tornBytes = 0;
    for (const { name, firstSeq } of auditFilesIn(await disk.list(directory)).toReversed()) {
      const end = await repairEnd(disk, `${directory}/${name}`, firstSeq);
      tornBytes += end.tornBytes;
      if (end.last === undefined) continue;
      const { seq, hash } = end.last;
      this.#head = { seq, hash };
      return { end: isStop(end.last) ? "stop" : "crash", tornBytes };
    }
    return { end: "none", tornBytes };
  }

  /** Makes records durable. @throws {KvsError} `DISK_…`; then call it again with the same records. */
  async append(records: readonly Unchained[]): Promise<void> {
    try {
      await this.#prepare();
      await this.#write(records);
      this.#hasFailed = false;
    } catch (error) {
      this.#hasFailed = true;
      await this.#closeFile();
      if (isKvsError(error, "DISK_LOCK_LOST", "DISK_NOT_FOUND")) await this.#releaseFolder();
      throw error;
    }
  }

  /** Whether `upkeep` has a new file to follow up on. */
  get isUpkeepDue(): boolean {
    return this.#isExpiryDue;
  }

  /**
   * Begins a new file if the newest is due.
   *
   * @returns The files that are past their retention, and the last record in them.
   */
  async upkeep(): Promise<Expired | undefined> {
    try {
      if (this.#isFull()) await this.append([]);
    } finally {
      this.#isExpiryDue = false;
    }
    const { disk, clock } = this.#environment;
    const { directory, keepMs = 0, keepBytes = 0 } = this.#options;
    if (keepMs === 0 && keepBytes === 0) return undefined;
    const files = auditFilesIn(await disk.list(directory));
    const oldest = keepMs === 0 ? "" : stampOf(clock.wallMs() - keepMs);
    // A file's records are older than the next file.
    const young = files.findIndex(({ stamp }) => stamp >= oldest);
    const byAge = (young === -1 ? files.length : young) - 1;
    const count = Math.max(byAge, keepBytes === 0 ? 0 : await this.#excess(files, keepBytes));
    if (count <= 0) return undefined;
    return { files: files.slice(0, count), throughSeq: files[count]!.firstSeq - 1 };
  }

  /** How many of the oldest files do not fit beside the newer ones. The newest always stays. */
  async #excess(files: readonly AuditFile[], keepBytes: number): Promise<number> {
    let bytes = 0;
    for (let at = files.length - 1; at >= 0; at--) {
      const path = `${this.#options.directory}/${files[at]!.name}`;
      bytes += (await this.#environment.disk.stat(path))?.sizeBytes ?? 0;
      if (bytes > keepBytes) return Math.min(at + 1, files.length - 1);
    }
    return 0;
  }

  /** Removes the oldest first, each durably, so that a crash leaves no gap. */
  async remove({ files }: Expired): Promise<void> {
    const { disk } = this.#environment;
    const { directory } = this.#options;
    for (const { name } of files) {
      await disk.unlink(`${directory}/${name}`);
      await disk.syncDirectory(directory);
    }
  }

  async close(): Promise<void> {
    if (this.#current !== undefined) this.#tellHead("closed the audit log");
    await this.#closeFile();
    await this.#releaseFolder();
  }

  /** Leaves a file open that has its first line, and room. */
  async #prepare(): Promise<void> {
    const { disk, clock } = this.#environment;
    const { directory } = this.#options;
    if (this.#lock === undefined) await this.#takeFolder();
    if ((await this.#isReplaced()) || (!this.#hasFailed && this.#isFull())) {
      await this.#closeFile();
      this.#current = undefined;
    }
    const current = (this.#current ??= this.#nextFile());
    this.#file ??= await disk.open(current.path, { create: true });
    if (current.sizeBytes > 0) return;
    await disk.syncDirectory(directory);
    await this.#write([current.first]);
    current.dueMs = clock.monotonicMs() + (this.#options.fileMs ?? DEFAULT_FILE_MS);
    this.#isExpiryDue = true;
    this.#tellHead("started a new audit log file");
  }

  #nextFile(): CurrentFile {
    const { directory } = this.#options;
    const key = this.#newestKey();
    const timeMs = this.#environment.clock.wallMs();
    const { name, firstSeq } = auditFile(this.#head.seq + 1, timeMs);
    const members =
      `,"category":"server","action":"open-file","format":${AUDIT_FORMAT}` +
      member("keyId", key && keyIdOf(this.#hashes, key)) +
      member("previous", this.#head.hash);
    const first = { timeMs, members };
    return { path: `${directory}/${name}`, firstSeq, first, key, sizeBytes: 0, dueMs: Infinity };
  }

  #newestKey(): Uint8Array | undefined {
    const { key } = this.#options;
    return typeof key === "function" ? key() : key;
  }

  /** Whether the next record belongs into a new file. A file has one key, which its first record names. */
  #isFull(): boolean {
    const current = this.#current;
    if (current === undefined) return false;
    const key = this.#newestKey();
    if (key !== current.key && !this.#hashes.areEqual(key!, current.key!)) return true;
    if (this.#head.seq <= current.firstSeq) return false;
    const isLarge = current.sizeBytes >= (this.#options.fileBytes ?? DEFAULT_FILE_BYTES);
    return isLarge || this.#environment.clock.monotonicMs() >= current.dueMs;
  }

  /** Whether another program has removed or shortened the newest file. */
  async #isReplaced(): Promise<boolean> {
    const { disk, clock, trace } = this.#environment;
    const current = this.#current;
    const nowMs = clock.monotonicMs();
    if (current === undefined || (!this.#hasFailed && nowMs < this.#lookedMs + LOOK_MS)) {
      return false;
    }
    this.#lookedMs = nowMs;
    const { path, sizeBytes } = current;
    if (((await disk.stat(path))?.sizeBytes ?? 0) >= sizeBytes) return false;
    const message = "the newest audit log file was removed or truncated";
    trace.event("error", "server.audit", message, { path });
    return true;
  }

  async #write(records: readonly Unchained[]): Promise<void> {
    if (records.length === 0) return;
    const current = this.#current!;
    const batch = `,"batch":${this.#head.seq + 1}`;
    const bytes = this.#buffer;
    let { seq } = this.#head;
    let digits = encodeUtf8(this.#head.hash);
    let end = 0;
    let [lastMs, time] = [Number.NaN, ""];
    for (const { timeMs, members } of records) {
      if (timeMs !== lastMs) [lastMs, time] = [timeMs, isoOf(timeMs)];
      const start = end;
      const covered = `{"seq":${++seq},"time":"${time}"${this.#node}${members}${batch}`;
      end += encodeUtf8Into(covered, bytes, start);
      const hash = chainHash(this.#hashes, current.key, digits, bytes.subarray(start, end));
      bytes.set(LINE_END, end);
      end += LINE_END.length;
      digits = bytes.subarray(end - 67, end - 3);
      writeDigits(hash, digits);
    }
    await this.#file!.writeDurableAt(bytes.subarray(0, end), current.sizeBytes);
    current.sizeBytes += end;
    this.#head = { seq, hash: decodeUtf8(digits) };
  }

  /** The server's own log often goes elsewhere, where it can vouch for the chain. */
  #tellHead(message: string): void {
    const head = formatAuditPosition(this.#head);
    this.#environment.trace.event("info", "server.audit", message, { head });
  }

  async #takeFolder(): Promise<void> {
    const { disk } = this.#environment;
    const { directory } = this.#options;
    const parents = [parentOf(directory)];
    while ((await disk.stat(parents.at(-1)!)) === undefined) {
      parents.push(parentOf(parents.at(-1)!));
    }
    await disk.makeDirectory(directory);
    for (const parent of parents) await disk.syncDirectory(parent);
    this.#lock = await disk.lock(`${directory}/audit.lock`);
  }

  async #releaseFolder(): Promise<void> {
    const lock = this.#lock;
    this.#lock = undefined;
    await lock?.release().catch(() => undefined); // the end of the process releases it, too
  }

  async #closeFile(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close().catch(() => undefined); // what counts is durable already
  }
}

/** Files to remove. */
export interface Expired {
  readonly files: readonly AuditFile[];
  readonly throughSeq: number;
}

interface CurrentFile {
  readonly path: string;
  readonly firstSeq: number;
  /** Its first record. */
  readonly first: Unchained;
  readonly key: Uint8Array | undefined;
  /** What is durable. */
  sizeBytes: number;
  /** When it is too old, by the monotonic clock. */
  dueMs: number;
}

function writeDigits(hash: Uint8Array, target: Uint8Array): void {
  for (let at = 0; at < hash.length; at++) {
    target[2 * at] = DIGITS[hash[at]! >> 4]!;
    target[2 * at + 1] = DIGITS[hash[at]! & 15]!;
  }
}

/** The end of a file: its last record that counts, and the torn bytes after that. */
interface FileEnd {
  readonly last: AuditRecord | undefined;
  readonly tornBytes: number;
}

/** Cuts a torn end off a file and makes the rest durable; a file of which nothing is left is removed. */
async function repairEnd(disk: Disk, path: string, firstSeq: number): Promise<FileEnd> {
  const sizeBytes = (await disk.stat(path))?.sizeBytes ?? 0;
  const end = await readEnd(disk, path, Math.max(0, sizeBytes - 2 * BATCH_BYTES_MAX), firstSeq);
  if (end.tornBytes === sizeBytes) {
    await disk.unlink(path);
    await disk.syncDirectory(parentOf(path));
    return end;
  }
  const file = await disk.open(path);
  try {
    if (end.tornBytes > 0) await file.truncate(sizeBytes - end.tornBytes);
    await file.datasync();
  } finally {
    await file.close();
  }
  return end;
}

/** @param start Before the last write; it may be within a line. */
async function readEnd(
  disk: Disk,
  path: string,
  start: number,
  firstSeq: number,
): Promise<FileEnd> {
  let last: AuditRecord | undefined;
  let lastWhole: AuditRecord | undefined;
  let damage: TornEnd | undefined;
  for await (const line of readLines(disk, path, start)) {
    last = line.record ?? last;
    if (damage !== undefined) damage.add(line);
    else if (line.record !== undefined) lastWhole = line.record;
    else if (start === 0 || line.from > start) {
      damage = new TornEnd(line, lastWhole ?? { seq: firstSeq - 1 });
    }
  }
  return damage?.isTorn === true
    ? { last: lastWhole, tornBytes: damage.bytes }
    : { last, tornBytes: 0 };
}
