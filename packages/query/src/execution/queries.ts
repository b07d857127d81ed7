import {
  type AnyDocument,
  type DocumentObject,
  type DocumentValue,
  MemberNames,
  MemberWalk,
  appendMembers,
  compareValues,
  decodeExactListedSoon,
  decodedSizeInTurns,
  encodeDocument,
  isShortDocument,
} from "@kvs/codec";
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
} from "@kvs/protocol";
import { collate } from "../language/collation/collation.ts";
import {
  type DocumentPath,
  indexOfName,
  parsePath,
  readMember,
} from "../language/document-path.ts";
import { isArray, isObject } from "../language/filter/value-kind.ts";
import type { Projection } from "../language/projection/parse-projection.ts";
import { projectStored } from "../language/projection/project-in-turns.ts";
import { isSelection } from "../language/projection/select-bytes.ts";
import { selectedObject } from "../language/projection/select-members.ts";
import { queryError } from "../language/query-error.ts";
import { ExternalSorter, type SortSpace } from "../language/sort/external-sorter.ts";
import { type StoredDocument, bytesOfAll } from "../language/sort/sorted-runs.ts";
import { withMembers } from "../language/stored-members.ts";
import { type DocumentSource, isInTransaction } from "../plans/collection-view.ts";
import { describeIdOf } from "../rows/document-id.ts";
import { FewByEquality } from "./few-by-equality.ts";
import { QueryExecution } from "./query-execution.ts";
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
  find({ query }, source, { decodes = false }) {
    const general = (given = query): FoundDocuments => {
      const execution = new QueryExecution(given, source, decodes);
      return new FoundDocuments(execution, execution.found("projected"), source, decodes);
    };
    const { shortcuts } = source;
    if (!shortcuts["few-by-equality"].isOn || isInTransaction(source) || source.rule)
      return general();
    const equality = equalityIn(query);
    return equality === undefined ? general() : new FewByEquality(equality, source, general);
  },
  page({ query, bytesMax }, source, { decodes = false }) {
    const execution = new QueryExecution(query, source, decodes);
    execution.preparePage();
    const found = new FoundDocuments(execution, execution.found("projected"), source, decodes);
    return new FoundPage(execution, found, bytesMax || Infinity);
  },
  distinct({ field, query }, source) {
    const path = parsePath(field, "field");
    const execution = new QueryExecution(query, source, false);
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
    whileAwaited(new QueryExecution(query, source, false), signal, (execution) =>
      execution.count(),
    ),
  explain: ({ query }, source, { signal }) =>
    whileAwaited(new QueryExecution(query, source, false), signal, (execution) =>
      execution.explain(),
    ),
};

type Chunks = AsyncGenerator<readonly StoredDocument[], void, undefined>;

async function* oneStep(documents: readonly StoredDocument[]): Chunks {
  yield documents;
}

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

  async next(itemsMax: number, bytesMax: number): Promise<Batch<FoundDocument>> {
    const items: FoundDocument[] = [];
    if (this.#isClosed) return { items, isEnd: true };
    for (let bytes = 0; items.length < itemsMax && bytes < bytesMax;) {
      if (this.#used === this.#found.length) {
        // A reader in this process gets one step at a time, so that a loop which ends early has not waited for more.
        if (this.#decodes && items.length > 0) break;
        const step = await this.#steps.next();
        this.#isDone = step.done === true;
        if (step.done === true) return { items, isEnd: true };
        this.#found = step.value;
        this.#used = 0;
        continue;
      }
      this.last = this.#found[this.#used++]!;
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
    const bytes = sortSpace.decoding?.takeForGrowth(data.length - document.data.length) ?? 0;
    if (bytes > 0) afterTurns(clock, TURNS_KEPT, () => sortSpace.decoding!.give(bytes));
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

/**
 * The different values at a path, each as the member `v` of a document. There may be more than fit in memory, so they
 * are sorted, on disk if need be, and equal neighbours are dropped. Most fields have few values: a small set keeps
 * their repetitions out of the sort.
 */
async function* distinctValues(
  execution: QueryExecution,
  path: DocumentPath,
  space: SortSpace,
): Chunks {
  const sort = [{ path, direction: 1 }] as const;
  const sorter = new ExternalSorter({ sort, skip: 0, limit: Infinity, space, turns: execution });
  const names = new MemberNames(new Set(path.names.slice(0, 1)), new Set(path.names));
  const means = { turns: execution, decoding: space.decoding };
  const seen = new Set<DocumentValue>();
  let added = 0;
  const add = async (members: AnyDocument): Promise<void> => {
    for (const v of elementsAt(members, path.names, 0)) {
      if (seen.has(v)) continue;
      if (seen.size < SEEN_MAX && isSmall(v)) seen.add(v);
      await sorter.add({ id: undefined, data: encodeDocument({ v }) }, [
        collate(v, execution.plan.collation),
      ]);
      if (++added % PAUSE_VALUES === 0) await execution.wait();
    }
  };
  try {
    for await (const documents of execution.found({ distinct: path.text })) {
      for (const document of documents) {
        // Each value takes a byte at least, so a shorter document needs no count.
        if (document.data.length > FIELD_VALUES_MAX)
          await requireFewValues(document, names, execution);
        await withMembers(document, names, means, add);
        await execution.wait();
      }
    }
    let last: DocumentValue | undefined;
    for await (const documents of sorter.sorted()) {
      const kept: StoredDocument[] = [];
      for (const document of documents) {
        const { v } = (await decodeExactListedSoon(document.data, execution)) as DocumentObject;
        const key = collate(v!, execution.plan.collation);
        if (last === undefined || compareValues(last, key) !== 0) kept.push(document);
        last = key;
        await execution.wait();
      }
      yield kept;
    }
  } finally {
    await sorter.close();
  }
}

/** With texts of `SEEN_CHARACTERS`, the set stays within the megabyte that each sort reserves. */
const SEEN_MAX = 4096;
const SEEN_CHARACTERS = 64;
/** The most names and values that the field may hold in one document. Each value of `distinct` is encoded and compared within one turn. */
const FIELD_VALUES_MAX = 100_000;

function isSmall(value: DocumentValue): boolean {
  if (typeof value === "string") return value.length <= SEEN_CHARACTERS;
  return typeof value !== "object" || value === null;
}

/** Counts the values in the member that a path begins with. @throws {KvsError} `QUERY_TOO_LARGE`. */
async function requireFewValues(
  document: StoredDocument,
  names: MemberNames,
  execution: QueryExecution,
): Promise<void> {
  const { data } = document;
  const walk = new MemberWalk(data, names);
  if (!(await walk.findInTurns(execution))) return;
  const field = appendMembers(encodeDocument({}), 1, [data.subarray(walk.memberFrom, walk.to)]);
  if (new MemberWalk(field).find(FIELD_VALUES_MAX + 1) === "found") return;
  const message =
    `${JSON.stringify(walk.name())} of document ${describeIdOf(document)} holds more than the ${FIELD_VALUES_MAX} ` +
    "values that distinct compares; exclude the document with a filter";
  throw queryError("QUERY_TOO_LARGE", message, { valuesMax: FIELD_VALUES_MAX });
}

/**
 * What `distinct` takes from a value, as in MongoDB. Unlike in a filter, an index names only the element at its place,
 * and an array at the end of the path gives only its elements.
 */
export function elementsAt(
  value: DocumentValue | undefined,
  names: readonly string[],
  at: number,
): readonly DocumentValue[] {
  const name = names[at];
  if (value === undefined) return [];
  if (name === undefined) return isArray(value) ? value : [value];
  if (isObject(value)) return elementsAt(readMember(value, name), names, at + 1);
  if (!isArray(value)) return [];
  const index = indexOfName(name);
  if (index >= 0) return elementsAt(value[index], names, at + 1);
  return value.filter(isObject).flatMap((element) => elementsAt(element, names, at));
}

/** An object with one more member, whose value is encoded already. */
export function objectWith(head: DocumentObject, name: string, value: Uint8Array): Uint8Array {
  return appendMembers(encodeDocument(head), 1, [encodeDocument(name), value]);
}

/** Values sorted between two looks at the clock. */
const PAUSE_VALUES = 2048;
