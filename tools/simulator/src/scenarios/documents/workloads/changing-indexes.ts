import { isKvsError, pick, sleep } from "@kvs/env/internal";
import { type IndexFields } from "@kvs/protocol";
import { type ClusterClient } from "../../cluster/cluster-client.ts";
import { type Workload } from "../../cluster/workload.ts";
import { collectionOf } from "./collections.ts";
import { LEASES } from "./expiring-documents.ts";
import { SEATS } from "./raced-seats.ts";
import { TALLIES } from "./shared-tallies.ts";

/** After the last fault, builds of some hundred documents end within this time. */
const BUILD_MS = 20_000;
const LOOK_MS = 100;

interface Shape {
  readonly collection: string;
  readonly fields: IndexFields;
  /** One that the index can answer. */
  readonly filter: object;
}

const SOME = { $gte: 2 };
const SHAPES: readonly Shape[] = [
  { collection: TALLIES, fields: { group: 1, name: 1 }, filter: { group: SOME } },
  { collection: TALLIES, fields: { group: -1, n: 1 }, filter: { n: SOME } },
  { collection: TALLIES, fields: { marks: 1 }, filter: { marks: SOME } },
  { collection: SEATS, fields: { caller: "hashed" }, filter: { caller: null } },
  { collection: LEASES, fields: { n: 1, at: -1 }, filter: { n: SOME } },
];

/** Creates and drops indexes of the collections that clients race for, and compares what each finds with what a scan finds. */
export class ChangingIndexes implements Workload {
  readonly weight = 10;

  async step(client: ClusterClient): Promise<void> {
    const { database, random, notes } = client;
    const shape = pick(random, SHAPES);
    const collection = collectionOf(database, shape.collection);
    const choice = random.nextFloat();
    // Mostly it is built again at once: builds then meet collections of every size.
    if (choice > 0.6 && (await collection.dropIndex(nameOf(shape)))) notes.probe("index-dropped");
    if (choice < 0.3) {
      for (const problem of await compare(client, shape)) notes.broke("indexes are whole", problem);
    } else if (choice < 0.9) {
      try {
        await collection.createIndex(shape.fields, { name: nameOf(shape) });
        notes.probe("index-ready");
      } catch (error) {
        if (!isKvsError(error, "INDEX_DROPPED")) throw error;
        notes.probe(`build-ended.${error.code}`);
      }
    }
  }

  async audit(client: ClusterClient): Promise<string[]> {
    const { database } = client;
    const { clock } = client.environment;
    const endMs = clock.monotonicMs() + BUILD_MS;
    const problems: string[] = [];
    for (const shape of SHAPES) {
      const collection = collectionOf(database, shape.collection);
      while ((await collection.indexes()).some(({ state }) => state !== "ready")) {
        if (clock.monotonicMs() > endMs) return [`a build on ${shape.collection} does not end`];
        await sleep(clock, LOOK_MS);
      }
      problems.push(...(await compare(client, shape)));
    }
    return problems;
  }
}

function nameOf(shape: Shape): string {
  return `shape-${SHAPES.indexOf(shape)}`;
}

/** As of one moment, if the index is ready then. */
async function compare({ database, knobs }: ClusterClient, shape: Shape): Promise<string[]> {
  const { filter, fields } = shape;
  const name = nameOf(shape);
  const paths = Object.keys(fields);
  const [hinted, scanned] = await database.transaction(
    async (tx) => {
      const collection = collectionOf(tx, shape.collection);
      const index = (await collection.indexes()).find((each) => each.name === name);
      if (index?.state !== "ready") return [[], []];
      // With these fields alone, an index that covers them answers without the documents.
      const projection = Object.fromEntries(paths.map((path) => [path, 1] as const));
      const find = (hint: string | { $natural: 1 }) =>
        collection.find({ filter, projection, hint }).toArray();
      return [await find(name), await find({ $natural: 1 })];
    },
    { readOnly: true, deadlineMs: knobs.timeoutMs },
  );
  const [found, wanted] = [hinted, scanned].map((documents) =>
    documents.map((each) => JSON.stringify(each, ["_id", ...paths])).toSorted(),
  );
  return found!.join() === wanted!.join()
    ? []
    : [`${name} finds ${found!.length} documents, and a scan ${wanted!.length} or others`];
}
