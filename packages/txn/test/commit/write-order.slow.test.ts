import { compareBytes } from "@kvs/codec";
import { type Environment, type KvsError, TurnBudget, createRandom, sleep } from "@kvs/env";
import { type DiskCall, type DiskVerdict } from "@kvs/sim";
import { expect, test, vi } from "vitest";
import { fixtureSize, seeds } from "../../../../tools/toolchain/seeds.ts";
import { type Mutation, type Store } from "../../src/index.ts";
import { UNORDERED } from "../../src/commit/autocommit-write.ts";
import { Transactions } from "../../src/transactions/transactions.ts";
import { WriteOrder } from "../../src/commit/write-order.ts";
import { bytes, codeIs, newStorage, put, text, withStore } from "../fixture.ts";

/** The log takes a while, so that what is not durable yet can be seen. */
function delayLog({ operation }: DiskCall): DiskVerdict | undefined {
  return operation === "writeDurableAt" ? { type: "delay", micros: 5000 } : undefined;
}

interface Parts {
  readonly store: Store;
  readonly transactions: Transactions;
  readonly environment: Environment;
}

function withTransactions(
  body: (parts: Parts) => Promise<void>,
  { storage = newStorage(), onCall = delayLog, readsNewest = true } = {},
): Promise<void> {
  return withStore(
    storage,
    async (store, environment) => {
      const transactions = new Transactions(environment, {
        source: store,
        log: store.commitLog,
        readsNewest,
      });
      await body({ store, transactions, environment });
      expect(transactions.stats()).toMatchObject({ open: 0, locks: 0, waits: 0 });
    },
    { world: { answers: "in-turn", disk: { onCall } } },
  );
}

/** Reads a number as writes do, and writes the next one. */
function increment({ store, transactions }: Parts, name: string): Promise<number | undefined> {
  const key = bytes(name);
  return transactions.write([{ key }], async () => {
    const found = await store.getEntry(key, { isNewest: true });
    return [put(name, String(found === undefined ? 1 : Number(text(found.value)) + 1))];
  });
}

test("writes of one key read what the one before wrote, and reach the disk together", () =>
  withTransactions(async (parts) => {
    const beganMs = parts.environment.clock.monotonicMs();
    const versions = await Promise.all(Array.from({ length: 50 }, () => increment(parts, "n")));

    expect(text((await parts.store.get(bytes("n")))!)).toBe("50");
    expect(versions).toEqual(versions.toSorted((a, b) => a! - b!));
    expect(parts.environment.clock.monotonicMs() - beganMs).toBeLessThan(50); // not 50 times 5 ms
  }));

test("writes of one key wait for each other for as long as the disk takes", () =>
  withTransactions(
    async ({ store, transactions, environment }) => {
      const beganMs = environment.clock.monotonicMs();
      const key = bytes("n");
      const write = (value: number): Promise<number | undefined> =>
        transactions.write([{ key }], () => [put("n", String(value))]);
      const versions = await Promise.all(Array.from({ length: 20 }, (_, value) => write(value)));

      expect(environment.clock.monotonicMs() - beganMs).toBeGreaterThan(10_000); // twice what a transaction waits
      expect(text((await store.get(key))!)).toBe("19");
      expect(versions).toEqual(versions.toSorted((a, b) => a! - b!));
    },
    {
      readsNewest: false, // as on a server: each waits until the one before is decided
      onCall: ({ operation }) =>
        operation === "writeDurableAt" ? { type: "delay", micros: 1_000_000 } : undefined,
    },
  ));

test("what has read a write is answered only when that is durable", () =>
  withTransactions(async (parts) => {
    const { transactions } = parts;
    const key = bytes("n");
    const answers: string[] = [];
    const note = (name: string) => () => void answers.push(name);
    await Promise.all([
      increment(parts, "n").then(note("write")),
      transactions.write([{ key }], () => []).then(note("no effect")),
      transactions
        .write([{ key }], () => {
          throw new Error("refused");
        })
        .catch(note("refused")),
    ]);

    expect(answers).toEqual(["write", "no effect", "refused"]);
  }));

test("a transaction waits until a write is durable, also if others had its lock meanwhile", () =>
  withTransactions(async (parts) => {
    const { transactions } = parts;
    const first = increment(parts, "n");
    const second = transactions.write([{ key: bytes("n") }], () => []);
    const tx = transactions.begin();
    const found = await tx.getForUpdate(bytes("n"));
    expect(text(found!.value)).toBe("1");
    await tx.put(bytes("n"), bytes("7"));
    const committed = tx.commit();
    const third = increment(parts, "n"); // it reads what is committed and not durable
    await Promise.all([first, second, committed, third]);
    expect(text((await parts.store.get(bytes("n")))!)).toBe("8");
  }));

/** Deletes a key as databases do. */
function remove({ store, transactions }: Parts, name: string): Promise<number | undefined> {
  const key = bytes(name);
  return transactions.write([{ key }], async () => {
    const found = await store.getEntry(key, { isNewest: true });
    return found === undefined ? [] : [{ type: "delete", key }];
  });
}

test.each(["DISK_IO", "DISK_FULL"] as const)(
  "nobody is answered by what a crash may take back, also after its writer was told so (%s)",
  async (code) => {
    const storage = newStorage();
    let isBroken = false;
    const onCall = ({ operation, path }: DiskCall): DiskVerdict | undefined =>
      isBroken && operation === "writeDurableAt" && path.includes("/log/")
        ? { type: "error", code }
        : undefined;
    await withTransactions(
      async (parts) => {
        await increment(parts, "n");
        isBroken = true;
        const [first, second] = [remove(parts, "n"), remove(parts, "n")];
        await expect(first).rejects.toMatchObject({ outcome: "unknown" });
        await expect(second).rejects.toMatchObject({
          outcome: "none",
          details: expect.not.objectContaining({ version: expect.any(Number) }), // it is the other's
        });
        await expect(remove(parts, "n")).rejects.toMatchObject({ outcome: "none" }); // not: it is gone
        await expect(increment(parts, "n")).rejects.toMatchObject({ outcome: "none" });
        if (code === "DISK_IO") return;
        const tx = parts.transactions.begin("read-committed");
        await expect(tx.getForUpdate(bytes("n"))).rejects.toEqual(codeIs("TXN_CONFLICT"));
        isBroken = false;
        await sleep(parts.environment.clock, 1000);
        expect(await remove(parts, "n")).toBe(undefined);
        expect(await increment(parts, "n")).toBeGreaterThan(0);
      },
      { storage, onCall },
    );
    await withStore(storage.worstCase(), async (store) => {
      expect(text((await store.get(bytes("n")))!)).toBe("1");
    });
  },
);

/** What one write of the key "n" came to, and what the key holds afterwards as far as its caller knows. */
async function answerOf(
  { store, transactions, environment }: Parts,
  {
    kind,
    value,
    waitMs,
  }: { readonly kind: string; readonly value: string; readonly waitMs: number },
): Promise<{ readonly held: string | undefined; readonly isSure: boolean } | undefined> {
  const key = bytes("n");
  let found: string | undefined = undefined;
  const evaluate = async (): Promise<readonly Mutation[]> => {
    const entry = await store.getEntry(key, { isNewest: true });
    if (waitMs > 0) await sleep(environment.clock, waitMs);
    found = entry === undefined ? undefined : text(entry.value);
    if (kind === "put" || (kind === "insert" && found === undefined)) return [put("n", value)];
    return kind === "delete" && found !== undefined ? [{ type: "delete", key }] : [];
  };
  const after = kind === "delete" ? undefined : value;
  try {
    const version = await transactions.write([{ key }], evaluate);
    return { held: version === undefined ? found : after, isSure: true };
  } catch (error) {
    return (error as KvsError).outcome === "none" ? undefined : { held: after, isSure: false };
  }
}

test("whatever the log does, after a crash a key holds what the answers allow", async () => {
  for (const seed of seeds(fixtureSize(4, 10))) {
    const random = createRandom(seed);
    const storage = newStorage(seed);
    let code: "DISK_FULL" | "DISK_IO" | undefined = undefined;
    const onCall = (call: DiskCall): DiskVerdict | undefined => {
      if (code === undefined || !call.path.includes("/log/")) return delayLog(call);
      return call.operation === "writeDurableAt" ? { type: "error", code } : undefined;
    };
    let possible = new Set<string | undefined>([undefined]);
    await withTransactions(
      async (parts) => {
        for (let step = 0; step < 15; step++) {
          if (random.chance(0.3)) code = random.chance(0.1) ? "DISK_IO" : "DISK_FULL";
          else if (random.chance(0.5)) code = undefined;
          const calls = Array.from({ length: 1 + random.below(4) }, (_, at) => ({
            kind: ["put", "insert", "delete"][random.below(3)]!,
            value: `${step}.${at}`,
            waitMs: random.chance(0.3) ? random.below(8000) : 0,
          }));
          const answers = await Promise.all(calls.map((call) => answerOf(parts, call)));
          for (const answer of answers) {
            if (answer?.isSure === true) possible = new Set();
            if (answer !== undefined) possible.add(answer.held);
          }
        }
      },
      { storage, onCall },
    );
    code = undefined;
    storage.crash("worst-case");
    await withStore(storage, async (store) => {
      const value = await store.get(bytes("n"));
      expect([...possible], `seed ${seed}`).toContain(value && text(value));
    });
  }
});

test("writes and commits take effect in the order of the calls, whatever they wait for", () =>
  withTransactions(async (parts) => {
    const { transactions, environment } = parts;
    const random = createRandom(1);
    for (let round = 0; round < 20; round++) {
      const open = await Promise.all(
        Array.from({ length: 5 }, async (_, at) => {
          const tx = transactions.begin(at % 2 === 0 ? { mode: "optimistic" } : {});
          await tx.put(bytes(`tx-${at}`), bytes("1"));
          return tx;
        }),
      );
      const versions = await Promise.all(
        Array.from({ length: 40 }, (_, at) => {
          if (random.chance(0.1) && open.length > 0) {
            return open
              .pop()!
              .commit()
              .then(({ version }) => version);
          }
          const key = `key-${random.below(10)}`;
          const mutations: Mutation[] = [put(key, String(at))];
          const waitMs = random.chance(0.3) ? random.below(10) : undefined;
          return transactions.write([{ key: bytes(key) }], () =>
            waitMs === undefined
              ? mutations
              : sleep(environment.clock, waitMs).then(() => mutations),
          );
        }),
      );
      expect(versions).toEqual(versions.toSorted((a, b) => a! - b!));
      for (const tx of open) await tx.rollback();
    }
  }));

test("one that waits for an open transaction lets the others go first", () =>
  withTransactions(async (parts) => {
    const tx = parts.transactions.begin();
    await tx.put(bytes("n"), bytes("5"));
    const waiting = increment(parts, "n");
    const behind = increment(parts, "n");
    await increment(parts, "other"); // or this would wait for ever
    await tx.commit();
    expect((await waiting)! < (await behind)!).toBe(true);
    expect(text((await parts.store.get(bytes("n")))!)).toBe("7");
  }));

test("a slow write before others is no reason to give up waiting for a key that one of them has", () =>
  withTransactions(async (parts) => {
    const { transactions, environment } = parts;
    const slow = transactions.write([{ key: bytes("slow") }], () =>
      sleep(environment.clock, 12_000).then(() => [put("slow", "1")]),
    );
    const writes = [increment(parts, "n"), increment(parts, "n"), increment(parts, "n")];
    const tx = transactions.begin({ lockTimeoutMs: 100 });
    await expect(tx.getForUpdate(bytes("n"))).rejects.toEqual(codeIs("TXN_LOCK_TIMEOUT")); // as it says
    await Promise.all([slow, ...writes]);
    expect(text((await parts.store.get(bytes("n")))!)).toBe("3");
  }));

test("thousands that wait for an open transaction let the others go first at once", () =>
  withTransactions(async (parts) => {
    const { transactions, environment } = parts;
    const tx = transactions.begin();
    await tx.put(bytes("n"), bytes("5"));
    const slow = transactions.write([{ key: bytes("slow") }], () =>
      sleep(environment.clock, 5).then(() => [put("slow", "1")]),
    );
    const key = bytes("n");
    const waiting = Array.from({ length: 10_000 }, () => transactions.write([{ key }], () => []));
    await slow; // behind it they stand
    await tx.commit();
    await Promise.all(waiting);
  }));

test("a write keeps its place that waits for one that is in no order", () =>
  withTransactions(async (parts) => {
    const { transactions, environment } = parts;
    const [a, b] = [{ key: bytes("a") }, { key: bytes("b") }];
    const first = transactions.write([b], () =>
      sleep(environment.clock, 5).then(() => [put("b", "1")]),
    );
    const unordered = transactions.write([a, b], () => [put("a", "0")], undefined, UNORDERED);
    const second = transactions.write([a], () => [put("a", "1")]);
    const third = transactions.write([{ key: bytes("c") }], () => [put("c", "1")]);
    await Promise.all([first, unordered]);
    expect((await second)! < (await third)!).toBe(true);
  }));

test("a commit does not overtake a write whose keys are still looked for", () =>
  withTransactions(async (parts) => {
    const { transactions, environment } = parts;
    const tx = transactions.begin({ mode: "optimistic" });
    await tx.put(bytes("n"), bytes("2"));
    const call = transactions.beginCall();
    const first = sleep(environment.clock, 5)
      .then(() => transactions.write([{ key: bytes("n") }], () => [put("n", "1")], undefined, call))
      .finally(() => transactions.endCall(call));
    const { version } = await tx.commit();
    expect((await first)! < version).toBe(true);
  }));

test.each(seeds(fixtureSize(2, 6)))(
  "all end that wait for each other in every way (seed %i)",
  (seed) =>
    withTransactions(async (parts) => {
      const { transactions, environment } = parts;
      const random = createRandom(seed);
      const key = (): string => `key-${random.below(4)}`;
      let added = 0;
      const clients = Array.from({ length: 12 }, async (_, client) => {
        for (let step = 0; step < 40; step++) {
          if (random.chance(0.3)) await sleep(environment.clock, random.below(5));
          if (client % 3 !== 0) {
            await Promise.all([increment(parts, key()), increment(parts, key())]);
            added += 2;
            continue;
          }
          const tx = transactions.begin(random.chance(0.5) ? { mode: "optimistic" } : {});
          try {
            for (const name of [key(), key()]) {
              const found = await tx.get(bytes(name));
              await tx.put(bytes(name), bytes(String(Number(text(found ?? bytes("0"))) + 1)));
            }
            await tx.commit();
            added += 2;
          } catch (error) {
            expect(error).toEqual(codeIs((error as { code: string }).code));
            expect(error).toMatchObject({ retryable: true, outcome: "none" });
          }
        }
      });
      await Promise.all(clients);

      let sum = 0;
      for await (const { value } of parts.store.scan()) sum += Number(text(value));
      expect(sum).toBe(added);
    }),
);

const LONG_VALUE: Uint8Array = new Uint8Array((1 << 20) + 1).fill(7);

test("a long commit is encoded in slices, keeps its place, and is waited for", () =>
  withTransactions(async ({ store, transactions, environment }) => {
    const { clock } = environment;
    const wait = vi.spyOn(TurnBudget.of(clock), "wait").mockImplementation(() => sleep(clock, 50));
    const transaction = transactions.begin();
    await transaction.put(bytes("long"), LONG_VALUE);
    await transaction.delete(bytes("gone"));

    const committed = transaction.commit();
    const idle = transactions.inFlight.idle();
    const later = transactions.write([{ key: bytes("b") }], () => [put("b", "1")]);
    await idle;

    expect(wait).toHaveBeenCalledTimes(4);
    expect((await committed).version).toBeLessThan((await later)!);
    expect(compareBytes((await store.get(bytes("long")))!, LONG_VALUE)).toBe(0);
  }));

test("a long commit conflicts with what is written while it is encoded", () =>
  withTransactions(async ({ transactions, environment: { clock } }) => {
    vi.spyOn(TurnBudget.of(clock), "wait").mockImplementation(() => sleep(clock, 50));
    const transaction = transactions.begin("serializable");
    await transaction.get(bytes("read"));
    await transaction.put(bytes("long"), LONG_VALUE);

    const failure = transaction.commit().catch((error: unknown) => error);
    await sleep(clock, 1);
    await transactions.write(
      [{ key: bytes("read") }],
      () => [put("read", "1")],
      undefined,
      UNORDERED,
    );

    expect(await failure).toMatchObject({ code: "TXN_CONFLICT" });
  }));

test("a write whose keys are named over several turns keeps its place", () =>
  withTransactions(async (parts) => {
    const { store, transactions } = parts;
    const key = bytes("n");
    const call = transactions.beginCall();
    const later = increment(parts, "n");

    const named = await transactions.withLockKeys(call, [key, key]);
    await transactions.write([{ key }, { key }], () => [put("n", "10")], undefined, named);
    transactions.endCall(call);
    await later;

    expect(text((await store.get(key))!)).toBe("11");
  }));

test("the bytes of a batch that has waited are given back once, however often the first looks again", async () => {
  const order = new WriteOrder();
  const [first, second, third] = [order.come(), order.come(), order.come()];
  const isFirst = order.untilFirst(second, 64 << 20);
  order.leave(first);
  await isFirst;

  order.lookAgain();

  expect(() => order.untilFirst(third, 129 << 20)).toThrow(/^TXN_OVERLOADED/);
});
