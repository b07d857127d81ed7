/**
 * The path of `Wal.write`: reserve space, append, and wait until the record is durable.
 *
 * 1. Records are appended in the order of the calls. While one write waits for a new segment, later
 *    writes queue behind it, each with a copy of its payload.
 * 2. A record is appended only when its segments exist. A write that finds the disk full therefore
 *    leaves nothing in the buffer that a later sync could make durable.
 * 3. When a waiting write fails, all writes behind it fail too. Otherwise a short record could
 *    overtake a long one that did not fit.
 */
import { type AppendBuffer } from "./append-buffer.ts";
import { type GroupCommit } from "./group-commit.ts";
import { type LogSpace } from "./log-space.ts";

/** The options of `Wal.write`. */
export interface WriteOptions {
  /** A number from 1 to 255 that is stored with the record, to tell types of records apart. Default: 1. */
  readonly kind?: number | undefined;
}

export class RecordWriter {
  readonly #deps: WriterDependencies;
  /** Has one entry for each unfinished call at most, so callers that await their writes bound it. */
  #queue: QueuedWrite[] = [];
  #draining: Promise<void> | undefined;

  constructor(deps: WriterDependencies) {
    this.#deps = deps;
  }

  /** Resolves when no write waits for space. Undefined if none waits now. Never rejects. */
  get draining(): Promise<void> | undefined {
    return this.#draining;
  }

  /** Returns the record's position once the record is durable. The payload is copied at once. */
  write(kind: number, payload: Uint8Array): Promise<number> {
    if (this.#draining === undefined && this.#hasSpaceFor(payload)) {
      return this.#append(kind, payload);
    }
    return new Promise((resolve, reject) => {
      this.#queue.push({ kind, payload: new Uint8Array(payload), resolve, reject });
      this.#draining ??= this.#drain();
    });
  }

  #hasSpaceFor(payload: Uint8Array): boolean {
    return this.#deps.space.isAvailable(payload.length);
  }

  #append(kind: number, payload: Uint8Array): Promise<number> {
    const { buffer, commit } = this.#deps;
    const lsn = buffer.append(kind, payload, 0, payload.length);
    const position = buffer.lastStart;
    return new Promise((resolve, reject) => {
      commit.addWaiter({ lsn, resolve: () => resolve(position), reject });
    });
  }

  /** The first write in the queue lacks space, so this never finishes before it has returned. */
  async #drain(): Promise<void> {
    try {
      // The loop also visits the writes that are queued while it waits.
      for (const { kind, payload, resolve } of this.#queue) {
        while (!this.#hasSpaceFor(payload)) await this.#deps.space.ensure(payload.length, {});
        resolve(this.#append(kind, payload));
      }
    } catch (error) {
      // This does not affect the appended writes: their promises already follow their syncs.
      for (const { reject } of this.#queue) reject(error);
    } finally {
      this.#queue = [];
      this.#draining = undefined;
    }
  }
}

interface WriterDependencies {
  readonly buffer: AppendBuffer;
  readonly commit: GroupCommit;
  readonly space: LogSpace;
}

interface QueuedWrite {
  readonly kind: number;
  readonly payload: Uint8Array;
  readonly resolve: (position: Promise<number>) => void;
  readonly reject: (error: unknown) => void;
}
