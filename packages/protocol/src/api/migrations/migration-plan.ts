/** The dry run of `migrate`, which compares a definition with what the database enforces now. */
import {
  type AnyDocument,
  type DocumentValue,
  compareBytes,
  compareValues,
  decodeExact,
  encodeDocument,
  entriesIn,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { quote } from "@kvs/env/internal";
import type { CollectionDescription } from "../../requests/catalog-requests.ts";
import {
  type NextSchema,
  type SchemaReport,
  checkAgainst,
  decodeRules,
} from "../../requests/schema-rules.ts";
import { indexNameOf, isSameIndex } from "../collections/collection-setup.ts";
import type { ExecutorDatabase } from "../database.ts";
import type { CollectionDeclaration } from "../typed/definition.ts";
import { canonicalSchema, describeDifference, fieldAt } from "./canonical-schema.ts";
import { hasSameRules } from "./declaration-digests.ts";
import type { MigrateResult } from "./migrate.ts";
import { demandsOf, isChecked, listCollections, storedDemands } from "./rollout.ts";

/** What `migrate` would do. */
export interface MigrationPlan extends MigrateResult {
  /** The names of the migrations that would run. */
  readonly pending: readonly string[];
  /** The collections that would change. */
  readonly collections: readonly CollectionPlan[];
}

/**
 * The changes of one collection, and its documents that violate the new schema even with their
 * defaults. The pending migrations have to fix those.
 */
export interface CollectionPlan extends SchemaReport<DocumentValue> {
  readonly name: string;
  /** Describes each change. */
  readonly changes: readonly string[];
  /** The changes that can reject a write which the database accepts now. */
  readonly breaking: readonly string[];
}

type Change = readonly [description: string, isBreaking: boolean];

export async function planCollections(
  database: ExecutorDatabase,
  collections: readonly CollectionDeclaration[],
): Promise<CollectionPlan[]> {
  const all = await listCollections(database);
  const plans: CollectionPlan[] = [];
  for (const collection of collections) {
    const { name, rules } = collection;
    const found = all.get(name);
    const changes: Change[] = found
      ? await collectionChanges(database, collection, found)
      : [["the collection is new", false]];
    if (changes.length === 0) continue;
    const { defaults } = demandsOf(collection);
    const report =
      found && isChecked(collection)
        ? await checkAgainst<DocumentValue>(database.executor, name, rules!, defaults)
        : { checkedCount: 0, invalidCount: 0, violations: [] };
    plans.push({
      name,
      changes: changes.map(([description]) => description),
      breaking: changes.flatMap(([description, isBreaking]) => (isBreaking ? description : [])),
      ...report,
    });
  }
  return plans;
}

async function collectionChanges(
  database: ExecutorDatabase,
  collection: CollectionDeclaration,
  found: CollectionDescription,
): Promise<Change[]> {
  const stored = await storedDemands(database, found);
  const wanted = demandsOf(collection);
  const changes = storedSchemaChanges(stored, wanted, isChecked(collection));
  if (compareBytes(stored.validator, wanted.validator) !== 0)
    changes.push(["the validator differs", collection.options.validator !== undefined]);
  if (!hasSameRules(found, collection)) changes.push(["the rules differ", true]);
  for (const name of ["capped", "size", "max", "expireAfterSeconds"] as const) {
    const [was, is] = [found.options[name], collection.options[name]];
    if (is !== undefined && Number(was) !== Number(is))
      changes.push([`${quote(name)} was ${was ?? "absent"}, and is now ${is}`, false]);
  }
  const existing = await database.collection(found.name).indexes();
  for (const index of collection.indexes) {
    if (existing.some((each) => isSameIndex(each, index))) continue;
    const name = indexNameOf(index);
    const state = existing.some((each) => each.name === name) ? "differs" : "is new";
    const isUnique = index.unique === true;
    changes.push([`the ${isUnique ? "unique " : ""}index ${quote(name)} ${state}`, isUnique]);
  }
  return changes;
}

function storedSchemaChanges(stored: NextSchema, wanted: NextSchema, isStrict: boolean): Change[] {
  if (wanted.rules === undefined) return stored.rules ? [["the schema was removed", false]] : [];
  if (stored.rules === undefined) return [["the schema is new", true]];
  const { schema: before, ...levelsBefore } = decodeRules(stored.rules);
  const { schema: after, ...levels } = decodeRules(wanted.rules);
  const defaults = wanted.defaults && decodeExact(wanted.defaults);
  const changes = schemaChanges(canonicalSchema(before), canonicalSchema(after), defaults, []);
  const level = describeDifference(levelsBefore, levels);
  return level === undefined ? changes : [...changes, [level, isStrict]];
}

/**
 * Lists the differences of two canonical schemas. A difference counts as breaking unless it is known
 * to accept more.
 *
 * @param defaults The `FieldDefaults` for the value at `path`.
 */
function schemaChanges(
  before: AnyDocument,
  after: AnyDocument,
  defaults: DocumentValue | undefined,
  path: readonly string[],
): Change[] {
  if (isSame(before, after)) return [];
  const alternatives = listIn(after, "anyOf");
  if (alternatives.some((each) => isSame(each, before)))
    return [[`${fieldAt(path)} accepts further types`, false]];
  const [was, is] = [before, after].map(withoutNull) as [AnyDocument, AnyDocument];
  if (was !== before && is !== after) return schemaChanges(was, is, defaults, path);
  return namesIn(before, after)
    .flatMap((keyword): Change[] => {
      const [old, wanted] = [memberOf(before, keyword), memberOf(after, keyword)];
      if (keyword === "properties" || keyword === "required" || isSame(old, wanted)) return [];
      if (
        /^(?:items|additionalProperties)$/u.test(keyword) &&
        isDocument(old) &&
        isDocument(wanted)
      )
        return schemaChanges(old, wanted, memberIn(defaults, keyword), path);
      const description = describeDifference({ [keyword]: old! }, { [keyword]: wanted! }, path)!;
      return [[description, !acceptsMore(keyword, old, wanted)]];
    })
    .concat(fieldChanges(before, after, defaults, path));
}

function fieldChanges(
  before: AnyDocument,
  after: AnyDocument,
  defaults: DocumentValue | undefined,
  path: readonly string[],
): Change[] {
  const [old, wanted] = [before, after].map((schema) => memberOf(schema, "properties"));
  const [wasRequired, required] = [listIn(before, "required"), listIn(after, "required")];
  const names = new Set([...namesIn(old, wanted), ...(required as string[])]);
  const demandOf = (name: string): Change | undefined => {
    if (required.includes(name) === wasRequired.includes(name)) return undefined;
    if (!required.includes(name)) return ["optional", false];
    const isFilled = listIn(defaults, "required").includes(name);
    return isFilled ? ["filled in with its default", false] : ["required", true];
  };
  return [...names].flatMap((name): Change[] => {
    const [was, is] = [memberIn(old, name), memberIn(wanted, name)];
    const field = fieldAt([...path, name]);
    const isClosed = (memberOf(after, "additionalProperties") ?? true) !== true;
    if (is === undefined && was !== undefined) return [[`${field} was removed`, isClosed]];
    const demand = demandOf(name);
    if (was === undefined && is !== undefined)
      return [
        demand ? [`${field} is new and ${demand[0]}`, demand[1]] : [`${field} is new`, false],
      ];
    const inner = memberIn(memberIn(defaults, "properties"), name);
    const changes: Change[] =
      isDocument(was) && isDocument(is) ? schemaChanges(was, is, inner, [...path, name]) : [];
    return demand ? [...changes, [`${field} is now ${demand[0]}`, demand[1]]] : changes;
  });
}

function acceptsMore(
  keyword: string,
  was: DocumentValue | undefined,
  is: DocumentValue | undefined,
): boolean {
  if (is === undefined || /^(?:title|description|examples|\$comment)$/u.test(keyword)) return true;
  if (was === undefined) return false;
  if (keyword === "additionalProperties") return was === false;
  if (/^(?:min|exclusiveMin)/u.test(keyword)) return compareValues(is, was) <= 0;
  if (/^(?:max|exclusiveMax)/u.test(keyword)) return compareValues(is, was) >= 0;
  const isChoice = /^(?:enum|type|bsonType|anyOf)$/u.test(keyword);
  const [old, wanted] = [was, is].map((list) => (Array.isArray(list) ? list : [list]));
  return isChoice && old!.every((one) => wanted!.some((other) => isSame(one, other)));
}

/** The schema within `nullable`, or else the schema itself. */
function withoutNull(schema: AnyDocument): DocumentValue {
  const alternatives = listIn(schema, "anyOf");
  const others = alternatives.filter((each) => !isSame(each, { type: "null" }));
  return alternatives.length === 2 && others.length === 1 ? others[0]! : schema;
}

function namesIn(...documents: (DocumentValue | undefined)[]): string[] {
  return [...new Set(documents.flatMap((each) => entriesIn(each).map(([name]) => name)))];
}

function memberIn(value: DocumentValue | undefined, name: string): DocumentValue | undefined {
  return isDocument(value) ? memberOf(value, name) : undefined;
}

function listIn(value: DocumentValue | undefined, name: string): readonly DocumentValue[] {
  const list = memberIn(value, name);
  return Array.isArray(list) ? list : [];
}

function isSame(a: DocumentValue | undefined, b: DocumentValue | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return compareBytes(encodeDocument([a]), encodeDocument([b])) === 0;
}
