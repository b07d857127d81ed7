import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ensureFile, ensureProgram } from "../debian.ts";

const SOURCE = join(import.meta.dirname, "slow-reads.c");

/**
 * Delays a process's reads from the disk, through the library in slow-reads.c. A timer in the
 * process would hide that a read occupies a thread, and a tracer would stop the process at every
 * read from the cache too.
 */
export class SlowReads {
  /** Runs the program whose command line follows, with the library. */
  readonly command: readonly string[];
  /** Holds the library's `struct control`. */
  readonly #controlFile: string;

  private constructor(library: string, controlFile: string) {
    this.command = ["env", `LD_PRELOAD=${library}`, `SLOW_READS_FILE=${controlFile}`];
    this.#controlFile = controlFile;
  }

  /** Compiles the library into `folder`, or returns why that is impossible. */
  static create(folder: string): SlowReads | string {
    const missing = ensureProgram("cc", "gcc") ?? ensureFile("/usr/include/unistd.h", "libc6-dev");
    if (missing !== undefined) return missing;
    const library = join(folder, "slow-reads.so");
    const flags = ["-O2", "-shared", "-fPIC", "-o", library];
    const { status, stderr } = spawnSync("cc", [...flags, SOURCE], { encoding: "utf8" });
    if (status !== 0) return `slow-reads.c could not be compiled: ${stderr.trim()}`;
    const controlFile = join(folder, "slow-reads.control");
    writeFileSync(controlFile, new Uint32Array(2));
    return new SlowReads(library, controlFile);
  }

  /** The number of reads that have been delayed so far. */
  get count(): number {
    return new Uint32Array(Uint8Array.from(readFileSync(this.#controlFile)).buffer)[1]!;
  }

  /** Delays each read from the disk by `delayMs` while `work` runs. */
  async during<T>(delayMs: number, work: () => Promise<T>): Promise<T> {
    this.#setDelay(delayMs);
    try {
      return await work();
    } finally {
      this.#setDelay(0);
    }
  }

  #setDelay(delayMs: number): void {
    // The process has mapped the file, so it must not be truncated.
    writeFileSync(this.#controlFile, Uint32Array.of(1000 * delayMs), { flag: "r+" });
  }
}
