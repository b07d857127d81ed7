/** Refuses folders in which a store would answer without the data that the folder holds. */
import { type Environment, KvsError, quote } from "@kvs/env/internal";
import { storePaths } from "./store-files.ts";

interface ForeignDatabase {
  readonly name: string;
  /** The folder belongs to this database if each pattern matches one of its files. */
  readonly files: readonly RegExp[];
  readonly advice: string;
}

const IMPORT_ADVICE = "export the data, and load it with kvsctl import";

/** Databases that own their whole folder. One file, such as SQLite's, may lie beside a store. */
const FOREIGN_DATABASES: readonly ForeignDatabase[] = [
  {
    name: "LevelDB or RocksDB",
    files: [/^CURRENT$/, /^MANIFEST-\d+$/],
    advice: "copy the entries from an iterator of the old database",
  },
  {
    name: "MongoDB",
    files: [/^WiredTiger$/],
    advice: "copy the data with mongodump and mongorestore",
  },
  { name: "PostgreSQL", files: [/^PG_VERSION$/], advice: IMPORT_ADVICE },
  { name: "MySQL or MariaDB", files: [/^ibdata1$/], advice: IMPORT_ADVICE },
  { name: "LMDB", files: [/^data\.mdb$/], advice: IMPORT_ADVICE },
];

/**
 * Refuses a folder that has another database's files and no store. Call it before creating anything
 * there: where file names ignore case, even the store's `lock` is LevelDB's `LOCK`.
 *
 * @throws {KvsError} `DISK_EXISTS`.
 */
export async function refuseForeignData({ disk }: Environment, path: string): Promise<void> {
  if ((await disk.stat(path))?.type !== "directory") return;
  if ((await disk.stat(storePaths(path).pages)) !== undefined) return;
  const names = await disk.list(path);
  const found = FOREIGN_DATABASES.find(({ files }) =>
    files.every((pattern) => names.some((name) => pattern.test(name))),
  );
  if (found === undefined) return;
  const message =
    `${quote(path)} contains a ${found.name} database, which KVS cannot read; ` +
    `KVS must have a folder of its own, so choose another one, and ${found.advice}`;
  const details = { path, foreignDatabase: found.name };
  throw new KvsError("DISK_EXISTS", message, { outcome: "none", details });
}

/**
 * Refuses a server's folder, whose newest writes may be only in its replication log.
 *
 * @throws {KvsError} `DISK_EXISTS`.
 */
export async function refuseServerFolder({ disk }: Environment, path: string): Promise<void> {
  if ((await disk.stat(`${path}/node.json`)) === undefined) return;
  const message = `${quote(path)} is a server's data directory; use another directory`;
  throw new KvsError("DISK_EXISTS", message, { outcome: "none", details: { path } });
}
