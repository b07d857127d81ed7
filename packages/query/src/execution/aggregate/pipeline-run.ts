import {
  type AnyDocument,
  DOCUMENT_MAX_BYTES,
  type DocumentValue,
  type MemberNames,
  type Turns,
  checkDocumentSoon,
  encodeDocument,
} from "@kvs/codec/internal";
import {
  KvsError,
  ManyFields,
  type Reservation,
  type Shortcuts,
  type Soon,
  finish,
  isKvsError,
} from "@kvs/env/internal";
import { type MemoryLimits, protocolError } from "@kvs/protocol/internal";
import { CollectionView, type DocumentSource, NO_ID_INDEX } from "../../plans/collection-view.ts";
import { rowKeyOfId } from "../../rows/document-id.ts";
import { type DocumentRows } from "../document-rows.ts";
import { type RowView, sharedView } from "../../rows/row-access.ts";
import { QueryMeter } from "../../plans/query-meter.ts";
import { queryError } from "../../language/query-error.ts";
import {
  ExternalSorter,
  type SortSpace,
  limitedSpace,
  sizeOf,
} from "../../language/sort/external-sorter.ts";
import { type SortSpec } from "../../language/sort/sort-spec.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import { type UpdateContext } from "../../language/update/effort.ts";
import { writeInTurns } from "../../language/update/pipeline-update.ts";
import { Rewrite } from "../../language/update/rewrite.ts";
import { PipelineMemory } from "./pipeline-memory.ts";
import { metaOf, withMeta } from "../../language/document-meta.ts";
import type { Thresholds } from "../../rows/thresholds.ts";
import { type Decoding, withMembers } from "../../language/stored-members.ts";
import { type PathReader } from "../../language/stored/path-reader.ts";
import { type SourceContext, sourceOf } from "../collection-source.ts";

/** Sorts that are under way at once, as in the branches of a `$facet`. Each takes a megabyte even when there is no room. */
const SORTS_MAX = 32;
/** A longer result is encoded over several turns. */
const AT_ONCE = { maxBytes: 256 << 10 };

/**
 * What all stages of one pipeline share, those of its sub-pipelines too: snapshot, time and memory.
 *
 * 1. It reads only the collections that `open` was given: rights were checked for those.
 * 2. `close` gives everything back at any moment, also what stages hold that never end. Their next pause then fails.
 */
export class PipelineRun extends ManyFields implements Turns {
  readonly memory: PipelineMemory;
  readonly meter: QueryMeter;
  readonly scope: UpdateContext;
  readonly shortDocument: Turns["shortDocument"];
  /** 0 for no limit. */
  maxTimeMS = 0;
  /** Whether the answer is an explanation. */
  isExplained = false;
  /** Stages that have been compiled. */
  stageCount = 0;
  /** The own collation of the first collection that `open` was given. */
  firstCollation: object | undefined;
  /** Is called once, at the end of `close`. */
  onClose: (() => void) | undefined;
  readonly #documents: DocumentRows;
  readonly #context: SourceContext;
  readonly #space: SortSpace;
  readonly #decoding: Decoding;
  readonly #sources = new Map<string, DocumentSource>();
  readonly #sorters = new Set<ExternalSorter>();
  /** Its own query, and the latest of a sub-pipeline. */
  readonly #queries: { readonly heldBytes: number }[] = [];
  /** Each gives back the memory of a large filter. */
  readonly #heldFilters: Reservation[] = [];
  #view: RowView | undefined;
  #isClosed = false;

  constructor(
    documents: DocumentRows,
    { memoryBytes, memoryQuota }: MemoryLimits,
    { queries, scans, span, insertionOrder }: SourceContext = {},
  ) {
    super();
    const { rows } = documents;
    const { random, timeZones } = rows;
    this.#documents = documents;
    this.#context = { memoryBytes, memoryQuota, queries, scans, span, insertionOrder };
    this.#space = limitedSpace(rows.sortSpace, this.#context);
    this.#decoding = { turns: this, decoding: this.#space.decoding };
    this.shortDocument = rows.budget.shortDocument;
    this.memory = new PipelineMemory(this.#space);
    this.meter = new QueryMeter(rows.clock);
    const nowMs = Math.floor(rows.valueSource?.nowMs() ?? rows.calendarMs());
    this.scope = { nowMs, random, timeZones, turns: this };
  }

  get database(): string {
    return this.#documents.database;
  }

  get isRuled(): boolean {
    return this.#documents.ruling !== undefined;
  }

  get thresholds(): Thresholds {
    return this.#documents.rows.thresholds;
  }

  get budget(): SortSpace["budget"] {
    return this.#space.budget;
  }

  get shortcuts(): Shortcuts {
    return this.#documents.rows.shortcuts;
  }

  /** Of the stored documents that its queries hold between two steps. */
  get heldBytes(): number {
    return this.#queries.reduce((bytes, { heldBytes }) => bytes + heldBytes, 0);
  }

  /**
   * Counts the filter of a stage until the pipeline ends, since the stage keeps it before and after it reads.
   *
   * @returns The plan for the stage, whose executions count nothing more.
   * @throws {KvsError} `MEMORY_LIMIT`, `CANCELED`.
   */
  holding<Plan extends { readonly sizeBytes: number }>(plan: Plan): Plan {
    const { filters, quota } = this.#whileOpen(this.#space);
    const held = filters?.hold(plan.sizeBytes, quota);
    if (held === undefined) return plan;
    this.#heldFilters.push(held);
    return { ...plan, sizeBytes: 0 };
  }

  /** Has `heldBytes` count a query that begins. */
  counting<T extends { readonly heldBytes: number }>(query: T, isNested: boolean): T {
    this.#queries[Number(isNested)] = query;
    return query;
  }

  /** Takes the moment that the pipeline sees. @throws {KvsError} `QUERY_BAD_NAME`. */
  async open(collections: readonly string[]): Promise<void> {
    const documents = this.#documents;
    if (this.isRuled) {
      // These sources are of one moment already.
      const own = { turns: this, expressionScope: () => this.scope };
      for (const name of collections)
        this.#sources.set(name, { ...documents.source(name, this.#context), ...own });
      return;
    }
    const find = async (): Promise<(number | undefined)[]> => {
      const found = [];
      for (const name of collections) found.push(await documents.space(name));
      return found;
    };
    let spaces = await find();
    // A collection may be made or renamed just before the moment.
    for (let before; before?.join() !== spaces.join(); [before, spaces] = [spaces, await find()]) {
      this.#view?.close();
      this.#view = await documents.rows.view();
    }
    const shared = sharedView(this.#view!);
    for (const [at, name] of collections.entries()) {
      const space = spaces[at];
      const collection =
        space === undefined ? undefined : new CollectionView(space, shared, documents.catalogs);
      this.#sources.set(name, this.#sourceOf(name, collection));
    }
    if (spaces[0] !== undefined)
      this.firstCollation = await documents.source(collections[0]!).collation?.();
  }

  #sourceOf(name: string, collection: CollectionView | undefined): DocumentSource {
    const isSeries = async (): Promise<boolean> =>
      (await collection?.catalog())?.series !== undefined;
    return {
      ...sourceOf(this.#documents.resolver, name, this.#context),
      isSeries,
      turns: this,
      collation: () => undefined, // the pipeline has one for all its collections
      expressionScope: () => this.scope,
      open: async () => this.#whileOpen(collection),
      byId: async (id, test) => {
        const view = this.#whileOpen(collection);
        const key = view && rowKeyOfId(view.space, id);
        const found = key && (await view?.documentAt(key, test));
        return found === undefined && (await isSeries()) ? NO_ID_INDEX : found;
      },
    };
  }

  #whileOpen<T>(value: T): T {
    if (this.#isClosed)
      throw new KvsError("CANCELED", "the pipeline was canceled", { outcome: "none" });
    return value;
  }

  /** @throws {KvsError} `PROTOCOL_BAD_REQUEST` for a collection that the request has not named. */
  source(collection: string): DocumentSource {
    const source = this.#sources.get(collection);
    if (source !== undefined) return source;
    const name = JSON.stringify(collection.slice(0, 128));
    const message = `the pipeline reads the collection ${name}, which is not listed in the request`;
    throw protocolError("PROTOCOL_BAD_REQUEST", message);
  }

  /** The own collation of a collection that `open` was given. A collection with rules has none. */
  collationOf(collection: string): Soon<object | undefined> {
    return this.isRuled ? undefined : this.#documents.source(collection).collation?.();
  }

  /** For a filter that is only tested on documents. */
  get noSource(): DocumentSource {
    return this.#sourceOf("pipeline", undefined);
  }

  /** Lets others have their turn. @throws {KvsError} `CANCELED`, `QUERY_TIME_LIMIT`. */
  wait(): Promise<void> | undefined {
    this.requireRunning();
    return this.#documents.rows.budget.wait();
  }

  requireRunning(): void {
    this.#whileOpen(this.meter).check(this.maxTimeMS);
  }

  /**
   * Calls `use` with the exact members of a document. It may wait for turns, and must not call `read` itself.
   *
   * @param names `undefined` for all.
   * @throws {KvsError} `MEMORY_LIMIT`.
   */
  read<T>(
    document: StoredDocument,
    names: MemberNames | PathReader | undefined,
    use: (members: AnyDocument) => Soon<T>,
  ): Soon<T> {
    const meta = metaOf(document);
    const useWithMeta =
      meta === undefined ? use : (members: AnyDocument) => use(withMeta(members, meta));
    return withMembers(document, names ?? "all", this.#decoding, useWithMeta);
  }

  /** @throws {KvsError} `QUERY_RESULT_TOO_LARGE`, `CODEC_TOO_DEEP`. */
  encode(value: DocumentValue, at: string): Soon<StoredDocument> {
    try {
      return { id: undefined, data: encodeDocument(value, AT_ONCE) };
    } catch (error) {
      if (!isKvsError(error, "CODEC_TOO_LARGE")) throw error;
      return this.#encodeInTurns(value, at);
    }
  }

  async #encodeInTurns(value: DocumentValue, at: string): Promise<StoredDocument> {
    const memory = this.memory.reserve(at);
    try {
      const bytes = sizeOf(value);
      const expectedBytes = Math.min(bytes, DOCUMENT_MAX_BYTES);
      memory.add(bytes + expectedBytes);
      const rewrite = new Rewrite(this.scope, expectedBytes);
      await finish(writeInTurns(rewrite, value, 0));
      return { id: undefined, data: rewrite.take() };
    } catch (error) {
      throw isKvsError(error, "UPDATE_TOO_LARGE") ? resultTooLarge(at) : error;
    } finally {
      memory.release();
    }
  }

  /** A document that was put together from encoded parts. @throws {KvsError} as `encode`. */
  checked(data: Uint8Array, at: string): Soon<StoredDocument> {
    if (data.length > DOCUMENT_MAX_BYTES) throw resultTooLarge(at);
    const document = { id: undefined, data };
    return checkDocumentSoon(data, this)?.then(() => document) ?? document;
  }

  /** A sorter that ends with `endSort`, or with the pipeline. @throws {KvsError} `QUERY_TOO_LARGE`. */
  beginSort(sort: SortSpec, limit: number = Infinity): ExternalSorter {
    if (this.#whileOpen(this.#sorters).size >= SORTS_MAX) {
      const message = `a pipeline can run at most ${SORTS_MAX} sorts at once; use fewer facets`;
      throw queryError("QUERY_TOO_LARGE", message);
    }
    const sorter = new ExternalSorter({ sort, skip: 0, limit, space: this.#space, turns: this });
    this.#sorters.add(sorter);
    return sorter;
  }

  async endSort(sorter: ExternalSorter | undefined): Promise<void> {
    if (sorter === undefined) return;
    this.#sorters.delete(sorter);
    await sorter.close();
  }

  /** Makes the next pause fail. What a step under way uses stays until `close`. */
  cancel(): void {
    this.#isClosed = true;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.memory.close();
    for (const held of this.#heldFilters.splice(0)) held.release();
    this.#view?.close();
    this.#view = undefined;
    const { onClose } = this;
    this.onClose = undefined;
    for (const sorter of this.#sorters) await this.endSort(sorter);
    onClose?.();
  }
}

export function resultTooLarge(at: string): Error {
  const message =
    `at ${at}: a result exceeds the document size limit of ${DOCUMENT_MAX_BYTES} bytes; ` +
    "collect fewer or smaller values, or follow a $lookup with $unwind";
  return queryError("QUERY_RESULT_TOO_LARGE", message, { mongoCode: 10_334 });
}
