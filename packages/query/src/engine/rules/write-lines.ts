import { encodeDocument } from "@kvs/codec";
import { Mutex, isKvsError } from "@kvs/env";
import type { NumberedWrite } from "@kvs/protocol";
import type { RowStore } from "../../rows/row-store.ts";
import { textOfBytes } from "../live/query-dispatch.ts";
import type { RuledContext } from "./ruled-executor.ts";

/** As `CommitLog.passOver` names them. */
const ALL_KEYS = [""];

/**
 * Runs the writes of each ruled caller one after the other. Locks give other writes the order of their calls, but these take
 * none, and one of them may add the membership that the next needs.
 *
 * A caller is its claim `sub`, if it has one, because the other claims change whenever its JWT is renewed.
 */
export class WriteLines {
  readonly #rows: RowStore;
  readonly #lines = new Map<string, Mutex>();

  constructor(rows: RowStore) {
    this.#rows = rows;
  }

  async run<T>({ claims, write: number }: RuledContext, write: () => Promise<T>): Promise<T> {
    const key = `line ${textOfBytes(encodeDocument(claims["sub"] ?? claims))}`;
    const call = this.#rows.begin(false); // closing the database waits for the write
    const line = this.#lines.get(key) ?? new Mutex();
    this.#lines.set(key, line);
    try {
      return await line.run(
        number === undefined ? write : () => this.#runNumbered(number, key, write),
      );
    } finally {
      this.#rows.end(call);
      if (!line.isHeld && this.#lines.get(key) === line) this.#lines.delete(key);
    }
  }

  /**
   * Tells the log of the line as other writes tell it of their locks. Say that write 7 has waited too long for a lock, and write 8
   * is next in line. The client sends write 7 again, so write 8 must be refused too, or it would take effect first.
   */
  async #runNumbered<T>(number: NumberedWrite, key: string, write: () => Promise<T>): Promise<T> {
    const { order } = this.#rows;
    let isRefused = false;
    try {
      order.admit?.(number, [key]);
      return await write();
    } catch (error) {
      // After a full disk no client tries again, and the delete that makes room must not wait for that.
      isRefused = isKvsError(error) && error.retryable && error.code !== "DISK_FULL";
      throw error;
    } finally {
      // A write without effect is closed by a later commit, which names only the keys of its rows.
      order.passOver?.(number, isRefused ? [key] : ALL_KEYS, isRefused);
    }
  }
}
