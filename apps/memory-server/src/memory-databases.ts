import { type Environment, type MemoryDisk, yieldTurn } from "@kvs/env/internal";
import {
  type DatabaseExecutor,
  type DatabaseProvider,
  ExecutorDatabase,
  type HostedDatabase,
} from "@kvs/protocol";
import { DatabaseEngine, engineDependenciesOf } from "@kvs/query/engine/internal";
import { Store, type StoreOptions } from "@kvs/txn";

/** A small cache bounds what a checkpoint writes and what a fork allocates, and short segments what a fork reads of the log. */
const SMALL_STORE: StoreOptions = {
  path: "data",
  memoryBytes: 1 << 20,
  segmentBytes: 64 << 10,
  checkpointLogBytes: 4 << 20,
};

interface Opened {
  readonly store: Store;
  readonly engine: DatabaseEngine;
  checkpointedTs?: number;
}

/** The databases of a disk in memory, which can be replaced while clients stay connected. */
export class MemoryDatabases implements DatabaseProvider {
  readonly #environment: Environment;
  #opened: Opened;
  /** Resolves once the replaced stores are closed. */
  #retired: Promise<unknown> = Promise.resolve();

  private constructor(environment: Environment, opened: Opened) {
    this.#environment = environment;
    this.#opened = opened;
  }

  static async open(environment: Environment): Promise<MemoryDatabases> {
    return new MemoryDatabases(environment, await openEngine(environment));
  }

  /** The server keeps a database open for good, so it gets one that stands for that of the current engine. */
  open(name: string): Promise<HostedDatabase> {
    let opened = this.#opened;
    let { executor } = opened.engine.database(name);
    const current = (): DatabaseExecutor => {
      if (opened !== this.#opened) ({ executor } = (opened = this.#opened).engine.database(name));
      return executor;
    };
    const database = new ExecutorDatabase(name, {
      clock: this.#environment.clock,
      random: this.#environment.random,
      executor: {
        execute: (request, context) => current().execute(request, context),
        begin: (options) => current().begin(options),
      },
      close: () => Promise.resolve(),
    });
    return Promise.resolve(database);
  }

  get replica(): DatabaseEngine["replica"] {
    return this.#opened.engine.replica;
  }

  /** After it, a copy of the disk opens without replaying or searching a long log. */
  async checkpoint(): Promise<void> {
    const opened = this.#opened;
    const { publishedTs } = opened.store;
    if (publishedTs === opened.checkpointedTs) return;
    await opened.store.checkpoint({ dropsSpares: true });
    opened.checkpointedTs = publishedTs;
  }

  /** Later requests go to this disk. Open transactions are rolled back. */
  async replace(disk: MemoryDisk): Promise<void> {
    const before = this.#opened;
    this.#opened = await openEngine({ ...this.#environment, disk });
    await before.engine.close();
    // Its last checkpoint would otherwise come before the answer.
    const closing = yieldTurn(this.#environment.clock).then(() => before.store.close());
    this.#retired = Promise.all([this.#retired, closing]).then(() => undefined);
  }

  async close(): Promise<void> {
    await this.#opened.engine.close();
    await Promise.all([this.#retired, this.#opened.store.close()]);
  }
}

async function openEngine(environment: Environment): Promise<Opened> {
  const store = await Store.open(environment, { ...SMALL_STORE, countsRows: true });
  const parts = await engineDependenciesOf(environment, store, SMALL_STORE.path);
  return { store, engine: await DatabaseEngine.open(environment, parts) };
}
