import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { crc32 } from "node:zlib";
import { connect } from "@kvs/client";
import type { VerifiedCopy, VerifyReport } from "@kvs/protocol";
import { type Ending, ServerProcess, freePorts } from "@kvs/server-app/testing";
import { PAGE_BYTES } from "@kvs/txn";
import { MongoClient } from "mongodb";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { printReport } from "../src/commands/verify.ts";
import { Output } from "../src/output.ts";
import { runKvsctl } from "./real-kvsctl.ts";
import { WarmKvsctl } from "./warm-kvsctl.ts";

// The machine may be busy.
vi.setConfig({ testTimeout: 300_000 });
const PATIENCE = { timeoutMs: 120_000, connectTimeoutMs: 120_000 };
const PATIENTLY = { timeout: 120_000, interval: 100 };
const VALUE = "a private value";

const folder = mkdtempSync(join(tmpdir(), "kvsctl-"));
const kvsctl = new WarmKvsctl();

afterAll(async () => {
  await kvsctl.stop();
  rmSync(folder, { recursive: true, force: true });
});

function start(name: string, ...flags: string[]): Promise<ServerProcess> {
  return ServerProcess.start({
    dataDir: join(folder, name),
    flags: ["--node-name", name, ...flags],
    spawned: (server) => onTestFinished(async () => void (await server.stop("SIGKILL"))),
  });
}

function cluster({ url }: ServerProcess, ...words: string[]): Promise<Ending> {
  const options = { cwd: folder, variables: { KVS_URL: url } };
  return kvsctl.run(["cluster", ...words, "--timeout", "120000"], options);
}

async function fill({ url }: ServerProcess): Promise<void> {
  await using database = await connect(url, PATIENCE);
  // The neighbours keep the value off the pages that a start reads.
  const people = Array.from({ length: 200 }, (_, _id) => ({
    _id,
    text: _id === 100 ? VALUE : "x".repeat(100),
  }));
  await database.collection("people").insertMany(people);
}

/** Changes a letter of `VALUE` in a stopped node's page file. Only a comparison finds that if the checksum is made to fit. */
function spoil(name: string, checksum: "fits" | "is wrong"): void {
  const files = readdirSync(join(folder, name), { recursive: true, encoding: "utf8" });
  const path = join(
    folder,
    name,
    files.find((file) => file.endsWith("pages.kvs"))!,
  );
  const bytes = readFileSync(path);
  expect(bytes.includes(VALUE)).toBe(true);
  for (let at = bytes.indexOf(VALUE); at !== -1; at = bytes.indexOf(VALUE)) {
    bytes.write("#", at);
    const page = bytes.subarray(at - (at % PAGE_BYTES)).subarray(0, PAGE_BYTES);
    if (checksum === "fits") page.writeUInt32LE(crc32(page.subarray(4)));
  }
  writeFileSync(path, bytes);
}

function ended(exitCode: number, text: string, stream = "stdout"): object {
  return { exitCode, [stream]: expect.stringContaining(text) as string };
}

test("verify names the node whose document differs, all agree after its repair, and Ctrl-C ends a wait", async () => {
  const [gatewayPort, ...ports] = await freePorts(4);
  const flags = ["--cluster-nodes", ports.map((port, at) => `n${at}=127.0.0.1:${port}`).join()];
  const startNode = (at: number, ...more: string[]): Promise<ServerProcess> =>
    start(`n${at}`, "--port", String(ports[at]), ...flags, ...more);
  const [asked, , odd] = await Promise.all([startNode(0), startNode(1), startNode(2)]);
  const path = "v1/databases/default/collections/people/documents?pageSize=200&consistency=local";
  const readOdd = async (): Promise<string> =>
    (await fetch(`http://127.0.0.1:${ports[2]}/${path}`)).text();
  await fill(asked);
  await expect.poll(readOdd, PATIENTLY).toContain(VALUE);
  await odd.stop();
  spoil("n2", "fits");
  const restarted = await startNode(2, `--mongodb-port=${gatewayPort}`);
  await expect.poll(readOdd, PATIENTLY).toContain("# private value");
  const driver = new MongoClient(
    `mongodb://127.0.0.1:${gatewayPort}/default?directConnection=true&readPreference=nearest`,
  );
  onTestFinished(() => driver.close());
  const driverRead = (): Promise<unknown> => driver.db().collection("people").distinct("text");
  await expect.poll(driverRead, PATIENTLY).toContain("# private value");

  const failed = await cluster(asked, "verify");

  const place = 'document 100 of collection "people" of database "default"';
  expect(failed).toMatchObject(ended(1, `n2: first difference: ${place} is altered`));
  expect(failed.stdout).toContain("kvsctl cluster repair n2");
  expect(failed.stdout).not.toContain("private");
  const status = async (): Promise<string> => (await cluster(asked, "status")).stdout;
  await expect.poll(status, PATIENTLY).toMatch(/│ n2 .* quarantined /);
  await expect(driverRead()).rejects.toMatchObject({ codeName: "NotWritablePrimary" });
  expect(await cluster(asked, "verify", "--last")).toMatchObject(ended(1, "verdict: failed"));

  const repaired = await cluster(asked, "repair", "n2");

  expect(repaired).toMatchObject(ended(0, "all 3 copies agree"));
  expect(await cluster(asked, "verify")).toMatchObject(ended(0, "all 3 copies agree"));
  await expect.poll(readOdd, PATIENTLY).toContain(VALUE);
  await expect.poll(status, PATIENTLY).not.toContain("quarantined");
  await expect.poll(driverRead, PATIENTLY).toContain(VALUE);

  // The next run waits for the silent node.
  await restarted.stop("SIGKILL");
  const interrupted = await runKvsctl(["cluster", "verify", "--timeout", "120000"], {
    cwd: folder,
    variables: { KVS_URL: asked.url },
    onStderr: (text, kill) => void (/^waiting for .*\n$/.test(text) && kill("SIGINT")),
  });

  expect(interrupted).toMatchObject(
    ended(130, "the verification continues on the server", "stderr"),
  );
  const { stderr } = await cluster(asked, "verify", "--last");
  expect(stderr).toMatch(/^kvsctl: a verification has been running since \d{4}-/);
});

test("a single server is verified while it runs, and a damaged page is found in its folder", async () => {
  const server = await start("sole");
  await fill(server);
  const run = (...words: string[]): Promise<Ending> => cluster(server, "verify", ...words);
  expect(await run("--last")).toMatchObject(ended(1, "no verification has finished yet", "stderr"));

  const first = await run("--json");

  expect(first).toMatchObject({ exitCode: 0, stderr: "" });
  expect(JSON.parse(first.stdout)).toMatchObject({ verdict: "ok", copies: [{ name: "sole" }] });
  expect(await run("--last", "--json")).toEqual(first);
  expect(await cluster(server, "repair", "sole")).toMatchObject(ended(1, "backup", "stderr"));

  await server.stop();
  expect(await run("--data-dir", "sole")).toMatchObject(ended(0, "not compared with another copy"));
  spoil("sole", "is wrong");

  expect(await run("--data-dir", "sole")).toMatchObject(ended(1, ": 1 damaged page: "));
});

function copy(name: string, more: Partial<VerifiedCopy>): VerifiedCopy {
  const counts = { damagedPages: [], damagedPageCount: 0, rowsRead: 900, pagesRead: 40 };
  const flags = { isLeader: false, isQuarantined: false };
  return { name, kind: "voter", state: "agrees", ...counts, ...flags, ...more };
}

test("a report shows every kind of finding, and control characters in keys as text", async () => {
  const description = "key \u001B[2J\nverdict: ok";
  const difference = { kind: "extra", space: "keys", description } as const;
  const report: VerifyReport = {
    id: "1",
    isScheduled: true,
    startedMs: 3_595_000,
    endedMs: 3_600_000,
    verdict: "failed",
    progress: { phase: "indexes", doneBytes: 1, estimatedBytes: 1 },
    copies: [
      copy("n1", { isLeader: true, oldFilesPath: "/data/evidence-1" }),
      copy("n2", { state: "differs", isQuarantined: true, difference }),
      copy("n3", { state: "damaged", damagedPages: [7, 9], damagedPageCount: 300 }),
      copy("r1", { kind: "read-replica", state: "not-compared", reason: "it does not answer" }),
    ],
    indexFindings: [{ database: "a", collection: "b", index: "\u009B", problem: "it is short" }],
    backup: { lastProofMs: 0 },
    advice: ["Repair n2."],
  };
  const pipe = new PassThrough({ encoding: "utf8" });

  await printReport(new Output(false, pipe as unknown as NodeJS.WriteStream), report, 7_200_000);

  expect(`\n${pipe.read()}`).toBe(String.raw`
┌──────┬──────────────┬──────────────────────┬──────┬───────┐
│ copy │ role         │ state                │ rows │ pages │
├──────┼──────────────┼──────────────────────┼──────┼───────┤
│ n1   │ leader       │ agrees               │ 900  │ 40    │
│ n2   │ voter        │ differs, quarantined │ 900  │ 40    │
│ n3   │ voter        │ damaged              │ 900  │ 40    │
│ r1   │ read replica │ not compared         │ 900  │ 40    │
└──────┴──────────────┴──────────────────────┴──────┴───────┘
n1: its old files are kept in /data/evidence-1
n2: first difference: key \x1b[2J\nverdict: ok is extra
n3: 300 damaged pages: 7, 9, …
r1: it does not answer
index "\x9b" of collection "b" of database "a": it is short
backup: last verified by a test restore at 1970-01-01T00:00:00.000Z (2 h ago)
the scheduled run took 5.0 s, and ended at 1970-01-01T01:00:00.000Z (60 min ago)
verdict: failed
Repair n2.
`);
});
