import type { Turns } from "@kvs/codec";
import type { DocumentChanges } from "./analyzed-document.ts";
import type { IndexState, SegmentView } from "./index-state.ts";
import { Inverter } from "./invert.ts";
import { limitsOf } from "./limits.ts";
import type { Loader } from "./loader.ts";
import { PENDING_SEGMENT } from "./manifest.ts";
import { SegmentWriter } from "./segment-writer.ts";
import { Segment } from "./segment.ts";
import { StatisticsChange } from "./statistics.ts";

/** An index as it would be after some changes. */
interface Overlay {
  readonly state: IndexState;
  readonly views: readonly SegmentView[];
  readonly statistics: StatisticsChange;
}

/**
 * Changes that a search is to see although the index does not have them yet. They are a segment in memory, so they match and
 * score exactly as they will once they are written. Keep the object for as long as the changes are the same.
 */
export class PendingDocuments {
  /** About the memory that it takes. */
  readonly bytes: number;
  readonly #ids: readonly string[];
  readonly #view: SegmentView;
  readonly #added: StatisticsChange;
  #overlay: Overlay | undefined;

  private constructor(ids: readonly string[], view: SegmentView, added: StatisticsChange) {
    this.bytes = ids.reduce((bytes, id) => bytes + id.length + 32, view.info.bytes);
    this.#ids = ids;
    this.#view = view;
    this.#added = added;
  }

  static async of(changes: DocumentChanges, turns: Turns): Promise<PendingDocuments> {
    const writer = new SegmentWriter(limitsOf({}));
    const added = new StatisticsChange();
    const ids = await new Inverter(turns, writer).write(changes, 0, added);
    const info = writer.finish(PENDING_SEGMENT, Infinity);
    const segment = new Segment(info, writer.pages);
    return new PendingDocuments(ids, { info, segment, deleted: undefined }, added);
  }

  /** For `InvertedIndex.open`. The numbers in the records of the pending segment count from the state's `nextNumber`. */
  async over(loader: Loader, state: IndexState): Promise<Overlay> {
    if (this.#overlay?.state === state) return this.#overlay;
    const statistics = new StatisticsChange();
    for (const [name, added] of this.#added.fields) statistics.fields.set(name, added);
    const views = await state.without(loader, this.#ids, statistics);
    if (this.#view.info.size > 0) views.push(this.#view);
    return (this.#overlay = { state, views, statistics });
  }
}
