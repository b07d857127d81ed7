/**
 * A search by distance whose filter is narrow. `NearReader` would read many near documents for each that the filter keeps. If
 * another index finds the documents of the filter, it is cheaper to measure all of those, and to sort them.
 *
 *   by cells ──has given `afterDocuments`──▶ measuring ──has all──▶ sorted
 *       ▲                                        │
 *       └────────────finds too many──────────────┘
 *
 * 1. Both ways give the documents by distance and then by id. So the second goes on with those that the first has not given.
 * 2. Where the estimates cannot tell which way is cheaper, the cells are read until they have cost what the filter will.
 */
import { type Turns, compareBytes, toHex } from "@kvs/codec/internal";
import { withMeta } from "../../language/document-meta.ts";
import type { StoredDocument } from "../../language/sort/sorted-runs.ts";
import { type AccessPath, type DocumentReader, PlannedPath } from "../../plans/access-path.ts";
import type { CollectionView } from "../../plans/collection-view.ts";
import { type IndexPlan, isScan } from "../../plans/index-plan.ts";
import type { Step } from "../../plans/plan-reader.ts";
import type { PlannedQuery } from "../../plans/plan-search.ts";
import { Planner } from "../../plans/planner.ts";
import { idKeyOf, idOf } from "../../rows/document-id.ts";
import { rowKey } from "../../rows/rows.ts";
import type { NearReaderDependencies } from "./near-reader.ts";
import type { Nearness } from "./nearness.ts";

/** The most documents that are measured. They are sorted within one turn. */
const MEASURED_MAX = 4096;
/** About what a measured document takes beside its id. */
const MEASURED_BYTES = 128;
/** Documents beyond so many bytes are not kept, but read again when they are given out. */
const KEPT_BYTES_MAX: number = 256 << 10;
/** A step ends with so many documents or bytes. */
const STEP = { documents: 64, bytes: 256 << 10 } as const;

/** The way to the documents of a filter, without the geo index of the search. */
export interface NarrowFilter {
  readonly path: AccessPath;
  /** What `path` was planned for. */
  readonly query: PlannedQuery;
  /** It takes over once the cells have given so many documents. With 0 it goes first. */
  readonly afterDocuments: number;
}

/**
 * @param cells The plan on the geo index.
 * @returns `undefined` unless an index narrows the filter to few documents.
 */
export async function narrowFilterOf(
  cells: IndexPlan,
  { maxDistance }: Nearness,
  { view, query: whole, turns }: { view: CollectionView; query: PlannedQuery; turns: Turns },
): Promise<NarrowFilter | undefined> {
  if (cells.isExact) return undefined;
  const query = queryOfAllMatches(whole);
  const planner = new Planner(view, query, turns);
  const choice = await planner.choose(undefined);
  if (choice.plans.some(isScan)) return undefined;
  const { rows } = await planner.estimate(choice.plans);
  if (rows > MEASURED_MAX) return undefined;
  const { rows: locations } = await planner.estimate([cells]);
  if (rows >= locations) return undefined;
  // The cells give locations / rows documents for each result. How soon a greatest distance ends them is not known.
  const wanted = whole.sort.length > 0 ? Infinity : whole.wanted;
  const isFirst =
    rows <= view.rows.thresholds.nearCellsDocuments ||
    (maxDistance === Infinity && wanted * locations >= rows ** 2);
  const path = new PlannedPath(choice, planner, true);
  return { path, query, afterDocuments: isFirst ? 0 : rows };
}

/** The query for all documents that match the filter of a search, whole and in any order. */
export function queryOfAllMatches({ filter, collation }: PlannedQuery): PlannedQuery {
  const all = { sort: [], skip: 0, wanted: Infinity, paths: undefined };
  return { filter, collation, ...all, isDistinct: false, isCount: false };
}

interface Measured {
  readonly geoNearDistance: number;
  readonly idKey: Uint8Array;
  readonly document: StoredDocument | undefined;
}

export class NarrowFilterReader implements DocumentReader {
  /** Every match is given out. */
  readonly counted = 0;
  readonly isScanning = false;
  readonly #cells: DocumentReader;
  readonly #deps: NearReaderDependencies;
  /** Absent once it has been tried. */
  #filter: NarrowFilter | undefined;
  /** The ids of the documents that the cells have given before that. */
  readonly #given = new Set<string>();
  /** Present while it measures. */
  #matches: DocumentReader | undefined;
  /** Once they are sorted, the nearest is the last. */
  #measured: Measured[] = [];
  #isSorted = false;
  #measuredBytes = 0;

  constructor(cells: DocumentReader, filter: NarrowFilter, deps: NearReaderDependencies) {
    this.#cells = cells;
    this.#filter = filter;
    this.#deps = deps;
  }

  get heldBytes(): number {
    return (this.#matches ?? this.#cells).heldBytes + this.#measuredBytes;
  }

  get isAtEnd(): boolean {
    return this.#isSorted ? this.#measured.length === 0 : this.#cells.isAtEnd;
  }

  async next(): Promise<Step | undefined> {
    if (this.isAtEnd) return undefined;
    const filter = this.#filter;
    if (filter !== undefined && this.#given.size >= filter.afterDocuments) {
      this.#filter = undefined;
      this.#matches = filter.path.open({ ...this.#deps, query: filter.query, sink: undefined });
    }
    if (this.#matches !== undefined) await this.#measureSome(this.#matches);
    if (this.#matches !== undefined) return { documents: [], isDecided: true };
    return this.#isSorted ? this.#nextSorted() : this.#nextOfCells();
  }

  async close(): Promise<void> {
    await Promise.all([this.#cells.close(), this.#matches?.close()]);
  }

  async #nextOfCells(): Promise<Step | undefined> {
    const step = await this.#cells.next();
    if (this.#filter === undefined) return step;
    for (const document of step?.documents ?? []) this.#given.add(toHex(idKeyOf(idOf(document))!));
    return step;
  }

  async #measureSome(matches: DocumentReader): Promise<void> {
    const step = matches.isAtEnd ? undefined : await matches.next();
    for (const document of step?.documents ?? []) {
      const idKey = idKeyOf(idOf(document))!;
      if (this.#given.has(toHex(idKey))) continue;
      const nearest = await this.#deps.nearestIn(document);
      if (nearest === undefined) continue;
      const isKept = this.#measuredBytes + document.data.length <= KEPT_BYTES_MAX;
      const { geoNearDistance } = nearest;
      this.#measured.push({ geoNearDistance, idKey, document: isKept ? document : undefined });
      this.#measuredBytes += MEASURED_BYTES + idKey.length + (isKept ? document.data.length : 0);
    }
    // An estimate knows neither a transaction's own writes nor the past.
    const isTooWide = this.#measured.length > MEASURED_MAX;
    if (step !== undefined && !isTooWide) return;
    this.#matches = undefined;
    if (isTooWide) [this.#measured, this.#measuredBytes] = [[], 0];
    this.#isSorted = !isTooWide;
    this.#measured.sort(
      (one, other) =>
        other.geoNearDistance - one.geoNearDistance || compareBytes(other.idKey, one.idKey),
    );
    await matches.close();
  }

  async #nextSorted(): Promise<Step> {
    const { view, examined, needsLocation, nearestIn } = this.#deps;
    const documents: StoredDocument[] = [];
    for (let bytes = 0; documents.length < STEP.documents && bytes < STEP.bytes;) {
      const measured = this.#measured.pop();
      if (measured === undefined) break;
      if (measured.document === undefined) examined.documentsExamined++;
      const document =
        measured.document ?? (await view.documentAt(rowKey(view.space, measured.idKey)));
      // A rollback to a savepoint may have undone its insert since.
      if (document === undefined) continue;
      const { geoNearDistance } = measured;
      const meta = needsLocation ? await nearestIn(document) : { geoNearDistance };
      if (meta !== undefined) documents.push(withMeta(document, meta));
      bytes += document.data.length;
    }
    return { documents, isDecided: false };
  }
}
