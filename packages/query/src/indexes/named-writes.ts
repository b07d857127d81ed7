/**
 * Keeps the writes of a collection in the order of their calls while its name moves to another space.
 *
 * Locks order the writes of a row, but the rows of another space have other locks. Say write 1 waits for the lock of a
 * document, and the collection is dropped. Write 2 of the same `_id` creates the collection again, and commits at once. Write 1
 * then fails with `COLLECTION_MOVED`, begins again, and would overwrite write 2. So a name that moves under writes gets a queue:
 *
 * 1. New writes of the name join the queue, and so do those that have to begin again.
 * 2. The queue waits until each write that was under way has ended or joined it. Their waits for the old locks are ended,
 *    because a transaction could hold those for seconds.
 * 3. The writes then begin in the order of their calls, each when the one before has asked for its locks.
 */
import { type KvsError, isKvsError, quote } from "@kvs/env/internal";
import { type RequestContext, protocolError } from "@kvs/protocol/internal";
import type { RowStore } from "../rows/row-store.ts";

/** Tries of a write whose collection is renamed or dropped under it. Each further one needs another such change. */
const TRIES_MAX = 8;

/** As `RequestContext.hold`, for one try of a write. */
export type Hold = RequestContext["hold"];

/** A write that looks its collection up by name. */
export interface NamedWrite<T> {
  /** Makes one try. */
  attempt(hold: Hold): Promise<T>;
  /** Reads all that the caller may change after its call. It is called if the first try has to wait. */
  capture?(): void;
}

/** A write from its call to its end. All are linked in the order of their calls, which costs less than a set. */
interface Entry {
  readonly database: string;
  readonly name: string;
  before: Entry | undefined;
  next: Entry | undefined;
  /** The queue that waits for its present try. */
  awaitedBy: Queue | undefined;
  /** Begins its next try. Set while it is in a queue. */
  resume: ((hold: Hold) => void) | undefined;
}

interface Queue {
  readonly database: string;
  readonly name: string;
  /** The tries of rule 2 that are still under way. */
  awaitedCount: number;
  /** Whether a write that has left the queue has yet to ask for its locks. */
  isHeld: boolean;
  /** Those in the queue, the earliest last. Made again when it is empty, or when a write comes back. */
  due: Entry[];
}

export class NamedWrites {
  readonly #rows: RowStore;
  #last: Entry | undefined;
  #queues: Queue[] = [];

  constructor(rows: RowStore) {
    this.#rows = rows;
  }

  /** Runs a write outside of transactions, and begins it again after `COLLECTION_MOVED`. A try must not call this itself. */
  run<T>(database: string, name: string, write: NamedWrite<T>, hold: Hold): Promise<T> {
    const before = this.#last;
    const entry: Entry = {
      database,
      name,
      before,
      next: undefined,
      awaitedBy: undefined,
      resume: undefined,
    };
    const isQueued = this.#queues.length > 0 && this.#queueOf(entry) !== undefined;
    if (isQueued) write.capture?.();
    if (before !== undefined) before.next = entry;
    this.#last = entry;
    return isQueued ? this.#join(entry, write, 1, hold?.()) : this.#try(entry, write, hold, 1);
  }

  /** Call it when a name may have lost its space, or its type. */
  noteMove(database: string, name: string, space: number | undefined): void {
    const entries = this.#entriesOf({ database, name });
    if (entries.length === 0) return;
    const queue = this.#ensureQueue({ database, name });
    for (const entry of entries) {
      if (entry.resume !== undefined || entry.awaitedBy !== undefined) continue;
      entry.awaitedBy = queue;
      queue.awaitedCount++;
    }
    if (space !== undefined) this.#rows.transactions.failWaitsIn(space, collectionMoved(name));
  }

  #try<T>(entry: Entry, write: NamedWrite<T>, hold: Hold, tries: number): Promise<T> {
    let trying: Promise<T>;
    try {
      trying = write.attempt(hold);
    } catch (error) {
      trying = Promise.reject(error);
    }
    return trying.then(
      (result) => {
        this.#end(entry);
        return result;
      },
      (error: unknown) => {
        if (mayBeginAgain(error, tries)) return this.#join(entry, write, tries + 1);
        this.#end(entry);
        throw error;
      },
    );
  }

  /** Rule 1. @param release Lets the later requests of the write's caller begin. */
  #join<T>(entry: Entry, write: NamedWrite<T>, tries: number, release?: () => void): Promise<T> {
    const queue = this.#ensureQueue(entry);
    if (tries > 1) queue.due = [];
    const call = this.#rows.begin(false); // closing the database waits for the write
    return new Promise<T>((resolve) => {
      entry.resume = (hold) => {
        resolve(this.#try(entry, write, hold, tries));
        // Those requests may begin within `release`, which must not happen while the queue advances.
        if (release !== undefined) void Promise.resolve().then(release);
      };
      this.#noteTried(entry, queue);
    }).finally(() => this.#rows.end(call));
  }

  #end(entry: Entry): void {
    const { before, next, awaitedBy } = entry;
    if (before !== undefined) before.next = next;
    if (next === undefined) this.#last = before;
    else next.before = before;
    entry.before = entry.next = undefined;
    if (awaitedBy !== undefined) this.#noteTried(entry, awaitedBy);
  }

  #noteTried(entry: Entry, queue: Queue): void {
    if (entry.awaitedBy !== undefined) queue.awaitedCount--;
    entry.awaitedBy = undefined;
    this.#advance(queue);
  }

  /** Rule 3. */
  #advance(queue: Queue): void {
    const hold = (): (() => void) => {
      const { promise, resolve } = Promise.withResolvers<void>();
      queue.isHeld = true;
      void promise.then(() => {
        queue.isHeld = false;
        this.#advance(queue);
      });
      return resolve;
    };
    while (queue.awaitedCount === 0 && !queue.isHeld) {
      if (queue.due.length === 0)
        queue.due = this.#entriesOf(queue).filter(({ resume }) => resume !== undefined);
      const entry = queue.due.pop();
      if (entry === undefined) {
        this.#queues = this.#queues.filter((each) => each !== queue);
        return;
      }
      const { resume } = entry;
      entry.resume = undefined;
      resume!(hold);
    }
  }

  /** The latest first. */
  #entriesOf({ database, name }: Name): Entry[] {
    const entries: Entry[] = [];
    for (let entry = this.#last; entry !== undefined; entry = entry.before)
      if (entry.name === name && entry.database === database) entries.push(entry);
    return entries;
  }

  #queueOf({ database, name }: Name): Queue | undefined {
    return this.#queues.find((queue) => queue.name === name && queue.database === database);
  }

  #ensureQueue({ database, name }: Name): Queue {
    const found = this.#queueOf({ database, name });
    if (found !== undefined) return found;
    const queue = { database, name, awaitedCount: 0, isHeld: false, due: [] };
    this.#queues.push(queue);
    return queue;
  }
}

type Name = Pick<Entry, "database" | "name">;

/** Begins work again that has failed with `COLLECTION_MOVED`, in no order with other work. The first try begins within the call. */
export function whileMoved<T>(work: (isFirst: boolean) => Promise<T>, tries = 1): Promise<T> {
  return work(tries === 1).catch((error: unknown) => {
    if (!mayBeginAgain(error, tries)) throw error;
    return whileMoved(work, tries + 1);
  });
}

function mayBeginAgain(error: unknown, tries: number): boolean {
  return tries < TRIES_MAX && isKvsError(error, "COLLECTION_MOVED") && error.outcome === "none";
}

export function collectionMoved(name: string): KvsError {
  const message = `collection ${quote(name)} was renamed or dropped during the operation; try again`;
  return protocolError("COLLECTION_MOVED", message);
}
