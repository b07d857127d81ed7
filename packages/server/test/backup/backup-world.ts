import {
  type RestoreRange,
  readRestoreWindow,
  restoreBackup,
  verifyBackup,
} from "@kvs/archive/core";
import { MemoryObjectStore, type ObjectStoreFaults } from "@kvs/archive/testing";
import { encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, MemoryDisk, type Trace, isKvsError } from "@kvs/env";
import { Store } from "@kvs/txn";
import { expect } from "vitest";
import { type ClusterBackupOptions, clusterBackup } from "../../src/entries/backup.ts";
import { type NodeBackupStatus } from "../../src/index.ts";
import {
  type ClusterWorld,
  type ClusterWorldOptions,
  withNodes,
} from "../replication/cluster-world.ts";

const SMALL = { memoryBytes: 1 << 20, segmentBytes: 64 << 10 };
/** It is in the key of every row that `write` makes, and in no other. */
const [MARK] = encodeUtf8("~");

export interface BackupWorldOptions extends ClusterWorldOptions {
  readonly objects?: Map<string, Uint8Array>;
  readonly writer?: Partial<ClusterBackupOptions>;
  /** The faults of the target when the nodes start. */
  readonly faults?: ObjectStoreFaults;
  /** Gets the level and the message of each line that a node logs about its backup. */
  readonly log?: string[];
  /** The hosts that start without the target. A test may change the set. */
  readonly withoutTarget?: ReadonlySet<string>;
}

/** A cluster whose logs are truncated every few writes, and whose nodes all back up into one target in memory. */
export async function withBackups(
  { objects = new Map(), writer, log, withoutTarget, faults = {}, ...options }: BackupWorldOptions,
  body: (backups: Backups, world: ClusterWorld) => Promise<void>,
): Promise<void> {
  const targets = new Targets(objects);
  targets.faults = faults;
  await withNodes(
    {
      raft: { snapshotEntries: 10, keptEntries: 2 },
      store: { ...SMALL, checkpointIntervalMs: 1000 },
      backup: (host, environment) => {
        if (withoutTarget?.has(host) === true) return undefined;
        const start = clusterBackup({
          target: targets.open(host, environment),
          holdBytes: 200_000,
          segmentBytes: 5000,
          ...writer,
        });
        if (log === undefined) return start;
        const event: Trace["event"] = (level, component, message) => {
          if (component === "server.backup") log.push(`${level}: ${message}`);
        };
        const trace = { isEnabled: () => true, event };
        return (deps) => start({ ...deps, environment: { ...deps.environment, trace } });
      },
      ...options,
    },
    (world) => body(new Backups(world, targets), world),
  );
}

/** Each process has its own connection to the same objects. */
class Targets {
  readonly objects: Map<string, Uint8Array>;
  readonly byHost = new Map<string, MemoryObjectStore>();
  faults: ObjectStoreFaults = {};

  constructor(objects: Map<string, Uint8Array>) {
    this.objects = objects;
  }

  open(host: string, environment: Environment): MemoryObjectStore {
    const target = new MemoryObjectStore(environment, this.objects);
    target.faults = this.faults;
    this.byHost.set(host, target);
    return target;
  }
}

/** Every write makes a new key, so the cluster's rows and their versions are the model of every earlier moment. */
export class Backups {
  readonly #world: ClusterWorld;
  readonly #targets: Targets;
  #count = 0;

  constructor(world: ClusterWorld, targets: Targets) {
    this.#world = world;
    this.#targets = targets;
  }

  set faults(faults: ObjectStoreFaults) {
    this.#targets.faults = faults;
    for (const target of this.#targets.byHost.values()) target.faults = faults;
  }

  requestsOf(host: string): number {
    return Object.values(this.#targets.byHost.get(host)!.requests).reduce(
      (sum, count) => sum + count,
    );
  }

  async status(): Promise<NodeBackupStatus> {
    return this.#world.node(await this.#world.leader()).backupStatus()!;
  }

  /** Writes on the leader, with a pause after each write. A failed write fails the test. */
  async write(count: number, { bytes = 300, pauseMs = 20, on = "" } = {}): Promise<void> {
    const app = await this.#world.app(on || (await this.#world.leader()));
    for (let left = count; left > 0; left--) {
      await app.kv.put(`key ${this.#count++} ~`, "x".repeat(bytes));
      await this.#world.sleep(pauseMs);
    }
  }

  /** Begins writes that a crash or a change of leader may interrupt. */
  beginWrites(count: number, on: string): void {
    for (let left = count; left > 0; left--) {
      this.write(1, { on }).catch((error: unknown) => {
        if (!isKvsError(error)) throw error;
      });
    }
  }

  /** Waits until every commit can be restored. */
  untilArchived(): Promise<void> {
    const { until, node, leader } = this.#world;
    return until(async () => {
      const leading = node(await leader());
      const { state, archivedVersion } = leading.backupStatus()!;
      return state === "ok" && archivedVersion === leading.store.publishedTs;
    });
  }

  /** The restore window, after both ends and a drawn moment of each range were restored and compared with the model. */
  async checkedRanges(): Promise<readonly RestoreRange[]> {
    const { environment, node, leader } = this.#world;
    const model = await rowsIn(node(await leader()).store);
    expect(model.length).toBeGreaterThan(0);
    const { ranges, problems } = await readRestoreWindow(environment, { target: this.#reading });
    expect(problems).toEqual([]);
    for (const { fromVersion, toVersion } of ranges) {
      const within = model.filter(([, version]) => version >= fromVersion && version <= toVersion);
      const drawn = within[environment.random.below(within.length || 1)]?.[1] ?? toVersion;
      for (const moment of new Set([fromVersion, drawn, toVersion])) {
        expect(await this.#restore(moment)).toEqual(
          model.filter(([, version]) => version <= moment),
        );
      }
    }
    await verifyBackup(this.#scratch, {
      target: this.#reading,
      scratchPath: "scratch",
      store: SMALL,
    });
    return ranges;
  }

  async newestVersion(): Promise<number | undefined> {
    const { ranges } = await readRestoreWindow(this.#world.environment, { target: this.#reading });
    return ranges.at(-1)?.toVersion;
  }

  get #reading(): MemoryObjectStore {
    return new MemoryObjectStore(this.#world.environment, this.#targets.objects);
  }

  get #scratch(): Environment {
    return { ...this.#world.environment, disk: new MemoryDisk() };
  }

  async #restore(version: number): Promise<Row[]> {
    const environment = this.#scratch;
    await restoreBackup(environment, {
      target: this.#reading,
      path: "restored",
      at: { version },
      store: SMALL,
    });
    await using store = await Store.open(environment, { ...SMALL, path: "restored" });
    return await rowsIn(store);
  }
}

type Row = readonly [key: string, version: number];

async function rowsIn(store: Store): Promise<Row[]> {
  const rows: Row[] = [];
  for await (const { key, version } of store.scan()) {
    if (key.includes(MARK!)) rows.push([String.fromCharCode(...key), version]);
  }
  return rows;
}
