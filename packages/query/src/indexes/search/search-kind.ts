import { INDEX_SYNTAX } from "@kvs/protocol/internal";
import type { RankedKind } from "../ranked-search.ts";
import { holdsAllValues, mappingAt } from "./mappings.ts";
import { openSearch } from "./search-cursor.ts";
import {
  EVERY_PATH,
  checkSearchDefinition,
  otherSearchForm,
  refuseSearchOptions,
} from "./search-definition.ts";
import { type SearchIndex, compileSearchIndex } from "./search-index.ts";
import { parseSearchStage } from "./search-stage.ts";

/** The search index: an inverted index of `@kvs/search` in packed rows. It serves `$search` and `$searchMeta`. */
export const SEARCH_KIND: RankedKind = {
  name: "search",
  syntax: INDEX_SYNTAX.search,
  inheritsCollation: false,
  isOnePerCollection: false,
  isPacked: true,
  isPattern: (path, order) => path === EVERY_PATH && order === "search",
  check: checkSearchDefinition,
  otherForm: otherSearchForm,
  refuseOwnOptions: refuseSearchOptions,
  compile: compileSearchIndex,
  stages: ["$search", "$searchMeta"],
  example: '{title: "search"}',
  parseStage(name, operand, at) {
    const stage = parseSearchStage(name, operand, at);
    return { open: (index, context) => openSearch(stage, index as SearchIndex, context) };
  },
  holdsValues: (index, path) =>
    holdsAllValues(mappingAt((index as SearchIndex).mappings.root, path)),
};
