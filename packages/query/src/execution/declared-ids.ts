import { type DocumentValue, entriesIn } from "@kvs/codec/internal";
import { decodeRules } from "@kvs/protocol/internal";
import type { CatalogEntry } from "../indexes/catalog.ts";
import { memberAt } from "../language/document-path.ts";
import { isArray } from "../language/filter/value-kind.ts";

/**
 * Whether a definition gives the collection's ids the type `string`, as it does if its schema does
 * not mention `_id`. The schema then validates no `_id`, although the readers rely on its type.
 */
export function hasImpliedStringIds({ declared, schema }: CatalogEntry): boolean {
  if (declared === undefined || schema === undefined) return false;
  const root = decodeRules(schema).schema as DocumentValue;
  const definitions = ["$defs", "definitions"]
    .flatMap((keyword) => entriesIn(memberAt(root, keyword)))
    .map(([, definition]) => definition);
  const parts = withAlternatives(root);
  const hasReference = parts.some((part) => memberAt(part, "$ref") !== undefined);
  return [...parts, ...(hasReference ? definitions.flatMap(withAlternatives) : [])].every(
    (part) => memberAt(memberAt(part, "properties"), "_id") === undefined,
  );
}

/** A schema, and the members of its unions and intersections. */
function withAlternatives(schema: DocumentValue): DocumentValue[] {
  const lists = ["anyOf", "oneOf", "allOf"].map((keyword) => memberAt(schema, keyword));
  return [
    schema,
    ...lists.flatMap((list) => (isArray(list) ? list.flatMap(withAlternatives) : [])),
  ];
}
