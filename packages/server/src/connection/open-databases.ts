import { type KvsError, Semaphore, type Slot } from "@kvs/env/internal";
import { type DatabaseProvider, type HostedDatabase } from "@kvs/protocol";
import { serverError } from "../base/server-error.ts";

/** An open database takes some kilobytes, and a suite of tests may use thousands once each. */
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
  /** Gives the database back. Called once. */
  release(): void;
}

/**
 * The open databases, each shared by all of its connections.
 *
 * 1. A database stays open when its last connection goes: the next one comes soon.
 * 2. The database that has been unused for the longest is closed for a new one: at the limit, and beyond `UNUSED_MAX`.
 * 3. A failure to open is not cached: the next request tries again.
 * 4. A database that is in use counts in the share of the owner who began to use it. Others may join at no cost.
 */
export class OpenDatabases {
  readonly #provider: DatabaseProvider;
  readonly #slots: Semaphore;
  readonly #entries = new Map<string, Entry>();
  /** The names of the entries without leases, the longest unused first. */
  readonly #unused = new Set<string>();
  /** Databases being closed, by name: each is opened again only afterwards. */
  readonly #closing = new Map<string, Promise<void>>();

  constructor(provider: DatabaseProvider, limit: number) {
    this.#provider = provider;
    this.#slots = new Semaphore("databases", limit);
  }

  /** How many are open or being opened. */
  get count(): number {
    return this.#entries.size;
  }

  /**
   * The database of this name for one more connection, which must give it back.
   *
   * @param owner As `MemoryBudget` takes it.
   * @throws {KvsError} `TOO_MANY_DATABASES`, and what the provider throws.
   */
  async acquire(name: string, owner?: string): Promise<DatabaseLease> {
    const isInUse = (this.#entries.get(name)?.leases ?? 0) > 0;
    const slot = isInUse ? undefined : this.#slots.tryTake(owner);
    if (!isInUse && slot === undefined) throw tooManyDatabases(this.#slots, owner);
    const entry = this.#entries.get(name) ?? this.#add(name);
    if (entry.leases++ === 0) {
      entry.slot = slot;
      this.#unused.delete(name);
    }
    const release = (): void => {
      if (--entry.leases > 0) return;
      entry.slot!.release();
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
    // The caller has got a place, so not all entries are in use.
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

function tooManyDatabases(slots: Semaphore, owner: string | undefined): KvsError {
  const { isShare, limit } = slots.reachedLimit(owner);
  const problem = isShare
    ? `${owner} has reached its share of ${limit} open databases`
    : `the server has reached its limit of ${limit} open databases`;
  const message = `${problem}; close connections, cursors or transactions in some of them`;
  const details = { databasesMax: slots.limit };
  return serverError("TOO_MANY_DATABASES", message, { retryable: true, details });
}
