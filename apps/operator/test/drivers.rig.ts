/**
 * MongoDB's drivers for other languages, on a cluster of three processes with TLS and logins. Each
 * program in `drivers` gets the operator's URL, whose one host leads to a follower. The program prints
 * a line for each step, and waits while the leader is killed.
 */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { type AddressInfo, connect as connectSocket, createServer } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream";
import { promisify } from "node:util";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { DemoCluster } from "@kvs/kvsctl-app/demo";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { findProgram } from "../../../tools/toolchain/rigs.config.ts";
import { APPLICATION_USER } from "../src/login-secrets.ts";
import { connectionOf } from "../src/manifests.ts";
import { clusterOf } from "./world.ts";

interface Driver {
  /** The language, and the collection that its program writes. */
  readonly name: string;
  /** Builds the program if necessary, and returns its command line. */
  readonly command: () => Promise<readonly string[]>;
  /** Set for a version that predates transactions, SCRAM-SHA-256, and the options `tls` and `directConnection`. */
  readonly isOld?: true;
}

const run = promisify(execFile);
const source = (file: string): string => join(import.meta.dirname, "drivers", file);
/** It has characters that the URL must escape. */
const LOGIN = { username: APPLICATION_USER, password: "p@ss/word:100%" };
const TIMEOUT_MS = 120_000;

const DRIVERS: readonly Driver[] = [
  {
    name: "c",
    async command() {
      const file = join(cluster.folder, "orders-c");
      const headers = ["libmongoc-1.0", "libbson-1.0"].map(
        (folder) => `-I${debianFile(`/usr/include/${folder}`, "libmongoc-dev")}`,
      );
      const libraries = ["-lmongoc-1.0", "-lbson-1.0"];
      await run(findProgram("gcc"), [...headers, "-o", file, source("orders.c"), ...libraries]);
      return [file];
    },
  },
  { name: "php", command: async () => [findProgram("php"), source("orders.php")] },
  {
    name: "go",
    async command() {
      const file = join(cluster.folder, "orders-go");
      debianFile("/usr/share/gocode/src/go.mongodb.org", "golang-mongodb-mongo-driver-dev");
      const env = { ...process.env, GO111MODULE: "off", GOPATH: "/usr/share/gocode" };
      await run(findProgram("go"), ["build", "-o", file, source("orders.go")], { env });
      return [file];
    },
  },
  {
    name: "java",
    isOld: true,
    async command() {
      const jar = debianFile("/usr/share/java/mongo-java-driver.jar", "libmongodb-java");
      return [findProgram("java"), "-cp", jar, source("Orders.java")];
    },
  },
  { name: "ruby", isOld: true, command: async () => [findProgram("ruby"), source("orders.rb")] },
  { name: "python", command: async () => [findProgram("python"), source("orders.py")] },
];

let cluster: DemoCluster;
let database: ConnectedDatabase;

beforeAll(async () => {
  cluster = await DemoCluster.start({ nodes: 3, secure: true, mongodb: true });
  await vi.waitUntil(() => cluster.leader(), { timeout: TIMEOUT_MS });
  database = await connect(cluster.url, { tls: cluster.security!.tls, timeoutMs: TIMEOUT_MS });
  const { username, password } = LOGIN;
  await database.users().create(username, { password, roles: ["readWrite@default"] });
});

afterAll(async () => {
  await database?.close();
  await cluster?.stop();
});

test.for(DRIVERS)(
  "the $name driver logs in over TLS, reads, writes and watches, also after a failover",
  async (driver, { annotate }) => {
    const [program, ...words] = await driver.command();
    const leader = await vi.waitUntil(() => cluster.leader(), { timeout: TIMEOUT_MS });
    const follower = cluster.nodes.findIndex((node) => node !== leader);
    const env = { ...process.env, ...variablesOf(driver, await startService(follower)) };

    const child = spawn(program!, words, { env });
    onTestFinished(() => void child.kill("SIGKILL"));
    const ending = Promise.all([once(child, "close"), text(child.stderr)]);
    const lines: string[] = [];
    for await (const line of createInterface(child.stdout)) {
      lines.push(line);
      if (line !== "waiting") continue;
      leader.kill();
      await leader.ended;
      onTestFinished(() => leader.restart());
      child.stdin.end("\n");
    }
    const [[exitCode], stderr] = await ending;

    const second = driver.isOld ? "second" : "transaction";
    expect(exitCode, [...lines, stderr].join("\n")).toBe(0);
    await annotate(lines[0]!);
    expect(lines.slice(1)).toEqual([
      "read first",
      `change ${second}`,
      "waiting",
      "change failover",
    ]);
    const stored = await database.collection(driver.name).find().toArray();
    expect(new Set(stored.map(({ _id }) => _id))).toEqual(new Set(["first", second, "failover"]));
  },
);

/** Stands in for the Kubernetes Service: an address of no member, which leads to one node. */
async function startService(node: number): Promise<string> {
  const port = Number(cluster.mongodbUri!.match(/(?<=:)\d+/gu)![node]);
  const service = createServer((socket) => {
    pipeline(socket, connectSocket(port, "127.0.0.1"), socket, () => undefined);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void service.close());
  await once(service, "listening");
  return `127.0.0.1:${(service.address() as AddressInfo).port}`;
}

function variablesOf({ isOld }: Driver, service: string): Record<string, string> {
  const { KVS_TLS_AUTHORITY, KVS_TLS_CERTIFICATE, KVS_TLS_KEY } = cluster.security!.variables;
  const url = new URL(connectionOf(clusterOf(), LOGIN, "default", "")["mongodb-url"]!);
  url.host = service;
  if (isOld) {
    url.username = "";
    url.password = "";
    url.search += "&ssl=true&replicaSet=kvs&retryWrites=true&authMechanism=MONGODB-X509";
  } else url.searchParams.set("tlsCAFile", KVS_TLS_AUTHORITY!);
  return {
    MONGODB_URL: url.href,
    AUTHORITY_FILE: KVS_TLS_AUTHORITY!,
    CERTIFICATE_FILE: KVS_TLS_CERTIFICATE!,
    KEY_FILE: KVS_TLS_KEY!,
  };
}

function debianFile(file: string, debianPackage: string): string {
  if (existsSync(file)) return file;
  throw new Error(`${file} is missing: on Debian, run "apt-get install ${debianPackage}".`);
}
