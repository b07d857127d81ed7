import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { BASELINE_FORMAT, newestFormat } from "@kvs/codec/internal";
import { noTestHooks } from "@kvs/env/internal";
import * as protocol from "@kvs/protocol/internal";
import { type Database } from "@kvs/protocol";
import { ServerProcess } from "@kvs/server-app/testing";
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
import { SECOND_REVISION } from "../src/application.ts";
import { type DatabaseContent, fill, readContent } from "../src/content.ts";
import { type Features, checkFeatures, useFeatures, writeWithFeatures } from "../src/features.ts";
import { PREVIOUS_RELEASE, ReleasedProgram, whyAbsent } from "../src/released-program.ts";
import { commitBehindBurst } from "./full-connection.ts";
import {
  type Connect,
  PATIENCE_MS,
  RunningNodes,
  type ServerProgram,
  serverOf,
} from "./running-nodes.ts";

let released: ReleasedProgram;
let releasedServer: ServerProgram;
let connectReleased: Connect;
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "kvs-versions-"));
});

afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

const missingCommit = await whyAbsent(PREVIOUS_RELEASE);

describe.skipIf(missingCommit !== undefined)(missingCommit ?? "beside programs of 0.3.0", () => {
  beforeAll(async () => {
    released = await ReleasedProgram.unpack(PREVIOUS_RELEASE);
    releasedServer = await serverOf(released, PREVIOUS_RELEASE);
    ({ connect: connectReleased } = released.load("packages/client/wiring/index.ts") as {
      readonly connect: Connect;
    });
  });

  afterAll(() => released.remove());

  testHandshakes();
  testClientsAndData();
  testClusters();
  testReadReplicas();
  testSharedApplication();
  testSchedules();
  test("a released client commits through a full connection, and its burst keeps its order", () =>
    commitBehindBurst(folder, connectReleased));
});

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

function testSchedules(): void {
  const everySecond = { cron: "* * * * * *", data: "tick" };

  test("a released worker runs the jobs of a schedule, and obeys a job's own attempts", async () => {
    await using nodes = await RunningNodes.start(folder, ["n1"]);
    await using current = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
    await using earlier = await connectReleased(nodes.url, { timeoutMs: PATIENCE_MS });
    const queue = current.queue("mail");
    await queue.schedule("tick", everySecond);
    await queue.add("broken", { key: "broken", attempts: 3 });
    const options = { ttlMs: PATIENCE_MS, attempts: 1, backoffMs: 0 };
    const patience = { timeout: PATIENCE_MS };

    const worker = earlier.queue("mail").work(options, ({ key, data, finish }) => {
      if (data === "broken") throw new Error("no mailbox");
      return finish((tx) => tx.collection("runs").insert({ _id: key }));
    });
    await expect.poll(() => current.collection("runs").count(), patience).toBeGreaterThan(1);
    await expect.poll(() => queue.jobs("failed"), patience).toMatchObject([{ attempt: 3 }]);
    await worker.close();
    await earlier.queue("mail").purge({ state: "all" });

    expect(await queue.schedules()).toMatchObject([{ ...everySecond, runAt: expect.any(Date) }]);
  });
}

function testHandshakes(): void {
  test("messages of handshakes and clusters are the same bytes, and mean the same to both", () => {
    const before = released.load("packages/protocol/src/internal.ts") as typeof protocol;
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

function testClientsAndData(): void {
  test("clients and servers of both understand each other, and the current server opens the data of both", async () => {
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
      features.push(await useFeatures(writer, false));
      await checkFeatures(reader, features[at]!);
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

    const restarted = await Promise.all([ServerProcess.start(today), ServerProcess.start(before)]);
    onTestFinished(() => endAll(restarted));
    for (const [at, server] of restarted.entries()) {
      await using reader = await connect(server.url, { timeoutMs: PATIENCE_MS });
      expect(await readContent(reader)).toEqual(contents[at]);
      await writeWithFeatures(reader, features[at]!);
    }
    await Promise.all(restarted.map((server) => server.stop()));
  });
}

const NAMES = ["n1", "n2", "n3"];
const ALL_AGREE = { verdict: "ok", n1: "agrees", n2: "agrees", n3: "agrees", w1: "agrees" };

/** Verifies the cluster, and returns the verdict and the state of each copy. */
async function verify(nodes: RunningNodes): Promise<object> {
  await using database = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
  const { verdict, copies } = await vi.waitFor(() => database.verify(), PATIENCE_MS);
  return { verdict, ...Object.fromEntries(copies.map(({ name, state }) => [name, state])) };
}

async function makeLeader(nodes: RunningNodes, name: string): Promise<void> {
  await using database = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
  await vi.waitFor(() => database.cluster().transferLeadership(name), PATIENCE_MS);
}

function testClusters(): void {
  test("three nodes and a standby are upgraded one by one under writes, lose none, and end on the newest format", async () => {
    await using nodes = await RunningNodes.start(folder, NAMES, releasedServer);
    await nodes.whenOnBaseline();
    const standbyFlags = (): string[] => ["--standby-of", nodes.url.replace("/default", "")];
    await using standby = await RunningNodes.start(folder, ["w1"], releasedServer, standbyFlags);
    const writers = [
      new Writer("released", await connectReleased(nodes.url, { timeoutMs: PATIENCE_MS })),
      new Writer("today", await connect(nodes.url, { timeoutMs: PATIENCE_MS })),
    ];
    const untilAllWrote = (): Promise<unknown> =>
      Promise.all(writers.map((writer) => writer.until(writer.written + 10)));
    const exchange = async (
      site: RunningNodes,
      name: string,
      signal: "SIGTERM" | "SIGKILL",
      program?: ServerProgram,
    ): Promise<void> => {
      await site.stop(name, signal);
      await untilAllWrote();
      await site.start(name, program);
      await nodes.whenWhole();
      await untilAllWrote();
    };

    await untilAllWrote();
    await exchange(standby, "w1", "SIGTERM");
    await exchange(nodes, "n1", "SIGKILL");
    // While the releases are mixed, a node can go back to the previous release.
    await exchange(nodes, "n1", "SIGTERM", releasedServer);
    await exchange(nodes, "n1", "SIGTERM");
    await makeLeader(nodes, "n1");
    await using client = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
    const features = await useFeatures(client, false);
    await exchange(nodes, "n2", "SIGTERM");
    await makeLeader(nodes, "n3");
    await writeWithFeatures(client, features);
    await expect.poll(() => verify(nodes)).toEqual(ALL_AGREE);
    expect(new Set(nodes.formats)).toEqual(new Set([BASELINE_FORMAT]));
    await exchange(nodes, "n3", "SIGTERM");

    const formats = (): Set<number> => new Set([...nodes.formats, ...standby.formats]);
    await expect.poll(formats).toEqual(new Set([newestFormat(noTestHooks)]));
    await untilAllWrote();
    await Promise.all(writers.map((writer) => writer.stop()));
    expect(await verify(nodes)).toEqual(ALL_AGREE);
    for (const url of [...NAMES.map((name) => nodes.urlOf(name)), standby.url]) {
      await using database = await connect(url, { timeoutMs: PATIENCE_MS, spreadReads: true });
      for (const writer of writers) await writer.expectAll(database);
    }
  });

  test(
    "a current node joins a released leader, a released node joins the current one, and both get all data",
    { tags: "deep" },
    async () => {
      await using nodes = await RunningNodes.start(folder, ["n1"], releasedServer);
      const writer = new Writer("any", await connect(nodes.url, { timeoutMs: PATIENCE_MS }));
      await writer.until(60); // as a rule the log is cut by then, and a new node is sent an image

      await nodes.join("n2");
      await nodes.whenWhole();
      await makeLeader(nodes, "n2");
      await nodes.join("n3", releasedServer);

      await nodes.whenWhole();
      await writer.until(writer.written + 10);
      await writer.stop();
      for (const name of ["n2", "n3"]) {
        const options = { timeoutMs: PATIENCE_MS, spreadReads: true };
        await using database = await connect(nodes.urlOf(name), options);
        await writer.expectAll(database);
      }
    },
  );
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
      const documents = database.collection(this.#name);
      await documents.insert({ _id: `${at}`, lines: ["x".repeat(1100)], at });
      expect(await documents.count({ at: { $gte: 0 } })).toBe(at + 1);
      await database.transaction(async (tx) => {
        const sum = (await tx.get<number>(`sum of ${this.#name}`)) ?? 0;
        await tx.put(`sum of ${this.#name}`, sum + 1);
      });
      this.written++;
      if (this.written >= this.#wanted) await wait(PAUSE_MS);
    }
  }
}
