/** Real nodes with gateways in a simulation, and clients that speak MongoDB's protocol to them. */
import { concatBytes } from "@kvs/codec/internal";
import { type ByteStream, type Environment, isKvsError, sleep } from "@kvs/env";
import { ReplicatedNode, Server } from "@kvs/server";
import { Simulation } from "@kvs/sim";
import { type Document, Long, UUID, deserialize, serialize } from "bson";
import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { Gateway } from "../../src/gateway.ts";
import { SMALL_STORE } from "../world.ts";

export const NODES: readonly string[] = ["n1", "n2", "n3"];
const PORT = 27_017;
/** Header, flags, and the kind of the section. */
const HEAD_BYTES = 21;

interface ClusterOptions {
  readonly seed?: number;
  readonly names?: readonly string[];
  /** The virtual time that the body may take. */
  readonly untilMs?: number;
  readonly insertionOrder?: boolean;
  readonly historyMs?: number;
}

export async function withCluster(
  { seed = 1, names = NODES, untilMs = 600_000, insertionOrder, historyMs = 0 }: ClusterOptions,
  body: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  const simulation = new Simulation({ seed });
  const nodes = names.map((name) => ({ name, host: name, port: 5000 }));
  for (const host of names) {
    simulation.addHost(host, {
      main: async (environment) => {
        const cluster = { nodeName: host, nodes };
        const node = await ReplicatedNode.open(environment, {
          cluster,
          store: { ...SMALL_STORE, historyMs },
        });
        const roles = { databases: node, clusterControl: node, peers: node, nodeId: host };
        const server = await Server.start(environment, {
          ...roles,
          host,
          port: 5000,
          insecure: true,
        });
        await Gateway.start(environment, {
          host: server.gatewayHost,
          port: PORT,
          setName: "kvs",
          insertionOrder,
        });
      },
    });
  }
  let isDone = false;
  simulation.addHost("client", {
    main: async (environment) => {
      await body(new Cluster(simulation, environment, names));
      isDone = true;
    },
  });
  await simulation.run({ until: () => isDone, untilMs });
  if (!isDone) throw new Error("the body did not end in time");
}

export class Cluster {
  readonly simulation: Simulation;
  readonly environment: Environment;
  readonly #names: readonly string[];
  /** Connections without a command, by node. */
  readonly #idle = new Map<string, Line[]>();

  constructor(simulation: Simulation, environment: Environment, names: readonly string[]) {
    this.simulation = simulation;
    this.environment = environment;
    this.#names = names;
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.environment.clock, ms);
  }

  /**
   * Lets a long time pass on a single node that has no work. Its ticks would take most of a test's time, so the node stands still
   * until the last five seconds, while its clock runs. In the deep run, it ticks throughout.
   */
  idle(ms: number): Promise<void> {
    const pauseMs = fixtureSize(ms - 5000, 0);
    if (pauseMs > 0) this.simulation.host(this.#names[0]!).pause(pauseMs);
    return this.sleep(ms);
  }

  /** Waits for a node that says that it leads, as a driver does. */
  async primary(except?: string): Promise<string> {
    for (; ; await this.sleep(50)) {
      for (const node of this.#names.filter((name) => name !== except)) {
        const hello = await this.ask(node, { hello: 1 }, 50);
        if (hello?.["isWritablePrimary"] === true) return node;
      }
    }
  }

  /** The answer; `undefined` after an error of the network, or `timeoutMs`. The command may then still be under way. */
  async ask(node: string, command: Document, timeoutMs = 100_000): Promise<Document | undefined> {
    const idle = this.#idle.get(node) ?? [];
    this.#idle.set(node, idle);
    const line = idle.pop() ?? (await this.connect(node));
    if (line === undefined) return undefined;
    const isOfAdmin = /(?:Transaction|Sessions?)$/u.test(Object.keys(command)[0]!);
    const answer = line.ask({ ...command, $db: command["$db"] ?? (isOfAdmin ? "admin" : "app") });
    const { promise: late, resolve } = Promise.withResolvers<undefined>();
    const timer = this.environment.clock.schedule(timeoutMs, () => resolve(undefined));
    void answer.then((reply) => reply && idle.push(line));
    return Promise.race([answer, late]).finally(() => timer.cancel());
  }

  session(): Session {
    return new Session(this.environment.random.fill(new Uint8Array(16)));
  }

  async connect(host: string): Promise<Line | undefined> {
    try {
      return new Line(
        await this.environment.network.connectStream!({ host, port: PORT, timeoutMs: 50 }),
      );
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return undefined;
    }
  }
}

/** The members that commands of one session have. */
export class Session {
  readonly lsid: Document;

  constructor(id: Uint8Array) {
    this.lsid = { id: new UUID(id) };
  }

  write(number: number): Document {
    return { lsid: this.lsid, txnNumber: Long.fromNumber(number) };
  }

  start(number: number): Document {
    return { ...this.within(number), startTransaction: true };
  }

  within(number: number): Document {
    return { ...this.write(number), autocommit: false };
  }

  commit(number: number): Document {
    return { commitTransaction: 1, ...this.within(number) };
  }

  abort(number: number): Document {
    return { abortTransaction: 1, ...this.within(number) };
  }
}

/** A connection, with one command at a time. */
class Line {
  readonly #stream: ByteStream;
  #received: Uint8Array = new Uint8Array(0);
  #answer: ((reply: Document | undefined) => void) | undefined;
  #isClosed = false;

  constructor(stream: ByteStream) {
    this.#stream = stream;
    stream.start({
      data: (chunk) => {
        const bytes = Buffer.from((this.#received = concatBytes([this.#received, chunk])));
        if (bytes.length < 4 || bytes.length < bytes.readInt32LE(0)) return;
        this.#received = new Uint8Array(0);
        this.#answer!(deserialize(bytes.subarray(HEAD_BYTES)));
      },
      closed: () => {
        this.#isClosed = true;
        this.#answer?.(undefined);
      },
    });
  }

  ask(command: Document): Promise<Document | undefined> {
    const message = Buffer.concat([Buffer.alloc(HEAD_BYTES), serialize(command)]);
    message.writeInt32LE(message.length, 0);
    message.writeInt32LE(2013, 12);
    this.#stream.write(new Uint8Array(message));
    return new Promise((resolve) =>
      this.#isClosed ? resolve(undefined) : (this.#answer = resolve),
    );
  }
}
