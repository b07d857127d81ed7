import { type Environment, isKvsError } from "@kvs/env";
import { type FrameWriter, type NumberedWrite } from "@kvs/protocol";
import { type Channel } from "./channel.ts";

/** A write whose answer may be asked for. */
export interface Unanswered {
  sequence: number;
  readonly isSettled: boolean;
}

export interface WriteSessionDependencies {
  /** Asks over this channel for a session. Returns its id. */
  readonly ask: (channel: Channel) => Promise<number>;
  /** Called when the session has opened, or when it is time to try again. */
  readonly opened: () => void;
}

/** Writes that may be left in the list after they settled. */
const SETTLED_MAX = 1024;
/**
 * Writes from the oldest unanswered one on, after which the client changes sessions. A server refuses at four times as
 * many, and counts up to twice as many as there are.
 */
const SPAN_MAX = 32_768;
/** The pause after a failure to open a session. */
const RETRY_MS = 20;

/** A session that takes no new writes. It has those with the numbers [from, to). */
interface RestingSession {
  id: number;
  /** Then it needs a successor of its own: the floor of the session in use is above its numbers. */
  isExpired: boolean;
  readonly from: number;
  readonly to: number;
  unanswered: readonly Unanswered[];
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
  #unanswered: Unanswered[] = [];
  #head = 0;
  /** The lowest number that belongs to the session in use. */
  #firstSequence = 1;
  #resting: RestingSession[] = [];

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
   * Tries to open a session, and resolves when the attempt ends. `opened` is called then, or after a pause if it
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
    return this.#resting.find(({ from, to }) => from <= sequence && sequence < to)?.id ?? this.#id;
  }

  /** Whether later writes than the one with this number have gone into another session. */
  isResting(sequence: number): boolean {
    return sequence < this.#firstSequence;
  }

  /** Changes to another session if this one has gone far ahead of its oldest unanswered write. Replaces expired ones. */
  keepRoom(channel: Channel): void {
    if (!this.isOpen || this.#opening !== undefined) return;
    if (this.#resting.some(isExpired)) return void this.open(channel);
    if (this.#lastSequence - this.#floor() < SPAN_MAX) return;
    for (const each of this.#resting) each.unanswered = each.unanswered.filter(isWaiting);
    const at = this.#resting.findIndex(({ unanswered }) => unanswered.length === 0);
    if (at < 0) void this.open(channel);
    else this.#changeTo(this.#resting.splice(at, 1)[0]!.id);
  }

  /** Forgets the session with this id, which has expired in the cluster. */
  expired(id: unknown): void {
    if (id === this.#id) this.#id = 0;
    for (const each of this.#resting) if (each.id === id) each.isExpired = true;
  }

  /** Writes the number of the next write; `code` is that of its kind. Then call `note`. */
  writeNext(frame: FrameWriter, code: number): void {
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
  note(write: Unanswered): void {
    write.sequence = this.#lastSequence;
    this.#unanswered.push(write);
  }

  async #open(channel: Channel): Promise<void> {
    const { ask, opened } = this.#deps;
    const { clock } = this.#environment;
    let id = 0;
    try {
      id = await ask(channel);
      const expired = this.isOpen ? this.#resting.find(isExpired) : undefined;
      if (expired === undefined) this.#changeTo(id);
      else Object.assign(expired, { id, isExpired: false });
    } catch (error) {
      if (!isKvsError(error)) throw error; // otherwise the queued writes retry at the next leader
      clock.schedule(RETRY_MS, opened);
    }
    this.#opening = undefined;
    if (id !== 0) opened();
  }

  /** Writes that have no session, or one that has expired, move to the new one. */
  #changeTo(id: number): void {
    if (this.isOpen) {
      const [from, to] = [this.#firstSequence, this.#lastSequence + 1];
      this.#resting.push({
        id: this.#id,
        isExpired: false,
        from,
        to,
        unanswered: this.#unanswered.filter(isWaiting),
      });
      this.#firstSequence = to;
      this.#unanswered = [];
      this.#head = 0;
    }
    this.#id = id;
  }

  /** The number below which all writes have settled. */
  #floor(): number {
    const list = this.#unanswered;
    while (this.#head < list.length && list[this.#head]!.isSettled) this.#head++;
    const floor = list[this.#head]?.sequence ?? this.#lastSequence;
    if (this.#head >= SETTLED_MAX) {
      this.#unanswered = list.slice(this.#head);
      this.#head = 0;
    }
    return floor;
  }
}

function isWaiting({ isSettled }: Unanswered): boolean {
  return !isSettled;
}

function isExpired(session: RestingSession): boolean {
  return session.isExpired;
}
