import { INDEX_SYNTAX } from "@kvs/protocol/internal";
import type { IndexKind } from "../index-kind.ts";
import { WILDCARD, checkTextDefinition, refuseWeights } from "./text-definition.ts";
import { compileTextIndex } from "./text-index.ts";
import { TextSearch } from "./text-search.ts";

/** The text index: one entry for each term of a document's texts. It serves `$text`, and nothing else. */
export const TEXT_KIND: IndexKind = {
  name: "text",
  syntax: INDEX_SYNTAX.text,
  inheritsCollation: false,
  isOnePerCollection: true,
  isPattern: (path, order) => path === WILDCARD && order === "text",
  check: checkTextDefinition,
  refuseOwnOptions: refuseWeights,
  compile: compileTextIndex,
  parseOperator: (_operator, operand, at) => new TextSearch(TEXT_KIND, operand, at),
};
