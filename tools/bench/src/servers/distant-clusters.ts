/** Three nodes that reach each other over delayed links. A client is next to the leader. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { DelayingProxy } from "@kvs/chaos-tool/delaying-proxy";
import { connect } from "@kvs/client";
import { Mongod } from "@kvs/oracle-tool/mongod";
import { freePorts } from "@kvs/server-app/testing";
import { connectDriver } from "../documents/document-stores.ts";
import { leaderOf } from "./kvs-cluster.ts";
import { KvsServer } from "./kvs-server.ts";
import { slowSyncVariables } from "./stressed-clusters.ts";

const NAMES = ["n1", "n2", "n3"] as const;
const POLL_MS = 50;

export interface Distance {
  readonly roundTripMs: number;
  /** What each sync of a node of KVS takes in addition. */
  readonly syncMs: number;
}

/** Starts a cluster of KVS, and returns its leader. @param undo Ends the cluster. */
export async function startDistantKvs(
  undo: AsyncDisposableStack,
  folder: string,
  { roundTripMs, syncMs }: Distance,
): Promise<KvsServer> {
  const ports = await freePorts(NAMES.length);
  const addresses = await openLinks(undo, ports, roundTripMs);
  const nodes = NAMES.map((name, at) => `${name}=${addresses[at]}`).join();
  const file = join(folder, "sync-ms");
  writeFileSync(file, String(syncMs));
  const start = async (name: string, at: number): Promise<KvsServer> => {
    const place = ["--port", String(ports[at]), "--cluster-nodes", nodes, "--node-name", name];
    const flags = [...place, "--mongodb-port", "0"];
    const server = await KvsServer.startWith(join(folder, name), slowSyncVariables(file), ...flags);
    undo.defer(() => server.kill());
    return server;
  };
  const servers = await Promise.all(NAMES.map(start));
  await using database = await connect(`kvs://${addresses.join()}/app`);
  await database.kv.put("first", true);
  return servers[(NAMES as readonly string[]).indexOf(await leaderOf(database))]!;
}

/** Starts a replica set of MongoDB, and returns the address of its primary. */
export async function startDistantMongodb(
  undo: AsyncDisposableStack,
  folder: string,
  { roundTripMs }: Distance,
): Promise<string> {
  const urls: string[] = [];
  for (const name of NAMES) {
    const server = await Mongod.start(join(folder, name), "--replSet", "bench");
    if (typeof server === "string") throw new Error(server);
    undo.defer(() => server.stop("SIGKILL"));
    urls.push(server.url);
  }
  const ports = urls.map((url) => Number(new URL(url).port));
  const hosts = await openLinks(undo, ports, roundTripMs);
  const members = hosts.map((host, _id) => ({ _id, host, priority: _id === 0 ? 1 : 0 }));
  await using client = await connectDriver(urls[0]!, { directConnection: true });
  const admin = client.db("admin");
  await admin.command({ replSetInitiate: { _id: "bench", members } });
  while ((await admin.command({ hello: 1 }))["isWritablePrimary"] !== true) await sleep(POLL_MS);
  return urls[0]!;
}

/** Returns an address for each port, through which a round trip takes this long. */
function openLinks(
  undo: AsyncDisposableStack,
  ports: readonly number[],
  roundTripMs: number,
): Promise<string[]> {
  const open = async (port: number): Promise<string> => {
    const link = await DelayingProxy.open({ targetPort: () => port, delayMs: roundTripMs / 2 });
    undo.defer(() => link.close());
    return `127.0.0.1:${link.port}`;
  };
  return Promise.all(ports.map(open));
}
