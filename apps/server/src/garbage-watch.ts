import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { MemoryBudget } from "@kvs/env";

/** When garbage is looked for: so much of a group is left, and of a large one so many bytes. */
const TIGHT_SHARE = 0.4;
const TIGHT_BYTES: number = 256 << 20;
/** How much of it there has to be since the last time. */
const GARBAGE_BYTES: number = 32 << 20;
const LOOK_MS = 200;
/** Long requests leave 100 MB of garbage between two such looks, so they cause one whenever they have moved this much. */
const LOOK_BYTES: number = 8 << 20;
/** Shorter pieces of memory die young, and V8 collects them in time. */
const LONG_BYTES: number = 256 << 10;

type Usage = Pick<NodeJS.MemoryUsage, "rss" | "arrayBuffers" | "heapUsed">;

/** The process whose garbage is watched. */
export interface WatchedProcess {
  usage(): Usage;
  /** Stops, collects the garbage among young objects or among all, and frees its buffers. */
  collect(among: "young" | "all"): void;
}

/**
 * A budget for a process that may have only so many bytes, which collects garbage while it uses most of them. V8 looks at its own
 * heap, which is small: it lets 100 MB and more of long buffers lie outside of it, and in a group of 512 MB these end the process.
 */
export function watchedBudget(limitBytes: number, groupBytes: number): MemoryBudget {
  setFlagsFromString("--expose-gc");
  const gc = runInNewContext("gc") as (options?: { readonly type: "minor" }) => void;
  setFlagsFromString("--no-expose-gc"); // bytecode that is saved under other flags is useless to the next start
  const collect: WatchedProcess["collect"] = (among) => {
    // Or another thread frees the buffers, some time later. V8 reads the flag at each collection: array-buffer-sweeper.cc.
    setFlagsFromString("--no-concurrent-array-buffer-sweeping");
    if (among === "young") gc({ type: "minor" });
    else gc();
    setFlagsFromString("--concurrent-array-buffer-sweeping");
  };
  const usage = (): NodeJS.MemoryUsage => process.memoryUsage();
  const budget = new WatchedBudget(limitBytes, groupBytes, { usage, collect });
  setInterval(() => budget.look(), LOOK_MS).unref();
  return budget;
}

/** Looks for garbage as long requests take memory and give it back, however fast the machine is. */
export class WatchedBudget extends MemoryBudget {
  readonly #groupBytes: number;
  readonly #process: WatchedProcess;
  /** Taken or given back since the last look. */
  #movedBytes = 0;
  /** Given back since the last collection. */
  #releasedBytes = 0;
  /** The least that buffers have taken since then. */
  #leastBytes = 0;

  constructor(limitBytes: number, groupBytes: number, watched: WatchedProcess) {
    super(limitBytes);
    this.#groupBytes = groupBytes;
    this.#process = watched;
  }

  override tryTake(bytes: number): boolean {
    const isTaken = super.tryTake(bytes);
    if (isTaken) this.#note(bytes);
    return isTaken;
  }

  override charge(bytes: number): void {
    super.charge(bytes);
    this.#note(bytes);
  }

  override give(bytes: number): void {
    super.give(bytes);
    this.#note(bytes);
    if (bytes >= LONG_BYTES) this.#releasedBytes += bytes; // after the look: the caller still holds them
  }

  /** Collects garbage if that is due: first among young objects, which takes a tenth of the time and often suffices. */
  look(): void {
    const watched = this.#process;
    this.#movedBytes = 0;
    const before = watched.usage();
    if (!this.#isDue(before)) return;
    watched.collect("young");
    const after = watched.usage();
    this.#releasedBytes = Math.max(0, this.#releasedBytes - (before.rss - after.rss));
    if (!this.#isDue(after)) return;
    watched.collect("all");
    this.#releasedBytes = 0;
    this.#leastBytes = watched.usage().arrayBuffers;
  }

  #isDue({ rss, arrayBuffers, heapUsed }: Usage): boolean {
    const groupBytes = this.#groupBytes;
    this.#leastBytes = Math.min(this.#leastBytes, arrayBuffers); // V8 has collected some itself
    const freeBytes = groupBytes - rss;
    // Growth misses texts, and buffers that were in use at the last collection. Near the end, all that was given back counts.
    const isNearEnd = freeBytes <= tightBytesOf(groupBytes) / 2;
    const grownBytes = arrayBuffers - this.#leastBytes;
    const garbageBytes = Math.max(grownBytes, isNearEnd ? this.#releasedBytes : 0);
    return isCollectionDue(freeBytes, garbageBytes, { groupBytes, heapUsed });
  }

  #note(bytes: number): void {
    if (bytes < LONG_BYTES) return;
    this.#movedBytes += bytes;
    if (this.#movedBytes >= LOOK_BYTES) this.look();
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
  const isTight = freeBytes <= tightBytesOf(groupBytes);
  return isTight && garbageBytes >= Math.max(GARBAGE_BYTES, heapUsed / 2);
}

function tightBytesOf(groupBytes: number): number {
  return Math.min(groupBytes * TIGHT_SHARE, TIGHT_BYTES);
}
