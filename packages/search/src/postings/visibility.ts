/**
 * Finds out which documents a searcher may see, as its search comes to them.
 *
 *   testing single documents ──▶ the tests have cost about as much as a list would ──▶ all visible documents are listed
 *
 * 1. Both states give the same answers. When the state changes depends on hidden documents, so it must show in nothing but time.
 * 2. No document is tested twice. The memory is two bits for each document of the index.
 */
import { DocumentRecord } from "./document-record.ts";
import { type SegmentView, findIds } from "./index-state.ts";
import type { Loader } from "./loader.ts";
import { OrdinalSet } from "./ordinal-set.ts";
import { idKey } from "./term-key.ts";

/** The documents that one caller may see. */
export interface Visibility {
  isVisible(id: Uint8Array): Promise<boolean>;
  /** About how many rows `visibleIds` would read. */
  estimateRows(): Promise<number>;
  /** In any order. Ids that the index lacks are ignored. */
  visibleIds(): AsyncIterable<readonly Uint8Array[]>;
}

/** The estimate is asked for after so many tests. */
const TESTS_BEFORE_ESTIMATE = 64;
/** A test costs as much as so many rows of the list. */
const TEST_COST = 3;
/** Ids are looked up in their order, so that they share the pages of a dictionary. So many are sorted in one turn. */
const SORTED_IDS = 4096;

/** The same segments, in which only the visible documents are live. */
export function withVisibility(
  loader: Loader,
  views: readonly SegmentView[],
  visibility: Visibility,
): SegmentView[] {
  return new VisibleDocuments(loader, views, visibility).views;
}

/** Whether a document is neither deleted nor hidden. Call it within an attempt, which it may interrupt. */
export function isLive({ deleted, visible }: SegmentView, ordinal: number): boolean {
  return deleted?.has(ordinal) !== true && visible?.has(ordinal) !== false;
}

/** Skips the ordinals from `target` on that are known to be hidden. */
export function skipHidden({ visible }: SegmentView, target: number): number {
  return visible === undefined ? target : visible.skip(target);
}

class VisibleDocuments {
  readonly views: SegmentView[];
  readonly #loader: Loader;
  readonly #visibility: Visibility;
  readonly #segments: readonly KnownOrdinals[];
  #testCount = 0;
  #rowEstimate: number | undefined;
  #isListed = false;

  constructor(loader: Loader, views: readonly SegmentView[], visibility: Visibility) {
    this.#loader = loader;
    this.#visibility = visibility;
    this.#segments = views.map((view) => ({
      view,
      tested: new OrdinalSet(view.info.size),
      visible: new OrdinalSet(view.info.size),
    }));
    this.views = this.#segments.map((known) => ({
      ...known.view,
      visible: {
        has: (ordinal) => this.#has(known, ordinal),
        skip: (target) => (this.#isListed ? known.visible.seek(target) : target),
      },
    }));
  }

  #has(known: KnownOrdinals, ordinal: number): boolean {
    if (this.#isListed || known.tested.has(ordinal)) return known.visible.has(ordinal);
    const { id } = new DocumentRecord(known.view.segment.record(this.#loader, ordinal));
    throw this.#loader.interrupt(this.#test(known, ordinal, id));
  }

  async #test({ tested, visible }: KnownOrdinals, ordinal: number, id: Uint8Array): Promise<void> {
    if (await this.#visibility.isVisible(id)) visible.add(ordinal);
    tested.add(ordinal);
    await this.#loader.turns.wait();
    if (++this.#testCount < TESTS_BEFORE_ESTIMATE) return;
    this.#rowEstimate ??= await this.#visibility.estimateRows();
    if (this.#rowEstimate <= this.#testCount * TEST_COST) await this.#list();
  }

  async #list(): Promise<void> {
    const keys: string[] = [];
    for await (const ids of this.#visibility.visibleIds())
      for (const id of ids)
        if (keys.push(idKey(id)) === SORTED_IDS) await this.#addVisible(keys.splice(0));
    await this.#addVisible(keys);
    this.#isListed = true;
  }

  async #addVisible(keys: readonly string[]): Promise<void> {
    const sorted = keys.toSorted();
    for (const { view, visible } of this.#segments)
      await findIds(this.#loader, view, sorted, (ordinal) => visible.add(ordinal));
  }
}

/** What is known of the documents of one segment. */
interface KnownOrdinals {
  readonly view: SegmentView;
  readonly tested: OrdinalSet;
  readonly visible: OrdinalSet;
}
