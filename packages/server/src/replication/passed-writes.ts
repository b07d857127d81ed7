/**
 * Keeps a write that has ended without effect from being made behind later writes of its session.
 *
 * Such a write leaves no command. If its client sends it again, because the answer was lost or the refusal was for the
 * moment, nothing tells it from a write that never ran: the delete of an absent key would remove what the put behind it
 * has written. So the write is closed before a later one can overtake it. A closed write can no longer commit.
 *
 *   under way ──releases its locks──▶ passed ──its answer is final──▶ ended
 *                                       │                               │
 *                     a later write of one of its keys           any later write
 *                                       └───────────▶ closed ◀──────────┘
 *
 * 1. A write passes in the turn in which it releases its locks. Its answer comes some promises later, and by then the next
 *    write of its key has been proposed.
 * 2. A write that has only passed may go on, or be sent again. Writes of other keys leave it alone.
 * 3. Writes without effect do not close each other, so a caller that polls adds nothing to the log. Only one that was
 *    refused for the moment is closed by such a write of its key, which has seen the key without it.
 * 4. A write below the floor of its session has been answered, and is forgotten.
 */
import { type NumberedWrite } from "@kvs/protocol";

/** Stands for all keys. No lock key is empty. */
const ANY_KEY = "";
const ANY_KEYS = [ANY_KEY];
/** A write of more keys is taken for one of all keys. */
const KEYS_MAX = 4096;
/** The keys of all writes together, which take about 20 MB. Beyond that the oldest writes are closed. */
const ALL_KEYS_MAX: number = 1 << 16;

export interface PassedWritesDependencies {
  /** Whether the write's session is alive and its caller's own, and no copy of the write is proposed, executed or closed. */
  readonly isUndecided: (write: NumberedWrite) => boolean;
  /** Whether a later write of the session has been proposed. */
  readonly hasLater: (write: NumberedWrite) => boolean;
  /** Closes a write at once. That becomes durable no later than whatever is proposed next. */
  readonly close: (write: NumberedWrite) => void;
}

interface Passed {
  readonly write: NumberedWrite;
  readonly lockKeys: readonly string[];
  readonly isRefused: boolean;
}

interface Session {
  /** In the order in which they have passed, which is nearly that of their numbers. */
  readonly bySequence: Map<number, Passed>;
  readonly byKey: Map<string, Set<Passed>>;
  refusedCount: number;
}

export class PassedWrites {
  readonly #deps: PassedWritesDependencies;
  readonly #sessions = new Map<number, Session>();
  /** The oldest come first. */
  readonly #all = new Set<Passed>();
  #keyCount = 0;

  constructor(deps: PassedWritesDependencies) {
    this.#deps = deps;
  }

  /** As `CommitLog.passOver`. */
  pass(write: NumberedWrite, lockKeys: readonly string[], isRefused: boolean): void {
    if (!this.#deps.isUndecided(write)) return;
    const session = this.#sessions.get(write.session);
    if (!isRefused && session !== undefined && session.refusedCount > 0)
      this.#closeEarlier(write, writesOf(session, lockKeys).filter(wasRefused));
    const isListed = lockKeys.length > 0 && lockKeys.length <= KEYS_MAX;
    this.#add({ write, lockKeys: isListed ? lockKeys : ANY_KEYS, isRefused });
  }

  /** Notes that the answer of a write says for good that it had no effect. */
  end(write: NumberedWrite): void {
    if (!this.#deps.isUndecided(write)) return;
    if (!this.#deps.hasLater(write))
      return this.#add({ write, lockKeys: ANY_KEYS, isRefused: false });
    this.#remove(this.#sessions.get(write.session)?.bySequence.get(write.sequence));
    this.#deps.close(write);
  }

  /**
   * Closes what a write overtakes. Call it in the turn in which the write is proposed, before that.
   *
   * @param lockKeys What it writes; none if that is not known.
   */
  overtake(write: NumberedWrite, lockKeys: readonly string[]): void {
    const session = this.#sessions.get(write.session);
    if (session === undefined || !this.#deps.isUndecided(write)) return;
    this.#remove(session.bySequence.get(write.sequence));
    this.#closeEarlier(write, writesOf(session, lockKeys));
  }

  #closeEarlier({ sequence, floor }: NumberedWrite, candidates: readonly Passed[]): void {
    for (const passed of candidates) {
      const { write } = passed;
      if (write.sequence >= sequence) continue;
      this.#remove(passed);
      if (write.sequence >= floor) this.#deps.close(write);
    }
  }

  #add(passed: Passed): void {
    const { write, lockKeys } = passed;
    const known = this.#sessions.get(write.session)?.bySequence;
    this.#remove(known?.get(write.sequence));
    for (const each of known?.values() ?? []) {
      if (each.write.sequence >= write.floor) break;
      this.#remove(each);
    }
    const session = this.#sessions.get(write.session) ?? newSession();
    this.#sessions.set(write.session, session);
    session.bySequence.set(write.sequence, passed);
    for (const key of lockKeys)
      session.byKey.set(key, (session.byKey.get(key) ?? new Set()).add(passed));
    if (passed.isRefused) session.refusedCount++;
    this.#all.add(passed);
    this.#keyCount += lockKeys.length;
    if (this.#keyCount > ALL_KEYS_MAX) this.#closeOldest();
  }

  #closeOldest(): void {
    for (const oldest of this.#all) {
      if (this.#keyCount <= ALL_KEYS_MAX) return;
      this.#remove(oldest);
      if (this.#deps.isUndecided(oldest.write)) this.#deps.close(oldest.write);
    }
  }

  #remove(passed: Passed | undefined): void {
    if (passed === undefined) return;
    const { write, lockKeys } = passed;
    const session = this.#sessions.get(write.session)!;
    session.bySequence.delete(write.sequence);
    for (const key of lockKeys) {
      const ofKey = session.byKey.get(key)!;
      ofKey.delete(passed);
      if (ofKey.size === 0) session.byKey.delete(key);
    }
    if (passed.isRefused) session.refusedCount--;
    if (session.bySequence.size === 0) this.#sessions.delete(write.session);
    this.#all.delete(passed);
    this.#keyCount -= lockKeys.length;
  }
}

function newSession(): Session {
  return { bySequence: new Map(), byKey: new Map(), refusedCount: 0 };
}

/** The passed writes that have one of these keys, each once. Without keys it gives all. */
function writesOf({ bySequence, byKey }: Session, lockKeys: readonly string[]): Passed[] {
  if (lockKeys.length === 0) return [...bySequence.values()];
  const found = new Set(byKey.get(ANY_KEY));
  for (const key of lockKeys) for (const passed of byKey.get(key) ?? []) found.add(passed);
  return [...found];
}

function wasRefused({ isRefused }: Passed): boolean {
  return isRefused;
}
