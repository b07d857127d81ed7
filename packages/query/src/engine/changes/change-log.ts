/**
 * Writes the change log. It is the stage "add changes" of the commit pipeline, which every commit passes: autocommit
 * writes, transactions, prepared ones, expiry. So it also sees a write that was evaluated before the log was on.
 *
 *   batch ─▶ off: as it is ──────────────────────────────────────────────────────────▶ commit log
 *         └▶ on:  queue ─▶ its changes, with the values before ─▶ parts, if they are long ─▶ batch + head ─▶ commit log
 *
 * 1. The head is a row of the batch that it describes. Parts go before it, and mean nothing without it.
 * 2. Batches enter the commit log one by one, and it keeps their order. So heads become visible in the order of their
 *    offsets, and a reader that has seen one never finds an earlier one later.
 * 3. While the state row exists, every batch with changes has a head. One that cannot have one deletes that row: a
 *    delete on a full disk, and a commit that is longer than the whole log may be.
 * 4. `isOn` is true whenever the state row may exist.
 * 5. The log's copies count against the memory for requests, so that further requests wait. The log itself never waits
 *    for memory: those who have it may be in its queue.
 */
import { encodeDocument } from "@kvs/codec";
import {
  type Clock,
  KvsError,
  type MemoryBudget,
  Mutex,
  TurnBudget,
  isKvsError,
  withoutCode,
} from "@kvs/env/internal";
import {
  BATCH_BYTES_MAX,
  type ChangeStage,
  type Commit,
  type CommitLog,
  type Mutation,
  type Timestamp,
  type Transactions,
  appendAndWait,
  encodeDistinctInTurns,
} from "@kvs/txn/internal";
import { type RowSource } from "../../rows/row-store.ts";
import { BatchChanges, type ReadBatch, mutationsIn, readBatch } from "./batch-changes.ts";
import { CHUNK_BYTES, CommitWriter } from "./commit-writer.ts";
import {
  type Rows,
  STATE_KEY,
  Tag,
  firstRow,
  headRow,
  headsFrom,
  logKey,
  offsetOf,
  readHead,
  readState,
} from "../../rows/change-log-rows.ts";

/** Of the log's length: what the overwritten writes of one commit may take. More would cost all readers their history. */
const STEPS_SHARE = 1 / 4;
/** A row of the log on its way to the disk: as a row, in a batch, and in the record of a log. */
const ROW_COPIES = 3;
/** Shorter copies are bounded by the number of requests. */
const UNCHARGED_BYTES: number = 64 << 10;
/** About what a row takes beside its changes. */
const ROW_BYTES = 40;
/** Of the batches in the queue, as in that of the store. */
const WAITING_BYTES_MAX: number = 2 * BATCH_BYTES_MAX;
const TURN_OFF: Mutation = { type: "delete", key: STATE_KEY };

/** Wrapped, because the next batch need not wait for the decision. */
interface Sent {
  readonly decided: Promise<Timestamp>;
}

export interface ChangeLogDependencies {
  readonly clock: Clock;
  readonly source: RowSource;
  readonly readNewest: Transactions["readNewest"];
  readonly commitLog: CommitLog;
  readonly unloggedDatabase: string | undefined;
  /** For requests; `undefined` in a process without a limit. */
  readonly memory: MemoryBudget | undefined;
}

export class ChangeLog implements ChangeStage {
  isOn = false;
  /** The offset of the next head. */
  end = 0;
  /** The most bytes that one commit may add to the log. */
  maxBytes: number = Infinity;
  /** Called when the log has grown, or has turned itself off. */
  onChange: (() => void) | undefined;
  readonly #deps: ChangeLogDependencies;
  readonly #turns: TurnBudget;
  readonly #queue = new Mutex();
  #waitingBytes = 0;
  #changes: BatchChanges | undefined;

  constructor(deps: ChangeLogDependencies) {
    this.#deps = deps;
    this.#turns = TurnBudget.of(deps.clock);
  }

  get takesCommits(): boolean {
    return this.isOn || this.#queue.isHeld;
  }

  append(commit: Commit): void {
    const { listener } = commit;
    this.#enqueue(commit).then(
      (version) => listener.onPublished(version),
      (error: unknown) => listener.onFailed(error),
    );
  }

  /** Waits until the batches in the queue are proposed or refused. `undefined` if there are none. */
  idle(): Promise<void> | undefined {
    return this.#queue.isHeld ? this.#queue.run(() => undefined) : undefined;
  }

  /** Goes on where the last writer stopped. Call it before the first write. */
  async load(rows: Rows): Promise<void> {
    const head = await firstRow(rows, { ...headsFrom(0), reverse: true });
    const deps = { gte: logKey(Tag.PART), lt: logKey(Tag.PART + 1), reverse: true };
    const part = await firstRow(rows, deps);
    if (head !== undefined) this.end = offsetOf(head.key) + readHead(head).bytes;
    if (part !== undefined) this.end = Math.max(this.end, offsetOf(part.key) + 1);
    this.isOn = (await readState(rows)) !== undefined;
  }

  /** Turns the log on unless it is, and adds a commit without changes. */
  turnOn(usedMs: number): Promise<void> {
    return this.#queue.run(async () => {
      const { source } = this.#deps;
      const state = await readState({ read: (key) => source.read(key, { isNewest: true }) });
      const [offset, wasOn] = [this.end, this.isOn];
      const value = encodeDocument({ start: state?.start ?? offset, usedMs });
      const head = headRow({
        offset,
        count: 0,
        staged: 0,
        bytes: ROW_BYTES,
        tail: new Uint8Array(0),
      });
      this.end += ROW_BYTES;
      this.isOn = true;
      if (state === undefined) this.#changes = undefined;
      try {
        await this.#write([{ type: "put", key: STATE_KEY, value }, head]);
      } catch (error) {
        if (isKvsError(error) && error.outcome === "none") this.isOn = wasOn;
        throw error;
      }
    });
  }

  turnOff(): Promise<void> {
    return this.#queue.run(async () => {
      await this.#write([TURN_OFF]);
      this.#noteOff();
    });
  }

  #noteOff(): void {
    this.isOn = false;
    this.#changes = undefined;
    this.onChange?.();
  }

  async #enqueue(commit: Commit): Promise<Timestamp> {
    const { batch } = commit;
    if (this.#waitingBytes + batch.length > WAITING_BYTES_MAX) {
      const message = "too many writes are waiting for the change log; retry later";
      throw new KvsError("TXN_OVERLOADED", message, { outcome: "none", retryable: true });
    }
    this.#waitingBytes += batch.length;
    const sending = this.#queue.run(async () =>
      this.isOn ? this.#sendOrTurnOff(commit) : this.#sendUnchanged(commit),
    );
    return (await sending.finally(() => (this.#waitingBytes -= batch.length))).decided;
  }

  /** Rule 3. */
  async #sendOrTurnOff(commit: Commit): Promise<Sent> {
    const batch = await readBatch(commit.batch, this.#turns);
    let head: Mutation | "none" | "too-long" | undefined;
    try {
      head = await this.#record(batch, commit.history).catch(notProposed);
      if (head === "none" && batch.names.length === 0) return this.#sendUnchanged(commit);
      if (head !== "too-long")
        return await this.#send(commit, batch, head === "none" ? [] : [head]);
    } catch (error) {
      const isFull = isKvsError(error, "DISK_FULL", "WAL_DISK_FULL") && error.outcome === "none";
      if (!isFull || batch.hasPuts) throw error;
    }
    const { decided } = await this.#sendWith(commit, batch, [TURN_OFF]);
    await decided;
    this.#noteOff();
    return { decided };
  }

  /** Holds up the queue for as long as the next batch depends on what becomes of this one. */
  async #send(commit: Commit, batch: ReadBatch, rows: readonly Mutation[]): Promise<Sent> {
    const { commitLog } = this.#deps;
    const applied = Promise.withResolvers<void>();
    const { decided } = await this.#sendWith(commit, batch, rows, applied.resolve);
    this.onChange?.();
    if (batch.names.length > 0 && !this.#changes!.knows(batch.names)) {
      const changes = this.#changes!;
      this.#changes = undefined; // after a failure nobody knows the names
      await decided;
      changes.follow(batch.names);
      this.#changes = changes;
    } else if (!batch.hasPuts && (commitLog.appliesBeforeSync || commitLog.waitsForSpace))
      await Promise.race([applied.promise, decided]); // a second try keeps its place
    return { decided };
  }

  /** Stores the parts of a batch, if it needs any, and gives its head. */
  async #record(
    batch: ReadBatch,
    history: Commit["history"],
  ): Promise<Mutation | "none" | "too-long"> {
    const changes = (this.#changes ??= await this.#loadNames());
    const offset = this.end;
    const commit = new CommitWriter(offset, this.#turns, (piece) => {
      this.end += piece.value.length;
      return this.#write([piece]);
    });
    for await (const change of changes.changesIn(batch, history, this.maxBytes * STEPS_SHARE)) {
      const adding = commit.add(change, this.maxBytes - ROW_BYTES);
      if (!(await this.#charged(change.previous?.length ?? 0, adding))) return "too-long";
    }
    if (commit.count === 0) return "none";
    if (batch.bytes.length + 2 * CHUNK_BYTES > BATCH_BYTES_MAX) await commit.endPart();
    const { count, staged, tail } = commit;
    this.end += tail.length + ROW_BYTES;
    return headRow({ offset, count, staged, bytes: this.end - offset, tail });
  }

  async #loadNames(): Promise<BatchChanges> {
    const { source, readNewest, commitLog, unloggedDatabase } = this.#deps;
    await commitLog.sync(); // a full disk may have left a change of them in doubt
    return new BatchChanges(readNewest, this.#turns, unloggedDatabase).load(source);
  }

  async #write(mutations: readonly Mutation[]): Promise<void> {
    const bytes = await this.#encode(mutations);
    await this.#charged(ROW_COPIES * bytes.length, appendAndWait(this.#deps.commitLog, bytes));
  }

  /** Rule 5. */
  #charged<T>(bytes: number, work: Promise<T>): Promise<T> {
    const { memory } = this.#deps;
    if (memory === undefined || bytes <= UNCHARGED_BYTES) return work;
    const held = memory.charge(bytes);
    return work.finally(() => held.release());
  }

  #sendUnchanged(commit: Commit): Sent {
    return { decided: appendAndWait(this.#deps.commitLog, commit.batch, commit) };
  }

  /** Sends a copy of the batch, without its marks and with further rows. */
  async #sendWith(
    commit: Commit,
    batch: ReadBatch,
    rows: readonly Mutation[],
    onApplied?: () => void,
  ): Promise<Sent> {
    const copy = await this.#charged(batch.bytes.length, this.#encode(rows, batch));
    const decided = appendAndWait(this.#deps.commitLog, copy, commit, onApplied);
    return { decided: this.#charged(copy.length, decided) };
  }

  #encode(rows: readonly Mutation[], batch?: ReadBatch): Promise<Uint8Array> {
    const size = { count: rows.length + (batch?.count ?? 0), bytes: batch?.bytes.length ?? 0 };
    for (const each of rows)
      size.bytes += each.key.length + 8 + (each.type === "put" ? each.value.length : 0);
    return encodeDistinctInTurns(batch ? withRows(batch, rows) : rows, size, this.#turns);
  }
}

function* withRows(batch: ReadBatch, rows: readonly Mutation[]): Iterable<Mutation> {
  yield* mutationsIn(batch);
  yield* rows;
}

/** Whatever has become of its parts, the batch itself was not proposed. */
function notProposed(cause: unknown): never {
  if (!isKvsError(cause) || cause.outcome === "none") throw cause;
  throw new KvsError(cause.code, withoutCode(cause), {
    outcome: "none",
    retryable: true,
    cause,
  });
}
