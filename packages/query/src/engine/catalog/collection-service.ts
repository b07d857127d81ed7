import {
  type DocumentObject,
  type DocumentValue,
  compareValues,
  encodeDocument,
  entriesOf,
  isDocument,
} from "@kvs/codec/internal";
import { KvsError, type Soon, isKvsError, quote, sleep, withoutCode } from "@kvs/env/internal";
import {
  type Answers,
  CATALOG_OPTIONS,
  type CollectionChanges,
  type CollectionDescription,
  type CreateCollectionOptions,
  type Declaration,
  type GatewayCollectionOptions,
  type RequestContext,
  type RequestOf,
  type ViewOptions,
  checkCollectionName,
  decodeOptions,
  protocolError,
} from "@kvs/protocol/internal";
import { type Mutation, UNORDERED } from "@kvs/txn/internal";
import { droppedMark } from "../../rows/change-log-rows.ts";
import { parseCollation } from "../../language/collation/collation.ts";
import { type CatalogEntry, type StoredIndex, droppedEntry } from "../../indexes/catalog.ts";
import { ruleOfNewIndex } from "../../indexes/geo/geo-rule.ts";
import { ID_INDEX } from "../../indexes/index-definition.ts";
import { ORDER_DEFINITION } from "../../indexes/natural/order-index.ts";
import {
  checkCapChange,
  hasOrder,
  storedOrderOptions,
} from "../../indexes/natural/order-options.ts";
import { changedSeriesOptions, storedSeriesOptions } from "../../indexes/series/series-options.ts";
import { storedListedOptions, withoutListedOptions } from "./listed-options.ts";
import { type IndexService, withChangedIndex } from "./index-service.ts";
import { CompiledRules } from "../../language/rules/compiled-rules.ts";
import { declaredRules } from "../rules/declared-rules.ts";
import { collectionDeclared, withoutSchemas } from "./schema-requests.ts";
import { CollectionSchema, checkValidator, compileNext } from "../../indexes/collection-schema.ts";
import { Defaults } from "../../language/schema/defaults.ts";
import { type RowStore } from "../../rows/row-store.ts";
import { rowRange } from "../../rows/rows.ts";
import { collectionMoved, whileMoved } from "../../indexes/named-writes.ts";
import {
  type Listed,
  MOVED_NOW,
  type SpaceList,
  isView,
  listKey,
  readListed,
} from "../../indexes/space-list.ts";
import { dropMarkers } from "../../indexes/space-drops.ts";
import { versionsAbove } from "../../indexes/version-floors.ts";
import { type DocumentChange, requireOpen } from "../../rows/write-parts.ts";

/** How often `replace` looks whether the indexes are built. */
const BUILD_LOOK_MS = 50;

type Options = CreateCollectionOptions & GatewayCollectionOptions;

/** What the last commit of a request takes of its context. */
type Origin = Pick<RequestContext, "write" | "onCommit">;

/** A name as a change finds it. */
interface Found {
  readonly listed: Listed;
  readonly exists: boolean;
  readonly entry: CatalogEntry;
  /** No document under the name has had a higher `_version`. */
  readonly highestVersion: number;
}

/** What becomes of a name, and of the catalog of the space that it had. What is absent stays. */
interface Outcome {
  readonly listed?: Listed | undefined;
  readonly entry?: CatalogEntry | undefined;
  /** The catalog of `MoreChanges.incoming`. */
  readonly incoming?: CatalogEntry;
}

/** What a change of names writes besides. */
interface MoreChanges {
  /** For the change log. */
  readonly marks?: readonly Mutation[];
  /** A space that gets its first name. */
  readonly incoming?: number;
  /** Whether the change stores only what a first write would, so that the writes under way stay valid. */
  readonly keepsWrites?: boolean;
}

/** The drop of a database, which takes several commits if the database has keys. */
interface Removal {
  readonly origin: Origin;
  /** Whether an earlier commit has removed rows. */
  hasRemoved: boolean;
}

/**
 * Creates, changes, declares, renames, replaces and drops the collections of one database.
 *
 * 1. Documents and indexes belong to a space, and only the list of spaces has names. So a rename writes two rows.
 * 2. A drop takes the name from its space and marks the catalog. space-drops.ts has the rows freed.
 * 3. The keys of a database are removed in place, in several commits. Only the last commit of such a drop has the number of
 *    its request. The others ask whether another copy came first, or a late one would remove what was written after the answer.
 */
export class CollectionService {
  readonly #database: string;
  readonly #rows: RowStore;
  readonly #spaces: SpaceList;
  readonly #indexes: IndexService;

  constructor(database: string, rows: RowStore, spaces: SpaceList, indexes: IndexService) {
    this.#database = database;
    this.#rows = rows;
    this.#spaces = spaces;
    this.#indexes = indexes;
  }

  async create(
    { collection, options: given }: RequestOf<"createCollection">,
    context: RequestContext,
  ): Promise<Answers["createCollection"]> {
    checkCollectionName(collection);
    const asked = given === undefined ? {} : decodeOptions(given, CATALOG_OPTIONS.create);
    const options = checkedOptions(asked, context.insertionOrder);
    const { collation, timeseries } = options;
    const view = options.viewOn !== undefined && { isView: true };
    const compare = (own: Options | undefined): "same" | "different" => {
      // An application that creates its collections at each start does not know their UUIDs.
      const wanted = { ...(own?.uuid !== undefined && { uuid: own.uuid }), ...options };
      // Nor does it know whether a gateway has given them insertion order.
      if (asked.insertionOrder === undefined)
        Object.assign(wanted, { insertionOrder: own?.insertionOrder });
      return compareValues(comparable(own), comparable(wanted)) === 0 ? "same" : "different";
    };
    const hasOptions = Object.keys(options).length > 0;
    if (hasOptions) {
      const there = await this.#describe(collection);
      if (there !== undefined) return compare(there.options as CreateCollectionOptions);
    }
    const layout = timeseries && layoutOfSeries(timeseries);
    const indexes = await hiddenIndexes(options, this.#spaces);
    let answer: Answers["createCollection"] = "created";
    const decide = ([found]: readonly Found[]): Outcome[] => {
      const { listed, exists, entry } = found!;
      if (listed.space === undefined) throw collectionMoved(collection);
      answer = exists ? compare(entry.options) : "created";
      if (exists) return [];
      const made = { ...entry, indexes: [...entry.indexes, ...indexes], options, ...layout };
      const { space, movedAt, versionFloor, versionBase } = listed;
      const shown = {
        space,
        movedAt,
        collation,
        ...view,
        isSeries: layout && true,
        versionFloor,
        versionBase,
      };
      return [{ listed: shown, entry: hasOptions ? made : undefined }];
    };
    await whileMoved(async () => {
      await this.#spaces.reserve(this.#database, collection);
      await this.#rewrite([collection], decide, context, { keepsWrites: !hasOptions });
    });
    return answer;
  }

  /** Creates a collection for the write that is about to, if the context asks for insertion order. */
  createImplied(
    collection: string,
    { insertionOrder }: RequestContext,
  ): Promise<unknown> | undefined {
    if (insertionOrder !== true || this.#spaces.knows(this.#database, collection)) return undefined;
    return this.create(
      { type: "createCollection", collection, options: undefined },
      { insertionOrder },
    );
  }

  async change(
    { collection, changes: given }: RequestOf<"changeCollection">,
    origin: Origin,
  ): Promise<boolean> {
    await this.#require(collection);
    const changes = decodeOptions(given, CATALOG_OPTIONS.change);
    checkValidator(changes);
    const decide = ([found]: readonly Found[]): Outcome[] => {
      if (!found!.exists) throw this.#notFound(collection);
      const entry = changed(found!.entry, changes);
      if (entry.declared && compareValues(validatorOf(entry), validatorOf(found!.entry)) !== 0)
        throw collectionDeclared(collection, entry.declared);
      return compareValues(entry as never, changed(found!.entry, {}) as never) === 0
        ? []
        : [{ entry }];
    };
    return whileMoved(() => this.#rewrite([collection], decide, origin));
  }

  /** Older clients send no lease, so the revision keeps their late requests from undoing a successor's declaration. */
  async declare(
    { collection, declared, rules, validator, documentRules }: RequestOf<"declare">,
    origin: Origin,
  ): Promise<boolean> {
    checkCollectionName(collection);
    if (declared === undefined)
      return whileMoved(() => this.#rewrite([collection], undeclared, origin));
    const asked = validator === undefined ? {} : decodeOptions(validator, CATALOG_OPTIONS.declare);
    checkValidator(asked);
    if (rules !== undefined) CollectionSchema.of(rules.bytes);
    if (declared.defaults !== undefined) Defaults.of(declared.defaults);
    if (declared.next !== undefined) compileNext(declared.next);
    if (documentRules !== undefined) void new CompiledRules(documentRules.bytes); // validates them
    const decide = ([found]: readonly Found[]): Outcome[] => {
      if (!found!.exists) throw collectionMoved(collection);
      if (found!.listed.isView === true) throw isView(collection);
      const { schema: _schema, rules: _rules, declared: before, ...rest } = found!.entry;
      if (rules !== undefined && rest.windowMs !== undefined) throw withoutSchemas();
      if (before !== undefined && isLate(collection, before, declared)) return [];
      const {
        validator: _filter,
        validationLevel: _level,
        validationAction: _action,
        ...layout
      } = rest.options ?? {};
      const options = storedOptions({ ...layout, ...asked });
      const kept = declaredRules(collection, found!.entry, declared, documentRules?.bytes);
      const entry = {
        ...rest,
        options,
        ...(rules && { schema: rules.bytes }),
        declared,
        ...(kept && { rules: kept }),
      };
      return compareValues(entry as never, found!.entry as never) === 0 ? [] : [{ entry }];
    };
    return whileMoved(async () => {
      await this.#spaces.ensure(this.#database, "collection", collection);
      return this.#rewrite([collection], decide, origin);
    });
  }

  async rename(
    { collection, to, dropTarget }: RequestOf<"renameCollection">,
    origin: Origin,
  ): Promise<boolean> {
    checkCollectionName(to);
    await this.#require(collection);
    if (to === collection) {
      const message = `cannot rename collection ${quote(to)} to its current name`;
      throw protocolError("BAD_OPTION", message, { details: { mongoCode: 20 } });
    }
    if (!dropTarget && (await this.#describe(to)) !== undefined) throw taken(to);
    const decide = ([source, target]: readonly Found[]): Outcome[] => {
      if (!source!.exists) throw this.#notFound(collection);
      if (source!.listed.isView === true) throw isView(collection);
      if (target!.exists && (!dropTarget || target!.listed.isView === true)) throw taken(to);
      const { space, collation, isSeries } = source!.listed;
      const versions = versionsAbove(target!.highestVersion, source!.listed);
      return [
        { listed: detached(source!).listed },
        {
          ...detached(target!),
          listed: { space, collation, isSeries, movedAt: MOVED_NOW, ...versions },
        },
      ];
    };
    return whileMoved(() => this.#rewrite([collection, to], decide, origin));
  }

  /** An upper bound of all versions that documents have had under the names of the present collections. */
  async highestVersion(): Promise<number> {
    const [database, list] = [this.#database, this.#spaces];
    let highest = 0;
    for (const name of await list.collections(database)) {
      await this.#rows.budget.wait();
      const listed = await list.listedFor(this.#rows, database, name);
      highest = Math.max(highest, await list.catalogs.versions.highestUnder(listed, true));
    }
    return highest;
  }

  /** Lifts the versions of all collections above `highestVersion`, in one commit. A repetition changes nothing. */
  async raiseVersions(highestVersion: number): Promise<void> {
    const names = await this.#spaces.collections(this.#database);
    const decide = (found: readonly Found[]): Outcome[] =>
      found.map(({ listed }) => ({
        listed: { ...listed, ...versionsAbove(highestVersion, listed) },
      }));
    if (names.length > 0) await whileMoved(() => this.#rewrite(names, decide, {}));
  }

  /**
   * Replaces all documents of a collection at one moment, however many there are. `fill` inserts the new ones into a space
   * without a name, which has the indexes and rules of the collection. One commit then moves the name there.
   *
   * Until that commit the space is stored as dropped, and only `Catalogs.hold` keeps it. So it is freed after any failure,
   * also by the next leader, and by a program that does not know this method.
   *
   * @throws {KvsError} `COLLECTION_MOVED` if the indexes or rules have changed meanwhile; `COLLECTION_IS_VIEW`.
   */
  async replace(
    collection: string,
    fill: (space: number) => Promise<void>,
    context: RequestContext,
  ): Promise<void> {
    const { catalogs } = this.#spaces;
    const implied = await this.#impliedEntry(collection, context);
    const before = implied ?? (await this.#entryWithoutBuilds(collection, context.signal));
    const indexes: StoredIndex[] = [];
    for (const index of livingIndexes(before)) {
      const rule = ruleOfNewIndex(index.definition);
      indexes.push({ ...index, ...rule, space: await this.#spaces.takeNumber() });
    }
    const space = await this.#spaces.takeNumber();
    const decide = ([found]: readonly Found[]): Outcome[] => {
      const { listed, exists } = found!;
      const entry = (exists ? undefined : implied) ?? found!.entry;
      if (listed.isView === true) throw isView(collection);
      if (compareValues(rulesOf(entry), rulesOf(before)) !== 0) return [];
      const { collation, isSeries } = listed;
      const versions = versionsAbove(found!.highestVersion, {});
      const named = { space, collation, isSeries, movedAt: MOVED_NOW, ...versions };
      return [{ ...detached(found!), listed: named, incoming: { ...entry, indexes } }];
    };
    catalogs.hold(this.#database, space, { ...before, indexes });
    try {
      await catalogs.change(space, () => droppedEntry({ indexes }));
      await fill(space);
      let isReplaced: boolean | undefined;
      // Each further try means that somebody else has moved the name, so racing callers all come to their turn.
      while (isReplaced === undefined) {
        const more = { incoming: space };
        isReplaced = await this.#rewrite([collection], decide, context, more).catch(unlessMoved);
      }
      if (!isReplaced) throw collectionMoved(collection);
    } finally {
      catalogs.release(space);
    }
  }

  /** The catalog that `createImplied` would store, or `undefined` if it would create nothing. */
  async #impliedEntry(
    name: string,
    { insertionOrder }: RequestContext,
  ): Promise<CatalogEntry | undefined> {
    if (insertionOrder !== true || (await this.#describe(name)) !== undefined) return undefined;
    const options = checkedOptions({}, true);
    return { indexes: await hiddenIndexes(options, this.#spaces), options };
  }

  /** Waits for the indexes that are being built: whoever waits for one of them knows it by its space. */
  async #entryWithoutBuilds(name: string, signal: RequestContext["signal"]): Promise<CatalogEntry> {
    for (;;) {
      const space = await this.#spaces.find(this.#database, "collection", name);
      if (space === undefined) return { indexes: [] };
      const { entry } = await this.#spaces.catalogs.current(space);
      if (entry.options?.viewOn !== undefined) throw isView(name);
      const building = livingIndexes(entry).filter(({ state }) => state === "building");
      if (building.length === 0) return entry;
      if (signal?.aborted === true) return entry; // `fill` fails at once
      requireOpen(this.#rows);
      for (const index of building) this.#indexes.requireProgress(space, index);
      await sleep(this.#rows.clock, BUILD_LOOK_MS);
    }
  }

  /** Drops all of them in one commit. @returns Whether any was there. */
  async drop(names: readonly string[], origin: Origin): Promise<boolean> {
    for (const name of names) checkCollectionName(name);
    return whileMoved(() => this.#rewrite(names, dropped, origin));
  }

  #droppedMarks(): Mutation[] {
    return this.#rows.isLogging ? [droppedMark(this.#database)] : [];
  }

  /** The keys go first: the last commit has the number, which tells a repetition that all is done. */
  dropDatabase(origin: Origin): Promise<boolean> {
    return removing(origin, async (removal) => {
      const space = await this.#spaces.find(this.#database, "kv", "");
      const hadKeys = space !== undefined && (await this.#removeKeys(space, removal));
      const names = await this.#spaces.collections(this.#database);
      const dropAll = (): Promise<boolean> =>
        this.#rewrite(names, dropped, origin, { marks: this.#droppedMarks() });
      if (await whileMoved(dropAll)) return true;
      if (!hadKeys) return false;
      // No commit has the number yet. This one leaves its row as it is.
      const [key, value] = [listKey(this.#database, "kv", ""), encodeDocument({ space })];
      const mutations: Mutation[] = [{ type: "put", key, value }, ...this.#droppedMarks()];
      const version = await this.#rows.write([key], () => mutations, origin.write, UNORDERED);
      origin.onCommit?.(version!);
      return true;
    });
  }

  /** Removes the keys that a space has now, by rule 3. @returns Whether there were any. */
  async #removeKeys(space: number, removal: Removal): Promise<boolean> {
    const rows = this.#rows;
    let hadRows = false;
    for await (const found of rows.walk(rowRange(space, undefined, undefined))) {
      const keys = found.map(({ key }) => key);
      await rows.write(keys, async () => {
        rows.requireNew(removal.origin.write);
        const changes: DocumentChange[] = [];
        for (const key of keys) {
          const reading = rows.readForWrite(key);
          const row = reading instanceof Promise ? await reading : reading;
          if (row !== undefined) changes.push({ type: "delete", key, before: row.value });
        }
        return changes;
      });
      hadRows = true;
      removal.hasRemoved = true;
    }
    return hadRows;
  }

  /**
   * Changes names and the catalogs of their spaces in one commit.
   *
   * @param decide Gives the outcome of each name, in their order, while nobody else can change them.
   * @returns Whether something was written.
   * @throws {KvsError} `COLLECTION_MOVED` if a name got another space before it was locked; as `Catalogs.changeAll`.
   */
  async #rewrite(
    names: readonly string[],
    decide: (found: readonly Found[]) => Soon<readonly Outcome[]>,
    { write, onCommit }: Origin,
    { marks = [], incoming, keepsWrites = false }: MoreChanges = {},
  ): Promise<boolean> {
    const [database, list] = [this.#database, this.#spaces];
    const keys = names.map((name) => listKey(database, "collection", name));
    const spaces = await this.#spacesOf(names);
    const evaluate = async () => {
      const found: Found[] = [];
      for (const [at, name] of names.entries()) {
        await this.#rows.budget.wait();
        const stored = readListed(await this.#rows.readForWrite(keys[at]!));
        const listed = await list.catalogs.versions.withStoreFloor(stored);
        if (listed.space !== spaces[at]) throw collectionMoved(name);
        const { space } = listed;
        const entry = space === undefined ? { indexes: [] } : await list.catalogs.newest(space);
        const exists = await list.exists(listed);
        const highestVersion = await list.catalogs.versions.highestUnder(listed, exists);
        found.push({ listed, exists, entry, highestVersion });
      }
      const entries = new Map<number, CatalogEntry>();
      const rows: Mutation[] = [];
      const markers: Mutation[] = [];
      const renamed: string[] = [];
      for (const [at, outcome] of (await decide(found)).entries()) {
        const { listed, entry } = outcome;
        if (outcome.incoming !== undefined) entries.set(incoming!, outcome.incoming);
        if (entry !== undefined) entries.set(spaces[at]!, entry);
        if (entry?.isDropped === true) markers.push(...dropMarkers(this.#rows, spaces[at]!, entry));
        if (listed === undefined) continue;
        rows.push({ type: "put", key: keys[at]!, value: encodeDocument(listed as DocumentObject) });
        renamed.push(names[at]!);
      }
      if (rows.length > 0) rows.push(...marks);
      const proposing = async (decided: Promise<void>): Promise<void> => {
        for (const [at, { listed, exists }] of found.entries()) {
          if (exists || listed.space === undefined) continue;
          if (!(await list.isStillMissing(listed.space))) throw collectionMoved(names[at]!);
        }
        // A write may have raised a ceiling meanwhile. It is not locked, because writes wait for its rise while they hold locks.
        for (const [at, { listed, exists, highestVersion }] of found.entries()) {
          if (list.catalogs.versions.highestUnder(listed, exists) !== highestVersion)
            throw collectionMoved(names[at]!);
        }
        list.forget(database, renamed, decided);
        if (incoming !== undefined) list.catalogs.release(incoming);
      };
      return { entries, rows: [...markers, ...rows], ...(!keepsWrites && { proposing }) };
    };
    const outdated = keepsWrites ? [] : [...spaces, incoming];
    const locked = { spaces: outdated.filter((space) => space !== undefined), keys };
    return list.catalogs.changeAll(locked, evaluate, write, onCommit);
  }

  async #spacesOf(names: readonly string[]): Promise<(number | undefined)[]> {
    const spaces: (number | undefined)[] = [];
    for (const name of names) {
      await this.#rows.budget.wait();
      spaces.push(await this.#spaces.find(this.#database, "collection", name));
    }
    return spaces;
  }

  async #require(collection: string): Promise<CollectionDescription> {
    checkCollectionName(collection);
    const found = await this.#describe(collection);
    if (found === undefined) throw this.#notFound(collection);
    return found;
  }

  async #describe(collection: string): Promise<CollectionDescription | undefined> {
    return (await this.#spaces.describeCollections(this.#database, collection))[0];
  }

  #notFound(collection: string): Error {
    const message = `collection ${quote(collection)} does not exist in database ${quote(this.#database)}`;
    return protocolError("COLLECTION_NOT_FOUND", message, { details: { mongoCode: 26 } });
  }
}

/**
 * Runs a drop, and tells if a lock or a full disk has stopped it half way. An error of the cluster keeps the outcome
 * `none`, so that the client has the next leader finish the drop.
 */
async function removing(
  origin: Origin,
  drop: (removal: Removal) => Promise<boolean>,
): Promise<boolean> {
  const removal = { origin, hasRemoved: false };
  try {
    return await drop(removal);
  } catch (error) {
    const isStopped = isKvsError(
      error,
      "TXN_LOCK_TIMEOUT",
      "TXN_DEADLOCK",
      "DISK_FULL",
      "WAL_DISK_FULL",
    );
    if (!removal.hasRemoved || !isStopped || error.outcome !== "none") throw error;
    const { code, details } = error;
    const text = `${withoutCode(error)}. The drop was only partly completed; retry it to remove the rest`;
    throw new KvsError(code, text, { outcome: "applied", details, cause: error });
  }
}

function taken(name: string): Error {
  const message = `collection ${quote(name)} already exists; choose another name, or set "dropTarget" to replace it`;
  return protocolError("COLLECTION_EXISTS", message, { details: { mongoCode: 48 } });
}

function unlessMoved(error: unknown): undefined {
  if (!isKvsError(error, "COLLECTION_MOVED")) throw error;
}

function livingIndexes({ indexes }: CatalogEntry): StoredIndex[] {
  return indexes.filter(({ state, rebuilds }) => state !== "dropping" && rebuilds === undefined);
}

/** All that the documents of a collection have to fit, whatever its spaces are. */
function rulesOf(entry: CatalogEntry): DocumentValue {
  const { schema = null, options = {}, windowMs = null, hasDirectory = false } = entry;
  const indexes = livingIndexes(entry).map(({ definition, state }) => [definition, state]);
  return [schema, options, windowMs, hasDirectory, indexes] as DocumentValue;
}

function validatorOf({ options = {} }: CatalogEntry): DocumentValue {
  const { validator = null, validationLevel = "strict", validationAction = "error" } = options;
  return [validator, validationLevel, validationAction] as DocumentValue;
}

/** Whether a request would begin a revision again that is complete. @throws {KvsError} `COLLECTION_DECLARED` for a lower one. */
function isLate(collection: string, stored: Declaration, asked: Declaration): boolean {
  if (asked.revision < stored.revision) throw collectionDeclared(collection, stored);
  return asked.revision === stored.revision && asked.isMigrating === true && !stored.isMigrating;
}

function undeclared([found]: readonly Found[]): Outcome[] {
  const { declared, ...entry } = found!.entry;
  return declared === undefined ? [] : [{ entry }];
}

function dropped(all: readonly Found[]): Outcome[] {
  return all.map((found) => (found.exists ? detached(found) : {}));
}

function detached({ listed, entry, highestVersion }: Found): Outcome {
  return {
    listed: { movedAt: MOVED_NOW, versionFloor: highestVersion },
    entry: listed.space === undefined ? undefined : droppedEntry(entry),
  };
}

/**
 * Options in the one form in which they are stored.
 *
 * @param isOrderDefault As `RequestContext.insertionOrder`. A clustered collection and a time series have their own.
 * @throws {KvsError} `BAD_OPTION`, `QUERY_…`.
 */
export function checkedOptions(given: Options, isOrderDefault = false): Options {
  checkValidator(given);
  const ownOrder = given.viewOn ?? given.clusteredName ?? given.timeseries;
  const takesDefault = isOrderDefault && ownOrder === undefined;
  return storedOptions({
    ...(takesDefault && { insertionOrder: true }),
    ...given,
    collation: parseCollation(given.collation)?.options as never,
  });
}

function layoutOfSeries({
  metaField,
  bucketMaxSpanSeconds,
}: NonNullable<Options["timeseries"]>): Pick<CatalogEntry, "windowMs" | "hasDirectory"> {
  const windowMs = 1000 * bucketMaxSpanSeconds!;
  return metaField === undefined ? { windowMs } : { windowMs, hasDirectory: true };
}

/** The indexes that these options need. Ids are stored by their bytes, so it takes one to keep them apart under a collation. */
export async function hiddenIndexes(options: Options, spaces: SpaceList): Promise<StoredIndex[]> {
  const { collation, viewOn, timeseries } = options;
  const definitions: StoredIndex["definition"][] = hasOrder(options) ? [ORDER_DEFINITION] : [];
  if (collation !== undefined && (viewOn ?? timeseries) === undefined)
    definitions.push({ ...ID_INDEX, unique: true, collation });
  const indexes: StoredIndex[] = [];
  for (const definition of definitions)
    indexes.push({ space: await spaces.takeNumber(), state: "ready", definition });
  return indexes;
}

function storedOptions(options: Options): Options {
  const { collation, validator, validationLevel, validationAction, viewOn, pipeline } = options;
  const series = storedSeriesOptions(options);
  if (viewOn !== undefined) return storedView(viewOn, options);
  if (pipeline !== undefined) throw badView('the option "pipeline" is only valid for a view');
  const demands = isDocument(validator) && entriesOf(validator).length > 0;
  return {
    ...(demands && { validator }),
    ...(validationLevel !== undefined && { validationLevel }),
    ...(validationAction !== undefined && { validationAction }),
    ...(collation !== undefined && { collation }),
    ...(typeof options.clusteredName === "string" && { clusteredName: options.clusteredName }),
    ...storedOrderOptions(options),
    ...series,
    ...storedListedOptions(options),
    ...(options.uuid !== undefined && { uuid: checkedUuid(options.uuid) }),
  };
}

function checkedUuid(uuid: unknown): string {
  if (typeof uuid === "string" && /^[\da-f]{32}$/u.test(uuid)) return uuid;
  throw protocolError("BAD_OPTION", '"uuid" must be a string of 32 lowercase hexadecimal digits');
}

function storedView(viewOn: string, { pipeline = [], collation, validator }: Options): Options {
  checkCollectionName(viewOn);
  if (!Array.isArray(pipeline)) throw badView('"pipeline" must be an array of stages');
  if (validator !== undefined) throw badView("a view cannot have a validator");
  return { viewOn, pipeline, ...(collation !== undefined && { collation }) };
}

function badView(message: string): Error {
  return protocolError("BAD_OPTION", message, { details: { mongoCode: 72 } });
}

function comparable(options: Options | undefined): DocumentValue {
  const all = { validationLevel: "strict", validationAction: "error", ...options } as const;
  return storedOptions(withoutListedOptions(all)) as DocumentValue;
}

function changed(
  entry: CatalogEntry,
  { index, ...changes }: CollectionChanges & ViewOptions,
): CatalogEntry {
  if (changes.viewOn !== undefined && entry.options?.viewOn === undefined)
    throw badView("a collection cannot be converted to a view");
  checkCapChange(entry.options, changes);
  const series = changedSeriesOptions(entry.options, changes);
  const options = storedOptions({ ...entry.options, ...changes, ...series } as Options);
  return { ...(index === undefined ? entry : withChangedIndex(entry, index)), options };
}
