import type { Sliced } from "@kvs/env";
import type { SegmentView } from "../postings/index-state.ts";
import type { Loader } from "../postings/loader.ts";
import { END } from "../postings/ordinal-set.ts";
import type { PostingsCursor } from "../postings/postings-cursor.ts";
import type { Bm25 } from "./bm25.ts";
import type { PhraseQuery } from "./query.ts";
import { NO_FLOOR, type Scorer } from "./scorers.ts";

/**
 * A count pauses after about so many steps. It has no limit, because hidden documents influence
 * which documents a scorer comes to, and an error at one of them would reveal that.
 */
const SLICE_STEPS = 4096;

/** Scores a phrase as one term, whose frequency is how often the phrase occurs. It reads positions only where all terms are. */
export class PhraseScorer implements Scorer {
  readonly cost: number;
  /** In the order of the phrase, and by rising cost. */
  readonly #terms: readonly PostingsCursor[];
  readonly #cheapest: readonly PostingsCursor[];
  readonly #counter: PhraseCounter;
  readonly #bm25: Bm25;
  readonly #loader: Loader;
  readonly #view: SegmentView;
  #floor = NO_FLOOR;
  /** As in `AnyScorer`. */
  #from = 0;
  #match = -1;
  #score = 0;
  /** The document of the last count that was begun. An interrupted attempt resumes that count. */
  #countingOrdinal = -1;

  constructor(
    terms: readonly PostingsCursor[],
    counter: PhraseCounter,
    bm25: Bm25,
    { loader, view }: { readonly loader: Loader; readonly view: SegmentView },
  ) {
    this.#loader = loader;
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
    // A long count costs more than the test whether the document is hidden.
    if (sum > SLICE_STEPS && this.#view.visible?.has(this.#from) === false) return false;
    const frequency = this.#count();
    this.#score = this.#bm25.of(frequency, norm);
    return frequency > 0;
  }

  #count(): number {
    if (this.#countingOrdinal !== this.#from) {
      const terms = this.#terms;
      for (let at = 0; at < terms.length; at++) {
        const place = this.#counter.places[at]!;
        if (place.isRepetition) continue;
        const reader = terms[at]!.positions();
        place.clear();
        for (let left = terms[at]!.frequency, position = 0; left > 0; left--)
          place.add((position += reader.next()));
        this.#loader.charge(terms[at]!.frequency);
      }
      this.#counter.begin();
      this.#countingOrdinal = this.#from;
    }
    for (;;) {
      const frequency = this.#counter.countSlice();
      if (frequency !== undefined) return frequency;
      this.#loader.spend(SLICE_STEPS);
    }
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

/** A term of a phrase, with its positions in one document. */
class Place {
  /** Its position in the phrase. */
  readonly offset: number;
  /** The other places of the phrase that have the same term. No two of them may use one position of the document. */
  readonly twins: Place[] = [];
  /** Whether an earlier place has the same term. This place then reads the positions of that one, and needs no `add`. */
  readonly isRepetition: boolean;
  readonly #source: Place;
  readonly #positions: number[] = [];
  #count = 0;
  #next = 0;
  /** Where the phrase would begin if this term were in its place at its current position. */
  start = 0;

  constructor(offset: number, earlier: Place | undefined) {
    this.offset = offset;
    this.isRepetition = earlier !== undefined;
    this.#source = earlier ?? this;
  }

  clear(): void {
    this.#count = 0;
  }

  add(position: number): void {
    this.#positions[this.#count++] = position;
  }

  /** Moves to its first position. */
  rewind(): void {
    this.#next = 0;
    this.advance();
  }

  /** Moves to its next position, if it has one. */
  advance(): boolean {
    const source = this.#source;
    if (this.#next === source.#count) return false;
    this.start = source.#positions[this.#next++]! - this.offset;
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
  readonly #slop: number;
  /** The greatest `start` of all places. */
  #end = 0;
  /** The work since the last pause. */
  #steps = 0;
  #exactCount = 0;
  #sloppyCount: Sliced<number> | undefined;

  constructor({ terms, positions, slop = 0 }: PhraseQuery) {
    const places: Place[] = [];
    for (const [at, term] of terms.entries())
      places.push(new Place(positions?.[at] ?? at, places[terms.indexOf(term)]));
    this.places = places;
    this.isExact = slop === 0;
    this.#slop = slop;
    if (this.isExact) return;
    for (const [at, place] of this.places.entries()) {
      const isTwin = (other: Place, index: number): boolean =>
        terms[index] === terms[at] && other.offset !== place.offset;
      place.twins.push(...this.places.filter(isTwin));
    }
  }

  /** Begins a count. Every place must have at least one position. */
  begin(): void {
    for (const place of this.places) place.rewind();
    this.#exactCount = 0;
    if (!this.isExact) this.#sloppyCount = this.#countSloppy();
  }

  /** Continues the count, and returns its result, or `undefined` at a pause. */
  countSlice(): number | undefined {
    return this.isExact ? this.#countExact() : this.#sloppyCount!.next().value;
  }

  /** Adds work, and tells whether it is time to pause. */
  #needsPause(steps: number): boolean {
    if ((this.#steps += steps) < SLICE_STEPS) return false;
    this.#steps = 0;
    return true;
  }

  /** After a pause it compares all places again. A generator would make the count in a short text take twice as long. */
  #countExact(): number | undefined {
    const { places } = this;
    const first = places[0]!;
    for (;;) {
      let isMatch = true;
      for (const place of places) {
        for (; place.start < first.start; this.#steps++)
          if (!place.advance()) return this.#exactCount;
        if (place.start > first.start) isMatch = false;
        if (this.#needsPause(1)) return undefined;
      }
      if (isMatch) this.#exactCount++;
      // Every place moves on after a match, so the phrase is never more frequent than one of its terms.
      if (!(isMatch ? this.#advanceAll() : first.advance())) return this.#exactCount;
    }
  }

  #advanceAll(): boolean {
    for (const place of this.places) if (!place.advance()) return false;
    return true;
  }

  /**
   * As Lucene does: the place that starts first moves on while it stays the first, and the narrowest spread of the starts that
   * this has given is one occurrence. If its spread is within the slop, it counts 1 / (1 + spread).
   */
  *#countSloppy(): Sliced<number> {
    if (!this.#spreadTwins()) return 0;
    let frequency = 0;
    for (let hasMore = true; hasMore;) {
      const first = this.#first(undefined);
      const second = this.#first(first).start;
      let spread = this.#end - first.start;
      while ((hasMore = this.#advance(first)) && first.start <= second) {
        spread = Math.min(spread, this.#end - first.start);
        if (this.#needsPause(1)) yield;
      }
      if (this.#needsPause(this.places.length)) yield;
      if (spread <= this.#slop) frequency = Math.fround(frequency + Math.fround(1 / (1 + spread)));
    }
    return frequency;
  }

  /** Gives twins their first positions in the order of the phrase. */
  #spreadTwins(): boolean {
    this.#end = -Infinity;
    for (const place of this.places) {
      this.#steps += place.twins.length;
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
      this.#steps += place.twins.length;
      const position = place.start + place.offset;
      const met = place.twins.find((twin) => twin.start + twin.offset === position);
      if (met === undefined) return true;
      if (met.isBefore(place)) place = met;
    }
    return false;
  }
}
