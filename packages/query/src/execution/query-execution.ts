import {
  type AnyDocument,
  MemberWalk,
  type MemberNames,
  type Turns,
  decodeExactInto,
  decodeExactMembers,
  isShortDocument,
} from "@kvs/codec/internal";
import {
  KvsError,
  ManyFields,
  type Reservation,
  type Soon,
  type Steps,
  andThen,
  assert,
  awaited,
  finish,
  throwIfCanceled,
} from "@kvs/env/internal";
import {
  Encoded,
  type Explanation,
  type FindQuery,
  type ResultSink,
  decodeQuerySoon,
} from "@kvs/protocol/internal";
import { planForSource } from "../indexes/series/sorted-meta.ts";
import { COLLATION_COST } from "../language/collation/collation.ts";
import { parsePath } from "../language/document-path.ts";
import { PAUSE_WORK } from "../language/element-stack.ts";
import { type FilterNode } from "../language/filter/filter-node.ts";
import { geoTestsAt } from "../language/filter/geo-test.ts";
import {
  AT_ONCE_WORK_MAX,
  SlicedFilter,
  WHOLE_DOCUMENT_COST,
  costOf,
} from "../language/filter/sliced-filter.ts";
import { type Projection } from "../language/projection/parse-projection.ts";
import { selectBytes } from "../language/projection/select-bytes.ts";
import { NO_COLLECTION } from "../plans/describe-plan.ts";
import { DocumentSearch, type Need } from "../plans/document-search.ts";
import { type Step, type Sink } from "../plans/plan-reader.ts";
import { QueryMeter } from "../plans/query-meter.ts";
import { ExternalSorter, chargeQuery } from "../language/sort/external-sorter.ts";
import { type SortKey, sortKeyInTurns, sortKeyOf } from "../language/sort/sort-key.ts";
import { type StoredDocument, headOf } from "../language/sort/sorted-runs.ts";
import { withMembers } from "../language/stored-members.ts";
import { type DocumentSink, droppingLate, feeding } from "../language/stored/document-sink.ts";
import { PathReader } from "../language/stored/path-reader.ts";
import { MAYBE, NO, YES } from "../language/stored/stored-comparison.ts";
import { type StoredTest, storedTestFor } from "../language/stored/stored-filter.ts";
import { readsStoredBytes } from "../language/stored/work-limit.ts";
import { type DocumentSource } from "../plans/collection-view.ts";
import { type QueryPlan, isPlan, planOf, underRule } from "../plans/query-plan.ts";
import { isByScore, withScores } from "../language/sort/sort-spec.ts";
import { Paging, notPaged } from "./paging.ts";
import { type ResultDelivery } from "./result-delivery.ts";
import { type FilterPart, ShapeCondition } from "./shape-condition.ts";

/** A document that matches. */
interface Match {
  readonly document: StoredDocument;
  /** Its sort key, while the query sorts. */
  readonly key: SortKey | undefined;
}

/** How the caller of a query takes matches while they are read. */
export interface Offer extends Omit<Sink, "take" | "paths" | "results"> {
  /** Takes the results of a `find`. `found` then yields after each step, if only an empty list. */
  readonly results?: ResultDelivery | undefined;
  readonly documents?: DocumentSink | undefined;
}

/**
 * One execution of a query: filters, sorts and cuts. Documents stay as they are stored, and are evaluated on their bytes.
 * Where that gives no answer, the members that the filter and the sort read are decoded, long ones over several turns.
 *
 * 1. A canceled query fails with `CANCELED` at its next pause, which is some milliseconds later.
 * 2. A query gives back all that it holds when its generator ends, also by an error or an early return.
 */
export class QueryExecution extends ManyFields implements Turns {
  /** A query that came encoded is planned when it begins. */
  #plan: QueryPlan | Encoded;
  readonly #source: DocumentSource;
  readonly #meter: QueryMeter;
  #search: DocumentSearch | undefined;
  #offer: Offer | undefined;
  /** `FindQuery.after`, which `#paging` reads when the query begins. */
  #after: unknown;
  #paging: Paging | undefined;
  #isPage = false;
  /** Gives back the memory of a large filter. */
  #heldFilter: Reservation | undefined;
  #explains = false;
  /** Made at their first use. */
  #storedTest: { readonly test: StoredTest | undefined } | undefined;
  #sortReader: PathReader | undefined;
  /** The projection that documents get before they are sorted. */
  #selection: Projection | undefined;
  /** Set once a sort with a limit holds enough documents. It drops those that come after all of them. */
  #dropLate: Sink["take"];
  #sliced: SlicedFilter | undefined;
  #onShape: ShapeCondition | undefined;
  /** True once a caller has passed in documents to test. Unlike those that a search finds, no index has validated their shapes. */
  #isGivenDocuments = false;
  #isCanceled = false;
  #isSorting = false;
  /** Work since the latest pause. */
  #unpaused = 0;
  /** Matches that were read and dropped for `skip`. */
  #skipped = 0;

  /** @throws {KvsError} `QUERY_…`, `BAD_OPTION`. */
  constructor(query: FindQuery | Encoded | QueryPlan, source: DocumentSource) {
    super();
    this.#plan = query instanceof Encoded || isPlan(query) ? query : this.#planOf(query);
    this.#source = source;
    this.#meter = new QueryMeter(source.clock);
    if (!(this.#plan instanceof Encoded)) this.#fillScope();
  }

  get plan(): QueryPlan {
    assert(!(this.#plan instanceof Encoded), "a query that has begun has a plan");
    return this.#plan;
  }

  /** The bytes of the stored documents that the query holds between two steps. Those of a sort count as request memory instead. */
  get heldBytes(): number {
    return this.#search?.heldBytes ?? 0;
  }

  get meter(): Readonly<QueryMeter> {
    return this.#meter;
  }

  /** Whether the plan that was chosen reads the documents from the first on. */
  get isScan(): boolean {
    return this.#search?.isScan === true;
  }

  /** Whether the plan that was chosen reads all matches before it returns the first. */
  get sortsAllMatches(): boolean {
    return this.#search?.isSorted === false;
  }

  /** What the list of slow queries shows of the query, once it has begun. */
  get slowRun(): DocumentSearch["slowRun"] | undefined {
    return this.#search?.slowRun;
  }

  /** As `DocumentSearch.plans`, once the query has begun. */
  get plans(): DocumentSearch["plans"] {
    return this.#search?.plans;
  }

  /** Offers matches to the caller as they are read, and `found` leaves out those that it takes. Call it before the query begins. */
  offerTo(offer: Offer): void {
    this.#offer = offer;
  }

  /** Makes the query find a page, and one more document if another page follows. Call it before the query begins. */
  preparePage(): void {
    this.#isPage = true;
  }

  /** As `Paging.tokenAfter`. */
  tokenAfter(document: StoredDocument): Promise<string> {
    return this.#paging!.tokenAfter(document);
  }

  /** Makes the query fail at its next pause, because nobody waits for it any more. */
  cancel(): void {
    this.#isCanceled = true;
  }

  get shortDocument(): Turns["shortDocument"] {
    return this.#source.turns.shortDocument;
  }

  /** Lets others have their turn. @throws {KvsError} `CANCELED`, `QUERY_TIME_LIMIT`. */
  wait(): Promise<void> | undefined {
    this.#check();
    this.#unpaused = 0;
    this.#source.sortSpace.quota?.takeTurn?.();
    return this.#source.turns.wait();
  }

  requireRunning(): void {
    this.#check();
    this.#source.turns.requireRunning?.();
  }

  #check(): void {
    if (this.#isCanceled) throw canceled();
    throwIfCanceled(this.#source.kill);
    if (!(this.#plan instanceof Encoded)) this.#meter.check(this.#plan.maxTimeMS);
  }

  /**
   * What the query finds, some at a time.
   *
   * @param need What the caller reads of each document. A document that is built from an index has no other members.
   */
  async *found(need: Need = "whole"): AsyncGenerator<readonly StoredDocument[], void, undefined> {
    const meter = this.#meter;
    try {
      const search = await finish(this.#begin(need));
      if (search === undefined) return;
      if (!search.isSorted) {
        this.#selectBeforeSort(need);
        const next = async (): Promise<Step | undefined> =>
          (await search.next()) ?? void (await search.close());
        for await (const documents of this.#sorted(next, this.plan.skip, this.plan.limit)) {
          yield this.#givenOut(documents, need);
          meter.start();
        }
        return;
      }
      while (meter.documentsReturned < this.plan.limit) {
        const stepping = search.next();
        const step = stepping instanceof Promise ? await stepping : stepping;
        if (step === undefined) return;
        if (step.run !== undefined) {
          yield* this.#sortedRun(search, step, need);
          continue;
        }
        const matching = this.#matchesIn(step);
        const kept = this.#cut(matching instanceof Promise ? await matching : matching, search);
        if (this.#hasNothingNew(kept)) continue;
        yield this.#givenOut(kept, need);
        meter.start();
      }
    } finally {
      const ending = this.#end();
      if (ending !== undefined) await ending;
    }
  }

  /** The caller of a query with a sink for results has to see when that is full. */
  #hasNothingNew(kept: readonly StoredDocument[]): boolean {
    return kept.length === 0 && this.#offer?.results?.hasTaken !== true;
  }

  async count(): Promise<number> {
    if (this.#plan instanceof Encoded) await this.#planEncoded(this.#plan);
    if (this.#after !== undefined) {
      // Only its sort key tells whether a document follows the position.
      for await (const _ of this.found()) await this.wait();
      return this.#meter.documentsReturned;
    }
    try {
      const search = await finish(this.#begin("count"));
      if (search === undefined) return 0;
      const { skip, limit } = this.plan;
      let found = 0;
      while (found + search.counted < skip + limit) {
        const step = await search.next();
        if (step === undefined) break;
        found += (step.isDecided ? step.documents : await this.#test(step.documents)).length;
      }
      const count = Math.min(Math.max(0, found + search.counted - skip), limit);
      this.#meter.documentsReturned = count;
      return count;
    } finally {
      await this.#end();
    }
  }

  /** Runs the query, and returns its plan and what it has examined. */
  async explain(): Promise<Explanation> {
    this.prepareExplanation();
    for await (const _ of this.found("projected")) await this.wait();
    return this.explanation;
  }

  /** Makes the query keep its chosen and rejected plans for `explanation`. Call it before the query begins. */
  prepareExplanation(): void {
    this.#explains = true;
  }

  /** How the query has run so far. */
  get explanation(): Explanation {
    const { keysExamined, documentsExamined, documentsReturned, timeMs } = this.#meter;
    const {
      plan = NO_COLLECTION,
      rejectedPlans = [],
      isCached = false,
      buckets,
    } = this.#search?.explained ?? {};
    return {
      plan,
      rejectedPlans,
      isCached,
      keysExamined,
      documentsExamined,
      documentsReturned,
      timeMs,
      ...(buckets && { buckets }),
      ...this.#search?.advice,
    };
  }

  /** Whether the filter holds for a document, whatever sort, skip and limit say. The query must have a plan. */
  async matches(document: StoredDocument): Promise<boolean> {
    if ((await this.#testGiven([document])).length === 0) return false;
    const { indexSearch } = this.plan;
    return (
      !indexSearch ||
      (await indexSearch.matching([document], this, this.#source.sortSpace)).length > 0
    );
  }

  /** The documents for which the filter holds. The query must have a plan, and no `indexSearch`. */
  async matching(documents: readonly StoredDocument[]): Promise<StoredDocument[]> {
    return (await this.#testGiven(documents)).map(documentOf);
  }

  #testGiven(documents: readonly StoredDocument[]): Promise<Match[]> {
    if (!this.#isGivenDocuments) this.#sliced = undefined;
    this.#isGivenDocuments = true;
    return this.#test(documents);
  }

  #planOf(query: FindQuery): QueryPlan {
    this.#after = (query as FindQuery | null)?.after;
    return planOf(this.#after === undefined ? query : { ...query, after: undefined });
  }

  async #planEncoded({ bytes }: Encoded): Promise<void> {
    const query = await decodeQuerySoon(bytes, this);
    await this.wait();
    this.#plan = this.#planOf(query);
    this.#fillScope();
  }

  #fillScope(): void {
    const { scope, decoding, projection, variables } = this.plan;
    const mayNeedIt = decoding !== "plain" || (projection?.computed ?? variables) !== undefined;
    if (!mayNeedIt || !Number.isNaN(scope.nowMs)) return;
    Object.assign(scope, this.#source.expressionScope());
    if (variables !== undefined) scope.variables = variables.valuesIn(scope);
  }

  /** Takes the moment of the query, and chooses its plan. `undefined` if its limit leaves nothing to find. */
  *#begin(need: Need): Steps<DocumentSearch | undefined> {
    this.#meter.start();
    if (this.#plan instanceof Encoded) yield this.#planEncoded(this.#plan);
    this.#holdFilter();
    this.#plan = underRule(this.plan, this.#source.rule);
    const { under } = this.plan;
    const finding = under && this.#source.collation?.();
    const own = finding instanceof Promise ? yield* awaited(finding) : finding;
    if (own !== undefined) {
      this.#plan = under!(own);
      this.#fillScope();
    }
    const fitting = planForSource(this.plan, this.#source);
    this.#plan = fitting instanceof Promise ? yield* awaited(fitting) : fitting;
    this.#beginPaging(need);
    const search = new DocumentSearch(this.plan, need, {
      source: this.#source,
      meter: this.#meter,
      turns: this,
      sink: this.#sinkFor(need),
    });
    this.#search = search;
    if (this.plan.limit > 0) yield search.open();
    // Indexing the lists may pause. It comes after `open`, so that the query sees the moment of its start.
    if (this.plan.lists.length > 0) yield* this.#index();
    if (this.plan.limit <= 0) return undefined;
    if (this.#paging !== undefined) yield this.#planPage(this.#paging, search);
    yield search.choose(this.#explains);
    this.#check();
    return search;
  }

  #sinkFor(need: Need): Sink | undefined {
    const { indexSearch, sort, skip, limit } = this.plan;
    if (indexSearch !== undefined || need === "count") return undefined;
    if (sort.length > 0 && limit < Infinity)
      return {
        take: (...offered) => this.#dropLate?.(...offered) === true,
        paths: sort.map(({ path }) => path.names),
        onlyDrops: true,
      };
    if (this.#offer?.results !== undefined) return this.#resultSinkOf(this.#offer.results);
    const isCut = sort.length > 0 || skip > 0 || limit < Infinity;
    return this.#offer === undefined || isCut ? undefined : this.#sinkOf(this.#offer);
  }

  #resultSinkOf(delivery: ResultDelivery): Sink | undefined {
    const { sort, skip, limit } = this.plan;
    if (sort.length > 0 || skip > 0 || limit <= 1 || this.#paging || !delivery.fitsPlan)
      return undefined;
    const meter = this.#meter;
    // The last result comes in a step, because a scan would go on until it has a row to return.
    const isFull = (): boolean =>
      delivery.isFull || this.#isSorting || meter.documentsReturned + 1 >= limit;
    const take: ResultSink["take"] = (bytes, from, to, id) =>
      !isFull() && delivery.take(bytes, from, to, id) && ++meter.documentsReturned > 0;
    return { results: { take, isFull }, paths: [] };
  }

  #sinkOf({ documents, onlyDrops, takeColumns }: Offer): Sink {
    const { scope } = this.plan;
    const feed =
      documents && readsStoredBytes(this)
        ? feeding(documents, scope, this.#source.sortSpace.budget)
        : undefined;
    const counted = (count: number): number => {
      this.#meter.documentsReturned += count;
      return count;
    };
    return {
      take:
        feed &&
        // oxlint-disable-next-line eslint/max-params -- an object would be made for each scanned row
        ((bytes, from, to, _, lengthsAt) => feed(bytes, from, to, lengthsAt) && counted(1) > 0),
      paths: documents?.paths ?? [],
      onlyDrops,
      takeColumns: takeColumns && ((bucket, indexes) => counted(takeColumns(bucket, indexes))),
    };
  }

  #beginPaging(need: Need): void {
    if (this.#after === undefined && !this.#isPage) return;
    if (typeof need !== "string") throw notPaged("distinct", 'remove the option "after"');
    const { plan } = this;
    this.#paging = new Paging(
      plan,
      this.#after === undefined ? "" : this.#after,
      this.#source,
      this,
    );
    const size = plan.limit === Infinity ? PAGE_DOCUMENTS_DEFAULT : plan.limit;
    // A read by `_id` would open no view of the collection, which paging needs.
    this.#plan = { ...plan, id: undefined, limit: this.#isPage ? size + 1 : plan.limit };
  }

  async #planPage(paging: Paging, search: DocumentSearch): Promise<void> {
    if (search.view === undefined) return;
    this.#plan = await paging.planOn(search.view, this.plan);
    search.replaceQuery(this.#plan);
  }

  #holdFilter(): void {
    const { filters, quota } = this.#source.sortSpace;
    this.#heldFilter ??= filters?.hold(this.plan.sizeBytes, quota);
  }

  #end(): Promise<unknown> | undefined {
    this.#meter.stop();
    this.#heldFilter?.release();
    this.#heldFilter = undefined;
    this.#search?.logIfSlow();
    return this.#search?.close();
  }

  /** The matches of a step whose documents come in their order. */
  #matchesIn({ isDecided, documents }: Step): Soon<readonly StoredDocument[]> {
    const paging = this.#paging;
    const matches = isDecided
      ? documents
      : this.#test(documents).then((all) => all.map(documentOf));
    return paging === undefined ? matches : andThen(matches, (all) => paging.dropEarlier(all));
  }

  /** What skip and limit leave of the next matches, which come in their order. */
  #cut(found: readonly StoredDocument[], search: DocumentSearch): readonly StoredDocument[] {
    const { skip, limit } = this.plan;
    const toSkip = skip - search.counted - this.#skipped;
    const left = limit - this.#meter.documentsReturned;
    this.#skipped += Math.min(toSkip, found.length);
    return toSkip === 0 && found.length <= left ? found : found.slice(toSkip, toSkip + left);
  }

  /** Stops the meter while the caller has the documents. The work of `distinct` on them is part of the query, and stays counted. */
  #givenOut(documents: readonly StoredDocument[], need: Need): readonly StoredDocument[] {
    this.#meter.documentsReturned += documents.length;
    if (typeof need === "string" || !("distinct" in need)) this.#meter.stop();
    return documents;
  }

  /** Sorts the run that begins with this step, and gives what skip and limit leave of it. */
  async *#sortedRun(
    search: DocumentSearch,
    first: Step,
    need: Need,
  ): AsyncGenerator<readonly StoredDocument[], void, undefined> {
    const { skip, limit } = this.plan;
    for await (const documents of this.#sorted(search.stepsOfRun(first), 0, skip + limit)) {
      const kept = this.#cut(documents, search);
      if (kept.length > 0) yield this.#givenOut(kept, need);
      this.#meter.start();
    }
  }

  /** The matches among the documents of some steps, in the order of the query. */
  async *#sorted(
    next: () => Promise<Step | undefined>,
    skip: number,
    limit: number,
  ): AsyncGenerator<readonly StoredDocument[], void, undefined> {
    const { sort } = this.plan;
    const space = this.#source.sortSpace;
    this.#isSorting = true;
    const direction = this.#search!.positionDirection;
    const sorter = new ExternalSorter({
      sort: direction === undefined ? sort : [...sort, { ...BY_POSITION, direction }],
      skip,
      limit,
      space,
      turns: this,
    });
    // Only this generator refers to `owner`. If a reader abandons the generator, both are collected, and the sorter is closed.
    const owner = { sorter };
    space.whenLost?.(owner, () => void sorter.close().catch(() => undefined));
    try {
      for (let step = await next(); step !== undefined; step = await next()) {
        if (step.isDecided && this.#paging === undefined)
          await this.#addMatches(sorter, step.documents);
        else await this.#addTested(sorter, step);
        if (sorter.isFull && !this.#search!.isSorted) this.#dropLate ??= this.#dropperFor(sorter);
      }
      yield* sorter.sorted();
    } finally {
      await owner.sorter.close();
    }
  }

  /** Adds matches to a sort, with keys from their stored bytes where that is possible. */
  async #addMatches(sorter: ExternalSorter, documents: readonly StoredDocument[]): Promise<void> {
    const cost = this.plan.collation ? COLLATION_COST : 1;
    for (const document of documents) {
      const adding = sorter.readKey(document)
        ? this.#add(sorter, document)
        : this.#addTested(sorter, { documents: [document], isDecided: true });
      if (adding !== undefined) await adding;
      this.#unpaused += document.data.length * cost;
      if (this.#unpaused >= PAUSE_WORK) await this.wait();
    }
  }

  /** Adds the matches of a step to a sort, with keys from their decoded members. */
  async #addTested(sorter: ExternalSorter, { documents, isDecided }: Step): Promise<void> {
    const hasPosition = this.#search!.positionDirection !== undefined;
    for (const { document, key: own } of await this.#test(documents, isDecided)) {
      const key = withScores(own!, this.plan.sort, document);
      if (this.#paging?.follows(key) === false) continue;
      const adding = this.#add(sorter, document, hasPosition ? [...key, document.position] : key);
      if (adding !== undefined) await adding;
    }
  }

  #add(sorter: ExternalSorter, document: StoredDocument, key?: SortKey): Promise<void> | undefined {
    if (this.#selection === undefined) return sorter.add(document, key);
    const data = selectBytes(this.#selection, document, this);
    return data instanceof Promise
      ? data.then((long) => sorter.add({ id: undefined, data: long }, key))
      : sorter.add({ id: undefined, data }, key);
  }

  /**
   * Lets a sort of all matches hold their projections instead. The plan then has no projection left
   * for the caller to apply. A page needs the fields of the sort for its token.
   */
  #selectBeforeSort(need: Need): void {
    const { projection, skip, limit } = this.plan;
    if (need !== "projected" || projection === undefined || projection.computed) return;
    if (skip > 0 || limit < Infinity || this.#paging !== undefined) return;
    this.#selection = projection;
    this.#plan = { ...this.plan, projection: undefined };
  }

  #dropperFor(sorter: ExternalSorter): Sink["take"] {
    const { sort, scope } = this.plan;
    if (sort.some(isByScore) || !readsStoredBytes(this)) return undefined;
    let offered: number | undefined;
    const sink = droppingLate(
      sort,
      () => sorter,
      () => offered,
    );
    const feed = feeding(sink, scope, this.#source.sortSpace.budget);
    // oxlint-disable-next-line eslint/max-params -- an object of options would be made for each row
    return (bytes, from, to, position, lengthsAt) => {
      offered = position;
      return feed(bytes, from, to, lengthsAt);
    };
  }

  /** Prepares the lists of the filter. It runs even if no document is tested, so that an invalid regular expression is always an error. */
  *#index(): Steps {
    const { plan } = this;
    if (plan.lists.length === 0) return;
    for (const list of plan.lists) yield list.indexInTurns(this);
    this.#plan = { ...plan, lists: [], testCost: costOf(plan.filter, plan.lists, plan.collation) };
  }

  /** @param isDecided Whether all documents are known to match, so that only their sort keys are wanted. */
  async #test(documents: readonly StoredDocument[], isDecided = false): Promise<Match[]> {
    if (this.plan.lists.length > 0) await finish(this.#index());
    const test = isDecided ? () => YES : this.#testOfBytes(documents);
    const cost = this.#isSorting && this.plan.collation ? COLLATION_COST : 1;
    const found: Match[] = [];
    for (const document of documents) {
      const { data } = document;
      const testing = this.#settle(document, test?.(data, 0, data.length) ?? MAYBE);
      const match = testing instanceof Promise ? await testing : testing;
      if (match !== undefined) found.push(match);
      this.#unpaused += data.length * cost;
      if (this.#unpaused >= PAUSE_WORK) await this.wait();
    }
    return found;
  }

  /** Compiling a test does not pay for one short document, such as that of a read by `_id`. */
  #testOfBytes(documents: readonly StoredDocument[]): StoredTest | undefined {
    const isWorthIt =
      documents.length > 1 || documents.some(({ data }) => data.length > ONE_TEST_BYTES);
    const { shortcuts, sortSpace } = this.#source;
    if (isWorthIt)
      this.#storedTest ??= { test: storedTestFor(this.plan, shortcuts, sortSpace.budget) };
    return this.#storedTest?.test;
  }

  /** Goes on from what the bytes of a document have told. */
  #settle(document: StoredDocument, answer: number): Soon<Match | undefined> {
    if (answer === NO) return undefined;
    return (answer === YES ? this.#matchOf(document) : undefined) ?? this.#testDecoded(document);
  }

  /** Adds the sort key to a document that matches. Returns `undefined` if that needs pauses. */
  #matchOf(document: StoredDocument): Match | undefined {
    if (!this.#isSorting) return { document, key: undefined };
    if (!readsStoredBytes(this)) return undefined;
    const { sort } = this.plan;
    const { data } = document;
    this.#sortReader ??= new PathReader(sort.map(({ path }) => path.names));
    const members = this.#sortReader.read(data, 0, data.length, headOf(document));
    return members && { document, key: sortKeyOf(members, sort) };
  }

  #testDecoded(document: StoredDocument): Soon<Match | undefined> {
    const { names, testCost, decoding } = this.plan;
    const isShort = isShortDocument(document.data.length, this);
    let work = bytesOf(document) * testCost;
    if (isShort && work > AT_ONCE_WORK_MAX && decoding !== "whole")
      work = testedBytesOf(document, names) * testCost;
    this.#unpaused += work;
    return isShort && work <= this.#atOnceWorkMax
      ? this.#testShort(document)
      : this.#testLong(document);
  }

  /**
   * The most work for a test that does not pause. One `$expr` may take a tenth of a second on the
   * shortest document, and a filter may have many. So the query of a subject pauses before each.
   */
  get #atOnceWorkMax(): number {
    if (this.plan.testCost < WHOLE_DOCUMENT_COST) return AT_ONCE_WORK_MAX;
    return this.#source.sortSpace.quota?.takeTurn === undefined ? AT_ONCE_WORK_MAX : -1;
  }

  /** The shortcut `short-document`: as `#testLong`, without the promises that each scanned document would pay for. */
  #testShort(document: StoredDocument): Match | undefined {
    const { matches, names, decoding, sort } = this.plan;
    const members =
      decoding === "whole"
        ? decodeExactInto(document.data, headOf(document))
        : decodeExactMembers(document.data, names, headOf(document));
    if (!matches(members)) return undefined;
    return { document, key: this.#isSorting ? sortKeyOf(members, sort) : undefined };
  }

  /**
   * Tests a long document, or one with a costly filter, over several turns. It counts the document as memory, because the memory
   * that was taken to read it is given back after a few turns.
   */
  async #testLong(document: StoredDocument): Promise<Match | undefined> {
    const { decoding } = this.#source.sortSpace;
    const held = chargeQuery(this.#source.sortSpace, DOCUMENT_COPIES * document.data.length);
    try {
      const condition = this.#shapeCondition();
      const shape = condition && (await condition.largeShapeIn(document.data, this));
      if (condition === undefined || shape === undefined)
        return await this.#testMembers(document, this.plan);
      const { before, after } = condition.others;
      if (!(await this.#testMembers(document, before))) return undefined;
      if (!(await condition.holds(shape, { turns: this, decoding }))) return undefined;
      return await this.#testMembers(document, after);
    } finally {
      held.release();
    }
  }

  #shapeCondition(): ShapeCondition | undefined {
    if (this.#isGivenDocuments || this.#search === undefined) return undefined;
    return (this.#onShape ??= ShapeCondition.of(this.plan, this.#search));
  }

  #testMembers(
    document: StoredDocument,
    { filter, sort, names }: FilterPart,
  ): Soon<Match | undefined> {
    const { decoding } = this.plan;
    const means = { turns: this, decoding: this.#source.sortSpace.decoding };
    return withMembers(document, decoding === "whole" ? "all" : names, means, async (members) => {
      if (!(await this.#matches(filter, members, bytesOf(document)))) return undefined;
      const key = this.#isSorting ? await sortKeyInTurns(members, sort, this) : undefined;
      return { document, key };
    });
  }

  /** @param part The filter of the plan, or some of its conditions. */
  #matches(part: FilterNode, members: AnyDocument, bytes: number): Soon<boolean> {
    const { filter, matches, testCost, collation, scope } = this.plan;
    if (part === filter && bytes * testCost <= this.#atOnceWorkMax) return matches(members);
    if (this.#sliced === undefined) {
      const paths = this.#isGivenDocuments ? [] : (this.#search?.validShapePaths ?? []);
      this.#sliced = new SlicedFilter(this, collation, scope, geoTestsAt(paths, filter));
    }
    return this.#sliced.matches(part, members, bytes);
  }
}

/** The last field of a sort, if the positions in the insertion order break its ties. */
const BY_POSITION = { path: parsePath("$natural"), isPosition: true };
/** The size of a page whose query has no limit. */
const PAGE_DOCUMENTS_DEFAULT = 100;
/** A long document takes so many times its length while it is tested: a walk holds it twice, and leaves as much garbage. */
const DOCUMENT_COPIES = 4;
/** A longer document is tested faster on its bytes, even if that test has to be compiled for it alone. */
const ONE_TEST_BYTES = 1024;

function documentOf({ document }: Match): StoredDocument {
  return document;
}

function bytesOf({ id, data }: StoredDocument): number {
  return (id?.length ?? 0) + data.length;
}

/** As `bytesOf`, of only the members with these names. It takes a walk through the document. */
function testedBytesOf({ id, data }: StoredDocument, names: MemberNames): number {
  const walk = new MemberWalk(data, names);
  let bytes = id?.length ?? 0;
  for (let left = names.count; left > 0 && walk.find() === "found"; left--) {
    bytes += walk.to - walk.from;
  }
  return bytes;
}

export function canceled(): KvsError<"CANCELED"> {
  return new KvsError("CANCELED", "the query was canceled", { outcome: "none" });
}
