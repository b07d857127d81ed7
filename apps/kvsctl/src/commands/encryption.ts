import type { DataKeys, Environment, KeyProvider } from "@kvs/env";
import { type KeySource, keyProvider, parseKeySource } from "@kvs/node/internal";
import type { StoppedNode } from "@kvs/server";
import { KeyRing, type StoreOptions, dataKeysOf, listKeys } from "@kvs/txn/internal";
import { CommandFailure, callersPath } from "../invocation.ts";

/** Flags of every command that works on a stopped server's data. */
export interface OfflineFlags {
  readonly dataDir: string;
  /** File with the master keys, if the data are encrypted. */
  readonly keyFile?: string;
  /** Variable with the master keys. */
  readonly keyVariable?: string;
  /** A command or service with the master keys. */
  readonly keySource?: string;
  /** A source that only opens data keys. */
  readonly otherKeySource?: string;
}

/** For messages: the flags that say where the master keys are. */
export const KEY_FLAGS = "--key-source, --key-file or --key-variable";

/** Where the flags say that the master keys are; `undefined` if they say nothing. */
export function providerOf(flags: Omit<OfflineFlags, "dataDir">): KeyProvider | undefined {
  const { keyFile, keyVariable, keySource, otherKeySource } = flags;
  const sources: KeySource[] = [];
  if (keyFile !== undefined) sources.push({ type: "file", path: callersPath(keyFile) });
  if (keyVariable !== undefined) sources.push({ type: "variable", name: keyVariable });
  if (keySource !== undefined) sources.push(parseKeySource(keySource, callersPath));
  if (sources.length > 1) throw new CommandFailure(`pass only one of ${KEY_FLAGS}`);
  if (otherKeySource === undefined) return sources[0] && keyProvider(sources[0]);
  if (sources[0] === undefined) {
    throw new CommandFailure(
      `--other-key-source only decrypts keys, so it also requires ${KEY_FLAGS}`,
    );
  }
  return keyProvider(sources[0], parseKeySource(otherKeySource, callersPath));
}

/** The options with which the flags want a store to be opened. */
export function encryptionOf(flags: OfflineFlags): Pick<StoreOptions, "encryption"> {
  const provider = providerOf(flags);
  return provider === undefined ? {} : { encryption: { provider } };
}

/** The keys of the cluster's log, which has its own; `undefined` if there is none, or it is plain. */
export async function logKeysOf(
  environment: Environment,
  log: StoppedNode["log"],
  flags: OfflineFlags,
): Promise<KeyRing | undefined> {
  const provider = providerOf(flags);
  if (log === undefined || provider === undefined) return undefined;
  return KeyRing.open(environment, { directory: log.path, provider, storeId: log.id });
}

/** The data keys of the store, for whoever reads its files directly; none if it is plain. */
export async function keysOf(
  environment: Environment,
  path: string,
  flags: OfflineFlags,
): Promise<{ readonly keys?: DataKeys }> {
  const provider = providerOf(flags);
  if (provider === undefined) {
    if ((await listKeys(environment, path)) === undefined) return {};
    const message = "the data is encrypted; specify its master keys";
    throw new CommandFailure(`${message} with ${KEY_FLAGS}`);
  }
  const keys = await dataKeysOf(environment, path, provider);
  return keys === undefined ? {} : { keys };
}
