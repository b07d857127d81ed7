import { AGGREGATE_CASES } from "./cases/aggregate-cases.ts";
import { CATALOG_CASES } from "./cases/catalog-cases.ts";
import { CHANGE_CASES } from "./cases/change-cases.ts";
import { COLLECTION_CASES } from "./cases/collection-cases.ts";
import { DATABASE_CASES } from "./cases/database-cases.ts";
import { DECLARATION_CASES } from "./cases/declaration-cases.ts";
import { DEFINITION_CASES } from "./cases/definition-cases.ts";
import { FIND_CASES } from "./cases/find-cases.ts";
import { FIRST_CALL_CASES } from "./cases/first-call-cases.ts";
import { GEO_CASES } from "./cases/geo-cases.ts";
import { HISTORY_CASES } from "./cases/history-cases.ts";
import { INDEX_CASES } from "./cases/index-cases.ts";
import { INPUT_CASES } from "./cases/input-cases.ts";
import { KEY_CASES } from "./cases/key-cases.ts";
import { KEY_UPDATE_CASES } from "./cases/key-update-cases.ts";
import { KIND_CASES } from "./cases/kind-cases.ts";
import { LEASE_CASES } from "./cases/lease-cases.ts";
import { LIVE_CASES } from "./cases/live-cases.ts";
import { MIGRATION_CASES } from "./cases/migration-cases.ts";
import { PLAN_CASES } from "./cases/plan-cases.ts";
import { PAGING_CASES } from "./cases/paging-cases.ts";
import { PREDICATE_CASES } from "./cases/predicate-cases.ts";
import { FIELD_CASES } from "./cases/field-cases.ts";
import { PREPARED_CASES } from "./cases/prepared-cases.ts";
import { QUEUE_CASES } from "./cases/queue-cases.ts";
import { RELATION_CASES } from "./cases/relation-cases.ts";
import { RULES_CASES } from "./cases/rules-cases.ts";
import { SCHEMA_CASES } from "./cases/schema-cases.ts";
import { SCAN_CASES } from "./cases/scan-cases.ts";
import { SEARCH_CASES } from "./cases/search-cases.ts";
import { HERMITAGE_CASES } from "./cases/hermitage-cases.ts";
import { TRANSACTION_CASES } from "./cases/transaction-cases.ts";
import { TRANSACTION_END_CASES } from "./cases/transaction-end-cases.ts";
import { AT_COMMIT_CASES } from "./cases/at-commit-cases.ts";
import { VALUE_CASES } from "./cases/value-cases.ts";
import { VECTOR_CASES } from "./cases/vector-cases.ts";
import { VERIFY_CASES } from "./cases/verify-cases.ts";
import { VERSION_CASES } from "./cases/version-cases.ts";
import { WRITE_CASES } from "./cases/write-cases.ts";
import { type ConformanceCase } from "./conformance-case.ts";

/** The suite. */
export const ALL_CASES: readonly ConformanceCase[] = [
  // A verification reads the data of all earlier cases, and needs the node that a cluster loses halfway.
  ...VERIFY_CASES,
  ...KEY_CASES,
  ...KEY_UPDATE_CASES,
  ...SCAN_CASES,
  ...VALUE_CASES,
  ...COLLECTION_CASES,
  ...FIND_CASES,
  ...WRITE_CASES,
  ...VERSION_CASES,
  ...INDEX_CASES,
  ...SCHEMA_CASES,
  ...DEFINITION_CASES,
  ...DECLARATION_CASES,
  ...RELATION_CASES,
  ...CATALOG_CASES,
  ...PLAN_CASES,
  ...AGGREGATE_CASES,
  ...SEARCH_CASES,
  ...VECTOR_CASES,
  ...GEO_CASES,
  ...KIND_CASES,
  ...INPUT_CASES,
  ...FIRST_CALL_CASES,
  ...DATABASE_CASES,
  ...TRANSACTION_CASES,
  ...TRANSACTION_END_CASES,
  ...AT_COMMIT_CASES,
  ...PAGING_CASES,
  ...PREDICATE_CASES,
  ...FIELD_CASES,
  ...PREPARED_CASES,
  ...HERMITAGE_CASES,
  ...CHANGE_CASES,
  ...LIVE_CASES,
  ...LEASE_CASES,
  ...MIGRATION_CASES,
  ...QUEUE_CASES,
  ...RULES_CASES,
  ...HISTORY_CASES,
];

/** Those of what applications build on. They also run in a shared folder and as a tenant. */
export const APPLICATION_CASES: readonly ConformanceCase[] = [
  ...KEY_UPDATE_CASES,
  ...AT_COMMIT_CASES,
  ...DEFINITION_CASES,
  ...DECLARATION_CASES,
  ...RELATION_CASES,
  ...PAGING_CASES,
  ...LEASE_CASES,
  ...MIGRATION_CASES,
  ...QUEUE_CASES,
  ...RULES_CASES,
];
