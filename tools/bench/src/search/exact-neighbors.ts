import { TopK, VectorMemory, VectorSpace } from "@kvs/vector";
import { batchesOf } from "./batches.ts";
import { type VectorSet } from "./vector-sets.ts";

export const NEIGHBORS = 10;

/** Whether a query with this number may return the vector. */
export type Admits = (id: number, query: number) => boolean;

/** Vectors that are scanned at once by all queries, from the processor's cache. */
const BLOCK = 512;

/**
 * The true nearest neighbors, by filter and then by query. It looks at every vector, and skips the exact distance only where the
 * bound of the quantization rules a vector out.
 */
export function exactNeighbors(
  set: VectorSet,
  ids: readonly number[],
  queries: readonly Float32Array[],
  filters: readonly Admits[],
): number[][][] {
  const memory = new VectorMemory({ cacheBytes: 1 << 20 });
  const space = new VectorSpace(memory, set.dimensions, set.similarity);
  const quantized = queries.map((query) => space.query(query));
  const tops = filters.map(() => queries.map(() => new TopK<number>(NEIGHBORS)));
  for (const places of batchesOf(ids.length, BLOCK)) {
    const vectors = places.map((place) => set.vectorOf(ids[place]!));
    const records = Buffer.concat(vectors.map((vector) => space.quantize(vector)));
    const block = memory.cache.set("block", records);
    for (const [number, query] of quantized.entries()) {
      query.visitWithin(block, Infinity, (index, lowerBound) => {
        const id = ids[places[index]!]!;
        for (let filter = 0; filter < filters.length; filter++) {
          const top = tops[filter]![number]!;
          if (lowerBound < top.limit && filters[filter]!(id, number))
            top.offer(space.distance(queries[number]!, vectors[index]!), id);
        }
        return Infinity;
      });
    }
  }
  return tops.map((ofFilter) => ofFilter.map((top) => top.sorted().map(({ item }) => item)));
}

/**
 * The share of the true neighbors that the searches find.
 *
 * @throws Error if a search gives too few results, or one twice.
 */
export async function recallOf(
  expected: readonly (readonly number[])[],
  search: (query: number) => Promise<readonly number[]>,
): Promise<number> {
  let hits = 0;
  for (const [query, wanted] of expected.entries()) {
    const found = await search(query);
    if (found.length !== wanted.length || new Set(found).size !== wanted.length)
      throw new Error(`query ${query} should have ${wanted.length} results: [${found.join(", ")}]`);
    hits += found.filter((id) => wanted.includes(id)).length;
  }
  const total = expected.flat().length;
  return total === 0 ? 1 : hits / total;
}
