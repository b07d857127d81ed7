/**
 * Writes the data of one fixture: `node make-data.ts NAME FOLDER FORMAT`. `make-fixtures.ts` runs it beside the packages of
 * the release. Today's types check it too: a program that was written for the release still compiles.
 */
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { connect, connectWith } from "@kvs/client/internal";
import { encodeDocument, encodeKey } from "@kvs/codec";
import { type ConnectionHandlers, type Environment, type KeyProvider } from "@kvs/env";
import { createNodeEnvironment, fileKeyProvider, newMasterKeyLine } from "@kvs/node/internal";
import { type Database, type HostedDatabase, type PreparedTransaction } from "@kvs/protocol";
import { open } from "@kvs/query";
import { openEngine } from "@kvs/query/engine/internal";
import { decodeFrame } from "@kvs/raft/internal";
import { type ClusterNode, ReplicatedNode, Server } from "@kvs/server";
import { type DatabaseContent, fill, readContent, toPlain } from "./content.ts";
import type * as laterFeatures from "./features.ts";

/** What a fixture holds, as the program said that made it: `manifest.json` beside its data. */
export interface Manifest {
  /** Milliseconds since 1970: some values expire an hour later. */
  readonly createdMs: number;
  readonly databases: Readonly<Record<string, DatabaseContent>>;
  readonly inDoubt: readonly PreparedTransaction[];
  /** Writes with numbers that were executed: to repeat one changes nothing, and answers its version. */
  readonly writes?: readonly ExecutedWrite[];
  /** From format 2 on. */
  readonly features?: laterFeatures.Features | undefined;
  readonly accounts?: laterFeatures.Accounts | undefined;
  /** The list of a cluster's founders. */
  readonly nodes?: readonly ClusterNode[];
}

export interface ExecutedWrite {
  readonly key: string;
  readonly session: number;
  readonly sequence: number;
  readonly version: number;
}

/** Small files: a fixture is some ten kilobytes. */
export const SMALL_FILES: { readonly memoryBytes: number; readonly segmentBytes: number } = {
  memoryBytes: 4 << 20,
  segmentBytes: 64 << 10,
};
/** A server by itself. */
export const ALONE: readonly ClusterNode[] = [{ name: "node-1", host: "127.0.0.1", port: 0 }];

/** Absent beside the first release, whose packages lack what that module imports. */
type LaterFeatures = typeof laterFeatures;

export const DATA_MAKERS: Readonly<
  Record<string, (folder: string, later?: LaterFeatures) => Promise<void>>
> = {
  /** A program opened them itself, and closed them. */
  async embedded(folder, later) {
    const database = await open(join(folder, "data"), SMALL_FILES);
    await fill(database);
    const features = await later?.useFeatures(database);
    await database.checkpoint();
    await writeManifest(folder, [database], { features });
    await database.close();
  },

  /** The program died: recovery reads its log, compressed, and finds a prepared transaction. */
  async crashed(folder, later) {
    const compression = { values: true, log: true };
    const database = await open(join(folder, "data"), { ...SMALL_FILES, compression });
    await fill(database);
    const features = await later?.useFeatures(database);
    await database.checkpoint();
    await database.kv.put("after the checkpoint", { is: "in the log" });
    await prepare(database);
    await writeManifest(folder, [database], { features });
    crash();
  },

  /** A server that was stopped in good order: a cluster of one, with two databases. */
  async server(folder, later) {
    const running = await startNode({ name: "node-1", path: join(folder, "data"), nodes: ALONE });
    const database = await running.node.open("default");
    const other = await running.node.open("other");
    await fill(database);
    const features = await later?.useFeatures(database);
    await other.kv.put("in", "another database");
    const writes = await writeNumbered(database);
    const accounts = await later?.makeAccounts(`kvs://127.0.0.1:${running.server.port}/default`);
    await writeManifest(folder, [database, other], { writes, features, accounts });
    await running.close();
  },

  /** A server that encrypts them died after a change of keys; the master key lies beside them. */
  async encrypted(folder, later) {
    const keyFile = join(folder, "master.keys");
    writeFileSync(keyFile, `${newMasterKeyLine("fixture")}\n`, { mode: 0o600 });
    const provider = fileKeyProvider(keyFile);
    const path = join(folder, "data");
    const { node } = await startNode({ name: "node-1", path, nodes: ALONE, provider });
    const database = await node.open("default");
    await fill(database);
    const features = await later?.useFeatures(database);
    await node.store.rotateKeys();
    await database.kv.put("after the change of keys", true);
    await writeManifest(folder, [database], { features });
    crash();
  },

  /**
   * Three nodes died at once, one of them with an image of the others' data, for it had been away. Beside their data is
   * what they said to each other.
   */
  async cluster(folder, later) {
    const frames: RecordedFrame[] = [];
    const environment = recording(frames);
    const ports = [await freePort(), await freePort(), await freePort()];
    const nodes = ports.map((port, at) => ({ name: `n${at + 1}`, host: "127.0.0.1", port }));
    const start = (name: string): Promise<RunningNode> =>
      startNode({ name, nodes, path: join(folder, "data", name), environment });
    // A cluster of the second release is founded only once all founders have answered.
    const [away, ...running] = await Promise.all([later && start("n3"), start("n1"), start("n2")]);
    const patience = { timeoutMs: 240_000, connectTimeoutMs: 240_000 };
    const client = await connect(`kvs://127.0.0.1:${ports[0]}/default`, patience);
    if (away !== undefined) {
      await client.kv.put("founded", true);
      while (away.node.status().appliedIndex === 0) await wait(20);
      await away.close();
    }
    await fill(client);
    const isCut = ({ node }: RunningNode): boolean => node.raft.core.state.log.baseIndex > 0;
    for (let at = 0; !running.every(isCut); at++) {
      await client.kv.put("until the log was cut", at);
      await wait(5); // what is applied is durable half a second later
    }
    running.push(await start("n3"));
    while (!existsSync(join(folder, "data/n3/state-1"))) await wait(20);

    const { node } = running.find((each) => each.node.status().role === "leader")!;
    const database = await node.open("default");
    const writes = await writeNumbered(database);
    const features = await later?.useFeatures(database);
    await prepare(client);
    for (const each of running) await (await each.node.open("default")).kv.get("text");
    const { commitIndex } = node.status();
    while (running.some((each) => each.node.status().appliedIndex < commitIndex)) await wait(20);
    await writeManifest(folder, [database], { writes, nodes, features });
    await node.transferLeadership(undefined);
    const { clusterId: cluster } = node.status();
    writeFileSync(join(folder, "peers.json"), JSON.stringify(oneOfEachKind(frames, cluster)));
    crash();
  },

  /** What a client and a server said to each other. */
  async wire(folder) {
    const running = await startStoreServer(join(folder, "store"));
    const { port } = running.server;
    const frames: RecordedFrame[] = [];
    const client = await connectWith(recording(frames), `kvs://127.0.0.1:${port}/default`);
    await useAll(client);
    await client.close();
    await running[Symbol.asyncDispose]();
    rmSync(join(folder, "store"), { recursive: true });
    writeFileSync(join(folder, "frames.json"), JSON.stringify(frames));
  },

  /** What `kvsctl copy` and `kvsctl export` wrote. */
  async copied(folder, later) {
    const path = join(folder, "stopped");
    const running = await startNode({ name: "node-1", path, nodes: ALONE });
    const database = await running.node.open("default");
    await fill(database);
    const features = await later?.useFeatures(database);
    await writeManifest(folder, [database], { features });
    const url = `kvs://127.0.0.1:${running.server.port}/default`;
    mkdirSync(join(folder, "data"));
    for (const name of ["people.jsonl", "values.json"]) {
      const [collection] = name.split(".");
      await kvsctl("--url", url, "export", collection!, join(folder, "data", name));
    }
    await running.close();
    await kvsctl("copy", join(folder, "data/copy"), "--data-dir", path);
    rmSync(path, { recursive: true });
  },
};

if (import.meta.main) {
  const [name, folder, format] = process.argv.slice(2);
  await DATA_MAKERS[name!]!(
    folder!,
    Number(format) > 1 ? await import("./features.ts") : undefined,
  );
}

/** One frame of a connection. */
export interface RecordedFrame {
  /** Of the URL that the connection was opened at. */
  readonly path: string;
  readonly isAnswer: boolean;
  readonly base64: string;
}

/** A server of one store, whose answers are the same each time but for versions. */
export async function startStoreServer(
  path: string,
): Promise<AsyncDisposable & { readonly server: Server }> {
  const environment = createNodeEnvironment();
  const store = await openEngine(environment, { ...SMALL_FILES, path });
  const server = await Server.start(environment, { databases: store.engine, port: 0 });
  return {
    server,
    async [Symbol.asyncDispose]() {
      await server.close();
      await store.close();
    },
  };
}

/** Frames that nodes sent to each other, and what they mean. */
export interface PeerFrames {
  readonly cluster: number;
  readonly frames: readonly { readonly base64: string; readonly messages: unknown }[];
}

/** The first frame in which each kind of message came. */
function oneOfEachKind(recorded: readonly RecordedFrame[], cluster: number): PeerFrames {
  const seen = new Set<string>();
  const frames: PeerFrames["frames"][number][] = [];
  for (const { base64, path } of recorded) {
    if (path !== "/peer") continue;
    const bytes = Uint8Array.from(Buffer.from(base64, "base64"));
    if (Buffer.from(bytes.subarray(0, 20)).includes("KVSRAFT")) continue; // a greeting
    const { messages } = decodeFrame(bytes, { cluster });
    if (messages.every(({ type }) => seen.has(type))) continue;
    for (const { type } of messages) seen.add(type);
    frames.push({ base64, messages: toPlain(messages) });
  }
  return { cluster, frames };
}

/** The real world, in which connections note what is sent and received. */
function recording(frames: RecordedFrame[]): Environment {
  const environment = createNodeEnvironment();
  const { network } = environment;
  return {
    ...environment,
    network: {
      listen: (options) => network.listen(options),
      request: (url, options) => network.request(url, options),
      async connect(url, options) {
        const connection = await network.connect(url, options);
        const path = new URL(url).pathname;
        const note = (isAnswer: boolean, bytes: Uint8Array): void => {
          frames.push({ path, isAnswer, base64: Buffer.from(bytes).toString("base64") });
        };
        const start = connection.start.bind(connection);
        const send = connection.send.bind(connection);
        return Object.assign(connection, {
          start(handlers: ConnectionHandlers) {
            const frame = (bytes: Uint8Array): void => {
              note(true, bytes);
              handlers.frame(bytes);
            };
            start({ ...handlers, frame, drained: () => handlers.drained?.() });
          },
          send(bytes: Uint8Array) {
            note(false, bytes);
            return send(bytes);
          },
        });
      },
    },
  };
}

/** Asks for something of each kind, one after the other. */
async function useAll(database: Database): Promise<void> {
  const { kv } = database;
  await kv.put("a", { x: 1 });
  await kv.put("b", [new Date(0), 2n ** 60n], { ttlMs: 1e9 });
  await kv.get("a");
  await kv.getEntry("b");
  await kv.put("a", 2, { ifVersion: 1 }).catch(() => undefined);
  await kv.batch([
    { type: "put", key: "c", value: 3 },
    { type: "delete", key: "b" },
  ]);
  for await (const { key } of kv.scan()) if (key === "never") break;
  await kv.delete("c");
  const things = database.collection("things");
  await things.insertMany([{ _id: "1", n: 1 }, { _id: "2", n: 2 }, { _id: "3" }]);
  await things.insert({ _id: "1" }).catch(() => undefined);
  await things.get("1");
  await things.update("1", { n: 5 });
  await things.delete("3");
  await things.find({ filter: { n: { $gte: 1 } }, sort: { n: -1 } }).toArray();
  await things.find({ filter: { n: 5 } }).count();
  const transaction = await database.begin();
  await transaction.put("t", 1);
  await transaction.getForUpdate("a");
  const savepoint = await transaction.savepoint();
  await transaction.put("t", 2);
  await transaction.rollbackTo(savepoint);
  await transaction.commit();
  await (await database.begin("snapshot")).rollback();
  await prepare(database);
  await database.commitPrepared("decide me");
  await database.checkpoint();
}

/** Notes all that databases hold. */
async function writeManifest(
  folder: string,
  databases: readonly Database[],
  more: Pick<Manifest, "writes" | "nodes" | "features" | "accounts"> = {},
): Promise<void> {
  const contents: Record<string, DatabaseContent> = {};
  for (const database of databases) contents[database.name] = await readContent(database);
  const inDoubt = await databases[0]!.inDoubt();
  const manifest: Manifest = { createdMs: Date.now(), ...more, inDoubt, databases: contents };
  writeFileSync(join(folder, "manifest.json"), JSON.stringify(manifest));
}

async function prepare(database: Database): Promise<void> {
  const transaction = await database.begin();
  await transaction.put("prepared", "not decided");
  await transaction.prepare("decide me", { coordinator: "fixture" });
}

/** Writes as a client does that may have to repeat them. */
async function writeNumbered(database: HostedDatabase): Promise<readonly ExecutedWrite[]> {
  const writes: ExecutedWrite[] = [];
  const session = await database.replica!.openSession();
  for (let sequence = 1; sequence <= 3; sequence++) {
    const key = `numbered ${sequence}`;
    const write = { session, sequence, floor: 1, isRepeated: false };
    const options = { ifVersion: undefined, ttlMs: undefined, write };
    const version = await database.putRaw(encodeKey(key), encodeDocument("once"), options);
    writes.push({ key, session, sequence, version });
  }
  return writes;
}

/** Ends the process as a crash does: nothing is closed. */
export function crash(): void {
  process.kill(process.pid, "SIGKILL");
}

export interface NodeOptions {
  readonly name: string;
  /** The data directory. */
  readonly path: string;
  readonly nodes: readonly ClusterNode[];
  readonly provider?: KeyProvider;
  /** Default: the real one. */
  readonly environment?: Environment;
}

export interface RunningNode {
  readonly node: ReplicatedNode;
  readonly server: Server;
  close(): Promise<void>;
}

/** Starts a node of a cluster, and its server. */
export async function startNode(options: NodeOptions): Promise<RunningNode> {
  const { name, path, nodes, provider, environment = createNodeEnvironment() } = options;
  const node = await ReplicatedNode.open(environment, {
    cluster: { nodeName: name, nodes },
    store: { path, ...SMALL_FILES, ...(provider !== undefined && { encryption: { provider } }) },
    raft: { snapshotEntries: 60, keptEntries: 20 },
  });
  const { port } = nodes.find((each) => each.name === name)!;
  const parts = { databases: node, clusterControl: node, peers: node, nodeId: name };
  const server = await Server.start(environment, { ...parts, port });
  return {
    node,
    server,
    async close() {
      await server.close();
      await node.close();
    },
  };
}

async function kvsctl(...words: readonly string[]): Promise<void> {
  const program = fileURLToPath(new URL("../../../apps/kvsctl/bin/kvsctl.js", import.meta.url));
  await promisify(execFile)(process.execPath, [program, ...words]);
}

export function freePort(): Promise<number> {
  return new Promise((resolve) => {
    const listener = createServer().listen(0, "127.0.0.1", () => {
      const { port } = listener.address() as { readonly port: number };
      listener.close(() => resolve(port));
    });
  });
}
