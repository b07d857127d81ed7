import { assert } from "@kvs/env/internal";
import { type FrameCache } from "./frame-cache.ts";
import { NO_PAGE, type PageId } from "./page-id.ts";
import { type PageLoader } from "./page-loader.ts";
import { PageMiss } from "./page-miss.ts";
import { closed } from "./pager-error.ts";
import { type PageForecast, type ReadAhead } from "./read-ahead.ts";
import { type Attempt, type FrameAllocator } from "./frame-allocator.ts";

/** A body that misses more pages than this is taken for one that makes no progress. */
const MISSES_MAX = 2 ** 24;

/**
 * Pages that are brought in for one body without pins: with few frames they could push each other out
 * for ever.
 */
const QUICK_LOADS_MAX = 16;

export interface AttemptRunnerDependencies {
  readonly path: string;
  readonly cache: FrameCache;
  readonly allocator: FrameAllocator;
  readonly loader: PageLoader;
  readonly ahead: ReadAhead;
  grow(pages: number): Promise<void>;
}

/**
 * Runs bodies of synchronous work on pages, and runs them again from their start after each miss, with
 * what was missing at hand. `Pager` says what bodies may do.
 */
export class AttemptRunner {
  misses = 0;
  readonly #deps: AttemptRunnerDependencies;
  readonly #miss = new PageMiss();
  #isClosed = false;

  constructor(deps: AttemptRunnerDependencies) {
    this.#deps = deps;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** From here on every attempt fails with `PAGER_CLOSED`. */
  close(): void {
    this.#isClosed = true;
  }

  /** Stops the body under way. */
  throwMiss(pageId: PageId, frames: number, pages: number, runPages: number = 1): never {
    const miss = this.#miss;
    miss.pageId = pageId;
    miss.runPages = runPages;
    miss.frames = frames;
    miss.pages = pages;
    this.misses++;
    if (pageId !== NO_PAGE) this.#deps.ahead.noteMiss(pageId);
    throw miss;
  }

  /** Makes up for a miss within this turn, if that is possible. */
  loadNow(id: PageId, runPages: number): void {
    if (!this.#isClosed && this.#deps.loader.loadNow(id, runPages)) this.misses++;
  }

  runNow<T>(body: () => T): T {
    for (let loads = 0; ; loads++) {
      try {
        return body();
      } catch (error) {
        if (error !== this.#miss || this.#isClosed || loads === QUICK_LOADS_MAX) throw error;
        if (!this.#deps.loader.loadNow(this.#miss.pageId, this.#miss.runPages)) throw error;
      }
    }
  }

  runSync<T>(body: () => T): T {
    const { path, cache, loader } = this.#deps;
    if (this.#isClosed) throw closed(path);
    try {
      for (let misses = 0; ; misses++) {
        try {
          return body();
        } catch (error) {
          if (error !== this.#miss) throw error;
        }
        assert(this.#miss.pageId !== NO_PAGE, "a body that only reads needs pages, nothing else");
        assert(misses < MISSES_MAX, "a body makes progress with one page at a time");
        cache.endPeriod();
        loader.loadSync(this.#miss.pageId, this.#miss.runPages);
      }
    } finally {
      cache.clearSpare();
    }
  }

  async run<T>(body: () => T, forecast?: PageForecast): Promise<T> {
    const { path, allocator } = this.#deps;
    let attempt: Attempt | undefined;
    try {
      for (let misses = 0; ; misses++) {
        if (this.#isClosed) throw closed(path);
        if (attempt !== undefined) allocator.returnSetAside(attempt); // and use it in this turn
        try {
          return body();
        } catch (error) {
          if (error !== this.#miss) throw error;
        }
        assert(misses < MISSES_MAX, "a body makes progress from run to run");
        attempt ??= allocator.begin();
        await this.#provide(attempt, forecast).catch((error: unknown) => {
          throw this.#isClosed ? closed(path) : error;
        });
      }
    } finally {
      if (attempt !== undefined) allocator.end(attempt);
    }
  }

  /** Provides what the last miss asked for. */
  async #provide(attempt: Attempt, forecast: PageForecast | undefined): Promise<void> {
    const { cache, allocator, loader, ahead } = this.#deps;
    const { pageId, runPages, frames, pages } = this.#miss;
    cache.endPeriod();
    if (pageId !== NO_PAGE) {
      const loading = loader.load(attempt, pageId, runPages);
      if (forecast !== undefined) ahead.request(forecast);
      await loading;
    } else if (pages > 0) await this.#deps.grow(pages);
    else await allocator.take(attempt, frames, true);
  }
}
