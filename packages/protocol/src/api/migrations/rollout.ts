/**
 * Brings the collections of a definition to their new schemas, while an older program writes them.
 *
 *   stage       the database accepts a document that matches
 *   prepare     the previous schema, or the new one
 *   verify      the same; the documents are checked, and the indexes are built
 *   enforce     the new schema, whose defaults it fills in; the documents are checked again
 *   finish      the same, and the new rules hold
 *
 * 1. Until `enforce`, the older program's writes succeed, whether `migrate` fails or its process dies.
 *    Only a breaking migration enforces the new schema from the start.
 * 2. No default is written before all collections have passed `verify`.
 * 3. The second check finds what was written after the first. After any failure, `revert` returns to `prepare`.
 */
import {
  type DocumentValue,
  compareBytes,
  decodeExact,
  encodeDocument,
  toJson,
} from "@kvs/codec/internal";
import { KvsError, isKvsError, quote } from "@kvs/env/internal";
import { protocolError } from "../../base/protocol-error.ts";
import { Encoded } from "../../data/encoded.ts";
import { type CallerContext, PLAIN } from "../../executors/executor.ts";
import {
  type CollectionChanges,
  type CollectionDescription,
  type ValidatorOptions,
  encodeCatalogOptions,
} from "../../requests/catalog-requests.ts";
import {
  type Declaration,
  type NextSchema,
  checkAgainst,
  decodeRules,
} from "../../requests/schema-rules.ts";
import { createMissingIndexes, indexNameOf } from "../collections/collection-setup.ts";
import type { ExecutorDatabase } from "../database.ts";
import type { CollectionDeclaration } from "../typed/definition.ts";
import { constantDefaultsOf } from "./constant-defaults.ts";
import { digestsOf, matchesDigests } from "./declaration-digests.ts";
import type { CheckedCollection, MigrationRecord } from "./migration-record.ts";

/** A stored `max` cannot be removed. As in MongoDB, the highest one stands for none. */
const CAPPED_COUNT_MAX = 2 ** 31 - 1;
/** Rewrites a document as it is, which makes the database fill in its defaults. An update keeps the `_id`. */
const REWRITE = [{ $unset: "_id" }];
const LATEST: CallerContext = { consistency: { consistency: "linearizable" } };

/** What a collection demands of its documents. */
interface Demands extends NextSchema {
  readonly validator: Uint8Array;
}

export interface RolloutOptions {
  readonly revision: number;
  readonly isBreaking: boolean;
  readonly isDevelopment: boolean;
  /** By collection id, what was in force before. It outlives an attempt that an outage has ended. */
  readonly previous: Map<number, Demands>;
}

/** One attempt of `migrate`. */
export class Rollout {
  readonly #database: ExecutorDatabase;
  readonly #options: RolloutOptions;
  readonly #writer: { readonly record: MigrationRecord };
  /** The collections whose new schema this attempt has enforced in place of another. */
  readonly #enforced = new Set<CollectionDeclaration>();
  readonly #uniqueIndexes: (readonly [collection: string, index: string])[] = [];

  /** @param database A handle that the lease of `writer` fences. */
  constructor(
    database: ExecutorDatabase,
    writer: { readonly record: MigrationRecord },
    options: RolloutOptions,
  ) {
    this.#database = database;
    this.#writer = writer;
    this.#options = options;
  }

  /** Declares a collection as migrating, and creates it if it is missing. */
  async prepare(collection: CollectionDeclaration, found?: CollectionDescription): Promise<void> {
    const wanted = demandsOf(collection);
    if (found === undefined && hasLayout(collection))
      await this.#database.createCollection(collection.name, collection.options);
    if (found === undefined || !this.#needsCheck(collection, found))
      return this.#declare(collection, found, wanted);
    const { isBreaking, isDevelopment, previous } = this.#options;
    const stored = await storedDemands(this.#database, found);
    if (!previous.has(found.id) && !haveSameRules(stored, wanted)) previous.set(found.id, stored);
    if (isDevelopment) await this.#reopen(found);
    const before = previous.get(found.id);
    if (before === undefined) return this.#declare(collection, found, wanted);
    if (!isBreaking) return this.#declare(collection, found, before, wanted);
    this.#enforced.add(collection);
    // A walk must see that a field is missing, since it may compute a better value than the default.
    await this.#declare(collection, found, { ...wanted, defaults: undefined });
  }

  /** The database ignores a request that begins a complete revision again. */
  async #reopen({ name, declared }: CollectionDescription): Promise<void> {
    if (declared?.revision === this.#options.revision && !declared.isMigrating)
      await liftDeclaration(this.#database, name);
  }

  /** Checks the documents as they will be with their defaults, unless they are known to fit. */
  async verify(collection: CollectionDeclaration): Promise<void> {
    if (this.#needsCheck(collection, await this.#find(collection)))
      await requireValid(this.#database, collection, demandsOf(collection).defaults);
  }

  /** Gives a collection its indexes and limits. */
  async build(collection: CollectionDeclaration): Promise<void> {
    const { name, indexes } = collection;
    const found = await this.#find(collection);
    const { capped, collation, timeseries } = found.options;
    if (hasLayout(collection) || (capped ?? collation ?? timeseries) !== undefined)
      await applyLayout(this.#database, collection, found);
    const handle = this.#database.collection(name);
    const existing = indexes.length === 0 ? [] : await handle.indexes();
    for (const index of indexes) {
      const indexName = indexNameOf(index);
      await createMissingIndexes(handle, [index]).catch(async (error: unknown) => {
        const isEdited = this.#options.isDevelopment && isKvsError(error, "INDEX_CONFLICT");
        if (!isEdited || !(await handle.dropIndex(indexName))) throw error;
        await createMissingIndexes(handle, [index]);
      });
      if (index.unique === true && !existing.some((each) => each.name === indexName))
        this.#uniqueIndexes.push([name, indexName]);
    }
  }

  async enforce(collection: CollectionDeclaration): Promise<CheckedCollection> {
    const { name } = collection;
    const found = await this.#find(collection);
    const wanted = demandsOf(collection);
    const isReplaced = this.#options.previous.has(found.id);
    if (isReplaced) {
      this.#enforced.add(collection);
      await this.#declare(collection, found, wanted);
    }
    if (wanted.defaults !== undefined && this.#needsCheck(collection, found)) {
      const lacking = { $nor: [{ $jsonSchema: decodeExact(wanted.defaults) }] };
      await this.#database.collection(name).updateMany(lacking, REWRITE, { atomic: false });
    }
    if (isReplaced) await requireValid(this.#database, collection, undefined);
    return { name, id: found.id, ...digestsOf(collection) };
  }

  finish(collection: CollectionDeclaration): Promise<void> {
    const hasRules = collection.documentRules && ({ hasRules: true } as const);
    const declared = { revision: this.#options.revision, ...hasRules };
    return declare(this.#database, collection, declared, demandsOf(collection));
  }

  /** Lets the older program write again after a failure. @param database A handle that no signal stops. */
  async revert(database: ExecutorDatabase): Promise<void> {
    const reverting = new Rollout(database, this.#writer, this.#options);
    const all = await listCollections(database);
    for (const collection of this.#enforced) {
      const found = all.get(collection.name);
      const before = found && this.#options.previous.get(found.id);
      if (before) await reverting.#declare(collection, found, before, demandsOf(collection));
    }
    for (const [name, index] of this.#uniqueIndexes)
      await database.collection(name).dropIndex(index);
  }

  /** Declares a collection as migrating. Its rules stay, even if the definition has none. */
  #declare(
    collection: CollectionDeclaration,
    found: CollectionDescription | undefined,
    demands: Demands,
    next?: Demands,
  ): Promise<void> {
    const declared: Declaration = {
      revision: this.#options.revision,
      isMigrating: true,
      ...((collection.documentRules ?? found?.declared?.hasRules) && { hasRules: true }),
      ...(next && { next: encodeDocument({ ...next }) }),
    };
    return declare(this.#database, collection, declared, demands);
  }

  #needsCheck(collection: CollectionDeclaration, { id }: CollectionDescription): boolean {
    const { collections = [], written } = this.#writer.record;
    const isSame = collections.some((each) => each.id === id && matchesDigests(collection, each));
    return !isSame || written.includes(collection.name);
  }

  async #find({ name }: CollectionDeclaration): Promise<CollectionDescription> {
    const found = (await listCollections(this.#database, name)).get(name);
    if (found !== undefined) return found;
    throw protocolError(
      "COLLECTION_MOVED",
      `${quote(name)} was dropped or renamed during the migration; try again`,
    );
  }
}

export function demandsOf({ schema, rules, options }: CollectionDeclaration): Demands {
  const defaults = schema && rules && constantDefaultsOf(schema);
  return {
    rules: rules?.bytes,
    validator: encodeCatalogOptions(validatorOf(options)).bytes,
    defaults: defaults && encodeDocument(defaults as DocumentValue),
  };
}

export async function storedDemands(
  { executor }: ExecutorDatabase,
  { name, options, declared }: CollectionDescription,
): Promise<Demands> {
  const rules = await executor.execute({ type: "schema", collection: name }, LATEST);
  return {
    rules: rules?.data.slice(),
    validator: encodeCatalogOptions(validatorOf(options)).bytes,
    defaults: declared?.defaults,
  };
}

function validatorOf(options: ValidatorOptions): ValidatorOptions {
  const { validator, validationLevel, validationAction } = options;
  return { validator, validationLevel, validationAction } as ValidatorOptions;
}

function haveSameRules(a: Demands, b: Demands): boolean {
  const none = new Uint8Array(0);
  return (
    compareBytes(a.rules ?? none, b.rules ?? none) === 0 &&
    compareBytes(a.validator, b.validator) === 0
  );
}

async function declare(
  { executor }: ExecutorDatabase,
  { name, documentRules }: CollectionDeclaration,
  stage: Declaration,
  { rules, validator, defaults }: Demands,
): Promise<void> {
  const declared = { ...stage, ...(defaults && { defaults }) };
  const demands = { rules: rules && new Encoded(rules), validator: new Encoded(validator) };
  await executor.execute(
    { type: "declare", collection: name, declared, ...demands, documentRules },
    PLAIN,
  );
}

/** Removes a collection's declaration. Its schema, validator and rules stay. */
export async function liftDeclaration(
  { executor }: ExecutorDatabase,
  collection: string,
): Promise<void> {
  const nothing = { declared: undefined, rules: undefined, validator: undefined };
  await executor.execute({ type: "declare", collection, ...nothing }, PLAIN);
}

/** @throws {KvsError} `COLLECTION_EXISTS` if an option differs that never changes, such as the collation. */
async function applyLayout(
  database: ExecutorDatabase,
  { name, options: given }: CollectionDeclaration,
  found: CollectionDescription,
): Promise<void> {
  const options = {
    ...(given.capped === true && found.options.max !== undefined && { max: CAPPED_COUNT_MAX }),
    ...given,
    ...validatorOf(found.options),
  };
  const { capped, size, max, timeseries, expireAfterSeconds = "off" } = options;
  if (capped === true) await database.changeCollection(name, { size, max } as CollectionChanges);
  if (timeseries !== undefined) await database.changeCollection(name, { expireAfterSeconds });
  await database.createCollection(name, options);
}

/** Whether `migrate` fails if a stored document violates the collection's schema. */
export function isChecked({ rules }: CollectionDeclaration): boolean {
  if (rules === undefined) return false;
  const { validationLevel, validationAction } = decodeRules(rules.bytes);
  return validationLevel === "strict" && validationAction === "error";
}

async function requireValid(
  { executor }: ExecutorDatabase,
  collection: CollectionDeclaration,
  defaults: Uint8Array | undefined,
): Promise<void> {
  if (!isChecked(collection)) return;
  const {
    invalidCount,
    checkedCount,
    violations: [first],
  } = await checkAgainst<DocumentValue>(executor, collection.name, collection.rules!, defaults);
  if (first === undefined) return;
  const message =
    `${invalidCount} of ${checkedCount} documents violate the ` +
    `schema, for example ${toJson(first.id)}: ${first.message}; ` +
    "give a new field a constant default, relax the schema, or add a migration that fixes them. " +
    "If an older program still writes such documents, stop it first, or mark that migration as breaking";
  throw new KvsError("SCHEMA_VIOLATION", message, { outcome: "none" });
}

/** Whether it has options that must be there from its creation on. */
export function hasLayout({ options }: CollectionDeclaration): boolean {
  return Object.entries(options).some(
    ([name, value]) => value !== undefined && !name.startsWith("validat"),
  );
}

export async function listCollections(
  { executor }: ExecutorDatabase,
  name?: string,
): Promise<Map<string, CollectionDescription>> {
  const all = await executor.execute({ type: "collections", name }, LATEST);
  return new Map(all.map((each) => [each.name, each]));
}
