import { createNodeEnvironment } from "@kvs/node";
import { type Database } from "@kvs/protocol";
import { Store } from "@kvs/txn";
import { findStoppedNode } from "@kvs/server/internal";
import { findDifference, rowsOf } from "@kvs/simulator-tool";
import { type Fleet, NODES, PATIENCE_MS, WITNESS } from "./fleet.ts";

/** Keys that clients remove: a request that was given up may still do so, late. */
const REMOVED_KEYS = "gone-";
const CHECK_MEMORY_BYTES: number = 64 << 20;
/** A new cluster has written all that it knows of its members before it was stopped so often. */
const STOPS_MAX = 5;

/** What databases held when their clients had gone: it stays, whatever happens to the cluster afterwards. */
export class KeptData {
  readonly #fleet: Fleet;
  /** By database: the version of each key. */
  readonly #kept = new Map<string, ReadonlyMap<string, number>>();

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
  }

  async remember(database: string): Promise<void> {
    this.#kept.set(database, await this.#versionsIn(database));
  }

  /** What is gone, or older than it was. */
  async findLost(): Promise<string[]> {
    const lost: string[] = [];
    for (const [database, before] of this.#kept) {
      const now = await this.#versionsIn(database);
      for (const [key, version] of before) {
        const found = now.get(key) ?? 0;
        if (found < version) lost.push(`${database}: ${key} had version ${version}, has ${found}`);
      }
    }
    return lost;
  }

  async #versionsIn(database: string): Promise<Map<string, number>> {
    const environment = this.#fleet.worldOf(WITNESS);
    await using connected = await this.#fleet.connect(environment, database, PATIENCE_MS);
    const versions = await versionsOf(connected);
    // None of them is ever removed.
    return versions.set("documents", await connected.collection("documents").count({}));
  }
}

async function versionsOf({ kv }: Database): Promise<Map<string, number>> {
  const versions = new Map<string, number>();
  for await (const { key, version } of kv.scan()) {
    if (!String(key).startsWith(REMOVED_KEYS)) versions.set(String(key), version);
  }
  return versions;
}

/** What the store of a stopped node holds. */
interface Replica {
  readonly name: string;
  /** The timestamp of its newest write. */
  readonly newestTs: number;
  readonly rows: ReadonlyMap<string, number>;
  readonly damage: readonly string[];
}

/**
 * Ends all nodes in good order, and compares their stores, row by row with their versions.
 *
 * A leader also writes without clients, for example that a member has joined, and two nodes commit that after the
 * third has stopped. Stores that end at different writes cannot be compared, so the nodes run and stop once more.
 *
 * @returns What is wrong.
 */
export async function compareReplicas(fleet: Fleet): Promise<string[]> {
  for (let stops = 1; ; stops++) {
    if (!(await fleet.settle())) return ["healed nodes do not come to the same state"];
    const leader = await fleet.findLeader();
    for (const name of NODES) if (name !== leader) await fleet.stop(name);
    await fleet.stop(leader);
    // A leader would commit that a read replica has shut down.
    await Promise.all(fleet.replicas.map((name) => fleet.stop(name)));
    const names = [...NODES, ...fleet.replicas];
    const replicas = await Promise.all(
      names.map((name) => readReplica(name, fleet.folderOf(name))),
    );
    const damage = replicas.flatMap((replica) => replica.damage);
    const ends = replicas.map(({ newestTs }) => newestTs);
    if (new Set(ends).size === 1) return [...damage, ...findDifferences(replicas)];
    if (damage.length > 0) return damage;
    if (stops === STOPS_MAX) return [`stores keep ending at different writes: ${ends.join(", ")}`];
    await fleet.mend();
  }
}

export async function readReplica(name: string, folder: string): Promise<Replica> {
  const environment = createNodeEnvironment();
  const { store: options } = await findStoppedNode(environment, folder);
  await using store = await Store.open(environment, {
    ...options,
    memoryBytes: CHECK_MEMORY_BYTES,
  });
  const damage = (await store.check()).map(({ message }) => `${name}: ${message}`);
  return { name, newestTs: store.publishedTs, rows: await rowsOf(store), damage };
}

export function findDifferences([first, ...others]: readonly Replica[]): string[] {
  return others.flatMap(({ name, rows }) => {
    const key = findDifference(first!.rows, rows);
    return key === undefined ? [] : [`${first!.name} and ${name} differ in ${key}`];
  });
}
