/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export { ChangeDescriber, type DescribedChange } from "./engine/inspect/change-describer.ts";
export { checkIndexes, checkSomeIndexes, indexAdvice } from "./engine/inspect/check-indexes.ts";
export { checkLengths } from "./engine/inspect/check-lengths.ts";
export { DeletionNames, type WatchedKeys } from "./engine/inspect/deletion-names.ts";
export { describePosition } from "./engine/inspect/describe-position.ts";
export { KeyFollower } from "./engine/key-follower.ts";
export { type OpenedStore, engineDependenciesOf, openEngine } from "./engine/open/open-database.ts";
export { raiseVersionsAfterRollback } from "./engine/open/rollback.ts";
export {
  isStandalone,
  noteStandalone,
  removeStandaloneNote,
  takeProgramFork,
} from "./engine/open/server-folder.ts";
export { StoreId } from "./engine/store-id.ts";
export { versionOfToken } from "./rows/change-log-rows.ts";
export { readLeads } from "./rows/lead-table.ts";
export { COUNTER_ROW } from "./rows/space-counter.ts";
