import { type Clock, type Environment, type File, isKvsError, readFullyAtSync } from "@kvs/env";
import { PAGE_BYTES } from "./page-header.ts";
import { type PageId } from "./page-id.ts";

/** Neighbours read together: 2 MiB. A disk takes a few times as long for them as for one page. */
const BLOCK_PAGES = 512;
/** What is read in all, as a multiple of the cache: more the system may not be able to keep. */
const CACHES_MAX = 32;
/** Blocks on their way at once, so that other reads find a thread. */
const UNDER_WAY_MAX = 2;
/** A page that the system has in its memory takes a few microseconds. */
const SLOW_PAGE_MS = 0.03;

/**
 * Reads pages, and has the system read their neighbours as well where it has to ask the disk: of a store
 * that was just opened, most pages are wanted sooner or later, and a disk reads hundreds in a row in the
 * time of a few single ones. The neighbours stay in the system's memory, not in frames: there they would
 * push out what is used.
 *
 * A block of pages is read once, and only while single pages turn out to be slow.
 */
export class ReadAround {
  readonly #clock: Clock;
  readonly #file: File;
  readonly #seen: Set<number> = new Set();
  readonly #isForced: boolean;
  #blocksLeft: number;
  #underWay = 0;
  /** Whether the disk was asked for the last page of a block that was not read. */
  #isSlow = false;
  /** What the blocks are read into; nobody looks at it. */
  #waste: Uint8Array | undefined;

  constructor(environment: Environment, file: File, frameCount: number) {
    this.#clock = environment.clock;
    this.#file = file;
    this.#isForced = environment.hooks.buggify("pager.read-around");
    this.#blocksLeft = Math.ceil((frameCount * CACHES_MAX) / BLOCK_PAGES);
  }

  /** `readFullyAtSync` of a page. */
  readSync(id: PageId, target: Uint8Array): number {
    const position = id * PAGE_BYTES;
    const block = this.#blockToRead(id);
    if (block !== undefined) {
      try {
        this.#file.readAtSync(this.#begin(block), block * BLOCK_PAGES * PAGE_BYTES);
      } catch (error) {
        if (!isKvsError(error)) throw error; // a neighbour's fault is not this page's
      }
    }
    return this.#timed(id, () => readFullyAtSync(this.#file, target, position));
  }

  /** `tryReadAt` of a page. */
  tryRead(id: PageId, target: Uint8Array): number | undefined {
    return this.#timed(id, () => this.#file.tryReadAt(target, id * PAGE_BYTES));
  }

  /** Has the neighbours of a page read while others run. */
  readLater(id: PageId): void {
    if (this.#underWay === UNDER_WAY_MAX) return;
    const block = this.#blockToRead(id);
    if (block === undefined) return;
    this.#underWay++;
    this.#file
      .readAt(this.#begin(block), block * BLOCK_PAGES * PAGE_BYTES)
      .catch(() => undefined) // a request for one of the pages reports it
      .finally(() => {
        this.#underWay--;
      });
  }

  #timed<T>(id: PageId, read: () => T): T {
    if (this.#blocksLeft === 0 || this.#seen.has(blockOf(id))) return read();
    const startMs = this.#clock.monotonicMs();
    const result = read();
    if (result === undefined) return result;
    this.#isSlow = this.#clock.monotonicMs() - startMs > SLOW_PAGE_MS;
    if (!this.#isSlow) this.#waste = undefined;
    return result;
  }

  #blockToRead(id: PageId): number | undefined {
    if (this.#blocksLeft === 0 || !(this.#isSlow || this.#isForced)) return undefined;
    const block = blockOf(id);
    return this.#seen.has(block) ? undefined : block;
  }

  #begin(block: number): Uint8Array {
    this.#seen.add(block);
    this.#blocksLeft--;
    const waste = this.#waste ?? new Uint8Array(BLOCK_PAGES * PAGE_BYTES);
    this.#waste = this.#blocksLeft === 0 ? undefined : waste;
    return waste;
  }
}

function blockOf(id: PageId): number {
  return Math.floor(id / BLOCK_PAGES);
}
