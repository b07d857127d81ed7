/**
 * Runs a `ServiceMachine` as the `StateMachine` of a replica: it decodes entries, drops duplicates, and keeps the member
 * table together with the user's state.
 *
 * 1. The table and the state always show the same entries: in a snapshot, and in a checkpoint.
 * 2. No command is applied while a snapshot reads the live state.
 * 3. A read never sees a command or a restore half done, nor the state that a failure has left.
 */
import {
  type Clock,
  type KvsError,
  Mutex,
  TurnBudget,
  isKvsError,
  requireBytes,
} from "@kvs/env/internal";

import { type EntryBatch, lastIndexOf, payloadAt } from "../core/entry.ts";
import { type LogPoint } from "../core/log.ts";
import { invalidOptions } from "../core/raft-error.ts";
import { type StateMachine } from "../driver/state-machine.ts";
import { type CommandsEntry, type CommandsHeader, decodeEntry } from "./entries.ts";
import { MemberTable, type TableContent } from "./member-table.ts";
import { applyFailed, isRefusal, machineFailed, nodeStopped } from "./service-error.ts";
import { type ServiceMachine } from "./service-machine.ts";
import { encodeSnapshot, SnapshotReader } from "./snapshot-stream.ts";
import { decodeRecord, decodeValue, encodeRecord, encodeValue } from "./values.ts";

/** Receives the outcomes of a batch's commands, by their positions. */
export interface ResultReceiver {
  resolve(position: number, result: unknown): void;
  refuse(position: number, refusal: KvsError): void;
}

export interface AdapterListener {
  /** Returns the receiver of a batch's results, if this process waits for them. */
  resultsOf(batch: CommandsHeader): ResultReceiver | undefined;
  /** A command was applied. Its result may be a part of the state, which the next command changes. */
  applied(command: Uint8Array, result: unknown): void;
  /** Members, addresses or sessions have changed. */
  tableChanged(): void;
  /** A snapshot has replaced the state and the table. */
  restored(): void;
}

/** What a state on disk stores with its changes. */
interface Checkpoint {
  readonly folder: number;
  readonly point: LogPoint;
  readonly table: TableContent;
}

export class MachineAdapter {
  readonly table: MemberTable = new MemberTable();
  /** Absent while the replica starts. */
  listener: AdapterListener | undefined;
  readonly #machine: ServiceMachine;
  readonly #folder: number;
  readonly #budget: TurnBudget;
  readonly #mutex = new Mutex();
  /** Resolves when a snapshot no longer reads the live state. */
  #capturing: Promise<void> | undefined;
  #savedPoint: LogPoint | undefined;
  #failure: { readonly error: unknown } | undefined;

  constructor(clock: Clock, machine: ServiceMachine, folder: number) {
    this.#machine = machine;
    this.#folder = folder;
    this.#budget = TurnBudget.of(clock);
  }

  /**
   * Loads the checkpoint of a state on disk, and returns the machine for the replica.
   *
   * @throws {KvsError} `RAFT_INVALID_OPTIONS` if the state belongs to another folder; `RAFT_LOG_DAMAGED`; `BAD_ARGUMENT`.
   */
  async open(): Promise<StateMachine> {
    const machine: StateMachine = {
      apply: (batch, point) => this.#apply(batch, point),
      snapshot: () => this.#snapshot(),
      restore: (chunks, point) => this.#change(() => this.#restore(chunks, point)),
    };
    if (this.#machine.loadCheckpoint === undefined) return machine;
    const bytes = await guarded("loadCheckpoint", () => this.#machine.loadCheckpoint!());
    if (bytes !== undefined && bytes !== null) {
      requireBytes("the result of loadCheckpoint()", bytes);
      const { folder, point, table } = decodeRecord("the checkpoint", bytes) as Checkpoint;
      if (folder !== this.#folder)
        throw invalidOptions("the state machine's data on disk belongs to a different Raft folder");
      this.table.content = table;
      this.#savedPoint = point;
    }
    return { ...machine, durablePoint: () => this.#savedPoint };
  }

  /** Calls `read` between two commands. If it returns a promise, commands do not wait for that. */
  async read<T>(read: () => T): Promise<Awaited<T>> {
    const [result] = await this.#mutex.run(() => {
      if (this.#failure !== undefined) throw nodeStopped(this.#failure.error);
      return [read()] as const;
    });
    return await result;
  }

  async #apply(batch: EntryBatch, point: LogPoint): Promise<void> {
    if (this.#capturing !== undefined) await this.#capturing;
    await this.#change(async () => {
      if (batch.kind === "command") await this.#applyEntries(batch);
      else if (batch.kind === "configuration") {
        this.table.configure(point.configuration);
        this.listener?.tableChanged();
      }
      if (this.#machine.saveCheckpoint !== undefined) await this.#save(point);
    });
  }

  #change(body: () => Promise<void>): Promise<void> {
    return this.#mutex.run(async () => {
      try {
        await body();
      } catch (error) {
        // The replica retries a snapshot that it could not read. No error of the machine is retryable.
        if (!isKvsError(error) || !error.retryable) this.#failure = { error };
        throw error;
      }
    });
  }

  async #applyEntries(batch: EntryBatch): Promise<void> {
    for (let index = batch.firstIndex; index <= lastIndexOf(batch); index++) {
      const entry = decodeEntry(payloadAt(batch, index));
      if (entry.type === "commands") {
        if (this.table.takeBatch(entry)) await this.#applyCommands(entry, index);
        continue;
      }
      if (entry.type === "admit") this.table.admit(entry);
      else this.table.openSession(entry);
      this.listener?.tableChanged();
    }
  }

  async #applyCommands(entry: CommandsEntry, index: number): Promise<void> {
    const receiver = this.listener?.resultsOf(entry);
    for (let position = 0; entry.reader.remaining > 0; position++) {
      const bytes = entry.reader.varBytes();
      const command = decodeValue(bytes);
      let result: unknown;
      let refusal: KvsError | undefined;
      try {
        result = this.#machine.apply(command);
        if (isPromiseLike(result)) result = await result;
      } catch (error) {
        // The command is decoded again, because `apply` may have changed its copy.
        if (!isRefusal(error)) throw applyFailed(decodeValue(bytes), { index, position }, error);
        refusal = error;
      }
      if (refusal === undefined) {
        receiver?.resolve(position, result);
        this.listener?.applied(bytes, result);
      } else receiver?.refuse(position, refusal);
      const pause = this.#budget.begin();
      if (pause !== undefined) await pause;
    }
  }

  async #save(point: LogPoint): Promise<void> {
    const checkpoint: Checkpoint = { folder: this.#folder, point, table: this.table.content };
    await guarded("saveCheckpoint", () => this.#machine.saveCheckpoint!(encodeRecord(checkpoint)));
    this.#savedPoint = point;
  }

  /** The replica always starts to read the stream, so the generator always gets to release the commands. */
  #snapshot(): AsyncIterable<Uint8Array> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#capturing = promise;
    return this.#streamSnapshot(encodeValue("the table", this.table.content), () => {
      if (this.#capturing === promise) this.#capturing = undefined;
      resolve();
    });
  }

  async *#streamSnapshot(table: Uint8Array, release: () => void): AsyncGenerator<Uint8Array> {
    try {
      let state = await this.#machine.snapshot();
      if (typeof state === "function") {
        release();
        state = await (state as () => unknown)();
      }
      if (state === undefined)
        throw new TypeError("it must return the state, but returned undefined");
      yield* encodeSnapshot(table, state, release);
    } catch (error) {
      throw machineFailed("snapshot", error);
    } finally {
      release();
    }
  }

  async #restore(chunks: AsyncIterable<Uint8Array>, point: LogPoint): Promise<void> {
    const reader = new SnapshotReader(chunks, this.#budget);
    const { table, state } = await reader.open();
    await guarded("restore", () => this.#machine.restore(state));
    if (!(await reader.isAtEnd()))
      throw machineFailed("restore", "it returned before it had read all items of the snapshot");
    this.table.content = table;
    if (this.#machine.saveCheckpoint !== undefined) await this.#save(point);
    this.listener?.restored();
  }
}

async function guarded<T>(method: string, call: () => T): Promise<Awaited<T>> {
  try {
    return await call();
  } catch (error) {
    throw machineFailed(method, error);
  }
}

function isPromiseLike(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as Partial<PromiseLike<unknown>> | undefined)?.then === "function";
}
