import { ExecutorKeyValue, type HostedDatabase, hostedExecutor } from "@kvs/protocol";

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
