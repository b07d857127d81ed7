/** Gives the matches of a query in the order of a search, a page at a time. It reads no documents. */
import { type Turns, decodeValueKey } from "@kvs/codec";
import type { Hit, Match, Query, Rank, Searcher } from "@kvs/search";
import { TopK } from "../../language/sort/top-k.ts";
import { type Nearness, magnitudeOf } from "./operators.ts";
import { type Order, type Place, comparatorOf, isByScore, sortValueOf } from "./order.ts";
import { VALUE, valueTypeOf } from "./search-document.ts";

export interface RankingOptions {
  readonly order: Order;
  readonly nearness: readonly Nearness[];
  readonly wanted: number;
  /** Whether a later search may go on from one of the results. */
  readonly needsPlaces: boolean;
  readonly turns: Turns;
}

/** The first page of a reader that does not say how much it wants. Drivers ask for 101 documents at first. */
const FIRST_PAGE = 128;
/** Each page runs the query again, so pages grow quickly, up to a few megabytes. */
const PAGE_GROWTH = 8;
const PAGE_MAX = 65_536;
/** Asked for beyond a page, so that as a rule the documents with the score of its last one are all there. */
const TIES = 32;
const NO_VALUES: readonly Uint8Array[] = [];

export class Ranking {
  /** For `explain`. */
  method: "top" | "sort" = "top";
  /** Whether the last page was given. */
  isDone = false;
  readonly #searcher: Searcher;
  readonly #query: Query;
  readonly #options: RankingOptions;
  readonly #compare: (left: Place, right: Place) => number;
  #limit: number;
  #lastRank: Rank | undefined;
  #lastPlace: Place | undefined;

  constructor(searcher: Searcher, query: Query, options: RankingOptions) {
    const { order, wanted, nearness } = options;
    this.#searcher = searcher;
    this.#query = query;
    this.#options = options;
    this.#compare = comparatorOf(order);
    this.#limit = wanted === Infinity ? FIRST_PAGE : Math.min(Math.max(wanted, 1), PAGE_MAX);
    this.#lastPlace = order.after;
    if (!isByScore(order) || nearness.length > 0) this.method = "sort";
  }

  /** The next page, which is empty at the end. */
  async next(): Promise<readonly Place[]> {
    if (this.isDone) return [];
    const limit = this.#limit;
    this.#limit = Math.min(Math.max(limit * PAGE_GROWTH, FIRST_PAGE), PAGE_MAX);
    const { needsPlaces, order } = this.#options;
    if (this.method === "top" && !needsPlaces && order.after === undefined) return this.#top(limit);
    const page = this.method === "top" ? await this.#topByPlace(limit) : await this.#sorted(limit);
    this.#lastPlace = page.at(-1);
    return page;
  }

  async #top(limit: number): Promise<Place[]> {
    const after = this.#lastRank;
    const hits = await this.#searcher.top(this.#query, { limit, after });
    this.#lastRank = hits.at(-1);
    this.isDone = hits.length < limit;
    return hits.map(placeOf);
  }

  /** The index breaks ties by number. So the documents of one score can be put in the order of their ids only once all are known. */
  async #topByPlace(limit: number): Promise<Place[]> {
    const after = this.#lastPlace && { score: this.#lastPlace.score, number: -1 };
    const hits = await this.#searcher.top(this.#query, { limit: limit + TIES, after });
    const isAll = hits.length < limit + TIES;
    const lowest = isAll ? -1 : hits.at(-1)!.score;
    const page = hits.map(placeOf).filter((place) => place.score > lowest && this.#isAhead(place));
    this.isDone = isAll;
    if (isAll || page.length > 0) return page.toSorted(this.#compare);
    this.method = "sort";
    return this.#sorted(limit);
  }

  /** Looks at every match. */
  async #sorted(limit: number): Promise<Place[]> {
    const { nearness } = this.#options;
    const keys = this.#options.order.keys.filter(({ path }) => path !== undefined);
    const values = [
      ...keys.map(({ path }) => VALUE + path!),
      ...nearness.map(({ field }) => field),
    ];
    const best = new TopK(this.#compare, limit);
    for await (const matches of this.#searcher.all(this.#query, { scores: true, values })) {
      for (const match of matches) {
        const place = {
          id: match.id,
          score: scoreOf(match, nearness, keys.length),
          values: keys.map((key, at) => sortValueOf(key, match.values[at]!)),
        };
        if (this.#isAhead(place)) best.push(place);
      }
      await this.#options.turns.wait();
    }
    this.isDone = best.size < limit;
    return best.toSorted();
  }

  #isAhead(place: Place): boolean {
    return this.#lastPlace === undefined || this.#compare(place, this.#lastPlace) > 0;
  }
}

function placeOf({ id, score }: Hit): Place {
  return { id, score, values: NO_VALUES };
}

/** @param first Where the values for `nearness` begin among those of the match. */
function scoreOf(match: Match, nearness: readonly Nearness[], first: number): number {
  let { score } = match;
  for (const [at, { type, origin, pivot, weight }] of nearness.entries()) {
    let distance = Infinity;
    for (const key of match.values[first + at]!) {
      const value = decodeValueKey(key);
      const own = valueTypeOf(value) === type ? Math.abs(magnitudeOf(value) - origin) : NaN;
      if (own < distance) distance = own;
    }
    score += (weight * pivot) / (pivot + distance);
  }
  return Math.fround(score);
}
