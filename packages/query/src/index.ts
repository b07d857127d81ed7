export { type DocumentPath, type DocumentQuestion } from "./language/document-path.ts";
export { compileFilter } from "./language/filter/compile-filter.ts";
export {
  type ComparisonOperator,
  type ComparisonTest,
  type FilterNode,
  type InTest,
  type RegexTest,
  type TypeName,
  type ValueTest,
} from "./language/filter/filter-node.ts";
export { parseFilter } from "./language/filter/parse-filter.ts";
export { applyProjection } from "./language/projection/apply-projection.ts";
export {
  type Projection,
  type ProjectionTree,
  parseProjection,
} from "./language/projection/parse-projection.ts";
export { type IndexErrorCode } from "./indexes/index-error.ts";
export { type QueryErrorCode } from "./language/query-error.ts";
export { type SortKey, compareDocuments } from "./language/sort/sort-key.ts";
export { type SortField, type SortSpec, parseSort } from "./language/sort/sort-spec.ts";
export { DatabaseEngine, type EngineDependencies } from "./engine/database-engine.ts";
export { type OpenOptions, openDatabase } from "./engine/open/open-database.ts";
export { type FollowedKey } from "./engine/key-follower.ts";
export { LocalDatabase } from "./engine/local-database.ts";
export { type RowSource } from "./rows/row-store.ts";
export { type ContinuousBackup } from "./engine/open/backup-options.ts";
export {
  type FolderOpener,
  type FolderRequest,
  type FolderStore,
} from "./engine/open/folder-store.ts";
export { LongWorkSteps } from "./engine/long-work-steps.ts";
