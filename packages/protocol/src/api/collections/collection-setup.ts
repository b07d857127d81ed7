/** The options of `collection()`: what they ask for, and how a collection gets it. declarations.ts decides when. */
import {
  type DocumentValue,
  compareBytes,
  decodeDocument,
  encodeDocument,
  toExact,
} from "@kvs/codec/internal";
import { ManyFields, ignoreFailure, isKvsError } from "@kvs/env/internal";
import { badArgument, describeGiven } from "../../base/arguments.ts";
import { type Collection, type CollectionOptions, ExecutorCollection } from "./collection.ts";
import { Encoded, keyBytes } from "../../data/encoded.ts";
import { withEncodedQuery } from "./collection-writes.ts";
import { type RestoreLongs, longsOf } from "./declared-longs.ts";
import { type Executor, PLAIN } from "../../executors/executor.ts";
import {
  type IndexDefinition,
  type IndexDescription,
  indexDefinition,
} from "../../requests/index-options.ts";
import type { ConditionalOperation } from "../../requests/key-requests.ts";
import type { DataRequest, RequestOf } from "../../requests/requests.ts";
import { checkAgainst, encodeRules, withOutcome } from "../../requests/schema-rules.ts";

/** How much of a setup a request needs. Each level includes the lower ones. */
export const Need = {
  /** The indexes. */
  READ: 1,
  /** Also the schema, if the collection has none. For a transaction that may write later. */
  PREPARE: 2,
  /** Everything. */
  WRITE: 3,
} as const;
export type Need = (typeof Need)[keyof typeof Need];

interface DeclaredSchema {
  readonly rules: Encoded;
  readonly onChange?: CollectionOptions<object>["onSchemaChange"];
  /** Whether it replaces a stored schema. */
  readonly replaces: boolean;
}

/** What a typed handle declares. */
export interface DefinedCollection {
  /** The definition that it belongs to. */
  readonly source: object;
  readonly schema: object | undefined;
  /** Equal for definitions that need the same of `migrate`. */
  readonly demands: () => string;
  /** Returns whether it has changed the stored schema. */
  readonly setUp: (executor: Executor) => Promise<boolean>;
}

/**
 * All that one database handle has declared about one collection. The latest schema counts, and
 * indexes add up. If a setup fails, the requests that waited for it fail without an effect, and the
 * next request tries again.
 */
export class CollectionSetup extends ManyFields {
  readonly #executor: Executor;
  readonly #name: string;
  #schema: DeclaredSchema | undefined;
  readonly #indexes = new Map<string, IndexDefinition>();
  /** By their `source`. */
  readonly #defined = new WeakMap<object, DefinedCollection>();
  /** The last definition with each of the `demands`, so that equal ones do not add up. */
  readonly #choices = new Map<string, DefinedCollection>();
  #latest: DefinedCollection | undefined;
  /** The sources of the definitions whose writes need no more setup. */
  #writable = new WeakSet<object>();
  /** False while only transactions have declared something. */
  #isRequired = false;
  #reached = 0;
  /** Tells a setup whether it has been outdated while it ran. */
  #round = 0;
  #isPrepared = true;
  #isReportDue = false;
  /** The latest setup, while it is under way. */
  #running:
    | { readonly need: Need; readonly own: object | undefined; readonly done: Promise<void> }
    | undefined;
  /** Settles when the earlier setups, drops and renames are over. */
  #earlier: Promise<unknown> | undefined;
  /** The schema that reads follow, and its conversion, which the first read derives. */
  #reads: { readonly schema?: object | undefined; longs?: RestoreLongs | undefined } = {};

  constructor(executor: Executor, name: string) {
    super();
    this.#executor = executor;
    this.#name = name;
  }

  get longs(): RestoreLongs | undefined {
    const { schema } = this.#reads;
    if (schema !== undefined) this.#reads = { longs: longsOf(schema) };
    return this.#reads.longs;
  }

  /** Takes the options of `Database.collection`. Even unchanged ones are compared with the database again. */
  declare(options: CollectionOptions<object>): void {
    const rules = rulesOf(options);
    const indexes = indexesOf(options);
    const before = this.#schema;
    this.#isRequired = true;
    this.#forgetSetups();
    this.#addIndexes(indexes);
    if (rules === undefined) return;
    this.#schema = { rules, onChange: options.onSchemaChange, replaces: true };
    if (before?.replaces !== true || compareBytes(before.rules.bytes, rules.bytes) !== 0)
      this.#noteSchema(rules);
  }

  /** Takes the options of `Transaction.collection`. They add what is missing, and replace nothing. */
  supplement(options: CollectionOptions<object>): void {
    if (this.#latest !== undefined) return;
    this.#addIndexes(indexesOf(options).filter((index) => !this.#indexes.has(indexNameOf(index))));
    const rules = this.#schema === undefined ? rulesOf(options) : undefined;
    if (rules === undefined) return;
    this.#schema = { rules, replaces: false };
    this.#noteSchema(rules);
  }

  define(defined: DefinedCollection): void {
    if (this.#latest?.source === defined.source) return;
    const demands = defined.demands();
    this.#latest = defined;
    this.#defined.set(defined.source, defined);
    this.#choices.delete(demands);
    this.#choices.set(demands, defined);
    if (defined.schema !== undefined) this.#reads = { schema: defined.schema };
    this.#reached = Math.min(this.#reached, Need.PREPARE);
    this.#running = undefined;
  }

  /** Has the next request set the collection up again, after `change` has settled. */
  repeat(change?: unknown): void {
    this.#forgetSetups();
    this.#isPrepared = this.#schema === undefined && this.#indexes.size === 0;
    this.#running = undefined;
    if (change !== undefined)
      this.#earlier = Promise.allSettled([this.#earlier, Promise.resolve(change)]);
  }

  /** Forgets the schema or the index that a request changes explicitly, once that has succeeded. */
  withdraw(request: RequestOf<"setSchema" | "dropIndex">, answer: unknown): void {
    const schema = this.#schema;
    const forget = (): void => {
      if (request.type === "dropIndex") this.#indexes.delete(request.name);
      else if (this.#schema === schema) {
        this.#schema = undefined;
        this.#reads = request.rules === undefined ? {} : readsOf(request.rules);
      }
    };
    this.#earlier = Promise.allSettled([this.#earlier, Promise.resolve(answer).then(forget)]);
  }

  /**
   * Sets the collection up for a request. Returns `undefined` if there is nothing to wait for.
   *
   * @param source The definition of the typed handle that writes. Without one, any definition will do.
   */
  until(need: Need, source?: object): Promise<void> | undefined {
    if (source !== undefined && this.#writable.has(source)) return undefined;
    const own = source && this.#defined.get(source);
    if (own === undefined && this.#reached >= need) return undefined;
    const before = this.#running;
    if (before !== undefined && before.need >= need && before.own === own) return before.done;
    const round = this.#round;
    const end = (reached: number): void => {
      if (this.#running !== running) return;
      this.#running = undefined;
      this.#reached = reached;
      this.#isPrepared ||= need > Need.READ;
    };
    const done = Promise.resolve(this.#earlier)
      .then(() => this.#setUp(need, own))
      .then(
        () => {
          if (own !== undefined && this.#round === round) this.#writable.add(own.source);
          end(need);
        },
        (error: unknown) => {
          end(this.#reached);
          throw withOutcome(error, "none", "could not set up the collection");
        },
      );
    const running = (this.#running = { need, own, done });
    this.#earlier = done.catch(ignoreFailure);
    return done;
  }

  /** Tries once to reach `Need.PREPARE`. A failure is left for the first write to report. */
  prepare(): Promise<void> | undefined {
    return this.#isPrepared ? undefined : this.until(Need.PREPARE)?.catch(ignoreFailure);
  }

  #forgetSetups(): void {
    this.#reached = 0;
    this.#writable = new WeakSet();
    this.#round++;
  }

  #addIndexes(indexes: readonly IndexDefinition[]): void {
    for (const index of indexes) {
      const before = this.#indexes.get(indexNameOf(index));
      this.#indexes.set(indexNameOf(index), index);
      if (!before || compareBytes(comparableOptions(before), comparableOptions(index)) !== 0)
        this.repeat();
    }
  }

  #noteSchema(rules: Encoded): void {
    this.#reads = readsOf(rules);
    this.repeat();
  }

  async #setUp(need: Need, own: DefinedCollection | undefined): Promise<void> {
    const executor = this.#executor;
    const collection = new ExecutorCollection(executor, this.#name);
    const schema = need === Need.READ ? undefined : this.#schema;
    const indexes = [...this.#indexes.values()];
    if (need === Need.WRITE) await this.#setUpAny(own ? [own] : [...this.#choices.values()]);
    if (schema === undefined && indexes.length === 0) return;
    if (!this.#isRequired && (await indexesIfPermitted(collection)) === undefined) return;
    if (schema !== undefined) await this.#setSchema(schema, need);
    await createMissingIndexes(collection, indexes);
  }

  /** Sets up the last of these definitions that `migrate` has reached. */
  async #setUpAny(choices: DefinedCollection[]): Promise<void> {
    try {
      if (await choices.pop()?.setUp(this.#executor)) this.#writable = new WeakSet();
    } catch (error) {
      if (choices.length === 0 || !isKvsError(error, "MIGRATION_MISMATCH")) throw error;
      await this.#setUpAny(choices);
    }
  }

  async #setSchema({ rules, onChange, replaces }: DeclaredSchema, need: Need): Promise<void> {
    if (await storeSchema(this.#executor, this.#name, rules, replaces && need === Need.WRITE))
      this.#isReportDue = true;
    if (!this.#isReportDue) return;
    const report = onChange && (await checkAgainst<string>(this.#executor, this.#name, rules));
    this.#isReportDue = false;
    onChange?.(report!); // not awaited: it may call the handle, which waits for the setup
  }
}

function readsOf({ bytes }: Encoded): { readonly schema: object } {
  return decodeDocument(bytes) as { readonly schema: object };
}

/** Stores a schema unless the collection has it. @returns Whether the collection's schema has changed. */
export async function storeSchema(
  executor: Executor,
  collection: string,
  rules: Encoded,
  replaces: boolean,
): Promise<boolean> {
  const stored = await executor.execute({ type: "schema", collection }, PLAIN);
  if (stored && (!replaces || compareBytes(stored.data, rules.bytes) === 0)) return false;
  return executor.execute({ type: "setSchema", collection, rules }, PLAIN);
}

/** Returns `undefined` for a caller under rules, which may neither see nor change indexes and schemas. */
export function indexesIfPermitted(
  collection: Pick<Collection<object>, "indexes">,
): Promise<IndexDescription[] | undefined> {
  return collection.indexes().catch((error: unknown) => {
    if (!isKvsError(error, "FORBIDDEN")) throw error;
    return undefined;
  });
}

export function indexNameOf({ name, key }: IndexDefinition): string {
  return name ?? key.flat().join("_");
}

export function rulesOf(options: CollectionOptions<object>): Encoded | undefined {
  const { schema, onSchemaChange } = options;
  if (onSchemaChange !== undefined && typeof onSchemaChange !== "function") {
    throw badArgument(
      "onSchemaChange",
      `onSchemaChange must be a function, but got ${describeGiven(onSchemaChange)}`,
    );
  }
  if (schema !== undefined) return encodeRules(schema, options);
  for (const name of ["validationLevel", "validationAction", "onSchemaChange"] as const) {
    if (options[name] !== undefined)
      throw badArgument(name, `${name} requires the option "schema"`);
  }
  return undefined;
}

export function indexesOf({ indexes = [] }: CollectionOptions<object>): IndexDefinition[] {
  if (!Array.isArray(indexes) || indexes.some((index) => index?.key === undefined)) {
    throw badArgument(
      "indexes",
      '"indexes" must be an array such as [{key: {email: 1}, unique: true}]',
    );
  }
  return indexes.map(({ key, ...rest }) => indexDefinition(key, rest));
}

export async function createMissingIndexes(
  collection: Pick<Collection<object>, "indexes" | "createIndex">,
  indexes: readonly IndexDefinition[],
): Promise<void> {
  const existing = indexes.length === 0 ? [] : await collection.indexes();
  for (const index of indexes) {
    const { key, ...rest } = index;
    if (!existing.some((each) => isSameIndex(each, index))) await collection.createIndex(key, rest);
  }
}

/** Where this cannot tell, as with a collation that the database has completed, `createIndex` finds that nothing differs. */
export function isSameIndex(
  { state, ...stored }: IndexDescription,
  wanted: IndexDefinition,
): boolean {
  const name = indexNameOf(wanted);
  const given = { ...stored, key: Object.entries(stored.key) };
  return (
    state === "ready" &&
    compareBytes(comparableOptions(given), comparableOptions({ ...wanted, name })) === 0
  );
}

export function comparableOptions(given: object): Uint8Array {
  const options = Object.entries(given).filter(
    ([, value]) => value !== undefined && value !== false,
  );
  return encodeDocument(options.toSorted(([a], [b]) => (a < b ? -1 : 1)));
}

/** The request without the caller's objects, which may change while it waits. */
export function detached(request: DataRequest): DataRequest {
  if (request.type === "put" || request.type === "delete") return encoded(request);
  if (request.type === "batch") return { ...request, operations: request.operations.map(encoded) };
  if (request.type === "batchIf")
    return { ...request, operations: request.operations.map(encoded) };
  if (request.type === "increment" || request.type === "expire")
    return { ...request, key: new Encoded(keyBytes(request.key)) };
  if (request.type === "insert") return { ...request, documents: request.documents.map(copyOf) };
  if (request.type === "update") return { ...request, replacement: copyOf(request.replacement) };
  if (request.type === "modify")
    return { ...request, operations: request.operations.map(withEncodedQuery) };
  return "query" in request ? withEncodedQuery(request) : request;
}

function copyOf(document: object): object {
  return document instanceof Encoded ? document : (toExact(document) as object);
}

function encoded<T extends ConditionalOperation>(operation: T): T {
  const key = new Encoded(keyBytes(operation.key));
  if (operation.type !== "put") return { ...operation, key };
  return {
    ...operation,
    key,
    value: new Encoded(encodeDocument(operation.value as DocumentValue)),
  };
}
