import { DatabaseSync } from "node:sqlite";
import { type ServiceMachine, refusal } from "kvsdb/raft";

export interface Change {
  item: string;
  by: number;
}
type Row = { item: string; count: number };

/** A warehouse's stock in SQLite. Each node has its own file, and applies the same changes to it. */
export class Stock implements ServiceMachine<Change, number> {
  readonly #path: string;
  readonly #db: DatabaseSync;

  constructor(path: string) {
    this.#path = path;
    this.#db = new DatabaseSync(path);
    this.#db.exec(`
      PRAGMA journal_mode = WAL;
      PRAGMA synchronous = FULL;
      PRAGMA fullfsync = ON; -- macOS otherwise leaves the data in the drive's cache
      CREATE TABLE IF NOT EXISTS stock (item TEXT PRIMARY KEY, count REAL NOT NULL);
      CREATE TABLE IF NOT EXISTS raft (id INTEGER PRIMARY KEY, checkpoint BLOB NOT NULL);
    `);
  }

  /** Returns the new count. Any exception but a refusal, such as that of a full disk, stops the node. */
  apply({ item, by }: Change): number {
    const before = this.countOf(item);
    if (before + by < 0) throw refusal(`only ${before} in stock`);
    this.#put({ item, count: before + by });
    return before + by;
  }

  countOf(item: string): number {
    const row = this.#db.prepare("SELECT count FROM stock WHERE item = ?").get(item);
    return (row as Row | undefined)?.count ?? 0;
  }

  /** Commits the changes together with the checkpoint, so a crash keeps both or neither. */
  saveCheckpoint(checkpoint: Uint8Array): void {
    this.#begin();
    this.#db.prepare("INSERT OR REPLACE INTO raft VALUES (1, ?)").run(checkpoint);
    this.#db.exec("COMMIT");
  }

  loadCheckpoint(): Uint8Array | undefined {
    return this.#db.prepare("SELECT checkpoint FROM raft").get()?.["checkpoint"] as Uint8Array;
  }

  /** A read transaction on a second connection freezes the rows, so changes go on while they are sent. */
  snapshot(): () => Generator {
    const reader = new DatabaseSync(this.#path, { readOnly: true });
    reader.exec("BEGIN; SELECT 1 FROM stock LIMIT 1"); // the transaction starts with its first read
    return function* () {
      try {
        const statement = reader.prepare("SELECT item, count FROM stock");
        yield* statement.iterate();
      } finally {
        reader.close();
      }
    };
  }

  /** The next `saveCheckpoint` commits the new rows. */
  async restore(rows: AsyncIterable<Row>): Promise<void> {
    this.#begin();
    this.#db.exec("DELETE FROM stock");
    for await (const row of rows) this.#put(row);
  }

  #put({ item, count }: Row): void {
    this.#begin();
    this.#db.prepare("INSERT OR REPLACE INTO stock VALUES (?, ?)").run(item, count);
  }

  #begin(): void {
    if (!this.#db.isTransaction) this.#db.exec("BEGIN");
  }
}
