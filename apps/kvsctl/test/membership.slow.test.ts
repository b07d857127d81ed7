import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ServerProcess, freePorts } from "@kvs/server-app/testing";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { WarmKvsctl } from "./warm-kvsctl.ts";

// The machine may be busy.
vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

let folder: string;
let kvsctl: WarmKvsctl;
let running: Map<string, ServerProcess>;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "kvsctl-"));
  running = new Map();
  kvsctl = new WarmKvsctl();
});

afterEach(async () => {
  await Promise.all([...running.values()].map((server) => server.stop("SIGKILL")));
  await kvsctl.stop();
  rmSync(folder, { recursive: true, force: true });
});

async function start(name: string, port: number, ...more: readonly string[]): Promise<void> {
  const flags = ["--port", String(port), "--node-id", name, ...more];
  running.set(name, await ServerProcess.start({ dataDir: join(folder, name), flags }));
}

async function stop(name: string): Promise<void> {
  await running.get(name)!.stop();
  running.delete(name);
}

/** Runs a command at a node, and returns what it prints. */
async function run(name: string, ...words: readonly string[]): Promise<string> {
  const variables = { KVS_URL: running.get(name)?.url ?? "" };
  const ending = await kvsctl.run(words, { cwd: folder, variables });
  expect(ending).toMatchObject({ exitCode: 0 });
  return ending.stdout.trim();
}

/** The flags for a new node, which `cluster add` prints on its first line. */
async function flagsToJoin(at: string): Promise<string[]> {
  const [line] = (await run(at, "cluster", "add")).split("\n");
  return line!.split(" ");
}

/** Adds a node, and waits until it votes. */
async function grow(name: string, port: number): Promise<void> {
  await start(name, port, ...(await flagsToJoin("n1")));
  while ((await roles("n1")).get(name) !== "voter") await sleep(100);
}

async function roles(at: string): Promise<Map<string, string>> {
  const lines = (await run(at, "cluster", "list", "--json")).split("\n");
  const members = lines.map((line) => JSON.parse(line) as { name: string; role: string });
  return new Map(members.map(({ name, role }) => [name, role]));
}

test("a server grows to three nodes, loses one, and is recovered from the last", async () => {
  const [one, two, three] = (await freePorts(3)) as [number, number, number];
  await start("n1", one);
  await run("n1", "put", "key", "value");
  await grow("n2", two);
  await grow("n3", three);
  expect(await run("n3", "get", "key")).toBe("value");

  expect(await run("n1", "cluster", "remove", "n2")).toContain("n2 is no longer a member");
  await expect.poll(async () => [...(await roles("n1")).keys()]).toEqual(["n1", "n3"]);
  await stop("n2");
  await run("n1", "put", "key", "newer");
  await stop("n3");
  await stop("n1");

  const list = ["database", "list", "--data-dir", "n3"];
  expect((await kvsctl.run(list, { cwd: folder })).stderr).toContain("--consistency local");
  expect(await run("", ...list, "--consistency", "local")).toBe("default");

  const recover = ["cluster", "recover", "--data-dir", "n3"];
  expect(await run("", ...recover)).toMatch(/WARNING[^]*PERMANENTLY LOST[^]*Nothing was changed/);
  expect(await run("", ...recover, "--accept-loss")).toContain(
    "Done: n3 is now a single-node cluster",
  );
  await start("n3", three);
  expect(await run("n3", "get", "key")).toBe("newer");
  expect([...(await roles("n3")).keys()]).toEqual(["n3"]);

  const flags = await flagsToJoin("n3");
  const refused = await ServerProcess.run({
    dataDir: join(folder, "n1"),
    flags: ["--port", String(one), ...flags],
  });
  expect(refused.exitCode).toBe(1);
  expect(refused.stderr).toContain("belongs to a different cluster than the one being joined");
});
