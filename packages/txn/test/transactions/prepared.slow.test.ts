import { type Clock, type Environment, MemoryBudget, createRandom, sleep } from "@kvs/env";
import { type DiskCall, type SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";

import { type Store } from "../../src/index.ts";
import { simpleCommitLog } from "../../src/store/commit-log.ts";
import { Transactions } from "../../src/transactions/transactions.ts";
import { txnError } from "../../src/base/txn-error.ts";
import { bytes, codeIs, contentOf, newStorage, put, withStore } from "../fixture.ts";

interface Scene {
  readonly clock: Clock;
  readonly store: Store;
  readonly transactions: Transactions;
}

async function openTransactions(store: Store, environment: Environment): Promise<Transactions> {
  const preparedTree = await store.openTree("prepared");
  return Transactions.open(environment, { source: store, log: store.commitLog, preparedTree });
}

/** One life of a process with a store and its transactions. */
function life(
  storage: SimStorage,
  body: (scene: Scene) => Promise<void>,
  options: Parameters<typeof withStore>[2] = {},
): Promise<void> {
  return withStore(
    storage,
    async (store, environment) => {
      const transactions = await openTransactions(store, environment);
      await body({ clock: environment.clock, store, transactions });
      transactions.close();
    },
    options,
  );
}

async function prepare(
  { transactions }: Scene,
  id: string,
  rows: Record<string, string>,
): Promise<void> {
  const tx = transactions.begin();
  for (const [key, value] of Object.entries(rows)) await tx.put(bytes(key), bytes(value));
  await transactions.prepared.prepare(tx, id, "somebody");
  expect(tx.isOpen).toBe(false);
}

const lockTest = async ({ transactions }: Scene, key: string): Promise<string> => {
  const tx = transactions.begin({ lockTimeoutMs: 10 });
  try {
    await tx.put(bytes(key), bytes("other"));
    await tx.rollback();
    return "free";
  } catch (error) {
    expect(error).toEqual(codeIs("TXN_LOCK_TIMEOUT"));
    expect(String(error)).toContain("prepared");
    return "locked";
  }
};

test("what is prepared keeps its locks, over restarts too, until it is committed", async () => {
  const storage = newStorage();
  await life(storage, async (scene) => {
    await scene.store.batch([put("a", "0")]);
    await prepare(scene, "gid", { a: "1", b: "1" });
    expect(await lockTest(scene, "a")).toBe("locked");
    expect(await lockTest(scene, "c")).toBe("free");
    expect(await contentOf(scene.store)).toEqual({ a: "0" });
  });
  await life(storage, async (scene) => {
    expect(scene.transactions.prepared.inDoubt()).toMatchObject([
      { globalId: "gid", coordinator: "somebody", keyCount: 2 },
    ]);
    expect(await lockTest(scene, "b")).toBe("locked");
    const outcome = await scene.transactions.prepared.commit("gid");
    expect(outcome).toMatchObject({ outcome: "committed" });
    expect(await lockTest(scene, "a")).toBe("free");
    expect(await contentOf(scene.store)).toEqual({ a: "1", b: "1" });
    expect(await scene.transactions.prepared.commit("gid")).toEqual(outcome);
  });
  await life(storage, async ({ transactions }) => {
    expect(transactions.prepared.inDoubt()).toEqual([]);
    expect(await transactions.prepared.commit("gid")).toMatchObject({ outcome: "committed" });
    await expect(transactions.prepared.rollback("gid")).rejects.toEqual(
      codeIs("TXN_PREPARED_DECIDED"),
    );
    await transactions.prepared.forget("gid");
    await expect(transactions.prepared.commit("gid")).rejects.toEqual(
      codeIs("TXN_UNKNOWN_PREPARED"),
    );
  });
});

test("a decision is repeated without harm; what was rolled back cannot be prepared again", () =>
  life(newStorage(), async (scene) => {
    const { prepared } = scene.transactions;
    await prepare(scene, "one", { a: "1" });
    await expect(prepare(scene, "one", { b: "1" })).rejects.toEqual(codeIs("TXN_PREPARED_EXISTS"));
    await prepared.rollback("one");
    await prepared.rollback("one");
    await expect(prepared.commit("one")).rejects.toEqual(codeIs("TXN_PREPARED_DECIDED"));
    expect(await prepared.rollback("never prepared")).toEqual({ outcome: "barred" });
    await expect(prepare(scene, "never prepared", { c: "1" })).rejects.toEqual(
      codeIs("TXN_PREPARED_EXISTS"),
    );
    await expect(prepared.commit("unknown")).rejects.toEqual(codeIs("TXN_UNKNOWN_PREPARED"));
    expect(await contentOf(scene.store)).toEqual({});
    expect(await lockTest(scene, "a")).toBe("free");
  }));

test("a serializable transaction that read a key in doubt does not commit before the decision", () =>
  life(newStorage(), async (scene) => {
    const { transactions } = scene;
    await prepare(scene, "gid", { a: "1" });
    const reader = transactions.begin();
    expect(await reader.get(bytes("a"))).toBeUndefined();
    await reader.put(bytes("b"), bytes("seen without a"));
    await expect(reader.commit()).rejects.toEqual(codeIs("TXN_CONFLICT"));
    const bystander = transactions.begin();
    await bystander.get(bytes("x"));
    await bystander.put(bytes("y"), bytes("1"));
    await bystander.commit();
    await transactions.prepared.rollback("gid");
  }));

/** Prepares one that has read a key and a range, and locked a key; it writes another. */
async function prepareReader(scene: Scene, globalId: string): Promise<void> {
  const tx = scene.transactions.begin();
  await tx.get(bytes("read"));
  for await (const _entry of tx.scan({ gte: bytes("s"), lt: bytes("t") })) expect.unreachable();
  await tx.getForUpdate(bytes("locked"));
  await tx.put(bytes("written"), bytes("1"));
  await scene.transactions.prepared.prepare(tx, globalId, "coordinator");
}

test("what a prepared transaction has read stays so until it is decided, over restarts too", async () => {
  const storage = newStorage();
  const keys = ["read", "s", "s9", "locked", "written"];
  const states = async (scene: Scene): Promise<string[]> =>
    Promise.all([...keys, "t", "other"].map((key) => lockTest(scene, key)));
  const held = [...keys.map(() => "locked"), "free", "free"];
  await life(storage, async (scene) => {
    await prepareReader(scene, "gid");
    expect(await states(scene)).toEqual(held);
    expect(scene.transactions.stats().waits).toBe(0);
  });
  await life(storage, async (scene) => {
    expect(await states(scene)).toEqual(held);
    const write = scene.transactions.write([{ key: bytes("s5") }], () => [put("s5", "late")]);
    await scene.transactions.prepared.commit("gid");
    await write;
    expect(await contentOf(scene.store)).toEqual({ written: "1", s5: "late" });
    expect(await states(scene)).toEqual(held.map(() => "free"));
    expect(scene.transactions.stats().locks).toBe(0);
  });
});

test("a transaction is not prepared while another is about to write what it has read", () =>
  life(newStorage(), async (scene) => {
    const writer = scene.transactions.begin();
    await writer.put(bytes("s5"), bytes("1"));
    await expect(prepareReader(scene, "gid")).rejects.toEqual(codeIs("TXN_CONFLICT"));
    await writer.commit();
    await expect(scene.transactions.prepared.commit("gid")).rejects.toEqual(
      codeIs("TXN_UNKNOWN_PREPARED"),
    );
  }));

test("a transaction that waits for one in doubt is no deadlock, and ends with its time", () =>
  life(newStorage(), async (scene) => {
    await prepare(scene, "gid", { a: "1" });
    expect(await lockTest(scene, "a")).toBe("locked");
    expect(scene.transactions.stats().deadlocks).toBe(0);
    await scene.transactions.prepared.commit("gid");
    expect(await lockTest(scene, "a")).toBe("free");
  }));

test("a crash at any call of the disk leaves a transaction prepared, decided, or as if never begun", async () => {
  const seen = new Set<string>();
  for (let failing = 0; ; failing++) {
    const storage = newStorage();
    let image: SimStorage | undefined;
    let calls = 0;
    let isCounting = false;
    let told = "nothing";
    const random = createRandom(failing + 1);
    const onCall = (): undefined => {
      if (isCounting && calls++ === failing) {
        image = storage.sampleCrashImage(random, failing % 2 === 0 ? "worst-case" : "subset");
        toldAtCrash = told;
      }
    };
    let toldAtCrash = "nothing";
    await life(
      storage,
      async (scene) => {
        await scene.store.batch([put("a", "0")]);
        isCounting = true;
        await prepare(scene, "gid", { a: "1", b: "1" });
        told = "prepared";
        await scene.store.checkpoint();
        await scene.transactions.prepared.commit("gid");
        told = "committed";
        await scene.store.checkpoint();
      },
      { world: { disk: { onCall } } },
    );
    if (image === undefined) break;
    await life(image, async (scene) => {
      const isInDoubt = scene.transactions.prepared.inDoubt().length === 1;
      const content = await contentOf(scene.store);
      const isDone = content["a"] === "1";
      expect(content).toEqual(isDone ? { a: "1", b: "1" } : { a: "0" });
      if (toldAtCrash !== "nothing") expect(isInDoubt || isDone).toBe(true);
      if (toldAtCrash === "committed") expect(isDone).toBe(true);
      expect(await lockTest(scene, "a")).toBe(isInDoubt ? "locked" : "free");
      seen.add(isDone ? "committed" : isInDoubt ? "prepared" : "nothing");
    });
  }
  expect([...seen].toSorted()).toEqual(["committed", "nothing", "prepared"]);
});

test("as many wait for a decision as may; one that is decided by hand makes room", () =>
  withStore(newStorage(), async (store, environment) => {
    const preparedTree = await store.openTree("prepared");
    const transactions = await Transactions.open(environment, {
      source: store,
      log: store.commitLog,
      preparedTree,
      preparedMax: 20,
    });
    const scene = { clock: environment.clock, store, transactions };
    const { prepared } = transactions;
    await Promise.all(
      Array.from({ length: 20 }, (_, at) => prepare(scene, `gid ${at}`, { [`k${at}`]: "1" })),
    );
    const one = transactions.begin();
    await one.put(bytes("late"), bytes("1"));
    await expect(prepared.prepare(one, "late", "c")).rejects.toEqual(
      codeIs("TXN_TOO_MANY_PREPARED"),
    );
    expect(one.isOpen).toBe(true);
    expect(prepared.inDoubt().map(({ globalId }) => globalId)).toContain("gid 7");
    await prepared.rollback("gid 7");
    await prepared.prepare(one, "late", "c");
    for (const { globalId } of prepared.inDoubt()) await prepared.commit(globalId);
    expect(await lockTest(scene, "k7")).toBe("free");
    expect(Object.keys(await contentOf(store))).toHaveLength(20);
    expect(transactions.stats()).toMatchObject({ locks: 0, open: 0, inDoubt: 0 });
  }));

test("those in doubt are listed in the order in which they were prepared, after a restart too", async () => {
  const storage = newStorage();
  const ids = ["c", "a", "d", "b"];
  for (let round = 0; round < 2; round++) {
    await life(storage, async (scene) => {
      if (round === 0) for (const id of ids) await prepare(scene, id, { [id]: "1" });
      const listed = scene.transactions.prepared.inDoubt();
      expect(listed.map(({ globalId }) => globalId)).toEqual(ids);
    });
  }
});

test("one that waits for a lock before it is prepared keeps nobody from deciding", () =>
  life(newStorage(), async (scene) => {
    await prepare(scene, "first", { a: "1" });
    const second = scene.transactions.begin({ isolation: "snapshot", mode: "optimistic" });
    await second.put(bytes("a"), bytes("2"));
    const waiting = scene.transactions.prepared.prepare(second, "second", "somebody");
    expect(await scene.transactions.prepared.commit("first")).toMatchObject({
      outcome: "committed",
    });
    await waiting;
    await scene.transactions.prepared.commit("second");
    expect(await contentOf(scene.store)).toEqual({ a: "2" });
  }));

test("thousands of transactions that nobody ends are rolled back, each by its name, and leave nothing", () =>
  withStore(newStorage(), async (store, environment) => {
    const transactions = await openTransactions(store, environment);
    const left = [];
    for (let at = 0; at < 5000; at++) {
      const tx = transactions.begin({ timeoutMs: 1000, mode: "pessimistic" });
      await tx.get(bytes(`k${at + 1}`));
      await tx.put(bytes(`k${at}`), bytes("never"));
      left.push(tx);
    }
    expect(transactions.stats()).toMatchObject({ open: 5000, locks: 5000 });
    await sleep(environment.clock, 10_000);
    expect(transactions.stats()).toMatchObject({ open: 0, locks: 0, waits: 0, rolledBack: 5000 });
    for (const tx of left.slice(0, 100)) {
      const error = await tx.get(bytes("k0")).then(String, String);
      expect(error).toContain(tx.id);
      expect(error).toContain("was idle for");
    }
    expect(await contentOf(store)).toEqual({});
  }));

const DAY_MS = 24 * 3600 * 1000;
/** Decisions after which old ones are looked for. */
const DECISIONS_PER_LOOK = 64;

/** Prepares and rolls back, so that old decisions are looked at; returns how many rows there are now. */
async function decideSome(scene: Scene, name: string): Promise<number> {
  for (let at = 0; at < DECISIONS_PER_LOOK; at++) {
    await prepare(scene, `${name} ${at}`, { x: "1" });
    await scene.transactions.prepared.rollback(`${name} ${at}`);
  }
  let rows = 0;
  const tree = scene.store.trees().get("prepared")!;
  for await (const _row of scene.store.scan({ tree })) rows++;
  return rows;
}

/** Commits "old", forgets it after a week, and asks again. */
function askForForgotten(): Promise<unknown> {
  return life(
    newStorage(),
    async (scene) => {
      const { prepared } = scene.transactions;
      await prepare(scene, "old", { a: "1" });
      await prepare(scene, "still in doubt", { b: "1" });
      await prepared.commit("old");
      await sleep(scene.clock, 6 * DAY_MS);
      expect(await decideSome(scene, "young")).toBe(DECISIONS_PER_LOOK + 2);
      expect(await prepared.commit("old")).toMatchObject({ outcome: "committed" });
      await sleep(scene.clock, 2 * DAY_MS);
      expect(await decideSome(scene, "younger")).toBe(2 * DECISIONS_PER_LOOK + 1);
      await expect(prepared.commit("old")).rejects.toEqual(codeIs("TXN_UNKNOWN_PREPARED"));
      await expect(prepared.requireKnown("old")).rejects.toEqual(codeIs("TXN_UNKNOWN_PREPARED"));
      expect(prepared.inDoubt()).toMatchObject([{ globalId: "still in doubt" }]);
      for (let round = 0; round < 2; round++) {
        expect(await prepared.rollback("old")).toEqual({ outcome: "barred" });
        await expect(prepared.commit("old")).rejects.toEqual(codeIs("TXN_UNKNOWN_PREPARED"));
      }
      await expect(prepare(scene, "old", { c: "1" })).rejects.toEqual(
        codeIs("TXN_PREPARED_EXISTS"),
      );
    },
    { world: { limitMs: 10 * DAY_MS } },
  );
}

test("a decision is forgotten after a week, and is never answered as rolled back then", async () => {
  await askForForgotten();
});

test("what may still become durable counts as prepared, or as decided, while the disk is full", async () => {
  let isFull = false;
  const onCall = ({ operation, path }: DiskCall) =>
    isFull && operation === "writeDurableAt" && path.includes("/log/")
      ? ({ type: "error", code: "DISK_FULL" } as const)
      : undefined;
  const isUnknown = { code: "WAL_DISK_FULL", outcome: "unknown" };
  await life(
    newStorage(),
    async (scene) => {
      const { prepared } = scene.transactions;
      isFull = true;
      await expect(prepare(scene, "gid", { a: "1" })).rejects.toMatchObject(isUnknown);
      expect(prepared.inDoubt()).toMatchObject([{ globalId: "gid", keyCount: 1 }]);
      expect(await lockTest(scene, "a")).toBe("locked");
      isFull = false;
      await sleep(scene.clock, 1000);
      isFull = true;
      await expect(prepared.commit("gid")).rejects.toMatchObject(isUnknown);
      isFull = false;
      await sleep(scene.clock, 1000);
      expect(await contentOf(scene.store)).toEqual({ a: "1" });

      await expect(prepared.rollback("gid")).rejects.toEqual(codeIs("TXN_PREPARED_DECIDED"));

      expect(await prepared.commit("gid")).toMatchObject({ outcome: "committed" });
      expect(await lockTest(scene, "a")).toBe("free");
    },
    { world: { disk: { onCall } } },
  );
});

test("a prepare that a full disk refuses leaves nothing behind: neither locks, nor conflicts, nor its id", () =>
  withStore(newStorage(), async (store, environment) => {
    let isFull = false;
    const transactions = await Transactions.open(environment, {
      source: store,
      preparedTree: await store.openTree("prepared"),
      log: simpleCommitLog(environment.clock, store, ({ batch }) =>
        isFull
          ? Promise.reject(txnError("TXN_OVERLOADED", "no room", { retryable: true }))
          : store.propose(batch),
      ),
    });
    const scene = { clock: environment.clock, store, transactions };
    const reader = transactions.begin();
    await reader.get(bytes("a"));
    isFull = true;
    await expect(prepare(scene, "gid", { a: "1" })).rejects.toEqual(codeIs("TXN_OVERLOADED"));
    isFull = false;

    expect(transactions.stats()).toMatchObject({ open: 1, locks: 0, inDoubt: 0 });
    await reader.put(bytes("b"), bytes("a was absent"));
    await reader.commit();
    await prepare(scene, "gid", { a: "2" });
    await transactions.prepared.commit("gid");
    expect(await contentOf(store)).toEqual({ a: "2", b: "a was absent" });
    transactions.close();
  }));

test("an owner has only its share of the prepared transactions, and of the memory of their writes", () =>
  withStore(newStorage(), async (store, plain) => {
    const memory = new MemoryBudget(900_000);
    const environment = Object.create(plain, { memory: { value: memory } }) as Environment;
    const preparedTree = await store.openTree("prepared");
    const options = { source: store, log: store.commitLog, preparedTree, preparedMax: 4 };
    const transactions = await Transactions.open(environment, options);
    const prepareAs = async (shareOwner: string, id: string, valueBytes = 1): Promise<void> => {
      await using transaction = transactions.begin({ shareOwner });
      await transaction.put(bytes(id), new Uint8Array(valueBytes));
      await transactions.prepared.prepare(transaction, id, "somebody");
    };
    await prepareAs("loud", "a", 150_000);

    await expect(prepareAs("loud", "b", 100_000)).rejects.toEqual(codeIs("TXN_OVERLOADED"));
    await prepareAs("loud", "b");
    await expect(prepareAs("loud", "c")).rejects.toThrow(
      "loud has reached its limit of 2 prepared transactions",
    );
    await prepareAs("quiet", "q");

    for (const id of ["a", "q"]) await transactions.prepared.commit(id);
    expect(transactions.stats().writeBytes).toBe(0);
    await prepareAs("loud", "c", 100_000);
    transactions.close();
  }));
