import { PLANE_KIND, SPHERE_KIND } from "./geo/geo-kinds.ts";
import type { IndexKind } from "./index-kind.ts";
import { ORDERED_KIND } from "./ordered/ordered-kind.ts";
import { SEARCH_KIND } from "./search/search-kind.ts";
import { TEXT_KIND } from "./text/text-kind.ts";
import { VECTOR_KIND } from "./vector/vector-kind.ts";
import { WILDCARD_KIND } from "./wildcard/wildcard-kind.ts";

/** Every kind of index; index-kind.ts says how to add one. Where several have a field of a key, the first one wins. */
export const INDEX_KINDS: readonly IndexKind[] = [
  SPHERE_KIND,
  PLANE_KIND,
  VECTOR_KIND,
  SEARCH_KIND,
  TEXT_KIND,
  WILDCARD_KIND,
  ORDERED_KIND,
];

/** The kind of an index with this key, which need not be valid. */
export function kindOf(key: readonly (readonly [string, unknown])[]): IndexKind {
  const hasField = ({ syntax }: IndexKind): boolean =>
    key.some(([path, order]) => syntax.hasField(path, order));
  return INDEX_KINDS.find(hasField) ?? ORDERED_KIND;
}

/** The kind that has an operator which `INDEX_SYNTAX` or its `fieldOperators` list. */
export function kindWithOperator(operator: string): IndexKind {
  return INDEX_KINDS.find(
    ({ syntax, fieldOperators }) =>
      syntax.operators.includes(operator) || fieldOperators?.includes(operator),
  )!;
}
