import { type Clock, sleep } from "@kvs/env";
import { expect, test } from "vitest";
import { type Transaction, Transactions } from "../../src/index.ts";
import { bytes, codeIs, newStorage, put, withStore } from "../fixture.ts";

const [A, B] = [bytes("a"), bytes("b")];

function withTransactions(
  body: (transactions: Transactions, clock: Clock) => Promise<void>,
): Promise<void> {
  return withStore(newStorage(), async (store, environment) => {
    const options = { source: store, log: store.commitLog, readsNewest: true };
    await body(await Transactions.open(environment, options), environment.clock);
  });
}

function beginSingle(transactions: Transactions): Transaction {
  const transaction = transactions.begin({ lockTimeoutMs: 30_000 });
  transaction.isAutocommit = true;
  return transaction;
}

test.each([
  ["goes on waiting", true],
  ["times out", false],
])(
  "behind a request that waits, a write %s if the last holder is a request: %s",
  (_, isAutocommit) =>
    withTransactions(async (transactions, clock) => {
      const [last, middle] = [transactions.begin(), beginSingle(transactions)];
      last.isAutocommit = isAutocommit;
      await last.put(A, A);
      await middle.put(B, B);
      const committed = middle.put(A, B).then(() => middle.commit());

      const written = transactions
        .write([{ key: B }], () => [put("b", "c")])
        .catch((error) => error);
      await sleep(clock, 12_000);
      await Promise.all([last.commit(), committed]);

      expect(await written).toEqual(isAutocommit ? expect.any(Number) : codeIs("TXN_LOCK_TIMEOUT"));
    }),
);

test("a write outlasts any number of deadlocks with older transactions", () =>
  withTransactions(async (transactions, clock) => {
    const keys = Array.from({ length: 16 }, (_, at) => bytes(`k${at}`));
    const holders = keys.map(() => transactions.begin());
    await Promise.all(holders.map((holder, at) => holder.put(keys[at]!, A)));
    const written = transactions.write(
      [A, ...keys].map((key) => ({ key })),
      () => [put("a", "b")],
    );

    for (const holder of holders) {
      await holder.put(A, A);
      await holder.commit();
      await sleep(clock, 1);
    }

    expect(await written).toEqual(expect.any(Number));
    expect(transactions.stats().deadlocks).toBeGreaterThanOrEqual(holders.length);
  }));
