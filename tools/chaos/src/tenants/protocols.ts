/** The same few calls through each protocol of a server, so that a load is written once. */
import { type Agent, request } from "node:http";
import { text } from "node:stream/consumers";
import { type ConnectedDatabase } from "@kvs/client";
import { type ClientSession, type Document, type MongoClient } from "mongodb";
import { LOAD_MS } from "../confined-server.ts";

/** A tenant's way to a server. Its database and its user have the tenant's name. */
export interface Login {
  readonly name: string;
  readonly password: string;
  readonly apiKey: string;
  readonly port: number;
  readonly gatewayPort: number;
}

export interface Query {
  readonly filter?: Document;
  readonly sort?: Readonly<Record<string, 1 | -1>>;
}

/** What a database and a transaction can both do. */
export interface Calls {
  /** At most 4 MiB, which is the limit of HTTP. */
  insert(collection: string, documents: readonly Document[]): Promise<unknown>;
  /** Runs a pipeline with a short result. */
  aggregate(collection: string, pipeline: readonly Document[]): Promise<unknown>;
}

export interface Protocol extends Calls {
  readonly name: "native" | "http" | "driver";
  /** Reads the first results of a query or a pipeline, and leaves its cursor open. */
  openCursor(collection: string, query: Query | Document[]): Promise<unknown>;
  updateMany(collection: string, update: Document): Promise<unknown>;
  deleteMany(collection: string): Promise<unknown>;
  /** Resolves when the index is built. */
  createIndex(collection: string, key: Readonly<Record<string, 1 | "text">>): Promise<unknown>;
  /** Begins a transaction, which stays open. */
  begin(): Promise<Calls>;
}

/** @param clients Cursors and transactions are dealt out among them, because one connection may hold only so many. */
export function nativeProtocol(clients: readonly ConnectedDatabase[]): Protocol {
  let turn = 0;
  const next = (): ConnectedDatabase => clients[turn++ % clients.length]!;
  const callsOf = (within: () => Pick<ConnectedDatabase, "collection">): Calls => ({
    insert: (name, documents) => within().collection(name).insertMany(documents),
    aggregate: (name, pipeline) => within().collection(name).aggregate(pipeline).toArray(),
  });
  // A cursor that nothing refers to is closed when it is collected.
  const cursors: unknown[] = [];
  return {
    name: "native",
    ...callsOf(next),
    openCursor(name, query) {
      const collection = next().collection(name);
      const found = Array.isArray(query) ? collection.aggregate(query) : collection.find(query);
      const cursor = found[Symbol.asyncIterator]();
      cursors.push(cursor);
      return cursor.next();
    },
    updateMany: (name, update) => next().collection(name).updateMany({}, update, { atomic: false }),
    deleteMany: (name) => next().collection(name).deleteMany({}, { atomic: false }),
    createIndex: (name, key) => next().collection(name).createIndex(key),
    async begin() {
      const transaction = await next().begin({ timeoutMs: LOAD_MS });
      return callsOf(() => transaction);
    },
  };
}

export function httpProtocol(login: Login, agent: Agent): Protocol {
  const post = (path: string, body: unknown): Promise<Document> =>
    postJson(login, path, body, { agent });
  const callsOf = (suffix: string): Calls => ({
    insert: (name, documents) => post(`collections/${name}/documents${suffix}`, documents),
    aggregate: (name, pipeline) => post(`collections/${name}/aggregate${suffix}`, { pipeline }),
  });
  return {
    name: "http",
    ...callsOf(""),
    openCursor: (name, query) =>
      Array.isArray(query)
        ? post(`collections/${name}/aggregate`, { pipeline: query, pageSize: 1 })
        : post(`collections/${name}/find`, { ...query, pageSize: 1 }),
    updateMany: (name, update) => post(`collections/${name}/updateMany`, { filter: {}, update }),
    deleteMany: (name) => post(`collections/${name}/deleteMany`, { filter: {} }),
    async createIndex(name, key) {
      for (;;) {
        const { state } = await post(`collections/${name}/indexes`, { key });
        if (state !== "building") return;
      }
    },
    async begin() {
      const { transaction } = await post("transactions", { timeoutMs: LOAD_MS });
      return callsOf(`?transaction=${transaction}`);
    },
  };
}

export function driverProtocol(client: MongoClient): Protocol {
  const db = client.db();
  const callsOf = (options: { readonly session?: ClientSession }): Calls => ({
    // The driver writes an `_id` into each document.
    insert: (name, documents) =>
      db.collection(name).insertMany(
        documents.map((each) => ({ ...each })),
        options,
      ),
    aggregate: (name, pipeline) =>
      db
        .collection(name)
        .aggregate([...pipeline], options)
        .toArray(),
  });
  return {
    name: "driver",
    ...callsOf({}),
    openCursor: (name, query) =>
      (Array.isArray(query)
        ? db.collection(name).aggregate(query, { batchSize: 1 })
        : db.collection(name).find(query.filter ?? {}, { batchSize: 1, sort: query.sort ?? {} })
      ).next(),
    updateMany: (name, update) => db.collection(name).updateMany({}, update),
    deleteMany: (name) => db.collection(name).deleteMany({}),
    createIndex: (name, key) => db.collection(name).createIndex(key),
    begin() {
      const session = client.startSession();
      session.startTransaction();
      return Promise.resolve(callsOf({ session }));
    },
  };
}

export function driverUrl({ name, password, gatewayPort }: Login): string {
  return `mongodb://${name}:${password}@127.0.0.1:${gatewayPort}/${name}?directConnection=true`;
}

/**
 * @param path Below the tenant's database.
 * @param options Without an agent, the request has a connection of its own.
 * @throws {Error} whose `code` is that of the answer, or else its status.
 */
export function postJson(
  { name, apiKey, port }: Login,
  path: string,
  body: unknown,
  options: { readonly agent?: Agent; readonly headers?: Readonly<Record<string, string>> } = {},
): Promise<Document> {
  const { promise, resolve, reject } = Promise.withResolvers<Document>();
  const headers = { authorization: `Bearer ${apiKey}`, ...options.headers };
  const url = `http://127.0.0.1:${port}/v1/databases/${name}/${path}`;
  request(url, { method: "POST", headers, agent: options.agent ?? false }, (answer) => {
    text(answer).then((json) => {
      const parsed = (json.startsWith("{") ? JSON.parse(json) : {}) as Document;
      if (answer.statusCode! < 300) return resolve(parsed);
      const { code = `HTTP_${answer.statusCode}`, message = code } = parsed["error"] ?? {};
      return reject(Object.assign(new Error(message), { code }));
    }, reject);
  })
    .on("error", reject)
    .end(JSON.stringify(body));
  return promise;
}
