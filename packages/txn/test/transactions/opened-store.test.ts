import { decodeUserKey, encodeKeyPrefix, encodeUserKey } from "@kvs/codec/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { type OpenedStore, openWithTransactions } from "../../src/transactions/opened-store.ts";
import { type Transaction } from "../../src/transactions/transaction.ts";
import { newStorage } from "../fixture.ts";

const KEY = Uint8Array.of(1);

function withStore(body: (store: OpenedStore) => Promise<void>): Promise<void> {
  return new InstantWorld(newStorage()).run(async (environment) => {
    await using store = await openWithTransactions(environment, "store", {});
    await body(store);
  });
}

async function keysOf(entries: AsyncIterable<{ key: Uint8Array }>): Promise<Uint8Array[]> {
  const keys = [];
  for await (const { key } of entries) keys.push(key);
  return keys;
}

test("put and delete write one key, in the tree that they name", () =>
  withStore(async (store) => {
    const tree = await store.openTree("index");

    await store.put(KEY, Uint8Array.of(2));
    await store.put(KEY, Uint8Array.of(3), { tree });
    await store.delete(KEY);

    expect([await store.get(KEY), await store.get(KEY, { tree })]).toEqual([
      undefined,
      Uint8Array.of(3),
    ]);
  }));

test("a prefix selects the keys that begin with it, within the other bounds", () =>
  withStore(async (store) => {
    const all = ["00", "01", "0100", "01ff", "01ff00", "02", "ff", "ffff"];
    const bytes = (hex: string): Buffer => Buffer.from(hex, "hex");
    const hexOf = (keys: Uint8Array[]) => keys.map((key) => Buffer.from(key).toString("hex"));
    await store.batch(all.map((key) => ({ type: "put", key: bytes(key), value: KEY })));
    await using transaction = store.transactions.begin();
    const bounds = {
      gt: (key: string, bound: string) => key > bound,
      gte: (key: string, bound: string) => key >= bound,
      lt: (key: string, bound: string) => key < bound,
      lte: (key: string, bound: string) => key <= bound,
    };

    for (const prefix of ["", "01", "01ff", "ff"]) {
      for (const [name, isWithin] of Object.entries(bounds)) {
        for (const bound of ["00", "01ff", "ffff"]) {
          const range = { prefix: bytes(prefix), [name]: bytes(bound) };
          const expected = all.filter((key) => key.startsWith(prefix) && isWithin(key, bound));
          expect(hexOf(await keysOf(store.scan(range)))).toEqual(expected);
          const reversed = await keysOf(transaction.scan({ ...range, reverse: true }));
          expect(hexOf(reversed)).toEqual(expected.toReversed());
        }
      }
    }
    for (const source of [store, transaction])
      expect((await source.scanBatches({ prefix: bytes("ff") }).next()).value?.count).toBe(2);
  }));

test("encoded keys are scanned in their order, and by the first parts of a tuple", () =>
  withStore(async (store) => {
    const keys = [
      ["user", 10],
      ["users", 1],
      ["user", -1],
      ["user", 9],
    ];
    for (const key of keys.map(encodeUserKey)) await store.put(key, KEY);

    const found = await keysOf(store.scan({ prefix: encodeKeyPrefix(["user"]) }));

    expect(found.map(decodeUserKey)).toEqual([-1, 9, 10].map((id) => ["user", id]));
  }));

test("transaction runs its body again after a conflict, so that no increment is lost", () =>
  withStore(async (store) => {
    const increment = async (transaction: Transaction): Promise<number> => {
      const count = ((await transaction.get(KEY))?.[0] ?? 0) + 1;
      await transaction.put(KEY, Uint8Array.of(count));
      return count;
    };

    const counts = await Promise.all(Array.from({ length: 8 }, () => store.transaction(increment)));

    expect(counts.toSorted((a, b) => a - b)).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
  }));

test("transaction gives up after its attempts, and rolls back a body that throws", () =>
  withStore(async (store) => {
    const other = Uint8Array.of(2);
    let runCount = 0;
    const conflicting = async (transaction: Transaction): Promise<void> => {
      await transaction.get(KEY);
      await store.put(KEY, Uint8Array.of(++runCount));
      await transaction.put(other, KEY);
    };
    const throwing = async (transaction: Transaction): Promise<void> => {
      await transaction.put(other, Uint8Array.of(++runCount));
      throw new Error("broken");
    };

    await expect(store.transaction(conflicting, { attempts: 2 })).rejects.toThrow("TXN_CONFLICT");
    await expect(store.transaction(throwing)).rejects.toThrow("broken");

    expect([runCount, await store.get(other), store.transactions.isLocked(other)]).toEqual([
      3,
      undefined,
      false,
    ]);
  }));
