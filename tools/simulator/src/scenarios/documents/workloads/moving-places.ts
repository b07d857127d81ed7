import { type Random, pick } from "@kvs/env";
import { type ClusterClient } from "../../cluster/cluster-client.ts";
import { type Workload } from "../../cluster/workload.ts";
import { ChangingIndexes, type Shape } from "./changing-indexes.ts";
import { collectionOf, drawSome } from "./collections.ts";

const PLACES = "places";
const SLOTS = 120;
/** Places lie around the date line. None is exactly this far from the center. */
const CENTER = [180, 0];
const RADIANS = 0.1;
const WITHIN = { $geoWithin: { $centerSphere: [CENTER, RADIANS] } };

const SHAPES: readonly Shape[] = [
  { name: "sphere", collection: PLACES, fields: { at: "2dsphere" }, filter: { at: WITHIN } },
  { name: "plane", collection: PLACES, fields: { at: "2d", n: 1 }, filter: { at: WITHIN, n: 1 } },
  {
    name: "routes",
    collection: PLACES,
    fields: { n: -1, route: "2dsphere" },
    filter: { n: { $gte: 1 }, route: WITHIN },
  },
];

/** Writers of places, and those who build and drop their indexes. `ChangingIndexes` compares `$geoWithin` with a scan. */
export function createPlaceWorkloads(): Workload[] {
  return [new MovingPlaces(), ...[1, 2, 3, 4].map(() => new ChangingIndexes(SHAPES))];
}

/** Moves points and lines, and compares what `$nearSphere` finds with what a scan finds at the same moment. */
class MovingPlaces implements Workload {
  readonly weight = 100;

  async step(client: ClusterClient): Promise<void> {
    const { database, random, notes } = client;
    const places = collectionOf(database, PLACES);
    const choice = random.nextFloat();
    if (choice < 0.3) {
      for (const problem of await this.audit(client)) notes.broke("indexes are whole", problem);
    } else if (choice < 0.4) await places.deleteOne({ _id: random.below(SLOTS) });
    else await places.bulkWrite(drawSome(random, 8, () => drawMove(random)));
  }

  async audit({ database, knobs, notes }: ClusterClient): Promise<string[]> {
    const [near, scanned] = await database.transaction(
      async (tx) => {
        const places = collectionOf(tx, PLACES);
        const indexes = await places.indexes();
        const index = indexes.find(({ key, state }) => "at" in key && state === "ready");
        if (index === undefined) return [[], []];
        const filter = { at: { $nearSphere: CENTER, $maxDistance: RADIANS } };
        return [
          await places.find({ filter, hint: index.name }).toArray(),
          await places.find({ filter: { at: WITHIN }, hint: { $natural: 1 } }).toArray(),
        ];
      },
      { readOnly: true, deadlineMs: knobs.timeoutMs },
    );
    if (near.length > 0) notes.probe("found-by.$nearSphere");
    const [found, wanted] = [near, scanned].map((some) =>
      some.map((each) => JSON.stringify(each)).toSorted(),
    );
    return found!.join() === wanted!.join()
      ? []
      : [`$nearSphere finds ${near.length} places, and a scan ${scanned.length} or others`];
  }
}

function drawMove(random: Random) {
  const at = [pick(random, [1, -1]) * (180 - random.below(8)), random.below(15) - 7];
  const route = { type: "LineString", coordinates: [at, [179.5, 0.5]] };
  const replacement = { n: random.below(3), at, ...(random.chance(0.2) && { route }) };
  return { replaceOne: { filter: { _id: random.below(SLOTS) }, replacement, upsert: true } };
}
