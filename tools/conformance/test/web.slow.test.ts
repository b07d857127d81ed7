/** The file that `kvsdb/web` is built to, on the WebSocket of Node.js. tools/devtools has rigs for browsers, Deno and Bun. */
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { gzipSync } from "node:zlib";
import { type ConnectedDatabase, connect } from "@kvs/client";
import type * as Web from "@kvs/client/web";
import { bundled } from "@kvs/server-app/testing";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { ALL_CASES } from "../src/all-cases.ts";
import { readExamples } from "../src/api-page.ts";
import { AGGREGATE_CASES } from "../src/cases/aggregate-cases.ts";
import { AT_COMMIT_CASES } from "../src/cases/at-commit-cases.ts";
import { CATALOG_CASES } from "../src/cases/catalog-cases.ts";
import { CHANGE_CASES } from "../src/cases/change-cases.ts";
import { DEFINITION_CASES } from "../src/cases/definition-cases.ts";
import { HISTORY_CASES } from "../src/cases/history-cases.ts";
import { INPUT_CASES } from "../src/cases/input-cases.ts";
import { KEY_CASES } from "../src/cases/key-cases.ts";
import { KIND_CASES } from "../src/cases/kind-cases.ts";
import { LIVE_CASES } from "../src/cases/live-cases.ts";
import { PLAN_CASES } from "../src/cases/plan-cases.ts";
import { RULES_CASES } from "../src/cases/rules-cases.ts";
import { SCHEMA_CASES } from "../src/cases/schema-cases.ts";
import { SEARCH_CASES } from "../src/cases/search-cases.ts";
import { TRANSACTION_CASES } from "../src/cases/transaction-cases.ts";
import { VECTOR_CASES } from "../src/cases/vector-cases.ts";
import { ServerCluster } from "../src/server-cluster.ts";
import { ServerProcess } from "../src/server-process.ts";
import { testSubject } from "./test-subject.ts";

const BUILD = join(import.meta.dirname, "../../../apps/kvsdb/build-web.mjs");
const PATIENCE = { timeoutMs: 300_000, connectTimeoutMs: 300_000 };

let folder = "";
let code = "";
let web: typeof Web;
let server: ServerProcess;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvs-web-"));
  const built = bundled("web.js");
  code =
    built === undefined
      ? (await (await import(pathToFileURL(BUILD).href)).bundleWeb()).code
      : await readFile(built, "utf8");
  await writeFile(join(folder, "web.mjs"), code);
  web = await import(pathToFileURL(join(folder, "web.mjs")).href);
  server = await ServerProcess.start(
    join(folder, "data"),
    "--login",
    "optional",
    "--history",
    "1h",
  );
});

afterAll(async () => {
  await server.stop();
  await rm(folder, { recursive: true });
});

function stubGlobal(name: string, value: unknown): void {
  vi.stubGlobal(name, value);
  onTestFinished(() => void vi.unstubAllGlobals());
}

// The limit is an alarm for imports that nobody meant. A feature that needs room raises it, and the figure in docs/browser.md.
test("the file has at most 150,000 bytes after gzip, and needs nothing of Node.js", () => {
  expect(gzipSync(code).length).toBeLessThanOrEqual(150_000);
  expect(code).not.toMatch(/\bimport\b|\bBuffer\.|\bprocess\.\w|\bsetImmediate\b|\bFunction\(/);
});

describe("conformance", () => {
  // The file has classes of its own, so cases that compare the classes of values cannot run on it.
  const singles =
    /^(?:a scan keeps|a value of 5 MB|distinct gives|the methods findOneAnd|indexes are created|what is prepared shows|stats tell|a checkpoint|a verification|getDocument tells)/;
  testSubject({
    cases: [
      ...[KEY_CASES, SCHEMA_CASES, CATALOG_CASES, PLAN_CASES, AGGREGATE_CASES].flat(),
      ...[INPUT_CASES, TRANSACTION_CASES, CHANGE_CASES, SEARCH_CASES, VECTOR_CASES].flat(),
      ...DEFINITION_CASES,
      ...AT_COMMIT_CASES,
      ...KIND_CASES,
      ...LIVE_CASES,
      ...HISTORY_CASES,
      ...RULES_CASES,
      ...ALL_CASES.filter(({ name }) => singles.test(name)),
    ],
    offers: ["reopen", "connect", "history"],
    newStore: async (caseNumber) => ({
      database: `case-${caseNumber}`,
      open: (database) => web.connect(server.url(database), PATIENCE),
    }),
  });
});

test("values of BSON's types come back in the file's own classes, also in the snapshot of a watch", async () => {
  await using db = await web.connect(server.url("values"), PATIENCE);
  const ids = [new web.Decimal128("1.50"), 2n ** 60n, { a: 1 }, new web.ObjectId("ab".repeat(12))];
  const documents = ids.map((_id) => ({ _id, at: new web.Timestamp({ t: 1, i: 2 }) }));
  await db.collection("things").insertMany(documents);

  const feed = db.collection("things").watch({}, { snapshot: true })[Symbol.asyncIterator]();
  const { value: commit } = await feed.next();
  await feed.return?.();

  expect(await db.collection("things").find().toArray()).toStrictEqual(documents);
  expect(commit.changes.map(({ id }: { id: unknown }) => id)).toStrictEqual(ids);
});

test("writes wait while the socket's buffer is full, and go on when it has drained", async () => {
  const socket = { isFull: false, sends: 0, looks: 0 };
  stubGlobal(
    "WebSocket",
    class extends WebSocket {
      override send(frame: Uint8Array): void {
        if (frame.length > 1000) socket.isFull = ++socket.sends === 1;
        super.send(frame);
      }

      override get bufferedAmount(): number {
        socket.looks++;
        return socket.isFull ? 2 ** 24 : 0;
      }
    },
  );
  await using db = await web.connect(server.url("full"), PATIENCE);
  const value = "x".repeat(2000);

  await db.kv.put("fills", value);
  const waiting = db.kv.put("waits", value);
  socket.looks = 0;
  await expect.poll(() => socket.looks).toBeGreaterThan(10);
  const sendsWhileFull = socket.sends;
  socket.isFull = false;
  await waiting;

  expect([sendsWhileFull, socket.sends]).toEqual([1, 2]);
});

test("it logs in by password and by API key, and a wrong password is refused", async () => {
  const ada = { user: "ada", password: "a long password", ...PATIENCE };
  await using admin = await connect(server.url("default"), { ...ada, setupCode: "" });
  const apiKey = await admin.users().createApiKey("page", { roles: ["read"] });

  await using byPassword = await web.connect(server.url("default"), ada);
  await using byKey = await web.connect(server.url("default"), { apiKey, ...PATIENCE });

  expect([byPassword.whoami().name, byKey.whoami().name]).toEqual(["ada", "page"]);
  await expect(byKey.kv.put("a", 1)).rejects.toThrow("FORBIDDEN");
  await expect(
    web.connect(server.url("default"), { ...ada, password: "not the password" }),
  ).rejects.toThrow("UNAUTHENTICATED");
});

test("what only Node.js has is refused, with what to do", async () => {
  const tls = { tls: { authority: "…" } } as object;
  await using db = (await web.connect(server.url("default"), PATIENCE)) as ConnectedDatabase;

  await expect(web.connect(`kvss://127.0.0.1:${server.port}`, tls)).rejects.toThrow(
    /^BAD_OPTION: .* not support the option "tls"; .* install the CA certificate/,
  );
  for (const method of ["users", "cluster", "operations", "tenants"] as const) {
    expect(() => db[method]()).toThrow(`does not support db.${method}(); use the HTTP API`);
  }
});

test.each([
  ["http://app.test", "kvs", /allowed_origins includes http:\/\/app.test; .* without TLS/],
  ["https://app.test", "kvs", /begins with kvss:\/\/, since an https page blocks mixed content/],
  ["https://app.test", "kvss", /allowed_origins includes https:\/\/app.test; .* certificate/],
])(
  "a connection that fails from %s to a %s URL names the likely causes",
  async (origin, scheme, causes) => {
    const refusing = createServer((socket) =>
      socket.on("error", () => {}).once("data", () => socket.end("HTTP/1.1 403 Forbidden\r\n\r\n")),
    );
    await once(refusing.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void refusing.close());
    stubGlobal("origin", origin);

    const url = `${scheme}://127.0.0.1:${(refusing.address() as AddressInfo).port}`;

    await expect(web.connect(url, PATIENCE)).rejects.toMatchObject({
      code: "CONNECTION_FAILED",
      message: expect.stringMatching(causes),
    });
  },
);

test("behind a load balancer, it finds the leader and the next one without their own addresses", async () => {
  const cluster = await ServerCluster.start(join(folder, "cluster"));
  onTestFinished(() => cluster.stop());
  const { ports } = cluster;
  let turn = 0;
  const balancer = createServer((socket) => {
    const node = createConnection(ports[turn++ % ports.length]!, "127.0.0.1");
    for (const [from, to] of [
      [socket, node],
      [node, socket],
    ] as const) {
      from
        .on("error", () => {})
        .on("close", () => to.destroy())
        .pipe(to);
    }
  });
  await once(balancer.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void balancer.close());
  const host = `127.0.0.1:${(balancer.address() as AddressInfo).port}`;
  stubGlobal(
    "WebSocket",
    class extends WebSocket {
      constructor(url: string) {
        if (!url.includes(`//${host}/`)) throw new Error("no route");
        super(url);
      }
    },
  );
  await cluster.term(); // a node refuses connections until the cluster is founded
  await using db = await web.connect(`kvs://${host}`, PATIENCE);
  await db.kv.put("before", 1);

  await cluster.killLeader();
  await db.kv.put("after", 2);

  expect([await db.kv.get("before"), await db.kv.get("after")]).toEqual([1, 2]);
});

test("the example of docs/browser.md prints what it says", async () => {
  const [example = ""] = await readExamples("docs/browser.md");
  const program = example
    .replace('"kvsdb/web"', '"./web.mjs"')
    .replace("127.0.0.1:5000", `127.0.0.1:${server.port}`);
  await writeFile(join(folder, "example.mts"), program);
  const log = vi.spyOn(console, "log").mockReturnValue();
  onTestFinished(() => log.mockRestore());

  await import(pathToFileURL(join(folder, "example.mts")).href);

  expect(log.mock.calls).toEqual([[/\/\/ → (.*)/.exec(example)![1]]]);
});
