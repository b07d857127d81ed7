import { type DatabaseProvider, type HostedDatabase } from "@kvs/protocol";
import { serverError } from "./server-error.ts";

/** An open database takes some kilobytes, and a suite of tests may use thousands once each. */
const UNUSED_MAX = 1000;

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
 * 2. The database that has been unused for the longest is closed for a new one: at the limit, and beyond `UNUSED_MAX`.
 * 3. A failure to open is not cached: the next request tries again.
 */
export class OpenDatabases {
  readonly #provider: DatabaseProvider;
  readonly #limit: number;
  readonly #entries = new Map<string, Entry>();
  /** The names of the entries without leases, the longest unused first. */
  readonly #unused = new Set<string>();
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
    if (entry.leases++ === 0) this.#unused.delete(name);
    const release = (): void => {
      if (--entry.leases === 0 && this.#entries.get(name) === entry) this.#unused.add(name);
    };
    try {
      const database = await entry.opening;
      return { database, release };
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
    if (this.#entries.size >= this.#limit || this.#unused.size >= UNUSED_MAX) this.#closeUnused();
    const entry = { opening: this.#open(name), leases: 0 };
    this.#entries.set(name, entry);
    return entry;
  }

  async #open(name: string): Promise<HostedDatabase> {
    await this.#closing.get(name);
    return this.#provider.open(name);
  }

  #closeUnused(): void {
    const [oldest] = this.#unused;
    if (oldest !== undefined) return this.#close(oldest);
    throw serverError(
      "TOO_MANY_DATABASES",
      `${this.#limit} databases are in use, as many as the server may hold open; ` +
        "close connections, cursors or transactions in some of them",
      { retryable: true, details: { databasesMax: this.#limit } },
    );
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
