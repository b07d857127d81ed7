/**
 * Keeps a write that ended without effect from taking effect later, after newer writes of its
 * session.
 *
 * Such a write leaves no command in the log, so its retry looks like a write that never ran. Say a
 * client sends write 7, a delete of an absent key, and then write 8, a put of that key. The
 * response to write 7 is lost, and the client retries it. The delete would then remove what the put
 * has written. So write 7 is *canceled* before write 8 is proposed: the log records that it had no
 * effect, and no copy of it can commit.
 *
 *   running ──changes nothing──────────▶ passed over ──its result is final──▶ ended
 *      │                                      │ a later write of its keys       │ any later write
 *      ▼                                      ▼                                 │
 *   refused ──is not retried in time──────▶ canceled ◀──────────────────────────┘
 *
 * 1. A write that changes nothing is *passed over* in the turn in which it releases its locks. Its
 *    result would come too late: a few promises later, the next write of its key has been proposed.
 * 2. A write that is refused temporarily, as after a lock timeout, will be retried. Later writes of
 *    its keys are refused too, and the client retries them all in order. The refused write is
 *    canceled only if it has blocked them for `BLOCK_MS`.
 * 3. Writes without effect do not cancel each other, so polling adds nothing to the log.
 * 4. A write below the floor of its session will not be retried, and is forgotten.
 * 5. A timeout is not a final result. The first copy of a write stops before its client's deadline,
 *    and a retry may still succeed. So a write that was passed over stays in that state.
 */
import { type Clock, SortedQueue, assert } from "@kvs/env/internal";
import { type NumberedWrite, protocolError } from "@kvs/protocol/internal";

/** Stands for all keys. No lock key is empty. */
const ANY_KEY = "";
const ANY_KEYS = [ANY_KEY];
/** A write of more keys than this is treated as a write of all keys. */
const KEYS_MAX = 4096;
/**
 * How long a refused write blocks later ones. That is longer than a client's first pauses between retries, and shorter
 * than the time for which it keeps retrying.
 */
const BLOCK_MS = 500;
/**
 * The memory for all tracked writes. Beyond it, the account that uses the most has its oldest
 * writes canceled, until half of its memory is free.
 */
const BYTES_MAX: number = 16 << 20;
/** The approximate memory for tracking one key, in addition to its characters. */
const KEY_BYTES = 300;

export interface NoEffectWritesDependencies {
  /**
   * Whether the write's session is alive and belongs to its caller, and no copy of the write has
   * been proposed, executed or canceled.
   */
  readonly canPropose: (write: NumberedWrite) => boolean;
  /** Whether a later write of the session has been proposed. */
  readonly hasLater: (write: NumberedWrite) => boolean;
  /** Cancels a write at once, and logs that ahead of whatever is proposed next. */
  readonly cancel: (write: NumberedWrite) => void;
}

interface TrackedWrite {
  readonly write: NumberedWrite;
  readonly lockKeys: readonly string[];
  readonly isRefused: boolean;
  /** When this write first blocked a later one. */
  blockingSinceMs?: number;
}

/** Each list is sorted by sequence, so that a write need not visit the thousands of later writes of a hot key. */
type ByKey = Map<string, SortedQueue<TrackedWrite>>;

interface Session {
  /** The writes in the order in which they were added, which is nearly that of their sequences. */
  readonly bySequence: Map<number, TrackedWrite>;
  readonly refused: ByKey;
  readonly others: ByKey;
}

interface Account {
  /** The account's tracked writes, oldest first. */
  readonly writes: Set<TrackedWrite>;
  bytes: number;
}

export class NoEffectWrites {
  readonly #clock: Clock;
  readonly #deps: NoEffectWritesDependencies;
  readonly #sessions = new Map<number, Session>();
  /** The accounts by `NumberedWrite.owner`. */
  readonly #accounts = new Map<number | undefined, Account>();
  #bytes = 0;

  constructor(clock: Clock, deps: NoEffectWritesDependencies) {
    this.#clock = clock;
    this.#deps = deps;
  }

  /**
   * Whether the write's session has tracked writes. The write might then overtake one of them, so its keys must be
   * known.
   */
  has({ session }: NumberedWrite): boolean {
    return this.#sessions.has(session);
  }

  /** Implements `CommitLog.admit`: throws `OVERLOADED` if a refused write blocks this one. */
  admit(write: NumberedWrite, lockKeys: readonly string[]): void {
    const refused = this.#sessions.get(write.session)?.refused;
    if (refused === undefined || refused.size === 0 || !this.#deps.canPropose(write)) return;
    const nowMs = this.#clock.monotonicMs();
    for (const tracked of earlierWrites(refused, write, lockKeys)) {
      const isRetryExpected = nowMs - (tracked.blockingSinceMs ??= nowMs) < BLOCK_MS;
      if (isRetryExpected && tracked.write.sequence >= write.floor) throw blockedByEarlierError();
      this.#cancel(tracked, write.floor);
    }
  }

  /** Implements `CommitLog.passOver`: tracks a write that unlocks its keys without a commit. */
  passOver(write: NumberedWrite, lockKeys: readonly string[], isRefused: boolean): void {
    if (lockKeys.length === 0 || !this.#deps.canPropose(write)) return;
    this.#add({ write, lockKeys: lockKeys.length <= KEYS_MAX ? lockKeys : ANY_KEYS, isRefused });
  }

  /**
   * Records that a write has finally ended without effect. If a later write has been proposed, the
   * write is canceled at once. Otherwise the next write of the session cancels it.
   */
  end(write: NumberedWrite): void {
    if (!this.#deps.canPropose(write)) return;
    if (!this.#deps.hasLater(write)) return this.cancelBeforeNext(write);
    this.#forget(write);
    this.#deps.cancel(write);
  }

  /**
   * Records that one copy of a write has timed out. If the write was passed over, only a later
   * write of its keys cancels it. Otherwise its keys are unknown, and it ends.
   */
  timeOut(write: NumberedWrite): void {
    const tracked = this.#sessions.get(write.session)?.bySequence.get(write.sequence);
    if (tracked === undefined || tracked.isRefused) this.end(write);
  }

  /** Makes the next write of the session cancel this one, whatever its keys. */
  cancelBeforeNext(write: NumberedWrite): void {
    this.#add({ write, lockKeys: ANY_KEYS, isRefused: false });
  }

  /**
   * Cancels the earlier writes that this write would overtake. Call it just before the write is
   * proposed, in the same turn.
   */
  overtake(write: NumberedWrite, lockKeys: readonly string[]): void {
    const session = this.#sessions.get(write.session);
    if (session === undefined || !this.#deps.canPropose(write)) return;
    this.#forget(write);
    for (const tracked of earlierWrites(session.others, write, lockKeys))
      this.#cancel(tracked, write.floor);
  }

  #cancel(tracked: TrackedWrite, floor: number): void {
    const { write } = tracked;
    this.#remove(tracked);
    if (write.sequence >= floor && this.#deps.canPropose(write)) this.#deps.cancel(write);
  }

  #add(tracked: TrackedWrite): void {
    const { write, lockKeys } = tracked;
    this.#forget(write);
    const session = this.#sessions.get(write.session) ?? newSession();
    this.#sessions.set(write.session, session);
    session.bySequence.set(write.sequence, tracked);
    const byKey = tracked.isRefused ? session.refused : session.others;
    for (const key of lockKeys) byKey.getOrInsertComputed(key, newWritesOfKey).add(tracked);
    const account = this.#accounts.get(write.owner) ?? { writes: new Set(), bytes: 0 };
    this.#accounts.set(write.owner, account);
    account.writes.add(tracked);
    this.#charge(account, bytesOf(tracked));
    if (this.#bytes > BYTES_MAX) this.#evict();
  }

  /** Removes the entry of a write, and those below its floor. */
  #forget(write: NumberedWrite): void {
    const known = this.#sessions.get(write.session)?.bySequence;
    this.#remove(known?.get(write.sequence));
    for (const each of known?.values() ?? []) {
      if (each.write.sequence >= write.floor) break;
      this.#remove(each);
    }
  }

  #evict(): void {
    const largest = [...this.#accounts.values()].reduce((most, each) =>
      each.bytes > most.bytes ? each : most,
    );
    const keptBytes = largest.bytes / 2;
    for (const oldest of largest.writes) {
      if (largest.bytes <= keptBytes) return;
      this.#cancel(oldest, 0);
    }
  }

  #remove(tracked: TrackedWrite | undefined): void {
    if (tracked === undefined) return;
    const { write, lockKeys } = tracked;
    const session = this.#sessions.get(write.session)!;
    session.bySequence.delete(write.sequence);
    if (session.bySequence.size === 0) this.#sessions.delete(write.session);
    const byKey = tracked.isRefused ? session.refused : session.others;
    for (const key of lockKeys) {
      const writesOfKey = byKey.get(key)!;
      const at = writesOfKey.countBefore(write.sequence);
      assert(writesOfKey.at(at) === tracked, "the writes of a key are sorted by sequence");
      writesOfKey.removeAt(at);
      if (writesOfKey.length === 0) byKey.delete(key);
    }
    const account = this.#accounts.get(write.owner)!;
    account.writes.delete(tracked);
    if (account.writes.size === 0) this.#accounts.delete(write.owner);
    this.#charge(account, -bytesOf(tracked));
  }

  #charge(account: Account, bytes: number): void {
    account.bytes += bytes;
    this.#bytes += bytes;
  }
}

function newSession(): Session {
  return { bySequence: new Map(), refused: new Map(), others: new Map() };
}

function newWritesOfKey(): SortedQueue<TrackedWrite> {
  return new SortedQueue(({ write }) => write.sequence);
}

function bytesOf({ lockKeys }: TrackedWrite): number {
  return lockKeys.reduce((bytes, key) => bytes + key.length + KEY_BYTES, 0);
}

/**
 * Yields the earlier writes that share a key with this one, or that count as writes of all keys. The caller must remove
 * each write, or stop iterating.
 */
function* earlierWrites(
  byKey: ByKey,
  { sequence }: NumberedWrite,
  lockKeys: readonly string[],
): Generator<TrackedWrite, void, undefined> {
  for (const keys of [ANY_KEYS, lockKeys]) {
    for (const key of keys) {
      const writesOfKey = byKey.get(key);
      while ((writesOfKey?.at(0)?.write.sequence ?? Infinity) < sequence) yield writesOfKey!.at(0)!;
    }
  }
}

/** Clients retry writes that fail with `OVERLOADED` in the order of their calls. */
function blockedByEarlierError(): Error {
  const message =
    "an earlier write to the same key was refused, and must be retried first; try again";
  return protocolError("OVERLOADED", message);
}
