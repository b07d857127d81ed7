/**
 * Which data format a store gets. `Store.open` leaves an existing store's format as it is, because the
 * tools that copy, check and recover use it too. An application or a server then calls `Store.upgrade`.
 *
 * Format: docs/formats/data-format.md.
 */
import { BASELINE_FORMAT, newestFormat } from "@kvs/codec/internal";
import {
  CopyOnWriteDisk,
  type Environment,
  type TestHooks,
  argumentError,
} from "@kvs/env/internal";

/** The advice for a program that still passes the option `initialFormat`. */
export const NO_INITIAL_FORMAT: string =
  "remove it: a folder gets the current data format when it is opened for writing, " +
  "so keep a backup if you may go back to an earlier release";

/** Ignoring the option would break its promise that an earlier release can open the folder. @throws {KvsError} `BAD_ARGUMENT`. */
export function refuseInitialFormat(options: object): void {
  if (!("initialFormat" in options) || options.initialFormat === undefined) return;
  throw argumentError("initialFormat", `there is no option "initialFormat"; ${NO_INITIAL_FORMAT}`);
}

/** The format of a new store. The other nodes of a replicated store may still run the previous release. */
export function newStoreFormat(hooks: TestHooks, isReplicated: boolean): number {
  return hooks.newStoreFormat ?? (isReplicated ? baselineFormat(hooks) : newestFormat(hooks));
}

/** The format that a node takes without asking the others. It is lower only where a test simulates an older program. */
export function baselineFormat(hooks: TestHooks): number {
  return Math.min(BASELINE_FORMAT, newestFormat(hooks));
}

/** Whether changes stay in memory. Such a reader raises no format, so that its copies suit the folder's release. */
export function isOnlyReading({ disk }: Environment): boolean {
  return disk instanceof CopyOnWriteDisk;
}
