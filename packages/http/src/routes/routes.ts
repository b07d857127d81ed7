/** All routes. A new request gets a route in the file of its subject, unless open-api.slow.test.ts says why it has none. */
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
