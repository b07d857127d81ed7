/**
 * Finds records of the audit log, the newest first. It reads each file backwards in windows, and each window forwards. A line
 * belongs to the window in which it begins. Hashes are not checked, and lines that are no records are left out.
 */
import { type Disk, isKvsError } from "@kvs/env";
import {
  type AuditPage,
  type RequestOf,
  type RequestType,
  badArgument,
} from "@kvs/protocol/internal";
import { type AuditRecord, auditFilesIn } from "./audit-format.ts";
import { type AuditLine, readLines } from "./audit-lines.ts";

const WINDOW_BYTES: number = 128 << 10;
/** What one request reads at most: about 25,000 lines, which take a fifth of a second. */
const WINDOWS_MAX = 64;
/** With the longest lines, an answer has 6 MiB. */
const LINES_MAX = 100;
const EXACT = [
  "user",
  "collection",
  "category",
  "action",
  "address",
  "transaction",
  "outcome",
] as const;

/** The administrative requests that change nothing and copy no data. The console repeats them for each page. */
const VIEWS: ReadonlySet<unknown> = new Set<RequestType>([
  "accounts",
  "auditRecords",
  "connections",
  "operations",
  "slowQueries",
  "tenants",
  "top",
]);

/** Texts that a record must have, and whether it must be of a failure. */
export type AuditFilter = { readonly [Name in (typeof EXACT)[number]]?: string | undefined } & {
  readonly database?: string | undefined;
  readonly failed?: boolean | undefined;
  readonly skipsViews?: boolean | undefined;
};

export function matchesAuditFilter(record: AuditRecord, filter: AuditFilter): boolean {
  if (EXACT.some((name) => filter[name] !== undefined && filter[name] !== record[name]))
    return false;
  if (filter.database !== undefined && filter.database !== databaseOf(record)) return false;
  if ((record["outcome"] ?? "ok") !== "ok") return true;
  return filter.failed !== true && !(filter.skipsViews === true && isView(record));
}

/** A token is admitted anew after each pause of its caller. The login that issued it has its own record. */
function isView(record: AuditRecord): boolean {
  return VIEWS.has(record.action) || (record.action === "http" && record["method"] === "token");
}

/** A request about a tenant concerns the tenant's database, whichever database its connection uses. */
function databaseOf(record: AuditRecord): unknown {
  const change = record["change"] as { readonly tenant?: unknown } | null | undefined;
  return record["tenant"] ?? change?.tenant ?? record["database"];
}

/** @throws {KvsError} `BAD_OPTION`, `AUDIT_UNREADABLE`, `DISK_…`. */
export async function searchAudit(
  disk: Disk,
  directory: string,
  request: Omit<RequestOf<"auditRecords">, "type">,
): Promise<Pick<AuditPage, "lines" | "next">> {
  const before = parsePlace(request.before);
  const files = auditFilesIn(await disk.list(directory)).filter(
    ({ firstSeq }) => firstSeq <= before.firstSeq,
  );
  const lines: string[] = [];
  let windowCount = 0;
  for (const { name, firstSeq } of files.toReversed()) {
    const path = `${directory}/${name}`;
    const sizeBytes = (await disk.stat(path))?.sizeBytes ?? 0;
    const last = firstSeq === before.firstSeq ? Math.min(before.offset, sizeBytes) : sizeBytes;
    for (let end = last; end > 0; end -= WINDOW_BYTES) {
      if (++windowCount > WINDOWS_MAX) return { lines, next: `${firstSeq}:${end}` };
      for (const { record, text, to } of (await readWindow(disk, path, end)).toReversed()) {
        if (record === undefined || !matchesAuditFilter(record, request)) continue;
        if (lines.length === LINES_MAX) return { lines, next: `${firstSeq}:${to}` };
        lines.push(text);
      }
    }
  }
  return { lines };
}

/** The lines that begin in the window that ends before `end`. */
async function readWindow(disk: Disk, path: string, end: number): Promise<AuditLine[]> {
  const start = Math.max(0, end - WINDOW_BYTES);
  const lines: AuditLine[] = [];
  try {
    // The byte before the window ends a line, or is within one that belongs to the window before.
    for await (const line of readLines(disk, path, Math.max(0, start - 1))) {
      if (line.from >= end) break;
      if (line.from >= start) lines.push(line);
    }
  } catch (error) {
    if (!isKvsError(error, "DISK_NOT_FOUND")) throw error; // the file is past its retention
  }
  return lines;
}

/** A place is the first record of a file, and an offset in that file. */
function parsePlace(text: string | undefined): {
  readonly firstSeq: number;
  readonly offset: number;
} {
  if (text === undefined) return { firstSeq: Infinity, offset: 0 };
  const [, firstSeq, offset] = /^(\d{1,15}):(\d{1,15})$/.exec(text) ?? [];
  if (offset === undefined)
    throw badArgument("before", '"before" must be the "next" value of an earlier response');
  return { firstSeq: Number(firstSeq), offset: Number(offset) };
}
