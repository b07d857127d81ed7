/**
 * The steps by which restores and moves copy a collection. The copy is made without its rules, filled, and then given its
 * indexes and rules, since stored documents may break rules that were set later.
 */
import { decodeExact } from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import {
  CURSOR_BATCH_BYTES,
  type CollectionChanges,
  type CreateCollectionOptions,
  type Database,
  type DumpItem,
  type DumpRequest,
  type DumpedCollection,
  Encoded,
  type Executor,
  type HostedDatabase,
  type IndexDefinition,
  encodeCatalogOptions,
  hostedExecutor,
} from "@kvs/protocol/internal";

/** A request ends at either limit. Small commits leave both servers free for their programs. */
export const STEP_ITEMS = 1000;
const STEP_BYTES: number = 1 << 20;
export const CATALOG_LIMITS = { depthMax: 400 } as const;
/** The highest `size` of a capped collection. */
const CAPPED_BYTES_MAX: number = 2 ** 50;
/** How often a dump begins again after its cursor has failed. */
const RESTARTS_MAX = 3;

export type NamedIndex = IndexDefinition & { readonly name: string };

/** A collection or a view. An index whose build has not ended is left out: nobody was told that it exists, and a unique one may fail. */
export interface Described extends DumpedCollection {
  readonly options: CreateCollectionOptions & { readonly viewOn?: string };
  readonly indexes: readonly NamedIndex[];
}

export function executorOf(database: Database): Executor {
  return hostedExecutor(database as HostedDatabase);
}

export async function readCatalog(source: Database): Promise<Described[]> {
  const catalog: Described[] = [];
  const take = async (items: readonly DumpItem[]): Promise<void> => {
    for (const { value } of items)
      catalog.push(decodeExact(value!.slice(), CATALOG_LIMITS) as unknown as Described);
  };
  await dump(source, { part: "catalog" }, take, async () => catalog.splice(0));
  return catalog;
}

/**
 * Reads a part of a database at one snapshot, and reads the next step while `take` works on the last one.
 *
 * @param undo Removes what `take` has got. With it, the dump begins again if its cursor fails, as it does with its node.
 * @returns The version of the snapshot.
 */
export async function dump(
  source: Database,
  request: Omit<DumpRequest, "type">,
  take: (items: readonly DumpItem[]) => Promise<void>,
  undo?: () => Promise<unknown>,
): Promise<number> {
  const context = { consistency: { consistency: "linearizable" } } as const;
  for (let restarts = 0; ; restarts++) {
    const steps = await executorOf(source).execute({ type: "dump", ...request }, context);
    try {
      const first = await steps.next(1 + STEP_ITEMS, CURSOR_BATCH_BYTES); // the version comes first
      for (let step = { ...first, items: first.items.slice(1) } as typeof first; ;) {
        const [next, taken] = await Promise.allSettled([
          step.isEnd ? undefined : steps.next(STEP_ITEMS, CURSOR_BATCH_BYTES),
          step.items.length > 0 ? take(step.items) : undefined,
        ]);
        if (taken.status === "rejected") throw taken.reason;
        if (next.status === "rejected") {
          if (!undo || restarts === RESTARTS_MAX || !isKvsError(next.reason)) throw next.reason;
          break;
        }
        if (next.value === undefined) return first.items[0]!.number!;
        step = next.value;
      }
    } finally {
      await steps.close();
    }
    await undo();
  }
}

/** The options with which a copy is made. A capped collection may be above its limits until its next insert. */
export function fixedOptionsOf({ options }: Described): object {
  const later = /^(?:validat|size$|max$|expireAfterSeconds$)/;
  const fixed = Object.fromEntries(Object.entries(options).filter(([name]) => !later.test(name)));
  return options.capped === true ? { ...fixed, size: CAPPED_BYTES_MAX } : fixed;
}

/** Makes an empty collection without rules, or a view. @returns False if the name has one with other options. */
export async function createEmpty(
  target: Database,
  collection: string,
  described: Described,
): Promise<boolean> {
  const fixed = fixedOptionsOf(described);
  const options = Object.keys(fixed).length > 0 ? encodeCatalogOptions(fixed) : undefined;
  const request = { type: "createCollection", collection, options } as const;
  return (await executorOf(target).execute(request, {})) !== "different";
}

/** Inserts documents in their order, as they are encoded. Those with a number take that place in the insertion order. */
export async function insertEncoded(
  target: Database,
  collection: string,
  all: readonly DumpItem[],
): Promise<void> {
  for (let at = 0; at < all.length;) {
    const [documents, from]: [Encoded[], number] = [[], at];
    for (let bytes = 0; at < all.length && documents.length < STEP_ITEMS && bytes < STEP_BYTES;) {
      bytes += all[at]!.value!.length;
      documents.push(new Encoded(all[at++]!.value!));
    }
    const numbers = all.slice(from, at).flatMap(({ number }) => number ?? []);
    const sequences = numbers.length === documents.length ? numbers : undefined;
    await executorOf(target).execute({ type: "insert", collection, documents, sequences }, {});
  }
}

export async function copyIndex(
  target: Database,
  collection: string,
  { options }: Described,
  { key, ...own }: NamedIndex,
): Promise<void> {
  // Without a collation of its own, a new index would take that of the collection.
  const simple = options.collation !== undefined && { collation: { locale: "simple" } };
  await target.collection(collection).createIndex(key, { ...simple, ...own });
}

/**
 * Gives a full copy its validator, schema, rules, declaration, cap and retention. The rules open it to ruled callers, so its
 * indexes and the documents of its lookups must be there.
 */
export async function copyRules(
  target: Database,
  collection: string,
  { options, schema, rules, declared }: Described,
): Promise<void> {
  const { validator, validationLevel, validationAction, size, max, expireAfterSeconds } = options;
  const changes = { validator, validationLevel, validationAction, size, max, expireAfterSeconds };
  if (Object.values(changes).some((each) => each !== undefined))
    await target.changeCollection(collection, changes as CollectionChanges);
  const fields = { collection, rules: schema && new Encoded(schema) };
  const executor = executorOf(target);
  const documentRules = rules && new Encoded(rules);
  // A declaration stores the schema too. Rules that are set before it must not open a collection that lacks its schema.
  const setsRules = rules !== undefined && !storesRules(declared);
  if (schema !== undefined && (declared === undefined || setsRules))
    await executor.execute({ type: "setSchema", ...fields }, {});
  if (setsRules) await executor.execute({ type: "setRules", collection, rules: documentRules }, {});
  if (declared === undefined) return;
  const encoded = encodeCatalogOptions({ validator, validationLevel, validationAction });
  const request = { type: "declare", ...fields, declared, validator: encoded } as const;
  await executor.execute(setsRules ? request : { ...request, documentRules }, {});
}

function storesRules(declared: Described["declared"]): boolean {
  return declared?.hasRules === true && declared.isMigrating !== true;
}
