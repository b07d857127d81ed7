/** The definition of a database: plain data, from which `db.with` takes its types and `migrate` what it stores. */
import { isKvsError, KvsError, quote, withoutCode } from "@kvs/env/internal";
import { badArgument, describeGiven } from "../../base/arguments.ts";
import { KnownOptions } from "../../base/known-options.ts";
import { checkCollectionName } from "../../base/names.ts";
import type { DocumentRules } from "../../data/document-rules.ts";
import type { Encoded } from "../../data/encoded.ts";
import { type StandardSchema, isStandardSchema } from "../../data/standard-schema.ts";
import {
  CREATE_OPTION_NAMES,
  type CreateCollectionOptions,
} from "../../requests/catalog-requests.ts";
import type { IndexDefinition } from "../../requests/index-options.ts";
import { encodeDocumentRules } from "../../requests/rules-requests.ts";
import type { ValidationOptions } from "../../requests/schema-rules.ts";
import { indexesOf, rulesOf } from "../collections/collection-setup.ts";
import type { CollectionOptions } from "../collections/collection.ts";
import type { Migration } from "../migrations/migration.ts";
import type { Found, InferredIndex, Inferring } from "./typed-collection.ts";
import type { CheckedRelations, RelationsOf } from "./typed-relations.ts";

/**
 * Defines an application's collections, queues and migrations. See docs/typescript.md.
 *
 * It returns its argument unchanged, and leaves the checks to `db.with` and `migrate`, so that
 * `kvsdb` can export it without loading the database code.
 */
export function defineDatabase<
  const Collections extends AnyCollections,
  Queues extends AnyQueues = AnyQueues,
>(
  definition: Omit<DatabaseDefinition<AnyCollections, Queues>, "collections"> & {
    readonly collections: Inferring<
      Collections,
      {
        readonly [Name in keyof Collections]: CheckedCollection<
          SchemaOutput<Collections[Name]>,
          KeysOf<Collections[Name]>,
          Collections,
          RelationsOf<Collections[Name]>
        >;
      }
    >;
  },
): NoInfer<DatabaseDefinition<Collections, Queues>> {
  return definition as DatabaseDefinition<Collections, Queues>;
}

type AnyCollections = Readonly<Record<string, CollectionDefinition>>;
type AnyQueues = Readonly<Record<string, QueueDefinition>>;

interface CheckedCollection<T, Key, Collections, Relations> extends Omit<
  CollectionDefinition,
  "indexes" | "relations"
> {
  readonly relations?: CheckedRelations<Collections, Found<T>, Relations>;
  readonly indexes?: readonly InferredIndex<Found<T>, Key>[];
}

type KeysOf<Given> = Given extends { readonly indexes: readonly { readonly key: infer Key }[] }
  ? Key
  : string;

/**
 * The type of the stored documents of a `CollectionDefinition`. Without a Standard Schema, the
 * documents may have any fields.
 */
export type SchemaOutput<Given> = Given extends {
  readonly schema: StandardSchema<infer T extends object>;
}
  ? T
  : Record<string, unknown>;

/** An application's collections, queues and migrations, as `defineDatabase` returns them. */
export interface DatabaseDefinition<Collections = AnyCollections, Queues = AnyQueues> {
  /** The definition of each collection, by name. */
  readonly collections: Collections;
  /** The definition of each queue, by name. Default: a queue may have any name and any data. */
  readonly queues?: Queues;
  /** The migrations, in the order in which they run. */
  readonly migrations?: readonly Migration[];
}

/** The level and the action apply to both the schema and the validator. */
export interface CollectionDefinition
  extends
    Omit<CreateCollectionOptions, keyof ValidationOptions>,
    ValidationOptions,
    Pick<CollectionOptions<object>, "indexes"> {
  /**
   * The documents' schema: a Standard Schema, such as a zod schema. A JSON Schema also works, but
   * provides no types.
   */
  readonly schema?: object;
  /**
   * The access rules, which decide the documents that each user may read and write. If you omit
   * them, the rules of an earlier definition are removed. See docs/rules.md.
   */
  readonly rules?: DocumentRules;
  /**
   * The relations that the option `with` of `find` can read, by name. They are not stored, so a
   * change needs no migration. See docs/relations.md.
   */
  readonly relations?: Readonly<Record<string, RelationDefinition>>;
}

/** Relates a document to those documents of a collection whose `foreignField` equals its `localField`. */
export interface RelationDefinition {
  /** The related collection, if the result is one document or `undefined`. */
  readonly one?: string;
  /** The related collection, if the result is an array. */
  readonly many?: string;
  /** The path of the key in this collection's documents. Default: `_id`. */
  readonly localField?: string;
  /** The path of the key in the related documents. Default: `_id`. */
  readonly foreignField?: string;
}

export interface QueueDefinition {
  /** Parses the data of a job when it is added. */
  readonly schema: StandardSchema;
}

/** What a definition demands of one collection, in the forms that requests take. */
export interface CollectionDeclaration {
  readonly name: string;
  /** The schema as the definition gives it. */
  readonly schema: object | undefined;
  /** The schema with its level and action, as `encodeRules` gives them. */
  readonly rules: Encoded | undefined;
  readonly documentRules: Encoded | undefined;
  readonly indexes: readonly IndexDefinition[];
  /** For `createCollection`. */
  readonly options: CreateCollectionOptions;
}

/** The collections of a definition, sorted by name. @throws {KvsError} `BAD_OPTION`, `QUERY_BAD_NAME`, `CODEC_…`. */
export function declarationsOf(definition: DatabaseDefinition): CollectionDeclaration[] {
  checkDefinition(definition);
  return Object.keys(definition.collections)
    .toSorted()
    .map((name) => declarationOf(definition, name));
}

/** One collection of a definition that `checkDefinition` has accepted. @throws {KvsError} `BAD_OPTION`, `CODEC_…`. */
export function declarationOf(definition: DatabaseDefinition, name: string): CollectionDeclaration {
  return within(`collection ${quote(name)}`, () => {
    const given = definition.collections[name]!;
    const { schema, rules, indexes: _indexes, relations: _relations, ...options } = given;
    const { validationLevel: _level, validationAction: _action, ...layout } = options;
    const hasValidator = options.validator !== undefined;
    // A time series cannot store a schema. Its Standard Schema still types and parses the inserts.
    const isOnlyParsed = options.timeseries !== undefined && isStandardSchema(schema);
    const lacksRules = isOnlyParsed || (schema === undefined && hasValidator);
    return {
      name,
      schema,
      rules: lacksRules ? undefined : rulesOf(given),
      documentRules: rules === undefined ? undefined : encodeDocumentRules(rules),
      indexes: indexesOf(given),
      options: hasValidator ? options : layout,
    };
  });
}

const DEFINITION: KnownOptions<DatabaseDefinition> = new KnownOptions("a definition", {
  collections: true,
  queues: true,
  migrations: true,
});
const COLLECTION: KnownOptions<CollectionDefinition> = new KnownOptions("it", {
  schema: true,
  rules: true,
  indexes: true,
  relations: true,
  ...CREATE_OPTION_NAMES,
});
const RELATION_NAMES = { one: true, many: true, localField: true, foreignField: true } as const;
const QUEUE: KnownOptions<QueueDefinition> = new KnownOptions("it", { schema: true });

/**
 * Checks the shape of the collections and queues. It derives no JSON Schema, which would slow the start of every page, and it
 * leaves the migrations to `migrate`.
 *
 * @throws {KvsError} `BAD_OPTION`, `QUERY_BAD_NAME`.
 */
export function checkDefinition(definition: DatabaseDefinition): void {
  const { collections, queues = {} } = DEFINITION.read(definition);
  checkEach("collection", collections, (given, name) => {
    checkCollectionName(name);
    indexesOf(COLLECTION.read(given));
    checkRelations(collections, given.relations);
    if (!isStandardSchema(given.schema) && Object.values(given.schema ?? {}).some(isStandardSchema))
      throw badArgument(
        "schema",
        "the schema must be a single schema, not a plain object of schemas; wrap it in z.object({ … })",
      );
  });
  checkEach("queue", queues, (given) => {
    if (!isStandardSchema(QUEUE.read(given).schema))
      throw badArgument("schema", "the schema must be a Standard Schema, such as a zod schema");
  });
}

const RELATION_EXAMPLE = '{one: "customers", localField: "customerId"}';

function checkRelations(
  collections: AnyCollections,
  relations: CollectionDefinition["relations"] = {},
): void {
  if (!isRecord(relations) || !Object.values(relations).every(isRecord)) {
    const message = `"relations" must be an object such as {customer: ${RELATION_EXAMPLE}}`;
    throw badArgument("relations", message);
  }
  for (const [name, relation] of Object.entries(relations)) {
    const subject = `the relation ${quote(name)}`;
    new KnownOptions<RelationDefinition>(subject, RELATION_NAMES).read(relation);
    const problem = targetProblem(relation, collections) ?? nameProblem(name, relations);
    if (problem !== undefined) throw badArgument("relations", `${subject} ${problem}`);
  }
}

function targetProblem(
  { one, many, localField, foreignField }: RelationDefinition,
  collections: AnyCollections,
): string | undefined {
  const fields = [localField, foreignField].filter((field) => field !== undefined);
  const hasFields = fields.length > 0 && fields.every((field) => typeof field === "string");
  if ((one === undefined) === (many === undefined) || !hasFields)
    return `must have "one" or "many", and a "localField" or "foreignField", as in ${RELATION_EXAMPLE}`;
  if (Object.hasOwn(collections, (one ?? many)!)) return undefined;
  return `must name a collection of the definition, but got ${describeGiven(one ?? many)}`;
}

function nameProblem(
  name: string,
  relations: Readonly<Record<string, RelationDefinition>>,
): string | undefined {
  if (/^$|^_id$|^__proto__$|^\$|\./u.test(name))
    return "must have the name of a top-level field other than _id";
  // The joins run one after the other, and each replaces the field of its name.
  const [key = ""] = relations[name]!.localField?.split(".") ?? [];
  if (key === name || !Object.hasOwn(relations, key)) return undefined;
  return `reads the field ${quote(key)}, so no other relation may have that name`;
}

function checkEach<T>(
  kind: string,
  byName: Readonly<Record<string, T>>,
  check: (given: T, name: string) => void,
): void {
  if (!isRecord(byName)) {
    const message = `"${kind}s" must be an object such as {orders: {schema: Order}}, but got ${describeGiven(byName)}`;
    throw badArgument(`${kind}s`, message);
  }
  for (const [name, given] of Object.entries(byName)) {
    within(`${kind} ${quote(name)}`, () => {
      if (!isRecord(given) || isStandardSchema(given))
        throw badArgument(`${kind}s`, "the options must be an object such as {schema: …}");
      check(given, name);
    });
  }
}

function isRecord(value: unknown): boolean {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Adds to an error which part of the definition it is about. */
function within<R>(part: string, work: () => R): R {
  try {
    return work();
  } catch (error) {
    if (!isKvsError(error)) throw error;
    const message = `${part} of the definition: ${withoutCode(error)}`;
    throw new KvsError(error.code, message, { outcome: "none", details: error.details });
  }
}
