/** The writes of `tx.atCommit` where they meet hosting programs, limits and `close`. round-trips.slow.test.ts has their way to the server. */
import { type Database, type Transaction, transactionAcross } from "@kvs/protocol";
import { expect, test } from "vitest";
import { withAccess } from "./access/access-world.ts";
import { failureOf, withServer } from "./world.ts";

async function note(tx: Pick<Transaction, "atCommit">, count: number): Promise<void> {
  for (let key = 0; key < count; key++) tx.atCommit.put(key, 1);
}

async function keysOf(db: Database): Promise<unknown[]> {
  return (await db.kv.scan().toArray()).map(({ key }) => key);
}

function onBegin(db: Database, begun: (tx: Transaction) => void): void {
  const begin = db.begin.bind(db);
  db.begin = async (options) => {
    const tx = await begin(options);
    begun(tx);
    return tx;
  };
}

test.each(["commit", "prepare"])(
  "a client's %s has what a hosting program has noted",
  async (end) => {
    await withServer(
      { change: (db) => onBegin(db, (tx) => tx.atCommit.put("host", 1)) },
      async ({ connect }) => {
        const db = await connect();

        await db.transaction(async (tx) => {
          tx.atCommit.put("client", 1);
          if (end === "prepare") await tx.prepare("p");
        });
        if (end === "prepare") await db.commitPrepared("p");

        expect(await keysOf(db)).toEqual(["client", "host"]);
      },
    );
  },
);

test.each([false, true])(
  "a client's rollbackTo drops only what the host has noted since; rollbackTo replaced: %s",
  async (isReplaced) => {
    let hosted!: Transaction;
    const begun = (tx: Transaction): void => {
      hosted = tx;
      if (isReplaced) tx.rollbackTo = tx.rollbackTo.bind(tx);
    };
    await withServer({ change: (db) => onBegin(db, begun) }, async ({ connect }) => {
      const db = await connect();
      const tx = await db.begin();
      hosted.atCommit.put("before", 1);
      const savepoint = await tx.savepoint();
      hosted.atCommit.put("after", 1);

      await tx.rollbackTo(savepoint);
      await tx.commit();

      expect(await keysOf(db)).toEqual(["before"]);
    });
  },
);

test.each([false, true])(
  "close waits for a commit of 300 noted writes; under rules: %s",
  (isRuled) =>
    withAccess({}, async (world) => {
      const db = await world.user("ada", "admin");
      await db.collection("c").setRules({ read: {}, write: {} });
      const tx = await (isRuled ? db.as({ sub: "ada" }) : db).begin();
      for (let n = 0; n < 300; n++) tx.atCommit.collection("c").insert({ n });

      await Promise.all([tx.commit(), db.close()]);

      expect(await world.root.collection("c").count()).toBe(300);
    }),
);

test("close waits for a commit behind an unanswered begin", () =>
  withServer({}, async ({ connect, environment }) => {
    const db = await connect();
    await db.kv.put("a", 1);

    await db.transaction(async (tx) => {
      void tx.put("b", 1);
      environment.clock.defer(() => void db.close());
    });

    expect(await keysOf(await connect())).toEqual(["a", "b"]);
  }));

test("the calls behind a lock timeout get that error, which is retried", () =>
  withServer({}, async ({ connect }) => {
    const db = await connect();
    await db.collection("c").insert({ _id: "n" });
    const [holder, tx] = [await db.begin(), await db.begin()];
    await holder.collection("c").update("n", { n: 1 });

    const calls = [tx.collection("c").update("n", { n: 2 }), tx.put("a", 1)];

    for (const error of await Promise.all(calls.map(failureOf)))
      expect(error).toMatchObject({ code: "TXN_LOCK_TIMEOUT", retryable: true });
  }));

test.each([
  [20, 300],
  [200, 21],
])(
  "%i transactions of %i noted writes leave room for the lock holder's commit",
  async (count, writes) => {
    await withServer({}, async ({ connect, sleep }) => {
      const db = await connect();
      const holder = await db.begin();
      await holder.put(0, 1);
      const all = Array.from({ length: count }, () =>
        db.transaction((tx) => note(tx, writes), { attempts: 1 }),
      );
      await sleep(100);

      await Promise.all([holder.commit(), ...all]);

      expect(await keysOf(db)).toHaveLength(writes);
    });
  },
);

test.each([1, 8])("%i workers fit into as many requests of a client", async (requestsMax) => {
  await withServer({}, async ({ connect }) => {
    const db = await connect({ requestsMax });
    await db.kv.put(0, 0);

    await Promise.all(
      Array.from({ length: requestsMax }, (_, key) =>
        db.transaction((tx) => tx.put(key, 1), { attempts: 1 }),
      ),
    );

    expect(await keysOf(db)).toHaveLength(requestsMax);
  });
});

test.each(["transactionAcross", "a replaced begin"])(
  "a retry after OVERLOADED sends singly with %s",
  async (way) => {
    await withServer({ server: { limits: { requestsMax: 3 } } }, async ({ connect }) => {
      const db = await connect();

      if (way === "transactionAcross") {
        await transactionAcross([db], ([tx]) => note(tx, 10), { attempts: 2 });
      } else {
        onBegin(db, () => undefined);
        await db.transaction((tx) => note(tx, 10), { attempts: 2 });
      }

      expect(await keysOf(db)).toHaveLength(10);
    });
  },
);
