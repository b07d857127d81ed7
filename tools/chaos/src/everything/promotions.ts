/** The two ways in which the sites exchange their roles, step by step as docs/operating/regions.md tells an operator. */
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { isKvsError } from "@kvs/env";
import { type PromotionResult } from "@kvs/protocol";
import { type LogEnd } from "@kvs/server/backup/internal";
import { note } from "../tally.ts";
import { type Fault, type Stage, namesOf } from "./faults.ts";
import { judgeFork } from "./fork.ts";
import { type Sites, urlOf } from "./sites.ts";
import { until } from "./until.ts";

const LEDGER = "ledger";
const WRITE_EVERY_MS = 20;
/** The fewest writes that are acknowledged before the cut, and after it. */
const WRITES_MIN = 10;

export const PROMOTIONS: readonly Fault[] = [
  { name: "planned switch", play: switchSites },
  { name: "forced promotion", play: forcePromotion },
];

/** The clients work throughout, and may lose nothing. */
async function switchSites({ sites, load }: Stage): Promise<string> {
  load.hasSwitched = true;
  const { isPlanned } = await promote(sites, []);
  if (!isPlanned) throw new Error("a promotion without --force was not planned");
  await sites.replica.stop("SIGTERM");
  await sites.joinReplica();
  return `to ${namesOf(sites.primary)}`;
}

/**
 * The model and the histories cannot take back a write. So their clients rest until the standby has all that they wrote, and go on
 * after the promotion with the same connections and checks, which allow no loss. Meanwhile a ledger is written across the fork.
 * They also rest while a replica beyond the fork runs, because its `local` reads are at versions that the promotion has lost.
 */
async function forcePromotion(stage: Stage): Promise<string> {
  const { sites, load, random, tally } = stage;
  const { replica, primary: oldPrimary } = sites;
  await load.rest();
  const reportedVersion = await sites.untilWhole();
  // A replica that has stopped before the fork keeps its data. One that has followed the old primary beyond it cannot.
  const isReplicaAhead = random.chance(0.5);
  if (!isReplicaAhead) await replica.stop("SIGTERM");
  const acknowledged = await writeUntilDisaster(stage, isReplicaAhead);
  const { forkVersion } = await promote(sites, ["--force"]);
  if (isReplicaAhead) await replica.stop("SIGTERM");
  load.hasSwitched = true;
  load.resume();

  const exported = await exportLedger(sites);
  await using ledger = await sites.connect(LEDGER);
  const entries = await ledger.kv.scan().toArray();
  const kept = new Map(entries.map(({ key, version }) => [String(key), version]));
  tally.violations.push(
    ...judgeFork({ forkVersion, reportedVersion, acknowledged, kept, exported }),
  );
  note(tally, "writes of the ledger", acknowledged.size);
  note(tally, "diverged writes", exported.size);
  tally.acknowledged += acknowledged.size;
  await ledger.dropDatabase();

  await sites.start(...oldPrimary);
  for (const machine of oldPrimary)
    await sites.untilHealth(
      machine,
      "has diverged",
      ({ standby }) => standby?.state === "diverged",
    );
  await sites.kvsctl(["standby", "discard", "--accept-loss"], oldPrimary);
  if (isReplicaAhead) {
    await load.rest();
    await sites.joinReplica();
    await sites.untilHealth(
      replica,
      "has diverged",
      ({ follower }) => follower?.state === "diverged",
    );
    await replica.stop("SIGTERM");
    load.resume();
    await rm(replica.folder, { recursive: true });
  }
  await sites.joinReplica();
  return `of ${namesOf(sites.primary)}, with the replica ${isReplicaAhead ? "beyond" : "before"} the fork`;
}

/** Writes while the standby is cut off and the primary is killed. @returns The version of each acknowledged key. */
async function writeUntilDisaster(
  { sites, holdMs }: Stage,
  isReplicaAhead: boolean,
): Promise<Map<string, number>> {
  await using ledger = await sites.connect(LEDGER, { timeoutMs: 2000 });
  const acknowledged = new Map<string, number>();
  let [sentCount, newestVersion] = [0, 0];
  const write = async (): Promise<void> => {
    const key = `entry-${sentCount++}`;
    try {
      newestVersion = (await ledger.kv.put(key, true)).version;
      acknowledged.set(key, newestVersion);
    } catch (error) {
      if (!isKvsError(error)) throw error;
    }
  };
  const writeFor = async (ms: number): Promise<void> => {
    const [endMs, wanted] = [performance.now() + ms, acknowledged.size + WRITES_MIN];
    while (performance.now() < endMs || acknowledged.size < wanted)
      await wait(WRITE_EVERY_MS).then(write);
  };
  await writeFor(0);
  sites.cut(sites.standby, [...sites.primary, sites.replica]);
  await writeFor(holdMs);
  if (isReplicaAhead) {
    await sites.untilHealth(
      sites.replica,
      "follows",
      ({ follower }) => follower!.version >= newestVersion,
    );
  }
  await write();
  await Promise.all([write(), ...sites.primary.map((machine) => machine.stop("SIGKILL"))]);
  // A mended wire would deliver what it has held back.
  sites.wires.reset();
  sites.wires.mend();
  return acknowledged;
}

async function promote(sites: Sites, flags: readonly string[]): Promise<PromotionResult> {
  const result = await until("the standby is promoted", () =>
    sites.kvsctl(["standby", "promote", ...flags], sites.standby),
  );
  [sites.primary, sites.standby] = [sites.standby, sites.primary];
  return result as PromotionResult;
}

/** Exports from a majority of the old primary's nodes, and reads the file of the one with the newest log. */
async function exportLedger(sites: Sites): Promise<Map<string, number>> {
  const file = join(sites.folder, "diverged.jsonl");
  const found: (LogEnd & { readonly text: string })[] = [];
  for (const { folder } of sites.standby.slice(0, (sites.standby.length >> 1) + 1)) {
    const flags = [`--data-dir=${folder}`, `--primary=${urlOf(sites.primary)}`];
    const end = (await sites.kvsctl(["standby", "export", file, ...flags])) as LogEnd;
    found.push({ ...end, text: await readFile(file, "utf8") });
    await rm(file);
  }
  found.sort((one, other) => other.lastTerm - one.lastTerm || other.lastIndex - one.lastIndex);
  const changes = found[0]!.text
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line) as { database?: string; key: string; version: number });
  return new Map(
    changes.filter(({ database }) => database === LEDGER).map(({ key, version }) => [key, version]),
  );
}
