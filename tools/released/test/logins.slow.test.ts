import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { connect } from "@kvs/client";
import { expect, onTestFinished, test } from "vitest";
import { PREVIOUS_RELEASE, ReleasedProgram, whyAbsent } from "../src/released-program.ts";
import {
  KVSCTL,
  PATIENCE_MS,
  RunningNodes,
  type ServerProgram,
  serverOf,
  whoeverLeads,
} from "./running-nodes.ts";

const ROOT = { user: "root", password: "correct horse" };
const missingCommit = await whyAbsent(PREVIOUS_RELEASE);

/** Returns a temporary folder and the server of 0.3.0. Both are removed when the test ends. */
async function setUp(): Promise<{ readonly folder: string; readonly program: ServerProgram }> {
  const folder = mkdtempSync(join(tmpdir(), "kvs-logins-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const released = await ReleasedProgram.unpack(PREVIOUS_RELEASE);
  onTestFinished(() => released.remove());
  return { folder, program: await serverOf(released, PREVIOUS_RELEASE) };
}

function send(
  nodes: RunningNodes,
  name: string,
  line: string,
  authorization: string,
): Promise<Response> {
  const [method, path] = line.split(" ") as [string, string];
  const { host } = new URL(nodes.urlOf(name));
  const headers = { authorization, connection: "close" };
  return fetch(`http://${host}/v1${path}`, { method, headers });
}

function statusesWith(nodes: RunningNodes, token: string): Promise<number[]> {
  const statusAt = async (name: string) => (await send(nodes, name, "GET /me", token)).status;
  return Promise.all(nodes.names.map(statusAt));
}

/** Logs in and out at one node, and returns the header of the revoked token. */
async function loggedOutAt(nodes: RunningNodes, name: string): Promise<string> {
  const basic = `Basic ${btoa(`${ROOT.user}:${ROOT.password}`)}`;
  const response = await send(nodes, name, "POST /login", basic);
  const token = `Bearer ${((await response.json()) as { token: string }).token}`;
  await expect.poll(() => statusesWith(nodes, token)).toEqual([200, 200, 200]);
  await expect.poll(async () => (await send(nodes, name, "POST /logout", token)).status).toBe(204);
  return token;
}

/** Makes a node the leader, and waits until all nodes have a write of it. */
async function writeUnder(nodes: RunningNodes, leader: string): Promise<void> {
  await using database = await connect(nodes.url, { ...ROOT, timeoutMs: PATIENCE_MS });
  const cluster = database.cluster();
  const isReplicated = async (): Promise<boolean> => {
    const { commitIndex, members } = await cluster.getClusterStatus();
    return members.every(({ isActive, matchIndex = 0 }) => isActive && matchIndex >= commitIndex);
  };
  await database.kv.put("before", leader);
  await expect.poll(isReplicated).toBe(true);
  await whoeverLeads(() => cluster.transferLeadership(leader));
  await database.kv.put("after", leader);
  await expect.poll(isReplicated).toBe(true);
}

test.skipIf(missingCommit !== undefined)(
  "a cluster with login and no TLS upgrades from 0.3.0 node by node, and logouts apply on all nodes",
  { tags: "deep" },
  async () => {
    const { folder, program } = await setUp();
    await using nodes = await RunningNodes.start(folder, ["n1", "n2", "n3"], program);
    await using anonymous = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
    await anonymous.users().create(ROOT.user, { password: ROOT.password, roles: ["admin"] });
    await nodes.whenOnBaseline();
    const restart = async (name: string): Promise<void> => {
      await nodes.stop(name, "SIGKILL");
      await nodes.start(name);
    };

    await restart("n1");
    const stored: string[] = [];
    for (const leader of ["n2", "n1"]) {
      await writeUnder(nodes, leader);
      for (const name of ["n1", "n3"]) {
        const token = await loggedOutAt(nodes, name);
        expect(await statusesWith(nodes, token)).toEqual([401, 401, 401]);
        if (leader === "n1" && name === "n1") stored.push(token);
      }
    }
    for (const name of ["n2", "n3"]) await restart(name);
    await writeUnder(nodes, "n2");
    for (const name of nodes.names) await restart(name);
    await writeUnder(nodes, "n3");

    expect(await statusesWith(nodes, stored[0]!)).toEqual([401, 401, 401]);
  },
);

test.skipIf(missingCommit !== undefined)(
  "with TLS and login, a current node follows and leads nodes of 0.3.0, also after they restart",
  { tags: "deep" },
  async () => {
    const { folder, program } = await setUp();
    const names = ["n1", "n2", "n3"];
    const dir = join(folder, "certificates");
    for (const words of [["create-authority"], ...names.map((name) => ["create-node", name])])
      await promisify(execFile)(process.execPath, [KVSCTL, "certificate", ...words, "--dir", dir]);
    // Nodes use TLS among themselves, and the test's client needs none.
    await using nodes = await RunningNodes.start(folder, names, program, (name) => [
      "--network-encryption=optional",
      `--tls-authority-file=${join(dir, "authority.pem")}`,
      `--tls-certificate-file=${join(dir, `node-${name}.pem`)}`,
      `--tls-key-file=${join(dir, `node-${name}.key`)}`,
    ]);
    await using anonymous = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
    await anonymous.users().create(ROOT.user, { password: ROOT.password, roles: ["admin"] });
    await nodes.whenOnBaseline();

    await nodes.stop("n1");
    await nodes.start("n1");
    await writeUnder(nodes, "n2");
    await writeUnder(nodes, "n1");
    await nodes.stop("n3", "SIGKILL");
    await nodes.start("n3", program);
    await writeUnder(nodes, "n3");

    await using root = await connect(nodes.urlOf("n1"), { ...ROOT, timeoutMs: PATIENCE_MS });
    expect(await root.kv.get("after")).toBe("n3");
    expect(JSON.stringify(nodes.logOf("n1"))).not.toMatch(/CLUSTER_VERSION|does not use TLS/);
  },
);
