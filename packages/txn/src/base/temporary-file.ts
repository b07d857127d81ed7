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
} from "@kvs/env/internal";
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
 * A temporary file for data that does not fit in memory. It is written once, sequentially, and can
 * then be read at any offset.
 *
 * The file consists of blocks of up to 32 KiB. Each is followed by 16 bytes: an AES-256-GCM tag, or
 * a CRC-32 padded with zeros.
 *
 * 1. The file is unlinked as soon as it is opened, and the unlink is durable before the first
 *    write, so no data is left behind by a crash. A crash before the unlink leaves an empty file,
 *    which is removed when the next temporary file is created. If Windows refuses to unlink an open
 *    file, the file keeps its name until it is closed, and a crash leaves all of it until the next
 *    temporary file is created.
 * 2. If the store is encrypted, so is the file, with a key of its own that exists only in memory.
 * 3. Reads detect corruption.
 * 4. The file never uses the last of the disk space, which is left for the store's writes.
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

  /**
   * Creates a temporary file in a directory. The file is encrypted if `isSealed` is true.
   *
   * @throws {KvsError} Disk errors.
   */
  static create(
    environment: Environment,
    directory: string,
    isSealed: boolean,
  ): Promise<TemporaryFile> {
    return TemporaryFile.#create(environment, directory, isSealed, true);
  }

  /**
   * Creates a temporary file like `create`, but in a directory that is shared with other programs.
   * It removes no file except its own.
   */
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
      kept = await (ownsDirectory
        ? removeTemporaryFiles(disk, directory)
        : removeNames(disk, directory, [name]));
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

  /** The number of bytes appended so far. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /**
   * Appends bytes to the file. The caller may reuse them once the promise resolves.
   *
   * @throws {KvsError} `DISK_FULL` (retryable) if the remaining disk space is reserved for other
   *   writes; disk errors.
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

  /**
   * Finishes writing, after which the file can be read.
   *
   * @throws {KvsError} Disk errors.
   */
  async complete(): Promise<void> {
    if (this.#filledBytes > 0) await this.#write();
    this.#isComplete = true;
  }

  /**
   * Reads the bytes in the range [from, to).
   *
   * @throws {KvsError} `TXN_DAMAGED_TEMPORARY`; disk errors.
   */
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

  /** Closes the file, and frees its disk space. */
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

/** Removes the names of all temporary files in a store's directory. @returns As `removeNames`. */
export async function removeTemporaryFiles(disk: Disk, directory: string): Promise<string[]> {
  const names = (await disk.list(directory)).filter((name) => name.startsWith(PREFIX));
  return removeNames(disk, directory, names);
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
