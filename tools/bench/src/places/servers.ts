/** The servers of the suite `places` behind one interface. Each syncs a write before it answers. */
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { Mongod } from "@kvs/oracle-tool/mongod";
import { type Database } from "@kvs/protocol";
import type { Db } from "mongodb";
import { NO_EARLY_SPILLS, connectDriver } from "../documents/document-stores.ts";
import { openKvs } from "../search/kvs-subject.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { type Subject } from "../subjects.ts";
import { type RunContext } from "../suite.ts";

type Document = Record<string, unknown>;

/** A server with one collection. */
export interface Server extends Subject {
  readonly pid: number;
  readonly note: string | undefined;
  createSeries(timeseries: { timeField: string; metaField: string }): Promise<unknown>;
  createGeoIndex(field: string): Promise<unknown>;
  insertMany(documents: Document[]): Promise<unknown>;
  find(filter: Document, sort: Record<string, 1 | -1>, limit: number): Promise<Document[]>;
  aggregate(pipeline: Document[]): Promise<Document[]>;
}

export interface MeasuredServer extends Server {
  /** The bytes of the files that hold the collection and its indexes, without logs. The server may be stopped for that. */
  finalBytes(): Promise<number>;
}

const NAME = "things";
/** One query groups 100 million points, which takes longer than a client usually waits. */
const SMALL_SERVER_TIMEOUT_MS = 3_600_000;

/** KVS with its own client, or with MongoDB's driver. */
export async function startKvs(
  client: "native" | "driver",
  context: RunContext,
): Promise<MeasuredServer> {
  const folder = mkdtempSync(join(context.folder, "places-"));
  const server = await KvsServer.startProgram(folder, { settings: ["--mongodb-port", "0"] });
  const database = client === "native" ? await connect(server.url("app")) : undefined;
  const driver = database === undefined ? await connectDriver(server.mongodbUrl) : undefined;
  let stopping: Promise<void> | undefined;
  const stop = (): Promise<void> =>
    (stopping ??= (database ?? driver!).close().then(() => server.stop()));
  return {
    ...(database === undefined ? driverCalls(driver!.db("app")) : nativeCalls(database)),
    pid: server.pid,
    note: undefined,
    finalBytes: () => stop().then(() => statSync(join(folder, "pages.kvs")).size),
    close: () => stop().then(() => rmSync(folder, { recursive: true })),
  };
}

export async function startSmallKvs(context: RunContext): Promise<Server> {
  const subject = await openKvs("small-server", context, { timeoutMs: SMALL_SERVER_TIMEOUT_MS });
  const { database, pid, note } = subject;
  return { ...nativeCalls(database), pid: pid!, note, close: () => subject.close() };
}

export async function startMongodb(context: RunContext): Promise<MeasuredServer | string> {
  const folder = mkdtempSync(join(context.folder, "places-"));
  const server = await Mongod.start(folder, ...NO_EARLY_SPILLS);
  if (typeof server === "string") return server;
  const client = await connectDriver(server.url);
  const { debug } = await client.db("admin").command({ buildInfo: 1 });
  return {
    ...driverCalls(client.db("app")),
    pid: server.pid,
    note: `MongoDB ${server.version}${debug === true ? ", a debug build" : ""}, j: true`,
    finalBytes: async () => {
      await client.db("admin").command({ fsync: 1 });
      const { storageSize, indexSize } = await client.db("app").command({ dbStats: 1 });
      return Number(storageSize) + Number(indexSize);
    },
    close: async () => {
      await client.close();
      await server.stop("SIGKILL");
      rmSync(folder, { recursive: true });
    },
  };
}

type Calls = Omit<Server, "pid" | "note" | "close">;

function nativeCalls(database: Database): Calls {
  const things = database.collection<Document>(NAME);
  return {
    createSeries: (timeseries) => database.createCollection(NAME, { timeseries }),
    createGeoIndex: (field) => things.createIndex({ [field]: "2dsphere" }),
    insertMany: (documents) => things.insertMany(documents),
    find: (filter, sort, limit) => things.find({ filter, sort, limit }).toArray(),
    aggregate: (pipeline) => things.aggregate<Document>(pipeline).toArray(),
  };
}

function driverCalls(database: Db): Calls {
  const things = database.collection(NAME);
  return {
    createSeries: (timeseries) => database.createCollection(NAME, { timeseries }),
    createGeoIndex: (field) => things.createIndex({ [field]: "2dsphere" }),
    // MongoDB's manual recommends this for time series, whose ordered inserts it writes more slowly.
    insertMany: (documents) => things.insertMany(documents, { ordered: false }),
    find: (filter, sort, limit) => things.find(filter, { sort, limit }).toArray(),
    aggregate: (pipeline) => things.aggregate(pipeline).toArray(),
  };
}
