import { type DatabaseProvider, type HostedDatabase } from "@kvs/protocol";
import { serverError } from "./server-error.ts";

interface Entry {
  readonly opening: Promise<HostedDatabase>;
  leases: number;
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
 * 2. At the limit, the oldest unused database is closed for the new one.
 * 3. A failure to open is not cached: the next request tries again.
 */
export class OpenDatabases {
  readonly #provider: DatabaseProvider;
  readonly #limit: number;
  readonly #entries = new Map<string, Entry>();
  /** Databases being closed, by name: each is opened again only afterwards. */
  readonly #closing = new Map<string, Promise<void>>();

  constructor(provider: DatabaseProvider, limit: number) {
    this.#provider = provider;
    this.#limit = limit;
  }

  /** How many are open or being opened. */
  get count(): number {
    return this.#entries.size;
  }

  /**
   * The database of this name for one more connection, which must give it back.
   *
   * @throws {KvsError} `TOO_MANY_DATABASES`, and what the provider throws.
   */
  async acquire(name: string): Promise<DatabaseLease> {
    const entry = this.#entries.get(name) ?? this.#add(name);
    entry.leases++;
    try {
      const database = await entry.opening;
      return { database, release: () => void entry.leases-- };
    } catch (error) {
      if (this.#entries.get(name) === entry) this.#entries.delete(name);
      throw error;
    }
  }

  /** Closes all databases. Later requests to them fail. */
  async close(): Promise<void> {
    for (const name of this.#entries.keys()) this.#close(name);
    for (const closed of this.#closing.values()) await closed;
  }

  #add(name: string): Entry {
    if (this.#entries.size >= this.#limit) this.#closeUnused();
    const entry = { opening: this.#open(name), leases: 0 };
    this.#entries.set(name, entry);
    return entry;
  }

  async #open(name: string): Promise<HostedDatabase> {
    await this.#closing.get(name);
    return this.#provider.open(name);
  }

  #closeUnused(): void {
    for (const [name, { leases }] of this.#entries) {
      if (leases > 0) continue;
      this.#close(name);
      return;
    }
    throw serverError(
      "TOO_MANY_DATABASES",
      `${this.#limit} databases are in use, as many as the server may hold open; ` +
        "use fewer at once, or raise the limit",
      { retryable: true, details: { databasesMax: this.#limit } },
    );
  }

  #close(name: string): void {
    const { opening } = this.#entries.get(name)!;
    this.#entries.delete(name);
    const closed = opening
      .then(
        (database) => database.close(),
        () => undefined, // it never opened, and `acquire` has reported that
      )
      .finally(() => this.#closing.delete(name));
    this.#closing.set(name, closed);
  }
}
