import { timestampToMs } from "@kvs/txn/internal";

/** When the commit with this version was made. */
export function dateOf(version: number): Date {
  return new Date(timestampToMs(version));
}

/** The same in ISO 8601. Version 0, which comes before the first commit, has no time. */
export function timeOf(version: number): string {
  return version === 0 ? "" : dateOf(version).toISOString();
}

/** A version, with its time in brackets. @param dateMs Default: the commit time, which includes any lead. */
export function momentOf(version: number, dateMs: number = timestampToMs(version)): string {
  return version === 0 ? "0" : `${version} (${new Date(dateMs).toISOString()})`;
}
