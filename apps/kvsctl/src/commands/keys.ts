import { randomBytes } from "node:crypto";
import type { Environment, KeyProvider } from "@kvs/env";
import { createNodeEnvironment, newMasterKeyLine } from "@kvs/node/internal";
import { findStoppedNode, rotateLogKeys } from "@kvs/server/internal";
import { Store, listKeys } from "@kvs/txn/internal";
import { CommandFailure, type Invocation, callersPath } from "../invocation.ts";
import { KEY_FLAGS, type OfflineFlags, logKeysOf, providerOf } from "./encryption.ts";
import { type StoppedData, requireData, stoppedDataToWrite } from "./stopped-data.ts";

const MEMORY_BYTES: number = 64 << 20;

/** Prints a line with a fresh master key. */
export async function newKey(invocation: Invocation, name: string | undefined): Promise<void> {
  const line = newMasterKeyLine(name ?? `key-${randomBytes(4).toString("hex")}`);
  if (invocation.output.isJson) await invocation.output.value({ line });
  else await invocation.output.line(line);
}

/** Prints the data keys of a data directory; the server may run. */
export async function listDataKeys(invocation: Invocation, flags: OfflineFlags): Promise<void> {
  const environment = createNodeEnvironment();
  const { store } = await findStoppedNode(environment, callersPath(flags.dataDir));
  await requireData(environment, store.path, flags);
  const keys = await listKeys(environment, store.path);
  const { output } = invocation;
  if (output.isJson) {
    for (const key of keys ?? []) await output.value(key);
    return;
  }
  if (keys === undefined) return output.say(`${flags.dataDir} is not encrypted`);
  const rows = keys.map(({ id, state, createdMs, masterKeyName }) => [
    id,
    state,
    new Date(createdMs).toISOString(),
    masterKeyName,
  ]);
  await output.table(["key", "state", "created", "master key"], rows);
}

/** Encrypts a stopped server's store and its replication log with new keys. */
export function rotateKeys(invocation: Invocation, flags: OfflineFlags): Promise<void> {
  return withKeys(flags, async (store, { environment, provider }) => {
    await rotateLogKeys(environment, {
      path: callersPath(flags.dataDir),
      encryption: { provider },
    });
    const rotated = await store.rotateKeys();
    if (invocation.output.isJson) return invocation.output.value(rotated);
    const { keyId, rewrittenPages, destroyed, kept } = rotated;
    await invocation.output.say(`re-encrypted ${rewrittenPages} pages with key ${keyId}`);
    if (destroyed.length > 0)
      await invocation.output.say(`destroyed keys: ${destroyed.join(", ")}`);
    if (kept.length > 0) await invocation.output.say(`keys still needed: ${kept.join(", ")}`);
  });
}

/** Wraps the keys of a stopped server's data with the newest master key. */
export function rewrapKeys(invocation: Invocation, flags: OfflineFlags): Promise<void> {
  return withKeys(flags, async (store, { environment, log }) => {
    const ring = await logKeysOf(environment, log, flags);
    const count = (await store.rewrapKeys()) + ((await ring?.rewrap()) ?? 0);
    const name = store.keys().at(-1)?.masterKeyName;
    if (invocation.output.isJson) await invocation.output.value({ count, masterKeyName: name });
    else await invocation.output.say(`wrapped ${count} keys with the master key ${name}`);
  });
}

interface KeySetting extends Pick<StoppedData, "log"> {
  readonly environment: Environment;
  readonly provider: KeyProvider;
}

async function withKeys(
  flags: OfflineFlags,
  body: (store: Store, setting: KeySetting) => Promise<void>,
): Promise<void> {
  const provider = providerOf(flags);
  if (provider === undefined) {
    throw new CommandFailure(`specify the master keys with ${KEY_FLAGS}`);
  }
  const environment = createNodeEnvironment();
  const data = await stoppedDataToWrite(environment, flags);
  const options = { ...data.store, memoryBytes: MEMORY_BYTES, encryption: { provider } };
  const store = await Store.open(environment, options);
  try {
    await body(store, { environment, provider, log: data.log });
  } finally {
    await store.close();
  }
}
