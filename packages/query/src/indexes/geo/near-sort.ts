/**
 * A search by distance whose only index is outdated (rule 2 of geo-rule.ts). It measures every document that may match the
 * filter, and sorts them. As with `NearReader`, documents at the same distance come in the order of their ids.
 */
import { type Turns, toHex } from "@kvs/codec/internal";
import { withMeta } from "../../language/document-meta.ts";
import { ExternalSorter } from "../../language/sort/external-sorter.ts";
import { type SortSpec, parseSort } from "../../language/sort/sort-spec.ts";
import type { StoredDocument } from "../../language/sort/sorted-runs.ts";
import type { AccessPath, DocumentReader } from "../../plans/access-path.ts";
import type { Step } from "../../plans/plan-reader.ts";
import type { PlannedQuery } from "../../plans/plan-search.ts";
import { idKeyOf, idOf } from "../../rows/document-id.ts";
import { queryOfAllMatches } from "./narrow-filter.ts";
import type { NearReaderDependencies } from "./near-reader.ts";

/** Describes the two values of the sort keys. The sorter reads no document, so the names do not matter. */
const BY_DISTANCE: SortSpec = parseSort({ distance: 1, id: 1 });

export class NearSortReader implements DocumentReader {
  /** Every match is given out. */
  readonly counted = 0;
  readonly isScanning = false;
  isAtEnd = false;
  readonly #deps: NearReaderDependencies;
  readonly #sorter: ExternalSorter;
  readonly #path: AccessPath;
  #candidates: DocumentReader | undefined;
  /** Present once all candidates are measured. */
  #sorted: AsyncGenerator<readonly StoredDocument[], void, undefined> | undefined;

  /** @param path Finds the documents that may match the filter, in any order. */
  constructor(path: AccessPath, deps: NearReaderDependencies, turns: Turns) {
    const { query, sortSpace: space } = deps;
    const sorter = new ExternalSorter({
      sort: BY_DISTANCE,
      skip: 0,
      limit: neededCount(query),
      space,
      // The turns of a query refer to this reader, which would then never count as lost.
      turns: space.budget ?? turns,
    });
    space.whenLost?.(this, closerOf(sorter));
    this.#deps = deps;
    this.#sorter = sorter;
    this.#path = path;
  }

  /** The sorter accounts for its own memory. */
  get heldBytes(): number {
    return this.#sorted === undefined ? (this.#candidates?.heldBytes ?? 0) : 0;
  }

  /** Steps are empty until all candidates are measured. @throws {KvsError} as `ExternalSorter.add`. */
  async next(): Promise<Step | undefined> {
    if (this.#sorted === undefined) {
      const candidates = (this.#candidates ??= this.#openCandidates());
      const step = candidates.isAtEnd ? undefined : await candidates.next();
      for (const document of step?.documents ?? []) await this.#measure(document);
      if (step !== undefined) return { documents: [], isDecided: true };
      this.#sorted = this.#sorter.sorted();
    }
    const { done, value } = await this.#sorted.next();
    if (done !== true) return { documents: [...value], isDecided: false };
    this.isAtEnd = true;
    return undefined;
  }

  async close(): Promise<void> {
    await Promise.all([this.#candidates?.close(), this.#sorter.close()]);
  }

  #openCandidates(): DocumentReader {
    const query = queryOfAllMatches(this.#deps.query);
    return this.#path.open({ ...this.#deps, query, sink: undefined });
  }

  async #measure(document: StoredDocument): Promise<void> {
    const { nearestIn, needsLocation } = this.#deps;
    const nearest = await nearestIn(document);
    if (nearest === undefined) return;
    const { geoNearDistance } = nearest;
    const measured = withMeta(document, needsLocation ? nearest : { geoNearDistance });
    await this.#sorter.add(measured, [geoNearDistance, toHex(idKeyOf(idOf(document))!)]);
  }
}

/** The caller filters and sorts after this reader, so the query's limit applies only if it does neither. */
function neededCount({ filter, testedFilter = filter, sort, wanted }: PlannedQuery): number {
  const isUnfiltered = testedFilter.type === "and" && testedFilter.filters.length === 0;
  return isUnfiltered && sort.length === 0 ? wanted : Infinity;
}

function closerOf(sorter: ExternalSorter): () => void {
  return () => void sorter.close().catch(() => undefined);
}
