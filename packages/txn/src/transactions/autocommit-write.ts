import { type Clock, type KvsError, ManyFields, TurnBudget, isKvsError, yieldTurn } from "@kvs/env";
import { MAIN_TREE, type Mutation, encodeBatchInTurns } from "../batch-format.ts";
import { type CommitDependency, type CommitPipe } from "../commit-log.ts";
import { type LockOwner, type LockTable } from "./lock-table.ts";
import { type Proposal, type ProposedRows } from "./proposed-rows.ts";
import { type Timestamp } from "../timestamp.ts";
import { withoutEffect } from "../txn-error.ts";
import { SEPARATE_LOCKS_MAX, SLICE_KEYS, lockKeyOf } from "./lock-key.ts";
import {
  type CatalogDependency,
  type DependentWrite,
  type Evaluate,
  type Evaluated,
  type TreeKey,
  evaluationResult,
} from "./evaluation.ts";
import { LOCK_TIMEOUT_MS_DEFAULT } from "./transaction-options.ts";
import { type WriteOrder, type QueuePosition } from "./write-order.ts";

/** A write of more keys takes several turns of the event loop: some milliseconds each. */
const TURN_KEYS_MAX = 1024;
/** And so does one of more bytes: each step copies them, which takes half a millisecond a megabyte. */
const TURN_BYTES_MAX: number = 1 << 20;

/** A write from its call on, where something has to be found out before its keys are known. */
export interface WriteCall {
  /** See `InFlightWrites.begin`. */
  readonly isCounted: boolean;
  /** `undefined`: it is in no order with others. */
  readonly place: QueuePosition | undefined;
  /** The names of all its keys: see `Transactions.withLockKeys`. */
  readonly nameSet?: ReadonlySet<string>;
}

/** Of writes that no caller asked for, or that a caller's write needs: others do not wait for them. */
export const UNORDERED: WriteCall = { isCounted: false, place: undefined };

export interface AutocommitWritesDependencies {
  readonly clock: Clock;
  readonly locks: LockTable;
  readonly proposed: ProposedRows;
  /** `undefined` if the pipe tells no places. */
  readonly order: WriteOrder | undefined;
  readonly callSite: (() => string | undefined) | undefined;
  readonly nextAge: () => number;
  readonly inFlight: InFlightWrites;
  readonly encode: (mutations: readonly Mutation[]) => Uint8Array;
  /** Commits a batch, and calls `end` for its write once that is decided. */
  readonly submit: (
    write: AutocommitWrite,
    batch: Uint8Array,
    pipe: CommitPipe,
  ) => Promise<Timestamp>;
  /** Releases the locks. */
  readonly end: (write: AutocommitWrite) => void;
  /** See `TransactionsOptions`. */
  readonly readsNewest: boolean;
  /**
   * Waits until that is durable whose writers were told that nobody knows; `undefined` if there is none.
   *
   * @throws {KvsError} if nobody can tell yet.
   */
  readonly untilCertain: () => Promise<void> | undefined;
}

/** What is left to do of a write that has to wait. */
interface Rest {
  readonly position: QueuePosition | undefined;
  readonly waiting: Promise<void> | undefined;
  readonly evaluate: Evaluate;
  /** What it has returned, if it was called. */
  readonly first?: ReturnType<Evaluate> | undefined;
  readonly pipe: CommitPipe;
}

/**
 * Writes that belong to no transaction: each locks its keys, is evaluated, and proposed, in the order of the
 * calls where the pipe allows it.
 *
 * Cost: mostly all of it happens within the call, and one promise is made here.
 */
export class AutocommitWrites {
  readonly #deps: AutocommitWritesDependencies;

  constructor(deps: AutocommitWritesDependencies) {
    this.#deps = deps;
  }

  /** See `Transactions.write`. */
  run(
    keys: readonly TreeKey[],
    evaluate: Evaluate,
    pipe: CommitPipe,
    call: WriteCall | undefined,
  ): Promise<Timestamp | undefined> {
    const { locks, proposed, callSite: site, nextAge, inFlight, readsNewest } = this.#deps;
    const order = call === UNORDERED ? undefined : this.#deps.order;
    const distinct = call?.nameSet ?? (keys.length === 1 ? undefined : new Set(keys.map(nameOf)));
    const names = distinct === undefined ? [nameOf(keys[0]!)] : [...distinct];
    const lockKeySet = names.length > SEPARATE_LOCKS_MAX ? distinct : undefined;
    const isCounted = inFlight.begin();
    const isOrdered = order !== undefined;
    const age = nextAge();
    const mayLead = call !== UNORDERED;
    const owner = {
      locks,
      proposed,
      age,
      names,
      lockKeySet,
      site,
      isCounted,
      isOrdered,
      mayLead,
      readsNewest,
    };
    const write = new AutocommitWrite(owner);
    if (isOrdered && (call !== undefined || !order.isEmpty)) {
      const position = call?.place ?? order.come();
      return this.#runAfterOthers(write, position, { evaluate, pipe });
    }
    return this.#runAtOnce(write, order, { evaluate, pipe });
  }

  /** See `Transactions.withLockKeys`. */
  async withLockKeys(call: WriteCall, keys: readonly Uint8Array[]): Promise<WriteCall> {
    const turns = TurnBudget.of(this.#deps.clock);
    const lockKeySet = new Set<string>();
    for (let at = 0; at < keys.length; at++) {
      if (at % SLICE_KEYS === 0) await turns.wait();
      lockKeySet.add(lockKeyOf(MAIN_TREE, keys[at]!));
    }
    return { ...call, nameSet: lockKeySet };
  }

  /** One that has nobody before it takes a place only if it has to wait for something. */
  #runAtOnce(
    write: AutocommitWrite,
    order: WriteOrder | undefined,
    { evaluate, pipe }: Pick<Rest, "evaluate" | "pipe">,
  ): Promise<Timestamp | undefined> {
    const waiting = write.lock();
    let first: Rest["first"];
    if (waiting === undefined && write.names.length <= TURN_KEYS_MAX) {
      try {
        first = evaluate();
        const mutations = first instanceof Promise ? undefined : completeMutations(first);
        const isNow = mutations !== undefined && !isLong(mutations);
        if (isNow) return this.#commit(write, mutations, pipe);
      } catch (error) {
        return this.#endWithoutEffect(write, error);
      }
    }
    const position = order?.come();
    if (position !== undefined) order!.hasAsked(position);
    return this.#runInTurns(write, { position, waiting, evaluate, first, pipe });
  }

  async #runAfterOthers(
    write: AutocommitWrite,
    position: QueuePosition,
    rest: Pick<Rest, "evaluate" | "pipe">,
  ): Promise<Timestamp | undefined> {
    const order = this.#deps.order!;
    const mayLock = order.untilLocking(position);
    if (mayLock !== undefined) await mayLock;
    const waiting = write.lock();
    order.hasAsked(position);
    return this.#runInTurns(write, { ...rest, position, waiting });
  }

  /** One that has to wait. A large one has a turn for each of its steps. */
  async #runInTurns(write: AutocommitWrite, rest: Rest): Promise<Timestamp | undefined> {
    const { submit, order } = this.#deps;
    const { position, waiting, evaluate, pipe } = rest;
    let batch: Uint8Array | undefined;
    try {
      if (waiting !== undefined) await this.#untilLocked(write, waiting, position);
      if (write.names.length > TURN_KEYS_MAX) await this.#nextTurn();
      let ready = await this.#makeReady(write, position, rest.first ?? evaluate());
      while (ready === undefined || ready.catalog?.isCurrent === false) {
        ready = await this.#makeReady(write, position, evaluate());
      }
      ({ batch } = ready);
    } catch (error) {
      if (position !== undefined) order!.leave(position);
      return this.#endWithoutEffect(write, error);
    }
    try {
      if (batch !== undefined) return submit(write, batch, pipe);
    } finally {
      if (position !== undefined) order!.leave(position);
    }
    return this.#endWithoutEffect(write);
  }

  /** Encodes a write, and waits for its turn. `undefined` if it has to be evaluated again. */
  async #makeReady(
    write: AutocommitWrite,
    position: QueuePosition | undefined,
    evaluating: ReturnType<Evaluate>,
  ): Promise<{ readonly batch?: Uint8Array; readonly catalog?: CatalogDependency } | undefined> {
    const evaluated = evaluationResult(
      evaluating instanceof Promise ? await evaluating : evaluating,
    );
    const mutations =
      completeMutations(evaluated) ??
      (await this.#withSecondary(write, evaluated as DependentWrite, position));
    if (mutations === undefined) return undefined;
    if (mutations.length === 0) return {};
    const isLarge = write.written.names.length > TURN_KEYS_MAX || isLong(mutations);
    const encoding = this.#encode(mutations, isLarge);
    const batch = encoding instanceof Promise ? await encoding : encoding;
    const isFirst = this.#untilFirst(write, position, batch.length);
    if (isFirst !== undefined) await isFirst;
    write.waitsForTurn = false;
    return "catalog" in evaluated ? { batch, catalog: evaluated.catalog } : { batch };
  }

  /**
   * Locks the secondary keys of a write, once those before it are proposed: of two that want one key, the earlier gets it.
   *
   * @returns All its mutations; `undefined` if it has to be evaluated again.
   */
  async #withSecondary(
    write: AutocommitWrite,
    { catalog, mutations, secondary }: DependentWrite,
    position: QueuePosition | undefined,
  ): Promise<readonly Mutation[] | undefined> {
    if (secondary === undefined || !catalog.isCurrent) return undefined;
    const isFirst = this.#untilFirst(write, position, 0);
    if (isFirst !== undefined) await isFirst;
    write.waitsForTurn = false;
    const turns = TurnBudget.of(this.#deps.clock);
    const names = [...write.names];
    try {
      for (const key of secondary.keys) {
        const name = lockKeyOf(MAIN_TREE, key);
        if (names.push(name) % SLICE_KEYS === 0) await turns.wait();
        const waiting = write.lockSecondary(name);
        if (waiting !== undefined) await this.#untilLocked(write, waiting, position);
      }
    } catch (error) {
      if (!write.mayTryAgain(error)) throw error;
      await this.#untilLocked(write, write.lock() ?? Promise.resolve(), position);
      return undefined;
    }
    const lockKeySet = names.length > SEPARATE_LOCKS_MAX ? await setOf(names, turns) : undefined;
    write.written = { names, lockKeySet };
    const more = secondary.mutations();
    return mutations.concat(more instanceof Promise ? await more : more);
  }

  /** The caller clears `waitsForTurn` afterwards. */
  #untilFirst(
    write: AutocommitWrite,
    position: QueuePosition | undefined,
    batchBytes: number,
  ): Promise<void> | undefined {
    const isFirst = position && this.#deps.order!.untilFirst(position, batchBytes);
    write.waitsForTurn = isFirst !== undefined;
    return isFirst;
  }

  #encode(mutations: readonly Mutation[], isLarge: boolean): Uint8Array | Promise<Uint8Array> {
    const { clock, encode } = this.#deps;
    if (!isLarge) return encode(mutations);
    return encodeBatchInTurns(mutations, TurnBudget.of(clock)).then(async (batch) => {
      await this.#nextTurn();
      return batch;
    });
  }

  async #nextTurn(): Promise<void> {
    const { clock } = this.#deps;
    await yieldTurn(clock);
    await TurnBudget.of(clock).wait();
  }

  async #untilLocked(
    write: AutocommitWrite,
    waiting: Promise<void>,
    position: QueuePosition | undefined,
  ): Promise<void> {
    const { locks, order } = this.#deps;
    if (position === undefined) return waiting;
    const onAsked = (): void => order!.yieldIf(position, () => locks.isStuck(write));
    write.onAsked = onAsked;
    onAsked();
    await waiting;
    order!.comeBack(position);
  }

  #untilDurable(write: AutocommitWrite): Promise<unknown> | undefined {
    const certain = this.#deps.readsNewest ? this.#deps.untilCertain() : undefined;
    if (!write.hasFollowed) return certain;
    return Promise.all([write.untilFollowed(), certain]);
  }

  #commit(
    write: AutocommitWrite,
    mutations: readonly Mutation[],
    pipe: CommitPipe,
  ): Promise<Timestamp | undefined> {
    const { encode, submit } = this.#deps;
    if (mutations.length > 0) return submit(write, encode(mutations), pipe);
    return this.#endWithoutEffect(write);
  }

  /** Answers once that is durable which it has read. */
  #endWithoutEffect(write: AutocommitWrite, error?: unknown): Promise<undefined> {
    const durable = this.#untilDurable(write);
    this.#deps.end(write);
    if (durable === undefined)
      return error === undefined ? Promise.resolve(undefined) : Promise.reject(error);
    return durable.then(
      () => {
        if (error !== undefined) throw error;
        return undefined;
      },
      (cause: unknown) => {
        throw withoutEffect(cause);
      },
    );
  }
}

/** `undefined` if secondary keys have to be locked first, or the catalog has changed. */
function completeMutations(given: Evaluated): readonly Mutation[] | undefined {
  const evaluated = evaluationResult(given);
  if (!("catalog" in evaluated)) return evaluated;
  const { catalog, mutations, secondary } = evaluated;
  return secondary === undefined && catalog.isCurrent ? mutations : undefined;
}

async function setOf(names: readonly string[], turns: TurnBudget): Promise<Set<string>> {
  const set = new Set<string>();
  for (const [at, name] of names.entries()) {
    if (at % SLICE_KEYS === 0) await turns.wait();
    set.add(name);
  }
  return set;
}

function isLong(mutations: readonly Mutation[]): boolean {
  if (mutations.length > TURN_KEYS_MAX) return true;
  let bytes = 0;
  for (const mutation of mutations) if (mutation.type === "put") bytes += mutation.value.length;
  return bytes > TURN_BYTES_MAX;
}

function nameOf({ tree, key }: TreeKey): string {
  return lockKeyOf(tree ?? MAIN_TREE, key);
}

export interface AutocommitWriteDependencies {
  readonly locks: LockTable;
  readonly proposed: ProposedRows;
  readonly age: number;
  /** The keys that it reads and writes, each once. */
  readonly names: readonly string[];
  /** The same, if they are many. */
  readonly lockKeySet: ReadonlySet<string> | undefined;
  /** See `TransactionsOptions.callSite`. */
  readonly site: (() => string | undefined) | undefined;
  /** See `InFlightWrites.begin`. */
  readonly isCounted: boolean;
  /** Whether it has a place in `WriteOrder`. */
  readonly isOrdered: boolean;
  /** Whether others may follow it while it can still fail by itself. Not if its rows are read without locks, as names are. */
  readonly mayLead: boolean;
  /** See `TransactionsOptions`. */
  readonly readsNewest: boolean;
}

/**
 * A write that belongs to no transaction, as one who holds locks: from before it is evaluated until it is
 * published. One that only waits for the disk passes its locks on to the next autocommit write, if that reads
 * what it wrote; others wait until it is published.
 */
export class AutocommitWrite extends ManyFields implements LockOwner, CommitDependency, Proposal {
  readonly isAutocommit = true;
  heldKeys: string[] | undefined = undefined;
  waitsForTurn = false;
  canBeFollowed = false;
  isDecided = false;
  endsByItself: boolean;
  decided: Promise<unknown> | undefined = undefined;
  /** From when it is submitted until it ends. */
  batch: Uint8Array | undefined = undefined;
  version: Timestamp = 0;
  shownLockKeys: string[] | undefined = undefined;
  refusal: KvsError | undefined = undefined;
  /** While it waits for locks: called when it has asked again. */
  onAsked: (() => void) | undefined = undefined;
  /** The keys that its batch may write: with the secondary ones, if it has any. */
  written: Pick<AutocommitWriteDependencies, "names" | "lockKeySet">;
  readonly #deps: AutocommitWriteDependencies;
  /** By key: from whom it has the lock, if that one is not decided. */
  #followed: Map<string, LockOwner> | undefined = undefined;

  constructor(deps: AutocommitWriteDependencies) {
    super();
    this.#deps = deps;
    this.written = deps;
    // One that is in order may have to wait for its turn, and a set for keys that it has not looked at yet.
    this.endsByItself = !deps.isOrdered && deps.lockKeySet === undefined;
  }

  get id(): string {
    return `write ${this.age}`;
  }

  get age(): number {
    return this.#deps.age;
  }

  get isCounted(): boolean {
    return this.#deps.isCounted;
  }

  get names(): readonly string[] {
    return this.#deps.names;
  }

  get lockKeySet(): ReadonlySet<string> | undefined {
    return this.#deps.lockKeySet;
  }

  /** Following takes an entry for each key. A large write waits for the disk instead. */
  get mayFollow(): boolean {
    return this.#deps.readsNewest && this.lockKeySet === undefined;
  }

  onVictim(error: KvsError): void {
    this.#deps.locks.releaseAll(this, () => error);
  }

  follow(key: string, holder: LockOwner): void {
    (this.#followed ??= new Map()).set(key, holder);
    if (holder instanceof AutocommitWrite && holder.version !== 0) this.#deps.proposed.show(holder);
  }

  get link(): CommitDependency {
    return this;
  }

  get after(): readonly CommitDependency[] | undefined {
    return (
      this.#followed &&
      [...this.#followed.values()].filter((each) => each instanceof AutocommitWrite)
    );
  }

  /**
   * Those who follow a large one would take too long to find its rows. Those who follow one behind a refused one would be
   * refused, too, and so on for as long as anybody waits for the key.
   */
  onProposed(version: Timestamp): void {
    if (!this.#deps.mayLead || this.written.names.length > TURN_KEYS_MAX) return;
    if (this.after?.some(({ refusal }) => refusal !== undefined) === true) return;
    this.version = version;
    this.onPlaced();
  }

  followedOn(key: string): LockOwner | undefined {
    return this.#followed?.get(key);
  }

  /** Whether it has read what is not decided yet. */
  get hasFollowed(): boolean {
    return this.#followed !== undefined;
  }

  /** Waits until all is decided that it has read. @throws what became of that, if it is not durable. */
  async untilFollowed(): Promise<void> {
    const followed = [...(this.#followed?.values() ?? [])];
    await Promise.all(followed.map(async ({ decided }) => decided));
  }

  /**
   * Waits until all that it has followed are decided, however. One that has failed before them keeps its locks for so
   * long: those who followed it know of nobody else to give the locks back to.
   */
  untilLast(): Promise<unknown> | undefined {
    if (this.#followed === undefined || this.version === 0) return undefined;
    return Promise.allSettled(Array.from(this.#followed.values(), async ({ decided }) => decided));
  }

  /** It is over, and keeps nobody in memory. */
  end(): void {
    this.isDecided = true;
    if (this.shownLockKeys !== undefined) this.#deps.proposed.hide(this);
    this.batch = undefined;
    this.#deps.locks.releaseAll(this);
    this.#followed = undefined;
  }

  /** All later batches are behind its own: what it wrote can be read by who comes next. */
  onPlaced(): void {
    this.canBeFollowed = true;
    this.#deps.locks.passToFollowers(this);
  }

  /**
   * Takes its place at all keys, in one turn.
   *
   * @returns `undefined` if they are held now; else a promise of that, which rejects as `LockTable.acquire`.
   */
  lock(): Promise<void> | undefined {
    const waits = this.#acquire();
    return waits === undefined ? undefined : this.#wait(waits);
  }

  /** Locks one more key. @returns As `LockTable.acquire`. */
  lockSecondary(key: string): Promise<void> | undefined {
    const { locks, site } = this.#deps;
    const timeoutMs = LOCK_TIMEOUT_MS_DEFAULT;
    return locks.acquire({ owner: this, key, timeoutMs, retriesOnTimeout: true, site });
  }

  /** Releases its locks after a wait has failed. The victim of a deadlock tries again: it keeps its age, so it wins at last. */
  mayTryAgain(error: unknown): boolean {
    this.#deps.locks.releaseAll(this, isKvsError(error) ? () => error : undefined);
    return isKvsError(error, "TXN_DEADLOCK");
  }

  #acquire(): Promise<void>[] | undefined {
    const { locks, names, lockKeySet } = this.#deps;
    const site = names.length > 1 ? once(this.#deps.site) : this.#deps.site;
    let waits: Promise<void>[] | undefined;
    const timeoutMs = LOCK_TIMEOUT_MS_DEFAULT;
    if (lockKeySet !== undefined && locks.takesSet(lockKeySet.size)) {
      const request = { owner: this, timeoutMs, retriesOnTimeout: true, site };
      return [locks.acquireSet(request, lockKeySet, () => this.onAsked?.())];
    }
    for (const key of names) {
      const request = { owner: this, key, timeoutMs, retriesOnTimeout: true, site };
      const waiting = locks.acquire(request);
      if (waiting !== undefined) (waits ??= []).push(waiting);
    }
    return waits;
  }

  async #wait(first: readonly Promise<void>[]): Promise<void> {
    let waits: readonly Promise<void>[] | undefined = first;
    while (waits !== undefined) {
      try {
        await Promise.all(waits);
        break;
      } catch (error) {
        if (!this.mayTryAgain(error)) throw error;
      }
      waits = this.#acquire();
      this.onAsked?.();
    }
  }
}

/** Finding a call site takes 50 µs, and all keys of a write have the same. */
function once(site: AutocommitWriteDependencies["site"]): AutocommitWriteDependencies["site"] {
  let found: { readonly position: string | undefined } | undefined;
  return () => (found ??= { position: site?.() }).position;
}

/** Counts calls that have begun and not ended, so that their end can be awaited. */
export class InFlightWrites {
  /** None are counted once somebody waits: later ones must not keep them waiting. */
  #count = 0;
  #idle: { readonly promise: Promise<void>; readonly resolve: () => void } | undefined;

  /**
   * Notes a call, before its first wait.
   *
   * @returns What `end` takes when it has ended, however it did.
   */
  begin(): boolean {
    if (this.#idle !== undefined) return false;
    this.#count++;
    return true;
  }

  end(isCounted: boolean): void {
    if (isCounted && --this.#count === 0) this.#idle?.resolve();
  }

  /** Waits for the calls that have begun before. */
  idle(): Promise<void> {
    if (this.#idle === undefined) {
      this.#idle = Promise.withResolvers<void>();
      if (this.#count === 0) this.#idle.resolve();
    }
    return this.#idle.promise;
  }
}
