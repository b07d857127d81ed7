/** The requests about an open transaction, and about those that are prepared. */
import type { Key } from "@kvs/codec";
import type { PreparedTransaction } from "../data/prepared-transaction.ts";
import { ENTRY, NOTHING, NUMBER, PREPARED } from "./answer-formats.ts";
import type { Encoded, RawEntry } from "../data/encoded.ts";
import { byKey } from "./key-requests.ts";
import { readKey, writeKey } from "./request-fields.ts";
import { type RequestRows, obeys } from "./request-row.ts";
import { WITHOUT_ROLES } from "./targets.ts";

export type TransactionRequest =
  | { readonly type: "getForUpdate"; readonly key: Key | Encoded }
  | { readonly type: "savepoint" }
  | { readonly type: "rollbackTo"; readonly mark: number }
  | { readonly type: "prepare"; readonly globalId: string; readonly coordinator: string }
  | { readonly type: "commit" }
  | { readonly type: "rollback" }
  | { readonly type: "inDoubt" }
  | { readonly type: "decidePrepared"; readonly globalId: string; readonly isCommit: boolean };

export interface TransactionAnswers {
  readonly getForUpdate: RawEntry | undefined;
  readonly savepoint: number;
  readonly rollbackTo: undefined;
  readonly prepare: undefined;
  readonly commit: number;
  readonly rollback: undefined;
  readonly inDoubt: readonly PreparedTransaction[];
  /** The version; 0 after a rollback. */
  readonly decidePrepared: number;
}

/** Prepared transactions have one list for all databases. Audit rules go by the database of the connection. */
const PREPARED_LIST = [
  { scope: "server", checkedBy: ["authorize", "roles"] },
  { scope: "database", checkedBy: ["audit"] },
] as const;

export const TRANSACTION_ROWS: RequestRows<{
  getForUpdate: 32;
  savepoint: 33;
  rollbackTo: 34;
  prepare: 37;
  commit: 35;
  rollback: 36;
  inDoubt: 39;
  decidePrepared: 38;
}> = {
  getForUpdate: {
    code: 32,
    forTenants: "always",
    access: "write", // it takes a lock
    scope: "transaction",
    targets: [
      { scope: "database" },
      { scope: "database", operation: "get", checkedBy: ["roles", "audit"] },
    ],
    audit: { keys: byKey },
    fields: 1,
    write: (frame, { key }) => writeKey(frame, key),
    read: (reader) => ({ type: "getForUpdate", key: readKey(reader) }),
    answer: ENTRY,
  },
  savepoint: {
    code: 33,
    underRules: obeys,
    forTenants: "always",
    access: "read",
    scope: "transaction",
    targets: [{ scope: "anyPart", checkedBy: WITHOUT_ROLES }],
    audit: { recorded: "withTransaction", result: (mark) => ({ savepoint: mark }) },
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "savepoint" }),
    answer: NUMBER,
  },
  rollbackTo: {
    code: 34,
    underRules: obeys,
    forTenants: "always",
    access: "read",
    scope: "transaction",
    targets: [{ scope: "anyPart", checkedBy: WITHOUT_ROLES }],
    audit: { recorded: "withTransaction", facts: ({ mark }) => ({ savepoint: mark }) },
    fields: 1,
    write: (frame, { mark }) => frame.uint(mark),
    read: (reader) => ({ type: "rollbackTo", mark: reader.uint() }),
    answer: NOTHING,
  },
  prepare: {
    code: 37,
    isWrite: true,
    access: "write",
    scope: "transaction",
    targets: [{ scope: "anyPart" }],
    audit: { recorded: "withTransaction", facts: ({ globalId }) => ({ globalId }) },
    endsTransaction: true,
    fields: 2,
    write(frame, { globalId, coordinator }) {
      frame.text(globalId);
      frame.text(coordinator);
    },
    read: (reader) => ({
      type: "prepare",
      globalId: reader.text(),
      coordinator: reader.text(),
    }),
    answer: NOTHING,
  },
  commit: {
    code: 35,
    underRules: obeys,
    forTenants: "always",
    isWrite: true,
    access: "read", // each of its writes was allowed by itself
    scope: "transaction",
    targets: [{ scope: "anyPart", checkedBy: WITHOUT_ROLES }],
    audit: { recorded: "withTransaction", result: (version) => ({ version }) },
    endsTransaction: true,
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "commit" }),
    answer: NUMBER,
  },
  rollback: {
    code: 36,
    underRules: obeys,
    forTenants: "always",
    access: "read",
    scope: "transaction",
    // Every caller may roll back, since that neither shows nor changes data.
    targets: [{ scope: "anyPart", checkedBy: ["audit"] }],
    audit: { recorded: "withTransaction" },
    endsTransaction: true,
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "rollback" }),
    answer: NOTHING,
  },
  inDoubt: {
    code: 39,
    access: "admin",
    scope: "database",
    targets: PREPARED_LIST,
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "inDoubt" }),
    answer: PREPARED,
  },
  decidePrepared: {
    code: 38,
    isWrite: true,
    access: "admin",
    scope: "database",
    targets: [...PREPARED_LIST, { scope: "database", access: "write", checkedBy: ["audit"] }],
    audit: {
      facts: ({ globalId, isCommit }) => ({ globalId, decision: isCommit ? "commit" : "rollback" }),
    },
    fields: 2,
    write(frame, { globalId, isCommit }) {
      frame.text(globalId);
      frame.bool(isCommit);
    },
    read: (reader) => ({
      type: "decidePrepared",
      globalId: reader.text(),
      isCommit: reader.bool(),
    }),
    answer: NUMBER,
  },
};
