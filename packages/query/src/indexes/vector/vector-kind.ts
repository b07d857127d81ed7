import { INDEX_SYNTAX } from "@kvs/protocol/internal";
import type { RankedKind } from "../ranked-search.ts";
import { checkVectorDefinition, refuseVectorOptions } from "./vector-definition.ts";
import { compileVectorIndex } from "./vector-index.ts";
import { VectorSearch } from "./vector-search.ts";

/** The vector index: inverted lists of quantized vectors in packed rows. It serves `$vectorSearch`. */
export const VECTOR_KIND: RankedKind = {
  name: "vector",
  syntax: INDEX_SYNTAX.vector,
  inheritsCollation: false,
  isOnePerCollection: false,
  isPacked: true,
  isPattern: () => false,
  check: checkVectorDefinition,
  refuseOwnOptions: refuseVectorOptions,
  compile: compileVectorIndex,
  stages: ["$vectorSearch"],
  example: '{embedding: "vector"}, {dimensions: 384}',
  parseStage: (_name, operand, at) => new VectorSearch(operand, at),
};
