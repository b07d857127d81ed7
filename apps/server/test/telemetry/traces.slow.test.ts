import { type ConnectedDatabase, connect } from "@kvs/client";
import { open } from "@kvs/query";
import { context, trace } from "@opentelemetry/api";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { type ServerProcess, freePorts } from "../../src/testing/server-process.ts";
import { type ReceivedSpan } from "./collector.ts";
import { Fixture } from "./fixture.ts";

const SECRET = "s3cret";
const CALLER = { traceId: "4bf92f3577b34da6a3ce929d0e0e4736", spanId: "00f067aa0ba902b7" };
/** Servers then trace only what their callers ask for. */
const ON_REQUEST = { OTEL_TRACES_SAMPLER: "parentbased_always_off" };

let fixture: Fixture;

beforeAll(async () => {
  fixture = await Fixture.start();
  fixture.register();
});

afterAll(() => fixture[Symbol.asyncDispose]());

async function expectTree(traceId: string, lines: readonly string[]): Promise<void> {
  await expect.poll(() => fixture.collector.treeOf(traceId)).toEqual(lines);
}

async function spanOf(traceId: string, kind: string, name: string): Promise<ReceivedSpan> {
  const find = (): ReceivedSpan | undefined =>
    fixture.collector.spans.find(
      (span) => span.traceId === traceId && span.kind === kind && span.name === name,
    );
  await expect.poll(find).toBeDefined();
  return find()!;
}

function commitOn(node: string, indent: string): string[] {
  const names = ["kvs.commit", "kvs.replicate", "kvs.sync"];
  return names.map((name, depth) => `${indent}${"  ".repeat(depth)}${node} internal: ${name}`);
}

describe("one server", () => {
  let server: ServerProcess;
  let db: ConnectedDatabase;

  beforeAll(async () => {
    server = await fixture.startServer(ON_REQUEST, ["--node-id", "n1", "--log-slow-query", "1ms"]);
    db = await connect(server.url);
    await db.kv.put("first", 0);
    await db.collection("orders").insertOne({ _id: "first" });
  });

  afterAll(() => db.close());

  test("a put is traced from the application to the sync, among requests that are not", async () => {
    const others = [db.kv.put("a", 1), db.kv.get("first")];
    const traced = fixture.traced(() => db.kv.put(SECRET, SECRET));
    await Promise.all([...others, db.kv.put("b", 1)]);

    await expectTree(await traced, [
      "shop internal: work",
      "  shop client: put default",
      "    n1 server: put default",
      ...commitOn("n1", "      "),
    ]);
    expect((await spanOf(await traced, "client", "put default")).attributes).toEqual({
      "db.system.name": "kvs",
      "db.namespace": "default",
      "db.operation.name": "put",
      "server.address": "127.0.0.1",
      "server.port": server.port,
    });
    const sync = await spanOf(await traced, "internal", "kvs.sync");
    expect(sync.attributes["kvs.sync.entries"]).toBeGreaterThan(0);
  });

  test("writes and queries of documents name their collection", async () => {
    const orders = db.collection<{ item: string }>("orders");

    const traceId = await fixture.traced(async () => {
      await orders.insertOne({ item: SECRET });
      await orders.updateMany({ item: SECRET }, { $set: { item: `${SECRET}!` } });
      expect(await orders.find({ filter: { item: `${SECRET}!` } }).toArray()).toHaveLength(1);
    });

    await expectTree(traceId, [
      "shop internal: work",
      "  shop client: find orders",
      "    n1 server: find orders",
      "  shop client: insert orders",
      "    n1 server: insert orders",
      ...commitOn("n1", "      "),
      "  shop client: modify orders",
      "    n1 server: modify orders",
      ...commitOn("n1", "      "),
    ]);
  });

  test("a transaction shows its wait for a lock, and who held it", async () => {
    const holder = await db.begin({ mode: "pessimistic" });
    await holder.put(SECRET, 1);
    let id = "";

    const traced = fixture.traced(async () => {
      await using tx = await db.begin({ mode: "pessimistic" });
      id = tx.id;
      await Promise.all([tx.put(SECRET, 2), holder.rollback()]); // they arrive in this order
      await tx.commit();
    });

    await expectTree(await traced, [
      "shop internal: work",
      "  shop client: begin default",
      "  shop client: commit default",
      "    n1 server: commit default",
      ...commitOn("n1", "      "),
      "  shop client: put default",
      "    n1 server: put default",
      "      n1 internal: kvs.lock_wait",
      "  shop client: rollback default",
    ]);
    const wait = await spanOf(await traced, "internal", "kvs.lock_wait");
    const commit = await spanOf(await traced, "server", "commit default");
    expect(wait.attributes).toEqual({ "kvs.lock.holder": holder.id });
    expect(commit.attributes["kvs.transaction.id"]).toBe(id);
  });

  test("a request that fails gives its spans the code of its error", async () => {
    const orders = db.collection("orders");
    await orders.insertOne({ _id: SECRET });
    let failure: { code?: string } = {};

    const traceId = await fixture.traced(() =>
      orders.insertOne({ _id: SECRET }).catch((error: object) => (failure = error)),
    );

    expect(failure).toHaveProperty("message", expect.stringContaining(SECRET));
    for (const kind of ["client", "server"]) {
      expect(await spanOf(traceId, kind, "insert orders")).toMatchObject({
        isError: true,
        attributes: { "error.type": failure.code, "db.collection.name": "orders" },
      });
    }
  });

  test("the line of a slow query names its transaction and its trace", async () => {
    const slow = db.collection<{ n: number }>("slow");
    await slow.insertMany(Array.from({ length: 5000 }, (_, n) => ({ n })));
    const filter = { $expr: { $in: ["$n", { $range: [-100, { $min: ["$n", -1] }] }] } };
    await using tx = await db.begin();

    const traceId = await fixture.traced(() => tx.collection("slow").find({ filter }).toArray());

    await expect
      .poll(() => server.log.find((line) => line["trace_id"] === traceId))
      .toMatchObject({ message: "a query was slow", transaction_id: tx.id });
  });

  test("the log names a transaction that has expired", async () => {
    await using tx = await db.begin({ timeoutMs: 1 });

    await expect
      .poll(() => server.log.find((line) => line["transaction_id"] === tx.id))
      .toMatchObject({ message: "a transaction has expired", context: { code: "TXN_TIMEOUT" } });
  });

  test("calls within a span that is not sampled have no spans", async () => {
    const unsampled = { ...CALLER, traceId: "1".repeat(32), traceFlags: 0 };

    await context.with(trace.setSpanContext(context.active(), unsampled), () => db.kv.get("a"));
    await spanOf(await fixture.traced(() => db.kv.get("a")), "server", "get default");

    expect(fixture.collector.treeOf(unsampled.traceId)).toEqual([]);
  });

  test("a request that fills a frame by itself is traced", async () => {
    const traceId = await fixture.traced(() => db.kv.put("long", "x".repeat(300_000)));

    expect(await spanOf(traceId, "server", "put default")).toMatchObject({ isError: false });
  });

  test("nothing that was exported holds a key, a value or a filter", () => {
    const { requests } = fixture.collector;

    expect(requests.some(({ body }) => body.includes("orders"))).toBe(true);
    expect(requests.filter(({ body }) => body.includes(SECRET))).toEqual([]);
  });
});

test.each(["folder", "memory"])(
  "a database in a %s joins the application's trace",
  async (where) => {
    await using db = await open(where === "memory" ? ":memory:" : fixture.newFolder());
    await db.kv.put("first", 0);

    const traceId = await fixture.traced(async () => {
      await db.kv.put("a", 1);
      await db.transaction(async (tx) => tx.delete("a"));
      expect(await db.kv.get("a")).toBeUndefined();
    });

    const commit = ["    shop internal: kvs.commit", "      shop internal: kvs.sync"];
    await expectTree(traceId, [
      "shop internal: work",
      "  shop client: begin default",
      "  shop client: commit default",
      ...commit,
      "  shop client: delete default",
      "  shop client: get default",
      "  shop client: put default",
      ...commit,
    ]);
  },
);

test("a server that does not trace is sent no trace, and serves a traced client", async () => {
  const server = await fixture.startServer({ OTEL_SDK_DISABLED: "true" });
  await using db = await connect(server.url);

  const traceId = await fixture.traced(() => db.kv.put("a", 1));

  await expectTree(traceId, ["shop internal: work", "  shop client: put default"]);
  expect(server.log.filter(({ component }) => component === "server.telemetry")).toEqual([]);
});

test("in a cluster a trace goes on at the leader, also from HTTP at a follower", async () => {
  const ports = await freePorts(3);
  const nodes = ports.map((port, at) => `n${at}=127.0.0.1:${port}`).join();
  const servers = await Promise.all(
    ports.map((port, at) =>
      fixture.startServer(ON_REQUEST, [
        "--cluster-nodes",
        nodes,
        "--node-id",
        `n${at}`,
        "--port",
        `${port}`,
      ]),
    ),
  );
  await using db = await connect(servers[0]!.url, { timeoutMs: 120_000 });
  await db.kv.put("first", 0);
  let count = 0;

  // A busy machine may elect another leader at any time, so each try has traces of its own.
  await vi.waitFor(
    async () => {
      const leader = (await db.cluster().getClusterStatus()).leaderName!;
      const at = leader === "n0" ? 1 : 0;
      const overHttp = `${++count}`.padStart(32, "a");
      const overWire = await fixture.traced(() => db.kv.put("a", 1));
      const response = await fetch(`http://127.0.0.1:${ports[at]}/v1/databases/default/keys/b`, {
        method: "PUT",
        headers: {
          "content-type": "application/json",
          traceparent: `00-${overHttp}-${CALLER.spanId}-01`,
        },
        body: "1",
      });
      await response.text();

      const trees = (): string[][] =>
        [overWire, overHttp].map((id) => fixture.collector.treeOf(id));
      await expect.poll(trees, { timeout: 10_000 }).toEqual([
        [
          "shop internal: work",
          "  shop client: put default",
          `    ${leader} server: put default`,
          ...commitOn(leader, "      "),
        ],
        [
          `n${at} server: PUT putKey`,
          `  n${at} client: kvs.forward`,
          `    ${leader} server: PUT putKey`,
          `      ${leader} internal: put default`,
          ...commitOn(leader, "        "),
        ],
      ]);
      expect(fixture.collector.spans).toContainEqual(
        expect.objectContaining({ traceId: overHttp, parentId: CALLER.spanId }),
      );
    },
    { timeout: 200_000 },
  );
});
