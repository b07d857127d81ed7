import { randomBytes } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openTarget, readRestoreWindow, restoreBackup } from "@kvs/archive";
import { connect } from "@kvs/client";
import { createNodeEnvironment, keyProvider } from "@kvs/node";
import { type HealthReport } from "@kvs/server";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { loadBackup } from "../src/load-backup.ts";
import { loadConfig } from "../src/settings/load-config.ts";
import { ServerProcess } from "../src/testing/server-process.ts";

// Every server is a process, and the machine may be busy.
vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });
const PATIENTLY = { timeout: 120_000 };

let folder: string;
let running: ServerProcess[];

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvs-backup-"));
  running = [];
});

afterEach(async () => {
  for (const server of running) await server.stop("SIGKILL");
  await rm(folder, { recursive: true, force: true });
});

async function start(data: string, ...flags: string[]): Promise<ServerProcess> {
  const server = await ServerProcess.start({ dataDir: join(folder, data), flags });
  running.push(server);
  return server;
}

function ask({ port }: ServerProcess, path: string): Promise<Response> {
  return fetch(`http://127.0.0.1:${port}${path}`);
}

async function healthOf(server: ServerProcess): Promise<HealthReport> {
  return (await (await ask(server, "/health")).json()) as HealthReport;
}

async function put(server: ServerProcess, ...keys: string[]): Promise<void> {
  await using database = await connect(server.url);
  for (const key of keys) await database.kv.put(key, key);
}

test("a killed server continues its encrypted backup without a gap, and a restored folder serves every write", async () => {
  const [target, path] = [join(folder, "target"), join(folder, "key")];
  await writeFile(path, `first ${randomBytes(32).toString("base64")}\n`, { mode: 0o600 });
  const flags = [
    "--backup-to",
    target,
    "--backup-key-file",
    path,
    "--backup-verify-schedule",
    "@daily",
  ];
  const first = await start("data", ...flags);
  await expect
    .poll(async () => (await healthOf(first)).backup, PATIENTLY)
    .toMatchObject({
      state: "ok",
      full_backup_age_seconds: expect.any(Number) as number,
      proof_age_seconds: expect.any(Number) as number,
    });
  const metrics = await (await ask(first, "/metrics")).text();

  const taken = await fetch(`http://127.0.0.1:${first.port}/v1/cluster/takeBackup`, {
    method: "POST",
    headers: { "content-type": "application/json" },
  });
  expect(await taken.json()).toMatchObject({ timeline: 1, bytes: expect.any(Number) as number });
  await put(first, "a", "b", "c");
  await first.stop("SIGKILL");
  const second = await start("data", ...flags);
  await put(second, "d");
  const { exitCode } = await second.stop();

  const environment = createNodeEnvironment();
  const reading = { target: openTarget(target), keyProvider: keyProvider({ type: "file", path }) };
  await restoreBackup(environment, { ...reading, path: join(folder, "restored") });
  await using restored = await connect((await start("restored")).url);
  expect(exitCode).toBe(0);
  expect(metrics).toMatch(/^kvs_backup_failing 0$[^]*^kvs_backup_proof_age_seconds \d/m);
  for (const key of ["a", "b", "c", "d"]) expect(await restored.kv.get(key)).toBe(key);
  expect(await readRestoreWindow(environment, reading)).toMatchObject({
    ranges: [{ timeline: 1 }],
    gaps: [],
  });
  await expect(readRestoreWindow(environment, { target: reading.target })).rejects.toMatchObject({
    code: "ARCHIVE_KEY_MISMATCH",
  });
});

test("a target that fails stops neither the start nor writes, and a later start without a target warns", async () => {
  const target = join(folder, "target");
  await writeFile(target, "a file in place of the folder");
  const server = await start("data", "--backup-to", target);
  const checkOf = async (): Promise<unknown> => (await healthOf(server)).checks.backup;

  await put(server, "a");
  await expect.poll(checkOf, PATIENTLY).toBe("warn");
  const statuses = [(await ask(server, "/health")).status, (await ask(server, "/ready")).status];
  await rm(target);
  await expect.poll(checkOf, PATIENTLY).toBe("ok");
  await server.stop();
  const plain = await start("data");
  const withoutTarget = await healthOf(plain);
  await expect.poll(() => JSON.stringify(plain.log), PATIENTLY).toContain("without --backup-to");
  await plain.stop();
  const ended = await start("data", "--backup-to", "off");

  expect(statuses).toEqual([200, 200]);
  expect(server.log).toContainEqual(expect.objectContaining({ message: "the backup has failed" }));
  expect(withoutTarget).toMatchObject({ checks: { backup: "warn" }, backup: { state: "failing" } });
  expect(await healthOf(ended)).not.toHaveProperty("backup");
});

test("a wrong URL ends the start as a mistake of the configuration", async () => {
  const flags = ["--backup-to", "ftp://backups"];

  const { exitCode, stderr } = await ServerProcess.run({ dataDir: join(folder, "data"), flags });

  expect(exitCode).toBe(2);
  expect(stderr).toMatch(/the configuration has an error:\n {2}backup\.to: /);
});

test.each([
  [{ backupTo: "target", backupSchedule: "often" }, /backup\.schedule" must be an interval/],
  [
    { backupTo: "target", backupVerifySchedule: "0h" },
    /backup\.verify_schedule" must be an interval/,
  ],
  [
    { backupTo: "target", backupKeyFile: "key", backupKeySource: "command cat key" },
    /only one source of master keys/,
  ],
  [{ backupSchedule: "6h" }, /cannot be used without backup\.to/],
  [{ backupTo: `s3://backups?sdk_dir=${tmpdir()}/kvs-absent` }, /npm install @aws-sdk\/client-s3/],
])("%j is a mistake of the configuration", async (flags, message) => {
  const load = async (): Promise<unknown> => loadBackup(loadConfig({ variables: {}, flags }));

  await expect(load()).rejects.toMatchObject({
    code: "CONFIG_INVALID",
    message: expect.stringMatching(message) as string,
  });
});

test("a server that stops without its last commits in the backup ends with exit code 1", async () => {
  await writeFile(join(folder, "file"), "in the place of the target's folder");
  const server = await start("data", "--backup-to", join(folder, "file", "target"));
  await put(server, "a");

  const { exitCode, stdout } = await server.stop();

  expect(exitCode).toBe(1);
  expect(stdout).toMatch(/ARCHIVE_INCOMPLETE: .*is not a folder/);
});
