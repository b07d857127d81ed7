import { type Environment, assert, yieldTurn } from "@kvs/env/internal";

import type { SegmentSet } from "./segment-set.ts";

/**
 * A full segment of the log. Its contents no longer change, unless `truncateAfter` cuts the log
 * before the segment's end.
 */
export interface FullSegment {
  /** The log position of the segment's first byte. */
  readonly base: number;
  /** The log position just past the segment's last byte, where the next segment begins. */
  readonly end: number;
  /**
   * The path of the segment's file, for you to copy or link. The file is kept until the promise
   * from `WalArchive.seal` settles.
   */
  readonly path: string;
  /** The position where the segment's last record, or fragment of a record, ends. */
  readonly lastLsn: number;
}

/** An archive that stores each full segment before the log may remove it. */
export interface WalArchive {
  /**
   * Archives one segment. Segments arrive one at a time, in log order. A segment may arrive more
   * than once, and the later copy replaces the earlier one. This happens after a restart, for all
   * segments that are still in the log (see `from`), and when a segment was cut by `truncateAfter`
   * and has filled up again.
   *
   * If this call throws, `stats().archiveError` reports the error, and the segment stays in the log
   * until it is archived. The call is retried when the next segment is full, or on the next
   * `truncateBefore` or `archiveFull`.
   */
  seal(segment: FullSegment): Promise<void>;
  /**
   * The position up to which the log is already archived. Segments that end at or before it are not
   * passed to `seal` again. Default: no segment is archived yet.
   */
  readonly from?: number;
}

export interface ArchiverDependencies {
  readonly environment: Environment;
  readonly segments: SegmentSet;
  readonly archive: WalArchive;
  readonly durableLsn: () => number;
  /** Called when the archive has taken a segment. Never rejects. */
  readonly onTaken: () => Promise<void>;
}

/**
 * Hands out full segments, oldest first.
 *
 * 1. A segment is full when the next one has begun, durably.
 * 2. `archivedTo` moves only when the archive has taken a segment; nothing at or behind it is dropped.
 * 3. Nothing of this is stored: after an open every segment that is left is taken for not archived.
 *    Dropped ones were. So a segment may be handed out twice, and never not at all.
 */
export class Archiver {
  readonly #deps: ArchiverDependencies;
  #archivedTo: number;
  #running: Promise<void> | undefined;
  #isHeld = false;
  #isClosed = false;
  #error: unknown;

  constructor(deps: ArchiverDependencies) {
    const { segments, archive } = deps;
    this.#deps = deps;
    const from = segments.geometry.baseOf(Math.max(segments.headBase, archive.from ?? 0));
    this.#archivedTo = Math.max(segments.headBase, Math.min(from, this.#fullTo));
  }

  get archivedTo(): number {
    return this.#archivedTo;
  }

  get error(): unknown {
    return this.#error;
  }

  /** Where the first segment begins that is not full. */
  get #fullTo(): number {
    const { segments, durableLsn } = this.#deps;
    return segments.geometry.baseBefore(durableLsn());
  }

  /** Hands out what is full, in the background; does nothing if that is under way. Never rejects. */
  start(): Promise<void> {
    if (this.#isHeld || this.#isClosed || this.#archivedTo >= this.#fullTo) return this.settled();
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  /** Waits for the segment that is being handed out. */
  async settled(): Promise<void> {
    await this.#running;
  }

  /** Runs `body`, which may cut the log, while nothing is handed out. */
  async paused(body: () => Promise<void>): Promise<void> {
    assert(!this.#isHeld, "one cut at a time");
    this.#isHeld = true;
    try {
      await this.#running;
      await body();
      // What was cut will be filled with other records.
      this.#archivedTo = Math.min(this.#archivedTo, this.#fullTo);
    } finally {
      this.#isHeld = false;
    }
  }

  /** Hands out nothing more; waits for the segment that is being handed out. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#running;
  }

  async #run(): Promise<void> {
    const { environment, segments, archive } = this.#deps;
    while (!this.#isHeld && !this.#isClosed && this.#archivedTo < this.#fullTo) {
      const base = this.#archivedTo;
      const end = segments.geometry.endOf(base);
      try {
        const lastLsn = await segments.previousLsnOf(end);
        await archive.seal({ base, end, path: segments.pathOf(base), lastLsn });
      } catch (error) {
        this.#error = error;
        const fields = { base, archivedTo: this.#archivedTo };
        environment.trace.event("warn", "wal", "could not archive a log segment", fields);
        return;
      }
      this.#error = undefined;
      this.#archivedTo = end;
      await this.#deps.onTaken();
      await yieldTurn(environment.clock);
    }
  }
}
