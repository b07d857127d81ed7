import { ExecutorKeyValue, type HostedDatabase, hostedExecutor } from "@kvs/protocol";
import type { EngineDependencies } from "./database-engine.ts";
import { engineDependenciesOf } from "./open-database.ts";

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

/** @deprecated Use `EngineDependencies`. */
export type EngineParts = EngineDependencies;

/** @deprecated Use `engineDependenciesOf`. */
export const enginePartsOf: typeof engineDependenciesOf = engineDependenciesOf;
