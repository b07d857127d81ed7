import { closestName } from "@kvs/env/internal";
import { INDEX_SYNTAX } from "@kvs/protocol/internal";
import { queryError } from "../query-error.ts";

/** Operators that combine whole filters. */
export const LOGICAL_OPERATORS: readonly string[] = ["$and", "$or", "$nor"];

/** Operators that only an index of some kind can answer. That kind parses them. */
export const INDEX_OPERATORS: readonly string[] = Object.values(INDEX_SYNTAX).flatMap(
  ({ operators }) => operators,
);

/** Operators beside a field that only a geo index can answer. `$geoNear` is an old name of `$near`. */
export const NEAR_OPERATORS: readonly string[] = ["$near", "$nearSphere", "$geoNear"];

/** Operators that test the document as a whole, and not one of its fields. */
export const DOCUMENT_OPERATORS: readonly string[] = ["$expr", "$jsonSchema", "$sampleRate"];

/** Operators that stand in place of a field. */
export const TOP_OPERATORS: readonly string[] = [
  ...LOGICAL_OPERATORS,
  "$comment",
  ...DOCUMENT_OPERATORS,
  ...INDEX_OPERATORS,
];

/** The members of a DBRef: names of fields, though they begin with `$`. */
export const REFERENCE_NAMES: readonly string[] = ["$ref", "$id", "$db"];

/** MongoDB's operators that KVS lacks, with the reason. Their names are no spelling mistakes. */
const UNSUPPORTED: ReadonlyMap<string, string> = new Map([
  ["$where", "the database does not run JavaScript; use $expr"],
]);

/**
 * The error for a name that begins with `$` and is none of `known`, with the nearest of them.
 *
 * @param elsewhere One of the two lists is `TOP_OPERATORS`, and the other has the operators that stand beside a field.
 */
export function unknownOperator(
  name: string,
  at: string,
  known: readonly string[],
  elsewhere: readonly string[],
): Error {
  const lacking = UNSUPPORTED.get(name);
  if (lacking !== undefined) {
    const message = `at ${at}: ${name} is not supported: ${lacking}`;
    return queryError("QUERY_UNKNOWN_OPERATOR", message, { mongoCode: 2 });
  }
  const nearest = closestName(name, known);
  let advice = `expected one of ${known.join(", ")}`;
  if (NEAR_OPERATORS.includes(name)) {
    advice = `it must be applied directly to a field, outside of $not and $elemMatch: {field: {${name}: …}}`;
  } else if (name === "$minDistance" || name === "$maxDistance") {
    advice = "it must be used with $near or $nearSphere";
  } else if (elsewhere.includes(name)) {
    advice =
      elsewhere === TOP_OPERATORS
        ? `it ${LOGICAL_OPERATORS.includes(name) ? "combines whole filters" : "applies to the whole document"}, ` +
          "so it cannot be applied to a field"
        : `it must be applied to a field: {field: {${name}: …}}`;
  } else if (nearest !== undefined) {
    advice = `did you mean ${nearest}?`;
  }
  return queryError(
    "QUERY_UNKNOWN_OPERATOR",
    `at ${at}: ${JSON.stringify(name.slice(0, 40))} is not a valid operator here; ${advice}`,
    { mongoCode: 2 },
  );
}
