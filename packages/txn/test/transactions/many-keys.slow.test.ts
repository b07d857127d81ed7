import { type Clock, FreshMap, TurnBudget, sleep } from "@kvs/env/internal";
import { afterEach, expect, test, vi } from "vitest";
import { type Store, type Transaction, Transactions } from "../../src/index.ts";
import { bytes, codeIs, newStorage, put, text, withStore } from "../fixture.ts";

const KEYS = Array.from({ length: 6000 }, (_, at) => bytes(`k${1000 + at}`));
const LAST = KEYS.at(-1)!;
/** A transaction locks its first 4,096 keys one by one. */
const ENTRIES_MAX = 4200;

interface Scene {
  readonly store: Store;
  readonly transactions: Transactions;
  readonly clock: Clock;
  /** Entries that were made in the lock table, the conflict window and other maps of their kind. */
  readonly entryCount: () => number;
}

afterEach(() => void vi.restoreAllMocks());

/** Each slice of long work takes a millisecond, so that others come in between. */
function withScene(body: (scene: Scene) => Promise<void>): Promise<void> {
  return withStore(
    newStorage(),
    async (store, environment) => {
      const { clock } = environment;
      const preparedTree = await store.openTree("prepared");
      const options = { source: store, log: store.commitLog, preparedTree, readsNewest: true };
      const transactions = await Transactions.open(environment, options);
      vi.spyOn(TurnBudget.of(clock), "wait").mockImplementation(() => sleep(clock, 1));
      const set = vi.spyOn(FreshMap.prototype, "set");
      await body({ store, transactions, clock, entryCount: () => set.mock.calls.length });
      expect(transactions.stats()).toMatchObject({ open: 0, locks: 0, waits: 0 });
    },
    { store: { memoryBytes: 4 << 20 } },
  );
}

/** Locks the keys, and appends a letter to the value of the last of `KEYS`. */
function append({ store, transactions }: Scene, letter: string, keys = KEYS): Promise<unknown> {
  return transactions.write(
    keys.map((key) => ({ key })),
    async () => {
      const found = await store.get(LAST, { isNewest: true });
      return [put(text(LAST), (found === undefined ? "" : text(found)) + letter)];
    },
  );
}

async function writeAll(transaction: Transaction): Promise<void> {
  for (const key of KEYS) await transaction.write(key, bytes("t"));
}

test("large writes of the same keys keep their order among small ones, without a lock for each key", () =>
  withScene(async (scene) => {
    await Promise.all([
      append(scene, "a"),
      append(scene, "b", [LAST]),
      append(scene, "c", KEYS.toReversed()),
      ...["d", "e", "f"].map((letter) => append(scene, letter)),
      append(scene, "g", [LAST]),
    ]);

    expect(text((await scene.store.get(LAST))!)).toBe("abcdefg");
    expect(scene.entryCount()).toBeLessThan(100);
  }));

test.each(["write", "optimistic commit"])(
  "a large %s lets the transaction commit that holds its last key",
  (kind) =>
    withScene(async (scene) => {
      const holder = scene.transactions.begin();
      await holder.put(LAST, bytes("h"));
      await using large = scene.transactions.begin({ mode: "optimistic" });
      await writeAll(large);

      await Promise.all([kind === "write" ? append(scene, "w") : large.commit(), holder.commit()]);

      expect(text((await scene.store.get(LAST))!)).toBe(kind === "write" ? "hw" : "t");
      expect(scene.entryCount()).toBeLessThan(100);
    }),
);

test("a large write that is the victim of a deadlock tries again", () =>
  withScene(async (scene) => {
    const holder = scene.transactions.begin();
    await holder.put(LAST, bytes("h"));
    const written = append(scene, "w");

    await holder.put(KEYS[0]!, bytes("h"));
    await Promise.all([holder.commit(), written]);

    expect(text((await scene.store.get(LAST))!)).toBe("hw");
    expect(scene.transactions.stats().deadlocks).toBe(1);
  }));

test("a large optimistic commit conflicts with a write of its last key", () =>
  withScene(async (scene) => {
    const large = scene.transactions.begin({ mode: "optimistic", isolation: "snapshot" });
    await large.get(bytes("other"));
    await writeAll(large);

    await append(scene, "w", [LAST]);

    await expect(large.commit()).rejects.toEqual(codeIs("TXN_CONFLICT"));
  }));

test("a large transaction keeps writers waiting and fails readers, without an entry for each key", () =>
  withScene(async (scene) => {
    const [large, reader] = [scene.transactions.begin(), scene.transactions.begin()];
    await reader.get(LAST);
    await reader.put(bytes("other"), bytes("r"));
    await writeAll(large);

    await Promise.all([append(scene, "w", [LAST]), large.commit()]);

    expect(text((await scene.store.get(LAST))!)).toBe("tw");
    await expect(reader.commit()).rejects.toEqual(codeIs("TXN_CONFLICT"));
    expect(scene.entryCount()).toBeLessThan(ENTRIES_MAX);
  }));

test.each(["pessimistic", "optimistic"] as const)(
  "a large %s transaction keeps its keys while it is prepared",
  (mode) =>
    withScene(async (scene) => {
      const { transactions, store, clock } = scene;
      const large = transactions.begin({ mode });
      await large.get(LAST);
      await writeAll(large);
      await large.put(bytes("long"), new Uint8Array(1 << 18));
      await transactions.prepared.prepare(large, "id", "test");
      const readers = [transactions.begin(), transactions.begin()] as const;
      await readers[0].get(LAST);
      await readers[1].scan({ gte: LAST }).next();

      for (const reader of readers) {
        await reader.put(bytes("a"), bytes("r"));
        await expect(reader.commit()).rejects.toEqual(codeIs("TXN_CONFLICT"));
      }
      const written = append(scene, "w", [LAST]);
      await sleep(clock, 100);
      await Promise.all([transactions.prepared.commit("id"), written]);

      expect(text((await store.get(LAST))!)).toBe("tw");
      expect(scene.entryCount()).toBeLessThan(2 * ENTRIES_MAX); // they change their owner once
    }),
);

test("a large commit fails if a lock timeout rolls its transaction back between two slices", () =>
  withScene(async ({ transactions, store }) => {
    await using holder = transactions.begin();
    await holder.put(bytes("held"), bytes("h"));
    const large = transactions.begin({ lockTimeoutMs: 2 });
    await large.get(LAST);
    await writeAll(large);

    const calls = await Promise.allSettled([large.put(bytes("held"), bytes("t")), large.commit()]);

    expect(calls.map(({ status }) => status)).toEqual(["rejected", "rejected"]);
    expect(await store.get(LAST)).toBeUndefined();
  }));
