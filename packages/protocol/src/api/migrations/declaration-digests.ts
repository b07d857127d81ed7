/**
 * Decides whether a collection of a definition is the one that the record describes. The record has
 * two digests for each collection:
 *
 *   digest           as release 4e992dc7 computes it, from the JSON Schema that it derives
 *   canonicalDigest  from the JSON Schema that is stored, regardless of the order of its fields
 *
 * 1. Release 4e992dc7 reads only `digest`. Both are written, so that it starts with a definition
 *    that this program has migrated.
 * 2. That release writes only `digest`. A definition that matches it is unchanged, although this
 *    program may derive another schema. The next migration stores that schema.
 */
import {
  type DocumentValue,
  decodeDocument,
  digestOf,
  encodeDocument,
  entriesOf,
  isDocument,
  toHex,
  toJson,
} from "@kvs/codec/internal";
import { type Keywords, NAMING_KEYWORD } from "../../data/json-schema.ts";
import { type StandardSchema, converterOf, isStandardSchema } from "../../data/standard-schema.ts";
import { convertAction, convertBsonType } from "../../data/valibot-schema.ts";
import { convertZodWith } from "../../data/zod-schema.ts";
import type { Executor } from "../../executors/executor.ts";
import type { CollectionDescription } from "../../requests/catalog-requests.ts";
import { type SchemaRules, decodeRules } from "../../requests/schema-rules.ts";
import { comparableOptions } from "../collections/collection-setup.ts";
import type { CollectionDeclaration } from "../typed/definition.ts";
import { canonicalSchema, describeDifference } from "./canonical-schema.ts";
import type { CheckedCollection } from "./migration-record.ts";

type Digests = Pick<CheckedCollection, "digest" | "canonicalDigest">;

/** Invariant 1. */
export function digestsOf(collection: CollectionDeclaration): Digests {
  return {
    digest: releasedDigest(collection, releasedRules(collection)),
    canonicalDigest: canonicalDigest(collection),
  };
}

/** Invariant 2. Without a canonical digest, another order of fields counts as a change. */
export function matchesDigests(collection: CollectionDeclaration, recorded: Digests): boolean {
  return recorded.canonicalDigest === undefined
    ? recorded.digest === releasedDigest(collection, releasedRules(collection))
    : recorded.canonicalDigest === canonicalDigest(collection);
}

/**
 * Describes how a collection differs from the recorded one, or returns `undefined` if it does not.
 * A digest cannot tell what differs, so this reads the catalog if the digest does not match.
 */
export async function describeChange(
  executor: Executor,
  collection: CollectionDeclaration,
  recorded: Digests,
): Promise<string | undefined> {
  if (matchesDigests(collection, recorded)) return undefined;
  const { name } = collection;
  const context = { consistency: { consistency: "linearizable" } } as const;
  const [found] = await executor.execute({ type: "collections", name }, context);
  if (found?.declared === undefined) return "its schema, options, indexes or rules differ";
  const encoded = await executor.execute({ type: "schema", collection: name }, context);
  const stored = encoded && decodeRules(encoded.data);
  const isReleased = recorded.canonicalDigest === undefined;
  const wanted = isReleased ? releasedRules(collection) : currentRules(collection);
  const difference = describeSchemaChange(stored, wanted);
  if (difference !== undefined) return difference;
  // The schemas differ at most in their order, and the stored one has the order of the digest.
  if (isReleased && recorded.digest === releasedDigest(collection, stored)) return undefined;
  return hasSameRules(found, collection) ? "its options or indexes differ" : "its rules differ";
}

export function hasSameRules(
  { declared, rules }: CollectionDescription,
  { documentRules }: CollectionDeclaration,
): boolean {
  if (documentRules === undefined) return declared?.hasRules !== true;
  return toJson(rules ?? null) === toJson(decodeDocument(documentRules.bytes));
}

function describeSchemaChange(
  stored: SchemaRules | undefined,
  wanted: SchemaRules | undefined,
): string | undefined {
  if (stored === undefined) return wanted && "its schema is new";
  if (wanted === undefined) return "its schema was removed";
  const { schema: before, ...levelsBefore } = stored;
  const { schema: after, ...levelsAfter } = wanted;
  return (
    describeDifference(canonicalSchema(before), canonicalSchema(after)) ??
    describeDifference(levelsBefore, levelsAfter)
  );
}

function canonicalDigest(collection: CollectionDeclaration): string {
  const rules = currentRules(collection);
  return digestWith(collection, rules && { ...rules, schema: canonicalSchema(rules.schema) });
}

function releasedDigest(collection: CollectionDeclaration, rules: SchemaRules | undefined): string {
  return digestWith(collection, withoutDefaults(rules));
}

/** The order of the options and of the indexes does not count. Digests are stored, so this form never changes. */
function digestWith(
  { documentRules, options, indexes }: CollectionDeclaration,
  rules: unknown,
): string {
  const sorted = indexes.map((index) => toHex(comparableOptions(index))).toSorted();
  const demands = rules === undefined ? null : encodeDocument(rules as DocumentValue);
  const parts = [demands, comparableOptions(options), sorted];
  if (documentRules !== undefined) parts.push(documentRules.bytes);
  return toHex(digestOf(encodeDocument(parts)));
}

function currentRules({ rules }: CollectionDeclaration): SchemaRules | undefined {
  return rules && decodeRules(rules.bytes);
}

/** What release 4e992dc7 stores for the collection. */
function releasedRules(collection: CollectionDeclaration): SchemaRules | undefined {
  const rules = currentRules(collection);
  if (rules === undefined || !isStandardSchema(collection.schema)) return rules;
  const schema = releasedSchema(collection.schema);
  if (schema === undefined) return rules;
  return decodeRules(encodeDocument({ ...rules, schema } as DocumentValue));
}

/** Returns `undefined` for a schema that release 4e992dc7 cannot convert. */
function releasedSchema(schema: StandardSchema): Keywords | undefined {
  const { vendor } = schema["~standard"];
  const convert = converterOf(schema);
  try {
    if (vendor === "zod") return convertZodWith(convert);
    if (vendor !== "valibot") return convert();
    return convert({ overrideSchema: convertBsonType, overrideAction: convertAction });
  } catch {
    return undefined;
  }
}

/**
 * Removes the keyword `default`. It demands nothing, and libraries put the result of a function
 * there, so `.default(() => new Date())` gives another schema each time.
 */
function withoutDefaults(schema: unknown, hasNames: boolean = false): unknown {
  if (Array.isArray(schema)) return schema.map((each) => withoutDefaults(each));
  if (!isDocument(schema)) return schema;
  const entries = entriesOf(schema).flatMap(([name, member]) => {
    if (hasNames) return [[name, withoutDefaults(member)]];
    if (name === "const" || name === "enum") return [[name, member]];
    return name === "default" ? [] : [[name, withoutDefaults(member, NAMING_KEYWORD.test(name))]];
  });
  return Object.fromEntries(entries);
}
