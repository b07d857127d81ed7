import { ByteWriter, decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, type KeyProvider, type KvsError, createRandom, sleep } from "@kvs/env";
import { InstantWorld, type InstantWorldOptions, SimStorage } from "@kvs/sim/internal";
import {
  BatchReader,
  HybridClock,
  MUTATION_DELETE,
  type Mutation,
  Store,
  type Timestamp,
  encodeBatch,
  removeTree,
} from "@kvs/txn/internal";
import { expect } from "vitest";
import {
  type BackupSource,
  BackupWriter,
  type BackupWriterOptions,
  type ObjectStore,
  type RestoreOptions,
  type SourceCommit,
  readRestoreWindow,
  restoreBackup,
} from "../src/index.ts";
import { storeContents } from "../src/backup-source.ts";
import { MemoryObjectStore } from "../src/testing/index.ts";

export const SMALL = { memoryBytes: 32 * 4096, segmentBytes: 16_384 };
export const HOUR_MS = 3_600_000;

export type Content = Record<string, string>;

/** Runs a body in a world of its own, with a database and an empty target. */
export function withScene<T>(
  body: (scene: Scene) => Promise<T>,
  {
    seed = 1,
    keyProvider,
    ...world
  }: InstantWorldOptions & { seed?: number; keyProvider?: KeyProvider } = {},
): Promise<T> {
  const random = createRandom(seed);
  const storage = new SimStorage({ random: random.split("storage") });
  return new InstantWorld(storage, { random, limitMs: 1000 * HOUR_MS, ...world }).run(
    async (environment) => {
      const database = await ModelDatabase.open(environment, "source", keyProvider);
      return body(new Scene(environment, database, keyProvider));
    },
  );
}

export class Scene {
  readonly environment: Environment;
  readonly database: ModelDatabase;
  readonly target: MemoryObjectStore;
  /** What the writers have reported. */
  readonly errors: KvsError[] = [];
  readonly #keyProvider: KeyProvider | undefined;

  constructor(
    environment: Environment,
    database: ModelDatabase,
    keyProvider: KeyProvider | undefined,
  ) {
    this.environment = environment;
    this.database = database;
    this.target = new MemoryObjectStore(environment);
    this.#keyProvider = keyProvider;
  }

  /** For readers: the same objects, without the faults of `target`. */
  get reading(): { target: ObjectStore; keyProvider: KeyProvider | undefined } {
    return {
      target: new MemoryObjectStore(this.environment, this.target.objects),
      keyProvider: this.#keyProvider,
    };
  }

  start(options: Partial<BackupWriterOptions> = {}): BackupWriter {
    return BackupWriter.start(this.environment, {
      source: this.database.source(),
      target: this.target,
      keyProvider: this.#keyProvider,
      segmentBytes: 2000,
      partBytes: 20_000,
      onError: (error) => void this.errors.push(error),
      ...options,
    });
  }

  /** Commits drawn batches, with pauses of up to `pauseMs`. */
  async work(count: number, pauseMs = 500, database = this.database): Promise<void> {
    const { random, clock } = this.environment;
    for (let done = 0; done < count; done++) {
      const change: Record<string, string | undefined> = {};
      for (let rows = 1 + random.below(2) * random.below(5); rows > 0; rows--) {
        const value = `value ${random.nextUint32()}`.repeat(random.chance(0.1) ? 150 : 1);
        change[`key ${random.below(30)}`] = random.chance(0.2) ? undefined : value;
      }
      await database.commit(change);
      await sleep(clock, random.below(pauseMs + 1));
    }
  }

  pause(ms: number): Promise<void> {
    return sleep(this.environment.clock, ms);
  }

  names(prefix: string): string[] {
    return [...this.target.objects.keys()].filter((name) => name.startsWith(prefix)).toSorted();
  }

  window(): ReturnType<typeof readRestoreWindow> {
    return readRestoreWindow(this.environment, this.reading);
  }

  /** Restores, and returns what the restored store holds. */
  async restore(options: Partial<RestoreOptions> = {}): Promise<Content> {
    const all = { ...this.reading, path: "restored", store: SMALL, ...options };
    try {
      const { isEncrypted } = await restoreBackup(this.environment, all);
      return await contentIn(this.environment, all.path, isEncrypted ? all.keyProvider : undefined);
    } finally {
      await removeTree(this.environment.disk, all.path);
    }
  }

  /** Both ends and drawn moments of each range of the window equal the model. */
  async expectWindowRight(draws = 1): Promise<void> {
    const { random } = this.environment;
    for (const { fromVersion, toVersion } of (await this.window()).ranges) {
      const within = this.database.versions.filter(
        (each) => each >= fromVersion && each <= toVersion,
      );
      const drawn = Array.from(
        { length: within.length > 0 ? draws : 0 },
        () => within[random.below(within.length)]!,
      );
      for (const version of new Set([fromVersion, ...drawn, toVersion])) {
        expect(await this.restore({ at: { version } })).toEqual(this.database.contentAt(version));
      }
    }
  }
}

export async function contentIn(
  environment: Environment,
  path: string,
  provider?: KeyProvider,
): Promise<Content> {
  await using store = await Store.open(environment, {
    ...SMALL,
    path,
    ...(provider && { encryption: { provider } }),
  });
  expect(await store.check()).toEqual([]);
  const content: Content = {};
  for await (const { key, value } of store.scan()) content[decodeUtf8(key)] = decodeUtf8(value);
  return content;
}

/** A replicated store behind a log in memory, as a cluster has it, with a model of its contents at every version. */
export class ModelDatabase {
  readonly store: Store;
  state: string | undefined;
  releasedTs: Timestamp = 0;
  readonly #environment: Environment;
  readonly #path: string;
  readonly #time: HybridClock;
  readonly #log: (SourceCommit & { readonly content: Content })[] = [];
  /** The stream begins after this commit. */
  #keptFromTs: Timestamp;
  #committing: Promise<unknown> = Promise.resolve();

  private constructor(environment: Environment, path: string, store: Store) {
    this.store = store;
    this.#environment = environment;
    this.#path = path;
    this.#time = new HybridClock(environment.clock, store.publishedTs);
    this.#keptFromTs = store.publishedTs;
  }

  static async open(
    environment: Environment,
    path: string,
    provider?: KeyProvider,
  ): Promise<ModelDatabase> {
    const options = { ...SMALL, path, isReplicated: true, checkpointIntervalMs: 100 * HOUR_MS };
    const store = await Store.open(environment, {
      ...options,
      ...(provider && { encryption: { provider } }),
    });
    return new ModelDatabase(environment, path, store);
  }

  get versions(): Timestamp[] {
    return this.#log.map(({ timestamp }) => timestamp);
  }

  contentAt(version: Timestamp = Infinity): Content {
    return this.#log.findLast(({ timestamp }) => timestamp <= version)?.content ?? {};
  }

  /** `undefined` deletes a key. */
  commit(change: Record<string, string | undefined>, isBookkeeping = false): Promise<Timestamp> {
    const committing = this.#committing.then(async () => {
      const writer = new ByteWriter();
      const mutations = Object.entries(change).map(([name, value]): Mutation => {
        const key = encodeUtf8(name);
        return value === undefined
          ? { type: "delete", key }
          : { type: "put", key, value: encodeUtf8(value) };
      });
      encodeBatch(writer, mutations);
      const entries = Object.entries({ ...this.contentAt(), ...change });
      const content = Object.fromEntries(
        entries.filter(([, value]) => value !== undefined),
      ) as Content;
      const timestamp = this.#time.next();
      await this.#append({ timestamp, batch: writer.toBytes(), isBookkeeping, content });
      return timestamp;
    });
    this.#committing = committing;
    return committing;
  }

  /** As when the hold has reached its limit. */
  dropStream(): void {
    this.#keptFromTs = this.store.publishedTs;
  }

  /** As `cp -r` makes it: the same history, identity and state. */
  async copy(path: string): Promise<ModelDatabase> {
    const copy = await ModelDatabase.open(this.#environment, path);
    for (const commit of this.#log) await copy.#append(commit);
    copy.state = this.state;
    return copy;
  }

  source(): BackupSource {
    return {
      ...storeContents(this.#environment, () => this.store, {
        path: this.#path,
        holdBytes: 1 << 30,
      }),
      identity: "the cluster",
      after: (timestamp, bytes) => {
        if (timestamp < this.#keptFromTs) return Promise.resolve({ type: "gone" });
        const at = this.#log.findIndex((commit) => commit.timestamp === timestamp);
        if (at < 0 && timestamp > this.#keptFromTs) return Promise.resolve({ type: "diverged" });
        let left = bytes;
        const commits = this.#log
          .slice(at + 1)
          .filter(({ batch }) => (left -= batch.length) + batch.length > 0);
        return Promise.resolve({ type: "commits", commits });
      },
      release: (timestamp) => void (this.releasedTs = timestamp),
      readState: () => Promise.resolve(this.state),
      updateState: (change) => Promise.resolve(void (this.state = change(this.state))),
      describe: (batch) => {
        const reader = new BatchReader().reset(batch);
        let count = 0;
        while (reader.next()) if (reader.type === MUTATION_DELETE) count++;
        return count < 3
          ? undefined
          : Promise.resolve([{ kind: "delete", name: "secret orders", count }]);
      },
    };
  }

  async #append(commit: SourceCommit & { readonly content: Content }): Promise<void> {
    this.#log.push(commit);
    this.#time.witness(commit.timestamp);
    await this.store.replicated.apply(commit.batch, commit.timestamp);
  }
}

export function codeIs(code: string): unknown {
  return expect.objectContaining({ code });
}
