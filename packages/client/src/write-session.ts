import { type Environment, assert, isKvsError } from "@kvs/env/internal";
import { type FrameWriter, type NumberedWrite } from "@kvs/protocol";
import { type Channel } from "./channel.ts";

/** A numbered write. Until it settles, the cluster must remember its result. */
export interface TrackedWrite {
  sequence: number;
  readonly isSettled: boolean;
}

export interface WriteSessionDependencies {
  /** Sends OPEN_SESSION on this channel, and resolves with the session's id. */
  readonly requestSession: (channel: Channel) => Promise<number>;
  /** Called when the session has opened, or when it is time to try again. */
  readonly onOpened: () => void;
}

/** Settled writes are cut from the front of the list once there are this many. */
const SETTLED_MAX = 1024;
/**
 * The client switches sessions once it is this many writes ahead of its oldest unsettled one. A
 * server's limit is four times as high, but it may count up to twice as many writes as there are.
 */
const WINDOW_MAX = 32_768;
/** The pause after a failure to open a session. */
const RETRY_MS = 20;

/** A session that takes no new writes. It owns the write numbers in [from, to). */
interface ParkedSession {
  id: number;
  /** If so, its writes need a new session: they are below the floor of the current one. */
  isExpired: boolean;
  readonly from: number;
  readonly to: number;
  writes: readonly TrackedWrite[];
}

/**
 * Numbers a client's writes, so that the cluster can tell a retry from a new write. Numbers only
 * grow. The first write opens the session, and the client opens another if it expires. A write that
 * was numbered before that gets the session's id when request-frames.ts dequeues it.
 *
 * Each write carries the floor: the number below which all writes of its session have settled. The
 * cluster remembers a limited number of writes from the floor on, so one write that waits long for
 * a lock would stop all others. The client therefore parks that session, and continues in another.
 * Once a parked session's writes have settled, it is reused, which lets the cluster forget them.
 */
export class WriteSession {
  readonly #environment: Environment;
  readonly #deps: WriteSessionDependencies;
  /** The id that the cluster assigned; 0 while there is no session. */
  #id = 0;
  #opening: Promise<void> | undefined;
  #lastSequence = 0;
  /** The current session's writes, sorted by number. Those before `#head` have settled. */
  #writes: TrackedWrite[] = [];
  #head = 0;
  /** The lowest number that belongs to the current session. */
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

  /** Tries to open a session, unless an attempt is running. Resolves when the attempt ends. */
  open(channel: Channel): Promise<void> {
    if (this.#opening === undefined) {
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#opening = promise;
      void this.#open(channel).then(resolve);
    }
    return this.#opening;
  }

  /** The id of the session that owns this write number. */
  idOf(sequence: number): number {
    if (sequence >= this.#firstSequence) return this.#id;
    return this.#parked.find(({ from, to }) => from <= sequence && sequence < to)?.id ?? this.#id;
  }

  /** Whether this write number belongs to a parked session. */
  isParked(sequence: number): boolean {
    return sequence < this.#firstSequence;
  }

  /** Switches sessions after `WINDOW_MAX` writes, and replaces a parked session that expired. */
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

  /** Writes the ONCE fields of the next write, whose request code is `code`. Then call `track`. */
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

  /** Parks the current session if it is open. Otherwise its writes move to the new session. */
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

  /** The number of the current session's oldest unsettled write, or else the latest number. */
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
