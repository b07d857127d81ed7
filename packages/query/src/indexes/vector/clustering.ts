/** Finds centroids for quantized vectors, and the nearest centroid for each. Both let others have their turns. */
import { type Turns, concatBytes } from "@kvs/codec/internal";
import type { Random } from "@kvs/env";
import { type Centroids, KMeans, type VectorSpace } from "@kvs/vector";

/** Up to so many centroids come from one run of k-means. */
const BRANCHES_MAX = 16;
const ROUNDS = 5;
/** Multiplications between two looks at the clock: about a millisecond. */
const STEP_COST = 16_000_000;
/** Restoring a vector costs about as much as comparing it with so many centroids. */
const RESTORE_COST = 64;

/**
 * About `count` centroids, as records. Many are found in two levels, first groups and then the centroids of each group.
 * That costs the square root of what one level costs, and gives each group centroids in proportion to its size.
 *
 * @param records At least `count`, which is at least 1.
 */
export async function centroidsOf(
  space: VectorSpace,
  records: readonly Uint8Array[],
  count: number,
  context: { readonly random: Random; readonly turns: Turns },
): Promise<Uint8Array[]> {
  const cluster = async (members: readonly Uint8Array[], wanted: number): Promise<KMeans> => {
    const options = { count: wanted, random: context.random, rounds: ROUNDS };
    const training = new KMeans(space, concatBytes(members), options);
    while (!training.step()) await context.turns.wait();
    return training;
  };
  if (count <= BRANCHES_MAX) return recordsOf(space, (await cluster(records, count)).centroids);
  const groups = Array.from({ length: Math.ceil(Math.sqrt(count)) }, (): Uint8Array[] => []);
  const { assignments } = await cluster(records, groups.length);
  for (const [at, record] of records.entries()) groups[assignments[at]!]!.push(record);
  const centroids: Uint8Array[] = [];
  for (const group of groups) {
    const share = Math.min(Math.round((count * group.length) / records.length), group.length);
    if (share > 0) centroids.push(...recordsOf(space, (await cluster(group, share)).centroids));
  }
  return centroids;
}

/** The position of the nearest centroid for each record. Of equal centroids it takes the first. */
export async function nearestCentroids(
  space: VectorSpace,
  centroids: Centroids,
  records: readonly Uint8Array[],
  turns: Turns,
): Promise<Uint32Array> {
  const nearest = new Uint32Array(records.length);
  const step = Math.ceil(STEP_COST / (space.recordBytes * (centroids.count + RESTORE_COST)));
  for (let at = 0; at < records.length; at += step) {
    nearest.set(centroids.assign(space.restore(concatBytes(records.slice(at, at + step)))), at);
    await turns.wait();
  }
  return nearest;
}

function recordsOf(space: VectorSpace, vectors: Float32Array): Uint8Array[] {
  const { recordBytes } = space;
  const block = space.quantize(vectors);
  return Array.from({ length: block.length / recordBytes }, (_, at) =>
    block.subarray(at * recordBytes, (at + 1) * recordBytes),
  );
}
