import { isKvsError } from "@kvs/env";
import { type Mutation } from "@kvs/txn";
import { type Client } from "../client.ts";
import { type FoundRows } from "../store-witness.ts";
import { readTag, tagText, toBytes, toText } from "../tagged-value.ts";
import { type Workload } from "../workload.ts";

const COUNTERS = 2;

/** Counters that transactions and autocommit writes add to: each that was answered counts once. */
export class Counters implements Workload {
  readonly weight: number;
  /** By key: what was answered, and what may have happened besides. */
  readonly #added = new Map<string, { certain: number; unknown: number }>();

  constructor(weight: number) {
    this.weight = weight;
  }

  async step(client: Client): Promise<void> {
    if (client.knobs.followingShare > 0 && client.random.chance(0.2)) return lookOnly(client);
    const key = `k/${client.random.below(COUNTERS)}`;
    const added = this.#added.get(key) ?? { certain: 0, unknown: 0 };
    this.#added.set(key, added);
    added.unknown++;
    let isCertain: boolean | undefined;
    if (client.random.chance(0.5)) isCertain = await this.#addByWrite(client, key);
    else {
      isCertain = await client.attempt(async (tx) => {
        const now = await tx.getForUpdate(key);
        await client.pause();
        await tx.put(key, String(Number(now?.meaning ?? 0) + 1));
      });
    }
    added.unknown--;
    if (isCertain) added.certain++;
  }

  check(found: FoundRows): string[] {
    return [...this.#added].flatMap(([key, { certain, unknown }]) => {
      const row = found.get(key);
      const count = row === undefined ? 0 : Number(readTag(row.text).meaning);
      if (count >= certain && count <= certain + unknown) return [];
      return [`counter: ${key} is ${count}, of ${certain} answered and ${unknown} unknown`];
    });
  }

  /** A write that belongs to no transaction. */
  async #addByWrite(client: Client, key: string): Promise<boolean> {
    const { live, notes, knobs } = client;
    const { readsNewest: isNewest } = knobs;
    const { witness, store } = live;
    const record = witness.begin("serializable", notes.next());
    const number = notes.next();
    notes.operations += 2;
    witness.keys.add(key);
    record.phase = "committing";
    record.commitAskedAt = witness.now();
    try {
      const version = await live.transactions.write([{ key: toBytes(key) }], async () => {
        await client.pause();
        const found = await store.getEntry(toBytes(key), { isNewest });
        const text = found === undefined ? undefined : toText(found.value);
        const before = text === undefined ? undefined : readTag(text);
        record.reads.push({ key, text, timestamp: undefined, isLocked: true });
        record.add(["r", key, before?.number ?? null]);
        record.add(["w", key, number]);
        const next = tagText(number, String(Number(before?.meaning ?? 0) + 1));
        record.writes.set(key, next);
        return [{ type: "put", key: toBytes(key), value: toBytes(next) } satisfies Mutation];
      });
      witness.committed(record, version!);
      return true;
    } catch (error) {
      if (!isKvsError(error) || error.outcome !== "none") {
        witness.leaveUnknown(record);
        throw error;
      }
      witness.failed(record);
      if (!error.retryable) throw error;
      notes.count("autocommit writes refused");
      return false;
    }
  }
}

/** Locks and reads a counter, and commits without a write. What it has read must be durable then. */
async function lookOnly(client: Client): Promise<void> {
  await client.attempt((tx) => tx.getForUpdate(`k/${client.random.below(COUNTERS)}`));
}
