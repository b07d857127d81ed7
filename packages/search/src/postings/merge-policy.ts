/**
 * Chooses the segments to merge, as Lucene's `LogMergePolicy` does: only neighbours, so that documents keep their order.
 *
 * A *tier* begins with the oldest segment that is left, and ends with the last one that is nearly as large as the largest one
 * left. A tier with `mergeFactor` segments is merged. So the number of segments, and the number of times that a document is
 * rewritten, grow with the logarithm of the index's size.
 */
import type { Limits } from "./limits.ts";
import type { Manifest, SegmentInfo } from "./manifest.ts";

/** A segment with a greater share of deleted documents is rewritten, even alone. */
const DELETED_SHARE_MAX = 1 / 3;
/** The sizes in a tier differ by less than the merge factor to this power, so that a merged segment is in the next tier. */
const TIER_WIDTH = 0.75;

/**
 * The sources of the merge to begin, if there is one. While a merge is under way, only one of less than half its size begins.
 * That keeps small segments from piling up behind a long merge, and bounds the number of merges.
 */
export function chooseMerge(
  { segments, merges }: Manifest,
  limits: Limits,
): SegmentInfo[] | undefined {
  const merging = new Set(merges.flatMap(({ sources }) => sources));
  const candidates: SegmentInfo[][] = [];
  const stretches: SegmentInfo[][] = [[]];
  for (const segment of segments) {
    const isFree = !merging.has(segment.id);
    if (isFree && segment.deletedCount > segment.size * DELETED_SHARE_MAX)
      candidates.push([segment]);
    if (isFree && liveCount(segment) <= limits.segmentDocuments / 2)
      stretches.at(-1)!.push(segment);
    else stretches.push([]);
  }
  for (const tier of stretches.flatMap((stretch) => tiersOf(stretch, limits))) {
    if (tier.length < limits.mergeFactor) continue;
    const sources = tier.slice(0, limits.mergeFactor);
    while (sum(sources, liveCount) > limits.segmentDocuments) sources.pop();
    candidates.push(sources);
  }
  const current = segments.filter(({ id }) => merges.at(-1)?.sources.includes(id));
  const bytesMax = merges.length === 0 ? Infinity : sum(current, liveBytes) / 2;
  const [smallest] = candidates.toSorted(
    (left, right) => sum(left, liveBytes) - sum(right, liveBytes),
  );
  return smallest !== undefined && sum(smallest, liveBytes) < bytesMax ? smallest : undefined;
}

function tiersOf(segments: readonly SegmentInfo[], limits: Limits): SegmentInfo[][] {
  const sizes = segments.map((segment) => Math.max(liveBytes(segment), limits.smallSegmentBytes));
  const tiers: SegmentInfo[][] = [];
  for (let from = 0; from < segments.length;) {
    const largest = sizes.slice(from).reduce((most, size) => Math.max(most, size));
    // A tier of larger segments takes no small one at its end, or it would be rewritten for every few of them.
    const least = Math.max(
      largest / limits.mergeFactor ** TIER_WIDTH,
      Math.min(largest, limits.smallSegmentBytes + 1),
    );
    const to = sizes.findLastIndex((size) => size >= least) + 1;
    tiers.push(segments.slice(from, to));
    from = to;
  }
  return tiers;
}

function liveCount({ size, deletedCount }: SegmentInfo): number {
  return size - deletedCount;
}

function liveBytes(segment: SegmentInfo): number {
  return (segment.bytes * liveCount(segment)) / segment.size;
}

function sum(segments: readonly SegmentInfo[], measure: (segment: SegmentInfo) => number): number {
  return segments.reduce((total, segment) => total + measure(segment), 0);
}
