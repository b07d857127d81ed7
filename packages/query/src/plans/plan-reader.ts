import { MemberNames, compareBytes, hasBytesAt } from "@kvs/codec/internal";
import { ManyFields, type Soon } from "@kvs/env";
import type { Bucket } from "@kvs/series";
import { type Entry, type ScanRange } from "@kvs/txn";
import type { CollectionView } from "./collection-view.ts";
import { documentStart, keyOfRow, lengthsStart, sequenceOf, storedDocument } from "../rows/rows.ts";
import { idKeyOfEntry, orderedPrefixOf, rowKeyOfEntry } from "../indexes/index-rows.ts";
import { queryError } from "../language/query-error.ts";
import { type SortSpace } from "../language/sort/external-sorter.ts";
import { type StoredDocument } from "../language/sort/sorted-runs.ts";
import { fieldsOf } from "../language/filter/filter-node.ts";
import { type Paths } from "../language/stored/path-reader.ts";
import { MAYBE, NO, YES } from "../language/stored/stored-comparison.ts";
import { type StoredTest, storedTestFor } from "../language/stored/stored-filter.ts";
import { coveredDocument } from "./covered-document.ts";
import { FilterFirstReader } from "./filter-first-reader.ts";
import { type BoundedResultSink, InPageResults } from "./in-page-results.ts";
import { IndexIntersection } from "./index-intersection.ts";
import {
  type IndexPlan,
  type Plans,
  idIndex,
  isIdIndex,
  isOrderScan,
  isScan,
  positionScanOf,
  rangeAt,
  scanOf,
} from "./index-plan.ts";
import { MemberExcerpt } from "./member-excerpt.ts";
import { type PlannedQuery } from "./plan-search.ts";
import type { Choice } from "./planner.ts";
import {
  type InPage,
  type RowReader,
  type Rows,
  fieldsEnd,
  isWithin,
  readerOf,
} from "./range-reader.ts";
import { SamplingReader } from "./sampling-reader.ts";
import { SeenIds } from "./seen-ids.ts";
import { SkippingReader } from "./skipping-reader.ts";
import { type BranchEntry, isMerged, mergedReaderOf } from "./union-plans.ts";

/** Some of the documents that may match, perhaps none. */
export interface Step {
  readonly documents: StoredDocument[];
  /** Whether all of them are known to match. */
  isDecided: boolean;
  /**
   * Set where the index does not tell their order, as with keys that it has cut. The documents of all consecutive steps with this
   * same object have to be sorted. They come after those of earlier steps, and before those of later ones.
   */
  run?: Uint8Array | undefined;
}

/** What a query has looked at. */
export interface Examined {
  keysExamined: number;
  documentsExamined: number;
}

/** `lengthsAt` is explained in encoded-values.ts. */
// oxlint-disable-next-line eslint/max-params -- an object would be made for each scanned row
type Take = (
  bytes: Uint8Array,
  from: number,
  to: number,
  position?: number,
  lengthsAt?: number,
) => boolean;

/** Is offered matches while they are read. What it does not take comes in a step. */
export interface Sink {
  /**
   * Is offered the document in [from, to), which may lie in its page, once all earlier matches have reached the caller.
   * It keeps no reference to the bytes. Absent in a sink that takes only columns.
   * It gets the document's position only from a plan that `readsPositions`.
   */
  readonly take?: Take | undefined;
  /** All that `take` reads. The document that it is given may have only the top-level members of these paths. */
  readonly paths: Paths;
  /** True if it takes only documents that change no result. It is then offered documents ahead of earlier matches too. */
  readonly onlyDrops?: boolean | undefined;
  /** Replaces `take` for a `find`, which needs whole documents with their ids. */
  readonly results?: BoundedResultSink | undefined;
  /** Is offered some points of a time series by their places in a bucket. @returns How many of the first it has taken. */
  readonly takeColumns?: ((bucket: Bucket, indexes: Uint16Array) => number) | undefined;
}

export interface PlanReaderDependencies {
  readonly view: CollectionView;
  readonly query: PlannedQuery;
  readonly examined: Examined;
  readonly sortSpace: SortSpace;
  /** One that does more than drop documents needs a query without sort, skip and limit. */
  readonly sink?: Sink | undefined;
  /** Whether the query asks for a scan slot between steps. Its steps are then short, because an overload wastes the first. */
  readonly needsSlot?: boolean;
}

type ValueTest = NonNullable<ScanRange["keeps"]>;

/** Rows of the first step: more than most equalities find, and soon read. */
const FIRST_ROWS = 16;
const FIRST_ROWS_MAX = 512;
/** A step ends with the document that reaches this. */
const STEP_BYTES: number = 256 << 10;
/**
 * A test in the page lets one row in so many through, so that the query notices if it is given up. Each KiB of a row
 * counts as one more row.
 */
const RETURN_ROWS = 2048;
/** A count does so with the rows of one leaf in so many. */
const RETURN_LEAVES = 256;
/** The same for a sink that keeps the order of matches. It is offered nothing in the rest of that step. */
const RETURN_TAKEN_ROWS = 32_768;

const NO_ROWS: RowReader = { isAtEnd: true, next: () => undefined, close: () => undefined };

/** Reads the documents that plans lead to, each once, and drops those whose bytes show that they do not match. */
export class PlanReader extends ManyFields {
  /** Matches that were counted and not given out. Of a query that skips, they are its first. */
  counted = 0;
  readonly #deps: PlanReaderDependencies;
  #plans: Plans;
  /** How many of the plans have been begun. */
  #begunCount = 0;
  #plan!: IndexPlan;
  #reader!: RowReader;
  #test: StoredTest | undefined;
  /** The same for all plans that need one: a union may have thousands. */
  #filterTest: { readonly test: StoredTest | undefined } | undefined;
  /** The `run` of the latest step, and whether any step has had one. */
  #run: Uint8Array | undefined;
  #hasMetRun = false;
  /** Entries whose documents are still to be read. */
  #entries: readonly BranchEntry[] = [];
  #at = 0;
  /** Of the documents that the current step has read. */
  #stepBytes = 0;
  readonly #seen: SeenIds | undefined;
  readonly #intersection: IndexIntersection | undefined;
  /** Whether the first matches can be skipped by counting: there is one plan, or merged ones that all decide the filter. */
  readonly #canSkip: boolean;
  /** Rows that a sink's scan has copied, and that no step has had yet. */
  #rowsUnderWay = 0;
  /** Documents in its steps that were known to match. */
  #matchCount = 0;
  /** A step ends once so many documents are examined, so that the fallback can take over there. */
  #pauseAtDocuments: number;
  /** The same as `#reader`, in a scan in insertion order that may reject documents. */
  #filterFirst: FilterFirstReader | undefined;
  readonly #results: InPageResults | undefined;
  /** Whether a lookup of the current step has filled them. */
  #hasFilledResults = false;

  constructor({ plans, entries, intersection, fallback }: Choice, deps: PlanReaderDependencies) {
    super();
    this.#deps = deps;
    this.#plans = plans;
    this.#results = this.#resultsInPage();
    this.#pauseAtDocuments = fallback?.afterDocuments ?? Infinity;
    this.#seen = plans.length > 1 || plans[0]!.hasRepeats ? new SeenIds(deps.sortSpace) : undefined;
    this.#canSkip =
      plans.length === 1 || (isMerged(plans) && plans.every(({ isExact }) => isExact));
    this.#intersection =
      intersection && new IndexIntersection(deps.view.rows, intersection.plan, intersection.rows);
    this.#beginNext(entries && NO_ROWS);
    if (entries !== undefined) this.#entries = entries;
  }

  /** Whether the latest step came from the documents themselves, and not through an index. */
  get isScanning(): boolean {
    return isIdIndex(this.#plan.index);
  }

  /** Set if the caller must break the ties of its sort by the documents' positions, in this direction. */
  get positionDirection(): 1 | -1 | undefined {
    if (this.#plan.readsPositions !== true) return undefined;
    return this.#plan.isReverse ? -1 : 1;
  }

  /** Of the rows and the documents that it has read last. */
  get heldBytes(): number {
    const unread = this.#reader.heldBytes ?? 0;
    const ofRows = this.#entries.reduce((bytes, { value }) => bytes + value.length, unread);
    return this.isScanning ? ofRows : ofRows + this.#stepBytes;
  }

  /** Whether `next` is known to have nothing to do. */
  get isAtEnd(): boolean {
    return (
      this.#at === this.#entries.length &&
      this.#begunCount === this.#plans.length &&
      this.#reader.isAtEnd === true
    );
  }

  /** @returns `undefined` at the end. @throws {KvsError} `QUERY_TOO_LARGE`. */
  next(): Step | undefined | Promise<Step | undefined> {
    const step: Step = { documents: [], isDecided: true, run: this.#run };
    this.#stepBytes = 0;
    this.#hasFilledResults = false;
    if (this.#at < this.#entries.length) return this.#gather(step);
    const reading = this.#read();
    return reading instanceof Promise
      ? reading.then((entries) => this.#enter(entries, step))
      : this.#enter(reading, step);
  }

  close(): Promise<unknown> | undefined {
    this.#seen?.close();
    const closing = this.#reader.close();
    return this.#intersection === undefined
      ? closing
      : Promise.all([closing, this.#intersection.close()]);
  }

  #enter(entries: Rows, step: Step): Step | undefined | Promise<Step> {
    if (entries === undefined) return this.#beginNext() ? step : undefined;
    this.#rowsUnderWay = Math.max(0, this.#rowsUnderWay - entries.length);
    this.#entries = entries;
    this.#at = 0;
    return this.#gather(step);
  }

  /** Adds the documents of entries, within this turn unless one has to be waited for. */
  #gather(step: Step): Step | Promise<Step> {
    while (this.#at < this.#entries.length && !this.#isStepFull()) {
      if (this.#deps.examined.documentsExamined >= this.#pauseAtDocuments) {
        this.#pauseAtDocuments = Infinity;
        break;
      }
      if (this.#plan.hasUnorderedRuns && !this.#admitsNext(step)) break;
      const entry = this.#entries[this.#at]!;
      if ((entry.plan !== undefined || this.#plan.testsKeys) && this.#reachesLimit(step)) break;
      if (entry.plan !== undefined) this.#use(entry.plan);
      this.#at++;
      const found = this.#documentOf(entry, this.#resultsFor(step));
      if (found instanceof Promise) {
        this.#deps.view.rows.readAhead(this.#upcomingRows());
        return found.then((late) => this.#add(step, late)).then(() => this.#gather(step));
      }
      this.#add(step, found);
    }
    return step;
  }

  #isStepFull(): boolean {
    return this.#stepBytes >= STEP_BYTES || this.#hasFilledResults;
  }

  /** Absent in a transaction, which has to note what it reads. */
  #resultsInPage(): InPageResults | undefined {
    const { sink, view } = this.#deps;
    if (sink?.results === undefined || view.rows.readTesting === undefined) return undefined;
    return new InPageResults(sink.results, view.rows, {
      test: (bytes, from, to) => this.#answerFor(bytes, from, to),
      note: (answer, bytes) => {
        this.#stepBytes += bytes;
        if (answer === NO) return this.#filterFirst?.noteRejected();
        this.#matchCount++;
        this.#hasFilledResults = this.#results!.isFull;
      },
    });
  }

  /** A match is delivered from its page only if all earlier ones have reached the caller. */
  #resultsFor({ documents, run }: Step): InPageResults | undefined {
    const isDue = documents.length === 0 && run === undefined && this.#results?.isFull === false;
    return isDue ? this.#results : undefined;
  }

  #answerFor(bytes: Uint8Array, from: number, to: number): number {
    return this.#plan.isExact ? YES : (this.#test?.(bytes, from, to) ?? MAYBE);
  }

  /**
   * The row keys of the documents behind the remaining entries. A query with a limit gets no more
   * of them than it wants or has examined.
   */
  *#upcomingRows(): Iterable<Uint8Array> {
    const { view, query, examined } = this.#deps;
    let left = Math.max(query.wanted, examined.documentsExamined);
    for (let at = this.#at; at < this.#entries.length && left > 0; at++) {
      const entry = this.#entries[at]!;
      const plan = entry.plan ?? this.#plan;
      if (isIdIndex(plan.index) || plan.isCovered) continue;
      if (plan.testsKeys && !isWithin(entry.key, plan)) continue;
      if (this.#intersection?.passes(idKeyOfEntry(entry)) === false) continue;
      left--;
      yield rowKeyOfEntry(view.space, entry);
    }
  }

  /** Batches grow with the entries that are passed over, and may then hold far more matches than the query wants. */
  #reachesLimit({ documents }: Step): boolean {
    const isEnough = this.#matchCount + this.counted >= this.#deps.query.wanted;
    return isEnough && documents.length > 0 && this.#plan.isSorted;
  }

  /** Whether the next entry is of the step's run. A step that is still empty takes the run of that entry. */
  #admitsNext(step: Step): boolean {
    const { tiedFields } = this.#plan;
    const run = tiedFields === undefined ? this.#runOfNext() : this.#tiesOfNext(tiedFields);
    if (run !== step.run && step.documents.length > 0) return false;
    step.run = run;
    this.#run = run;
    this.#hasMetRun ||= run !== undefined;
    return true;
  }

  #runOfNext(): Uint8Array | undefined {
    const [entry, following] = [this.#entries[this.#at]!, this.#entries[this.#at + 1]];
    if (this.#run !== undefined && hasBytesAt(entry.key, 0, this.#run)) return this.#run;
    const prefix = orderedPrefixOf(this.#plan.index, entry);
    if (prefix === undefined || following === undefined) return prefix;
    return hasBytesAt(following.key, 0, prefix) ? prefix : undefined;
  }

  /** As `#runOfNext`, where a run is the entries that agree in the fields of the sort. */
  #tiesOfNext(tiedFields: number): Uint8Array | undefined {
    const plan = this.#plan;
    const [own, following] = this.#entries
      .slice(this.#at, this.#at + 2)
      .map(({ key }) =>
        key.subarray(fieldsEnd(key, plan, plan.mergedFields), fieldsEnd(key, plan, tiedFields)),
      );
    if (this.#run !== undefined && compareBytes(own!, this.#run) === 0) return this.#run;
    return following === undefined || compareBytes(own!, following) === 0 ? own : undefined;
  }

  #read(): Rows | Promise<Rows> {
    if (this.#intersection?.isFilled === false) return this.#fill(this.#intersection);
    return this.#seen?.isFull === true && this.#seen.isGrowing
      ? this.#scanInstead()
      : this.#reader.next();
  }

  async #fill(intersection: IndexIntersection): Promise<Rows> {
    const count = await intersection.fill();
    this.#deps.examined.keysExamined += count;
    return [];
  }

  /** @param reader In place of one of its own. */
  #beginNext(reader?: RowReader): boolean {
    const plan = this.#plans[this.#begunCount];
    if (plan === undefined) return false;
    this.#use(plan);
    if (isMerged(this.#plans)) {
      const { view, query } = this.#deps;
      this.#begunCount = this.#plans.length;
      this.#reader = mergedReaderOf(view.rows, this.#plans, query.sort, this.#firstRows());
    } else {
      this.#begunCount++;
      this.#reader = reader ?? this.#readerOf(plan);
    }
    return true;
  }

  #use(plan: IndexPlan): void {
    this.#plan = plan;
    this.#test = plan.isExact ? undefined : this.#testOfFilter();
  }

  #firstRows(): number {
    const { wanted } = this.#deps.query;
    return this.#plan.isSorted && wanted < Infinity ? Math.min(wanted, FIRST_ROWS_MAX) : FIRST_ROWS;
  }

  #testOfFilter(): StoredTest | undefined {
    const { query, view, sortSpace } = this.#deps;
    this.#filterTest ??= { test: storedTestFor(query, view.rows.shortcuts, sortSpace.budget) };
    return this.#filterTest.test;
  }

  #readerOf(plan: IndexPlan): RowReader {
    const { view, query, examined } = this.#deps;
    if (plan.skippedField !== undefined)
      return new SkippingReader(view.rows, plan, query, examined);
    const options = { firstRows: this.#firstRows(), inPage: this.#testInPage() };
    const reader = readerOf(view.rows, plan, options);
    if (isOrderScan(plan) && plan.isSorted) return this.#filteringFirst(plan, reader);
    const { sample } = query;
    return sample === undefined || !isScan(plan)
      ? reader
      : new SamplingReader(view.rows, rangeAt(plan, 0), sample, reader);
  }

  /** Lets a scan in insertion order skip the documents that the filter or the sink would reject. */
  #filteringFirst(plan: IndexPlan, inOrder: RowReader): RowReader {
    const deps = this.#deps;
    const { rows, space } = deps.view;
    const mayReject = this.#test !== undefined || deps.sink?.onlyDrops === true;
    if (!mayReject || !rows.shortcuts["filter-first"].isOn) return inOrder;
    const choice = { plans: [positionScanOf(plan, space)], isCached: false };
    const openScan = (sink: Sink): PlanReader => new PlanReader(choice, { ...deps, sink });
    this.#filterFirst = new FilterFirstReader(plan, inOrder, deps, openScan);
    return this.#filterFirst;
  }

  /**
   * The documents that were not seen are found without remembering more. A sort would lose its order by that, so the rest of a
   * merged union is one `Step.run`: none of it comes before a document that was given.
   */
  async #scanInstead(): Promise<Rows> {
    const { view, query } = this.#deps;
    if (isMerged(this.#plans)) this.#run = new Uint8Array(0);
    else if (this.#plan.isSorted && query.sort.length > 0) {
      const message =
        `the index ${JSON.stringify(this.#plan.index.name)} has several entries per document, and a sorted query ` +
        `cannot deduplicate more than ${this.#seen!.count} documents; set a limit, or use the hint {$natural: 1}`;
      throw queryError("QUERY_TOO_LARGE", message);
    }
    await this.#reader.close();
    this.#seen!.isGrowing = false;
    this.#plans = [scanOf(idIndex(view.space))];
    this.#begunCount = 0;
    this.#beginNext();
    return [];
  }

  /** Drops and counts rows where they lie, so that they are never copied. */
  #testInPage(): InPage | undefined {
    const { view, query, examined } = this.#deps;
    const { isExact, index, testsKeys } = this.#plan;
    // A row of the store may stand for a write of the transaction. With a limit, rows behind it would count as unread.
    const counts =
      query.isCount && query.wanted === Infinity && !view.rows.hasWrites && !this.#seen;
    const isDocument = isIdIndex(index);
    const leafCount = view.rows.shortcuts["leaf-count"];
    if (isExact && counts && !testsKeys && leafCount.isOn) {
      leafCount.noteTaken();
      let leaves = 0;
      return {
        counts: (entries) => {
          if (++leaves % RETURN_LEAVES === 0) return false;
          this.counted += entries;
          if (isDocument) examined.documentsExamined += entries;
          else examined.keysExamined += entries;
          return true;
        },
      };
    }
    return isDocument ? this.#scanInPage(counts) : undefined;
  }

  #scanInPage(counts: boolean): InPage | undefined {
    const results = this.#seen === undefined ? this.#results : undefined;
    if (results === undefined)
      return this.#evaluateInPage(counts, this.#deps.sink, RETURN_TAKEN_ROWS);
    const inPage = this.#evaluateInPage(counts, { take: results.take, paths: [] }, RETURN_ROWS);
    return inPage && results.around(inPage, this.#test !== undefined);
  }

  /** Drops what does not match, and counts the matches or offers them to the sink. */
  #evaluateInPage(counts: boolean, sink: Sink | undefined, takenRows: number): InPage | undefined {
    const { view, query, examined, needsSlot } = this.#deps;
    const { isExact, isSorted, readsPositions } = this.#plan;
    const test = this.#test;
    // A plan that gives the order of a sort reads no more than its limit, so there is nothing to drop.
    const isOrdered = isSorted && query.sort.length > 0;
    const take = view.rows.hasWrites || this.#seen || isOrdered ? undefined : sink?.take;
    if (test === undefined && (!isExact || take === undefined)) return undefined;
    const keepsOrder = take !== undefined && sink!.onlyDrops !== true;
    const returnRowsMax = keepsOrder ? takenRows : RETURN_ROWS;
    const jumps = view.rows.shortcuts["row-lengths"];
    const isDone = (bytes: Uint8Array, row: number, from: number, to: number): boolean => {
      const lengthsAt = jumps.isOn ? lengthsStart(bytes, row) : from;
      if (lengthsAt < from) jumps.noteTaken();
      const answer = test === undefined ? YES : test(bytes, from, to, lengthsAt);
      if (answer !== YES) return answer === NO;
      if (counts) this.counted++;
      if (counts || take === undefined) return counts;
      if (keepsOrder && this.#rowsUnderWay > 0) return false;
      const position = readsPositions === true ? sequenceOf(bytes, row) : undefined;
      return take(bytes, from, to, position, lengthsAt);
    };
    let rows = 0;
    let returnRows = needsSlot === true ? RETURN_ROWS : returnRowsMax;
    let isStepOver = false;
    const keeps: ValueTest = (bytes, from, to) => {
      rows += 1 + ((to - from) >>> 10);
      if (rows >= returnRows) {
        rows = 0;
        returnRows = Math.min(2 * returnRows, returnRowsMax);
        isStepOver = needsSlot === true;
      }
      const isLeft =
        from === to || rows === 0 || examined.documentsExamined >= this.#pauseAtDocuments;
      const start = isLeft ? -1 : documentStart(bytes, from, to);
      const isKept = start < 0 || !isDone(bytes, from, start, to);
      if (isKept) this.#rowsUnderWay++;
      else examined.documentsExamined++;
      return isKept;
    };
    /** Made at the first long document; `null` if the filter reads whole documents. */
    let excerpt: MemberExcerpt | null | undefined;
    const keepsParts: ScanRange["keepsParts"] = (row) => {
      if (excerpt === undefined) excerpt = this.#excerptFor(take && sink);
      if (excerpt?.copy(row) !== true) return undefined;
      rows += excerpt.readBytes >>> 10;
      return keeps(excerpt.writer.buffer, 0, excerpt.writer.position);
    };
    const endsStep = (): boolean => {
      const wasOver = isStepOver;
      isStepOver = false;
      return wasOver;
    };
    return { keeps, keepsParts, endsStep };
  }

  /** Copies the members that the filter and the sink read out of long documents. */
  #excerptFor(sink: Sink | undefined): MemberExcerpt | null {
    const tested = this.#plan.isExact ? [] : fieldsOf(this.#deps.query.filter);
    if (tested === "all") return null;
    const taken = sink?.paths.map(([first]) => first!) ?? [];
    return new MemberExcerpt(new MemberNames(new Set([...tested, ...taken])));
  }

  /** `undefined` if the entry is passed over, or only counted. */
  #documentOf(entry: Entry, results: InPageResults | undefined): Soon<StoredDocument | undefined> {
    const { examined } = this.#deps;
    const plan = this.#plan;
    if (isIdIndex(plan.index)) return this.#documentIn(entry);
    if (isOrderScan(plan)) {
      // The index of the insertion order is hidden, so its entries count as documents.
      if (this.#filterFirst?.hasExaminedAll !== true) examined.documentsExamined++;
      return this.#counts() ? undefined : this.#lookUp(entry, results);
    }
    examined.keysExamined++;
    if (plan.testsKeys && !isWithin(entry.key, plan)) return undefined;
    if (!this.#isWanted(entry)) return undefined;
    const covered = plan.isCovered ? coveredDocument(plan, entry, idKeyOfEntry(entry)) : undefined;
    if (covered !== undefined) return covered;
    examined.documentsExamined++;
    return this.#lookUp(entry, results);
  }

  #lookUp(entry: Entry, results: InPageResults | undefined): Soon<StoredDocument | undefined> {
    const { view } = this.#deps;
    const key = rowKeyOfEntry(view.space, entry);
    return results === undefined ? view.documentAt(key) : results.lookUp(key);
  }

  /** As `#documentOf`, for a row of the collection itself. */
  #documentIn({ key, value }: Entry): StoredDocument | undefined {
    this.#deps.examined.documentsExamined++;
    const isNew = this.#seen?.isNew(keyOfRow(key)) ?? true;
    if (!isNew || this.#counts()) return undefined;
    const document = storedDocument(key, value);
    if (this.#plan.readsPositions !== true) return document;
    return { id: document.id, data: document.data, position: sequenceOf(value) };
  }

  #isWanted(entry: Entry): boolean {
    if (this.#intersection === undefined && this.#seen === undefined) return !this.#counts();
    const idKey = idKeyOfEntry(entry);
    return (
      this.#intersection?.passes(idKey) !== false &&
      this.#seen?.isNew(idKey) !== false &&
      !this.#counts()
    );
  }

  /** Whether a match is only counted: in a count, and where the query skips it. */
  #counts(): boolean {
    const { isCount, skip } = this.#deps.query;
    const { isExact, isSorted } = this.#plan;
    const isInOrder = isSorted && this.#canSkip && !this.#hasMetRun;
    const counts = isExact && (isCount || (isInOrder && this.counted < skip));
    if (counts) this.counted++;
    return counts;
  }

  #add(step: Step, document: StoredDocument | undefined): void {
    if (document === undefined) return;
    const { data } = document;
    this.#stepBytes += data.length;
    const answer = this.#answerFor(data, 0, data.length);
    if (answer === NO) return this.#filterFirst?.noteRejected();
    if (answer === YES) this.#matchCount++;
    else step.isDecided = false;
    if (answer === MAYBE || !this.#offers(step, data)) step.documents.push(document);
    else if (this.#deps.sink!.onlyDrops === true) this.#filterFirst?.noteRejected();
  }

  /** Offers a match to the sink, and returns whether it was taken. */
  #offers(step: Step, data: Uint8Array): boolean {
    const { sink } = this.#deps;
    if (sink?.take === undefined) return false;
    // A scan has offered the document in its page, and dropping it here would save little.
    const isDue = sink.onlyDrops === true ? !this.isScanning : step.documents.length === 0;
    return isDue && sink.take(data, 0, data.length);
  }
}
