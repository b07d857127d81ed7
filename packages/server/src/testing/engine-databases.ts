import { compareBytes } from "@kvs/codec";
import { type Environment, MemoryDisk, sleep } from "@kvs/env";
import { type DatabaseProvider } from "@kvs/protocol";
import {
  COUNTER_ROW,
  DatabaseEngine,
  type LocalDatabase,
  engineDependenciesOf,
} from "@kvs/query/engine/internal";
import { BatchReader, type CommitLog, Store, simpleCommitLog } from "@kvs/txn/internal";

export { LocalDatabase as EngineDatabase } from "@kvs/query/engine";

const PATH = "memory";
/** Little, for a store is opened in a millisecond or two then, and tests open many. */
const STORE = {
  path: PATH,
  memoryBytes: 1 << 20,
  segmentBytes: 64 << 10,
  checkpointLogBytes: 1 << 20,
};

/** What outlives the process that wrote it: give it to the next one's databases. */
export class EngineStorage {
  #disk = new MemoryDisk();
  /** Changes that took effect, of all databases. */
  commitCount = 0;
  /** The version of the newest of them. */
  version = 0;

  /**
   * A disk with all that was written. The process before may have died with its files open and locked, or may still
   * write: it keeps a disk of its own.
   */
  async takeDisk(): Promise<MemoryDisk> {
    const [before, disk] = [this.#disk, new MemoryDisk()];
    if ((await before.stat(PATH)) !== undefined) await copyBelow(before, disk, PATH);
    this.#disk = disk;
    return disk;
  }
}

export interface EngineDatabasesOptions {
  readonly storage?: EngineStorage;
  /** How long a write takes until it has an effect, besides what the engine takes. Default: 0. */
  readonly commitMs?: number;
  /** Answer reads later, as if a page had to be read. Default: false. */
  readonly readsLater?: boolean;
}

/** Databases of the real engine whose disk is memory, for tests of servers and clients. */
export class EngineDatabases implements DatabaseProvider {
  readonly #environment: Environment;
  readonly #options: EngineDatabasesOptions;
  readonly storage: EngineStorage;
  /** Names of the databases that are open. */
  readonly openNames: Set<string> = new Set();
  /** Absent until the engine is open. */
  replica: DatabaseProvider["replica"];
  #engine: Promise<DatabaseEngine> | undefined;

  constructor(environment: Environment, options: EngineDatabasesOptions = {}) {
    this.#environment = environment;
    this.#options = options;
    this.storage = options.storage ?? new EngineStorage();
  }

  async open(name: string): Promise<LocalDatabase> {
    const engine = await this.engine();
    const database = engine.database(name, async () => void this.openNames.delete(name));
    this.openNames.add(name);
    if (this.#options.readsLater === true) readLater(this.#environment, database);
    return database;
  }

  /** What serves them; it is opened when first asked for. */
  engine(): Promise<DatabaseEngine> {
    return (this.#engine ??= this.#openEngine());
  }

  async #openEngine(): Promise<DatabaseEngine> {
    const environment = { ...this.#environment, disk: await this.storage.takeDisk() };
    const store = await Store.open(environment, { ...STORE, countsRows: true });
    const parts = await engineDependenciesOf(environment, store, PATH);
    const engine = await DatabaseEngine.open(environment, { ...parts, log: this.#logOf(store) });
    this.replica = engine.replica;
    return engine;
  }

  #logOf(store: Store): CommitLog {
    const { storage } = this;
    const { commitMs = 0 } = this.#options;
    const { clock } = this.#environment;
    return simpleCommitLog(clock, store, async ({ batch }) => {
      const isOfCaller = !isNewSpace(batch);
      if (isOfCaller && commitMs > 0) await sleep(clock, commitMs);
      const { version } = await store.propose(batch);
      storage.version = version;
      storage.commitCount += Number(isOfCaller);
      return { version };
    });
  }
}

/** Whether a batch only makes room for a new database or collection. It then begins with the counter of spaces. */
function isNewSpace(batch: Uint8Array): boolean {
  const row = new BatchReader().reset(batch);
  return row.next() && compareBytes(batch.subarray(row.keyFrom, row.keyTo), COUNTER_ROW) === 0;
}

function readLater({ clock }: Environment, database: LocalDatabase): void {
  const get = database.getRaw.bind(database);
  database.getRaw = async (key) => {
    const asked = key.slice();
    await sleep(clock, 0);
    const found = await get(asked);
    return found && { ...found, value: found.value.slice() };
  };
}

async function copyBelow(from: MemoryDisk, to: MemoryDisk, directory: string): Promise<void> {
  await to.makeDirectory(directory);
  for (const name of await from.list(directory)) {
    const path = `${directory}/${name}`;
    const { type, sizeBytes } = (await from.stat(path))!;
    if (type === "directory") {
      await copyBelow(from, to, path);
      continue;
    }
    const [source, target] = [await from.open(path), await to.open(path, { create: true })];
    const bytes = new Uint8Array(sizeBytes);
    await source.readAt(bytes, 0);
    await target.writeAt(bytes, 0);
  }
}
