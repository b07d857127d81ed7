import { closeSync, openSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import { lackOfProgram } from "./requirements.ts";
import { type Mounted, type Sandbox, makeSparse, run } from "./sandbox.ts";

const SIZE_BYTES: number = 24 << 20;
const BALLAST_BYTES: number = 6 << 20;
/** A Btrfs is hardly made smaller. Half of it is for names, of which two copies are kept. */
const BTRFS_BYTES: number = 160 << 20;
/** Leaves a store some 25 MiB there. */
const BTRFS_BALLAST_BYTES: number = 50 << 20;
const CHUNK_BYTES: number = 64 << 10;
const PAGE_BYTES = 4096;

/** A small file system, which other files than the store's can fill. */
export class FullDisk {
  readonly #mounted: Mounted;
  readonly #sizeBytes: number;
  readonly #ballastBytes: number;

  private constructor(mounted: Mounted, sizeBytes: number, ballastBytes: number) {
    this.#mounted = mounted;
    this.#sizeBytes = sizeBytes;
    this.#ballastBytes = ballastBytes;
  }

  /** A file system in memory. @throws If the system refuses the mount. */
  static create(sandbox: Sandbox, number: number, sizeBytes: number = SIZE_BYTES): FullDisk {
    const options = ["-t", "tmpfs", "-o", `size=${sizeBytes}`, "tmpfs"];
    return new FullDisk(sandbox.mount(`full-${number}`, ...options), sizeBytes, BALLAST_BYTES);
  }

  /**
   * A file system on which overwriting takes space, too.
   *
   * @returns `undefined` if this machine has no such.
   * @throws If the system refuses the mount.
   */
  static createBtrfs(sandbox: Sandbox, number: number): FullDisk | undefined {
    if (lackOfProgram("mkfs.btrfs", "btrfs-progs") !== undefined) return undefined;
    const file = makeSparse(join(sandbox.folder, `btrfs-${number}.img`), BTRFS_BYTES);
    run("mkfs.btrfs", "--quiet", file);
    const mounted = sandbox.mount(`btrfs-${number}`, "-o", "loop", file);
    return new FullDisk(mounted, BTRFS_BYTES, BTRFS_BALLAST_BYTES);
  }

  path(name: string): string {
    return join(this.#mounted.folder, name);
  }

  /** Takes a part of the space, to be given back later. */
  addBallast(): void {
    this.#write("ballast", this.#ballastBytes);
  }

  /** Takes every free byte. */
  takeAllSpace(): void {
    this.#write("filling", this.#sizeBytes);
  }

  /** Removes what is not the store's. */
  giveAllSpaceBack(): void {
    for (const name of ["ballast", "filling"]) rmSync(this.path(name), { force: true });
    run("sync", "--file-system", this.#mounted.folder); // else Btrfs tells of it half a minute later
  }

  remove(): void {
    this.#mounted.unmount();
  }

  /** Writes so many bytes, or as many as there is room for. */
  #write(name: string, sizeBytes: number): void {
    const fd = openSync(this.path(name), "a");
    try {
      let written = writeSome(fd, CHUNK_BYTES, sizeBytes);
      written += writeSome(fd, PAGE_BYTES, sizeBytes - written);
    } finally {
      closeSync(fd);
    }
  }
}

/** @returns Bytes written before the disk was full. */
function writeSome(fd: number, chunkBytes: number, sizeBytes: number): number {
  const chunk = new Uint8Array(chunkBytes).fill(1);
  let written = 0;
  while (written < sizeBytes) {
    try {
      written += writeSync(fd, chunk, 0, Math.min(chunkBytes, sizeBytes - written));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOSPC") break;
      throw error;
    }
  }
  return written;
}
