import { type DocumentValue, decodeDocument, encodeDocument } from "@kvs/codec";
import {
  type ClientTls,
  type Connection,
  type Environment,
  type MemoryBudget,
  isKvsError,
  sleep,
} from "@kvs/env";
import { CLUSTER_VERSION, FrameWriter, RequestCode, type Users } from "@kvs/protocol";
import {
  type JoinOptions,
  NetworkTls,
  ReplicatedNode,
  type RuledLimits,
  Server,
} from "@kvs/server";
import { Simulation, simulatedCertificate, simulatedCredentials } from "@kvs/sim/internal";
import { type ClientOptions } from "../../src/client-options.ts";
import { type ConnectedDatabase, connectWith } from "../../src/connect-with.ts";

export interface AccessOptions {
  /** Default: n1 alone. */
  readonly nodes?: readonly string[];
  readonly seed?: number;
  readonly isEncrypted?: boolean;
  /** Default: the user `root` exists. */
  readonly isEmpty?: boolean;
  /** After so many entries the cluster's log is truncated. Default: never. */
  readonly logEntries?: number;
  readonly historyMs?: number;
  readonly requestsMax?: number;
  readonly connectionsMax?: number;
  readonly ruledLimits?: Partial<RuledLimits>;
  /** Of the requests of n1. */
  readonly memory?: MemoryBudget;
}

export const THREE: readonly string[] = ["n1", "n2", "n3"];
export const ROOT: ClientOptions = { user: "root", password: "root's password" };
/** A host on which a node runs once it is given a token. */
export const SPARE = "n4";

/** Real nodes and clients in a simulation. Clients use the database `app` unless they say otherwise. */
export async function withAccess(
  options: AccessOptions,
  body: (world: AccessWorld) => Promise<void>,
): Promise<void> {
  const simulation = new Simulation({ seed: options.seed ?? 1 });
  const world = new AccessWorld(simulation, options);
  let isDone = false;
  simulation.addHost("client", {
    main: async (environment) => {
      await world.begin(environment);
      await body(world);
      isDone = true;
    },
  });
  await simulation.run({ until: () => isDone, untilMs: 600_000 });
  if (!isDone) throw new Error("the body did not end within ten virtual minutes");
}

export class AccessWorld {
  readonly simulation: Simulation;
  environment!: Environment;
  root!: ConnectedDatabase;
  users!: Users;
  readonly #options: AccessOptions;
  readonly #names: readonly string[];
  readonly servers = new Map<string, Server>();
  readonly #nodes = new Map<string, ReplicatedNode>();

  constructor(simulation: Simulation, options: AccessOptions) {
    this.simulation = simulation;
    this.#options = options;
    this.#names = options.nodes ?? ["n1"];
    simulation.addHost(SPARE, { main: () => Promise.resolve() });
    for (const name of this.#names) {
      simulation.addHost(name, { main: (environment) => this.#serve(environment, name) });
    }
  }

  async begin(environment: Environment): Promise<void> {
    this.environment = environment;
    await this.leader();
    this.root = await this.connect();
    if (this.#options.isEmpty !== true) await this.createRoot();
    this.users = this.root.users();
  }

  async createRoot(): Promise<void> {
    await this.root.users().create("root", { password: ROOT.password, roles: ["admin"] });
    await this.root.close();
    this.root = await this.connect(ROOT);
    this.users = this.root.users();
  }

  connect(options: ClientOptions = {}, database = "app"): Promise<ConnectedDatabase> {
    const scheme = this.#options.isEncrypted === true ? "kvss" : "kvs";
    const url = `${scheme}://${this.#names.join()}/${database}`;
    return connectWith(this.environment, url, { allowPlainCredentials: true, ...options });
  }

  /** Makes a user whose password is its name, and connects as that user. */
  async user(name: string, ...roles: string[]): Promise<ConnectedDatabase> {
    await this.users.create(name, { password: name, roles });
    return this.connect({ user: name, password: name });
  }

  /** A connection to one node that has said nothing yet. */
  async wire(host = "n1", path = "/v1", tls?: ClientTls): Promise<Wire> {
    const scheme = this.#options.isEncrypted === true ? "wss" : "ws";
    const url = `${scheme}://${host}:5000${path}`;
    return new Wire(this, await this.environment.network.connect(url, tls && { tls }));
  }

  /** A connection to one node, logged in with an API key if there is one. */
  async loggedIn(host: string, apiKey?: string): Promise<Wire> {
    const wire = await this.wire(host);
    const { code } = await wire.ask(helloOf(apiKey));
    if (code !== "ok") throw new Error(`the handshake was refused: ${code}`);
    return wire;
  }

  node(name: string): ReplicatedNode {
    return this.#nodes.get(name)!;
  }

  leader(): Promise<string> {
    return this.until(() => [...this.#nodes].find(([, node]) => node.accounts.isLeading)?.[0]);
  }

  async follower(): Promise<string> {
    const leader = await this.leader();
    return this.#names.find((name) => name !== leader)!;
  }

  /** Cuts a node off from the other nodes, and not from the clients. Returns what ends that. */
  isolate(name: string): () => void {
    const fault = this.simulation.network.partition([
      [name],
      [...this.#nodes.keys()].filter((other) => other !== name),
    ]);
    return () => fault.heal();
  }

  /** Cuts the power of a node, and waits until it listens again. */
  async restart(name: string): Promise<void> {
    this.#nodes.delete(name);
    this.simulation.host(name).crash();
    this.simulation.host(name).restart();
    await this.until(() => this.#nodes.get(name));
  }

  /** Puts a value under the key `k` until the leader's log has lost what it holds now. Needs `logEntries`. */
  async truncateLog(value: DocumentValue): Promise<void> {
    const { core } = this.node(await this.leader()).raft;
    const { commitIndex } = core;
    while (core.state.log.baseIndex <= commitIndex) {
      await this.root.kv.put("k", value);
      await this.sleep(100);
    }
  }

  /** Lets a node with an empty disk join, and waits until it listens. */
  async join(): Promise<void> {
    const { token } = await this.root.cluster().addNode();
    const ask: JoinOptions["ask"] = async (attempt, format) => {
      const node = { token, name: SPARE, address: `${SPARE}:5000`, version: CLUSTER_VERSION };
      const leader = this.node(await this.leader());
      return leader.joinCluster({ ...node, attempt, newestFormat: format });
    };
    const main = (environment: Environment): Promise<void> =>
      this.#serve(environment, SPARE, { seeds: [], ask });
    this.simulation.host(SPARE).kill();
    this.simulation.host(SPARE).restart(main);
    await this.until(() => this.#nodes.get(SPARE));
  }

  async until<T>(find: () => T | undefined | false): Promise<T> {
    for (let left = 30_000; left > 0; left--) {
      const found = find();
      if (found !== undefined && found !== false) return found;
      await this.sleep(1);
    }
    throw new Error("it did not come to hold within 30 virtual seconds");
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.environment.clock, ms);
  }

  async #serve(given: Environment, name: string, join?: JoinOptions): Promise<void> {
    const {
      isEncrypted = false,
      logEntries,
      requestsMax,
      connectionsMax,
      memory,
      ruledLimits = {},
    } = this.#options;
    const environment = memory !== undefined && name === "n1" ? { ...given, memory } : given;
    const credentials = simulatedCredentials(nodeCertificate(name));
    const tls = isEncrypted
      ? new NetworkTls(environment, { encryption: "required", credentials })
      : undefined;
    const names = join === undefined ? this.#names : [name];
    const node = await ReplicatedNode.open(environment, {
      cluster: { nodeName: name, nodes: names.map((host) => ({ name: host, host, port: 5000 })) },
      join,
      tls,
      store: {
        path: "data",
        memoryBytes: 1 << 20,
        segmentBytes: 64 << 10,
        historyMs: this.#options.historyMs,
      },
      raft: logEntries === undefined ? {} : { snapshotEntries: logEntries, keptEntries: 1 },
      onFailure: (error) => {
        throw error;
      },
    });
    const parts = { databases: node, clusterControl: node, peers: node, nodeId: name };
    const limits = {
      ...(requestsMax && { requestsMax }),
      ...(connectionsMax && { connectionsMax }),
    };
    const served = { ...parts, tls, host: name, insecure: true, limits, ruledLimits };
    this.servers.set(name, await Server.start(environment, served));
    this.#nodes.set(name, node);
  }
}

export function nodeCertificate(name: string, expiresAtMs?: number): string {
  const alternativeNames = [`URI:kvs://node/${name}`];
  return simulatedCertificate({
    commonName: name,
    alternativeNames,
    ...(expiresAtMs !== undefined && { expiresAtMs }),
  });
}

/** A request as plain values: its code, then its fields. */
export type Asked = readonly [code: number, ...fields: DocumentValue[]];

export interface Answered {
  /** `ok`, the code of the error, or that of the goodbye if the connection ended first. */
  readonly code: string;
  readonly fields: readonly DocumentValue[];
}

export function helloOf(apiKey: string | undefined, database = "app"): Asked {
  const credentials = apiKey === undefined ? null : { method: "key", text: apiKey };
  return [RequestCode.HELLO, encodeDocument({ versions: [1], database, client: "", credentials })];
}

/** A connection that sends what a proper client would not, and never tries again. */
export class Wire {
  isClosed = false;
  readonly #world: AccessWorld;
  readonly #connection: Connection;
  readonly #answers = new Map<DocumentValue | undefined, Answered>();
  #lastId = 0;

  constructor(world: AccessWorld, connection: Connection) {
    this.#world = world;
    this.#connection = connection;
    connection.start({
      frame: (bytes) => {
        for (const [id, status, ...fields] of decodeDocument(bytes.slice()) as DocumentValue[][]) {
          this.#answers.set(id, { code: status === 0 ? "ok" : (fields[0] as string), fields });
        }
      },
      closed: () => (this.isClosed = true),
    });
  }

  /** Sends requests in one frame, and returns the answer to the last. */
  ask(...requests: readonly Asked[]): Promise<Answered> {
    const frame = new FrameWriter();
    for (const [code, ...fields] of requests) {
      frame.beginRequest(fields.length, ++this.#lastId, code, 10_000);
      for (const field of fields) writeField(frame, field);
      frame.end();
    }
    const id = this.#lastId;
    if (!this.isClosed) this.#connection.send(frame.take());
    const ending = (): Answered => this.#answers.get(0) ?? { code: "closed", fields: [] };
    return this.#world.until(() => this.#answers.get(id) ?? (this.isClosed && ending()));
  }

  close(): void {
    this.#connection.close();
  }
}

/** The codec of documents would write the id of a session as a float, which the wire refuses. */
function writeField(frame: FrameWriter, field: DocumentValue): void {
  if (typeof field === "number" || typeof field === "bigint") frame.uint(Number(field));
  else if (typeof field === "string") frame.text(field);
  else if (typeof field === "boolean") frame.bool(field);
  else if (field instanceof Uint8Array) frame.bytes(field);
  else if (Array.isArray(field)) {
    frame.array(field.length);
    for (const element of field as DocumentValue[]) writeField(frame, element);
  } else frame.nil();
}

/** `ok`, or the code of the error with which a call fails. */
export async function codeOf(call: Promise<unknown>): Promise<string> {
  try {
    await call;
    return "ok";
  } catch (error) {
    if (isKvsError(error)) return error.code;
    throw error;
  }
}
