/**
 * Notices that another program has removed or replaced an open file. The system goes on writing
 * and syncing such a file without an error, and discards it when it is closed.
 */
import { type Stats, fstatSync } from "node:fs";
import { lstat } from "node:fs/promises";

/** The open files of one disk that are expected to keep a name. */
export class RemovalWatch {
  /** The inode of each watched descriptor. */
  readonly #inodes = new Map<number, number>();

  /** Watches a descriptor, unless its file system counts no links. */
  add(fd: number, stats: Stats): void {
    if (stats.nlink > 0) this.#inodes.set(fd, stats.ino);
  }

  /** Stops watching a descriptor. Call it before the descriptor is closed. */
  delete(fd: number): void {
    this.#inodes.delete(fd);
  }

  /** Stops watching the file at `place`, which the disk itself is about to remove or replace. */
  async expectRemoval(place: string): Promise<void> {
    if (this.#inodes.size === 0) return;
    const found = await lstat(place).catch(() => undefined); // the removal reports the error
    for (const [fd, inode] of this.#inodes) {
      if (inode === found?.ino) this.#inodes.delete(fd);
    }
  }

  /** Whether a watched file has lost its last name. Cost: one fstat(2). */
  isRemoved(fd: number): boolean {
    try {
      return this.#inodes.has(fd) && fstatSync(fd).nlink === 0;
    } catch {
      return false; // the write or sync that follows reports a failing disk
    }
  }
}
