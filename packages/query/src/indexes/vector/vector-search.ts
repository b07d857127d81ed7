/** The stage `$vectorSearch`, with the names and scores of Atlas Vector Search. */
import { type AnyDocument, type DocumentValue, encodeDocument } from "@kvs/codec";
import { withMeta } from "../../language/document-meta.ts";
import { errorAt } from "../../language/expression/operator.ts";
import { showValue } from "../../language/show-value.ts";
import type { StoredDocument } from "../../language/sort/sorted-runs.ts";
import type { Index } from "../index-kind.ts";
import { openPacked } from "../packed/packed-view.ts";
import type { RankedContext, RankedCursor, RankedSearch } from "../ranked-search.ts";
import { Options, type Refusal } from "../search/options.ts";
import type { FieldIndex } from "./field-index.ts";
import type { Layout } from "./inverted-lists.ts";
import { type NearestSource, NearestSearch } from "./nearest-search.ts";
import type { VectorField } from "./vector-definition.ts";
import type { VectorIndex } from "./vector-index.ts";
import { type Scorer, atlasScorer, nativeScorer } from "./vector-scores.ts";

/** A search holds the ids of all its results. */
const LIMIT_MAX = 100_000;
/** As in Atlas. */
const CANDIDATES_MAX = 10_000;
const BATCH = { documents: 256, bytes: 1 << 20 } as const;

const refuse: Refusal = (at, problem, isUnsupported) =>
  errorAt(isUnsupported ? "QUERY_UNSUPPORTED" : "QUERY_BAD_OPERAND", at, problem, 2);

export class VectorSearch implements RankedSearch {
  readonly #options: Options;
  readonly #path: string | undefined;
  readonly #queryVector: DocumentValue;
  readonly #encodedVector: Uint8Array;
  readonly #limit: number;
  readonly #candidateCount: number;
  readonly #isExact: boolean;

  /** @throws {KvsError} `QUERY_BAD_OPERAND`, `QUERY_UNSUPPORTED`. */
  constructor(operand: AnyDocument, at: string) {
    const options = new Options(operand, at, refuse, "absent");
    if ((options.value("query") ?? null) !== null)
      throw options.unsupported("query", 'automatic embeddings; pass "queryVector" instead');
    options.only(
      ["index", "filter", "path", "queryVector", "limit", "numCandidates", "exact"],
      ["query", "explainOptions", "searchNodePreference", "returnStoredSource", "parentFilter"],
    );
    this.#options = options;
    this.#path = options.text("path");
    this.#queryVector = options.value("queryVector") ?? options.missing("queryVector");
    this.#encodedVector = encodeDocument(this.#queryVector);
    this.#limit = options.integer("limit", 1, LIMIT_MAX) ?? options.missing("limit");
    this.#candidateCount = options.integer("numCandidates", 1, CANDIDATES_MAX) ?? 0;
    this.#isExact = options.flag("exact") ?? false;
  }

  canUse(index: Index): boolean {
    return this.#fieldsIn(index as VectorIndex).length === 1;
  }

  async open(base: Index, context: RankedContext): Promise<RankedCursor> {
    const index = base as VectorIndex;
    const { number, dimensions } = this.#fieldOf(index);
    // A serializable search depends on the vectors that are as near as its last hit, and on all until it knows that hit.
    let isWithinReach: ((document: StoredDocument) => boolean) | undefined;
    const packed = await openPacked(context.view, index, {
      turns: context.turns,
      shareOwner: context.sortSpace.quota?.shareOwner,
      onEnd: context.onEnd,
      filter: context.filter?.rowFilter,
      sizeBytes: 4 * dimensions,
      matches: (_members, _idKey, document) => isWithinReach?.(document) ?? true,
    });
    const field = index.fieldIndexes(packed.shared)[number]!;
    const found = field.reader.readValue(this.#encodedVector);
    if (found !== true) throw this.#options.error(undefined, `queryVector ${found}`);
    const vector = field.reader.vector.slice();
    const query = {
      vector,
      limit: this.#limit,
      candidateCount: this.#candidateCount,
      // Hidden vectors shape the lists, and would decide which neighbours an approximate search misses.
      isExact: this.#isExact || context.filter?.rule !== undefined,
    };
    const source = { index, field, packed, context };
    const layout = await field.lists.layoutAt(packed.rows);
    const search = new NearestSearch(query, source, layout);
    await search.run();
    isWithinReach = reachOf(field, vector, search.distanceMax);
    const scoreOf = context.hasNativeScores
      ? nativeScorer(field.field)
      : atlasScorer(field.field, this.#queryVector);
    return cursorOf(search, source, layout, scoreOf);
  }

  #fieldsIn({ vectors }: VectorIndex): readonly VectorField[] {
    return vectors.filter(({ path }) => path.text === (this.#path ?? path.text));
  }

  #fieldOf(index: VectorIndex): VectorField {
    const [field, other] = this.#fieldsIn(index);
    if (field !== undefined && other === undefined) return field;
    const paths = index.vectors.map(({ path }) => showValue(path.text)).join(", ");
    const advice =
      this.#path === undefined
        ? 'choose one with "path"'
        : `${showValue(this.#path)} is not one of its vector fields`;
    throw this.#options.error(
      undefined,
      `the index ${showValue(index.name)} has vectors in ${paths}; ${advice}`,
    );
  }
}

/** A function of its own, so that a transaction keeps nothing else of the search. */
function reachOf(
  { reader, lists }: FieldIndex,
  vector: Float32Array,
  distanceMax: number,
): (document: StoredDocument) => boolean {
  return ({ data }) =>
    reader.readField(data) === true && lists.space.distance(vector, reader.vector) <= distanceMax;
}

function cursorOf(
  search: NearestSearch,
  { packed, context }: NearestSource,
  { directory }: Layout,
  scoreOf: Scorer,
): RankedCursor {
  const { hits, method } = search;
  let at = 0;
  return {
    async next() {
      if (at === hits.length) return undefined;
      const batch: StoredDocument[] = [];
      let bytes = 0;
      while (at < hits.length && batch.length < BATCH.documents && bytes < BATCH.bytes) {
        const { idKey, distance, document } = hits[at++]!;
        const found = document ?? (await packed.documentOf(idKey));
        // A rollback to a savepoint may have undone its insert since.
        if (found === undefined) continue;
        const { id, data } = found;
        batch.push(withMeta({ id, data }, { vectorSearchScore: scoreOf(distance) }));
        bytes += data.length;
      }
      await context.turns.wait();
      return batch;
    },
    explain: () => ({
      method,
      lists: directory.lists.length,
      listsRead: search.listCount,
      vectorsRead: search.vectorCount,
      pendingDocuments: packed.pending.idKeys.length,
      ...(method === "approximate" && { measuredRecall: directory.effort!.recall }),
    }),
  };
}
