import { KvsError } from "@kvs/env";
import {
  type Database,
  type ExecutorDatabase,
  type RequestType,
  type Transaction,
  protocolError,
  resolveAcross,
  transactionAcross,
} from "@kvs/protocol/internal";
import { restoreCopy } from "@kvs/txn";
import { expect, expectTypeOf, test } from "vitest";
import { decisionCount, intercepted } from "../src/scenarios/across/intercepted.ts";
import { type AcrossWorld, addOne, counts, lost, withClusters } from "./across-world.ts";

const EMBEDDED = { clusters: [] };
const NOTHING_DONE = { committed: [], rolledBack: [], inDoubt: [] };

/** Runs `addOne` until it is about to send a request, and lets it hang there. */
function hangAt(type: RequestType, databases: readonly Database[]): Promise<void> {
  return new Promise((resolve, reject) => {
    const hang = (): Promise<never> => new Promise(() => resolve());
    addOne(databases.map((db) => intercepted(db, type, hang))).catch(reject);
  });
}

async function dieAt(world: AcrossWorld, type: RequestType, names = ["a", "b"]): Promise<void> {
  const databases = await Promise.all(names.map((name) => world.connect(name)));
  await hangAt(type, databases);
  await Promise.all(databases.map((db) => db.close()));
}

/** Does `first` in place of the first request of a type. */
function once(db: Database, type: RequestType, first: Parameters<typeof intercepted>[2]): Database {
  let count = 0;
  return intercepted(db, type, (send, request) => (count++ === 0 ? first(send, request) : send()));
}

async function settled(world: AcrossWorld, db: Database): Promise<void> {
  await world.until(async () => (await db.inDoubt()).length === 0);
}

test("sixteen callers commit in an embedded store, a server and a cluster, and leave nothing behind", () =>
  withClusters({ clusters: [["a"], ["b1", "b2", "b3"]] }, async (world) => {
    const all = [await world.open("e"), await world.connect("a"), await world.connect("b1")];

    await Promise.all(Array.from({ length: 16 }, () => addOne(all)));

    expect(await counts(...all)).toEqual([16, 16, 16]);
    for (const db of all) expect([await db.inDoubt(), await decisionCount(db)]).toEqual([[], 0]);
  }));

test("a write that follows from a pending read of another database, and fails, rolls both back", () =>
  withClusters({ clusters: [["a"]] }, async (world) => {
    const [remote, local] = [await world.connect("a"), await world.open("e")];

    const call = transactionAcross([remote, local], async ([from, to]) => {
      await from.put("n", 1);
      from
        .get("n")
        .then(() => to.put("n", 1, { ifVersion: 7 }))
        .catch(() => undefined);
    });

    await expect(call).rejects.toMatchObject({ code: "VERSION_MISMATCH" });
    expect(await counts(remote, local)).toEqual([0, 0]);
  }));

test("the body gets a tuple, and its result is returned", () =>
  withClusters(EMBEDDED, async (world) => {
    const [a, b] = [await world.open("a"), await world.open("b")];

    const result = await transactionAcross([a, b], async (transactions) => {
      expectTypeOf(transactions).toEqualTypeOf<[Transaction, Transaction]>();
      const savepoint = await transactions[0].savepoint();
      await transactions[0].put("n", 9);
      await transactions[0].rollbackTo(savepoint);
      await transactions[1].collection("things").insert({ _id: "x" });
      return "done";
    });

    expect([result, await counts(a), await b.collection("things").count()]).toEqual([
      "done",
      [0],
      1,
    ]);
  }));

test.each([
  ["throws", (): Promise<void> => Promise.reject(new Error("no funds")), /no funds/],
  ["commits the home", ([ta]: Transaction[]) => ta!.commit(), /must not call commit/],
  ["prepares", ([, tb]: Transaction[]) => tb!.prepare("mine"), /must not call prepare/],
  ["rolls the home back", ([ta]: Transaction[]) => ta!.rollback(), /TXN_ENDED/],
  ["rolls another back", ([, tb]: Transaction[]) => tb!.rollback(), /TXN_ENDED/],
])("a body that %s changes nothing and keeps no lock", (_what, end, error) =>
  withClusters({ clusters: [["a"]] }, async (world) => {
    const all = [await world.connect("a"), await world.open("b")];

    const running = transactionAcross(all, async (transactions) => {
      for (const tx of transactions) await tx.put("n", 1);
      await end(transactions);
    });

    await expect(running).rejects.toThrow(error);
    expect(await counts(...all)).toEqual([0, 0]);
    for (const db of all)
      expect((await db.stats()).transactions).toMatchObject({ open: 0, locks: 0, inDoubt: 0 });
  }),
);

test("a database that is given twice has one transaction, and two of one store have one each", () =>
  withClusters({ clusters: [["a"]] }, async (world) => {
    const [one, same] = [await world.connect("a"), await world.connect("a")];
    const other = await world.connect("a", {}, "other");

    await addOne([one]);
    await addOne([one, one, same]);
    await addOne([one, other, same]);

    expect(await counts(one, other)).toEqual([6, 1]);
    expect((await one.stats()).transactions).toMatchObject({ open: 0, inDoubt: 0 });
  }));

test("write skew over two stores is a conflict, although each only reads one of them", () =>
  withClusters(EMBEDDED, async (world) => {
    const all = [await world.open("a"), await world.open("b")] as const;
    const leave = (own: 0 | 1): Promise<void> =>
      transactionAcross(all, async (transactions) => {
        const hasOtherLeft = await transactions[1 - own]!.get("n");
        await world.sleep(10);
        if (hasOtherLeft === undefined) await transactions[own].put("n", 1);
      });

    await Promise.all([leave(0), leave(1)]);

    expect((await counts(...all)).toSorted((x, y) => x - y)).toEqual([0, 1]);
  }));

test("a deadlock over two stores ends by a lock timeout and a retry", () =>
  withClusters(EMBEDDED, async (world) => {
    const [a, b] = [await world.open("a"), await world.open("b")];

    await Promise.all([addOne([a, b]), addOne([b, a])]);

    expect(await counts(a, b)).toEqual([2, 2]);
  }));

test.each([
  ["prepare", true, 2],
  ["prepare", false, 2],
  ["commit", true, 1],
  ["commit", false, 2],
  ["applyDecision", true, 1],
  ["applyDecision", false, 1],
] as const)(
  "after a lost %s (executed: %s) the body has run %i times, and counts once",
  (type, isSent, runs) =>
    withClusters({ hasPeers: false }, async (world) => {
      const all = [await world.connect("a"), await world.connect("b")];
      const lose = async (send: () => Promise<unknown>): Promise<never> => {
        if (isSent) await send();
        else world.simulation.network.resetConnections("client", type === "commit" ? "a" : "b");
        throw lost();
      };
      let runCount = 0;

      await addOne(
        all.map((db) => once(db, type, lose)),
        () => runCount++,
      );

      expect([runCount, await counts(...all), await all[1]!.inDoubt()]).toEqual([runs, [1, 1], []]);
    }),
);

test("a connection that breaks while the decision is recorded makes the body run again", () =>
  withClusters({ hasPeers: false }, async (world) => {
    const [a, b] = [await world.connect("a"), await world.connect("b")];
    const breaking = once(a, "recordDecision", (send) => {
      const answer = send();
      world.simulation.network.resetConnections("client", "a");
      return answer;
    });

    await transactionAcross([breaking, b], async (transactions) => {
      await world.sleep(100);
      for (const tx of transactions) await tx.put("n", 1);
    });

    expect(await counts(a, b)).toEqual([1, 1]);
  }));

test("a client that asks after the home has removed the decision does not repeat the body", () =>
  withClusters({}, async (world) => {
    const [a, b] = [await world.connect("a"), await world.connect("b")];
    const slow = once(a, "commit", async (send) => {
      await send();
      await world.sleep(40_000);
      expect(await decisionCount(a)).toBe(0);
      throw lost();
    });

    await addOne([slow, b]);

    expect(await counts(a, b)).toEqual([1, 1]);
  }));

test("a participant that asks while the client is only slow waits for the home's commit", () =>
  withClusters({}, async (world) => {
    const [a, b] = [await world.connect("a"), await world.connect("b")];
    const slow = once(a, "commit", (send) => world.sleep(8000).then(send));
    let runCount = 0;

    await transactionAcross(
      [slow, b],
      async (transactions) => {
        runCount++;
        for (const tx of transactions) await tx.put("n", 1);
      },
      { mode: "optimistic" },
    );

    expect([runCount, await counts(a, b)]).toEqual([1, [1, 1]]);
  }));

test("a deposed leader of the home does not answer that a transaction is aborted", () =>
  withClusters({ clusters: [["a", "a2", "a3"], ["b"]], hasPeers: false }, async (world) => {
    const [a, b] = [await world.connect("a"), await world.connect("b")];
    await addOne([a, b]);
    const [name, node] = [...world.nodes].find(
      ([each, { isLeading }]) => each !== "b" && isLeading,
    )!;
    const deposed = await node.open("app");
    world.simulation.network.partition([[name], ["a", "a2", "a3"].filter((each) => each !== name)]);
    const [{ id: timeline }] = node.history as [(typeof node.history)[number]];
    const request = {
      type: "askDecision",
      id: "1".repeat(32),
      secret: "2".repeat(32),
      timeline,
    } as const;

    const asking = (deposed as unknown as ExecutorDatabase).executor.execute(request, {});

    await expect(asking).rejects.toBeInstanceOf(KvsError);
  }));

test.each([
  ["commit", 0, "rolledBack"],
  ["applyDecision", 1, "committed"],
] as const)(
  "resolveAcross settles embedded stores whose program died before %s",
  (type, count, list) =>
    withClusters(EMBEDDED, async (world) => {
      const before = [await world.open("a"), await world.open("b")];
      await hangAt(type, before);
      for (const db of before) await db.close();
      const [a, b] = [await world.open("a"), await world.open("b")];
      const { globalId } = (await b.inDoubt())[0]!;

      const alone = await resolveAcross([b]);
      const together = await resolveAcross([b, a]);

      expect(alone.inDoubt).toEqual([
        {
          globalId,
          reason: expect.stringContaining("home store, which decides its outcome, was not found"),
        },
      ]);
      expect(together).toEqual({ ...NOTHING_DONE, [list]: [globalId] });
      expect([await counts(a, b), await decisionCount(a)]).toEqual([[count, count], 0]);
    }),
);

test("a server is the home of an embedded store, which a blocked transaction resolves by itself", () =>
  withClusters({ clusters: [["a"]] }, async (world) => {
    const [embedded, a] = [await world.open("e"), await world.connect("a")];
    await hangAt("applyDecision", [embedded, a]);
    expect([await counts(embedded, a), await a.inDoubt()]).toEqual([[0, 1], []]);

    await addOne([embedded, a]);

    expect(await counts(embedded, a)).toEqual([2, 2]);
  }));

test.each([
  ["before", { inDoubt: [expect.anything()] }],
  ["after", { committed: [expect.anything()] }],
])("an embedded home that is restored from %s its decision never says aborted", (when, done) =>
  withClusters(EMBEDDED, async (world) => {
    const [a, b] = [await world.open("a"), await world.open("b")];
    await addOne([a, b]);
    if (when === "before") await restoreCopy(world.environment, a.backup().copy(), "copy");
    await hangAt("applyDecision", [a, b]);
    if (when === "after") await restoreCopy(world.environment, a.backup().copy(), "copy");

    const resolution = await resolveAcross([await world.open("copy"), b]);

    expect(resolution).toEqual({ ...NOTHING_DONE, ...done });
  }),
);

test("a server that is restored from before its decision leaves its participant in doubt", () =>
  withClusters({}, async (world) => {
    const [a, b] = [await world.connect("a"), await world.connect("b")];
    await addOne([a, b]);
    await restoreCopy(world.simulation.host("a").environment, a.backup().copy(), "copy");
    await dieAt(world, "applyDecision");
    world.paths.set("a", "copy");
    world.restart("a");

    await world.sleep(20_000);

    expect(await resolveAcross([await world.connect("a"), b])).toEqual({
      ...NOTHING_DONE,
      inDoubt: [
        { globalId: expect.any(String), reason: expect.stringMatching(/restored or promoted$/) },
      ],
    });
  }));

test("a participant that is restored from before its commit does not take a removed decision for an abort", () =>
  withClusters(EMBEDDED, async (world) => {
    const [a, b] = [await world.open("a"), await world.open("b")];
    await hangAt("applyDecision", [a, b]);
    await restoreCopy(world.environment, b.backup().copy(), "copy");
    await resolveAcross([a, b]);
    await world.sleep(1000);

    const { inDoubt } = await resolveAcross([a, await world.open("copy")]);

    expect(inDoubt.map(({ reason }) => reason)).toEqual([
      expect.stringMatching(/^this store was restored/),
    ]);
  }));

test("the role write is enough, and does not let its holder decide another's transaction", () =>
  withClusters({ hasPeers: false }, async (world) => {
    const connectAs = async (user: string, role: string): Promise<Database[]> => {
      const connect = async (name: string): Promise<Database> => {
        const root = await world.connect(name, { user: "root", password: "root" });
        await root.users().create(user, { password: user, roles: [role] });
        return world.connect(name, { user, password: user });
      };
      return [await connect("a"), await connect("b")];
    };
    for (const name of ["a", "b"])
      await (
        await world.connect(name)
      )
        .users()
        .create("root", { password: "root", roles: ["admin"] });
    const [writers, readers] = [await connectAs("w", "write@app"), await connectAs("r", "read")];
    const guessing = intercepted(writers[1]!, "applyDecision", async (send, request) => {
      const guess = { ...request, isCommit: false, secret: "0".repeat(32) };
      const deciding = (writers[1] as ExecutorDatabase).executor.execute(guess, {});
      await expect(deciding).rejects.toMatchObject({ code: "FORBIDDEN" });
      return send();
    });

    await addOne([writers[0]!, guessing]);

    expect(await counts(...writers)).toEqual([1, 1]);
    expect(await resolveAcross(writers)).toEqual(NOTHING_DONE);
    await expect(addOne(readers)).rejects.toMatchObject({ code: "FORBIDDEN" });
  }));

test("a server that lacks the request is refused before the body runs", () =>
  withClusters({ clusters: [["a"], ["b"]] }, async (world) => {
    const [a, b] = [await world.connect("a"), await world.connect("b")];
    const unknown = protocolError("PROTOCOL_UNKNOWN_CODE", "no request with code 55");
    const old = intercepted(b, "enlist", () => Promise.reject(unknown));

    await expect(addOne([a, old], expect.unreachable)).rejects.toThrow("PROTOCOL_UNKNOWN_CODE");

    expect((await a.stats()).transactions.open).toBe(0);
  }));

test("a wrong secret is refused also while the participant is still being prepared", () =>
  withClusters(EMBEDDED, async (world) => {
    const [a, b] = [await world.open("a"), await world.open("b")];
    const raced = intercepted(b, "prepare", async (send, request) => {
      const id = (request as { globalId: string }).globalId.split("-")[1]!;
      const guess = {
        id,
        secret: "0".repeat(32),
        participant: 0,
        isCommit: false,
        timeline: undefined,
      };
      const preparing = send();
      const deciding = (b as ExecutorDatabase).executor.execute(
        { type: "applyDecision", ...guess },
        {},
      );
      await expect(deciding).rejects.toMatchObject({ code: "FORBIDDEN" });
      return preparing;
    });

    await addOne([a, raced]);

    expect(await counts(a, b)).toEqual([1, 1]);
  }));

test("a read of one database does not commit with a value that a committed transaction is about to replace", () =>
  withClusters(EMBEDDED, async (world) => {
    const [a, b] = [await world.open("a"), await world.open("b")];
    await hangAt("applyDecision", [a, b]);

    const reading = transactionAcross([b], ([tx]) => tx.get("n"), { attempts: 1 });

    await expect(reading).rejects.toMatchObject({ code: "TXN_CONFLICT" });
  }));

test("a participant that has lost its commit does not make the client repeat the body", () =>
  withClusters(EMBEDDED, async (world) => {
    const [a, b] = [await world.open("a"), await world.open("b")];
    let standby = b;
    const home = once(a, "commit", async (send) => {
      await send();
      await restoreCopy(world.environment, b.backup().copy(), "copy");
      await resolveAcross([a, b]);
      await world.sleep(1000);
      standby = await world.open("copy");
      throw lost();
    });
    const failingOver = intercepted(b, "applyDecision", async (_send, request) =>
      (standby as ExecutorDatabase).executor.execute(request, {}),
    );

    await expect(addOne([home, failingOver])).rejects.toMatchObject({
      code: "TXN_IN_DOUBT",
      outcome: "unknown",
    });

    expect(await counts(a)).toEqual([1]);
  }));

test("the program goes on asking for an embedded participant after it has given up", () =>
  withClusters(EMBEDDED, async (world) => {
    const [a, b] = [await world.open("a"), await world.open("b")];
    let isAway = true;
    const away = intercepted(a, "askDecision", (send) =>
      isAway ? Promise.reject(lost()) : send(),
    );
    const home = once(away, "commit", (send) => send().then(() => Promise.reject(lost())));
    await expect(addOne([home, b])).rejects.toMatchObject({ code: "TXN_IN_DOUBT" });
    await world.sleep(12_000);

    isAway = false;
    await settled(world, b);

    expect(await counts(a, b)).toEqual([1, 1]);
  }));

test("reads that are too many to keep do not cover the decision of another database of the store", () =>
  withClusters({ clusters: [["a"]] }, async (world) => {
    const [home, other] = [await world.connect("a"), await world.connect("a", {}, "other")];
    const keys = Array.from({ length: 1100 }, (_, at) => String(at).padEnd(1000, "k"));
    const body = async ([ta, tb]: [Transaction, Transaction]): Promise<void> => {
      await ta.put("n", await tb.collection("things").count());
      await Promise.all(keys.map((key) => tb.get(key)));
    };

    await transactionAcross([home, other], body, { attempts: 2 });

    expect(await home.kv.get("n")).toBe(0);
  }));

test("wrong arguments are named", () =>
  withClusters(EMBEDDED, async (world) => {
    const a = await world.open("a");
    const call = transactionAcross as (...given: unknown[]) => Promise<unknown>;
    const body = async (): Promise<void> => {};

    await expect(call(a, body)).rejects.toThrow(/must be an array/);
    await expect(call([], body)).rejects.toThrow(/must be an array/);
    await expect(call([a, Promise.resolve(a)], body)).rejects.toThrow(/\[1\] is a promise/);
    await expect(call([a, a.kv], body)).rejects.toThrow(/\[1\] must be a database/);
    await expect(call([a])).rejects.toThrow(
      /second argument of transactionAcross must be a function/,
    );
    await expect(call([a], body, { readOnly: true })).rejects.toThrow(/no common snapshot/);
    await expect(call([a], body, { atempts: 1 })).rejects.toThrow(/attempts/);
  }));
