import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { inspect } from "node:util";
import { type KeyProvider } from "@kvs/env";
import { expect, vi } from "vitest";
import { keyProvider } from "../../src/index.ts";
import { type VaultKeySource } from "../../src/keys/vault-key-provider.ts";
import { askVault } from "./key-services.ts";
import { tempFolder } from "../temp-folder.ts";

export const DATA_KEY: Uint8Array = Uint8Array.from({ length: 32 }, (_, at) => at);
const CONTEXT = { storeId: "0102030405060708", keyId: 1 };
export const TOKEN = "token-of-the-server";

export function vault(address: string, more: Partial<VaultKeySource> = {}): KeyProvider {
  vi.stubEnv("TOKEN_OF_TEST", TOKEN);
  const token = more.tokenFile === undefined && { tokenVariable: "TOKEN_OF_TEST" };
  return keyProvider({ type: "vault", address, key: "kvs", ...token, ...more });
}

/** The message of a failure, of which no part shows the token or the data key. */
export async function failureOf(call: Promise<unknown>): Promise<string> {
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
export async function liveThrough(address: string): Promise<string[]> {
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

export const LIFE: readonly unknown[] = [
  /^KEY_UNAVAILABLE: Vault at .* needs .*token, which cannot be read \(ENOENT\)/,
  /^KEY_UNAVAILABLE: .*status 403: .*invalid token.*renew the token/,
  /^KEY_UNAVAILABLE: .*status 403: .*permission denied.*encrypt and decrypt/,
  /^vault:kvs:v1$/,
  /^vault:kvs:v2$/,
  /^vault:derived:v1$/,
  /^KEY_UNKNOWN_MASTER: .*does not have the master key vault:derived:v1/,
  /^KEY_REFUSED: .*did not encrypt this store's data key/,
  /^KEY_REFUSED: .*did not encrypt this store's data key/,
  /^KEY_UNKNOWN_MASTER: .*too old.*min_decryption_version/,
  /^KEY_UNAVAILABLE: .*status 403: .*permission denied/,
  /^KEY_UNAVAILABLE: .*status 503: Vault is sealed\); unseal Vault/,
].map((pattern): unknown => expect.stringMatching(pattern));
