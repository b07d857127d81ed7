import { encodeDocument } from "@kvs/codec";
import { Mutex } from "@kvs/env";
import type { Claims } from "@kvs/protocol";
import type { RowStore } from "../../rows/row-store.ts";
import { textOfBytes } from "../live/query-dispatch.ts";

/**
 * Runs the writes of each ruled caller one after the other. Locks give other writes the order of their calls, but these take
 * none, and one of them may add the membership that the next needs.
 */
export class WriteLines {
  readonly #rows: RowStore;
  readonly #lines = new Map<string, Mutex>();

  constructor(rows: RowStore) {
    this.#rows = rows;
  }

  async run<T>(claims: Claims, write: () => Promise<T>): Promise<T> {
    const key = textOfBytes(encodeDocument(claims));
    const call = this.#rows.begin(false); // closing the database waits for the write
    const line = this.#lines.get(key) ?? new Mutex();
    this.#lines.set(key, line);
    try {
      return await line.run(write);
    } finally {
      this.#rows.end(call);
      if (!line.isHeld && this.#lines.get(key) === line) this.#lines.delete(key);
    }
  }
}
