/** Commands as they are on the wire, in virtual time. MongoDB 8.3 gives the same codes, where it has the same rule. */
import { encodeUtf8 } from "@kvs/codec/internal";
import { hostedExecutor } from "@kvs/protocol/internal";
import { EngineDatabases } from "@kvs/server/testing";
import { type Document, Long, Timestamp } from "bson";
import { expect, test } from "vitest";
import type { Command } from "../../src/command.ts";
import { ServerParameters } from "../../src/parameters.ts";
import { Snapshots } from "../../src/sessions/snapshots.ts";
import { Transactions } from "../../src/sessions/transactions.ts";
import { type Cluster, NODES, withCluster } from "./cluster.ts";

type Ask = (command: Document) => Promise<Document | undefined>;

const FIND = { find: "things" };
const OK = { ok: 1 };
const NO_SUCH = { codeName: "NoSuchTransaction", errorLabels: ["TransientTransactionError"] };

function insert(_id: number): Document {
  return { insert: "things", documents: [{ _id }] };
}

function found(...ids: number[]): Document {
  return { cursor: { firstBatch: ids.map((_id) => ({ _id })) } };
}

function withNode(body: (ask: Ask, cluster: Cluster) => Promise<void>): Promise<void> {
  return withCluster({ names: ["n1"] }, async (cluster) => {
    await cluster.primary();
    await body((command) => cluster.ask("n1", command), cluster);
  });
}

/** Sends each command, and compares its answer; a text stands for the name of an error. */
async function play(ask: Ask, steps: readonly (readonly [Document, Document | string])[]) {
  for (const [at, [command, wanted]] of steps.entries()) {
    const answer = typeof wanted === "string" ? { codeName: wanted } : wanted;
    expect({ at, ...(await ask(command)) }).toMatchObject({ at, ...answer });
  }
}

test("members that are malformed, or do not fit together, are refused", () =>
  withNode(async (ask, cluster) => {
    const session = cluster.session();
    const after = new Timestamp({ t: 5, i: 1 });
    await play(ask, [
      [{ ...insert(1), txnNumber: 1 }, "InvalidOptions"],
      [{ ...insert(1), txnNumber: 1, lsid: { id: 1 } }, "TypeMismatch"],
      [{ ...insert(1), ...session.write(1), txnNumber: Long.MAX_VALUE }, "BadValue"],
      [{ ...insert(1), lsid: session.lsid, autocommit: false }, "InvalidOptions"],
      [{ ...insert(1), ...session.write(1), autocommit: true }, "InvalidOptions"],
      [{ ...insert(1), ...session.write(1), startTransaction: true }, "InvalidOptions"],
      [{ ...FIND, ...session.write(1) }, "NotARetryableWriteCommand"],
      [{ ...insert(1), writeConcern: { w: 51 } }, "FailedToParse"],
      [{ ...insert(1), writeConcern: { x: 1 } }, "IDLUnknownField"],
      [{ ...FIND, readConcern: { level: "x" } }, "BadValue"],
      [{ ...FIND, readConcern: { afterClusterTime: 5 } }, "TypeMismatch"],
      [{ ...FIND, readConcern: { level: "available", afterClusterTime: after } }, "InvalidOptions"],
      [{ ...insert(1), readConcern: { level: "snapshot" } }, "InvalidOptions"],
      [{ ...FIND, readConcern: { atClusterTime: after } }, "InvalidOptions"],
      [{ ...FIND, readConcern: { level: "snapshot", atClusterTime: after } }, "SnapshotTooOld"],
      [{ ...FIND, readConcern: { provenance: "x" } }, "BadValue"],
      [{ ...FIND, readConcern: { provenance: "clientSupplied" } }, OK],
      [{ ...insert(1), writeConcern: { w: [1] } }, "FailedToParse"],
      [{ ...insert(1), writeConcern: { j: "yes" } }, "TypeMismatch"],
      [{ ...insert(1), writeConcern: { wtimeout: 2 ** 31 } }, "FailedToParse"],
      [{ killCursors: 1, cursors: [] }, "TypeMismatch"],
      [{ ...FIND, ...session.start(1), readConcern: { level: "linearizable" } }, "InvalidOptions"],
      [{ ...FIND, $readPreference: { mode: "x" } }, "BadValue"],
      [{ ...FIND, maxTimeMS: 2 ** 31 }, "BadValue"],
      [{ commitTransaction: 1 }, "InvalidOptions"],
      [{ endSessions: 1 }, "TypeMismatch"],
      [{ killAllSessions: [{ user: "ann", db: "admin" }] }, "CommandNotSupported"],
      [{ nothing: 1 }, "CommandNotFound"],
      [FIND, found()],
    ]);
  }));

test("a number serves one write or one transaction, and only grows", () =>
  withNode(async (ask, cluster) => {
    const session = cluster.session();
    await play(ask, [
      [{ ...insert(1), ...session.write(5) }, { n: 1 }],
      [{ ...insert(2), ...session.write(5) }, { n: 1 }],
      [{ ...insert(2), ...session.write(4) }, "TransactionTooOld"],
      [session.commit(4), "TransactionTooOld"],
      [session.commit(5), NO_SUCH],
      [{ ...insert(2), ...session.within(6) }, NO_SUCH],
      [{ ...insert(3), ...session.start(7) }, OK],
      [{ ...insert(2), ...session.start(7) }, "ConflictingOperationInProgress"],
      [{ ...insert(2), ...session.write(7) }, "IncompleteTransactionHistory"],
      [{ ...insert(2), ...session.start(6) }, "TransactionTooOld"],
      [{ count: "things", ...session.within(7) }, "OperationNotSupportedInTransaction"],
      [{ ...insert(2), ...session.within(7), writeConcern: { w: 1 } }, "InvalidOptions"],
      [{ ...FIND, ...session.within(7), readConcern: { level: "local" } }, "InvalidOptions"],
      [{ ...session.commit(7), $db: "app" }, "Unauthorized"],
      [session.commit(7), OK],
      [session.commit(7), OK],
      [session.abort(7), "TransactionCommitted"],
      [{ ...FIND, ...session.within(7) }, "TransactionCommitted"],
      // A commit that comes before its transaction decides it.
      [session.commit(8), NO_SUCH],
      [{ ...insert(2), ...session.start(8) }, OK],
      [session.commit(8), NO_SUCH],
      [FIND, found(1, 3)],
    ]);
  }));

test("an error, an abort, a higher number and the end of the session each end a transaction", () =>
  withNode(async (ask, cluster) => {
    await ask(insert(1));
    const ends: ((session: ReturnType<Cluster["session"]>) => [Document, Document | string])[] = [
      (each) => [{ ...insert(1), ...each.within(1) }, { writeErrors: [{ code: 11_000 }] }],
      (each) => [{ ...FIND, filter: { $no: 1 }, ...each.within(1) }, "BadValue"],
      (each) => [{ ...FIND, ...each.within(1), $db: "no name" }, "InvalidNamespace"],
      (each) => [each.abort(1), OK],
      (each) => [{ endSessions: [each.lsid] }, OK],
      (each) => [{ killSessions: [each.lsid] }, OK],
      () => [{ killAllSessions: [] }, OK],
    ];
    for (const end of ends) {
      const session = cluster.session();
      const start = { ...insert(2), ...session.start(1) };
      await play(ask, [[start, { n: 1 }], end(session), [session.commit(1), NO_SUCH]]);
    }
    const session = cluster.session();
    await play(ask, [
      [{ ...insert(2), ...session.start(1) }, OK],
      [{ refreshSessions: [session.lsid] }, OK],
      [{ ...FIND, ...session.within(1) }, found(1, 2)],
      [{ ...insert(2), ...session.write(2) }, { n: 1 }],
      [session.commit(1), NO_SUCH],
    ]);
  }));

test.each([
  { ...FIND, filter: { _id: 1 }, projection: { tax: 1 }, limit: 1, singleBatch: true },
  { ...FIND, projection: { sales: 0 } },
  {
    aggregate: "things",
    pipeline: [{ $match: { tax: null } }, { $group: { _id: 1, n: { $sum: 1 } } }],
    cursor: {},
  },
])("a transaction conflicts only with writes of the fields that it reads by %j", (read) =>
  withNode(async (ask, cluster) => {
    await ask(insert(1));
    for (const [field, outcome] of [
      ["sales", OK],
      ["tax", "WriteConflict"],
    ] as const) {
      const session = cluster.session();
      await play(ask, [
        [{ ...read, ...session.start(1) }, OK],
        [{ insert: "things", documents: [{ _id: field }], ...session.within(1) }, OK],
        [{ update: "things", updates: [{ q: { _id: 1 }, u: { $inc: { [field]: 1 } } }] }, { n: 1 }],
        [session.commit(1), outcome],
      ]);
    }
  }),
);

test("a locked document fails another transaction, and holds an autocommit write until the transaction's time is over", () =>
  withNode(async (ask, cluster) => {
    const [first, second] = [cluster.session(), cluster.session()];
    const transient = { codeName: "WriteConflict", errorLabels: ["TransientTransactionError"] };
    await play(ask, [
      [{ create: FIND.find }, OK],
      [{ ...insert(1), ...first.start(1) }, OK],
      [{ ...insert(1), ...second.start(1) }, transient],
      [{ ...insert(1), maxTimeMS: 100 }, "MaxTimeMSExpired"],
    ]);

    const waiting = ask({ ...insert(1), ...second.write(2) });
    await cluster.sleep(45_000);
    expect(await ask({ ...FIND, ...first.within(1) })).toMatchObject(found(1));

    expect(await waiting).toMatchObject({ n: 1 });
    expect(await ask(first.commit(1))).toMatchObject({
      ...NO_SUCH,
      errmsg: expect.stringContaining("more than 60 s"),
    });
  }));

test("a transaction that only reads commits, whatever others have written since", () =>
  withNode(async (ask, cluster) => {
    const session = cluster.session();
    await play(ask, [
      [insert(1), OK],
      [{ ...FIND, ...session.start(1), readConcern: { level: "snapshot" } }, found(1)],
      [insert(2), OK],
      [{ ...FIND, ...session.within(1) }, found(1)],
      [session.commit(1), OK],
    ]);
  }));

test("a transaction over several databases takes effect in all of them, or in none", () =>
  withNode(async (ask, cluster) => {
    const session = cluster.session();
    const other = { $db: "other" };
    await play(ask, [
      [{ ...insert(1), ...session.start(1) }, OK],
      [{ ...insert(1), ...session.within(1), ...other }, OK],
      [{ ...FIND, ...other }, found()],
      [session.commit(1), OK],
      [{ ...insert(2), ...session.start(2) }, OK],
      [{ ...insert(2), ...session.within(2), ...other }, OK],
      [session.abort(2), OK],
      // What it has only read in one database keeps it from writing in another.
      [{ ...FIND, ...session.start(3), ...other }, found(1)],
      [{ ...insert(3), ...session.within(3) }, OK],
      [{ ...insert(4), ...other }, OK],
      [session.commit(3), "WriteConflict"],
      [FIND, found(1)],
      [{ ...FIND, ...other }, found(1, 4)],
      // The session's row is written also if its first database was only read.
      [{ ...FIND, ...session.start(4) }, OK],
      [{ ...insert(5), ...session.within(4), ...other }, OK],
      [session.commit(4), OK],
      [{ endSessions: [session.lsid] }, OK],
      [session.commit(4), OK],
    ]);
    await ask({ ...FIND, ...session.start(5) });
    const names = [];
    for (let at = 0; at < 16; at++)
      names.push((await ask({ ...FIND, ...session.within(5), $db: `d${at}` }))!["codeName"]);
    expect(names.slice(-2)).toEqual([undefined, "TransactionTooLarge"]);
  }));

test.each(["app", "other"])(
  "a late copy of a transaction that went on in %s is answered as committed, and does nothing",
  ($db) =>
    withNode(async (ask, cluster) => {
      const session = cluster.session();
      const add = { update: "things", updates: [{ q: {}, u: { $inc: { n: 1 } }, upsert: true }] };
      const copy: [Document, Document][] = [
        [{ ...FIND, ...session.start(1) }, OK],
        [{ ...add, ...session.within(1), $db }, OK],
        [session.commit(1), OK],
        [{ endSessions: [session.lsid] }, OK], // the node forgets it, as a new leader has
      ];

      await play(ask, [...copy, ...copy]);

      expect(await ask({ ...FIND, $db })).toMatchObject({ cursor: { firstBatch: [{ n: 1 }] } });
    }),
);

test("the reads of a snapshot see one moment in every database, until it is too old", () =>
  withNode(async (ask, cluster) => {
    const other = { $db: "other" };
    await ask(insert(1));
    const first = await ask({ ...FIND, readConcern: { level: "snapshot" } });
    const readConcern = { level: "snapshot", atClusterTime: first!["cursor"].atClusterTime };
    await play(ask, [
      [insert(2), OK],
      [{ ...insert(2), ...other }, OK],
      [{ ...FIND, readConcern }, found(1)],
      [{ ...FIND, readConcern, ...other }, found()],
      [
        { distinct: "things", key: "_id", readConcern },
        { values: [1], atClusterTime: readConcern.atClusterTime },
      ],
      [{ aggregate: "things", pipeline: [{ $out: "x" }], cursor: {}, readConcern }, { ok: 0 }],
      [{ ...FIND, readConcern: { level: "snapshot" } }, found(1, 2)],
    ]);

    await cluster.idle(301_000);

    await play(ask, [[{ ...FIND, readConcern }, "SnapshotTooOld"]]);
  }));

test("an owner's 501st snapshot takes the place of the oldest that no cursor reads", () =>
  withNode(async (ask) => {
    const read = { ...FIND, readConcern: { level: "snapshot" } };
    await ask(insert(1));
    const cursors = [(await ask({ ...read, batchSize: 0 }))!["cursor"]];
    while (cursors.length < 501) cursors.push((await ask(read))!["cursor"]);
    const at = (index: number): Document => ({
      ...FIND,
      readConcern: { level: "snapshot", atClusterTime: cursors[index].atClusterTime },
    });

    await play(ask, [
      [
        { getMore: cursors[0].id, collection: "things", readConcern: at(0)["readConcern"] },
        { cursor: { nextBatch: [{ _id: 1 }] } },
      ],
      [at(1), "SnapshotTooOld"],
      [at(2), found(1)],
    ]);
  }));

test("idle snapshots of other owners make room for an owner who has fewer", () =>
  withCluster({ names: [] }, async ({ environment }) => {
    const snapshots = new Snapshots(environment);
    const database = await new EngineDatabases(environment).open("app");
    const use = { executor: hostedExecutor(database), release: () => undefined };
    const read = async (owner: string, at?: unknown): Promise<unknown> => {
      const command = { owner, caller: {}, database: "app", open: () => use } as unknown as Command;
      return (await snapshots.read(command, at as never, () => OK))["atClusterTime"];
    };
    const oldest = await read("few");
    for (let at = 1; at < 2000; at++) await read(`busy ${at % 4}`);

    const times = [await read("new"), await read("new")];

    expect([await read("new", times[0]), await read("few", oldest)]).toEqual([times[0], oldest]);
  }));

test("accounts that open all the transactions that they may leave some to another", () =>
  withCluster({ names: [] }, async ({ environment }) => {
    const transactions = new Transactions(environment.clock, new ServerParameters());
    const begin = async (owner: string, at: number): Promise<unknown> => {
      const command = { name: "getMore", owner, caller: { shareOwner: owner } } as Command;
      const numbering = { type: "start", session: encodeUtf8(owner + at), number: 1 } as const;
      return transactions.run(command, numbering, async () => OK);
    };
    const counts = { a: 1000, b: 1000, c: 750, d: 563, e: 422 };

    for (const [owner, count] of Object.entries(counts))
      for (let at = 0; at < count; at++) await begin(owner, at);

    await expect(begin("e", 422)).rejects.toThrow(
      "e has reached its limit of 422 open transactions",
    );
    expect(await begin("quiet", 0)).toBe(OK);
    await transactions.abortAll("a");
    expect(await begin("e", 422)).toBe(OK);
  }));

test("an owner has at most 1000 open transactions", () =>
  withCluster({ names: [] }, async ({ environment }) => {
    const transactions = new Transactions(environment.clock, new ServerParameters());
    const database = await new EngineDatabases(environment).open("app");
    const use = { executor: hostedExecutor(database), release: () => undefined };
    const begin = async (owner: string, at: number): Promise<unknown> => {
      const command = { owner, caller: {}, database: "app", open: () => use } as unknown as Command;
      const numbering = { type: "start", session: encodeUtf8(owner + at), number: 1 } as const;
      return transactions.run(command, numbering, async () => OK);
    };
    for (let at = 0; at < 1000; at++) await begin("ann", at);

    await expect(begin("ann", 1000)).rejects.toThrow("too many transactions");
    expect(await begin("bob", 0)).toBe(OK);
    await transactions.endSession(encodeUtf8("ann0"));
    expect(await begin("ann", 1000)).toBe(OK);
  }));

test("a secondary serves the reads that allow it, and tells what may be repeated elsewhere", () =>
  withCluster({}, async (cluster) => {
    const primary = await cluster.primary();
    const secondary = NODES.find((name) => name !== primary)!;
    const session = cluster.session();
    await play(
      (command) => cluster.ask(primary, command),
      [
        [
          { ...insert(1), writeConcern: { w: 4 } },
          { n: 1, writeConcernError: { code: 100 } },
        ],
        [
          { ...insert(2), writeConcern: { w: "east" } },
          { n: 1, writeConcernError: { code: 79 } },
        ],
      ],
    );
    await cluster.sleep(500);
    cluster.simulation.network.cut(primary, secondary);
    const written = await cluster.ask(primary, {
      ...insert(3),
      ...session.write(1),
      writeConcern: { w: 2 },
    });
    expect(written).not.toHaveProperty("writeConcernError");

    const anywhere = { ...FIND, $readPreference: { mode: "secondaryPreferred" } };
    const causal = { ...anywhere, readConcern: { afterClusterTime: written!["operationTime"] } };
    const ask: Ask = (command) => cluster.ask(secondary, command);
    await play(ask, [
      [anywhere, found(1, 2)],
      [causal, { ok: 0 }],
      [FIND, "NotPrimaryNoSecondaryOk"],
      [{ ...anywhere, readConcern: { level: "linearizable" } }, "NotWritablePrimary"],
      [
        { ...insert(4), ...session.write(2) },
        { code: 10_107, errorLabels: ["RetryableWriteError"] },
      ],
      [
        { ...FIND, ...session.start(3) },
        { code: 10_107, errorLabels: ["TransientTransactionError"] },
      ],
      [
        session.commit(4),
        { errorLabels: ["RetryableWriteError", "UnknownTransactionCommitResult"] },
      ],
    ]);
    expect(await ask(insert(4))).not.toHaveProperty("errorLabels");
    cluster.simulation.network.heal();
    await cluster.sleep(1000);
    expect(await ask(causal)).toMatchObject(found(1, 2, 3));
  }));

test("a commit that outlasts its leader is in doubt there, and never denied", () =>
  withCluster({}, async (cluster) => {
    const old = await cluster.primary();
    const [session, open] = [cluster.session(), cluster.session()];
    await cluster.ask(old, { ...insert(2), ...open.start(1) });
    await cluster.ask(old, { ...insert(1), ...session.start(1) });
    // The others get the commit, and the leader does not learn of that.
    for (const other of NODES.filter((name) => name !== old))
      cluster.simulation.network.cut(other, old);
    const first = cluster.ask(old, session.commit(1));
    await cluster.sleep(20);
    const second = cluster.ask(old, session.commit(1));

    const primary = await cluster.primary(old);
    const unknown = { errorLabels: ["RetryableWriteError", "UnknownTransactionCommitResult"] };

    await play(
      (command) => cluster.ask(primary, command),
      [
        [session.commit(1), OK],
        [open.commit(1), NO_SUCH],
        [FIND, found(1)],
      ],
    );
    expect([await first, await second]).toMatchObject([unknown, unknown]);
  }));

test("a node that has refused the start of a transaction does not deny its commit elsewhere", () =>
  withCluster({}, async (cluster) => {
    const primary = await cluster.primary();
    const other = NODES.find((name) => name !== primary)!;
    const session = cluster.session();
    const start = { ...insert(1), ...session.start(1) };
    expect(await cluster.ask(other, start)).toMatchObject({ ok: 0 });
    await cluster.ask(primary, start);
    expect(await cluster.ask(primary, session.commit(1))).toMatchObject(OK);

    expect(await cluster.ask(other, session.commit(1))).toMatchObject({
      errorLabels: ["RetryableWriteError", "UnknownTransactionCommitResult"],
    });
  }));

test("a write that waits for a lock stops at its maxTimeMS, and does not commit when the lock is free", () =>
  withNode(async (ask, cluster) => {
    const session = cluster.session();
    const update = { update: "things", updates: [{ q: { _id: 1 }, u: { $inc: { n: 1 } } }] };
    await ask(insert(1));
    await ask({ ...update, ...session.start(1) });

    const waiting = ask({ ...update, maxTimeMS: 100 });
    await cluster.sleep(1000);
    await ask(session.commit(1));

    expect(await waiting).toMatchObject({ codeName: "MaxTimeMSExpired" });
    expect(await ask(FIND)).toMatchObject({ cursor: { firstBatch: [{ n: 1 }] } });
  }));

test("an update of many documents that has committed a part continues past its maxTimeMS", () =>
  withNode(async (ask, cluster) => {
    const session = cluster.session();
    const u = { $inc: { n: 1 } };
    await ask({ insert: "things", documents: Array.from({ length: 1001 }, (_, _id) => ({ _id })) });
    await ask({ update: "things", updates: [{ q: { _id: 1000 }, u }], ...session.start(1) });

    const waiting = ask({ update: "things", updates: [{ q: {}, u, multi: true }], maxTimeMS: 500 });
    await cluster.sleep(2000);
    await ask(session.commit(1));

    expect(await waiting).toMatchObject({ nModified: 1001 });
  }));

test("a list whose time is over after its first commit says that it has taken effect", () =>
  withNode(async (ask, cluster) => {
    await ask({ ...insert(1000), ...cluster.session().start(1) });
    const documents = Array.from({ length: 1001 }, (_, _id) => ({ _id }));

    expect(await ask({ insert: "things", documents, maxTimeMS: 100 })).toMatchObject({
      codeName: "MaxTimeMSExpired",
      errmsg: expect.stringContaining("has taken effect"),
    });
  }));
