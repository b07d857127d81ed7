import { type Clock, sleep } from "@kvs/env";
import { expect, test, vi } from "vitest";
import { WaitSearch } from "../../src/isolation/wait-graph.ts";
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

test.for([
  ["wait for the key that it has", A, 0],
  ["wait for the key that it lacks", B, 0],
  ["come just as it has lost its locks", A, 1],
] as const)("later writes that %s do not pass the victim of a deadlock", ([, key, isLate]) =>
  withTransactions(async (transactions, clock) => {
    const order: string[] = [];
    const write = (name: string, keys: readonly Uint8Array[]): Promise<unknown> => {
      const evaluate = () => (order.push(name), [{ type: "put", key, value: A } as const]);
      return transactions.write(
        keys.map((each) => ({ key: each })),
        evaluate,
      );
    };
    const writeLater = () => [write("second", [key]), write("third", [key])];
    const holder = transactions.begin();
    await holder.put(B, B);
    const writes = [write("victim", [A, B]), ...(isLate ? [] : writeLater())];
    await sleep(clock, 1);

    const circle = holder.put(A, A);
    if (isLate) writes.push(...writeLater());
    await circle;
    await holder.commit();
    await Promise.all(writes);

    expect(transactions.stats().deadlocks).toBe(1);
    expect(order).toEqual(["victim", "second", "third"]);
  }),
);

test("the writes and transactions of an owner have only its share of the waits for locks", () =>
  withStore(newStorage(), async (store, environment) => {
    const options = { source: store, log: store.commitLog, lockWaitsMax: 8 };
    const transactions = new Transactions(environment, options);
    const write = (shareOwner: string, names: string): Promise<unknown> => {
      const keys = names.split("").map((name) => ({ key: bytes(name) }));
      const requester = { memoryQuota: { shareOwner } };
      return transactions.write(keys, () => [put(names[0]!, "1")], undefined, undefined, requester);
    };
    const holder = transactions.begin();
    for (const name of "abcdefgh") await holder.getForUpdate(bytes(name));

    const loud = write("loud", "abcd");
    const refusal = "loud has reached its limit of 4 transactions waiting for locks";
    await expect(write("loud", "efgh")).rejects.toThrow(refusal);
    const locking = transactions.begin({ shareOwner: "loud" }).getForUpdate(bytes("e"));
    await expect(locking).rejects.toThrow(refusal);
    const quiet = write("quiet", "h");
    await holder.rollback();

    await Promise.all([loud, quiet]);
    expect(transactions.stats().waits).toBe(0);
  }));

test("writes that queue for the same keys are not searched for deadlocks", () =>
  withStore(newStorage(), async (store, environment) => {
    const transactions = new Transactions(environment, { source: store, log: store.commitLog });
    const keys = [{ key: bytes("a") }, { key: bytes("b") }];
    using search = vi.spyOn(WaitSearch.prototype, "findCycle");

    await Promise.all(
      Array.from({ length: 20 }, () => transactions.write(keys, () => [put("a", "1")])),
    );

    expect(search.mock.calls.length).toBe(0);
  }));

test("long writes of the same keys need few waits, and keep their order", () =>
  withStore(newStorage(), async (store, environment) => {
    const options = { source: store, log: store.commitLog, lockWaitsMax: 100 };
    const transactions = new Transactions(environment, options);
    const keys = Array.from({ length: 4100 }, (_, at) => ({ key: bytes(`k${at}`) }));
    const callers = [0, 1, 2, 3, 4, 5, 6, 7];
    const order: number[] = [];

    await Promise.all(
      callers.map((caller) =>
        transactions.write(caller % 2 === 0 ? keys : keys.toReversed(), () => {
          order.push(caller);
          return [put("k0", "1")];
        }),
      ),
    );

    expect(order).toEqual(callers);
  }));
