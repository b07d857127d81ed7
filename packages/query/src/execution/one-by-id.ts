import { ObjectId } from "@kvs/codec";
import { type Batch, type Batches, type FoundDocument } from "@kvs/protocol";
import { type DocumentSource, isRefusalOfSeries } from "../plans/collection-view.ts";
import { idOfOne } from "./short-queries.ts";

/**
 * The result of `findOne({ _id })`, which `isOneById` recognises. A document with exactly this id matches under every
 * collation. If there is none, the general way decides: the collection may have a collation under which another id matches,
 * or be a view or a time series.
 */
export class OneById implements Batches<FoundDocument> {
  readonly #source: DocumentSource;
  readonly #beginGeneral: () => Batches<FoundDocument>;
  /** Until the first step. */
  #query: Uint8Array | undefined;
  #general: Batches<FoundDocument> | undefined;
  #isClosed = false;

  constructor(query: Uint8Array, source: DocumentSource, general: () => Batches<FoundDocument>) {
    this.#query = query;
    this.#source = source;
    this.#beginGeneral = general;
  }

  async next(itemsMax: number, bytesMax: number): Promise<Batch<FoundDocument>> {
    const query = this.#query;
    this.#query = undefined;
    if (query !== undefined) {
      const id = idOfOne(query);
      const isPlain = typeof id === "string" || id instanceof ObjectId;
      let found: FoundDocument | undefined;
      try {
        if (isPlain) found = await this.#source.byId(id);
      } catch (error) {
        if (!(await isRefusalOfSeries(error, this.#source))) throw error;
      }
      if (found !== undefined) this.#source.shortcuts["one-by-id"].noteTaken();
      if (found !== undefined) return { items: [found], isEnd: true };
      if (!this.#isClosed) this.#general = this.#beginGeneral();
    }
    return this.#general?.next(itemsMax, bytesMax) ?? { items: [], isEnd: true };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#query = undefined;
    await this.#general?.close();
  }
}
