/** The two servers that tests run against. Each is a replica set of one member, and takes `configureFailPoint`. */
import { setTimeout } from "node:timers/promises";
import { Mongod } from "@kvs/oracle-tool/mongod";
import { ServerProcess } from "@kvs/server-app/testing";
import { MongoClient } from "mongodb";

export interface TestServer {
  readonly uri: string;
  stop(): Promise<unknown>;
}

export async function startKvs(dataDir: string): Promise<TestServer> {
  const gateway = "--mongodb-port 0 --mongodb-replica-set kvs --mongodb-test-commands";
  const server = await ServerProcess.start({ dataDir, flags: gateway.split(" ") });
  const ready = server.log.find(({ message }) => message === "ready")!;
  const { mongodb_port: port } = ready["context"] as { mongodb_port: number };
  return { uri: `mongodb://127.0.0.1:${port}`, stop: () => server.stop("SIGKILL") };
}

export async function startMongodb(folder: string): Promise<TestServer> {
  const flags = "--replSet tests --setParameter enableTestCommands=1 --wiredTigerCacheSizeGB 0.5";
  const mongod = await Mongod.start(folder, ...flags.split(" "), "--quiet");
  if (typeof mongod === "string") throw new Error(mongod);
  await using client = new MongoClient(mongod.url, { directConnection: true });
  const admin = client.db("admin");
  const members = [{ _id: 0, host: new URL(mongod.url).host }];
  await admin.command({ replSetInitiate: { _id: "tests", members } });
  while ((await admin.command({ hello: 1 }))["isWritablePrimary"] !== true) await setTimeout(100);
  return { uri: mongod.url, stop: () => mongod.stop("SIGKILL") };
}
