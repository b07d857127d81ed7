import { isKvsError } from "@kvs/env";
import { type Transaction } from "@kvs/protocol";
import { type ClusterClient } from "../cluster-client.ts";
import { type Workload } from "../workload.ts";

const ACCOUNTS = 4;
const BALANCE = 100;
const TOTAL: number = ACCOUNTS * BALANCE;

/** Money goes from account to account: none is lost, none is made. */
export class Bank implements Workload {
  readonly weight = 3;

  async step(client: ClusterClient): Promise<void> {
    const { random, notes, knobs } = client;
    const options = { deadlineMs: knobs.timeoutMs };
    if (random.chance(0.3)) {
      const sum = await client.database.transaction(sumOf, { ...options, readOnly: true });
      if (sum !== TOTAL && sum !== 0) notes.broke("money stays", `${sum}, not ${TOTAL}`);
      return;
    }
    const from = random.below(ACCOUNTS);
    const to = (from + 1 + random.below(ACCOUNTS - 1)) % ACCOUNTS;
    const amount = 1 + random.below(5);
    const isAtCommit = random.chance(0.5);
    // The account exists, so this condition fails the second half of the transfer.
    const isRefused = isAtCommit && random.chance(0.3);
    const transfer = client.database.transaction(async (tx) => {
      const balances = await balancesOf(tx);
      if (balances[0] === undefined) {
        for (let at = 0; at < ACCOUNTS; at++) await tx.put(`bank-${at}`, BALANCE);
        return;
      }
      await client.pause();
      const writes = isAtCommit ? tx.atCommit : tx;
      await writes.put(`bank-${from}`, balances[from]! - amount);
      await writes.put(`bank-${to}`, balances[to]! + amount, isRefused ? { ifVersion: 0 } : {});
    }, options);
    await transfer.catch((error: unknown) => {
      if (!isRefused || !isKvsError(error, "VERSION_MISMATCH")) throw error;
    });
  }

  async audit(client: Pick<ClusterClient, "database">): Promise<string[]> {
    const sum = await client.database.transaction(sumOf, { readOnly: true });
    return sum === TOTAL || sum === 0 ? [] : [`${sum} in all accounts, not ${TOTAL}`];
  }
}

async function sumOf(tx: Transaction): Promise<number> {
  let sum = 0;
  for await (const { value } of tx.scan<number>({ prefix: "bank-" })) sum += value;
  return sum;
}

function balancesOf(tx: Transaction): Promise<(number | undefined)[]> {
  return Promise.all(Array.from({ length: ACCOUNTS }, (_, at) => tx.get<number>(`bank-${at}`)));
}
