import { type Environment, KvsError, sleep } from "@kvs/env";
import { expect, test, vi } from "vitest";
import { type Evaluation, type Store, type CatalogDependency } from "../../src/index.ts";
import { simpleCommitLog } from "../../src/store/commit-log.ts";
import { Transactions } from "../../src/transactions/transactions.ts";
import { bytes, newStorage, put, text, withStore } from "../fixture.ts";

interface Parts {
  readonly store: Store;
  readonly transactions: Transactions;
  readonly clock: Environment["clock"];
}

/** @param isOrdered As in a process of its own; else as on a server, whose log is replicated. */
function withTransactions(
  isOrdered: boolean,
  body: (parts: Parts) => Promise<void>,
): Promise<void> {
  return withStore(
    newStorage(),
    async (store, environment) => {
      const log = isOrdered
        ? store.commitLog
        : simpleCommitLog(environment.clock, store, ({ batch }) => store.propose(batch));
      const preparedTree = await store.openTree("prepared");
      const transactions = await Transactions.open(environment, {
        source: store,
        log,
        readsNewest: true,
        preparedTree,
      });
      await body({ store, transactions, clock: environment.clock });
      expect(transactions.stats()).toMatchObject({ open: 0, locks: 0, waits: 0 });
    },
    {
      world: {
        answers: "in-turn",
        disk: {
          onCall: ({ operation }) =>
            operation === "writeDurableAt" ? { type: "delay", micros: 5000 } : undefined,
        },
      },
    },
  );
}

function newCatalog(): CatalogDependency & { isCurrent: boolean } {
  return { key: bytes("catalog"), version: 0, isCurrent: true };
}

/** Writes `name`, and takes the key `unique` for it unless another has it. */
function claim(
  { store, transactions }: Parts,
  name: string,
  before?: () => Promise<void>,
): Promise<number | undefined> {
  const key = bytes("unique");
  return transactions.write([{ key: bytes(name) }], async (): Promise<Evaluation> => {
    await before?.();
    const mutations = async () => {
      if ((await store.getEntry(key, { isNewest: true })) !== undefined) throw new Error("taken");
      return [put("unique", name)];
    };
    return {
      catalog: newCatalog(),
      mutations: [put(name, "1")],
      secondary: { keys: [key], mutations },
    };
  });
}

const BOTH = [true, false];
const RANGE = { gte: bytes("a"), lt: bytes("b") };

test.each(BOTH)(
  "of writes that find the same secondary key, one gets it; in order: %s",
  (isOrdered) =>
    withTransactions(isOrdered, async (parts) => {
      const results = await Promise.allSettled(
        ["a", "b", "c", "d"].map((name) => claim(parts, name)),
      );

      expect(results.map(({ status }) => status)).toEqual([
        "fulfilled",
        "rejected",
        "rejected",
        "rejected",
      ]);
      expect(await parts.store.get(bytes("b"))).toBeUndefined();
    }),
);

test("the earlier call gets a secondary key, though it is evaluated later", () =>
  withTransactions(true, async (parts) => {
    await Promise.allSettled([
      claim(parts, "slow", () => sleep(parts.clock, 50)),
      claim(parts, "quick"),
    ]);

    expect(text((await parts.store.get(bytes("unique")))!)).toBe("slow");
  }));

test.each(BOTH)(
  "a transaction that has read a secondary key conflicts with its write; in order: %s",
  (isOrdered) =>
    withTransactions(isOrdered, async (parts) => {
      const transaction = parts.transactions.begin();
      await transaction.get(bytes("unique"));
      await transaction.put(bytes("other"), bytes("1"));

      await claim(parts, "a");

      await expect(transaction.commit()).rejects.toMatchObject({ code: "TXN_CONFLICT" });
    }),
);

test.each(BOTH)(
  "the victim of a deadlock at a secondary key is evaluated again; in order: %s",
  (isOrdered) =>
    withTransactions(isOrdered, async (parts) => {
      const transaction = parts.transactions.begin("read-committed");
      await transaction.lock(bytes("unique"));
      let evaluations = 0;
      const written = claim(parts, "a", async () => void evaluations++);
      while (parts.transactions.stats().waits === 0) await sleep(parts.clock, 1);

      await transaction.put(bytes("a"), bytes("of the transaction"));
      await transaction.commit();
      await written;

      expect(evaluations).toBe(2);
      expect(text((await parts.store.get(bytes("a")))!)).toBe("1");
    }),
);

test("a write whose catalog changes while it waits for its turn is evaluated again, and keeps its place", () =>
  withTransactions(true, async ({ store, transactions, clock }) => {
    let catalog = newCatalog();
    const slow = transactions.write([{ key: bytes("slow") }], async () => {
      await sleep(clock, 10);
      catalog.isCurrent = false;
      catalog = { ...newCatalog(), version: 2 };
      return [put("slow", "1")];
    });
    const derived = transactions.write([{ key: bytes("a") }], () => ({
      catalog,
      mutations: [put("a", `catalog ${catalog.version}`)],
    }));
    const later = transactions.write([{ key: bytes("b") }], () => [put("b", "1")]);

    const versions = await Promise.all([slow, derived, later]);

    expect(text((await store.get(bytes("a")))!)).toBe("catalog 2");
    expect(versions).toEqual(versions.toSorted((a, b) => a! - b!));
  }));

test("a write with more secondary keys than are locked one by one has them all in the conflict window", () =>
  withTransactions(true, async ({ transactions }) => {
    const names = Array.from({ length: 6000 }, (_, at) => `secondary ${at}`);
    const transaction = transactions.begin();
    await transaction.get(bytes(names.at(-1)!));
    await transaction.put(bytes("other"), bytes("1"));

    const secondary = {
      keys: names.map(bytes),
      mutations: () => names.map((name) => put(name, "")),
    };
    await transactions.write([{ key: bytes("a") }], () => ({
      catalog: newCatalog(),
      mutations: [put("a", "1")],
      secondary,
    }));

    await expect(transaction.commit()).rejects.toMatchObject({ code: "TXN_CONFLICT" });
  }));

test.each(["read-committed", "snapshot", "serializable"] as const)(
  "a transaction whose catalog has changed neither commits nor prepares: %s",
  (isolation) =>
    withTransactions(true, async ({ store, transactions }) => {
      const catalog = newCatalog();
      const [one, other] = [transactions.begin(isolation), transactions.begin(isolation)];
      for (const transaction of [one, other]) {
        transaction.dependOn(catalog);
        await transaction.put(bytes(transaction.id), bytes("1"));
      }

      catalog.isCurrent = false;

      await expect(one.commit()).rejects.toMatchObject({ code: "TXN_CONFLICT" });
      await expect(transactions.prepared.prepare(other, "g", "")).rejects.toMatchObject({
        code: "TXN_CONFLICT",
      });
      expect(await store.get(bytes(one.id))).toBeUndefined();
    }),
);

test("a transaction cannot rely on a catalog that is newer than what it reads", () =>
  withTransactions(true, async ({ transactions }) => {
    const transaction = transactions.begin("snapshot");
    await transaction.get(bytes("a"));
    const version = await transactions.write([{ key: bytes("catalog") }], () => [
      put("catalog", "1"),
    ]);

    expect(() => transaction.dependOn({ ...newCatalog(), version: version! })).toThrow(
      "TXN_CONFLICT",
    );
    expect(transaction.isOpen).toBe(false);
  }));

test("the keys of a prepared transaction are found by their range, until it is decided", () =>
  withTransactions(true, async ({ transactions }) => {
    const transaction = transactions.begin();
    await transaction.put(bytes("ab"), bytes("1"));
    expect(transactions.preparedIn(RANGE)).toBeUndefined();

    await transactions.prepared.prepare(transaction, "g", "");
    expect(transactions.preparedIn(RANGE)).toContain("ab");
    expect(transactions.preparedIn({ gte: bytes("b"), lt: bytes("c") })).toBeUndefined();

    await transactions.prepared.commit("g");
    expect(transactions.preparedIn(RANGE)).toBeUndefined();
  }));

test("a range that a prepared transaction has read is found by each that overlaps it", () =>
  withTransactions(true, async ({ transactions }) => {
    const transaction = transactions.begin();
    await transaction.scan({ gte: bytes("c"), lt: bytes("f") }).next();
    await transaction.put(bytes("z"), bytes("1"));
    await transactions.prepared.prepare(transaction, "g", "");

    const found = ["ac", "ad", "de", "eg", "fg"].filter(
      ([gte, lt]) => transactions.preparedIn({ gte: bytes(gte!), lt: bytes(lt!) }) !== undefined,
    );

    expect(found).toEqual(["ad", "de", "eg"]);
    await transactions.prepared.rollback("g");
  }));

test.each(BOTH)(
  "a transaction with priority commits while writers of its range never pause; in order: %s",
  (isOrdered) =>
    withTransactions(isOrdered, async ({ transactions, clock }) => {
      const state = { isDone: false, count: 0 };
      const writeOn = async (nameOf: () => string): Promise<void> => {
        while (!state.isDone) {
          const name = nameOf();
          await transactions.write([{ key: bytes(name) }], () => [put(name, "1")]);
        }
      };
      const writers = [() => "a hot", () => "a hot", () => "a hot", () => `a ${state.count++}`].map(
        writeOn,
      );
      await sleep(clock, 20);
      const transaction = transactions.begin();

      await transactions.prioritize(transaction, RANGE);
      for await (const { key } of transaction.scan(RANGE)) {
        await sleep(clock, 10);
        await transaction.put(key, bytes("2"));
      }

      await expect(transaction.commit()).resolves.toBeDefined();
      state.isDone = true;
      await Promise.all(writers);
    }),
);

test("a transaction with priority gets a key that it waits for, though others asked before it", () =>
  withTransactions(true, async ({ store, transactions }) => {
    const [holder, prioritized] = [transactions.begin(), transactions.begin()];
    await holder.lock(bytes("a"));
    const single = transactions.write([{ key: bytes("a") }], () => [put("a", "single")]);
    await transactions.prioritize(prioritized, RANGE);

    const written = prioritized.put(bytes("a"), bytes("prioritized"));
    await holder.rollback();
    await written;
    await prioritized.commit();
    await single;

    expect(text((await store.get(bytes("a")))!)).toBe("single");
  }));

test("a write that waited for another lets a transaction with priority go first", () =>
  withTransactions(true, async ({ store, transactions }) => {
    const [key, prioritized] = [bytes("a"), transactions.begin()];
    const first = transactions.write([{ key }], () => [put("a", "first")]);
    const commit = async () => {
      const transaction = transactions.begin({ mode: "optimistic" });
      await transaction.put(key, bytes("waited"));
      return transaction.commit();
    };
    const waiting = commit();
    while (transactions.stats().waits === 0) await Promise.resolve();

    await transactions.prioritize(prioritized, RANGE);
    await prioritized.put(key, bytes("prioritized"));
    await Promise.all([prioritized.commit(), first, waiting]);

    expect(text((await store.get(key))!)).toBe("waited");
  }));

function writeKey(transactions: Transactions, key: string): Promise<unknown> {
  return transactions.write([{ key: bytes(key) }], () => [put(key, "1")]);
}

test.each(BOTH)(
  "a watch notices writes in its range, also those under way, and no others; in order: %s",
  (isOrdered) =>
    withTransactions(isOrdered, async ({ transactions }) => {
      await writeKey(transactions, "a1");

      const watch = transactions.watch();
      const reported = (): unknown[] => {
        const keys: Uint8Array[] = [];
        for (let some = watch.next(RANGE); some !== undefined; some = watch.next(RANGE))
          keys.push(...some);
        return keys.map((key) => text(key));
      };
      const others = () => Array.from({ length: 70 }, (_, at) => writeKey(transactions, `b${at}`));

      await Promise.all(others());
      const before = reported();
      const written = writeKey(transactions, "a2");
      const underWay = reported();
      await Promise.all([written, writeKey(transactions, "a3"), ...others()]);

      expect([before, underWay, reported()]).toEqual([[], ["a2"], ["a3"]]);
    }),
);

test("a watch is lost once the window has forgotten writes", () =>
  withStore(newStorage(), async (store, environment) => {
    const options = { source: store, log: store.commitLog, windowKeysMax: 4 };
    const transactions = await Transactions.open(environment, options);

    const watch = transactions.watch();
    for (const key of ["a1", "b1", "b2", "b3", "b4", "b5"]) await writeKey(transactions, key);

    expect(watch.isLost).toBe(true);
  }));

test("a watch is lost while a write may still take effect", () =>
  withTransactions(true, async ({ store, transactions }) => {
    const lost = new KvsError("TXN_POISONED", "nobody knows", { outcome: "unknown" });
    vi.spyOn(store.commitLog, "append").mockImplementationOnce(({ listener }) =>
      listener.onFailed(lost),
    );
    await expect(writeKey(transactions, "a1")).rejects.toBe(lost);

    expect(transactions.watch().isLost).toBe(true);
  }));
