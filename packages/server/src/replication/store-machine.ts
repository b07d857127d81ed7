import { concatBytes } from "@kvs/codec/internal";
import {
  type Clock,
  type Environment,
  ManyFields,
  Mutex,
  type Trace,
  assert,
  isKvsError,
  sleep,
} from "@kvs/env/internal";
import {
  type EntryBatch,
  type SnapshotStream,
  type LogPoint,
  type StateMachine,
  countOf,
} from "@kvs/raft/internal";
import { type Timestamp, timestampFromMs } from "@kvs/txn/internal";
import { ApplyPace } from "./apply-pace.ts";
import { type Command, decodeCommand } from "./command.ts";
import { type ReplicaState } from "./replica-state.ts";
import { type SessionFile, SessionTable } from "./sessions/session-table.ts";
import { dataDiffersError } from "./replication-error.ts";

/** How long a command waits for a full disk, or for memory, before it is tried again. */
const RETRY_MS = 50;
/** The most marks that are kept. Beyond that, each new mark replaces the newest one. */
const MARKS_MAX = 4096;
/** "refused" if a command has no effect, on any node; `undefined` if it took effect. */
export type CommandResult = "refused" | undefined;

/** When the entry at `point` had been applied, the store's newest batch had this timestamp. */
interface Mark {
  readonly timestamp: Timestamp;
  readonly point: LogPoint;
}

/**
 * The state machine that Raft drives, alike on the leader and on followers. `apply` decodes
 * committed commands, and gives each batch to the store (`ReplicatedWrites` of `@kvs/txn`) and each
 * write's number to the `SessionTable`. Readers see a batch at once. The store syncs its own log
 * later, because the Raft log can replay the batch. When `apply` returns on the leader, Raft passes
 * each result to `Submission.resolve` (raft-commit-log.ts). A follower notifies nobody.
 *
 * 1. A command has no effect, on any node, if its entry has another term than the one in which the
 *    command was evaluated. Say a leader evaluates a write in term 3, is deposed, and leads again
 *    in term 5 before the command is appended. The leader of term 4 may have changed the data that
 *    the evaluation read.
 * 2. Timestamps grow along the log, so the timestamp of the store's newest batch is the store's
 *    position in the log. After a restart, the commands up to that timestamp are skipped. The
 *    session table skips commands by its own timestamp.
 * 3. While the disk is full, `apply` waits. No command is left out.
 * 4. The log may be truncated up to the point at which both the store and the table are durable.
 *    `durablePoint` starts a save of the table, so a truncation can use only an earlier call's
 *    save.
 * 5. While the store is too damaged to apply a command, or is being repaired, `apply` waits too.
 *    The new store may be ahead of the log, and invariant 2 skips the commands that it has.
 */
export class StoreMachine
  extends ManyFields
  implements StateMachine<readonly CommandResult[] | undefined>
{
  readonly sessions: SessionTable = new SessionTable();
  readonly pace: ApplyPace;
  /** The timestamp of the newest put that this node acknowledged before applying it. */
  acknowledgedTs: Timestamp = 0;
  readonly #clock: Clock;
  readonly #trace: Trace;
  readonly #state: ReplicaState;
  readonly #file: SessionFile;
  /** The applied points that are not known to be durable in the store yet, in log order. */
  #marks: Mark[] = [];
  /** The points up to which the store is durable, the table is saved, and entries are applied. */
  #durable: LogPoint | undefined;
  #saved: LogPoint | undefined;
  #applied: LogPoint | undefined;
  /** The running save of the session file, or restore of a snapshot. Only one runs at a time. */
  #saving: Promise<void> | undefined;
  /** The store's timestamp when it was opened or replaced. Batches up to it are skipped. */
  #replayedTs: Timestamp;
  /** The timestamp of the last skipped batch. `undefined` before and after the replay. */
  #seenTs: Timestamp | undefined;
  #isStopped = false;
  /** Held while a snapshot or a repair replaces the store. */
  readonly #replacing = new Mutex();
  #isPaused = false;
  /** The latest command that had to wait inside the store. A repair lets it end first. */
  #applying: Promise<unknown> = Promise.resolve();

  private constructor(environment: Environment, state: ReplicaState, file: SessionFile) {
    super();
    const { clock, trace } = environment;
    this.pace = new ApplyPace(clock);
    this.#clock = clock;
    this.#trace = trace;
    this.#state = state;
    this.#file = file;
    this.#replayedTs = state.store.publishedTs;
  }

  /** @throws {KvsError} as `SessionFile.load`. */
  static async open(
    environment: Environment,
    state: ReplicaState,
    file: SessionFile,
  ): Promise<StoreMachine> {
    const machine = new StoreMachine(environment, state, file);
    await file.load(machine.sessions);
    return machine;
  }

  /** The timestamp of the newest command. */
  get lastTs(): Timestamp {
    return Math.max(this.#state.store.publishedTs, this.sessions.lastTs);
  }

  get keepsHistory(): boolean {
    return this.#state.store.history !== undefined;
  }

  /** `lastTs`, advanced by the time that has passed since. */
  get nowTs(): Timestamp {
    return Math.max(this.lastTs, timestampFromMs(this.#state.store.nowMs()));
  }

  /** Whether commands wait for a repair (invariant 5). */
  get isAwaitingRepair(): boolean {
    return this.#isPaused || this.#state.condition.isStalled;
  }

  /** Applies committed entries. Returns a result for each, or `undefined` if all took effect. */
  async apply(entries: EntryBatch, point: LogPoint): Promise<readonly CommandResult[] | undefined> {
    this.pace.begin();
    let results: CommandResult[] | undefined;
    const commands: Command[] = [];
    if (entries.kind === "command") {
      const { data, offsets } = entries;
      for (let at = 0; at < countOf(entries); at++) {
        const command = decodeCommand(data, offsets[at], offsets[at + 1]);
        if (command.term !== entries.term) {
          results ??= Array.from({ length: countOf(entries) });
          results[at] = "refused";
        } else commands.push(command);
      }
    }
    for (let at = 0; at < commands.length;) {
      // A repair may begin in any pause, so the test is repeated in the turn that applies the command.
      while (this.isAwaitingRepair) await this.#waitForRepair();
      try {
        const next = this.#applyFrom(commands, at);
        at = typeof next === "number" ? next : await next;
      } catch (error) {
        if (!this.#state.condition.stall(error)) throw error;
      }
    }
    const newestTs = commands.findLast(hasBatch)?.timestamp ?? 0;
    assert(this.#state.store.publishedTs >= newestTs, "no batch of the log is left out");
    this.#applied = point;
    this.#mark(point);
    this.pace.end(commands.reduce((bytes, command) => bytes + command.batch.length, 0));
    return results;
  }

  /** Lets a command that waits for the disk read the leaves of the commands behind it. */
  expectEntries(batches: readonly EntryBatch[]): void {
    this.#state.store.replicated.expect({ [Symbol.iterator]: () => this.#unapplied(batches) });
  }

  /** The snapshot may include commands that are applied while it is read. The receiver skips them by their timestamps. */
  snapshot(): SnapshotStream {
    return joinSnapshot({ sessions: this.sessions.encode(), store: this.#state.snapshot() });
  }

  async restore(snapshot: AsyncIterable<Uint8Array>, point: LogPoint): Promise<void> {
    await this.#saving;
    this.#saving = this.#replacing.run(() => this.#restore(snapshot, point));
    try {
      await this.#saving;
    } finally {
      this.#saving = undefined;
    }
  }

  /** Runs `body`, which may replace the store by one that is no older, while no command or snapshot is applied. */
  whilePaused<T>(body: () => Promise<T>): Promise<T> {
    return this.#replacing.run(async () => {
      this.#isPaused = true;
      await Promise.allSettled([this.#applying]);
      const before = this.#state.store;
      try {
        return await body();
      } finally {
        const { store } = this.#state;
        assert(store.publishedTs >= before.publishedTs, "a repair takes no command away");
        if (store !== before) {
          this.#replayedTs = store.publishedTs;
          this.#seenTs = undefined;
        }
        this.#isPaused = false;
      }
    });
  }

  durablePoint(): LogPoint | undefined {
    const { durableTs } = this.#state.store.replicated;
    let count = 0;
    while (count < this.#marks.length && this.#marks[count]!.timestamp <= durableTs) count++;
    if (count > 0) {
      this.#durable = this.#marks[count - 1]!.point;
      this.#marks.splice(0, count);
    }
    if (this.#saving === undefined && this.#applied !== this.#saved) {
      this.#saving = this.#saveInBackground(this.#applied);
    }
    const [durable, saved] = [this.#durable, this.#saved];
    if (durable === undefined || saved === undefined) return undefined;
    return durable.index < saved.index ? durable : saved;
  }

  /** Waits for the save that `durablePoint` has started, if there is one. */
  async untilSessionsSaved(): Promise<void> {
    await this.#saving;
  }

  /** Makes `apply` fail instead of waiting for disk space or a repair. */
  stop(): void {
    this.#isStopped = true;
  }

  /**
   * Makes all applied commands durable, and returns the last entry's point. Call it after the last
   * `apply` and `untilSessionsSaved`.
   *
   * @throws {KvsError} as `Store.checkpoint`; errors of the disk.
   */
  async makeDurable(): Promise<LogPoint | undefined> {
    await this.#state.store.checkpoint();
    await this.saveSessions();
    return this.#applied;
  }

  /** Saves the session table. Call it only while no `apply` and no other save can run. */
  saveSessions(): Promise<void> {
    return this.#file.save(this.sessions.encode());
  }

  *#unapplied(batches: readonly EntryBatch[]): Generator<Command, void, undefined> {
    const nextIndex = (this.#applied?.index ?? 0) + 1;
    for (const entries of batches) {
      const { kind, firstIndex, data, offsets } = entries;
      if (kind !== "command") continue;
      for (let at = Math.max(0, nextIndex - firstIndex); at < countOf(entries); at++)
        yield decodeCommand(data, offsets[at], offsets[at + 1]);
    }
  }

  /** Applies the command at `at`, and perhaps more. Returns the index of the next one to apply. */
  #applyFrom(commands: readonly Command[], at: number): number | Promise<number> {
    const command = commands[at]!;
    const isNew = command.timestamp > this.#replayedTs && hasBatch(command);
    if (hasBatch(command)) this.#checkReplay(command.timestamp);
    const end = isNew ? this.#applyRun(commands, at) : at;
    if (end > at) return end;
    const applying = isNew ? this.#applyCommand(command) : undefined;
    if (applying !== undefined) return this.#finishLater(applying, command, at);
    this.sessions.apply(command);
    return at + 1;
  }

  async #finishLater(applying: Promise<boolean>, command: Command, at: number): Promise<number> {
    if (!(await applying)) return at;
    this.sessions.apply(command);
    return at + 1;
  }

  /**
   * Checks that the store's newest batch is in the log. Say this node has applied a command with timestamp 100, and the
   * other nodes that committed it lose their disks. The cluster may then commit a different command, with timestamp 90,
   * in its place. This node would skip that command as already applied, and its data would differ forever.
   */
  #checkReplay(timestamp: Timestamp): void {
    if (timestamp <= this.#replayedTs) this.#seenTs = timestamp;
    else if (this.#seenTs !== undefined) {
      if (this.#seenTs !== this.#replayedTs) throw dataDiffersError(this.#state.path);
      this.#seenTs = undefined;
    }
  }

  /**
   * The fast path for consecutive short batches. Returns the index of the next command to apply.
   */
  #applyRun(commands: readonly Command[], from: number): number {
    const { store, copy } = this.#state;
    const end = store.replicated.applyRun(commands, from);
    for (let at = from; at < end; at++) {
      copy?.follow(commands[at]!.batch);
      this.sessions.apply(commands[at]!);
    }
    return end;
  }

  async #waitForRepair(): Promise<void> {
    if (this.#isStopped) throw this.#state.condition.refusal();
    await sleep(this.#clock, RETRY_MS);
  }

  /**
   * Applies one batch. Returns a promise only if it has to wait, for example for a page or for disk
   * space. The promise resolves with false if a repair has begun, and the batch was not applied.
   */
  #applyCommand({ batch, timestamp }: Command): Promise<boolean> | undefined {
    const { store, copy } = this.#state;
    assert(timestamp > store.publishedTs, "timestamps of the cluster's log only grow");
    copy?.follow(batch);
    const applying = store.replicated.apply(batch, timestamp);
    if (!(applying instanceof Promise)) return undefined;
    return (this.#applying = this.#applyLater(applying, batch, timestamp));
  }

  async #applyLater(
    first: Promise<void>,
    batch: Uint8Array,
    timestamp: Timestamp,
  ): Promise<boolean> {
    for (let applying: void | Promise<void> = first; ;) {
      try {
        await applying;
        return true;
      } catch (error) {
        const canWait = isKvsError(error) && error.retryable && error.outcome === "none";
        if (!canWait || this.#isStopped) throw error;
        await sleep(this.#clock, RETRY_MS);
        if (this.#isPaused) return false;
        applying = this.#state.store.replicated.apply(batch, timestamp);
      }
    }
  }

  async #restore(snapshot: AsyncIterable<Uint8Array>, point: LogPoint): Promise<void> {
    const { sessions, store } = await splitSnapshot(snapshot);
    // The table is saved first. After a crash between these two steps it is ahead of the store, which is safe, because
    // it skips the commands that it already has.
    await this.#file.save(sessions);
    await this.#state.replace(store);
    this.sessions.restore(sessions);
    this.#replayedTs = this.#state.store.publishedTs;
    this.#seenTs = undefined;
    this.#marks = [];
    this.#durable = point;
    this.#saved = point;
    this.#applied = point;
  }

  /** @param point The last entry that is known to be applied. The table may already hold later commands. */
  async #saveInBackground(point: LogPoint | undefined): Promise<void> {
    try {
      await this.#file.save(this.sessions.encode());
      this.#saved = point;
    } catch (error) {
      if (!isKvsError(error)) throw error; // otherwise the next `durablePoint` retries
      this.#trace.event("warn", "server.cluster", "could not save the client sessions", {
        code: error.code,
      });
    } finally {
      this.#saving = undefined;
    }
  }

  #mark(point: LogPoint): void {
    const timestamp = this.#state.store.publishedTs;
    assert(timestamp >= (this.#marks.at(-1)?.timestamp ?? 0), "the store never goes back");
    if (this.#marks.length >= MARKS_MAX) this.#marks.pop();
    this.#marks.push({ timestamp, point });
  }
}

function hasBatch({ batch }: Command): boolean {
  return batch.length > 0;
}

/**
 * The state of a replica as it is sent to another node: the session table, then the store.
 *
 *   snapshot = length of the table (u32) | table | copy of the store
 *
 * Formats: docs/formats/sessions.md, docs/formats/hot-copy.md.
 */
interface SnapshotContent {
  readonly sessions: Uint8Array;
  /** To be read once. */
  readonly store: AsyncIterable<Uint8Array>;
}

const LENGTH_BYTES = 4;

async function* joinSnapshot(
  snapshot: SnapshotContent,
): AsyncGenerator<Uint8Array, void, undefined> {
  const length = new Uint8Array(LENGTH_BYTES);
  new DataView(length.buffer).setUint32(0, snapshot.sessions.length, true);
  yield length;
  yield snapshot.sessions;
  yield* snapshot.store;
}

/** @param chunks The chunks may have any length. Each is valid only until the next one is asked for. */
async function splitSnapshot(chunks: AsyncIterable<Uint8Array>): Promise<SnapshotContent> {
  const source = chunks[Symbol.asyncIterator]();
  let rest: Uint8Array = new Uint8Array(0);
  const take = async (length: number): Promise<Uint8Array> => {
    const gathered = [rest];
    for (let missing = length - rest.length; missing > 0;) {
      const next = await source.next();
      assert(
        next.done !== true,
        "a snapshot that was made whole begins with the table of sessions",
      );
      gathered.push(next.value.slice());
      missing -= next.value.length;
    }
    const bytes = concatBytes(gathered);
    rest = bytes.subarray(length);
    return bytes.subarray(0, length);
  };
  const length = await take(LENGTH_BYTES);
  const sessions = await take(new DataView(length.buffer, length.byteOffset).getUint32(0, true));
  return { sessions, store: prependChunk(rest, source) };
}

async function* prependChunk(
  first: Uint8Array,
  source: AsyncIterator<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  yield first;
  for (let next = await source.next(); next.done !== true; next = await source.next()) {
    yield next.value;
  }
}
