/**
 * Finds out how many lists a search must read for the recall that the definition asks for.
 *
 * Stored vectors, drawn at random, serve as queries. Each is compared with every vector of the index. For each of its nearest
 * neighbors, the measurement notes how many lists a search would have read when it came to that neighbor. A large index takes many
 * steps for this, each of some lists, and a row holds what they have found.
 *
 * A list that is replaced before its step is left out. The neighbors are then a little farther away, which asks for more lists.
 */
import { ByteReader, ByteWriter } from "@kvs/codec";
import { type Neighbor, TopK } from "@kvs/vector";
import type { ListStep } from "./regroup.ts";
import type { Block } from "./vector-block.ts";
import type { Effort, ListSummary } from "./vector-rows.ts";

/** Up to so many vectors, a search reads all lists: that takes a quarter of a millisecond for 784 dimensions. */
const EXACT_COUNT_MAX = 2000;
const QUERY_COUNT = 128;
/** 100 neighbors, and the query itself. */
const NEIGHBOR_COUNT = 101;
/** The records that one step compares with all queries: about 0.2 s. */
const STEP_BYTES: number = 16 << 20;
const TINY = { exactCount: 24, queryCount: 4, stepBytes: 256 } as const;
/** The index is measured again after so many changes for each vector that it had. */
const CHANGED_SHARE_MAX = 1 / 2;
/** The sample may miss this share of what the definition allows. The rest is for its error, and for queries unlike the data. */
const MARGIN = 3 / 4;

interface Measurement {
  readonly vectorCount: number;
  readonly listCount: number;
  /** The numbers of the lists that are still to be compared: from the first to before the second. */
  fromList: number;
  readonly endList: number;
  readonly queries: readonly Query[];
}

interface Query {
  readonly record: Uint8Array;
  /** The item of a neighbor is the number of lists that a search reads to find it. */
  readonly nearest: TopK<number>;
}

/** One step of a measurement, if one is due or under way. @returns Whether it has changed anything. */
export async function measureRecall(step: ListStep, recall: number): Promise<boolean> {
  const { lists, layout, changes, context } = step;
  const { directory } = changes;
  const { effort } = directory;
  const key = lists.keys.measurement;
  const stored = await context.rows.read(key);
  const exactCount = context.hasTinyLimits ? TINY.exactCount : EXACT_COUNT_MAX;
  if (recall === 1 || layout.vectorCount <= exactCount) {
    directory.effort = undefined;
    changes.write(key, undefined);
    return effort !== undefined || stored !== undefined;
  }
  const isFresh =
    effort !== undefined && directory.changeCount <= CHANGED_SHARE_MAX * effort.vectorCount;
  if (stored === undefined && isFresh) return false;
  const measurement = stored === undefined ? await begin(step) : decodeMeasurement(stored.value);
  const isDone = await compareSomeLists(step, measurement);
  if (isDone) directory.effort = effortOf(measurement, recall);
  changes.write(key, isDone ? undefined : encodeMeasurement(measurement));
  return true;
}

/**
 * How many lists a search reads for the nearest `rank` vectors. Between and beyond the two measured ranks it follows a power
 * law. If the index has more lists than it had, the search reads the same share of them.
 */
export function listsFor(effort: Effort, rank: number, listCount: number): number {
  const { listsFor10, listsFor100 } = effort;
  const exponent = Math.log10(listsFor100 / listsFor10);
  const measured =
    rank <= 100
      ? listsFor10 * Math.max(1, rank / 10) ** exponent
      : listsFor100 * (rank / 100) ** Math.max(exponent, 1 / 2);
  return Math.round(measured * Math.max(1, listCount / effort.listCount));
}

async function begin({ lists, layout, changes, context }: ListStep): Promise<Measurement> {
  const { vectorCount, directory } = layout;
  const queries: Query[] = [];
  while (queries.length < (context.hasTinyLimits ? TINY.queryCount : QUERY_COUNT)) {
    let at = context.random.below(vectorCount);
    const list = directory.lists.find(({ count }) => (at -= count) < 0)!;
    const copy = (block: Block): Uint8Array => block.entryAt(list.count + at).record.slice();
    const cached = lists.cached(list);
    const record = cached ? copy(cached) : await lists.load(context.rows, list, copy);
    queries.push({ record, nearest: new TopK(NEIGHBOR_COUNT) });
    await context.turns.wait();
  }
  changes.directory.changeCount = 0;
  const listCount = directory.lists.length;
  return { vectorCount, listCount, fromList: 0, endList: directory.nextList, queries };
}

/** @returns Whether they were the last. */
async function compareSomeLists(step: ListStep, measurement: Measurement): Promise<boolean> {
  const { lists, layout, context } = step;
  const { space } = lists;
  const searches = [];
  for (const { record, nearest } of measurement.queries) {
    const query = space.query(space.restore(record));
    searches.push({ query, nearest, order: query.scan(lists.cachedCentroids(layout)).slice() });
    await context.turns.wait();
  }
  const isLeft = ({ number }: ListSummary): boolean =>
    number >= measurement.fromList && number < measurement.endList;
  let bytesLeft = context.hasTinyLimits ? TINY.stepBytes : STEP_BYTES;
  for (const [at, list] of layout.directory.lists.entries()) {
    if (!isLeft(list)) continue;
    if (bytesLeft <= 0) return false;
    for (const { query, nearest, order } of searches) {
      const scan = (block: Block): Float64Array => query.scan(block.records);
      const cached = lists.cached(list);
      const distances = cached ? scan(cached) : await lists.load(context.rows, list, scan);
      let position: number | undefined;
      for (let index = 0; index < distances.length; index++)
        if (distances[index]! < nearest.limit)
          nearest.offer(distances[index]!, (position ??= positionOf(at, order)));
      const waiting = context.turns.wait();
      if (waiting !== undefined) await waiting;
    }
    bytesLeft -= list.count * space.recordBytes;
    measurement.fromList = list.number + 1;
  }
  return true;
}

/** As which list a search reads the one at `at`, counted from 1. It may take equal centroids in any order. */
function positionOf(at: number, distances: Float64Array): number {
  let position = 0;
  for (const distance of distances) if (distance <= distances[at]!) position++;
  return position;
}

function effortOf({ vectorCount, listCount, queries }: Measurement, wanted: number): Effort {
  const neighbors = queries.map(({ nearest }) => nearest.sorted().slice(1));
  const positionsOf = (count: number): number[] =>
    neighbors
      .flatMap((each) => each.slice(0, count).map(({ item }) => item))
      .toSorted((left, right) => left - right);
  const share = 1 - (1 - wanted) * MARGIN;
  const enough = (positions: readonly number[]): number =>
    positions[Math.ceil(share * positions.length) - 1] ?? listCount;
  const ofTen = positionsOf(10);
  const listsFor10 = enough(ofTen);
  const found = ofTen.filter((position) => position <= listsFor10).length;
  return {
    vectorCount,
    listCount,
    listsFor10,
    listsFor100: Math.max(listsFor10, enough(positionsOf(100))),
    recall: ofTen.length === 0 ? 1 : found / ofTen.length,
  };
}

function encodeMeasurement(measurement: Measurement): Uint8Array {
  const { vectorCount, listCount, fromList, endList, queries } = measurement;
  const writer = new ByteWriter();
  for (const number of [vectorCount, listCount, fromList, endList]) writer.varint(number);
  for (const { record, nearest } of queries) {
    const neighbors: readonly Neighbor<number>[] = nearest.sorted();
    writer.varBytes(record);
    writer.varint(neighbors.length);
    for (const { distance, item } of neighbors) {
      writer.f64(distance);
      writer.varint(item);
    }
  }
  return writer.toBytes();
}

function decodeMeasurement(bytes: Uint8Array): Measurement {
  const reader = new ByteReader(bytes);
  const queries: Query[] = [];
  const measurement = {
    vectorCount: reader.varint(),
    listCount: reader.varint(),
    fromList: reader.varint(),
    endList: reader.varint(),
    queries,
  };
  while (reader.remaining > 0) {
    const query = { record: reader.varBytes(), nearest: new TopK<number>(NEIGHBOR_COUNT) };
    for (let left = reader.varint(); left > 0; left--)
      query.nearest.offer(reader.f64(), reader.varint());
    queries.push(query);
  }
  return measurement;
}
