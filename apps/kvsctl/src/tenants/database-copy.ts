/**
 * Copies a database into an empty one, and keeps the copy up to date from the change log. Nobody else writes the copy.
 *
 * 1. The keys, and each collection, are read at a snapshot of their own. Only the changes after that snapshot are replayed.
 * 2. The change log does not tell of options and indexes, so each round compares the catalog with what was copied.
 * 3. A collection whose changes cannot be replayed, as after a rename, is copied again.
 * 4. Until `finish`, the copy has no validator, schema, cap or expiry of documents. Stored documents may break rules that
 *    were set later, and only the original may decide which documents go. Nor is it open to ruled callers: with a part of
 *    the documents of a lookup, a `$nin` would allow too much.
 */
import { type DocumentValue, encodeDocument, toHex } from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import {
  type BatchOperation,
  DUMP_KEYS_MAX,
  type Database,
  type DumpItem,
  Encoded,
  type RawChange,
  type RawChanges,
  TTL_MS_MAX,
  readChanges,
} from "@kvs/protocol/internal";
import {
  CATALOG_LIMITS,
  type Described,
  type NamedIndex,
  STEP_ITEMS,
  copyIndex,
  copyRules,
  createEmpty,
  dump,
  executorOf,
  fixedOptionsOf,
  insertEncoded,
  readCatalog,
} from "../collection-copy.ts";
import { chunksOf, replayChanges } from "./replay-changes.ts";

/** The highest `expireAfterSeconds` of an index. */
const EXPIRY_SECONDS_MAX: number = 2 ** 31 - 1;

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
  readonly #source: Database;
  readonly #target: Database;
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
    this.#source = source;
    this.#target = target;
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
    this.#catalog = await readCatalog(this.#source);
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
    const empty = (): Promise<unknown> => this.#target.dropDatabase();
    await empty();
    this.#copied.clear();
    this.#made.clear();
    this.#keysVersion = await dump(this.#source, { part: "keys" }, this.#writeKeys, empty);
  }

  async #drop(collection: string): Promise<void> {
    await this.#target.collection(collection).drop();
    this.#copied.delete(collection);
    this.#made.delete(collection);
  }

  async #copyCollection(described: Described): Promise<void> {
    const { name: collection } = described;
    let count = 0;
    const create = async (): Promise<void> => {
      await createEmpty(this.#target, collection, described);
      this.#made.add(collection);
      count = 0;
    };
    const insert = (items: readonly DumpItem[]): Promise<void> => {
      this.#show(`${collection}: ${(count += items.length)} documents`);
      return insertEncoded(this.#target, collection, items);
    };
    const undo = (): Promise<void> => this.#drop(collection).then(create);
    await create();
    const version =
      described.options.viewOn === undefined
        ? await dump(this.#source, { part: "documents", collection }, insert, undo)
        : Infinity;
    this.#copied.set(collection, { described, version, indexes: new Map() });
  }

  /** @returns Whether the copy has the indexes that are described. */
  async #copyIndexes(described: Described): Promise<boolean> {
    const { name: collection, id, indexes } = described;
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
      try {
        await copyIndex(this.#target, collection, described, unexpiring(index));
      } catch (error) {
        // The documents may be newer than the catalog, and break an index that has been dropped since.
        const now = (await readCatalog(this.#source)).find((each) => each.id === id)?.indexes ?? [];
        if (now.some((each) => fingerprintOf(each) === fingerprintOf(index))) throw error;
        this.#copied.delete(collection);
        return false;
      }
      copied.set(index.name, wanted.get(index.name)!);
    }
    return true;
  }

  async #copyRules(described: Described): Promise<void> {
    await copyRules(this.#target, described.name, described);
    for (const { name, expireAfterSeconds } of described.indexes) {
      if (expireAfterSeconds === undefined) continue;
      await this.#target.changeCollection(described.name, { index: { name, expireAfterSeconds } });
    }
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
    return readChanges(executorOf(this.#source), request, undefined);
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
      await dump(this.#source, { part: "keys", keys }, this.#writeKeys, () => Promise.resolve());
  }

  readonly #writeKeys = async (items: readonly DumpItem[]): Promise<void> => {
    const operations = items.map(({ key: bytes, value, number }): BatchOperation => {
      const key = new Encoded(bytes!);
      if (value === undefined) return { type: "delete", key };
      const ttlMs = number && Math.min(number, TTL_MS_MAX);
      return { type: "put", key, value: new Encoded(value), ttlMs };
    });
    await executorOf(this.#target).execute({ type: "batch", operations }, {});
  };
}

/** Differs if the name has come to mean another collection. */
function identityOf(described: Described): string {
  return fingerprintOf([described.id, fixedOptionsOf(described)]);
}

function unexpiring(index: NamedIndex): NamedIndex {
  if (index.expireAfterSeconds === undefined) return index;
  return { ...index, expireAfterSeconds: EXPIRY_SECONDS_MAX };
}

function fingerprintOf(value: object): string {
  return toHex(encodeDocument(value as DocumentValue, CATALOG_LIMITS));
}
