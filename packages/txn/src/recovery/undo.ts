import { Probe } from "@kvs/btree";
import { ByteWriter } from "@kvs/codec";
import { type Environment, isKvsError, sleep, yieldTurn } from "@kvs/env/internal";
import { type Wal, type WalRecord } from "@kvs/wal";
import { type MiniRunner, type MiniTransaction, attemptMini } from "../log/mini-transaction.ts";
import { ensureLastLog } from "../log/space-reservation.ts";
import {
  type ActiveBatch,
  type MiniHead,
  NO_START,
  RECORD_COMPENSATION,
  RECORD_END_OF_UNDO,
  UNDO_PAGES,
  readMiniHead,
} from "../log/engine-record.ts";
import { type Forest } from "../trees/forest.ts";
import { type MutationGuard } from "../log/mutation-guard.ts";
import { txnError } from "../base/txn-error.ts";

/** Steps after which others get their turn, and the log writes what it has. */
const SLICE_STEPS = 64;
/** The record of a bulk insert counts as a step for every so many rows. */
const STEP_ROWS = 32;

export interface UndoDependencies extends MiniRunner {
  readonly environment: Environment;
  readonly wal: Wal;
  /** With every tree that a batch to be taken back names. */
  readonly forest: Forest;
  /** Told of each row that is gone; its leaf may be left empty. The key is the listener's. */
  readonly onRowUndone: (tree: number, key: Uint8Array) => void;
  /** Told now and then of the record that is next. */
  readonly onStep?: (start: number) => void;
}

/**
 * Takes back a batch that has records in the log and will not commit: one that recovery found
 * undecided, or one that met an error half way in a living store.
 *
 * From its last record back along `previousStart`, each step is logged as a compensation that names
 * what is next, so that a crash in here goes on where it stopped; END_OF_UNDO closes the batch. Undo
 * is logical: a row is sought by its key, wherever splits have moved it since. It takes no new page
 * and merges none: a leaf that is left empty is the vacuum's.
 *
 * @param batch What `mini.active()` says of it. Nothing else changes pages meanwhile.
 * @throws {KvsError} errors of reading log and pages, and of making room for them: what is left of
 *   the batch is what `mini.active()` says then, for another try. `TXN_DAMAGED_LOG`.
 *
 * Source: Mohan et al., "ARIES" (1992), §10.3, compensation log records.
 */
export async function undoBatch(deps: UndoDependencies, batch: ActiveBatch): Promise<void> {
  const { environment, wal, mini } = deps;
  const { timestamp } = batch;
  mini.beginUndo(batch);
  let steps = 0;
  for (let start = batch.lastStart; start !== NO_START;) {
    const record = await wal.read(start);
    const head = readMiniHead(record.payload);
    const isOwn = head.timestamp === timestamp && head.previousStart < start;
    if (!isOwn)
      throw txnError("TXN_DAMAGED_LOG", `the chain of log records of batch ${timestamp} is broken`);
    if (record.kind === RECORD_COMPENSATION) environment.hooks.probe("txn.undo-resumed");
    else {
      const next = head.previousStart;
      if (head.undo === UNDO_PAGES) await undoPages(deps, head, next);
      else await undoRows(deps, head, { record, next });
    }
    start = head.previousStart;
    steps += Math.max(1, head.rows.length / STEP_ROWS);
    if (steps < SLICE_STEPS) continue;
    steps = 0;
    deps.onStep?.(start);
    await yieldTurn(environment.clock);
    await wal.room();
  }
  const end = new ByteWriter();
  end.u64(timestamp);
  wal.append(RECORD_END_OF_UNDO, end.view());
  mini.endBatch();
  environment.hooks.probe("txn.batch-undone");
}

/**
 * Removes the rows of a record, one after the other. Undo goes on at the next record only when the last
 * one is gone: after a crash in between the whole record comes again, and rows that are not there are
 * nothing to remove.
 */
async function undoRows(
  deps: UndoDependencies,
  head: MiniHead,
  { record, next }: { readonly record: WalRecord; readonly next: number },
): Promise<void> {
  const { mini, forest } = deps;
  for (let at = 0; at < head.rows.length; at++) {
    const { tree, keyFrom, keyTo } = head.rows[at]!;
    const key = record.payload.slice(keyFrom, keyTo);
    mini.owner.previousStart = at === head.rows.length - 1 ? next : record.start;
    const { writer } = forest.tree(tree);
    writer.begin(new Probe().set(key, key.length, head.timestamp));
    await attemptMini(deps, () => writer.remove(false)); // its first step; a merge would come next
    deps.onRowUndone(tree, key);
  }
}

async function undoPages(deps: UndoDependencies, head: MiniHead, next: number): Promise<void> {
  const { mini } = deps;
  mini.owner.previousStart = next;
  await attemptMini(deps, () => {
    for (const extent of head.extents) mini.needBits(extent);
    mini.begin("pages");
    for (const extent of head.extents) mini.free(extent);
    mini.end();
  });
}

/** Pause before another try at taking a batch back, when disk or cache had no room. */
const PAUSE_MS = 100;
/** Log asked for ahead of what the batch asked for: images after a checkpoint that began since. */
const LOG_BYTES: number = 64 << 10;
/** Tries before the store gives up, a minute: space that is not back by then is a case for people. */
const TRIES_MAX = 600;

/**
 * Takes back a batch that failed half way, while the store lives on: recovery's own undo, in the
 * batch's turn, before the next one begins.
 *
 * Where there is no room for a while, it waits and goes on. A damaged page or record on its way
 * leaves the batch half undone: that poisons the store, and the next open decides.
 */
export class LiveUndo {
  readonly #deps: UndoDependencies;
  #isStopped = false;

  constructor(deps: UndoDependencies) {
    this.#deps = deps;
  }

  /** Ends when the batch is gone, or the store is poisoned. Never rejects. */
  async run(batch: ActiveBatch): Promise<void> {
    const { environment, wal, guard, mini } = this.#deps;
    const { clock, hooks, trace } = environment;
    if (guard.isPoisoned) return;
    mini.beginUndo(batch); // in this turn, so that no checkpoint misses it
    hooks.probe("txn.live-undo");
    let rest = batch;
    for (let tries = 1; ; tries++) {
      try {
        await ensureLastLog(wal, LOG_BYTES);
        return await undoBatch(this.#deps, rest);
      } catch (error) {
        mini.startAttempt(); // gives back what it had picked
        const mayPass = isKvsError(error) && error.retryable;
        if (guard.isPoisoned || !mayPass || tries === TRIES_MAX || this.#isStopped) {
          const fields = { error: String(error), tries };
          trace.event("error", "txn.undo", "a failed batch could not be rolled back", fields);
          guard.poison(error);
          mini.endBatch();
          return;
        }
        rest = mini.active() ?? rest;
        await sleep(clock, PAUSE_MS);
      }
    }
  }

  /** The store is about to close: what has no room now is left to recovery. */
  stop(): void {
    this.#isStopped = true;
  }
}

/** Ends the batch under way, which met an error, and takes back what is in the log of it. */
export async function abandonBatch(deps: {
  readonly mini: MiniTransaction;
  readonly guard: MutationGuard;
  readonly liveUndo: LiveUndo;
}): Promise<void> {
  const { mini, guard, liveUndo } = deps;
  const left = mini.active();
  mini.endBatch();
  if (!guard.isPoisoned) mini.startAttempt(); // gives back what it had picked
  if (left !== undefined) await liveUndo.run(left);
}
