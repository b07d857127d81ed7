import type { BulkOperation } from "@kvs/protocol";
import { isAway } from "../while-away.ts";

/** Keeps a request far below the limits of a server. A single larger mutation travels alone. */
const OPERATIONS_MAX = 500;

type Operations = readonly BulkOperation<object>[];

interface Waiting {
  readonly operations: Operations;
  readonly resolve: (done: Promise<void>) => void;
  readonly reject: (error: unknown) => void;
}

export interface WriteTarget {
  /** Executes all operations in order, or none. */
  write(operations: Operations): Promise<unknown>;
  /** Resolves once the collection shows what was written. */
  caughtUp(): Promise<void>;
}

/**
 * Writes the mutations of one collection in order. One request is under way at a time, because an update must not overtake the
 * insert of its row. The mutations that arrive meanwhile share the next request.
 */
export class WriteQueue {
  readonly #target: WriteTarget;
  readonly #waiting: Waiting[] = [];
  #isWriting = false;

  constructor(target: WriteTarget) {
    this.#target = target;
  }

  /** Resolves once the operations are stored and shown. They fail together, and never because of another call's. */
  add(operations: Operations): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ operations, resolve, reject });
      if (!this.#isWriting) void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    this.#isWriting = true;
    while (this.#waiting.length > 0) {
      let count = 0;
      const end = this.#waiting.findIndex(
        ({ operations }) => (count += operations.length) > OPERATIONS_MAX,
      );
      await this.#write(this.#waiting.splice(0, end === -1 ? Infinity : Math.max(1, end)));
    }
    this.#isWriting = false;
  }

  /** A refused group has had no effect, so its halves are tried until the refused mutation stands alone. */
  async #write(group: readonly Waiting[]): Promise<void> {
    try {
      await this.#target.write(group.flatMap(({ operations }) => operations));
    } catch (error) {
      const isRefused =
        !isAway(error) && (error as { outcome?: unknown } | undefined)?.outcome !== "unknown";
      if (!isRefused || group.length === 1) return group.forEach(({ reject }) => reject(error));
      const half = Math.ceil(group.length / 2);
      await this.#write(group.slice(0, half));
      return await this.#write(group.slice(half));
    }
    const shown = this.#target.caughtUp();
    for (const { resolve } of group) resolve(shown);
  }
}
