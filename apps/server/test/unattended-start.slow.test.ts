import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openTarget, readRestoreWindow } from "@kvs/archive";
import { connect } from "@kvs/client";
import { MemoryDisk } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { loadConfig } from "../src/settings/load-config.ts";
import { type RunningServer, explainStart, runServer } from "../src/run-server.ts";
import { freePorts } from "../src/testing/free-ports.ts";

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const PATIENTLY = { timeout: 200_000 };
const SECRET = "any text that is long enough for a secret";

let folder: string;
let running: RunningServer[];

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvs-unattended-"));
  running = [];
});

afterEach(async () => {
  for (const server of running.toReversed()) await server.close();
  await rm(folder, { recursive: true });
});

/** @returns Its address. @throws {Error} with what its administrator is told. */
async function start(nodeId: string, secret: string, more: object = {}): Promise<string> {
  const joinSecretFile = join(folder, nodeId);
  await writeFile(joinSecretFile, secret);
  const [port] = await freePorts(1);
  const flags = { nodeId, port, joinSecretFile, memory: "4MB", walSegmentSize: "1MB", ...more };
  const config = loadConfig({ variables: {}, flags });
  const environment = {
    ...createNodeEnvironment(),
    ...(!("dataDir" in more) && { disk: new MemoryDisk() }),
  };
  running.push(
    await runServer(environment, config).catch((error: unknown) => {
      throw new Error(explainStart(error, config));
    }),
  );
  return `127.0.0.1:${port}`;
}

test("a member and a replica join with the secret of the first node", async () => {
  const [port] = await freePorts(1);
  const first = `127.0.0.1:${port}`;

  const joining = start("n2", SECRET, { join: first });
  await Promise.all([joining, start("n1", SECRET, { port })]);
  await start("r1", `${SECRET}\n`, { join: first, readReplica: true });

  await using database = await connect(`kvs://${first}/default`);
  const names = async (): Promise<string[]> => {
    const { members, replicas = [] } = await database.cluster().getClusterStatus();
    return [...members, ...replicas].map(({ name }) => name);
  };
  await expect.poll(names, PATIENTLY).toEqual(["n1", "n2", "r1"]);
});

test("a secret that is short, missing or another one is refused with its cause", async () => {
  const first = await start("n1", SECRET);

  await expect(start("n2", "short")).rejects.toThrow("must contain at least 32 characters");
  await expect(start("n2", SECRET, { joinSecretFile: join(folder, "none") })).rejects.toThrow(
    /cannot read .* \(ENOENT\)/,
  );
  await expect(start("n2", `other ${SECRET}`, { join: first })).rejects.toThrow(
    "start all nodes with the same --join-secret-file",
  );
});

test("the zone comes from its file, and a missing file means none", async () => {
  const zoneOf = async (nodeId: string, zoneFile: string): Promise<string | undefined> => {
    await using database = await connect(
      `kvs://${await start(nodeId, SECRET, { zoneFile })}/default`,
    );
    return (await database.cluster().getClusterStatus()).members[0]!.zone;
  };
  await writeFile(join(folder, "zone"), "eu-1a\n");

  expect(await zoneOf("n1", join(folder, "zone"))).toBe("eu-1a");
  expect(await zoneOf("n2", join(folder, "none"))).toBeUndefined();
});

test("a zone whose file comes after the start reaches the cluster from a leader, a follower and a replica", async () => {
  const zoneFile = join(folder, "zone");
  const first = await start("n1", SECRET, { zoneFile });
  await start("n2", SECRET, { zoneFile, join: first });
  await start("r1", SECRET, { zoneFile, join: first, readReplica: true });
  await using database = await connect(`kvs://${first}/default`);
  const zones = async (): Promise<unknown[]> => {
    const { members, replicas = [] } = await database.cluster().getClusterStatus();
    return [...members, ...replicas].map(({ zone }) => zone);
  };
  await expect.poll(zones, PATIENTLY).toEqual([undefined, undefined, undefined]);

  await writeFile(zoneFile, "eu-1a\n");

  await expect.poll(zones, PATIENTLY).toEqual(["eu-1a", "eu-1a", "eu-1a"]);
});

test("an empty directory is restored at the start, and one with data is not", async () => {
  const [backupTo, dataDir] = [join(folder, "target"), join(folder, "restored")];
  const swap = async (more: object, value: number): Promise<unknown> => {
    await using database = await connect(`kvs://${await start("n1", SECRET, more)}/default`);
    const before = await database.kv.get("a");
    await database.kv.put("a", value);
    return before;
  };
  const hasBackup = async (): Promise<boolean> => {
    const target = openTarget(backupTo);
    return (await readRestoreWindow(createNodeEnvironment(), { target })).ranges.length > 0;
  };
  const original = { dataDir: join(folder, "data") };
  await swap(original, 1);
  await running.pop()!.close();
  await start("n1", SECRET, { ...original, backupTo });
  await expect.poll(hasBackup, PATIENTLY).toBe(true);

  const early = { dataDir, restoreFrom: backupTo, restoreAt: "2001-01-01T00:00:00+01:00" };
  await expect(start("n1", SECRET, early)).rejects.toThrow("2000-12-31T23:00:00");
  expect(await swap({ dataDir, restoreFrom: backupTo }, 2)).toBe(1);
  await running.pop()!.close();
  expect(await swap(early, 3)).toBe(2);
});

test.each([
  [
    { restoreFrom: "backups", restoreAt: "yesterday" },
    "must be a time with seconds and a time zone",
  ],
  [{ restoreAt: "2026-03-01T12:00:00Z" }, "cannot be used without restore.from"],
  [{ restoreFrom: "backups", join: "n1:5000" }, "a restored node must start alone"],
  [{ zone: "a", zoneFile: "zone" }, "set only one of these"],
  [{ adminCertificate: "operator" }, "client certificates cannot be verified"],
])("the settings %j are refused", (flags, why) => {
  expect(() => loadConfig({ variables: {}, flags })).toThrow(why);
});
