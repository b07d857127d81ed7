/**
 * Finds the least ids among the matches that have one score.
 *
 * A segment has its documents in the order of their writes, so any match may have the least id. Reading the id of each would take
 * long where a million matches tie. But once enough ids are known, a further match counts only if its id is below the last of
 * them, and the dictionary lists just those ids in one range. So the search goes on through the matches only until that range is
 * short enough, and then tests the documents in it.
 */
import { compareBytes } from "@kvs/codec";
import { DocumentRecord } from "../postings/document-record.ts";
import type { SegmentView } from "../postings/index-state.ts";
import type { Loader } from "../postings/loader.ts";
import { PostingsCursor } from "../postings/postings-cursor.ts";
import { TermCursor } from "../postings/term-cursor.ts";
import { ID_KEYS, idKey, keyAfter } from "../postings/term-key.ts";
import { skipHidden } from "../postings/visibility.ts";
import { ListedScorer, type Scorer } from "./scorers.ts";

/** The range is first tried with so many entries. Each try that fails allows four times as many. */
const FIRST_ENTRIES = 32;
/** So many entries of the dictionary cost about as much as the id of one match. */
const ENTRIES_PER_MATCH = 2;

export interface TiedMatch {
  readonly view: SegmentView;
  readonly record: DocumentRecord;
}

export interface WantedTies {
  /** A 32-bit float. */
  readonly score: number;
  /** Only greater ids are wanted. */
  readonly afterId: Uint8Array | undefined;
  /** At least 1. */
  readonly limit: number;
}

/** Call `search` for each segment, and then `least`. */
export class LeastIds {
  readonly #loader: Loader;
  readonly #wanted: WantedTies;
  /** Holds at most twice the limit. */
  readonly #found: TiedMatch[] = [];
  /** A match needs a lower id than this. It is absent until `limit` matches were found. */
  #lastId: Uint8Array | undefined;

  constructor(loader: Loader, wanted: WantedTies) {
    this.#loader = loader;
    this.#wanted = wanted;
  }

  /** @param newScorer Makes the scorer of the query for this segment. */
  async search(view: SegmentView, newScorer: () => Scorer | undefined): Promise<void> {
    const scorer = newScorer();
    if (scorer === undefined) return;
    const walk = { scorer, from: 0, end: 0 };
    for (let entries = FIRST_ENTRIES; walk.from < view.info.size; entries *= 4) {
      const listed = await this.#contenders(view, entries);
      if (listed !== undefined) {
        // A scorer that was given a floor must be told of every further window, so this takes a new one.
        const rest = new ListedScorer(this.#loader, newScorer()!, listed);
        return this.#visit(view, { scorer: rest, from: walk.from, end: 0 }, Infinity);
      }
      await this.#visit(view, walk, entries / ENTRIES_PER_MATCH);
    }
  }

  /** The matches with the least ids so far, in the order of those. */
  least(): readonly TiedMatch[] {
    const [found, { limit }] = [this.#found, this.#wanted];
    found.sort((left, right) => compareBytes(left.record.id, right.record.id));
    found.splice(limit);
    this.#lastId = found[limit - 1]?.record.id;
    return found;
  }

  /** The ordinals of the documents whose ids can still count, unless they are more than `countMax`. */
  async #contenders({ segment }: SegmentView, countMax: number): Promise<number[] | undefined> {
    const [loader, { afterId, limit }] = [this.#loader, this.#wanted];
    if (this.#found.length < limit) return undefined;
    const first = afterId === undefined ? ID_KEYS : keyAfter(idKey(afterId));
    const end = idKey(this.least().at(-1)!.record.id);
    const terms = new TermCursor(loader, segment);
    const postings = new PostingsCursor(loader, segment);
    // An interrupted attempt meets its last entry again.
    const ordinals = new Set<number>();
    return loader.run(() => {
      for (terms.seek(first); terms.isBefore(end); terms.next()) {
        ordinals.add(postings.open(terms.page, terms.from, terms.to).next());
        if (ordinals.size > countMax) return undefined;
      }
      return [...ordinals];
    });
  }

  /** Goes on for `count` matches that have the score. `walk.end` is the end of the current window. */
  #visit(
    view: SegmentView,
    walk: { readonly scorer: Scorer; from: number; end: number },
    count: number,
  ): Promise<void> {
    const [loader, { score }, { scorer }] = [this.#loader, this.#wanted, walk];
    // A sum that lies a little below the score is rounded to it.
    const floor = score - Math.max(score * 2 ** -22, 2 ** -149);
    let left = count;
    return loader.run(() => {
      while (walk.from < view.info.size && left > 0) {
        loader.spend(4);
        if (walk.from >= walk.end) {
          walk.end = Math.min(scorer.windowEnd(walk.from), view.info.size);
          if (scorer.bound(walk.end) <= floor) walk.from = walk.end;
          else scorer.demand(floor);
          continue;
        }
        const ordinal = scorer.seek(walk.from, walk.end);
        const isMatch = ordinal < walk.end && view.deleted?.has(ordinal) !== true;
        if (isMatch) loader.work.documentsScored++;
        if (isMatch && Math.fround(scorer.score()) === score) {
          this.#offer(view, ordinal);
          left--;
        }
        walk.from = skipHidden(view, Math.min(ordinal + 1, walk.end));
      }
    });
  }

  #offer(view: SegmentView, ordinal: number): void {
    const record = new DocumentRecord(view.segment.record(this.#loader, ordinal));
    const { id } = record;
    const { afterId, limit } = this.#wanted;
    this.#loader.charge(16);
    if (afterId !== undefined && compareBytes(id, afterId) <= 0) return;
    if (this.#lastId !== undefined && compareBytes(id, this.#lastId) > 0) return;
    if (view.visible?.has(ordinal) === false) return;
    if (this.#found.push({ view, record }) === 2 * limit) this.least();
  }
}
