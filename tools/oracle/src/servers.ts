/** The two servers that tests run against. Each is a replica set of one member, and takes `configureFailPoint`. */
import { ServerProcess } from "@kvs/server-app/testing";
import { Mongod } from "./mongod.ts";

export interface TestServer {
  readonly uri: string;
  readonly replicaSet: string;
  stop(): Promise<unknown>;
}

export async function startKvs(dataDir: string, ...flags: readonly string[]): Promise<TestServer> {
  const gateway = "--mongodb-port 0 --mongodb-replica-set kvs --mongodb-test-commands";
  const server = await ServerProcess.start({ dataDir, flags: [...gateway.split(" "), ...flags] });
  return {
    uri: `mongodb://127.0.0.1:${server.mongodbPort}`,
    replicaSet: "kvs",
    stop: () => server.stop("SIGKILL"),
  };
}

export async function startMongodb(folder: string): Promise<TestServer> {
  const flags = "--replSet tests --setParameter enableTestCommands=1 --wiredTigerCacheSizeGB 0.5";
  const mongod = await Mongod.start(folder, ...flags.split(" "), "--quiet");
  if (typeof mongod === "string") throw new Error(mongod);
  await mongod.initiateReplicaSet();
  return { uri: mongod.url, replicaSet: "tests", stop: () => mongod.stop("SIGKILL") };
}
