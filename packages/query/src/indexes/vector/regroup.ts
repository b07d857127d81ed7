/**
 * Keeps the lists of a field in shape while vectors come and go, by replacing a few lists at a time.
 *
 *   a list that is too long             ──▶ several lists, which also take the vectors of nearby lists that are nearer to them
 *   a list with many deleted slots      ──▶ one list around the mean of its vectors, so centroids follow the data
 *   such a list with few vectors left   ──▶ no list
 *
 * In each case, the vectors of the old list go to the nearest of all centroids. Training all lists anew would need the disk space
 * of the index a second time, and would leave the index at its worst just before each training. Here the work is in proportion to
 * the writes, and each step is one commit, so a crash leaves nothing half done.
 *
 * The work ends: a new list is replaced only after documents have changed it, unless it is empty or far too long.
 *
 * Source: Xu et al., "SPFresh: incremental in-place update for billion-scale vector search" (2023).
 */
import { concatBytes } from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import { Centroids } from "@kvs/vector";
import type { PackContext } from "../packed/packing.ts";
import { centroidsOf, nearestCentroids } from "./clustering.ts";
import { type InvertedLists, type Layout, entriesOf } from "./inverted-lists.ts";
import type { ListChanges } from "./list-changes.ts";
import { Block, joinBlocks } from "./vector-block.ts";
import type { ListEntry, ListSummary } from "./vector-rows.ts";

/** One step of the packer on the lists of one field. */
export interface ListStep {
  readonly lists: InvertedLists;
  readonly layout: Layout;
  readonly changes: ListChanges;
  readonly context: PackContext;
}

const LIST_LENGTH_MIN = 32;
const TINY_LIST_LENGTH = 4;
/** In multiples of the wanted length: a list is split above the first, even if untouched above the second, and merged below the third. */
const [LONG, FAR_TOO_LONG, SHORT] = [2, 4, 1 / 4];
const DELETED_SHARE_MAX = 1 / 3;
/** One step replaces lists until it has so many bytes of records, or so many lists. */
const STEP_BYTES: number = 8 << 20;
const STEP_LISTS = 64;
/** The lists around a split one whose vectors may move to the new lists. */
const NEIGHBOR_COUNT = 8;

/**
 * The length at which lists are aimed. A search compares the query with all centroids and reads some lists, so with this
 * length both parts grow with the square root of the data.
 */
export function wantedLength(vectorCount: number, hasTinyLimits: boolean): number {
  if (hasTinyLimits) return TINY_LIST_LENGTH;
  return Math.max(LIST_LENGTH_MIN, Math.round(Math.sqrt(vectorCount) / 2));
}

/** A list that is made in this step. */
interface NewList {
  readonly centroid: Uint8Array;
  readonly entries: ListEntry[];
}

/** @returns Whether any list had to be replaced. */
export async function regroup(step: ListStep): Promise<boolean> {
  const { lists, layout, changes, context } = step;
  const { directory, vectorCount } = layout;
  const length = wantedLength(
    Math.max(vectorCount, directory.expectedCount),
    context.hasTinyLimits,
  );
  const due = dueLists(step, length);
  if (due.length === 0) return false;
  const kept = [...directory.lists.keys()].filter((at) => !due.includes(at));
  const loose: ListEntry[] = [];
  const made: NewList[] = [];
  /** By the position of a kept list, the new lists that may take vectors from it. */
  const rivals = new Map<number, NewList[]>();
  for (const at of due) {
    const list = directory.lists[at]!;
    const stored = await lists.read(context.rows, list);
    changes.dropList(list.number, stored);
    const entries = [...entriesOf(stored).values()];
    for (const entry of entries) loose.push(entry);
    const count = successorCount(entries.length, length, kept.length + made.length);
    if (count === 0) continue;
    const records = entries.map(({ record }) => record);
    const centroids = await centroidsOf(lists.clusteringSpace, records, count, context);
    const successors = centroids.map((centroid) => ({ centroid, entries: [] }));
    made.push(...successors);
    for (const neighbor of count > 1 ? neighborsOf(step, at, kept) : [])
      rivals.set(neighbor, [...(rivals.get(neighbor) ?? []), ...successors]);
  }
  await distribute(step, loose, made, kept);
  for (const [at, successors] of rivals) await takeNearer(step, at, successors);
  for (const list of made) create(changes, list, length);
  assert(changes.netAddedCount === loose.length, "regrouping neither loses nor repeats a vector");
  return true;
}

/** The positions of the lists that this step replaces, the longest first. */
function dueLists({ lists, layout: { directory }, context }: ListStep, length: number): number[] {
  const isDue = ({ count, slotCount, isTouched }: ListSummary): boolean =>
    count > (isTouched ? LONG : FAR_TOO_LONG) * length ||
    (isTouched && slotCount - count > DELETED_SHARE_MAX * slotCount) ||
    // The lists of a build are made before their vectors come.
    (count === 0 && directory.expectedCount === 0);
  let bytes = 0;
  return [...directory.lists.entries()]
    .filter(([, list]) => isDue(list))
    .toSorted(([, left], [, right]) => right.count - left.count)
    .slice(0, context.hasTinyLimits ? 2 : STEP_LISTS)
    .filter(([, { slotCount }]) => {
      const hasRoom = bytes < STEP_BYTES;
      bytes += slotCount * lists.space.recordBytes;
      return hasRoom;
    })
    .map(([at]) => at);
}

/** How many lists take the place of one with so many vectors. */
function successorCount(count: number, length: number, otherListCount: number): number {
  if (count > LONG * length) return Math.round(count / length);
  return count >= SHORT * length || (count > 0 && otherListCount === 0) ? 1 : 0;
}

/** Those of the kept lists whose centroids are nearest to that of a list. */
function neighborsOf({ lists, layout }: ListStep, at: number, kept: readonly number[]): number[] {
  const space = lists.clusteringSpace;
  const query = space.query(space.restore(lists.centroidAt(layout, at)));
  const distances = query.scan(lists.cachedCentroids(layout));
  return kept
    .toSorted((left, right) => distances[left]! - distances[right]!)
    .slice(0, NEIGHBOR_COUNT);
}

/** Gives each vector to the nearest list. The new lists come first, so that equal vectors do not wander from list to list. */
async function distribute(
  { lists, layout, changes, context }: ListStep,
  entries: readonly ListEntry[],
  made: readonly NewList[],
  kept: readonly number[],
): Promise<void> {
  if (entries.length === 0) return;
  const space = lists.clusteringSpace;
  const all = [
    ...made.map(({ centroid }) => centroid),
    ...kept.map((at) => lists.centroidAt(layout, at)),
  ];
  const centroids = new Centroids(space, space.restore(concatBytes(all)));
  const records = entries.map(({ record }) => record);
  const nearest = await nearestCentroids(space, centroids, records, context.turns);
  for (const [at, entry] of entries.entries()) {
    const chosen = nearest[at]!;
    if (chosen < made.length) made[chosen]!.entries.push(entry);
    else changes.add(layout.directory.lists[kept[chosen - made.length]!]!.number, entry);
  }
}

/** Moves those vectors of a kept list that are nearer to a new centroid than to their own. */
async function takeNearer(
  { lists, layout, changes, context }: ListStep,
  at: number,
  successors: readonly NewList[],
): Promise<void> {
  const space = lists.clusteringSpace;
  const list = layout.directory.lists[at]!;
  const { blocks, deletedSlots } = await lists.read(context.rows, list);
  const slots = new Block(joinBlocks(blocks, [], space.recordBytes), space.recordBytes);
  const distancesTo = (centroid: Uint8Array): Float64Array =>
    space.query(space.restore(centroid)).scan(slots.records);
  const least = distancesTo(lists.centroidAt(layout, at));
  for (const slot of deletedSlots) least[slot] = -Infinity;
  const takers = new Map<number, NewList>();
  for (const successor of successors) {
    await context.turns.wait();
    const distances = distancesTo(successor.centroid);
    for (let slot = 0; slot < slots.count; slot++) {
      if (distances[slot]! >= least[slot]!) continue;
      least[slot] = distances[slot]!;
      takers.set(slot, successor);
    }
  }
  for (const [slot, taker] of takers) {
    const { idKey, record, values } = slots.entryAt(slot);
    changes.remove({ list: list.number, slot });
    // Views would keep all neighbors of the step in memory.
    taker.entries.push({ idKey: idKey.slice(), record: record.slice(), values: values.slice() });
  }
}

/** No centroid separates equal vectors. If they make a list far too long, it is cut into lists with the same centroid. */
function create(changes: ListChanges, { centroid, entries }: NewList, length: number): void {
  const partLength = entries.length > FAR_TOO_LONG * length ? length : Infinity;
  for (let from = 0; from < entries.length; from += partLength) {
    const number = changes.createList(centroid);
    for (const entry of entries.slice(from, from + partLength)) changes.add(number, entry);
  }
}
