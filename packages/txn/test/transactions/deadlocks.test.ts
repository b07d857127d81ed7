import { type Environment, isKvsError, sleep } from "@kvs/env";
import { expect, test } from "vitest";

import { Store } from "../../src/index.ts";
import { type Transaction } from "../../src/transactions/transaction.ts";
import { Transactions } from "../../src/transactions/transactions.ts";
import { SMALL, bytes, codeIs, newStorage, withStore } from "../fixture.ts";

const LONG_MS = 60_000;

async function openTransactions(store: Store, environment: Environment): Promise<Transactions> {
  const preparedTree = await store.openTree("prepared");
  return Transactions.open(environment, { source: store, log: store.commitLog, preparedTree });
}

function lock(tx: Transaction, key: string): Promise<string> {
  return tx.put(bytes(key), bytes("1")).then(
    () => "held",
    (error: unknown) => (isKvsError(error) ? error.code : String(error)),
  );
}

const nothingLeft = { open: 0, locks: 0, waits: 0 };

test("a circle through two stores, which neither can see, ends with the time of a wait", () =>
  withStore(newStorage(), async (store, environment) => {
    const other = await Store.open(environment, { ...SMALL, path: "other" });
    const [here, there] = [
      await openTransactions(store, environment),
      await openTransactions(other, environment),
    ];
    const longWaits = { lockTimeoutMs: LONG_MS, timeoutMs: LONG_MS } as const;
    const one = [here.begin({ ...longWaits, lockTimeoutMs: 500 }), there.begin(longWaits)] as const;
    const two = [here.begin(longWaits), there.begin(longWaits)] as const;
    expect(await lock(one[1], "b")).toBe("held");
    expect(await lock(two[0], "a")).toBe("held");
    const [first, second] = [lock(one[0], "a"), lock(two[1], "b")];

    expect(await first).toBe("TXN_LOCK_TIMEOUT");
    await one[1].rollback(); // whoever loses one half gives up the other
    expect(await second).toBe("held");
    for (const tx of two) await tx.commit();
    expect([here.stats(), there.stats()]).toMatchObject([
      { ...nothingLeft, deadlocks: 0 },
      { ...nothingLeft, deadlocks: 0 },
    ]);
    await other.close();
  }));

test("a wait that is over makes no circle: nobody is rolled back for what was", () =>
  withStore(newStorage(), async (store, environment) => {
    const transactions = await openTransactions(store, environment);
    for (let round = 0; round < 3; round++) {
      const [a, b, c] = [
        transactions.begin({ lockTimeoutMs: LONG_MS }),
        transactions.begin({ lockTimeoutMs: LONG_MS }),
        transactions.begin({ lockTimeoutMs: 50 }),
      ];
      expect([await lock(a, "x"), await lock(b, "y"), await lock(c, "z")]).toEqual([
        "held",
        "held",
        "held",
      ]);
      const gone = lock(c, "x"); // c waits for a, until its time is over
      if (round === 0) expect(await gone).toBe("TXN_LOCK_TIMEOUT");
      else await c.rollback();
      expect(["TXN_LOCK_TIMEOUT", "TXN_ENDED"]).toContain(await gone);
      const taken = lock(a, "z"); // a circle, if c still waited
      expect(await taken).toBe("held");
      const waiting = lock(b, "x");
      await a.commit();
      expect(await waiting).toBe("held");
      await b.commit();
    }
    expect(transactions.stats()).toMatchObject({ ...nothingLeft, deadlocks: 0 });
  }));

test("a crash ends all waits: in the next life there is no circle of old ones, and new ones are found", async () => {
  const storage = newStorage();
  for (let life = 0; life < 3; life++) {
    await withStore(storage, async (store, environment) => {
      const transactions = await openTransactions(store, environment);
      const { prepared } = transactions;
      if (life === 0) {
        const kept = transactions.begin();
        await lock(kept, "kept");
        await prepared.prepare(kept, "gid", "somebody");
      }
      expect(transactions.stats()).toMatchObject({ open: 0, locks: 1, waits: 0, deadlocks: 0 });
      const options = { lockTimeoutMs: LONG_MS };
      const [a, b, c] = [
        transactions.begin(options),
        transactions.begin(options),
        transactions.begin({ lockTimeoutMs: 10 }),
      ];
      expect([await lock(a, "x"), await lock(b, "y")]).toEqual(["held", "held"]);
      expect(await lock(c, "kept")).toBe("TXN_LOCK_TIMEOUT"); // in doubt, and in no circle
      const half = lock(b, "x"); // half of a circle: the other half was of an earlier life
      await sleep(environment.clock, 1);
      expect(transactions.stats().deadlocks).toBe(0);
      if (life === 1) return; // the power fails while one waits
      expect(await Promise.all([lock(a, "y"), half])).toEqual(["held", "TXN_DEADLOCK"]);
      expect(b.isOpen).toBe(false);
      await a.commit();
      expect(transactions.stats()).toMatchObject({ open: 0, locks: 1, waits: 0, deadlocks: 1 });
      await expect(b.commit()).rejects.toEqual(codeIs("TXN_DEADLOCK"));
    });
  }
});
