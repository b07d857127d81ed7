import { type ObjectStore, type RestoreMoment, restoreBackup } from "@kvs/archive/core";
import {
  type Environment,
  isKvsError,
  type KeyProvider,
  type KvsError,
  type Random,
  sleep,
} from "@kvs/env";
import { openEngine } from "@kvs/query/engine/internal";
import { type DiskCall, type SimHost, SimStorage, type Simulation } from "@kvs/sim";
import { Store } from "@kvs/txn";
import { type ClusterNotes } from "../cluster/cluster-notes.ts";
import { DATABASE } from "../cluster/node-process.ts";
import { rowsOf } from "../cluster/replica-rows.ts";
import { Bank } from "../cluster/workloads/bank.ts";
import { type JournalContents, readJournal } from "../cluster/workloads/journal.ts";
import { auditIndexes } from "../documents/audit-indexes.ts";

export const RESTORE_FAULTS: readonly string[] = ["restore.kill", "restore.crash"];
export const SMALL_STORE = { memoryBytes: 1_048_576, segmentBytes: 65_536 } as const;

const RETRY_MS = 50;
/** The calls that order the steps of a restore are few, so each is more likely to be the last than a read or a write is. */
const ORDERING_CALLS: ReadonlySet<string> = new Set([
  "rename",
  "syncDirectory",
  "unlink",
  "removeDirectory",
]);

/** A restore that is repeated until it has succeeded or is refused. */
export interface RestoreJob {
  readonly open: (environment: Environment) => ObjectStore;
  /** The moment may change from one attempt to the next. */
  readonly drawMoment: () => RestoreMoment | undefined;
  /** How often the process dies, at most. */
  readonly interruptions: number;
  readonly done: (result: RestoreResult) => void;
}

export type RestoreResult =
  | { readonly type: "refused"; readonly at: RestoreMoment | undefined; readonly error: KvsError }
  | {
      readonly type: "restored";
      readonly at: RestoreMoment | undefined;
      /** The version that the restore has reported; `undefined` if its process died before it could. */
      readonly version: number | undefined;
      readonly contents: JournalContents;
      readonly rows: ReadonlyMap<string, number>;
    };

/** What an administrator remembers of a job while processes come and go. */
interface Progress {
  readonly job: RestoreJob;
  readonly path: string;
  interruptions: number;
  at: RestoreMoment | undefined;
  version: number | undefined;
}

export interface RestorerDependencies {
  readonly simulation: Simulation;
  readonly notes: ClusterNotes;
  readonly random: Random;
  readonly keyProvider: KeyProvider | undefined;
}

/** A host that works through restores. It dies at drawn calls of its disk, and loses power after each restore. */
export class Restorer {
  readonly #deps: RestorerDependencies;
  readonly #host: SimHost;
  readonly #queue: Progress[] = [];
  #count = 0;
  #isRestoring = false;

  constructor(deps: RestorerDependencies) {
    this.#deps = deps;
    this.#host = deps.simulation.addHost("restorer", {
      storage: new SimStorage({ random: deps.random.split("disk") }),
      main: (environment) => this.#work(environment),
      onDiskCall: (call) => this.#mayInterrupt(call),
    });
  }

  get isIdle(): boolean {
    return this.#queue.length === 0;
  }

  add(job: RestoreJob): void {
    const path = `restored-${this.#count++}`;
    this.#queue.push({
      job,
      path,
      interruptions: job.interruptions,
      at: undefined,
      version: undefined,
    });
  }

  async #work(environment: Environment): Promise<void> {
    this.#isRestoring = false;
    for (;;) {
      await sleep(environment.clock, RETRY_MS);
      const progress = this.#queue[0];
      const result = progress && (await this.#attempt(environment, progress));
      if (result !== undefined) this.#queue.shift()!.job.done(result);
    }
  }

  async #attempt(environment: Environment, progress: Progress): Promise<RestoreResult | undefined> {
    const { notes, keyProvider } = this.#deps;
    const { job, path } = progress;
    const isThere = (await environment.disk.stat(`${path}/pages.kvs`)) !== undefined;
    if (isThere) return this.#read(environment, progress);
    if (progress.version !== undefined)
      notes.broke("a finished restore is durable", `${path} is gone`);
    const at = job.drawMoment();
    progress.at = at;
    try {
      this.#isRestoring = true;
      const options = { target: job.open(environment), path, at, keyProvider, store: SMALL_STORE };
      progress.version = (await restoreBackup(environment, options)).version;
    } catch (error) {
      if (isKvsError(error, "ARCHIVE_DAMAGED", "ARCHIVE_OUTSIDE_WINDOW"))
        return { type: "refused", at, error };
      if (!isKvsError(error, "TARGET_UNREACHABLE", "TARGET_DENIED")) throw error;
      this.#deps.simulation.hooks.probe("backup.restore-lost-target");
      return undefined;
    } finally {
      this.#isRestoring = false;
    }
    this.#die(() => this.#host.crash("worst-case"));
    return undefined;
  }

  async #read(environment: Environment, { path, at, version }: Progress): Promise<RestoreResult> {
    const { notes, keyProvider: provider } = this.#deps;
    const isEncrypted = (await environment.disk.stat(`${path}/keys`)) !== undefined;
    const encryption = isEncrypted && provider !== undefined ? { encryption: { provider } } : {};
    const options = { ...SMALL_STORE, ...encryption, path };
    // The first engine raises the versions of the collections, so the rows are read before it opens.
    const restored = await Store.open(environment, options);
    const rows = await rowsOf(restored);
    await restored.close();
    const opened = await openEngine(environment, options);
    const { store, engine } = opened;
    for (const { message } of await store.check())
      notes.broke("restored stores are sound", message);
    await auditIndexes(store, notes);
    const database = engine.database(DATABASE);
    for (const problem of await new Bank().audit({ database }))
      notes.broke("restored transactions are whole", problem);
    const contents = await readJournal(database.kv, database);
    await opened.close();
    return { type: "restored", at, version, contents, rows };
  }

  #mayInterrupt({ operation }: DiskCall): undefined {
    const { random, simulation } = this.#deps;
    const progress = this.#queue[0];
    if (!this.#isRestoring || progress === undefined || progress.interruptions === 0) return;
    if (!random.chance(ORDERING_CALLS.has(operation) ? 0.02 : 0.002)) return;
    const how = random.chance(0.5) ? "kill" : "crash";
    progress.interruptions--;
    this.#isRestoring = false;
    simulation.countFault(`restore.${how}`);
    this.#die(() => this.#host[how]());
  }

  #die(end: () => void): void {
    this.#deps.simulation.after(0, () => {
      end();
      this.#host.restart();
    });
  }
}
