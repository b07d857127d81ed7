import { type Connection, type Environment } from "@kvs/env";
import { type Database, type Transaction } from "@kvs/protocol";
import { expect, test } from "vitest";
import { withAccess } from "./access/access-world.ts";
import { NODES, withReplicas } from "./replicated-world.ts";
import { failureOf, withServer } from "./world.ts";

type Body = (tx: Transaction) => Promise<unknown>;

interface Tap {
  /** The frames that were sent after something had arrived: one for each round trip. */
  trips: number;
  /** Breaks the connection in place of the next frame in this direction. */
  loses: "request" | "answer" | undefined;
}

function tap({ network }: Environment): Tap {
  const state: Tap = { trips: 0, loses: undefined };
  const connect = network.connect.bind(network);
  network.connect = async (...given) => {
    const connection = await connect(...given);
    const [send, start] = [connection.send.bind(connection), connection.start.bind(connection)];
    let [hasHeard, isBroken] = [true, false];
    const passes = (what: Tap["loses"]): boolean => {
      if (isBroken || state.loses !== what) return !isBroken;
      [state.loses, isBroken] = [undefined, true];
      connection.close("discard");
      return false;
    };
    return Object.assign(connection, {
      send(frame) {
        state.trips += Number(hasHeard);
        hasHeard = false;
        return !passes("request") || send(frame);
      },
      start: (handler) =>
        start({
          ...handler,
          frame(bytes) {
            hasHeard = true;
            if (passes("answer")) handler.frame(bytes);
          },
        }),
    } satisfies Partial<Connection>);
  };
  return state;
}

const ADD = ["n", { $inc: { n: 1 } }, { upsert: true }] as const;

/** Each adds 2 to a counter, in so many round trips. */
const BODIES: readonly (readonly [name: string, trips: number, Body])[] = [
  [
    "two writes in turn",
    3,
    async (tx) => {
      await tx.collection("c").update(...ADD);
      await tx.collection("c").update(...ADD);
    },
  ],
  [
    "several first calls at once",
    2,
    (tx) => {
      const c = tx.collection("c");
      return Promise.all([c.update(...ADD), c.find().toArray(), tx.savepoint(), c.update(...ADD)]);
    },
  ],
  [
    "a write that is not awaited",
    2,
    async (tx) => {
      void tx.collection("c").update(...ADD);
      tx.atCommit.collection("c").update(...ADD);
    },
  ],
  [
    "a query and atCommit",
    2,
    async (tx) => {
      await tx.collection("c").find().toArray();
      await addAtCommit(tx);
    },
  ],
  ["atCommit alone", 1, addAtCommit],
];

async function addAtCommit(tx: Transaction): Promise<void> {
  tx.atCommit.collection("c").update(...ADD);
  tx.atCommit.collection("c").update(...ADD);
}

async function expectAdded(db: Database, n: number): Promise<void> {
  expect(await db.collection("c").get("n")).toEqual({ _id: "n", n });
  expect((await db.stats()).transactions).toMatchObject({ open: 0, locks: 0 });
}

/** Opens the session, and makes the collection. */
async function warmed<T extends Database>(connecting: Promise<T>): Promise<T> {
  const db = await connecting;
  await db.collection("c").insert({ _id: "n", n: 0 });
  return db;
}

test.each(BODIES)("a transaction with %s takes %i round trips", (_, trips, body) =>
  withAccess({}, async (world) => {
    const wire = tap(world.environment);
    const db = await warmed(world.user("ada", "admin"));
    await db.collection("c").setRules({ read: {}, write: {} });

    for (const handle of [db, db.as({ sub: "ada" })]) {
      wire.trips = 0;
      await handle.transaction(body);
      expect(wire.trips).toBe(trips);
    }

    await expectAdded(db, 4);
  }),
);

test("a body without requests takes one round trip, whether it returns or throws", () =>
  withAccess({}, async (world) => {
    const wire = tap(world.environment);
    const db = await warmed(world.user("ada", "admin"));
    wire.trips = 0;

    await db.transaction(async () => undefined);
    expect(await failureOf(db.transaction(() => Promise.reject(new Error("own"))))).toEqual(
      new Error("own"),
    );

    expect(wire.trips).toBe(2);
    await expectAdded(db, 0);
  }));

test.each(BODIES)("one attempt with %s outlives a begin that is lost or refused", (_, __, body) =>
  withReplicas({}, async (world) => {
    await world.leader();
    const other = await warmed(world.connect());
    const wire = tap(world.environment);
    const db = await world.connect();
    await db.kv.put("session", 1);
    const faults = [
      async () => void (wire.loses = "request"),
      async () => void (wire.loses = "answer"),
      async () => {
        const leader = await world.leader();
        await other.cluster().transferLeadership(NODES.find((name) => name !== leader));
      },
      async () => world.kill(await world.leader()),
    ];

    for (const [at, fault] of faults.entries()) {
      await fault();
      await db.transaction(body, { attempts: 1 });
      await expectAdded(db, 2 * (at + 1));
    }
  }),
);

test("a commit with writes whose answers are lost takes effect once", () =>
  withReplicas({}, async (world) => {
    await world.leader();
    const wire = tap(world.environment);
    const db = await warmed(world.connect());
    const losses: Tap["loses"][] = ["request", "answer"];

    await db.transaction(async (tx) => {
      await tx.get("a");
      await addAtCommit(tx);
      wire.loses = losses.shift();
    });

    expect(losses).toEqual([]);
    await expectAdded(db, 2);
  }));

test.each([false, true])(
  "the body knows the server's id before its first call; begin replaced: %s",
  async (isReplaced) => {
    const change = (database: Database): void => {
      if (isReplaced) database.begin = database.begin.bind(database);
    };
    await withServer({ change }, async ({ connect }) => {
      const ids = new Set<string>();
      for (const db of [await connect(), await connect()]) {
        await db.transaction(async (tx) => {
          const { id } = tx;
          ids.add(id);
          await tx.put("a", 1);
          const other = await db.begin();
          expect(await failureOf(other.put("a", 2))).toMatchObject({ details: { holder: id } });
        });
      }
      expect(ids.size).toBe(2);
    });
  },
);

test("a begin that fails for good fails the transaction, even if the body catches it", () =>
  withServer({ server: { limits: { transactionsMax: 1 } } }, async ({ connect }) => {
    const db = await connect();
    await db.begin();

    const error = await failureOf(
      db.transaction((tx) => tx.put("a", 1).catch(() => undefined), { attempts: 1 }),
    );

    expect(error).toMatchObject({ code: "TOO_MANY_TRANSACTIONS", outcome: "none" });
  }));

test("a write that the server has no room for stops the commit behind it", () =>
  withServer({ server: { limits: { requestsMax: 2 } } }, async ({ connect }) => {
    const db = await warmed(connect());
    const tx = await db.begin();
    for (const key of ["a", "b", "c"]) tx.atCommit.put(key, 1);

    expect(await failureOf(tx.commit())).toMatchObject({
      code: "OVERLOADED",
      details: { atCommit: 2 },
    });

    expect(await db.kv.scan().toArray()).toEqual([]);
  }));

test("a retry gets the writes of atCommit through a server that takes one request at a time", () =>
  withServer({ server: { limits: { requestsMax: 1 } } }, async ({ connect }) => {
    const db = await warmed(connect());

    await db.transaction(addAtCommit, { attempts: 2 });

    await expectAdded(db, 2);
  }));

test("a begin and each write of atCommit count against the rate", () =>
  withAccess({}, async (world) => {
    const { clock } = world.environment;
    await world.users.create("ada", {
      password: "ada",
      roles: ["admin"],
      limits: { requestsPerSecond: 5 },
    });
    const db = await warmed(world.connect({ user: "ada", password: "ada" }));
    const startMs = clock.monotonicMs();

    for (let left = 20; left > 0; left--) await db.transaction(addAtCommit, { attempts: 1 });

    // In simulated time, 60 requests take 12 seconds, less the first burst.
    expect(clock.monotonicMs() - startMs).toBeGreaterThan(10_000);
    await expectAdded(db, 40);
  }));

test("a prepare has the writes of atCommit, also as the first request", () =>
  withAccess({}, async ({ root }) => {
    await root.transaction((tx) => tx.prepare("empty"));
    await root.transaction((tx) => addAtCommit(tx).then(() => tx.prepare("two")));
    expect(await root.collection("c").count()).toBe(0);

    for (const id of ["empty", "two"]) await root.commitPrepared(id);

    await expectAdded(root, 2);
  }));

test("the writes of atCommit obey rules", () =>
  withAccess({}, async ({ root }) => {
    await root.collection("c").setRules({ read: {}, write: {} });

    const failure = root.as({ sub: "ada" }).transaction(async (tx) => {
      await addAtCommit(tx);
      tx.atCommit.collection("closed").insert({});
    });

    expect(await failureOf(failure)).toMatchObject({ code: "FORBIDDEN", details: { atCommit: 2 } });
    expect(await root.collection("c").count()).toBe(0);
  }));

test.each(BODIES)("closing the client under a transaction with %s leaves no doubt", (_, __, body) =>
  withAccess({}, async (world) => {
    const db = await warmed(world.user("ada", "admin"));

    const added = await db
      .transaction(async (tx) => {
        world.environment.clock.defer(() => void db.close());
        await body(tx);
      })
      .then(
        () => 2,
        (error: unknown) => (expect(error).toMatchObject({ outcome: "none" }), 0),
      );

    expect(await world.root.collection("c").get("n")).toMatchObject({ n: added });
  }),
);
