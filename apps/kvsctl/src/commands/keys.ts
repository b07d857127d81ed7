import { randomBytes } from "node:crypto";
import type { Environment } from "@kvs/env";
import { createNodeEnvironment, newMasterKeyLine } from "@kvs/node";
import { findStoppedNode } from "@kvs/server";
import { type KeyRing, Store, listKeys } from "@kvs/txn";
import { checkWal } from "@kvs/wal";
import { CommandFailure, type Invocation, callersPath } from "../invocation.ts";
import { KEY_FLAGS, type OfflineFlags, encryptionOf, logKeysOf, providerOf } from "./encryption.ts";
import { requireData, stoppedData } from "./stopped-data.ts";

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

/** Seals a stopped server's data with a fresh key, and what will come into the cluster's log. */
export function rotateKeys(invocation: Invocation, flags: OfflineFlags): Promise<void> {
  return withKeys(flags, async (store, log) => {
    await log?.rotate();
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
  return withKeys(flags, async (store, log) => {
    const count = (await store.rewrapKeys()) + ((await log?.ring.rewrap()) ?? 0);
    const name = store.keys().at(-1)?.masterKeyName;
    if (invocation.output.isJson) await invocation.output.value({ count, masterKeyName: name });
    else await invocation.output.say(`wrapped ${count} keys with the master key ${name}`);
  });
}

async function withKeys(
  flags: OfflineFlags,
  body: (store: Store, log: LogKeys | undefined) => Promise<void>,
): Promise<void> {
  if (providerOf(flags) === undefined) {
    throw new CommandFailure(`specify the master keys with ${KEY_FLAGS}`);
  }
  const environment = createNodeEnvironment();
  const data = await stoppedData(environment, flags);
  const options = { ...data.store, memoryBytes: MEMORY_BYTES, ...encryptionOf(flags) };
  const store = await Store.open(environment, options);
  try {
    const ring = await logKeysOf(environment, data.log, flags);
    await body(store, ring && new LogKeys(environment, data.log!.path, ring));
  } finally {
    await store.close();
  }
}

/** The keys of a stopped node's part of the cluster's log. */
class LogKeys {
  readonly ring: KeyRing;
  readonly #environment: Environment;
  readonly #path: string;

  constructor(environment: Environment, path: string, ring: KeyRing) {
    this.#environment = environment;
    this.#path = path;
    this.ring = ring;
  }

  /**
   * Makes a fresh key for entries to come. Old entries keep theirs until the cluster has cut them; keys that
   * none needs any more are destroyed here.
   */
  async rotate(): Promise<void> {
    const { ring } = this;
    const { segments, damage } = await checkWal(this.#environment, this.#path);
    const used = new Set(segments.flatMap(({ keyIds }) => keyIds));
    await ring.addKey();
    if (damage !== undefined) return; // nobody knows what its keys may be needed for
    await ring.destroy(ring.idsIn("retired").filter((id) => !used.has(id)));
  }
}
