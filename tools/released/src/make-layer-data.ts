/**
 * Writes one fixture with `openWal`, `openStore` or `openReplica`: `node make-layer-data.ts NAME FOLDER`.
 * Each maker ends in a crash, so its folder needs recovery. Releases before 4e992dc7 lack these functions.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import {
  type EntryBatch,
  InProcessHub,
  type Replica,
  type StateMachine,
  gatherSnapshot,
  lastIndexOf,
  openReplica,
  payloadAt,
} from "@kvs/raft/node";
import { type Store } from "@kvs/txn";
import { openStore } from "@kvs/txn/node";
import { type Wal } from "@kvs/wal";
import { openWal } from "@kvs/wal/node";
import { toPlain } from "./content.ts";
import { crash } from "./make-data.ts";

export const LAYER_DATA_MAKERS: Readonly<Record<string, (folder: string) => Promise<void>>> = {
  /** A log of several segments, whose records range from empty to longer than the first segment. */
  async wal(folder) {
    const wal = await openWal(join(folder, "data"));
    for (const [at, count] of [1, 0, 100, 10_000, 5000, 2].entries()) {
      wal.append(at + 1, encodeUtf8(`record ${at};`.repeat(count)));
      await wal.sync();
    }
    writeFileSync(join(folder, "manifest.json"), JSON.stringify(await readRecords(wal)));
    crash();
  },

  /** A store with two trees, a checkpoint, and a transaction that is only in the log. */
  async store(folder) {
    const store = await openStore(join(folder, "data"));
    const tree = await store.openTree("second");
    await store.batch(
      Array.from({ length: 300 }, (_, n) => ({
        type: "put",
        key: encodeUtf8(`key ${n}`),
        value: encodeUtf8(`value ${n}`),
      })),
    );
    const value = encodeUtf8("long value;".repeat(2000));
    await store.batch([{ type: "put", tree, key: encodeUtf8("long"), value }]);
    await store.checkpoint();
    const transaction = store.transactions.begin("serializable");
    await transaction.put(encodeUtf8("key 1"), encodeUtf8("after the checkpoint"));
    await transaction.delete(encodeUtf8("key 2"));
    await transaction.commit();
    writeFileSync(join(folder, "manifest.json"), JSON.stringify(await readTrees(store)));
    crash();
  },

  /** The only member of a group, with the commands a to c in a snapshot, and d and e after it. */
  async replica(folder) {
    const { node } = await openLeader(join(folder, "data"), new CommandList());
    for (const command of ["a", "b", "c"]) await node.submit(encodeUtf8(command));
    await node.makeSnapshot();
    for (const command of ["d", "e"]) await node.submit(encodeUtf8(command));
    crash();
  },
};

/** A state machine that lists its commands, and shows which of them came from a snapshot. */
export class CommandList implements StateMachine {
  restored: readonly string[] = [];
  applied: string[] = [];

  apply(batch: EntryBatch): void {
    if (batch.kind !== "command") return;
    for (let index = batch.firstIndex; index <= lastIndexOf(batch); index++)
      this.applied.push(decodeUtf8(payloadAt(batch, index)));
  }

  snapshot(): Uint8Array[] {
    return [encodeUtf8(JSON.stringify([...this.restored, ...this.applied]))];
  }

  async restore(snapshot: AsyncIterable<Uint8Array>): Promise<void> {
    this.restored = JSON.parse(decodeUtf8(await gatherSnapshot(snapshot))) as string[];
    this.applied = [];
  }
}

if (import.meta.main) await LAYER_DATA_MAKERS[process.argv[2]!]!(process.argv[3]!);

/** Opens the only member of a group, and waits until it leads and has applied its log. */
export async function openLeader(path: string, machine: StateMachine): Promise<Replica> {
  const network = new InProcessHub();
  const replica = await openReplica(path, {
    self: 1,
    members: [1],
    network,
    machine,
    keptEntries: 0,
  });
  while (replica.node.role !== "leader" && !replica.node.isStopped) await wait(20);
  await replica.node.readIndex();
  return replica;
}

/** Returns all records of a log, as plain JSON. */
export async function readRecords(wal: Wal): Promise<unknown[]> {
  const records: unknown[] = [];
  for await (const batch of wal.scan()) {
    for (const { kind, lsn, payload } of batch)
      records.push({ kind, lsn, payload: toPlain(decodeUtf8(payload)) });
  }
  return records;
}

/** Returns the entries of the tree `second` and then those of the main tree, as plain JSON. */
export async function readTrees(store: Store): Promise<unknown[]> {
  const entries: unknown[] = [];
  for (const options of [{ tree: await store.openTree("second") }, {}]) {
    for await (const { key, value, version } of store.scan(options))
      entries.push({ key: decodeUtf8(key), value: toPlain(decodeUtf8(value)), version });
  }
  return entries;
}
