import {
  ByteSlabs,
  ByteWriter,
  type DocumentObject,
  type DocumentValue,
  SHORT_DOCUMENT_BYTES,
  compareValues,
  decodeDocument,
  encodeDocument,
  toPlain,
} from "@kvs/codec";
import { isKvsError, quote } from "@kvs/env";
import {
  BATCH_OPERATIONS_MAX,
  Encoded,
  type FoundDocument,
  type IndexDescription,
  type InsertRequest,
  type RemoveRequest,
  type RequestContext,
  type RequestOf,
  type RowWitness,
  type UpdateRequest,
  type WitnessedRow,
  batchTooLarge,
  checkCollectionName,
  protocolError,
} from "@kvs/protocol";
import { type Evaluation, type VersionedValue, type WriteCall, timestampToMs } from "@kvs/txn";
import { type Catalogs, describeIndexes, newCatalogsOf } from "../indexes/catalog.ts";
import { showValue } from "../language/show-value.ts";
import { limitedSpace } from "../language/sort/external-sorter.ts";
import { type CompiledUpdate } from "../language/update/compile-update.ts";
import { traced } from "../language/update/update-trace.ts";
import { CollectionView, type DocumentSource } from "../plans/collection-view.ts";
import {
  NewKeys,
  duplicateId,
  idOf,
  checkedIdKey,
  requireDistinct,
  idKeyOf,
  versionMismatch,
} from "../rows/document-id.ts";
import {
  Insertion,
  ROW_HEAD_BYTES,
  type SplitDocument,
  documentRow,
  splitChecked,
  splitInTurns,
  splitReplacement,
  splitReplacementInTurns,
} from "../rows/document-input.ts";
import { firstTaken } from "../rows/first-taken.ts";
import { isoTime } from "../rows/iso-time.ts";
import { seriesError } from "../indexes/series/series-options.ts";
import { PointInsertion } from "./append-points.ts";
import { type CollectionRows, mutationsFor } from "./mutations-for.ts";
import { checkSequences } from "./ordered-writes.ts";
import { objectWith } from "./queries.ts";
import { KEYS_AT_ONCE_MAX, type RowAccess, type WriteOrigin } from "../rows/row-access.ts";
import { decodeDocumentRow, rowKey, storedDocument } from "../rows/rows.ts";
import { type SessionRow } from "../rows/session-rows.ts";
import { type SpaceList, whileMoved } from "../indexes/space-list.ts";
import { PartSize, type DocumentChange } from "../rows/write-parts.ts";

/** Copying such a document takes as long as reading it: half a millisecond a megabyte. */
const LONG_BYTES: number = 1 << 20;
/** Keys that an insert makes between two looks at the clock. */
const UNCHECKED_KEYS = 64;

export interface DocumentRowsDependencies {
  readonly database: string;
  readonly rows: RowAccess;
  readonly spaces: SpaceList;
  readonly bypassesValidation?: boolean;
  readonly part?: PartSize | undefined;
  /** Where inserts go, whatever collection they name: see `CollectionService.replace`. */
  readonly unnamedSpace?: number | undefined;
}

/** The documents of one database, in its collections. */
export class DocumentRows {
  readonly rows: RowAccess;
  readonly catalogs: Catalogs;
  /** Where new rows lie. */
  readonly memory: ByteSlabs = new ByteSlabs();
  /** Counts all that is written through this object, if that is a part of a longer write. */
  readonly part: PartSize | undefined;
  readonly #database: string;
  readonly #spaces: SpaceList;
  readonly #bypassesValidation: boolean;
  readonly #unnamedSpace: number | undefined;
  #encoder: ByteWriter | undefined;

  constructor(deps: DocumentRowsDependencies) {
    this.#database = deps.database;
    this.rows = deps.rows;
    this.part = deps.part;
    this.#unnamedSpace = deps.unnamedSpace;
    this.#spaces = deps.spaces;
    this.catalogs = deps.spaces.catalogs;
    this.#bypassesValidation = deps.bypassesValidation === true;
  }

  get database(): string {
    return this.#database;
  }

  /** The same documents, reached through a transaction. */
  within(rows: RowAccess, bypassesValidation: boolean = this.#bypassesValidation): DocumentRows {
    return new DocumentRows({ ...this.#deps(), rows, bypassesValidation });
  }

  /** The same documents, for one try of a part of a longer write: see write-parts.ts. */
  asPart(): DocumentRows {
    return new DocumentRows({ ...this.#deps(), part: new PartSize() });
  }

  /** Documents whose inserts fill a space that has no name yet. */
  inUnnamed(unnamedSpace: number): DocumentRows {
    return new DocumentRows({ ...this.#deps(), unnamedSpace });
  }

  #deps(): DocumentRowsDependencies {
    const { database, rows, part } = this;
    const bypassesValidation = this.#bypassesValidation;
    const unnamedSpace = this.#unnamedSpace;
    return { database, rows, spaces: this.#spaces, bypassesValidation, part, unnamedSpace };
  }

  /** What `mutationsFor` takes, for the space that `space` gave. */
  target(collection: string, space: number, replaces = false): CollectionRows {
    const { rows, catalogs, part } = this;
    const requireNamed = (): void => {
      if (space !== this.#unnamedSpace) this.#spaces.requireNamed(space, collection);
    };
    const bypassesValidation = this.#bypassesValidation;
    const marksReplaced = replaces && this.#spaces.isLogging;
    return { space, rows, catalogs, requireNamed, bypassesValidation, marksReplaced, part };
  }

  /** An update for one document, which notes for the change log what it changes, if the log is on. */
  traced(update: CompiledUpdate): CompiledUpdate {
    return this.#spaces.isLogging ? traced(update) : update;
  }

  /** The collation of the collection, for the space that `space` gave. */
  collationOf(space: number | undefined): object | undefined {
    return newCatalogsOf(this.rows)?.collationOf(space) ?? this.#spaces.collationOf(space);
  }

  /** Whether the collection is a time series, for the space that `space` gave. */
  isSeries(space: number | undefined): boolean {
    return this.#spaces.isSeries(space);
  }

  /** @param makes Whether it is made if there is none. @throws {KvsError} `QUERY_BAD_NAME`. */
  space(collection: string, makes = false): number | undefined | Promise<number | undefined> {
    checkCollectionName(collection);
    if (makes) return this.#ensureSpace(collection);
    return this.#spaces.findFor(this.rows, this.#database, "collection", collection);
  }

  /** @param session Its row is written with the documents. */
  async insert(
    request: InsertRequest,
    context: RequestContext,
    session?: SessionRow,
  ): Promise<DocumentValue[]> {
    const { collection, documents } = request;
    checkCollectionName(collection);
    if (documents.length > BATCH_OPERATIONS_MAX) throw batchTooLarge(documents.length);
    if (documents.length === 0) return [];
    if (request.sequences !== undefined) checkSequences(request.sequences, documents.length);
    if (this.#spaces.knownSeries(this.#database, collection) !== undefined)
      return this.#insertPoints(request, context, session);
    if (isLong(documents)) {
      const { write, witness } = context;
      return whileMoved((isFirst) =>
        this.#insertInTurns(request, isFirst ? context : { write, witness }, session),
      ).catch((error: unknown) => this.#insertIfSeries(error, request, context, session));
    }
    this.#encoder ??= new ByteWriter({ initialBytes: 1024 });
    const insertion = new Insertion(this.#encoder, this.rows.uuids, request.ids);
    for (const document of documents) {
      if (document instanceof Encoded) insertion.addEncoded(document.bytes);
      else insertion.add(document);
    }
    const { ids } = insertion;
    const rows = insertion.rows(this.memory); // the encoder is used again
    const newKeys = new NewKeys(this.#encoder);
    try {
      for (const id of ids) newKeys.add(id);
      if (!newKeys.isAscending) requireDistinct(collection, ids, new Set());
    } catch (error) {
      return this.#insertIfSeries(error, request, context, session);
    }
    const write = (space: number, call?: WriteCall): Promise<unknown> => {
      const keys = newKeys.in(space);
      return this.#writeNew({
        collection,
        space,
        keys,
        ids,
        rows,
        sequences: request.sequences,
        call,
        hasOnlyOldTypes: insertion.hasOnlyOldTypes,
        origin: context,
        session,
      });
    };
    await whileMoved(() => {
      const space = this.#ensureSpace(collection);
      return typeof space === "number" ? write(space) : this.#whenFound(space, write);
    });
    return ids;
  }

  async #insertPoints(
    request: InsertRequest,
    context: RequestContext,
    session: SessionRow | undefined,
  ): Promise<DocumentValue[]> {
    const { collection } = request;
    const insertion = new PointInsertion(request, this.rows);
    const finding = this.#ensureSpace(collection);
    const space = typeof finding === "number" ? finding : await finding;
    try {
      return await insertion.write(this.target(collection, space), context, session);
    } catch (error) {
      if (!isKvsError(error, "COLLECTION_MOVED") || error.outcome !== "none") throw error;
      const now = this.#unnamedSpace ?? this.#spaces.knownSeries(this.#database, collection);
      if (now === space) throw error;
      const { write, witness } = context;
      return this.insert(insertion.request, { write, witness }, session);
    }
  }

  /** The first insert into a time series does not know what it is, and may have refused ids that it takes. */
  async #insertIfSeries(
    error: unknown,
    request: InsertRequest,
    { write, witness }: RequestContext,
    session: SessionRow | undefined,
  ): Promise<DocumentValue[]> {
    if (!isKvsError(error, "DUPLICATE_ID", "QUERY_BAD_ID")) throw error;
    const call = this.rows.begin(false);
    try {
      if (!(await this.#spaces.isSeriesFor(this.rows, this.#database, request.collection)))
        throw error;
      return await this.#insertPoints(request, { write, witness }, session);
    } finally {
      this.rows.end(call);
    }
  }

  /** Lets others have their turns in between. */
  async #insertInTurns(
    { collection, documents, ids: given, sequences }: InsertRequest,
    context: RequestContext,
    session: SessionRow | undefined,
  ): Promise<DocumentValue[]> {
    const { budget } = this.rows;
    const insertion = new Insertion(
      new ByteWriter({ initialBytes: encodedBytes(documents) + documents.length * ROW_HEAD_BYTES }),
      this.rows.uuids,
      given,
    );
    const { ids } = insertion;
    const call = this.rows.begin();
    const release = context.hold?.();
    try {
      for (const document of documents) {
        const hasTime = budget.wait();
        if (hasTime !== undefined) await hasTime;
        if (!(document instanceof Encoded)) insertion.add(document);
        else if (document.bytes.length <= SHORT_DOCUMENT_BYTES)
          insertion.addEncoded(document.bytes);
        else await insertion.addInTurns(document.bytes, budget);
      }
      const newKeys = await this.#keysInTurns(collection, ids);
      const space = await this.#ensureSpace(collection);
      const keys = newKeys.in(space);
      const rows = insertion.rows(this.memory);
      const locked = session === undefined ? keys : [...keys, session.key];
      const named = keys.length > KEYS_AT_ONCE_MAX ? await this.#withLockKeys(call, locked) : call;
      const written = this.#writeNew({
        collection,
        space,
        keys,
        ids,
        rows,
        sequences,
        call: named,
        hasOnlyOldTypes: insertion.hasOnlyOldTypes,
        origin: context,
        session,
      });
      release?.();
      await written;
    } finally {
      release?.();
      this.rows.end(call);
    }
    return ids;
  }

  /** @throws {KvsError} `QUERY_BAD_ID`, `DUPLICATE_ID`. */
  async #keysInTurns(collection: string, ids: readonly DocumentValue[]): Promise<NewKeys> {
    const keys = new NewKeys(new ByteWriter());
    for (let at = 0; at < ids.length; at++) {
      if (at % UNCHECKED_KEYS === 0) await this.rows.budget.wait();
      keys.add(ids[at]!);
    }
    if (keys.isAscending) return keys;
    const seen = new Set<string>();
    for (let from = 0; from < ids.length; from += KEYS_AT_ONCE_MAX) {
      if (from > 0) await this.rows.budget.wait();
      requireDistinct(collection, ids.slice(from, from + KEYS_AT_ONCE_MAX), seen);
    }
    return keys;
  }

  #withLockKeys(call: WriteCall, keys: readonly Uint8Array[]): WriteCall | Promise<WriteCall> {
    return this.rows.type === "store" ? this.rows.withLockKeys(call, keys) : call;
  }

  async fetch(collection: string, id: DocumentValue): Promise<FoundDocument | undefined> {
    const found = await this.#find(collection, checkedIdKey(id));
    if (found === undefined) return undefined;
    if (found.value.length > LONG_BYTES) await this.rows.budget.begin(); // its answer has a turn of its own
    return withId(id, found.value);
  }

  /** The document with what the database knows of it. */
  async fetchEnvelope(
    { collection, id }: RequestOf<"fetchEnvelope">,
    { decodes, witness }: RequestContext,
  ): Promise<FoundDocument | undefined> {
    const found = await this.#find(collection, checkedIdKey(id), witness);
    if (found === undefined) return undefined;
    const { version: _version, data: stored, hasId } = decodeDocumentRow(found.value);
    const { id: _id, rest: data } = hasId
      ? await splitInTurns(stored, this.rows.budget)
      : { id, rest: stored };
    const head = { _id, _version, _timestamp: isoTime(timestampToMs(found.version)) };
    if (decodes !== true) return { data: objectWith(head, "data", data) };
    return { data, whole: { ...head, _id: toPlain(_id!), data: decodeDocument(data) } };
  }

  async update(request: UpdateRequest, context: RequestContext): Promise<boolean> {
    const { collection, id, replacement, upsert = false } = request;
    checkCollectionName(collection);
    const { ifVersion } = request;
    const target = {
      collection,
      idKey: checkedIdKey(id),
      ifVersion,
      makes: upsert,
      origin: context,
    };
    if (!(replacement instanceof Encoded)) {
      const document = splitChecked(encodeDocument(replacement as DocumentObject));
      return this.#writeOne(target, replacing(request, document, this.memory));
    }
    if (replacement.bytes.length <= SHORT_DOCUMENT_BYTES) {
      return this.#writeOne(
        target,
        replacing(request, splitReplacement(replacement.bytes), this.memory),
      );
    }
    const call = this.rows.begin();
    const release = context.hold?.();
    try {
      const document = await splitReplacementInTurns(replacement.bytes, this.rows.budget);
      const long = { ...target, call, isLong: document.rest.length > LONG_BYTES };
      const written = this.#writeOne(long, replacing(request, document, this.memory));
      release?.();
      return await written;
    } finally {
      release?.();
      this.rows.end(call);
    }
  }

  async remove(request: RemoveRequest, context: RequestContext): Promise<boolean> {
    const { collection, id, ifVersion } = request;
    checkCollectionName(collection);
    const target = {
      collection,
      idKey: checkedIdKey(id),
      ifVersion,
      makes: false,
      origin: context,
    };
    return this.#writeOne(target, (key, before, demanded) => {
      requireVersion(id, demanded, before);
      return before === undefined ? [] : [{ type: "delete", key, before }];
    });
  }

  async indexes(collection: string): Promise<IndexDescription[]> {
    const view = await this.source(collection).open();
    try {
      return describeIndexes(view === undefined ? { indexes: [] } : (await view.catalog()).entry);
    } finally {
      view?.close();
    }
  }

  /**
   * Where a query finds the documents of a collection.
   *
   * @throws {KvsError} `QUERY_BAD_NAME`.
   */
  source(
    collection: string,
    context: Pick<RequestContext, "memoryBytes" | "memoryQuota" | "kill" | "queries" | "span"> = {},
  ): DocumentSource {
    checkCollectionName(collection);
    const { kill, queries: observer, span } = context;
    const { budget: turns, sortSpace, clock, slowQueries, shortcuts } = this.rows;
    return {
      database: this.#database,
      collection,
      slowQueries,
      shortcuts,
      observer,
      transactionId:
        slowQueries && this.rows.type === "transaction" ? this.rows.transactionId : undefined,
      traceId: span?.traceId,
      kill,
      clock,
      turns,
      sortSpace: limitedSpace(sortSpace, context),
      expressionScope: () => ({
        nowMs: (this.rows.valueSource ?? this.rows).nowMs(),
        random: this.rows.random,
        timeZones: this.rows.timeZones,
      }),
      collation: () =>
        newCatalogsOf(this.rows)?.collationOf(collection) ??
        this.#spaces.collationFor(this.rows, this.#database, collection),
      isSeries: () => this.#spaces.isSeriesFor(this.rows, this.#database, collection),
      open: () => this.#open(collection),
      untilCommit: this.rows.type === "store" ? this.rows.untilCommit : undefined,
      byId: async (id) => {
        const idKey = idKeyOf(id);
        const found = idKey && (await this.#find(collection, idKey));
        return found && withId(id, found.value);
      },
    };
  }

  async #find(
    collection: string,
    idKey: Uint8Array,
    witness?: RowWitness,
  ): Promise<VersionedValue | undefined> {
    let space = await this.space(collection);
    while (space !== undefined) {
      const reading = this.rows.read(rowKey(space, idKey));
      const found = reading instanceof Promise ? await reading : reading;
      const now = this.#spaces.isNamed(space, collection) ? space : await this.space(collection);
      if (found === undefined && this.isSeries(now)) throw notById(collection);
      witness?.found(rowKey(space, idKey), witnessed(found));
      if (now === space) return found;
      space = now;
    }
    return undefined;
  }

  async #open(collection: string): Promise<CollectionView | undefined> {
    const finding = this.space(collection);
    let space = finding instanceof Promise ? await finding : finding;
    while (space !== undefined) {
      const viewing = this.rows.view();
      const view = new CollectionView(
        space,
        viewing instanceof Promise ? await viewing : viewing,
        this.catalogs,
      );
      try {
        space = this.#spaces.isNamed(space, collection) ? space : await this.space(collection);
      } catch (error) {
        view.close();
        throw error;
      }
      if (space === view.space) return view;
      view.close();
    }
    return undefined;
  }

  /** Changes one document. @returns Whether there was something to change. */
  #writeOne(target: WriteTarget, evaluate: RowEvaluator): Promise<boolean> {
    return whileMoved((isFirst) =>
      this.#writeOnce(isFirst ? target : { ...target, call: undefined }, evaluate),
    );
  }

  #writeOnce(target: WriteTarget, evaluate: RowEvaluator): Promise<boolean> {
    const { collection, idKey, ifVersion, makes, origin } = target;
    const [{ rows }, { witness }] = [this, origin];
    const write = async (space: number | undefined, call = target.call): Promise<boolean> => {
      if (space === undefined) return evaluate(idKey, undefined, ifVersion).length > 0;
      if (this.isSeries(space)) throw notById(collection);
      const key = rowKey(space, idKey);
      const evaluateFound = (
        found: VersionedValue | undefined,
      ): Evaluation | Promise<Evaluation> => {
        const demanded = witness ? witness.found(key, witnessed(found)) : ifVersion;
        const changes = evaluate(key, found?.value, demanded);
        return mutationsFor(this.target(collection, space, true), changes);
      };
      const evaluateRow = (): Evaluation | Promise<Evaluation> => {
        const reading = rows.readForWrite(key);
        if (target.isLong === true) return this.#afterPause(reading).then(evaluateFound);
        return reading instanceof Promise ? reading.then(evaluateFound) : evaluateFound(reading);
      };
      const version = await rows.write([key], evaluateRow, origin.write, call, origin);
      return version !== undefined;
    };
    const space = this.space(collection, makes);
    if (typeof space === "number") return write(space);
    if (target.call === undefined) return this.#whenFound(space, write);
    return Promise.resolve(space).then(write); // a second place would wait for the first for ever
  }

  async #afterPause<T>(reading: T | Promise<T>): Promise<T> {
    const found = await reading;
    await this.rows.budget.begin();
    return found;
  }

  /** Writes once the space is found, or made: in the place of its call. */
  async #whenFound<S extends number | undefined, R>(
    looking: S | Promise<S>,
    write: (space: S, call: WriteCall) => Promise<R>,
  ): Promise<R> {
    const call = this.rows.begin();
    try {
      return await write(await looking, call);
    } finally {
      this.rows.end(call);
    }
  }

  #ensureSpace(collection: string): number | Promise<number> {
    const known = this.#unnamedSpace ?? newCatalogsOf(this.rows)?.catalogOf(collection)?.space;
    return known ?? this.#spaces.ensureFor(this.rows, this.#database, collection);
  }

  /** Writes rows none of which is there yet. It has its place when this returns. */
  #writeNew({
    collection,
    space,
    keys,
    ids,
    rows,
    sequences,
    call,
    origin,
    session,
    hasOnlyOldTypes,
  }: NewDocuments): Promise<unknown> {
    const target = Object.assign(this.target(collection, space), { hasOnlyOldTypes, sequences });
    const evaluate = (): Evaluation | Promise<Evaluation> => {
      const mutationsIfAbsent = (taken: number): Evaluation | Promise<Evaluation> => {
        if (taken >= 0) throw duplicateId(collection, ids[taken]!);
        origin.witness?.found(keys[0]!, undefined);
        return mutationsFor(
          target,
          keys.map((key, at): DocumentChange => new InsertedRow(key, rows[at]!)),
        );
      };
      const finding = firstTaken(this.rows, keys);
      return finding instanceof Promise
        ? finding.then(mutationsIfAbsent)
        : mutationsIfAbsent(finding);
    };
    if (session === undefined) return this.rows.write(keys, evaluate, origin.write, call, origin);
    const withRow = session.around(evaluate, () => ({ inserted: [...ids.entries()] }));
    return this.rows.write([...keys, session.key], withRow, origin.write, call, origin);
  }
}

/**
 * The change that stores a new document. It is no object literal, because V8 may come to make all objects of a literal
 * in the old space, where they keep their rows until a full collection.
 */
class InsertedRow {
  readonly type = "put";
  readonly before = undefined;
  readonly key: Uint8Array;
  readonly value: Uint8Array;

  constructor(key: Uint8Array, value: Uint8Array) {
    this.key = key;
    this.value = value;
  }
}

export function notById(collection: string): Error {
  const message = `${quote(collection)} is a time series, whose points are not stored by _id; use a filter, as in findOne, updateOne and deleteOne`;
  return seriesError(message, 72);
}

/** The document in a row that was found by its id. */
function withId(
  id: DocumentValue,
  row: Uint8Array,
): { readonly id: string | undefined; readonly data: Uint8Array } {
  const { data, hasId } = decodeDocumentRow(row);
  return { id: hasId ? undefined : (id as string), data };
}

interface WriteTarget {
  readonly collection: string;
  readonly idKey: Uint8Array;
  readonly ifVersion: number | undefined;
  /** Whether the collection is made if it is not there yet. */
  readonly makes: boolean;
  /** Whether reading the old document and copying the new one are too much for one turn. */
  readonly isLong?: boolean;
  /** The caller's write, if it began earlier. */
  readonly call?: WriteCall | undefined;
  /** That a client gave the write. */
  readonly origin: WriteOrigin;
}

/** @param before The row of the document; `undefined` if it is absent. */
type RowEvaluator = (
  key: Uint8Array,
  before: Uint8Array | undefined,
  ifVersion: number | undefined,
) => readonly DocumentChange[];

/** @throws {KvsError} `QUERY_BAD_ID` if the replacement has another `_id`. */
function replacing(
  { id, upsert = false }: UpdateRequest,
  { id: given, rest }: SplitDocument,
  memory: ByteSlabs,
): RowEvaluator {
  if (given !== undefined && compareValues(given, id) !== 0) {
    throw protocolError(
      "QUERY_BAD_ID",
      `the document has the _id ${showValue(given)}, not ${showValue(id)}`,
    );
  }
  return (key, before, ifVersion) => {
    const version = requireVersion(id, ifVersion, before);
    if (before === undefined && !upsert) return [];
    // Equal numbers of different types are one id, and the document keeps its own.
    const kept =
      before === undefined || typeof id === "string" ? id : idOf(storedDocument(key, before));
    return [{ type: "put", key, value: documentRow(version + 1, kept, rest, memory), before }];
  };
}

/** The row of a document, as `RowWitness.found` takes it. */
function witnessed(row: VersionedValue | undefined): WitnessedRow | undefined {
  return row && { version: decodeDocumentRow(row.value).version, commit: row.version };
}

/** The `_version` of a row, 0 if there is none. @throws {KvsError} `VERSION_MISMATCH`. */
function requireVersion(
  id: DocumentValue,
  ifVersion: number | undefined,
  row: Uint8Array | undefined,
): number {
  const version = row === undefined ? 0 : decodeDocumentRow(row).version;
  if (ifVersion !== undefined && ifVersion !== version)
    throw versionMismatch(id, ifVersion, version);
  return version;
}

/** What is to be inserted, by its places in the lists. */
interface NewDocuments {
  readonly collection: string;
  readonly space: number;
  readonly keys: readonly Uint8Array[];
  readonly ids: readonly DocumentValue[];
  readonly rows: readonly Uint8Array[];
  readonly sequences: InsertRequest["sequences"];
  readonly call: WriteCall | undefined;
  readonly origin: WriteOrigin;
  readonly session: SessionRow | undefined;
  readonly hasOnlyOldTypes: boolean;
}

/** Documents that are decoded and evaluated within one turn: some 3 ms. */
const INSERTED_AT_ONCE_MAX = 512;

/** Whether encoded documents take more than a turn. The caller of others has encoded none of them, and waits. */
function isLong(documents: readonly (object | Encoded)[]): boolean {
  if (!(documents[0] instanceof Encoded)) return false;
  if (documents.length > INSERTED_AT_ONCE_MAX) return true;
  return encodedBytes(documents) > SHORT_DOCUMENT_BYTES;
}

function encodedBytes(documents: readonly (object | Encoded)[]): number {
  let bytes = 0;
  for (const document of documents) if (document instanceof Encoded) bytes += document.bytes.length;
  return bytes;
}
