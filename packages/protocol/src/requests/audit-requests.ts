/** The request that reads the audit log of the node that is asked: docs/operating/audit.md. */
import { documentAnswer } from "./operation-requests.ts";
import { writeTextIfAny } from "./request-fields.ts";
import type { RequestRows } from "./request-row.ts";

/** A record matches if it has each text that is given. */
export interface AuditRequest {
  readonly type: "auditRecords";
  /** The `next` of an earlier answer. Default: the newest record. */
  readonly before: string | undefined;
  readonly user: string | undefined;
  readonly database: string | undefined;
  readonly category: string | undefined;
  readonly action: string | undefined;
  /** Whether only failures and refusals match. */
  readonly failed: boolean;
  /** Whether to leave out what only looks at the server, such as lists of accounts. The wire lacks it. */
  readonly skipsViews?: boolean | undefined;
}

export interface AuditAnswers {
  readonly auditRecords: AuditPage;
}

export interface AuditPage {
  readonly node: string;
  /** Whether the node has an audit log. */
  readonly isOn: boolean;
  /** Lines of the log, the newest first. A search reads a bounded part of the log, so there may be none, and still a `next`. */
  readonly lines: readonly string[];
  /** Absent at the oldest record. */
  readonly next?: string | undefined;
}

export const AUDIT_ROWS: RequestRows<{ auditRecords: 72 }> = {
  auditRecords: {
    code: 72,
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server" }],
    fields: 6,
    write(frame, { before, user, database, category, action, failed }) {
      for (const text of [before, user, database, category, action]) writeTextIfAny(frame, text);
      frame.uint(Number(failed));
    },
    read: (reader) => ({
      type: "auditRecords",
      before: reader.textIfAny(),
      user: reader.textIfAny(),
      database: reader.textIfAny(),
      category: reader.textIfAny(),
      action: reader.textIfAny(),
      failed: reader.uint() !== 0,
    }),
    answer: documentAnswer(),
  },
};
