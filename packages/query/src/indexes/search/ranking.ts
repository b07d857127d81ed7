/** Gives the matches of a query in the order of a search, a page at a time. It reads no documents. */
import { type Turns, decodeValueKey } from "@kvs/codec/internal";
import type { Hit, Match, Query, Searcher } from "@kvs/search";
import { TopK } from "../../language/sort/top-k.ts";
import { type Nearness, magnitudeOf } from "./operators.ts";
import { type Order, type Place, comparatorOf, isByScore, sortValueOf } from "./order.ts";
import { VALUE, valueTypeOf } from "./search-document.ts";

export interface RankingOptions {
  readonly order: Order;
  /** Only matches behind this place are given. */
  readonly after: Place | undefined;
  readonly nearness: readonly Nearness[];
  readonly wanted: number;
  readonly turns: Turns;
}

/** The first page of a reader that does not say how much it wants. Drivers ask for 101 documents at first. */
const FIRST_PAGE = 128;
/** Each page runs the query again, so pages grow quickly, up to a few megabytes. */
const PAGE_GROWTH = 8;
const PAGE_MAX = 65_536;
const NO_VALUES: readonly Uint8Array[] = [];

export class Ranking {
  /** For `explain`. */
  readonly method: "top" | "sort";
  /** Whether the last page was given. */
  isDone = false;
  readonly #searcher: Searcher;
  readonly #query: Query;
  readonly #options: RankingOptions;
  readonly #compare: (left: Place, right: Place) => number;
  #limit: number;
  #lastPlace: Place | undefined;

  constructor(searcher: Searcher, query: Query, options: RankingOptions) {
    const { order, wanted, nearness } = options;
    this.#searcher = searcher;
    this.#query = query;
    this.#options = options;
    this.#compare = comparatorOf(order);
    this.#limit = wanted === Infinity ? FIRST_PAGE : Math.min(Math.max(wanted, 1), PAGE_MAX);
    this.#lastPlace = options.after;
    this.method = isByScore(order) && nearness.length === 0 ? "top" : "sort";
  }

  /** The next page, which is empty at the end. */
  async next(): Promise<readonly Place[]> {
    if (this.isDone) return [];
    const limit = this.#limit;
    this.#limit = Math.min(Math.max(limit * PAGE_GROWTH, FIRST_PAGE), PAGE_MAX);
    const page = this.method === "top" ? await this.#top(limit) : await this.#sorted(limit);
    this.#lastPlace = page.at(-1);
    this.isDone = page.length < limit;
    return page;
  }

  async #top(limit: number): Promise<Place[]> {
    const hits = await this.#searcher.topById(this.#query, { limit, after: this.#lastPlace });
    return hits.map(placeOf);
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
