/**
 * All requests as plain data, and one table with a row for each. The layers between a caller and the data (a connection,
 * a cluster, a check of rights, the audit log) read the table. The bytes are those of docs/formats/wire.md.
 *
 * A new request changes three files:
 *
 * 1. The file of its subject in this folder gets its type, its answer and its row. request-row.ts explains a row.
 * 2. The executor that does the work gets a method of its name.
 * 3. The class in api/ gets the method that users call.
 */
import { assert } from "@kvs/env/internal";
import { ACCOUNT_ROWS, type AccountAnswers, type AccountRequest } from "./account-requests.ts";
import { ACROSS_ROWS, type AcrossAnswers, type AcrossRequest } from "./across-requests.ts";
import {
  AGGREGATE_ROWS,
  type AggregateAnswers,
  type AggregateIntoRequest,
  type AggregateRequest,
} from "./aggregate.ts";
import { SEARCH_ROWS, type SearchAnswers, type SearchRequest } from "./search.ts";
import { CATALOG_ROWS, type CatalogAnswers, type CatalogRequest } from "./catalog-requests.ts";
import { CHANGE_ROWS, type ChangeAnswers, type ChangeRequest } from "./change-requests.ts";
import {
  CLUSTER_ROWS,
  type ClusterAnswers,
  type ClusterCodeNames,
  type ClusterRequest,
} from "./cluster-requests.ts";
import { DOCUMENT_ROWS, type DocumentAnswers, type DocumentRequest } from "./document-requests.ts";
import { AUDIT_ROWS, type AuditAnswers, type AuditRequest } from "./audit-requests.ts";
import { FOLLOW_ROWS, type FollowAnswers, type FollowRequest } from "./follow-requests.ts";
import { INDEX_ROWS, type IndexAnswers, type IndexRequest } from "./index-requests.ts";
import { KEY_ROWS, type KeyAnswers, type KeyRequest } from "./key-requests.ts";
import {
  LIVE_ROWS,
  type LiveAllRequest,
  type LiveAnswers,
  type LiveRequest,
} from "./live-requests.ts";
import { MODIFY_ROWS, type ModifyAnswers, type ModifyRequest } from "./modify.ts";
import {
  MONITORING_ROWS,
  type MonitoringAnswers,
  type MonitoringRequest,
} from "./monitoring-requests.ts";
import {
  OPERATION_ROWS,
  type OperationAnswers,
  type OperationRequest,
} from "./operation-requests.ts";
import { QUERY_ROWS, type QueryAnswers, type QueryRequest } from "./query-requests.ts";
import { QUEUE_ROWS, type QueueAnswers, type QueueRequest } from "./queue-requests.ts";
import { CONNECTION_KINDS, type ConnectionCodes, type RequestKind } from "./request-kind.ts";
import type { AuditRow, RequestRow } from "./request-row.ts";
import { RULES_ROWS, type RulesAnswers, type RulesRequest } from "./rules-requests.ts";
import { SCHEMA_ROWS, type SchemaAnswers, type SchemaRequest } from "./schema-requests.ts";
import { STANDBY_ROWS, type StandbyAnswers, type StandbyRequest } from "./standby-requests.ts";
import { STORE_ROWS, type StoreAnswers, type StoreRequest } from "./store-requests.ts";
import { MOVE_ROWS, type MoveAnswers, type MoveRequest } from "./move-requests.ts";
import { TENANT_ROWS, type TenantAnswers, type TenantRequest } from "./tenant-requests.ts";
import { VERIFY_ROWS, type VerifyAnswers, type VerifyRequest } from "./verify-requests.ts";
import { type Target, completeTarget } from "./targets.ts";
import {
  TRANSACTION_ROWS,
  type TransactionAnswers,
  type TransactionRequest,
} from "./transaction-requests.ts";

/**
 * A request. Keys, values and documents are what the caller gave, or `Encoded`, so that a server need not decode what
 * it passes on. Bytes may be views of a larger frame: they stay unchanged until the request is answered.
 */
export type DataRequest =
  | KeyRequest
  | DocumentRequest
  | QueryRequest
  | ModifyRequest
  | AggregateRequest
  | AggregateIntoRequest
  | SearchRequest
  | IndexRequest
  | SchemaRequest
  | RulesRequest
  | CatalogRequest
  | ChangeRequest
  | LiveRequest
  | LiveAllRequest
  | QueueRequest
  | TransactionRequest
  | AcrossRequest
  | FollowRequest
  | StoreRequest
  | OperationRequest
  | ClusterRequest
  | MonitoringRequest
  | StandbyRequest
  | AuditRequest
  | TenantRequest
  | MoveRequest
  | VerifyRequest
  | AccountRequest;

/** What each request is answered with. */
export interface Answers
  extends
    KeyAnswers,
    DocumentAnswers,
    QueryAnswers,
    ModifyAnswers,
    AggregateAnswers,
    SearchAnswers,
    IndexAnswers,
    SchemaAnswers,
    RulesAnswers,
    CatalogAnswers,
    ChangeAnswers,
    LiveAnswers,
    QueueAnswers,
    TransactionAnswers,
    AcrossAnswers,
    FollowAnswers,
    StoreAnswers,
    OperationAnswers,
    ClusterAnswers,
    MonitoringAnswers,
    StandbyAnswers,
    AuditAnswers,
    TenantAnswers,
    MoveAnswers,
    VerifyAnswers,
    AccountAnswers {}

type Rows = typeof KEY_ROWS &
  typeof DOCUMENT_ROWS &
  typeof QUERY_ROWS &
  typeof MODIFY_ROWS &
  typeof AGGREGATE_ROWS &
  typeof SEARCH_ROWS &
  typeof INDEX_ROWS &
  typeof SCHEMA_ROWS &
  typeof RULES_ROWS &
  typeof CATALOG_ROWS &
  typeof CHANGE_ROWS &
  typeof LIVE_ROWS &
  typeof QUEUE_ROWS &
  typeof TRANSACTION_ROWS &
  typeof ACROSS_ROWS &
  typeof FOLLOW_ROWS &
  typeof STORE_ROWS &
  typeof OPERATION_ROWS &
  typeof CLUSTER_ROWS &
  typeof MONITORING_ROWS &
  typeof STANDBY_ROWS &
  typeof AUDIT_ROWS &
  typeof TENANT_ROWS &
  typeof MOVE_ROWS &
  typeof VERIFY_ROWS &
  typeof ACCOUNT_ROWS;

const ROWS: Rows = {
  ...KEY_ROWS,
  ...DOCUMENT_ROWS,
  ...QUERY_ROWS,
  ...MODIFY_ROWS,
  ...AGGREGATE_ROWS,
  ...SEARCH_ROWS,
  ...INDEX_ROWS,
  ...SCHEMA_ROWS,
  ...RULES_ROWS,
  ...CATALOG_ROWS,
  ...CHANGE_ROWS,
  ...LIVE_ROWS,
  ...QUEUE_ROWS,
  ...TRANSACTION_ROWS,
  ...ACROSS_ROWS,
  ...FOLLOW_ROWS,
  ...STORE_ROWS,
  ...OPERATION_ROWS,
  ...CLUSTER_ROWS,
  ...MONITORING_ROWS,
  ...STANDBY_ROWS,
  ...ACCOUNT_ROWS,
  ...AUDIT_ROWS,
  ...TENANT_ROWS,
  ...MOVE_ROWS,
  ...VERIFY_ROWS,
};

export type RequestType = DataRequest["type"];
export type RequestOf<T extends RequestType> = Extract<DataRequest, { readonly type: T }>;
export type AnswerTo<R extends DataRequest> = Answers[R["type"]];

/** A row of the table, with its defaults filled in. */
export interface RequestFormat<T extends RequestType = RequestType> extends Omit<
  RequestRow<T>,
  "code" | "name" | "isWrite" | "targets" | "audit"
> {
  readonly kind: RequestKind;
  readonly targets: readonly Target[];
  readonly audit: AuditRow<RequestOf<T>, Answers[T]>;
}

type Formats = { readonly [T in RequestType]: RequestFormat<T> };

export const REQUEST_FORMATS: Formats = Object.fromEntries(
  (Object.keys(ROWS) as RequestType[]).map((type) => [
    type,
    { kind: kindOfRow(type), ...completeRow(type, ROWS as never) },
  ]),
) as unknown as Formats;

function kindOfRow(type: RequestType): RequestKind {
  const row = ROWS[type] as unknown as RequestRow;
  const name = row.name ?? type.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  return {
    code: row.code as RequestKind["code"],
    name,
    isWrite: row.isWrite === true,
    isBound: row.scope === "transaction",
  };
}

const FORMATS = Object.values(REQUEST_FORMATS) as unknown as readonly RequestFormat[];

/** Every kind, in the order of their codes. */
export const REQUEST_KINDS: readonly RequestKind[] = [
  ...CONNECTION_KINDS,
  ...FORMATS.map((format) => format.kind),
].toSorted((a, b) => a.code - b.code);

const KIND_OF: readonly (RequestKind | undefined)[] = Array.from({ length: 128 }, (_, code) =>
  REQUEST_KINDS.find((each) => each.code === code),
);
assert(
  REQUEST_KINDS.every((each) => KIND_OF[each.code] === each),
  "each request has a code of its own, below 128",
);

/** The kind with this code, or `undefined` if there is none. */
export function requestKind(code: number): RequestKind | undefined {
  return KIND_OF[code];
}

const FORMAT_OF: readonly (RequestFormat | undefined)[] = KIND_OF.map((each) =>
  FORMATS.find((format) => format.kind === each),
);

/** The row of the request with this code; `undefined` for messages of the connection. */
export function requestFormat(code: number): RequestFormat | undefined {
  return FORMAT_OF[code];
}

/** Whether a request waits at its node for news, for up to `LIVE_WAIT_MS`. Such a request is neither late nor work under way. */
export function isPoll({ code }: RequestKind): boolean {
  return (
    code === LIVE_ROWS.live.code ||
    code === LIVE_ROWS.liveAll.code ||
    code === QUEUE_ROWS.awaitJobs.code ||
    code === CHANGE_ROWS.watch.code ||
    code === CHANGE_ROWS.watchKeys.code ||
    code === CHANGE_ROWS.watchAll.code
  );
}

/** The code of each kind under its name in capitals, such as `RequestCode.CREATE_INDEX`. */
export const RequestCode: Codes = Object.fromEntries(
  REQUEST_KINDS.map(({ name, code }) => [name.toUpperCase().replaceAll("-", "_"), code]),
) as unknown as Codes;

export type RequestCode = Codes[keyof Codes];

type Codes = ConnectionCodes & { readonly [T in RequestType as CodeName<T>]: Rows[T]["code"] };

type CodeName<T extends RequestType> = T extends keyof ClusterCodeNames
  ? ClusterCodeNames[T]
  : Capitals<T>;

/** `createIndex` becomes `CREATE_INDEX`. */
type Capitals<Name extends string> = Name extends `${infer First}${infer Rest}`
  ? `${First extends Lowercase<First> ? "" : "_"}${Uppercase<First>}${Capitals<Rest>}`
  : "";

/** Fills in the defaults of a row. All rows get the same members in the same order, so that the code that reads them sees one shape of object. */
function completeRow(
  type: RequestType,
  rows: Readonly<Record<RequestType, RequestRow>>,
): Omit<RequestFormat, "kind"> {
  const row = rows[type];
  const { access, scope, fields, write, read, readInSteps, answer, audit = {} } = row;
  const { onRepeat, endsTransaction, isOfNode, seesAllKeys, isOneValue, isLong } = row;
  const targets = row.targets.map((target) => {
    const { operation = type } = target;
    const granted = operation in rows ? rows[operation as RequestType].access : "admin";
    return completeTarget(target, { operation, access: granted });
  });
  return {
    access,
    scope,
    targets,
    forTenants: row.forTenants,
    underRules: row.underRules,
    audit,
    onRepeat,
    endsTransaction,
    isOfNode,
    seesAllKeys,
    isOneValue,
    isLong,
    fields,
    write,
    read,
    readInSteps,
    afterItemsMax: row.afterItemsMax,
    answer,
  } as Omit<RequestFormat, "kind">;
}
