import { utf8Length } from "@kvs/codec/internal";
import { badArgument, describeGiven } from "../base/arguments.ts";
import { KnownOptions } from "../base/known-options.ts";

const ID_BYTES_MAX = 200;
const PREPARE_OPTIONS: KnownOptions<PrepareOptions> = new KnownOptions("prepare", {
  coordinator: true,
});

/** A prepared transaction that waits to be committed or rolled back. */
export interface PreparedTransaction {
  /** The id that was passed to `prepare`. */
  readonly globalId: string;
  /** The coordinator that was passed to `prepare`. */
  readonly coordinator: string;
  /** When the transaction was prepared, in milliseconds since 1970. */
  readonly preparedAtMs: number;
  /** The number of keys that the transaction keeps locked. */
  readonly keyCount: number;
}

export interface PrepareOptions {
  /** Names the coordinator, for operators who find the transaction in doubt; 0 to 200 bytes. Default: empty. */
  readonly coordinator?: string;
}

/**
 * Checks the id of a prepared transaction.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export function checkGlobalId(globalId: string): void {
  const isText = typeof globalId === "string" && globalId.isWellFormed();
  if (isText && globalId.length > 0 && utf8Length(globalId) <= ID_BYTES_MAX) return;
  const expected = `the id of a prepared transaction must be a string of 1 to ${ID_BYTES_MAX} bytes`;
  throw badArgument("globalId", `${expected}, but got ${describeGiven(globalId)}`);
}

/** @returns The name of the coordinator. @throws {KvsError} `BAD_OPTION`. */
export function checkPrepareOptions(options?: PrepareOptions): string {
  const { coordinator = "" } = PREPARE_OPTIONS.read(options);
  const isText = typeof coordinator === "string" && coordinator.isWellFormed();
  if (isText && utf8Length(coordinator) <= ID_BYTES_MAX) return coordinator;
  const expected = `"coordinator" must be a string of at most ${ID_BYTES_MAX} bytes`;
  throw badArgument("coordinator", `${expected}, but got ${describeGiven(coordinator)}`);
}
