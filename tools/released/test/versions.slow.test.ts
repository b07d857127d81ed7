import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { promisify } from "node:util";
import { type ClientOptions, type ConnectedDatabase, connect } from "@kvs/client";
import { type DocumentValue, Double, ObjectId, newestFormat } from "@kvs/codec";
import { noTestHooks } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import * as protocol from "@kvs/protocol";
import { type Database } from "@kvs/protocol";
import { open } from "@kvs/query";
import { Server } from "@kvs/server";
import { EngineDatabases } from "@kvs/server/testing";
import { NODE_FLAGS, ServerProcess, THREAD_FLAGS } from "@kvs/server-app/testing";
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
  vi,
} from "vitest";
import { repeats } from "../../toolchain/seeds.ts";
import { SECOND_REVISION } from "../src/application.ts";
import { bundleProgram } from "../src/bundle-program.ts";
import { type DatabaseContent, fill, readContent } from "../src/content.ts";
import { type Features, checkFeatures, useFeatures, writeWithFeatures } from "../src/features.ts";
import { type RunningNode, startNode } from "../src/make-data.ts";
import { RELEASES, type Release, ReleasedProgram, whyAbsent } from "../src/released-program.ts";
import { commitBehindBurst } from "./full-connection.ts";
import { useReleasedServer, workWhileHalfUpgraded } from "./leases-and-queues.ts";
import { writeAtCommitWhileHalfUpgraded } from "./round-trips.ts";
import {
  askReleasedUnderRules,
  extendRulesWhileHalfUpgraded,
  setRulesWhileHalfUpgraded,
} from "./ruled-callers.ts";
import { convertClusterOfRelease, convertFolderOfRelease } from "./shared-pages.ts";
import {
  KVSCTL,
  PATIENCE_MS,
  RunningNodes,
  type ServerProgram,
  whoeverLeads,
} from "./running-nodes.ts";

type Open = (path: string) => Promise<Database>;
type Connect = (url: string, options?: ClientOptions) => Promise<ConnectedDatabase>;

let released: ReleasedProgram;
let releasedServer: ServerProgram;
let connectReleased: Connect;
let openReleased: Open;
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "kvs-versions-"));
});

afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

for (const release of RELEASES) {
  const missingCommit = await whyAbsent(release);
  describe.skipIf(missingCommit !== undefined)(
    missingCommit ?? `beside programs of ${release.name}`,
    () => {
      beforeAll(async () => {
        released = await ReleasedProgram.unpack(release);
        const main = released.pathOf("apps/server/src/main.ts");
        const bundle = await bundleProgram(main, released.pathOf("bundle"));
        // The first release has no network thread.
        releasedServer = [...NODE_FLAGS, bundle, ...(release.format > 1 ? THREAD_FLAGS : [])];
        ({ connect: connectReleased } = released.load("packages/client/wiring/index.ts") as {
          readonly connect: Connect;
        });
        ({ open: openReleased } = released.load("packages/query/wiring/index.ts") as {
          readonly open: Open;
        });
      });

      afterAll(() => released.remove());

      testHandshakes();
      testClientsAndData(release);
      testClusters(release);
      testNewerFormats();
      testReadReplicas();
      test("a released client commits through a full connection, and its burst keeps its order", () =>
        commitBehindBurst(folder, connectReleased));
      if (release.format < 24)
        test("long values of the release open unchanged, can go back, and convert on request", () =>
          convertFolderOfRelease(folder, openReleased));
      if (release.format === 22)
        test("a cluster refuses to convert its long values until the last node is upgraded", () =>
          convertClusterOfRelease(folder, releasedServer));
      if (release.format < 22) {
        test("leases and queues work on a released server, or say that it is too old", () =>
          useReleasedServer(folder, releasedServer, release.format));
        test("a released server serves no ruled caller", () =>
          askReleasedUnderRules(folder, releasedServer, release.format));
      } else {
        testSharedApplication();
      }
      if (release.format === 22)
        test("the rules of format 23 are refused, whichever release leads, until the last node is upgraded", () =>
          extendRulesWhileHalfUpgraded(folder, releasedServer));
      if (release.format > 1 && release.format < 21) testDeclarations();
      if (release.format === 2) testLocations();
      if (release.format === 2) testNewerIndexes();
      if (release.format === 16) {
        test("rules for documents are refused until the last node is upgraded", () =>
          setRulesWhileHalfUpgraded(folder, releasedServer));
        test("the writes of atCommit are all or nothing, whichever release leads", () =>
          writeAtCommitWhileHalfUpgraded(folder, releasedServer));
        test("leases and queues lose nothing while a released node leads", () =>
          workWhileHalfUpgraded(folder, releasedServer));
      }
      if (release.format === 1) {
        testRefusalsOfFirstRelease();
        testValuesBesideFirstRelease();
      }
    },
  );
}

function testReadReplicas(): void {
  test("a released client works with a cluster that has a read replica, also through that replica", async () => {
    await using nodes = await RunningNodes.start(folder, ["n1"]);
    const options = { timeoutMs: PATIENCE_MS };
    await using today = await connect(nodes.url, options);
    await today.kv.put("a", 1);
    await nodes.join("r1", undefined, ["--read-replica"]);
    const replicas = async (): Promise<unknown> =>
      (await today.cluster().getClusterStatus()).replicas;
    await expect.poll(replicas, { timeout: PATIENCE_MS }).toHaveLength(1);

    await using database = await connectReleased(nodes.urlOf("r1"), options);

    expect(await database.kv.get("a")).toBe(1);
    await database.kv.put("a", 2);
    expect(await database.kv.get("a", { consistency: "local" })).toBe(2);
    expect((await database.cluster().getClusterStatus()).members).toMatchObject([{ name: "n1" }]);
  });
}

function testSharedApplication(): void {
  test("a current client migrates on a released server, which cannot fence its writes", async () => {
    await using nodes = await RunningNodes.start(folder, ["n1"], releasedServer);
    await using current = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
    const run = (step: protocol.MigrationStep): Promise<void> =>
      step.alter((db) =>
        db.collection("users").updateOne({}, { $inc: { runs: 1 } }, { upsert: true }),
      );
    const collections = { users: { indexes: [{ key: "runs" }] } };

    await protocol.migrate(
      current,
      { collections, migrations: [{ name: "count", run }] },
      { ttlMs: PATIENCE_MS },
    );

    expect(await current.collection("users").countDocuments({ runs: 1 }, { hint: "runs_1" })).toBe(
      1,
    );
  });

  test.each(["released", "current"])(
    "clients of both releases share migrations, rules, jobs and leases on a %s server",
    async (server) => {
      const program = server === "released" ? releasedServer : undefined;
      await using nodes = await RunningNodes.start(folder, ["n1"], program);
      await using current = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
      await using earlier = await connectReleased(nodes.url, { timeoutMs: PATIENCE_MS });
      const { migrate } = released.load("packages/protocol/src/index.ts") as typeof protocol;
      const options = { ttlMs: PATIENCE_MS };

      await migrate(earlier, SECOND_REVISION, options);
      expect(await protocol.migrate(current, SECOND_REVISION)).toEqual({
        revision: 2,
        applied: [],
      });

      for (const [number, producer, consumer] of [
        [1, earlier, current],
        [2, current, earlier],
      ] as const) {
        const order = {
          _id: `${number}`,
          owner: `user ${number}`,
          number,
          prices: [],
          total: 0,
          state: "open",
        };
        const lease = await producer.lease("billing", options);
        await lease.transaction((tx) => tx.queue("orders").add(order));
        expect(await consumer.tryLease("billing")).toBeUndefined();
        await lease.release();
        await using next = await consumer.lease("billing", options);
        await using _worker = consumer
          .queue<typeof order>("orders")
          .work(options, ({ data, finish }) =>
            finish((tx) => tx.collection("orders").insert(data)),
          );

        const own = producer.as({ sub: order.owner }).collection("orders");
        await expect.poll(() => own.find().toArray(), { timeout: PATIENCE_MS }).toEqual([order]);
        expect(next.token).toBeGreaterThan(lease.token);
      }
    },
  );
}

function testDeclarations(): void {
  test("a released program works on in a declared collection, and cannot put its schema back", async () => {
    await using nodes = await RunningNodes.start(folder, ["n1"]);
    await using today = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
    await using earlier = await connectReleased(nodes.url, { timeoutMs: PATIENCE_MS });
    const [old, schema] = [{ required: ["name"] }, { required: ["login"] }];
    const users = today.collection("users");
    await users.setSchema(schema);
    await earlier.collection("users", { schema: old }).count();
    expect((await users.schema())?.schema).toEqual(old);

    await protocol.migrate(today, { collections: { users: { schema } } });

    const stale = earlier.collection("users", { schema: old });
    expect(await stale.count()).toBe(0);
    await stale.setSchema(old);
    await expect(stale.dropSchema()).rejects.toThrow("COLLECTION_DECLARED");
    await expect(
      earlier.changeCollection("users", { validator: { $jsonSchema: old } }),
    ).rejects.toThrow("COLLECTION_DECLARED");
    await users.insert({ login: "ada" });
    await stale.aggregate([{ $out: "users" }]).toArray();
    expect(await earlier.collection("users", { schema: old }).count()).toBe(1);
    expect(await earlier.collections("users")).toHaveLength(1);
    expect((await users.schema())?.schema).toEqual(schema);
  });

  test("a released program refuses a folder that has a declared collection", async () => {
    const database = await open(folder);
    await protocol.migrate(database, { collections: { users: {} } });
    await database.close();

    await expect(openReleased(folder)).rejects.toThrow(/format|newer/);
  });
}

function testLocations(): void {
  test("nodes get their locations during an upgrade, and a released leader keeps them", async () => {
    await using nodes = await RunningNodes.start(folder, ["n1", "n2", "n3"], releasedServer);
    const upgrade = async (name: string): Promise<void> => {
      await nodes.whenWhole();
      await nodes.stop(name);
      await nodes.start(name, undefined, ["--region", `of-${name}`, "--zone", "a"]);
      await nodes.whenWhole();
    };
    const statusAt = async (name: string): Promise<protocol.ClusterStatus> => {
      const response = await fetch(nodes.urlOf(name).replace(/^kvs(.*)default$/, "http$1cluster"));
      return protocol.parseClusterStatus((await response.json()) as DocumentValue);
    };
    const regions = async (): Promise<string> =>
      (await statusAt("n1")).members.map(({ region }) => region).join();
    const patience = { timeout: PATIENCE_MS };
    await using database = await connectReleased(nodes.url, { timeoutMs: PATIENCE_MS });
    const transfer = (name: string): Promise<string> =>
      vi.waitFor(() => database.cluster().transferLeadership(name), patience);
    await database.kv.put("before", 1);

    await upgrade("n1");
    await upgrade("n2");
    await transfer("n1");
    await expect.poll(regions, patience).toBe("of-n1,of-n2,");
    await transfer("n3");
    await nodes.join("n4", releasedServer);
    await expect.poll(regions, patience).toBe("of-n1,of-n2,,");
    await upgrade("n3");
    await transfer("n1");

    await expect.poll(regions, patience).toBe("of-n1,of-n2,of-n3,");
    const survival = async (): Promise<unknown> =>
      (await statusAt(await nodes.whenWhole())).survival?.largest;
    await expect.poll(survival, patience).toBe("region");
    expect((await database.cluster().getClusterStatus()).members).toHaveLength(4);
    expect(await database.kv.get("before")).toBe(1);
  });
}

function testHandshakes(): void {
  test("messages of handshakes and clusters are the same bytes, and mean the same to both", () => {
    const before = released.load("packages/protocol/src/index.ts") as typeof protocol;
    const member = { id: 1, name: "n1", address: "[::1]:5000" };
    const progress = { isLeader: true, hasJoined: true, matchIndex: 2 ** 40, isActive: false };
    const status = { clusterId: 2 ** 47 + 1, nodeName: "n1", role: "leader" } as const;
    const indexes = { term: 70, commitIndex: 2 ** 32, appliedIndex: 2 ** 32 - 1, nextId: 300 };
    const members = [{ ...member, role: "voter", ...progress }] as const;
    const hello = { versions: [1], database: "app", client: "ü".repeat(100), takesNotes: true };
    const welcome = { version: 1, nodeId: "n1", hasSessions: true };
    const invitation = { clusterId: 2 ** 47 + 1, nodeId: 2, nodeName: "n2", isWitness: false };
    const request = { token: "00ff", name: "n2", address: "n2:5000", attempt: "a-b", version: 1 };
    const follower = { ...status, ...indexes, leaderName: undefined, members: [] };
    const leader = { ...follower, leaderName: "n1", members };
    const invited = { ...invitation, members: [member] };
    const messages = [
      [protocol.helloDocument(hello), protocol.readHello, before.readHello],
      [protocol.welcomeDocument(welcome), protocol.readWelcome, before.readWelcome],
      [protocol.joinRequestDocument(request), protocol.readJoinRequest, before.readJoinRequest],
      [protocol.invitationDocument(invited), protocol.readInvitation, before.readInvitation],
      ...[follower, leader].map(
        (each) =>
          [
            protocol.clusterStatusDocument(each),
            protocol.readClusterStatus,
            before.readClusterStatus,
          ] as const,
      ),
    ] as const;

    for (const [document, read, readBefore] of messages) {
      const today = new protocol.FrameWriter();
      today.beginResponse(1, 1);
      today.message(document);
      today.end();
      const earlier = new before.FrameWriter();
      earlier.beginResponse(1, 1);
      earlier.document(document);
      earlier.end();
      const frame = earlier.take();
      expect(today.take()).toEqual(frame);

      const reader = new protocol.FrameReader(frame);
      reader.next();
      const bytes = reader.bytes();
      expect(read(bytes)).toEqual(readBefore(bytes));
    }
  });
}

function testRefusalsOfFirstRelease(): void {
  test("a released server answers a new query rightly, or refuses it", async () => {
    const server = await ServerProcess.start({ dataDir: folder, program: releasedServer });
    onTestFinished(() => endAll([server]));
    const database = await connect(server.url, { timeoutMs: PATIENCE_MS });
    const things = database.collection("things");
    await things.insertMany([{ _id: "a" }, { _id: "B" }]);

    for (const query of [
      { collation: { locale: "en" }, sort: "_id" },
      { filter: { _id: { $ne: new ObjectId("0".repeat(24)) } } },
      { projection: { copy: "$_id" } },
      { after: "" },
    ]) {
      await expect(things.find(query).toArray()).rejects.toMatchObject({ outcome: "none" });
    }
    await expect(things.find().page()).rejects.toMatchObject({ code: "PROTOCOL_UNKNOWN_CODE" });

    const found = await things.find({ sort: ["_id", "desc"], limit: 0 }).toArray();
    expect(found).toEqual([{ _id: "a" }, { _id: "B" }]);
    await database.close();
  });

  test("kvsctl sets and removes members on a released server, which has no updates", async () => {
    const server = await ServerProcess.start({ dataDir: folder, program: releasedServer });
    onTestFinished(() => endAll([server]));
    await using database = await connect(server.url, { timeoutMs: PATIENCE_MS });
    await database.collection("things").insert({ _id: "a", n: 1, note: "x" });

    const words = ["update", "things", "a", '{"$set":{"n":2},"$unset":{"note":""}}'];
    const options = ["--url", server.url, "--timeout", String(PATIENCE_MS)];
    await promisify(execFile)(process.execPath, [KVSCTL, ...words, ...options]);

    expect(await database.collection("things").get("a")).toEqual({ _id: "a", n: 2 });
  });

  test("a released client that is over a limit gets an error that it can act on", async () => {
    const environment = createNodeEnvironment();
    await using server = await Server.start(environment, {
      databases: new EngineDatabases(environment),
      port: 0,
      addressLimits: { bytesPerSecond: 100 },
    });
    const url = `kvs://127.0.0.1:${server.port}/default`;
    const database = await connectReleased(url, { timeoutMs: PATIENCE_MS });
    await database.kv.put("k", "v".repeat(100_000));

    await expect(database.kv.put("k", 2)).rejects.toMatchObject({
      code: "RATE_LIMITED",
      retryable: true,
      outcome: "none",
      details: { limit: "bytes", retryAfterMs: expect.any(Number) as number },
    });
    await database.close();
  });

  test("a released client is told that a server needs a login, and loses what it had open", async () => {
    const server = await ServerProcess.start({ dataDir: folder });
    onTestFinished(() => endAll([server]));
    const options = { timeoutMs: PATIENCE_MS };
    await using early = await connectReleased(server.url, options);
    await early.kv.put("k", 1);
    const root = { user: "root", password: "correct horse", setupCode: "" };
    await using admin = await connect(server.url, { ...options, ...root });

    await expect(early.kv.put("k", 2)).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
    await expect(connectReleased(server.url, options)).rejects.toMatchObject({
      code: "UNAUTHENTICATED",
      retryable: false,
      message: expect.stringContaining("upgrade the client") as string,
    });
    expect(await admin.kv.get("k")).toBe(1);
  });
}

function testClientsAndData({ format }: Release): void {
  test("clients and servers of both understand each other, and open each other's data", async () => {
    const today = { dataDir: join(folder, "today") };
    const before = { dataDir: join(folder, "released") };
    const program = releasedServer;
    const servers = await Promise.all([
      ServerProcess.start({ ...today, flags: ["--network-compression", "zstd"] }),
      ServerProcess.start({ ...before, program }),
    ]);
    onTestFinished(() => endAll(servers));
    const contents: DatabaseContent[] = [];
    const features: Features[] = [];

    for (const [at, server] of servers.entries()) {
      const writer = await [connectReleased, connect][at]!(server.url, { timeoutMs: PATIENCE_MS });
      const reader = await [connect, connectReleased][at]!(server.url, { timeoutMs: PATIENCE_MS });

      await fill(writer);
      if (format > 1) {
        features.push(await useFeatures(writer, false));
        await checkFeatures(reader, features[at]!);
      }
      await transact(writer);

      expect(await readContent(writer)).toEqual(await readContent(reader));
      expect(await reader.inDoubt()).toMatchObject([{ globalId: "decide me" }]);
      await reader.commitPrepared("decide me");
      expect(await writer.kv.get("prepared")).toBe(1);
      await expect(writer.kv.put("changed", 2, { ifVersion: 1 })).rejects.toMatchObject({
        code: "VERSION_MISMATCH",
        outcome: "none",
      });
      contents.push(await readContent(reader));
      await Promise.all([writer.close(), reader.close()]);
    }
    await Promise.all(servers.map((server) => server.stop()));

    const exchanged = await Promise.all([
      ServerProcess.start({ ...today, program }),
      ServerProcess.start(before),
    ]);
    onTestFinished(() => endAll(exchanged));
    for (const [at, server] of exchanged.entries()) {
      await using reader = await connect(server.url, { timeoutMs: PATIENCE_MS });
      expect(await readContent(reader)).toEqual(contents[at]);
      if (format > 1) await writeWithFeatures(reader, features[at]!);
    }
    await Promise.all(exchanged.map((server) => server.stop()));
  });
}

const ALL_AGREE = { n1: "agrees", n2: "agrees", n3: "agrees" };

/**
 * The verdict of a verification, and the state of each copy.
 *
 * @param leader A node of today's program. It is made the leader again whenever a released node refuses the request.
 */
async function verify(nodes: RunningNodes, leader?: string): Promise<object> {
  await using database = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
  const { verdict, copies } = await vi.waitFor(
    async () => {
      if (leader !== undefined && (await nodes.whenWhole()) !== leader)
        await database.cluster().transferLeadership(leader);
      await using client = await connect(leader === undefined ? nodes.url : nodes.urlOf(leader), {
        timeoutMs: PATIENCE_MS,
      });
      return await client.verify();
    },
    { timeout: PATIENCE_MS },
  );
  return { verdict, ...Object.fromEntries(copies.map(({ name, state }) => [name, state])) };
}

function testClusters({ format }: Release): void {
  test("a running cluster is upgraded node by node, and lacks nothing", async () => {
    await using nodes = await RunningNodes.start(folder, ["n1", "n2", "n3"], releasedServer);
    const writers = [
      new Writer("released", await connectReleased(nodes.url, { timeoutMs: PATIENCE_MS })),
      new Writer("today", await connect(nodes.url, { timeoutMs: PATIENCE_MS })),
    ];
    const untilAllWrote = (): Promise<unknown> =>
      Promise.all(writers.map((writer) => writer.until(writer.written + 10)));
    const exchange = async (
      name: string,
      program?: ServerProgram,
      isKilled = false,
    ): Promise<void> => {
      await nodes.stop(name, isKilled ? "SIGKILL" : "SIGTERM");
      await untilAllWrote();
      await nodes.start(name, program);
      await nodes.whenWhole();
      await untilAllWrote();
    };

    const leader = await nodes.whenWhole();
    const [first, second] = nodes.names.filter((name) => name !== leader);
    await exchange(first!, undefined, true);
    await exchange(second!);
    await exchange(leader); // leadership goes to a node of today's program
    expect(await verify(nodes)).toEqual({ verdict: "ok", ...ALL_AGREE });
    await exchange(first!, releasedServer); // and there is a way back
    if (format > 1) {
      // Today's leader does all that the release does, in a cluster whose format cannot rise beyond the release's.
      await using client = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
      await writeWithFeatures(client, await useFeatures(client, false));
    }

    await Promise.all(writers.map((writer) => writer.stop()));
    // The leader waits 15 seconds for a node that cannot verify, so the usual run does this for one such release.
    const unableToVerify = RELEASES.filter((each) => each.format < 22);
    const canVerify = format >= 22;
    if (canVerify || unableToVerify.slice(-repeats(1)).some((each) => each.format === format)) {
      const incomplete = { verdict: "incomplete", ...ALL_AGREE, [first!]: "not-compared" };
      const found = await verify(nodes, second);
      expect(found).toEqual(canVerify ? { verdict: "ok", ...ALL_AGREE } : incomplete);
      await using client = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
      await vi.waitFor(() => client.cluster().transferLeadership(first), { timeout: PATIENCE_MS });
      await client.kv.put("led by the released node", 1);
    }
    await nodes.whenWhole();
    for (const name of nodes.names) {
      await using database = await connect(nodes.urlOf(name), {
        timeoutMs: PATIENCE_MS,
        spreadReads: true,
      });
      for (const writer of writers) await writer.expectAll(database);
    }
    await nodes.stopAll();
  });

  test("a node of each joins a cluster of the other, and gets all data", async () => {
    for (const [at, founder] of [releasedServer, undefined].entries()) {
      await using nodes = await RunningNodes.start(join(folder, `${at}`), ["n1"], founder);
      const writer = new Writer("any", await connect(nodes.url, { timeoutMs: PATIENCE_MS }));
      await writer.until(60); // as a rule the log is cut by then, and the new node is sent an image

      await nodes.join("n2", founder === undefined ? releasedServer : undefined);

      await nodes.whenWhole();
      await writer.until(writer.written + 10);
      await writer.stop();
      await using database = await connect(nodes.urlOf("n2"), {
        timeoutMs: PATIENCE_MS,
        spreadReads: true,
      });
      await writer.expectAll(database);
      await nodes.stopAll();
    }
  });
}

function testValuesBesideFirstRelease(): void {
  test("widths of numbers work beside the release; new types wait until it is gone", async () => {
    await using nodes = await RunningNodes.start(folder, ["n1", "n2"], releasedServer);
    await nodes.whenWhole();
    await nodes.stop("n1");
    await using first = closing(
      await startNode({ name: "n1", path: nodes.pathOf("n1"), nodes: nodes.founders }),
    );
    await nodes.whenWhole();
    await using database = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
    const value = new ObjectId("60a000000000000000000001");
    const writes = [
      () => database.kv.put("new", value),
      () => database.kv.batch([{ type: "put", key: "new", value }]),
      () => database.transaction((tx) => tx.put("new", value)),
      () => database.users().create("root", { password: "secret", roles: ["admin"] }),
      () => database.collection("things").createIndex("$**"),
    ];

    await lead(first.running, nodes);
    for (const write of writes) {
      await expect(write()).rejects.toMatchObject({
        code: "CLUSTER_VERSION",
        outcome: "none",
        details: { nodes: "n2" },
      });
    }
    await database.kv.put("widths", [5n, new Double(5), new Map([["a", 1]])]);

    await using older = await connectReleased(nodes.urlOf("n2"), {
      timeoutMs: PATIENCE_MS,
      spreadReads: true,
    });
    expect(await older.kv.get("widths")).toEqual([5, 5, { a: 1 }]);
    expect(await older.kv.get("new")).toBeUndefined();

    await nodes.stop("n2");
    await using _second = closing(
      await startNode({ name: "n2", path: nodes.pathOf("n2"), nodes: nodes.founders }),
    );
    await nodes.whenWhole();
    await database.transaction((tx) => tx.put("new", value));
    expect(await database.kv.get("new")).toStrictEqual(value);
  });
}

/** The kinds of indexes that came after the releases: their fields and options, and a stage that needs each. */
const NEWER_INDEXES = [
  [{ title: "search" }, {}, { $search: { text: { path: "title", query: "lamp" } } }],
  [
    { place: "vector" },
    { dimensions: 2, similarity: "cosine" },
    { $vectorSearch: { queryVector: [1, 2], limit: 1 } },
  ],
  [{ place: "2dsphere" }, {}, { $geoNear: { near: [1, 2], spherical: true } }],
] as const;

function testNewerIndexes(): void {
  test("newer kinds of indexes and collections are refused until the last node is upgraded", async () => {
    await using nodes = await RunningNodes.start(folder, ["n1", "n2"], releasedServer);
    const upgrade = async (name: string): Promise<void> => {
      await nodes.stop(name);
      await nodes.start(name);
      await nodes.whenWhole();
    };
    await nodes.whenWhole();
    await upgrade("n1");
    await using database = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
    const things = database.collection("things");
    await things.insert({ _id: "lamp", title: "a red lamp", place: [1, 2] });

    for (const [fields, options] of NEWER_INDEXES) {
      // A released leader refuses the definition itself, and a busy machine may elect it at any time.
      await vi.waitFor(async () => {
        await database
          .cluster()
          .transferLeadership("n1")
          .catch(() => undefined);
        await expect(things.createIndex(fields, options)).rejects.toMatchObject({
          code: "CLUSTER_VERSION",
          message: expect.stringContaining(
            `${Object.values(fields)[0]!.replace("2dsphere", "geospatial")} indexes`,
          ),
          details: { nodes: "n2" },
        });
      }, PATIENCE_MS);
    }
    const createLog = (): Promise<unknown> =>
      database.createCollection("log", { capped: true, size: 1000 });
    const createSeries = (): Promise<unknown> =>
      database.createCollection("points", { timeseries: { timeField: "at" } });
    await vi.waitFor(async () => {
      await database
        .cluster()
        .transferLeadership("n1")
        .catch(() => undefined);
      await expect(createLog()).rejects.toMatchObject({ code: "CLUSTER_VERSION" });
      await expect(createSeries()).rejects.toMatchObject({ code: "CLUSTER_VERSION" });
    }, PATIENCE_MS);
    await upgrade("n2");

    await vi.waitFor(createLog, PATIENCE_MS);
    await vi.waitFor(createSeries, PATIENCE_MS);
    for (const [fields, options, stage] of NEWER_INDEXES) {
      await vi.waitFor(() => things.createIndex(fields, options), PATIENCE_MS);
      expect(await things.aggregate([stage]).toArray()).toMatchObject([{ _id: "lamp" }]);
    }
    await nodes.stopAll();
  });
}

function testNewerFormats(): void {
  test("what the release would misread stays off beside it, and then keeps it out", async () => {
    const names = ["n1", "n2"];
    await using nodes = await RunningNodes.start(folder, names, releasedServer);
    const startNewer = (name: string): Promise<RunningNode> =>
      startNode({ ...KNOWS_MORE, name, path: nodes.pathOf(name), nodes: nodes.founders });
    await nodes.whenWhole();
    await nodes.stop("n1");
    const first = await startNewer("n1");
    await nodes.whenWhole();
    const enable = (): Promise<void> =>
      whoeverLeads(async () => {
        await lead(first, nodes);
        await first.node.enable(FEATURE);
      });

    await expect(enable()).rejects.toMatchObject({
      code: "CLUSTER_VERSION",
      details: { nodes: "n2" },
    });
    await nodes.stop("n2");
    const second = await startNewer("n2");
    await nodes.whenWhole();
    await enable();
    await Promise.all([first.close(), second.close()]);

    for (const name of names) {
      const flags = ["--node-id", name];
      const options = { dataDir: nodes.pathOf(name), flags, program: releasedServer };
      const { exitCode, stderr } = await ServerProcess.run(options);
      expect([exitCode, stderr]).toEqual([
        1,
        expect.stringMatching(/(?:another|a different) version/),
      ]);
      await expect(openReleased(nodes.pathOf(name))).rejects.toThrow("PAGER_UNKNOWN_VERSION");
    }
  });
}

/** A feature that only tests know, and a program that knows it. */
const FEATURE = { name: "tested things", format: newestFormat(noTestHooks) + 1 };
const KNOWS_MORE = {
  environment: { ...createNodeEnvironment(), hooks: { ...noTestHooks, furtherFormats: 1 } },
};

function closing(running: RunningNode): AsyncDisposable & { readonly running: RunningNode } {
  return { running, [Symbol.asyncDispose]: () => running.close() };
}

/** Sees to it that a node leads, and takes writes. */
async function lead({ node }: RunningNode, nodes: RunningNodes): Promise<void> {
  await using database = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
  while ((await database.cluster().getLeader())?.name !== node.name) {
    await vi.waitFor(() => database.cluster().transferLeadership(node.name), PATIENCE_MS);
  }
  await database.kv.put("who leads", node.name);
}

/** Ends what a test that failed left running. */
async function endAll(servers: readonly ServerProcess[]): Promise<void> {
  await Promise.all(servers.map((server) => server.stop("SIGKILL")));
}

async function transact(database: Database): Promise<void> {
  await database.transaction(async (tx) => {
    const before = (await tx.get<number>("sum")) ?? 0;
    await tx.put("sum", before + 1);
    await tx.collection("people").insert({ _id: "within", sum: before });
    const savepoint = await tx.savepoint();
    await tx.put("sum", "undone");
    await tx.rollbackTo(savepoint);
  });
  const transaction = await database.begin();
  await transaction.put("prepared", 1);
  await transaction.prepare("decide me", { coordinator: "test" });
}

/** Between writes that nobody waits for: at full speed they take the processor from the nodes that start. */
const PAUSE_MS = 150;

/** Writes one thing after the other, and counts in a transaction what was answered. */
class Writer {
  written = 0;
  readonly #name: string;
  readonly #database: ConnectedDatabase;
  readonly #writing: Promise<void>;
  #isStopping = false;
  #wanted = 0;

  constructor(name: string, database: ConnectedDatabase) {
    this.#name = name;
    this.#database = database;
    this.#writing = this.#write();
    this.#writing.catch(() => undefined); // `until` and `stop` tell
  }

  /** Waits until so many writes were answered. @throws what a write failed with. */
  async until(count: number): Promise<void> {
    this.#wanted = count;
    while (this.written < count) await Promise.race([this.#writing, wait(5)]);
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#writing;
    await this.#database.close();
  }

  async expectAll(database: Database): Promise<void> {
    const found: unknown[] = [];
    for await (const { value } of database.kv.scan({ prefix: [this.#name] })) found.push(value);
    expect(found).toEqual(Array.from({ length: this.written }, (_, at) => at));
    expect(await database.kv.get(`sum of ${this.#name}`)).toBe(this.written);
    expect(await database.collection(this.#name).count()).toBe(this.written);
  }

  async #write(): Promise<void> {
    const database = this.#database;
    while (!this.#isStopping) {
      const at = this.written;
      await database.kv.put([this.#name, at], at);
      await database.collection(this.#name).insert({ _id: `${at}`, at, long: "x".repeat(1100) });
      await database.transaction(async (tx) => {
        const sum = (await tx.get<number>(`sum of ${this.#name}`)) ?? 0;
        await tx.put(`sum of ${this.#name}`, sum + 1);
      });
      this.written++;
      if (this.written >= this.#wanted) await wait(PAUSE_MS);
    }
  }
}
