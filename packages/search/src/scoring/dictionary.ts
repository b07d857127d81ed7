import { indexError } from "../postings/index-error.ts";
import type { SegmentView } from "../postings/index-state.ts";
import type { Loader } from "../postings/loader.ts";
import { END, OrdinalSet } from "../postings/ordinal-set.ts";
import { PostingsCursor, postingCount } from "../postings/postings-cursor.ts";
import { TermCursor, TermUnion } from "../postings/term-cursor.ts";
import { AFTER_TEXT, decodeText, encodeText, fieldKey, termKeys } from "../postings/term-key.ts";
import { isLive, skipHidden } from "../postings/visibility.ts";
import { FuzzyWord } from "./fuzzy.ts";
import type { FuzzyQuery, TermSetQuery } from "./query.ts";
import type { Matcher } from "./scorers.ts";
import type { TermCount } from "./searcher.ts";
import { type TermSet, nextCandidate, termSetOf } from "./term-sets.ts";
import { COUNTED_DOCUMENTS_MAX } from "./visible-statistics.ts";

/** The most terms that one clause may stand for. So many take some tens of milliseconds. */
const EXPANDED_TERMS_MAX = 65_536;
const DEFAULT_EXPANSIONS = 50;
/** A term's deleted documents in a segment are counted exactly if that reads at most about so many blocks, and are estimated otherwise. */
const EXACT_BLOCKS_MAX = 64;
const BLOCK_POSTINGS = 128;
/** `fieldsWith` tests at most so many terms of a field, which its caller may not even want. They cost about as much as a lookup. */
const SIFTED_TERMS_MAX = 256;

/** For each segment, the value of a key in its dictionary. */
export type TermEntries = readonly (Uint8Array | undefined)[];

export interface SimilarTerm {
  readonly term: string;
  readonly similarity: number;
  readonly entries: TermEntries;
  /** False for a term beyond `maxExpansions`. Its documents are not counted. */
  readonly isScored: boolean;
  readonly count: number;
}

type Candidate = Omit<SimilarTerm, "count" | "isScored">;

/** The terms of all segments of one moment. A term that only deleted or hidden documents have counts toward no limit. */
export class Dictionary {
  readonly #loader: Loader;
  readonly #views: readonly SegmentView[];

  constructor(loader: Loader, views: readonly SegmentView[]) {
    this.#loader = loader;
    this.#views = views;
  }

  find(key: string): Promise<TermEntries> {
    const loader = this.#loader;
    const entries: (Uint8Array | undefined)[] = [];
    return loader.run(() => {
      while (entries.length < this.#views.length) {
        loader.spend(64);
        entries.push(new TermCursor(loader, this.#views[entries.length]!.segment).find(key));
      }
      return entries;
    });
  }

  /** The live documents that have a term. If documents are hidden, it stops at `COUNTED_DOCUMENTS_MAX`. */
  async count(entries: TermEntries): Promise<number> {
    let count = 0;
    for (let at = 0; at < entries.length; at++) {
      const entry = entries[at];
      const view = this.#views[at]!;
      if (entry === undefined) continue;
      count += await (view.visible === undefined
        ? this.#countIn(view, entry)
        : this.#countLive(view, this.#postings(view, entry), COUNTED_DOCUMENTS_MAX - count));
    }
    return count;
  }

  async #countIn(view: SegmentView, entry: Uint8Array): Promise<number> {
    const { info, deleted } = view;
    const all = postingCount(entry, 0);
    if (deleted === undefined) return all;
    if (Math.min(all / BLOCK_POSTINGS, info.deletedCount) > EXACT_BLOCKS_MAX)
      return all - Math.floor((all * info.deletedCount) / info.size);
    return all - (await this.#countAmong(this.#postings(view, entry), deleted));
  }

  #countAmong(postings: PostingsCursor, set: OrdinalSet): Promise<number> {
    let count = 0;
    let target = set.seek(0);
    return this.#loader.run(() => {
      while (target !== END) {
        const ordinal = postings.seek(target);
        if (ordinal === target) count++;
        target = set.seek(Math.max(ordinal, target + 1));
      }
      return count;
    });
  }

  /** Counts the matches in a segment that are neither deleted nor hidden, up to a limit. */
  #countLive(view: SegmentView, matcher: Matcher, limit: number): Promise<number> {
    let count = 0;
    let target = 0;
    return this.#loader.run(() => {
      while (count < limit) {
        this.#loader.spend(2);
        const ordinal = matcher.seek(target, END);
        if (ordinal === END) break;
        if (isLive(view, ordinal)) count++;
        target = skipHidden(view, ordinal + 1);
      }
      return count;
    });
  }

  #postings({ segment }: SegmentView, entry: Uint8Array): PostingsCursor {
    return new PostingsCursor(this.#loader, segment).open(entry);
  }

  /** Whether a live document has a term. */
  async isLive(entries: TermEntries): Promise<boolean> {
    for (const [at, entry] of entries.entries()) {
      if (entry === undefined) continue;
      const view = this.#views[at]!;
      if (view.visible === undefined && postingCount(entry, 0) > view.info.deletedCount)
        return true;
      if ((await this.#countLive(view, this.#postings(view, entry), 1)) > 0) return true;
    }
    return false;
  }

  /** Whether a result of `expand` has a live document. */
  async hasLive(found: readonly Ordinals[]): Promise<boolean> {
    for (const [at, view] of this.#views.entries()) {
      const matcher = found[at]!.matcher();
      if (matcher !== undefined && (await this.#countLive(view, matcher, 1)) > 0) return true;
    }
    return false;
  }

  /** For each segment, the documents that have any term of a set. Some of them may be hidden. */
  async expand(query: TermSetQuery): Promise<Ordinals[]> {
    const set = termSetOf(query);
    const taken = new Set<string>();
    const onTerm = ({ key }: TermCursor): void => {
      if (set.isUnlimited !== true && taken.add(key.slice(0)).size > EXPANDED_TERMS_MAX)
        throw tooManyTerms(query);
    };
    const found: Ordinals[] = [];
    for (const view of this.#views)
      found.push(await this.#expandIn(view, termKeys(query.field), set, onTerm));
    return found;
  }

  /** @param onTerm Is called, perhaps repeatedly, for each term of the set that has a live document. An unlimited set ignores which documents are hidden. */
  async #expandIn(
    { segment, deleted, visible }: SegmentView,
    prefix: string,
    { ranges, test, next, isUnlimited = false }: TermSet,
    onTerm: (terms: TermCursor) => void,
  ): Promise<Ordinals> {
    const ordinals = new Ordinals(segment.size);
    const terms = new TermCursor(this.#loader, segment);
    const postings = new PostingsCursor(this.#loader, segment);
    const takesAll = isUnlimited && test === undefined;
    const takes = (): boolean => {
      this.#loader.spend(16);
      return test?.(decodeText(terms.key.slice(prefix.length))) !== false;
    };
    let range = 0;
    let isOpen = false;
    let isFound = false;
    let target = 0;
    let skippedTo: string | undefined;
    const addPostings = (): void => {
      if (!isOpen) postings.open(terms.page, terms.from, terms.to);
      isOpen = true;
      for (; postings.seek(target) !== END; target = postings.ordinal + 1) {
        if (deleted?.has(postings.ordinal) === true) continue;
        isFound ||= isUnlimited || visible?.has(postings.ordinal) !== false;
        ordinals.add(postings.ordinal);
      }
      if (isFound) onTerm(terms);
    };
    await this.#loader.run(() => {
      for (; range < ranges.length; range++, skippedTo = undefined) {
        const to = prefix + ranges[range]![1];
        this.#loader.spend(8);
        terms.seek(prefix + (skippedTo ?? ranges[range]![0]));
        while (terms.isBefore(to)) {
          if (isOpen || takesAll || takes()) addPostings();
          else if (next !== undefined) {
            skippedTo = next();
            terms.seek(prefix + skippedTo);
            continue;
          }
          terms.next();
          isOpen = isFound = false;
          target = 0;
        }
      }
    });
    return ordinals;
  }

  /** The terms that a fuzzy query stands for: the most similar ones, and among those the first in order; with `matchesAll`, then the rest. */
  async similar(query: FuzzyQuery): Promise<SimilarTerm[]> {
    const candidates = await this.#candidatesOf(query);
    const chosen: SimilarTerm[] = [];
    for (const candidate of candidates.toSorted(
      (left, right) => right.similarity - left.similarity,
    )) {
      const isScored = chosen.length < (query.maxExpansions ?? DEFAULT_EXPANSIONS);
      if (!isScored && query.matchesAll !== true) break;
      const count = isScored ? await this.count(candidate.entries) : 0;
      if (count > 0 || !isScored) chosen.push({ ...candidate, isScored, count });
    }
    return chosen;
  }

  /** All terms that are near enough, in their order. Some of them may have no live document. */
  async #candidatesOf(query: FuzzyQuery): Promise<Candidate[]> {
    const word = new FuzzyWord(query);
    const prefix = termKeys(query.field) + encodeText(word.prefix);
    const end = prefix + AFTER_TEXT;
    const terms = this.#union();
    const candidates: Candidate[] = [];
    let target = prefix;
    const findRest = (): boolean => {
      for (terms.seek(target); terms.isBefore(end); terms.seek(target)) {
        this.#loader.spend(64);
        const rest = decodeText(terms.key.slice(prefix.length));
        const similarity = word.similarity(rest);
        if (similarity !== undefined)
          candidates.push({ term: word.prefix + rest, similarity, entries: entriesOf(terms) });
        target = prefix + word.next();
        if (candidates.length > EXPANDED_TERMS_MAX) return false;
      }
      return true;
    };
    for (let liveCount = 0; !(await this.#loader.run(findRest)); liveCount = candidates.length) {
      for (const candidate of candidates.splice(liveCount))
        if (await this.isLive(candidate.entries)) candidates.push(candidate);
      if (candidates.length > EXPANDED_TERMS_MAX) throw tooManyTerms(query);
    }
    return candidates;
  }

  /** As `Searcher.complete`. */
  async complete(field: string, prefix: string, limit: number): Promise<TermCount[]> {
    const keys = termKeys(field);
    const found: TermCount[] = [];
    /** A later term needs more documents than this. */
    let floor = 0;
    const keepBest = (): void => {
      found.sort((left, right) => right.count - left.count);
      found.splice(limit);
      floor = found[limit - 1]?.count ?? 0;
    };
    for await (const terms of this.#walk(keys + encodeText(prefix), () => floor)) {
      const count = await this.count(entriesOf(terms));
      if (count > floor) found.push({ term: decodeText(terms.key.slice(keys.length)), count });
      if (found.length >= 2 * limit) keepBest();
    }
    keepBest();
    return found;
  }

  /** As `Searcher.fields`. */
  async fields(prefix: string, limit: number): Promise<string[]> {
    const names: string[] = [];
    for await (const terms of this.#walk(fieldKey(prefix), () => 0)) {
      if (!(await this.isLive(entriesOf(terms)))) continue;
      if (names.push(decodeText(terms.key.slice(1))) >= limit) break;
    }
    return names;
  }

  /** The names of the fields that begin with a prefix, in order. Some of them may have no live document. */
  async *fieldNames(prefix: string): AsyncGenerator<string, void, undefined> {
    for await (const terms of this.#walk(fieldKey(prefix), () => 0))
      yield decodeText(terms.key.slice(1));
  }

  /**
   * As `fieldNames`, but leaves out fields that have no term of any set. It takes one forward pass
   * over each segment, in which a field with one term costs one step.
   */
  async fieldsWith(prefix: string, sets: readonly TermSet[]): Promise<string[]> {
    const names = new Set<string>();
    const end = termKeys(prefix) + AFTER_TEXT;
    for (const { segment } of this.#views) {
      const terms = new TermCursor(this.#loader, segment);
      let target = termKeys(prefix).slice(0, -1);
      let keys = "";
      let tested = 0;
      await this.#loader.run(() => {
        for (terms.seek(target); terms.isBefore(end); terms.seek(target)) {
          const key = terms.key.slice(0);
          const termStart = key.indexOf(AFTER_TEXT) + 1;
          const ofField = key.slice(0, termStart);
          tested = ofField === keys ? tested + 1 : 1;
          keys = ofField;
          const term = key.slice(termStart);
          const candidate = tested > SIFTED_TERMS_MAX ? term : nextCandidate(sets, term);
          if (candidate === term) names.add(keys.slice(1, -1));
          target = keys + (candidate === term ? AFTER_TEXT : candidate);
          this.#loader.spend(8 + sets.length);
        }
      });
    }
    return [...names].toSorted().map(decodeText);
  }

  /** Stops at each key with a prefix that has more postings than `floor` says, with those of deleted documents. */
  async *#walk(prefix: string, floor: () => number): AsyncGenerator<TermUnion, void, undefined> {
    const loader = this.#loader;
    const end = prefix + AFTER_TEXT;
    const terms = this.#union();
    await loader.run(() => terms.seek(prefix));
    let isSeen = false;
    const findNext = (): boolean => {
      for (;;) {
        loader.spend(16);
        if (isSeen) terms.next();
        isSeen = true;
        if (!terms.isBefore(end)) return false;
        let count = 0;
        for (const holder of terms.holders)
          count += postingCount(terms.cursors[holder]!.page, terms.cursors[holder]!.from);
        if (count > floor()) return true;
      }
    };
    while (await loader.run(findNext)) yield terms;
  }

  #union(): TermUnion {
    return new TermUnion(
      this.#loader,
      this.#views.map(({ segment }) => segment),
    );
  }
}

function entriesOf({ cursors, holders }: TermUnion): TermEntries {
  return cursors.map(({ page, from, to }, at) =>
    holders.includes(at) ? page.subarray(from, to) : undefined,
  );
}

function tooManyTerms({ type, field }: TermSetQuery | FuzzyQuery): Error {
  const what = type === "regexp" ? "regular expression" : type === "fuzzy" ? "fuzzy term" : type;
  const message = `a ${what} matches more than ${EXPANDED_TERMS_MAX} terms of the index; make it more specific`;
  return indexError("SEARCH_TOO_MANY_TERMS", message, { limit: EXPANDED_TERMS_MAX, field });
}

/** Gathers ordinals in any order: in a list while they are few, so that a query of many clauses takes no set for each. */
export class Ordinals {
  readonly #size: number;
  readonly #list: number[] = [];
  #set: OrdinalSet | undefined;
  #count = 0;

  constructor(size: number) {
    this.#size = size;
  }

  add(ordinal: number): void {
    this.#count++;
    if (this.#set !== undefined) return this.#set.add(ordinal);
    if (this.#list.push(ordinal) <= this.#size >> 9) return;
    this.#set = new OrdinalSet(this.#size);
    for (const listed of this.#list.splice(0)) this.#set.add(listed);
  }

  /** `undefined` if there are none. */
  matcher(): Matcher | undefined {
    if (this.#count === 0) return undefined;
    const set = this.#set;
    const list = Int32Array.from(this.#list).toSorted();
    let at = 0;
    let ordinal = -1;
    const seek = (target: number): number => {
      if (ordinal >= target) return ordinal;
      if (set !== undefined) return (ordinal = set.seek(target));
      while (at < list.length && list[at]! < target) at++;
      return (ordinal = list[at] ?? END);
    };
    return { cost: this.#count, seek };
  }
}
