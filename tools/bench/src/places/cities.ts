/** Real places with a `2dsphere` index, and the query for the nearest ones. */
import { createRandom } from "@kvs/env";
import { readPlaces } from "../documents/places.ts";
import { runCallers } from "../load.ts";
import { type Sample } from "../sample.ts";
import { batchesOf } from "../search/batches.ts";
import { type RunContext } from "../suite.ts";
import { type Server } from "./servers.ts";

type Position = readonly [longitude: number, latitude: number];

export interface Cities extends Server {
  readonly positions: readonly Position[];
}

const NEAREST = 10;
/** The first queries of a sample, whose answers are compared with a scan before anything is measured. */
const CHECKED_QUERIES = 50;

/** Makes the index, inserts the places, and checks some answers. */
export async function insertCities(server: Server, context: RunContext): Promise<Cities> {
  const places = readPlaces(context.isQuick);
  const positions = places.map(({ lng, lat }) => [lng, lat] as const);
  await server.createGeoIndex("place");
  for (const numbers of batchesOf(places.length, 1000)) {
    await server.insertMany(
      numbers.map((number) => {
        const { _id, name, country } = places[number]!;
        return { _id, name, country, place: { type: "Point", coordinates: positions[number] } };
      }),
    );
  }
  const cities = { ...server, positions };
  const nextCenter = centersAmong(positions);
  for (let left = CHECKED_QUERIES; left > 0; left--) await checkNearest(cities, nextCenter());
  return cities;
}

export function queryNearest(cities: Cities, context: RunContext): Promise<Sample> {
  const nextCenter = centersAmong(cities.positions);
  const query = (): Promise<unknown> => findNearest(cities, nextCenter());
  return runCallers(1, context.operations(500), query, cities.pid);
}

/** Each center lies within a tenth of a degree of a random place, as people mostly are. */
function centersAmong(positions: readonly Position[]): () => Position {
  const random = createRandom(3);
  const near = (degrees: number, max: number): number =>
    Math.max(-max, Math.min(max, degrees + (random.below(2001) - 1000) / 10_000));
  return () => {
    const [longitude, latitude] = positions[random.below(positions.length)]!;
    return [near(longitude, 180), near(latitude, 90)];
  };
}

async function findNearest(server: Server, coordinates: Position): Promise<Position[]> {
  const $geometry = { type: "Point", coordinates };
  const found = await server.find({ place: { $near: { $geometry } } }, {}, NEAREST);
  if (found.length !== NEAREST) throw new Error(`${found.length} places are the ten nearest`);
  return found.map(({ place }) => (place as { coordinates: Position }).coordinates);
}

/** It compares distances, because some places have the same position. */
async function checkNearest(cities: Cities, center: Position): Promise<void> {
  const found = (await findNearest(cities, center)).map((each) => haversine(center, each));
  const expected = cities.positions
    .map((each) => haversine(center, each))
    .filter((distance) => distance <= found.at(-1)!)
    .toSorted((one, other) => one - other);
  if (found.some((distance, place) => distance !== expected[place]))
    throw new Error(`the ten places found are not the nearest to ${center.join(", ")}`);
}

/** A number that grows with the distance of two positions on a sphere. */
function haversine([x1, y1]: Position, [x2, y2]: Position): number {
  const radians = Math.PI / 180;
  const across = Math.cos(y1 * radians) * Math.cos(y2 * radians);
  return (
    Math.sin(((y2 - y1) * radians) / 2) ** 2 + across * Math.sin(((x2 - x1) * radians) / 2) ** 2
  );
}
