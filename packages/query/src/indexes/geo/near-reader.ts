/**
 * Reads the documents of a geo index from the nearest on, by best-first search: Hjaltason and Samet, "Distance Browsing in
 * Spatial Databases" (1999).
 *
 * One queue holds unread cells and the entries that were read, each under the least distance that it can have. The first
 * of the queue is taken again and again. A cell with few entries is replaced by them, and a fuller one by its quarters.
 * An entry leads to its document. So the area that is read grows around the center, in steps that follow the density.
 *
 * 1. A document is given out only when nothing in the queue can be nearer.
 * 2. The entry of a point has its exact distance. Where each document has one point, only results are read.
 * 3. In a multikey index the document tells its distance, when its first entry is taken. If that is greater than the
 *    entry promised, the document goes back into the queue.
 * 4. Lines and areas also have entries in larger cells. A cell that is split leaves those in the queue as a range.
 * 5. If the fields before the geo field have no single values, cells are not ranges of keys. All entries within the
 *    bounds are then read first.
 * 6. Documents at one distance come in the order of their ids, as they do where a filter goes first. So among equal items of
 *    the queue, those whose distance is only a bound are taken first.
 */
import { compareBytes } from "@kvs/codec";
import { ManyFields, type Reservation } from "@kvs/env";
import { type CellRange, type Grid, type NearCell, NearCells } from "@kvs/geo/internal";
import type { Entry, KeyInterval } from "@kvs/txn";
import { type DocumentMeta, withMeta } from "../../language/document-meta.ts";
import { queryError } from "../../language/query-error.ts";
import type { StoredDocument } from "../../language/sort/sorted-runs.ts";
import type { DocumentReader } from "../../plans/access-path.ts";
import type { IndexFlags } from "../../plans/choice-cache.ts";
import { type IndexPlan, rangeAt } from "../../plans/index-plan.ts";
import { ALL } from "../../plans/intervals.ts";
import type { PlanReaderDependencies, Step } from "../../plans/plan-reader.ts";
import { behindKey, entriesOf, fieldsEnd, isWithin } from "../../plans/range-reader.ts";
import { SeenIds, growUntilLost } from "../../plans/seen-ids.ts";
import { FIELDS_BYTES_MAX, idKeyOfEntry, rowKeyOfEntry } from "../index-rows.ts";
import { MinHeap } from "../min-heap.ts";
import { CELL_KEY_BYTES_MAX, cellIn, pointIn, rowsOfCells } from "./cell-keys.ts";
import type { Distances, NearestLocation } from "./nearness.ts";

/** One index, with the bounds of a search. */
export interface NearPlan {
  /** The bounds of the geo field are all cells. */
  readonly plan: IndexPlan;
  /** The place of the geo field in the index. */
  readonly place: number;
  readonly flags: IndexFlags;
  readonly grid: Grid | undefined;
}

export interface NearReaderDependencies extends PlanReaderDependencies {
  readonly distances: Distances;
  /** Whether results need `geoNearPoint`, which only their documents have. */
  readonly needsLocation: boolean;
  readonly nearestIn: (document: StoredDocument) => Promise<NearestLocation | undefined>;
}

/** What waits in the queue. A prefix is the part of a row key before the cell; without a cell, it stands for all cells. */
type Item =
  | { readonly type: "cell"; readonly prefix: Uint8Array; readonly cell: NearCell | undefined }
  | { readonly type: "range"; readonly range: KeyInterval }
  | { readonly type: "entry"; readonly entry: Entry; readonly isPoint: boolean }
  | { readonly type: "measured"; readonly entry: Entry; readonly nearest: NearestLocation };

/** A cell with so many entries is split. A read costs about as much as ten entries do. */
const CELL_ENTRIES = 16;
/** Cells that are split without a read. Without a bound, a `2d` index would split all cells along the edge that is a pole. */
const UNREAD_SPLITS_MAX = 96;
/** Entries of one read of a range that cannot be split. */
const RANGE_ENTRIES = 128;
/** A step ends with so many documents, bytes, or items that it has taken or entries that it has read. */
const FIRST_DOCUMENTS = 16;
const STEP_DOCUMENTS = 256;
const STEP_BYTES: number = 256 << 10;
const STEP_WORK = 2048;
/** About what an item takes, and how much the queue may take. Memory is charged in steps, so most searches charge none. */
const ITEM_BYTES = 256;
const QUEUE_ITEMS_MAX = 250_000;
const CHARGED_ITEMS = 1024;

export class NearReader extends ManyFields implements DocumentReader {
  /** Every match is given out. */
  readonly counted = 0;
  readonly isScanning = false;
  readonly #near: NearPlan;
  readonly #deps: NearReaderDependencies;
  readonly #cells: NearCells;
  readonly #queue = new MinHeap((one, other) => winsTie(this.#items[one]!, this.#items[other]!));
  /** By the numbers in `#queue`. The numbers of items that were taken are used again. */
  readonly #items: (Item | undefined)[] = [];
  readonly #freeNumbers: number[] = [];
  /** Apart from this object, so that it can be given back when a cursor is lost. */
  #charged: Reservation | undefined;
  /** Present if a document may have several entries. */
  readonly #seen: SeenIds | undefined;
  readonly #isMultikey: boolean;
  /** Whether the keys that are read have the whole value of the geo field. */
  readonly #hasWholeKeys: boolean;
  /** Cells at the center are full up to this level, so they are split without a read. */
  #fullLevel = -1;
  #unreadSplitCount = 0;
  #givenCount = 0;
  #stepBytes = 0;
  #work = 0;

  constructor(near: NearPlan, deps: NearReaderDependencies) {
    super();
    const { plan, place, flags, grid } = near;
    const { center, unit } = deps.distances.nearness;
    this.#near = near;
    this.#deps = deps;
    this.#cells = new NearCells(center, unit === "plane" ? "plane" : "sphere", grid);
    this.#seen = plan.hasRepeats ? new SeenIds(deps.sortSpace) : undefined;
    this.#isMultikey = flags.hasArrays[place] === true;
    const ranges = Array.from({ length: plan.rangeCount }, (_, number) => rangeAt(plan, number));
    const hasCells =
      plan.rangeFields > place &&
      plan.bounds[place] !== ALL &&
      ranges.every(({ gte }) => gte.length + CELL_KEY_BYTES_MAX <= FIELDS_BYTES_MAX);
    this.#hasWholeKeys = hasCells || !flags.hasCutKeys;
    for (const range of ranges) {
      if (hasCells) this.#add(0, { type: "cell", prefix: range.gte, cell: undefined });
      else this.#add(0, { type: "range", range });
    }
  }

  get heldBytes(): number {
    return this.#stepBytes;
  }

  get isAtEnd(): boolean {
    return this.#queue.size === 0;
  }

  /** @throws {KvsError} `QUERY_TOO_LARGE`. */
  async next(): Promise<Step | undefined> {
    if (this.isAtEnd) return undefined;
    const documents: StoredDocument[] = [];
    const count = this.#stepCount();
    this.#stepBytes = 0;
    this.#work = 0;
    while (documents.length < count && !this.isAtEnd) {
      const taking = this.#takeFirst(documents);
      if (taking !== undefined) await taking;
      if (++this.#work >= STEP_WORK || this.#stepBytes >= STEP_BYTES) break;
    }
    this.#givenCount += documents.length;
    return { documents, isDecided: this.#near.plan.isExact };
  }

  close(): undefined {
    this.#seen?.close();
    this.#charged?.release();
  }

  /** Steps double, and end at the limit. If the rest of the filter has dropped some documents, they go on doubling. */
  #stepCount(): number {
    const given = this.#givenCount;
    const left = this.#deps.query.wanted - given;
    return Math.min(left > 0 ? left : given, Math.max(FIRST_DOCUMENTS, given), STEP_DOCUMENTS);
  }

  #takeFirst(documents: StoredDocument[]): Promise<void> | undefined {
    const distance = this.#queue.leastKey;
    const number = this.#queue.pop();
    const item = this.#items[number]!;
    this.#items[number] = undefined;
    this.#freeNumbers.push(number);
    if (item.type === "range") return this.#readRange(item.range, distance);
    if (item.type !== "cell") return this.#readDocument(item, distance, documents);
    const { prefix, cell } = item;
    return cell === undefined ? this.#begin(prefix) : this.#readCell(prefix, cell, distance);
  }

  /** The entries that follow the center tell how large the first cells can be that are worth a read. */
  #begin(prefix: Uint8Array): Promise<void> | undefined {
    const cells = this.#cells;
    const faces = cells.faces();
    for (const face of faces) this.#addCell(prefix, face);
    if (this.#near.plan.rangeCount > 1) return undefined;
    const following = { first: cells.centerCell, last: cells.rangeOf(faces.at(-1)!).last };
    return this.#read(rowsOfCells(prefix, following), CELL_ENTRIES, (entries) => {
      const last = entries[CELL_ENTRIES - 1];
      if (last !== undefined)
        this.#fullLevel = cells.levelSharedWith(cellIn(last.key, prefix.length - 1));
    });
  }

  #readCell(prefix: Uint8Array, cell: NearCell, distance: number): Promise<void> | undefined {
    const cells = this.#cells;
    if (cells.isLeaf(cell))
      return this.#readRange(rowsOfCells(prefix, cells.rangeOf(cell)), distance);
    if (this.#isProbablyFull(cell) && this.#unreadSplitCount++ < UNREAD_SPLITS_MAX) {
      this.#split(prefix, cell, 0);
      return undefined;
    }
    return this.#read(rowsOfCells(prefix, cells.rangeOf(cell)), CELL_ENTRIES, (entries) => {
      if (entries.length < CELL_ENTRIES) this.#addEntries(entries, distance);
      else this.#split(prefix, cell, distance);
    });
  }

  /** Whether a cell is as large as the smallest full cell at the center, and close to that one. */
  #isProbablyFull({ level, nearest, furthest }: NearCell): boolean {
    const levels = this.#fullLevel - level;
    return levels >= 0 && nearest * 2 ** (levels + 2) <= furthest - nearest;
  }

  #split(prefix: Uint8Array, cell: NearCell, distance: number): void {
    for (const quarter of this.#cells.quartersOf(cell)) this.#addCell(prefix, quarter);
    if (this.#isMultikey) {
      const range = rowsOfCells(prefix, middleOf(this.#cells.rangeOf(cell)));
      this.#add(distance, { type: "range", range });
    }
  }

  #readRange(range: KeyInterval, distance: number): Promise<void> | undefined {
    return this.#read(range, RANGE_ENTRIES, (entries) => {
      this.#addEntries(entries, distance);
      const last = entries[RANGE_ENTRIES - 1];
      if (last !== undefined)
        this.#add(distance, { type: "range", range: { gte: behindKey(last.key), lt: range.lt } });
    });
  }

  /** Calls `use` with the first entries of a range: at once, unless a page has to be waited for. */
  #read(
    range: KeyInterval,
    limit: number,
    use: (entries: readonly Entry[]) => void,
  ): Promise<void> | undefined {
    const counting = (entries: readonly Entry[]): undefined => {
      this.#deps.examined.keysExamined += entries.length;
      this.#work += entries.length;
      use(entries);
    };
    const first = this.#deps.view.rows.readFirst(range, limit);
    return first === undefined ? this.#scan(range, limit).then(counting) : counting(first);
  }

  async #scan(range: KeyInterval, limit: number): Promise<Entry[]> {
    const entries: Entry[] = [];
    for await (const batch of this.#deps.view.rows.scan({ ...range, firstBatch: limit })) {
      entries.push(...entriesOf(batch).slice(0, limit - entries.length));
      if (entries.length === limit) break;
    }
    return entries;
  }

  #addCell(prefix: Uint8Array, cell: NearCell): void {
    const { scale, nearness } = this.#deps.distances;
    const nearest = cell.nearest * scale;
    if (nearest <= nearness.maxDistance && cell.furthest * scale >= nearness.minDistance)
      this.#add(nearest, { type: "cell", prefix, cell });
  }

  /** @param least The least distance of the cell that has these entries. */
  #addEntries(entries: readonly Entry[], least: number): void {
    const { plan, place } = this.#near;
    const { distances } = this.#deps;
    for (const entry of entries) {
      const { key } = entry;
      if (plan.testsKeys && !isWithin(key, plan)) continue;
      const point = this.#hasWholeKeys ? pointIn(key, fieldsEnd(key, plan, place)) : undefined;
      const distance = point === undefined ? least : distances.to(point);
      if (point === undefined || distances.isWanted(distance))
        this.#add(distance, { type: "entry", entry, isPoint: point !== undefined });
    }
  }

  #readDocument(
    item: Item & { type: "entry" | "measured" },
    distance: number,
    documents: StoredDocument[],
  ): Promise<void> | undefined {
    const { view, examined, needsLocation } = this.#deps;
    const { entry } = item;
    if (item.type === "entry" && this.#seen?.isNew(idKeyOfEntry(entry)) === false) return undefined;
    if (this.#seen?.isFull === true)
      throw tooLarge(`deduplicate more than ${this.#seen.count} documents`);
    examined.documentsExamined++;
    const use = (document: StoredDocument | undefined): Promise<void> | undefined => {
      if (document === undefined) return undefined;
      this.#stepBytes += document.data.length;
      const give = (meta: DocumentMeta): undefined => void documents.push(withMeta(document, meta));
      if (item.type === "measured") return give(item.nearest);
      if (item.isPoint && !this.#isMultikey && !needsLocation)
        return give({ geoNearDistance: distance });
      return this.#measure(document, entry, item.isPoint ? distance : undefined, give);
    };
    const found = view.documentAt(rowKeyOfEntry(view.space, entry));
    return found instanceof Promise ? found.then(use) : use(found);
  }

  /** Rule 3. @param exact The distance of an entry that has a point. The queue has put such an entry in its place among ties. */
  async #measure(
    document: StoredDocument,
    entry: Entry,
    exact: number | undefined,
    give: (nearest: NearestLocation) => void,
  ): Promise<void> {
    const nearest = await this.#deps.nearestIn(document);
    if (nearest === undefined) return;
    const { geoNearDistance } = nearest;
    if (geoNearDistance === exact || geoNearDistance < this.#queue.leastKey) return give(nearest);
    // A polygon may be large, so it waits in memory only if the query reads it.
    const kept = this.#deps.needsLocation ? nearest : { geoNearDistance, geoNearPoint: null };
    this.#add(geoNearDistance, { type: "measured", entry, nearest: kept });
  }

  #add(distance: number, item: Item): void {
    const number = this.#freeNumbers.pop() ?? this.#grow();
    this.#items[number] = item;
    this.#queue.push(distance, number);
  }

  /** @returns The number of a new item. */
  #grow(): number {
    const count = this.#items.length;
    if (count === 0 || count % CHARGED_ITEMS !== 0) return count;
    if (count > QUEUE_ITEMS_MAX)
      throw tooLarge(`sort more than ${QUEUE_ITEMS_MAX} locations at once`);
    const bytes = CHARGED_ITEMS * ITEM_BYTES;
    this.#charged = growUntilLost(this, this.#deps.sortSpace, this.#charged, bytes);
    return count;
  }
}

/** Rule 6. */
function winsTie(one: Item, other: Item): boolean {
  const [own, others] = [exactEntryOf(one), exactEntryOf(other)];
  if (own === undefined || others === undefined) return others !== undefined;
  return compareBytes(idKeyOfEntry(own), idKeyOfEntry(others)) < 0;
}

/** The entry of an item whose distance in the queue is exact. */
function exactEntryOf(item: Item): Entry | undefined {
  const isExact = item.type === "measured" || (item.type === "entry" && item.isPoint);
  return isExact ? item.entry : undefined;
}

function middleOf({ first, last }: CellRange): CellRange {
  const cell = first + (last - first) / 2;
  return { first: cell, last: cell };
}

function tooLarge(what: string): Error {
  const message =
    `a search by distance cannot ${what}; ` +
    "set a limit or a maximum distance, and filter by equality on the index fields before the geospatial field";
  return queryError("QUERY_TOO_LARGE", message);
}
