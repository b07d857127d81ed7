import { type Clock, type KvsError, ManyFields, TurnBudget, isKvsError, yieldTurn } from "@kvs/env";
import { MAIN_TREE, type Mutation, encodeBatchInTurns } from "../batch-format.ts";
import { type BatchLink, type CommitPipe } from "../commit-pipe.ts";
import { type LockOwner, type LockTable } from "./lock-table.ts";
import { type Proposal, type ProposedRows } from "./proposed-rows.ts";
import { type Timestamp } from "../timestamp.ts";
import { withoutEffect } from "../txn-error.ts";
import { SEPARATE_NAMES_MAX, SLICE_NAMES, keyName } from "./key-name.ts";
import { type WriteBasis } from "./transaction.ts";
import { LOCK_TIMEOUT_MS_DEFAULT } from "./transaction-options.ts";
import { type WriteOrder, type WritePlace } from "./write-order.ts";

/** A write of more keys takes several turns of the event loop: some milliseconds each. */
const TURN_KEYS_MAX = 1024;
/** And so does one of more bytes: each step copies them, which takes half a millisecond a megabyte. */
const TURN_BYTES_MAX: number = 1 << 20;

/** A key of a tree. */
export interface TreeKey {
  readonly tree?: number;
  readonly key: Uint8Array;
}

/** What a write comes to: reads what it needs first. */
export type Evaluate = () => Evaluated | Promise<Evaluated>;

export type Evaluated = readonly Mutation[] | DerivedWrite;

/** A write that follows from a basis. If the basis changes before the write is proposed, it is evaluated again. */
export interface DerivedWrite {
  readonly basis: WriteBasis;
  readonly mutations: readonly Mutation[];
  /** Rows that only evaluation could name, such as those of indexes. Not for `UNORDERED` writes. */
  readonly further?: FurtherRows | undefined;
}

export interface FurtherRows {
  /** In the main tree. */
  readonly keys: readonly Uint8Array[];
  /** Called when the keys are locked: reads them if it needs to, and returns their mutations. */
  mutations(): readonly Mutation[] | Promise<readonly Mutation[]>;
}

/** A write from its call on, where something has to be found out before its keys are known. */
export interface WriteCall {
  /** See `CallsUnderWay.begin`. */
  readonly isCounted: boolean;
  /** `undefined`: it is in no order with others. */
  readonly place: WritePlace | undefined;
  /** The names of all its keys: see `Transactions.nameKeys`. */
  readonly nameSet?: ReadonlySet<string>;
}

/** Of writes that no caller asked for, or that a caller's write needs: others do not wait for them. */
export const UNORDERED: WriteCall = { isCounted: false, place: undefined };

export interface SingleWritesDependencies {
  readonly clock: Clock;
  readonly locks: LockTable;
  readonly proposed: ProposedRows;
  /** `undefined` if the pipe tells no places. */
  readonly order: WriteOrder | undefined;
  readonly callSite: (() => string | undefined) | undefined;
  readonly nextAge: () => number;
  readonly underWay: CallsUnderWay;
  readonly encode: (mutations: readonly Mutation[]) => Uint8Array;
  /** Commits a batch, and calls `end` for its write once that is decided. */
  readonly submit: (write: SingleWrite, batch: Uint8Array, pipe: CommitPipe) => Promise<Timestamp>;
  /** Releases the locks. */
  readonly end: (write: SingleWrite) => void;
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
  readonly place: WritePlace | undefined;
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
export class SingleWrites {
  readonly #deps: SingleWritesDependencies;

  constructor(deps: SingleWritesDependencies) {
    this.#deps = deps;
  }

  /** See `Transactions.write`. */
  run(
    keys: readonly TreeKey[],
    evaluate: Evaluate,
    pipe: CommitPipe,
    call: WriteCall | undefined,
  ): Promise<Timestamp | undefined> {
    const { locks, proposed, callSite: site, nextAge, underWay, readsNewest } = this.#deps;
    const order = call === UNORDERED ? undefined : this.#deps.order;
    const distinct = call?.nameSet ?? (keys.length === 1 ? undefined : new Set(keys.map(nameOf)));
    const names = distinct === undefined ? [nameOf(keys[0]!)] : [...distinct];
    const nameSet = names.length > SEPARATE_NAMES_MAX ? distinct : undefined;
    const isCounted = underWay.begin();
    const isOrdered = order !== undefined;
    const age = nextAge();
    const mayLead = call !== UNORDERED;
    const owner = {
      locks,
      proposed,
      age,
      names,
      nameSet,
      site,
      isCounted,
      isOrdered,
      mayLead,
      readsNewest,
    };
    const write = new SingleWrite(owner);
    if (isOrdered && (call !== undefined || !order.isEmpty)) {
      const place = call?.place ?? order.come();
      return this.#runAfterOthers(write, place, { evaluate, pipe });
    }
    return this.#runAtOnce(write, order, { evaluate, pipe });
  }

  /** See `Transactions.nameKeys`. */
  async nameKeys(call: WriteCall, keys: readonly Uint8Array[]): Promise<WriteCall> {
    const turns = TurnBudget.of(this.#deps.clock);
    const nameSet = new Set<string>();
    for (let at = 0; at < keys.length; at++) {
      if (at % SLICE_NAMES === 0) await turns.wait();
      nameSet.add(keyName(MAIN_TREE, keys[at]!));
    }
    return { ...call, nameSet };
  }

  /** One that has nobody before it takes a place only if it has to wait for something. */
  #runAtOnce(
    write: SingleWrite,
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
    const place = order?.come();
    if (place !== undefined) order!.hasAsked(place);
    return this.#runInTurns(write, { place, waiting, evaluate, first, pipe });
  }

  async #runAfterOthers(
    write: SingleWrite,
    place: WritePlace,
    rest: Pick<Rest, "evaluate" | "pipe">,
  ): Promise<Timestamp | undefined> {
    const order = this.#deps.order!;
    const mayLock = order.untilLocking(place);
    if (mayLock !== undefined) await mayLock;
    const waiting = write.lock();
    order.hasAsked(place);
    return this.#runInTurns(write, { ...rest, place, waiting });
  }

  /** One that has to wait. A large one has a turn for each of its steps. */
  async #runInTurns(write: SingleWrite, rest: Rest): Promise<Timestamp | undefined> {
    const { submit, order } = this.#deps;
    const { place, waiting, evaluate, pipe } = rest;
    let batch: Uint8Array | undefined;
    try {
      if (waiting !== undefined) await this.#untilLocked(write, waiting, place);
      if (write.names.length > TURN_KEYS_MAX) await this.#nextTurn();
      let ready = await this.#makeReady(write, place, rest.first ?? evaluate());
      while (ready === undefined || ready.basis?.isCurrent === false) {
        ready = await this.#makeReady(write, place, evaluate());
      }
      ({ batch } = ready);
    } catch (error) {
      if (place !== undefined) order!.leave(place);
      return this.#endWithoutEffect(write, error);
    }
    try {
      if (batch !== undefined) return submit(write, batch, pipe);
    } finally {
      if (place !== undefined) order!.leave(place);
    }
    return this.#endWithoutEffect(write);
  }

  /** Encodes a write, and waits for its turn. `undefined` if it has to be evaluated again. */
  async #makeReady(
    write: SingleWrite,
    place: WritePlace | undefined,
    evaluating: ReturnType<Evaluate>,
  ): Promise<{ readonly batch?: Uint8Array; readonly basis?: WriteBasis } | undefined> {
    const evaluated = evaluating instanceof Promise ? await evaluating : evaluating;
    const mutations =
      completeMutations(evaluated) ??
      (await this.#withFurther(write, evaluated as DerivedWrite, place));
    if (mutations === undefined) return undefined;
    if (mutations.length === 0) return {};
    const isLarge = write.written.names.length > TURN_KEYS_MAX || isLong(mutations);
    const encoding = this.#encode(mutations, isLarge);
    const batch = encoding instanceof Promise ? await encoding : encoding;
    const isFirst = this.#untilFirst(write, place, batch.length);
    if (isFirst !== undefined) await isFirst;
    write.waitsForTurn = false;
    return "basis" in evaluated ? { batch, basis: evaluated.basis } : { batch };
  }

  /**
   * Locks the further keys of a write, once those before it are proposed: of two that want one key, the earlier gets it.
   *
   * @returns All its mutations; `undefined` if it has to be evaluated again.
   */
  async #withFurther(
    write: SingleWrite,
    { basis, mutations, further }: DerivedWrite,
    place: WritePlace | undefined,
  ): Promise<readonly Mutation[] | undefined> {
    if (further === undefined || !basis.isCurrent) return undefined;
    const isFirst = this.#untilFirst(write, place, 0);
    if (isFirst !== undefined) await isFirst;
    write.waitsForTurn = false;
    const turns = TurnBudget.of(this.#deps.clock);
    const names = [...write.names];
    try {
      for (const key of further.keys) {
        const name = keyName(MAIN_TREE, key);
        if (names.push(name) % SLICE_NAMES === 0) await turns.wait();
        const waiting = write.lockFurther(name);
        if (waiting !== undefined) await this.#untilLocked(write, waiting, place);
      }
    } catch (error) {
      if (!write.mayTryAgain(error)) throw error;
      await this.#untilLocked(write, write.lock() ?? Promise.resolve(), place);
      return undefined;
    }
    const nameSet = names.length > SEPARATE_NAMES_MAX ? await setOf(names, turns) : undefined;
    write.written = { names, nameSet };
    const more = further.mutations();
    return mutations.concat(more instanceof Promise ? await more : more);
  }

  /** The caller clears `waitsForTurn` afterwards. */
  #untilFirst(
    write: SingleWrite,
    place: WritePlace | undefined,
    batchBytes: number,
  ): Promise<void> | undefined {
    const isFirst = place && this.#deps.order!.untilFirst(place, batchBytes);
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
    write: SingleWrite,
    waiting: Promise<void>,
    place: WritePlace | undefined,
  ): Promise<void> {
    const { locks, order } = this.#deps;
    if (place === undefined) return waiting;
    const onAsked = (): void => order!.yieldIf(place, () => locks.isStuck(write));
    write.onAsked = onAsked;
    onAsked();
    await waiting;
    order!.comeBack(place);
  }

  #untilDurable(write: SingleWrite): Promise<unknown> | undefined {
    const certain = this.#deps.readsNewest ? this.#deps.untilCertain() : undefined;
    if (!write.hasFollowed) return certain;
    return Promise.all([write.untilFollowed(), certain]);
  }

  #commit(
    write: SingleWrite,
    mutations: readonly Mutation[],
    pipe: CommitPipe,
  ): Promise<Timestamp | undefined> {
    const { encode, submit } = this.#deps;
    if (mutations.length > 0) return submit(write, encode(mutations), pipe);
    return this.#endWithoutEffect(write);
  }

  /** Answers once that is durable which it has read. */
  #endWithoutEffect(write: SingleWrite, error?: unknown): Promise<undefined> {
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

/** `undefined` if further keys have to be locked first, or the basis has changed. */
function completeMutations(evaluated: Evaluated): readonly Mutation[] | undefined {
  if (!("basis" in evaluated)) return evaluated;
  const { basis, mutations, further } = evaluated;
  return further === undefined && basis.isCurrent ? mutations : undefined;
}

async function setOf(names: readonly string[], turns: TurnBudget): Promise<Set<string>> {
  const set = new Set<string>();
  for (const [at, name] of names.entries()) {
    if (at % SLICE_NAMES === 0) await turns.wait();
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
  return keyName(tree ?? MAIN_TREE, key);
}

export interface SingleWriteDependencies {
  readonly locks: LockTable;
  readonly proposed: ProposedRows;
  readonly age: number;
  /** The keys that it reads and writes, each once. */
  readonly names: readonly string[];
  /** The same, if they are many. */
  readonly nameSet: ReadonlySet<string> | undefined;
  /** See `TransactionsOptions.callSite`. */
  readonly site: (() => string | undefined) | undefined;
  /** See `CallsUnderWay.begin`. */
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
 * published. One that only waits for the disk passes its locks on to the next single write, if that reads
 * what it wrote; others wait until it is published.
 */
export class SingleWrite extends ManyFields implements LockOwner, BatchLink, Proposal {
  readonly isSingle = true;
  heldKeys: string[] | undefined = undefined;
  waitsForTurn = false;
  isPlaced = false;
  isDecided = false;
  endsByItself: boolean;
  decided: Promise<unknown> | undefined = undefined;
  /** From when it is submitted until it ends. */
  batch: Uint8Array | undefined = undefined;
  version: Timestamp = 0;
  shownNames: string[] | undefined = undefined;
  refusal: KvsError | undefined = undefined;
  /** While it waits for locks: called when it has asked again. */
  onAsked: (() => void) | undefined = undefined;
  /** The keys that its batch may write: with the further ones, if it has any. */
  written: Pick<SingleWriteDependencies, "names" | "nameSet">;
  readonly #deps: SingleWriteDependencies;
  /** By key: from whom it has the lock, if that one is not decided. */
  #followed: Map<string, LockOwner> | undefined = undefined;

  constructor(deps: SingleWriteDependencies) {
    super();
    this.#deps = deps;
    this.written = deps;
    // One that is in order may have to wait for its turn, and a set for keys that it has not looked at yet.
    this.endsByItself = !deps.isOrdered && deps.nameSet === undefined;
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

  get nameSet(): ReadonlySet<string> | undefined {
    return this.#deps.nameSet;
  }

  /** Following takes an entry for each key. A large write waits for the disk instead. */
  get mayFollow(): boolean {
    return this.#deps.readsNewest && this.nameSet === undefined;
  }

  onVictim(error: KvsError): void {
    this.#deps.locks.releaseAll(this, () => error);
  }

  follow(key: string, holder: LockOwner): void {
    (this.#followed ??= new Map()).set(key, holder);
    if (holder instanceof SingleWrite && holder.version !== 0) this.#deps.proposed.show(holder);
  }

  get link(): BatchLink {
    return this;
  }

  get after(): readonly BatchLink[] | undefined {
    return (
      this.#followed && [...this.#followed.values()].filter((each) => each instanceof SingleWrite)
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
    if (this.shownNames !== undefined) this.#deps.proposed.hide(this);
    this.batch = undefined;
    this.#deps.locks.releaseAll(this);
    this.#followed = undefined;
  }

  /** All later batches are behind its own: what it wrote can be read by who comes next. */
  onPlaced(): void {
    this.isPlaced = true;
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
  lockFurther(key: string): Promise<void> | undefined {
    const { locks, site } = this.#deps;
    const timeoutMs = LOCK_TIMEOUT_MS_DEFAULT;
    return locks.acquire({ owner: this, key, timeoutMs, isPatient: true, site });
  }

  /** Gives up its locks after a wait has failed. The victim of a deadlock tries again: it keeps its age, so it wins at last. */
  mayTryAgain(error: unknown): boolean {
    this.#deps.locks.releaseAll(this, isKvsError(error) ? () => error : undefined);
    return isKvsError(error, "TXN_DEADLOCK");
  }

  #acquire(): Promise<void>[] | undefined {
    const { locks, names, nameSet } = this.#deps;
    const site = names.length > 1 ? once(this.#deps.site) : this.#deps.site;
    let waits: Promise<void>[] | undefined;
    const timeoutMs = LOCK_TIMEOUT_MS_DEFAULT;
    if (nameSet !== undefined && locks.takesSet(nameSet.size)) {
      const request = { owner: this, timeoutMs, isPatient: true, site };
      return [locks.acquireSet(request, nameSet, () => this.onAsked?.())];
    }
    for (const key of names) {
      const request = { owner: this, key, timeoutMs, isPatient: true, site };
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
function once(site: SingleWriteDependencies["site"]): SingleWriteDependencies["site"] {
  let found: { readonly place: string | undefined } | undefined;
  return () => (found ??= { place: site?.() }).place;
}

/** Counts calls that have begun and not ended, so that their end can be awaited. */
export class CallsUnderWay {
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
