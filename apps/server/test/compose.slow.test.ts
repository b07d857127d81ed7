import { type ChildProcess, execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { connect } from "@kvs/client";
import { expect, test, vi } from "vitest";
import { parse } from "yaml";
import { loadConfig } from "../src/index.ts";
import { SERVER_MAIN } from "../src/testing/server-process.ts";

type Variables = Readonly<Record<string, string>>;

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const FILES = ["compose.yaml", "compose.cluster.yaml"];
const PORT = 5000;
/** The machine may be busy. */
const PATIENCE = { timeoutMs: 300_000, connectTimeoutMs: 300_000 };

interface Service {
  /** With those of the image. */
  readonly environment: Variables;
  /** The command of its health check. */
  readonly check: string;
}

function servicesOf(file: string): Map<string, Service> {
  const dockerfile = readFileSync(join(ROOT, "Dockerfile"), "utf8");
  const [line = ""] = /^ENV .*$/m.exec(dockerfile) ?? [];
  const ofImage = Object.fromEntries(
    [...line.matchAll(/(KVS_\w+)=(\S+)/g)].map(([, name, value]) => [name, value]),
  ) as Variables;
  const { services } = parse(readFileSync(join(ROOT, file), "utf8"), { merge: true }) as {
    readonly services: Readonly<
      Record<string, { readonly environment: Variables; readonly healthcheck: { test: string } }>
    >;
  };
  return new Map(
    Object.entries(services).map(([name, { environment, healthcheck }]) => [
      name,
      { environment: { ...ofImage, ...environment }, check: healthcheck.test },
    ]),
  );
}

test("the servers of the Compose files take their settings", () => {
  const configs = FILES.flatMap((file) =>
    [...servicesOf(file).values()].map(({ environment }) =>
      loadConfig({ variables: environment, flags: {} }),
    ),
  );

  expect(configs.map(({ mode, nodeId }) => `${mode} ${nodeId}`)).toEqual([
    "single node1",
    "cluster node1",
    "cluster node2",
    "cluster node3",
  ]);
  for (const config of configs) {
    expect(config).toMatchObject({
      host: "0.0.0.0",
      port: PORT,
      dataDir: "/data",
      logDir: "/logs",
    });
  }
});

test.skipIf(process.platform === "win32")(
  "the image's check passes while a server answers, even that its disk is full, and fails without one",
  async () => {
    const server = createHttpServer((_, response) => response.writeHead(503).end());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    const env = { PATH: process.env["PATH"], KVS_PORT: String(port) };
    const check = async (): Promise<unknown> =>
      (await once(execFile("sh", ["-c", checkOfImage()], { env }), "exit"))[0];

    const whileAnswering = await check();
    await once(server.close(), "close");

    expect([whileAnswering, await check()]).toEqual([0, 1]);
  },
);

function checkOfImage(): string {
  return /^HEALTHCHECK .*? CMD (.*)$/m.exec(readFileSync(join(ROOT, "Dockerfile"), "utf8"))![1]!;
}

/** Runs a command with names of hosts of its own, from a file. */
const WITH_HOSTS = ["-rm", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"'];
const canMount = spawnSync("unshare", [...WITH_HOSTS, "/dev/null", "true"]).status === 0;
if (!canMount)
  console.log("skipped: nodes as of Compose, for no name of a host can be made (unshare)");

test.runIf(canMount)(
  "nodes wait until the names of all are known, survive one, and find it at another address",
  { tags: "deep" },
  async () => {
    await using cluster = await ComposeCluster.create();
    cluster.start("node1", 2);
    cluster.start("node2", 3);
    await cluster.logged("node1", "waiting for the other initial nodes");
    expect(cluster.check("node1")).toEqual({ container: 0, service: 1 });
    cluster.start("node3", 4);
    await using database = await connect(cluster.url, PATIENCE);
    await vi.waitUntil(() => cluster.check("node1").service === 0, 300_000);
    await database.kv.put("before", 1);

    await cluster.stop("node1", "SIGKILL");
    await database.kv.put("without", 1);

    cluster.start("node1", 5);
    const isFound = async (): Promise<boolean> => {
      const active = await database.cluster().getActiveNodes();
      return active.some(({ name }) => name === "node1");
    };
    await vi.waitUntil(isFound, 300_000);
    await cluster.stop("node2", "SIGKILL");
    await database.kv.put("with", 1);

    const endings = ["node1", "node3"].map((name) => cluster.stop(name, "SIGTERM"));
    expect(await Promise.all(endings)).toEqual([0, 0]);
  },
);

/** The nodes of compose.cluster.yaml, as processes: each service's name is an address of its own of this machine. */
class ComposeCluster implements AsyncDisposable {
  readonly #services = servicesOf("compose.cluster.yaml");
  readonly #folder = mkdtempSync(join(tmpdir(), "kvs-compose-"));
  readonly #hosts = join(this.#folder, "hosts");
  /** Nobody else has these: 127.0.0.0/8 is this machine. */
  readonly #network = `127.${1 + ((process.pid >> 8) % 254)}.${process.pid % 256}`;
  readonly #port: number;
  readonly #names = new Map<string, string>([["localhost", "127.0.0.1"]]);
  readonly #nodes = new Map<string, ChildProcess>();

  private constructor(port: number) {
    this.#port = port;
  }

  static async create(): Promise<ComposeCluster> {
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const { port } = server.address() as { port: number };
    server.close();
    return new ComposeCluster(port);
  }

  get url(): string {
    const addresses = [2, 3, 4, 5].map((host) => `${this.#network}.${host}:${this.#port}`);
    return `kvs://${addresses.join()}/default`;
  }

  /** Starts a service, made anew, at this address of the network, with its volumes. */
  start(name: string, host: number): void {
    this.#names.set(name, `${this.#network}.${host}`);
    const lines = [...this.#names].map(([known, address]) => `${address} ${known}\n`);
    writeFileSync(this.#hosts, lines.join(""));
    const variables = this.#services.get(name)!.environment;
    const env = {
      PATH: process.env["PATH"],
      NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"],
      ...variables,
      // One machine has all of them, and other servers.
      KVS_HOST: name,
      KVS_PORT: String(this.#port),
      KVS_CLUSTER_NODES: variables["KVS_CLUSTER_NODES"]!.replaceAll(`:${PORT}`, `:${this.#port}`),
      KVS_DATA_DIR: join(this.#folder, name, variables["KVS_DATA_DIR"]!),
      KVS_LOG_DIR: join(this.#folder, name, variables["KVS_LOG_DIR"]!),
      KVS_MEMORY: "16MB",
    };
    const command = [...WITH_HOSTS, this.#hosts, process.execPath, SERVER_MAIN];
    this.#nodes.set(name, spawn("unshare", command, { env, stdio: "ignore" }));
  }

  /** @returns How the health checks end: that of the image, and that of the Compose file. */
  check(name: string): { readonly container: number | null; readonly service: number | null } {
    const address = this.#names.get(name)!;
    const run = (command: string): number | null => {
      const here = command.replaceAll("127.0.0.1", address).replaceAll(":5000", `:${this.#port}`);
      const env = { PATH: process.env["PATH"], KVS_PORT: String(this.#port) };
      return spawnSync("sh", ["-c", here], { env }).status;
    };
    return { container: run(checkOfImage()), service: run(this.#services.get(name)!.check) };
  }

  async logged(name: string, message: string): Promise<void> {
    const file = join(this.#folder, name, "logs", "kvs.log");
    await vi.waitUntil(
      () => existsSync(file) && readFileSync(file, "utf8").includes(message),
      300_000,
    );
  }

  /** @returns The exit code. */
  async stop(name: string, signal: NodeJS.Signals): Promise<number | null> {
    const node = this.#nodes.get(name)!;
    this.#nodes.delete(name);
    const ended = once(node, "exit") as Promise<[number | null]>;
    node.kill(signal);
    return (await ended)[0];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#nodes.keys()].map((name) => this.stop(name, "SIGKILL")));
    rmSync(this.#folder, { recursive: true });
  }
}
