import { SEARCH_INDEXES } from "@kvs/codec";
import { INDEX_SYNTAX } from "@kvs/protocol";
import type { IndexKind } from "../index-kind.ts";
import { EVERY_PATH, checkSearchDefinition, refuseSearchOptions } from "./search-definition.ts";
import { compileSearchIndex } from "./search-index.ts";

/** The search index: an inverted index of `@kvs/search` in packed rows. It serves `$search` and `$searchMeta`. */
export const SEARCH_KIND: IndexKind = {
  name: "search",
  syntax: INDEX_SYNTAX.search,
  feature: SEARCH_INDEXES,
  inheritsCollation: false,
  isOnePerCollection: false,
  isPacked: true,
  isPattern: (path, order) => path === EVERY_PATH && order === "search",
  check: checkSearchDefinition,
  refuseOwnOptions: refuseSearchOptions,
  compile: compileSearchIndex,
};
