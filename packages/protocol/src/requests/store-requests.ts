/**
 * The requests about a store and its files. A compaction may take longer than any request may, so it is answered like a
 * cursor: steps without an item while it works, then one item.
 */
import { throwIfCanceled } from "@kvs/env/internal";
import type { DatabaseStats } from "../data/database-stats.ts";
import { CHUNKS, type ItemFormat, NOTHING, STATS } from "./answer-formats.ts";
import type { Batches, Executor, CallerContext } from "../executors/executor.ts";
import { KnownOptions } from "../base/known-options.ts";
import { CURSOR_BATCH_BYTES } from "../base/limits.ts";
import { protocolError } from "../base/protocol-error.ts";
import { writeTextIfAny } from "./request-fields.ts";
import type { RequestRows } from "./request-row.ts";

export type StoreRequest =
  | { readonly type: "stats" }
  | { readonly type: "checkpoint" }
  | { readonly type: "copy" }
  | { readonly type: "compact" }
  | { readonly type: "raiseFormat" };

export interface StoreAnswers {
  readonly stats: DatabaseStats;
  readonly checkpoint: undefined;
  readonly copy: Batches<Uint8Array>;
  readonly compact: Batches<CompactionResult>;
  readonly raiseFormat: undefined;
}

export interface CompactOptions {
  /** Has no effect, because every compaction converts long values to the current layout. */
  readonly convert?: boolean | undefined;
}

export const COMPACT_OPTIONS: KnownOptions<CompactOptions> = new KnownOptions("compact", {
  convert: true,
});

/** What a compaction did. */
export interface CompactionResult {
  /** The disk space freed, in bytes. On a server, this covers only the node named in `node`. */
  readonly bytesFreed: number;
  /** The node that compacted its files, or `undefined` for an embedded database. */
  readonly node: string | undefined;
  /**
   * The other nodes of the cluster that were asked to compact their files. They do so in the
   * background.
   */
  readonly askedNodes: readonly string[];
}

const COMPACTED: ItemFormat<CompactionResult> = {
  type: "batches",
  elements: 3,
  write(frame, { bytesFreed, node, askedNodes }) {
    frame.uint(bytesFreed);
    writeTextIfAny(frame, node);
    frame.array(askedNodes.length);
    for (const name of askedNodes) frame.text(name);
  },
  read(reader) {
    const [bytesFreed, node] = [reader.uint(), reader.textIfAny()];
    const askedNodes: string[] = [];
    for (let left = reader.array(); left > 0; left--) askedNodes.push(reader.text());
    return { bytesFreed, node, askedNodes };
  },
};

export const STORE_ROWS: RequestRows<{
  stats: 2;
  checkpoint: 3;
  copy: 4;
  compact: 5;
  raiseFormat: 6;
}> = {
  stats: {
    code: 2,
    forTenants: "always",
    access: "read",
    scope: "database",
    targets: [{ scope: "anyPart" }],
    isOfNode: true,
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "stats" }),
    answer: STATS,
  },
  checkpoint: {
    code: 3,
    access: "admin",
    scope: "database",
    targets: [{ scope: "server" }],
    isOfNode: true,
    seesAllKeys: true,
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "checkpoint" }),
    answer: NOTHING,
  },
  copy: {
    code: 4,
    access: "admin",
    scope: "database",
    // A copy holds all databases, and the accounts.
    targets: [
      { scope: "server", hasAllCollections: true },
      { scope: "server", access: "read", hasAllCollections: true, checkedBy: ["audit"] },
    ],
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "copy" }),
    answer: CHUNKS,
  },
  compact: {
    code: 5,
    access: "admin",
    scope: "database",
    // All databases share their files.
    targets: [{ scope: "server" }],
    isOfNode: true,
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "compact" }),
    answer: COMPACTED,
  },
  // Clients of release 0.3.0 send it before they compact with `convert`. It has no effect.
  raiseFormat: {
    code: 6,
    access: "admin",
    scope: "database",
    targets: [{ scope: "server" }],
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "raiseFormat" }),
    answer: NOTHING,
  },
};

/** Compacts the store behind an executor, and waits for the end. If the context is canceled, the compaction goes on. */
export async function compactStore(
  executor: Executor,
  context: CallerContext,
): Promise<CompactionResult> {
  return resultOf(await executor.execute({ type: "compact" }, context), context, "compaction");
}

/** Waits through the empty steps of long work for its one item. @param what Names the work in a message. */
export async function resultOf<T>(
  steps: Batches<T>,
  context: CallerContext,
  what: string,
): Promise<T> {
  try {
    for (;;) {
      const { items, isEnd } = await steps.next(1, CURSOR_BATCH_BYTES);
      if (items[0] !== undefined) return items[0];
      if (isEnd)
        throw protocolError("CURSOR_EXPIRED", `the ${what} ended without a result; run it again`);
      throwIfCanceled(context.signal);
    }
  } finally {
    await steps.close();
  }
}
