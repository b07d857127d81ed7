/**
 * Finds the documents whose vectors are nearest to a query.
 *
 * The search reads the pending documents, and then lists in the order of their centroids' distance. Each quantized vector becomes a
 * candidate, with a bound that its exact distance is not below. Candidates are decided in the order of these bounds, by reading
 * their documents, until no bound is within the distance of the last hit. So the result is exact for the lists that were read.
 * Without a filter, the upper bounds of k candidates rule out most vectors before any document is read.
 *
 * It reads lists for as long as one of these rules asks for more:
 *
 * 1. There are fewer hits than wanted. So a filter never costs results.
 * 2. The measurement asks for more. If the filter has rejected r nearer candidates, the k hits are among the nearest k + r vectors,
 *    and the search reads as many lists as for k + r results. So a filter costs little recall.
 * 3. A hit has come from one of the later lists. That tells of a query which is harder than those of the measurement.
 *
 * If the planner finds the matches of the filter at less cost, the search ranks those instead, exactly.
 */
import { compareBytes, encodeValueKey } from "@kvs/codec";
import type { QuantizedQuery } from "@kvs/vector";
import type { StoredDocument } from "../../language/sort/sorted-runs.ts";
import { NO } from "../../language/stored/stored-comparison.ts";
import { type StoredTest } from "../../language/stored/stored-filter.ts";
import { idOf } from "../../rows/document-id.ts";
import type { PackedView } from "../packed/packed-view.ts";
import type { RankedContext, RankedFilter } from "../ranked-search.ts";
import type { FieldIndex } from "./field-index.ts";
import type { Layout } from "./inverted-lists.ts";
import { listsFor } from "./measure-recall.ts";
import { MinHeap } from "../min-heap.ts";
import { Block, type Labels, encodeBlock } from "./vector-block.ts";
import type { PendingEntries, VectorIndex } from "./vector-index.ts";

export interface NearestQuery {
  readonly vector: Float32Array;
  readonly limit: number;
  /** As `numCandidates`; 0 if the stage has none. */
  readonly candidateCount: number;
  readonly isExact: boolean;
}

export interface NearestSource {
  readonly index: VectorIndex;
  readonly field: FieldIndex;
  readonly packed: PackedView<PendingEntries>;
  readonly context: RankedContext;
}

export interface Hit {
  readonly idKey: Uint8Array;
  /** As `VectorSpace.distance`. */
  readonly distance: number;
  /** Absent if all hits together would hold too much memory. */
  readonly document: StoredDocument | undefined;
  /** How many lists the search had read with that of this hit. */
  readonly listCount: number;
}

/** Rule 3: the search reads so many times the lists that it needed for its hits. A filter's matches are in a looser order. */
const LATE_HIT_FACTOR = { unfiltered: 1.5, filtered: 2 } as const;
/** Atlas advises so many candidates for each result. */
const CANDIDATES_PER_RESULT = 20;
/** With more candidates than this, some are decided before the next list is read. */
const CANDIDATES_MAX = 32_768;
/** A candidate is the number of its list in the search times this, and its position in the list. */
const LIST_FACTOR: number = 2 ** 24;
/** In `ListOrder`. */
const GROUP_LISTS = 32;
const HELD_BYTES_MAX: number = 4 << 20;
/** Costs in documents read: of one quantized vector, and of a rejection by stored values. */
const Cost = { VECTOR: 1 / 32, STORED_REJECTION: 1 / 4 } as const;

/** A list that was read, while some of its vectors are candidates. */
interface ReadList {
  labels: Labels | undefined;
  candidateCount: number;
}

export class NearestSearch {
  /** The nearest first; at the same distance, in the order of their ids. */
  hits: Hit[] = [];
  method: "approximate" | "exact" | "filterFirst" = "exact";
  listCount = 0;
  vectorCount = 0;
  readonly #query: NearestQuery;
  readonly #source: NearestSource;
  readonly #layout: Layout;
  readonly #candidates = new MinHeap();
  /** The pending documents are the first. */
  readonly #read: ReadList[] = [];
  /** The lists from here on have labels that may lie in the cache. */
  #firstBorrowed = 0;
  /** The negated upper bounds of the `limit` nearest candidates. Absent if candidates may be rejected. */
  #upperBounds: MinHeap | undefined;
  #storedTest: StoredTest | undefined;
  #rejectedCount = 0;
  #documentCount = 0;

  constructor(query: NearestQuery, source: NearestSource, layout: Layout) {
    this.#query = query;
    this.#source = source;
    this.#layout = layout;
  }

  /** A vector that is farther away is no hit. */
  get distanceMax(): number {
    return this.hits.length < this.#query.limit ? Infinity : this.hits.at(-1)!.distance;
  }

  /** The last hit will be at most so far away. */
  get #distanceBound(): number {
    const bounds = this.#upperBounds;
    return bounds?.size === this.#query.limit ? -bounds.leastKey : Infinity;
  }

  async run(): Promise<void> {
    const { index, context } = this.#source;
    const { filter } = context;
    if (filter === undefined) {
      this.#upperBounds = new MinHeap();
      await this.#searchLists(Infinity);
      return;
    }
    this.#storedTest = index.settings.filterValues.testFor(filter.node, filter.collation);
    const rows = await filter.estimateRows();
    // For each match, the lists have so many vectors that do not match.
    const rejections = (this.#query.limit * this.#layout.vectorCount) / Math.max(rows, 1);
    const { vectorListsDocuments } = context.view.rows.thresholds;
    const cost = vectorListsDocuments + rejections * (this.#storedTest ? Cost.STORED_REJECTION : 1);
    // The matches may all be far from the query. Giving up in time at most doubles the cost.
    if (rows <= cost || !(await this.#searchLists(rows))) await this.#rankMatches(filter);
  }

  /** @returns False if it has given up, because it has cost more than reading `costMax` documents. */
  async #searchLists(costMax: number): Promise<boolean> {
    const { field } = this.#source;
    const query = field.lists.space.query(this.#query.vector);
    const order = new ListOrder(this.#distancesOfLists(query));
    const isExact = this.#query.isExact || this.#layout.directory.effort === undefined;
    this.method = isExact ? "exact" : "approximate";
    this.#addCandidates(query, this.#pendingBlock());
    while (this.#documentCount + this.vectorCount * Cost.VECTOR <= costMax) {
      const count = this.#candidatesLeft();
      const needsList =
        this.listCount < this.#layout.directory.lists.length &&
        count <= CANDIDATES_MAX &&
        this.#needsList(count);
      if (!needsList && count === 0) return true;
      const working = needsList
        ? this.#readList(query, order.next())
        : this.#decide(this.#candidates.pop());
      const waiting = this.#pauseAfter(working);
      if (waiting === undefined) continue;
      this.#copyLabels();
      await waiting;
    }
    return false;
  }

  #pauseAfter(working: Promise<void> | undefined): Promise<void> | undefined {
    const { turns } = this.#source.context;
    return working === undefined ? turns.wait() : working.then(() => turns.wait());
  }

  #distancesOfLists(query: QuantizedQuery): Float64Array {
    if (this.#layout.centroids.length === 0) return new Float64Array(0);
    return query.scan(this.#source.field.lists.cachedCentroids(this.#layout));
  }

  /** While the search waits, its lists may leave the cache. */
  #copyLabels(): void {
    for (; this.#firstBorrowed < this.#read.length; this.#firstBorrowed++) {
      const list = this.#read[this.#firstBorrowed]!;
      list.labels = list.labels?.copy();
    }
  }

  /** The three rules. */
  #needsList(candidateCount: number): boolean {
    if (this.method === "exact") return true;
    const { limit, candidateCount: asked } = this.#query;
    const { effort, lists } = this.#layout.directory;
    const rank = Math.max(limit, asked / CANDIDATES_PER_RESULT) + this.#rejectedCount;
    if (this.listCount < listsFor(effort!, rank, lists.length) || this.vectorCount < asked)
      return true;
    if (candidateCount > 0) return false;
    const { distanceMax } = this;
    if (distanceMax === Infinity) return true;
    const factor = LATE_HIT_FACTOR[this.#rejectedCount > 0 ? "filtered" : "unfiltered"];
    // Equal vectors in ever more lists tell of nothing better.
    const isFlat = this.hits[0]!.distance === distanceMax && limit > 1;
    return !isFlat && this.hits.some(({ listCount }) => listCount * factor > this.listCount);
  }

  /** The set of pending documents keeps the block for the next search. */
  #pendingBlock(): Block {
    const { field, packed } = this.#source;
    const { number } = field.field;
    const blocks = (packed.pending.memo ??= []) as (Block | undefined)[];
    return (blocks[number] ??= new Block(
      encodeBlock(packed.pending.documents.flatMap(({ derived }) => derived[number] ?? [])),
      field.lists.space.recordBytes,
    ));
  }

  /** @returns `undefined` if the list was in the cache. */
  #readList(query: QuantizedQuery, at: number): Promise<void> | undefined {
    const { field, packed } = this.#source;
    const list = this.#layout.directory.lists[at]!;
    const cached = field.lists.cached(list);
    this.listCount++;
    if (cached !== undefined) {
      this.#addCandidates(query, cached);
      return undefined;
    }
    return field.lists.load(packed.rows, list, (block) => {
      this.#addCandidates(query, block);
      this.#copyLabels();
    });
  }

  #addCandidates(query: QuantizedQuery, block: Block): void {
    const first = this.#read.length * LIST_FACTOR;
    const { distanceMax } = this;
    const candidates = this.#candidates;
    const before = candidates.size;
    let reach = Math.min(distanceMax, this.#distanceBound);
    query.visitWithin(block.records, reach, (at, lowerBound, upperBound) => {
      candidates.push(lowerBound, first + at);
      const bounds = this.#upperBounds;
      if (bounds === undefined || upperBound >= reach) return reach;
      if (this.#isOutdated(this.#read.length, block.labels, at)) return reach;
      bounds.push(-upperBound, 0);
      if (bounds.size > this.#query.limit) bounds.pop();
      return (reach = Math.min(distanceMax, this.#distanceBound));
    });
    const candidateCount = candidates.size - before;
    this.#read.push({
      labels: candidateCount > 0 ? block.labels : undefined,
      candidateCount,
    });
    this.vectorCount += block.count;
    this.#source.context.examined.keysExamined += block.count;
  }

  /** Whether the document of a vector in a list has changed since it was packed. */
  #isOutdated(listCount: number, labels: Labels, at: number): boolean {
    const { pending } = this.#source.packed;
    return listCount > 0 && pending.idKeys.length > 0 && pending.has(labels.idKeyAt(at));
  }

  /** Drops all candidates once none of them can be a hit. */
  #candidatesLeft(): number {
    const candidates = this.#candidates;
    if (candidates.size > 0 && candidates.leastKey > this.distanceMax) {
      candidates.clear();
      for (const list of this.#read) list.labels = undefined;
    }
    return candidates.size;
  }

  /** @returns `undefined` if nothing had to be waited for. */
  #decide(candidate: number): Promise<void> | undefined {
    const listCount = Math.floor(candidate / LIST_FACTOR);
    const at = candidate % LIST_FACTOR;
    const list = this.#read[listCount]!;
    const labels = list.labels!;
    if (--list.candidateCount === 0) list.labels = undefined;
    const valuesAt = labels.startOf(2 * at + 1);
    const valuesEnd = labels.startOf(2 * at + 2);
    const isRejected =
      (valuesAt < valuesEnd && this.#storedTest?.(labels.bytes, valuesAt, valuesEnd) === NO) ||
      this.#isOutdated(listCount, labels, at);
    if (!isRejected) return this.#readCandidate(labels.idKeyAt(at).slice(), listCount);
    this.#rejectedCount++;
    return undefined;
  }

  #readCandidate(idKey: Uint8Array, listCount: number): Promise<void> | undefined {
    const reading = this.#source.packed.documentOf(idKey);
    if (reading instanceof Promise)
      return reading.then((read) => this.#test(read, idKey, listCount));
    return this.#test(reading, idKey, listCount);
  }

  #test(
    document: StoredDocument | undefined,
    idKey: Uint8Array,
    listCount: number,
  ): Promise<void> | undefined {
    const { filter, examined } = this.#source.context;
    this.#documentCount++;
    examined.documentsExamined++;
    if (document === undefined) return undefined;
    if (filter === undefined) {
      this.#offer(document, idKey, listCount);
      return undefined;
    }
    return filter.matching([document]).then((matches) => {
      if (matches.length > 0) this.#offer(document, idKey, listCount);
      else this.#rejectedCount++;
      return undefined;
    });
  }

  async #rankMatches(filter: RankedFilter): Promise<void> {
    const { index, context } = this.#source;
    this.method = "filterFirst";
    this.hits = [];
    for await (const documents of filter.documents("whole")) {
      for (const document of documents)
        if (index.settings.admits(document)) this.#offer(document, undefined, 0);
      await context.turns.wait();
    }
  }

  /** Makes a document a hit, if its exact vector is near enough. */
  #offer(document: StoredDocument, knownKey: Uint8Array | undefined, listCount: number): void {
    const { reader, lists } = this.#source.field;
    const { vector, limit } = this.#query;
    if (reader.readValidated(document.data) !== true) return;
    const distance = lists.space.distance(vector, reader.vector);
    if (distance > this.distanceMax) return;
    const idKey = knownKey ?? encodeValueKey(idOf(document));
    const { hits } = this;
    let [low, high] = [0, hits.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      const other = hits[middle]!;
      if ((other.distance - distance || compareBytes(other.idKey, idKey)) < 0) low = middle + 1;
      else high = middle;
    }
    // A document from a scan is a view of a whole batch.
    const isHeld = knownKey !== undefined && document.data.length * limit <= HELD_BYTES_MAX;
    hits.splice(low, 0, { idKey, distance, document: isHeld ? document : undefined, listCount });
    if (hits.length > limit) hits.pop();
  }
}

/** Gives the lists by their distances. A search takes few of them, so only the nearest of each group is in the heap. */
class ListOrder {
  readonly #distances: Float64Array;
  readonly #heap = new MinHeap();

  /** @param distances Are overwritten. */
  constructor(distances: Float64Array) {
    this.#distances = distances;
    for (let from = 0; from < distances.length; from += GROUP_LISTS) this.#addNearest(from);
  }

  /** The position of the nearest list that is left. There is one. */
  next(): number {
    const position = this.#heap.pop();
    this.#distances[position] = Infinity;
    this.#addNearest(position - (position % GROUP_LISTS));
    return position;
  }

  #addNearest(from: number): void {
    const distances = this.#distances;
    const to = Math.min(from + GROUP_LISTS, distances.length);
    let nearest = from;
    for (let at = from + 1; at < to; at++) if (distances[at]! < distances[nearest]!) nearest = at;
    this.#heap.push(distances[nearest]!, nearest);
  }
}
