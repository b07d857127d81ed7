/**
 * Blind writes: puts of one key that have read nothing. Two of them cannot conflict, and the pipe keeps their order. So
 * while they are among themselves they need neither a lock nor an entry in the conflict window, and get both only when
 * somebody comes who could tell.
 *
 *   proposed ─────────────────────▶ committed: answered ──────────────────▶ published
 *       └── another asks for a lock, proposes, begins or watches ──▶ locked ──┘
 *
 * 1. One begins only while no transaction is open or prepared, nothing is watched, and nobody holds or guards its key.
 * 2. `lockAll` comes before every request for a lock, every entry of the window, and every new reader of the window. So
 *    their keys are still free then, the window stays in the order of the proposals, and all others find what they
 *    would have found had these writes locked from the start.
 * 3. A key stays locked until every blind write of it is published, or has failed.
 * 4. One is answered before it is published only while no transaction is open: that could read past it.
 */
import { type KvsError, assert } from "@kvs/env";
import { MAIN_TREE } from "../batch-format.ts";
import { type BlindWriter, type CommitPipe } from "../commit-log.ts";
import { type Timestamp } from "../timestamp.ts";
import { type ConflictWindow, type WindowEntry } from "./conflict-window.ts";
import { lockKeyOf } from "./lock-key.ts";
import { type LockOwner, type LockTable } from "./lock-table.ts";
import { type InFlightWrites } from "./autocommit-write.ts";

export interface BlindWritesDependencies {
  readonly pipe: CommitPipe;
  readonly locks: LockTable;
  readonly window: ConflictWindow;
  readonly inFlight: InFlightWrites;
  readonly nextAge: () => number;
  /** Whether no transaction is open or prepared, and nothing is watched. */
  readonly isUnobserved: () => boolean;
  /** Tells the window what became of a batch that failed. */
  readonly settleFailed: (entry: WindowEntry, error: unknown) => void;
  /** An entry of the window is settled. */
  readonly settled: () => void;
}

export class BlindWrites {
  readonly #deps: BlindWritesDependencies;
  /** In the order of their proposals. `#endedCount` of them are over. */
  #unlocked: BlindWrite[] = [];
  #endedCount = 0;

  constructor(deps: BlindWritesDependencies) {
    this.#deps = deps;
  }

  /** See `Transactions.writeBlind`. */
  run(key: Uint8Array, batch: Uint8Array, origin: object): Promise<Timestamp> | undefined {
    const { pipe, locks, inFlight, isUnobserved } = this.#deps;
    if (pipe.takesBlind?.(batch) !== true || !isUnobserved()) return undefined;
    if (!locks.isEmpty && !locks.isFree(lockKeyOf(MAIN_TREE, key))) return undefined;
    const write = new BlindWrite(this, key, inFlight.begin());
    this.#unlocked.push(write);
    pipe.proposeBlind!(batch, origin, write);
    return write.answer.promise;
  }

  /** Gives those under way their locks and their entries in the window. */
  lockAll(): void {
    if (this.#unlocked.length === 0) return;
    const { locks, window, nextAge } = this.#deps;
    const writes = this.#unlocked;
    this.#unlocked = []; // first: asking for a lock calls this again
    this.#endedCount = 0;
    const holders = new Map<string, KeyHolder>();
    for (const write of writes) {
      if (write.isEnded) continue;
      const name = lockKeyOf(MAIN_TREE, write.key);
      let holder = holders.get(name);
      if (holder === undefined) {
        holders.set(name, (holder = new KeyHolder(nextAge())));
        const waiting = locks.acquire({ owner: holder, key: name, timeoutMs: 0 });
        assert(waiting === undefined, "the key of a blind write is free until it is locked");
      }
      holder.writeCount++;
      write.locked = { holder, entry: window.note([name]) };
    }
  }

  /** For its writes alone: rule 4. */
  get mayAnswer(): boolean {
    return this.#deps.isUnobserved();
  }

  /** For its writes alone. */
  published(write: BlindWrite, version: Timestamp): void {
    if (write.locked !== undefined) this.#deps.window.settle(write.locked.entry, version);
    this.#end(write);
  }

  /** For its writes alone. One whose outcome is unknown stays in the window, as any other. */
  failed(write: BlindWrite, error: unknown): void {
    this.lockAll();
    this.#deps.settleFailed(write.locked!.entry, error);
    this.#end(write);
  }

  #end(write: BlindWrite): void {
    const { locks, inFlight, settled } = this.#deps;
    const { locked } = write;
    write.isEnded = true;
    inFlight.end(write.isCounted);
    if (locked !== undefined) {
      if (--locked.holder.writeCount === 0) locks.releaseAll(locked.holder);
      settled();
    } else if (2 * ++this.#endedCount > this.#unlocked.length) {
      this.#unlocked = this.#unlocked.filter(isUnderWay);
      this.#endedCount = 0;
    }
  }
}

class BlindWrite implements BlindWriter {
  readonly answer: PromiseWithResolvers<Timestamp> = Promise.withResolvers();
  readonly key: Uint8Array;
  /** See `InFlightWrites.begin`. */
  readonly isCounted: boolean;
  locked: { readonly holder: KeyHolder; readonly entry: WindowEntry } | undefined = undefined;
  isEnded = false;
  readonly #writes: BlindWrites;
  /** Node.js reports a promise that is settled twice, which costs more than the first time. */
  #isAnswered = false;

  constructor(writes: BlindWrites, key: Uint8Array, isCounted: boolean) {
    this.#writes = writes;
    this.key = key;
    this.isCounted = isCounted;
  }

  onCommitted(version: Timestamp): boolean {
    if (!this.#writes.mayAnswer) return false;
    this.#isAnswered = true;
    this.answer.resolve(version);
    return true;
  }

  onPublished(version: Timestamp): void {
    this.#writes.published(this, version);
    if (!this.#isAnswered) this.answer.resolve(version);
  }

  onFailed(error: unknown): void {
    this.#writes.failed(this, error);
    if (!this.#isAnswered) this.answer.reject(error);
  }
}

function isUnderWay({ isEnded }: BlindWrite): boolean {
  return !isEnded;
}

/** Holds one key for its blind writes. */
class KeyHolder implements LockOwner {
  readonly isAutocommit = true;
  readonly endsByItself = true;
  readonly age: number;
  heldKeys: string[] | undefined = undefined;
  /** Those that are not decided. */
  writeCount = 0;

  constructor(age: number) {
    this.age = age;
  }

  get id(): string {
    return `write ${this.age}`;
  }

  onVictim(_error: KvsError): void {
    assert(false, "an owner that waits for nobody is in no deadlock");
  }
}
