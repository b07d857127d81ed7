import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { type ClusterStatus } from "@kvs/protocol";
import { VALUE, keyAt, loadKvs } from "../servers/key-values.ts";
import { KvsCluster, leaderOf } from "../servers/kvs-cluster.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { type Subject } from "../subjects.ts";
import { type RunContext } from "../suite.ts";

const CALLERS = 64;
const KEYS = 100_000;
const RUNS = 20;
/** With all nodes there, before the next loss: an election without a reason would come in it. */
const PEACE_MS = 1000;
const POLL_MS = 20;

/** How a leader can be lost, and how it comes back. */
export interface Loss {
  readonly name: string;
  /** Whether it takes a network of its own. */
  readonly needsRelays?: boolean;
  /** Whether the nodes have ten times the keys, whose pages take about ten times their cache. */
  readonly isBeyondCache?: boolean;
  /** Takes effect at once. */
  strike(cluster: KvsCluster, leader: string): void;
  mend(cluster: KvsCluster, leader: string): Promise<void> | void;
}

const KILL: Loss = {
  name: "kill",
  strike: (cluster, leader) => void cluster.node(leader).kill(),
  mend: async (cluster, leader) => {
    await cluster.node(leader).kill(); // until nothing of it is left
    await cluster.startNode(leader);
  },
};
const PAUSE: Loss = {
  name: "pause",
  strike: (cluster, leader) => cluster.node(leader).pause(),
  mend: (cluster, leader) => cluster.node(leader).resume(),
};

export const LOSSES: readonly Loss[] = [
  KILL,
  PAUSE,
  {
    name: "black-hole",
    needsRelays: true,
    strike: (cluster, leader) => cluster.swallow(leader),
    mend: (cluster) => cluster.mend(),
  },
  { ...KILL, name: "uncached-kill", isBeyondCache: true },
  { ...PAUSE, name: "uncached-pause", isBeyondCache: true },
];

export interface Failovers {
  /** Of each loss, the time until a write that began after it was acknowledged. */
  readonly outagesMs: readonly number[];
  /** Elections while the leader was well. */
  readonly falseElections: number;
}

/** Loses the leader of a cluster again and again while 64 callers write, without a pause. */
export async function runFailovers(context: RunContext, loss: Loss): Promise<Failovers> {
  const subject = await context.subjects.open(openerFor(loss, context), context);
  const { cluster, database, writers } = subject;
  const peaceMs = context.isQuick ? 0 : PEACE_MS;
  const outagesMs: number[] = [];
  let falseElections = 0;
  let { term } = await untilWhole(database);
  for (let run = 0; run < (context.losses ?? (context.isQuick ? 1 : RUNS)); run++) {
    await sleep(peaceMs);
    const leader = await leaderOf(database);
    falseElections += (await termOf(database)) - term;
    const lostMs = performance.now();
    loss.strike(cluster, leader);
    outagesMs.push((await writers.nextAfter(lostMs)) - lostMs);
    term = await termOf(database);
    await loss.mend(cluster, leader);
    await untilWhole(database);
  }
  await context.subjects.release(subject);
  return { outagesMs, falseElections };
}

/** A new cluster to which callers write until it is closed. */
interface WrittenCluster extends Subject {
  readonly cluster: KvsCluster;
  readonly database: ConnectedDatabase;
  readonly writers: Writers;
}

type Open = (context: RunContext) => Promise<WrittenCluster>;
type Setup = Pick<Loss, "needsRelays" | "isBeyondCache">;

const openWithRelays: Open = (context) => openWritten(context, { needsRelays: true });

/** All rows of a quick run share one cluster, which they know by the function that opens it. */
function openerFor(loss: Loss, { isQuick }: RunContext): Open {
  return isQuick ? openWithRelays : (context) => openWritten(context, loss);
}

async function openWritten(context: RunContext, setup: Setup): Promise<WrittenCluster> {
  const { needsRelays = false, isBeyondCache = false } = setup;
  const folder = mkdtempSync(join(context.folder, "failover-"));
  const memory = isBeyondCache ? ["--memory", "16MB"] : [];
  const cluster = await KvsCluster.start(folder, needsRelays, (data, ...flags) =>
    KvsServer.start(data, ...flags, ...memory),
  );
  const database = await connect(cluster.url("app"));
  const keys = isBeyondCache ? 10 * KEYS : KEYS;
  if (isBeyondCache) await loadKvs(database, keys);
  const writers = new Writers(database, keys);
  return {
    cluster,
    database,
    writers,
    close: async () => {
      await writers.stop();
      await database.close();
      await cluster.stop();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

async function termOf(database: ConnectedDatabase): Promise<number> {
  return (await database.cluster().getClusterStatus()).term;
}

/** Waits until every node has all that was decided a moment ago. */
async function untilWhole(database: ConnectedDatabase): Promise<ClusterStatus> {
  const { commitIndex } = await database.cluster().getClusterStatus();
  for (;;) {
    const status = await database.cluster().getClusterStatus();
    const isThere = status.members.every(
      ({ isActive, matchIndex }) => isActive === true && (matchIndex ?? 0) >= commitIndex,
    );
    if (isThere) return status;
    await sleep(POLL_MS);
  }
}

/** Callers who put one key after the other. */
class Writers {
  readonly #database: ConnectedDatabase;
  readonly #keys: number;
  readonly #work: Promise<unknown>;
  #isStopped = false;
  #started = 0;
  #wanted: { readonly afterMs: number; readonly found: (nowMs: number) => void } | undefined;

  constructor(database: ConnectedDatabase, keys: number) {
    this.#database = database;
    this.#keys = keys;
    this.#work = Promise.all(Array.from({ length: CALLERS }, () => this.#write()));
  }

  /** @returns The moment at which a write that began after another moment was acknowledged. */
  nextAfter(afterMs: number): Promise<number> {
    const acknowledged = new Promise<number>((found) => {
      this.#wanted = { afterMs, found };
    });
    return Promise.race([acknowledged, this.#work.then(() => acknowledged)]); // or what a write threw
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#work;
  }

  async #write(): Promise<void> {
    while (!this.#isStopped) {
      const beganMs = performance.now();
      await this.#database.kv.put(keyAt(this.#started++, this.#keys), VALUE);
      if (this.#wanted === undefined || beganMs < this.#wanted.afterMs) continue;
      this.#wanted.found(performance.now());
      this.#wanted = undefined;
    }
  }
}
