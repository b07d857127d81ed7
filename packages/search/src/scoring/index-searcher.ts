import { compareBytes } from "@kvs/codec";
import TinyQueue from "tinyqueue";
import { DocumentRecord } from "../postings/document-record.ts";
import { type IndexState, type SegmentView, findIds } from "../postings/index-state.ts";
import type { Loader } from "../postings/loader.ts";
import { PENDING_SEGMENT } from "../postings/manifest.ts";
import type { FieldStatistics, StatisticsChange } from "../postings/statistics.ts";
import { encodeText, idKey } from "../postings/term-key.ts";
import { type Visibility, isLive, skipHidden, withVisibility } from "../postings/visibility.ts";
import { FieldScores } from "./bm25.ts";
import { Dictionary } from "./dictionary.ts";
import type { FixedStatistics } from "./fixed-statistics.ts";
import { LeastIds, type TiedMatch, type WantedTies } from "./least-ids.ts";
import { clausesOf } from "./matches.ts";
import { type Plan, Planner } from "./planner.ts";
import type { Query } from "./query.ts";
import { ListedScorer, NO_FLOOR, type Scorer } from "./scorers.ts";
import type {
  AllOptions,
  Hit,
  Match,
  Rank,
  SearchWork,
  Searcher,
  TermCount,
  TopByIdOptions,
  TopOptions,
} from "./searcher.ts";
import { termTestOf } from "./term-sets.ts";
import { SAMPLED_MATCHES, VisibleStatistics } from "./visible-statistics.ts";

/** `all` gives so many matches at a time. */
const BATCH_MATCHES = 512;
/** `topById` looks for so many matches beyond its limit. As a rule it then has all that tie with the last, and needs no further pass. */
const SPARE_MATCHES = 8;

/** What the searcher takes in place of the stored statistics. */
interface OtherStatistics {
  readonly pending: StatisticsChange | undefined;
  readonly fixed: FixedStatistics | undefined;
  /** True if documents are hidden. Then neither the stored nor the pending statistics are used. */
  readonly hidesDocuments?: boolean;
}

/** Searches the segments one after the other, in the order of their documents. So a later match loses every tie. */
export class IndexSearcher implements Searcher {
  readonly documentCount: number;
  readonly work: SearchWork;
  readonly #loader: Loader;
  readonly #state: IndexState;
  readonly #views: readonly SegmentView[];
  readonly #statistics: OtherStatistics;
  readonly #dictionary: Dictionary;
  readonly #planner: Planner;
  readonly #scores = new Map<string, FieldScores>();
  /** Set before the first scored plan, if documents are hidden. */
  #visibleStatistics: VisibleStatistics | undefined;
  /** Set by `restrictTo`: for each segment, the ordinals that may match. */
  #allowed: readonly (readonly number[])[] | undefined;

  constructor(
    loader: Loader,
    state: IndexState,
    views: readonly SegmentView[],
    statistics: OtherStatistics,
  ) {
    this.documentCount = views.reduce(
      (count, { info }) => count + info.size - info.deletedCount,
      0,
    );
    this.work = loader.work;
    this.#loader = loader;
    this.#state = state;
    this.#views = views;
    this.#statistics = statistics;
    const dictionary = (this.#dictionary = new Dictionary(loader, views));
    this.#planner = new Planner({
      loader,
      views,
      dictionary,
      fixed: statistics.fixed,
      scoresOf: (field) => this.#scoresOf(field),
    });
  }

  async #scoresOf(field: string): Promise<FieldScores> {
    let scores = this.#scores.get(field);
    if (scores === undefined) {
      const { fixed } = this.#statistics;
      scores = new FieldScores(
        await this.#statisticsOf(encodeText(field)),
        this.documentCount,
        (present) => fixed?.averageOf(field, present) ?? present,
      );
      this.#scores.set(field, scores);
    }
    return scores;
  }

  async #statisticsOf(name: string): Promise<FieldStatistics> {
    const { pending, hidesDocuments } = this.#statistics;
    if (hidesDocuments === true) return this.#visibleStatistics!.ofField(name);
    const stored = await this.#state.statistics(this.#loader, name);
    return pending?.applied(name, stored) ?? stored;
  }

  async restrictTo(ids: readonly Uint8Array[]): Promise<void> {
    const keys = [...new Set(ids.map(idKey))].toSorted();
    const allowed: number[][] = [];
    for (const view of this.#views) {
      const ordinals: number[] = [];
      await findIds(this.#loader, view, keys, (ordinal) => ordinals.push(ordinal));
      allowed.push(ordinals);
    }
    this.#allowed = allowed;
  }

  visibleTo(visibility: Visibility): Searcher {
    const views = withVisibility(this.#loader, this.#views, visibility);
    const statistics = { ...this.#statistics, hidesDocuments: true };
    return new IndexSearcher(this.#loader, this.#state, views, statistics);
  }

  async #plan(query: Query, isScored: boolean): Promise<Plan> {
    if (isScored && this.#statistics.hidesDocuments === true)
      this.#visibleStatistics ??= await this.#sampleOf(query);
    const plan = await this.#planner.plan(query, isScored);
    const allowed = this.#allowed;
    if (allowed === undefined) return plan;
    return (at) => {
      const scorer = allowed[at]!.length > 0 ? plan(at) : undefined;
      return scorer && new ListedScorer(this.#loader, scorer, allowed[at]!);
    };
  }

  /** Without scores, all matches tie at 0. The sample ignores `restrictTo`, whose use may depend on hidden documents. */
  async #sampleOf(query: Query): Promise<VisibleStatistics> {
    const plan = await this.#planner.plan(query, false);
    const sample = await this.#leastIds(plan, {
      score: 0,
      afterId: undefined,
      limit: SAMPLED_MATCHES,
    });
    return new VisibleStatistics(sample.map(({ record }) => record));
  }

  async top(query: Query, { limit, after }: TopOptions): Promise<Hit[]> {
    const plan = await this.#plan(query, true);
    return limit < 1 ? [] : this.#hitsOf(await this.#best(plan, limit, after));
  }

  /** The hits are the rest of those with the score of `after`, then whole groups of lower scores, then the start of one more group. */
  async topById(query: Query, { limit, after }: TopByIdOptions): Promise<Hit[]> {
    const plan = await this.#plan(query, true);
    if (limit < 1) return [];
    const rest = after
      ? await this.#tied(plan, { score: after.score, afterId: after.id, limit })
      : [];
    const missing = limit - rest.length;
    if (missing === 0) return rest;
    const below = after && { score: after.score, number: Infinity };
    const best = await this.#best(plan, missing + SPARE_MATCHES, below);
    const lowest = best[missing - 1]?.score ?? NO_FLOOR;
    const hasAllTies = best[missing + SPARE_MATCHES - 1]?.score !== lowest;
    const groups = await this.#hitsOf(
      best.filter(({ score }) => (hasAllTies ? score >= lowest : score > lowest)),
    );
    groups.sort((left, right) => right.score - left.score || compareBytes(left.id, right.id));
    if (hasAllTies) return rest.concat(groups.slice(0, missing));
    const wanted = { score: lowest, afterId: undefined, limit: missing - groups.length };
    return rest.concat(groups, await this.#tied(plan, wanted));
  }

  async #tied(plan: Plan, wanted: WantedTies): Promise<Hit[]> {
    const tied = await this.#leastIds(plan, wanted);
    return tied.map(({ view, record }) => this.#hitOf(view, record, wanted.score));
  }

  async #leastIds(plan: Plan, wanted: WantedTies): Promise<readonly TiedMatch[]> {
    const ids = new LeastIds(this.#loader, wanted);
    for (const [at, view] of this.#views.entries()) await ids.search(view, () => plan(at));
    return ids.least();
  }

  async #best(plan: Plan, limit: number, after: Rank | undefined): Promise<Candidate[]> {
    const best = new BestMatches(limit);
    for (const [at, view] of this.#views.entries()) {
      const scorer = plan(at);
      if (scorer === undefined) continue;
      const ceiling = {
        score: after?.score ?? Infinity,
        ordinal: after ? await this.#ordinalAfter(at, after) : 0,
      };
      await this.#collect(view, scorer, best, ceiling);
    }
    return best.ranked();
  }

  #hitsOf(ranked: readonly Candidate[]): Promise<Hit[]> {
    const hits: Hit[] = [];
    return this.#loader.run(() => {
      while (hits.length < ranked.length) {
        this.#loader.spend(16);
        const { view, ordinal, score } = ranked[hits.length]!;
        hits.push(this.#hitOf(view, this.#record(view, ordinal), score));
      }
      return hits;
    });
  }

  #hitOf(view: SegmentView, record: DocumentRecord, score: number): Hit {
    return { id: record.id, number: this.#numberOf(view, record), score };
  }

  /** @param ceiling Matches with a higher score, or with that score and a lower ordinal, are left out. */
  #collect(
    view: SegmentView,
    scorer: Scorer,
    best: BestMatches,
    ceiling: Omit<Candidate, "view" | "order">,
  ): Promise<void> {
    const loader = this.#loader;
    const { deleted, visible, info } = view;
    let from = 0;
    let end = 0;
    let bound = 0;
    /** Moves to the next window that may hold something of use. */
    const nextWindow = (): boolean => {
      for (; from < info.size; from = end) {
        loader.spend(8);
        end = Math.min(scorer.windowEnd(from), info.size);
        bound = scorer.bound(end);
        if (bound <= best.floor) continue;
        scorer.demand(best.floor);
        return true;
      }
      return false;
    };
    const offer = (ordinal: number): void => {
      const score = Math.fround(scorer.score());
      loader.work.documentsScored++;
      if (score <= best.floor || score > ceiling.score) return;
      if (score === ceiling.score && ordinal < ceiling.ordinal) return;
      if (visible?.has(ordinal) === false) return;
      best.add(view, ordinal, score);
      if (bound <= best.floor) from = end;
      else scorer.demand(best.floor);
    };
    return loader.run(() => {
      while (from < end || nextWindow()) {
        loader.spend(2);
        const ordinal = scorer.seek(from, end);
        if (ordinal < end && deleted?.has(ordinal) !== true) offer(ordinal);
        from = skipHidden(view, Math.max(from, Math.min(ordinal + 1, end)));
      }
    });
  }

  /** The first ordinal of a segment whose number is above that of a rank. */
  async #ordinalAfter(at: number, { number }: Rank): Promise<number> {
    const view = this.#views[at]!;
    if (number >= view.info.endNumber) return view.info.size;
    if (number < (this.#views[at - 1]?.info.endNumber ?? 0)) return 0;
    let low = 0;
    let high = view.info.size;
    return this.#loader.run(() => {
      while (low < high) {
        const middle = (low + high) >> 1;
        if (this.#numberOf(view, this.#record(view, middle)) > number) high = middle;
        else low = middle + 1;
      }
      return low;
    });
  }

  #record({ segment }: SegmentView, ordinal: number): DocumentRecord {
    return new DocumentRecord(segment.record(this.#loader, ordinal));
  }

  #numberOf({ info }: SegmentView, { number }: DocumentRecord): number {
    return info.id === PENDING_SEGMENT ? this.#state.nextNumber + number : number;
  }

  async count(query: Query, limit: number = Infinity): Promise<number> {
    const countsAll = this.#allowed === undefined && this.#statistics.hidesDocuments !== true;
    if (query.type === "all" && countsAll) return Math.min(this.documentCount, limit);
    const plan = await this.#plan(query, false);
    let count = 0;
    for (const [at, view] of this.#views.entries()) {
      const scorer = count < limit ? plan(at) : undefined;
      if (scorer !== undefined) await this.#visit(view, scorer, 0, () => ++count < limit);
    }
    return count;
  }

  async *all(query: Query, options: AllOptions = {}): AsyncGenerator<Match[], void, undefined> {
    const plan = await this.#plan(query, options.scores === true);
    const names = (options.values ?? []).map(encodeText);
    let batch: Match[] = [];
    for (const [at, view] of this.#views.entries()) {
      const scorer = plan(at);
      if (scorer === undefined) continue;
      const add = (ordinal: number): boolean => {
        this.#loader.spend(16);
        const record = this.#record(view, ordinal);
        const values = names.map((name) => record.values(name));
        const score = Math.fround(scorer.score());
        if (options.scores === true) this.work.documentsScored++;
        return (
          batch.push({ id: record.id, number: this.#numberOf(view, record), score, values }) <
          BATCH_MATCHES
        );
      };
      for (let from = 0; from < view.info.size;) {
        from = await this.#visit(view, scorer, from, add);
        if (batch.length < BATCH_MATCHES) continue;
        yield batch;
        batch = [];
      }
    }
    if (batch.length > 0) yield batch;
  }

  /**
   * Visits the matches in a segment from an ordinal on, for as long as `visit` returns true. That runs within an attempt.
   *
   * @returns Where to go on.
   */
  #visit(
    view: SegmentView,
    scorer: Scorer,
    first: number,
    visit: (ordinal: number) => boolean,
  ): Promise<number> {
    const { info } = view;
    let from = first;
    return this.#loader.run(() => {
      for (; from < info.size; from = skipHidden(view, from + 1)) {
        this.#loader.spend(2);
        from = scorer.seek(from, info.size);
        if (from < info.size && isLive(view, from) && !visit(from)) return from + 1;
      }
      return from;
    });
  }

  complete(field: string, prefix: string, limit: number): Promise<TermCount[]> {
    return this.#dictionary.complete(field, prefix, limit);
  }

  fields(prefix = "", limit: number = Infinity): Promise<string[]> {
    return this.#dictionary.fields(prefix, limit);
  }

  async termsOf(root: Query): Promise<(field: string, term: string) => boolean> {
    const tests = new Map<string, ((term: string) => boolean)[]>();
    const queries = [await this.#planner.expandFields(root)];
    for (const query of queries) {
      const sought = query.type === "boolean" ? { ...query, mustNot: undefined } : query;
      for (const clause of clausesOf(sought)) queries.push(clause);
      if (!("field" in query) || query.type === "exists") continue;
      const { field } = query;
      const anyOf = (terms: readonly string[]): ((term: string) => boolean) =>
        termTestOf({ type: "terms", field, terms });
      const ofField = tests.get(field) ?? [];
      tests.set(field, ofField);
      if (query.type === "term") ofField.push(anyOf([query.term]));
      else if (query.type === "phrase") ofField.push(anyOf(query.terms));
      else if (query.type !== "fuzzy") ofField.push(termTestOf(query));
      else ofField.push(anyOf((await this.#planner.similar(query)).map(({ term }) => term)));
    }
    return (field, term) => tests.get(field)?.some((test) => test(term)) ?? false;
  }
}

interface Candidate {
  readonly view: SegmentView;
  readonly ordinal: number;
  readonly score: number;
  /** Counts the candidates as they were found. */
  readonly order: number;
}

/** The best matches so far, in a heap whose root is the worst of them. */
class BestMatches {
  /** The score that a match must exceed to be added. */
  floor = NO_FLOOR;
  readonly #limit: number;
  readonly #heap = new TinyQueue<Candidate>([], (left, right) => byRank(right, left));
  #added = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  add(view: SegmentView, ordinal: number, score: number): void {
    const heap = this.#heap;
    if (heap.length >= this.#limit) heap.pop();
    heap.push({ view, ordinal, score, order: this.#added++ });
    if (heap.length >= this.#limit) this.floor = heap.peek()!.score;
  }

  ranked(): Candidate[] {
    return this.#heap.data.toSorted(byRank);
  }
}

function byRank(left: Candidate, right: Candidate): number {
  return right.score - left.score || left.order - right.order;
}
