/**
 * `findOne({ _id })` is the most frequent query of applications. Decoding it, planning it and testing its result take
 * longer than the read, so it is recognised by its bytes.
 */
import { ObjectId, decodeExact, encodeDocument, tokenEnd } from "@kvs/codec";
import {
  type Batch,
  type Batches,
  type FindQuery,
  type FoundDocument,
  decodeQuery,
} from "@kvs/protocol";
import { type DocumentSource, isRefusalOfSeries } from "../plans/collection-view.ts";

const SAMPLE = encodeDocument({ filter: { _id: null }, limit: 1 });
const WRITE_SAMPLE = encodeDocument({ filter: { _id: null } });
const ID_FROM = SAMPLE.indexOf(encodeDocument(null)[0]!);
const AFTER_ID_BYTES = SAMPLE.length - ID_FROM - 1;
/** Longer ids are rare, and take the general way. */
const QUERY_BYTES_MAX = 256;

/** Whether an encoded query is `{ filter: { _id }, limit: 1 }`, with an id of one token. */
export function isOneById(query: Uint8Array): boolean {
  return differsOnlyInId(query, SAMPLE);
}

/** As `decodeQuery`, for the query of a write, which mostly is `{ filter: { _id } }`. */
export function decodeWriteQuery(query: Uint8Array): FindQuery {
  if (!differsOnlyInId(query, WRITE_SAMPLE)) return decodeQuery(query);
  return { filter: { _id: decodeExact(query.subarray(ID_FROM)) } };
}

function differsOnlyInId(query: Uint8Array, sample: Uint8Array): boolean {
  const afterBytes = sample.length - ID_FROM - 1;
  const idTo = query.length - afterBytes;
  if (idTo <= ID_FROM || query.length > QUERY_BYTES_MAX) return false;
  for (let at = 0; at < ID_FROM; at++) if (query[at] !== sample[at]) return false;
  for (let at = 0; at < afterBytes; at++) {
    if (query[idTo + at] !== sample[ID_FROM + 1 + at]) return false;
  }
  return tokenEnd(query, ID_FROM) === idTo;
}

/**
 * The result of such a query. A document with exactly this id matches under every collation. If there is none, the general
 * way decides: the collection may have a collation under which another id matches, or be a view or a time series.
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
      const id = decodeExact(query.subarray(ID_FROM, -AFTER_ID_BYTES));
      const isPlain = typeof id === "string" || id instanceof ObjectId;
      let found: FoundDocument | undefined;
      try {
        if (isPlain) found = await this.#source.byId(id);
      } catch (error) {
        if (!(await isRefusalOfSeries(error, this.#source))) throw error;
      }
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
