/**
 * The defaults that the database fills in for a declared collection. They have the form of a JSON
 * Schema that requires exactly the fields with a constant default, so it also finds the documents
 * that lack one:
 *
 *   { required: ["currency"], properties: { currency: { default: "EUR" }, lines: { items: … } } }
 *
 * The stored schema cannot serve for this, because libraries also put the result of a function into
 * its keyword `default`.
 */
import {
  type DocumentValue,
  compareBytes,
  encodeDocument,
  entriesIn,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { deriveSchema, isStandardSchema } from "../../data/standard-schema.ts";
import type { FieldDefaults } from "../../requests/schema-rules.ts";
import { SchemaParts, type ValibotPart, type ZodPart } from "../typed/schema-parts.ts";

/** Returns `undefined` if the schema has no constant default outside of unions and tuples. */
export function constantDefaultsOf(schema: object): FieldDefaults | undefined {
  if (!isStandardSchema(schema)) return ofJsonSchema(schema, schema);
  const parts = SchemaParts.of(schema);
  if (parts !== undefined) return ofNode(parts, parts.root, []);
  return ofJsonSchema(deriveSchema(schema), deriveSchema(schema));
}

/** @param above The nodes that contain this one, at which a recursive schema ends. */
function ofNode(
  parts: SchemaParts,
  node: object | undefined,
  above: readonly object[],
): FieldDefaults | undefined {
  if (node === undefined) return undefined;
  const stages = parts.withStages(node);
  const containers = stages.filter(({ fields, items }) => (fields ?? items) !== undefined);
  if (containers.some((each) => above.includes(each))) return undefined;
  const inner = (child: object | undefined): FieldDefaults | undefined =>
    ofNode(parts, child, [...above, ...containers]);
  const fields = containers.flatMap((each) => Object.entries(each.fields ?? {}));
  const [{ items = [], otherItems, otherFields } = {}] = containers;
  return defaultsWith(
    fields.map(([name, field]) => [name, constantOf(parts, field), inner(field)]),
    items.length === 0 ? inner(otherItems) : undefined,
    fields.length === 0 ? inner(otherFields) : undefined,
  );
}

function constantOf(parts: SchemaParts, field: object): unknown {
  if (!("_zod" in field ? hasZodConstant(field as ZodPart) : hasValibotConstant(field as never)))
    return undefined;
  const [first, second] = [0, 1].map(() => parts.partOf(field).validate(undefined));
  if ("then" in first! || "then" in second! || first!.issues !== undefined) return undefined;
  return isSame(first!.value, second!.value) ? first!.value : undefined;
}

function hasValibotConstant({ default: given, type }: ValibotPart): boolean {
  return given !== undefined && typeof given !== "function" && type !== "nullable";
}

/**
 * zod keeps a default in a closure, and its values cannot tell a constant from `() => Date.now()`.
 * But zod copies a constant before it returns it, and begins by asking `Array.isArray`. This watches
 * for that call. Where it sees none, the default counts as a function, and is never frozen.
 */
function hasZodConstant({ _zod: { def } }: ZodPart): boolean {
  if (/^(?:nullable|readonly|pipe|catch)$/u.test(def.type))
    return hasZodConstant(def.innerType ?? def.in!);
  if (def.type !== "default" && def.type !== "prefault") return false;
  const { isArray } = Array;
  const asked: unknown[] = [];
  let value: unknown;
  Reflect.set(Array, "isArray", (given: unknown) => asked.push(given) > 0 && isArray(given));
  try {
    value = def.defaultValue;
  } finally {
    Reflect.set(Array, "isArray", isArray);
  }
  return asked.length > 0 && isSame(asked[0], value);
}

/** @param again The same schema, derived once more. A default that differs there is a function. */
function ofJsonSchema(schema: unknown, again: unknown): FieldDefaults | undefined {
  if (!isDocument(schema)) return undefined;
  const required = [memberIn(schema, "required")].flat();
  const fields = entriesIn(memberOf(schema, "properties")).map(([name, field]): Field => {
    const other = memberIn(memberIn(again, "properties"), name);
    const value = memberIn(field, "default");
    const isConstant = required.includes(name) && isSame(value, memberIn(other, "default"));
    return [name, isConstant ? value : undefined, ofJsonSchema(field, other)];
  });
  const items = memberOf(schema, "prefixItems") ?? memberOf(schema, "items");
  return defaultsWith(fields, ofJsonSchema(items, memberIn(again, "items")), undefined);
}

function memberIn(value: unknown, name: string): DocumentValue | undefined {
  return isDocument(value) ? memberOf(value, name) : undefined;
}

type Field = readonly [name: string, constant: unknown, inner: FieldDefaults | undefined];

function defaultsWith(
  fields: readonly Field[],
  items: FieldDefaults | undefined,
  additionalProperties: FieldDefaults | undefined,
): FieldDefaults | undefined {
  const found = fields.filter(
    ([name, constant, inner]) => name !== "_id" && (constant !== undefined || inner !== undefined),
  );
  if (found.length === 0 && (items ?? additionalProperties) === undefined) return undefined;
  const required = found.flatMap(([name, constant]) => (constant === undefined ? [] : name));
  const properties = found.map(([name, constant, inner]) => [
    name,
    { ...inner, default: constant },
  ]);
  return {
    required: required.length === 0 ? undefined : [...new Set(required)],
    properties: Object.fromEntries(properties) as FieldDefaults["properties"],
    items,
    additionalProperties,
  };
}

function isSame(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  const [first, second] = [a, b].map((value) => encodeDocument([value as DocumentValue]));
  return compareBytes(first!, second!) === 0;
}
