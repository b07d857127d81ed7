import { isKvsError, pick, sleep } from "@kvs/env";
import { type IndexFields, type IndexOptions } from "@kvs/protocol";
import { type ClusterClient } from "../../cluster/cluster-client.ts";
import { type Workload } from "../../cluster/workload.ts";
import { collectionOf } from "./collections.ts";
import { LEASES } from "./expiring-documents.ts";
import { THINGS, commitPrepared } from "./owned-things.ts";
import { SEATS } from "./raced-seats.ts";
import { TALLIES } from "./shared-tallies.ts";

/** After the last fault, builds of some hundred documents end within this time. */
const BUILD_MS = 20_000;
const LOOK_MS = 100;
/** How long a build takes before its caller looks for what holds it up. */
const PATIENCE_MS = 2000;

export interface Shape {
  /** Of the index. Default: its place in `SHAPES`. */
  readonly name?: string;
  readonly collection: string;
  readonly fields: IndexFields;
  readonly options?: IndexOptions;
  /** One that the index can answer. */
  readonly filter: object;
}

const SOME = { $gte: 2 };
const SHAPES: readonly Shape[] = [
  { collection: THINGS, fields: { owner: 1, b: -1 }, filter: { owner: { $gte: 0 }, b: SOME } },
  { collection: THINGS, fields: { a: 1 }, filter: { a: { $gte: 1, $lte: 2 } } },
  { collection: THINGS, fields: { a: -1, owner: 1 }, filter: { a: { $gt: "" } } },
  { collection: THINGS, fields: { owner: 1, slot: 1 }, options: { unique: true }, filter: {} },
  {
    collection: THINGS,
    fields: { u: 1 },
    options: { unique: true, sparse: true },
    filter: { u: { $gte: 0 } },
  },
  {
    collection: THINGS,
    fields: { u: -1 },
    // Few documents, so that its build mostly succeeds.
    options: { unique: true, partialFilter: { u: { $gte: 0 }, slot: { $lte: 1 } } },
    filter: { u: { $gte: 0 }, slot: { $lte: 1 } },
  },
  {
    collection: THINGS,
    fields: { b: 1 },
    options: { partialFilter: { b: SOME } },
    filter: { b: SOME },
  },
  { collection: THINGS, fields: { "$**": 1 }, filter: { a: { $gte: 1, $lte: 2 } } },
  { collection: TALLIES, fields: { group: 1, name: 1 }, filter: { group: SOME } },
  { collection: TALLIES, fields: { group: -1, n: 1 }, filter: { n: SOME } },
  { collection: TALLIES, fields: { marks: 1 }, filter: { marks: SOME } },
  { collection: SEATS, fields: { caller: "hashed" }, filter: { caller: null } },
  { collection: LEASES, fields: { n: 1, at: -1 }, filter: { n: SOME } },
];

/** Creates and drops indexes while the others write, and compares what each finds with what a scan finds. */
export class ChangingIndexes implements Workload {
  readonly weight = 10;
  readonly #shapes: readonly Shape[];

  constructor(shapes: readonly Shape[] = SHAPES) {
    this.#shapes = shapes;
  }

  async step(client: ClusterClient): Promise<void> {
    const { database, random, notes } = client;
    const shape = pick(random, this.#shapes);
    const collection = collectionOf(database, shape.collection);
    const choice = random.nextFloat();
    // Mostly it is built again at once: builds then meet collections of every size.
    if (choice > 0.6 && (await collection.dropIndex(nameOf(shape)))) notes.probe("index-dropped");
    if (choice < 0.3) {
      for (const problem of await compare(client, shape)) notes.broke("indexes are whole", problem);
    } else if (choice < 0.9) {
      try {
        await build(client, shape);
        notes.probe("index-ready");
      } catch (error) {
        const mayCollide = Object.hasOwn(shape.fields as object, "u");
        if (!isKvsError(error, "INDEX_DROPPED", ...(mayCollide ? ["DUPLICATE_KEY"] : [])))
          throw error;
        notes.probe(`build-ended.${error.code}`);
      }
    }
  }

  async audit(client: ClusterClient): Promise<string[]> {
    const { database } = client;
    const { clock } = client.environment;
    const endMs = clock.monotonicMs() + BUILD_MS;
    const problems: string[] = [];
    for (const shape of this.#shapes) {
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

/** A build waits for prepared transactions, whose clients may have died: an operator would decide them. */
async function build(client: ClusterClient, shape: Shape): Promise<void> {
  const { database, environment, notes } = client;
  const options = { ...shape.options, name: nameOf(shape) };
  const built = collectionOf(database, shape.collection).createIndex(shape.fields, options);
  const hasEnded = built.then(() => true);
  while (!(await Promise.race([hasEnded, sleep(environment.clock, PATIENCE_MS)]))) {
    await commitPrepared(client).catch((error: unknown) => notes.refused(error));
  }
}

function nameOf(shape: Shape): string {
  return shape.name ?? `shape-${SHAPES.indexOf(shape)}`;
}

/** As of one moment, if the index is ready then. */
async function compare({ database, knobs }: ClusterClient, shape: Shape): Promise<string[]> {
  const { filter, fields, options } = shape;
  const name = nameOf(shape);
  const paths = Object.keys(Object.hasOwn(fields as object, "$**") ? filter : fields);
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
  if (found!.join() !== wanted!.join()) {
    return [`${name} finds ${found!.length} documents, and a scan ${wanted!.length} or others`];
  }
  if (options?.unique !== true) return [];
  const keys = scanned.flatMap((each) =>
    paths.length > 1 ? [JSON.stringify(each, paths)] : [...new Set([each[paths[0]!]].flat())],
  );
  return new Set(keys).size === keys.length ? [] : [`two documents have one key of ${name}`];
}
