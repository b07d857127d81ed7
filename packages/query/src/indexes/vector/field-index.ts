/** One vector field of an index: how its documents become entries, and how the packer keeps its lists. */
import { concatBytes } from "@kvs/codec/internal";
import { Centroids, type VectorMemory } from "@kvs/vector";
import type { StoredDocument } from "../../language/sort/sorted-runs.ts";
import { rowRange, spaceOfRow } from "../../rows/rows.ts";
import type { PackContext, PackedDocument, PackedWrite, Shared } from "../packed/packing.ts";
import { centroidsOf, nearestCentroids } from "./clustering.ts";
import type { FilterValues } from "./filter-values.ts";
import { InvertedLists, type Layout } from "./inverted-lists.ts";
import { ListChanges } from "./list-changes.ts";
import { measureRecall } from "./measure-recall.ts";
import { regroup, wantedLength } from "./regroup.ts";
import type { VectorField } from "./vector-definition.ts";
import { VectorReader } from "./vector-reader.ts";
import { type ListEntry, decodePlace } from "./vector-rows.ts";

/** What the fields of one index have in common. */
export interface IndexSettings {
  readonly space: number;
  readonly recall: number;
  readonly filterValues: FilterValues;
  /** Whether the partial filter lets a document in. */
  admits(document: StoredDocument): boolean;
}

/** A build draws so many documents for each list, up to so many bytes of records. */
const SAMPLES_PER_LIST = 24;
const SAMPLE_BYTES_MAX: number = 32 << 20;
/** Documents that are drawn at once, so that the disk can read them together. */
const DRAWS_AT_ONCE = 8;
/** A smaller collection is not worth a sample: its one list is split afterwards. */
const SAMPLED_LISTS_MIN = 16;

export class FieldIndex {
  readonly field: VectorField;
  readonly lists: InvertedLists;
  readonly reader: VectorReader;
  readonly #index: IndexSettings;
  /** For the centroids that the packer last met. */
  #assigner: { readonly records: Uint8Array; readonly centroids: Centroids } | undefined;

  constructor(memory: VectorMemory, index: IndexSettings, field: VectorField, shared?: Shared) {
    this.field = field;
    this.lists = new InvertedLists(memory, index.space, field, shared);
    this.reader = new VectorReader(field);
    this.#index = index;
  }

  /** `undefined` if the encoded document has no vector in the field. */
  entryOf(idKey: Uint8Array, document: Uint8Array): ListEntry | undefined {
    const record = this.#recordOf(document);
    return record && { idKey, record, values: this.#index.filterValues.of(document) };
  }

  #recordOf(document: Uint8Array): Uint8Array | undefined {
    if (this.reader.readField(document) !== true) return undefined;
    return this.lists.space.quantize(this.reader.vector);
  }

  /** As `Packing.pack`. */
  async pack(context: PackContext, documents: readonly PackedDocument[]): Promise<PackedWrite[]> {
    const { rows, turns } = context;
    const layout = await this.lists.layoutAt(rows);
    const changes = new ListChanges(this.lists, context, layout);
    const entries: ListEntry[] = [];
    let hasRemoved = false;
    for (const { idKey, stored } of documents) {
      const entry = stored && this.entryOf(idKey, stored.data);
      if (entry !== undefined) entries.push(entry);
      const key = this.lists.keys.place(idKey);
      const reading = rows.read(key);
      const place = reading instanceof Promise ? await reading : reading;
      if (place !== undefined) {
        changes.remove(decodePlace(place.value));
        if (entry === undefined) changes.write(key, undefined);
        hasRemoved = true;
      }
      const waiting = turns.wait();
      if (waiting !== undefined) await waiting;
    }
    if (entries.length === 0 && !hasRemoved) return [];
    if (entries.length > 0) await this.#assign(context, layout, changes, entries);
    return changes.finish(true);
  }

  /** As `Packing.maintain`. Lists are regrouped and measured in the same step, so that under load both go on. */
  async maintain(context: PackContext): Promise<PackedWrite[] | undefined> {
    const { lists } = this;
    const layout = await lists.layoutAt(context.rows);
    const changes = new ListChanges(lists, context, layout);
    if (layout.directory.expectedCount > 0 && !context.isBuilding) {
      changes.directory.expectedCount = 0;
      return changes.finish(false);
    }
    const step = { lists, layout, changes, context };
    const hasRegrouped = await regroup(step);
    // A build joins each block once, at its end, and before the measurement reads them all.
    if (!hasRegrouped && !context.isBuilding && (await changes.joinShortBlocks()))
      return changes.finish(false);
    // A first measurement of lists that are about to be split would ask for too many of their successors.
    const isEarly = context.isBuilding || (hasRegrouped && layout.directory.effort === undefined);
    const hasMeasured = !isEarly && (await measureRecall(step, this.#index.recall));
    return hasRegrouped || hasMeasured ? changes.finish(false) : undefined;
  }

  /** Adds each entry to the list with the nearest centroid. */
  async #assign(
    context: PackContext,
    layout: Layout,
    changes: ListChanges,
    entries: readonly ListEntry[],
  ): Promise<void> {
    const space = this.lists.clusteringSpace;
    let numbers = layout.directory.lists.map(({ number }) => number);
    let records = layout.centroids;
    if (numbers.length === 0) {
      const first = (await this.#train(context, changes)) ?? [entries[0]!.record];
      numbers = first.map((centroid) => changes.createList(centroid));
      records = concatBytes(first);
    }
    if (this.#assigner?.records !== records)
      this.#assigner = { records, centroids: new Centroids(space, space.restore(records)) };
    const nearest = await nearestCentroids(
      space,
      this.#assigner.centroids,
      entries.map(({ record }) => record),
      context.turns,
    );
    for (const [at, entry] of entries.entries()) changes.add(numbers[nearest[at]!]!, entry);
  }

  /**
   * Finds the centroids of a build in a sample of the whole collection, so that the build writes most vectors only once.
   *
   * @returns `undefined` outside a build, and if there are few vectors.
   */
  async #train(context: PackContext, changes: ListChanges): Promise<Uint8Array[] | undefined> {
    const { collection, random, turns, hasTinyLimits } = context;
    if (!context.isBuilding) return undefined;
    const range = rowRange(collection.space, undefined, undefined);
    const listsOf = (count: number): number => count / wantedLength(count, hasTinyLimits);
    const documentCount = await collection.rows.estimate(range);
    if (listsOf(documentCount) < SAMPLED_LISTS_MIN) return undefined;
    const drawsMax = Math.min(
      documentCount,
      SAMPLES_PER_LIST * listsOf(documentCount),
      SAMPLE_BYTES_MAX / this.lists.space.recordBytes,
    );
    const draw = async (): Promise<Uint8Array | undefined> => {
      const { key } = await collection.rows.drawKey!(range, random);
      const isWithin = key !== undefined && spaceOfRow(key) === collection.space;
      const document = isWithin ? await collection.documentAt(key) : undefined;
      return document && this.#index.admits(document) ? this.#recordOf(document.data) : undefined;
    };
    const sample: Uint8Array[] = [];
    let drawCount = 0;
    for (; drawCount < drawsMax; drawCount += DRAWS_AT_ONCE) {
      const records = await Promise.all(Array.from({ length: DRAWS_AT_ONCE }, draw));
      sample.push(...records.filter((record) => record !== undefined));
      await turns.wait();
    }
    const expectedCount = Math.round((documentCount * sample.length) / drawCount);
    const count = Math.min(Math.round(listsOf(expectedCount)), sample.length);
    if (count < SAMPLED_LISTS_MIN) return undefined;
    changes.directory.expectedCount = expectedCount;
    return centroidsOf(this.lists.clusteringSpace, sample, count, context);
  }
}
