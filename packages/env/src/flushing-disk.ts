import {
  type Disk,
  type DiskReader,
  type DiskSpace,
  type File,
  type FileLock,
  type FileStat,
  type OpenOptions,
} from "./disk.ts";
import { KvsError, isKvsError } from "./kvs-error.ts";
import { Mutex } from "./mutex.ts";

/** The names of markers begin so, and end with the number of the attempt. */
const MARKER = ".kvs-flush-";
/** A name may be taken by what a crash left, or by another process that flushes the same directory. */
const ATTEMPTS_MAX = 8;

/**
 * A disk wrapper that makes directory entries durable where syncing a directory may fail with
 * `DISK_DENIED`, as on Windows.
 *
 * Windows persists changes to a file's metadata, including its name, when that file is flushed.
 * NTFS writes all such changes on a volume to one log, in order. So this disk creates an empty
 * *marker* file in the directory, flushes it and removes it. Every earlier change to directory
 * entries, including removals, is then durable.
 *
 * A crash may leave a marker behind. `list` does not show it, and the next flush or
 * `removeDirectory` removes it.
 *
 * Source: Microsoft, "File Caching" (Win32, Local File Systems), last paragraph.
 */
export class FlushingDisk implements Disk {
  readonly #disk: Disk;
  readonly #markers = new Mutex();
  /** Directories whose flush failed. A failure is final, so their user stops. */
  readonly #failures = new Map<string, KvsError>();

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  async syncDirectory(path: string): Promise<void> {
    try {
      await this.#disk.syncDirectory(path);
    } catch (error) {
      if (!isKvsError(error, "DISK_DENIED", "DISK_READ_ONLY")) throw error;
      await this.#markers.run(() => this.#flush(path));
    }
  }

  async list(directory: string): Promise<string[]> {
    return (await this.#disk.list(directory)).filter((name) => !name.startsWith(MARKER));
  }

  async removeDirectory(path: string): Promise<void> {
    for (const name of await this.#disk.list(path)) {
      if (name.startsWith(MARKER)) await this.#remove(`${path}/${name}`);
    }
    await this.#disk.removeDirectory(path);
  }

  open(path: string, options?: OpenOptions): Promise<File> {
    return this.#disk.open(path, options);
  }

  rename(from: string, to: string): Promise<void> {
    return this.#disk.rename(from, to);
  }

  unlink(path: string): Promise<void> {
    return this.#disk.unlink(path);
  }

  makeDirectory(path: string): Promise<void> {
    return this.#disk.makeDirectory(path);
  }

  stat(path: string): Promise<FileStat | undefined> {
    return this.#disk.stat(path);
  }

  lock(path: string): Promise<FileLock> {
    return this.#disk.lock(path);
  }

  space(path: string): Promise<DiskSpace> {
    return this.#disk.space(path);
  }

  get backgroundReadsMax(): number | undefined {
    return this.#disk.backgroundReadsMax;
  }

  overwritingTakesSpace(path: string): boolean {
    return this.#disk.overwritingTakesSpace?.(path) ?? false;
  }

  forReading(): DiskReader {
    return this.#disk.forReading?.() ?? this;
  }

  async #flush(directory: string): Promise<void> {
    const earlier = this.#failures.get(directory);
    if (earlier !== undefined) throw earlier;
    try {
      const marker = await this.#createMarker(directory);
      if (marker === undefined) return;
      try {
        await marker.datasync();
      } finally {
        await marker.close();
        await this.#remove(marker.path);
      }
    } catch (cause) {
      if (!isKvsError(cause) || cause.code === "DISK_NOT_FOUND") throw cause;
      const message =
        `could not sync the directory "${directory}" to disk (${cause.code}); ` +
        "close the store, and open it again";
      const details = { path: directory };
      const failure = new KvsError("DISK_SYNC_FAILED", message, {
        outcome: "unknown",
        details,
        cause,
      });
      this.#failures.set(directory, failure);
      throw failure;
    }
  }

  /** @returns `undefined` if this process may not create files there, and so has made no names that need a flush. */
  async #createMarker(directory: string): Promise<File | undefined> {
    for (let attempt = 1; ; attempt++) {
      const path = `${directory}/${MARKER}${attempt}`;
      try {
        // Opening an old marker would add nothing to the log.
        return await this.#disk.open(path, { create: "exclusive" });
      } catch (error) {
        if (isKvsError(error, "DISK_DENIED", "DISK_READ_ONLY")) return undefined;
        if (attempt === ATTEMPTS_MAX) throw error;
        if (isKvsError(error, "DISK_EXISTS")) await this.#remove(path);
      }
    }
  }

  /** A marker that stays does no harm. */
  #remove(marker: string): Promise<void> {
    return this.#disk.unlink(marker).catch(() => undefined);
  }
}
