/**
 * Keeps a write that ended without effect from taking effect later, behind newer writes of its session.
 *
 * Such a write leaves no command in the log, so a repeated copy of it looks like a write that never ran. Say a client
 * sends write 7, a delete of an absent key, and then write 8, a put of that key. The answer to write 7 is lost, and the
 * client repeats it. The delete would then remove what the put has written. So write 7 is *closed* before write 8 is
 * proposed: the log records that it had no effect, and no copy of it can commit.
 *
 *   under way ──changes nothing──▶ passed ──its answer is final──▶ ended
 *       │                            │ a later write of its keys     │ any later write
 *       │                            ▼                               │
 *       └──is refused──▶ refused ──▶ closed ◀────────────────────────┘
 *                               it stays away
 *
 * 1. A write that changes nothing *passes* in the turn in which it releases its locks. Its answer would be too late:
 *    that comes a few promises later, when the next write of its key has already been proposed.
 * 2. A write that is refused temporarily, as after a lock timeout, will be sent again. Later writes of its keys are
 *    refused too, and the client repeats them all in order. The refused write is closed only if it has blocked them for
 *    `HOLD_MS`.
 * 3. Writes without effect do not close each other, so a caller that polls adds nothing to the log.
 * 4. A write below the floor of its session has been answered, and is forgotten.
 */
import { type Clock } from "@kvs/env";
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
const HOLD_MS = 500;
/**
 * The memory for all tracked writes. Beyond it, the account that uses the most has its oldest writes closed, until half
 * of its memory is free.
 */
const BYTES_MAX: number = 16 << 20;
/** About what the entries of one key take beside its characters. */
const KEY_BYTES = 300;

export interface PassedWritesDependencies {
  /**
   * True if the write's session is alive and belongs to its caller, and no copy of the write has been proposed,
   * executed or closed.
   */
  readonly isUndecided: (write: NumberedWrite) => boolean;
  /** Whether a later write of the session has been proposed. */
  readonly hasLater: (write: NumberedWrite) => boolean;
  /** Closes a write at once, and logs that ahead of whatever is proposed next. */
  readonly close: (write: NumberedWrite) => void;
}

interface Passed {
  readonly write: NumberedWrite;
  readonly lockKeys: readonly string[];
  readonly isRefused: boolean;
  /** When it first kept a later write waiting. */
  heldSinceMs?: number;
}

/** Each list is sorted by sequence, so that a write need not visit the thousands of later writes of a hot key. */
type ByKey = Map<string, Passed[]>;

interface Session {
  /** In the order in which they have passed, which is nearly that of their numbers. */
  readonly bySequence: Map<number, Passed>;
  readonly refused: ByKey;
  readonly others: ByKey;
}

interface Account {
  /** The oldest come first. */
  readonly writes: Set<Passed>;
  bytes: number;
}

export class PassedWrites {
  readonly #clock: Clock;
  readonly #deps: PassedWritesDependencies;
  readonly #sessions = new Map<number, Session>();
  /** By `NumberedWrite.owner`. */
  readonly #accounts = new Map<number | undefined, Account>();
  #bytes = 0;

  constructor(clock: Clock, deps: PassedWritesDependencies) {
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

  /** As `CommitLog.admit`. */
  admit(write: NumberedWrite, lockKeys: readonly string[]): void {
    const refused = this.#sessions.get(write.session)?.refused;
    if (refused === undefined || refused.size === 0 || !this.#deps.isUndecided(write)) return;
    const nowMs = this.#clock.monotonicMs();
    for (const passed of earlierWrites(refused, write, lockKeys)) {
      const isAwaited = nowMs - (passed.heldSinceMs ??= nowMs) < HOLD_MS;
      if (isAwaited && passed.write.sequence >= write.floor) throw refusedBehindOther();
      this.#close(passed, write.floor);
    }
  }

  /** As `CommitLog.passOver`. */
  pass(write: NumberedWrite, lockKeys: readonly string[], isRefused: boolean): void {
    if (lockKeys.length === 0 || !this.#deps.isUndecided(write)) return;
    this.#add({ write, lockKeys: lockKeys.length <= KEYS_MAX ? lockKeys : ANY_KEYS, isRefused });
  }

  /**
   * Notes that a write got the final answer that it had no effect. If a later write has been proposed, the write is
   * closed at once. Otherwise the next write of the session closes it.
   */
  end(write: NumberedWrite): void {
    if (!this.#deps.isUndecided(write)) return;
    if (!this.#deps.hasLater(write)) return this.closeWithNext(write);
    this.#forget(write);
    this.#deps.close(write);
  }

  /** Has the next write of the session close this one. */
  closeWithNext(write: NumberedWrite): void {
    this.#add({ write, lockKeys: ANY_KEYS, isRefused: false });
  }

  /**
   * Closes the earlier writes that this write would overtake. Call it just before the write is proposed, in the same
   * turn.
   */
  overtake(write: NumberedWrite, lockKeys: readonly string[]): void {
    const session = this.#sessions.get(write.session);
    if (session === undefined || !this.#deps.isUndecided(write)) return;
    this.#forget(write);
    for (const passed of earlierWrites(session.others, write, lockKeys))
      this.#close(passed, write.floor);
  }

  #close(passed: Passed, floor: number): void {
    const { write } = passed;
    this.#remove(passed);
    if (write.sequence >= floor && this.#deps.isUndecided(write)) this.#deps.close(write);
  }

  #add(passed: Passed): void {
    const { write, lockKeys } = passed;
    this.#forget(write);
    const session = this.#sessions.get(write.session) ?? newSession();
    this.#sessions.set(write.session, session);
    session.bySequence.set(write.sequence, passed);
    const byKey = passed.isRefused ? session.refused : session.others;
    for (const key of lockKeys) {
      const ofKey = byKey.get(key);
      if (ofKey === undefined) byKey.set(key, [passed]);
      else ofKey.splice(countBefore(ofKey, write.sequence), 0, passed);
    }
    const account = this.#accounts.get(write.owner) ?? { writes: new Set(), bytes: 0 };
    this.#accounts.set(write.owner, account);
    account.writes.add(passed);
    this.#charge(account, bytesOf(passed));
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
      this.#close(oldest, 0);
    }
  }

  #remove(passed: Passed | undefined): void {
    if (passed === undefined) return;
    const { write, lockKeys } = passed;
    const session = this.#sessions.get(write.session)!;
    session.bySequence.delete(write.sequence);
    if (session.bySequence.size === 0) this.#sessions.delete(write.session);
    const byKey = passed.isRefused ? session.refused : session.others;
    for (const key of lockKeys) {
      const ofKey = byKey.get(key)!;
      if (ofKey[0] === passed) ofKey.shift(); // unlike `splice`, it need not move the others
      else ofKey.splice(countBefore(ofKey, write.sequence), 1);
      if (ofKey.length === 0) byKey.delete(key);
    }
    const account = this.#accounts.get(write.owner)!;
    account.writes.delete(passed);
    if (account.writes.size === 0) this.#accounts.delete(write.owner);
    this.#charge(account, -bytesOf(passed));
  }

  #charge(account: Account, bytes: number): void {
    account.bytes += bytes;
    this.#bytes += bytes;
  }
}

function newSession(): Session {
  return { bySequence: new Map(), refused: new Map(), others: new Map() };
}

function bytesOf({ lockKeys }: Passed): number {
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
): Generator<Passed, void, undefined> {
  for (const keys of [ANY_KEYS, lockKeys]) {
    for (const key of keys) {
      const ofKey = byKey.get(key) ?? [];
      while (ofKey.length > 0 && ofKey[0]!.write.sequence < sequence) yield ofKey[0]!;
    }
  }
}

/** The number of writes in a sorted list that have a lower sequence. */
function countBefore(sorted: readonly Passed[], sequence: number): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]!.write.sequence < sequence) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Clients repeat the writes that get this code in the order of their calls. */
function refusedBehindOther(): Error {
  const message =
    "an earlier write to the same key was refused, and must be retried first; try again";
  return protocolError("OVERLOADED", message);
}
