import {
  type DocumentObject,
  compareValues,
  decodeExact,
  entriesOf,
  isDocument,
  isEncodedObject,
  toPlain,
} from "@kvs/codec/internal";
import { KvsError, ManyFields, type TestHooks, isKvsError, sleep } from "@kvs/env";
import {
  type Answers,
  type CollectionChanges,
  type RequestContext,
  type RequestOf,
  type StorageQuota,
  checkCollectionName,
  protocolError,
} from "@kvs/protocol/internal";
import { unlessDropped } from "../../execution/unless-dropped.ts";
import { BackgroundTask } from "../../rows/background-task.ts";
import { type RowStore } from "../../rows/row-store.ts";
import { collectionMoved, whileMoved } from "../../indexes/named-writes.ts";
import { type SpaceList } from "../../indexes/space-list.ts";
import { dropMarkers, hasDropped } from "../../indexes/space-drops.ts";
import { showValue } from "../../language/show-value.ts";
import {
  type Catalog,
  type CatalogChanges,
  type CatalogEntry,
  type Catalogs,
  type StoredIndex,
  living,
  withDropped,
  withOwnCollation,
  withState,
} from "../../indexes/catalog.ts";
import { ExpirySchedule } from "../background/expiry-schedule.ts";
import { GeoRebuilder, type RebuildStatus } from "../background/geo-rebuilder.ts";
import { IndexBuilder, type UpkeepDependencies } from "../background/index-builder.ts";
import { IndexPacker } from "../background/index-packer.ts";
import { SeriesPacker } from "../background/series-packer.ts";
import { checkSeriesIndex } from "../../indexes/series/series-options.ts";
import { outdatedIndexes, ruleOfNewIndex } from "../../indexes/geo/geo-rule.ts";
import { ID_INDEX, checkDefinition, haveSameRows } from "../../indexes/index-definition.ts";
import type { NamedDefinition } from "../../indexes/index-kind.ts";
import { kindOf } from "../../indexes/index-kinds.ts";
import { indexError } from "../../indexes/index-error.ts";
import { pollEndMs } from "../../rows/long-poll.ts";

/** Of one collection, with that of `_id`, as in MongoDB. Each costs every write a row. */
const INDEXES_MAX = 64;
/** How long `awaitIndex` waits. */
const AWAIT_MS = { least: 10, most: 1000 } as const;
/** Builds whose creator is remembered. A kill lets an older one go on, as it does one from before a restart. */
const CREATORS_MAX = 1000;
/** The pause between two looks of `untilDropsEnd`. */
const DROP_LOOK_MS = 20;

/** Creates and drops the indexes of all collections of a store, and has them kept up. */
export class IndexService extends ManyFields {
  readonly #rows: RowStore;
  readonly #spaces: SpaceList;
  readonly #catalogs: Catalogs;
  readonly #hooks: TestHooks;
  readonly #isStoreReadOnly: boolean;
  readonly #expiry: ExpirySchedule;
  /** By the space of the collection. */
  readonly #tasks = new Map<number, BackgroundTask>();
  /** By the space of the index or the time series, with that of its collection. */
  readonly #packers = new Map<
    number,
    { readonly space: number; readonly packer: IndexPacker | SeriesPacker }
  >();
  /** By the space of a collection that has had an outdated index. */
  readonly #rebuilders = new Map<number, GeoRebuilder>();
  /** Calls of `awaitIndex`. */
  readonly #waiting = new Set<() => void>();
  /** The accounts that have begun the latest builds, by the space of the index. */
  readonly #creators = new Map<number, string>();
  /** The quotas that hold for builds, by the space of the collection. A new leader learns them from `awaitIndex`. */
  readonly #quotas = new Map<number, StorageQuota>();
  #isPacking = true;
  #isStopped = false;
  #stopReason: KvsError | undefined;

  /** @param isStoreReadOnly Whether no engine can write the store, so that no build goes on. */
  constructor(rows: RowStore, spaces: SpaceList, hooks: TestHooks, isStoreReadOnly: boolean) {
    super();
    this.#hooks = hooks;
    this.#isStoreReadOnly = isStoreReadOnly;
    this.#expiry = new ExpirySchedule(rows);
    this.#rows = rows;
    this.#spaces = spaces;
    this.#catalogs = spaces.catalogs;
  }

  /** Goes on with what was left undone. */
  async start(): Promise<void> {
    this.#catalogs.onChanged = (space) => {
      this.#keepUp(space);
      this.#rebuilders.get(space)?.task.wake();
      for (const wake of this.#waiting) wake();
    };
    for (const space of await this.#catalogs.spaces()) this.#keepUp(space);
  }

  /** Call it before waiting for the writes in flight, which may be waiting for a packer. */
  stopPacking(): void {
    this.#isPacking = false;
    for (const { packer } of this.#packers.values()) void packer.stop();
  }

  /** @param reason The error for those who still wait for an index. */
  async stop(reason?: KvsError): Promise<void> {
    this.#isStopped = true;
    this.#stopReason = reason;
    this.stopPacking();
    for (const wake of this.#waiting) wake();
    const packing = Array.from(this.#packers.values(), ({ packer }) => packer.task);
    const rebuilding = Array.from(this.#rebuilders.values(), ({ task }) => task);
    const tasks = [...this.#tasks.values(), ...packing, ...rebuilding];
    await Promise.all(tasks.map((task) => task.stop()));
    await this.#expiry.stop();
  }

  rebuildStatus(): RebuildStatus {
    const all = Array.from(this.#rebuilders.values(), ({ status }) => status);
    return {
      outdatedCount: all.reduce((sum, { outdatedCount }) => sum + outdatedCount, 0),
      failures: all.flatMap(({ failures }) => failures),
    };
  }

  /** Waits until the store knows of all spaces that were dropped so far, unless it cannot be told. */
  async untilDropsEnd(): Promise<void> {
    for (const [space, task] of Array.from(this.#tasks)) {
      while (!this.#isStopped && this.#tasks.has(space) && task.failure === undefined) {
        const { entry } = await this.#catalogs.current(space);
        if (!hasDropped(entry) || this.#rows.hasOldFormat) break;
        await sleep(this.#rows.clock, DROP_LOOK_MS);
      }
    }
  }

  /** @throws {KvsError} `INDEX_BAD_DEFINITION`, `INDEX_CONFLICT`; as `Catalogs.change`. */
  create(
    database: string,
    request: RequestOf<"createIndex" | "replaceIndex">,
    context: RequestContext,
  ): Promise<Answers["createIndex"]> {
    return whileMoved(() => this.#create(database, request, context));
  }

  async #create(
    database: string,
    request: RequestOf<"createIndex" | "replaceIndex">,
    context: RequestContext,
  ): Promise<Answers["createIndex"]> {
    const { write, executedAt, principal, storageQuota, onCommit } = context;
    const { collection } = request;
    const asked = askedIndex(request);
    const spaces = this.#spaces;
    const space = await unlessDropped({ database, spaces }, collection, context, () =>
      spaces.ensure(database, "collection", collection),
    );
    if (asked === undefined) return { name: ID_INDEX.name, id: undefined };
    const { entry } = await this.#catalogs.current(space);
    const definition = asked(entry);
    const { name } = definition;
    const isReplacing = request.type === "replaceIndex";
    const compared = (found: CatalogEntry): CatalogEntry =>
      isReplacing ? withoutReplaced(found, definition) : found;
    if (executedAt !== undefined) return { name, id: earlierId(compared(entry), definition) };
    let index = sameAs(compared(entry), definition);
    if (index === undefined) {
      const fresh: StoredIndex = {
        space: await this.#spaces.takeNumber(),
        state: entry.windowMs === undefined ? "building" : "ready", // it has no rows in a time series
        definition,
        ...ruleOfNewIndex(definition),
      };
      const add = (found: CatalogEntry): CatalogEntry | undefined => {
        this.#spaces.requireNamed(space, collection);
        if (found.windowMs !== entry.windowMs) throw collectionMoved(collection);
        index = sameAs(compared(found), definition);
        const others = fresh.state === "ready" ? compared(found) : withoutBuildOf(found, name);
        return index === undefined ? withIndex(others, fresh) : undefined;
      };
      if (await this.#catalogs.change(space, add, write, onCommit)) {
        this.#noteCreator(fresh.space, principal);
        if (storageQuota === undefined) this.#quotas.delete(space);
        else this.#quotas.set(space, storageQuota);
      }
      index ??= fresh;
    }
    return { name, id: index.state === "ready" ? undefined : index.space };
  }

  #noteCreator(id: number, principal: RequestContext["principal"]): void {
    const creators = this.#creators.set(id, accountOf(principal));
    if (creators.size > CREATORS_MAX) creators.delete(creators.keys().next().value!);
  }

  /**
   * A kill drops the index, unless it is ready or the caller's account has not begun it.
   *
   * @throws {KvsError} why the build has failed, or cannot go on for now; `INDEX_DROPPED`; `OPERATION_KILLED`.
   */
  async await(
    database: string,
    { collection, id }: RequestOf<"awaitIndex">,
    { kill, principal, deadlineMs, storageQuota, onCommit }: RequestContext,
  ): Promise<boolean> {
    checkCollectionName(collection);
    const space = await this.#spaces.find(database, "collection", collection);
    this.#requireRunning();
    if (space === undefined) throw dropped();
    const { promise: changed, resolve } = Promise.withResolvers<void>();
    this.#waiting.add(resolve);
    const { clock } = this.#rows;
    const nowMs = clock.monotonicMs();
    const waitMs = pollEndMs(nowMs, AWAIT_MS.most, { deadlineMs }) - nowMs;
    const timer = clock.schedule(Math.max(waitMs, AWAIT_MS.least), resolve);
    kill?.addEventListener("abort", resolve);
    try {
      if (await this.#isReady(space, id, onCommit)) return true;
      this.#offerQuota(space, storageQuota);
      if (kill?.aborted !== true) await changed;
      if (kill?.aborted === true && (await this.#dropUnbuilt(space, id, principal)))
        throw kill.reason;
      return !this.#isStopped && (await this.#isReady(space, id, onCommit));
    } finally {
      timer.cancel();
      this.#waiting.delete(resolve);
      kill?.removeEventListener("abort", resolve);
    }
  }

  #requireRunning(): void {
    if (!this.#isStopped) return;
    const message =
      "the database is closed; the index will be built when the database is opened again";
    throw this.#stopReason ?? new KvsError("TXN_CLOSED", message, { outcome: "none" });
  }

  #offerQuota(space: number, quota: StorageQuota | undefined): void {
    if (quota !== undefined && !this.#quotas.has(space)) this.#quotas.set(space, quota);
  }

  /** Whoever asks for an index that is being built waits for it, and may lack the right to drop it. */
  #dropUnbuilt(space: number, id: number, asker: RequestContext["principal"]): Promise<boolean> {
    if (this.#creators.get(id) !== accountOf(asker)) {
      const message =
        "the operation waiting for the index was killed, but the index build continues; call dropIndex to stop it";
      throw protocolError("OPERATION_KILLED", message, { outcome: "applied" });
    }
    return this.#catalogs.change(space, (entry) => withState(entry, id, "building", "dropping"));
  }

  async drop(
    database: string,
    { collection, name }: RequestOf<"dropIndex">,
    { write, onCommit }: RequestContext,
  ): Promise<boolean> {
    checkCollectionName(collection);
    if (name === ID_INDEX.name) {
      throw protocolError("BAD_OPTION", "the _id index cannot be dropped", {
        details: { mongoCode: 72 },
      });
    }
    return whileMoved(async () => {
      const space = await this.#spaces.find(database, "collection", collection);
      if (space === undefined) return false;
      const without = async (): Promise<CatalogChanges> => {
        const entry = await this.#catalogs.newest(space);
        this.#spaces.requireNamed(space, collection);
        const named = living(entry).filter(({ definition }) => definition.name === name);
        if (named.length === 0) return { entries: new Map() };
        const changed = withDropped(entry, named);
        const rows = dropMarkers(this.#rows, space, changed);
        return { entries: new Map([[space, changed]]), rows };
      };
      return this.#catalogs.changeAll({ spaces: [space], keys: [] }, without, write, onCommit);
    });
  }

  /** @param onCommit Is told the version of the catalog in which it is ready: the builder has made that commit for the caller. */
  async #isReady(
    space: number,
    id: number,
    onCommit: RequestContext["onCommit"],
  ): Promise<boolean> {
    const { entry, version } = await this.#catalogs.current(space);
    const index = entry.indexes.find((each) => each.space === id);
    if (index?.state === "ready") {
      onCommit?.(version);
      return true;
    }
    if (index?.state !== "building") {
      const failure = entry.failures?.find((each) => each.space === id);
      if (failure === undefined) throw dropped();
      throw new KvsError(failure.code, failure.message, {
        outcome: "none",
        details: failure.details,
      });
    }
    if (this.#isStoreReadOnly) throw unfinished(index.definition);
    this.requireProgress(space, index);
    return false;
  }

  /** A build goes on once there is room, or the disk works again; its caller is not left waiting for that. */
  requireProgress(space: number, index: StoredIndex): void {
    const builder = this.#builderOf(space, index.space);
    const stuck = builder?.failure;
    if (builder?.hasJustFailed === true && isKvsError(stuck, "DISK_FULL", "WAL_DISK_FULL"))
      throw diskFullError(index.definition, stuck);
    if (isKvsError(stuck) && !stuck.retryable && stuck.outcome === "none") throw stuck;
  }

  #builderOf(space: number, id: number): BackgroundTask | undefined {
    return this.#packers.get(id)?.packer.task ?? this.#tasks.get(space);
  }

  #keepUp(space: number): void {
    if (this.#isStopped) return;
    let task = this.#tasks.get(space);
    if (task === undefined) {
      const builder = new IndexBuilder(this.#upkeepOf(space), () => task!.wake());
      const step = async (): Promise<number | undefined> => {
        if (!builder.isGone) {
          const catalog = await this.#catalogs.current(space);
          if (catalog.indexes.every(({ state }) => state !== "building"))
            this.#quotas.delete(space);
          this.#keepPacked(catalog);
          this.#startRebuilder(catalog);
        }
        const delayMs = await builder.step();
        if (builder.isGone && this.#tasks.delete(space)) {
          this.#catalogs.forget(space);
          this.#expiry.forget(space);
        }
        return delayMs;
      };
      task = new BackgroundTask(this.#rows.clock, step, () => builder.abandonPass());
      this.#tasks.set(space, task);
    }
    task.wake();
  }

  #upkeepOf(space: number): UpkeepDependencies {
    const requireRoom = (): Promise<void> | undefined => this.#quotas.get(space)?.requireRoom();
    return {
      rows: this.#rows,
      catalogs: this.#catalogs,
      hooks: this.#hooks,
      expiry: this.#expiry,
      space,
      requireRoom,
    };
  }

  /** The upkeep of a collection has read its catalog anyway, so finding outdated indexes costs no read. */
  #startRebuilder({ space, entry }: Catalog): void {
    if (this.#isStopped || this.#rebuilders.has(space) || outdatedIndexes(entry).length === 0)
      return;
    const rebuilder = new GeoRebuilder(this.#rows, this.#spaces, space);
    this.#rebuilders.set(space, rebuilder);
    rebuilder.task.wake();
  }

  /** Gives a time series and each packed index of a collection its packer. One whose work is gone ends by itself when it is woken. */
  #keepPacked({ space, packed, series }: Catalog): void {
    for (const [id, { space: of, packer }] of this.#packers)
      if (of === space && !packed.some((index) => index.space === id)) packer.task.wake();
    if (!this.#isPacking) return;
    for (const index of series === undefined ? packed : [series]) {
      if (this.#packers.has(index.space)) continue;
      const onGone = (): void => void this.#packers.delete(index.space);
      const deps = {
        ...this.#upkeepOf(space),
        memory: this.#spaces.catalogs.pending.steps,
        onGone,
      };
      const packer = "packed" in index ? new IndexPacker(deps, index) : new SeriesPacker(deps);
      this.#packers.set(index.space, { space, packer });
    }
  }
}

/** The definition of an index is decoded within one turn. */
const DEFINITION_BYTES_MAX: number = 32 << 10;

/**
 * Checks a request for an index.
 *
 * @returns What gives its definition for a collection, whose collation it may inherit; `undefined` for the index of `_id`.
 * @throws {KvsError} `INDEX_BAD_DEFINITION`.
 */
export function askedIndex(
  request: RequestOf<"createIndex" | "replaceIndex">,
): ((entry: CatalogEntry) => NamedDefinition) | undefined {
  const {
    collection,
    definition: { bytes },
  } = request;
  checkCollectionName(collection);
  const given = decodeExact(bytes, { maxBytes: DEFINITION_BYTES_MAX });
  if (!isEncodedObject(bytes))
    throw protocolError("PROTOCOL_BAD_REQUEST", "an index definition must be an object");
  const asked = checkDefinition(given as DocumentObject);
  if (isOfId(asked) && asked.hidden === true)
    throw indexError("INDEX_BAD_DEFINITION", "the _id index cannot be hidden", {
      mongoCode: 197,
    });
  if (isOfId(asked)) return undefined;
  const hasCollation = (given as DocumentObject)["collation"] !== undefined;
  const otherGiven = kindOf(asked.key).otherForm?.(asked, given as DocumentObject);
  const other = otherGiven && checkDefinition(otherGiven);
  return (entry) => {
    if (entry.windowMs !== undefined) checkSeriesIndex(asked, kindOf(asked.key));
    const formOf = (definition: NamedDefinition): NamedDefinition =>
      hasCollation ? definition : withOwnCollation(entry, definition);
    if (other === undefined) return formOf(asked);
    const named = living(entry).find(({ definition }) => definition.name === asked.name);
    const isOther = named !== undefined && haveSameRows(named.definition, formOf(other));
    return formOf(isOther ? other : asked);
  };
}

function accountOf(principal: RequestContext["principal"]): string {
  return JSON.stringify([principal?.type, principal?.name, principal?.keyId]);
}

/** The entry without the indexes that `wanted` replaces: those of its name, except the latest if that is the same index. */
function withoutReplaced(entry: CatalogEntry, wanted: NamedDefinition): CatalogEntry {
  const named = living(entry).filter(({ definition }) => definition.name === wanted.name);
  const latest = named.at(-1);
  const isSame = latest !== undefined && haveSameRows(latest.definition, wanted);
  return withDropped(entry, isSame ? named.slice(0, -1) : named);
}

/** A replacement ends an earlier build under its name, so a name has at most one ready index and one build. */
function withoutBuildOf(entry: CatalogEntry, name: string): CatalogEntry {
  const named = living(entry).filter(({ definition }) => definition.name === name);
  return withDropped(
    entry,
    named.filter(({ state }) => state === "building"),
  );
}

/** Of the index that an earlier copy of a request has made; 0 if it is gone. */
function earlierId(entry: CatalogEntry, definition: NamedDefinition): number {
  const failure = entry.failures?.findLast(({ name }) => name === definition.name);
  return (sameAs(entry, definition) ?? failure)?.space ?? 0;
}

/** The entry with another `expireAfterSeconds` or `hidden` for one index. @throws {KvsError} `INDEX_BAD_DEFINITION`, `BAD_OPTION`. */
export function withChangedIndex(
  entry: CatalogEntry,
  given: CollectionChanges["index"],
): CatalogEntry {
  const { name, keyPattern, expireAfterSeconds, hidden, ...others } = given ?? {};
  const isWhole =
    (name === undefined ? isDocument(keyPattern) : keyPattern === undefined) &&
    (expireAfterSeconds ?? hidden) !== undefined;
  if (!isWhole || Object.keys(others).length > 0) {
    const message =
      '"index" must have either "name" or "keyPattern", plus "expireAfterSeconds" or "hidden", and no other fields';
    throw protocolError("BAD_OPTION", message, { details: { mongoCode: 72 } });
  }
  const key = isDocument(keyPattern) ? entriesOf(keyPattern) : undefined;
  const [index, other] = living(entry).filter(({ definition }) =>
    key === undefined
      ? definition.name === name
      : compareValues(definition.key as never, key) === 0,
  );
  if (index === undefined || other !== undefined) {
    const [problem, mongoCode] = other
      ? ["several indexes match", 181]
      : ["no matching index was found", 27];
    const message = `${problem}; specify an index name that indexes() lists`;
    throw protocolError("BAD_OPTION", message, { details: { mongoCode } });
  }
  const changes = entriesOf(toPlain({ expireAfterSeconds, hidden }) as DocumentObject);
  const definition = checkDefinition({
    ...index.definition,
    ...Object.fromEntries(changes),
  } as never);
  if (entry.windowMs !== undefined) checkSeriesIndex(definition, kindOf(definition.key));
  return {
    ...entry,
    indexes: entry.indexes.map((each) =>
      each === index || each.rebuilds === index.space ? { ...each, definition } : each,
    ),
  };
}

/** Documents are stored in the order of their ids, and no two have the same. */
function isOfId(definition: NamedDefinition): boolean {
  return haveSameRows({ ...definition, unique: false }, { ...ID_INDEX, unique: false });
}

/** The index that is there already. @throws {KvsError} `INDEX_CONFLICT`. */
export function sameAs(entry: CatalogEntry, wanted: NamedDefinition): StoredIndex | undefined {
  if (wanted.name === ID_INDEX.name) throw conflict(ID_INDEX, "different fields", 86);
  const named = living(entry).find(({ definition }) => definition.name === wanted.name);
  const kind = kindOf(wanted.key);
  const others = kind.isPacked === true ? [] : living(entry);
  const index = named ?? others.find(({ definition }) => haveSameRows(definition, wanted));
  const only = kind.isOnePerCollection
    ? living(entry).find(({ definition }) => kindOf(definition.key) === kind)
    : undefined;
  if (only !== undefined && !haveSameRows(only.definition, wanted))
    throw conflict(
      only.definition,
      `${kind.name} fields, and a collection can have only one such index`,
      85,
    );
  if (index === undefined) return undefined;
  const { definition } = index;
  if (named === undefined) throw conflict(definition, "the same fields and options", 85);
  if (!haveSameRows(definition, wanted))
    throw conflict(definition, "different fields or options", 86);
  if (definition.expireAfterSeconds !== wanted.expireAfterSeconds)
    throw conflict(definition, 'a different "expireAfterSeconds"', 85);
  if (definition.hidden !== wanted.hidden)
    throw conflict(definition, 'a different "hidden" setting', 85);
  return index;
}

export function withIndex(entry: CatalogEntry, index: StoredIndex): CatalogEntry {
  if (living(entry).length + 1 < INDEXES_MAX)
    return { ...entry, indexes: [...entry.indexes, index] };
  throw indexError(
    "INDEX_BAD_DEFINITION",
    `the collection already has the maximum of ${INDEXES_MAX} indexes; drop one first`,
    { mongoCode: 67 },
  );
}

function conflict({ name }: NamedDefinition, what: string, mongoCode: number): Error {
  const message = `the index ${showValue(name)} already exists with ${what}; use it, or drop it first`;
  return indexError("INDEX_CONFLICT", message, { index: name, mongoCode });
}

function unfinished({ name }: NamedDefinition): Error {
  const message =
    `the index ${showValue(name)} is not fully built, and the database was opened with "readOnly"; ` +
    "open it once without that option, and wait for createIndex to finish";
  return new KvsError("TXN_READ_ONLY", message, { outcome: "none", details: { index: name } });
}

/** The outcome of `cause` is that of a batch of the build. The caller has only waited. */
function diskFullError({ name }: NamedDefinition, cause: KvsError): Error {
  const message =
    `the index ${showValue(name)} cannot be built because the disk is full; ` +
    "the build will resume when you free some space";
  const { version: _version, ...details } = cause.details;
  return new KvsError(cause.code, message, {
    outcome: "none",
    retryable: cause.retryable,
    details: { ...details, index: name },
    cause,
  });
}

function dropped(): Error {
  return indexError("INDEX_DROPPED", "the index was dropped before it was built", {
    mongoCode: 276,
  });
}
