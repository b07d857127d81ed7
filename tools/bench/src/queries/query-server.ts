import { join } from "node:path";
import type { Db, ObjectId } from "mongodb";
import { connectDriver, startMongodb } from "../documents/document-stores.ts";
import { type Make, once } from "../search/built-once.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { type Subject } from "../subjects.ts";
import { type RunContext } from "../suite.ts";
import { CpuMeter } from "./cpu-meter.ts";
import { DATA_SETS, type DataSetName, countOf, makeDocuments } from "./data-sets.ts";
import { type Target } from "./query.ts";

/** A prime above any collection's size, so that multiplying by it visits each document once. */
const ID_STRIDE = 1_000_003;
const MONGOD_PARAMETERS = [
  // The other engine is several times slower in a build with debug checks.
  "internalQueryFrameworkControl=forceClassicEngine",
  // It would add the cost of collecting all metrics to one sample in each second.
  "diagnosticDataCollectionEnabled=false",
];

interface Started extends Subject {
  readonly pid: number;
  readonly database: Db;
  readonly note?: string;
}

/** A server that all rows of the suite `queries` share. It loads each data set when a row first needs it. */
export class QueryServer implements Subject {
  readonly note: string | undefined;
  readonly meter: CpuMeter;
  readonly #server: Started;
  readonly #targets = new Map<DataSetName, Target>();

  constructor(server: Started) {
    this.#server = server;
    this.note = server.note;
    this.meter = new CpuMeter(server.pid);
  }

  async load(name: DataSetName, context: RunContext): Promise<Target> {
    const loaded = this.#targets.get(name);
    if (loaded !== undefined) return loaded;

    const driver = await import("mongodb");
    const idAt = (position: number): ObjectId =>
      new driver.ObjectId(position.toString(16).padStart(24, "0"));
    const { database } = this.#server;
    const collection = database.collection(name);
    const count = countOf(name, context);
    for (const index of DATA_SETS[name].indexes ?? []) await collection.createIndex(index);
    await collection.insertMany(
      makeDocuments(name, count).map((fields, position) => ({ _id: idAt(position), ...fields })),
    );
    if (!context.isQuick) await this.meter.measureIdleShare();

    // Numbers beyond the collection's size wrap around to the same documents.
    const idOf = (serial: number): ObjectId => idAt((serial * ID_STRIDE) % count);
    const target = { database, collection, count, idOf, idAt };
    this.#targets.set(name, target);
    return target;
  }

  close(): Promise<void> {
    return this.#server.close();
  }
}

/** Starts the program without the probe of other suites, whose timer would count as the server's time. */
export const kvsQueryServer: Make<QueryServer> = once(async ({ folder }) => {
  const settings = ["--mongodb-port", "0"];
  const server = await KvsServer.startProgram(join(folder, "queries-kvs"), { settings });
  const client = await connectDriver(server.mongodbUrl, { retryWrites: false });
  return new QueryServer({
    pid: server.pid,
    database: client.db("shop"),
    close: () => client.close().then(() => server.kill()),
  });
});

export const mongodbQueryServer: Make<QueryServer> = once(async ({ folder }) => {
  const flags = MONGOD_PARAMETERS.flatMap((parameter) => ["--setParameter", parameter]);
  const server = await startMongodb(join(folder, "queries-mongodb"), false, ...flags);
  if (typeof server === "string") return server;
  const note = `${server.note}, classic engine`;
  return new QueryServer({ ...server, note, database: server.client.db("shop") });
});
