import {
  type ByteSlabs,
  type DocumentObject,
  type DocumentValue,
  compareValues,
  decodeDocument,
  encodeDocument,
  isoOf,
  toPlain,
} from "@kvs/codec/internal";
import { type Soon, andThen, ignoreFailure } from "@kvs/env/internal";
import {
  Encoded,
  type FoundDocument,
  type IndexDescription,
  type RemoveRequest,
  type RequestContext,
  type RequestOf,
  type RowWitness,
  type UpdateRequest,
  type WitnessedRow,
  checkCollectionName,
  protocolError,
} from "@kvs/protocol/internal";
import {
  type Evaluation,
  type VersionedValue,
  type WriteCall,
  dateOfVersion,
} from "@kvs/txn/internal";
import { type Catalogs, describeIndexes } from "../indexes/catalog.ts";
import { type Hold, collectionMoved } from "../indexes/named-writes.ts";
import { type Listed, type SpaceList, listKey, readListed } from "../indexes/space-list.ts";
import { showValue } from "../language/show-value.ts";
import { type CompiledUpdate } from "../language/update/compile-update.ts";
import { traced } from "../language/update/update-trace.ts";
import { type DocumentSource, NO_ID_INDEX } from "../plans/collection-view.ts";
import { checkedIdKey, duplicateId, idOf, versionMismatch } from "../rows/document-id.ts";
import {
  type SplitDocument,
  type RowTarget,
  documentRow,
  splitChecked,
  splitCheckedSoon,
  splitReplacementSoon,
} from "../rows/document-input.ts";
import { type RowAccess } from "../rows/row-access.ts";
import { decodeDocumentRow, rowKey, spaceOfRow, storedDocument } from "../rows/rows.ts";
import { type DocumentChange, PartSize } from "../rows/write-parts.ts";
import {
  CollectionResolver,
  type ResolvedCollection,
  type StoredCollection,
  notById,
} from "./collection-resolver.ts";
import {
  type SourceContext,
  documentIn,
  pinned,
  readById,
  ruledSource,
  sourceOf,
  witnessed,
} from "./collection-source.ts";
import { type CollectionRows, mutationsFor } from "./mutations-for.ts";
import { objectWith } from "./queries.ts";
import type { RuledCollection } from "./ruled-collection.ts";
import { type Ruling, withoutRules } from "./ruling.ts";

/** A longer document is read in one turn and copied in another. Each takes half a millisecond a megabyte. */
const LONG_BYTES: number = 1 << 20;

export interface DocumentRowsDependencies {
  readonly database: string;
  readonly rows: RowAccess;
  readonly spaces: SpaceList;
  readonly bypassesValidation?: boolean;
  readonly part?: PartSize | undefined;
  /** As `CollectionResolver.unnamedSpace`. */
  readonly unnamedSpace?: number | undefined;
  readonly ruling?: Ruling | undefined;
}

/**
 * The documents of one database, as the store or one transaction has them. It answers the requests that name a document by
 * its `_id`, and gives queries and other writes their access to a collection. So this is where the rules of a ruled caller apply.
 */
export class DocumentRows {
  readonly rows: RowAccess;
  readonly catalogs: Catalogs;
  readonly resolver: CollectionResolver;
  /** The memory for new rows. */
  readonly memory: ByteSlabs;
  /** Counts all that is written through this object, if that is a part of a longer write. */
  readonly part: PartSize | undefined;
  readonly ruling: Ruling | undefined;
  readonly #spaces: SpaceList;
  readonly #bypassesValidation: boolean;

  constructor(deps: DocumentRowsDependencies) {
    this.rows = deps.rows;
    this.catalogs = deps.spaces.catalogs;
    this.resolver = new CollectionResolver(
      deps.database,
      deps.rows,
      deps.spaces,
      deps.unnamedSpace,
    );
    this.memory = deps.spaces.catalogs.scratch.memory;
    this.part = deps.part;
    this.ruling = deps.ruling;
    this.#spaces = deps.spaces;
    this.#bypassesValidation = deps.bypassesValidation === true;
  }

  get database(): string {
    return this.resolver.database;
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
    const { database, rows, spaces, unnamedSpace } = this.resolver;
    const bypassesValidation = this.#bypassesValidation;
    return {
      database,
      rows,
      spaces,
      bypassesValidation,
      part: this.part,
      unnamedSpace,
      ruling: this.ruling,
    };
  }

  /** As `CollectionResolver.space`. */
  space(collection: string, creates = false): Soon<number | undefined> {
    return this.resolver.space(collection, creates);
  }

  /** Where a query finds the documents of a collection. @throws {KvsError} `QUERY_BAD_NAME`. */
  source(collection: string, context: SourceContext = {}): DocumentSource {
    const source = sourceOf(this.resolver, collection, context);
    if (this.ruling === undefined) return source;
    const ruled = this.#ruled(collection);
    return ruledSource(pinned(source, this.resolver, ruled.space, this.ruling.view), ruled);
  }

  /** A test of rows that fails for the hidden ones, before it has seen them. */
  onlyShown({ name, space }: StoredCollection, test: RowTest): RowTest {
    if (this.ruling === undefined) return test;
    const ruled = this.#ruled(name, space);
    return async (key, row) => (await ruled.shows(storedDocument(key, row))) && test(key, row);
  }

  /** The row, or `undefined` if it is hidden from the ruled caller. */
  async #ifShown(
    name: string,
    key: Uint8Array,
    row: VersionedValue | undefined,
  ): Promise<VersionedValue | undefined> {
    const ruled = this.#ruled(name, spaceOfRow(key));
    return row && (await ruled.shows(storedDocument(key, row.value))) ? row : undefined;
  }

  /** @param space The one that a write has found under the name. */
  #ruled(name: string, space?: number): RuledCollection {
    const ruled = this.ruling!.collections.find((each) => each.name === name);
    if (ruled === undefined) throw withoutRules(name);
    if (space !== undefined && space !== ruled.space) throw collectionMoved(name);
    return ruled;
  }

  #readById(
    collection: string,
    id: DocumentValue,
    witness?: RequestContext["witness"],
  ): ReturnType<typeof readById> {
    const idKey = checkedIdKey(id);
    return this.ruling === undefined
      ? readById(this.resolver, collection, idKey, { witness })
      : this.#readShown(collection, idKey, witness);
  }

  async #readShown(
    collection: string,
    idKey: Uint8Array,
    witness: RequestContext["witness"],
  ): Promise<VersionedValue | undefined> {
    const key = rowKey(this.#ruled(collection).space, idKey);
    const found = await this.#ifShown(
      collection,
      key,
      await (this.ruling!.view ?? this.rows).read(key),
    );
    witness?.found(key, witnessed(found));
    return found;
  }

  /** What `mutationsFor` takes for a write of this collection. @param replaces Whether the write replaces whole documents. */
  target(
    collection: StoredCollection,
    replaces = false,
    update?: CollectionRows["update"],
  ): CollectionRows {
    const { rows, catalogs, part } = this;
    const { space } = collection;
    const requireNamed = (): void => this.resolver.requireUnchanged(collection);
    const bypassesValidation = this.#bypassesValidation;
    const marksReplaced = replaces && this.#spaces.isLogging;
    const ruled = this.ruling && this.#ruled(collection.name, space);
    return {
      space,
      rows,
      catalogs,
      requireNamed,
      creatingRow: () => this.resolver.creatingRow(space),
      bypassesValidation,
      marksReplaced,
      part,
      ruled,
      update,
    };
  }

  /** The update for one document. While the change log is on, it notes the paths that it changes. */
  traced(update: CompiledUpdate): CompiledUpdate {
    return this.#spaces.isLogging ? traced(update) : update;
  }

  async indexes(collection: string): Promise<IndexDescription[]> {
    const view = await this.source(collection).open();
    try {
      return describeIndexes(view === undefined ? { indexes: [] } : (await view.catalog()).entry);
    } finally {
      view?.close();
    }
  }

  fetch(collection: string, id: DocumentValue): Soon<FoundDocument | undefined> {
    return andThen(this.#readById(collection, id), (found) => {
      if (found === NO_ID_INDEX) throw notById(collection);
      if (found === undefined) return undefined;
      const document = documentIn(found.value, id);
      if (found.value.length <= LONG_BYTES) return document;
      return andThen(this.rows.budget.begin(), () => document); // its answer has a turn of its own
    });
  }

  /** The document together with its version and the time of its last write. */
  async fetchEnvelope(
    request: RequestOf<"fetchEnvelope">,
    context: RequestContext,
  ): Promise<FoundDocument | undefined> {
    const { collection, id } = request;
    const { decodes, witness } = context;
    const read = new KeyWitness();
    const found = await this.#readById(collection, id, read);
    if (found === NO_ID_INDEX) throw notById(collection);
    if (found === undefined) return undefined;
    const { space, versionBase = 0 } = await this.#listed(collection);
    if (space !== spaceOfRow(read.key!)) {
      if (this.ruling !== undefined) throw collectionMoved(collection);
      return this.fetchEnvelope(request, context);
    }
    const { version, data: stored, hasId } = decodeDocumentRow(found.value);
    const _version = version + versionBase;
    witness?.found(read.key!, { version: _version, commit: found.version });
    const { id: _id, rest: data } = hasId
      ? await splitCheckedSoon(stored, this.rows.budget)
      : { id, rest: stored };
    const leads = this.rows.leads.current();
    const dateMs = dateOfVersion(leads instanceof Promise ? await leads : leads, found.version);
    const head = { _id, _version, _timestamp: isoOf(dateMs) };
    if (decodes !== true) return { data: objectWith(head, "data", data) };
    return { data, whole: { ...head, _id: toPlain(_id!), data: decodeDocument(data) } };
  }

  #listed(collection: string): Soon<Listed> {
    const view = this.ruling?.view;
    if (view === undefined) return this.#spaces.listedFor(this.rows, this.database, collection);
    return andThen(view.read(listKey(this.database, "collection", collection)), readListed);
  }

  /** Replaces a document. @returns Whether it has written one. */
  async update(request: UpdateRequest, context: RequestContext): Promise<boolean> {
    const { collection, id, replacement, ifVersion, upsert = false } = request;
    checkCollectionName(collection);
    const idKey = checkedIdKey(id);
    const target = { collection, id, idKey, ifVersion, creates: upsert, origin: context };
    const splitting =
      replacement instanceof Encoded
        ? splitReplacementSoon(replacement.bytes, this.rows.budget)
        : splitChecked(encodeDocument(replacement as DocumentObject));
    if (!(splitting instanceof Promise))
      return this.#writeOne(target, replacing(request, splitting, this));
    splitting.catch(ignoreFailure); // the first try reports it, which may begin later
    const attempt = (hold: Hold): Promise<boolean> =>
      // The check of a long document takes several turns.
      this.#inPlace(hold, async () => {
        const document = await splitting;
        const long = { ...target, isLong: document.rest.length > LONG_BYTES };
        const evaluate = replacing(request, document, this);
        const resolved = await this.resolver.resolve(collection, upsert);
        return (call) => this.#writeRow(resolved, long, evaluate, call);
      });
    return this.resolver.runWrite(collection, { attempt }, context.hold);
  }

  /** Deletes a document. @returns Whether there was one. */
  async remove(request: RemoveRequest, context: RequestContext): Promise<boolean> {
    const { collection, id, ifVersion } = request;
    checkCollectionName(collection);
    const idKey = checkedIdKey(id);
    const target = { collection, id, idKey, ifVersion, creates: false, origin: context };
    return this.#writeOne(target, (key, before) =>
      before === undefined ? [] : [{ type: "delete", key, before }],
    );
  }

  /** Changes one document. @returns Whether there was something to change. */
  #writeOne(target: WriteTarget, evaluate: RowEvaluator): Promise<boolean> {
    const attempt = (hold: Hold): Promise<boolean> => {
      const resolving = this.resolver.resolve(target.collection, target.creates);
      if (!(resolving instanceof Promise)) return this.#writeRow(resolving, target, evaluate);
      return this.#inPlace(hold, async () => {
        const resolved = await resolving;
        return (call) => this.#writeRow(resolved, target, evaluate, call);
      });
    };
    return this.resolver.runWrite(target.collection, { attempt }, target.origin.hold);
  }

  async #writeRow(
    collection: ResolvedCollection,
    { id, idKey, ifVersion, isLong, origin }: WriteTarget,
    evaluate: RowEvaluator,
    call?: WriteCall,
  ): Promise<boolean> {
    if (collection.type === "absent") {
      requireVersion(id, ifVersion);
      return false;
    }
    if (collection.type !== "documents") throw notById(collection.name);
    const [{ rows }, { witness }] = [this, origin];
    const key = rowKey(collection.space, idKey);
    const evaluateFound = (
      found: VersionedValue | undefined,
      isHidden = false,
    ): Soon<Evaluation> => {
      if (witness !== undefined || ifVersion !== undefined) {
        const row = this.#witnessed(collection, found);
        requireVersion(id, witness ? witness.found(key, row) : ifVersion, row?.version);
      }
      const changes = evaluate(key, found?.value);
      if (isHidden && changes[0]?.type === "put")
        throw duplicateId(collection.name, idOf(storedDocument(key, changes[0].value)));
      const target = this.target(collection, true);
      return mutationsFor(witness ? { ...target, witness } : target, changes);
    };
    const evaluateRow = (): Soon<Evaluation> => {
      const reading = rows.readForWrite(key);
      if (this.ruling !== undefined) {
        return andThen(reading, (row) =>
          andThen(this.#ifShown(collection.name, key, row), (shown) =>
            evaluateFound(shown, shown !== row),
          ),
        );
      }
      return andThen(isLong === true ? this.#afterPause(reading) : reading, evaluateFound);
    };
    const version = await rows.write([key], evaluateRow, origin.write, call, origin);
    return version !== undefined;
  }

  /** The `_version` and the commit of a row that a write has found. */
  #witnessed(
    collection: StoredCollection,
    found: VersionedValue | undefined,
  ): WitnessedRow | undefined {
    const base = this.resolver.versionBaseOf(collection);
    const row = witnessed(found);
    return row && { ...row, version: row.version + base };
  }

  async #afterPause<T>(reading: Soon<T>): Promise<T> {
    const found = await reading;
    await this.rows.budget.begin();
    return found;
  }

  /** Prepares a write and then makes it. No later write overtakes it meanwhile. */
  async #inPlace(
    hold: Hold,
    prepare: () => Promise<(call: WriteCall) => Promise<boolean>>,
  ): Promise<boolean> {
    const call = this.rows.begin();
    const release = hold?.();
    try {
      const written = (await prepare())(call);
      release?.();
      return await written;
    } finally {
      release?.();
      this.rows.end(call);
    }
  }
}

type RowTest = (key: Uint8Array, row: Uint8Array) => Soon<boolean>;

/** The document that a replacement or a removal names. */
interface WriteTarget {
  readonly collection: string;
  readonly id: DocumentValue;
  readonly idKey: Uint8Array;
  readonly ifVersion: number | undefined;
  /** Whether the collection is created if it is absent. */
  readonly creates: boolean;
  /** Whether reading the old document and copying the new one are too much for one turn. */
  readonly isLong?: boolean;
  readonly origin: RequestContext;
}

/** @param before The row of the document; `undefined` if it is absent. */
type RowEvaluator = (key: Uint8Array, before: Uint8Array | undefined) => readonly DocumentChange[];

/** @throws {KvsError} `QUERY_BAD_ID` if the replacement has another `_id`. */
function replacing(
  { id, upsert = false }: UpdateRequest,
  { id: given, rest }: SplitDocument,
  target: RowTarget,
): RowEvaluator {
  if (given !== undefined && compareValues(given, id) !== 0) {
    throw protocolError(
      "QUERY_BAD_ID",
      `the document's _id must be ${showValue(id)}, but got ${showValue(given)}`,
    );
  }
  return (key, before) => {
    if (before === undefined && !upsert) return [];
    const version = before === undefined ? 0 : decodeDocumentRow(before).version;
    // Equal numbers of different types are one id, and the document keeps its own.
    const kept =
      before === undefined || typeof id === "string" ? id : idOf(storedDocument(key, before));
    return [{ type: "put", key, value: documentRow(version + 1, kept, rest, target), before }];
  };
}

/** @param version Omitted if the document is absent. @throws {KvsError} `VERSION_MISMATCH`. */
function requireVersion(id: DocumentValue, ifVersion: number | undefined, version = 0): void {
  if (ifVersion !== undefined && ifVersion !== version)
    throw versionMismatch(id, ifVersion, version);
}

/** Learns the row key that a read by `_id` has used, and so the space of its document. */
class KeyWitness implements RowWitness {
  key: Uint8Array | undefined;

  found(key: Uint8Array): undefined {
    this.key = key;
  }

  committed(): void {}
}
