import {
  type Clock,
  type Environment,
  type File,
  isKvsError,
  readFullyAtSync,
} from "@kvs/env/internal";
import { EvictionWatch } from "./eviction-watch.ts";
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
/** After so many blocks, an early one has arrived, and can show whether the system keeps them. */
const SAMPLED_FROM_BLOCKS = 8;
/** So many slow samples in a row are not the processor's fault. */
const SLOW_SAMPLES_MAX = 8;
/** Fast reads after which a block's memory is given up. Among slow reads it would be made again and again. */
const WASTE_KEPT_READS = 4096;
/** Pages from one sample to the next: the system reads ahead of neighbours. */
const SAMPLE_STRIDE = 131;

/**
 * Reads pages, and has the system read their neighbours as well where it has to ask the disk: of a store
 * that was just opened, most pages are wanted sooner or later, and a disk reads hundreds in a row in the
 * time of a few single ones. The neighbours stay in the system's memory, not in frames: there they would
 * push out what is used.
 *
 * A block of pages is read once, and only while single pages turn out to be slow. Once the system drops blocks
 * that were read earlier, as under a limit of memory, no more are read: each would push out another.
 * All this begins anew when the system has evicted a file that it had cached.
 */
export class ReadAround {
  readonly #clock: Clock;
  readonly #file: File;
  readonly #seen: Set<number> = new Set();
  /** The same blocks, in the order in which they were read. */
  readonly #order: number[] = [];
  readonly #isForced: boolean;
  readonly #evictions = new EvictionWatch();
  readonly #blocksMax: number;
  #underWay = 0;
  #slowSamples = 0;
  /** Whether the disk was asked for the last page of a block that was not read. */
  #isSlow = false;
  /** How many pages did not ask the disk since the last block was read. */
  #fastReads = 0;
  /** What the blocks are read into; nobody looks at it. */
  #waste: Uint8Array | undefined;

  constructor(environment: Environment, file: File, frameCount: number) {
    this.#clock = environment.clock;
    this.#file = file;
    this.#isForced = environment.hooks.buggify("pager.read-around");
    this.#blocksMax = Math.ceil((frameCount * CACHES_MAX) / BLOCK_PAGES);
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

  get #hasStopped(): boolean {
    return this.#order.length === this.#blocksMax || this.#slowSamples === SLOW_SAMPLES_MAX;
  }

  #timed<T>(id: PageId, read: () => T): T {
    const startMs = this.#clock.monotonicMs();
    const result = read();
    if (result === undefined) return result;
    const isSlow = this.#clock.monotonicMs() - startMs > SLOW_PAGE_MS;
    if (!this.#hasStopped && !this.#seen.has(blockOf(id))) this.#isSlow = isSlow;
    else if (this.#evictions.note(isSlow, startMs)) this.#forgetBlocks();
    if (!isSlow && ++this.#fastReads === WASTE_KEPT_READS) this.#waste = undefined;
    return result;
  }

  #forgetBlocks(): void {
    this.#seen.clear();
    this.#order.length = 0;
    this.#slowSamples = 0;
  }

  #blockToRead(id: PageId): number | undefined {
    if (this.#hasStopped || !(this.#isSlow || this.#isForced)) return undefined;
    const block = blockOf(id);
    return this.#seen.has(block) ? undefined : block;
  }

  #begin(block: number): Uint8Array {
    this.#seen.add(block);
    this.#order.push(block);
    this.#fastReads = 0;
    const waste = this.#waste ?? new Uint8Array(BLOCK_PAGES * PAGE_BYTES);
    if (this.#order.length >= SAMPLED_FROM_BLOCKS) this.#sample(waste.subarray(0, PAGE_BYTES));
    this.#waste = this.#hasStopped ? undefined : waste;
    return waste;
  }

  /** Reads a page of an early block, another one each time: the system keeps what was asked for twice. */
  #sample(target: Uint8Array): void {
    const count = this.#order.length;
    const page = this.#order[count >>> 2]! * BLOCK_PAGES + ((count * SAMPLE_STRIDE) % BLOCK_PAGES);
    const startMs = this.#clock.monotonicMs();
    try {
      this.#file.readAtSync(target, page * PAGE_BYTES);
    } catch (error) {
      if (!isKvsError(error)) throw error; // a request for that page reports it
    }
    const isSlow = this.#clock.monotonicMs() - startMs > SLOW_PAGE_MS;
    this.#slowSamples = isSlow ? this.#slowSamples + 1 : 0;
  }
}

function blockOf(id: PageId): number {
  return Math.floor(id / BLOCK_PAGES);
}
