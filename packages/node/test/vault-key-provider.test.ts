import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import { type AddressInfo } from "node:net";
import { join } from "node:path";
import { inspect } from "node:util";
import { type KeyProvider } from "@kvs/env";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { keyProvider } from "../src/index.ts";
import { type VaultKeySource } from "../src/vault-key-provider.ts";
import { hasOpenssl, makeCertificates } from "./certificates.ts";
import {
  VAULT_PROGRAM,
  askVault,
  closedAddress,
  recorder,
  serveHttp,
  startVault,
} from "./key-services.ts";
import { tempFolder } from "./temp-folder.ts";

const DATA_KEY = Uint8Array.from({ length: 32 }, (_, at) => at);
const CONTEXT = { storeId: "0102030405060708", keyId: 1 };
const TOKEN = "token-of-the-server";

afterEach(() => void vi.unstubAllEnvs());

function vault(address: string, more: Partial<VaultKeySource> = {}): KeyProvider {
  vi.stubEnv("TOKEN_OF_TEST", TOKEN);
  const token = more.tokenFile === undefined && { tokenVariable: "TOKEN_OF_TEST" };
  return keyProvider({ type: "vault", address, key: "kvs", ...token, ...more });
}

/** The message of a failure, of which no part shows the token or the data key. */
async function failureOf(call: Promise<unknown>): Promise<string> {
  const error: unknown = await call.then(undefined, (thrown: unknown) => thrown);
  expect(inspect(error, { depth: 9 })).not.toMatch(/token-of-the|AAECAwQF/);
  return (error as Error).message;
}

async function addToken(address: string, id: string, operations: string[]): Promise<void> {
  const rules = operations.map((each) => `path "transit/${each}/*" { capabilities = ["update"] }`);
  await askVault(address, `sys/policies/acl/${id}`, { policy: rules.join("\n") });
  await askVault(address, "auth/token/create", { id, policies: [id] });
}

/** The life of a key. Returns the names of its versions, and the failures that were met. */
async function liveThrough(address: string): Promise<string[]> {
  await askVault(address, "sys/mounts/transit", { type: "transit" });
  await askVault(address, "transit/keys/kvs");
  await askVault(address, "transit/keys/derived", { derived: true });
  await addToken(address, TOKEN, ["encrypt", "decrypt"]);
  await addToken(address, "token-of-the-writer", ["encrypt"]);
  const tokenFile = join(await tempFolder(), "token");
  const provider = vault(address, { tokenFile });
  const wrap = (by: KeyProvider): Promise<string> => failureOf(by.wrap(DATA_KEY, CONTEXT));
  const met = [await wrap(provider)];
  for (const token of ["token-of-the-past", "token-of-the-writer"]) {
    await writeFile(tokenFile, token);
    met.push(await wrap(provider));
  }
  await writeFile(tokenFile, `${TOKEN}\n`);
  const first = await provider.wrap(DATA_KEY, CONTEXT);
  await askVault(address, "transit/keys/kvs/rotate");
  const second = await provider.wrap(DATA_KEY, CONTEXT);
  const derived = await vault(address, { key: "derived" }).wrap(DATA_KEY, CONTEXT);
  expect(await provider.unwrap(first, CONTEXT)).toEqual(DATA_KEY);
  met.push(first.masterKeyName, second.masterKeyName, derived.masterKeyName);
  met.push(await failureOf(provider.unwrap(derived, CONTEXT)));
  met.push(await failureOf(provider.unwrap(first, { ...CONTEXT, keyId: 2 })));
  met.push(await failureOf(provider.unwrap(first, { ...CONTEXT, storeId: "0".repeat(16) })));
  await askVault(address, "transit/keys/kvs/config", { min_decryption_version: 2 });
  met.push(await failureOf(provider.unwrap(first, CONTEXT)));
  met.push(await wrap(vault(address, { key: "misspelled", namespace: "team" })));
  await askVault(address, "sys/seal");
  return [...met, await failureOf(provider.unwrap(second, CONTEXT))];
}

const LIFE = [
  /^KEY_UNAVAILABLE: Vault at .* needs .*token, which cannot be read \(ENOENT\)/,
  /^KEY_UNAVAILABLE: .*status 403: .*invalid token.*renew the token/,
  /^KEY_UNAVAILABLE: .*status 403: .*permission denied.*encrypt and decrypt/,
  /^vault:kvs:v1$/,
  /^vault:kvs:v2$/,
  /^vault:derived:v1$/,
  /^KEY_UNKNOWN_MASTER: .*does not have the master key vault:derived:v1/,
  /^KEY_REFUSED: .*has not wrapped this data key for this store/,
  /^KEY_REFUSED: .*has not wrapped this data key for this store/,
  /^KEY_UNKNOWN_MASTER: .*too old.*min_decryption_version/,
  /^KEY_UNAVAILABLE: .*status 403: .*permission denied/,
  /^KEY_UNAVAILABLE: .*status 503: Vault is sealed\); unseal it/,
].map((pattern): unknown => expect.stringMatching(pattern));

test("a key is used, rotated, retired and sealed in a real Vault", async ({ skip }) => {
  skip(VAULT_PROGRAM === undefined, "VAULT_PROGRAM names no vault; its recorded answers are used");

  expect(await liveThrough(await recorder("vault", await startVault()))).toEqual(LIFE);
});

test("the recorded answers of Vault lead to the same results", async () => {
  expect(await liveThrough(await recorder("vault", undefined))).toEqual(LIFE);
});

test("a Vault that is down or silent is named as such", async () => {
  const down = vault(await closedAddress()).wrap(DATA_KEY);
  expect(await failureOf(down)).toContain("cannot be reached (ECONNREFUSED)");

  const silent = vault(await serveHttp(() => undefined), { timeoutMs: 20 }).wrap(DATA_KEY);
  await expect(silent).rejects.toMatchObject({ code: "KEY_UNAVAILABLE", retryable: true });
  expect(await failureOf(silent)).toContain("has not answered within 20 ms");
});

const OTHER_KEY = `${"A".repeat(43)}=`;

test.each<[number, unknown, string]>([
  [200, null, "not the one asked for"],
  [200, "x".repeat(70_000), "not the one asked for"],
  [200, { data: { ciphertext: `vault:v1:${"A".repeat(1024)}` } }, "not the one asked for"],
  [200, { data: { ciphertext: "vault:v1:AA", plaintext: "AA" } }, "not the one asked for"],
  [200, { data: { ciphertext: "vault:v1:AA", plaintext: OTHER_KEY } }, "not the one asked for"],
  [307, {}, "name the active node"],
  [404, { errors: [] }, "(status 404); check mount"],
  [502, { errors: [`bad\n\u001B[2J ${TOKEN}`, 7] }, "(status 502: bad [2J ...); try again"],
])("answer %# with status %i wraps nothing", async (status, body, words) => {
  const address = await serveHttp((_, out) => void out.writeHead(status).end(JSON.stringify(body)));

  expect(await failureOf(vault(address).wrap(DATA_KEY))).toContain(words);
});

test("a token that is none is not sent", async () => {
  let requests = 0;
  const provider = vault(await serveHttp((_, response) => void response.end(String(requests++))));
  vi.stubEnv("TOKEN_OF_TEST", `${TOKEN}\r\nx-vault-namespace: other`);

  expect(await failureOf(provider.wrap(DATA_KEY))).toContain("TOKEN_OF_TEST holds none");
  expect(requests).toBe(0);
});

test("a certificate is checked against the named authority", async ({ skip }) => {
  skip(!hasOpenssl, "there is no openssl");
  const { authority: pem, server: own } = makeCertificates();
  const authority = join(await tempFolder(), "authority.pem");
  await writeFile(authority, pem);
  const paths: unknown[] = [];
  const server = createServer({ cert: own.certificate, key: own.key }, ({ url }, response) => {
    paths.push(url);
    response.writeHead(403).end();
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const address = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;

  expect(await failureOf(vault(address).wrap(DATA_KEY))).toContain("is not trusted (UNABLE_TO");
  const trusted = vault(address, { authority, mount: "team/keys" });
  expect(await failureOf(trusted.wrap(DATA_KEY))).toContain("status 403");
  expect(paths).toEqual(["/v1/team/keys/encrypt/kvs"]);
});
