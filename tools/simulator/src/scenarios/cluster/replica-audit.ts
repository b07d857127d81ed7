import { type Clock, sleep } from "@kvs/env";
import { type Entry, type Store } from "@kvs/txn";
import { findMiscount } from "../row-counts.ts";
import { auditIndexes } from "../documents/audit-indexes.ts";
import { type ClusterFleet } from "./cluster-fleet.ts";
import { DATABASE } from "./node-process.ts";
import { findDifference, rowsOf } from "./replica-rows.ts";
import { untilAnswered } from "./until-answered.ts";

/** After a restart nodes may still tell each other who they are, which is in the replicas, too. */
const SETTLE_MS = 100;
/** A count that a disk fault has stopped is retried after a minute, and then after two more. */
const COUNT_MS_MAX = 300_000;

/**
 * Compares the replicas of a cluster in which no client does anything, key by key with their versions, and
 * checks the structure of each store.
 */
export async function auditReplicas(fleet: ClusterFleet, clock: Clock): Promise<void> {
  const { notes, knobs } = fleet.deps;
  for (const node of fleet.nodes.values()) {
    for (const { message } of await node.store.check()) notes.broke("stores are sound", message);
    const miscount = await findMiscountOn(node.store, clock);
    if (miscount !== undefined) notes.broke("every replica has exact counts", miscount);
    if (knobs.hasIndexes) await auditIndexes(node.store, notes);
  }
  for (;;) {
    const before = placesOf(fleet);
    const difference = await compareReplicas(fleet, clock);
    if (difference === undefined) return;
    if (placesOf(fleet) === before) {
      notes.broke("replicas are equal", difference);
      return;
    }
    await sleep(clock, SETTLE_MS); // they changed while they were read
  }
}

/** Waits for a count in the background, so that a node without counts fails the run. */
async function findMiscountOn(store: Store, clock: Clock): Promise<string | undefined> {
  for (let waitedMs = 0; store.rowCount(0) === undefined; waitedMs += SETTLE_MS) {
    if (waitedMs > COUNT_MS_MAX) return "a store has no counts";
    await sleep(clock, SETTLE_MS);
  }
  using snapshot = store.snapshot();
  const rows: Entry[] = [];
  for await (const row of store.scan({ snapshot })) rows.push(row);
  return findMiscount(store, rows, [], snapshot);
}

/** How far each node is. */
function placesOf({ nodes }: ClusterFleet): string {
  const cores = [...nodes.values()].map(({ raft }) => raft.core);
  return cores.map(({ lastIndex, appliedIndex }) => `${lastIndex}/${appliedIndex}`).join();
}

/** Where the first node and another one differ. */
async function compareReplicas(fleet: ClusterFleet, clock: Clock): Promise<string | undefined> {
  let first: { readonly name: string; readonly rows: ReadonlyMap<string, number> } | undefined;
  for (const [name, node] of fleet.nodes) {
    const { kv } = await node.open(DATABASE);
    await untilAnswered(clock, () => kv.get("alive")); // not only the leader answers
    const rows = await rowsOf(node.store);
    first ??= { name, rows };
    const difference = findDifference(first.rows, rows);
    if (difference !== undefined) return `${first.name} and ${name} differ in ${difference}`;
  }
  return undefined;
}
