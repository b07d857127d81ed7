import { type Environment, createRandom } from "@kvs/env";
import { expect, test } from "vitest";

import {
  type Mutation,
  type Store,
  type Transaction,
  type TransactionScan,
} from "../../src/index.ts";
import { bytes, codeIs, del, newStorage, put, text, withStore } from "../fixture.ts";
import { makeTransactions } from "./random-history.ts";

type Rows = readonly (readonly [key: string, value: string, version: number])[];

async function rowsOf(tx: Transaction, range: TransactionScan): Promise<Rows> {
  const rows: [string, string, number][] = [];
  for await (const { key, value, version } of tx.scan(range)) {
    rows.push([text(key), text(value), version]);
  }
  return rows;
}

async function batchedRowsOf(tx: Transaction, range: TransactionScan): Promise<Rows> {
  const rows: [string, string, number][] = [];
  for await (const batch of tx.scanBatches(range)) {
    expect(batch.count).toBeGreaterThan(0);
    for (let index = 0; index < batch.count; index++) {
      rows.push([text(batch.key(index)), text(batch.value(index)), batch.version(index)]);
    }
  }
  return rows;
}

test("rows one by one and in batches are those of the range, its own writes among them", () => {
  const body = async (store: Store, environment: Environment): Promise<void> => {
    const random = createRandom(7);
    const transactions = makeTransactions(environment, store);
    const key = (): string => `key ${String(random.below(900)).padStart(4, "0")}`;
    const value = (): string => "v".repeat(random.chance(0.02) ? 5000 : random.below(9));
    const model = new Map<string, readonly [value: string, version: number]>();
    const rows = Array.from({ length: 1500 }, () => [key(), value()] as const);
    const { version } = await store.batch(rows.map((row) => put(...row)));
    for (const [name, found] of rows) model.set(name, [found, version]);

    for (const ownWrites of [0, 1, 30, 600]) {
      const tx = transactions.begin({ isolation: ownWrites === 30 ? "snapshot" : "serializable" });
      const expected = new Map(model);
      for (let count = 0; count < ownWrites; count++) {
        const own: Mutation = random.chance(0.4) ? del(key()) : put(key(), value());
        if (own.type === "put") await tx.put(own.key, own.value);
        else await tx.delete(own.key);
        if (own.type === "put") expected.set(text(own.key), [text(own.value), 0]);
        else expected.delete(text(own.key));
      }
      const sorted = [...expected].toSorted(([a], [b]) => (a < b ? -1 : 1));
      for (let round = 0; round < 6; round++) {
        const [gte, lt] = [key(), key()].toSorted() as [string, string];
        const reverse = random.chance(0.5);
        const limit = random.chance(0.5) ? random.below(800) : Number.POSITIVE_INFINITY;
        const within = sorted.filter(([name]) => name >= gte && name < lt);
        const inOrder = reverse ? within.toReversed() : within;
        const answer = inOrder.slice(0, limit).map(([name, found]) => [name, ...found]);
        const range = { gte: bytes(gte), lt: bytes(lt), reverse, limit };
        expect(await rowsOf(tx, range)).toEqual(answer);
        expect(await batchedRowsOf(tx, range)).toEqual(answer);
      }
      await tx.rollback();
    }
    transactions.close();
  };
  return withStore(newStorage(), body, { store: { memoryBytes: 1 << 20 } });
});

test("a write that is taken back during a scan no longer hides the row below it", () =>
  withStore(newStorage(), async (store, environment) => {
    const transactions = makeTransactions(environment, store);
    await store.batch([put("a", "1"), put("b", "2")]);
    const tx = transactions.begin();
    const savepoint = tx.savepoint();
    await tx.put(bytes("b"), bytes("own"));

    const found: string[] = [];
    for await (const { key, value } of tx.scan()) {
      found.push(`${text(key)}=${text(value)}`);
      if (found.length === 1) tx.rollbackTo(savepoint);
    }

    expect(found).toEqual(["a=1", "b=2"]);
    await tx.rollback();
    transactions.close();
  }));

test("what a scan has handed out is what the transaction depends on", () =>
  withStore(newStorage(), async (store, environment) => {
    const transactions = makeTransactions(environment, store);
    await store.batch([put("a", "1"), put("b", "2"), put("c", "3")]);
    /** Reads the first row, then commits a write after another has written `changed`. */
    const commitAfter = async (
      changed: string,
      first: (tx: Transaction) => AsyncGenerator,
    ): Promise<unknown> => {
      const tx = transactions.begin();
      for await (const _ of first(tx)) break;
      const other = transactions.begin();
      await other.put(bytes(changed), bytes("changed"));
      await other.commit();
      await tx.put(bytes("z"), bytes("own"));
      return tx.commit().then(
        () => "committed",
        (error: unknown) => error,
      );
    };

    expect(await commitAfter("a", (tx) => tx.scan())).toEqual(codeIs("TXN_CONFLICT"));
    expect(await commitAfter("b", (tx) => tx.scan())).toBe("committed");
    expect(await commitAfter("b", (tx) => tx.scanBatches())).toEqual(codeIs("TXN_CONFLICT"));
    expect(await commitAfter("b", (tx) => tx.scanBatches({ limit: 1 }))).toBe("committed");
    transactions.close();
  }));

test("a scan whose first step follows the end of its transaction leaves no snapshot open", () =>
  withStore(newStorage(), async (store, environment) => {
    const tx = makeTransactions(environment, store).begin();
    const scan = tx.scan();

    await tx.rollback();

    await expect(scan.next()).rejects.toEqual(codeIs("TXN_ENDED"));
    expect(store.stats().openSnapshots).toBe(0);
  }));
