/** Names that earlier releases exported. */
import { type CommitDependency } from "./commit-log.ts";
import { type CatalogDependency, type SecondaryWrites } from "./transactions/evaluation.ts";

/** @deprecated Use `CommitDependency`. */
export type BatchLink = CommitDependency;

/** @deprecated Use `CatalogDependency`. */
export type WriteBasis = CatalogDependency;

/** @deprecated Use `SecondaryWrites`. */
export type FurtherRows = SecondaryWrites;
