/** The part of JSON Schema in which routes describe their input and their answers. One description checks and documents. */
import { type DocumentValue, entriesOf, isDocument, toPlain } from "@kvs/codec/internal";
import { closestName } from "@kvs/env/internal";
import { badRequest } from "./errors.ts";
import { readExpressions } from "./literal-operator.ts";

type JsonType = "string" | "integer" | "number" | "boolean" | "array" | "object" | "null";

export interface Schema {
  /** A schema with a title is a component of the OpenAPI document. */
  readonly title?: string;
  readonly description?: string;
  /** Absent for any value. */
  readonly type?: JsonType | readonly JsonType[];
  readonly enum?: readonly string[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly items?: Schema;
  readonly properties?: Fields;
  readonly required?: readonly string[];
  readonly additionalProperties?: boolean;
  /** Converts a value that has passed the check. It is no part of the OpenAPI document. */
  readonly read?: (value: DocumentValue) => DocumentValue;
}

export type Fields = Readonly<Record<string, Schema>>;

export const TEXT: Schema = { type: "string" };
export const FLAG: Schema = { type: "boolean" };
export const NUMBER: Schema = { type: "number" };
export const COUNT: Schema = { type: "integer", minimum: 0 };
export const OBJECT: Schema = { type: "object" };
/** An object that may have expressions, such as a projection or a stage. */
export const EXPRESSIONS: Schema = { type: "object", read: readExpressions };
export const VALUE: Schema = { title: "Value", description: "Any value, in Extended JSON." };

export function choice(...names: string[]): Schema {
  return { type: "string", enum: names };
}

export function listOf(items: Schema): Schema {
  return { type: "array", items };
}

export function described(schema: Schema, description: string): Schema {
  const { title: _title, ...rest } = schema;
  return { ...rest, description };
}

/** An object that a caller sends. A member that it does not have is refused, since a misspelt condition would be lost. */
export function input(required: Fields, optional: Fields = {}): Schema {
  return { ...output(required, optional), additionalProperties: false };
}

/** An object of an answer. Later releases may add members. */
export function output(required: Fields, optional: Fields = {}): Schema {
  const properties = { ...required, ...optional };
  return { type: "object", properties, required: Object.keys(required) };
}

/**
 * Checks a value. What the schema describes becomes plain objects and numbers. What it leaves open, such as a document or a
 * filter, stays exact.
 *
 * @param at The place of the value, for messages.
 * @throws {KvsError} `HTTP_BAD_REQUEST`.
 */
export function checked(schema: Schema, value: DocumentValue, at: string): unknown {
  const { type, items, properties } = schema;
  if (type === undefined) return value;
  if (!(typeof type === "string" ? [type] : type).some((each) => isOfType(value, each))) {
    throw badRequest(`${at} must be of type ${[type].flat().join(" or ")}`);
  }
  if (items !== undefined && Array.isArray(value)) {
    return value.map((item: DocumentValue, index) => checked(items, item, `${at}[${index}]`));
  }
  if (properties !== undefined && isDocument(value)) {
    return checkedMembers(schema, entriesOf(value), at);
  }
  return checkedWhole(schema, value, at);
}

/** Checks a value whose parts the schema does not describe. */
function checkedWhole(schema: Schema, value: DocumentValue, at: string): unknown {
  if (schema.enum?.includes(value as string) === false) {
    throw badRequest(`${at} must be one of ${schema.enum.join(", ")}`);
  }
  if (schema.read !== undefined) return schema.read(value);
  const isInteger = [schema.type].flat().includes("integer") && isOfType(value, "integer");
  return isInteger ? inRange(schema, toPlain(value) as number, at) : value;
}

function inRange(schema: Schema, number: number, at: string): number {
  const { minimum = Number.MIN_SAFE_INTEGER, maximum = Number.MAX_SAFE_INTEGER } = schema;
  if (number >= minimum && number <= maximum) return number;
  throw badRequest(`${at} must be between ${minimum} and ${maximum}`);
}

function checkedMembers(
  { properties = {}, required = [] }: Schema,
  entries: readonly (readonly [string, DocumentValue])[],
  at: string,
): object {
  const members: Record<string, unknown> = {};
  for (const [name, member] of entries) {
    if (!Object.hasOwn(properties, name))
      throw unknownName(`${at} has an unknown field`, name, properties);
    members[name] = checked(properties[name]!, member, `${at}.${name}`);
  }
  const missing = required.find((name) => !Object.hasOwn(members, name));
  if (missing !== undefined) throw badRequest(`${at} is missing the required field "${missing}"`);
  return members;
}

export function unknownName(problem: string, name: string, known: Fields): Error {
  const names = Object.keys(known);
  const shown = name.slice(0, 40);
  const nearest = closestName(shown, names);
  const advice =
    nearest === undefined ? `expected ${names.join(", ") || "none"}` : `did you mean ${nearest}?`;
  return badRequest(`${problem} ${JSON.stringify(shown)}; ${advice}`);
}

function isOfType(value: DocumentValue, type: JsonType): boolean {
  if (type === "array") return Array.isArray(value);
  if (type === "object") return isDocument(value);
  if (type === "null") return value === null;
  if (type === "string" || type === "boolean") return typeof value === type;
  const plain = isDocument(value) || Array.isArray(value) ? undefined : toPlain(value);
  return type === "number" ? typeof plain === "number" : Number.isSafeInteger(plain);
}
