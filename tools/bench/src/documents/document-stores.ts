/** Databases of documents behind one interface. Each has its default settings, and syncs a write before it answers. */
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { connect } from "@kvs/client";
import { Mongod } from "@kvs/oracle-tool/mongod";
import { type Database } from "@kvs/protocol";
import { open } from "@kvs/query";
import type { Db, MongoClient, MongoClientOptions } from "mongodb";
import { KvsServer } from "../servers/kvs-server.ts";
import { shortcutsOff } from "../shortcuts-off.ts";
import { CACHE_BYTES } from "../stores/embedded-store.ts";
import { type Subject } from "../subjects.ts";
import { type RunContext } from "../suite.ts";
import { type Place } from "./places.ts";

export interface DocumentStore extends Subject {
  /** Whose processor time counts; default: this process's. */
  readonly pid?: number;
  /** What a row says of it. */
  readonly note?: string;
  /** A new, empty collection. */
  create(): Places;
}

export type Field = keyof Place;

export type Group = { readonly _id: string; readonly count: number };

const BY_COUNTRY = [{ $group: { _id: "$country", count: { $sum: 1 } } }];

export interface Places {
  insert(place: Place): Promise<unknown>;
  insertMany(places: readonly Place[]): Promise<unknown>;
  get(id: string): Promise<Place | null | undefined>;
  /** Adds 1 to the field `visits`, and returns how many documents were modified. */
  visit(id: string): Promise<number>;
  all(): Promise<Place[]>;
  equalTo(field: Field, value: string | number): Promise<Place[]>;
  /** The first places of a zone from a latitude on, in the order of latitudes. */
  northOf(zone: number, lat: number, limit: number): Promise<Place[]>;
  /** Of one zone, or of all. */
  count(zone?: number): Promise<number>;
  /** How many places each country has. */
  countries(): Promise<Group[]>;
  /** Returns its name when it is built. */
  createIndex(fields: readonly Field[], unique?: boolean): Promise<string>;
  dropIndex(name: string): Promise<unknown>;
}

/** Starts an empty one, or tells why it cannot be had. */
export type OpenDocuments = (context: RunContext) => Promise<DocumentStore | string>;

/** Gives each store a folder of its own, which is removed with it. */
export function inNewFolder<Store extends Subject>(
  start: (folder: string) => Promise<Store | string>,
): (context: RunContext) => Promise<Store | string> {
  return async (context) => {
    const folder = mkdtempSync(join(context.folder, "documents-"));
    const store = await start(folder);
    if (typeof store === "string") return store;
    return { ...store, close: () => store.close().then(() => rmSync(folder, { recursive: true })) };
  };
}

function withNewNames(create: (name: string) => Places): () => Places {
  let made = 0;
  return () => create(`places${made++}`);
}

function ascending(fields: readonly Field[]): Record<string, 1> {
  return Object.fromEntries(fields.map((field) => [field, 1]));
}

export const openKvsServer: OpenDocuments = inNewFolder(async (folder) => {
  const server = await KvsServer.start(folder);
  const database = await connect(server.url("app"));
  return {
    pid: server.pid,
    create: withNewNames((name) => kvsPlaces(database, name)),
    close: () => database.close().then(() => server.stop()),
  };
});

export const openKvsEmbedded: OpenDocuments = inNewFolder(async (folder) => {
  const database = await open(folder, { memoryBytes: CACHE_BYTES, shortcutsOff: shortcutsOff() });
  return {
    create: withNewNames((name) => kvsPlaces(database, name)),
    close: () => database.close(),
  };
});

function kvsPlaces(database: Database, name: string): Places {
  const places = database.collection<Place & { visits?: number }>(name);
  return {
    insert: (place) => places.insert(place),
    insertMany: (batch) => places.insertMany(batch),
    get: (id) => places.get(id),
    visit: async (_id) => (await places.updateOne({ _id }, { $inc: { visits: 1 } })).modifiedCount,
    all: () => places.find().toArray(),
    equalTo: (field, value) => places.find({ filter: { [field]: value } }).toArray(),
    northOf: (zone, lat, limit) =>
      places.find({ filter: { zone, lat: { $gte: lat } }, sort: { lat: 1 }, limit }).toArray(),
    count: (zone) => places.countDocuments(zone === undefined ? {} : { zone }),
    countries: () => places.aggregate<Group>(BY_COUNTRY).toArray(),
    createIndex: (fields, unique = false) => places.createIndex(ascending(fields), { unique }),
    dropIndex: (index) => places.dropIndex(index),
  };
}

/** The gateway of a server. With `retryWrites`, the driver numbers its writes, and each takes a row of its session. */
export function openKvsGateway(retryWrites: boolean): OpenDocuments {
  return inNewFolder(async (folder) => {
    const server = await KvsServer.start(folder, "--mongodb-port", "0");
    const client = await connectDriver(server.mongodbUrl, { retryWrites });
    return {
      pid: server.pid,
      create: withNewNames((name) => driverPlaces(client.db("app"), name)),
      close: () => client.close().then(() => server.stop()),
    };
  });
}

/** A debug build, such as conda-forge's, would send every group to disk, to test that. Other builds do not. */
export const NO_EARLY_SPILLS: readonly string[] = [
  "--setParameter",
  "internalQuerySlotBasedExecutionHashAggIncreasedSpilling=never",
];

/** Only a replica set takes retryable writes, so for them the server is a set of one. */
export function openMongodb(retryWrites: boolean): OpenDocuments {
  return inNewFolder(async (folder) => {
    const server = await startMongodb(folder, retryWrites);
    if (typeof server === "string") return server;
    const { client, ...store } = server;
    return { ...store, create: withNewNames((name) => driverPlaces(client.db("app"), name)) };
  });
}

interface Mongodb extends Subject {
  readonly pid: number;
  readonly note: string;
  readonly client: MongoClient;
}

/** MongoDB with its driver, which retries writes if the server is a replica set. Returns a text if there is no MongoDB. */
export async function startMongodb(
  folder: string,
  isReplicaSet: boolean,
  ...more: readonly string[]
): Promise<Mongodb | string> {
  const flags = [...NO_EARLY_SPILLS, ...(isReplicaSet ? ["--replSet", "bench"] : []), ...more];
  const server = await Mongod.start(folder, ...flags);
  if (typeof server === "string") return server;
  if (isReplicaSet) await server.initiateReplicaSet();
  const options = { retryWrites: isReplicaSet, directConnection: true };
  const client = await connectDriver(server.url, options);
  const { debug } = await client.db("admin").command({ buildInfo: 1 });
  const kind = `${isReplicaSet ? " as a replica set of one" : ""}${debug === true ? ", a debug build" : ""}`;
  return {
    pid: server.pid,
    note: `MongoDB ${server.version}${kind}, j: true`,
    client,
    close: () => client.close().then(() => server.stop("SIGKILL")),
  };
}

/** The official driver, with its pool of up to 100 connections. It takes long to load, and most suites do without it. */
export async function connectDriver(
  url: string,
  options?: MongoClientOptions,
): Promise<MongoClient> {
  const driver = await import("mongodb");
  return driver.MongoClient.connect(url, { writeConcern: { w: 1, j: true }, ...options });
}

function driverPlaces(database: Db, name: string): Places {
  const places = database.collection<Place & { visits?: number }>(name);
  return {
    insert: (place) => places.insertOne(place),
    insertMany: (batch) => places.insertMany(batch),
    get: (_id) => places.findOne({ _id }),
    visit: async (_id) => (await places.updateOne({ _id }, { $inc: { visits: 1 } })).modifiedCount,
    all: () => places.find().toArray(),
    equalTo: (field, value) => places.find({ [field]: value }).toArray(),
    northOf: (zone, lat, limit) =>
      places.find({ zone, lat: { $gte: lat } }, { sort: { lat: 1 }, limit }).toArray(),
    count: (zone) => places.countDocuments(zone === undefined ? {} : { zone }),
    countries: () => places.aggregate<Group>(BY_COUNTRY).toArray(),
    createIndex: (fields, unique = false) => places.createIndex(ascending(fields), { unique }),
    dropIndex: (index) => places.dropIndex(index),
  };
}

/** Documents as JSON text in a column, indexes on expressions, prepared statements, a write-ahead log. */
export const openSqliteDocuments: OpenDocuments = inNewFolder(async (folder) => {
  const database = new DatabaseSync(join(folder, "sqlite.db"));
  database.exec(
    `pragma journal_mode = wal; pragma synchronous = full; pragma cache_size = -${CACHE_BYTES / 1024}`,
  );
  return {
    note: "SQLite serves its callers one after the other, and syncs each commit by itself",
    create: withNewNames((name) => sqlitePlaces(database, name)),
    close: async () => database.close(),
  };
});

function sqlitePlaces(database: DatabaseSync, table: string): Places {
  database.exec(`create table ${table} (id text primary key, body text) without rowid`);
  const member = (field: string): string => `body ->> '$.${field}'`;
  const finder = (rest: string): ((...values: (string | number)[]) => Promise<Place[]>) => {
    const select = database.prepare(`select body from ${table} ${rest}`);
    return async (...values) =>
      select.all(...values).map(({ body }) => JSON.parse(body as string) as Place);
  };
  const insert = database.prepare(`insert into ${table} values (?, ?)`);
  const visit = database.prepare(
    `update ${table} set body = json_set(body, '$.visits', coalesce(${member("visits")}, 0) + 1) where id = ?`,
  );
  const countAll = database.prepare(`select count(*) as n from ${table}`);
  const countZone = database.prepare(
    `select count(*) as n from ${table} where ${member("zone")} = ?`,
  );
  const countries = database.prepare(
    `select ${member("country")} as _id, count(*) as count from ${table} group by 1`,
  );
  const byId = finder("where id = ?");
  const byField: Partial<Record<Field, typeof byId>> = {};
  return {
    insert: async (place) => insert.run(place._id, JSON.stringify(place)),
    insertMany: async (batch) => {
      database.exec("begin");
      for (const place of batch) insert.run(place._id, JSON.stringify(place));
      database.exec("commit");
    },
    get: async (id) => (await byId(id))[0],
    visit: async (id) => Number(visit.run(id).changes),
    all: finder(""),
    equalTo: (field, value) => (byField[field] ??= finder(`where ${member(field)} = ?`))(value),
    northOf: finder(
      `where ${member("zone")} = ? and ${member("lat")} >= ? order by ${member("lat")} limit ?`,
    ),
    count: async (zone) =>
      Number((zone === undefined ? countAll.get() : countZone.get(zone))!["n"]),
    countries: async () => countries.all() as Group[],
    createIndex: async (fields, unique = false) => {
      const name = [table, ...fields].join("_");
      const kind = unique ? "unique index" : "index";
      database.exec(`create ${kind} ${name} on ${table} (${fields.map(member).join(", ")})`);
      return name;
    },
    dropIndex: async (name) => database.exec(`drop index ${name}`),
  };
}
