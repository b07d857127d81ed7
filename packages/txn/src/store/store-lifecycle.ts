import { type Environment, TurnBudget, isKvsError, shortcutsOf } from "@kvs/env/internal";
import { type ValuePacking } from "@kvs/btree";
import { PAGE_BYTES } from "@kvs/pager";
import { type Wal } from "@kvs/wal";
import { BatchApplication } from "../apply/batch-application.ts";
import { BatchForecast } from "../apply/batch-forecast.ts";
import { BatchQueue } from "../apply/batch-queue.ts";
import { BatchRun } from "../apply/batch-run.ts";
import { padLongSegment } from "../log/log-padding.ts";
import { SpaceReclaimer, isLogTooLong } from "../maintenance/space-reclaimer.ts";
import { SpaceReservation } from "../log/space-reservation.ts";
import { CheckpointSchedule, Checkpointer } from "../recovery/checkpoint.ts";
import { CommitStream } from "../apply/commit-stream.ts";
import { Compactor } from "../maintenance/compactor.ts";
import { DropReclaimer } from "../maintenance/drop-reclaimer.ts";
import { History } from "../trees/history.ts";
import { HistoryLimit } from "../maintenance/history-limit.ts";
import { RowCounter } from "../maintenance/row-counter.ts";
import { Vacuum } from "../maintenance/vacuum.ts";
import { KeyRotation, PageRewriter } from "../keys/key-ring-rotation.ts";
import { LogSync } from "../log/log-sync.ts";
import { type OpenedEngine } from "./open-store.ts";
import { Publisher } from "../log/publisher.ts";
import { ReplicatedWrites } from "./replicated-writes.ts";
import { type ResolvedStoreOptions } from "./store-options.ts";
import { StoreReads } from "../trees/store-reads.ts";
import { ReadMemory } from "../trees/value-memory.ts";
import {
  CountingClock,
  HybridClock,
  type Timestamp,
  type TimestampSource,
} from "../base/timestamp.ts";
import { TreeLoader } from "../apply/tree-loader.ts";
import { TreeMaker } from "../apply/tree-maker.ts";
import { LiveUndo } from "../recovery/undo.ts";

/** What a store consists of. */
export interface StoreDependencies {
  readonly environment: Environment;
  /** The store's directory. */
  readonly path: string;
  /** Its disk keeps changes in memory. Upkeep would fill that, so it has none. */
  readonly isReadOnly: boolean;
  readonly isReplicated: boolean;
  readonly engine: OpenedEngine;
  readonly publisher: Publisher;
  readonly time: TimestampSource;
  readonly history: History;
  readonly historyLimit: HistoryLimit;
  readonly reads: StoreReads;
  readonly checkpointer: Checkpointer;
  readonly schedule: CheckpointSchedule;
  readonly logSync: LogSync;
  readonly liveUndo: LiveUndo;
  readonly queue: BatchQueue;
  readonly application: BatchApplication;
  readonly replicated: ReplicatedWrites;
  readonly stream: CommitStream | undefined;
  readonly vacuum: Vacuum;
  readonly compactor: Compactor;
  readonly drops: DropReclaimer;
  readonly reclaimer: SpaceReclaimer;
  readonly rowCounter: RowCounter;
  readonly treeMaker: TreeMaker;
  readonly treeLoader: TreeLoader;
  readonly rewriter: PageRewriter;
  /** `undefined` if the store is plain. */
  readonly rotation: KeyRotation | undefined;
}

/** What a store is put together from. */
interface Foundation {
  readonly environment: Environment;
  readonly engine: OpenedEngine;
  readonly options: ResolvedStoreOptions;
  /** @throws {KvsError} `TXN_CLOSED` once the store is closed. */
  readonly requireOpen: () => void;
}

/** Puts a store together around an engine that has recovered: each part after those that it needs. */
export function assembleStore(foundation: Foundation): StoreDependencies {
  const { environment, engine, options } = foundation;
  const reading = assembleReading(foundation);
  const writing = assembleWriting(foundation, reading);
  const upkeep = assembleUpkeep(foundation, reading, writing);
  const { path, readOnly: isReadOnly, isReplicated } = options;
  return { environment, path, isReadOnly, isReplicated, engine, ...reading, ...writing, ...upkeep };
}

interface ReadingDependencies extends Pick<
  StoreDependencies,
  "publisher" | "time" | "history" | "reads"
> {
  /** No reader, now or later, reads below it. */
  readonly horizon: () => Timestamp;
  /** What compresses long values; `undefined` if they are kept as they are. */
  readonly packing: ValuePacking | undefined;
}

/** What is visible, the time of what comes next, and reads. */
function assembleReading(foundation: Foundation): ReadingDependencies {
  const { environment, engine, options, requireOpen } = foundation;
  const { pager, forest, analysis, header, wal } = engine;
  const { clock, memory, compressors } = environment;
  const { isReplicated, startTimestamp } = options;
  const committedTs = Math.max(analysis.committedTs, startTimestamp);
  const publisher = new Publisher(committedTs, { isReplicated });
  // A replicated batch that recovery took back comes again, under the timestamp that it had.
  const newestTs = Math.max(analysis.newestTs, startTimestamp);
  const windowMs = options.historyMs ?? header.history?.windowMs ?? 0;
  const time = isReplicated
    ? new CountingClock(clock, committedTs)
    : new HybridClock(clock, newestTs, windowMs > 0);
  const logEpoch = wal.stats().epoch;
  const maxBytes = options.historyBytes;
  const history = new History({ clock, time, publisher, header, logEpoch, windowMs, maxBytes });
  // Long values are compressed densely, for they are read more often than written.
  const unpacking = { compressor: compressors.zstd };
  const packing = options.compression?.values === true ? unpacking : undefined;
  const valueMemory = memory === undefined ? undefined : new ReadMemory(memory, clock);
  const reads = new StoreReads({
    pager,
    forest,
    publisher,
    history,
    packing: unpacking,
    memory: valueMemory,
    budget: TurnBudget.of(clock),
    shortRange: shortcutsOf(environment)["short-range"],
    requireOpen,
  });
  forest.watchReaders((from, below) => reads.isSeen(from, below));
  // Unlike rows, counts are not kept for history.
  engine.mini.counts.watchReaders(
    (from, below) => below > publisher.publishedTs || reads.snapshots.hasBetween(from, below),
  );
  return {
    publisher,
    time,
    history,
    reads,
    packing,
    horizon: () => reads.horizon,
  };
}

interface WritingDependencies extends Pick<
  StoreDependencies,
  | "checkpointer"
  | "schedule"
  | "vacuum"
  | "liveUndo"
  | "logSync"
  | "queue"
  | "application"
  | "replicated"
  | "stream"
> {
  readonly space: SpaceReservation;
}

/** Checkpoints, which set log free for what comes, and batches, which are applied by the queue. */
function assembleWriting(
  foundation: Foundation,
  reading: ReadingDependencies,
): WritingDependencies {
  const { environment, engine, options, requireOpen } = foundation;
  const { wal, pager, guard, mini, forest, header, holds } = engine;
  const { publisher, time, history, reads, horizon, packing } = reading;
  const { path, isReplicated, mayBlock, segmentBytes } = options;
  const { clock } = environment;
  const checkpointing = { environment, pager, wal, guard, mini, publisher, forest, holds, header };
  const checkpointer = new Checkpointer({ ...checkpointing, history, options });
  const { checkpointLogBytes: logBytes, checkpointIntervalMs: intervalMs } = options;
  const schedule = new CheckpointSchedule({ environment, checkpointer, logBytes, intervalMs });
  const streaming = { environment, path, wal, publisher, checkpointer, requireOpen };
  const stream = engine.stream && new CommitStream({ ...streaming, ...engine.stream });
  const onLogFull = (): void => {
    stream?.noteFullDisk();
    schedule.noteFullLog();
  };
  const onPagesFull = (): void => {
    if (stream?.noteFullDisk() === true) schedule.noteFullLog();
  };
  const reserving = {
    environment,
    path,
    isReplicated,
    segmentBytes,
    logsBatches: stream !== undefined,
    checkpointer,
  };
  const space = new SpaceReservation({ ...reserving, pager, wal, onLogFull, onPagesFull });

  // Taking back a batch may leave empty leaves to the vacuum, which works in turns of the queue.
  const vacuum = new Vacuum({ ...checkpointing, history, horizon });
  const onRowUndone = (tree: number, key: Uint8Array): void => vacuum.noteUndone(tree, key);
  const liveUndo = new LiveUndo({ environment, wal, pager, mini, guard, forest, onRowUndone });
  const logSync = new LogSync({ environment, wal, guard, publisher, isReplicated, mayBlock });
  const shortcuts = shortcutsOf(environment);
  const applying = { pager, forest, mini, wal, guard, horizon, packing };
  const application = new BatchApplication({ ...applying, shortcuts, stream, checkpointer });
  const queue = new BatchQueue({
    clock,
    time,
    pager,
    wal,
    guard,
    publisher,
    application,
    run: new BatchRun({ ...applying, publisher, shortcut: shortcuts["batch-run"] }),
    space,
    logSync,
    liveUndo,
    forecast: new BatchForecast(pager, forest),
    delayMs: () => schedule.delayMs,
  });
  if (!options.readOnly) vacuum.start(queue);
  reads.watchWaste((tree, span) => vacuum.noteWaste(tree, span));
  const following = { queue, space, publisher, vacuum, schedule, isReplicated, requireOpen };
  const replicated = new ReplicatedWrites(following);
  return { ...following, checkpointer, liveUndo, logSync, application, replicated, stream };
}

/** What works among the batches. */
function assembleUpkeep(
  { environment, engine, options, requireOpen }: Foundation,
  { publisher, time, history, reads, horizon, packing }: ReadingDependencies,
  { queue, space, logSync, liveUndo, checkpointer, vacuum }: WritingDependencies,
): Pick<
  StoreDependencies,
  | "compactor"
  | "drops"
  | "historyLimit"
  | "reclaimer"
  | "rowCounter"
  | "treeMaker"
  | "treeLoader"
  | "rewriter"
  | "rotation"
> {
  const { wal, pager, guard, mini, forest, holds, keys: ring } = engine;
  const { clock, hooks } = environment;
  const compacting = { environment, pager, wal, guard, horizon };
  const drops = new DropReclaimer({ ...compacting, forest, mini, queue, checkpointer, reads });
  const compactor = new Compactor({ ...compacting, forest, mini, queue, checkpointer, drops });
  const making = { clock, forest, pager, mini, guard, wal, queue, time, publisher };
  const rewriter = new PageRewriter({ pager, wal, mini, guard, queue });
  const loading = { hooks, space, checkpointer, packing, logsAll: options.archive !== undefined };
  const rotating = { environment, pager, wal, queue, checkpointer, rewriter, holds, requireOpen };
  const { path } = options;
  const historyLimit = new HistoryLimit({ environment, pager, history, path, isNew: engine.isNew });
  return {
    compactor,
    drops,
    historyLimit,
    reclaimer: new SpaceReclaimer({
      ...compacting,
      vacuum,
      compactor,
      drops,
      history,
      historyLimit,
      checkpointer,
      holds,
    }),
    rowCounter: new RowCounter({
      ...compacting,
      forest,
      counts: mini.counts,
      checkpointer,
      snapshot: () => reads.snapshots.open(publisher.publishedTs),
    }),
    treeMaker: new TreeMaker({ ...making, logSync, liveUndo }),
    treeLoader: new TreeLoader({ ...making, ...loading, logSync, liveUndo }),
    rewriter,
    rotation: ring === undefined ? undefined : new KeyRotation({ ...rotating, ring }),
  };
}

/** The sequence number of the first header that names a catalog. The two copies of a new page file have 0 and 1. */
const FIRST_CHECKPOINT_SEQUENCE = 2;

/** Whether a store has recovered from a crash, and can take writes before its next checkpoint. */
function mayDeferCheckpoint({ engine, history }: StoreDependencies): boolean {
  const { isClean, sequence } = engine.header;
  // The process that wrote that header may have ended before its sync. A power cut would then bring back one that says "new",
  // and the next open would clear the log.
  const isBeingMade = engine.isNew || sequence === FIRST_CHECKPOINT_SEQUENCE;
  // Rule 3 of history.ts does not let the checkpoint after a recovery wait.
  return !isBeingMade && !isClean && !history.isOn && !engine.header.history?.windowMs;
}

/**
 * Makes a store ready for its first caller: a new one gets its trees, and each a checkpoint.
 *
 * @throws {KvsError} as `Store.checkpoint`; the files are closed then.
 */
export async function beginStore(deps: StoreDependencies): Promise<void> {
  const { engine, treeMaker, checkpointer, vacuum, schedule, rotation } = deps;
  if (deps.isReadOnly && !engine.isNew) return;
  const defersCheckpoint = mayDeferCheckpoint(deps);
  try {
    if (engine.isNew) {
      await treeMaker.makeFirst(checkpointer);
      await checkpointer.run(); // twice: no copy of the header says "new" any more
      await engine.keys?.markRewritten([]); // nor is one of them plain: from now on no plain page belongs here
    }
    // A header that says "clean" must not stand while pages change; of a crashed store it does not.
    if (!defersCheckpoint) await checkpointer.run();
  } catch (error) {
    await closeFiles(deps);
    throw error;
  }
  for (const { tree, key } of engine.undoneRows) vacuum.noteUndone(tree, key);
  schedule.start();
  deps.reclaimer.start();
  deps.rowCounter.start();
  deps.drops.start();
  if (defersCheckpoint) schedule.noteRecovered();
  rotation?.start();
}

/**
 * Ends a store: what was called for is applied, a last checkpoint made, the files closed.
 *
 * @throws {KvsError} if the checkpoint failed; the files are closed all the same.
 */
export async function endStore(deps: StoreDependencies): Promise<void> {
  const { schedule, liveUndo, vacuum, compactor, rotation, queue, checkpointer } = deps;
  const { publisher, logSync } = deps;
  const { guard } = deps.engine;
  schedule.stop();
  deps.reclaimer.stop();
  liveUndo.stop();
  await Promise.all([vacuum.stop(), deps.drops.stop()]);
  await compactor.stop();
  await deps.rowCounter.stop();
  await rotation?.idle(); // it ends by itself once the store closes
  await queue.drain();
  try {
    if (!guard.isPoisoned && !deps.isReadOnly) {
      await removeSpares(deps, () => leaveLongSegment(deps));
      // A log that is about to grow has a spare segment of 16 times its length, which would stay.
      await removeSpares(deps, (wal) => wal.holdSegmentLength());
      await checkpointer.run(true);
      // The next open would search them. One stays if the log would make it again at once.
      await removeSpares(deps, (wal) => wal.dropSpares(wal.stats().segmentBytes / 2));
    }
  } finally {
    logSync.stop();
    await deps.stream?.idle();
    await closeFiles(deps);
    publisher.fail(guard.error("unknown")); // whom a full disk kept waiting
  }
}

/**
 * Lets the last checkpoint drop a segment that is too long for the data, because a closed store has no other chance to. A log that
 * somebody still reads would only grow by the padding. A replica is closed to be replaced or restarted, which must not wait.
 */
async function leaveLongSegment(deps: StoreDependencies): Promise<void> {
  const { environment, engine, compactor, stream, isReplicated } = deps;
  const { wal, holds } = engine;
  if (isReplicated || stream !== undefined || holds.isHeld) return;
  const dataBytes = compactor.usedPages * PAGE_BYTES;
  // The last checkpoint drops all other segments anyway.
  if (!isLogTooLong(wal.stats().segmentBytes, dataBytes)) return;
  await padLongSegment(environment, wal, dataBytes, () => false);
}

/** A store closes also if spare segments of its log cannot be removed. */
async function removeSpares(
  { environment, engine }: StoreDependencies,
  remove: (wal: Wal) => Promise<unknown>,
): Promise<void> {
  try {
    await remove(engine.wal);
  } catch (error) {
    if (!isKvsError(error)) throw error;
    const message = "could not remove spare log segments";
    environment.trace.event("warn", "txn.store", message, { code: error.code });
  }
}

/** Closes the files, whatever state they are in. */
async function closeFiles({ environment, engine }: StoreDependencies): Promise<void> {
  for (const close of [
    () => engine.pager.close(),
    () => engine.wal.close(),
    () => engine.lock.release(),
  ]) {
    try {
      await close();
    } catch (error) {
      const message = "a file of the store could not be closed";
      environment.trace.event("warn", "txn.store", message, { error: String(error) });
    }
  }
}
