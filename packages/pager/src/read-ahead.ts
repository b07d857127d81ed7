import { type Environment, FreshSet } from "@kvs/env/internal";
import { HEADER_COPIES } from "./file-header.ts";
import { type PageId } from "./page-id.ts";
import { type PageLoader } from "./page-loader.ts";

/**
 * Lists up to `pagesMax` pages that a reader will need next, in that order, cached or not. It may
 * look at cached pages, and must not load or change any.
 */
export type PageForecast = (pagesMax: number) => readonly PageId[];

/** The longest forecast: 1 MiB, which is several rounds of a server's concurrent reads. */
const FORECAST_PAGES_MAX = 256;
/** The most pages that are queued or being read, for all readers together. */
const PENDING_PAGES_MAX = 1024;
/** Both are at most this part of the cache, half of what `Replacement` keeps for such pages. */
const CACHE_DIVISOR = 32;
/** Even the smallest cache reads ahead, so that no size of cache has a path of its own. */
const PAGES_MIN = 4;
/** The reads under way on a disk that does not state its `backgroundReadsMax`. */
const READS_DEFAULT = 16;

/**
 * Reads the pages that will be needed soon, many at once. A network volume takes a millisecond or
 * more for one read, and about as long for dozens.
 *
 *   unexpected miss ──▶ the reader's forecast ──▶ queue ──▶ reads under way ──▶ cache
 *
 * 1. A forecast is made only after a miss that waits for the disk, and that no earlier forecast has
 *    named. So a reader pays nothing while this cache or the operating system's has its pages. A
 *    reader keeps no state for this: its next forecast starts wherever it then is.
 * 2. The reads under way leave threads for the log's syncs. A page that a reader waits for does not
 *    wait in the queue.
 * 3. A forecast changes no result, and may name any page. `PageLoader` discards a page that fails
 *    to verify, or that is freed or created during its read, and reports nothing.
 * 4. A page takes its frame when it arrives. `Replacement` keeps it until its reader has had time
 *    to use it, and does not take that use for a sign of a hot page.
 *
 * Queued pages that are neighbors in the file are read with one call.
 */
export class ReadAhead {
  readonly #hooks: Environment["hooks"];
  readonly #loader: PageLoader;
  readonly #readsMax: number;
  readonly #pendingMax: number;
  /** The pages whose reads have not begun, oldest first. */
  readonly #queued = new FreshSet<PageId>();
  /** The reads under way, and the pages that they cover. */
  #readCount = 0;
  #readingPages = 0;
  /** Whether no forecast had named the page of the latest miss. `requestOnce` resets it. */
  #isMissUnexpected = false;
  #isClosed = false;

  constructor(environment: Environment, loader: PageLoader, frameCount: number) {
    this.#hooks = environment.hooks;
    this.#loader = loader;
    this.#readsMax = environment.disk.backgroundReadsMax ?? READS_DEFAULT;
    const share = Math.floor(frameCount / CACHE_DIVISOR);
    this.#pendingMax = Math.min(Math.max(share, PAGES_MIN), PENDING_PAGES_MAX);
  }

  noteMiss(id: PageId): void {
    this.#isMissUnexpected = !this.#queued.has(id) && !this.#loader.isReadingAhead(id);
  }

  /** Starts reading the pages of a forecast, if invariant 1 calls for one. */
  request(forecast: PageForecast): void {
    if (!this.#isMissUnexpected || !this.#loader.isDiskSlow || this.#isClosed) return;
    const queued = this.#queued;
    const queuedMax = this.#pendingMax - this.#readingPages;
    if (queued.size >= queuedMax) return;
    for (const id of forecast(Math.min(this.#pendingMax, FORECAST_PAGES_MAX))) {
      if (queued.size === queuedMax) break;
      if (id >= HEADER_COPIES && this.#loader.isLacking(id)) queued.add(id);
    }
    this.#startReads();
  }

  /** As `request`, for a caller that cannot tell whether it has missed a page since its last call. */
  requestOnce(forecast: PageForecast): void {
    this.request(forecast);
    this.#isMissUnexpected = false;
  }

  /** Starts no more reads. */
  close(): void {
    this.#isClosed = true;
  }

  #startReads(): void {
    for (const id of this.#queued) {
      if (this.#readCount >= this.#readsMax || this.#isClosed) return;
      if (this.#take(id)) void this.#readWithNeighbors(id);
    }
  }

  /** Removes a page from the queue. Returns whether it was queued, and still has to be read. */
  #take(id: number): boolean {
    return this.#queued.delete(id as PageId) && this.#loader.isLacking(id as PageId);
  }

  async #readWithNeighbors(id: PageId): Promise<void> {
    const countMax = this.#loader.runPagesMax(id);
    let first: number = id;
    let count = 1;
    while (count < countMax && this.#take(first + count)) count++;
    for (; count < countMax && this.#take(first - 1); count++) first--;
    this.#hooks.probe("pager.read-ahead");
    this.#readCount++;
    this.#readingPages += count;
    await this.#loader.readAhead(first as PageId, count);
    this.#readCount--;
    this.#readingPages -= count;
    this.#startReads();
  }
}
