import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { newMasterKeyLine } from "@kvs/node/internal";
import { ServerProcess, freePorts } from "@kvs/server-app/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { findProgram } from "../../../tools/toolchain/rigs.config.ts";
import { runKvsctl } from "./real-kvsctl.ts";

const VAULT = findProgram("vault");
const NODES = [0, 1, 2];

/** A Vault with the key `kvs`. Returns its key source, and a way to administer it. */
async function vaultIn(folder: string) {
  const [host, token] = [`127.0.0.1:${(await freePorts(1))[0]}`, randomUUID()];
  const env = { HOME: folder, VAULT_DEV_LISTEN_ADDRESS: host, VAULT_DEV_ROOT_TOKEN_ID: token };
  const vault = spawn(VAULT, ["server", "-dev", "-dev-no-store-token"], {
    env: { ...env, AWS_EC2_METADATA_DISABLED: "true" },
    stdio: ["ignore", "pipe", "ignore"],
  });
  onTestFinished(() => void vault.kill("SIGKILL"));
  let said = "";
  vault.stdout.on("data", (chunk: Buffer) => (said += chunk.toString()));
  await vi.waitFor(() => expect(said).toContain("Root Token"), 120_000);
  const ask = async (path: string, body: object = {}): Promise<void> => {
    const request = { method: "POST", headers: { "x-vault-token": token } };
    const answer = await fetch(`http://${host}/v1/${path}`, {
      ...request,
      body: JSON.stringify(body),
    });
    expect(answer.ok).toBe(true);
  };
  await ask("sys/mounts/transit", { type: "transit" });
  await ask("transit/keys/kvs");
  writeFileSync(join(folder, "token"), token);
  return {
    ask,
    token,
    source: `vault address=http://${host} key=kvs token_file='${folder}/token'`,
  };
}

/** Three servers in a folder, which start and stop one by one. */
async function clusterIn(folder: string) {
  const ports = await freePorts(NODES.length);
  const servers: ServerProcess[] = [];
  onTestFinished(async () => void (await Promise.all(servers.map((each) => each.stop("SIGKILL")))));
  const list = ports.map((port, at) => `n${at}=127.0.0.1:${port}`).join();
  const optionsOf = (at: number, source: string, other = "") => ({
    dataDir: join(folder, `n${at}`),
    flags: [
      ["--cluster-nodes", list, "--node-name", `n${at}`, "--port", String(ports[at])],
      ["--encryption-key-source", source, "--encryption-other-key-source", other],
    ].flat(),
  });
  const start = async (at: number, source: string, other?: string): Promise<void> => {
    servers[at] = await ServerProcess.start(optionsOf(at, source, other));
  };
  const rewrap = async (at: number, source: string, other: string): Promise<string> => {
    const sources = ["--key-source", source, "--other-key-source", other];
    const words = ["encryption-key", "rewrap", "--data-dir", `n${at}`, ...sources];
    const { stdout, stderr } = await runKvsctl(words, { cwd: folder });
    return stdout + stderr;
  };
  const url = `kvs://${ports.map((port) => `127.0.0.1:${port}`).join()}/default`;
  return { url, servers, optionsOf, start, rewrap };
}

test("a cluster keeps answered writes while it moves to Vault, and that rotates and is sealed", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvsctl-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const { ask, token, source: vault } = await vaultIn(folder);
  const { url, servers, optionsOf, start, rewrap } = await clusterIn(folder);
  const file = `file '${folder}/master.keys'`;
  writeFileSync(join(folder, "master.keys"), newMasterKeyLine("first"), { mode: 0o600 });
  await Promise.all(NODES.map((at) => start(at, file, vault)));
  await using database = await connect(url, { timeoutMs: 120_000 });
  let answered = 0;
  /** Writes for as long as a step takes. */
  const during = async (step: Promise<unknown>): Promise<void> => {
    const state = { isOver: false };
    const ended = step.finally(() => (state.isOver = true));
    ended.catch(() => undefined);
    do await database.kv.put(["row", answered], answered++);
    while (!state.isOver);
    await ended;
  };
  const change = async (at: number, version: string, other?: string): Promise<void> => {
    await servers[at]!.stop("SIGKILL");
    expect(await rewrap(at, vault, file)).toContain(`with the master key vault:kvs:${version}`);
    await start(at, vault, other);
  };

  for (const at of NODES) await during(change(at, "v1", file));
  rmSync(join(folder, "master.keys"));
  await ask("transit/keys/kvs/rotate");
  for (const at of NODES) await during(change(at, "v2"));
  await ask("transit/keys/kvs/config", { min_decryption_version: 2 });
  for (const at of NODES) await during(servers[at]!.stop().then(() => start(at, vault)));
  await ask("sys/seal");
  await servers[0]!.stop();
  const refused = ServerProcess.run(optionsOf(0, vault));
  await during(refused);

  const { exitCode, stdout, stderr } = await refused;
  expect([exitCode, stderr]).toEqual([
    1,
    expect.stringContaining("Vault is sealed); unseal Vault"),
  ]);
  expect(stdout + stderr).not.toContain(token);
  const values: unknown[] = [];
  for await (const { value } of database.kv.scan({ prefix: ["row"] })) values.push(value);
  expect(values).toEqual(Array.from({ length: answered }, (_, at) => at));
});
