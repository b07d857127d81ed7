/**
 * The statistics by which a searcher scores if documents are hidden from it. Those of the index would reveal hidden documents,
 * and exact ones of the visible documents would take time for each of them. So BM25 gets these figures instead:
 *
 *   documents with a term    the visible ones, counted up to `COUNTED_DOCUMENTS_MAX`
 *   documents with a field   always `ASSUMED_DOCUMENTS`
 *   average length           that of the `SAMPLED_MATCHES` visible matches with the least ids
 *
 * The sample is chosen by id, because the order of the documents in the segments depends on when hidden ones were written.
 */
import type { DocumentRecord } from "../postings/document-record.ts";
import { type FieldStatistics, StatisticsChange } from "../postings/statistics.ts";

/** All terms that are in more documents count as equally common. */
export const COUNTED_DOCUMENTS_MAX = 500;
export const SAMPLED_MATCHES = 32;
/** With it, a common term weighs a fifth as much as a term that is in one document. */
const ASSUMED_DOCUMENTS = 2000;

export class VisibleStatistics {
  readonly #fields = new StatisticsChange();
  /** Stands in for a field that the sample lacks. */
  readonly #allFields = { documentCount: 0, termCount: 0 };

  constructor(sample: readonly DocumentRecord[]) {
    for (const record of sample) {
      record.forEachText((name, termCount) => {
        this.#fields.add(name, 1, termCount);
        this.#allFields.documentCount++;
        this.#allFields.termCount += termCount;
      });
    }
  }

  /** @param name A byte string. */
  ofField(name: string): FieldStatistics {
    const { documentCount, termCount } = this.#fields.fields.get(name) ?? this.#allFields;
    const averageLength = documentCount === 0 ? 1 : termCount / documentCount;
    return { documentCount: ASSUMED_DOCUMENTS, termCount: ASSUMED_DOCUMENTS * averageLength };
  }
}
