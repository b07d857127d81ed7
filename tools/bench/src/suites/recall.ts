import { createRandom } from "@kvs/env";
import { type Collection } from "@kvs/protocol";
import { LatencyRecorder } from "../latency.ts";
import { type Sample } from "../sample.ts";
import { batchesOf } from "../search/batches.ts";
import { contenderOn, once } from "../search/built-once.ts";
import { type Admits, exactNeighbors, recallOf } from "../search/exact-neighbors.ts";
import { openKvs, runUntilAtRest } from "../search/kvs-subject.ts";
import { binaryOf, nearestIn } from "../search/vector-indexes.ts";
import {
  FASHION_IMAGES,
  TOPICS,
  type VectorSet,
  clusteredVectors,
  openFashion,
} from "../search/vector-sets.ts";
import { type Measure, type RunContext, type Suite } from "../suite.ts";

interface Filter {
  readonly name: string;
  /** What a query with this number sends. */
  readonly of: (query: number) => object | undefined;
  readonly admits: (document: Members, query: number) => boolean;
}

/** `lot` is a random number below 1,000 that has nothing to do with the vector. */
interface Members {
  readonly lot: number;
  readonly topic: number;
}

const FILTERS: readonly Filter[] = [
  { name: "all", of: () => undefined, admits: () => true },
  lotsBelow("half", 500),
  lotsBelow("fiftieth", 20),
  lotsBelow("thousandth", 1),
  // The topic is seldom that of the query, so the matches lie far from it, behind many vectors that do not match.
  {
    name: "topic",
    of: (query) => ({ topic: query % TOPICS }),
    admits: ({ topic }, query) => topic === query % TOPICS,
  },
];

const WRITES = 1_000_000;
const WRITES_QUICK = 300;
/** A smaller run keeps this share of its writes as documents: an index of too few is searched exactly. */
const KEPT_SHARE_MAX = 0.6;
const CLUSTERED_KEPT = 200_000;
const BATCH = 500;
const QUERIES = 200;
const QUERIES_QUICK = 3;

/** A row fails if a search gives fewer results than it could, a deleted document, or one that does not match. */
export const recallSuite: Suite = {
  name: "recall",
  description: "the recall of a vector index after a million inserts and deletes, with filters",
  measures: [
    ...rowsOf("fashion", FASHION_IMAGES, (count, isQuick) =>
      isQuick ? clusteredVectors(count) : openFashion(),
    ),
    ...rowsOf("clustered", CLUSTERED_KEPT, clusteredVectors),
  ],
};

type OpenSet = (count: number, isQuick: boolean) => VectorSet | string;

/** What one run found. */
interface Outcome {
  readonly writes: Sample;
  /** In the order of `FILTERS`. */
  readonly recalls: readonly Sample[];
  readonly note?: undefined;
}

function rowsOf(name: string, kept: number, openSet: OpenSet): Measure[] {
  const outcome = once((context) => run(kept, openSet, context));
  const row = (id: string, unit: string, read: (found: Outcome) => Sample): Measure => ({
    id: `recall.${name}.${id}`,
    unit,
    samples: 1,
    ...contenderOn(outcome, read),
  });
  return [
    row("writes", "docs/s", ({ writes }) => writes),
    ...FILTERS.map((filter, index) => row(filter.name, "recall", ({ recalls }) => recalls[index]!)),
  ];
}

/** The index is made on the empty collection, so it has to learn all its lists while the documents come and go. */
async function run(most: number, openSet: OpenSet, context: RunContext): Promise<Outcome | string> {
  const total = context.isQuick ? WRITES_QUICK : Math.ceil(WRITES * context.scale);
  const kept = Math.ceil(Math.min(most * Math.max(1, context.scale), total * KEPT_SHARE_MAX));
  const inserts = Math.ceil((total + kept) / 2);
  const set = openSet(inserts, context.isQuick);
  if (typeof set === "string") return set;
  const random = createRandom(0).split("writes");
  const members = Array.from({ length: inserts }, (_, id) => ({
    lot: random.below(1000),
    topic: set.topicOf(id),
  }));
  const kvs = await openKvs("embedded", context);
  try {
    const collection = kvs.database.collection<object, number>("vectors");
    const { dimensions, similarity } = set;
    await collection.createIndex(
      { embedding: "vector", lot: 1, topic: 1 },
      { dimensions, similarity },
    );
    const live: number[] = [];
    const writes = await runUntilAtRest(kvs, context, total, async () => {
      for (const ids of batchesOf(inserts, BATCH)) {
        await collection.insertMany(
          ids.map((_id) => ({ _id, embedding: binaryOf(set.vectorOf(_id)), ...members[_id] })),
        );
        live.push(...ids);
        const doomed: number[] = [];
        while (live.length > kept) {
          const place = random.below(live.length);
          doomed.push(live[place]!);
          live[place] = live.at(-1)!;
          live.pop();
        }
        if (doomed.length > 0) await collection.deleteMany({ _id: { $in: doomed } });
      }
    });
    return { writes, recalls: await measureRecalls(collection, { set, members, live }, context) };
  } finally {
    await kvs.close();
  }
}

interface Contents {
  readonly set: VectorSet;
  /** By id. */
  readonly members: readonly Members[];
  /** The ids that were not deleted. */
  readonly live: readonly number[];
}

async function measureRecalls(
  collection: Collection<object, number>,
  { set, members, live }: Contents,
  { isQuick }: RunContext,
): Promise<Sample[]> {
  const length = isQuick ? QUERIES_QUICK : QUERIES;
  const queries = Array.from({ length }, (_, index) => set.queryOf(index));
  const admits = FILTERS.map(
    (filter): Admits =>
      (id, query) =>
        filter.admits(members[id]!, query),
  );
  const expected = exactNeighbors(set, live, queries, admits);
  const liveIds = new Set(live);
  const samples: Sample[] = [];
  for (const [index, filter] of FILTERS.entries()) {
    const latencies = new LatencyRecorder();
    const value = await recallOf(expected[index]!, async (query) => {
      const startMs = performance.now();
      const ids = await nearestIn(collection, queries[query]!, filter.of(query));
      latencies.record(performance.now() - startMs);
      const wrong = ids.find((id) => !liveIds.has(id) || !admits[index]!(id, query));
      if (wrong === undefined) return ids;
      throw new Error(`the filter "${filter.name}" gave ${wrong}, which is deleted or no match`);
    });
    samples.push({ value, p50: latencies.percentileMs(50), p99: latencies.percentileMs(99) });
  }
  return samples;
}

function lotsBelow(name: string, end: number): Filter {
  return { name, of: () => ({ lot: { $lt: end } }), admits: ({ lot }) => lot < end };
}
