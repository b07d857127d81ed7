import { type Random, createRandom, pick, sleep } from "@kvs/env";
import { expect, test } from "vitest";
import { checkIndexes } from "../../../src/index.ts";
import { rowRange } from "../../../src/rows/rows.ts";
import { collect, newStorage } from "../../fixture.ts";
import { type Things, catalogOf } from "../fixture.ts";
import {
  type Similarity,
  type Thing,
  type VectorRun,
  around,
  nearestIds,
  scanNearest,
  untilSettled,
  withVectors,
} from "./fixture.ts";

interface Tagged extends Thing {
  readonly meta: { readonly tag: number | number[]; readonly note: string };
}

const ID_COUNT = 150;
const EQUAL = [1, 2, 3, 4];

/** A third of the vectors are equal, and the others drift with the round. */
function drawThing(random: Random, _id: number, round: number): Tagged {
  const v = random.chance(0.3) ? EQUAL : around(random, [round, 0, 1, -round], 2);
  const long = Array.from({ length: 600 }, () => 1);
  const tag = pick(random, [0, 1, 2, 2, 2, 2, [0, 1], long]);
  return { _id, v, meta: { tag, note: pick(random, ["a", "b"]) } };
}

const FILTERS: readonly (readonly [object | undefined, (thing: Tagged) => boolean])[] = [
  [undefined, () => true],
  [{ "meta.tag": 1 }, ({ meta }) => [meta.tag].flat().includes(1)],
  [{ "meta.tag": { $ne: 2 }, "meta.note": "a" }, ({ meta }) => meta.tag !== 2 && meta.note === "a"],
  [
    { $or: [{ "meta.tag": 0 }, { "meta.note": "b" }] },
    ({ meta }) => [meta.tag].flat().includes(0) || meta.note === "b",
  ],
  [{ _id: { $lt: 9 } }, ({ _id }) => _id < 9],
];

async function writeSome(
  things: Things,
  model: Map<number, Tagged>,
  random: Random,
  round: number,
): Promise<void> {
  for (let left = random.below(24); left > 0; left--) {
    const id = random.below(ID_COUNT);
    const thing = random.chance(round === 2 ? 0.8 : 0.1) ? undefined : drawThing(random, id, round);
    if (model.delete(id)) await things.delete(id);
    if (thing === undefined) continue;
    await things.insert({ ...thing });
    model.set(id, thing);
  }
}

async function expectSearches(
  things: Things,
  model: Map<number, Tagged>,
  random: Random,
  similarity: Similarity,
): Promise<void> {
  const [filter, matches] = pick(random, FILTERS);
  const matching = [...model.values()].filter(matches);
  const limit = pick(random, [1, 5, 200]);
  const queryVector = around(random, EQUAL, 4);
  const stage = { queryVector, limit, ...(filter && { filter }) };
  const wanted = scanNearest(matching, queryVector, limit, similarity);

  expect(await nearestIds(things, { ...stage, exact: true })).toEqual(wanted);
  const found = new Set(await nearestIds(things, stage));
  const hits = matching.filter(({ _id }) => found.has(_id));
  expect([...found]).toEqual(scanNearest(hits, queryVector, limit, similarity));
  expect(found.size).toBe(wanted.length);
}

async function indexRowCount({ store }: VectorRun): Promise<number> {
  const { space } = (await catalogOf(store)).packed[0]!;
  return (await collect(store.scan(rowRange(space, Uint8Array.of(1), undefined)))).length;
}

test.each<[Similarity, number, number]>([
  ["euclidean", 1, 0],
  ["cosine", 2, 120],
  ["dotProduct", 3, 30],
])(
  "searches by %s equal a scan through writes, splits, merges and crashes",
  async (similarity, seed, firstCount) => {
    const storage = newStorage(seed);
    const random = createRandom(seed);
    const model = new Map<number, Tagged>();
    for (let id = 0; id < firstCount; id++) model.set(id, drawThing(random, id, 0));

    for (let round = 0; round < 4; round++) {
      await withVectors(storage, { seed: 10 * seed + round, hasTinyLimits: true }, async (run) => {
        const { things, store, environment } = run;
        if (round === 0 && firstCount > 0)
          await things.insertMany(Array.from(model.values(), (thing) => ({ ...thing })));
        await things.createIndex({ v: "vector", "meta.tag": 1 }, { dimensions: 4, similarity });
        for (let step = 0; step < 10; step++) {
          await writeSome(things, model, random, round);
          await sleep(environment.clock, random.below(40));
          await expectSearches(things, model, random, similarity);
          if (step % 3 === 0) expect(await checkIndexes(store)).toEqual([]);
        }
      });
    }

    await withVectors(storage, { seed, hasTinyLimits: true }, async (run) => {
      await untilSettled(run);
      await run.things.deleteMany({});
      await untilSettled(run);
      expect(await indexRowCount(run), "only the directory is left").toBe(1);
    });
  },
);
