import { KvsError, sleep } from "@kvs/env";
import { expect, test } from "vitest";
import { UNORDERED } from "../../src/commit/autocommit-write.ts";
import {
  type CommitDependency,
  MAIN_TREE,
  type Mutation,
  type Transaction,
  type TransactionScan,
  type WriteCall,
} from "../../src/index.ts";
import { simpleCommitLog } from "../../src/store/commit-log.ts";
import { Transactions } from "../../src/transactions/transactions.ts";
import { bytes, codeIs, del, newStorage, put, text, withStore } from "../fixture.ts";

const REFUSAL = new KvsError("OVERLOADED", "no room", { outcome: "none", retryable: true });
const CONFLICT = codeIs("TXN_CONFLICT");
const HOT = bytes("hot");

interface Held {
  readonly dependency: CommitDependency;
  /** Applies the batch to the store, and tells its writer. */
  readonly publish: () => void;
  readonly refuse: () => void;
}

interface World {
  readonly transactions: Transactions;
  /** Batches in the order of their proposals. None is decided before the test says so. */
  readonly held: readonly Held[];
  /** Proposes an autocommit write. */
  readonly propose: (mutations: readonly Mutation[], call?: WriteCall) => void;
  /** Applies a batch that the transactions know nothing of, as a new leader's. */
  readonly applyForeign: () => Promise<unknown>;
  readonly follower: (following?: "from-lock" | "from-start") => Transaction;
  readonly settle: () => Promise<void>;
}

/** A replicated store with the keys `a` to `e` and `hot`, whose values are "old". */
function withHeldBatches(body: (world: World) => Promise<void>): Promise<void> {
  const options = { store: { isReplicated: true } };
  return withStore(
    newStorage(),
    async (store, environment) => {
      let lastTs = store.publishedTs;
      const apply = async (batch: Uint8Array, version: number): Promise<{ version: number }> => {
        await store.replicated.apply(batch, version);
        return { version };
      };
      const held: Held[] = [];
      const log = simpleCommitLog(environment.clock, store, ({ batch, dependency, listener }) => {
        const version = ++lastTs;
        const { promise, resolve, reject } = Promise.withResolvers<{ version: number }>();
        const publish = (): void => resolve(apply(batch, version));
        held.push({ dependency: dependency!, publish, refuse: () => reject(REFUSAL) });
        listener.onProposed(version);
        return promise;
      });
      const config = { source: store, log, readsNewest: true, preparedTree: MAIN_TREE };
      const transactions = new Transactions(environment, config);
      const world: World = {
        transactions,
        held,
        propose: (mutations, call) =>
          void transactions.write(mutations, () => mutations, undefined, call).catch(() => {}),
        applyForeign: () => apply(new Uint8Array([0]), ++lastTs),
        follower: (following = "from-lock") => {
          const transaction = transactions.begin();
          transaction.startFollowing(following);
          return transaction;
        },
        settle: () => sleep(environment.clock, 1),
      };
      world.propose(["a", "b", "c", "d", "e", "hot"].map((key) => put(key, "old")));
      held.pop()!.publish();
      while (transactions.stats().locks > 0) await world.settle();
      await body(world);
      await world.settle();
      expect(transactions.stats()).toMatchObject({ open: 0, locks: 0, waits: 0 });
    },
    options,
  );
}

async function textOf(reading: Promise<{ value: Uint8Array } | undefined>): Promise<string> {
  return text((await reading)!.value);
}

async function rowsOf(transaction: Transaction, range: TransactionScan): Promise<string[]> {
  const rows: string[] = [];
  for await (const { key, value } of transaction.scan(range))
    rows.push(`${text(key)}=${text(value)}`);
  return rows;
}

function refusalsOf({ dependency }: Held): unknown[] {
  return dependency.after!.flatMap(({ refusal }) => refusal ?? []);
}

test("a follower sees all earlier undecided commits, and none that is proposed after its snapshot", () =>
  withHeldBatches(async ({ held, propose, follower }) => {
    propose([put("a", "first")]);
    propose([put("hot", "second"), put("b", "second")]);
    const tx = follower();

    const hot = await textOf(tx.getForUpdate(HOT));
    propose([put("a", "third")]);
    await follower("from-start").commit(); // without a read, it need not wait
    const later = follower("from-start");

    expect(await textOf(later.getEntry(bytes("a")))).toBe("third");
    expect([hot, await textOf(tx.getEntry(bytes("a")))]).toEqual(["second", "first"]);
    for (const { publish } of held) publish();
    await Promise.all([tx.commit(), later.commit()]);
  }));

test("a follower that has taken no lock from an undecided commit reads only durable rows", () =>
  withHeldBatches(async ({ held, propose, follower }) => {
    propose([put("a", "lost")]);
    const tx = follower();

    const read = await textOf(tx.getEntry(bytes("a")));
    held[0]!.refuse();

    expect(read).toBe("old");
    await tx.commit();
  }));

test.each<[string, TransactionScan, string[]]>([
  ["forwards", {}, ["a=new", "b=old", "bb=new", "d=old", "e=old"]],
  ["in reverse", { reverse: true, limit: 3 }, ["e=old", "d=old", "bb=new"]],
  ["up to a limit", { limit: 3 }, ["a=new", "b=old", "bb=new"]],
])("a follower's scan %s has the undecided rows, and tests no replaced row", (_, range, expected) =>
  withHeldBatches(async ({ held, propose, follower }) => {
    propose([put("a", "new"), put("bb", "new"), del("c")]);
    const tx = follower("from-start");
    const tested: string[] = [];
    const consumer: TransactionScan["consumer"] = {
      keeps: (value, from, to, keyOf) =>
        tested.push(`${text(keyOf())}=${text(value.subarray(from, to))}`) > 0,
      isFull: () => false,
    };
    const bounds = { ...range, gte: bytes("a"), lte: bytes("e") };

    expect(await rowsOf(tx, bounds)).toEqual(expected);
    expect(await rowsOf(tx, { ...bounds, consumer })).toEqual(expected);
    expect(tested.slice(0, expected.length)).toEqual(expected);
    expect(tested.filter((row) => row === "a=old" || row === "c=old")).toEqual([]);
    expect(tx.readFirst({ gte: bytes("a"), lt: bytes("b") }, 1)).toBeUndefined();
    held[0]!.publish();
    await tx.commit();
  }),
);

test("a transaction that does not follow waits for the lock until its holder is decided", () =>
  withHeldBatches(async ({ transactions, held, propose, settle }) => {
    propose([put("hot", "lost")]);
    const tx = transactions.begin();

    const reading = textOf(tx.getForUpdate(HOT));
    await settle();
    held[0]!.refuse();

    expect(await reading).toBe("old");
    await tx.commit();
  }));

test("a follower does not read past a commit that cannot be followed", () =>
  withHeldBatches(async ({ transactions, held, propose, follower, settle }) => {
    propose([put("a", "catalog")], UNORDERED);
    propose([put("hot", "new")]);
    const tx = follower();

    const reading = textOf(tx.getForUpdate(HOT));
    await settle();

    expect(transactions.stats().waits).toBe(1);
    for (const { publish } of held) publish();
    expect([await reading, await textOf(tx.getEntry(bytes("a")))]).toEqual(["new", "catalog"]);
    await tx.commit();
  }));

test("an open follower conflicts at its next call once any commit in its snapshot has failed", () =>
  withHeldBatches(async ({ held, propose, follower, settle }) => {
    propose([put("a", "lost")]);
    propose([put("hot", "new")]);
    const tx = follower();
    await tx.getForUpdate(HOT);

    held[0]!.refuse();
    await settle();

    await expect(tx.get(bytes("a"))).rejects.toEqual(CONFLICT);
    const next = follower("from-start");
    expect(await textOf(next.getEntry(bytes("a")))).toBe("old");
    await next.commit();
    held[1]!.publish();
  }));

test("a commit fails validation if its snapshot is lost while it waits for a lock", () =>
  withHeldBatches(async ({ transactions, held, propose, settle }) => {
    propose([put("a", "lost")]);
    const holder = transactions.begin();
    await holder.lock(HOT);
    const tx = transactions.begin({ mode: "optimistic" });
    tx.startFollowing("from-start");
    await tx.put(HOT, (await tx.get(bytes("a")))!);
    const committed = tx.commit().catch((error: unknown) => error);

    held[0]!.refuse();
    await settle();
    await holder.rollback();
    await settle();

    expect(held).toHaveLength(1);
    expect(await committed).toEqual(CONFLICT);
  }));

test("a follower's commit names a refused commit of its snapshot, whose lock it never took", () =>
  withHeldBatches(async ({ held, propose, follower, settle }) => {
    propose([put("a", "lost")]);
    propose([put("hot", "new")]);
    const tx = follower();
    await tx.getForUpdate(HOT);
    await tx.put(HOT, (await tx.get(bytes("a")))!);
    const committed = tx.commit().catch((error: unknown) => error);
    await settle();

    held[0]!.dependency.refusal = REFUSAL;
    const beforeListener = refusalsOf(held[2]!);
    held[0]!.refuse();
    await settle();

    expect([beforeListener, refusalsOf(held[2]!)]).toEqual([[REFUSAL], [CONFLICT]]);
    held[2]!.refuse();
    held[1]!.publish();
    expect(await committed).toBe(REFUSAL);
  }));

test("a commit without writes waits for its snapshot, even if the store's timestamp has passed it", () =>
  withHeldBatches(async ({ held, propose, applyForeign, follower, settle }) => {
    propose([put("hot", "lost")]);
    const tx = follower();
    await tx.getForUpdate(HOT);
    await applyForeign();

    const committed = tx.commit().catch((error: unknown) => error);
    await settle();
    held[0]!.refuse();

    expect(await committed).toEqual(CONFLICT);
  }));

test("nobody misses an undecided commit when the transaction behind it is refused", () =>
  withHeldBatches(async ({ transactions, held, propose, follower, settle }) => {
    propose([put("hot", "first")]);
    const [second, third] = [follower(), follower()];
    await second.put(HOT, bytes("second"));
    void second.commit().catch(() => {});
    await third.lock(HOT);
    held[1]!.refuse();
    await settle();
    await third.rollback();

    const plain = transactions.begin();
    const reading = textOf(plain.getForUpdate(HOT));
    await settle();
    held[0]!.publish();

    expect(await reading).toBe("first");
    await plain.commit();
  }));

test("a write that was shown to its followers and then refused is in no later snapshot", () =>
  withHeldBatches(async ({ held, propose, follower, settle }) => {
    propose([put("hot", "first")]);
    propose([put("hot", "refused"), put("a", "refused")]);
    propose([put("hot", "refused too")]);
    await settle();
    for (const { refuse } of held.slice(1)) refuse();
    propose([put("b", "new")]);
    await settle();

    const tx = follower("from-start");

    expect(await rowsOf(tx, { limit: 2 })).toEqual(["a=old", "b=new"]);
    for (const at of [0, 3]) held[at]!.publish();
    await tx.commit();
  }));

test("a reader by predicate waits until the follower's snapshot is durable", () =>
  withHeldBatches(async ({ held, propose, follower }) => {
    propose([put("a", "lost")]);
    const tx = follower("from-start");
    const range = { gte: bytes("a"), lt: bytes("b") };

    const reading = tx
      .readByPredicate({ range, sizeBytes: 0, matches: () => true })
      .read(range.gte);
    held[0]!.refuse();

    await expect(reading).rejects.toEqual(CONFLICT);
    await tx.rollback();
  }));

test("a follower is not prepared before the commits that it has read are durable", () =>
  withHeldBatches(async ({ transactions, held, propose, follower, settle }) => {
    propose([put("hot", "lost")]);
    const tx = follower();
    await tx.put(bytes("a"), (await tx.getForUpdate(HOT))!.value);

    const prepared = transactions.prepared.prepare(tx, "id", "").catch((error: unknown) => error);
    await settle();

    expect(held).toHaveLength(1);
    held[0]!.refuse();
    expect(await prepared).toEqual(CONFLICT);
  }));

test("a drafted write depends on the undecided commits that its second draft has read", () =>
  withHeldBatches(async ({ transactions, held, propose, settle }) => {
    propose([put("flag", "")]);
    propose([put("hot", "new")]);
    const drafted = transactions.draft(async (draft) => {
      const hot = await textOf(draft.getForUpdate(HOT));
      if (hot === "new") await draft.ensure(bytes("flag"), bytes("")); // found, and so not locked
      await draft.put(HOT, bytes(`${hot}er`));
    });

    const written = transactions.write([{ key: HOT }], drafted.evaluate).catch(() => {});
    await settle();
    held[0]!.dependency.refusal = REFUSAL;

    expect(refusalsOf(held[2]!)).toEqual([REFUSAL]);
    for (const { refuse } of held) refuse();
    await written;
    drafted.end(false);
  }));

test("a drafted write waits for an earlier write of its key that is not in the chain, and then commits", () =>
  withHeldBatches(async ({ transactions, held, propose, settle }) => {
    propose([put("a", "catalog")], UNORDERED);
    propose([put("hot", "new")]);
    const seen: string[] = [];
    const drafted = transactions.draft(async (draft) => {
      seen.push(await textOf(draft.getForUpdate(HOT)));
      await draft.put(HOT, bytes("newer"));
    });

    const written = transactions.write([{ key: HOT }], drafted.evaluate);
    await settle();
    expect(seen).toEqual(["old"]);
    for (const { publish } of held) publish();
    while (held.length < 3) await settle();
    held[2]!.publish();
    await written;
    drafted.end(true);

    expect(seen).toEqual(["old", "new"]);
  }));
