import {
  type Disk,
  type DiskReader,
  type DiskSpace,
  type File,
  type FileLock,
  type FileStat,
  type OpenOptions,
  parentOf,
  readFullyAt,
  readFullyAtSync,
} from "./disk.ts";
import { KvsError, isKvsError } from "./kvs-error.ts";

const BLOCK_BYTES = 4096;
/** So much is reported as free, so that nobody begins to save space. */
const FREE_BYTES: number = 2 ** 50;

/** A file as this disk shows it: the blocks that were written, over the first `baseBytes` of a real file, and zeros behind. */
interface Content {
  readonly basePath: string;
  baseBytes: number;
  sizeBytes: number;
  readonly blocks: Map<number, Uint8Array>;
}

/**
 * A disk that reads from another disk and keeps all changes in memory. It lets a store or a log run
 * its recovery on opening without modifying its files. Memory use grows with what is written; for a
 * recovery, that is the pages changed since the last checkpoint.
 *
 * Locks are taken on the real disk, so no server can use the files in the meantime. A path must be
 * spelled the same way in all calls.
 */
export class CopyOnWriteDisk implements Disk {
  readonly #base: DiskReader;
  /** The names that were opened or changed. `undefined` hides a name of the real disk. */
  readonly #names = new Map<string, Content | "directory" | undefined>();

  constructor(base: DiskReader) {
    this.#base = base;
  }

  async open(path: string, { create = false }: OpenOptions = {}): Promise<File> {
    let content = await this.#contentOf(path);
    if (content === undefined && create === false) throw nameError("DISK_NOT_FOUND", path);
    if (content !== undefined && create === "exclusive") throw nameError("DISK_EXISTS", path);
    content ??= { basePath: path, baseBytes: 0, sizeBytes: 0, blocks: new Map() };
    this.#names.set(path, content);
    const hasBase = content.baseBytes > 0;
    const base = hasBase ? await this.#base.open(content.basePath, { readOnly: true }) : undefined;
    return new CopyOnWriteFile(path, content, base);
  }

  async rename(from: string, to: string): Promise<void> {
    const content = await this.#contentOf(from);
    if (content === undefined) throw nameError("DISK_NOT_FOUND", from);
    this.#names.set(from, undefined).set(to, content);
  }

  async unlink(path: string): Promise<void> {
    if ((await this.stat(path)) === undefined) throw nameError("DISK_NOT_FOUND", path);
    this.#names.set(path, undefined);
  }

  async list(directory: string): Promise<string[]> {
    const isNew = this.#names.get(directory) === "directory";
    const names = new Set(isNew ? [] : await this.#base.list(directory));
    for (const [path, content] of this.#names) {
      if (parentOf(path) !== parentOf(`${directory}/name`)) continue;
      const name = path.slice(path.lastIndexOf("/") + 1);
      if (content === undefined) names.delete(name);
      else names.add(name);
    }
    return [...names].toSorted();
  }

  async makeDirectory(path: string): Promise<void> {
    if ((await this.stat(path)) === undefined) this.#names.set(path, "directory");
  }

  removeDirectory(path: string): Promise<void> {
    return this.unlink(path);
  }

  async stat(path: string): Promise<FileStat | undefined> {
    if (!this.#names.has(path)) return await this.#base.stat(path);
    const content = this.#names.get(path);
    if (content === "directory") return { type: "directory", sizeBytes: 0 };
    return content && { type: "file", sizeBytes: content.sizeBytes };
  }

  syncDirectory(): Promise<void> {
    return Promise.resolve();
  }

  /**
   * Takes the lock on the underlying disk. No lock is taken if the lock file is missing (so nobody
   * can be holding it), or if the volume is mounted read-only.
   */
  async lock(path: string): Promise<FileLock> {
    try {
      if ((await this.#base.stat(path)) !== undefined) return await this.#base.lock(path);
    } catch (error) {
      if (!isKvsError(error, "DISK_READ_ONLY")) throw error;
    }
    return { release: () => Promise.resolve() };
  }

  space(): Promise<DiskSpace> {
    return Promise.resolve({ freeBytes: FREE_BYTES, totalBytes: FREE_BYTES });
  }

  async #contentOf(path: string): Promise<Content | undefined> {
    const stat = await this.stat(path);
    if (stat?.type === "file" && !this.#names.has(path)) {
      const { sizeBytes } = stat;
      this.#names.set(path, { basePath: path, baseBytes: sizeBytes, sizeBytes, blocks: new Map() });
    }
    const content = this.#names.get(path);
    return content === "directory" ? undefined : content;
  }
}

/** The first write into a block reads that block synchronously, so that no two writes overlap. */
class CopyOnWriteFile implements File {
  readonly path: string;
  readonly #content: Content;
  readonly #base: File | undefined;

  constructor(path: string, content: Content, base: File | undefined) {
    this.path = path;
    this.#content = content;
    this.#base = base;
  }

  size(): Promise<number> {
    return Promise.resolve(this.#content.sizeBytes);
  }

  async readAt(target: Uint8Array, position: number): Promise<number> {
    const real = this.#realPart(target, position);
    const count = real.length === 0 ? 0 : await readFullyAt(this.#base!, real, position);
    return this.#overlay(target, position, count);
  }

  readAtSync(target: Uint8Array, position: number): number {
    const real = this.#realPart(target, position);
    const count = real.length === 0 ? 0 : readFullyAtSync(this.#base!, real, position);
    return this.#overlay(target, position, count);
  }

  tryReadAt(target: Uint8Array, position: number): number | undefined {
    const real = this.#realPart(target, position);
    const count = real.length === 0 ? 0 : this.#base!.tryReadAt(real, position);
    return count === real.length ? this.#overlay(target, position, count) : undefined;
  }

  writeAt(source: Uint8Array, position: number): Promise<number> {
    return promised(() => this.tryWriteAt(source, position));
  }

  tryWriteAt(source: Uint8Array, position: number): number {
    const content = this.#content;
    for (const { block, from, to, at } of piecesOf(position, source.length)) {
      this.#writable(block).set(source.subarray(at, at + to - from), from);
    }
    content.sizeBytes = Math.max(content.sizeBytes, position + source.length);
    return source.length;
  }

  async writeDurableAt(source: Uint8Array, position: number): Promise<void> {
    await this.writeAt(source, position);
  }

  datasync(): Promise<void> {
    return Promise.resolve();
  }

  truncate(sizeBytes: number): Promise<void> {
    const content = this.#content;
    content.sizeBytes = sizeBytes;
    content.baseBytes = Math.min(content.baseBytes, sizeBytes);
    for (const [block, bytes] of content.blocks) {
      if (block * BLOCK_BYTES >= sizeBytes) content.blocks.delete(block);
      else bytes.fill(0, sizeBytes - block * BLOCK_BYTES);
    }
    return Promise.resolve();
  }

  /** Zeros at the end of a file take no memory. */
  async allocate(from: number, to: number): Promise<void> {
    if (to < this.#content.sizeBytes) return this.writeDurableAt(new Uint8Array(to - from), from);
    await this.truncate(from);
    await this.truncate(to);
  }

  async close(): Promise<void> {
    await this.#base?.close();
  }

  /** The part of `target` for which the real file has bytes. */
  #realPart(target: Uint8Array, position: number): Uint8Array {
    return target.subarray(0, Math.max(0, this.#content.baseBytes - position));
  }

  /** Completes a read that got `realBytes` from the real file. The file may have been cut while the read waited. */
  #overlay(target: Uint8Array, position: number, realBytes: number): number {
    const { baseBytes, sizeBytes, blocks } = this.#content;
    const wanted = target.subarray(0, Math.max(0, sizeBytes - position));
    wanted.fill(0, Math.min(realBytes, Math.max(0, baseBytes - position)));
    for (const { block, from, to, at } of piecesOf(position, wanted.length)) {
      const written = blocks.get(block);
      if (written !== undefined) wanted.set(written.subarray(from, to), at);
    }
    return wanted.length;
  }

  #writable(block: number): Uint8Array {
    const { blocks } = this.#content;
    const written = blocks.get(block);
    if (written !== undefined) return written;
    const bytes = new Uint8Array(BLOCK_BYTES);
    this.readAtSync(bytes, block * BLOCK_BYTES);
    blocks.set(block, bytes);
    return bytes;
  }
}

/** The blocks of a range: the bytes [from, to) of each are those at `at` in the range. */
function* piecesOf(
  position: number,
  length: number,
): Iterable<{ block: number; from: number; to: number; at: number }> {
  for (let at = 0; at < length;) {
    const from = (position + at) % BLOCK_BYTES;
    const to = Math.min(BLOCK_BYTES, from + length - at);
    yield { block: Math.floor((position + at) / BLOCK_BYTES), from, to, at };
    at += to - from;
  }
}

function promised<T>(call: () => T): Promise<T> {
  return new Promise((resolve) => resolve(call()));
}

function nameError(code: "DISK_NOT_FOUND" | "DISK_EXISTS", path: string): KvsError {
  const message = code === "DISK_EXISTS" ? `"${path}" already exists` : `"${path}" does not exist`;
  return new KvsError(code, message, { outcome: "none", details: { path } });
}
