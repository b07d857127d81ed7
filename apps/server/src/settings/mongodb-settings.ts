import { type Environment } from "@kvs/env";
import { type GatewayHost } from "@kvs/protocol";
import { choice, duration, flagValue, portOrOff, text } from "./setting-schemas.ts";
import type { Setting } from "./settings.ts";

export interface MongodbConfig {
  readonly mongodbPort?: number | "off";
  /** Host and port at which drivers reach this node; "" for the host of its address, and the port in use. */
  readonly mongodbAddress?: string;
  /** "" for `kvs` in a cluster, and for no replica set on a single server. */
  readonly mongodbReplicaSet?: string;
  /** `host:port,…` of the gateways of the standby or primary; "" for none. */
  readonly mongodbOtherSite?: string;
  readonly mongodbIsolation?: "snapshot" | "serializable";
  readonly mongodbInsertionOrder?: boolean;
  /** In milliseconds; 0: no write waits. */
  readonly mongodbCommitDelay?: number;
  readonly mongodbTestCommands?: boolean;
}

export const MONGODB_SETTINGS: {
  readonly [Name in keyof MongodbConfig]-?: Setting<Required<MongodbConfig>[Name]>;
} = {
  mongodbPort: {
    path: "mongodb.port",
    variable: "KVS_MONGODB_PORT",
    flag: "--mongodb-port <number>",
    description: "port for MongoDB drivers; 0: any free port",
    manual: "../mongodb.md",
    schema: portOrOff,
    fallback: "off",
  },
  mongodbAddress: {
    path: "mongodb.address",
    variable: "KVS_MONGODB_ADDRESS",
    flag: "--mongodb-address <host:port>",
    description: "address announced to drivers; default: this node's host and --mongodb-port",
    schema: text(0, 261),
    fallback: "",
  },
  mongodbReplicaSet: {
    path: "mongodb.replica_set",
    variable: "KVS_MONGODB_REPLICA_SET",
    flag: "--mongodb-replica-set <name>",
    description: "replica set name, the same on all nodes; default: kvs",
    schema: text(0, 255),
    fallback: "",
  },
  mongodbOtherSite: {
    path: "mongodb.other_site",
    variable: "KVS_MONGODB_OTHER_SITE",
    flag: "--mongodb-other-site <host:port,…>",
    description: "MongoDB addresses of the site in --standby-of",
    manual: "regions.md#set-up-a-standby",
    schema: text(0, 8192),
    fallback: "",
  },
  mongodbIsolation: {
    path: "mongodb.isolation",
    variable: "KVS_MONGODB_ISOLATION",
    flag: "--mongodb-isolation <level>",
    description: "transaction isolation: snapshot or serializable",
    schema: choice("snapshot", "serializable"),
    fallback: "serializable",
  },
  mongodbInsertionOrder: {
    path: "mongodb.insertion_order",
    variable: "KVS_MONGODB_INSERTION_ORDER",
    flag: "--mongodb-insertion-order",
    description: "keep insertion order in collections that drivers create",
    manual: "../capped.md",
    schema: flagValue,
    fallback: true,
  },
  mongodbCommitDelay: {
    path: "mongodb.commit_delay",
    variable: "KVS_MONGODB_COMMIT_DELAY",
    flag: "--mongodb-commit-delay <time>",
    description:
      "how long a write may wait to share a commit; applies from 1,000 writes per second",
    schema: duration(0, 100),
    fallback: 2,
  },
  mongodbTestCommands: {
    path: "mongodb.test_commands",
    variable: "KVS_MONGODB_TEST_COMMANDS",
    flag: "--mongodb-test-commands",
    description: "allow fail points; for tests only",
    schema: flagValue,
    fallback: false,
  },
};

export function otherGatewaysOf({ mongodbOtherSite = "" }: MongodbConfig): string[] | undefined {
  return mongodbOtherSite === ""
    ? undefined
    : mongodbOtherSite.split(",").map((each) => each.trim());
}

/** Starts the gateway on a server, and gives its port. The server closes it. */
export type StartGateway = (host: GatewayHost) => Promise<number>;

/** Loads the gateway's code, unless it is off: a server without it does not wait for that. */
export async function loadGateway(
  environment: Environment,
  config: MongodbConfig,
): Promise<StartGateway | undefined> {
  const { mongodbPort: port = "off", mongodbAddress = "", mongodbReplicaSet = "" } = config;
  if (port === "off") return undefined;
  const { Gateway } = await import("@kvs/mongodb");
  const address = mongodbAddress === "" ? undefined : mongodbAddress;
  const setName = mongodbReplicaSet === "" ? undefined : mongodbReplicaSet;
  const { mongodbIsolation: isolation, mongodbTestCommands: testCommands } = config;
  const otherSite = otherGatewaysOf(config);
  const { mongodbInsertionOrder: insertionOrder, mongodbCommitDelay: commitDelayMs } = config;
  const options = { port, address, setName, otherSite, isolation, insertionOrder, testCommands };
  return async (host) =>
    (await Gateway.start(environment, { host, commitDelayMs, ...options })).port;
}
