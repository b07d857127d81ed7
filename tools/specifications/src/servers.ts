/** The two servers that tests run against. Each is a replica set of one member, and takes `configureFailPoint`. */
import { Mongod } from "@kvs/oracle-tool/mongod";
import { ServerProcess } from "@kvs/server-app/testing";

export interface TestServer {
  readonly uri: string;
  stop(): Promise<unknown>;
}

export async function startKvs(dataDir: string): Promise<TestServer> {
  const gateway = "--mongodb-port 0 --mongodb-replica-set kvs --mongodb-test-commands";
  const server = await ServerProcess.start({ dataDir, flags: gateway.split(" ") });
  return { uri: `mongodb://127.0.0.1:${server.mongodbPort}`, stop: () => server.stop("SIGKILL") };
}

export async function startMongodb(folder: string): Promise<TestServer> {
  const flags = "--replSet tests --setParameter enableTestCommands=1 --wiredTigerCacheSizeGB 0.5";
  const mongod = await Mongod.start(folder, ...flags.split(" "), "--quiet");
  if (typeof mongod === "string") throw new Error(mongod);
  await mongod.initiateReplicaSet();
  return { uri: mongod.url, stop: () => mongod.stop("SIGKILL") };
}
