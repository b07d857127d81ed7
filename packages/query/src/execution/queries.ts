import {
  type DocumentObject,
  appendMembers,
  decodedSizeInTurns,
  encodeDocument,
  isShortDocument,
} from "@kvs/codec/internal";
import { type CancelSignal, type Clock } from "@kvs/env";
import {
  type Answers,
  type Batch,
  type Batches,
  type DataRequest,
  type FoundDocument,
  type QueryFields,
  type RequestContext,
  type RequestOf,
  type ResultSink,
} from "@kvs/protocol/internal";
import { parsePath } from "../language/document-path.ts";
import type { Projection } from "../language/projection/parse-projection.ts";
import { projectStored } from "../language/projection/project-in-turns.ts";
import { isSelection } from "../language/projection/select-bytes.ts";
import { selectedObject } from "../language/projection/select-members.ts";
import { type StoredDocument, bytesOfAll } from "../language/sort/sorted-runs.ts";
import { readsStoredBytes } from "../language/stored/work-limit.ts";
import { type DocumentSource, isInTransaction } from "../plans/collection-view.ts";
import { distinctValues } from "./distinct.ts";
import { FewByEquality } from "./few-by-equality.ts";
import { QueryExecution } from "./query-execution.ts";
import { ResultDelivery } from "./result-delivery.ts";
import { equalityIn } from "./short-queries.ts";
import { TailStep } from "./tail.ts";

type Queries = {
  readonly [T in Exclude<Extract<DataRequest, QueryFields>["type"], "live">]: (
    request: RequestOf<T>,
    source: DocumentSource,
    context: RequestContext,
  ) => Answers[T] | Promise<Answers[T]>;
};

/** Answers each request that has a query, from the documents of its collection. The engine answers `live`. */
export const QUERIES: Queries = {
  find({ query }, source, { decodes = false, results }) {
    const general = (given = query): FoundDocuments => {
      const execution = new QueryExecution(given, source);
      const found = new FoundDocuments(execution, execution.found("projected"), source, decodes);
      if (results !== undefined && readsStoredBytes(execution)) found.deliverTo(results);
      return found;
    };
    const { shortcuts } = source;
    if (!shortcuts["few-by-equality"].isOn || isInTransaction(source) || source.rule)
      return general();
    const equality = equalityIn(query);
    return equality === undefined ? general() : new FewByEquality(equality, source, general);
  },
  page({ query, bytesMax }, source, { decodes = false }) {
    const execution = new QueryExecution(query, source);
    execution.preparePage();
    const found = new FoundDocuments(execution, execution.found("projected"), source, decodes);
    return new FoundPage(execution, found, bytesMax || Infinity);
  },
  distinct({ field, query }, source) {
    const path = parsePath(field, "field");
    const execution = new QueryExecution(query, source);
    return new FoundDocuments(
      execution,
      distinctValues(execution, path, source.sortSpace),
      source,
      false,
    );
  },
  tail: (request, source, context) =>
    new TailStep(
      request,
      source,
      (execution, documents) => new FoundDocuments(execution, oneStep(documents), source, false),
      context,
    ),
  count: ({ query }, source, { signal }) =>
    whileAwaited(new QueryExecution(query, source), signal, (execution) => execution.count()),
  explain: ({ query }, source, { signal }) =>
    whileAwaited(new QueryExecution(query, source), signal, (execution) => execution.explain()),
};

type Chunks = AsyncGenerator<readonly StoredDocument[], void, undefined>;

async function* oneStep(documents: readonly StoredDocument[]): Chunks {
  yield documents;
}

type Taken = Pick<ResultDelivery, "count" | "bytes" | "hasTaken" | "take">;

const NO_DELIVERY: Taken = { count: 0, bytes: 0, hasTaken: false, take: () => false };

/** The results of a query, in batches. Documents stay encoded unless a projection has to decode them. */
class FoundDocuments implements Batches<FoundDocument> {
  /** The latest result, before its projection. */
  last: StoredDocument | undefined;
  readonly #execution: QueryExecution;
  readonly #decodes: boolean;
  readonly #steps: Chunks;
  readonly #source: DocumentSource;
  /** Documents of the latest step, and how many of them were given out. */
  #found: readonly StoredDocument[] = [];
  #used = 0;
  #delivery: ResultDelivery | undefined;
  #isClosed = false;
  /** Whether the steps have ended, and given back what they held. */
  #isDone = false;

  /** @param decodes Whether the reader decodes them. */
  constructor(execution: QueryExecution, steps: Chunks, source: DocumentSource, decodes: boolean) {
    this.#source = source;
    this.#execution = execution;
    this.#steps = steps;
    this.#decodes = decodes;
  }

  /** Offers all results to a sink first. Call it before the first step. */
  deliverTo(sink: ResultSink): void {
    this.#delivery = new ResultDelivery(sink, this.#execution);
    this.#execution.offerTo({ results: this.#delivery });
  }

  next(itemsMax: number, bytesMax: number): Promise<Batch<FoundDocument>> {
    if (this.#isClosed) return Promise.resolve({ items: [], isEnd: true });
    const delivery = this.#delivery;
    if (delivery === undefined) return this.#next(itemsMax, bytesMax, NO_DELIVERY);
    delivery.begin(itemsMax, bytesMax);
    return this.#next(itemsMax, bytesMax, delivery).finally(() => delivery.end());
  }

  async #next(itemsMax: number, bytesMax: number, taken: Taken): Promise<Batch<FoundDocument>> {
    const items: FoundDocument[] = [];
    const { meter } = this.#execution;
    const startMs = meter.timeMs;
    for (let bytes = 0; taken.count + items.length < itemsMax && taken.bytes + bytes < bytesMax;) {
      if (this.#used === this.#found.length) {
        // A reader in this process gets one step at a time, so that a loop which ends early has not waited for more.
        // A sink that has declined a document takes the next ones only in a new step.
        if ((this.#decodes || taken.hasTaken) && items.length > 0) break;
        if (meter.isStepOver(startMs, taken.count + items.length)) break;
        const step = await this.#steps.next();
        this.#isDone = step.done === true;
        if (step.done === true) return { items, isEnd: true };
        this.#found = step.value;
        this.#used = 0;
        continue;
      }
      this.last = this.#found[this.#used++]!;
      const { id, data } = this.last;
      if (taken.take(data, 0, data.length, id)) continue;
      const projected = this.#project(this.last);
      const document = projected instanceof Promise ? await projected : projected;
      items.push(document);
      bytes += document.data.length;
    }
    const heldBytes = Math.max(this.#execution.heldBytes, bytesOfAll(this.#found));
    return { items, isEnd: false, heldBytes };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#execution.cancel();
    this.last = undefined;
    this.#found = [];
    this.#used = 0;
    if (this.#isDone) return;
    await this.#steps.return().catch(() => undefined); // a step under way reports its own failure
  }

  #project(document: StoredDocument): FoundDocument | Promise<FoundDocument> {
    const { projection } = this.#execution.plan;
    if (projection === undefined) return document;
    if (!isSelection(projection)) return this.#compute(projection, document);
    if (this.#decodes && projection.computed === undefined)
      return { data: document.data, whole: selectedObject(projection, document) };
    const bytes = projectStored(projection, document, this.#execution);
    return bytes instanceof Promise ? bytes.then((long) => ({ data: long })) : { data: bytes };
  }

  /**
   * A projection with expressions may take long, and make a long result even of a short document. So it may pause first, and
   * counts as memory what the result has grown by.
   */
  async #compute(projection: Projection, document: StoredDocument): Promise<FoundDocument> {
    const execution = this.#execution;
    const { clock, sortSpace } = this.#source;
    const project = async (): Promise<Uint8Array> => projectStored(projection, document, execution);
    const pause = execution.wait();
    if (pause !== undefined) await pause;
    const data = await (sortSpace.decoding && !isShortDocument(document.data.length, execution)
      ? sortSpace.decoding.run(await decodedSizeInTurns(document.data, execution), project)
      : project());
    const held = sortSpace.decoding?.takeForGrowth(data.length - document.data.length);
    if (held !== undefined) afterTurns(clock, TURNS_KEPT, () => held.release());
    return { data };
  }
}

/** The documents of a page, and then one that holds its token as `next`, if more results follow. */
class FoundPage implements Batches<FoundDocument> {
  readonly #execution: QueryExecution;
  readonly #found: FoundDocuments;
  #leftBytes: number;
  #count = 0;

  constructor(execution: QueryExecution, found: FoundDocuments, bytesMax: number) {
    this.#execution = execution;
    this.#found = found;
    this.#leftBytes = bytesMax;
  }

  async next(itemsMax: number, bytesMax: number): Promise<Batch<FoundDocument>> {
    const items: FoundDocument[] = [];
    let heldBytes = 0;
    for (let bytes = 0; items.length < itemsMax && bytes < bytesMax;) {
      // The size of the page is known only once the query has begun. Its limit counts one result beyond the page.
      const room = this.#count === 0 ? 1 : this.#execution.plan.limit - 1 - this.#count;
      if (room === 0 || this.#leftBytes <= 0) return this.#end(items);
      const batch = await this.#found.next(
        Math.min(room, itemsMax - items.length),
        Math.min(this.#leftBytes, bytesMax - bytes),
      );
      for (const item of batch.items) {
        items.push(item);
        bytes += item.data.length;
        this.#leftBytes -= item.data.length + (item.id?.length ?? 0);
      }
      this.#count += batch.items.length;
      if (batch.isEnd) return this.#end(items);
      heldBytes = batch.heldBytes ?? 0;
    }
    return { items, isEnd: false, heldBytes };
  }

  close(): Promise<void> {
    return this.#found.close();
  }

  async #end(items: readonly FoundDocument[]): Promise<Batch<FoundDocument>> {
    try {
      const { last } = this.#found;
      const hasMore = (await this.#found.next(1, 1)).items.length > 0;
      // This fails if the query was canceled, which must not look like its last page.
      await this.#execution.wait();
      const end = hasMore ? { next: await this.#execution.tokenAfter(last!) } : {};
      return { items: [...items, { data: encodeDocument(end) }], isEnd: true };
    } finally {
      await this.close();
    }
  }
}

/** A grown result counts as memory of its query for so many turns. By then the connection counts it among its answers. */
const TURNS_KEPT = 4;

function afterTurns(clock: Clock, turns: number, action: () => void): void {
  clock.defer(turns === 1 ? action : () => afterTurns(clock, turns - 1, action));
}

/** Runs a query to its end, and cancels it if the signal says that nobody waits for it any more. */
async function whileAwaited<T>(
  execution: QueryExecution,
  signal: CancelSignal | undefined,
  run: (execution: QueryExecution) => Promise<T>,
): Promise<T> {
  const cancel = (): void => execution.cancel();
  if (signal?.aborted === true) cancel();
  signal?.addEventListener("abort", cancel);
  try {
    return await run(execution);
  } finally {
    signal?.removeEventListener("abort", cancel);
  }
}

/** An object with one more member, whose value is encoded already. */
export function objectWith(head: DocumentObject, name: string, value: Uint8Array): Uint8Array {
  return appendMembers(encodeDocument(head), 1, [encodeDocument(name), value]);
}
