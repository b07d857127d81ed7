import { existsSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Ending, ServerProcess, freePorts } from "@kvs/server-app/testing";
import { connect } from "@kvs/client";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { runKvsctl } from "./real-kvsctl.ts";
import { WarmKvsctl } from "./warm-kvsctl.ts";

// The machine may be busy.
vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });
const PATIENCE = { timeoutMs: 300_000, connectTimeoutMs: 300_000 };

let folder: string;
let server: ServerProcess;
let kvsctl: WarmKvsctl;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "kvsctl-"));
  kvsctl = new WarmKvsctl();
  server = await ServerProcess.start({ dataDir: join(folder, "data"), flags: ["--node-id", "n7"] });
});

afterAll(async () => {
  await Promise.all([server.stop(), kvsctl.stop()]);
  rmSync(folder, { recursive: true, force: true });
});

function run(...words: string[]): Promise<Ending> {
  return kvsctl.run(words, { cwd: folder, variables: { KVS_URL: server.url } });
}

test("cluster status shows the nodes and who leads", async () => {
  const { exitCode, stdout } = await run("cluster", "status");

  expect(exitCode).toBe(0);
  expect(stdout).toMatch(/│ n7 +│ 127\.0\.0\.1:\d+ │ leader │ up /);
  expect(stdout).toContain("n7 is the leader, term 1");
  const serverVersion = (await run("--version")).stdout.trim();
  expect(stdout).toContain(`│ ${serverVersion} `);
  const asJson = await run("--json", "cluster", "status");
  expect(JSON.parse(asJson.stdout)).toMatchObject({
    leaderName: "n7",
    members: [{ name: "n7", address: `127.0.0.1:${server.port}`, isLeader: true, serverVersion }],
  });
});

test("cluster status never shows a killed leader as up", async () => {
  const ports = await freePorts(3);
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const founders = addresses.map((address, at) => `${at}=${address}`).join(",");
  // The leader must stay until it is killed. The timeout also sets how long its successor presumes it alive, which is under test.
  const common = ["--cluster-nodes", founders, "--election-timeout", "1s"];
  const nodes = await Promise.all(
    ports.map((port, at) =>
      ServerProcess.start({
        dataDir: join(folder, `node-${at}`),
        flags: [...common, "--node-id", `${at}`, "--port", `${port}`],
        spawned: (node) => onTestFinished(async () => void (await node.stop("SIGKILL"))),
      }),
    ),
  );
  const status = async (): Promise<string> =>
    (await run("cluster", "status", "--url", `kvs://${addresses.join(",")}`)).stdout;
  const allUp =
    /(?:│ up .*){3}election timeout: 0 \d+ ms, 1 \d+ ms, 2 \d+ ms\n.*(\d) is the leader/s;
  const [, dead] = await vi.waitUntil(async () => allUp.exec(await status()), PATIENCE.timeoutMs);

  await nodes[Number(dead)]!.stop("SIGKILL");

  for (let row = ""; !row.includes("unreachable");) {
    row = (await status()).split("\n").find((line) => line.startsWith(`│ ${dead} `)) ?? "";
    expect(row).not.toContain("│ up ");
  }
});

test("a server alone has nobody to hand leadership to", async () => {
  const ending = await run("cluster", "transfer", "n2");

  expect(ending.exitCode).toBe(1);
  expect(ending.stderr).toContain("unknown node n2; the nodes are n7");
});

test("a server is copied while it is written to, and the copy is a server of its own", async () => {
  const db = await connect(server.url, PATIENCE);
  let written = 0;
  const write = async (): Promise<void> => {
    written++;
    await db.collection("rows").insert({ _id: String(written).padStart(6, "0"), at: written });
  };
  for (let count = 0; count < 200; count++) await write();
  const copying = { isOver: false };
  const writing = (async () => {
    while (!copying.isOver) await write();
  })();

  const copied = await run("backup", "create", "all.copy");
  copying.isOver = true;
  await writing;
  await db.close();

  expect(copied).toMatchObject({ exitCode: 0, stderr: "" });
  expect(copied.stdout).toMatch(/^backed up all databases to all\.copy \([\d.]+ [KM]B\)\n/);
  expect(await run("backup", "create", "all.copy")).toMatchObject({ exitCode: 1, stdout: "" });
  expect(readdirSync(folder).filter((name) => name.startsWith("all.copy"))).toEqual(["all.copy"]);
  const bytes = readFileSync(join(folder, "all.copy"));
  writeFileSync(join(folder, "cut.copy"), bytes.subarray(0, -1));
  expect((await run("backup", "restore", "cut.copy", "--data-dir", "cut")).stderr).toContain(
    "TXN_DAMAGED_COPY",
  );
  expect(await run("backup", "restore", "all.copy", "--data-dir", "other")).toMatchObject({
    exitCode: 0,
  });
  const other = await ServerProcess.start({ dataDir: join(folder, "other") });
  try {
    const there = await connect(other.url, PATIENCE);
    const ids = (await there.collection("rows").find().toArray()).map(({ _id }) => Number(_id));
    expect(ids.length).toBeGreaterThanOrEqual(200);
    expect(ids).toEqual(Array.from(ids, (_id, at) => at + 1));
    await there.close();
  } finally {
    await other.stop();
  }
});

test("a demonstration runs until Ctrl-C and leaves nothing behind", async () => {
  let told: { readonly url: string; readonly folder: string } | undefined;
  let found: Promise<unknown> | undefined;

  const ending = await runKvsctl(["demo", "--json"], {
    cwd: folder,
    onStdout: (text, kill) => {
      if (told !== undefined || !text.endsWith("\n")) return;
      told = JSON.parse(text) as { url: string; folder: string };
      const done = (): void => kill("SIGINT");
      found = writeAndRead(told.url);
      found.then(done, done);
    },
  });

  expect(ending).toMatchObject({ exitCode: 0, stderr: "" });
  expect(await found).toBe("hello");
  expect(existsSync(told!.folder)).toBe(false);
  await expect(connect(told!.url)).rejects.toMatchObject({ code: "CONNECTION_FAILED" });
});

test(
  "an import into a demonstration of three nodes outlives the leader",
  { tags: "deep" },
  async () => {
    let imported: Promise<Ending> | undefined;
    let done: Promise<unknown> | undefined;

    const ending = await runKvsctl(["demo", "--nodes", "3", "--json"], {
      cwd: folder,
      onStdout: (text, kill) => {
        if (imported !== undefined || !text.endsWith("\n")) return;
        const told = JSON.parse(text) as Demonstration;
        imported = runKvsctl(["import", "many", "-"], {
          cwd: folder,
          variables: { KVS_URL: told.url },
          input: killLeaderHalfway(told),
        });
        done = imported.then(() => lookAt(told)).finally(() => kill("SIGINT"));
      },
    });

    expect(await imported).toMatchObject({ exitCode: 0 });
    expect(await done).toEqual({ count: 20_000, leader: true });
    expect(ending.exitCode).toBe(0);
  },
);

test.each(["0", "10", "many"])("a demonstration of %s nodes is refused", async (nodes) => {
  const ending = await run("demo", "--nodes", nodes);

  expect(ending.exitCode).toBe(2);
  expect(ending.stderr).toContain("--nodes");
});

/** What `kvsctl demo --json` prints. */
interface Demonstration {
  readonly url: string;
  readonly leader: string;
  readonly nodes: readonly { readonly name: string; readonly pid: number }[];
}

/** Documents to import; the leader dies when some are stored and others have not been sent. */
async function* killLeaderHalfway({ url, leader, nodes }: Demonstration): AsyncGenerator<string> {
  const lines = Array.from({ length: 20_000 }, (_, at) =>
    JSON.stringify({ at, text: "x".repeat(50) }),
  );
  yield `${lines.slice(0, 10_000).join("\n")}\n`;
  await using db = await connect(url, PATIENCE);
  await expect.poll(() => db.collection("many").count()).toBeGreaterThan(0);
  process.kill(nodes.find(({ name }) => name === leader)!.pid, "SIGKILL");
  yield lines.slice(10_000).join("\n");
}

/** How many documents there are, and whether another node leads now. */
async function lookAt({ url, leader }: Demonstration): Promise<unknown> {
  await using db = await connect(url, PATIENCE);
  const found = (await db.cluster().getLeader())?.name;
  return { count: await db.collection("many").count(), leader: found !== leader };
}

async function writeAndRead(url: string): Promise<unknown> {
  await using db = await connect(url, PATIENCE);
  await db.kv.put("greeting", "hello");
  return db.kv.get("greeting");
}
