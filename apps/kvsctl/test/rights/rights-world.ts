/** A node with classified data of every kind, and callers that reach it over each protocol on loopback. */
import { type ConnectedDatabase, connectWith } from "@kvs/client/internal";
import { type Environment, MemoryDisk, type TlsCredentials, hashesOf } from "@kvs/env/internal";
import { createHttpGateway } from "@kvs/http";
import { Gateway } from "@kvs/mongodb";
import { TlsFiles, createNodeEnvironment } from "@kvs/node/internal";
import { type AccountChange, type Database, scramVerifier } from "@kvs/protocol/internal";
import { NetworkTls, ReplicatedNode, Server } from "@kvs/server";
import { MongoClient } from "mongodb";
import { createHmac } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { Agent, type IncomingMessage, request } from "node:http";
import { Agent as TlsAgent } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { json } from "node:stream/consumers";
import { type KeyPair, issue, makeAuthority } from "../../src/certificates/authority.ts";

/** Every value that needs the right under test has this word, and nothing else has it. */
export const MARK = "classified";
export const PASSWORD = "a long password";
/** The collections that hold such values. Every caller may read `lobby`, and the name of the view `shown`. */
export const GUARDED: readonly string[] = ["secret", "log", "points", "_kvs.queue.jobs"];

const HOST = "127.0.0.1";
const JWT_SECRET = Buffer.alloc(32, 7);
const DAY_MS = 86_400_000;

/** What a caller shows. `bearer` is a token of HTTP's login. */
export interface Login {
  readonly user?: string;
  readonly password?: string;
  readonly apiKey?: string;
  readonly jwt?: string;
  readonly bearer?: string;
  readonly tls?: KeyPair & { readonly authority: string };
}

export class RightsWorld {
  readonly environment: Environment = { ...createNodeEnvironment(), disk: new MemoryDisk() };
  node!: ReplicatedNode;
  /** The database `app`, without a login. */
  app!: Database;
  #authority!: KeyPair;
  #credentials!: TlsCredentials;

  async start(): Promise<void> {
    this.node = await ReplicatedNode.open(this.environment, {
      cluster: { nodeName: "n1", nodes: [{ name: "n1", host: HOST, port: 1 }] },
      store: { path: "data", memoryBytes: 4 << 20, segmentBytes: 1 << 20, historyMs: DAY_MS },
    });
    this.app = await this.node.open("app");
    await fill(this.app);
    const verifier = await this.verifier(PASSWORD);
    await this.change({ action: "createUser", name: "root", grant: ["admin"], verifier });
    this.#authority = await makeAuthority(validity());
    this.#credentials = await credentialsOf(await this.certificate("n1"));
    await using ports = await this.listen();
    const root = await ports.mongodb({ user: "root", password: PASSWORD });
    await root.db().createCollection("shown", { viewOn: "secret", pipeline: [] });
  }

  change(change: AccountChange): Promise<void> {
    return this.node.accounts.change(change, {});
  }

  verifier(password: string): ReturnType<typeof scramVerifier> {
    return scramVerifier(hashesOf(this.environment), this.environment.random, password, 4096);
  }

  async certificate(commonName: string): Promise<NonNullable<Login["tls"]>> {
    const own = commonName === "n1" ? { nodeName: "n1", hosts: [HOST] } : {};
    const holder = { commonName, usages: ["server", "client"], ...own, ...validity() } as const;
    return { ...(await issue(this.#authority, holder)), authority: this.#authority.certificate };
  }

  /** Opens new ports, so that the failed logins of one case do not throttle those of the next. */
  async listen(): Promise<Ports> {
    const { environment, node } = this;
    const tls = new NetworkTls(environment, {
      encryption: "optional",
      credentials: this.#credentials,
    });
    const keys = async (): Promise<string> =>
      JSON.stringify({ kty: "oct", k: JWT_SECRET.toString("base64url") });
    const server = await Server.start(environment, {
      databases: node,
      clusterControl: node,
      nodeId: node.name,
      port: 0,
      tls,
      login: { jwt: { issuer: "issuer", audience: "kvs", algorithms: ["HS256"], keys } },
      httpGateway: () => createHttpGateway(environment),
    });
    node.listensAt(`${HOST}:${server.port}`);
    const config = { host: server.gatewayHost, port: 0, isolation: "snapshot" } as const;
    return new Ports(environment, server, await Gateway.start(environment, config));
  }
}

/** The ports of a server, and the clients that have connected to them. */
export class Ports implements AsyncDisposable {
  readonly server: Server;
  readonly #environment: Environment;
  readonly #gateway: Gateway;
  readonly #closers: (() => unknown)[] = [];

  constructor(environment: Environment, server: Server, gateway: Gateway) {
    this.#environment = environment;
    this.server = server;
    this.#gateway = gateway;
  }

  async native(login: Login): Promise<ConnectedDatabase> {
    const url = `${login.tls ? "kvss" : "kvs"}://${HOST}:${this.server.port}/app`;
    const database = await connectWith(this.#environment, url, login);
    this.#closers.push(() => database.close());
    return database;
  }

  http(login: Login): HttpCaller {
    const { tls } = login;
    const agent = tls
      ? new TlsAgent({ keepAlive: true, ca: tls.authority, cert: tls.certificate, key: tls.key })
      : new Agent({ keepAlive: true });
    this.#closers.push(() => agent.destroy());
    return new HttpCaller(
      `${tls ? "https" : "http"}://${HOST}:${this.server.port}/v1`,
      agent,
      login,
    );
  }

  mongodb({ user, password, tls }: Login): Promise<MongoClient> {
    const client = new MongoClient(`mongodb://${HOST}:${this.#gateway.port}/app`, {
      directConnection: true,
      serverMonitoringMode: "poll",
      ...(tls
        ? {
            authMechanism: "MONGODB-X509",
            tls: true,
            ca: tls.authority,
            cert: tls.certificate,
            key: tls.key,
          }
        : { auth: { username: user!, password: password! } }),
    });
    this.#closers.push(() => client.close());
    return client.connect();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#closers.map((close) => close()));
    await this.server.close();
  }
}

export class HttpCaller {
  readonly #url: string;
  readonly #agent: Agent;
  readonly #headers: Readonly<Record<string, string>>;

  constructor(
    url: string,
    agent: Agent,
    { user, password, apiKey, jwt, bearer = apiKey ?? jwt }: Login,
  ) {
    this.#url = url;
    this.#agent = agent;
    const basic = user && `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`;
    const authorization = bearer === undefined ? basic : `Bearer ${bearer}`;
    this.#headers = authorization === undefined ? {} : { authorization };
  }

  /** Sends a request such as `GET ~/keys/a`, where `~` is the database `app`. It throws the error of an answer. */
  async ask(
    line: string,
    body?: object,
    headers?: Record<string, string>,
  ): Promise<Record<string, string>> {
    const response = await this.#send(line, body, headers);
    if (response.statusCode !== 204) return (await json(response)) as Record<string, string>;
    response.resume();
    return {};
  }

  /** The events of a stream that have data. It throws the error of a failure. */
  async *events(path: string, headers?: Record<string, string>): AsyncGenerator {
    const input = await this.#send(`GET ${path}`, undefined, headers);
    input.on("error", () => undefined); // the lines end with it
    for await (const line of createInterface({ input })) {
      if (!line.startsWith("data: ")) continue;
      const data = JSON.parse(line.slice("data: ".length)) as { error?: unknown };
      if (data.error !== undefined) throw data.error;
      yield data;
    }
  }

  async #send(
    line: string,
    body?: object,
    more?: Record<string, string>,
  ): Promise<IncomingMessage> {
    const [method, path] = line.replace("~", "/databases/app").split(" ");
    const options = { method, agent: this.#agent, headers: { ...this.#headers, ...more } };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(this.#url + path, options, resolve)
        .on("error", reject)
        .end(body && JSON.stringify(body));
    });
    if (response.statusCode! < 400) return response;
    throw ((await json(response)) as { error: unknown }).error;
  }
}

export function jwtFor(sub: string, roles: readonly string[]): string {
  const claims = { iss: "issuer", aud: "kvs", sub, roles, exp: (Date.now() + DAY_MS) / 1000 };
  const parts = [{ alg: "HS256" }, claims].map((part) =>
    Buffer.from(JSON.stringify(part)).toString("base64url"),
  );
  return [
    ...parts,
    createHmac("sha256", JWT_SECRET).update(parts.join(".")).digest("base64url"),
  ].join(".");
}

async function fill(app: Database): Promise<void> {
  const secret = app.collection("secret");
  await app.setChangeRetention({ mode: "on" });
  await app.createCollection("log", { capped: true, size: 1 << 20 });
  await app.createCollection("points", { timeseries: { timeField: "at" } });
  for (const n of [1, 2, 3, 4]) {
    const place = { type: "Point", coordinates: [n, 0] };
    await secret.insert({
      _id: `${MARK}${n}`,
      text: `${MARK} ${n}`,
      n,
      group: 1,
      embedding: [n, 1],
      place,
    });
    await app.collection("lobby").insert({ group: 1 });
    await app.collection("points").insert({ at: new Date(n), text: MARK });
    await app.kv.put(`key${n}`, MARK);
  }
  await app.collection("log").insert({ text: MARK });
  await secret.createIndex({ n: 1 }, { unique: true, sparse: true });
  await secret.createIndex({ text: "search" });
  await secret.setRules({
    let: { all: { from: "secret", match: {}, field: "text" } },
    read: { text: { $in: "$$all" } },
  });
  await secret.createIndex({ place: "2dsphere" });
  await secret.createIndex({ embedding: "vector" }, { dimensions: 2, similarity: "euclidean" });
}

function validity(): { from: Date; until: Date } {
  return { from: new Date(Date.now() - DAY_MS), until: new Date(Date.now() + 90 * DAY_MS) };
}

async function credentialsOf(texts: NonNullable<Login["tls"]>): Promise<TlsCredentials> {
  const folder = await mkdtemp(join(tmpdir(), "kvs-rights-"));
  try {
    for (const [name, text] of Object.entries(texts)) await writeFile(join(folder, name), text);
    const [certificate, key, authority] = [
      join(folder, "certificate"),
      join(folder, "key"),
      join(folder, "authority"),
    ];
    return (await TlsFiles.open({ certificate, key, authority })).credentials;
  } finally {
    await rm(folder, { recursive: true });
  }
}
