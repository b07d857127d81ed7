/**
 * Applies the `filter` of a stage to matches. At first it reads each match's document and tests it. Once that has cost about
 * as much as finding all documents of the filter would, it finds their ids, and reads no more.
 */
import { toHex } from "@kvs/codec";
import type { StoredDocument } from "../../language/sort/sorted-runs.ts";
import { idKeyOf, idOf } from "../../rows/document-id.ts";
import type { RankedFilter } from "../ranked-search.ts";

/** The planner is asked for its estimate after so many documents. */
const READS_BEFORE_ESTIMATE = 64;
/** Reading a document by its id costs as much as so many rows of a scan. */
const READ_COST = 8;
/** What the ids may take in memory. */
const IDS_BYTES_MAX: number = 16 << 20;
const ID_OVERHEAD_BYTES = 48;

export class HitFilter {
  readonly #filter: RankedFilter;
  #reads = 0;
  /** `Infinity` once the ids have proved too many. */
  #estimate: number | undefined;
  #ids: ReadonlySet<string> | undefined;

  constructor(filter: RankedFilter) {
    this.#filter = filter;
  }

  /** Whether `mayKeep` is exact. */
  get knowsIds(): boolean {
    return this.#ids !== undefined;
  }

  mayKeep(id: Uint8Array): boolean {
    return this.#ids?.has(toHex(id)) ?? true;
  }

  /** Those that the filter keeps, of documents for which `mayKeep` has held. */
  async keep(documents: readonly StoredDocument[]): Promise<readonly StoredDocument[]> {
    if (this.#ids !== undefined) return documents;
    const kept = await this.#filter.matching(documents);
    this.#reads += documents.length;
    if (this.#reads < READS_BEFORE_ESTIMATE) return kept;
    this.#estimate ??= await this.#filter.estimateRows();
    if (this.#estimate <= this.#reads * READ_COST) await this.#findIds();
    return kept;
  }

  async #findIds(): Promise<void> {
    const ids = new Set<string>();
    let bytes = 0;
    this.#estimate = Infinity;
    for await (const documents of this.#filter.documents("ids")) {
      for (const document of documents) {
        const id = toHex(idKeyOf(idOf(document))!);
        ids.add(id);
        bytes += id.length + ID_OVERHEAD_BYTES;
      }
      if (bytes > IDS_BYTES_MAX) return;
    }
    this.#ids = ids;
  }
}
