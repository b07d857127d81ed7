import { crc32, toJson } from "@kvs/codec/internal";
import { type Disk, type Environment, type KeyProvider, readFullyAt } from "@kvs/env/internal";
import {
  type AggregateIntoRequest,
  type HostedDatabase,
  aggregateRequest,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { StoppedCommits } from "../../src/diverged/stopped-commits.ts";
import { NodeSource } from "../../src/follow/node-source.ts";
import { type ReplicatedDatabase } from "../../src/replication/replicated-database.ts";
import { withReplicas } from "../replicas/replica-world.ts";
import { type ClusterWorld, withNodes } from "../replication/cluster-world.ts";
import { withSites } from "../standby/sites-world.ts";

const FILLER = "filler";

interface Exported {
  readonly rowsUpTo: number | undefined;
  readonly logEnd: StoppedCommits["logEnd"];
  readonly history: StoppedCommits["history"];
  readonly versions: readonly number[];
  /** As JSON gives them back, without their versions. */
  readonly changes: readonly Record<string, unknown>[];
}

/** Kills a node, and exports from its directory. It fails if that changes a file. */
async function exportFrom(
  world: ClusterWorld,
  name: string,
  forkTs: number,
  provider?: KeyProvider,
): Promise<Exported> {
  let exported: Promise<Exported> | undefined;
  const run = async (environment: Environment): Promise<Exported> => {
    const before = await filesIn(environment.disk, "data");
    const options = { path: "data", ...(provider && { encryption: { provider } }) };
    const stopped = await StoppedCommits.open(environment, options);
    const { rowsUpTo, changes } = await stopped.after(forkTs);
    const found = {
      rowsUpTo,
      logEnd: stopped.logEnd,
      history: stopped.history,
      versions: [] as number[],
      changes: [] as never[],
    };
    for await (const { version, ...change } of changes) {
      if ("database" in change && change.database === FILLER) continue;
      found.versions.push(version);
      found.changes.push(JSON.parse(toJson(change)) as never);
    }
    await stopped.close();
    expect(await filesIn(environment.disk, "data")).toEqual(before);
    return found;
  };
  world.kill(name);
  world.simulation.host(name).restart(async (environment) => {
    const running = run(environment);
    await running.catch(() => undefined);
    exported = running;
  });
  await world.until(() => exported !== undefined);
  return exported!;
}

async function filesIn(disk: Disk, path: string): Promise<unknown> {
  const stat = (await disk.stat(path))!;
  if (stat.type === "directory") {
    const names = await disk.list(path);
    return Promise.all(names.map(async (name) => [name, await filesIn(disk, `${path}/${name}`)]));
  }
  const [file, bytes] = [await disk.open(path, { readOnly: true }), new Uint8Array(stat.sizeBytes)];
  await readFullyAt(file, bytes, 0).finally(() => file.close());
  return crc32(bytes);
}

/** What `after` does on a single node, behind a fork at the end of `before`. */
async function divergence(
  before: (app: HostedDatabase) => Promise<unknown>,
  after: (app: HostedDatabase, world: ClusterWorld) => unknown,
  { isLogCut = false } = {},
): Promise<Exported> {
  let exported: Exported | undefined;
  const store = { checkpointIntervalMs: 200 };
  const raft = isLogCut ? { snapshotEntries: 60, keptEntries: 50 } : {};
  await withNodes({ names: ["n1"], raft, store }, async (world) => {
    const app = await world.app(await world.leader());
    await before(app);
    if (isLogCut) await fill(world, 200);
    const forkTs = world.node("n1").store.publishedTs;
    await after(app, world);
    exported = await exportFrom(world, "n1", forkTs);
  });
  return exported!;
}

/** Commits that `exportFrom` leaves out. */
async function fill(world: ClusterWorld, count: number): Promise<void> {
  const own = await world.node("n1").open(FILLER);
  for (let at = 0; at < count; at++) {
    await own.kv.put("filler", at);
    await world.sleep(20);
  }
}

const ORDERS = { database: "app", collection: "orders" };

test("keys and documents are exported in the order of their commits, without index entries and expiry", async () => {
  const id = { shop: 7, serial: 2n ** 60n + 1n };

  const { changes, versions, rowsUpTo } = await divergence(
    async (app) => {
      await app.collection("orders").createIndex({ total: 1 });
      await app.collection("orders").insertMany([
        { _id: "old", total: 1 },
        { _id: id, total: 2 },
      ]);
      await app.kv.put("shared", 1);
    },
    async (app, world) => {
      await app.collection("orders").updateOne({ _id: "old" }, { $inc: { total: 4 } });
      await app.collection("orders").deleteMany({ total: 2 });
      await app.kv.put(["session", 1], { user: "ann" }, { ttlMs: 100 });
      await world.sleep(1000);
      await app.kv.delete("shared");
    },
  );

  expect(changes).toEqual([
    { op: "put", ...ORDERS, id: "old", document: { _id: "old", total: 5 } },
    { op: "delete", ...ORDERS, id: { shop: 7, serial: { $bigint: "1152921504606846977" } } },
    {
      op: "put",
      database: "app",
      key: ["session", 1],
      value: { user: "ann" },
      expiresAt: { $date: expect.any(String) },
    },
    { op: "delete", database: "app", key: "shared" },
  ]);
  expect(versions).toEqual([...new Set(versions)].toSorted((one, other) => one - other));
  expect(rowsUpTo).toBeUndefined();
});

test.each([false, true])(
  "changes keep the names that their collections had, through renames and drops (log cut: %s)",
  async (isLogCut) => {
    const { changes, rowsUpTo } = await divergence(
      async (app) => {
        for (const name of ["orders", "drafts", "notes"])
          await app.collection(name).insert({ _id: 0 });
        await app.collection("orders").createIndex({ old: 1 });
      },
      async (app, world) => {
        for (const name of ["orders", "drafts", "notes"])
          await app.collection(name).insert({ _id: 1 });
        await app.collection("orders").createIndex({ total: 1 });
        await app.collection("orders").dropIndex("old_1");
        await app.renameCollection("drafts", "orders", { dropTarget: true });
        await app.collection("orders").deleteOne({ _id: 0 });
        await app.collection("notes").drop();
        await app.createCollection("notes", { validator: { text: { $type: "string" } } });
        await world.sleep(2000);
      },
      { isLogCut },
    );

    expect(rowsUpTo).toBeUndefined();
    expect(
      changes.map(({ op, collection, to, index, id }) => [op, collection, to ?? index ?? id]),
    ).toEqual([
      ["put", "orders", 1],
      ["put", "drafts", 1],
      ["put", "notes", 1],
      ["createIndex", "orders", "total_1"],
      ["dropIndex", "orders", "old_1"],
      ["rename", "drafts", "orders"],
      ["delete", "orders", 0],
      ["drop", "notes", undefined],
      ["create", "notes", undefined],
      ["modify", "notes", undefined],
    ]);
    expect(changes.at(-1)).toMatchObject({ options: { validator: { text: { $type: "string" } } } });
  },
);

test.each([
  [false, { collection: "b" }],
  [true, { oneOfCollections: ["a", "b"] }],
])(
  "a change before the drop of a database is named as far as the log knows (log cut: %s)",
  async (isLogCut, place) => {
    const { changes } = await divergence(
      async (app) => {
        for (const name of ["b", "a"]) await app.collection(name).createIndex({ n: 1 });
      },
      async (app) => {
        await app.collection("b").insert({ _id: 1 });
        await app.dropDatabase();
      },
      { isLogCut },
    );

    expect(changes).toEqual([
      { op: "put", database: "app", ...place, id: 1, document: { _id: 1 } },
      { op: "drop", database: "app", collection: "a" },
      { op: "drop", database: "app", collection: "b" },
    ]);
  },
);

test("a result of $out that takes several commits is exported with the name that it replaces", async () => {
  const documents = Array.from({ length: 30 }, (_, _id) => ({ _id, pad: "x".repeat(100_000) }));
  const request = aggregateRequest("orders", {
    pipeline: [{ $out: "copy" }],
  }) as AggregateIntoRequest;

  const { changes } = await divergence(
    async (app) => {
      await app.collection("orders").insertMany(documents);
      await app.collection("copy").insert({ _id: "old" });
    },
    (app) =>
      (app as ReplicatedDatabase).executor.execute({ ...request, atomicity: "document" }, {}),
  );

  const collection = changes[0]!["collection"];
  expect(collection).toMatch(/^tmp.agg_out/);
  expect(changes).toMatchObject([
    ...documents.map(({ _id: id }) => ({ op: "put", collection, id })),
    { op: "rename", collection, to: "copy" },
  ]);
});

test("where the log does not reach back, the remaining rows come first, and the caller is told up to when", async () => {
  let lateTs = 0;

  const { changes, versions, rowsUpTo } = await divergence(
    (app) => app.collection("orders").insertMany([{ _id: "kept" }, { _id: "gone" }]),
    async (app, world) => {
      await app.collection("orders").insert({ _id: "early" });
      await app.collection("orders").delete("gone");
      await fill(world, 200);
      await app.collection("orders").delete("kept");
      lateTs = world.node("n1").store.publishedTs;
    },
    { isLogCut: true },
  );

  expect(changes).toEqual([
    { op: "put", ...ORDERS, id: "early", document: { _id: "early" } },
    { op: "delete", ...ORDERS, id: "kept" },
  ]);
  expect(rowsUpTo).toBeGreaterThan(versions[0]!);
  expect(rowsUpTo).toBeLessThan(lateTs);
});

/** Prepares a transaction that puts a key of its id's name. */
async function prepare(app: HostedDatabase, globalId: string, coordinator = ""): Promise<void> {
  const transaction = await app.begin();
  await transaction.put(globalId, 1);
  await transaction.prepare(globalId, { coordinator });
}

test("a collection that was renamed before the fork is exported under its new name", async () => {
  const { changes } = await divergence(
    async (app) => {
      await app.collection("drafts").insert({ _id: "old" });
      await app.renameCollection("drafts", "orders");
    },
    (app) => app.collection("orders").insert({ _id: "new" }),
  );

  expect(changes).toEqual([{ op: "put", ...ORDERS, id: "new", document: { _id: "new" } }]);
});

test("prepared transactions are exported with their writes, and with what became of them", async () => {
  const { changes } = await divergence(
    async (app) => {
      await app.collection("orders").insert({ _id: "old" });
      for (const globalId of ["shared", "earlier"]) await prepare(app, globalId);
    },
    async (app) => {
      const transaction = await app.begin();
      await transaction.collection("orders").insert({ _id: "new" });
      await transaction.collection("orders").delete("old");
      await transaction.prepare("open");
      for (const globalId of ["yes", "no"]) await prepare(app, globalId);
      await app.commitPrepared("yes");
      await app.rollbackPrepared("no");
      await app.commitPrepared("earlier");
    },
  );

  const put = (key: string): object => ({ op: "put", database: "app", key, value: 1 });
  expect(changes).toEqual([
    {
      op: "prepare",
      globalId: "open",
      outcome: "in-doubt",
      writes: [
        { op: "put", ...ORDERS, id: "new", document: { _id: "new" } },
        { op: "delete", ...ORDERS, id: "old" },
      ],
    },
    { op: "prepare", globalId: "yes", outcome: "committed", writes: [put("yes")] },
    { op: "prepare", globalId: "no", outcome: "rolled-back", writes: [put("no")] },
    { op: "commitPrepared", globalId: "yes" },
    put("yes"),
    { op: "rollbackPrepared", globalId: "no" },
    { op: "commitPrepared", globalId: "earlier" },
    put("earlier"),
  ]);
});

test("the coordinator of a transaction across stores is exported without its secret", async () => {
  const [id, home, timeline, secret] = ["1", "2", "3", "4"].map((digit) => digit.repeat(32));
  const coordinator = `home=${home} timeline=${timeline}`;

  const { changes } = await divergence(
    (app) => app.kv.put("shared", 1),
    (app) => prepare(app, `across-${id}-0`, `${coordinator} secret=${secret}`),
  );

  expect(changes).toMatchObject([{ op: "prepare", globalId: `across-${id}-0`, coordinator }]);
});

test.each([{ isLogCut: false }, { isLogCut: true }])(
  "the home's decision to commit across stores is exported without its secret (log cut: $isLogCut)",
  async (options) => {
    const [before, id, secret, one, two] = ["0", "1", "2", "3", "4"].map((each) => each.repeat(32));
    const decide = async (app: HostedDatabase, decided: string): Promise<void> => {
      const transaction = await hostedExecutor(app).begin({});
      const decision = { id: decided, secret: secret!, participants: [one!, two!] };
      await transaction.execute({ type: "recordDecision", ...decision }, {});
      await transaction.execute({ type: "commit" }, {});
    };

    const { changes, rowsUpTo } = await divergence(
      (app) => decide(app, before!),
      async (app, world) => {
        await decide(app, id!);
        if (options.isLogCut) await fill(world, 200);
      },
      options,
    );

    expect(rowsUpTo !== undefined).toBe(options.isLogCut);
    expect(changes).toEqual([
      { op: "commitAcross", globalIds: [`across-${id}-0`, `across-${id}-1`] },
    ]);
  },
);

test("where the log does not reach back, the store still has the prepared transactions and their decisions", async () => {
  const { changes, rowsUpTo } = await divergence(
    (app) => prepare(app, "shared"),
    async (app, world) => {
      for (const globalId of ["open", "late", "no"]) await prepare(app, globalId);
      await app.rollbackPrepared("no");
      // The rollback of an unknown part leaves a row that only bars its id, and is no change.
      const unknown = { id: "1".repeat(32), secret: "2".repeat(32), participant: 0 };
      const rollback = { type: "applyDecision", ...unknown, isCommit: false } as const;
      await hostedExecutor(app).execute({ ...rollback, timeline: undefined }, {});
      await fill(world, 200);
      await app.rollbackPrepared("late");
    },
    { isLogCut: true },
  );

  expect(rowsUpTo).toBeDefined();
  // The last decision is only in the log, so the store still has the writes of its transaction.
  expect(changes).toEqual([
    {
      op: "prepare",
      globalId: "late",
      outcome: "rolled-back",
      writes: [{ op: "put", database: "app", key: "late", value: 1 }],
    },
    { op: "rollbackPrepared", globalId: "no" },
    {
      op: "prepare",
      globalId: "open",
      outcome: "in-doubt",
      writes: [{ op: "put", database: "app", key: "open", value: 1 }],
    },
    { op: "rollbackPrepared", globalId: "late" },
  ]);
});

test("where the log does not reach back, a transaction prepared in the log is exported once", async () => {
  const { changes } = await divergence(
    (app) => app.kv.put("shared", 1),
    async (app, world) => {
      await app.kv.put("early", 1);
      await fill(world, 200);
      await prepare(app, "late");
      await world.node("n1").store.checkpoint();
    },
    { isLogCut: true },
  );

  expect(changes).toMatchObject([{ key: "early" }, { op: "prepare", globalId: "late" }]);
});

test("accounts are exported by name and rights, and nothing else of the cluster's own", async () => {
  const secret = new Uint8Array(32).fill(7);
  const verifier = {
    salt: secret.slice(16),
    iterations: 4096,
    storedKey: secret,
    serverKey: secret,
  };
  const key = { id: "0123456789abcdef", hash: secret };

  const { changes } = await divergence(
    (app) => app.kv.put("a", 1),
    async (_, world) => {
      const { accounts } = world.node("n1");
      await accounts.change({ action: "createUser", name: "ann", grant: ["admin"], verifier }, {});
      await accounts.change(
        { action: "setRole", name: "reader", grants: [{ access: "read" }] },
        {},
      );
      await accounts.change({ action: "createKey", name: "job", grant: ["reader"], key }, {});
      await accounts.change({ action: "removeKey", name: "job" }, {});
    },
  );

  expect(changes).toEqual([
    { op: "put", user: "ann", roles: ["admin"], isDisabled: false },
    { op: "put", role: "reader", grants: [{ access: "read" }] },
    { op: "put", apiKey: key.id, name: "job", roles: ["reader"] },
    { op: "delete", apiKey: key.id },
  ]);
});

test.each([1, 2].slice(0, fixtureSize(1, 2)))(
  "after a power cut, the longest log of encrypted nodes has every acknowledged write (seed %i)",
  async (seed) => {
    const provider: KeyProvider = {
      name: "test",
      wrap: (key) => Promise.resolve({ masterKeyName: "one", bytes: key.map((byte) => ~byte) }),
      unwrap: ({ bytes }) => Promise.resolve(bytes.map((byte) => ~byte)),
    };
    await withNodes({ seed, store: { encryption: { provider } } }, async (world) => {
      const leader = await world.leader();
      const app = await world.app(leader);
      await app.kv.put("shared", 0);
      await world.sleep(2000);
      const forkTs = world.node(leader).store.publishedTs;
      const keys = Array.from({ length: 20 }, (_, at) => `key ${at}`);
      for (const key of keys) await app.kv.put(key, 1);
      for (const name of ["n1", "n2", "n3"]) world.crash(name);

      const found: Exported[] = [];
      for (const name of ["n1", "n2", "n3"].filter((each) => each !== leader))
        found.push(await exportFrom(world, name, forkTs, provider));

      const [best] = found.toSorted(
        (one, other) => other.logEnd!.lastIndex - one.logEnd!.lastIndex,
      );
      expect(best!.changes.map(({ key }) => key)).toEqual(keys);
      expect(best!.changes.at(-1)).toMatchObject({ unconfirmed: true });
      expect(best!.logEnd).toMatchObject({ voters: 3, isDamaged: false });
    });
  },
);

test("an export tells whose log it has read, and where that log ends", () =>
  withNodes({}, async (world) => {
    const leader = await world.leader();
    const name = leader === "n3" ? "n2" : "n3";
    const { kv } = await world.app(leader);
    const { version: forkTs } = await kv.put("shared", 0);
    await kv.put("late", 1);
    await world.sleep(5000);
    await world.node(name).store.checkpoint();
    const { lastIndex, term } = world.node(name).raft.core;

    const { logEnd, changes } = await exportFrom(world, name, forkTs);

    expect(logEnd).toEqual({
      nodeName: name,
      voters: 3,
      lastTerm: term,
      lastIndex,
      isDamaged: false,
    });
    expect(changes).toEqual([{ op: "put", database: "app", key: "late", value: 1 }]);
  }));

test.each([
  ["store", true],
  ["log", false],
])("the timelines of a node are found if only its %s has them", async (_place, isLogCut) => {
  let expected: Exported["history"] = [];

  const { history, rowsUpTo } = await divergence(
    (app) => app.kv.put("shared", 1),
    async (_, world) => {
      const source = new NodeSource(world.environment, { address: "n1:5000" });
      await source.head().finally(() => source.close()); // the first follower begins a timeline
      expected = world.node("n1").history;
      if (isLogCut) await fill(world, 200);
      else world.crash("n1");
    },
    { isLogCut },
  );

  expect(expected).toHaveLength(1);
  expect([history, rowsUpTo !== undefined]).toEqual([expected, isLogCut]);
});

test("a witness has nothing to export", () =>
  withReplicas(
    { names: ["n1", "n2"], spares: ["n3"], membership: { replicationFactor: 2 } },
    async (world) => {
      await world.join("n3", { token: await world.token(), seeds: ["n1", "n2"] });
      await world.until(() => world.node("n3").status().role === "witness");
      await world.sleep(2000);

      await expect(exportFrom(world, "n3", 0)).rejects.toThrow("belongs to a witness");
    },
  ));

test("a fenced cluster has noted the fork, and a standby node that was ahead of it exports its rows", async () => {
  await withSites({ a: 1, b: 3 }, async (sites) => {
    for (const host of ["b2", "b3"]) await sites.stop(host);
    await sites.write("a", 2);
    await sites.untilFollowing("b", "a");
    await sites.stop("b1");
    await sites.stop("a1");
    for (const host of ["b2", "b3"]) await sites.restart(host);
    const { forkVersion } = await sites.promote("b2", true);
    await sites.leader("b");
    await sites.restart("a1");
    await sites.until(() => sites.status("a1")?.state === "diverged");
    await sites.sleep(3000);
    sites.crash("a1");
    const { history } = sites.status("b2")!;

    const read = async (environment: Environment): Promise<unknown> => {
      await using stopped = await StoppedCommits.open(environment, { path: "data" });
      const { rowsUpTo, changes } = await stopped.after(stopped.forkWith(history)!);
      const keys: unknown[] = [];
      for await (const change of changes) keys.push("key" in change && change.key);
      return { noted: stopped.notedForkTs, keys, isComplete: rowsUpTo === undefined };
    };

    const keys = sites.written.slice(-2);
    expect(await sites.runOn("a1", read)).toEqual({ noted: forkVersion, keys, isComplete: true });
    expect(await sites.runOn("b1", read)).toEqual({ noted: undefined, keys, isComplete: false });
  });
});
