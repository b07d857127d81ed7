/** What a typed handle ensures before its first write to a collection of its definition. */
import { quote } from "@kvs/env/internal";
import { protocolError } from "../../base/protocol-error.ts";
import { type Executor, PLAIN } from "../../executors/executor.ts";
import {
  type CollectionDescription,
  encodeChanges,
  encodeCreateOptions,
} from "../../requests/catalog-requests.ts";
import { decodeRules } from "../../requests/schema-rules.ts";
import {
  createMissingIndexes,
  indexNameOf,
  indexesIfPermitted,
  indexesOf,
  storeSchema,
} from "../collections/collection-setup.ts";
import { ExecutorCollection } from "../collections/collection.ts";
import {
  type CollectionDeclaration,
  type DatabaseDefinition,
  declarationOf,
} from "./definition.ts";

/**
 * If `migrate` manages the collection, checks that it has come far enough for this definition.
 * Otherwise sets the collection up, as `collection(name, options)` does.
 *
 * @returns Whether the stored schema has changed.
 * @throws {KvsError} `MIGRATION_MISMATCH`, and the errors of a setup.
 */
export async function setUpDefined(
  executor: Executor,
  definition: DatabaseDefinition,
  name: string,
): Promise<boolean> {
  const collection = new ExecutorCollection(executor, name);
  const existing = await indexesIfPermitted(collection);
  if (existing === undefined) return false;
  const [found] = await executor.execute({ type: "collections", name }, PLAIN);
  const wanted = declarationOf(definition, name);
  if (found?.declared !== undefined) {
    const ahead = found.declared.revision - (definition.migrations?.length ?? 0);
    const ready = existing.filter(({ state, unique }) => state === "ready" && unique === true);
    const hasIndexes = wanted.indexes.every(
      (index) => index.unique !== true || ready.some((each) => each.name === indexNameOf(index)),
    );
    // A newer definition may have dropped an index on purpose.
    if (ahead > 0 || (ahead === 0 && hasIndexes)) return false;
    const message =
      `collection ${quote(name)} must be migrated to this definition before it is written, ` +
      "because it lacks its schema or a unique index; await migrate(db, definition) first";
    throw protocolError("MIGRATION_MISMATCH", message);
  }
  await storeOptions(executor, wanted, found);
  const { rules } = wanted;
  const hasSchema = rules !== undefined && Object.keys(decodeRules(rules.bytes).schema).length > 0;
  const isChanged = hasSchema && (await storeSchema(executor, name, rules, true));
  await createMissingIndexes(collection, wanted.indexes);
  return isChanged;
}

/** All that `MIGRATION_MISMATCH` depends on in a definition: its revision and its unique indexes. */
export function demandsOf({ collections, migrations }: DatabaseDefinition, name: string): string {
  const unique = indexesOf(collections[name]!).filter((index) => index.unique === true);
  return JSON.stringify([migrations?.length ?? 0, ...unique.map(indexNameOf)]);
}

/** Creates a missing collection with its options. An existing one gets only a missing validator. */
async function storeOptions(
  executor: Executor,
  { name: collection, options }: CollectionDeclaration,
  found: CollectionDescription | undefined,
): Promise<void> {
  if (found === undefined && Object.keys(options).length > 0) {
    await executor.execute(
      { type: "createCollection", collection, options: encodeCreateOptions(options) },
      PLAIN,
    );
  } else if (options.validator !== undefined && found?.options.validator === undefined) {
    const { validator, validationLevel = "strict", validationAction = "error" } = options;
    const changes = encodeChanges({ validator, validationLevel, validationAction });
    await executor.execute({ type: "changeCollection", collection, changes }, PLAIN);
  }
}
