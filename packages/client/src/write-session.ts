import { type Environment, assert, isKvsError } from "@kvs/env/internal";
import { type FrameWriter, type NumberedWrite } from "@kvs/protocol";
import { type Channel } from "./channel.ts";

/** A write whose answer may be asked for. */
export interface TrackedWrite {
  sequence: number;
  readonly isSettled: boolean;
}

export interface WriteSessionDependencies {
  /** Asks over this channel for a session. Returns its id. */
  readonly requestSession: (channel: Channel) => Promise<number>;
  /** Called when the session has opened, or when it is time to try again. */
  readonly onOpened: () => void;
}

/** Writes that may be left in the list after they settled. */
const SETTLED_MAX = 1024;
/**
 * Writes from the oldest unanswered one on, after which the client changes sessions. A server refuses at four times as
 * many, and counts up to twice as many as there are.
 */
const WINDOW_MAX = 32_768;
/** The pause after a failure to open a session. */
const RETRY_MS = 20;

/** A session that takes no new writes. It has those with the numbers [from, to). */
interface ParkedSession {
  id: number;
  /** Then it needs a successor of its own: the floor of the session in use is above its numbers. */
  isExpired: boolean;
  readonly from: number;
  readonly to: number;
  writes: readonly TrackedWrite[];
}

/**
 * Numbers a client's writes, so that the cluster can tell a retry from a new write. The first write opens the session;
 * if it expires, the client opens another. Numbers only grow.
 *
 * The cluster remembers all writes of a session from the oldest unanswered one on, and only so many. One write that
 * waits long for a lock would stop all others. So they go on in another session, and the first rests until its writes
 * are answered. Then it is used again, which lets the cluster forget them.
 */
export class WriteSession {
  readonly #environment: Environment;
  readonly #deps: WriteSessionDependencies;
  /** The id that the cluster assigned; 0 while there is no session. */
  #id = 0;
  #opening: Promise<void> | undefined;
  #lastSequence = 0;
  /** In the order of their numbers; those before `#head` are settled. */
  #writes: TrackedWrite[] = [];
  #head = 0;
  /** The lowest number that belongs to the session in use. */
  #firstSequence = 1;
  #parked: ParkedSession[] = [];

  constructor(environment: Environment, deps: WriteSessionDependencies) {
    this.#environment = environment;
    this.#deps = deps;
  }

  get id(): number {
    return this.#id;
  }

  get isOpen(): boolean {
    return this.#id !== 0;
  }

  /** The attempt to open a session, while one is under way. */
  get opening(): Promise<void> | undefined {
    return this.#opening;
  }

  /**
   * Tries to open a session, and resolves when the attempt ends. `onOpened` is called then, or after a pause if it
   * failed.
   */
  open(channel: Channel): Promise<void> {
    if (this.#opening === undefined) {
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#opening = promise;
      void this.#open(channel).then(resolve);
    }
    return this.#opening;
  }

  /** The session of the write with this number. */
  idOf(sequence: number): number {
    if (sequence >= this.#firstSequence) return this.#id;
    return this.#parked.find(({ from, to }) => from <= sequence && sequence < to)?.id ?? this.#id;
  }

  /** Whether later writes than the one with this number have gone into another session. */
  isParked(sequence: number): boolean {
    return sequence < this.#firstSequence;
  }

  /** Changes to another session if this one has gone far ahead of its oldest unanswered write. Replaces expired ones. */
  rotateIfNeeded(channel: Channel): void {
    if (!this.isOpen || this.#opening !== undefined) return;
    if (this.#parked.some(isExpired)) return void this.open(channel);
    if (this.#lastSequence - this.#floor() < WINDOW_MAX) return;
    for (const each of this.#parked) each.writes = each.writes.filter(isUnsettled);
    const at = this.#parked.findIndex(({ writes }) => writes.length === 0);
    if (at < 0) void this.open(channel);
    else this.#switchTo(this.#parked.splice(at, 1)[0]!.id);
  }

  /** Forgets the session with this id, which has expired in the cluster. */
  markExpired(id: unknown): void {
    if (id === this.#id) this.#id = 0;
    for (const each of this.#parked) if (each.id === id) each.isExpired = true;
  }

  /** Writes the number of the next write; `code` is that of its kind. Then call `track`. */
  writeNumber(frame: FrameWriter, code: number): void {
    this.#lastSequence++;
    const sequence = this.#lastSequence;
    const number: NumberedWrite = {
      session: this.#id,
      sequence,
      floor: this.#floor(),
      isRepeated: false,
    };
    frame.once(number, code);
  }

  /** Tracks the most recently numbered write until it settles. */
  track(write: TrackedWrite): void {
    assert(this.#lastSequence > (this.#writes.at(-1)?.sequence ?? 0), "write numbers only grow");
    write.sequence = this.#lastSequence;
    this.#writes.push(write);
  }

  async #open(channel: Channel): Promise<void> {
    const { requestSession, onOpened } = this.#deps;
    const { clock } = this.#environment;
    let id = 0;
    try {
      id = await requestSession(channel);
      const expired = this.isOpen ? this.#parked.find(isExpired) : undefined;
      if (expired === undefined) this.#switchTo(id);
      else Object.assign(expired, { id, isExpired: false });
    } catch (error) {
      if (!isKvsError(error)) throw error; // otherwise the queued writes retry at the next leader
      clock.schedule(RETRY_MS, onOpened);
    }
    this.#opening = undefined;
    if (id !== 0) onOpened();
  }

  /** Writes that have no session, or one that has expired, move to the new one. */
  #switchTo(id: number): void {
    if (this.isOpen) {
      const to = this.#lastSequence + 1;
      this.#parked.push({
        id: this.#id,
        isExpired: false,
        from: this.#firstSequence,
        to,
        writes: this.#writes.filter(isUnsettled),
      });
      this.#firstSequence = to;
      this.#writes = [];
      this.#head = 0;
    }
    this.#id = id;
  }

  /** The number below which all writes have settled. */
  #floor(): number {
    const list = this.#writes;
    while (this.#head < list.length && list[this.#head]!.isSettled) this.#head++;
    const floor = list[this.#head]?.sequence ?? this.#lastSequence;
    if (this.#head >= SETTLED_MAX) {
      this.#writes = list.slice(this.#head);
      this.#head = 0;
    }
    return floor;
  }
}

function isUnsettled({ isSettled }: TrackedWrite): boolean {
  return !isSettled;
}

function isExpired(session: ParkedSession): boolean {
  return session.isExpired;
}
