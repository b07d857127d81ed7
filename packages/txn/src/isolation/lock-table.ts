import {
  type Clock,
  FreshMap,
  type KvsError,
  QueuePace,
  Semaphore,
  type Trace,
  TurnBudget,
  assert,
  crowdError,
  endWith,
  noTrace,
} from "@kvs/env/internal";
import { type DeadlockStep, deadlockError, lockTimeoutError, tooManyWaits } from "./lock-error.ts";
import { SEPARATE_LOCKS_MAX, SLICE_KEYS } from "./lock-key.ts";
import { type GuardedKeys, LockGuards } from "./lock-guards.ts";
import { type CallSite, type LockParty, type LockWait } from "./lock-wait.ts";
import { PoolWaits } from "./pool-waits.ts";
import { Lock, type Wait, WaitSearch } from "./wait-graph.ts";
import { type LockKeySet, deadlineOf } from "../store/commit-log.ts";

/** A waiter that holds or awaits more keys than this is looked for in the graph without a glance at them. */
const GLANCE_KEYS_MAX = 64;

/**
 * After so many grants of one lock, the next holder resumes in a later turn. A waiter that fails, or has nothing to write,
 * passes the lock on without any I/O, so a whole queue of them would otherwise run in one turn.
 */
const GRANTS_PER_TURN_MAX = 64;

/** A shorter queue is not worth the cost of measuring its pace. */
const PACED_WAITS_MIN = 16;

/** Only the first waits at a key note their call sites: each takes as long as ten writes. */
const SITES_PER_KEY_MAX = 8;

/** A new set needs so many keys for each that is there: every set costs a look-up for each key that others lock. */
const KEYS_PER_OTHER_SET = 1024;

/** A long write that would wait for more keys than this gets a set, however many sets there are. */
const TAKEN_KEYS_MAX = 256;

/** Who holds and waits for locks: one transaction. */
export interface LockOwner extends LockParty {
  /** When it began, as a number that grows: of a circle the one with the largest is rolled back. */
  readonly age: number;
  /** The tenant or account whose share of the waits it uses. It must not change. */
  readonly shareOwner?: string | undefined;
  /** When its caller stops retrying, if it is an attempt of a transaction: rule 8. */
  readonly deadlineMs?: number | undefined;
  /** Present if it repeats a failed attempt. */
  readonly attempts?: object | undefined;
  /** See `TransactionOptions.connectionPool`. It must not change. */
  readonly connectionPool?: string | undefined;
  /** The table's own: the entries that it holds, or held before one that follows it; `undefined`: none. */
  heldKeys?: string[] | undefined;
  /** Whether its locks come free whatever others do, once it has those that it waits for. */
  readonly endsByItself?: boolean;
  /** Whether it is one request, and no caller's transaction: nobody has to come back and end it. */
  readonly isAutocommit?: boolean;
  /** Whether it has its locks, and only waits until writes are proposed that were called for before. */
  readonly waitsForTurn?: boolean;
  /** True once its batch is certain to precede all later ones. The next writer may then take its locks, and read what it wrote. */
  readonly canBeFollowed?: boolean;
  /** Whether it is known what became of them. */
  readonly isDecided?: boolean;
  /** Whether it reads the undecided writes of this owner, which can be followed. Otherwise it waits for the decision. */
  mayFollow?(holder: LockOwner): boolean;
  /** It has this lock from an owner that it follows. */
  follow?(key: string, holder: LockOwner): void;
  /** From whom it has this lock. */
  followedOn?(key: string): LockOwner | undefined;
  /**
   * It was chosen to end a deadlock: called in the turn in which that came about. It must release all
   * its locks (`releaseAll`) before it returns.
   */
  onVictim(error: KvsError): void;
}

export interface LockRequest {
  readonly owner: LockOwner;
  /** A lock key. */
  readonly key: string;
  /** How long to wait at most; 0: not at all. */
  readonly timeoutMs: number;
  /**
   * Whether it goes on waiting for an autocommit write that waits for no caller's transaction: a slow disk, other writers,
   * or a process that stood still are no reason to abort a write, which would then be repeated behind later ones.
   */
  readonly retriesOnTimeout?: boolean;
  /** Whether the owner, holding nothing before, asks for this key and all its others in one turn or as one set: rule 7. */
  readonly isAtOnce?: boolean;
  /** Tells where in the user's code the key is asked for; called only if it has to wait. */
  readonly site?: (() => CallSite) | undefined;
}

export interface LockTableOptions {
  readonly clock: Clock;
  readonly trace?: Trace;
  /** Describes a lock key for people; default: as text in quotes. */
  readonly describeKey?: (key: string) => string;
  /** Called before anybody asks for keys or guards them. It may lock keys for those who came earlier. */
  readonly beforeAsking?: () => void;
  /** Waits at the same time. Default: 100,000. */
  readonly waitsMax?: number | undefined;
}

/** Keys that one owner holds, or has asked for, without an entry for each. */
interface LockSet {
  request: Omit<LockRequest, "key">;
  readonly keys: LockKeySet;
  /** The same keys, if the owner adds those that it finds free. */
  readonly growing?: Set<string>;
  /** Whether the owner has been granted all of the keys. A guard can then no longer make it wait. */
  isHeld: boolean;
  /** Keys for which the owner has an entry, or waits at one. */
  readonly entered: Set<string>;
  /** Waits for such keys that the owner has still to await. */
  readonly waits: Promise<void>[];
  /** Makes what the owner is told, once the set is released. */
  endedBy?: (() => KvsError) | undefined;
}

/**
 * Exclusive locks on keys, first come, first served, held by transactions until they end.
 *
 * 1. A lock passes to whoever waits for it longest. Only the owner that guards its key overtakes.
 * 2. Whoever holds a lock gets it again at once.
 * 3. A wait that would close a circle of waits is noticed in the call that begins it: of each circle
 *    the youngest transaction, and no other, is rolled back. One that guards keys counts as older than all others.
 * 4. A wait ends: with the lock, with `TXN_DEADLOCK`, with `TXN_LOCK_TIMEOUT`, or because its request is killed.
 * 5. One that may follow gets the lock of one that can be followed before that one is decided. If it lets the
 *    lock go earlier, that one has it back.
 * 6. Before anybody asks for a key, each earlier set that has the key asks for it, once. A set therefore has its
 *    place at all of its keys from the start, and entries only where it meets others.
 * 7. Of the owners that ask for all their keys at once, each waits only for earlier ones. A circle therefore needs a wait
 *    of another kind. Searching regardless would make a queue of n writes of the same keys cost n² steps.
 * 8. `QueuePace` refuses a wait with `DEADLINE_EXCEEDED` if the lock would not reach its owner before the owner's deadline.
 *
 * Cost: an entry of a map for each key held outside of a set; a search along the circle for each wait, nothing where
 * nobody waits.
 */
export class LockTable {
  readonly poolWaits: PoolWaits = new PoolWaits();
  readonly #options: LockTableOptions;
  readonly #describeKey: (key: string) => string;
  /** By key: who holds it, or a lock with a queue once somebody has waited. */
  readonly #locks = new FreshMap<string, LockOwner | Lock>();
  readonly #waits = new FreshMap<LockOwner, Set<Wait>>();
  /** The oldest first. */
  #sets: LockSet[] = [];
  /** Waits that the running `acquire` has begun. A victim that is chosen half-way might go on to take a lock. */
  readonly #newWaits: Wait[] = [];
  /** Owners from which no wait leads to `start`. Dropped when another owner begins to wait, or a wait ends. */
  #searched: WaitSearch | undefined;
  readonly #guards = new LockGuards();
  readonly #waitSlots: Semaphore;
  /** The waits whose requests are not `isAtOnce`. */
  readonly #stepwiseWaits = new FreshMap<Wait, true>();
  #deadlockCount = 0;

  constructor(options: LockTableOptions) {
    this.#options = options;
    this.#waitSlots = new Semaphore("lockWaits", options.waitsMax);
    this.#describeKey = options.describeKey ?? ((key) => JSON.stringify(key));
  }

  /** Keys that are held, or asked for as a set. */
  get heldCount(): number {
    let count = this.#locks.size;
    for (const { keys, entered } of this.#sets) count += keys.size - entered.size;
    return count;
  }

  get waitCount(): number {
    return this.#waitSlots.usedCount;
  }

  /** Deadlocks found since the table was made. */
  get deadlockCount(): number {
    return this.#deadlockCount;
  }

  /** Whether no key is held, asked for or guarded. */
  get isEmpty(): boolean {
    return this.#locks.size === 0 && this.#sets.length === 0 && this.#guards.isEmpty;
  }

  /** Whether nobody holds this key, has asked for it or guards it. */
  isFree(key: string): boolean {
    return this.#find(key) === undefined && this.#guards.guardianOf(key, undefined) === undefined;
  }

  holds(owner: LockOwner, key: string): boolean {
    return this.holderOf(key) === owner;
  }

  holderOf(key: string): LockOwner | undefined {
    return holderOf(this.#find(key));
  }

  /**
   * Locks a key.
   *
   * @returns `undefined` if it is held now; else a promise that resolves when it is.
   * @throws {KvsError} `TXN_DEADLOCK`, `TXN_LOCK_TIMEOUT`, `TXN_TOO_MANY_WAITS` (retryable, outcome
   *   none): through the promise.
   */
  acquire(request: LockRequest): Promise<void> | undefined {
    this.#options.beforeAsking?.();
    const hasSets = this.#sets.length > 0 || this.takesSet(request.owner.heldKeys?.length ?? 0);
    const waiting = hasSets ? this.#askAmongSets(request) : this.#ask(request);
    if (this.#newWaits.length === 0) return waiting;
    // Without sets, an owner that asks at once is the last in all its queues, so nobody waits for it.
    this.#checkNewWaits(request.isAtOnce === true && !hasSets);
    return waiting;
  }

  #checkNewWaits(isLast: boolean): void {
    for (const wait of this.#newWaits.splice(0)) {
      if (this.#searched?.start !== wait.owner) this.#searched = undefined;
      if (isLast || this.#stepwiseWaits.size === 0) continue; // rule 7
      if (this.#mayBeWaitedFor(wait.owner)) this.#breakCycles(wait);
    }
  }

  /** Whether so many keys are better locked as a set. */
  takesSet(count: number): boolean {
    return count > SEPARATE_LOCKS_MAX && count > KEYS_PER_OTHER_SET * this.#sets.length;
  }

  /** Whether so many of these keys are taken that a set, which waits for one at a time, is cheaper than a wait for each. */
  areManyTaken(keys: readonly string[]): boolean {
    let count = 0;
    return keys.some((key) => !this.isFree(key) && ++count > TAKEN_KEYS_MAX);
  }

  /**
   * Locks many keys, which must stay the same. From this call on nobody overtakes the owner at any of them. It then
   * looks, over several turns, for those who came before, and waits for one after the other: when a writer of the
   * same 100,000 keys has ended, the other 99,999 are free, too.
   *
   * @param onWait Called whenever it begins to wait.
   * @throws {KvsError} as `acquire`. Call `releaseAll` then, too.
   */
  async acquireSet(
    request: LockSet["request"],
    keys: LockKeySet,
    onWait?: () => void,
  ): Promise<void> {
    this.#options.beforeAsking?.();
    const turns = TurnBudget.of(this.#options.clock);
    const set: LockSet = { request, keys, isHeld: false, entered: new Set(), waits: [] };
    this.#sets.push(set);
    let count = 0;
    for (const key of keys.keys()) {
      if (count++ % SLICE_KEYS === 0) await turns.wait();
      if (set.endedBy !== undefined) break;
      noteWait(set, this.acquire({ key, ...request }));
      while (set.waits.length > 0) {
        onWait?.();
        await Promise.all(set.waits.splice(0));
      }
    }
    if (set.endedBy !== undefined) throw set.endedBy();
    set.isHeld = true;
  }

  /** Called once an owner can be followed. Passes each of its locks to the next writer in the queue, if that writer may follow. */
  passToNextWriters(owner: LockOwner): void {
    if (this.waitCount === 0 || owner.heldKeys === undefined) return;
    for (const key of owner.heldKeys) {
      const lock = this.#locks.get(key);
      if (lock instanceof Lock && lock.holder === owner) this.#passToNextWriter(lock);
    }
  }

  /** Whether anybody waits for a lock of this one. Cost: its keys or all waits, whichever are fewer. */
  isAwaited(owner: LockOwner): boolean {
    const held = owner.heldKeys ?? [];
    if (held.length < this.waitCount) {
      return held.some((key) => {
        const lock = this.#locks.get(key);
        return lock instanceof Lock && lock.holder === owner && lock.queue.length > 0;
      });
    }
    for (const waits of this.#waits.values()) {
      for (const { lock } of waits) if (lock.holder === owner) return true;
    }
    return false;
  }

  /** Whether one of its waits depends on what others do, and may take any time. */
  isStuck(owner: LockOwner): boolean {
    if (!this.#waits.has(owner)) return false;
    if (this.#waitsForGuard(owner)) return true;
    for (const { waitsFor } of this.#searchFrom(owner).stepsFrom(this.#waitsOf(owner)))
      if (waitsFor.endsByItself !== true || this.#waitsForGuard(waitsFor)) return true;
    return false;
  }

  /**
   * From now on nobody else gets a lock on these keys, of which there may be any number, before this
   * owner's locks are released. It must not be waiting, and releases what it guarded before. Whoever holds one of them
   * keeps it: ask `heldByOthers`.
   */
  guard(owner: LockOwner, keys: GuardedKeys): void {
    assert(!this.#waits.has(owner), "who guards keys does not wait");
    this.#options.beforeAsking?.();
    this.#guards.add(owner, keys);
  }

  /** Ends what `guard` began. The owner keeps its locks. */
  unguard(owner: LockOwner): void {
    this.#guards.delete(owner);
    const held = owner.heldKeys ?? [];
    const guarded = new Set(
      held.filter((key) => {
        const lock = this.#locks.get(key);
        return lock instanceof Lock && lock.isGuarded && lock.holder === owner;
      }),
    );
    const kept = held.filter((key) => !guarded.has(key));
    owner.heldKeys = kept.length === 0 ? undefined : kept;
    for (const key of guarded) this.#passOn(key, owner);
  }

  /** Those who wait for a key that passes the test. Cost: looks at all who wait. */
  waitersAt(test: (key: string) => boolean): LockOwner[] {
    const waiters: LockOwner[] = [];
    for (const waits of this.#waits.values()) {
      for (const { owner, lock } of waits) if (test(lock.key)) waiters.push(owner);
    }
    return waiters;
  }

  /** All waits. Nothing may lock or unlock while they are iterated. */
  *waits(): Iterable<LockWait> {
    for (const waits of this.#waits.values()) {
      for (const wait of waits) {
        const { owner: waiter, lock, sinceMs } = wait;
        const describeKey = (): string => this.#describeKey(lock.key);
        const end = (error: KvsError): void => this.#fail(wait, error);
        yield { waiter, holder: lock.holder, sinceMs, describeKey, end };
      }
    }
  }

  /** Ends each wait for which `errorFor` gives an error. Cost: looks at all who wait. */
  failWaits(errorFor: (owner: LockOwner, key: string) => KvsError | undefined): void {
    for (const wait of [...this.#waits.values()].flatMap((waits) => [...waits])) {
      const error = errorFor(wait.owner, wait.lock.key);
      if (error !== undefined) this.#fail(wait, error);
    }
  }

  isWaiting(owner: LockOwner): boolean {
    return this.#waits.has(owner);
  }

  isGuarding(owner: LockOwner): boolean {
    return this.#guards.has(owner);
  }

  /** One of these keys that somebody else holds, whom the owner cannot follow. Cost: where there are ranges, looks at every lock. */
  heldByOthers(owner: LockOwner, { points, covers }: GuardedKeys): string | undefined {
    const found = points.find((key) => this.#isTakenFrom(key, owner));
    if (found !== undefined || covers === undefined) return found;
    const others = this.#sets.filter(({ request }) => request.owner !== owner);
    for (const held of [this.#locks, ...others.map(({ keys }) => keys)]) {
      for (const key of held.keys()) if (covers(key) && this.#isTakenFrom(key, owner)) return key;
    }
    return undefined;
  }

  /** The keys that one has locked with `acquire`, some of them twice. */
  keysOf(owner: LockOwner): readonly string[] {
    return [...(owner.heldKeys ?? []), ...(this.#growingSetOf(owner) ?? [])];
  }

  /**
   * Unlocks all that a transaction holds, and ends its waits.
   *
   * @param error Makes what its waits are told; called only if it has any.
   */
  releaseAll(owner: LockOwner, error?: () => KvsError): void {
    const waits = this.#waits.size === 0 ? undefined : this.#waits.get(owner);
    if (waits !== undefined) {
      assert(error !== undefined, "who waits is told why it ends");
      const told = error();
      for (const wait of waits) {
        this.#endWait(wait);
        wait.reject(told);
      }
    }
    this.#guards.delete(owner);
    if (this.#sets.length > 0) {
      for (const set of this.#sets) if (set.request.owner === owner) set.endedBy = error;
      this.#sets = this.#sets.filter(({ request }) => request.owner !== owner);
    }
    const held = owner.heldKeys;
    if (held === undefined) return;
    owner.heldKeys = undefined;
    for (const key of held) this.#passOn(key, owner);
  }

  /** Gives all that one holds and guards to another, who may hold others already. Neither waits. */
  transfer(from: LockOwner, to: LockOwner): void {
    assert(!this.#waits.has(from) && !this.#waits.has(to), "nobody who waits hands over locks");
    this.#guards.move(from, to);
    for (const set of this.#sets) {
      if (set.request.owner === from) set.request = { ...set.request, owner: to };
    }
    const held = from.heldKeys;
    if (held === undefined) return;
    from.heldKeys = undefined;
    for (const key of held) {
      const lock = this.#locks.get(key);
      if (lock instanceof Lock) lock.holder = to;
      else this.#locks.set(key, to);
      this.#noteHeld(to, key);
    }
  }

  /** Rule 6. A free key needs no entry if it is in a set of the owner, or can be added to one. */
  #askAmongSets(request: LockRequest): Promise<void> | undefined {
    const { owner, key } = request;
    if (holderOf(this.#locks.get(key)) === owner) return this.#ask(request);
    for (const set of this.#sets) {
      if (!set.keys.has(key)) continue;
      const isOwn = set.request.owner === owner;
      if (isOwn && (set.isHeld || set.entered.has(key) || this.#isFree(request))) return undefined;
      if (set.entered.has(key)) continue;
      set.entered.add(key);
      if (isOwn) return this.#ask(request);
      this.#enter(set, key);
    }
    return this.#isFree(request) && this.#tryGrowSet(request) ? undefined : this.#ask(request);
  }

  /** Gives a set its entry at a key that somebody else asks for. */
  #enter(set: LockSet, key: string): void {
    if (set.isHeld && !this.#locks.has(key)) this.#take(key, set.request.owner);
    else noteWait(set, this.#ask({ ...set.request, key }));
  }

  /** Adds a free key to the set of an owner that holds many. */
  #tryGrowSet(request: LockRequest): boolean {
    const { owner, key } = request;
    let growing = this.#growingSetOf(owner);
    if (growing === undefined) {
      if (!this.takesSet(owner.heldKeys?.length ?? 0)) return false;
      growing = new Set();
      const entered = new Set<string>();
      this.#sets.push({ request, keys: growing, growing, isHeld: true, entered, waits: [] });
    }
    growing.add(key);
    return true;
  }

  #isFree({ owner, key }: LockRequest): boolean {
    return !this.#locks.has(key) && this.#guards.guardianOf(key, owner) === undefined;
  }

  #growingSetOf(owner: LockOwner): Set<string> | undefined {
    return this.#sets.find(({ request, growing }) => request.owner === owner && growing)?.growing;
  }

  /** Takes the entry of a key, or waits at it. */
  #ask(request: LockRequest): Promise<void> | undefined {
    const { owner, key } = request;
    const found = this.#locks.get(key);
    if (found === undefined) {
      const guardian = this.#guards.guardianOf(key, owner);
      if (guardian !== undefined) return this.#wait(this.#makeGuarded(key, guardian), request);
      this.#take(key, owner);
      return undefined;
    }
    const isLock = found instanceof Lock;
    const holder = isLock ? found.holder : found;
    if (holder === owner) return this.#askOwn(found, request);
    const isNext = !isLock || this.#isNext(owner, found);
    if (isNext && canFollow(owner, holder) && this.#guards.guardianOf(key, owner) === undefined) {
      this.#searched = undefined;
      owner.follow!(key, holder);
      if (isLock) found.holder = owner;
      else this.#locks.set(key, owner);
      this.#noteHeld(owner, key);
      return undefined;
    }
    if (isLock) return this.#wait(found, request);
    const lock = new Lock(key, found);
    this.#locks.set(key, lock);
    return this.#wait(lock, request);
  }

  /**
   * Whether nobody in the queue of a lock goes before this owner. The queue waits for the key's guardian anyway, and if that
   * waits for nobody, its overtaking closes no circle.
   */
  #isNext(owner: LockOwner, { key, queue, isGuarded }: Lock): boolean {
    if (isGuarded || queue.length === 0) return !isGuarded;
    return this.#guards.guardianOf(key, undefined) === owner && !this.#waits.has(owner);
  }

  #take(key: string, owner: LockOwner): void {
    this.#locks.set(key, owner);
    this.#noteHeld(owner, key);
  }

  /** A guardian may ask for a key at which others wait for it: it goes first, unless another guards the key, too. */
  #askOwn(lock: LockOwner | Lock, request: LockRequest): Promise<void> | undefined {
    if (!(lock instanceof Lock)) return undefined;
    if (!lock.isGuarded) return lock.resuming;
    const other = this.#guards.guardianOf(lock.key, request.owner);
    if (other === undefined) {
      lock.isGuarded = false;
      return undefined;
    }
    lock.holder = other;
    this.#noteHeld(other, lock.key);
    this.#searched = undefined;
    return this.#wait(lock, request);
  }

  #wait(lock: Lock, request: LockRequest): Promise<void> {
    const { owner } = request;
    const site = lock.queue.length < SITES_PER_KEY_MAX ? request.site : undefined;
    const kill = owner.requester?.kill;
    const sinceMs = this.#options.clock.monotonicMs();
    const refusal = kill?.aborted === true ? kill.reason : this.#refusalAt(lock, owner, sinceMs);
    const slot = refusal === undefined ? this.#waitSlots.tryTake(owner.shareOwner) : undefined;
    if (slot === undefined) {
      if (lock.isGuarded && lock.queue.length === 0) this.#dropGuarded(lock);
      return Promise.reject(refusal ?? tooManyWaits(owner.id, this.#waitSlots, owner.shareOwner));
    }
    const span = owner.span?.child("kvs.lock_wait", { "kvs.lock.holder": lock.holder.id });
    const waiting = new Promise<void>((resolve, reject) => {
      const onKill = (): void => this.#fail(wait, kill!.reason as KvsError);
      const wait: Wait = {
        owner,
        lock,
        slot,
        site: site?.(),
        resolve,
        reject,
        sinceMs,
        onKill,
        timer: undefined,
        previous: undefined,
        next: undefined,
      };
      kill?.addEventListener("abort", onKill);
      lock.queue.push(wait);
      this.poolWaits.add(owner.connectionPool, 1);
      if (request.isAtOnce !== true) this.#stepwiseWaits.set(wait, true);
      const waits = this.#waits.get(owner);
      if (waits === undefined) this.#waits.set(owner, new Set([wait]));
      else waits.add(wait);
      this.#scheduleTimeOut(wait, request);
      this.#newWaits.push(wait);
    });
    if (span !== undefined) endWith(span, waiting);
    return waiting;
  }

  /** Rule 8, and the limit of `PoolWaits`. A retry was admitted with its first attempt. */
  #refusalAt(lock: Lock, owner: LockOwner, nowMs: number): KvsError | undefined {
    const { id: transaction, attempts, connectionPool } = owner;
    if (this.poolWaits.isFull(connectionPool, attempts !== undefined)) {
      const key = this.#describeKey(lock.key);
      return lockTimeoutError({ transaction, key, holder: lock.holder.id, timeoutMs: 0 });
    }
    const waitingCount = lock.queue.length;
    if (attempts !== undefined || (lock.pace === undefined && waitingCount < PACED_WAITS_MIN))
      return undefined;
    lock.pace ??= new QueuePace(this.#options.trace ?? noTrace, nowMs);
    const deadlineMs = owner.isAutocommit === true ? deadlineOf(owner.requester) : owner.deadlineMs;
    if (lock.pace.admits(waitingCount, nowMs, deadlineMs ?? Infinity)) return undefined;
    return crowdError(waitingCount, this.#describeKey(lock.key));
  }

  /** Whether anybody may wait for one who has just begun to wait, at the end of a queue. */
  #mayBeWaitedFor(owner: LockOwner): boolean {
    if ((this.#waits.get(owner)?.size ?? 0) > GLANCE_KEYS_MAX) return true;
    for (const { next } of this.#waitsOf(owner)) if (next !== undefined) return true;
    const held = owner.heldKeys;
    if (held === undefined) return false;
    if (held.length > GLANCE_KEYS_MAX) return true;
    return held.some((key) => {
      const lock = this.#locks.get(key);
      return lock instanceof Lock && lock.queue.length > 0;
    });
  }

  /** Rolls back the youngest of each circle that this wait has closed. */
  #breakCycles(closing: Wait): void {
    while (this.#waits.get(closing.owner)?.has(closing) === true) {
      this.#searched ??= this.#searchFrom(closing.owner);
      const cycle = this.#searched.findCycle(closing);
      if (cycle === undefined) return;
      this.#deadlockCount++;
      const steps = cycle.map(({ wait, waitsFor }) => this.#stepOf(wait, waitsFor));
      const owners = cycle.map(({ wait }) => wait.owner);
      const unguarded = owners.filter((owner) => !this.#guards.has(owner));
      const victim = (unguarded[0] ? unguarded : owners).reduce((a, b) => (b.age > a.age ? b : a));
      const error = deadlockError(victim.id, steps);
      victim.onVictim(error);
      assert(!this.#waits.has(victim), "a victim releases its locks and waits at once");
      assert(victim.heldKeys === undefined, "a victim releases its locks and waits at once");
    }
  }

  #searchFrom(start: LockOwner): WaitSearch {
    return new WaitSearch(start, (owner) => this.#waitsOf(owner));
  }

  #waitsOf(owner: LockOwner): Iterable<Wait> {
    return this.#waits.get(owner) ?? [];
  }

  #waitsForGuard(owner: LockOwner): boolean {
    for (const { lock } of this.#waitsOf(owner))
      if (this.#guards.guardianOf(lock.key, owner) !== undefined) return true;
    return false;
  }

  #scheduleTimeOut(wait: Wait, request: LockRequest): void {
    const { timeoutMs, retriesOnTimeout } = request;
    wait.timer = this.#options.clock.schedule(timeoutMs, () => {
      const { holder } = wait.lock;
      const endsSoon = holder.isAutocommit === true && !this.#waitsForCaller(holder);
      const goesOn = retriesOnTimeout === true && (holder.waitsForTurn === true || endsSoon);
      if (goesOn) this.#scheduleTimeOut(wait, request);
      else this.#timeOut(wait, timeoutMs);
    });
  }

  /** Whether a chain of waits leads from this owner to a transaction that its caller has yet to end. */
  #waitsForCaller(start: LockOwner): boolean {
    const reached = new Set([start]);
    for (const owner of reached) {
      if (owner.isAutocommit !== true && owner.endsByItself !== true) return true;
      for (const { lock } of this.#waitsOf(owner)) reached.add(lock.holder);
    }
    return false;
  }

  #timeOut(wait: Wait, timeoutMs: number): void {
    const { owner, lock } = wait;
    const key = this.#describeKey(lock.key);
    const holder = lock.holder.id;
    this.#fail(wait, lockTimeoutError({ transaction: owner.id, key, holder, timeoutMs }));
  }

  #fail(wait: Wait, error: KvsError): void {
    if (this.#waits.get(wait.owner)?.has(wait) !== true) return;
    this.#endWait(wait);
    wait.reject(error);
  }

  /** The entry of a key, or else the owner of the first set that has it. */
  #find(key: string): LockOwner | Lock | undefined {
    return this.#locks.get(key) ?? this.#sets.find(({ keys }) => keys.has(key))?.request.owner;
  }

  /** Whether another than this one holds the key, and does not only guard it. */
  #isTakenFrom(key: string, owner: LockOwner): boolean {
    const found = this.#find(key);
    if (found === undefined || (found instanceof Lock && found.isGuarded)) return false;
    const holder = holderOf(found)!;
    return holder !== owner && !canFollow(owner, holder);
  }

  #makeGuarded(key: string, guardian: LockOwner): Lock {
    const lock = new Lock(key, guardian);
    lock.isGuarded = true;
    this.#locks.set(key, lock);
    this.#noteHeld(guardian, key);
    return lock;
  }

  /** Nobody waits for it any more: that its key is guarded is known without it. */
  #dropGuarded({ key, holder }: Lock): void {
    const held = holder.heldKeys!;
    held.splice(held.indexOf(key), 1);
    if (held.length === 0) holder.heldKeys = undefined;
    this.#locks.delete(key);
  }

  #passToNextWriter(lock: Lock): void {
    const next = lock.queue.first?.owner;
    if (next === undefined || !this.#mayFollow(next, lock.key, lock.holder)) return;
    next.follow!(lock.key, lock.holder);
    this.#give(lock, next);
  }

  /** A guard ends a chain of writers that follow each other, unless its own owner is the one that is followed. */
  #mayFollow(owner: LockOwner, key: string, holder: LockOwner): boolean {
    return (this.#guards.guardianOf(key, owner) ?? holder) === holder && canFollow(owner, holder);
  }

  /** Gives a key that this one holds to the first that waits for it, unless another guards it. */
  #passOn(key: string, from: LockOwner): void {
    const lock = this.#locks.get(key);
    if (holderOf(lock) !== from) return; // one that follows has it
    const before = from.followedOn?.(key);
    if (before !== undefined && before.isDecided !== true) {
      if (lock instanceof Lock) {
        lock.holder = before;
        this.#passToNextWriter(lock);
      } else this.#locks.set(key, before);
      return;
    }
    const next = lock instanceof Lock ? lock.queue.first : undefined;
    if (next === undefined) {
      this.#locks.delete(key);
      return;
    }
    const guardian = this.#guards.guardianOf(key, next.owner);
    if (guardian === undefined) {
      this.#give(next.lock, next.owner);
      return;
    }
    const isAsking = this.#waitsAt(next.lock, guardian).length > 0;
    const holder = isAsking ? this.#guards.guardianOf(key, guardian) : guardian;
    if (holder === undefined) {
      this.#give(next.lock, guardian);
      return;
    }
    next.lock.isGuarded = true;
    next.lock.holder = holder;
    this.#noteHeld(holder, key);
  }

  #give(lock: Lock, next: LockOwner): void {
    lock.isGuarded = false;
    lock.holder = next;
    this.#noteHeld(next, lock.key);
    const waits = this.#waitsAt(lock, next);
    lock.pace?.noteServed(waits[0]!.sinceMs, this.#options.clock.monotonicMs());
    for (const wait of waits) this.#endWait(wait);
    if (++lock.grantCount % GRANTS_PER_TURN_MAX === 0) this.#resumeLater(lock, waits);
    else for (const wait of waits) wait.resolve();
  }

  #resumeLater(lock: Lock, waits: readonly Wait[]): void {
    const { promise, resolve } = Promise.withResolvers<void>();
    lock.resuming = promise;
    this.#options.clock.defer(() => {
      if (lock.resuming === promise) lock.resuming = undefined;
      for (const wait of waits) wait.resolve();
      resolve();
    });
  }

  /** The waits of one owner for one lock: it may have asked twice. */
  #waitsAt(lock: Lock, owner: LockOwner): Wait[] {
    const own = this.#waits.get(owner);
    if (own === undefined) return [];
    const shorter = own.size <= lock.queue.length ? own : lock.queue; // either may have thousands
    return [...shorter].filter((wait) => wait.owner === owner && wait.lock === lock);
  }

  #endWait(wait: Wait): void {
    wait.timer?.cancel();
    wait.owner.requester?.kill?.removeEventListener("abort", wait.onKill);
    const { queue } = wait.lock;
    queue.remove(wait);
    const waits = this.#waits.get(wait.owner)!;
    waits.delete(wait);
    this.#stepwiseWaits.delete(wait);
    this.#searched = undefined;
    if (waits.size === 0) this.#waits.delete(wait.owner);
    wait.slot.release();
    this.poolWaits.add(wait.owner.connectionPool, -1);
    if (queue.length > 0) return;
    wait.lock.pace = undefined;
    if (wait.lock.isGuarded) this.#dropGuarded(wait.lock);
  }

  #noteHeld(owner: LockOwner, key: string): void {
    const held = owner.heldKeys;
    if (held === undefined) owner.heldKeys = [key];
    else held.push(key);
  }

  #stepOf({ owner, lock, site }: Wait, waitsFor: LockOwner): DeadlockStep {
    return {
      transaction: owner.id,
      key: this.#describeKey(lock.key),
      waitsFor: waitsFor.id,
      site: typeof site === "function" ? site() : site,
    };
  }
}

function canFollow(owner: LockOwner, holder: LockOwner): boolean {
  return holder.canBeFollowed === true && owner.mayFollow?.(holder) === true;
}

function holderOf(entry: LockOwner | Lock | undefined): LockOwner | undefined {
  return entry instanceof Lock ? entry.holder : entry;
}

function noteWait(set: LockSet, waiting: Promise<void> | undefined): void {
  if (waiting === undefined) return;
  waiting.catch(() => undefined); // the owner awaits it later, or has failed by then
  set.waits.push(waiting);
}
