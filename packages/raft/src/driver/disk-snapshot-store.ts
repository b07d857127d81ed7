/**
 * Keeps the snapshot of a state in a file. Its bytes come first, so that they can be written as they come and
 * read from where a peer stands; what they are stands behind them:
 *
 *   snapshot | footer | length of the footer (u32) | CRC-32 of the footer and its length (u32)
 *
 *   footer: version (u8, 2), CRC-32 of the snapshot (u32), index, term, length of the snapshot (varints),
 *           members, as in the log
 *
 * 1. A draft has a name of its own until it is whole and durable; then it is renamed. So the file is a snapshot
 *    or absent, after any crash.
 * 2. A snapshot that was loaded was written anew, unless this process wrote it: whoever renamed it may have died
 *    before its name was durable, or because it could not be made so; then no later sync stores it.
 *
 * Format: docs/formats/raft-log.md.
 */
import { ByteReader, ByteWriter, crc32 } from "@kvs/codec";
import {
  type Environment,
  type File,
  assert,
  isKvsError,
  parentOf,
  readFullyAt,
  requireBytes,
  requireOneOf,
  requirePath,
  writeFullyAt,
} from "@kvs/env/internal";

import { decodeConfiguration, encodeConfiguration } from "../core/configuration.ts";
import { type LogPoint } from "../core/log.ts";
import { logDamaged } from "../wal/log-error.ts";
import {
  chunksOf,
  type DraftName,
  type SnapshotDraft,
  type SnapshotStore,
  type StoredSnapshot,
} from "./snapshot-store.ts";

const VERSION = 2;
/** Length and checksum of the footer. */
const TAIL_BYTES = 8;
/** Members take at most a few KiB. */
const FOOTER_BYTES_MAX: number = 64 << 10;
const SUFFIXES: Readonly<Record<DraftName, string>> = { made: ".new", received: ".received" };

/** Stores a group's snapshot in a file. After a crash, the file is either complete or absent. */
export class DiskSnapshotStore implements SnapshotStore {
  readonly #environment: Environment;
  readonly #path: string;
  #snapshot: DiskSnapshot | undefined;
  /** Reads under way, each of which has the file open. */
  readonly #reads = new Set<Promise<unknown>>();

  /**
   * Creates a store for the snapshot at `path`.
   *
   * @param path The snapshot file, in a directory that exists. Unfinished snapshots are written
   *   next to it.
   */
  constructor(environment: Environment, path: string) {
    requirePath(path);
    this.#environment = environment;
    this.#path = path;
  }

  /** Returns the stored snapshot, or `undefined` if there is none. */
  async load(): Promise<StoredSnapshot | undefined> {
    const { disk } = this.#environment;
    await this.#remove(this.#path + SUFFIXES.received);
    if ((await disk.stat(this.#path)) === undefined) return undefined;
    const found = await openSnapshot(this.#environment, this.#path);
    const draft = await this.draft("made");
    for await (const chunk of chunksOf(found)) await draft.append(chunk);
    if (draft.checksum === found.checksum) return await draft.save(found.point);
    await draft.discard();
    throw logDamaged("the state machine's snapshot is damaged");
  }

  /** Starts writing a new snapshot, which replaces the stored one when it is saved. */
  async draft(name: DraftName): Promise<SnapshotDraft> {
    requireOneOf("name", name, Object.keys(SUFFIXES));
    const path = this.#path + SUFFIXES[name];
    await this.#remove(path); // what a crash left
    const file = await this.#environment.disk.open(path, { create: true });
    let isNamed = false;
    return new DiskDraft(file, {
      // A full disk may end it half way: then it goes on there.
      save: async () => {
        if (!isNamed) await this.#name(path);
        isNamed = true;
        return await this.#take();
      },
      discard: () => this.#remove(path),
    });
  }

  /** Deletes the stored snapshot and any drafts. */
  async clear(): Promise<void> {
    if (this.#snapshot !== undefined) this.#snapshot.isReplaced = true;
    this.#snapshot = undefined;
    await this.#remove(this.#path);
    for (const suffix of Object.values(SUFFIXES)) await this.#remove(this.#path + suffix);
  }

  /** A draft is whole and durable: it gets the name of the snapshot. */
  async #name(path: string): Promise<void> {
    // From here on the name may lead to other bytes: readers of the old snapshot are told.
    if (this.#snapshot !== undefined) this.#snapshot.isReplaced = true;
    await this.#despiteReads(() => this.#environment.disk.rename(path, this.#path));
  }

  /** Windows neither replaces nor removes an open file. Reads of a replaced snapshot end soon, and no new ones begin. */
  async #despiteReads(change: () => Promise<void>): Promise<void> {
    const reads = [...this.#reads];
    try {
      await change();
    } catch (error) {
      if (reads.length === 0 || !isKvsError(error, "DISK_DENIED")) throw error;
      await Promise.allSettled(reads);
      await change();
    }
  }

  async #take(): Promise<StoredSnapshot> {
    await this.#environment.disk.syncDirectory(parentOf(this.#path));
    this.#snapshot = await openSnapshot(this.#environment, this.#path, this.#reads);
    return this.#snapshot;
  }

  async #remove(path: string): Promise<void> {
    const { disk } = this.#environment;
    if ((await disk.stat(path)) !== undefined) await this.#despiteReads(() => disk.unlink(path));
  }
}

interface DraftHandlers {
  readonly save: () => Promise<StoredSnapshot>;
  readonly discard: () => Promise<void>;
}

class DiskDraft implements SnapshotDraft {
  readonly #file: File;
  readonly #handlers: DraftHandlers;
  sizeBytes = 0;
  checksum = 0;
  /** All is durable, and the file closed. */
  #isWhole = false;

  constructor(file: File, handlers: DraftHandlers) {
    this.#file = file;
    this.#handlers = handlers;
  }

  async append(bytes: Uint8Array): Promise<void> {
    requireBytes("bytes", bytes);
    await writeFullyAt(this.#file, bytes, this.sizeBytes);
    this.sizeBytes += bytes.length;
    this.checksum = crc32(bytes, this.checksum);
  }

  async save(point: LogPoint): Promise<StoredSnapshot> {
    if (!this.#isWhole) {
      const footer = encodeFooter({ point, sizeBytes: this.sizeBytes, checksum: this.checksum });
      await writeFullyAt(this.#file, footer, this.sizeBytes);
      await this.#file.datasync();
      await this.#file.close();
      this.#isWhole = true;
    }
    return await this.#handlers.save();
  }

  async discard(): Promise<void> {
    await this.#file.close();
    await this.#handlers.discard();
  }
}

type Footer = Pick<StoredSnapshot, "point" | "sizeBytes" | "checksum">;

class DiskSnapshot implements StoredSnapshot {
  readonly #environment: Environment;
  readonly #path: string;
  readonly #reads: Set<Promise<unknown>>;
  readonly point: LogPoint;
  readonly sizeBytes: number;
  readonly checksum: number;
  isReplaced = false;

  constructor(
    environment: Environment,
    path: string,
    { point, sizeBytes, checksum }: Footer,
    reads: Set<Promise<unknown>>,
  ) {
    this.#reads = reads;
    this.#environment = environment;
    this.#path = path;
    this.point = point;
    this.sizeBytes = sizeBytes;
    this.checksum = checksum;
  }

  /** Opens the file each time: thousands of groups have snapshots, and few are read. */
  async read(offset: number, length: number): Promise<Uint8Array | undefined> {
    assert(offset + length <= this.sizeBytes, "a snapshot is read up to its end");
    if (this.isReplaced) return undefined;
    let bytes: Uint8Array;
    const reading = readChunk(this.#environment, this.#path, { offset, length });
    this.#reads.add(reading);
    try {
      bytes = await reading;
    } catch (error) {
      if (this.isReplaced && isKvsError(error, "DISK_NOT_FOUND")) return undefined;
      throw error;
    } finally {
      this.#reads.delete(reading);
    }
    if (this.isReplaced) return undefined;
    if (bytes.length !== length) throw logDamaged("the state machine's snapshot is truncated");
    return bytes;
  }
}

async function readChunk(
  { disk }: Environment,
  path: string,
  { offset, length }: { readonly offset: number; readonly length: number },
): Promise<Uint8Array> {
  const file = await disk.open(path, { readOnly: true });
  try {
    const bytes = new Uint8Array(length);
    return bytes.subarray(0, await readFullyAt(file, bytes, offset));
  } finally {
    await file.close();
  }
}

/**
 * Reads what a snapshot is; whether its bytes are those, their checksum tells.
 *
 * @param reads Gets each read of the snapshot while it is under way.
 */
async function openSnapshot(
  environment: Environment,
  path: string,
  reads: Set<Promise<unknown>> = new Set(),
): Promise<DiskSnapshot> {
  const fileBytes = (await environment.disk.stat(path))?.sizeBytes ?? 0;
  const length = Math.min(fileBytes, FOOTER_BYTES_MAX);
  const end = await readChunk(environment, path, { offset: fileBytes - length, length });
  const footer = decodeFooter(end);
  const isWhole = footer.sizeBytes + footer.footerBytes === fileBytes;
  if (!isWhole) throw logDamaged("the state machine's snapshot is truncated");
  return new DiskSnapshot(environment, path, footer, reads);
}

function encodeFooter({ point, sizeBytes, checksum }: Footer): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(VERSION);
  writer.u32(checksum);
  writer.varint(point.index);
  writer.varint(point.term);
  writer.varint(sizeBytes);
  writer.bytes(encodeConfiguration(point.configuration));
  writer.u32(writer.position);
  writer.u32(crc32(writer.view()));
  return writer.view();
}

/** @param end The last bytes of the file: all of the footer, and perhaps more before it. */
function decodeFooter(end: Uint8Array): Footer & { readonly footerBytes: number } {
  try {
    const tail = new ByteReader(end.subarray(Math.max(0, end.length - TAIL_BYTES)));
    const footerBytes = tail.u32() + TAIL_BYTES;
    const checksum = tail.u32();
    const bytes = end.subarray(end.length - footerBytes);
    const isSound = footerBytes <= end.length && crc32(bytes.subarray(0, -4)) === checksum;
    if (!isSound) throw logDamaged("the state machine's snapshot is damaged");
    return { ...decodeFacts(new ByteReader(bytes.subarray(0, -TAIL_BYTES))), footerBytes };
  } catch (error) {
    if (!isKvsError(error) || error.code === "RAFT_LOG_DAMAGED") throw error;
    throw logDamaged("the state machine's snapshot is malformed", error);
  }
}

function decodeFacts(reader: ByteReader): Footer {
  if (reader.u8() !== VERSION)
    throw logDamaged("the state machine's snapshot has an unsupported format");
  const checksum = reader.u32();
  const [index, term, sizeBytes] = [reader.varint(), reader.varint(), reader.varint()];
  const configuration = decodeConfiguration(reader.bytes(reader.remaining));
  if (configuration === undefined)
    throw logDamaged("the state machine's snapshot has an invalid membership");
  return { point: { index, term, configuration }, sizeBytes, checksum };
}
