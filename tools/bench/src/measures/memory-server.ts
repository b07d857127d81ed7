/**
 * `kvsdb-memory-server` as it is released, beside `mongodb-memory-server`. That package has no `fork` and no `reset`, so it
 * does what its users do: it starts another server, or drops the collection, and inserts the fixtures again.
 */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { assert } from "@kvs/env/internal";
import type * as MemoryServers from "@kvs/memory-server-app";
import type { Collection } from "mongodb";
import { connectDriver } from "../documents/document-stores.ts";
import { type Place, readPlaces } from "../documents/places.ts";
import { type Sample } from "../sample.ts";
import { builtFile } from "@kvs/chaos-tool/built-package";
import { median } from "../statistics.ts";
import { type Contender, type Measure, type Prepared, type RunContext } from "../suite.ts";

type Server = MemoryServers.MongoMemoryServer;
/** Gives the entry of a package, or says why there is none. */
type Find = (context: RunContext) => Promise<string | Prepared>;
/** Brings a server with the fixtures to the start of a test, and returns the milliseconds of that. */
type Step = (prepared: Server, places: readonly Place[]) => Promise<number>;

const run = promisify(execFile);
const BUILD = join(import.meta.dirname, "../../../../apps/kvsdb/build-memory-server.mjs");
/** Plain JavaScript: in a program of TypeScript, Node.js would still be compiling its stripper of types beside the start. */
const START = `const startMs = performance.now();
  require(process.argv[1]).MongoMemoryServer.create().then((server) => {
    process.stdout.write(String(performance.now() - startMs));
    return server.stop();
  });`;
const FIXTURES = 100_000;
/** Forks or resets of which a sample is the median. */
const STEPS = 9;
const PEER = "mongodb-memory-server";
const IN_MS = { unit: "ms", better: "less" } as const;

export const memoryServerMeasures: readonly Measure[] = [
  {
    id: "mongodb.memory-server-start-ms",
    ...IN_MS,
    ...starts(findOurs, {}),
    peers: [{ name: PEER, ...starts(findTheirs, {}) }],
  },
  {
    id: "mongodb.memory-server-first-start-ms",
    ...IN_MS,
    ...starts(findOurs, { NODE_DISABLE_COMPILE_CACHE: "1" }),
  },
  {
    id: "mongodb.fork-ms",
    ...IN_MS,
    samples: 3,
    ...withFixtures(findOurs, fork, STEPS),
    peers: [{ name: PEER, ...withFixtures(findTheirs, startAnother, 1) }],
  },
  {
    id: "mongodb.reset-ms",
    ...IN_MS,
    samples: 3,
    ...withFixtures(findOurs, reset, STEPS),
    peers: [{ name: PEER, ...withFixtures(findTheirs, insertAgain, 1) }],
  },
];

/** A quick run takes the same classes from the package `kvsdb`, which is built already. */
async function findOurs({ folder, isQuick }: RunContext): Promise<string> {
  if (isQuick) return builtFile("index.cjs");
  const built = join(folder, "memory-server");
  if (!existsSync(built)) await run(process.execPath, [BUILD, built]);
  return built;
}

async function findTheirs(): Promise<string | Prepared> {
  process.env["MONGOMS_RUNTIME_DOWNLOAD"] = "false";
  const { MONGOMS_PACKAGE: folder = "", MONGOMS_SYSTEM_BINARY: program = "" } = process.env;
  if (existsSync(folder) && existsSync(program)) return resolve(folder);
  const reason = `name the folder of ${PEER} in MONGOMS_PACKAGE (npm install --ignore-scripts ${PEER}), and a mongod in MONGOMS_SYSTEM_BINARY`;
  return { type: "unavailable", reason };
}

/** From `require` until `create` resolves, each time in a new process. */
function starts(find: Find, variables: Record<string, string>): Contender {
  let entry = "";
  return {
    prepare: async (context) => {
      const found = await find(context);
      if (typeof found !== "string") return found;
      entry = found;
      return { type: "ready" };
    },
    run: async () => {
      const env = { ...process.env, ...variables };
      const { stdout } = await run(process.execPath, ["-e", START, entry], { env });
      return { value: Number(stdout) };
    },
  };
}

function withFixtures(find: Find, step: Step, steps: number): Contender {
  let sample: (context: RunContext) => Promise<Sample>;
  return {
    prepare: async (context) => {
      const entry = await find(context);
      if (typeof entry !== "string") return entry;
      const { MongoMemoryServer } = createRequire(import.meta.url)(entry) as typeof MemoryServers;
      const places = readPlaces(context.isQuick).slice(0, FIXTURES);
      const prepared = await MongoMemoryServer.create();
      await withPlaces(prepared, (collection) => collection.insertMany(places));
      sample = async ({ isQuick, isWarmUp }) => {
        if (isWarmUp && steps === 1) return { value: 0 }; // the fixtures have warmed it up
        const times: number[] = [];
        while (times.length < (isQuick ? 1 : steps)) times.push(await step(prepared, places));
        return { value: median(times), spread: [Math.min(...times), Math.max(...times)] };
      };
      return { type: "ready", dispose: async () => void (await prepared.stop()) };
    },
    run: (context) => sample(context),
  };
}

async function fork(prepared: Server, places: readonly Place[]): Promise<number> {
  const startMs = performance.now();
  await using copy = await prepared.fork();
  const tookMs = performance.now() - startMs;
  await withPlaces(copy, (collection) => requireLast(collection, places));
  return tookMs;
}

async function reset(prepared: Server, places: readonly Place[]): Promise<number> {
  await using copy = await prepared.fork();
  return await withPlaces(copy, async (collection) => {
    await collection.deleteOne({ _id: places.at(-1)!._id });
    const startMs = performance.now();
    await copy.reset();
    const tookMs = performance.now() - startMs;
    await requireLast(collection, places);
    return tookMs;
  });
}

async function startAnother(prepared: Server, places: readonly Place[]): Promise<number> {
  const startMs = performance.now();
  await using another = await (prepared.constructor as typeof MemoryServers.default).create();
  await withPlaces(another, (collection) => collection.insertMany(places));
  return performance.now() - startMs;
}

function insertAgain(prepared: Server, places: readonly Place[]): Promise<number> {
  return withPlaces(prepared, async (collection) => {
    const startMs = performance.now();
    await collection.drop();
    await collection.insertMany(places);
    return performance.now() - startMs;
  });
}

async function requireLast(collection: Collection<Place>, places: readonly Place[]): Promise<void> {
  const { _id, number } = places.at(-1)!;
  assert((await collection.findOne({ _id }))?.number === number, "the last fixture is there");
}

async function withPlaces<T>(
  server: Server,
  use: (collection: Collection<Place>) => Promise<T>,
): Promise<T> {
  await using client = await connectDriver(server.getUri(), { writeConcern: { w: 1 } });
  return await use(client.db("app").collection<Place>("places"));
}
