/** Answers the request `dump` from one moment of a database. */
import { type DocumentValue, encodeDocument } from "@kvs/codec";
import {
  type Batch,
  type Batches,
  type DumpItem,
  type DumpRequest,
  type DumpedCollection,
  OpenBatches,
  type RequestContext,
} from "@kvs/protocol/internal";
import { DocumentRows } from "../../execution/document-rows.ts";
import { living } from "../../indexes/catalog.ts";
import { rowKeyOfEntry } from "../../indexes/index-rows.ts";
import { type OrderIndex, entriesAfter, numberOfEntry } from "../../indexes/natural/order-index.ts";
import { wholeBytes } from "../../language/sort/sorted-runs.ts";
import { type CollectionView } from "../../plans/collection-view.ts";
import { decodeValueRow, keyOfRow, rowKey, rowRange } from "../../rows/rows.ts";
import { type MomentOfDatabase } from "../past.ts";

/** Documents that are read at once, and their bytes. */
const STEP_DOCUMENTS = 500;
const STEP_BYTES: number = 256 << 10;

export class Dump implements Batches<DumpItem> {
  readonly #moment: MomentOfDatabase;
  readonly #nowMs: () => number;
  readonly #items: AsyncGenerator<DumpItem, void, undefined>;

  /** @param nowMs The time by which values expire. That of the moment stands still. */
  constructor(
    moment: MomentOfDatabase,
    nowMs: () => number,
    request: DumpRequest,
    context: RequestContext,
  ) {
    this.#moment = moment;
    this.#nowMs = nowMs;
    this.#items = this.#all(request, context);
  }

  async next(itemsMax: number, bytesMax: number): Promise<Batch<DumpItem>> {
    const items: DumpItem[] = [];
    for (let bytes = 0; items.length < itemsMax && bytes < bytesMax;) {
      const { done, value: item } = await this.#items.next();
      if (done === true) return { items, isEnd: true };
      items.push(item);
      bytes += (item.key?.length ?? 0) + (item.value?.length ?? 0);
    }
    return { items, isEnd: false };
  }

  async close(): Promise<void> {
    await this.#items.return().catch(() => undefined); // a step under way reports its own failure
  }

  async *#all(
    { part, collection = "", keys }: DumpRequest,
    context: RequestContext,
  ): AsyncGenerator<DumpItem, void, undefined> {
    yield { number: this.#moment.version };
    if (part === "catalog") yield* this.#catalog();
    else if (part === "documents") yield* this.#documents(collection, context);
    else yield* keys === undefined ? this.#allKeys() : this.#namedKeys(keys);
  }

  async *#catalog(): AsyncGenerator<DumpItem, void, undefined> {
    const { database, rows, spaces } = this.#moment;
    for (const { name, id, options } of await spaces.describeCollections(database)) {
      const entry = await spaces.catalogs.entryIn(rows, id);
      const ready = living(entry).filter(({ state }) => state === "ready");
      const dumped: DumpedCollection = {
        name,
        id,
        options,
        indexes: ready.map(({ definition }) => definition),
        isBuilding: ready.length < living(entry).length,
        ...(entry.schema && { schema: entry.schema }),
        ...(entry.rules && { rules: entry.rules }),
        ...(entry.declared && { declared: entry.declared }),
      };
      yield { value: encodeDocument(dumped as unknown as DocumentValue, { depthMax: 400 }) };
      await rows.budget.wait();
    }
  }

  async *#documents(
    collection: string,
    context: RequestContext,
  ): AsyncGenerator<DumpItem, void, undefined> {
    const view = await new DocumentRows(this.#moment).source(collection).open();
    try {
      const { order } = (await view?.catalog()) ?? {};
      const isNumbered = order !== undefined && order.cap === undefined;
      yield* isNumbered ? this.#numbered(view!, order) : this.#found(collection, context);
    } finally {
      view?.close();
    }
  }

  /** A transaction that is open now may commit a document that belongs between these, so a copy needs their numbers. */
  async *#numbered(
    view: CollectionView,
    order: OrderIndex,
  ): AsyncGenerator<DumpItem, void, undefined> {
    for await (const entries of view.rows.walk(entriesAfter(order, 0))) {
      for (const entry of entries) {
        const document = (await view.documentAt(rowKeyOfEntry(view.space, entry)))!;
        yield { value: wholeBytes(document).slice(), number: numberOfEntry(entry) }; // it may be a view of a page
      }
      await this.#moment.rows.budget.wait();
    }
  }

  async *#found(
    collection: string,
    context: RequestContext,
  ): AsyncGenerator<DumpItem, void, undefined> {
    const request = { type: "find", collection, query: {} } as const;
    const found = new OpenBatches(this.#moment.executor.execute(request, context));
    try {
      for (let isEnd = false; !isEnd;) {
        const batch = await found.next(STEP_DOCUMENTS, STEP_BYTES);
        for (const { id, data } of batch.items) yield { value: wholeBytes({ id, data }) };
        isEnd = batch.isEnd;
      }
    } finally {
      await found.close();
    }
  }

  async *#allKeys(): AsyncGenerator<DumpItem, void, undefined> {
    const { keys, rows } = this.#moment;
    const space = await keys.space();
    if (space === undefined) return;
    for await (const entries of rows.walk(rowRange(space, undefined, undefined))) {
      for (const { key, value } of entries) {
        const item = this.#itemOf(keyOfRow(key), value);
        if (item.value !== undefined) yield item;
      }
    }
  }

  async *#namedKeys(named: readonly Uint8Array[]): AsyncGenerator<DumpItem, void, undefined> {
    const { keys, rows } = this.#moment;
    const space = await keys.space();
    for (const key of named) {
      const found = space === undefined ? undefined : await rows.read(rowKey(space, key));
      yield this.#itemOf(key, found?.value.slice()); // it may be a view of a page
    }
  }

  #itemOf(key: Uint8Array, row: Uint8Array | undefined): DumpItem {
    if (row === undefined) return { key };
    const { value, expiresAtMs } = decodeValueRow(row);
    if (expiresAtMs === undefined) return { key, value };
    const ttlMs = Math.ceil(expiresAtMs - this.#nowMs());
    return ttlMs > 0 ? { key, value, number: ttlMs } : { key };
  }
}
