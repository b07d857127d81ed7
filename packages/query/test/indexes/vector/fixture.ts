import { type Random, createRandom, sleep } from "@kvs/env";
import { InstantWorld, type SimStorage } from "@kvs/sim/internal";
import { expect } from "vitest";
import { checkIndexes } from "../../../src/engine/inspect/check-indexes.ts";
import { openEngine } from "../../../src/engine/open/open-database.ts";
import { generationOf, stateKey } from "../../../src/indexes/packed/pending-rows.ts";
import { type Opened, type Things, catalogOf } from "../fixture.ts";
import { pendingRowCount } from "../packed/fixture.ts";
import { ROOMY_CACHE } from "../../fixture.ts";

export type VectorRun = Omit<Opened, "log">;
export type Similarity = "cosine" | "dotProduct" | "euclidean";

export interface Thing {
  readonly _id: number;
  readonly v: number[];
}

/** Runs a body with a store open, in virtual time; the process is killed when it is done. */
export async function withVectors<T>(
  storage: SimStorage,
  { seed = 1, hasTinyLimits = false },
  body: (run: VectorRun) => Promise<T>,
): Promise<T> {
  const world = new InstantWorld(storage, {
    random: createRandom(seed),
    answers: "in-turn",
    hooks: { buggify: (site) => hasTinyLimits && site === "query.tiny-packs" },
    limitMs: 10_000_000,
    turnsMax: 1_000_000,
  });
  try {
    return await world.run(async (environment) => {
      const { engine, store } = await openEngine(environment, { ...ROOMY_CACHE, path: "data" });
      const database = engine.database("default");
      return body({ things: database.collection("things"), database, engine, store, environment });
    });
  } finally {
    storage.processDied(world.environment.disk);
  }
}

/** Waits until the packer of the first index has come to rest, and expects all indexes to agree with their documents. */
export async function untilSettled({ store, environment }: VectorRun): Promise<void> {
  const { space } = (await catalogOf(store)).packed[0]!;
  for (let last = -1; ;) {
    await sleep(environment.clock, 1000);
    const generation = generationOf(await store.getEntry(stateKey(space)));
    if (generation === last && (await pendingRowCount(store)) === 0) break;
    last = generation;
  }
  expect(await checkIndexes(store)).toEqual([]);
}

export async function nearestIds(
  things: Pick<Things, "aggregate">,
  stage: object,
): Promise<unknown[]> {
  const found = await things
    .aggregate([{ $vectorSearch: stage }, { $project: { _id: 1 } }])
    .toArray();
  return found.map(({ _id }) => _id);
}

/** What `explain` says of a search. */
export async function explained(things: Things, stage: object): Promise<Record<string, unknown>> {
  const { query, stages } = await things.aggregate([{ $vectorSearch: stage }]).explain();
  return { ...stages[0]!.search, documentsExamined: query!.documentsExamined };
}

/** The ids of the nearest things, by comparing each with the query. */
export function scanNearest(
  all: Iterable<Thing>,
  query: readonly number[],
  limit: number,
  similarity: Similarity = "euclidean",
): number[] {
  return Array.from(all, ({ _id, v }) => ({ _id, distance: distanceOf(query, v, similarity) }))
    .toSorted((left, right) => left.distance - right.distance || left._id - right._id)
    .slice(0, limit)
    .map(({ _id }) => _id);
}

function distanceOf(
  left: readonly number[],
  right: readonly number[],
  similarity: Similarity,
): number {
  if (similarity === "euclidean")
    return left.reduce((sum, each, at) => sum + (each - right[at]!) ** 2, 0);
  const lengths = similarity === "cosine" ? Math.hypot(...left) * Math.hypot(...right) : 1;
  return -left.reduce((sum, each, at) => sum + each * right[at]!, 0) / lengths;
}

/** Numbers that a float of 32 bits holds exactly, each at most `spread` from that of the center. */
export function around(random: Random, center: readonly number[], spread: number): number[] {
  return center.map((number) => Math.fround(number + spread * (2 * random.nextFloat() - 1)));
}
