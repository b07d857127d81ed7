import type { DocumentValue } from "@kvs/codec";
import type { Index, IndexBase } from "../index-kind.ts";
import { type Mappings, compileMappings } from "./mappings.ts";

/** A compiled search index. */
export interface SearchIndex extends Index {
  readonly mappings: Mappings;
}

export function compileSearchIndex(base: IndexBase): SearchIndex {
  const { definition, analyzerVersion } = base.definition;
  const mappings = compileMappings(definition as DocumentValue, analyzerVersion!);
  const { root } = mappings;
  return {
    ...base,
    fields: [],
    isSparse: false,
    members: root.dynamic === undefined ? new Set(root.fields!.keys()) : "all",
    hasCostlyEntries: true,
    planner: undefined,
    entries: () => [],
    mappings,
  };
}
