/**
 * Writes the change log. It stands in the pipe, which every commit passes: single writes, transactions, prepared ones,
 * expiry. So it also sees a write that was evaluated before the log was on.
 *
 *   batch ─▶ off: as it is ──────────────────────────────────────────────────────────▶ pipe
 *         └▶ on:  queue ─▶ its changes, with the values before ─▶ parts, if they are long ─▶ batch + head ─▶ pipe
 *
 * 1. The head is a row of the batch that it describes. Parts go before it, and mean nothing without it.
 * 2. Batches enter the pipe one by one, and it keeps their order. So heads become visible in the order of their
 *    offsets, and a reader that has seen one never finds an earlier one later.
 * 3. While the state row exists, every batch with changes has a head. One that cannot have one deletes that row: a
 *    delete on a full disk, and a commit that is longer than the whole log may be.
 * 4. `isOn` is true whenever the state row may exist.
 */
import { ByteWriter, encodeDocument } from "@kvs/codec";
import { type Clock, KvsError, Mutex, TurnBudget, isKvsError, withoutCode } from "@kvs/env";
import {
  BATCH_BYTES_MAX,
  type BatchWriter,
  type CommitPipe,
  type Mutation,
  type Transactions,
  encodeDistinctInTurns,
} from "@kvs/txn";
import { type EnginePipe, type RowSource } from "../database/row-store.ts";
import { answerParts } from "../database/rows.ts";
import { BatchChanges, type ReadBatch, readBatch } from "./batch-changes.ts";
import {
  type Rows,
  STATE_KEY,
  Tag,
  firstRow,
  headRow,
  headsFrom,
  logKey,
  offsetKey,
  offsetOf,
  readHead,
  readState,
  writeChange,
} from "./log-rows.ts";

/** Changes up to this length lie in their head. */
const CHUNK_BYTES: number = 1 << 20;
/** About what a row takes beside its changes. */
const ROW_BYTES = 40;
/** Of the batches in the queue, as in that of the store. */
const WAITING_BYTES_MAX: number = 2 * BATCH_BYTES_MAX;
const TURN_OFF: Mutation = { type: "delete", key: STATE_KEY };

type Proposed = ReturnType<CommitPipe["propose"]>;
/** Sends a batch on its caller's way. */
type Send = (batch: Uint8Array, writer: BatchWriter | undefined) => Proposed;
/** Wrapped, because the next batch need not wait for the decision. */
interface Sent {
  readonly decided: Proposed;
}

export interface ChangeLogParts {
  readonly clock: Clock;
  readonly source: RowSource;
  readonly readNewest: Transactions["readNewest"];
  readonly pipe: EnginePipe;
  readonly unloggedDatabase: string | undefined;
}

export class ChangeLog {
  /** The way in for all writes of the engine. */
  readonly pipe: EnginePipe;
  isOn = false;
  /** The offset of the next head. */
  end = 0;
  /** Of one commit. */
  maxBytes: number = Infinity;
  /** Called when the log has grown, or has turned itself off. */
  onChange: (() => void) | undefined;
  readonly #parts: ChangeLogParts;
  readonly #turns: TurnBudget;
  readonly #queue = new Mutex();
  #waitingBytes = 0;
  #changes: BatchChanges | undefined;

  constructor(parts: ChangeLogParts) {
    const { pipe } = parts;
    this.#parts = parts;
    this.#turns = TurnBudget.of(parts.clock);
    const through = (via: CommitPipe): CommitPipe => ({
      propose: (batch, origin, writer) =>
        this.isOn || this.#queue.isHeld
          ? this.#enqueue((bytes, told) => via.propose(bytes, origin, told), batch, writer)
          : via.propose(batch, origin, writer),
    });
    this.pipe = {
      ...through(pipe),
      tellsPlaces: pipe.tellsPlaces === true,
      isLogging: () => this.isOn,
      // The log reads the value before each write, so the writes of a key must wait for each other.
      takesBlind: (batch) => !this.isOn && !this.#queue.isHeld && pipe.takesBlind?.(batch) === true,
      proposeBlind: (batch, origin, writer) => pipe.proposeBlind!(batch, origin, writer),
      requireNew: (write) => pipe.requireNew?.(write),
      ...(pipe.numbered && { numbered: (write) => through(pipe.numbered!(write)) }),
      ...(pipe.nowMs && { nowMs: () => pipe.nowMs!() }),
      ...(pipe.sync && { sync: () => this.idle()?.then(() => pipe.sync!()) ?? pipe.sync!() }),
    };
  }

  /** Waits until the batches in the queue are proposed or refused. `undefined` if there are none. */
  idle(): Promise<void> | undefined {
    return this.#queue.isHeld ? this.#queue.run(() => undefined) : undefined;
  }

  /** Goes on where the last writer stopped. Call it before the first write. */
  async load(rows: Rows): Promise<void> {
    const head = await firstRow(rows, { ...headsFrom(0), reverse: true });
    const parts = { gte: logKey(Tag.PART), lt: logKey(Tag.PART + 1), reverse: true };
    const part = await firstRow(rows, parts);
    if (head !== undefined) this.end = offsetOf(head.key) + readHead(head).bytes;
    if (part !== undefined) this.end = Math.max(this.end, offsetOf(part.key) + 1);
    this.isOn = (await readState(rows)) !== undefined;
  }

  /** Turns the log on unless it is, and adds a commit without changes. */
  turnOn(usedMs: number): Promise<void> {
    return this.#queue.run(async () => {
      const { source } = this.#parts;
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

  async #enqueue(send: Send, batch: Uint8Array, writer: BatchWriter | undefined): Proposed {
    if (this.#waitingBytes + batch.length > WAITING_BYTES_MAX) {
      const message = "too many writes wait for the change log; repeat this one later";
      throw new KvsError("TXN_OVERLOADED", message, { outcome: "none", retryable: true });
    }
    this.#waitingBytes += batch.length;
    const sending = this.#queue.run(async () =>
      this.isOn ? this.#sendOrGiveUp(send, batch, writer) : { decided: send(batch, writer) },
    );
    return (await sending.finally(() => (this.#waitingBytes -= batch.length))).decided;
  }

  /** Rule 3. */
  async #sendOrGiveUp(
    send: Send,
    bytes: Uint8Array,
    writer: BatchWriter | undefined,
  ): Promise<Sent> {
    const batch = await readBatch(bytes, this.#turns);
    let head: Mutation | "none" | "too-long" | undefined;
    try {
      head = await this.#record(batch).catch(notProposed);
      if (head === "none" && batch.names.length === 0) return { decided: send(bytes, writer) };
      if (head !== "too-long")
        return await this.#send(send, batch, head === "none" ? [] : [head], writer);
    } catch (error) {
      const isFull = isKvsError(error, "DISK_FULL", "WAL_DISK_FULL") && error.outcome === "none";
      if (!isFull || !onlyDeletes(batch)) throw error;
    }
    const decided = send(await this.#encode([...batch.mutations, TURN_OFF]), writer);
    await decided;
    this.#noteOff();
    return { decided };
  }

  /** Holds up the queue for as long as the next batch depends on what becomes of this one. */
  async #send(
    send: Send,
    batch: ReadBatch,
    rows: readonly Mutation[],
    writer: BatchWriter | undefined,
  ): Promise<Sent> {
    const { pipe } = this.#parts;
    const placed = Promise.withResolvers<void>();
    const onPlaced = (): void => {
      placed.resolve();
      writer?.onPlaced();
    };
    const decided = send(await this.#encode([...batch.mutations, ...rows]), {
      onPlaced,
      link: writer?.link,
    });
    this.onChange?.();
    if (batch.names.length > 0) {
      const changes = this.#changes!;
      this.#changes = undefined; // after a failure nobody knows the names
      await decided;
      changes.follow(batch.names);
      this.#changes = changes;
    } else if (onlyDeletes(batch) && (pipe.tellsPlaces === true || pipe.waitsForSpace === true))
      await Promise.race([placed.promise, decided]); // a second try keeps its place
    return { decided };
  }

  /** Stores the parts of a batch, if it needs any, and gives its head. */
  async #record(batch: ReadBatch): Promise<Mutation | "none" | "too-long"> {
    const changes = (this.#changes ??= await this.#loadNames());
    const writer = new ByteWriter({ initialBytes: 256 });
    const offset = this.end;
    let [count, staged] = [0, 0];
    const stage = async (): Promise<void> => {
      this.end += writer.position;
      staged = count;
      // One by one: each exists three times on its way into the log.
      for (const [at, value] of answerParts(writer.take()).entries())
        await this.#write([{ type: "put", key: offsetKey(offset, count, at), value }]);
    };
    for await (const change of changes.changesIn(batch)) {
      await writeChange(writer, ++count, change, this.#turns);
      if (this.end - offset + writer.position + ROW_BYTES > this.maxBytes) return "too-long";
      if (writer.position > CHUNK_BYTES) await stage();
    }
    if (count === 0) return "none";
    if (staged < count && batch.bytes + 2 * CHUNK_BYTES > BATCH_BYTES_MAX) await stage();
    this.end += writer.position + ROW_BYTES;
    return headRow({ offset, count, staged, bytes: this.end - offset, tail: writer.view() });
  }

  async #loadNames(): Promise<BatchChanges> {
    const { source, readNewest, pipe, unloggedDatabase } = this.#parts;
    await pipe.sync?.(); // a full disk may have left a change of them in doubt
    return new BatchChanges(readNewest, this.#turns, unloggedDatabase).load(source);
  }

  async #write(mutations: readonly Mutation[]): Promise<void> {
    await this.#parts.pipe.propose(await this.#encode(mutations));
  }

  #encode(mutations: readonly Mutation[]): Promise<Uint8Array> {
    let bytes = 0;
    for (const each of mutations)
      bytes += each.key.length + 8 + (each.type === "put" ? each.value.length : 0);
    return encodeDistinctInTurns(mutations, { count: mutations.length, bytes }, this.#turns);
  }
}

function onlyDeletes({ mutations }: ReadBatch): boolean {
  return mutations.every(({ type }) => type === "delete");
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
