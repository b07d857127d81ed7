/**
 * Replaces the outdated geospatial indexes of one collection (geo-rule.ts). It only adds a build to the catalog, beside each
 * of them. `IndexBuilder` does that build, and the commit that makes it ready drops the outdated index.
 *
 *   outdated ───────────────▶ building ──all documents done──▶ replaced
 *                              │    ▲
 *        a document does not fit    │ after a pause, or at once in a new engine
 *                              ▼    │
 *                              failed
 *
 * 1. The catalog holds the build and its latest failure, so the next leader or program goes on after a crash.
 * 2. Users see only the outdated index. If they drop, replace or hide it, the build follows: `StoredIndex.rebuilds`.
 */
import { Backoff } from "@kvs/env/internal";
import type { BuildFailure, CatalogEntry, StoredIndex } from "../../indexes/catalog.ts";
import { outdatedIndexes, ruleOfNewIndex } from "../../indexes/geo/geo-rule.ts";
import type { SpaceList } from "../../indexes/space-list.ts";
import { BackgroundTask } from "../../rows/background-task.ts";
import type { RowStore } from "../../rows/row-store.ts";

/** How often the format is checked while it is too old. */
const FORMAT_CHECK_MS = 1000;
/** The pause after a failure doubles between these bounds, for as long as the same document is the cause. */
const RETRY = { firstMs: 10_000, maxMs: 600_000 };
/** A pause also lasts at least this many times as long as the failed build, so retries put little load on a large collection. */
const PAUSE_FACTOR = 10;

/** Why the latest rebuild of an index has failed. It contains no value of the document other than its `_id`. */
export interface RebuildFailure {
  readonly database: string;
  readonly collection: string;
  readonly index: string;
  readonly code: string;
  /** The `_id` as messages show it. Absent if no single document is the cause. */
  readonly document?: string;
}

export interface RebuildStatus {
  readonly outdatedCount: number;
  readonly failures: readonly RebuildFailure[];
}

/** The latest build of one index that this engine has seen. */
interface Attempt {
  readonly startedMs: number;
  /** When the next build may begin. Absent until this one has failed. */
  readonly retryAtMs?: number;
}

export class GeoRebuilder {
  /** Wake it after each change of the collection's catalog. */
  readonly task: BackgroundTask;
  status: RebuildStatus = { outdatedCount: 0, failures: [] };
  readonly #rows: RowStore;
  readonly #spaces: SpaceList;
  readonly #space: number;
  /** By the space of the outdated index. */
  readonly #attempts = new Map<number, Attempt>();
  readonly #backoff = new Backoff(RETRY);

  /** @param space The space of the collection. */
  constructor(rows: RowStore, spaces: SpaceList, space: number) {
    this.#rows = rows;
    this.#spaces = spaces;
    this.#space = space;
    this.task = new BackgroundTask(rows.clock, () => this.#step());
  }

  async #step(): Promise<number | undefined> {
    const rows = this.#rows;
    const { entry } = await this.#spaces.catalogs.current(this.#space);
    const outdated = outdatedIndexes(entry);
    await this.#updateStatus(entry, outdated);
    if (outdated.length === 0) return undefined;
    if (rows.hasOldFormat) return FORMAT_CHECK_MS;
    let delayMs = Infinity;
    for (const index of outdated) delayMs = Math.min(delayMs, await this.#advance(entry, index));
    return delayMs === Infinity ? undefined : delayMs;
  }

  /** Begins a build of the index if one is due. @returns The time until its next build, or `Infinity` while one is running. */
  async #advance(entry: CatalogEntry, { space }: StoredIndex): Promise<number> {
    const nowMs = this.#rows.clock.monotonicMs();
    const attempt = this.#attempts.get(space);
    if (!isBeingRebuilt(entry, space)) {
      if (attempt !== undefined) {
        const leastMs = PAUSE_FACTOR * (nowMs - attempt.startedMs);
        const retryAtMs = attempt.retryAtMs ?? nowMs + Math.max(this.#backoff.next(), leastMs);
        this.#attempts.set(space, { ...attempt, retryAtMs });
        if (nowMs < retryAtMs) return retryAtMs - nowMs;
      }
      const buildSpace = await this.#spaces.takeNumber();
      await this.#spaces.catalogs.change(this.#space, (newest) =>
        withRebuild(newest, space, buildSpace),
      );
    }
    if (attempt === undefined || attempt.retryAtMs !== undefined)
      this.#attempts.set(space, { startedMs: nowMs });
    return Infinity;
  }

  /** A failure is logged once, and not for each retry that meets it again. */
  async #updateStatus(entry: CatalogEntry, outdated: readonly StoredIndex[]): Promise<void> {
    const stored = (entry.failures ?? []).filter(({ rebuilds }) =>
      outdated.some(({ space }) => space === rebuilds),
    );
    const names = stored.length === 0 ? undefined : await this.#spaces.namesOf(this.#space);
    const failures =
      names === undefined ? [] : stored.map((each) => ({ ...names, ...causeOf(each) }));
    const known = new Set(this.status.failures.map((each) => JSON.stringify(each)));
    for (const failure of failures.filter((each) => !known.has(JSON.stringify(each)))) {
      const message =
        "an outdated geospatial index could not be rebuilt, so queries read all of its documents; " +
        "correct or delete the document, and the rebuild will be retried";
      this.#rows.trace.event("warn", "query.index", message, failure);
      this.#backoff.reset();
    }
    this.status = { outdatedCount: outdated.length, failures };
  }
}

function causeOf({
  name,
  code,
  details,
}: BuildFailure): Omit<RebuildFailure, "database" | "collection"> {
  const { document } = details;
  return { index: name, code, ...(typeof document === "string" && { document }) };
}

function isBeingRebuilt({ indexes }: CatalogEntry, space: number): boolean {
  return indexes.some(({ state, rebuilds }) => state === "building" && rebuilds === space);
}

/**
 * Adds the build directly after the outdated index, so that the list of indexes keeps its order.
 *
 * @returns `undefined` if the index is gone, or has a build already.
 */
function withRebuild(
  entry: CatalogEntry,
  space: number,
  buildSpace: number,
): CatalogEntry | undefined {
  const index = outdatedIndexes(entry).find((each) => each.space === space);
  if (index === undefined || isBeingRebuilt(entry, space)) return undefined;
  const { definition } = index;
  const build: StoredIndex = {
    space: buildSpace,
    state: "building",
    definition,
    ...ruleOfNewIndex(definition),
    rebuilds: space,
  };
  return { ...entry, indexes: entry.indexes.toSpliced(entry.indexes.indexOf(index) + 1, 0, build) };
}
