/**
 * After `findOne({ _id })`, applications most often ask for the few documents that have one value in an indexed field.
 * Parsing, compiling and planning such a query take longer than its reads. So once the planner has found an index for an
 * equality on a path (equality-plans.ts), the next one goes straight to that index, which saves a third of its time.
 */
import { throwIfCanceled } from "@kvs/env/internal";
import {
  type Batch,
  type Batches,
  type FindQuery,
  type FoundDocument,
  type ObservedQuery,
  type PlanDescription,
} from "@kvs/protocol";
import { type Entry } from "@kvs/txn";
import { rowKeyOfEntry } from "../indexes/index-rows.ts";
import { NO_FLAGS } from "../plans/choice-cache.ts";
import { type CollectionView, type DocumentSource } from "../plans/collection-view.ts";
import { describePlan } from "../plans/describe-plan.ts";
import { isSlow, logSlowQuery, slowRunOf } from "../plans/document-search.ts";
import { type Equality } from "../plans/equality-plans.ts";
import { type IndexPlan, rangeAt } from "../plans/index-plan.ts";
import { readFlags } from "../plans/planner.ts";
import { QueryMeter } from "../plans/query-meter.ts";
import { planOf } from "../plans/query-plan.ts";
import { ValueBounds } from "../plans/value-bounds.ts";
import { canceled } from "./query-execution.ts";
import { type EqualityQuery } from "./short-queries.ts";

/** An equality with more matches takes the general way, whose planning then counts for little. */
const MATCHES_MAX = 32;

/**
 * The result of such a query outside a transaction. It reads what the general way would read, in the same order, and is
 * counted and logged alike. Its first step hands over to the general way unless all of these hold:
 *
 * 1. The collection has no collation, and the planner has noted a plan for the path.
 * 2. At the query's moment the index has no flags, so a document has one entry, and that entry decides the filter.
 * 3. The entries are few, and can be read without a wait.
 */
export class FewByEquality implements Batches<FoundDocument>, ObservedQuery {
  readonly examined: QueryMeter;
  readonly #query: EqualityQuery;
  readonly #source: DocumentSource;
  readonly #beginGeneral: (query: FindQuery) => Batches<FoundDocument>;
  #general: Batches<FoundDocument> | undefined;
  #hasBegun = false;
  #isClosed = false;
  /** Whether a step is under way. `close` then leaves the view open for the reads of that step, which closes it at its end. */
  #isStepping = false;
  /** The view and the plan are set while the query reads the index itself, rather than through the general way. */
  #view: CollectionView | undefined;
  #plan: IndexPlan | undefined;
  #entries: readonly Entry[] = [];
  #at = 0;

  constructor(
    query: EqualityQuery,
    source: DocumentSource,
    general: (query: FindQuery) => Batches<FoundDocument>,
  ) {
    this.examined = new QueryMeter(source.clock);
    this.#query = query;
    this.#source = source;
    this.#beginGeneral = general;
  }

  async next(itemsMax: number, bytesMax: number): Promise<Batch<FoundDocument>> {
    const items: FoundDocument[] = [];
    if (this.#isClosed) return { items, isEnd: true };
    let isEnd = true;
    this.#isStepping = true;
    this.examined.start();
    try {
      if (!this.#hasBegun) await this.#begin();
      if (this.#general !== undefined) return await this.#general.next(itemsMax, bytesMax);
      throwIfCanceled(this.#source.kill);
      for (let bytes = 0; this.#hasMore && items.length < itemsMax && bytes < bytesMax;) {
        const view = this.#view!;
        const reading = view.documentAt(rowKeyOfEntry(view.space, this.#entries[this.#at++]!));
        const document = reading instanceof Promise ? await reading : reading;
        this.examined.keysExamined++;
        this.examined.documentsExamined++;
        if (document === undefined) continue;
        this.examined.documentsReturned++;
        items.push(document);
        bytes += document.data.length;
      }
      if (this.#isClosed) throw canceled(); // the reader must not take a part for the whole
      isEnd = !this.#hasMore;
      return { items, isEnd };
    } finally {
      this.#isStepping = false;
      this.examined.stop();
      if (isEnd) this.#end();
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (!this.#isStepping) this.#end();
    if (this.#general !== undefined) await this.#general.close();
  }

  describePlan(): PlanDescription {
    return describePlan({ plans: [this.#plan!], rows: 0 });
  }

  get #hasMore(): boolean {
    return !this.#isClosed && this.#at < this.#entries.length;
  }

  get #given(): FindQuery {
    const { path, value, limit } = this.#query;
    return { filter: { [path]: value }, ...(limit !== undefined && { limit }) };
  }

  /** Takes the moment of the query, and reads the entries or begins the general way. */
  async #begin(): Promise<void> {
    this.#hasBegun = true;
    const collating = this.#source.collation?.();
    const collation = collating instanceof Promise ? await collating : collating;
    const view = collation === undefined ? await this.#source.open() : undefined;
    this.#view = view;
    if (view !== undefined) {
      const seeing = view.catalog();
      const { choices } = seeing instanceof Promise ? await seeing : seeing;
      const { path, value } = this.#query;
      const equality: Equality = { path, test: { type: "compare", operator: "$eq", value } };
      const plan = choices.equalities.planFor(equality, new ValueBounds(undefined));
      const reading = plan && readFlags(view.rows, choices, plan.index);
      const flags = reading instanceof Promise ? await reading : reading;
      if (flags === NO_FLAGS && !this.#isClosed && this.#readEntries(view, plan!)) return;
    }
    this.#end();
    if (!this.#isClosed) this.#general = this.#beginGeneral(this.#given);
  }

  /** @returns Whether condition 3 holds. */
  #readEntries(view: CollectionView, plan: IndexPlan): boolean {
    const { limit = Infinity } = this.#query;
    const entries = view.rows.readFirst(rangeAt(plan, 0), Math.min(limit, MATCHES_MAX + 1));
    if (entries === undefined || entries.length > MATCHES_MAX) return false;
    this.#source.shortcuts["few-by-equality"].noteTaken();
    this.#plan = plan;
    this.#entries = entries;
    this.#source.observer?.begin(this);
    view.noteReads([plan]);
    return true;
  }

  /** Closes the view, and reports the query if it has read the index itself. A second call does nothing. */
  #end(): void {
    const view = this.#view;
    this.#view = undefined;
    this.#entries = [];
    view?.close();
    if (view === undefined || this.#plan === undefined) return;
    this.#source.observer?.end(this);
    if (!isSlow(this.#source, this.examined)) return;
    logSlowQuery(
      this.#source,
      this.examined,
      slowRunOf(planOf(this.#given), this.describePlan(), []),
    );
  }
}
