import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { connect } from "@kvs/client";
import { newMasterKeyLine } from "@kvs/node/internal";
import { ServerProcess, freePorts } from "@kvs/server-app/testing";
import { unpackTar } from "modern-tar";
import { afterAll, expect, test, vi } from "vitest";
import { runKvsctl } from "./real-kvsctl.ts";

/** Every value, secret, account and path of these tests has this word in it. */
const MARK = "marked";
const ROOT = { user: `${MARK}-root`, password: `${MARK}-password`, timeoutMs: 120_000 };
const AS_ROOT = { KVS_USER: ROOT.user, KVS_PASSWORD: ROOT.password };
const NODE_FILES = [
  "cluster.json",
  "health.json",
  "history.json",
  "log.jsonl",
  "metrics.txt",
  "operations.json",
  "settings.json",
  "slow-queries.json",
  "versions.json",
];

const folder = mkdtempSync(join(tmpdir(), `kvsctl-${MARK}-`));
const servers: ServerProcess[] = [];
let archiveCount = 0;

afterAll(async () => {
  await Promise.all(servers.map((server) => server.stop("SIGKILL")));
  rmSync(folder, { recursive: true, force: true });
});

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text, { mode: 0o600 });
  return join(folder, name);
}

function start(name: string, ...flags: string[]): Promise<ServerProcess> {
  return ServerProcess.start({
    dataDir: join(folder, name),
    flags: ["--node-name", name, ...flags],
    spawned: (server) => void servers.push(server),
  });
}

/** Runs the command, and checks that its archive has no marked word. Returns the files by their paths below the top folder. */
async function diagnose(flags: readonly string[], variables: Record<string, string> = AS_ROOT) {
  const file = `${++archiveCount}.tar.gz`;
  const ending = await runKvsctl(["diagnose", file, "--timeout", "120000", ...flags], {
    cwd: folder,
    variables,
  });
  expect(ending.exitCode, ending.stderr).toBe(0);
  const archive = gunzipSync(readFileSync(join(folder, file)));
  expect(archive.toString().match(new RegExp(`.*${MARK}.*`, "gi"))).toBeNull();
  const entries = await unpackTar(archive);
  const files = new Map(
    entries.map(({ header, data }) => [
      header.name.replace(/^.*?\//, ""),
      Buffer.from(data ?? []).toString(),
    ]),
  );
  return { ...ending, files, json: (path: string) => JSON.parse(files.get(path)!) };
}

/** Creates the administrator. A node that has learned of it hides the details of its health. */
async function requireLogin(nodes: readonly ServerProcess[]): Promise<void> {
  await using database = await connect(nodes[0]!.url, { timeoutMs: ROOT.timeoutMs });
  await database.users().create(ROOT.user, { password: ROOT.password, roles: ["admin"] });
  for (const { port } of nodes) {
    const health = async (): Promise<string> =>
      (await fetch(`http://127.0.0.1:${port}/health`)).text();
    await expect.poll(health, { timeout: 120_000 }).not.toContain("checks");
  }
}

test(
  "the archive describes a busy server without its data or secrets, with any rights, and from its files",
  { timeout: 300_000 },
  async () => {
    const flags = [
      ["--log-slow-query", "1ms", "--log-dir", join(folder, "logs")],
      ["--encryption-key-file", write("keys", newMasterKeyLine(MARK))],
      ["--backup-to", `file://${join(folder, "backups")}`, "--audit-dir", join(folder, "audit")],
      ["--allowed-origins", `https://${MARK}.example`],
    ].flat();
    const server = await start("solo", ...flags);
    await requireLogin([server]);
    await using database = await connect(server.url, { ...ROOT, name: `${MARK}-client` });
    const orders = database.collection("orders");
    await orders.insertMany(
      [0, 1, 2].map((at) => ({ _id: `${MARK}-${at}`, city: MARK, n: 100_000 })),
    );
    await orders.insert({ _id: `${MARK}-0` }).catch(() => undefined);
    const sum = { $reduce: { input: { $range: [0, "$n"] }, initialValue: MARK, in: "$$this" } };
    await orders
      .find({ filter: { city: MARK, $expr: { $ne: [sum, MARK] } }, comment: MARK })
      .toArray();
    await connect(server.url, { user: `${MARK}-stranger`, password: MARK }).catch(() => undefined);
    await fetch(`http://127.0.0.1:${server.port}/v1/${MARK}`, {
      headers: { origin: `https://${MARK}.invalid` },
    });
    const monitor = await database.users().createApiKey(`${MARK}-monitor`, { roles: ["monitor"] });
    const reader = await database.users().createApiKey(`${MARK}-reader`, { roles: ["read"] });
    const holder = await database.begin({ timeoutMs: 600_000 });
    await holder.collection("orders").update(`${MARK}-1`, { $set: { city: `${MARK}-town` } });
    const waiting = orders
      .updateMany({ city: MARK }, { $set: { city: `${MARK}-village` } })
      .catch(() => undefined);
    await vi.waitFor(async () => {
      const { operations } = await database.operations().list();
      expect(JSON.stringify(operations.filter(({ waitsFor }) => waitsFor))).toContain(
        `${MARK}-village`,
      );
    }, 120_000);

    const url = `kvs://${ROOT.user}:${ROOT.password}@127.0.0.1:${server.port}/default`;
    const [ofRoot, ofMonitor, ofReader] = await Promise.all([
      diagnose(["--url", url], {}),
      diagnose(["--url", server.url], { KVS_API_KEY: monitor }),
      diagnose(["--url", server.url], { KVS_API_KEY: reader }),
    ]);
    await holder.rollback();
    await waiting;
    await server.stop("SIGKILL");
    write(`solo/${MARK}.txt`, MARK);
    const ofFiles = await diagnose(["--data-dir", "solo", "--log-dir", "logs"], {});

    for (const { files, json, stderr } of [ofRoot, ofMonitor]) {
      expect([...files.keys()]).toEqual([
        ...NODE_FILES.map((name) => `nodes/solo/${name}`),
        "summary.json",
      ]);
      expect(stderr).toBe("");
      expect(json("nodes/solo/settings.json")).toMatchObject({
        "log.slow_query": 1,
        "backup.to": "file://(hidden)",
      });
      expect(json("nodes/solo/versions.json")).toMatchObject({
        kvs: json("summary.json").kvsctl.version,
      });
      expect(files.get("nodes/solo/slow-queries.json")).toContain("city $eq");
      expect(files.get("nodes/solo/operations.json")).toContain('"type": "transaction"');
      expect(files.get("nodes/solo/log.jsonl")).toMatch(/a query was slow[^]*UNAUTHENTICATED/);
      expect(files.get("nodes/solo/metrics.txt")).toMatch(/^kvs_slow_queries_total [1-9]/m);
      expect([...files.values()].join()).not.toContain(monitor.split("_")[2]);
    }
    expect([...ofReader.files.keys()]).toEqual(["nodes/solo/cluster.json", "summary.json"]);
    expect(ofReader.json("summary.json").missing).toHaveLength(5);
    expect(ofReader.stderr).toContain(
      "missing nodes/solo/health.json: FORBIDDEN: the account lacks a required permission; grant it the role monitor",
    );
    expect(readFileSync(join(folder, "logs/kvs.log"), "utf8")).toContain(`${MARK}-stranger`);
    expect(ofFiles.files.get("log.jsonl")).toContain("a query was slow");
    expect(ofFiles.json("data-dir/files.json")).toMatchObject({ otherFileCount: 1 });
    expect(ofFiles.json("data-dir/node.json").members).toMatchObject([{ name: "solo" }]);
    expect(ofFiles.json("data-dir/page-headers.json")["pages.kvs"]).toContainEqual(
      expect.objectContaining({ isClean: false }),
    );
  },
);

test(
  "one host leads to all nodes, and a node without a majority still answers",
  { timeout: 300_000 },
  async () => {
    const ports = await freePorts(3);
    const list = ports.map((port, at) => `n${at}=127.0.0.1:${port}`).join();
    const nodes = await Promise.all(
      ports.map((port, at) => start(`n${at}`, "--cluster-nodes", list, "--port", `${port}`)),
    );
    await requireLogin(nodes);

    await nodes[2]!.stop("SIGKILL");
    const withTwo = await diagnose(["--url", nodes[0]!.url]);
    await nodes[1]!.stop("SIGKILL");
    const alone = await diagnose(["--url", `kvs://127.0.0.1:${ports[1]},127.0.0.1:${ports[0]}`]);

    expect(withTwo.stdout).toMatch(/^wrote \d+\.tar\.gz with diagnostics for n0, n1\n/);
    expect(withTwo.files.size).toBe(2 * NODE_FILES.length + 1);
    expect(withTwo.stderr).toContain(`missing node n2 at 127.0.0.1:${ports[2]}: CONNECTION_FAILED`);
    expect(alone.files.size).toBe(NODE_FILES.length + 1);
    expect(alone.json("summary.json")).toMatchObject({
      nodes: ["n0"],
      missing: [1, 2].map((at) => ({ part: `node n${at} at 127.0.0.1:${ports[at]}` })),
    });
  },
);

test("without anything to describe, or with a file in the way, the command fails and says why", async () => {
  const [port] = await freePorts(1);
  const empty = mkdtempSync(join(folder, "empty-"));
  const damaged = mkdtempSync(join(folder, "damaged-"));
  for (const name of ["node.json", "pages.kvs"]) writeFileSync(join(damaged, name), MARK);
  const run = async (...words: string[]): Promise<string> => {
    const { exitCode, stderr } = await runKvsctl(["diagnose", ...words], { cwd: folder });
    return `${exitCode} ${stderr}`;
  };

  const [noServer, noData, inTheWay, ofDamaged] = await Promise.all([
    run("--url", `kvs://127.0.0.1:${port}`),
    run("--data-dir", empty),
    run(write("taken", ""), "--data-dir", damaged),
    diagnose(["--data-dir", damaged, "--log-dir", empty]),
  ]);

  expect(noServer).toMatch(new RegExp(`^[1-9].*${port}`));
  expect(noData).toMatch(/^1 .*contains no KVS data/);
  expect(inTheWay).toMatch(/^1 .*taken already exists/);
  expect(ofDamaged.json("data-dir/node.json")).toBe("damaged");
  expect(ofDamaged.json("data-dir/page-headers.json")).toEqual({
    "pages.kvs": ["damaged", "damaged"],
  });
  expect(ofDamaged.stderr).toContain("missing log.jsonl: ENOENT");
});
