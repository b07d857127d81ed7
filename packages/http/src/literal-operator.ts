/**
 * Keeps `$literal` an operator in the expressions of a request.
 *
 * The JSON reader takes `{"$literal": {"$numberInt": "1"}}` for the plain object `{$numberInt: "1"}`.
 * In an expression, the same text is the operator `$literal` with the number 1, as every library for
 * Extended JSON writes it. No operator has the name of a type wrapper, so such an object can be
 * turned back. The operand of `$literal` is a value, and stays as it was read.
 */
import {
  type DocumentValue,
  documentOf,
  entriesOf,
  isDocument,
  spelledValue,
} from "@kvs/codec/internal";

/** The members of a pipeline's stages that hold a filter. */
const FILTERS: ReadonlySet<string> = new Set(["$match", "restrictSearchWithMatch"]);

/** Restores the operator in an expression, a projection or a pipeline. */
export function readExpressions(value: DocumentValue): DocumentValue {
  const spelled = spelledValue(value);
  if (spelled !== undefined) return { $literal: spelled };
  return mapChildren(value, (child, name) => {
    if (name === "$literal") return child;
    return FILTERS.has(name) ? readFilter(child) : readExpressions(child);
  });
}

/** Restores the operator below each `$expr`. The rest of a filter holds values. */
export function readFilter(value: DocumentValue): DocumentValue {
  return mapChildren(value, (child, name) =>
    name === "$expr" ? readExpressions(child) : readFilter(child),
  );
}

/** Restores the operator if the update is a pipeline. */
export function readUpdate(value: DocumentValue): DocumentValue {
  return Array.isArray(value) ? readExpressions(value) : value;
}

function mapChildren(
  value: DocumentValue,
  map: (child: DocumentValue, name: string) => DocumentValue,
): DocumentValue {
  if (Array.isArray(value)) return value.map((element: DocumentValue) => map(element, ""));
  if (!isDocument(value)) return value;
  return documentOf(entriesOf(value).map(([name, member]) => [name, map(member, name)]));
}
