import { type Environment, isKvsError } from "@kvs/env";
import { type FrameWriter, type NumberedWrite } from "@kvs/protocol";
import { type Channel } from "./channel.ts";

/** A write whose answer may be asked for. */
export interface Unanswered {
  sequence: number;
  readonly isSettled: boolean;
}

export interface WriteSessionParts {
  /** Asks over this channel for a session. Returns its id. */
  readonly ask: (channel: Channel) => Promise<number>;
  /** Called when the session has opened, or when it is time to try again. */
  readonly opened: () => void;
}

/** Writes that may be left in the list after they settled. */
const SETTLED_MAX = 1024;
/** The pause after a failure to open a session. */
const RETRY_MS = 20;

/**
 * Numbers a client's writes, so that the cluster can tell a retry from a new write. The first write opens the session;
 * if it expires, the client opens another. Numbers only grow.
 */
export class WriteSession {
  readonly #environment: Environment;
  readonly #parts: WriteSessionParts;
  /** The id that the cluster assigned; 0 while there is no session. */
  #id = 0;
  #opening: Promise<void> | undefined;
  #lastSequence = 0;
  /** In the order of their numbers; those before `#head` are settled. */
  #unanswered: Unanswered[] = [];
  #head = 0;

  constructor(environment: Environment, parts: WriteSessionParts) {
    this.#environment = environment;
    this.#parts = parts;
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

  /** Forgets the session with this id, which has expired in the cluster. */
  expired(id: unknown): void {
    if (id === this.#id) this.#id = 0;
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
    const { ask, opened } = this.#parts;
    const { clock } = this.#environment;
    try {
      this.#id = await ask(channel);
    } catch (error) {
      if (!isKvsError(error)) throw error; // otherwise the queued writes retry at the next leader
      clock.schedule(RETRY_MS, opened);
    }
    this.#opening = undefined;
    if (this.isOpen) opened();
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
