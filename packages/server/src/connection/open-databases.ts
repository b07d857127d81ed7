import { type KvsError, Semaphore, type Slot, assert } from "@kvs/env/internal";
import { type DatabaseProvider, type HostedDatabase } from "@kvs/protocol";
import { serverError } from "../base/server-error.ts";

/**
 * The number of unused databases at which opening another one closes the oldest. An open database
 * takes a few kilobytes, and a test suite may use thousands of them once each.
 */
const UNUSED_MAX = 1000;

interface Entry {
  readonly opening: Promise<HostedDatabase>;
  leases: number;
  /** Held while the entry has leases. It counts for the owner of the first lease. */
  slot: Slot | undefined;
}

/** One connection's hold on a database. It may outlive the database if a request hangs. */
export interface DatabaseLease {
  readonly database: HostedDatabase;
  /** Ends the lease. Call it exactly once. */
  release(): void;
}

/**
 * The open databases, each shared by all of its connections.
 *
 * 1. A database stays open after its last lease ends, because another connection often follows.
 * 2. At the limit, or with `UNUSED_MAX` unused databases, opening a database first closes the one
 *    that has been unused for the longest time.
 * 3. A failure to open is not cached: the next request tries again.
 * 4. A database in use holds one slot, in the share of its first lease's owner. Further leases
 *    need no slot.
 */
export class OpenDatabases {
  readonly #provider: DatabaseProvider;
  readonly #slots: Semaphore;
  readonly #entries = new Map<string, Entry>();
  /** The names of the entries without leases, in the order in which they became unused. */
  readonly #unused = new Set<string>();
  /** The databases that are being closed, by name. Reopening one waits until it is closed. */
  readonly #closing = new Map<string, Promise<void>>();

  constructor(provider: DatabaseProvider, limit: number) {
    this.#provider = provider;
    this.#slots = new Semaphore("databases", limit);
  }

  /** The number of databases that are open or being opened. */
  get count(): number {
    return this.#entries.size;
  }

  /**
   * Opens the database if necessary, and returns a lease, which the caller must release.
   *
   * @param owner The tenant or account in whose share the database counts.
   * @throws {KvsError} `TOO_MANY_DATABASES`, and what the provider throws.
   */
  async acquire(name: string, owner?: string): Promise<DatabaseLease> {
    const slot = this.#entries.get(name)?.slot ?? this.#slots.tryTake(owner);
    if (slot === undefined) throw tooManyDatabasesError(this.#slots, owner);
    const entry = this.#entries.get(name) ?? this.#add(name);
    entry.slot = slot;
    entry.leases++;
    this.#unused.delete(name);
    const release = (): void => {
      if (--entry.leases > 0) return;
      slot.release();
      entry.slot = undefined;
      if (this.#entries.get(name) === entry) this.#unused.add(name);
    };
    try {
      const database = await entry.opening;
      return { database, release };
    } catch (error) {
      if (this.#entries.get(name) === entry) this.#entries.delete(name);
      release();
      throw error;
    }
  }

  /** Closes all databases. Later requests to them fail. */
  async close(): Promise<void> {
    for (const name of this.#entries.keys()) this.#close(name);
    for (const closed of this.#closing.values()) await closed;
  }

  #add(name: string): Entry {
    const isFull = this.#entries.size >= this.#slots.limit || this.#unused.size >= UNUSED_MAX;
    assert(
      !isFull || this.#unused.size > 0,
      "the caller has a slot, so not all entries are in use",
    );
    if (isFull) this.#close(this.#unused.values().next().value!);
    const entry = { opening: this.#open(name), leases: 0, slot: undefined };
    this.#entries.set(name, entry);
    return entry;
  }

  async #open(name: string): Promise<HostedDatabase> {
    await this.#closing.get(name);
    return this.#provider.open(name);
  }

  #close(name: string): void {
    const { opening } = this.#entries.get(name)!;
    this.#entries.delete(name);
    this.#unused.delete(name);
    const closed = opening
      .then(
        (database) => database.close(),
        () => undefined, // it never opened, and `acquire` has reported that
      )
      .finally(() => this.#closing.delete(name));
    this.#closing.set(name, closed);
  }
}

function tooManyDatabasesError(slots: Semaphore, owner: string | undefined): KvsError {
  const { isShare, limit } = slots.reachedLimit(owner);
  const problem = isShare
    ? `${owner} has reached its share of ${limit} open databases`
    : `the server has reached its limit of ${limit} open databases`;
  const message = `${problem}; close connections, cursors or transactions in some of them`;
  const details = { databasesMax: slots.limit };
  return serverError("TOO_MANY_DATABASES", message, { retryable: true, details });
}
