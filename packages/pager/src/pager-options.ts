import { type DataKeys, type KvsError } from "@kvs/env";
import { type LogGate } from "./log-gate.ts";

export interface PagerOptions {
  /** The path of an existing page file. `createPageFile` creates one. */
  readonly path: string;
  /**
   * The size of the page cache, from four pages to 16 GiB. Default: 64 MiB.
   *
   * The pager also uses one spare frame, 512 KiB of I/O buffers, about 150 bytes per frame, and 4
   * KiB for each 126 MiB of the file.
   */
  readonly memoryBytes?: number;
  /**
   * Connects the pager to your log, so that no page is written before its log records are durable.
   */
  readonly gate: LogGate;
  /** The file's id. Every page stores it, so that a page from another file is detected. */
  readonly fileId: number;
  /** The store's current epoch, which is written into every page. */
  readonly epoch: number;
  /**
   * Encrypts the body of every written page with the current key. Unencrypted pages and pages under
   * other known keys can still be read, so you can turn encryption on later, and rotate keys. See
   * `pagesUnderOldKeys`. Default: pages are not encrypted, and encrypted ones cannot be read.
   */
  readonly keys?: DataKeys;
  /**
   * Refuses unencrypted pages with `PAGER_NOT_AUTHENTIC`, so that somebody who can write to the
   * disk but has no key cannot replace an encrypted page. Set it once all pages are encrypted.
   * Default: false.
   */
  readonly onlySealed?: boolean;
  /** Opens the file for reading only, and rejects changes. Default: false. */
  readonly readOnly?: boolean;
  /**
   * Called once, with the error, when a failure has stopped all writes. It is not called on
   * `close`, and must not throw.
   */
  readonly onFailure?: (error: KvsError) => void;
}

/** The pager's counters since it was opened. */
export interface PagerStats {
  readonly hits: number;
  readonly misses: number;
  readonly reads: number;
  /** The number of write calls. `pagesWritten` counts the pages that they wrote. */
  readonly writes: number;
  readonly pagesWritten: number;
  readonly evictions: number;
  readonly dirtyFrames: number;
  readonly freeFrames: number;
  /**
   * The number of times that a page was found damaged. `quarantinedPages` counts the pages that are
   * currently quarantined.
   */
  readonly damagedPages: number;
  readonly quarantinedPages: number;
}
