import { isKvsError } from "@kvs/env";
import { type ClusterClient, hadNoEffect } from "../cluster-client.ts";
import { type Workload } from "../workload.ts";

/** Of a transaction that was to be prepared, and decided by somebody else. */
interface Prepared {
  readonly id: string;
  /** Whether `prepare` was answered with success; `undefined`: nobody knows. */
  isPrepared: boolean | undefined;
  /** Whether it is to be committed. */
  readonly isCommit: boolean;
  isDecided: boolean;
}

/** Transactions that are prepared, outlive whoever leads, and are decided later: all of them, or nothing. */
export class PreparedOnes implements Workload {
  readonly weight = 2;
  readonly #all: Prepared[] = [];
  readonly #prefix: string;

  /** @param prefix Of the ids, which no two databases of a cluster share. */
  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  async step(client: ClusterClient): Promise<void> {
    const { database, random } = client;
    const id = `${this.#prefix}-${this.#all.length}`;
    const one: Prepared = {
      id,
      isPrepared: undefined,
      isCommit: random.chance(0.7),
      isDecided: false,
    };
    this.#all.push(one);
    const tx = await database.begin().catch((error: unknown) => {
      one.isPrepared = false;
      throw error;
    });
    try {
      for (const key of keysOf(one))
        await (client.random.chance(0.5) ? tx.atCommit : tx).put(key, 1);
    } catch (error) {
      one.isPrepared = false;
      await tx.rollback();
      throw error;
    }
    try {
      await tx.prepare(id, { coordinator: "simulation" });
      one.isPrepared = true;
    } catch (error) {
      if (hadNoEffect(error)) one.isPrepared = false;
      throw error;
    }
    await client.pause();
    await decide(client, one);
  }

  async audit(client: ClusterClient): Promise<string[]> {
    const problems: string[] = [];
    for (const one of this.#all) {
      if (!one.isDecided && one.isPrepared !== false) await decide(client, one);
      const found = await Promise.all(keysOf(one).map((key) => client.database.kv.get(key)));
      const count = found.filter((value) => value !== undefined).length;
      const expected = one.isCommit && one.isPrepared === true ? found.length : 0;
      const isOpen = one.isCommit && one.isPrepared === undefined && count === found.length;
      if (count !== expected && !isOpen) problems.push(`${one.id} has ${count} of its keys`);
    }
    const inDoubt = await client.database.inDoubt();
    if (inDoubt.length > 0) problems.push(`${inDoubt.length} decided ones are in doubt`);
    return problems;
  }
}

function keysOf({ id }: Prepared): string[] {
  return [`${id}-a`, `${id}-b`];
}

/** Decides one; to repeat that is harmless. */
async function decide({ database, notes }: ClusterClient, one: Prepared): Promise<void> {
  try {
    if (one.isCommit) await database.commitPrepared(one.id);
    else await database.rollbackPrepared(one.id);
    notes.probe("prepared-decided");
  } catch (error) {
    if (one.isPrepared === true || !isKvsError(error, "TXN_UNKNOWN_PREPARED")) throw error;
    one.isPrepared = false; // it never came to that
  }
  one.isDecided = true;
}
