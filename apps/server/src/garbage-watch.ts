import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { MemoryBudget } from "@kvs/env";
import { processStatusBytes } from "@kvs/node/internal";

/** When garbage is looked for: so much of a group is left, and of a large one so many bytes. */
const TIGHT_SHARE = 0.4;
const TIGHT_BYTES: number = 256 << 20;
/** When it is collected as fast as it comes. Earlier, that would cost long requests a tenth of their rate. */
const NEAR_END_SHARE = 0.25;
const NEAR_END_BYTES: number = 128 << 20;
/** The memory counts as exhausted if a full collection leaves only so much free. Requests can take 60 MB more before an eviction has its effect. */
const EXHAUSTED_BYTES: number = 88 << 20;
/** With so little free, even the first such collection leads to an eviction. */
const CRITICAL_BYTES: number = 64 << 20;
/** What requests give back is an estimate. After collections in vain it counts for less, down to this part. */
const TRUST_MIN = 1 / 8;
/** How much garbage there has to be since the last time. */
const GARBAGE_BYTES: number = 32 << 20;
const LOOK_MS = 200;
/** Long requests leave 150 MB of garbage in that time. So near the end it looks more often, and whenever they have moved so much. */
const NEAR_END_LOOK_MS = 25;
const LOOK_BYTES: number = 8 << 20;
/** Shorter pieces of memory die young, and V8 collects them in time. */
const LONG_BYTES: number = 256 << 10;

type Usage = Pick<NodeJS.MemoryUsage, "rss" | "arrayBuffers" | "heapUsed" | "heapTotal">;

/** The process whose garbage is watched. */
export interface WatchedProcess {
  usage(): Usage;
  /**
   * Stops, collects the garbage among young objects or among all, and frees its buffers. With `pages`, the heap also returns its
   * free pages to the system, which takes twice as long.
   */
  collect(among: "young" | "all" | "pages"): void;
  /** The system ends the process beyond so many bytes, as that of a control group. Default: it does not. */
  readonly fatalBytes?: number | undefined;
  /** How much of the resident memory are files, which the system drops before it ends the process. Default: none. */
  fileBytes?(): number;
}

/**
 * A budget for a process that may have only so many bytes, which collects garbage while it uses most of them. V8 looks at its own
 * heap, which is small: it lets 100 MB and more of long buffers lie outside of it, and in a group of 512 MB these end the process.
 */
export function watchedBudget(
  limitBytes: number,
  groupBytes: number,
  fatalBytes: number | undefined,
): MemoryBudget {
  setFlagsFromString("--expose-gc");
  const gc = runInNewContext("gc") as (options?: Readonly<Record<string, string>>) => void;
  setFlagsFromString("--no-expose-gc"); // bytecode that is saved under other flags is useless to the next start
  const collect: WatchedProcess["collect"] = (among) => {
    // Or another thread frees the buffers, some time later. V8 reads the flag at each collection: array-buffer-sweeper.cc.
    setFlagsFromString("--no-concurrent-array-buffer-sweeping");
    if (among === "young") gc({ type: "minor" });
    else if (among === "all") gc();
    else gc({ type: "major", flavor: "last-resort" });
    setFlagsFromString("--concurrent-array-buffer-sweeping");
  };
  const usage = (): NodeJS.MemoryUsage => process.memoryUsage();
  const budget = new WatchedBudget(limitBytes, groupBytes, {
    usage,
    collect,
    fatalBytes,
    fileBytes: () => processStatusBytes("RssFile") ?? 0, // 50 to 70 MB, most of it Node.js itself
  });
  setInterval(() => budget.look(), LOOK_MS).unref();
  setInterval(() => budget.lookNearEnd(), NEAR_END_LOOK_MS).unref();
  return budget;
}

/** Looks for garbage as long requests take memory and give it back, however fast the machine is. */
export class WatchedBudget extends MemoryBudget {
  readonly #groupBytes: number;
  readonly #nearEndBytes: number;
  readonly #process: WatchedProcess;
  /** Taken or given back since the last look. */
  #movedBytes = 0;
  /** Given back since the last collection. */
  #releasedBytes = 0;
  #trust = 1;
  /** The least that buffers, the heap and the whole process have taken since then. */
  #leastBytes = 0;
  #leastHeapBytes = 0;
  #leastResidentBytes = Infinity;
  /** The largest size of the heap since it last returned its free pages. */
  #mostHeapBytes = 0;
  /** As of the last full collection. */
  #fileBytes = 0;
  #wasExhausted = false;

  constructor(limitBytes: number, groupBytes: number, watched: WatchedProcess) {
    super(limitBytes);
    this.#groupBytes = groupBytes;
    this.#nearEndBytes = Math.min(groupBytes * NEAR_END_SHARE, NEAR_END_BYTES);
    this.#process = watched;
  }

  protected override onChange(bytes: number): void {
    if (Math.abs(bytes) < LONG_BYTES) return;
    this.#movedBytes += Math.abs(bytes);
    if (this.#movedBytes >= LOOK_BYTES) this.lookNearEnd();
    if (bytes < 0) this.#releasedBytes -= bytes; // after the look: the caller still holds them
  }

  /** Collects garbage if that is due, and if at most so much of the group is free. */
  look(freeBytesMax: number = Infinity): void {
    this.#movedBytes = 0;
    try {
      const usage = this.#process.usage();
      this.#leastBytes = Math.min(this.#leastBytes, usage.arrayBuffers); // V8 has collected some itself
      this.#leastHeapBytes = Math.min(this.#leastHeapBytes, usage.heapUsed);
      this.#leastResidentBytes = Math.min(this.#leastResidentBytes, usage.rss);
      this.#mostHeapBytes = Math.max(this.#mostHeapBytes, usage.heapTotal);
      if (this.#groupBytes - usage.rss > freeBytesMax) return;
      if (this.#hasSparePages(usage)) {
        if (this.#isExhausted(this.#collectAll("pages", usage))) this.onExhausted?.();
      } else if (this.#isDue(usage)) this.#collect(usage);
    } catch {
      // A process without a free file descriptor cannot read its usage. The next look may.
    }
  }

  lookNearEnd(): void {
    this.look(this.#nearEndBytes);
  }

  /** First among young objects, which is quick and often suffices. */
  #collect(before: Usage): void {
    const watched = this.#process;
    watched.collect("young");
    const between = watched.usage();
    this.#releasedBytes = Math.max(0, this.#releasedBytes - (before.rss - between.rss));
    if (this.#isDue(between)) this.#collectOld(between);
  }

  /**
   * If a full collection leaves the memory exhausted, the heap returns its pages too, which frees about 50 MB. That carries the
   * process over one peak, such as the write of a document of 15 MB, for which nobody should be evicted. But the heap takes those
   * pages again within seconds. So the exhaustion is reported if it remains, if the previous full collection has found it too,
   * or if it is critical.
   */
  #collectOld(before: Usage): void {
    const wasExhausted = this.#wasExhausted;
    const peak = this.#collectAll("all", before);
    this.#wasExhausted = this.#isExhausted(peak);
    if (!this.#wasExhausted) return;
    const isSerious = wasExhausted || this.#isExhausted(peak, CRITICAL_BYTES);
    if (this.#isExhausted(this.#collectAll("pages", peak)) || isSerious) this.onExhausted?.();
  }

  /** @returns The usage afterwards. */
  #collectAll(among: "all" | "pages", before: Usage): Usage {
    this.#process.collect(among);
    const after = this.#process.usage();
    const { rss, arrayBuffers, heapUsed, heapTotal } = after;
    if (among === "pages") this.#mostHeapBytes = heapTotal;
    if (this.#process.fatalBytes !== undefined) this.#fileBytes = this.#process.fileBytes?.() ?? 0;
    this.#trust = before.rss - rss >= LOOK_BYTES ? 1 : Math.max(TRUST_MIN, this.#trust / 2);
    this.#releasedBytes = 0;
    this.#leastBytes = arrayBuffers;
    this.#leastHeapBytes = heapUsed;
    this.#leastResidentBytes = rss;
    return after;
  }

  /**
   * A heap that shrinks keeps its pages for later, and no ordinary collection frees them. So after one query with a heap of 200 MB,
   * long buffers would have 150 MB less for good.
   */
  #hasSparePages({ rss, heapUsed, heapTotal }: Usage): boolean {
    const [freeBytes, spareBytes] = [this.#groupBytes - rss, this.#mostHeapBytes - heapTotal];
    if (freeBytes <= this.#nearEndBytes / 2) return spareBytes >= GARBAGE_BYTES / 2;
    return freeBytes <= this.#nearEndBytes && spareBytes >= Math.max(GARBAGE_BYTES, heapUsed);
  }

  #isExhausted({ rss }: Usage, freeBytesMax: number = EXHAUSTED_BYTES): boolean {
    return (this.#process.fatalBytes ?? Infinity) - (rss - this.#fileBytes) <= freeBytesMax;
  }

  #isDue(usage: Usage): boolean {
    const { rss, arrayBuffers, heapUsed } = usage;
    const groupBytes = this.#groupBytes;
    const freeBytes = groupBytes - rss;
    let garbageBytes = arrayBuffers - this.#leastBytes;
    if (freeBytes <= this.#nearEndBytes) {
      const grownBytes = garbageBytes + heapUsed - this.#leastHeapBytes;
      // Growth misses what was in use at the last collection.
      garbageBytes = Math.max(grownBytes, this.#releasedBytes * this.#trust);
    }
    if (!this.#isExhausted(usage))
      return isCollectionDue(freeBytes, garbageBytes, { groupBytes, heapUsed });
    // Only a collection can lead to an eviction, so any growth counts now: sockets take memory outside the heap and the buffers.
    return Math.max(garbageBytes, rss - this.#leastResidentBytes) >= GARBAGE_BYTES / 2;
  }
}

/**
 * Whether to stop and collect. That takes 15 ms of the processor for a heap of 30 MB, 80 ms for one of 200 MB: the more
 * is on the heap, the more garbage it has to be worth.
 */
export function isCollectionDue(
  freeBytes: number,
  garbageBytes: number,
  { groupBytes, heapUsed }: { readonly groupBytes: number; readonly heapUsed: number },
): boolean {
  const isTight = freeBytes <= Math.min(groupBytes * TIGHT_SHARE, TIGHT_BYTES);
  return isTight && garbageBytes >= Math.max(GARBAGE_BYTES, heapUsed / 2);
}
