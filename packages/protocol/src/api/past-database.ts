import { DATE_TICK } from "@kvs/codec/internal";
import type { Database } from "./database.ts";
import type { KeyValue } from "./key-value.ts";
import type { DatabaseExecutor, Executor } from "../executors/executor.ts";
import { REQUEST_FORMATS } from "../requests/requests.ts";
import { badArgument, describeGiven } from "../base/arguments.ts";
import { FIRST_VERSION_MS, VERSIONS_PER_MS } from "./cluster-time.ts";

/**
 * A read-only view of a database as it was at one moment. It holds nothing open between calls, so
 * you do not need to close it. See docs/history.md.
 *
 * Its reads can throw `HISTORY_OFF`, `MOMENT_TOO_OLD`, `MOMENT_IN_FUTURE` and `MOMENT_AMBIGUOUS`.
 * Writes to its collections throw `BAD_OPTION`.
 */
export interface PastDatabase extends Pick<
  Database,
  "name" | "collection" | "collections" | "databases"
> {
  /** Reads keys as they were at that moment. */
  readonly kv: Pick<KeyValue, "get" | "getEntry" | "getMany" | "getEntries" | "scan">;
}

/**
 * Returns `CallerContext.at` for a version or a date. Only the database can convert a date, so it
 * is marked with `DATE_TICK`.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export function versionOfMoment(moment: Date | number): number {
  const ms = (moment as Partial<Date> | undefined)?.getTime?.(); // `instanceof` fails under fake timers
  const last = ms === undefined ? moment : (ms - FIRST_VERSION_MS) * VERSIONS_PER_MS + DATE_TICK;
  if (Number.isInteger(last) && (ms !== undefined || (last as number) >= 0))
    return Math.min(Math.max(last as number, 0), Number.MAX_SAFE_INTEGER);
  throw badArgument(
    "at",
    `the argument of db.at must be a valid Date or a version, but got ${describeGiven(moment)}`,
  );
}

/** The same executor, which reads as of a version and refuses to write. */
export function executorAt(inner: Executor, at: number): DatabaseExecutor {
  return {
    execute: (request, context) =>
      REQUEST_FORMATS[request.type].kind.isWrite
        ? refuse()
        : inner.execute(request, { ...context, at: context.at ?? at }),
    begin: refuse,
  };
}

function refuse(): never {
  throw badArgument("at", "the handle returned by db.at is read-only");
}
