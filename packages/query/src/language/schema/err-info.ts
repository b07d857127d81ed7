/** MongoDB's `errInfo`, which says why a validator has refused a document. It has the first rule that is broken, not all. */
import {
  type DocumentObject,
  type DocumentValue,
  bsonTypeOf,
  documentOf,
  encodeBase64,
  encodeDocument,
  entriesIn,
  isDocument,
  memberOf,
} from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import { type SchemaViolation } from "./compile-schema.ts";

/** One answer may hold a thousand errors. */
const LIMITS = { maxBytes: 4096 };
const ROOT = "validator.$jsonSchema.";

/** MongoDB's words, which programs compare. */
const REASONS: readonly (readonly [RegExp, string])[] = [
  [/^(?:bsonT|t)ype$/u, "type did not match"],
  [/^(?:min|max)imum$/u, "comparison failed"],
  [/^(?:min|max)Length$/u, "specified string length was not satisfied"],
  [/^(?:min|max)Items$/u, "array did not match specified length"],
  [/^pattern$/u, "regular expression did not match"],
  [/^enum$/u, "value was not found in enum"],
  [/^multipleOf$/u, "considered value is not a multiple of the specified value"],
];

/** An encoded document in base64. If it gets too long, it lacks the value, or else all details. */
export function errInfoOf(id: DocumentValue, validator: object, broken: SchemaViolation): string {
  for (const violation of [broken, { ...broken, value: undefined }]) {
    try {
      const details = describeValidator(validator as DocumentValue, violation);
      return encodeBase64(encodeDocument({ failingDocumentId: id, details }, LIMITS));
    } catch (error) {
      if (!isKvsError(error, "CODEC_TOO_LARGE", "CODEC_TOO_DEEP")) throw error;
    }
  }
  return encodeBase64(encodeDocument({ failingDocumentId: id, details: {} }));
}

function describeValidator(validator: DocumentValue, violation: SchemaViolation): DocumentObject {
  const clauses = entriesIn(validator);
  const isOfSchema = violation.schemaPath.startsWith(ROOT);
  const index = clauses.findIndex(
    ([name]) => name === (isOfSchema ? "$jsonSchema" : violation.path),
  );
  // `$and` may hold further schemas, and conditions on the same field.
  if (index < 0 || clauses.some(([name]) => name === "$and")) {
    const operatorName = clauses.length === 1 ? clauses[0]![0] : "$and";
    return { operatorName, specifiedAs: validator };
  }
  const [name, operand] = clauses[index]!;
  const details = isOfSchema
    ? describeSchema(operand, violation)
    : describeCondition(name, operand);
  if (clauses.length === 1) return details;
  return { operatorName: "$and", clausesNotSatisfied: [{ index, details }] };
}

function describeCondition(path: string, operand: DocumentValue): DocumentObject {
  const [first = "", second] = entriesIn(operand).map(([name]) => name);
  const operatorName = first.startsWith("$") ? (second === undefined ? first : "$and") : "$eq";
  return { operatorName, specifiedAs: documentOf([[path, operand]]) };
}

function describeSchema(schema: DocumentValue, violation: SchemaViolation): DocumentObject {
  const { schemaPath, path } = violation;
  const rule = describeRule(schema, schemaPath.slice(ROOT.length), path, violation);
  return { operatorName: "$jsonSchema", ...annotationsOf(schema), schemaRulesNotSatisfied: [rule] };
}

/**
 * Follows what is left of both paths. It stops at a keyword that combines subschemas, and names that one.
 *
 * @param steps The way from this subschema to the broken keyword.
 * @param path The way from this subschema's value to the value that breaks it.
 */
function describeRule(
  schema: DocumentValue,
  steps: string,
  path: string,
  violation: SchemaViolation,
): DocumentObject {
  const operatorName = steps.split(".", 1)[0]!;
  const rest = after(operatorName, steps);
  const operand = isDocument(schema) ? memberOf(schema, operatorName) : undefined;
  if (operatorName === "properties") {
    // A name may have dots, so the longest that fits is meant.
    const fitting = entriesIn(operand).filter(([name]) => rest.startsWith(`${name}.`));
    const [name, part] = fitting.toSorted(([a], [b]) => b.length - a.length)[0] ?? [];
    if (name === undefined) return { operatorName };
    const details = [describeRule(part!, after(name, rest), after(name, path), violation)];
    const property = { propertyName: name, ...annotationsOf(part!), details };
    return { operatorName, propertiesNotSatisfied: [property] };
  }
  if (operatorName === "items" && isDocument(operand) && rest !== "") {
    const place = path.split(".", 1)[0]!;
    const details = [describeRule(operand, rest, after(place, path), violation)];
    const reason = "At least one item did not match the sub-schema";
    return { operatorName, reason, itemIndex: Number(place), details };
  }
  const rule = { operatorName, specifiedAs: documentOf([[operatorName, operand ?? null]]) };
  return rest === "" ? { ...rule, ...findingsOf(operatorName, path, violation.value) } : rule;
}

function findingsOf(
  keyword: string,
  path: string,
  value: DocumentValue | undefined,
): DocumentObject {
  if (keyword === "required") return { missingProperties: [path] };
  if (keyword === "additionalProperties") return { additionalProperties: [path] };
  const reason = REASONS.find(([names]) => names.test(keyword))?.[1];
  if (reason === undefined || value === undefined) return { reason };
  return {
    reason,
    consideredValue: value,
    consideredType: keyword.endsWith("ype") ? bsonTypeOf(value) : undefined,
    numberOfItems: Array.isArray(value) && keyword.endsWith("Items") ? value.length : undefined,
  };
}

function annotationsOf(schema: DocumentValue): DocumentObject {
  return Object.fromEntries(
    entriesIn(schema).filter(([name]) => /^(?:title|description)$/u.test(name)),
  );
}

function after(name: string, path: string): string {
  return path.slice(name.length + 1);
}
