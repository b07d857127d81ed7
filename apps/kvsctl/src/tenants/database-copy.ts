/**
 * Copies a database into an empty one, and keeps the copy up to date from the change log. Nobody else writes the copy.
 *
 * 1. The keys, and each collection, are read at a snapshot of their own. Only the changes after that snapshot are replayed.
 * 2. The change log does not tell of options and indexes, so each round compares the catalog with what was copied.
 * 3. A collection whose changes cannot be replayed, as after a rename, is copied again.
 * 4. Until `finish`, the copy has no validator, schema, cap or expiry of documents. Stored documents may break rules that
 *    were set later, and only the original may decide which documents go.
 */
import { type DocumentValue, decodeExact, encodeDocument, toHex } from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import {
  type BatchOperation,
  CURSOR_BATCH_BYTES,
  type CollectionChanges,
  type CreateCollectionOptions,
  DUMP_KEYS_MAX,
  type Database,
  type DumpItem,
  type DumpRequest,
  type DumpedCollection,
  Encoded,
  type Executor,
  type HostedDatabase,
  type IndexDefinition,
  type RawChange,
  type RawChanges,
  TTL_MS_MAX,
  encodeCatalogOptions,
  hostedExecutor,
  readChanges,
} from "@kvs/protocol";
import { chunksOf, insertEncoded, replayChanges } from "./replay-changes.ts";

/** Items of one step of a dump, and changes of one answer. Small commits leave both servers free for their programs. */
const STEP_ITEMS = 1000;
/** The highest `size` of a capped collection, and the highest `expireAfterSeconds` of an index. */
const CAPPED_BYTES_MAX: number = 2 ** 50;
const EXPIRY_SECONDS_MAX: number = 2 ** 31 - 1;
const CATALOG_LIMITS = { depthMax: 400 };

interface Described extends DumpedCollection {
  readonly options: CreateCollectionOptions & { readonly viewOn?: string };
  readonly indexes: readonly (IndexDefinition & { readonly name: string })[];
}

/** A collection of the copy. */
interface Copied {
  /** As it was when the collection was made. */
  readonly described: Described;
  /** Of the snapshot from which it was filled. */
  readonly version: number;
  /** The fingerprints of its indexes, by name. */
  readonly indexes: Map<string, string>;
}

export class DatabaseCopy {
  readonly #source: Executor;
  readonly #target: Database;
  readonly #writer: Executor;
  readonly #show: (text: string) => void;
  readonly #copied = new Map<string, Copied>();
  /** The collections that the copy has, also those that are outdated. */
  readonly #made = new Set<string>();
  #catalog: readonly Described[] = [];
  /** Of the snapshot from which the keys were copied; `undefined` before that. */
  #keysVersion: number | undefined;
  /** How far the change log is replayed; `undefined` for an original that does not change. */
  #token: string | undefined;

  constructor(source: Database, target: Database, show: (text: string) => void) {
    this.#source = hostedExecutor(source as HostedDatabase);
    this.#target = target;
    this.#writer = hostedExecutor(target as HostedDatabase);
    this.#show = show;
  }

  /** The names of the collections and views that the last round has found. */
  get collections(): string[] {
    return this.#catalog.map(({ name }) => name);
  }

  /** Call it before the first round if the original may change. @throws {KvsError} `CHANGES_OFF`. */
  async followChanges(): Promise<void> {
    this.#token = (await this.#changesAfter(undefined)).token;
  }

  /**
   * One round. The first one removes whatever the target has.
   *
   * @returns Whether the copy has all that the original had when the round began. If not, it needs another round.
   * @throws {KvsError} `HISTORY_LOST` if the change log has not kept up with the copy.
   */
  async catchUp(): Promise<boolean> {
    if (this.#keysVersion === undefined) await this.#startOver();
    this.#catalog = await this.#readCatalog();
    // A unique index can be built only on documents that are at least as new as the index.
    await this.#replayLog();
    const wanted = new Map(this.#catalog.map((each) => [each.name, identityOf(each)]));
    for (const name of this.#made) {
      const described = this.#copied.get(name)?.described;
      if (described === undefined || identityOf(described) !== wanted.get(name))
        await this.#drop(name);
    }
    let hasAllIndexes = true;
    for (const described of this.#catalog) {
      const isNew = !this.#made.has(described.name);
      if (isNew) await this.#copyCollection(described);
      if (!(await this.#copyIndexes(described))) hasAllIndexes = false;
      if (isNew) await this.#replayLog(); // the log then has to last for one collection, and not for all
    }
    const isWhole = this.#catalog.every(({ name }) => this.#copied.has(name));
    return isWhole && hasAllIndexes && this.#keysVersion !== undefined;
  }

  /** Whether the last round has seen an index that was not ready, and so is not in the copy. */
  get isBuildingIndex(): boolean {
    return this.#catalog.some(({ isBuilding }) => isBuilding);
  }

  /** Rule 4. No round may follow. */
  async finish(): Promise<void> {
    await Promise.all(this.#catalog.map((described) => this.#copyRules(described)));
  }

  async #startOver(): Promise<void> {
    await this.#target.dropDatabase();
    this.#copied.clear();
    this.#made.clear();
    this.#keysVersion = await this.#dump({ part: "keys" }, (items) => this.#writeKeys(items));
  }

  async #readCatalog(): Promise<Described[]> {
    const catalog: Described[] = [];
    await this.#dump({ part: "catalog" }, async (items) => {
      for (const { value } of items)
        catalog.push(decodeExact(value!.slice(), CATALOG_LIMITS) as unknown as Described);
    });
    return catalog;
  }

  async #drop(collection: string): Promise<void> {
    await this.#target.collection(collection).drop();
    this.#copied.delete(collection);
    this.#made.delete(collection);
  }

  async #copyCollection(described: Described): Promise<void> {
    const { name: collection } = described;
    const fixed = fixedOptionsOf(described);
    const options = Object.keys(fixed).length > 0 ? encodeCatalogOptions(fixed) : undefined;
    await this.#writer.execute({ type: "createCollection", collection, options }, {});
    this.#made.add(collection);
    let count = 0;
    const insert = (items: readonly DumpItem[]): Promise<void> => {
      this.#show(`${collection}: ${(count += items.length)} documents`);
      const documents = items.map(({ value }) => value!);
      return insertEncoded(this.#target, collection, documents);
    };
    const isView = described.options.viewOn !== undefined;
    const version = isView ? Infinity : await this.#dump({ part: "documents", collection }, insert);
    this.#copied.set(collection, { described, version, indexes: new Map() });
  }

  /** @returns Whether the copy has the indexes that are described. */
  async #copyIndexes({ name: collection, id, options, indexes }: Described): Promise<boolean> {
    const copied = this.#copied.get(collection)?.indexes;
    if (copied === undefined) return false;
    const to = this.#target.collection(collection);
    const wanted = new Map(indexes.map((index) => [index.name, fingerprintOf(unexpiring(index))]));
    for (const [name, fingerprint] of copied) {
      if (wanted.get(name) === fingerprint) continue;
      await to.dropIndex(name);
      copied.delete(name);
    }
    for (const index of indexes.filter(({ name }) => !copied.has(name))) {
      this.#show(`${collection}: building the index ${index.name}`);
      const { key, ...own } = unexpiring(index);
      // Without a collation of its own, a new index would take that of the collection.
      const simple = options.collation !== undefined && { collation: { locale: "simple" } };
      try {
        await to.createIndex(key, { ...simple, ...own });
      } catch (error) {
        // The documents may be newer than the catalog, and break an index that has been dropped since.
        const now = (await this.#readCatalog()).find((each) => each.id === id)?.indexes ?? [];
        if (now.some((each) => fingerprintOf(each) === fingerprintOf(index))) throw error;
        this.#copied.delete(collection);
        return false;
      }
      copied.set(index.name, wanted.get(index.name)!);
    }
    return true;
  }

  async #copyRules({ name: collection, options, indexes, schema }: Described): Promise<void> {
    const { validator, validationLevel, validationAction, size, max, expireAfterSeconds } = options;
    const rules = { validator, validationLevel, validationAction, size, max, expireAfterSeconds };
    if (Object.values(rules).some((each) => each !== undefined))
      await this.#target.changeCollection(collection, rules as CollectionChanges);
    for (const { name, expireAfterSeconds: seconds } of indexes) {
      if (seconds === undefined) continue;
      const index = { name, expireAfterSeconds: seconds };
      await this.#target.changeCollection(collection, { index });
    }
    if (schema !== undefined)
      await this.#writer.execute({ type: "setSchema", collection, rules: new Encoded(schema) }, {});
  }

  /** Replays all commits that were made before the call. */
  async #replayLog(): Promise<void> {
    if (this.#token === undefined) return;
    const end = (await this.#changesAfter(undefined)).token;
    let open: RawChange[] = [];
    for (let isPartial = false; this.#token < end || isPartial;) {
      const answer: RawChanges = await this.#changesAfter(this.#token);
      const changes = [...open, ...answer.changes];
      // Half a commit may break a unique index.
      open = answer.isPartial ? changes.filter(({ version }) => version === answer.version) : [];
      await this.#replay(changes.slice(0, changes.length - open.length));
      this.#token = answer.token;
      isPartial = answer.isPartial;
    }
  }

  #changesAfter(from: string | undefined): Promise<RawChanges> {
    const all = { collection: undefined, withKeys: true, selection: undefined };
    const request = { type: "watch", ...all, from, waitMs: 0, itemsMax: STEP_ITEMS } as const;
    return readChanges(this.#source, request, undefined);
  }

  async #replay(changes: readonly RawChange[]): Promise<void> {
    const isNewer = (version: number, name = ""): boolean =>
      version > (this.#copied.get(name)?.version ?? Infinity);
    const ofKeys = changes.filter(({ version }) => version > (this.#keysVersion ?? Infinity));
    if (ofKeys.some(({ type }) => type === "dropDatabase")) this.#keysVersion = undefined;
    for (const { type, version, collection, to } of changes) {
      if (type !== "drop" && type !== "rename") continue;
      for (const name of [collection, to]) if (isNewer(version, name)) this.#copied.delete(name!);
    }
    const ofDocuments = changes.filter(({ version, collection }) => isNewer(version, collection));
    const byCollection = Map.groupBy(ofDocuments, ({ collection }) => collection!);
    await Promise.all([
      this.#copyKeys(ofKeys.flatMap(({ key }) => (key === undefined ? [] : [key]))),
      ...Array.from(byCollection, ([name, own]) => this.#replayInto(name, own)),
    ]);
  }

  async #replayInto(name: string, changes: readonly RawChange[]): Promise<void> {
    const { options } = this.#copied.get(name)!.described;
    try {
      if (await replayChanges(this.#target, name, options, changes)) return;
    } catch (error) {
      // An index that the original has lost may refuse a document. Any other cause comes again with the next write.
      if (!isKvsError(error) || error.outcome !== "none") throw error;
    }
    this.#copied.delete(name);
  }

  /** A change does not tell when its value expires, so the keys are read as they are now. */
  async #copyKeys(changed: readonly Uint8Array[]): Promise<void> {
    const distinct = [...new Map(changed.map((key) => [toHex(key), key])).values()];
    for (const keys of chunksOf(distinct, DUMP_KEYS_MAX))
      await this.#dump({ part: "keys", keys }, (items) => this.#writeKeys(items));
  }

  async #writeKeys(items: readonly DumpItem[]): Promise<void> {
    const operations = items.map(({ key: bytes, value, number }): BatchOperation => {
      const key = new Encoded(bytes!);
      if (value === undefined) return { type: "delete", key };
      const ttlMs = number && Math.min(number, TTL_MS_MAX);
      return { type: "put", key, value: new Encoded(value), ttlMs };
    });
    await this.#writer.execute({ type: "batch", operations }, {});
  }

  /** Reads the next step while `take` works on the last one. @returns The version of the snapshot. */
  async #dump(
    request: Omit<DumpRequest, "type">,
    take: (items: readonly DumpItem[]) => Promise<void>,
  ): Promise<number> {
    const context = { consistency: { consistency: "linearizable" } } as const;
    const steps = await this.#source.execute({ type: "dump", ...request }, context);
    let version: number | undefined;
    try {
      for (let step = await steps.next(STEP_ITEMS, CURSOR_BATCH_BYTES); ;) {
        const items = version === undefined ? step.items.slice(1) : step.items;
        version ??= step.items[0]?.number;
        const [next] = await Promise.all([
          step.isEnd ? undefined : steps.next(STEP_ITEMS, CURSOR_BATCH_BYTES),
          items.length > 0 ? take(items) : undefined,
        ]);
        if (next === undefined) return version!;
        step = next;
      }
    } finally {
      await steps.close();
    }
  }
}

/** The options with which a collection is made. Rule 4 leaves the others for later. */
function fixedOptionsOf({ options }: Described): object {
  const later = /^(?:validat|size$|max$|expireAfterSeconds$)/;
  const fixed = Object.fromEntries(Object.entries(options).filter(([name]) => !later.test(name)));
  return options.capped === true ? { ...fixed, size: CAPPED_BYTES_MAX } : fixed;
}

/** Differs if the name has come to mean another collection. */
function identityOf(described: Described): string {
  return fingerprintOf([described.id, fixedOptionsOf(described)]);
}

function unexpiring<T extends IndexDefinition>(index: T): T {
  if (index.expireAfterSeconds === undefined) return index;
  return { ...index, expireAfterSeconds: EXPIRY_SECONDS_MAX };
}

function fingerprintOf(value: object): string {
  return toHex(encodeDocument(value as DocumentValue, CATALOG_LIMITS));
}
