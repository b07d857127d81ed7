/** Compares JSON Schemas regardless of the order of their fields, and describes how two differ. */
import {
  type AnyDocument,
  type DocumentValue,
  documentOf,
  encodeDocument,
  entriesOf,
  isDocument,
  memberOf,
  toHex,
  toJson,
} from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import { type Keywords, NAMING_KEYWORD, mapSchema } from "../../data/json-schema.ts";
import { ADMITS_DEFAULT } from "../../data/zod-schema.ts";

/** The order within these arrays has no effect. */
const UNORDERED = /^(?:required|enum|type|bsonType|allOf|anyOf|oneOf)$/u;
const DEFINITIONS = "#/$defs/";
/** A message shows this much of a value, such as a long `enum`. */
const SHOWN_CHARACTERS_MAX = 200;

/**
 * Returns a form that is equal for schemas that differ only in their defaults, or in the order of
 * their fields, keywords, `enum` values and alternatives. Its digest is stored, so it never changes.
 */
export function canonicalSchema(schema: object): AnyDocument {
  return sorted(withNumberedDefinitions(sorted(schema)));
}

function sorted(schema: unknown): AnyDocument {
  return mapSchema(schema, ({ default: _default, ...keywords }) => {
    if (keywords["$comment"] === ADMITS_DEFAULT) return keywords["else"] as Keywords;
    const entries = Object.entries(keywords as Record<string, DocumentValue>);
    return Object.fromEntries(
      entries.toSorted(byName).map(([name, value]) => [name, sortedValue(name, value)]),
    );
  }) as AnyDocument;
}

function sortedValue(keyword: string, value: DocumentValue): DocumentValue {
  if (NAMING_KEYWORD.test(keyword) && isDocument(value))
    return documentOf(entriesOf(value).toSorted(byName));
  if (!UNORDERED.test(keyword) || !Array.isArray(value)) return value;
  const keyed = value.map((each) => [keyOf(each), each] as const);
  return keyed.toSorted(byName).map(([, each]) => each);
}

function byName([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number {
  return a < b ? -1 : Number(a > b);
}

/** Equal for equal values. */
function keyOf(value: DocumentValue | undefined): string {
  return value === undefined ? "" : toHex(encodeDocument([value]));
}

/**
 * Libraries number the members of `$defs` in the order in which they meet or create them. This
 * numbers them in the order of their first use in the sorted schema.
 */
function withNumberedDefinitions(schema: AnyDocument): unknown {
  const { $defs: definitions, ...root } = Object.fromEntries(entriesOf(schema));
  if (!isDocument(definitions)) return schema;
  const used: string[] = [];
  let isRenamable = true;
  const renumber = (keywords: Keywords): Keywords => {
    const { $ref: reference = "#" } = keywords as { $ref?: unknown };
    if (reference === "#") return keywords;
    const name = String(reference).replace(DEFINITIONS, "");
    isRenamable &&= memberOf(definitions, name) !== undefined;
    if (!used.includes(name)) used.push(name);
    return { ...keywords, $ref: `${DEFINITIONS}${used.indexOf(name)}` };
  };
  const renumbered = mapSchema(root, renumber) as Keywords;
  const numbered: Keywords = {};
  // The loop also visits the names that `renumber` appends meanwhile.
  for (const [at, name] of used.entries())
    numbered[at] = mapSchema(memberOf(definitions, name), renumber);
  return isRenamable ? { ...renumbered, $defs: numbered } : schema;
}

/**
 * Describes the first difference of two canonical schemas, or returns `undefined` if they are equal.
 *
 * @param path The field that both schemas describe.
 */
export function describeDifference(
  before: AnyDocument,
  after: AnyDocument,
  path: readonly string[] = [],
): string | undefined {
  const keyword = firstDifferingName(before, after);
  if (keyword === undefined) return undefined;
  const was = memberOf(before, keyword);
  const is = memberOf(after, keyword);
  if (keyword === "required") return describeRequired(was ?? [], is ?? [], path);
  if (keyword === "properties")
    return describeFields((was ?? {}) as AnyDocument, (is ?? {}) as AnyDocument, path);
  const inner = /^(?:const|enum|examples)$/u.test(keyword)
    ? undefined
    : describeInner(keyword, was, is, path);
  const owner = path.length === 0 ? "" : ` of ${fieldAt(path)}`;
  return inner ?? `${quote(keyword)}${owner} was ${show(was)}, and is now ${show(is)}`;
}

/** Follows the difference into the subschemas of a keyword, if both sides have them. */
function describeInner(
  keyword: string,
  was: DocumentValue | undefined,
  is: DocumentValue | undefined,
  path: readonly string[],
): string | undefined {
  if (Array.isArray(was) && Array.isArray(is)) {
    if (was.length !== is.length) return undefined;
    if (UNORDERED.test(keyword)) return describeInner("", onlyIn(was, is), onlyIn(is, was), path);
    const at = was.findIndex((each, index) => keyOf(each) !== keyOf(is[index]));
    return describeInner("", was[at], is[at], path);
  }
  if (!isDocument(was) || !isDocument(is)) return undefined;
  if (!NAMING_KEYWORD.test(keyword)) return describeDifference(was, is, path);
  const name = firstDifferingName(was, is)!;
  return describeInner("", memberOf(was, name), memberOf(is, name), path);
}

function describeFields(before: AnyDocument, after: AnyDocument, path: readonly string[]): string {
  const name = firstDifferingName(before, after);
  if (name === undefined) return `"properties" was ${show(before)}, and is now ${show(after)}`;
  const was = memberOf(before, name);
  const is = memberOf(after, name);
  const field = fieldAt([...path, name]);
  if (was === undefined) return `${field} is new`;
  if (is === undefined) return `${field} was removed`;
  return (
    describeInner("", was, is, [...path, name]) ??
    `${field} was ${show(was)}, and is now ${show(is)}`
  );
}

function describeRequired(was: DocumentValue, is: DocumentValue, path: readonly string[]): string {
  const [before, after] = [was, is].map((names) => [names].flat()) as [string[], string[]];
  const added = onlyIn(after, before);
  const name = String(added ?? onlyIn(before, after));
  return `${fieldAt([...path, name])} is now ${added === undefined ? "optional" : "required"}`;
}

/** Prefers `properties`, because a new field also changes `required`, and says more. */
function firstDifferingName(before: AnyDocument, after: AnyDocument): string | undefined {
  const names = [...entriesOf(before), ...entriesOf(after)].map(([name]) => name);
  return ["properties", ...names].find(
    (name) => keyOf(memberOf(before, name)) !== keyOf(memberOf(after, name)),
  );
}

/** The first element of `list` that `others` lacks. */
function onlyIn<T extends DocumentValue>(list: readonly T[], others: readonly T[]): T | undefined {
  const keys = new Set(others.map(keyOf));
  return list.find((each) => !keys.has(keyOf(each)));
}

export function fieldAt(path: readonly string[]): string {
  return `the field ${quote(path.join("."))}`;
}

function show(value: DocumentValue | undefined): string {
  if (value === undefined) return "absent";
  const json = toJson(value);
  if (json.length <= SHOWN_CHARACTERS_MAX) return json;
  return `${json.slice(0, SHOWN_CHARACTERS_MAX).toWellFormed()}…`;
}
