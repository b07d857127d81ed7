import { KeyvStore } from "../src/keyv-store.ts";
import { Level } from "./level.ts";

/**
 * A Keyv store that keeps its data in a local folder.
 *
 * @example
 * ```ts
 * const cache = new Keyv({ store: new KvsKeyv("./cache"), namespace: "pages" });
 * await cache.set("home", "<html>", 60_000);
 * ```
 */
export class KvsKeyv extends KeyvStore<string, string> {
  /**
   * Creates a store to pass to `Keyv`.
   *
   * @param database A folder, `":memory:"`, or a `Level` database that is shared with other code.
   */
  constructor(database: string | Level) {
    const isOpen = typeof database === "object" && database !== null;
    super(isOpen ? database : new Level(database));
  }
}
