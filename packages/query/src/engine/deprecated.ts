import type { Environment } from "@kvs/env";
import { ExecutorKeyValue, type HostedDatabase, hostedExecutor } from "@kvs/protocol";
import type { Store } from "@kvs/txn";
import type { EngineParts } from "./engine-pipe.ts";
import { engineDependenciesOf } from "./open/open-database.ts";

/** What keys and values are read from and written to. */
export type RawKeyValue = Pick<
  HostedDatabase,
  "getRaw" | "putRaw" | "deleteRaw" | "batchRaw" | "scanRaw"
>;

/**
 * Keys and values for people, over keys and values as bytes.
 *
 * @deprecated Use `kv` of the database.
 */
export class KeyValueView extends ExecutorKeyValue {
  constructor(raw: RawKeyValue) {
    super(hostedExecutor(raw as HostedDatabase)); // it asks for keys and values alone
  }
}

/** @deprecated Use `engineDependenciesOf`. */
export async function enginePartsOf(
  environment: Environment,
  store: Store,
  path: string,
): Promise<EngineParts> {
  const { log: _log, ...parts } = await engineDependenciesOf(environment, store, path);
  return { ...parts, pipe: store };
}
