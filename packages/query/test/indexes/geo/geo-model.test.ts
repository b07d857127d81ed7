/** Queries through geo indexes beside a scan, with locations that crowd at the date line, the poles and the edges of cells. */
import { type Random, createRandom } from "@kvs/env";
import { EARTH_RADIUS_METERS, type Shape, anglesFrom, flatDistance, readShape } from "@kvs/geo";
import { expect, test } from "vitest";
import { checkIndexes } from "../../../src/index.ts";
import { newStorage } from "../../fixture.ts";
import { type Things, withThings } from "../fixture.ts";
import { idsOf, point } from "./fixture.ts";

type Pair = [number, number];
type Thing = { _id: number; n: number; stops: { at: unknown }[] };

const SPOTS: readonly Pair[] = [
  [180, 10],
  [0, 90],
  [70, -90],
  [45, 35.264],
  [0, 0],
];

function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[Math.floor(random.nextFloat() * choices.length)]!;
}

function pairIn(random: Random): Pair {
  const [x, y] = pick(random, SPOTS);
  const spread = pick(random, [0, 0.00001, 0.1, 20]);
  const [dx, dy] = [spread * (random.nextFloat() - 0.5), spread * (random.nextFloat() - 0.5)];
  return [wrapped(x + dx), Math.abs(y + dy) > 90 ? y - dy : y + dy];
}

function wrapped(longitude: number): number {
  return longitude > 180 ? longitude - 360 : longitude;
}

function triangleIn(random: Random): object {
  const [x, pole] = pairIn(random);
  const y = Math.min(pole, 60) + Number(pole < -80);
  const size = pick(random, [0.01, 1, 25]);
  const ring = [
    [x, y],
    [wrapped(x + size), y],
    [x, y + size],
    [x, y],
  ];
  return { type: "Polygon", coordinates: [ring] };
}

function thingOf(random: Random, _id: number, { hasMany, hasAreas }: Setup): Thing {
  const stops = Array.from({ length: hasMany ? pick(random, [0, 1, 1, 2]) : 1 }, () => ({
    at: hasAreas && random.nextFloat() < 0.2 ? triangleIn(random) : pairIn(random),
  }));
  return { _id, n: pick(random, [0, 1, 2]), stops };
}

interface Setup {
  readonly key: Record<string, 1 | -1 | "2d" | "2dsphere">;
  readonly hasMany?: boolean;
  readonly hasAreas?: boolean;
}

const SETUPS: readonly Setup[] = [
  { key: { "stops.at": "2dsphere" } },
  { key: { "stops.at": "2dsphere", n: -1 }, hasMany: true, hasAreas: true },
  { key: { n: -1, "stops.at": "2dsphere" }, hasAreas: true },
  { key: { "stops.at": "2d", n: 1 }, hasMany: true },
];

test.each(SETUPS)("the index $key gives what a scan gives", (setup) =>
  withThings(newStorage(), async ({ things, database, store }) => {
    const random = createRandom(7);
    const all = Array.from({ length: 250 }, (_, id) => thingOf(random, id, setup));
    await things.insertMany(all);
    await things.createIndex(setup.key, { name: "geo" });
    for (let round = 0; round < 4; round++) await compare(things, all, setup, random);

    await database.transaction(async (tx) => {
      const own: Things = tx.collection("things");
      for (let id = 0; id < 30; id++) {
        all[id] = thingOf(random, id, setup);
        await own.updateOne({ _id: id }, { $set: { n: all[id]!.n, stops: all[id]!.stops } });
      }
      for (let round = 0; round < 3; round++) await compare(own, all, setup, random);
    });

    expect(await checkIndexes(store)).toEqual([]);
  }),
);

async function compare(things: Things, all: Thing[], setup: Setup, random: Random): Promise<void> {
  const isFlat = setup.key["stops.at"] === "2d";
  const [n, values] = pick<[unknown, number[]]>(random, [
    [1, [1]],
    [{ $in: [0, 2] }, [0, 2]],
    [{ $gte: 1 }, [1, 2]],
  ]);
  const radians = pick(random, [1e-7, 0.001, 0.2, 2]);
  const regions = [
    { $geoWithin: { $centerSphere: [pairIn(random), radians] } },
    isFlat
      ? { $geoWithin: { $box: [pairIn(random), pairIn(random)] } }
      : { $geoIntersects: { $geometry: triangleIn(random) } },
  ];
  for (const region of regions) {
    const filter = { n, "stops.at": region };
    const found = await idsOf(things, filter, { hint: "geo", sort: { _id: 1 } });
    expect(found).toEqual(await idsOf(things, filter, { hint: { $natural: 1 } }));
  }

  const [x, y] = pairIn(random);
  const isPlane = isFlat && random.nextFloat() < 0.5;
  const scale = isFlat ? 1 : EARTH_RADIUS_METERS;
  const angleTo = anglesFrom({ x, y });
  const distanceTo = (shape: Shape): number =>
    isPlane && shape.type === "point" ? flatDistance({ x, y }, shape) : angleTo(shape)! * scale;
  const minDistance = pick(random, [0, 0, radians / 10]) * scale;
  const maxDistance = pick(random, [radians, 1000]) * scale;
  const expected = all
    .filter((thing) => values.includes(thing.n))
    .map(({ _id, stops }) => ({
      _id,
      distance: Math.min(...stops.map(({ at }) => distanceTo(readShape(at as never) as Shape))),
    }))
    .filter(({ distance }) => distance >= minDistance && distance <= maxDistance);
  const options = { minDistance, maxDistance, spherical: !isPlane, distanceField: "distance" };
  const stage = { near: isFlat ? [x, y] : point(x, y), query: { n }, ...options };

  const found = (await things
    .aggregate([{ $geoNear: stage }, { $project: { distance: 1 } }])
    .toArray()) as typeof expected;

  const distances = expected.map(({ distance }) => distance).toSorted((a, b) => a - b);
  expect(found.map(({ distance }) => distance)).toEqual(distances);
  expect(found.toSorted((a, b) => a._id - b._id)).toEqual(expected);
}
