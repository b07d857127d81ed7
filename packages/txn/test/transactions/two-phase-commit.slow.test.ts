import { type Clock, type Environment, KvsError, createRandom, sleep } from "@kvs/env";
import { InstantWorld, type InstantWorldOptions, type SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";

import { Store } from "../../src/index.ts";
import { simpleCommitLog } from "../../src/store/commit-log.ts";
import { Transactions } from "../../src/transactions/transactions.ts";
import { type Participant, TwoPhaseCommit } from "../../src/transactions/two-phase-commit.ts";
import { type Transaction } from "../../src/transactions/transaction.ts";
import { SMALL, bytes, codeIs, contentOf, newStorage, put } from "../fixture.ts";

/** One bank: a store, and the transactions that are about to be prepared in it. */
class Bank implements Participant {
  readonly name: string;
  readonly store: Store;
  readonly transactions: Transactions;
  readonly open = new Map<string, Transaction>();
  /** Calls that fail before they do anything. */
  failures = 0;
  afterPrepare: () => Promise<void> = () => Promise.resolve();

  constructor(name: string, store: Store, transactions: Transactions) {
    this.name = name;
    this.store = store;
    this.transactions = transactions;
  }

  static async open(environment: Environment, name: string): Promise<Bank> {
    const store = await Store.open(environment, { ...SMALL, path: name });
    const preparedTree = await store.openTree("prepared");
    const parts = { source: store, log: store.commitLog, preparedTree };
    return new Bank(name, store, await Transactions.open(environment, parts));
  }

  async prepare(globalId: string, coordinator: string): Promise<void> {
    this.#fail();
    await this.transactions.prepared.prepare(this.open.get(globalId)!, globalId, coordinator);
    await this.afterPrepare();
  }

  async commit(globalId: string): Promise<unknown> {
    this.#fail();
    return this.transactions.prepared.commit(globalId);
  }

  async rollback(globalId: string): Promise<unknown> {
    await this.open.get(globalId)?.rollback();
    return this.transactions.prepared.rollback(globalId);
  }

  forget(globalId: string): Promise<void> {
    return this.transactions.prepared.forget(globalId);
  }

  async add(globalId: string, amount: number): Promise<void> {
    const tx = this.transactions.begin();
    this.open.set(globalId, tx);
    const found = await tx.getForUpdate(bytes("account"));
    const sum = Number(String.fromCharCode(...(found?.value ?? bytes("0")))) + amount;
    await tx.put(bytes("account"), bytes(String(sum)));
  }

  async balance(): Promise<number> {
    return Number((await contentOf(this.store))["account"] ?? "0");
  }

  #fail(): void {
    if (this.failures-- > 0) throw new Error("no answer");
  }
}

interface Banks {
  readonly a: Bank;
  readonly b: Bank;
  readonly coordinator: TwoPhaseCommit;
  readonly clock: Clock;
}

/** One life of a process with two banks and a coordinator that keeps its decisions in one. */
async function life(
  storage: SimStorage,
  body: (banks: Banks) => Promise<void>,
  options: InstantWorldOptions & { readonly decidesIn?: "a" | "b"; readonly isAway?: boolean } = {},
): Promise<void> {
  const world = new InstantWorld(storage, options);
  try {
    await world.run(async (environment) => {
      const a = await Bank.open(environment, "a");
      const b = await Bank.open(environment, "b");
      const { clock, random } = environment;
      const { store } = options.decidesIn === "b" ? b : a;
      const coordinator = new TwoPhaseCommit({
        clock,
        random,
        name: "a",
        source: store,
        log: simpleCommitLog(clock, store, async ({ batch }) => {
          if (options.decidesIn === "b") await sleep(clock, 5); // a log that is far away
          return store.propose(batch);
        }),
        tree: await store.openTree("decisions"),
        participant: (name) => (name === "a" ? a : b),
      });
      if (options.isAway === true) b.failures = Number.POSITIVE_INFINITY;
      await coordinator.resume();
      await body({ a, b, coordinator, clock });
    });
  } finally {
    storage.processDied(world.environment.disk);
  }
}

async function transfer({ a, b, coordinator }: Banks, id: string, amount: number): Promise<void> {
  await a.add(id, -amount);
  await b.add(id, amount);
  await coordinator.run(id, [a, b]);
}

const balances = async ({ a, b }: Banks): Promise<number[]> => [
  await a.balance(),
  await b.balance(),
];

test("both take effect, however often nobody answers", () =>
  life(newStorage(), async (banks) => {
    await transfer(banks, "one", 30);
    await banks.coordinator.settled();
    expect(await balances(banks)).toEqual([-30, 30]);
    banks.b.failures = 5;
    await expect(transfer(banks, "two", 5)).rejects.toThrow("no answer");
    banks.b.failures = 0;
    await banks.coordinator.settled();
    expect(await balances(banks)).toEqual([-30, 30]);
    await banks.a.add("three", -1);
    await banks.b.add("three", 1);
    banks.b.afterPrepare = () => {
      banks.b.failures = 4; // the commits that follow
      return Promise.resolve();
    };
    await banks.coordinator.run("three", [banks.a, banks.b]);
    await banks.coordinator.settled();
    expect(await balances(banks)).toEqual([-31, 31]);
    expect(await banks.coordinator.decision("three")).toBe("rolled-back"); // forgotten: all have it
    expect(banks.a.transactions.prepared.inDoubt()).toEqual([]);
  }));

test("what was committed in two stores is visible in both when its caller is told so", () =>
  life(newStorage(), async (banks) => {
    await transfer(banks, "gid", 30);
    expect(await balances(banks)).toEqual([-30, 30]);
  }));

test("a participant that cannot prepare takes all of them back, and prepares no more afterwards", () =>
  life(newStorage(), async (banks) => {
    await banks.a.store.batch([put("account", "10")]);
    await banks.a.add("gid", -5);
    await banks.b.add("gid", 5);
    banks.b.failures = 1;
    await expect(banks.coordinator.run("gid", [banks.a, banks.b])).rejects.toThrow("no answer");
    await banks.coordinator.settled();
    const late = banks.b.transactions.begin();
    await late.put(bytes("account"), bytes("5"));
    expect(await balances(banks)).toEqual([10, 0]);
    expect(banks.a.transactions.stats().locks).toBe(0);
    await late.rollback();
  }));

test("a crash of all at any call of the disk: after a restart both have it, or neither", async () => {
  const outcomes = new Set<string>();
  for (let failing = 0; ; failing++) {
    const storage = newStorage();
    let image: SimStorage | undefined;
    let calls = 0;
    let isCounting = false;
    let isAnswered = false;
    let wasAnswered = false;
    const random = createRandom(failing + 1);
    const onCall = (): undefined => {
      if (!isCounting || calls++ !== failing) return;
      image = storage.sampleCrashImage(random, failing % 2 === 0 ? "worst-case" : "subset");
      wasAnswered = isAnswered;
    };
    await life(
      storage,
      async (banks) => {
        isCounting = true;
        await transfer(banks, "gid", 7);
        isAnswered = true;
        await banks.coordinator.settled();
      },
      { disk: { onCall } },
    );
    if (image === undefined) break;
    await life(image, async (banks) => {
      const { a, b, coordinator } = banks;
      await coordinator.settled();
      for (const bank of [a, b]) {
        for (const { globalId } of bank.transactions.prepared.inDoubt()) {
          expect(await coordinator.decision(globalId)).toBe("rolled-back");
          await bank.rollback(globalId);
        }
      }
      const [left, right] = await balances(banks);
      expect(left! + right!).toBe(0);
      if (wasAnswered) expect(right).toBe(7);
      outcomes.add(right === 7 ? "committed" : "rolled back");
      expect([a.transactions.stats().locks, b.transactions.stats().locks]).toEqual([0, 0]);
    });
  }
  expect([...outcomes].toSorted()).toEqual(["committed", "rolled back"]);
});

test("while a transaction is being prepared its coordinator says that it is undecided", () =>
  life(newStorage(), async (banks) => {
    await banks.a.add("gid", 1);
    await banks.b.add("gid", -1);
    let decision: unknown;
    banks.b.afterPrepare = async () => {
      decision = await banks.coordinator.decision("gid");
    };
    await banks.coordinator.run("gid", [banks.a, banks.b]);
    expect(decision).toBe("undecided");
    await banks.coordinator.settled();
  }));

test("a participant that has only read counts like any other: what it read stays until the decision", () =>
  life(newStorage(), async (banks) => {
    await banks.a.store.batch([put("account", "10")]);
    const reader = banks.a.transactions.begin();
    expect(await reader.get(bytes("account"))).toEqual(bytes("10"));
    banks.a.open.set("gid", reader);
    await banks.b.add("gid", 10);
    let write: Promise<unknown> | undefined;
    banks.b.afterPrepare = async () => {
      await sleep(banks.clock, 100); // both are prepared
      write = banks.a.transactions.write([{ key: bytes("account") }], () => [put("account", "0")]);
      await sleep(banks.clock, 100);
      expect(await banks.a.balance()).toBe(10);
    };
    await banks.coordinator.run("gid", [banks.a, banks.b]);
    await write;
    await banks.coordinator.settled();
    expect(await balances(banks)).toEqual([0, 10]);
    expect(banks.a.transactions.stats()).toMatchObject({ locks: 0, inDoubt: 0 });
  }));

test("one participant alone is committed, or not, like several: no step is left out", async () => {
  const outcomes = new Set<string>();
  for (let failing = 0; ; failing++) {
    const storage = newStorage();
    let image: SimStorage | undefined;
    let calls = 0;
    let isCounting = false;
    let isAnswered = false;
    let wasAnswered = false;
    const onCall = (): undefined => {
      if (!isCounting || calls++ !== failing) return;
      image = storage.worstCase();
      wasAnswered = isAnswered;
    };
    await life(
      storage,
      async ({ b, coordinator }) => {
        await b.add("gid", 7);
        isCounting = true;
        await coordinator.run("gid", [b]);
        isAnswered = true;
        await coordinator.settled();
      },
      { disk: { onCall } },
    );
    if (image === undefined) break;
    await life(image, async ({ b, coordinator }) => {
      await coordinator.settled();
      for (const { globalId } of b.transactions.prepared.inDoubt()) await b.rollback(globalId);
      const balance = await b.balance();
      expect(wasAnswered ? [7] : [0, 7]).toContain(balance);
      outcomes.add(balance === 7 ? "committed" : "rolled back");
      expect(b.transactions.stats().locks).toBe(0);
    });
  }
  expect([...outcomes].toSorted()).toEqual(["committed", "rolled back"]);
});

test("a participant that is taken away while it is prepared keeps its part until it is back", async () => {
  const storage = newStorage();
  await life(storage, async (banks) => {
    banks.b.afterPrepare = () => {
      banks.b.failures = Number.POSITIVE_INFINITY;
      return Promise.resolve();
    };
    let isAnswered = false;
    void transfer(banks, "gid", 9).then(() => (isAnswered = true));
    await sleep(banks.clock, 10_000);
    expect(await banks.coordinator.decision("gid")).toBe("committed");
    expect(isAnswered).toBe(false); // not before all show it
    banks.coordinator.stop();
  });
  for (let round = 0; round < 2; round++) {
    await life(
      storage,
      async (banks) => {
        await sleep(banks.clock, 10_000);
        const [waiting] = banks.b.transactions.prepared.inDoubt();
        expect(waiting).toMatchObject({ globalId: "gid", coordinator: "a" });
        const writer = banks.b.transactions.begin({ lockTimeoutMs: 10 });
        await expect(writer.put(bytes("account"), bytes("1"))).rejects.toEqual(
          codeIs("TXN_LOCK_TIMEOUT"),
        );
        expect(await balances(banks)).toEqual([-9, 0]);
        banks.coordinator.stop();
      },
      { isAway: true },
    );
  }
  await life(storage, async (banks) => {
    await banks.coordinator.settled();
    expect(await balances(banks)).toEqual([-9, 9]);
    expect(banks.b.transactions.prepared.inDoubt()).toEqual([]);
  });
});

test("who decides by hand against the coordinator is reported, not waited for", () =>
  life(newStorage(), async (banks) => {
    const { prepared } = banks.b.transactions;
    banks.b.afterPrepare = async () => {
      await prepared.rollback("gid");
    };
    await expect(transfer(banks, "gid", 3)).rejects.toMatchObject({
      code: "TXN_PREPARED_DECIDED",
      outcome: "unknown",
      details: { globalId: "gid", participant: "b" },
    });
    await banks.coordinator.settled();
    expect(await balances(banks)).toEqual([-3, 0]);
    expect(await banks.coordinator.decision("gid")).toBe("committed"); // kept, for whoever mends it
  }));

test("a crash while one participant hears of the decision later than the other: both have it, or neither", async () => {
  let crashes = 0;
  for (let failing = 0; ; failing++) {
    const storage = newStorage();
    let image: SimStorage | undefined;
    let calls = 0;
    let isCounting = false;
    const onCall = (): undefined => {
      if (isCounting && calls++ === failing) image = storage.worstCase();
    };
    await life(
      storage,
      async (banks) => {
        isCounting = true;
        banks.b.afterPrepare = () => {
          banks.b.failures = 1;
          return Promise.resolve();
        };
        await transfer(banks, "gid", 7);
        await banks.coordinator.settled();
      },
      { disk: { onCall }, decidesIn: "b" },
    );
    if (image === undefined) break;
    crashes++;
    await life(
      image,
      async (banks) => {
        await banks.coordinator.settled();
        for (const bank of [banks.a, banks.b]) {
          for (const { globalId } of bank.transactions.prepared.inDoubt()) {
            await bank.rollback(globalId);
          }
        }
        const [left, right] = await balances(banks);
        expect(left! + right!).toBe(0);
      },
      { decidesIn: "b" },
    );
  }
  expect(crashes).toBeGreaterThan(5);
});

test("a decision that may be durable stays undecided, and its error names the code once", () =>
  life(newStorage(), async (banks) => {
    const { store } = banks.a;
    const lost = new KvsError("WAL_SYNC_FAILED", "the disk failed", { outcome: "unknown" });
    banks.b.afterPrepare = async () => {
      await sleep(banks.clock, 100);
      store.propose = () => Promise.reject(lost);
    };

    await expect(transfer(banks, "gid", 3)).rejects.toMatchObject({
      message: "WAL_SYNC_FAILED: the disk failed",
      outcome: "unknown",
    });
    expect(await banks.coordinator.decision("gid")).toBe("undecided");
  }));
