/** All routes. A new request gets a route in the file of its subject, or a line in `WITHOUT_ROUTE`. A test demands one of the two. */
import { type RequestType } from "@kvs/protocol";
import { type CompleteRoute, type Route, completeRoute } from "../route.ts";
import { ACCOUNT_ROUTES } from "./account-routes.ts";
import { AUDIT_ROUTES } from "./audit-routes.ts";
import { CATALOG_ROUTES } from "./catalog-routes.ts";
import { CHANGE_ROUTES } from "./change-routes.ts";
import { CLUSTER_ROUTES } from "./cluster-routes.ts";
import { DOCUMENT_ROUTES } from "./document-routes.ts";
import { KEY_ROUTES } from "./key-routes.ts";
import { LOGIN_ROUTES } from "./login-routes.ts";
import { MONITORING_ROUTES } from "./monitoring-routes.ts";
import { OPERATION_ROUTES } from "./operation-routes.ts";
import { QUERY_ROUTES } from "./query-routes.ts";
import { QUEUE_ROUTES } from "./queue-routes.ts";
import { RULES_ROUTES } from "./rules-routes.ts";
import { SEARCH_ROUTES } from "./search-routes.ts";
import { TENANT_ROUTES } from "./tenant-routes.ts";
import { TRANSACTION_ROUTES } from "./transaction-routes.ts";
import { VERIFY_ROUTES } from "./verify-routes.ts";

export const ROUTES_BY_TAG: Readonly<Record<string, readonly Route[]>> = {
  keys: KEY_ROUTES,
  documents: DOCUMENT_ROUTES,
  queries: QUERY_ROUTES,
  search: SEARCH_ROUTES,
  transactions: TRANSACTION_ROUTES,
  changes: CHANGE_ROUTES,
  queues: QUEUE_ROUTES,
  catalog: CATALOG_ROUTES,
  rules: RULES_ROUTES,
  accounts: [...LOGIN_ROUTES, ...ACCOUNT_ROUTES, ...AUDIT_ROUTES],
  tenants: TENANT_ROUTES,
  cluster: [...CLUSTER_ROUTES, ...VERIFY_ROUTES],
  operations: OPERATION_ROUTES,
  monitoring: MONITORING_ROUTES,
};

export const ROUTES: readonly CompleteRoute[] = Object.values(ROUTES_BY_TAG)
  .flat()
  .map(completeRoute);

/** The requests that HTTP does not offer, and why. */
export const WITHOUT_ROUTE: Readonly<Partial<Record<RequestType, string>>> = {
  fetch: "fetchEnvelope gives the same document with its version",
  watchAll: "it gives MongoDB's events, to MongoDB's drivers",
  replaceIndex: "it serves updateSearchIndex of MongoDB's port",
  claimJobs: "a worker of the client library sends it",
  awaitJobs: "a worker of the client library sends it",
  liveAll: "the groups of the client library send it",
  declare: "migrate sends it",
  raiseFormat: "kvsctl compact --convert sends it, once after an upgrade",
  copy: "kvsctl backup checks the copy as it saves it",
  validate: "it may take longer than a request over HTTP; MongoDB's port has it",
  diagnostics: "kvsctl diagnose collects it from all nodes",
  enlist: "transactionAcross sends it",
  recordDecision: "transactionAcross sends it",
  askDecision: "transactionAcross, resolveAcross and servers send it",
  applyDecision: "transactionAcross, resolveAcross and servers send it",
  forgetDecision: "transactionAcross and resolveAcross send it",
  listDecisions: "resolveAcross sends it",
  dump: "kvsctl tenant move copies a database with it",
  moveTenant: "kvsctl tenant move takes its steps, in two clusters",
  joinCluster: "only a node asks it",
  follow: "only a node asks it",
  fence: "a standby asks it of its primary during a promotion",
  cancelPromotion: "a standby asks it of its primary during a promotion",
  followHead: "only a node asks it",
  verifyReport: "only a node sends it",
};
