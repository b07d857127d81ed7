export {
  type DocumentPath,
  type DocumentQuestion,
  type LeafArrays,
  PATH_MAX_CHARACTERS,
  PATH_NAMES_MAX,
  parsePath,
  valuesAt,
} from "./language/document-path.ts";
export { ChangeDescriber, type DescribedChange } from "./engine/inspect/change-describer.ts";
export {
  DeletionNames,
  type NamedDeletion,
  type WatchedKeys,
} from "./engine/inspect/deletion-names.ts";
export { compileFilter } from "./language/filter/compile-filter.ts";
export {
  type ComparisonOperator,
  type ComparisonTest,
  FILTER_DEPTH_MAX,
  FILTER_TESTS_MAX,
  FILTER_VALUES_MAX,
  type FilterNode,
  type InTest,
  type RegexTest,
  type TypeName,
  type ValueTest,
} from "./language/filter/filter-node.ts";
export { parseFilter } from "./language/filter/parse-filter.ts";
export {
  REGEX_INSTRUCTIONS_MAX,
  REGEX_PATTERN_MAX,
  REGEX_WORK_MAX,
} from "./language/filter/regular-expression.ts";
export { applyProjection } from "./language/projection/apply-projection.ts";
export {
  PROJECTION_FIELDS_MAX,
  type Projection,
  type ProjectionTree,
  parseProjection,
} from "./language/projection/parse-projection.ts";
export {
  type CheckedIndexes,
  type IndexCheckOptions,
  checkIndexes,
  checkSomeIndexes,
  indexAdvice,
} from "./engine/inspect/check-indexes.ts";
export { type StoreMoment, describePosition } from "./engine/inspect/describe-position.ts";
export { type IndexErrorCode } from "./indexes/index-error.ts";
export { type QueryErrorCode } from "./language/query-error.ts";
export {
  type SortKey,
  compareDocuments,
  compareSortKeys,
  sortKeyOf,
} from "./language/sort/sort-key.ts";
export {
  SORT_FIELDS_MAX,
  type SortField,
  type SortSpec,
  parseSort,
} from "./language/sort/sort-spec.ts";
export { type Comparator, TopK } from "./language/sort/top-k.ts";
export { DatabaseEngine, type EngineDependencies } from "./engine/database-engine.ts";
export {
  type OpenOptions,
  type OpenedStore,
  engineDependenciesOf,
  openDatabase,
  openEngine,
} from "./engine/open/open-database.ts";
export { type FollowedKey, KeyFollower } from "./engine/key-follower.ts";
export { LocalDatabase } from "./engine/local-database.ts";
export { type RowSource } from "./rows/row-store.ts";
export {
  isStandalone,
  noteStandalone,
  removeStandaloneNote,
  takeProgramFork,
} from "./engine/open/server-folder.ts";
export { versionOfToken } from "./rows/change-log-rows.ts";
export { type ContinuousBackup } from "./engine/open/backup-options.ts";
export {
  type FolderOpener,
  type FolderRequest,
  type FolderStore,
} from "./engine/open/folder-store.ts";
export { LongWorkSteps } from "./engine/long-work-steps.ts";
