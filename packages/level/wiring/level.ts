import { type Environment, MemoryDisk } from "@kvs/env";
import { createNodeEnvironment, withoutLinks } from "@kvs/node/internal";
import { StoreLevel, type StoreLevelOptions, type StoreOpenOptions } from "../src/store-level.ts";

/** The location that means: keep everything in memory. */
const IN_MEMORY = ":memory:";

/** Options for a `Level` database. It also accepts the `LevelOptions` of the package `level`. */
export type LevelOptions<K, V> = StoreLevelOptions<K, V> & StoreOpenOptions;

/**
 * A database in a local folder, with the `abstract-level` interface. It opens automatically.
 *
 * @example
 * ```ts
 * const db = new Level("./data", { valueEncoding: "json" });
 * await db.put("a", { x: 1 });
 * await db.close();
 * ```
 */
export class Level<K = string, V = string> extends StoreLevel<K, V> {
  /**
   * Creates the database, and begins to open it.
   *
   * @param location A folder dedicated to the database. Pass `":memory:"` to keep all data in
   *   memory, without saving it to disk.
   * @throws {TypeError} If `location` is empty or is a URL.
   */
  constructor(location: string, options: LevelOptions<K, V> = {}) {
    if (typeof location !== "string" || location === "") {
      throw new TypeError("The first argument 'location' must be a non-empty string");
    }
    // Others name their stores by URLs, and a folder called `kvs:` is what nobody wants.
    if (/^[a-z][a-z0-9+.-]+:\/\//i.test(location)) {
      throw new TypeError(
        "The first argument 'location' must be a folder, not a URL: this interface supports only embedded databases",
      );
    }
    const environment = createNodeEnvironment();
    if (location !== IN_MEMORY)
      super({ ...environment, canonicalPath: withoutLinks }, { path: location }, options);
    else super(inMemory(environment), { path: "memory", ...SMALL_LOG }, options);
  }
}

/** In memory the log only costs space. */
const SMALL_LOG = { segmentBytes: 1 << 20, checkpointLogBytes: 4 << 20 };

function inMemory(environment: Environment): Environment {
  return { ...environment, disk: new MemoryDisk() };
}
