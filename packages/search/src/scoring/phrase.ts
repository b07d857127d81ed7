import { indexError } from "../postings/index-error.ts";
import type { SegmentView } from "../postings/index-state.ts";
import { END } from "../postings/ordinal-set.ts";
import type { PostingsCursor } from "../postings/postings-cursor.ts";
import type { Bm25 } from "./bm25.ts";
import type { PhraseQuery } from "./query.ts";
import { NO_FLOOR, type Scorer } from "./scorers.ts";

/** A phrase is counted in one document without a pause. So many positions, or steps of a sloppy phrase, take about 0.1 s. */
const POSITIONS_MAX = 1 << 23;
const SLOPPY_STEPS_MAX = 1 << 25;

/** Scores a phrase as one term, whose frequency is how often the phrase occurs. It reads positions only where all terms are. */
export class PhraseScorer implements Scorer {
  readonly cost: number;
  /** In the order of the phrase, and by rising cost. */
  readonly #terms: readonly PostingsCursor[];
  readonly #cheapest: readonly PostingsCursor[];
  readonly #counter: PhraseCounter;
  readonly #bm25: Bm25;
  readonly #view: SegmentView;
  #floor = NO_FLOOR;
  /** As in `AnyScorer`. */
  #from = 0;
  #match = -1;
  #score = 0;

  /** @param view Its deleted and hidden documents never count as exceeding the limit of positions. */
  constructor(
    terms: readonly PostingsCursor[],
    counter: PhraseCounter,
    bm25: Bm25,
    view: SegmentView,
  ) {
    this.#view = view;
    this.#terms = terms;
    this.#cheapest = terms.toSorted((left, right) => left.cost - right.cost);
    this.cost = this.#cheapest[0]!.cost;
    this.#counter = counter;
    this.#bm25 = bm25;
  }

  seek(target: number, end: number): number {
    if (this.#match >= target) return this.#match;
    const terms = this.#cheapest;
    this.#from = Math.max(this.#from, target);
    for (let agreed = 0; this.#from < end;) {
      if (agreed < terms.length) {
        const ordinal = terms[agreed]!.seek(this.#from);
        agreed = ordinal === this.#from || agreed === 0 ? agreed + 1 : 0;
        this.#from = ordinal;
      } else if (this.#view.deleted?.has(this.#from) !== true && this.#evaluate()) {
        return (this.#match = this.#from);
      } else {
        agreed = 0;
        this.#from++;
      }
    }
    return end;
  }

  #evaluate(): boolean {
    const terms = this.#terms;
    const counter = this.#counter;
    const { norm } = terms[0]!;
    let least = END;
    let sum = 0;
    for (const { frequency } of terms) {
      least = Math.min(least, frequency);
      sum += frequency;
    }
    if (norm === 0 || this.#bm25.of(counter.isExact ? least : sum, norm) <= this.#floor)
      return false;
    if (sum > counter.positionsMax) {
      if (this.#view.visible?.has(this.#from) === false) return false;
      throw tooManyPositions(counter.positionsMax);
    }
    for (let at = 0; at < terms.length; at++) {
      const reader = terms[at]!.positions();
      const place = counter.places[at]!.clear();
      for (let left = terms[at]!.frequency, position = 0; left > 0; left--)
        place.add((position += reader.next()));
    }
    const frequency = counter.count();
    this.#score = this.#bm25.of(frequency, norm);
    return frequency > 0;
  }

  score(): number {
    return this.#score;
  }

  windowEnd(from: number): number {
    let end = END;
    for (const term of this.#terms) end = Math.min(end, term.blockEnd(from));
    return end;
  }

  /** An exact phrase is no more frequent than any of its terms. A sloppy one may be, so it has only the bound of all scores. */
  bound(end: number): number {
    this.#floor = NO_FLOOR;
    let bound = this.#bm25.weight;
    for (const term of this.#terms) {
      if (term.ordinal >= end) return 0;
      if (this.#counter.isExact) bound = Math.min(bound, term.bestScore(this.#bm25));
    }
    return bound;
  }

  demand(floor: number): void {
    this.#floor = floor;
  }
}

function tooManyPositions(limit: number): Error {
  const message =
    `the words of a phrase occur more than ${limit} times in one document; ` +
    'search for a shorter phrase, or set "slop" to 0';
  return indexError("SEARCH_TOO_MANY_TERMS", message, { limit });
}

/** A term of a phrase, with its positions in one document. */
class Place {
  /** Its position in the phrase. */
  readonly offset: number;
  /** The other places of the phrase that have the same term. No two of them may use one position of the document. */
  readonly twins: Place[] = [];
  readonly #positions: number[] = [];
  #count = 0;
  #next = 0;
  /** Where the phrase would begin if this term were in its place at its current position. */
  start = 0;

  constructor(offset: number) {
    this.offset = offset;
  }

  clear(): this {
    this.#count = this.#next = 0;
    return this;
  }

  add(position: number): void {
    this.#positions[this.#count++] = position;
  }

  /** Moves to its next position, if it has one. */
  advance(): boolean {
    if (this.#next === this.#count) return false;
    this.start = this.#positions[this.#next++]! - this.offset;
    return true;
  }

  isBefore(other: Place): boolean {
    return this.start < other.start || (this.start === other.start && this.offset < other.offset);
  }
}

/** Counts how often a phrase of at least two terms occurs in a document, once `places` have been filled. */
export class PhraseCounter {
  readonly places: readonly Place[];
  readonly isExact: boolean;
  /** The most positions that all places may get together. */
  readonly positionsMax: number;
  readonly #slop: number;
  /** The greatest `start` of all places. */
  #end = 0;

  constructor({ terms, positions, slop = 0 }: PhraseQuery) {
    this.places = terms.map((_, at) => new Place(positions?.[at] ?? at));
    this.isExact = slop === 0;
    this.#slop = slop;
    this.positionsMax = Math.min(
      POSITIONS_MAX,
      this.isExact ? Infinity : Math.floor(SLOPPY_STEPS_MAX / terms.length),
    );
    if (this.isExact) return;
    for (const [at, place] of this.places.entries()) {
      const isTwin = (other: Place, index: number): boolean =>
        terms[index] === terms[at] && other.offset !== place.offset;
      place.twins.push(...this.places.filter(isTwin));
    }
  }

  count(): number {
    for (const place of this.places) if (!place.advance()) return 0;
    return this.isExact ? this.#countExact() : this.#countSloppy();
  }

  #countExact(): number {
    const { places } = this;
    const first = places[0]!;
    for (let count = 0; ;) {
      let isMatch = true;
      for (const place of places) {
        while (place.start < first.start) if (!place.advance()) return count;
        if (place.start > first.start) isMatch = false;
      }
      if (isMatch) count++;
      // Every place moves on after a match, so the phrase is never more frequent than one of its terms.
      for (const place of places)
        if ((isMatch || place === first) && !place.advance()) return count;
    }
  }

  /**
   * As Lucene does: the place that starts first moves on while it stays the first, and the narrowest spread of the starts that
   * this has given is one occurrence. If its spread is within the slop, it counts 1 / (1 + spread).
   */
  #countSloppy(): number {
    if (!this.#spreadTwins()) return 0;
    let frequency = 0;
    for (let hasMore = true; hasMore;) {
      const first = this.#first(undefined);
      const second = this.#first(first).start;
      let spread = this.#end - first.start;
      while ((hasMore = this.#advance(first)) && first.start <= second) {
        spread = Math.min(spread, this.#end - first.start);
      }
      if (spread <= this.#slop) frequency = Math.fround(frequency + Math.fround(1 / (1 + spread)));
    }
    return frequency;
  }

  /** Gives twins their first positions in the order of the phrase. */
  #spreadTwins(): boolean {
    this.#end = -Infinity;
    for (const place of this.places) {
      for (const twin of place.twins)
        if (twin.offset < place.offset && !place.advance()) return false;
      this.#end = Math.max(this.#end, place.start);
    }
    return true;
  }

  #first(except: Place | undefined): Place {
    let first: Place | undefined;
    for (const place of this.places) {
      if (place !== except && (first === undefined || place.isBefore(first))) first = place;
    }
    return first!;
  }

  /** Moves a place on. If it meets a twin, the one that starts first moves on in turn. */
  #advance(first: Place): boolean {
    for (let place = first; place.advance();) {
      this.#end = Math.max(this.#end, place.start);
      const position = place.start + place.offset;
      const met = place.twins.find((twin) => twin.start + twin.offset === position);
      if (met === undefined) return true;
      if (met.isBefore(place)) place = met;
    }
    return false;
  }
}
