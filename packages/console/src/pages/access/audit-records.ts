/** Reads the audit logs of several nodes as one list, and sums up a record in a line. */
import type { AuditPage } from "@kvs/protocol";

/** As many as a node returns at most. */
const PAGE_RECORDS = 100;
/** Members that have a column, or that only the whole record shows. */
const NOT_IN_SUMMARY = new Set(
  "seq time node category action outcome user userType connection client batch hash previous format effect until".split(
    " ",
  ),
);
const SUMMARY_CHARACTERS_MAX = 300;

/** docs/formats/audit.md lists the members. */
export interface AuditRecord {
  readonly seq: number;
  readonly time: string;
  readonly node?: string;
  readonly category: string;
  readonly action: string;
  readonly outcome?: string;
  readonly user?: string;
  readonly address?: string;
  readonly method?: string;
  readonly database?: string;
  readonly tenant?: string;
  readonly change?: object;
  readonly details?: object;
}

/** The records of one node that have been read and not shown yet, and where its log goes on. */
export interface NodeLog extends Omit<AuditPage, "lines"> {
  readonly records: readonly AuditRecord[];
}

/** Whether more of a log must be read before the next page can be put together. */
export function needsMore({ records, next }: NodeLog): boolean {
  return records.length < PAGE_RECORDS && next !== undefined;
}

/** Takes the newest records of all logs. Each record is in the page or in the rest, which has only the logs that go on. */
export function takePage(logs: readonly NodeLog[]): {
  readonly records: AuditRecord[];
  readonly rest: NodeLog[];
} {
  const records = logs
    .flatMap((log) => log.records)
    .toSorted((one, other) => Date.parse(other.time) - Date.parse(one.time))
    .slice(0, PAGE_RECORDS);
  const taken = new Set(records);
  const rest = logs
    .map((log) => ({ ...log, records: log.records.filter((record) => !taken.has(record)) }))
    .filter((log) => log.records.length > 0 || log.next !== undefined);
  return { records, rest };
}

/** One line that begins with the subject, in which `change` and `details` give their members. A text that could pass for several members is quoted. */
export function summaryOf(record: AuditRecord): string {
  const { change, details, method, database, address, tenant, ...others } = record;
  // Requests about the whole server name the database `default`, which says nothing.
  const isOfServer =
    change !== undefined || ["accounts", "auditRecords", "tenants"].includes(record.action);
  const place = isOfServer ? { tenant: change ? undefined : tenant } : { database };
  return [change, place, others, details, { method, address }]
    .flatMap((members) =>
      Object.entries(members ?? {}).filter(
        ([name]) => members === change || !NOT_IN_SUMMARY.has(name),
      ),
    )
    .filter(([, value]) => value !== undefined)
    .map(
      ([name, value]) =>
        `${name}=${typeof value === "string" && /^[\w.@-]+$/.test(value) ? value : JSON.stringify(value)}`,
    )
    .join(" ")
    .slice(0, SUMMARY_CHARACTERS_MAX);
}
