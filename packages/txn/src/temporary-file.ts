import { crc32 } from "@kvs/codec";
import {
  type Cipher,
  type CipherMessage,
  type Disk,
  type Environment,
  type File,
  KEY_BYTES,
  KvsError,
  NONCE_BYTES,
  TAG_BYTES,
  assert,
  isKvsError,
  readFullyAt,
  writeFullyAt,
} from "@kvs/env";
import { txnError } from "./txn-error.ts";

/** What is read, written and sealed at once. */
const BLOCK_BYTES: number = 32 << 10;
/** Behind each block: its checksum, or the tag of its cipher. */
const STORED_BYTES: number = BLOCK_BYTES + TAG_BYTES;
const WRITE_BLOCKS = 32;

/**
 * What sorts leave free on the disk, for the store and the log of its cluster: up to there nobody who writes has to
 * ask the file system, and none is refused (`PLENTY_BYTES` in packages/server/src/replication/disk-space.ts).
 */
const KEPT_BYTES: number = 512 << 20;
/** Of a small disk, this part. */
const KEPT_SHARE = 1 / 4;

/** Names of temporary files begin so. */
const PREFIX = "temporary-";

/**
 * Bytes that are needed for a while, and have no room in memory. They are written once, from the front, and
 * read at any place.
 *
 *   block    up to 32 KiB, then 16 bytes: the tag of AES-256-GCM, or CRC-32 and zeros
 *
 * 1. The file has no name while it holds anything: it is removed as soon as it was opened, and the removal is
 *    durable before the first write. So nothing is left of it, however the process or the machine ends. A crash
 *    between the two leaves an empty file, which goes when the next one is made. Where Windows refuses to remove
 *    an open file, it keeps its name until it is closed, and a crash leaves all of it until the next one is made.
 * 2. If the store is sealed, so is the file: under a key that is made for it, and is nowhere but in memory.
 * 3. Damage is found when it is read.
 * 4. It never takes the last space of the disk, which writes need more.
 */
export class TemporaryFile {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #file: File;
  readonly #seal: BlockSeal;
  /** Whole blocks, as they are stored, and the one that is being filled. */
  readonly #buffer = new Uint8Array(WRITE_BLOCKS * STORED_BYTES);
  #filledBytes = 0;
  /** Bytes stored in the file, and those given to `append`. */
  #storedBytes = 0;
  #sizeBytes = 0;
  #isComplete = false;
  #hasName = false;

  private constructor(disk: Disk, directory: string, file: File, seal: BlockSeal) {
    this.#disk = disk;
    this.#directory = directory;
    this.#file = file;
    this.#seal = seal;
  }

  /** @throws {KvsError} errors of the disk. */
  static create(
    environment: Environment,
    directory: string,
    isSealed: boolean,
  ): Promise<TemporaryFile> {
    return TemporaryFile.#create(environment, directory, isSealed, true);
  }

  /** As `create`, in a directory that other programs use too. It removes no file but its own. */
  static async createAmongOthers(
    environment: Environment,
    directory: string,
    isSealed: boolean,
  ): Promise<TemporaryFile> {
    try {
      return await TemporaryFile.#create(environment, directory, isSealed, false);
    } catch (error) {
      if (!isKvsError(error, "DISK_READ_ONLY", "DISK_DENIED", "DISK_NOT_FOUND")) throw error;
      const message =
        `a sort does not fit in memory, and a temporary file cannot be created in "${directory}": ` +
        "set TMPDIR to a writable folder, set a limit on the query, or add an index";
      throw new KvsError(error.code, message, {
        outcome: "none",
        details: { path: directory },
        cause: error,
      });
    }
  }

  static async #create(
    { disk, random, ciphers }: Environment,
    directory: string,
    isSealed: boolean,
    ownsDirectory: boolean,
  ): Promise<TemporaryFile> {
    const name = `${ownsDirectory ? "" : "kvs-"}${PREFIX}${random.nextUint32()}-${random.nextUint32()}`;
    const path = `${directory}/${name}`;
    const file = await disk.open(path, { create: "exclusive" });
    let kept: readonly string[];
    try {
      // Beside this file's name, there may be what a crash has left, and files that are made at this moment.
      const names = ownsDirectory
        ? (await disk.list(directory)).filter((each) => each.startsWith(PREFIX))
        : [name];
      kept = await removeNames(disk, directory, names);
      await disk.syncDirectory(directory);
    } catch (error) {
      await file.close();
      throw error;
    }
    const key = isSealed ? random.fill(new Uint8Array(KEY_BYTES)) : undefined;
    const seal = new BlockSeal(key && ciphers.aes256Gcm(key));
    const temporary = new TemporaryFile(disk, directory, file, seal);
    temporary.#hasName = kept.includes(path);
    return temporary;
  }

  /** How many bytes were appended. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /**
   * Adds bytes at the end; they may be changed once this is answered.
   *
   * @throws {KvsError} `DISK_FULL` (retryable) while others need what is left; errors of the disk.
   */
  async append(bytes: Uint8Array): Promise<void> {
    assert(!this.#isComplete, "a temporary file is written before it is read");
    for (let at = 0; at < bytes.length;) {
      const blockAt = Math.floor(this.#filledBytes / BLOCK_BYTES) * STORED_BYTES;
      const within = this.#filledBytes % BLOCK_BYTES;
      const count = Math.min(BLOCK_BYTES - within, bytes.length - at);
      this.#buffer.set(bytes.subarray(at, at + count), blockAt + within);
      this.#filledBytes += count;
      this.#sizeBytes += count;
      at += count;
      if (this.#filledBytes === WRITE_BLOCKS * BLOCK_BYTES) await this.#write();
    }
  }

  /** Ends writing; from now on it can be read. @throws {KvsError} errors of the disk. */
  async complete(): Promise<void> {
    if (this.#filledBytes > 0) await this.#write();
    this.#isComplete = true;
  }

  /** The bytes in [from, to). @throws {KvsError} `TXN_DAMAGED_TEMPORARY`; errors of the disk. */
  async read(from: number, to: number): Promise<Uint8Array> {
    assert(this.#isComplete && from <= to && to <= this.#sizeBytes, "what is read was written");
    const first = Math.floor(from / BLOCK_BYTES);
    const count = Math.ceil(to / BLOCK_BYTES) - first;
    const stored = new Uint8Array(count * STORED_BYTES);
    const found = await readFullyAt(this.#file, stored, first * STORED_BYTES);
    const plain = new Uint8Array(count * BLOCK_BYTES);
    for (let block = 0; block < count; block++) {
      const at = block * STORED_BYTES;
      const isWhole = at + STORED_BYTES <= found;
      const target = plain.subarray(block * BLOCK_BYTES, (block + 1) * BLOCK_BYTES);
      const isSound =
        isWhole && this.#seal.open(first + block, stored.subarray(at, at + STORED_BYTES), target);
      if (!isSound) throw damaged(first + block);
    }
    return plain.subarray(from - first * BLOCK_BYTES, to - first * BLOCK_BYTES);
  }

  /** Gives its room on the disk back. */
  async close(): Promise<void> {
    await this.#file.close();
    // If this fails, the next temporary file removes the name.
    if (this.#hasName) await this.#disk.unlink(this.#file.path).catch(() => undefined);
  }

  /** Cost: one look at the file system for each MiB. */
  async #requireSpace(): Promise<void> {
    const { freeBytes, totalBytes } = await this.#disk.space(this.#directory);
    const keptBytes = Math.min(KEPT_BYTES, Math.floor(totalBytes * KEPT_SHARE));
    if (freeBytes - this.#buffer.length < keptBytes) throw noSpace(this.#directory, keptBytes);
  }

  async #write(): Promise<void> {
    await this.#requireSpace();
    const count = Math.ceil(this.#filledBytes / BLOCK_BYTES);
    const first = this.#storedBytes / STORED_BYTES;
    for (let block = 0; block < count; block++) {
      const at = block * STORED_BYTES;
      this.#seal.close(first + block, this.#buffer.subarray(at, at + STORED_BYTES));
    }
    const stored = this.#buffer.subarray(0, count * STORED_BYTES);
    await writeFullyAt(this.#file, stored, this.#storedBytes);
    this.#storedBytes += stored.length;
    this.#filledBytes = 0;
  }
}

function noSpace(directory: string, keptBytes: number): KvsError {
  const message =
    `a sort does not fit in memory, and the disk with "${directory}" has too little free space ` +
    `(${keptBytes} bytes are reserved for writes): ` +
    "free some disk space, set a limit on the query, or use a narrower filter";
  const details = { path: directory, keptBytes };
  return new KvsError("DISK_FULL", message, { outcome: "none", retryable: true, details });
}

/** @returns The paths of the files that Windows keeps because they are open. */
async function removeNames(
  disk: Disk,
  directory: string,
  names: readonly string[],
): Promise<string[]> {
  const kept: string[] = [];
  for (const name of names) {
    try {
      await disk.unlink(`${directory}/${name}`);
    } catch (error) {
      if (isKvsError(error, "DISK_DENIED")) kept.push(`${directory}/${name}`);
      else if (!isKvsError(error, "DISK_NOT_FOUND")) throw error; // somebody else was faster
    }
  }
  return kept;
}

/** Protects the blocks of one file, each under its number. */
class BlockSeal {
  readonly #cipher: Cipher | undefined;

  constructor(cipher: Cipher | undefined) {
    this.#cipher = cipher;
  }

  /** Fills in what stands behind a block, and seals it in its place. */
  close(block: number, stored: Uint8Array): void {
    const content = stored.subarray(0, BLOCK_BYTES);
    if (this.#cipher === undefined) viewOf(stored).setUint32(BLOCK_BYTES, sumOf(block, content));
    else this.#cipher.seal(messageOf(block, stored), content, content);
  }

  open(block: number, stored: Uint8Array, plain: Uint8Array): boolean {
    const content = stored.subarray(0, BLOCK_BYTES);
    if (this.#cipher !== undefined) {
      return this.#cipher.open(messageOf(block, stored), content, plain);
    }
    plain.set(content);
    return viewOf(stored).getUint32(BLOCK_BYTES) === sumOf(block, content);
  }
}

/** A block in the place of another is damage, too. */
function sumOf(block: number, content: Uint8Array): number {
  return (crc32(content) ^ block) >>> 0;
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** The key is the file's own, so a block's number is a nonce. */
function messageOf(block: number, stored: Uint8Array): CipherMessage {
  const nonce = new Uint8Array(NONCE_BYTES);
  viewOf(nonce).setUint32(0, block);
  return { nonce, associated: new Uint8Array(0), tag: stored.subarray(BLOCK_BYTES) };
}

function damaged(block: number): Error {
  const message = `block ${block} of a temporary file is corrupt; retry the query, and check the disk`;
  return txnError("TXN_DAMAGED_TEMPORARY", message, { details: { block } });
}
