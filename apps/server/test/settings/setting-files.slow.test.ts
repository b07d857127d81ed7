import { connectWith } from "@kvs/client/internal";
import { MemoryDisk, type TraceFields } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { createHmac } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { rootCertificates } from "node:tls";
import { expect, onTestFinished, test, vi } from "vitest";
import { auditOptionsOf } from "../../src/settings/audit-settings.ts";
import { loadAcrossPeers } from "../../src/load-across-peers.ts";
import { loadConfig } from "../../src/settings/load-config.ts";
import { type RunningServer, runServer } from "../../src/run-server.ts";
import { nodeOptionsOf } from "../../src/served-data.ts";
import { SettingFiles } from "../../src/settings/setting-files.ts";
import { SETTINGS, type ServerConfig } from "../../src/settings/settings.ts";
import { jwtOptionsOf } from "../../src/settings/login-settings.ts";

/** Every setting that names a file, and when the file is read. A new one needs a row here, and a way to be renewed. */
const FILES = {
  "network.tls.certificate_file": "when it changes",
  "network.tls.key_file": "when it changes",
  "network.tls.authority_file": "when it changes",
  "network.tls.revoked_file": "when it changes",
  "security.jwt.keys_file": "when it changes",
  "cluster.join_secret_file": "when it changes",
  "standby.secret_file": "when it changes",
  "standby.authority_file": "when it changes",
  "across.peers_file": "when it changes",
  "across.authority_file": "when it changes",
  "audit.key_file": "when it changes",
  "storage.encryption.key_file": "master keys: when a data key is wrapped or opened",
  "backup.key_file": "master keys: when a data key is wrapped or opened",
  "security.first_admin_password_file": "at the start, while there is no account",
  "node.zone_file": "when it changes",
};

const environment = createNodeEnvironment();

function fileWith(text: string): string {
  const folder = mkdtempSync(join(tmpdir(), "kvs-files-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "file"), text, { mode: 0o600 });
  return join(folder, "file");
}

function configOf(more: object): ServerConfig {
  const flags = { port: 0, memory: "4MB", walSegmentSize: "1MB", ...more };
  return loadConfig({ variables: {}, flags });
}

/** `change` writes or removes a file, and has all files read. */
function filesOf(config: ServerConfig) {
  const warnings: TraceFields[] = [];
  const event = (level: string, _component: string, _message: string, fields: TraceFields = {}) =>
    void (level === "warn" && warnings.push(fields));
  const files = new SettingFiles({ isEnabled: () => true, event }, config);
  onTestFinished(() => files.close());
  const change = (path: string, text: string | undefined): Promise<void> => {
    if (text === undefined) rmSync(path);
    else writeFileSync(path, text, { mode: 0o600 });
    return files.reload();
  };
  return { files, warnings, change };
}

async function start(more: object): Promise<RunningServer> {
  const server = await runServer({ ...environment, disk: new MemoryDisk() }, configOf(more));
  onTestFinished(() => server.close());
  return server;
}

test("the list has every setting that names a file", () => {
  const named = Object.values(SETTINGS).filter(({ flag }) => flag.endsWith("<file>"));

  expect(named.map(({ path }) => path).toSorted()).toEqual(Object.keys(FILES).toSorted());
});

test("the join secret is renewed, and kept while its file is missing, empty or cut short", async () => {
  const [before, after] = ["a".repeat(64), "b".repeat(64)];
  const joinSecretFile = fileWith(before);
  const config = configOf({ joinSecretFile });
  const { files, warnings, change } = filesOf(config);
  const { membership } = await nodeOptionsOf(environment, config, { files });
  const token = membership!.sharedToken as () => string;
  const first = token();

  for (const text of [undefined, "", after.slice(0, 9)]) await change(joinSecretFile, text);
  const kept = token();
  await change(joinSecretFile, after);

  expect(kept).toBe(first);
  expect(token()).not.toBe(first);
  expect(JSON.stringify(warnings)).toMatch(/join_secret_file.*ENOENT.*is empty.*32 characters/);
  expect(JSON.stringify(warnings)).not.toContain("bbb");
});

test("a key of the audit log is taken only once its line is whole", async () => {
  const [before, after] = ["a".repeat(40), "b".repeat(40)];
  const auditKeyFile = fileWith(before);
  const config = configOf({ auditDir: "audit", auditKeyFile });
  const { files, change } = filesOf(config);
  const key = (await auditOptionsOf(config, files))!.key as () => Uint8Array;

  await change(auditKeyFile, `${before}\n${after.slice(0, 35)}`);
  const kept = Buffer.from(key()).toString();
  await change(auditKeyFile, `${before}\n${after}\n`);

  expect([kept, Buffer.from(key()).toString()]).toEqual([before, after]);
});

test("the peers follow their file, unless a line is wrong", async () => {
  const acrossPeersFile = fileWith("kvs://a:1\n");
  const { files, change } = filesOf(configOf({ acrossPeersFile }));
  const peers = await loadAcrossPeers(environment, files, undefined);

  await change(acrossPeersFile, "kvs://peer:new@b:2,c:3\n");
  await change(acrossPeersFile, "kvs://d:4\nkvs://peer@");

  expect(peers.map(({ name }) => name)).toEqual(["b:2", "c:3"]);
});

test.each(["standbyAuthorityFile", "acrossAuthorityFile"] as const)(
  "%s is renewed once it is whole",
  async (name) => {
    const [before, after] = rootCertificates as [string, string];
    const path = fileWith(before);
    const { files, change } = filesOf(configOf({ standbyOf: "kvss://other", [name]: path }));
    const authority = (await files.followAuthority(name))!;

    await change(path, `${after}\n${before.slice(0, 100)}`);
    const kept = authority();
    await change(path, after);

    expect([kept, authority()]).toEqual([before, after]);
  },
);

test("a key of JWTs counts no longer once it has left its file", async () => {
  const keyOf = (secret: string): string =>
    JSON.stringify({ kty: "oct", k: Buffer.from(secret).toString("base64url") });
  const secret = "a".repeat(32);
  const jwtKeysFile = fileWith(keyOf(secret));
  const { port } = await start({
    jwtIssuer: "i",
    jwtAudience: "a",
    jwtAlgorithms: "HS256",
    jwtKeysFile,
  });
  const signed = [{ alg: "HS256" }, { iss: "i", aud: "a", sub: "ann", exp: 2 ** 33 }]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  const signature = createHmac("sha256", secret).update(signed).digest("base64url");
  const headers = { authorization: `Bearer ${signed}.${signature}` };
  const status = async () => (await fetch(`http://127.0.0.1:${port}/v1/me`, { headers })).status;
  await expect.poll(status).toBe(200);

  writeFileSync(jwtKeysFile, keyOf("b".repeat(32)));

  // Without a change, the keys would be read again after five minutes.
  await expect.poll(status, { timeout: 120_000 }).toBe(401);
});

test("keys of JWTs that are cut short are reported, and not taken", async () => {
  const whole = JSON.stringify({ kty: "oct", k: "a".repeat(43) });
  const jwtKeysFile = fileWith(whole);
  const config = configOf({ jwtIssuer: "i", jwtAudience: "a", jwtKeysFile });
  const { files, warnings, change } = filesOf(config);
  const keys = (await jwtOptionsOf(config, files))!.keys as () => Promise<string>;

  await change(jwtKeysFile, whole.slice(0, 20));

  expect(await keys()).toBe(whole);
  expect(JSON.stringify(warnings)).toMatch(/jwt.keys_file.*must be a JWK/);
});

test.each(["", undefined])(
  "the keys of JWTs and the peers are withdrawn while the content of their files stays %j",
  async (blank) => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] }); // so that only `reload` checks the files
    onTestFinished(() => void vi.useRealTimers());
    const key = JSON.stringify({ kty: "oct", k: "a".repeat(43) });
    const jwtKeysFile = fileWith(key);
    const acrossPeersFile = fileWith("kvs://a:1\n");
    const config = configOf({ jwtIssuer: "i", jwtAudience: "a", jwtKeysFile, acrossPeersFile });
    const { files, change } = filesOf(config);
    const keys = (await jwtOptionsOf(config, files))!.keys as () => Promise<string>;
    const peers = await loadAcrossPeers(environment, files, undefined);
    const granted = async (): Promise<unknown> => [await keys(), peers.length];

    await change(jwtKeysFile, blank);
    await change(acrossPeersFile, blank);
    const atFirst = await granted();
    for (let check = 0; check < 4; check++) await files.reload();
    const later = await granted();
    await change(jwtKeysFile, key);

    expect([atFirst, later, await granted()]).toEqual([
      [key, 1],
      ['{"keys":[]}', 0],
      [key, 0],
    ]);
  },
);

test("a standby is promoted although its files of keys have gone", async () => {
  const primary = await start({});
  const jwtKeysFile = fileWith(JSON.stringify({ kty: "oct", k: "a".repeat(43) }));
  const auditKeyFile = fileWith("a".repeat(40));
  const standby = await start({
    standbyOf: `kvs://127.0.0.1:${primary.port}`,
    login: "optional",
    jwtIssuer: "i",
    jwtAudience: "a",
    jwtKeysFile,
    auditDir: "audit",
    auditKeyFile,
  });
  const ask = (method: string, path: string): Promise<number> =>
    fetch(`http://127.0.0.1:${standby.port}/v1${path}`, { method, body: "{}" }).then(
      ({ status }) => status,
      () => 0,
    );

  for (const path of [jwtKeysFile, auditKeyFile]) rmSync(path);
  const write = async (): Promise<number> => {
    await ask("POST", "/cluster/standby/promote");
    return ask("PUT", "/databases/default/keys/a");
  };

  await expect.poll(write, { interval: 250 }).toBe(200);
});

test("a standby follows with the password that is in its file now", async () => {
  const password = "the right password";
  const primary = await start({ firstAdmin: "root", firstAdminPasswordFile: fileWith(password) });
  const host = `127.0.0.1:${primary.port}`;
  await using db = await connectWith(environment, `kvs://${host}`, { user: "root", password });
  await db.kv.put("a", 1);
  const standbySecretFile = fileWith("an outdated password\n");
  const standby = await start({ standbyOf: `kvs://root@${host}`, standbySecretFile });
  const refusedCount = async () =>
    (await primary.collectMetrics()).find(({ name }) => name === "kvs_logins_refused_total");
  await expect.poll(async () => JSON.stringify(await refusedCount())).toMatch(/"value":[1-9]/);

  writeFileSync(standbySecretFile, `${password}\n`);

  const url = `http://127.0.0.1:${standby.port}/v1/databases/default/keys/a?consistency=local`;
  const login = await fetch(`http://${host}/v1/login`, {
    method: "POST",
    headers: { authorization: `Basic ${btoa(`root:${password}`)}` },
  });
  const headers = { authorization: `Bearer ${((await login.json()) as { token: string }).token}` };
  await expect
    .poll(async () => (await fetch(url, { headers })).text(), { interval: 250 })
    .toBe("1\n");
});
